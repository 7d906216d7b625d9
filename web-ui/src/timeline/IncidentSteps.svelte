<!--
  "What happened": the numbered sentences of the selected incident. The same numbers appear on the
  axis.
-->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { formatOffset, keepUnitsTogether } from '../ui/format';
  import { concurrentSteps, type Incident } from './history';
  import type { HistoryView } from './history-view.svelte';
  import HistoryText from './HistoryText.svelte';
  import IncidentLink from './IncidentLink.svelte';

  interface Props {
    view: HistoryView;
    /** What to try while there is no incident. */
    hint?: string;
    /** At the right end of the header. */
    link?: Snippet<[Incident]>;
    /** Under the steps. */
    footer?: Snippet<[Incident]>;
  }
  let { view, hint = '', link, footer }: Props = $props();

  const incident = $derived(view.incident);
  const concurrent = $derived(
    incident === undefined ? [] : concurrentSteps(view.history.Incidents, incident),
  );
  const first = $derived(view.history.Incidents[0]);
  const latest = $derived(view.history.Incidents.at(-1));

  /** Adds a full stop, and a capital letter unless the clause begins with a node's name. */
  function asSentence(clause: string): string {
    const startsWithName = view.nodeNames.includes(clause.split(/[ :]/)[0] ?? '');
    return `${startsWithName ? clause : clause.charAt(0).toUpperCase() + clause.slice(1)}.`;
  }
</script>

<section class="panel" data-testid="what-happened" data-number={incident?.Number}>
  <header>
    <h2>What happened</h2>
    {#if incident !== undefined}
      <span>Incident {incident.Number}{incident.To == null ? ', ongoing' : ''}</span>
      {#if latest !== undefined && latest !== incident && view.source.incidentNumber !== null}
        <IncidentLink {view} number={latest.Number} class="link" data-testid="latest-incident">
          Show latest
        </IncidentLink>
      {/if}
      <span class="push-right">{@render link?.(incident)}</span>
    {/if}
  </header>
  {#if incident !== undefined}
    <ol>
      {#each incident.Steps as step, i (i)}
        {const reasons = $derived([...step.Reasons.map(asSentence), ...step.Why])}
        <li class={{ future: step.At > view.at }} data-testid="incident-step">
          <span class="step-number">{i + 1}</span>
          <div>
            <time title={view.source.formatTime(step.At)}>
              {formatOffset(step.At - incident.From)}
            </time>
            <HistoryText {view} text={step.Text} />
            {#if reasons.length > 0}
              <details>
                <summary>Why</summary>
                <ul data-testid="step-reasons">
                  {#each reasons as reason, i (i)}<li>{keepUnitsTogether(reason)}</li>{/each}
                </ul>
              </details>
            {/if}
          </div>
        </li>
      {/each}
    </ol>
    {#if concurrent.length > 0}
      <h3 class="label">Meanwhile, in earlier incidents</h3>
      <ol>
        {#each concurrent as step, i (i)}
          <li data-testid="concurrent-step">
            <span></span>
            <div>
              <time title={view.source.formatTime(step.At)}>
                {formatOffset(step.At - incident.From)}
              </time>
              <HistoryText {view} text={step.Text} />
              <IncidentLink {view} number={step.Incident} class="link">
                Incident {step.Incident}
              </IncidentLink>
            </div>
          </li>
        {/each}
      </ol>
    {/if}
    {@render footer?.(incident)}
  {:else if view.source.incidentNumber !== null}
    <p>
      There is no such incident.
      {first === undefined
        ? 'No incidents have occurred yet.'
        : `The history contains incidents ${first.Number} to ${latest?.Number}.`}
    </p>
  {:else}
    <p>No incidents since {view.source.formatTime(view.history.From)}. {hint}</p>
  {/if}
</section>

<style>
  header :global(.link) {
    margin-right: 0.5rem;
    font-size: 0.8125rem;
  }
  ol {
    padding: 0.4375rem 0;
  }
  h3 {
    padding: 0.5rem 1rem 0;
    border-top: 1px solid var(--line);
  }
  ol > li {
    display: grid;
    grid-template-columns: 1.125rem minmax(0, 1fr);
    gap: 0.625rem;
    align-items: baseline;
    padding: 0.25rem 0.75rem;
    color: var(--soft);
    overflow-wrap: anywhere;
  }
  time {
    color: var(--faint);
    font: 0.75rem var(--mono);
    white-space: nowrap;
  }
  .future .step-number {
    background: none;
    color: var(--soft);
    box-shadow: inset 0 0 0 1px var(--line-strong);
  }
  details {
    font-size: 0.8125rem;
  }
  details:not([open]) {
    display: inline-block;
    margin-left: 0.25rem;
  }
  summary {
    color: var(--faint);
    cursor: pointer;
  }
  details ul {
    padding-left: 1rem;
    list-style: disc;
  }
</style>
