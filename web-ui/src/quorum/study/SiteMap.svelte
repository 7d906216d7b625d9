<!--
  The sites of a studied cluster with their nodes, and the current and recommended witness sites.
-->
<script lang="ts">
  import { nodeColour } from '../../timeline/lane-layout';
  import type { Design } from './study-run.svelte';

  let { design, isMoveAdvised }: { design: Design; isMoveAdvised: boolean } = $props();

  /** A site with more nodes shows their number. */
  const MAX_NAMED_NODES = 4;

  const nodes = $derived(design.Subjects.flatMap((site) => site.Nodes));
  const sites = $derived.by(() => {
    const { Subjects, WitnessSite } = design;
    const isListed = WitnessSite === null || Subjects.some((site) => site.Name === WitnessSite);
    return isListed ? Subjects : [...Subjects, { Name: WitnessSite, Nodes: [] }];
  });
</script>

<ul aria-label="Sites" data-testid="sites">
  {#each sites as { Name, Nodes } (Name)}
    <li>
      <b>{Name}</b>
      {#if Nodes.length > MAX_NAMED_NODES}
        {Nodes.length} nodes
      {:else}
        {#each Nodes as node (node)}<span style={nodeColour(nodes, node)}>{node}</span>{/each}
      {/if}
      {#if Name === design.WitnessSite}<i></i>witness{/if}
    </li>
  {/each}
  {#if isMoveAdvised}<li class="advised"><i></i>advised: a separate site</li>{/if}
</ul>

<style>
  ul,
  li {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.375rem;
  }
  li {
    min-height: 2rem;
    padding: 0.125rem 0.5rem;
    border: 1px solid var(--line-strong);
    border-radius: 8px;
    background: var(--surface);
    color: var(--soft);
    font-size: 0.75rem;
  }
  b,
  span {
    color: var(--ink);
    font-weight: 600;
  }
  span {
    padding: 0.0625rem 0.375rem;
    border: 1.5px solid var(--c);
    border-radius: 1rem;
    background: var(--f);
  }
  i {
    width: 0.625rem;
    height: 0.625rem;
    margin: 0 0.125rem 0 0.25rem;
    border: 1.5px solid;
    border-radius: 2px;
    rotate: 45deg;
  }
  .advised {
    border: 1.5px dashed;
    background: none;
    color: var(--sim);
  }
</style>
