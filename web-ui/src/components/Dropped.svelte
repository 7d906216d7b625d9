<!-- Files of a real cluster: what its log tells, what had to be guessed, and the way to a simulation of it. -->
<script lang="ts">
  import Reasons from '../drawing/Reasons.svelte';
  import Log from '../report/Log.svelte';
  import { clock } from '../report/logged';
  import { dropped } from '../sim/files.svelte';

  const told = $derived(dropped.told);
</script>

<section class="sheet" aria-label="A real cluster" data-testid="dropped">
  <header>
    <div>
      <h1>{told?.Past == null ? dropped.names : `What happened on ${told.Name ?? 'this cluster'}`}</h1>
      <p>{dropped.names}. It was read in this page and sent nowhere.</p>
    </div>
    <span>
      {#if told?.State != null}<button
          type="button"
          class="btn what"
          data-testid="dropped-simulate"
          onclick={() => dropped.simulate()}
        >
          Simulate this cluster
        </button>{/if}
      <button type="button" class="btn" data-testid="dropped-close" onclick={() => dropped.close()}>Close</button>
    </span>
  </header>
  {#if dropped.problem !== null}<p class="problem" role="alert" data-testid="dropped-problem">
      {dropped.problem}
    </p>{:else if told === null}<p role="status">Reading…</p>{/if}
  {#if told?.Past != null}<Log past={told.Past} />{/if}
  {#if told !== null && told.Findings.length > 0}
    <details>
      <summary>{told.Findings.length} things were guessed or left out</summary>
      <ul>
        {#each told.Findings as one, i (i)}<li><b>{one.mark}</b> {one.what}: <span>{one.why}</span></li>{/each}
      </ul>
    </details>
  {/if}
  <Reasons time={clock} />
</section>

<style>
  .sheet {
    padding-block: 1.5rem;
  }
  .sheet > :global(:not(.board, .incidents, .said, .why)) {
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
