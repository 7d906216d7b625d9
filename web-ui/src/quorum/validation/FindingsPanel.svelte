<!-- What a validation has found, the worst first. -->
<script lang="ts">
  import RichText from '../../learn/RichText.svelte';
  import { formatCount } from '../../ui/format';
  import Icon from '../../ui/Icon.svelte';
  import { saveFile } from '../../ui/save-file';
  import { findingText, type ValidationRun } from './validation-run.svelte';

  interface Props {
    run: ValidationRun;
    title: string;
    /** Shows a fault in a simulation. */
    onWatch: (lines: string[]) => void;
  }
  let { run, title, onWatch }: Props = $props();

  /** The page on which the findings of a test can be fixed. */
  const PAGES: Record<string, readonly [label: string, href: string]> = {
    'Validate Node Status': ['Nodes', '#/nodes'],
    'Validate Resource Status': ['Roles', '#/roles'],
    'Validate Quorum Configuration': ['Votes', '#/quorum'],
    'Validate Failover Settings': ['Roles', '#/roles'],
    'Validate Network Communication': ['Networks', '#/networks'],
    'Validate Heartbeat Settings': ['Study', '#/quorum/studies'],
  };

  const findings = $derived([...run.findings('Failed'), ...run.findings('Warning')]);
  const passedCount = $derived(
    run.report?.Tests.filter((test) => test.Outcome === 'Success').length ?? 0,
  );
</script>

<section class="panel" data-testid="findings">
  <header>
    <h2>{title}</h2>
    {#if run.progress?.Html}
      {const page = $derived(run.progress.Html)}
      <button
        type="button"
        class="btn bare compact push-right"
        onclick={() => saveFile('validation.html', page, 'text/html')}
      >
        <Icon name="import" size={12} />Save the report
      </button>
    {/if}
  </header>
  {#if run.report === null}
    <p>
      {run.problem ??
        (run.isRunning ? 'Simulating each fault on a copy of the cluster…' : 'Not validated.')}
    </p>
  {:else}
    <ul class="findings">
      {#each findings as finding, i (i)}
        {const { Outcome, Lines, test } = $derived(finding)}
        {const page = $derived(PAGES[test])}
        <li class={{ failed: Outcome === 'Failed' }} data-testid="finding" data-outcome={Outcome}>
          <Icon name={Outcome === 'Failed' ? 'cross' : 'warning'} size={14} />
          <div>
            <span class="sr-only">{Outcome}:</span>
            <b><RichText text={findingText(finding)} /></b><br />{test}
          </div>
          {#if Lines !== undefined}
            <button type="button" class="link" onclick={() => onWatch(Lines)}>Simulate</button>
          {:else if page !== undefined}
            {const [label, href] = $derived(page)}
            <a {href}>{label}</a>
          {/if}
        </li>
      {/each}
      <li>
        <Icon name="check" size={14} /><b>{formatCount(passedCount, 'test')} passed.</b>
      </li>
    </ul>
  {/if}
</section>

<style>
  b {
    white-space: pre-line;
  }
  a,
  .link {
    white-space: nowrap;
  }
</style>
