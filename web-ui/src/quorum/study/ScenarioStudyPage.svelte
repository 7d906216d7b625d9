<!-- `cluster study` of the scenario that is being simulated: any of its parameters is varied. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { sim } from '../../sim/sim.svelte';
  import { router } from '../../stores/router.svelte';
  import CopyButton from '../../ui/CopyButton.svelte';
  import PageHeader from '../../ui/PageHeader.svelte';
  import ScrollRegion from '../ScrollRegion.svelte';
  import SaveRuns from './SaveRuns.svelte';
  import StudyActions from './StudyActions.svelte';
  import StudyPlots from './StudyPlots.svelte';
  import { StudyRun } from './study-run.svelte';

  let { hasCluster }: { hasCluster: boolean } = $props();

  const DEFAULTS = { vary: 'SameSubnetThreshold=5,10,20', runs: '10' };

  const id = $props.id();
  const run = new StudyRun();
  const text = $derived(sim.isActive && !sim.isClusterCopy ? sim.text : '');
  const vary = $derived(router.query.get('vary') ?? DEFAULTS.vary);
  const runs = $derived(router.query.get('runs') ?? DEFAULTS.runs);
  const parameters = $derived(
    vary
      .split(';')
      .map((part) => part.trim())
      .filter(Boolean),
  );

  const varyOptions = $derived(parameters.map((parameter) => `--vary '${parameter}'`));
  const command = $derived(['cluster study FILE', ...varyOptions, `--runs ${runs}`].join(' '));
  const [head = [], ...rows] = $derived(run.results?.Table ?? []);

  function start(): void {
    // An invalid number becomes 0, which the simulator reports as an error in that field.
    const request = { text, vary: parameters, runs: /^\d{1,9}$/.test(runs) ? Number(runs) : 0 };
    void run.start(() => Promise.resolve([]), { StudyScenario: request });
  }

  $effect(() => {
    void [vary, runs];
    if (text !== '') untrack(start);
    return () => run.close();
  });
</script>

{#snippet actions()}
  <StudyActions name="scenario" {hasCluster} run={text === '' ? null : run} onStart={start} />
{/snippet}
{#snippet field(name: keyof typeof DEFAULTS, rustName: string, label: string, value: string)}
  {const isInvalid = $derived(run.planProblem?.Field === rustName)}
  <span class={['input', { invalid: isInvalid }]}>
    <input
      aria-label={label}
      aria-invalid={isInvalid}
      aria-describedby={id}
      spellcheck="false"
      {value}
      onchange={(event) => router.setQuery({ [name]: event.currentTarget.value.trim() || null })}
    />
  </span>
{/snippet}

{#if text === ''}
  <PageHeader tone="unknown" title="No scenario is open" {actions}>
    <a href="#/learn">Open or write a scenario</a>, then return to this page. You can then choose a
    property, link setting or duration to vary. The study runs the scenario with many seeds for each
    value.
  </PageHeader>
{:else}
  <PageHeader tone="simulated" icon="question" title="A study of “{sim.title}”" {actions}>
    {run.statusText}
    {#if run.results?.Failure}Some runs stopped early because a scenario line failed. Their partial
      results are included. Error: {run.results.Failure}{/if}
  </PageHeader>
  <div class="page-body">
    <section class="panel" aria-label="Study" data-testid="study" data-complete={run.isComplete}>
      <div class="prose">
        <p>
          Vary {@render field('vary', 'Vary', 'Parameters', vary)}, with
          {@render field('runs', 'Runs', 'Runs of each combination', runs)} runs of each combination.
        </p>
        {#if run.planProblem === null}
          <p {id}>
            Separate parameters with semicolons, as in <code>
              CrossSiteThreshold=10,20,40; loss A B=0..20%:5
            </code>.
          </p>
        {:else}
          <p class="error-text" {id} role="alert" data-testid="study-problem">
            {run.planProblem.Problem}
          </p>
        {/if}
      </div>
      <StudyPlots {run} />
    </section>
    {#if rows.length > 0}
      <section class="panel">
        <header>
          <h2>Results</h2>
          <div class="push-right"><SaveRuns {run} /></div>
        </header>
        <ScrollRegion label="Results">
          <table class="table">
            <thead>
              <tr>
                {#each head as cell, i (i)}<th>{cell}</th>{/each}
              </tr>
            </thead>
            <tbody>
              {#each rows as row, i (i)}
                <tr data-testid="result">
                  {#each row as cell, j (j)}<td>{cell}</td>{/each}
                </tr>
              {/each}
            </tbody>
          </table>
        </ScrollRegion>
        <p class="panel-note">
          To use all CPU cores, run <code>{command}</code>
          <CopyButton text={() => command} label="Copy the command" />
        </p>
      </section>
    {/if}
  </div>
{/if}

<style>
  .prose {
    padding: 0.25rem 1rem;
  }
  .input {
    max-width: 100%;
  }
  input {
    min-width: 1ch;
  }
  [id] {
    padding-bottom: 0.375rem;
    font-size: 0.8125rem;
    line-height: 1.4;
  }
</style>
