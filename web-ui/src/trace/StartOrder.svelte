<!-- A lane for each resource of a role: when it last started, and how long that took. -->
<script lang="ts">
  import type { components } from '../../generated/openapi';
  import { encodeSegment } from '../api/client';
  import type { Resource } from '../api/types';
  import { cluster } from '../stores/cluster.svelte';
  import { Refreshed } from '../stores/refreshed.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import { buildAxis } from '../timeline/time-axis';
  import { formatDependencies, formatDuration } from '../ui/format';
  import NameLink from '../ui/NameLink.svelte';
  import NodeName from '../ui/NodeName.svelte';
  import { latestStart, type Start } from '../ui/start-order';

  let { resource }: { resource: Resource } = $props();

  const POLL_MS = 1000;

  const lanes = new Refreshed<components['schemas']['ResourceLane'][]>(
    () => `/history/roles/${encodeSegment(resource.OwnerGroup)}`,
    POLL_MS,
  );

  const endOf = (start: Start) => start.to ?? cluster.shownAt;
  const lengthOf = (start: Start) => endOf(start) - start.from;
  const rows = $derived(
    cluster
      .resourcesOf(resource.OwnerGroup)
      .map(({ Name: name, DependencyExpression: needs }) => {
        const spans = lanes.value?.find(({ Name }) => Name === name)?.Spans ?? [];
        return { name, needs, start: latestStart(spans, timeline.at) };
      })
      .sort((a, b) => (a.start?.from ?? Number.MAX_VALUE) - (b.start?.from ?? Number.MAX_VALUE)),
  );

  const starts = $derived(rows.flatMap(({ start }) => start ?? []));
  const slowest = $derived(
    starts.length < 2 ? undefined : starts.toSorted((a, b) => lengthOf(b) - lengthOf(a))[0],
  );
  const axis = $derived(
    buildAxis(
      { from: starts[0]?.from ?? 0, to: 0 },
      starts.map((start) => ({ from: start.from, to: endOf(start) + 1 })),
    ),
  );
</script>

<section class="panel">
  <header>
    <h2>How {resource.OwnerGroup} last started</h2>
    <span>A resource starts once its dependencies are online</span>
  </header>
  <table class="table" aria-label="Start order of {resource.OwnerGroup}" data-testid="start-order">
    <thead>
      <tr>
        <th>Resource</th><th class="optional">Dependencies</th><th>Node</th><th
          class="optional right"
        >
          Started after
        </th>
        <th class="right">Duration</th><th class="optional"><span class="sr-only">Time</span></th>
      </tr>
    </thead>
    <tbody>
      {#each rows as { name, needs, start } (name)}
        <tr class={{ selected: name === resource.Name }}>
          <th scope="row"><NameLink kind="Resource" {name} /></th>
          <td class="optional wrap">{formatDependencies(needs)}</td>
          {#if start === undefined}
            <td colspan="4" class="faint">{lanes.placeholder('No start was recorded.')}</td>
          {:else}
            <td>
              {#if start.node !== null}<NodeName name={start.node} />{/if}
            </td>
            <td class="optional right">{formatDuration(start.from - axis.from)}</td>
            <td class="right">
              {formatDuration(lengthOf(start))}{start.to === null ? ' so far' : ''}
            </td>
            <td class="optional drawing" aria-hidden="true">
              <i
                style={timeline.colour(start.node)}
                style:margin-left="{100 * axis.x(start.from)}%"
                style:width="{100 * (axis.x(endOf(start)) - axis.x(start.from))}%"
              ></i>
            </td>
          {/if}
        </tr>
      {/each}
    </tbody>
  </table>
  {#if slowest !== undefined}
    <p class="panel-note">
      The slowest resource was <b>{rows.find(({ start }) => start === slowest)?.name}</b>.
      {#if axis.segments.some(({ isFold }) => isFold)}Gaps between starts are not drawn to scale.{/if}
    </p>
  {/if}
</section>

<style>
  .drawing {
    width: 40%;
  }
  i {
    display: block;
    min-width: 3px;
    height: 1rem;
    border-radius: 2px;
    background: var(--f);
    box-shadow: inset 0 -1.5px 0 var(--c);
  }
</style>
