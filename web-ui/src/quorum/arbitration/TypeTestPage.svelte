<!--
  `cluster arbitration test` of a registered type: the verdict, the shortest counterexample or any
  seed, and other algorithms.
-->
<script lang="ts">
  import { untrack } from 'svelte';
  import { playground } from '../../sim/playground.svelte';
  import { sim } from '../../sim/sim.svelte';
  import { router } from '../../stores/router.svelte';
  import { href } from '../../ui/routes';
  import { formatCount } from '../../ui/format';
  import Icon from '../../ui/Icon.svelte';
  import PageHeader from '../../ui/PageHeader.svelte';
  import { saveFile } from '../../ui/save-file';
  import ScrollRegion from '../ScrollRegion.svelte';
  import { formatSpan } from './sequence';
  import SequenceDiagram from './SequenceDiagram.svelte';
  import StepList from './StepList.svelte';
  import { typeTests, type TestRequest } from './type-tests.svelte';
  import TypeChooser from './TypeChooser.svelte';

  let { type }: { type: string } = $props();

  const DEFAULT_SEEDS = 1000;
  const NODES = ['n1', 'n2', 'n3'];
  /** By invariant: the title of its column, and what its violation means. */
  const INVARIANTS: Record<string, { column: string; symptom: string }> = {
    one_owner: { column: 'One owner', symptom: 'the device can have two owners' },
    owner_keeps: { column: 'Stable owner', symptom: 'a healthy owner can lose the device' },
    device_is_won: {
      column: 'Device acquired',
      symptom: 'it can leave the device without an owner',
    },
    no_panic: { column: 'No panic', symptom: 'it can panic' },
  };

  const parameter = (name: string) => router.query.get(name) ?? '';
  const wholeNumber = (name: string) =>
    /^\d{1,15}$/.test(parameter(name)) ? Number(parameter(name)) : undefined;
  /** The name of a query parameter that should be a whole number, but is not. */
  const invalid = $derived(
    ['seed', 'seeds'].find((name) => parameter(name) !== '' && wholeNumber(name) === undefined),
  );

  const seeds = $derived(wholeNumber('seeds') ?? DEFAULT_SEEDS);
  const seed = $derived(wholeNumber('seed'));
  const request = $derived<TestRequest>({
    ResourceType: type,
    Properties: parameter('set')
      .split(/\s+(?=\w+=)/)
      .filter(Boolean),
    ...(seed === undefined ? { Seeds: seeds } : { Seed: seed }),
    TrustArbitrate: parameter('fencing') === 'off',
  });

  const report = $derived(typeTests.report(request));
  const finding = $derived(report?.Finding ?? null);
  const comparable = $derived(
    typeTests.results.filter(({ request }) => request.Seeds === seeds && !request.TrustArbitrate),
  );
  /** The first two invariants always have a column. The others have one only if violated. */
  const columns = $derived(
    Object.keys(INVARIANTS).filter(
      (name, i) => i < 2 || comparable.some(({ report }) => report.Broken[name]),
    ),
  );

  let time = $state<number | null>(null);

  $effect(() => {
    const wanted = request;
    time = null;
    if (playground.isStandalone || invalid !== undefined) return;
    untrack(() => {
      if (typeTests.report(wanted) == null) void typeTests.run(wanted);
    });
    return () => typeTests.stop();
  });

  const runs = (count: number) => formatCount(count, 'run');
  const withQuery = (changes: Record<string, string | number | null>) =>
    href(router.path, { ...Object.fromEntries(router.query), ...changes });

  function apply(event: SubmitEvent & { currentTarget: HTMLFormElement }): void {
    event.preventDefault();
    const values = [...new FormData(event.currentTarget)].map(([name, value]) => [
      name,
      String(value).trim() || null,
    ]);
    router.setQuery(Object.fromEntries(values), 'push');
  }
</script>

