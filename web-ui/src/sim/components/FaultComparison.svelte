<!--
  Compares the suggested faults: whether quorum survives, where the roles go, and the longest
  outage.
-->
<script lang="ts">
  import type { Forecast, GroupForecast } from '../forecast';
  import { meanings } from '../meanings.svelte';
  import { sim } from '../sim.svelte';
  import Icon from '../../ui/Icon.svelte';

  const QUORUM_LABELS: Record<Forecast['Quorum'], string> = {
    Kept: 'Quorum kept',
    Interrupted: 'Quorum regained',
    Lost: 'Quorum lost',
    Uncertain: 'Quorum at risk',
  };
  const TICK_STEPS_S = [0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 60];
  const MAX_TICKS = 6;
  /** The fraction of the width that a label needs. */
  const LABEL_FRACTION = 0.2;

  const current = $derived(sim.forecast);
  const forecasts = $derived(sim.suggestedFaults.flatMap((lines) => sim.forecastOf(lines) ?? []));

  /** The role with the longest downtime. */
  const slowest = (forecast: Forecast): GroupForecast | undefined =>
    forecast.Groups.toSorted((a, b) => (b.Outage?.MaxMs ?? 0) - (a.Outage?.MaxMs ?? 0))[0];
  const outages = (forecast: Forecast) =>
    (slowest(forecast)?.Samples ?? []).flatMap((run) => run.LengthMs ?? []);

  const maxMs = $derived(Math.max(500, ...forecasts.flatMap(outages)) * 1.08);
  const step = $derived(
    1000 * (TICK_STEPS_S.find((seconds) => maxMs / (1000 * seconds) <= MAX_TICKS) ?? 300),
  );
  const ticks = $derived(Array.from({ length: Math.floor(maxMs / step) + 1 }, (_, i) => i * step));
  const x = (ms: number) => `${(100 * ms) / maxMs}%`;

  const describeMove = ({ Name, To }: GroupForecast) =>
    `${Name}: ${To.map(({ Node }) => Node ?? 'down').join(' or ')}`;
  const describeMoves = (forecast: Forecast) =>
    forecast.Groups.map(describeMove).join(', ') || 'nothing moves';
</script>

{#if current !== null && forecasts.length > 1}
  <section class="board" aria-label="Fault comparison" data-testid="faults">
    <header>
      <h2>Fault comparison</h2>
      <span class="soft">each mark is the slowest role's recovery time in one run</span>
      <span class="axis" aria-hidden="true">
        {#each ticks as tick (tick)}<i style:left={x(tick)}>
            {tick === 0 ? '0' : `${tick / 1000} s`}
          </i>{/each}
      </span>
    </header>
    <ul>
      {#each forecasts as forecast (forecast.Lines.join())}
        {const lost = $derived(forecast.Quorum === 'Lost')}
        {const isSplit = $derived((forecast.SplitBrainRuns ?? 0) > 0)}
        {const isAtRisk = $derived(isSplit || lost || forecast.Quorum === 'Uncertain')}
        {const durations = $derived(outages(forecast))}
        <li class={{ here: forecast.Lines.join() === current.Lines.join() }} data-testid="fault">
          <button
            type="button"
            class="plain"
            disabled={sim.isBusy}
            title="Simulate this fault"
            onclick={() => sim.whatIf(forecast.Lines)}
          >
            {meanings.describeFault(forecast.Lines)}
          </button>
          <span class={['status-label', { bad: isAtRisk }]}>
            <Icon name={isAtRisk ? 'cross' : 'check'} size={13} />{isSplit
              ? 'Split brain'
              : QUORUM_LABELS[forecast.Quorum]}
          </span>
          <span class="soft moves" title={describeMoves(forecast)}>
            {lost ? 'all roles stop' : describeMoves(forecast)}
          </span>
          <span class="runs">
            {#if lost}<small>until repaired</small>{:else if durations.length === 0}<small>
                {forecast.Groups.length === 0 ? 'no outage' : 'until repaired'}
              </small>{:else}
              {#each durations as ms, i (i)}<i style:left={x(ms)}></i>{/each}
              {const isLeft = $derived(Math.min(...durations) > LABEL_FRACTION * maxMs)}
              <small
                style:left={x(isLeft ? Math.min(...durations) : Math.max(...durations))}
                class={{ left: isLeft, right: !isLeft }}
              >
                {slowest(forecast)?.Outage?.Text}
              </small>
            {/if}
          </span>
        </li>
      {/each}
    </ul>
  </section>
{/if}

<style>
  section {
    margin-top: 1.25rem;
    font-size: 0.8125rem;
  }
  header,
  li {
    display: grid;
    grid-template-columns: 12rem 8.5rem minmax(0, 1fr) minmax(0, 1.2fr);
    align-items: center;
    padding: 0 1.5rem 0 1rem;
  }
  header {
    height: 2.125rem;
  }
  header .soft {
    grid-column: 2 / 4;
    overflow: hidden;
    font-size: 0.75rem;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .axis,
  .runs {
    position: relative;
    height: 100%;
  }
  .axis i {
    position: absolute;
    top: 0.5rem;
    transform: translateX(-50%);
    color: var(--faint);
    font-size: 0.75rem;
    font-style: normal;
    white-space: nowrap;
  }
  li {
    min-height: 1.875rem;
    border-top: 1px solid var(--line);
  }
  .plain {
    font-weight: 500;
  }
  .moves {
    padding-right: 1rem;
  }
  .plain:hover {
    text-decoration: underline;
    text-underline-offset: 3px;
  }
  .here {
    background: var(--sim-wash);
  }
  .here .plain {
    font-weight: 600;
  }
  .status-label {
    display: inline-flex;
    gap: 0.375rem;
    align-items: center;
  }
  .bad {
    color: var(--bad);
  }
  .runs i {
    position: absolute;
    top: 0.375rem;
    width: 1.5px;
    height: 1.125rem;
    background: var(--sim);
  }
  small {
    position: absolute;
    top: 0.375rem;
    color: var(--soft);
    font-size: 0.75rem;
    white-space: nowrap;
  }
  .left {
    padding-right: 0.5rem;
    transform: translateX(-100%);
  }
  .right {
    padding-left: 0.5rem;
  }
  @media (max-width: 1100px) {
    header,
    li {
      grid-template-columns: 11rem 8.5rem minmax(0, 1fr);
    }
    header .soft {
      display: none;
    }
    .axis {
      grid-column: 3;
    }
    li > .soft {
      display: none;
    }
  }
  @media (max-width: 700px) {
    li {
      grid-template-columns: minmax(0, 1fr) auto;
      height: auto;
      padding-block: 0.5rem 0;
    }
    .axis {
      display: none;
    }
    .runs {
      grid-column: 1 / -1;
      height: 1.875rem;
    }
  }
</style>
