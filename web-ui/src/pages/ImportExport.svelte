<!-- Exports and imports the configuration. An import shows a dry run first. -->
<script lang="ts">
  import { API, Refusal, send } from '../api/client';
  import { cluster } from '../stores/cluster.svelte';
  import { simulator } from '../sim/simulator-availability.svelte';
  import ClusterFilePicker from '../sim/components/ClusterFilePicker.svelte';

  interface Report {
    Created: number;
    Changed: number;
    LeftOut: number;
    Rows: { Outcome: string; Object: string; Detail: string }[];
  }

  let text = $state.raw<Blob | null>(null);
  let file = $state('');
  let isExact = $state(false);
  let report = $state.raw<Report | null>(null);
  let isDone = $state(false);
  let problem = $state<string | null>(null);

  async function loadFile(list: FileList | null | undefined): Promise<void> {
    const picked = list?.[0];
    if (picked === undefined) return;

    // A copy, so that the import is of what was previewed.
    text = new Blob([await picked.arrayBuffer()]);
    file = picked.name;
    isDone = false;
    await runImport(true);
  }

  async function runImport(isDryRun: boolean): Promise<void> {
    if (text === null) return;

    try {
      const path = `/registry?format=reg${isDryRun ? '&dry_run=true' : ''}${isExact ? '&exact=true' : ''}`;
      const response = (await send({ method: 'POST', path, text })) as { Import: Report };
      report = response.Import;
      problem = null;
      isDone = !isDryRun;
    } catch (error) {
      report = null;
      problem =
        error instanceof Refusal
          ? `${error.message} (${error.code ?? error.symbol})`
          : String(error);
    }
  }
</script>

<div class="files">
  <section>
    <h2>Export</h2>
    <p>
      Export the configuration as a <code class="mono">.reg</code> file. Use the file as a backup or as
      the starting point for another cluster.
    </p>
    <p>
      <a
        class="btn"
        data-testid="export"
        href="{API}/registry?format=reg"
        download="{cluster.info?.Name ?? 'cluster'}.reg"
      >
        Save {cluster.info?.Name ?? 'cluster'}.reg
      </a>
    </p>
    {#if simulator.isAvailable}
      <h2>Analyse a Windows cluster</h2>
      <p>
        To review a Windows cluster's history and simulate failures, <ClusterFilePicker />. The
        running cluster is not affected.
      </p>
    {/if}
  </section>
  <section
    role="group"
    ondragover={(event) => event.preventDefault()}
    ondrop={(event) => {
      event.preventDefault();
      void loadFile(event.dataTransfer?.files);
    }}
  >
    <h2>Import</h2>
    <p>
      Drop a <code class="mono">.reg</code> file here, or
      <label class="link">
        choose one<input
          type="file"
          accept=".reg,.txt"
          class="sr-only"
          data-testid="import"
          onchange={(event) => {
            void loadFile(event.currentTarget.files);
            event.currentTarget.value = '';
          }}
        />
      </label>. You can review the changes before they are applied.
    </p>
    <label>
      <input type="checkbox" bind:checked={isExact} onchange={() => runImport(true)} /> Restore exactly:
      under each imported key, delete the values and subkeys that are not in the file. Roles and other
      cluster objects are kept.
    </label>
    {#if problem !== null}<p class="problem" role="alert">{problem}</p>{/if}
    {#if report !== null}
      <p data-testid="import-report">
        {isDone ? 'Imported' : 'Preview of'} <b>{file}</b>: {report.Created} created, {report.Changed}
        changed, {report.LeftOut}
        skipped.
      </p>
      {#if !isDone}<button
          type="button"
          class="btn main"
          data-testid="import-now"
          onclick={() => runImport(false)}
        >
          Import
        </button>{/if}
      <ul>
        {#each report.Rows.slice(0, 100) as row, i (i)}<li>
            <b>{row.Outcome}</b>
            {row.Object} <span class="soft">{row.Detail}</span>
          </li>{/each}
      </ul>
    {/if}
  </section>
</div>

<style>
  .files {
    display: grid;
    grid-template-columns: 1fr 2fr;
  }
  section {
    display: grid;
    gap: 0.75rem;
    align-content: start;
    justify-items: start;
    padding: 1rem;
  }
  section + section {
    border-left: 1px solid var(--line);
  }
  .problem {
    color: var(--bad);
  }
  @media (max-width: 700px) {
    .files {
      grid-template-columns: 1fr;
    }
  }
</style>
