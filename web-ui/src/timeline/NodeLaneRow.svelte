<!-- A node's row: its name and its lane. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { NodeLane } from './history';
  import type { HistoryView } from './history-view.svelte';
  import { nodeShapes } from './lane-layout';
  import LaneCell from './LaneCell.svelte';
  import ObjectName from './ObjectName.svelte';

  interface Props {
    view: HistoryView;
    lane: NodeLane;
    isSelected?: boolean;
    afterName?: Snippet;
  }
  let { view, lane, isSelected = false, afterName }: Props = $props();
</script>

<div class={['board-row node-row', { selected: isSelected }]} data-testid="lane-{lane.Name}">
  <div class="name"><ObjectName {view} kind="Node" name={lane.Name} />{@render afterName?.()}</div>
  <LaneCell
    {view}
    name={lane.Name}
    shapes={nodeShapes(lane)}
    shapesIn={(history) =>
      history.Nodes.filter((other) => other.Name === lane.Name).map(nodeShapes)[0]}
  />
</div>
