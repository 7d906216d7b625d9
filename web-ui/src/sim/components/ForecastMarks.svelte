<!--
  A forecast at the top edge of a role's lane: a line for its outage, and a stroke where each run's
  outage ended.
-->
<script lang="ts">
  import { timeline } from '../../stores/timeline.svelte';
  import { forecasts } from '../forecasts.svelte';
  import { sim } from '../sim.svelte';

  let { group, width }: { group: string; width: number } = $props();

  /** The forecast for the fault on the axis, and the time of that fault. */
  const shown = $derived.by(() => {
    if (sim.isActive) {
      const at = (sim.timeline?.startedAt ?? 0) + (sim.currentFault?.at ?? 0);
      return sim.forecast === null ? null : { forecast: sim.forecast, at };
    }
    const judged = forecasts.forIncident(timeline.incident?.Number);
    return judged === null ? null : { forecast: judged.forecast, at: judged.verdict.From };
  });

  const role = $derived(shown?.forecast.Groups.find((candidate) => candidate.Name === group));
  const samples = $derived(role?.Samples ?? []);
  const x = (ms: number) => 100 * Math.max(0, Math.min(1, timeline.axis.x((shown?.at ?? 0) + ms)));
  const ends = $derived(
    samples.flatMap(({ StartMs, LengthMs }) => (LengthMs === null ? [] : [x(StartMs + LengthMs)])),
  );
  const left = $derived(x(Math.min(...samples.map((sample) => sample.StartMs))));
  const right = $derived(Math.min(100, ...ends));

  const range = $derived(role?.Outage?.Text ?? 'no recovery');
  /** The label is at the end of the lane, clear of the strokes and of the new owner's name. */
  const label = $derived.by(() => {
    const lastChange = 100 * timeline.axis.x(timeline.role(group)?.Spans.at(-1)?.From ?? 0);
    const room = ((100 - Math.max(right, lastChange, ...ends)) * width) / 100;
    const nodeName = timeline.nodeNames.reduce((a, b) => (b.length > a.length ? b : a), '');
    const fits = (text: string) => timeline.labelWidth(text) + timeline.labelWidth(nodeName) < room;
    return [`forecast ${range}`, range].find(fits);
  });
</script>

{#if role !== undefined && samples.length > 0 && Math.max(right, ...ends) > left}
  <div
    class="forecast-marks"
    role="img"
    aria-label="Forecast: {role.Text}"
    title={role.Text}
    data-testid="forecast-{group}"
  >
    <span class="line" style:left="{left}%" style:width="{right - left}%"></span>
    {#each ends as end, i (i)}<i style:left="{end}%"></i>{/each}
    {#if label !== undefined}<span class="range">{label}</span>{/if}
  </div>
{/if}

<style>
  .forecast-marks {
    position: absolute;
    inset: 0 0 auto;
    z-index: 8;
    height: 0.3125rem;
    color: var(--sim);
  }
  .line,
  i {
    position: absolute;
    inset-block: 0;
    border-left: 1.5px solid;
  }
  .line {
    border-top: 1.5px dashed;
  }
  .range {
    position: absolute;
    inset: calc(var(--row) / 2 - 0.5rem) 0 auto auto;
    padding: 0 0 0 0.375rem;
    background: var(--row-background);
    font-size: 0.75rem;
    font-weight: 600;
    line-height: 1rem;
    white-space: nowrap;
  }
</style>
