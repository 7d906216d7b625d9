<!-- Takes the place of a page that needs the simulator, and explains why that is not available. -->
<script lang="ts">
  import PageHeader from '../../ui/PageHeader.svelte';
  import { simulator } from '../simulator-availability.svelte';
  import { UNAVAILABLE_TITLES } from '../simulator-status';
</script>

{#if simulator.status === 'compiling'}
  <PageHeader title={UNAVAILABLE_TITLES.compiling}>
    This page will open when the simulator is ready, usually within a few minutes. Meanwhile, you
    can try a failover on
    <a href="#/">the board</a>.
  </PageHeader>
{:else if simulator.status === 'failed'}
  <PageHeader tone="bad" title={UNAVAILABLE_TITLES.failed}>
    The build failed or was interrupted. To try again, run <code>cargo xtask web</code>. The cluster
    can keep running.
  </PageHeader>
{:else}
  <PageHeader tone="unknown" title={UNAVAILABLE_TITLES.missing}>
    This page needs <code>engine.wasm</code> in the same folder as <code>index.html</code>. Run
    <code>cargo xtask web</code>, then either rebuild Wolfden or serve <code>web-ui/dist</code> again.
  </PageHeader>
{/if}
{#if simulator.isExpected}
  <pre data-testid="build-output">{simulator.buildOutput}</pre>
{/if}

<style>
  pre {
    margin: 1rem 1.5rem;
    color: var(--soft);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
