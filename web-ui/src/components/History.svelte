<!-- The raw log: a filter and the list, newest first, held still when asked. -->
<script lang="ts">
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { EVERYTHING, filtered, gravity, type Entry, type Filter } from '../lib/events';
  import { clock } from '../lib/words';
  import EventRow from './EventRow.svelte';
  import HistoryFilter from './HistoryFilter.svelte';

  /** How many rows are drawn at first, and with each "more". */
  const PAGE = 150;

  let filter = $state.raw<Filter>(EVERYTHING);
  let held = $state.raw<readonly Entry[] | null>(null);
  let limit = $state(PAGE);
  let open = $state.raw<ReadonlySet<string>>(new Set());

  const source = $derived(held ?? den.entries);
  const list = $derived(filtered(source, filter));
  const fresh = $derived(held === null ? 0 : filtered(den.entries, filter).length - list.length);
  /** What is read out: only what someone must know of. */
  const spoken = $derived(den.entries.find((one) => gravity(one.Level) >= gravity('Warning')));

  function toggle(key: string): void {
    const next = new Set(open);
    if (!next.delete(key)) next.add(key);
    open = next;
  }
  /** The log of an incident, or all of it. */
  $effect(() => {
    const span = desk.log === 'all' ? null : desk.log;
    filter = { ...EVERYTHING, span };
  });
</script>

<section class="history" aria-label="Raw log" data-testid="log">
  <HistoryFilter
    {filter}
    count={list.length}
    {fresh}
    isHeld={held !== null}
    change={(next) => (filter = next)}
    hold={() => (held = held === null ? den.entries : null)}
  />
  <p class="unseen" aria-live="polite">{spoken === undefined ? '' : `${spoken.Level}: ${spoken.Text}`}</p>
  <ol data-testid="events">
    {#each list.slice(0, limit) as entry (entry.key)}
      <EventRow {entry} isOpen={open.has(entry.key)} toggle={() => toggle(entry.key)} />
    {:else}
      <li class="none">
        {den.entries.length === 0 ? 'Nothing has happened yet.' : 'No event passes the filter.'}
        {#if filter !== EVERYTHING}<button type="button" class="small" onclick={() => (filter = EVERYTHING)}>
            Show all
          </button>{/if}
      </li>
    {/each}
    {#if list.length > limit}
      <li class="none">
        <button type="button" class="small" onclick={() => (limit += PAGE)}>
          Show older than {clock(list[limit - 1]?.at ?? NaN)}
        </button>
      </li>
    {/if}
  </ol>
</section>

<style>
  .history {
    display: grid;
    gap: 0.5rem;
    margin: 0 var(--gutter) 1.5rem;
  }
  ol {
    position: relative; /* keeps what is hidden in the rows inside the scrolled area */
    max-height: 60vh;
    overflow-y: auto;
    border: 1px solid var(--line);
    border-radius: 0.625rem;
    background: var(--surface);
  }
  .none {
    display: flex;
    gap: 0.625rem;
    justify-content: center;
    align-items: center;
    padding: 0.875rem;
    color: var(--faint);
  }
</style>
