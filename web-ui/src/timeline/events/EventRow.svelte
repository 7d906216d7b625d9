<!-- One event: time, level, component and text. Expands to the reasons behind a decision. -->
<script lang="ts">
  import { cluster } from '../../stores/cluster.svelte';
  import { href, KINDS, objectHref } from '../../ui/routes';
  import { router } from '../../stores/router.svelte';
  import type { HistoryEntry } from '../event-history';
  import { formatTime, levelTone, humanize, STEP_DESCRIPTIONS, stepTone } from '../../ui/format';
  import Icon from '../../ui/Icon.svelte';

  let { entry, isOpen, onToggle }: { entry: HistoryEntry; isOpen: boolean; onToggle: () => void } =
    $props();

  const LEVEL_ICONS = {
    Debug: 'minus',
    Information: 'info',
    Warning: 'alert',
    Error: 'cross',
    Critical: 'bolt',
  };

  const subject = $derived(entry.Subject);
  const canRewind = $derived(
    cluster.simulated === null && entry.at >= (cluster.history?.From ?? Infinity),
  );

  /** The parts of the service, by the abbreviations of cluster.log. */
  const COMPONENTS: Record<string, string> = {
    RCM: 'Resource control manager: roles, resources and policy',
    GUM: 'Global update manager: the replicated log',
    RGP: 'Regroup: cluster membership',
    RHS: 'Resource hosting subsystem: the monitor process',
    RES: 'Resource library code',
    DM: 'Database manager: the registry',
    CS: 'Cluster service',
  };

  function rewind(): void {
    cluster.rewoundTo = entry.at + 1;
    router.go(href([]));
  }
</script>

<li
  id="event-{entry.key}"
  data-testid="event"
  data-event={entry.EventId}
  data-level={entry.Level}
  data-subject={subject?.Name}
>
  <div class="row">
    <time class="mono" datetime={entry.Time}>{formatTime(entry.at)}</time>
    <span class="level" data-tone={levelTone(entry.Level)} title={entry.Level}>
      <Icon name={LEVEL_ICONS[entry.Level]} size={12} /><span class="sr-only">{entry.Level}</span>
    </span>
    <span class="mono component" title={COMPONENTS[entry.Component]}>{entry.Component}</span>
    <span class={['text', { severe: entry.Level === 'Error' || entry.Level === 'Critical' }]}>
      {#if entry.EventId !== null}<span class="id" title="FailoverClustering event ID">
          {entry.EventId}
        </span>{/if}
      {#if entry.Step !== null}<span
          class="id step"
          data-tone={stepTone(entry.Step)}
          title={STEP_DESCRIPTIONS[entry.Step]}
        >
          {entry.Step === 'Said' ? 'From the resource' : humanize(entry.Step)}
        </span>{/if}
      {entry.Text}
    </span>
    {#if entry.Why.length > 0}
      <button
        type="button"
        class="btn why"
        aria-expanded={isOpen}
        data-testid="why"
        onclick={onToggle}
      >
        Why<Icon name={isOpen ? 'down' : 'right'} size={11} />
      </button>
    {:else if subject !== null}
      <button
        type="button"
        class="plain more"
        aria-expanded={isOpen}
        aria-label="Event details"
        onclick={onToggle}
      >
        <Icon name={isOpen ? 'down' : 'right'} size={12} />
      </button>
    {/if}
  </div>
  {#if isOpen}
    <div class="inside">
      {#if entry.Why.length > 0}
        <ul data-testid="why-list">
          {#each entry.Why as reason, i (i)}<li>{reason}</li>{/each}
        </ul>
      {/if}
      <p>
        {#if subject !== null}
          <a class="btn" href={objectHref(subject.Kind, subject.Name)}>
            Open {KINDS[subject.Kind].noun}
            {subject.Name}
          </a>
        {/if}
        {#if canRewind}
          <button type="button" class="btn" onclick={rewind}>
            <Icon name="back" size={12} />Show the cluster at this time
          </button>
        {/if}
        {#if entry.Node !== null}<span>from {entry.Node}</span>{/if}
        {#if entry.Id !== null}<span class="mono">{entry.Id}</span>{/if}
      </p>
    </div>
  {/if}
</li>

<style>
  li[id] {
    border-bottom: 1px solid var(--line);
  }
  .row {
    display: flex;
    gap: 0.5rem;
    align-items: baseline;
    padding: 3px 0.5rem 3px 0.625rem;
  }
  time {
    color: var(--soft);
    font-variant-numeric: tabular-nums;
  }
  .level {
    display: inline-grid;
    place-items: center;
    width: 1.125rem;
    height: 1.125rem;
    flex: none;
    align-self: flex-start;
    margin-top: 1px;
    border-radius: 50%;
    background: var(--wash);
    color: var(--tone);
  }
  .component {
    width: 3.375rem;
    flex: none;
    color: var(--faint);
  }
  .text {
    flex: 1;
    min-width: 0;
    font-size: 0.8125rem;
    overflow-wrap: anywhere;
  }
  .severe {
    color: var(--bad);
  }
  .id {
    padding: 0 0.3125rem;
    border-radius: 0.25rem;
    background: var(--sunken);
    color: var(--soft);
    font-size: 0.75rem;
    font-weight: 600;
  }
  .step {
    background: var(--wash);
    color: var(--tone);
  }
  .why {
    height: 1.375rem;
    padding: 0 0.4375rem;
    font-size: 0.75rem;
    color: var(--ink);
  }
  .more {
    padding: 0 0.5rem;
    line-height: 1;
    color: var(--faint);
    align-self: center;
  }
  .inside {
    padding: 2px 0.625rem 0.5625rem 6.5rem;
    font-size: 0.78125rem;
    color: var(--soft);
  }
  .inside ul {
    list-style: disc;
    padding-left: 1.125rem;
    margin-bottom: 0.375rem;
    color: var(--ink);
  }
  .inside p {
    display: flex;
    flex-wrap: wrap;
    gap: 0.5rem;
    align-items: center;
  }
  @media (max-width: 700px) {
    .row {
      flex-wrap: wrap;
      gap: 2px 0.4375rem;
    }
    .text {
      flex-basis: 100%;
      order: 3;
    }
    .component {
      flex: 1;
    }
    .inside {
      padding-left: 0.75rem;
    }
  }
</style>
