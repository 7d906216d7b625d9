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
    /** Stands in place of the note about the witness. */
    note?: string;
    afterName?: Snippet;
  }
  let { view, lane, note, afterName, children, ...rest }: Props = $props();

  const state = $derived(view.isUnknown ? 'Unknown' : (spanAt(lane.Spans, view.at)?.State ?? 'Unknown'));
  const style = $derived(NODE_STYLES[state]);
  const roleCount = $derived(view.roleCounts.get(lane.Name) ?? 0);
  const holdsWitness = $derived(!view.isUnknown && view.witness?.State === 'Held' && view.witness.Node === lane.Name);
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
  <div class="facts">
    <span class="status-label" class:bad={style.isBad}><Icon name={style.icon} size={13} />{style.label}</span>
    <span>
      {#if roleCount > 0 && !view.isUnknown}runs {formatCount(roleCount, 'role')}{:else if style.shape === 'solid'}runs
        none{/if}
    </span>
    <span title={note ?? (holdsWitness ? 'The witness votes here' : undefined)}>
      {note ?? (holdsWitness ? 'has witness' : '')}
    </span>
  </div>
  <LaneCell
    {view}
    name={lane.Name}
    shapes={nodeShapes(lane)}
    shapesIn={(history) => history.Nodes.filter((other) => other.Name === lane.Name).map(nodeShapes)[0]}
  />
  {@render children?.()}
</div>
