<!-- Which part of the history is listed: level, object, words, span; and the switch that holds the list still. -->
<script lang="ts">
  import type { Kind } from '../lib/api/types';
  import { den } from '../lib/den.svelte';
  import { LEVELS, type Filter } from '../lib/events';
  import { clock } from '../lib/words';
  import Icon from './Icon.svelte';

  interface Props {
    filter: Filter;
    count: number;
    /** How many have come since the list was held. */
    fresh: number;
    isHeld: boolean;
    change: (filter: Filter) => void;
    hold: () => void;
  }
  let { filter, count, fresh, isHeld, change, hold }: Props = $props();

  const subjects = $derived<{ kind: Kind; names: string[] }[]>([
    { kind: 'Node', names: den.nodes.map((one) => one.Name) },
    { kind: 'Group', names: den.groups.map((one) => one.Name) },
    { kind: 'Resource', names: den.resources.map((one) => one.Name) },
  ]);
  const chosen = $derived(filter.subject === null ? '' : `${filter.subject.Kind}:${filter.subject.Name}`);

  function subject(value: string): Filter['subject'] {
    const at = value.indexOf(':');
    return at < 0 ? null : { Kind: value.slice(0, at) as Kind, Name: value.slice(at + 1) };
  }
</script>

<div class="filter">
  <h2 class="label">Events</h2>
  <select
    class="field"
    aria-label="Level"
    data-testid="filter-level"
    value={filter.level}
    onchange={(e) => change({ ...filter, level: e.currentTarget.value as Filter['level'] })}
  >
    {#each LEVELS as level (level)}<option value={level}>
        {level === 'Critical' ? 'Critical' : `${level}+`}
      </option>{/each}
  </select>
  <select
    class="field subject"
    aria-label="Object"
    data-testid="filter-subject"
    value={chosen}
    onchange={(e) => change({ ...filter, subject: subject(e.currentTarget.value) })}
  >
    <option value="">All objects</option>
    {#each subjects as { kind, names } (kind)}
      <optgroup label="{kind}s">
        {#each names as name (name)}<option value="{kind}:{name}">{name}</option>{/each}
      </optgroup>
    {/each}
  </select>
  <input
    class="field search"
    type="search"
    placeholder="Search text, event id…"
    aria-label="Search events"
    data-testid="filter-text"
    value={filter.text}
    oninput={(e) => change({ ...filter, text: e.currentTarget.value })}
  />
  {#if filter.span !== null}
    <button type="button" class="small" title="Show all times" onclick={() => change({ ...filter, span: null })}>
      {clock(filter.span.from)} – {clock(filter.span.to)}<Icon name="cross" size={11} />
    </button>
  {/if}
  <span class="count">{count}</span>
  <button type="button" class="small" class:held={isHeld} aria-pressed={isHeld} data-testid="hold" onclick={hold}>
    <Icon name={isHeld ? 'play' : 'pause'} size={12} />{isHeld
      ? fresh > 0
        ? `Go on (${fresh} new)`
        : 'Go on'
      : 'Hold still'}
  </button>
</div>

<style>
  .filter {
    display: flex;
    flex-wrap: wrap;
    gap: 0.375rem;
    align-items: center;
  }
  .filter .field {
    min-height: 1.625rem;
    font-size: 0.78125rem;
  }
  .subject {
    max-width: 9.375rem;
  }
  .search {
    flex: 1;
    min-width: 7.5rem;
    max-width: 16.25rem;
  }
  .count {
    margin-left: auto;
    color: var(--ink-faint);
    font-size: 0.75rem;
    font-variant-numeric: tabular-nums;
  }
  .held {
    border-color: var(--accent);
    color: var(--accent);
  }
</style>
