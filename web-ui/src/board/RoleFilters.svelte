<!--
  The map of a large cluster: a column per node, a square per group. The filters double as the
  legend.
-->
<script lang="ts">
  import { timeline } from '../stores/timeline.svelte';
  import { spanAt } from '../timeline/history';
  import { nameWidthRem } from '../timeline/lane-layout';
  import { classifyRole, type RoleKind } from './group-summaries';
  import { ui } from '../stores/ui.svelte';

  type Filter = RoleKind | 'all';
  let { filter, onFilter }: { filter: Filter; onFilter: (filter: Filter) => void } = $props();

  const cells = $derived(
    timeline.roles.map((lane) => {
      const span = spanAt(lane.Spans, timeline.at);
      return {
        name: lane.Name,
        node: span?.Node ?? '',
        kind: classifyRole(lane, timeline.incident, timeline.at),
      };
    }),
  );

  const columns = $derived.by(() => {
    const byNode = new Map(timeline.nodeNames.map((node) => [node, [] as typeof cells]));
    // Roles that need attention come last in their column.
    const rank = (cell: (typeof cells)[number]) => Number(cell.kind !== 'unaffected');
    for (const cell of cells.toSorted((a, b) => rank(a) - rank(b)))
      byNode.get(cell.node)?.push(cell);
    return [...byNode];
  });

  const CELL_CLASSES: Record<RoleKind, string> = {
    unavailable: 'fail',
    unknown: 'unknown',
    affected: 'recently-moved',
    offline: 'off',
    unaffected: '',
  };
  const count = (kind: RoleKind) => cells.filter((cell) => cell.kind === kind).length;
  const filters = $derived<[key: Filter, text: string, count: number, cellClass: string][]>([
    ['all', 'all roles', cells.length, ''],
    ['affected', 'recovered', count('affected'), CELL_CLASSES.affected],
    ['offline', 'offline', count('offline'), CELL_CLASSES.offline],
    ['unavailable', 'unavailable or failed', count('unavailable'), CELL_CLASSES.unavailable],
    ['unknown', 'unknown', count('unknown'), CELL_CLASSES.unknown],
  ]);

  /** With many nodes, shortens `n1` to `1`. */
  const shortName = (name: string) =>
    timeline.nodes.length > 20 ? name.replace(/^\D+(?=\d)/, '') : name;
</script>

<section
  class="map"
  class:dense={cells.length > 400}
  style:--longest-name="{nameWidthRem(timeline.nodeNames.map(shortName))}rem"
  aria-label="Roles by node"
>
  {#each columns as [node, groups] (node)}
    {@const nodeState = spanAt(timeline.node(node)?.Spans, timeline.at)?.State}
    <div class:down={nodeState !== 'Up' && nodeState !== 'Paused'}>
      <b>
        <button
          type="button"
          class="plain"
          title="{node}: {groups.length} roles"
          onclick={() => ui.select({ Kind: 'Node', Name: node })}
        >
          {shortName(node)}
        </button>
      </b>
      <div class="cells">
        {#each groups as group (group.name)}<button
            type="button"
            class="cell {CELL_CLASSES[group.kind]}"
            title={group.name}
            aria-label={group.name}
            tabindex="-1"
            onclick={() => ui.select({ Kind: 'Group', Name: group.name })}
          ></button>{/each}
      </div>
    </div>
  {/each}
</section>
<div class="filters">
  {#each filters as [key, text, count, cellClass] (key)}
    <button
      type="button"
      class="chip"
      class:on={filter === key}
      aria-pressed={filter === key}
      onclick={() => onFilter(key)}
    >
      {#if cellClass !== ''}<i class="cell {cellClass}"></i>{/if}<b>{count.toLocaleString('en')}</b>
      {text}
    </button>
  {/each}
  <span class="label">Each square is a role, shown under its owner node.</span>
</div>

<style>
  .cells button {
    padding: 0;
    border: 0;
  }
  .label {
    margin-left: auto;
  }
</style>
