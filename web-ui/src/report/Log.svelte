<!-- What the logs of a real cluster tell: the longest outage in a sentence, the board, and a line for each incident, which shows its time. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import { ICONS, type Incident } from '../lib/incidents';
  import { gaps } from '../lib/lanes';
  import { span } from '../lib/words';
  import { clock, logged, type Past } from './logged';
  import Story from './Story.svelte';

  let { past }: { past: Past } = $props();
  const SHOWN = 12;
  let limit = $state(SHOWN);
  let chosen = $state.raw<Incident | null>(null);

  const shown = $derived(logged(past, chosen === null || chosen.isOpen ? past.To : chosen.until));
  const longest = $derived(
    (shown?.groups ?? [])
      .flatMap((lane) => gaps(lane.spans).map((gap) => ({ name: lane.name, ms: gap.to - gap.from })))
      .sort((a, b) => b.ms - a.ms)[0],
  );
</script>

{#if shown !== null}
  <p class="said" data-testid="log-said">
    {clock(past.From)} to {clock(past.To)}.
    <b>{longest === undefined ? 'No group was away.' : `${longest.name} was away longest: ${span(longest.ms)}.`}</b>
    {past.LeftOut > 0 ? `${past.LeftOut} older changes are not drawn.` : ''}
  </p>
  <Story {shown} />
  <section class="incidents" aria-label="Incidents">
    <ul>
      {#each shown.incidents.slice(0, limit) as one (one.key)}
        <li>
          <button
            type="button"
            class="plain inc"
            aria-pressed={chosen?.key === one.key}
            data-testid="log-incident"
            onclick={() => (chosen = chosen?.key === one.key ? null : one)}
          >
            <time datetime={new Date(one.from).toISOString()}>{clock(one.from).slice(5, 19)}</time>
            <Icon name={ICONS[one.kind]} />
            <span><b>{one.title}</b>{one.text === '' ? '' : `${one.kind === 'moved' ? ' ' : ': '}${one.text}`}</span>
            <span class="away">{one.away}</span>
          </button>
        </li>
      {/each}
    </ul>
    {#if shown.incidents.length > limit}<button type="button" class="link" onclick={() => (limit += 50)}>
        {shown.incidents.length - limit} earlier
      </button>{/if}
  </section>
{/if}

<style>
  .said {
    margin: 0 var(--gutter) 1rem;
    color: var(--soft);
  }
  .inc {
    width: 100%;
  }
  @media (min-width: 701px) {
    .inc {
      grid-template-columns: 7rem 1.25rem minmax(0, 1fr) auto;
    }
  }
  .inc[aria-pressed='true'] {
    background: var(--sunken);
  }
</style>
