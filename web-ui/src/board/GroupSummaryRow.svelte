<!--
  One row for groups with the same outcome. Expands to a virtualized list with a thin row per group.
-->
<script lang="ts">
  import LaneTrack from '../timeline/LaneTrack.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import { ui } from '../stores/ui.svelte';
  import type { GroupSummary } from './group-summaries';
  import { spanAt } from '../timeline/history';
  import { ROLE_STYLES, roleShapes } from '../timeline/lane-layout';
  import { formatDuration } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import RecoveryCurve from './RecoveryCurve.svelte';

  let { summary }: { summary: GroupSummary } = $props();

  /** Larger summaries start collapsed, with a recovery curve. */
  const MAX_AUTO_EXPANDED = 16;
  const OVERSCAN_ROWS = 12;

  /** Null until the user expands or collapses the row. */
  let expanded = $state<boolean | null>(null);
  const isFew = $derived(summary.members.length <= MAX_AUTO_EXPANDED);
  const isOpen = $derived(expanded ?? (isFew && summary.key !== 'others'));
  const hasCurve = $derived(
    !isOpen &&
      !isFew &&
      summary.key !== 'others' &&
      summary.members.some((member) => member.downAt !== null),
  );

  let list = $state<HTMLElement | null>(null);
  let scrollY = $state(0);
  let innerHeight = $state(900);

  /** In pixels. */
  const rowHeight = $derived(1.375 * timeline.remPx);
  const firstVisible = $derived.by(() => {
    // The list's position is not reactive, so recompute on every scroll.
    void scrollY;
    const above =
      list === null ? 0 : Math.floor(-list.getBoundingClientRect().top / rowHeight) - OVERSCAN_ROWS;
    // Clamp to the list's length, or the padding would grow the page while scrolling.
    return Math.max(0, Math.min(summary.members.length, above));
  });
  const visible = $derived(
    summary.members.slice(
      firstVisible,
      firstVisible + Math.ceil(innerHeight / rowHeight) + 2 * OVERSCAN_ROWS,
    ),
  );
</script>

<svelte:window bind:scrollY bind:innerHeight />

<div
  class={['board-row', { tall: hasCurve }]}
  data-testid="summary-{summary.key}"
  data-count={summary.members.length}
>
  <div class="name">
    <button type="button" class="plain" aria-expanded={isOpen} onclick={() => (expanded = !isOpen)}>
      <Icon name={isOpen ? 'down' : 'right'} size={12} /><span>{summary.title}</span>
    </button>
  </div>
  <div class="facts two">
    <span class={['status-label', { bad: summary.isBad }]}>
      <Icon name={summary.icon} size={13} />{summary.state}
    </span>
    <span title={summary.note}>{summary.note}</span>
  </div>
  {#if hasCurve}
    <RecoveryCurve members={summary.members} />
  {/if}
</div>
{#if isOpen}
  <div
    bind:this={list}
    class="members"
    style:height="{summary.members.length * rowHeight}px"
    style:padding-top="{firstVisible * rowHeight}px"
  >
    {#each visible as member (member.name)}
      {const span = $derived(spanAt(member.lane.Spans, timeline.at))}
      {const style = $derived(
        ROLE_STYLES[timeline.isUnknown ? 'Unknown' : (span?.State ?? 'Unknown')],
      )}
      <div class="board-row member-row" data-testid="member">
        <div class="name">
          <button
            type="button"
            class="plain"
            title="Open {member.name}"
            onclick={() => ui.toggle({ Kind: 'Group', Name: member.name })}
          >
            <span>{member.name}</span>
          </button>
        </div>
        <div class="facts two">
          <span class={['status-label', { bad: style.isBad }]}>
            <Icon name={style.icon} size={12} />{span?.Node}
          </span>
          <span>
            {member.downAt === null || member.isOpen
              ? style.label
              : formatDuration(member.upAt - member.downAt)}
          </span>
        </div>
        <LaneTrack view={timeline} shapes={roleShapes(member.lane)} name={member.name} />
      </div>
    {/each}
  </div>
{/if}

<style>
  .plain {
    display: flex;
    gap: 0.375rem;
    align-items: center;
    min-width: 0;
    font-weight: inherit;
  }
  .tall .name span {
    white-space: normal;
  }
  .two {
    grid-template-columns: 6.75rem minmax(0, 1fr);
  }
  .two > span {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .members {
    box-sizing: border-box;
    overflow: hidden;
  }
</style>
