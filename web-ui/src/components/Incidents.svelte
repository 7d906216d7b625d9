<!-- What has happened, a line for each incident; opened, its course in sentences, and behind that the raw log. -->
<script lang="ts">
  import { course } from '../lib/course.svelte';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { ICONS, type Incident } from '../lib/incidents';
  import { clock } from '../lib/words';
  import Icon from './Icon.svelte';

  const SHOWN = 8;
  /** Sentences of an incident that are shown without the raw log. */
  const SENTENCES = 10;
  /** What belongs to an incident beyond its last moment, ms. */
  const AFTER_MS = 1500;
  let limit = $state(SHOWN);
  let chosen = $state<string | null | undefined>(undefined);

  const list = $derived(course.incidents);
  /** The one that goes on opens by itself. */
  const open = $derived(chosen === undefined ? (list[0]?.isOpen === true ? list[0].key : null) : chosen);
  const span = (one: Incident) => ({ from: one.from - 5, to: Math.min(one.until, den.shownAt) + AFTER_MS });
  const lines = (one: Incident) =>
    den.entries
      .filter((entry) => entry.Level !== 'Debug' && entry.at >= span(one).from && entry.at <= span(one).to)
      .toReversed();
  /** States of single resources are for the raw log. */
  const told = (one: Incident) =>
    lines(one)
      .filter((entry) => entry.Change?.What !== 'State')
      .slice(0, SENTENCES);
  const day = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' });
  const time = (at: number) =>
    den.now - at > 43_200_000 ? `${day.format(at)} ${clock(at).slice(0, 5)}` : clock(at).slice(0, 8);
</script>

<section class="incidents" aria-label="Incidents">
  <header>
    <h2>Incidents</h2>
    <button
      type="button"
      class="btn bare"
      aria-expanded={desk.log !== null}
      data-testid="raw-log"
      onclick={() => (desk.log = desk.log === null ? 'all' : null)}
    >
      {desk.log === null ? 'Raw log' : 'Close the log'}
    </button>
  </header>
  <ul>
    {#each list.slice(0, limit) as one (one.key)}
      <li>
        <button
          type="button"
          class="plain inc"
          class:fresh={one.isOpen}
          aria-expanded={open === one.key}
          data-testid="incident"
          data-kind={one.kind}
          onclick={() => (chosen = open === one.key ? null : one.key)}
        >
          <time datetime={new Date(one.from).toISOString()}>{time(one.from)}</time>
          <Icon name={ICONS[one.kind]} />
          <span><b>{one.title}</b>{one.text === '' ? '' : `${one.kind === 'moved' ? ' ' : ': '}${one.text}`}</span>
          <span class="away">{one.away}</span>
          <Icon name={open === one.key ? 'down' : 'right'} />
        </button>
        {#if open === one.key}
          <ol class="inc-open">
            {#each told(one) as entry (entry.key)}
              <li>
                <span>+{((entry.at - one.from) / 1000).toFixed(1)} s</span>
                <span>
                  {entry.Node === null || entry.Node === 'lab'
                    ? ''
                    : `${entry.Node}: `}{entry.Text}{#each entry.Why as reason, i (i)}<small>{reason}</small>{/each}
                </span>
              </li>
            {/each}
            <li>
              <span></span><button type="button" class="link" onclick={() => (desk.log = span(one))}>
                All {lines(one).length} lines of the log
              </button>
            </li>
          </ol>
        {/if}
      </li>
    {:else}
      <li class="none">
        Nothing has gone wrong{den.lab === null ? '' : ' yet. Kill a node, or cut a link in the picture above'}.
      </li>
    {/each}
  </ul>
  {#if list.length > limit}<button type="button" class="link more" onclick={() => (limit += 30)}>
      {list.length - limit} earlier
    </button>{/if}
</section>

<style>
  .inc {
    width: 100%;
    padding: 0.25rem 1rem;
    border-top: 1px solid var(--line);
  }
  .inc:hover {
    background: var(--sunken);
  }
  small {
    display: block;
    color: var(--faint);
    font-size: 0.75rem;
  }
  .none {
    padding: 0.5rem 1rem;
    border-top: 1px solid var(--line);
    color: var(--soft);
  }
  .more {
    margin: 0.5rem 1rem;
  }
  ul > li {
    border: 0;
  }
  .inc-open .link {
    justify-self: start;
  }
</style>
