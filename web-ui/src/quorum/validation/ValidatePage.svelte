<!-- `cluster validate` for the cluster that is shown: the findings first, then every test. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import RichText from '../../learn/RichText.svelte';
  import { cluster } from '../../stores/cluster.svelte';
  import { formatCount, humanize } from '../../ui/format';
  import Icon from '../../ui/Icon.svelte';
  import PageHeader from '../../ui/PageHeader.svelte';
  import { shownSource } from '../quorum-engine';
  import FindingsPanel from './FindingsPanel.svelte';
  import { shownStatus, watchFault } from './shown-cluster';
  import { findingText, ValidationRun } from './validation-run.svelte';

  let { failedCount = $bindable() }: { failedCount: number } = $props();

  const ICONS = { NotApplicable: 'minus', Success: 'check', Warning: 'warning', Failed: 'cross' };

  const run = new ValidationRun();
  const start = () => void run.start(shownSource, shownStatus);
  const isKnown = $derived(cluster.snapshot !== null);
  const failed = $derived(run.findings('Failed').length);
  const warnings = $derived(run.findings('Warning').length);

  function verdict(clusterName: string) {
    const warningText = formatCount(warnings, 'warning');
    if (failed > 0) {
      const counts = `${formatCount(failed, 'failure')}, ${warningText}`;
      return { tone: 'bad', title: `${clusterName} failed validation: ${counts}` } as const;
    }
    if (warnings > 0)
      return {
        tone: 'warn',
        title: `${clusterName} passed validation with ${warningText}`,
      } as const;
    return { tone: 'good', title: `${clusterName} passed validation` } as const;
  }

  $effect(() => {
    if (isKnown) untrack(start);
    return () => run.stop();
  });

  $effect(() => {
    if (failedCount !== failed) failedCount = failed;
  });
</script>

{#snippet actions()}
  <button
    type="button"
    class="btn large"
    data-testid="validate"
    onclick={() => (run.isRunning ? run.stop() : start())}
  >
    {run.isRunning ? 'Stop' : 'Validate again'}
  </button>
{/snippet}

{#if run.report === null}
  <PageHeader
    tone={run.isRunning ? 'simulated' : 'unknown'}
    title={run.isRunning ? 'Validating the cluster' : 'The cluster was not validated'}
    {actions}
  >
    {#if run.isRunning}
      {run.progress === null
        ? 'Copying the cluster configuration.'
        : `${run.progress.Done} of ${run.progress.Total} faults simulated.`}
    {:else}
      {run.problem ?? (isKnown ? 'The validation was stopped.' : 'No node has responded yet.')}
    {/if}
  </PageHeader>
{:else}
  <PageHeader {...verdict(run.report.Cluster)} {actions}>
    <RichText text={run.progress?.Scope ?? ''} />
  </PageHeader>
  <div class="page-body">
    <div class="columns">
      <FindingsPanel {run} title="Findings" onWatch={watchFault} />
      <section class="panel">
        <header>
          <h2>All tests</h2>
          <span>also available with <code>cluster validate</code></span>
        </header>
        {#each run.report.Tests as test (test.Name)}
          <details data-testid="validation-test" data-outcome={test.Outcome}>
            <summary>
              {test.Name}
              <span class={['state-label', { 'error-text': test.Outcome === 'Failed' }]}>
                <Icon name={ICONS[test.Outcome]} size={13} />{humanize(test.Outcome)}
              </span>
            </summary>
            <ul>
              {#each test.Findings as finding, i (i)}<li>
                  <RichText text={findingText(finding)} />
                </li>{:else}<li>This test does not apply to this cluster.</li>{/each}
            </ul>
          </details>
        {/each}
      </section>
    </div>
  </div>
{/if}

<style>
  details {
    font-size: 0.8125rem;
  }
  details + details {
    border-top: 1px solid var(--line);
  }
  summary {
    padding: 0.4375rem 1rem;
    cursor: pointer;
  }
  summary span {
    float: right;
  }
  ul {
    padding: 0 1rem 0.5rem 1.875rem;
    color: var(--soft);
    overflow-wrap: anywhere;
    white-space: pre-line;
  }
</style>
