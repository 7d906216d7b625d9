<!--
  A draft, tested on a copy of the cluster: how it starts, how faults affect it, and what the
  simulation assumes.
-->
<script lang="ts">
  import { untrack } from 'svelte';
  import { errorText } from '../api/error-text';
  import { copyFields, fetchCopy, type ClusterCopy } from '../sim/cluster-copy';
  import { EngineWorker } from '../sim/engine-worker';
  import { simulator } from '../sim/simulator-availability.svelte';
  import type { Forecast } from '../sim/forecast';
  import { sim } from '../sim/sim.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import { formatDuration } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import { fromMs, toMs } from './durations';
  import type { RoleEditor } from './role-editor.svelte';
  import { planRole } from './role-requests';
  import type { Finding, RoleChange, RoleDraft, RoleTrial } from './types';
  import { timeline } from '../stores/timeline.svelte';

  interface Props {
    editor: RoleEditor;
    role: RoleDraft;
    /** The label of the editor's main button. */
    verb: string;
    /** Returns to the draft, with this resource selected. */
    onleave: (resource?: string | null) => void;
  }
  let { editor, role, verb, onleave }: Props = $props();

  /** The startup times that the user has entered, in milliseconds, by resource name. */
  let guesses = $state.raw<Record<string, number>>({});
  let result = $state.raw<{
    copy: ClusterCopy;
    setup: string[];
    trial: RoleTrial;
    warnings: Finding[];
  } | null>(null);
  /**
   * The forecast for applying the draft, and a forecast for each of the trial's faults. A string is
   * an error message.
   */
  let applyForecast = $state.raw<Forecast | string | null>(null);
  let faultForecasts = $state.raw<(Forecast | string)[]>([]);
  let problem = $state<string | null>(null);

  const trial = $derived(result?.trial ?? null);
  const isDone = $derived(
    problem !== null ||
      (trial !== null && applyForecast !== null && faultForecasts.length === trial.Faults.length),
  );

  const forecasts = $derived(faultForecasts.filter((each) => typeof each !== 'string'));
  const effectOnRole = (forecast: Forecast) =>
    forecast.Groups.find((group) => group.Name === role.Name);
  const staysDown = (forecast: Forecast) =>
    effectOnRole(forecast)?.To.some((destination) => destination.Node === null) ?? false;
  /** The first fault is the loss of the role's node. */
  const nodeLoss = $derived(typeof faultForecasts[0] === 'object' ? faultForecasts[0] : null);

  const title = $derived.by(() => {
    if (problem !== null) return `${role.Name} could not be simulated`;
    if (trial === null) return `Simulating ${role.Name}…`;
    if (trial.TotalMs === null) return `${role.Name} would not come online`;
    const start = `${role.Name} would start in ${formatDuration(trial.TotalMs)}`;
    if (nodeLoss === null) return start;
    return `${start}${staysDown(nodeLoss) ? ' but would not' : ' and'} survive the loss of its node`;
  });

  // Each axis extends a little beyond its largest value.
  const startMaxMs = $derived(
    1.25 *
      Math.max(1, ...(trial?.Resources.map((each) => each.OnlineMs ?? each.CalledMs ?? 0) ?? [])),
  );
  const outageMaxMs = $derived(
    1.15 * Math.max(1000, ...forecasts.map((each) => effectOnRole(each)?.Outage?.MaxMs ?? 0)),
  );
  /** The name of the resource that takes longest to start. Null for a tie or a single resource. */
  const slowestName = $derived.by(() => {
    const [first, second] = trial?.Resources.toSorted((a, b) => b.TakesMs - a.TakesMs) ?? [];
    return first && second && first.TakesMs > second.TakesMs ? first.Name : null;
  });
  const withSource = (source: string) =>
    trial?.Resources.filter((each) => each.Source === source) ?? [];
  const measuredNames = $derived(withSource('Measured').map(({ Name }) => Name));
  const borrowedTypes = $derived([
    ...new Set(withSource('SameType').map(({ ResourceType }) => ResourceType)),
  ]);
  const percent = (ms: number, maxMs = startMaxMs) => `${(100 * ms) / maxMs}%`;

  /** Round times, at most six, that leave room for their labels. */
  function ticks(maxMs: number): number[] {
    const magnitude = 10 ** Math.floor(Math.log10(Math.max(1, maxMs / 5)));
    const step = magnitude * ([1, 2, 5].find((factor) => factor * magnitude >= maxMs / 6) ?? 10);
    return Array.from({ length: Math.floor((0.92 * maxMs) / step) + 1 }, (_, i) => i * step);
  }

  const listOf = (names: string[]) => new Intl.ListFormat('en').format(names);

  $effect(() => {
    // Run the trial again when the simulator becomes available.
    void simulator.status;
    const worker = new EngineWorker();
    const abort = new AbortController();
    const currentGuesses = guesses;
    untrack(() => run(worker, currentGuesses, abort.signal)).catch((error) => {
      if (!abort.signal.aborted) problem = errorText(error);
    });

    return () => {
      abort.abort();
      worker.terminate();
    };
  });

  async function run(
    worker: EngineWorker,
    guesses: Record<string, number>,
    signal: AbortSignal,
  ): Promise<void> {
    problem = null;
    applyForecast = null;
    faultForecasts = [];

    const change = { ...(JSON.parse(editor.changeText) as RoleChange), Start: true };
    const [plan, copy] = await Promise.all([planRole(change, editor.tables), fetchCopy()]);
    if (signal.aborted) return;
    if (plan.Problems.length > 0)
      throw new Error(`The draft has a problem: ${plan.Problems[0]?.Message}`);

    const setup = plan.Steps.map((step) => step.Command);
    const request = { ...copyFields(copy), setup, role: change.Draft.Name, guesses };
    const trial = await worker.call<RoleTrial>({ call: { TryRole: request } });
    result = {
      copy: { ...copy, Conditions: trial.Conditions },
      setup,
      trial,
      warnings: plan.Warnings,
    };

    const forecast = (question: { setup?: string[]; lines: string[]; runs?: number }) =>
      worker
        .call<Forecast>({
          call: { Forecast: { state: copy.State, conditions: trial.Conditions, ...question } },
        })
        .catch(errorText);
    applyForecast = setup.length === 0 ? '' : await forecast({ lines: setup, runs: 3 });
    for (const { Lines: lines } of trial.Faults) {
      const answer = await forecast({ setup, lines });
      faultForecasts = [...faultForecasts, answer];
    }
  }

  function guess(name: string, input: HTMLInputElement): void {
    if (input.reportValidity()) guesses = { ...guesses, [name]: Number(toMs(input.value, 's')) };
  }

  async function openOnBoard(): Promise<void> {
    if (result === null) return;
    const { copy, setup } = result;
    const title = `A copy of your cluster that includes your draft changes to ${role.Name}`;

    // No what-if must start before the draft is in the copy.
    sim.isBusy = true;
    router.go('#/');
    try {
      await sim.load(copy, title);
      await sim.configure(setup);
    } catch (error) {
      sim.problem = errorText(error);
    } finally {
      sim.isBusy = false;
    }
  }
