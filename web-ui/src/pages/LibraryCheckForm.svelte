<!--
  Has the lab inspect or test a resource type's library, outside the cluster. One check at a time;
  cancellable.
-->
<script lang="ts">
  import { onDestroy } from 'svelte';
  import { encodeSegment, Refusal } from '../api/client';
  import { checkLibrary, type Inspection, type TestReport } from '../api/library-report';
  import type { ResourceType } from '../api/types';
  import { Refreshed } from '../stores/refreshed.svelte';

  let {
    type,
    onReport,
  }: { type: ResourceType; onReport: (report: Inspection | TestReport) => void } = $props();

  const table = new Refreshed<{
    Parameters: { Name: string; Required: boolean; Help?: string | null }[];
  }>(() => `/resource-types/${encodeSegment(type.Name)}/property-table`);
  const required = $derived((table.value?.Parameters ?? []).filter((field) => field.Required));

  let values = $state<Record<string, string>>({});
  let otherProperties = $state('');
  let progress = $state<string | null>(null);
  let problem = $state<string | null>(null);

  let controller = new AbortController();
  onDestroy(() => controller.abort());

  const id = $props.id();

  async function runCheck(isTest: boolean): Promise<void> {
    controller = new AbortController();
    progress = 'Starting…';
    problem = null;

    const lines = [
      ...required.flatMap(({ Name }) => (values[Name] ? `${Name}=${values[Name]}` : [])),
      ...otherProperties
        .split('\n')
        .map((line) => line.trim())
        .filter(Boolean),
    ];

    try {
      const request = { ResourceType: type.Name, Test: isTest, Properties: lines };
      onReport(await checkLibrary(request, controller.signal, (line) => (progress = line)));
    } catch (error) {
      if (controller.signal.aborted) problem = 'Stopped.';
      else if (error instanceof Refusal) problem = error.message;
      else problem = 'The lab has stopped responding.';
    }
    progress = null;
  }
</script>

<form
  class="stack"
  data-testid="check-library"
  onsubmit={(event) => {
    event.preventDefault();
    if (progress === null) void runCheck(true);
  }}
>
  {#each required as { Name, Help }, i (Name)}
    <div class="form-row">
      <label for="{id}-{i}">{Name} <small>required</small></label>
      <input
        id="{id}-{i}"
        class="input"
        required
        data-testid="check-property-{Name}"
        bind:value={values[Name]}
      />
      {#if Help}<p>{Help}</p>{/if}
    </div>
  {/each}
  <div class="form-row">
    <label for="{id}-other">
      {required.length > 0 ? 'Other properties' : 'Private properties'}
      <small>NAME=VALUE, one per line</small>
    </label>
    <textarea
      id="{id}-other"
      class="input mono"
      rows="2"
      bind:value={otherProperties}
      data-testid="check-properties"></textarea>
    <p>
      The test deletes the files it creates, so do not enter a path that an existing resource uses. <code>
        {'{dir}/file-{}'}
      </code>
      expands to a new file name for each resource, and <code>{'{port}'}</code> expands to a free port.
    </p>
  </div>
  <div class="page-actions">
    {#if progress === null}
      <button
        type="button"
        class="btn"
        data-testid="inspect-library"
        onclick={() => runCheck(false)}
      >
        Inspect
      </button>
      <button class="btn" data-testid="test-library">Test</button>
    {:else}
      <button type="button" class="btn" data-testid="stop-check" onclick={() => controller.abort()}>
        Stop
      </button>
      <span role="status" data-testid="check-progress">{progress}</span>
    {/if}
  </div>
  {#if problem !== null}<p class="error-text" role="alert" data-testid="check-problem">
      {problem}
    </p>{/if}
</form>

<style>
  .error-text {
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
