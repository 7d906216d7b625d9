<!--
  A forecast above a role's lane, on the same axis: a line for its outage, and a stroke where each
  run's outage ended.
-->
<script lang="ts">
  import { timeline } from '../../stores/timeline.svelte';
  import { forecasts } from '../forecasts.svelte';
  import { sim } from '../sim.svelte';

  let { group, width }: { group: string; width: number } = $props();

  /** The width of a letter of the label, in pixels, and the room around it. */
  const LETTER_PX = 6.6;
  const PADDING_PX = 24;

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
  const fits = (text: string, percent: number) =>
    (percent * width) / 100 > text.length * LETTER_PX + PADDING_PX;
  const label = $derived(`forecast ${range}`);
  /** The label is drawn on the line if it fits there, and otherwise after the strokes. */
  const isLabelOnLine = $derived(
    fits(label, right - left) || !fits(label, 100 - Math.max(right, ...ends)),
  );
</script>

{#if role !== undefined && samples.length > 0 && Math.max(right, ...ends) > left}
  <div
    class="forecast-marks"
    role="img"
    aria-label="Forecast: {role.Text}"
    title={role.Text}
    data-testid="forecast-{group}"
  >
    <span class="line" style:left="{left}%" style:width="{right - left}%">
      {#if isLabelOnLine && fits(range, right - left)}<span class="range">
          {fits(label, right - left) ? label : range}
        </span>{/if}
    </span>
    {#each ends as end, i (i)}<i style:left="{end}%"></i>{/each}
    {#if !isLabelOnLine}<span class="range after" style:left="{Math.max(...ends)}%">
        {label}
      </span>{/if}
  </div>
{/if}

<style>
  .forecast-marks {
    position: relative;
    flex: none;
    height: 0.875rem;
    margin-top: 0.125rem;
    color: var(--sim);
  }
  .line {
    position: absolute;
    inset-block: 0;
    border-left: 1.5px solid;
    background: repeating-linear-gradient(90deg, currentColor 0 3px, transparent 3px 5px) center /
      100% 1px no-repeat;
  }
  .range {
    position: absolute;
    left: 0.75rem;
    z-index: 7;
    padding: 0 0.25rem;
    background: var(--row-background);
    color: inherit;
    font-size: 0.75rem;
    font-weight: 600;
    line-height: 0.875rem;
    white-space: nowrap;
  }
  .after {
    margin-left: 0.25rem;
  }
  i {
    position: absolute;
    top: 0.0625rem;
    width: 1.5px;
    height: 0.75rem;
    background: currentColor;
  }
</style>
