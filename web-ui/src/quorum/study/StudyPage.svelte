<!--
  The study of heartbeats, with the advice and the validation beside it: for the cluster that is
  shown, or for an example.
-->
<script lang="ts">
  import { untrack } from 'svelte';
  import { setClusterProperty } from '../../api/actions';
  import { sim } from '../../sim/sim.svelte';
  import { appearance } from '../../stores/appearance.svelte';
  import { router } from '../../stores/router.svelte';
  import ActionButton from '../../ui/ActionButton.svelte';
  import CopyButton from '../../ui/CopyButton.svelte';
  import PageHeader from '../../ui/PageHeader.svelte';
  import AdvicePanel from '../AdvicePanel.svelte';
  import { scenarioSource, shownSource } from '../quorum-engine';
  import FindingsPanel from '../validation/FindingsPanel.svelte';
  import { shownStatus, watchFault } from '../validation/shown-cluster';
  import { ValidationRun } from '../validation/validation-run.svelte';
  import { EXAMPLES } from './examples';
  import RankedAnswers from './RankedAnswers.svelte';
  import Stage from '../../stage/Stage.svelte';
  import { siteScene } from './site-scene';
  import StudyActions from './StudyActions.svelte';
  import StudyForm, { LIMITS, PLAN, readValues } from './StudyForm.svelte';
  import StudyPlots from './StudyPlots.svelte';
  import { StudyRun } from './study-run.svelte';

  let { name, hasCluster }: { name: string | undefined; hasCluster: boolean } = $props();

  const example = $derived(
    name === undefined && !hasCluster ? EXAMPLES[0] : EXAMPLES.find((one) => one.name === name),
  );
  const exists = $derived(name === undefined || example !== undefined);
  const source = () =>
    example === undefined ? shownSource() : Promise.resolve(scenarioSource(example.text));

  /** As text, so that a change of the limits alone does not start the runs again. */
  const plan = $derived(JSON.stringify(readValues(PLAN, router.query)));
  const run = $derived.by(() => {
    // Each example gets a new run.
    void example;
    return new StudyRun();
  });
  const validation = new ValidationRun();
  const start = () => void run.start(source, { StudyHeartbeats: { plan: JSON.parse(plan) } });

  $effect(() => {
    const current = run;
    const limits = readValues(LIMITS, router.query);
    untrack(() => current.setView({ limits }));
  });

  $effect(() => {
    const current = run;
    void plan;
    if (exists) untrack(start);
    return () => current.close();
  });

  $effect(() => {
    const status = example === undefined ? shownStatus : () => null;
    if (exists) untrack(() => void validation.start(source, status));
    return () => validation.stop();
  });

  const design = $derived(run.design);
  const conclusion = $derived(run.results?.Conclusion ?? null);
  const isConcluded = $derived(run.isComplete && run.limitProblem === null);
  const advised = $derived(
    isConcluded && conclusion?.IsAdvised ? conclusion.Answers[0] : undefined,
  );
  const change = $derived(
    design && advised && advised.Value !== design.Current
      ? setClusterProperty(design.Property, advised.Value)
      : null,
  );

  /**
   * The default dropout length and outage limit depend on the cluster's heartbeat settings, so they
   * are pinned to their values from before the change.
   */
  function studyAgain(): void {
    const isPlanKept = router.query.has(PLAN.MeanDropoutS);
    router.setQuery({
      [PLAN.MeanDropoutS]: design?.MeanDropoutS ?? null,
      [LIMITS.OutageS]: conclusion?.OutageLimitS ?? null,
    });
    // Otherwise the query has just changed `plan`, which restarts the study.
    if (isPlanKept) start();
  }

  function watch(lines: string[]): void {
    if (example === undefined) {
      watchFault(lines);
      return;
    }

    const { text, title } = example;
    router.go('#/');
    void sim.open(`${text}\nafter 5s\n${lines.join('\n')}\n`, title).then(() => sim.play());
  }
</script>

{#snippet actions()}
  <StudyActions
    name={example?.name ?? name}
    {hasCluster}
    run={exists ? run : null}
    onStart={start}
  />
{/snippet}
{#snippet changes()}
  {#if change !== null}
    {#if example === undefined}
      <ActionButton
        action={change}
        text="Set {design?.Property} to {advised?.Value}"
        testid="apply-advice"
        onAccepted={studyAgain}
      />
    {/if}
    <code>{appearance.command(change.command)}</code><CopyButton
      text={() => appearance.command(change.command)}
      label="Copy the command"
    />
  {/if}
{/snippet}

{#if !exists}
  <PageHeader tone="unknown" title="There is no study “{name}”" {actions}>
    Choose one of the available studies.
  </PageHeader>
{:else}
  {const advice = $derived(isConcluded && conclusion?.Answers.length ? conclusion : null)}
  {const titleWithoutAdvice = $derived(
    run.isRunning
      ? 'How long should the cluster wait for heartbeats?'
      : 'No recommendation is available',
  )}
  <PageHeader
    tone={advice || run.isRunning ? 'simulated' : 'unknown'}
    icon="question"
    title={advice?.Title ?? titleWithoutAdvice}
    {actions}
    below={change !== null ? changes : undefined}
  >
    {#if advice}
      {advice.Text}
    {:else}
      {#if run.isRunning}
        A long timeout delays recovery. A short timeout can mistake a network glitch for a crash and
        cause a <b> false failover </b>.
      {/if}
      {run.statusText}
    {/if}
  </PageHeader>
  <div class="page-body">
    {#if design !== null || run.planProblem !== null}
      <section class="panel" aria-label="Study" data-testid="study" data-complete={run.isComplete}>
        <StudyForm {run} />
        <StudyPlots {run} />
      </section>
    {/if}
    <div class="columns" style:--split="minmax(0, 1.9fr) minmax(0, 1fr)">
      <div class="tables">
        {#if design !== null && conclusion !== null}<RankedAnswers
            {design}
            {conclusion}
            {run}
          />{/if}
        {#if design?.AreSubjectsSites}
          <Stage scene={siteScene(design, (advised?.Placement ?? 0) > 0)} />
        {/if}
        {#key example}<AdvicePanel {source} />{/key}
      </div>
      <FindingsPanel run={validation} title="Validation" onWatch={watch} />
    </div>
  </div>
{/if}

<style>
  .tables {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 0.875rem;
  }
</style>
