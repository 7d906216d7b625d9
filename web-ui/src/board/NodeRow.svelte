<!-- A node's row on the dashboard, with its controls and details. -->
<script lang="ts">
  import { cluster } from '../stores/cluster.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import { ui } from '../stores/ui.svelte';
  import type { NodeLane } from '../timeline/history';
  import NodeLaneRow from '../timeline/NodeLaneRow.svelte';
  import NodePanel from './panels/NodePanel.svelte';
  import RowToggle from './RowToggle.svelte';
  import NodeControls from './NodeControls.svelte';

  let { lane }: { lane: NodeLane } = $props();

  const name = $derived(lane.Name);
  const node = $derived(cluster.node(name));
  const labNode = $derived(cluster.labNode(name));
  const isOpen = $derived(ui.isSelected('Node', name));
  const isDraining = $derived(node?.DrainStatus === 'InProgress');

  const note = $derived.by(() => {
    if (labNode?.Trouble) return 'did not start';
    if (labNode?.StorageCut) return 'storage cut';
    return isDraining ? 'draining' : undefined;
  });
</script>

<NodeLaneRow
  view={timeline}
  {lane}
  {note}
  class={{ selected: isOpen }}
  title={labNode?.Trouble}
  data-testid="node-{name}"
  data-state={node?.State}
  data-process={labNode?.Process}
>
  {#snippet afterName()}
    <RowToggle
      {name}
      {isOpen}
      testid="open-{name}"
      onclick={() => ui.toggle({ Kind: 'Node', Name: name })}
    />
  {/snippet}
  {#if node !== undefined}<NodeControls {node} />{/if}
</NodeLaneRow>
{#if isOpen && node !== undefined}
  <section class="detail" aria-label="Node {name}" data-testid="panel">
    <NodePanel {node} />
  </section>
{/if}
