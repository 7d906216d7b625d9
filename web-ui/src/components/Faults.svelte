<!-- What else could happen to the copied cluster: for each fault whether quorum survives, who moves, and the longest outage of each run. -->
<script lang="ts">
  import { outageOf } from '../sim/forecast';
  import { asked, questions } from '../sim/questions';
  import { range } from '../sim/answer';
  import { RUNS, sim, type Forecast } from '../sim/sim.svelte';
  import Icon from './Icon.svelte';

  /** Steps of the axis, s. */
  const STEPS = [0.1, 0.2, 0.5, 1, 2, 5, 10, 20, 60];
  const TICKS = 6;
  /** A length needs this share of the width. */
  const ROOM = 0.2;

  const present = $derived(sim.forecast);
  /** One copy, one moment: what was asked of an older one says nothing here. */
  const told = $derived(
    questions(sim.runners).flatMap((acts) =>
      sim.forecasts.filter((one) => one.asked === present?.asked && one.acts.join() === acts.join()),
    ),
  );
  const outages = (one: Forecast) => one.outcomes.map(outageOf).filter((ms) => ms > 0 && ms < Infinity);
  const most = $derived(Math.max(500, ...told.flatMap(outages)) * 1.08);
  const step = $derived(1000 * (STEPS.find((one) => most / (1000 * one) <= TICKS) ?? 300));
  const ticks = $derived(Array.from({ length: Math.floor(most / step) + 1 }, (_, i) => i * step));
  const x = (ms: number) => `${(100 * ms) / most}%`;
  const isLost = (one: Forecast) =>
    one.outcomes.filter((run) => run.withoutQuorum === Infinity).length > one.outcomes.length / 2;
  function moving(one: Forecast): string {
    const count = one.outcomes[0]?.fates.filter((fate) => fate.from !== fate.to).length ?? 0;
    return count === 0 ? 'nothing moves' : count === 1 ? '1 group moves' : `${count} groups move`;
  }
</script>

{#if present !== null && told.length > 1}
  <section class="board" aria-label="Faults compared" data-testid="faults">
    <header>
      <h2>Faults compared</h2>
      <span class="soft">the longest outage in each of {RUNS} runs</span>
      <span class="axis" aria-hidden="true">
        {#each ticks as tick (tick)}<i style:left={x(tick)}>{tick === 0 ? '0' : `${tick / 1000} s`}</i>{/each}
      </span>
    </header>
    <ul>
      {#each told as one (one.acts.join())}
        {@const lost = isLost(one)}
        {@const away = outages(one)}
        <li class:here={one.acts.join() === present.acts.join()} data-testid="fault">
          <button
            type="button"
            class="plain"
            disabled={sim.isBusy}
            title="Show it"
            onclick={() => sim.whatIf(one.acts)}
          >
            {asked(one.acts)}
          </button>
          <span class="st" class:bad={lost}>
            <Icon name={lost ? 'cross' : 'check'} size={13} />{lost ? 'Quorum lost' : 'Quorum kept'}
          </span>
          <span class="soft">{lost ? 'everything stops' : moving(one)}</span>
          <span class="runs">
            {#if lost}<small>until enough nodes are back</small>{:else if away.length === 0}<small>
                no outage
              </small>{:else}
              {#each away as ms, i (i)}<i style:left={x(ms)}></i>{/each}
              {@const isLeft = Math.min(...away) > ROOM * most}
              <small
                style:left={x(isLeft ? Math.min(...away) : Math.max(...away))}
                class:left={isLeft}
                class:right={!isLeft}
              >
                {range(away)}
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
    grid-template-columns: 13rem 7.5rem 8.5rem minmax(0, 1fr);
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
    height: 1.875rem;
    border-top: 1px solid var(--line);
  }
  .plain {
    overflow: hidden;
    font-weight: 500;
    text-overflow: ellipsis;
    white-space: nowrap;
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
  .st {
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
      grid-template-columns: 11rem 7rem minmax(0, 1fr);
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
