<!-- An imported real cluster: its log, what had to be guessed, and a button to simulate it. -->
<script lang="ts">
  import HistoryReport from '../../report/HistoryReport.svelte';
  import { importedFiles } from '../imported-files.svelte';

  const result = $derived(importedFiles.result);
</script>

<section class="sheet" aria-label="Imported cluster" data-testid="dropped">
  <header>
    <div>
      <h1>
        {result?.Log == null
          ? importedFiles.names
          : `What happened on ${result.Name ?? 'this cluster'}`}
      </h1>
      <p>Your browser read {importedFiles.names} locally. Nothing was uploaded.</p>
    </div>
    <span>
      {#if result?.State != null}<button
          type="button"
          class="btn what-if"
          data-testid="dropped-simulate"
          onclick={() => importedFiles.simulate()}
        >
          Simulate this cluster
        </button>{/if}
      <button
        type="button"
        class="btn"
        data-testid="dropped-close"
        onclick={() => importedFiles.close()}
      >
        Close
      </button>
    </span>
  </header>
  {#if importedFiles.problem !== null}<p class="problem" role="alert" data-testid="dropped-problem">
      {importedFiles.problem}
    </p>{:else if result === null}<p role="status">Reading…</p>{/if}
  {#if result?.Log != null}<HistoryReport data={result.Log} />{/if}
  {#if result !== null && result.Findings.length > 0}
    <details open={result.Log === null}>
      <summary>Assumptions and skipped items ({result.Findings.length})</summary>
      <ul>
        {#each result.Findings as finding, i (i)}<li>
            <b>{finding.Mark}</b>
            {finding.What}: <span>{finding.Why}</span>
          </li>{/each}
      </ul>
    </details>
  {/if}
</section>

<style>
  .sheet {
    padding-block: 1.5rem;
  }
  .sheet > :global(:not(.board, .below-board, .log-summary, .report-headline)) {
    margin-inline: var(--gutter);
  }
  header {
    display: flex;
    flex-wrap: wrap;
    gap: 1rem;
    justify-content: space-between;
    align-items: start;
    margin-bottom: 1rem;
  }
  h1 {
    font-size: 1.75rem;
    letter-spacing: -0.02em;
  }
  header p,
  li span {
    color: var(--soft);
  }
  .problem {
    color: var(--bad);
    white-space: pre-wrap;
  }
  summary {
    cursor: pointer;
  }
  li {
    margin-top: 0.25rem;
    font-size: 0.8125rem;
  }
</style>