{#snippet actions()}
  {#if typeTests.progress !== null}
    <button
      type="button"
      class="btn large"
      data-testid="stop-test"
      onclick={() => typeTests.stop()}
    >
      Stop
    </button>
  {:else if invalid === undefined}
    <button
      type="button"
      class="btn main"
      data-testid="run-test"
      onclick={() => void typeTests.run(request)}
    >
      <Icon name="retry" size={14} />Reload and run again
    </button>
  {/if}
{/snippet}

{#if playground.isStandalone}
  <PageHeader tone="unknown" title="Resource libraries cannot run in a browser">
    Start a lab with <code>cluster demo</code> and open this page in the lab's dashboard.
    Alternatively, run
    <code>cluster arbitration test LIBRARY --type '{type}'</code>.
  </PageHeader>
{:else}
  {#if invalid !== undefined}
    <PageHeader tone="unknown" title="“{parameter(invalid)}” is not a whole number">
      Correct the value below.
    </PageHeader>
  {:else if report === undefined}
    <PageHeader
      tone={typeTests.progress === null ? 'unknown' : 'simulated'}
      title={typeTests.progress !== null ? `Testing ${type}` : `${type} was not tested`}
      {actions}
    >
      {typeTests.progress ?? typeTests.problem ?? 'The test was stopped.'}
    </PageHeader>
  {:else if finding !== null}
    {const { Invariant: invariant } = $derived(finding.Violation)}
    <PageHeader
      tone="bad"
      title="{type} is unsafe: {INVARIANTS[invariant]?.symptom ?? invariant}"
      {actions}
    >
      {#if seed === undefined}
        The violation occurred in <b>{report.Broken[invariant]} of {runs(report.Runs)}</b>, for
        example with
        <a href={withQuery({ seed: finding.Seed })}>seed {finding.Seed}</a>.
      {:else}
        Seed {seed} reproduces the violation.
        <a href={withQuery({ seed: null })}>Test with {runs(seeds)}</a>.
      {/if}
      {#if report.Consequence !== null}
        {const { TwoHostsMs: twiceMs, IsSafeWithEpochs: isSafe } = $derived(report.Consequence)}
        Without fencing,
        <b>
          {twiceMs > 0
            ? `a role ran on two nodes for ${formatSpan(twiceMs)}`
            : 'the cluster split in two'}
        </b>. With fencing, the same cluster {isSafe ? 'stayed safe' : 'was still unsafe'}.
      {:else if request.TrustArbitrate}
        The violation caused no damage in the cluster runs without fencing, but the type is still
        unsafe.
      {:else}
        The cluster fences its witness as an additional safeguard.
        <a href={withQuery({ fencing: 'off', seed: finding.Seed })}>Try without fencing</a>
      {/if}
    </PageHeader>
  {:else if seed !== undefined}
    <PageHeader tone="simulated" title="{type}: no violation found with seed {seed}" {actions}>
      A single run is not conclusive. <a href={withQuery({ seed: null })}>
        Test with {runs(seeds)}
      </a>, or try
      <a href={withQuery({ seed: seed + 1 })}>seed {seed + 1}</a>.
    </PageHeader>
  {:else}
    {const { Takeover: takeover, Limits: limits } = $derived(report)}
    <PageHeader
      tone={seeds < DEFAULT_SEEDS ? 'warn' : 'good'}
      title="{type}: no violation found in {runs(seeds)}"
      {actions}
    >
      {seeds < DEFAULT_SEEDS
        ? 'More runs are needed for a reliable result.'
        : 'This result does not prove that the algorithm is safe.'}
      {#if takeover}When the owner fails, another node takes over after <b>
          {formatSpan(takeover.MedianMs)}
        </b>.{/if}
      {#if limits}
        An owner survives
        <b>
          {limits.LongestPauseMs === null
            ? 'every pause tested'
            : `a pause of ${formatSpan(limits.LongestPauseMs)}`}
        </b>, and clocks may drift by
        <b>
          {limits.GreatestDriftPpm === null
            ? 'the largest amount tested'
            : `${(limits.GreatestDriftPpm / 10_000).toFixed(1)} %`}
        </b>.
      {/if}
    </PageHeader>
  {/if}

  <div class="page-body">
    <form class="panel prose" onsubmit={apply}>
      Test
      <span class={['input', { invalid: invalid === 'seeds' }]}>
        <input
          name="seeds"
          aria-label="Number of seeds"
          inputmode="numeric"
          value={parameter('seeds') || DEFAULT_SEEDS}
        />
      </span>
      seeds, or only seed
      <span class={['input', { invalid: invalid === 'seed' }]}>
        <input
          name="seed"
          aria-label="Only this seed"
          inputmode="numeric"
          placeholder="any"
          value={parameter('seed')}
        />
      </span>, with the properties
      <span class="input">
        <input
          name="set"
          aria-label="Private properties"
          placeholder="NAME=VALUE"
          value={parameter('set')}
        />
      </span>
      <button class="btn">Run</button>
    </form>
    <p class="soft">
      A <i>seed</i> determines the random faults in a run, so the same seed always produces the same
      run. An
      <i>invariant</i> is a rule that must always hold, such as “the device has at most one owner”.
    </p>
    {#if report !== undefined}
      {#key report}
        <SequenceDiagram
          sequence={report.Sequence}
          title={`Seed ${finding?.Seed ?? seed ?? 0}`}
          nodes={NODES}
          origin={0}
          bind:time
        />
      {/key}
    {/if}
    <div class="columns">
      {#if report !== undefined}
        <section class="panel">
          <header>
            <h2>{finding === null ? 'What happened' : 'Shortest counterexample'}</h2>
            {#if finding !== null}
              {const { Scenario: scenario, Violation: violation } = $derived(finding)}
              <span>every step is required</span>
              <button
                type="button"
                class="btn bare compact push-right"
                onclick={() => saveFile(`${violation.Invariant}.scenario`, scenario)}
              >
                <Icon name="import" size={12} />Save as a scenario
              </button>
            {/if}
          </header>
          <StepList steps={report.Sequence.Steps} origin={0} bind:time />
          {#if report.Sequence.Owners.some((span) => span.Nodes.length > 1 && !span.IsViolation)}
            <p class="panel-note">
              While a node is paused or waiting for a slow call, it cannot report that it has lost
              the device. The test gives the node 20 ms to report the loss after it resumes. If the
              node still claims the device after that time, the test counts it as a second owner.
            </p>
          {/if}
        </section>
      {/if}
      <section class="panel" data-testid="comparison">
        <header>
          <h2>Algorithm comparison</h2>
          <span>using the same {seeds.toLocaleString('en')} seeds</span>
        </header>
        {#if comparable.length > 0}
          <ScrollRegion label="Algorithms">
            <table class="table">
              <thead>
                <tr>
                  <th>Algorithm</th>
                  {#each columns as name (name)}<th>{INVARIANTS[name]?.column}</th>{/each}
                  <th class="right">Takeover</th><th class="right">Worst case</th>
                </tr>
              </thead>
              <tbody>
                {#each comparable as other, i (i)}
                  {const { ResourceType, Properties } = $derived(other.request)}
                  {const result = $derived(other.report)}
                  <tr class={{ selected: other.report === report }}>
                    <th scope="row">
                      <a
                        class="name-link"
                        href={href(['quorum', 'arbitration', ResourceType], {
                          seeds,
                          set: Properties.join(' ') || null,
                        })}
                      >
                        {ResourceType}
                      </a>
                      <small>{Properties.join(' ')}</small>
                    </th>
                    {#each columns as name (name)}
                      {const count = $derived(result.Broken[name] ?? 0)}
                      {const outcome = $derived(count > 0 ? runs(count) : 'passed')}
                      <td>
                        <span class={['state-label', { 'error-text': count > 0 }]}>
                          <Icon name={count > 0 ? 'cross' : 'check'} size={13} />{outcome}
                        </span>
                      </td>
                    {/each}
                    <td class="right">
                      {result.Takeover ? formatSpan(result.Takeover.MedianMs) : ''}
                    </td>
                    <td class="right">
                      {result.Takeover ? formatSpan(result.Takeover.MaxMs) : ''}
                    </td>
                  </tr>
                {/each}
              </tbody>
            </table>
          </ScrollRegion>
        {/if}
        {#if !sim.isActive}<TypeChooser label="Add" query={{ seeds }} />{/if}
        <p class="panel-note">
          The test uses up to three nodes and calls every entry point. It also injects crashes,
          reboots, pauses, slow calls, failed calls, storage disconnections and clock drift. Passing
          the test does not prove that an algorithm is safe.
        </p>
      </section>
    </div>
  </div>
{/if}

<style>
  form {
    padding: 0.125rem 1rem;
  }
</style>
