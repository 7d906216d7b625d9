<!-- Has the lab inspect or test the library of a resource type, beside the cluster. One at a time; it can be stopped. -->
<script lang="ts">
  import { onDestroy } from 'svelte';
  import { Refusal } from '../lib/api/client';
  import { check, type Inspection, type Test } from '../lib/library';

  let { type, library, done }: { type: string; library: string; done: (report: Inspection | Test) => void } = $props();
  /** What is part of the service has no file to look at. */
  const isOwn = $derived(/^(clusres2?|simulated)\.dll$/i.test(library));
  let properties = $state('');
  let progress = $state<string | null>(null);
  let problem = $state<string | null>(null);
  let stop = new AbortController();
  onDestroy(() => stop.abort());

  async function run(isTest: boolean): Promise<void> {
    stop = new AbortController();
    [progress, problem] = ['Starting…', null];
    const lines = properties
      .split('\n')
      .map((line) => line.trim())
      .filter((line) => line !== '');
    try {
      done(
        await check({ ResourceType: type, Test: isTest, Properties: lines }, stop.signal, (line) => (progress = line)),
      );
    } catch (error) {
      problem = stop.signal.aborted
        ? 'Stopped.'
        : error instanceof Refusal
          ? error.message
          : 'The lab no longer answers.';
    }
    progress = null;
  }
</script>

{#if isOwn}
  <p>This type is part of Wolfden. Libraries of yours can be inspected and tested here.</p>
{:else}
  <div class="buttons" data-testid="check-library">
    {#if progress === null}
      <button type="button" class="btn" data-testid="inspect-library" onclick={() => run(false)}>Inspect</button>
      <button type="button" class="btn" data-testid="test-library" onclick={() => run(true)}>Test</button>
    {:else}
      <button type="button" class="btn" data-testid="stop-check" onclick={() => stop.abort()}>Stop</button>
      <span role="status" data-testid="check-progress">{progress}</span>
    {/if}
  </div>
  <label>
    Private properties for the test, one a line
    <textarea
      class="field"
      rows="2"
      placeholder={'Path=/tmp/test-{}'}
      bind:value={properties}
      data-testid="check-properties"></textarea>
  </label>
  {#if problem !== null}<p class="bad" role="alert" data-testid="check-problem">{problem}</p>{/if}
{/if}

<style>
  .buttons {
    display: flex;
    gap: 0.5rem;
    align-items: center;
  }
  label {
    display: grid;
    gap: 0.25rem;
    color: var(--soft);
  }
  textarea {
    width: 100%;
    height: auto;
    font-family: var(--mono);
  }
  .bad {
    color: var(--bad);
    white-space: pre-wrap;
  }
</style>
