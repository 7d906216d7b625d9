<!-- A node's row: its name, its state at the time shown, and its lane. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { HTMLAttributes } from 'svelte/elements';
  import { formatCount } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import { spanAt, type NodeLane } from './history';
  import type { HistoryView } from './history-view.svelte';
  import { NODE_STYLES, nodeShapes } from './lane-layout';
  import LaneCell from './LaneCell.svelte';
  import ObjectName from './ObjectName.svelte';

  interface Props extends HTMLAttributes<HTMLElement> {
    view: HistoryView;
    lane: NodeLane;
    /** Shown instead of the number of roles. */
    note?: string;
    afterName?: Snippet;
  }
  let { view, lane, note, afterName, children, ...rest }: Props = $props();

  const state = $derived(
    view.isUnknown ? 'Unknown' : (spanAt(lane.Spans, view.at)?.State ?? 'Unknown'),
  );
  const style = $derived(NODE_STYLES[state]);
  const roleCount = $derived(view.roleCounts.get(lane.Name) ?? 0);
  const holdsWitness = $derived(
    !view.isUnknown && view.witness?.State === 'Held' && view.witness.Node === lane.Name,
  );

  const remark = $derived.by(() => {
    if (note !== undefined) return note;
    if (view.isUnknown || (roleCount === 0 && style.shape !== 'solid')) return '';
    return `${formatCount(roleCount, 'role')}${holdsWitness ? ', witness' : ''}`;
  });
</script>

<div
  role="group"
  aria-label="Node {lane.Name}"
  data-status={state}
  data-has-witness={holdsWitness}
  {...rest}
  class={['board-row', rest.class]}
>
  <div class="name"><ObjectName {view} kind="Node" name={lane.Name} />{@render afterName?.()}</div>
  <div class="node-status">
    <div class="facts">
      <span class="status-label" class:bad={style.isBad}>
        <Icon name={style.icon} size={13} />{style.label}
      </span>
      <span class="note" title={remark}>{remark}</span>
    </div>
    {@render children?.()}
  </div>
  <LaneCell
    {view}
    name={lane.Name}
    shapes={nodeShapes(lane)}
    shapesIn={(history) =>
      history.Nodes.filter((other) => other.Name === lane.Name).map(nodeShapes)[0]}
  />
</div>

<style>
  .node-status {
    display: flex;
    align-items: center;
  }
  .facts {
    flex: 1;
    grid-template-columns: minmax(0, 1fr);
    line-height: 1.2;
  }
  .note {
    font-size: 0.75rem;
  }
</style>
