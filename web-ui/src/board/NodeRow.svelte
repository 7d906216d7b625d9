<!-- A node's row on the dashboard, with its details. -->
<script lang="ts">
  import { cluster } from '../stores/cluster.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import { ui } from '../stores/ui.svelte';
  import type { NodeLane } from '../timeline/history';
  import NodeLaneRow from '../timeline/NodeLaneRow.svelte';
  import NodeControls from './NodeControls.svelte';
  import NodePanel from './panels/NodePanel.svelte';
  import RowToggle from './RowToggle.svelte';

  let { lane }: { lane: NodeLane } = $props();

  const name = $derived(lane.Name);
  const node = $derived(cluster.node(name));
  const isOpen = $derived(ui.isSelected('Node', name));
</script>

<NodeLaneRow view={timeline} {lane} isSelected={isOpen}>
  {#snippet afterName()}
    <RowToggle
      {name}
      {isOpen}
      testid="open-{name}"
      onclick={() => ui.toggle({ Kind: 'Node', Name: name })}
    />
    <!-- The map of a large cluster has no room for buttons. -->
    {#if node !== undefined && timeline.hasManyNodes}<NodeControls {node} />{/if}
  {/snippet}
</NodeLaneRow>
{#if isOpen && node !== undefined}
  <section class="detail" aria-label="Node {name}" data-testid="panel">
    <NodePanel {node} />
  </section>
{/if}
