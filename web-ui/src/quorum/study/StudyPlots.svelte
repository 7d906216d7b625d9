<!--
  The plots of a study. The simulator draws them (wolfden-analysis/src/report/plot.rs) for the width
  that they have here.
-->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { StudyRun } from './study-run.svelte';

  let { run }: { run: StudyRun } = $props();

  /** A plot's unit is a sixteenth of a rem. */
  const UNITS_PER_REM = 16;
  const MIN_WIDTH_FOR_TWO = 900;

  let widthPx = $state(0);
  let remPx = $state(0);
  const width = $derived(remPx > 0 ? (widthPx / remPx) * UNITS_PER_REM : 0);
  const columns = $derived(width >= MIN_WIDTH_FOR_TWO ? 2 : 1);

  $effect(() => {
    const current = run;
    const plotWidth = width / columns;
    if (plotWidth > 0) untrack(() => current.setView({ width: plotWidth }));
  });
</script>

<div class="plots" style:--columns={columns} bind:clientWidth={widthPx} data-testid="study-plots">
  <i bind:clientWidth={remPx}></i>
  {#each run.results?.Plots ?? [] as svg, i (i)}
    <!-- eslint-disable-next-line svelte/no-at-html-tags -- The simulator escapes every name in it. -->
    <div>{@html svg}</div>
  {/each}
</div>

<style>
  .plots {
    position: relative;
    display: grid;
    grid-template-columns: repeat(var(--columns), minmax(0, 1fr));
  }
  .plots > div {
    border-top: 1px solid var(--line);
  }
  i {
    position: absolute;
    width: 1rem;
  }
  .plots :global(svg) {
    display: block;
    font-family: inherit;
  }
</style>
