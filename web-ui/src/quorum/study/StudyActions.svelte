<!-- Links to the available studies, and the button that stops or repeats the current study. -->
<script lang="ts">
  import { href } from '../../ui/routes';
  import { EXAMPLES } from './examples';
  import type { StudyRun } from './study-run.svelte';

  interface Props {
    /** The last segment of the study's address; undefined for the cluster that is shown. */
    name: string | undefined;
    hasCluster: boolean;
    /** Null if there is nothing to run. */
    run: StudyRun | null;
    onStart: () => void;
  }
  let { name, hasCluster, run, onStart }: Props = $props();
</script>

<nav aria-label="Study subject">
  {#if hasCluster}
    <a href="#/quorum/studies" aria-current={name === undefined ? 'true' : undefined}>
      This cluster
    </a>
  {/if}
  {#each [...EXAMPLES, { name: 'scenario', title: 'Current scenario' }] as study (study.name)}
    <a
      href={href(['quorum', 'studies', study.name])}
      aria-current={study.name === name ? 'true' : undefined}
    >
      {study.title}
    </a>
  {/each}
</nav>
{#if run !== null}
  <button
    type="button"
    class="btn"
    data-testid="run-study"
    onclick={() => (run.isRunning ? run.stop() : onStart())}
  >
    {run.isRunning ? 'Stop' : 'Run again'}
  </button>
{/if}

<style>
  nav {
    display: flex;
    flex-wrap: wrap;
    padding: 2px;
    border-radius: 6px;
    background: var(--sunken);
  }
  a {
    padding: 0.25rem 0.5rem;
    border-radius: 4px;
    color: var(--soft);
    font-size: 0.8125rem;
    font-weight: 500;
    text-decoration: none;
  }
  a[aria-current] {
    background: var(--surface);
    color: var(--ink);
    box-shadow: 0 0 0 1px var(--line-strong);
  }
</style>
