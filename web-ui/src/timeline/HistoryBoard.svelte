<!-- The frame of the lanes: the time axis, and a row per object. The caller gives the rows. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import AxisHeader from './AxisHeader.svelte';
  import { RANGES, type HistoryView, type Range } from './history-view.svelte';
  import { nameWidthRem, remPx } from './lane-layout';
  import QuorumRows from './QuorumRows.svelte';
  import TimeSlider from './TimeSlider.svelte';

  interface Props {
    view: HistoryView;
    /** Without the choice of the time range. */
    compact?: boolean;
    nodeRows: Snippet;
    roleRows: Snippet;
    afterRolesTitle?: Snippet;
  }
  let { view, compact = false, nodeRows, roleRows, afterRolesTitle }: Props = $props();

  /** Longer names wrap. */
  const MAX_NAME_REM = 12;
  /** The room for a row's expander. */
  const EXPANDER_REM = 2.5;

  const names = $derived([...view.nodeNames, ...view.roles.map((lane) => lane.Name)]);
  const nameRem = $derived(Math.min(nameWidthRem(names), MAX_NAME_REM));

  const visibleSteps = $derived(
    (view.incident?.Steps ?? []).filter(({ At }) => At >= view.axis.from && At <= view.axis.to),
  );
  const x = (time: number) => 100 * view.axis.x(time);

  function measure(width: number): void {
    if (width > 0) {
      view.width = width;
      view.remPx = remPx();
    }
  }

  function showRange(range: Range): void {
    const { incident, history, source } = view;
    if (range === 'incident' && incident !== undefined && incident !== history.Incidents.at(-1))
      source.showIncident(incident.Number);
    source.showRange(range);
  }
</script>

<section class="board" style:--longest-name="{nameRem + EXPANDER_REM}rem" data-testid="board">
  <div class="board-row head-row">
    <div class="name range-choice">
      {#if !compact && view.history.Incidents.length > 0}
        <span class="segmented" role="group" aria-label="Time range">
          {#each Object.entries(RANGES) as [range, label] (range)}
            <button
              type="button"
              aria-pressed={view.source.range === range}
              data-testid="range-{range}"
              onclick={() => showRange(range as Range)}
            >
              {label}
            </button>
          {/each}
        </span>
      {:else}
        <span>History</span>
      {/if}
    </div>
    <div class="lane axis" bind:clientWidth={null, measure}><AxisHeader {view} /></div>
  </div>
  {@render nodeRows()}
  {#if view.hasManyNodes}<QuorumRows {view} />{/if}
  <div class="board-row section-row">
    <div class="name"><span>Roles</span>{@render afterRolesTitle?.()}</div>
    <TimeSlider {view} />
  </div>
  {@render roleRows()}
  <!--
    These rows come and go during an incident, so they are placed where they move nothing else.
  -->
  {#if !view.hasManyNodes}<QuorumRows {view} />{/if}
  <div class="marker-overlay" aria-hidden="true">
    {#each visibleSteps as step, i (i)}<i
        class={['mark', { dot: step.Phase !== 'Cause' }]}
        data-at={step.At}
        style:left="{x(step.At)}%"
      ></i>{/each}
    {#if view.shownAt < view.axis.to}
      <i class="now" style:left="{x(view.shownAt)}%"></i>
      <i class={['ahead', { known: view.isPast }]} style:left="{x(view.shownAt)}%"></i>
    {/if}
  </div>
</section>