</script>

{#snippet axis(maxMs: number)}
  <span class="track axis" aria-hidden="true">
    {#each ticks(maxMs) as ms (ms)}<small style:left={percent(ms, maxMs)}>
        {ms === 0 ? 0 : `${ms / 1000} s`}
      </small>{/each}
  </span>
{/snippet}

<PageHeader tone="simulated" icon="question" {title}>
  {#if problem !== null}{problem}
  {:else if nodeLoss !== null}
    {const outcome = $derived(effectOnRole(nodeLoss)?.Text ?? `${nodeLoss.Summary}.`)}
    If {trial?.Faults[0]?.Title}: {outcome}
  {/if}
  {#if result !== null && result.warnings.length > 0}
    There {result.warnings.length === 1 ? 'is' : 'are'}
    <b>{result.warnings.length === 1 ? 'one warning' : `${result.warnings.length} warnings`}</b>.
  {/if}
  This is a simulation: your cluster is unchanged.
  {#snippet actions()}
    <button type="button" class="btn large" data-testid="leave-trial" onclick={() => onleave()}>
      <Icon name="left" />Back to the draft
    </button>
    {#if result !== null}<button
        type="button"
        class="btn what-if large"
        data-testid="trial-board"
        onclick={openOnBoard}
      >
        Continue on the board
      </button>{/if}
    {#if editor.isEdited}<button type="button" class="btn main" onclick={() => onleave()}>
        Leave and {verb.replace(/^./, (first) => first.toLowerCase())}…
      </button>{/if}
  {/snippet}
</PageHeader>

<div class="page-body" data-testid="trial" aria-busy={!isDone}>
  {#if trial !== null && result !== null}
    <section class="panel" data-testid="start-order" style={timeline.colour(trial.Node)}>
      <header class="with-axis">
        <h2>Start order</h2>
        <span class="note">on {trial.Node}</span>
        {@render axis(startMaxMs)}
      </header>
      <ol class="rows">
        {#each trial.Resources as resource (resource.Name)}
          {const { CalledMs: called, OnlineMs: online } = $derived(resource)}
          <li>
            <span><b>{resource.Name}</b> <small>{resource.ResourceType}</small></span>
            <span class={['note', { 'error-text': online === null }]}>
              {resource.Text}{#if resource.Name === slowestName};
                <b> the slowest </b>{/if}
            </span>
            <span class="track">
              {#if called !== null && online !== null}
                <span
                  class="starting"
                  style:left={percent(called)}
                  style:width={percent(online - called)}
                ></span>
                <span class="online" style:left={percent(online)}>
                  online at {formatDuration(online)}
                </span>
              {/if}
            </span>
          </li>
        {/each}
      </ol>
    </section>
    {#if trial.Faults.length > 0}
      <section class="panel" data-testid="trial-faults">
        <header class="with-axis">
          <h2>What if</h2>
          <span class="note">
            {#if forecasts[0] !== undefined}{forecasts[0].Runs} runs per fault, with a mark for each run's
              downtime{/if}
          </span>
          {@render axis(outageMaxMs)}
        </header>
        <ol class="rows">
          {#each trial.Faults as fault, i (fault.Title)}
            {const answer = $derived(faultForecasts[i])}
            <li>
              <b>{fault.Title}</b>
              {#if typeof answer === 'object'}
                {const impact = $derived(effectOnRole(answer))}
                {const verdict = $derived(impact?.Text ?? `${role.Name} stays online.`)}
                <span class={['note verdict', { 'error-text': staysDown(answer) }]}>
                  <Icon name={staysDown(answer) ? 'cross' : 'check'} />{verdict}
                  {#if answer.Quorum === 'Lost'}Quorum is lost.{/if}
                </span>
                <span class="track">
                  {#if impact === undefined}<small>no outage</small>
                  {:else}
                    {#if impact.Outage !== null}
                      <span class="span" style:width={percent(impact.Outage.MinMs, outageMaxMs)}
                      ></span>
                    {:else if staysDown(answer)}<span class="span endless">
                        <b>until repaired</b>
                      </span>{/if}
                    {#each impact.Samples as { LengthMs: ms }, run (run)}
                      {#if ms !== null}<i class="sample" style:left={percent(ms, outageMaxMs)}
                        ></i>{/if}
                    {/each}
                  {/if}
                </span>
              {:else}<span class="note">{answer ?? 'Simulating…'}</span>{/if}
            </li>
          {/each}
        </ol>
      </section>
    {/if}
    <div class="columns">
      <section class="panel" data-testid="trial-warnings">
        <header>
          <h2>Before you {editor.base === null ? 'create the role' : 'apply the draft'}</h2>
        </header>
        <ul class="findings">
          {#each result.warnings as warning, i (i)}
            <li>
              <Icon name="warning" /><span>{warning.Message}</span>
              <button type="button" class="link" onclick={() => onleave(warning.Resource)}>
                Edit
              </button>
            </li>
          {:else}<li><Icon name="check" /><span>There are no warnings.</span></li>{/each}
          {#if typeof applyForecast === 'string' && applyForecast !== ''}<li>
              <Icon name="question" /><span>{applyForecast}</span>
            </li>{/if}
          {#if typeof applyForecast === 'object' && applyForecast !== null}
            {#each applyForecast.Groups.filter((group) => group.From !== null) as group (group.Name)}
              <li><Icon name="warning" /><span>When you apply the draft: {group.Text}</span></li>
            {:else}<li>
                <Icon name="check" /><span>Applying the draft does not interrupt any role.</span>
              </li>{/each}
          {/if}
        </ul>
      </section>
      <section class="panel" data-testid="trial-assumptions">
        <header>
          <h2>Simulation inputs</h2>
          <span>a copy of {cluster.info?.Name ?? 'the cluster'}, plus your draft</span>
        </header>
        <dl class="definitions">
          {#if measuredNames.length + borrowedTypes.length > 0}
            <dt>Measured</dt>
            <dd>
              {#if measuredNames.length > 0}
                Startup times were measured for {listOf(measuredNames)}.
              {/if}
              {#if borrowedTypes.length > 0}
                Startup times were taken from other resources of type {listOf(borrowedTypes)}.
              {/if}
            </dd>
          {/if}
          {#if withSource('Guessed').length > 0}
            <dt>Estimated</dt>
            <dd class="prose">
              {#each withSource('Guessed') as { Name: name, TakesMs: ms } (name)}
                {name} starts in
                <span class="input">
                  <input
                    aria-label="Startup time for {name}"
                    required
                    pattern="\d*\.?\d+"
                    title="Enter a number of seconds"
                    size="3"
                    value={fromMs(String(ms), 's')}
                    onchange={(event) => guess(name, event.currentTarget)}
                  /><span>s</span>
                </span><br />
              {/each}
              These startup times have not been measured on this cluster.
            </dd>
          {/if}
          {#if trial.Assumed.length > 0}<dt>Assumed</dt>
            <dd>{trial.Assumed.join(' ')}</dd>{/if}
          <dt>Not simulated</dt>
          <dd>The simulation does not run resource library code. {nodeLoss?.LeftOut.join(' ')}</dd>
        </dl>
      </section>
    </div>
  {/if}
</div>

<style>
  .panel {
    border-color: var(--sim);
    border-style: dashed;
  }
  .rows li,
  header.with-axis {
    display: grid;
    grid-template-columns: 15rem 22rem minmax(0, 1fr);
    align-items: center;
    gap: 0.25rem 0.75rem;
    min-height: 2.375rem;
    padding: 0.25rem 1rem;
    overflow-wrap: anywhere;
  }
  .rows li + li {
    border-top: 1px solid var(--line);
  }
  small {
    font-size: 0.75rem;
    color: var(--faint);
  }
  .note {
    font-size: 0.8125rem;
  }
  .note:not(.error-text) {
    color: var(--soft);
  }
  .verdict {
    display: flex;
    align-items: center;
    gap: 0.375rem;
  }
  .track {
    position: relative;
    min-height: 1.25rem;
  }
  .axis small {
    position: absolute;
    bottom: 0;
    white-space: nowrap;
  }
  .span {
    position: absolute;
    top: 50%;
    border-top: 1px dashed var(--sim);
  }
  .span.endless {
    width: 100%;
    border-top: 1px solid var(--bad);
  }
  .endless b {
    position: absolute;
    left: 2rem;
    translate: 0 -55%;
    padding-inline: 0.25rem;
    background: var(--surface);
    color: var(--bad);
    font-size: 0.75rem;
  }
  .sample {
    position: absolute;
    inset-block: 0;
    border-left: 1px solid var(--sim);
  }
  .starting,
  .online {
    position: absolute;
    inset-block: 0;
  }
  .starting {
    min-width: 3px;
    background: repeating-linear-gradient(135deg, var(--c) 0 1.5px, var(--f) 1.5px 5px);
  }
  .online {
    right: 0;
    padding-left: 0.375rem;
    border-bottom: 2px solid var(--c);
    border-radius: 2px;
    background: var(--f);
    font-size: 0.75rem;
    white-space: nowrap;
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .main {
    max-width: 100%;
    overflow: hidden;
  }
  @media (max-width: 1100px) {
    .rows li,
    header.with-axis {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
