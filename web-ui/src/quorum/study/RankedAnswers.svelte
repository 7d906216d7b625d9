<!-- A table of the configurations that a study has simulated, the best first. -->
<script lang="ts">
  import Icon from '../../ui/Icon.svelte';
  import ScrollRegion from '../ScrollRegion.svelte';
  import SaveRuns from './SaveRuns.svelte';
  import { formatRate, type Conclusion, type Design, type StudyRun } from './study-run.svelte';

  let { design, conclusion, run }: { design: Design; conclusion: Conclusion; run: StudyRun } =
    $props();

  /** How many of the best configurations are shown at first, in addition to the current one. */
  const SHOWN_ANSWERS = 4;
  let showsAll = $state(false);

  /** The confidence interval of a rate. A rate of 0 has only an upper bound. */
  function formatInterval(rate: number, [low, high]: [number, number]): string {
    return rate > 0 ? `${formatRate(low)} to ${formatRate(high)}` : `below ${formatRate(high)}`;
  }
</script>

{#snippet excess(isAccepted: boolean)}
  {#if !isAccepted}<Icon name="cross" size={12} /><span class="sr-only">
      may exceed the limit:
    </span>{/if}
{/snippet}

<section class="panel">
  <header>
    <h2>Ranked configurations</h2>
    <span>sorted by failures survived, then by your limits</span>
    <button
      type="button"
      class="btn bare compact push-right"
      aria-expanded={showsAll}
      onclick={() => (showsAll = !showsAll)}
    >
      {showsAll ? 'Show fewer' : `Show all ${conclusion.Answers.length}`}
    </button>
    <SaveRuns {run} />
  </header>
  <ScrollRegion label="Ranked configurations">
    <table class="table">
      <thead>
        <tr>
          <th>Rank</th><th>Configuration</th><th>Single points of failure</th><th class="right">
            Outage
          </th>
          <th class="right">False failovers per year</th>
        </tr>
      </thead>
      <tbody>
        {#each conclusion.Answers as answer, index (index)}
          {const { Label, Fatal } = $derived(
            design.Placements[answer.Placement] ?? {
              Label: '',
              Fatal: [],
            },
          )}
          {const { Value: value, Interval: interval } = $derived(answer.FalseFailoversPerYear)}
          {#if showsAll || index < SHOWN_ANSWERS || answer.IsCurrent}
            <tr
              class={{ selected: index === 0 && run.isComplete && conclusion.IsAdvised }}
              data-testid="answer"
              data-value={answer.Value}
              data-placement={answer.Placement}
              data-outage={answer.OutageS}
              data-rate={value}
            >
              <td>{index + 1}</td>
              <td>
                {Label === '' ? '' : `${Label}, `}{design.Property}
                {answer.Value}
                {#if answer.IsCurrent}<small>current</small>{/if}
              </td>
              <td class={{ 'error-text': Fatal.length > 0, wrap: Fatal.length > 1 }}>
                {Fatal.join(', ') || 'none'}
              </td>
              <td class="right">
                <span class={['state-label', { 'error-text': !answer.IsOutageAccepted }]}>
                  {@render excess(answer.IsOutageAccepted)}
                  {answer.OutageS === null ? 'never recovers' : `${answer.OutageS.toFixed(1)} s`}
                  {#if answer.OutageRangeS}<small>
                      ({answer.OutageRangeS.map((end) => end.toFixed(1)).join(' to ')})
                    </small>{/if}
                </span>
              </td>
              <td class="right">
                <span class={['state-label', { 'error-text': !answer.IsRateAccepted }]}>
                  {@render excess(answer.IsRateAccepted)}
                  {value > 0 ? formatRate(value) : 'none seen'}
                  {#if interval !== null}
                    <small>
                      ({formatInterval(value, interval)})
                    </small>
                  {/if}
                </span>
              </td>
            </tr>
          {/if}
        {/each}
      </tbody>
    </table>
  </ScrollRegion>
  <p class="panel-note">
    A configuration meets a limit only if every value in the range shown in brackets meets that
    limit. {conclusion.Assumptions.join(' ')}
  </p>
</section>
