<!-- Selects the roles of a large cluster by outcome. The buttons double as the map's legend. -->
<script lang="ts">
  import { timeline } from '../stores/timeline.svelte';
  import { classifyRole, type RoleKind } from './group-summaries';

  type Filter = RoleKind | 'all';
  let { filter, onFilter }: { filter: Filter; onFilter: (filter: Filter) => void } = $props();

  /** `look` is the class of the map's square. */
  const FILTERS: { key: Filter; text: string; look?: string }[] = [
    { key: 'all', text: 'all roles' },
    { key: 'affected', text: 'recovered', look: 'moved' },
    { key: 'offline', text: 'offline', look: 'off' },
    { key: 'unavailable', text: 'unavailable or failed', look: 'unavailable' },
    { key: 'unknown', text: 'unknown', look: 'unknown' },
  ];

  const kinds = $derived(
    timeline.roles.map((lane) => classifyRole(lane, timeline.incident, timeline.at)),
  );
  const count = (key: Filter) => kinds.filter((kind) => key === 'all' || kind === key).length;
</script>

<div class="filters">
  {#each FILTERS as { key, text, look } (key)}
    <button
      type="button"
      class={['chip', { on: filter === key }]}
      aria-pressed={filter === key}
      onclick={() => onFilter(key)}
    >
      {#if look !== undefined && timeline.hasManyNodes}<i class="cell {look}"></i>{/if}
      <b>{count(key).toLocaleString('en')}</b>
      {text}
    </button>
  {/each}
</div>
