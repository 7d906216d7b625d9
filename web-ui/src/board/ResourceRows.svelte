<!--
  The resources of an opened role, each with a lane on the board's axis. They show the start order,
  and which resource is slow.
-->
<script lang="ts">
  import { untrack } from 'svelte';
  import { failResource } from '../api/actions';
  import { encodeSegment } from '../api/client';
  import WhatIfButton from '../sim/components/WhatIfButton.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { Refreshed } from '../stores/refreshed.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import { spanAt, type ResourceLane } from '../timeline/history';
  import { resourceShapes, ROLE_STYLES } from '../timeline/lane-layout';
  import LaneTrack from '../timeline/LaneTrack.svelte';
  import ObjectName from '../timeline/ObjectName.svelte';
  import ActionButton from '../ui/ActionButton.svelte';
  import Icon from '../ui/Icon.svelte';

  let { role }: { role: string } = $props();

  const lanes = new Refreshed<ResourceLane[]>(() => `/history/roles/${encodeSegment(role)}`);
  $effect(() => {
    // Refetch whenever the history or the simulated time changes.
    void [cluster.history, cluster.simulated?.at];
    untrack(() => void lanes.refresh());
  });

  /** A simulation reports the lanes only up to the time shown. */
  const extendsToNow = $derived(cluster.simulated === null && lanes.problem === null);
</script>

{#each cluster.resourcesOf(role) as { Name: name, ResourceType: type, State, Failures } (name)}
  {const lane = $derived(lanes.value?.find((lane) => lane.Name === name))}
  {const laneState = $derived(
    timeline.isUnknown ? 'Unknown' : spanAt(lane?.Spans, timeline.at)?.State,
  )}
  {const style = $derived(ROLE_STYLES[laneState ?? 'Unknown'])}
  <div
    class="board-row selected resource-row"
    role="group"
    aria-label="Resource {name}"
    data-testid="resource-{name}"
    data-state={State}
    data-failures={Failures ?? 0}
  >
    <div class="name" title={name}><ObjectName view={timeline} kind="Resource" {name} /></div>
    <div class="facts">
      <span class={['status-label', { bad: style.isBad }]}>
        {#if lanes.value !== null || lanes.problem !== null}<Icon
            name={style.icon}
            size={12}
          />{style.label}{/if}
      </span>
      <span class="type">{type}{Failures ? `, failed ${Failures}×` : ''}</span>
    </div>
    <div class="time">
      {#if lane !== undefined}<LaneTrack
          view={timeline}
          shapes={resourceShapes(lane, extendsToNow)}
          {name}
        />{/if}
    </div>
    <div class="row-actions">
      <ActionButton action={failResource(name)} object={name} testid="res-fail-{name}" danger />
      <WhatIfButton action={failResource(name)} />
    </div>
  </div>
{/each}

<style>
  .board-row > .name {
    padding-left: 1.75rem;
    font-size: 0.8125rem;
    font-weight: 400;
  }
  .type {
    grid-column: 2 / -1;
  }
</style>
