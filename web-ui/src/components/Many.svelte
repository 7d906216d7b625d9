<!-- Many nodes: a column for each, a square for each group. The filters are the legend. -->
<script lang="ts">
  import { course } from '../lib/course.svelte';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';

  type Filter = 'all' | 'moved' | 'off' | 'failed';
  let { filter, choose }: { filter: Filter; choose: (filter: Filter) => void } = $props();

  const moved = $derived(course.moved);
  const columns = $derived.by(() => {
    const all = new Map(den.nodes.map((node) => [node.Name, [] as { name: string; look: string }[]]));
    for (const group of den.groups) {
      const look =
        group.State === 'Failed' ? 'fail' : group.State === 'Offline' ? 'off' : moved.has(group.Name) ? 'came' : '';
      all.get(group.OwnerNode)?.push({ name: group.Name, look });
    }
    return [...all];
  });
  const filters = $derived<[Filter, string, number, string][]>([
    ['all', 'all groups', den.groups.length, ''],
    ['moved', 'moved just now', moved.size, 'came'],
    ['off', 'offline', den.groups.filter((group) => group.State === 'Offline').length, 'off'],
    ['failed', 'failed', den.groups.filter((group) => group.State === 'Failed').length, 'fail'],
  ]);
  /** `n1` is 1 when all names begin alike. */
  const short = (name: string) => (den.nodes.length > 20 ? name.replace(/^\D+(?=\d)/, '') : name);
</script>

<section
  class="map"
  style:--nodes={den.nodes.length}
  style:--cell={den.groups.length > 400 ? '8px' : '12px'}
  aria-label="Groups by node"
>
  {#each columns as [node, groups] (node)}
    <div class:down={course.node(node)?.look !== 'up'}>
      <b>
        <button
          type="button"
          class="plain"
          title="{node}: {groups.length} groups"
          onclick={() => desk.select({ Kind: 'Node', Name: node })}
        >
          {short(node)}
        </button>
      </b>
      <div class="cells">
        {#each groups as group (group.name)}<button
            type="button"
            class="cell {group.look}"
            title={group.name}
            aria-label={group.name}
            tabindex="-1"
            onclick={() => desk.select({ Kind: 'Group', Name: group.name })}
          ></button>{/each}
      </div>
    </div>
  {/each}
</section>
<div class="filters">
  {#each filters as [key, text, count, look] (key)}
    <button
      type="button"
      class="chip"
      class:on={filter === key}
      aria-pressed={filter === key}
      onclick={() => choose(key)}
    >
      {#if look !== ''}<i class="cell {look}"></i>{/if}<b>{count.toLocaleString('en')}</b>
      {text}
    </button>
  {/each}
  <span class="label">a square is a group; the column is its node</span>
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
