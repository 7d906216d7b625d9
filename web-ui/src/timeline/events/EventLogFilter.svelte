<!-- The log's filter (level, object, text) and its pause button. -->
<script lang="ts">
  import { LEVELS, type ObjectKind } from '../../api/types';
  import { cluster } from '../../stores/cluster.svelte';
  import type { EventFilter } from '../event-history';
  import { KINDS } from '../../ui/routes';
  import Icon from '../../ui/Icon.svelte';

  interface Props {
    filter: EventFilter;
    count: number;
    /** Events that arrived since the list was paused. */
    newCount: number;
    isPaused: boolean;
    onChange: (filter: EventFilter) => void;
    onTogglePause: () => void;
  }
  let { filter, count, newCount, isPaused, onChange, onTogglePause }: Props = $props();

  const subjects = $derived<{ kind: ObjectKind; names: string[] }[]>([
    { kind: 'Node', names: cluster.nodes.map((node) => node.Name) },
    { kind: 'Group', names: cluster.groups.map((group) => group.Name) },
    { kind: 'Resource', names: cluster.resources.map((resource) => resource.Name) },
  ]);
  const selected = $derived(
    filter.subject === null ? '' : `${filter.subject.Kind}:${filter.subject.Name}`,
  );
  const resumeLabel = $derived(newCount > 0 ? `Resume (${newCount} new)` : 'Resume');

  function parseSubject(value: string): EventFilter['subject'] {
    const separator = value.indexOf(':');
    return separator < 0
      ? null
      : { Kind: value.slice(0, separator) as ObjectKind, Name: value.slice(separator + 1) };
  }
</script>

<div class="filter">
  <select
    class="input"
    aria-label="Level"
    data-testid="filter-level"
    value={filter.level}
    onchange={(event) =>
      onChange({ ...filter, level: event.currentTarget.value as EventFilter['level'] })}
  >
    {#each LEVELS as level (level)}<option value={level}>
        {level === 'Critical' ? 'Critical' : `${level}+`}
      </option>{/each}
  </select>
  <select
    class="input subject"
    aria-label="Object"
    data-testid="filter-subject"
    value={selected}
    onchange={(event) => onChange({ ...filter, subject: parseSubject(event.currentTarget.value) })}
  >
    <option value="">All objects</option>
    {#each subjects as { kind, names } (kind)}
      <optgroup label="{KINDS[kind].noun}s">
        {#each names as name (name)}<option value="{kind}:{name}">{name}</option>{/each}
      </optgroup>
    {/each}
  </select>
  <input
    class="input search"
    type="search"
    placeholder="Search text or event ID…"
    aria-label="Search events"
    data-testid="filter-text"
    value={filter.text}
    oninput={(event) => onChange({ ...filter, text: event.currentTarget.value })}
  />
  <span class="count">{count}</span>
  <button
    type="button"
    class={['btn', { held: isPaused }]}
    aria-pressed={isPaused}
    data-testid="hold"
    onclick={onTogglePause}
  >
    <Icon name={isPaused ? 'play' : 'pause'} size={12} />{isPaused ? resumeLabel : 'Pause'}
  </button>
</div>

<style>
  .filter {
    display: flex;
    flex-wrap: wrap;
    gap: 0.375rem;
    align-items: center;
  }
  .filter .input {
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
    color: var(--faint);
    font-size: 0.75rem;
    font-variant-numeric: tabular-nums;
  }
  .held {
    border-color: var(--ink);
    color: var(--ink);
  }
</style>
