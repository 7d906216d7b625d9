<!--
  A forecast with its assumptions. Beside a real incident, the panel also shows the verdict: whether
  the forecast came true.
-->
<script lang="ts">
  import { timeline } from '../../stores/timeline.svelte';
  import { formatTime } from '../../ui/format';
  import Icon from '../../ui/Icon.svelte';
  import type { Verdict } from '../forecast';
  import { forecasts } from '../forecasts.svelte';
  import { sim } from '../sim.svelte';
  import ForecastSentence from './ForecastSentence.svelte';

  /** More sentences than this are folded. */
  const MAX_SHOWN = 5;
  const ICONS: Record<Verdict['Kind'], string> = {
    Pending: 'dots',
    Held: 'check',
    TimingDiffered: 'check',
    Wrong: 'cross',
    Superseded: 'question',
  };

  const judged = $derived(sim.isActive ? null : forecasts.forIncident(timeline.incident?.Number));
  const forecast = $derived(sim.isActive ? sim.forecast : (judged?.forecast ?? null));
  const verdict = $derived(judged?.verdict ?? null);
  const title = $derived(verdict?.Title ?? 'Forecast');

  const capitalize = (text: string) => text.charAt(0).toUpperCase() + text.slice(1);
</script>

{#if forecast !== null || sim.question !== null}
  <!-- The panel can scroll, so the keyboard must be able to focus it. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <section
    class="panel"
    tabindex="0"
    aria-label="Forecast"
    data-testid="forecast"
    data-verdict={verdict?.Kind}
  >
    <header>
      <h2 class={{ wrong: verdict?.Kind === 'Wrong' }}>
        {#if verdict !== null}<Icon name={ICONS[verdict.Kind]} size={14} />{/if}{title}
      </h2>
      {#if forecast !== null}
        <span class="soft">
          {forecast.Time > 0 ? `made at ${formatTime(forecast.Time)}, ` : ''}from {forecast.Runs}
          {forecast.Runs === 1 ? 'run' : 'runs'}
        </span>
      {/if}
    </header>
    {#if sim.question !== null}
      <h3 aria-live="polite" data-testid="forecast-answer">
        {sim.question}{forecast === null ? '…' : `, ${forecast.Summary}`}
      </h3>
    {/if}
    {#if forecast === null}
      <p>
        {sim.forecastProblem === null
          ? 'Simulating…'
          : `No forecast is available: ${sim.forecastProblem}`}
      </p>
    {:else}
      <dl class="definitions">
        {#if verdict !== null && verdict.Happened.length > 0}
          <dt>Actual</dt>
          <dd class="fact" data-testid="forecast-happened">{verdict.Happened.join(' ')}</dd>
        {/if}
        {#if verdict !== null && verdict.Reasons.length > 0}
          <dt>Cause</dt>
          <dd data-testid="forecast-reasons">{verdict.Reasons.join(' ')}</dd>
        {/if}
        <dt class={{ 'sr-only': sim.isActive }}>Expected</dt>
        <dd class="prediction" data-testid="forecast-said">
          {#if forecast.Refusal !== null}<p>{forecast.Refusal}</p>{/if}
          {#if !sim.isActive}<p>
              {forecast.SummaryBeginsWithName ? forecast.Summary : capitalize(forecast.Summary)}.
            </p>{/if}
          {#each forecast.Outcomes.slice(0, MAX_SHOWN) as outcome (outcome.Text)}<p>
              <ForecastSentence {outcome} />
            </p>{/each}
          {#if forecast.Outcomes.length > MAX_SHOWN}
            <details>
              <summary>{forecast.Outcomes.length - MAX_SHOWN} more</summary>
              {#each forecast.Outcomes.slice(MAX_SHOWN) as outcome (outcome.Text)}<p>
                  <ForecastSentence {outcome} />
                </p>{/each}
            </details>
          {/if}
        </dd>
      </dl>
      <details class="why">
        <summary>Why</summary>
        <dl class="definitions">
          <dt>Assumptions</dt>
          <dd data-testid="forecast-assumed">{forecast.Assumed.join(' ')}</dd>
          <dt>Not simulated</dt>
          <dd data-testid="forecast-left-out">{forecast.LeftOut.join(' ')}</dd>
        </dl>
      </details>
    {/if}
  </section>
{/if}

<style>
  h2 {
    display: flex;
    gap: 0.375rem;
    align-items: center;
  }
  h3 {
    padding: 0.5rem 1rem 0.25rem;
    font-size: 1.1em;
  }
  h3,
  .definitions .prediction,
  .prediction :global(b) {
    color: var(--sim);
  }
  .prediction :global(b) {
    white-space: nowrap;
  }
  .definitions .fact {
    color: var(--ink);
  }
  h2.wrong {
    color: var(--bad);
  }
  summary {
    cursor: pointer;
  }
  .definitions {
    display: block;
    padding-block: 0;
  }
  .why {
    padding-block: 0.25rem 0.5rem;
  }
  .why > summary {
    padding-inline: 1rem;
    color: var(--faint);
  }
  dt {
    margin-top: 0.5rem;
    font-weight: 600;
  }
</style>
