<!-- What a simulation had said, above what really happened: a stroke for each run in which the group came back there. -->
<script lang="ts">
  import { course } from '../lib/course.svelte';
  import { den } from '../lib/den.svelte';
  import { range } from '../sim/answer';
  import { sim } from '../sim/sim.svelte';
  import { meaning } from '../sim/words';

  let { group, width }: { group: string; width: number } = $props();

  /** The forecast that came true, and when. In a simulation: the runs beside the one that is shown. */
  const shown = $derived.by(() => {
    if (sim.isOn)
      return sim.forecast === null || sim.deed === null
        ? null
        : { at: (sim.course?.began ?? 0) + sim.deed.at, outcomes: sim.forecast.outcomes };
    for (const one of sim.forecasts) {
      const cause = course.causes.findLast(
        (cause) =>
          cause.at > one.asked &&
          cause.kind === 'died' &&
          one.acts.length === 1 &&
          meaning(one.acts[0] ?? '') === `${cause.name} dies`,
      );
      if (cause !== undefined && cause.at >= (course.incidents[0]?.from ?? 0))
        return { at: cause.at, outcomes: one.outcomes };
    }
    return null;
  });
  const fates = $derived(
    (shown?.outcomes ?? []).flatMap((one) => one.fates.filter((fate) => fate.group === group && fate.back !== null)),
  );
  const back = $derived(fates.map((fate) => fate.back ?? 0));
  const x = (time: number) => 100 * course.axis.x(time);
  const left = $derived(x((shown?.at ?? 0) + Math.min(...fates.map((fate) => fate.gone))));
  const first = $derived(x((shown?.at ?? 0) + Math.min(...back)));
  const text = $derived(fates.length === 0 ? '' : range(fates.map((fate) => (fate.back ?? 0) - fate.gone)));
</script>

{#if shown !== null && back.length > 1 && Math.max(...back) > 0 && den.lanes !== null}
  <div class="fore" title="Forecast: back after {text}, in {back.length} runs" data-testid="forecast-{group}">
    <span class="gap" style:left="{left}%" style:width="{first - left}%">
      {#if ((first - left) * width) / 100 > text.length * 7}<span>{text}</span>{/if}
    </span>
    {#each back as ms, i (i)}<i class="run" style:left="{x(shown.at + ms)}%"></i>{/each}
  </div>
{/if}

<style>
  .fore {
    position: relative;
    flex: none;
    height: 0.875rem;
    margin-top: 0.125rem;
  }
  .gap {
    border-color: var(--sim);
    color: var(--sim);
  }
  .gap::before {
    border-color: var(--sim);
  }
  .run {
    position: absolute;
    top: 0.0625rem;
    width: 1.5px;
    height: 0.75rem;
    background: var(--sim);
  }
</style>
