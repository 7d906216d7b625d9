<!--
  A node's button and its menu. The button kills the node or, after a fault, undoes that fault.
-->
<script lang="ts">
  import {
    killNode,
    pauseNode,
    rebuildNode,
    resumeNode,
    startNode,
    thawNode,
  } from '../api/actions';
  import type { ClusterNode } from '../api/types';
  import { isDisconnected, linkMenu, nodeMenu, toggleConnection } from '../app/object-menus';
  import { cluster } from '../stores/cluster.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import ActionButton from '../ui/ActionButton.svelte';
  import ActionMenu from '../ui/ActionMenu.svelte';

  let { node }: { node: ClusterNode } = $props();

  const name = $derived(node.Name);
  const labNode = $derived(cluster.labNode(name));
  const links = $derived(timeline.hasManyNodes ? [] : linkMenu(cluster.nodes, name));
</script>

<div class="controls">
  {#if labNode === undefined}
    <ActionButton
      action={node.State === 'Paused' ? resumeNode(name, 'Immediate') : pauseNode(name, true)}
      text={node.State === 'Paused' ? 'Resume' : 'Drain'}
      object={name}
    />
  {:else}
    {const isStopped = $derived(labNode.Process === 'stopped')}
    {const start = $derived(labNode.NeedsRebuild ? rebuildNode(name) : startNode(name))}
    {const power = $derived(isStopped ? start : killNode(name))}
    {#if labNode.Process === 'frozen'}
      <ActionButton action={thawNode(name)} object={name} testid="thaw-{name}" />
    {:else if isDisconnected(name) && !isStopped}
      <ActionButton action={toggleConnection(name)} object={name} testid="connect-{name}" />
    {:else}
      <ActionButton action={power} object={name} testid="{power.label.toLowerCase()}-{name}" />
    {/if}
  {/if}
  <ActionMenu
    object={name}
    testid="node-menu-{name}"
    items={[...nodeMenu(node), ...links.map((item, i) => ({ ...item, startsSection: i === 0 }))]}
  />
</div>

<style>
  .controls {
    display: inline-flex;
    gap: 0.1875rem;
    vertical-align: middle;
  }
  .controls > :global(.btn) {
    justify-content: center;
    height: 1.5rem;
    padding: 0 0.25rem;
    font-size: 0.75rem;
  }
  /* A button keeps its width when its label changes. */
  .controls > :global(.btn:not(.bare)) {
    min-width: 2.875rem;
    border-color: var(--line-strong);
  }
</style>
