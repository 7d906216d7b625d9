<!-- A role's row: its name and its lane. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { HTMLAttributes } from 'svelte/elements';
  import type { RoleLane } from './history';
  import type { HistoryView } from './history-view.svelte';
  import { roleShapes } from './lane-layout';
  import LaneCell from './LaneCell.svelte';
  import ObjectName from './ObjectName.svelte';

  interface Props extends HTMLAttributes<HTMLElement> {
    view: HistoryView;
    lane: RoleLane;
    afterName?: Snippet;
    aboveLane?: Snippet;
  }
  let { view, lane, afterName, aboveLane, children, ...rest }: Props = $props();
</script>

<div
  role="group"
  aria-label="{lane.IsSystem ? 'System group' : 'Role'} {lane.Name}"
  data-testid="group-{lane.Name}"
  {...rest}
  class={['board-row role-row', { system: lane.IsSystem }, rest.class]}
>
  <div class="name" title={lane.Name}>
    <ObjectName {view} kind="Role" name={lane.Name} />{@render afterName?.()}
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
  .system > .name {
    color: var(--soft);
    font-weight: 400;
  }
</style>
