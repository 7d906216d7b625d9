<!--
  A role's row: a token in the column of its node, and its lane. When the node changes, the token
  leaves a trail.
-->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { HTMLAttributes } from 'svelte/elements';
  import Icon from '../ui/Icon.svelte';
  import { spanAt, type RoleLane } from './history';
  import type { HistoryView } from './history-view.svelte';
  import { ROLE_STYLES, roleShapes } from './lane-layout';
  import LaneCell from './LaneCell.svelte';
  import ObjectName from './ObjectName.svelte';

  interface Props extends HTMLAttributes<HTMLElement> {
    view: HistoryView;
    lane: RoleLane;
    afterName?: Snippet;
    aboveLane?: Snippet;
    /** If set, the token can be dragged to the column of one of `targets`. */
    drag?: { targets: () => string[]; onDrop: (node: string) => void };
  }
  let { view, lane, afterName, aboveLane, drag, children, ...rest }: Props = $props();

  const span = $derived(spanAt(lane.Spans, view.at));
  const status = $derived(view.isUnknown ? 'Unknown' : (span?.State ?? 'Unknown'));
  const style = $derived.by(() => {
    if (status === 'Unavailable' && view.quorum?.State === 'Lost')
      return { ...ROLE_STYLES.Unknown, icon: 'minus', label: 'Last owner' };
    if ((span?.AlsoOn.length ?? 0) > 0 && !view.isUnknown)
      return { ...ROLE_STYLES.Unavailable, icon: 'warning', label: 'Twice' };
    return ROLE_STYLES[status];
  });

  const node = $derived(span?.Node ?? '');
  const nodes = $derived([node, ...(span?.AlsoOn ?? [])]);
  const column = $derived(view.nodeNames.indexOf(node));

  /** The column of the node that hosted the role before the selected incident, or -1. */
  const previousColumn = $derived.by(() => {
    const outage = lane.Outages.find(
      (outage) => outage.Incident === view.incident?.Number && outage.From <= view.at,
    );
    const isCurrent = outage !== undefined && (outage.ToNode ?? node) === node;
    return isCurrent && outage.FromNode !== node && column >= 0
      ? view.nodeNames.indexOf(outage.FromNode)
      : -1;
  });

  /** Where the token may be dropped, while it is dragged. */
  let targets = $state<string[]>([]);
  const canDrag = $derived(drag !== undefined && !view.hasManyNodes && column >= 0);

  function startDrag(event: DragEvent): void {
    event.dataTransfer?.setData('application/x-role', lane.Name);
    targets = drag?.targets() ?? [];
  }
</script>

<div
  role="group"
  aria-label="Role {lane.Name}"
  data-status={status}
  {...rest}
  class={['board-row role-row', rest.class]}
>
  <div class="name" title={lane.Name}>
    <ObjectName {view} kind="Role" name={lane.Name} />{@render afterName?.()}
  </div>
  <div class="place" class:single={view.hasManyNodes || column < 0}>
    {#if previousColumn >= 0}
      {@const leftColumn = Math.min(previousColumn, column)}
      {@const rightColumn = Math.max(previousColumn, column)}
      <span
        class="group-token ghost"
        style:--at={previousColumn}
        title="was on {view.nodeNames[previousColumn]}"
      ></span>
      <span
        class="trail"
        class:leftward={previousColumn > column}
        style="--a: {leftColumn}; --b: {rightColumn}; {view.colour(node)}"
      ></span>
    {/if}
    {#each nodes as name, i (i)}
      {@const colour = style.token === 'unavailable' ? '' : view.colour(name)}
      <span
        class="group-token {style.token}"
        class:extra={i > 0}
        style="--at: {view.nodeNames.indexOf(name)}; {colour}"
        data-testid={i === 0 ? `token-${lane.Name}` : undefined}
        data-node={name}
        role="none"
        draggable={canDrag}
        title={canDrag ? 'Drag to another node to move the role' : undefined}
        ondragstart={startDrag}
        ondragend={() => (targets = [])}
      >
        <Icon name={style.icon} size={13} /><span class="on">{nodes.join(' + ')}</span>{style.label}
      </span>
    {/each}
    {#each targets as name (name)}
      <span
        class="group-token ghost"
        style:--at={view.nodeNames.indexOf(name)}
        role="none"
        data-testid="drop-{name}"
        ondragover={(event) => event.preventDefault()}
        ondrop={(event) => {
          event.preventDefault();
          drag?.onDrop(name);
        }}
      >
        <Icon name="arrow" size={13} />Move here
      </span>
    {/each}
  </div>
  <LaneCell
    {view}
    name={lane.Name}
    shapes={roleShapes(lane)}
    shapesIn={(history) => history.Roles.filter((other) => other.Id === lane.Id).map(roleShapes)[0]}
    above={aboveLane}
  />
  {@render children?.()}
</div>

<style>
  [draggable='true'] {
    cursor: grab;
  }
</style>
