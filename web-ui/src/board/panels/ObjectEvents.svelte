<!-- The latest events about one object. -->
<script lang="ts">
  import type { ObjectKind } from '../../api/types';
  import { cluster } from '../../stores/cluster.svelte';
  import { timeline } from '../../stores/timeline.svelte';
  import { isAbout, plainText } from '../../timeline/event-history';
  import { roleChanges } from '../../timeline/role-changes';
  import { formatTime, levelTone } from '../../ui/format';

  let { kind, name }: { kind: ObjectKind; name: string } = $props();

  const MAX_SHOWN = 12;

  const notices = $derived(
    cluster.entries
      .filter((entry) => entry.Level !== 'Debug' && isAbout(entry, { Kind: kind, Name: name }))
      .slice(0, MAX_SHOWN)
      .map((entry) => ({ ...entry, text: plainText(entry) })),
  );
  const changes = $derived(
    (kind === 'Group' ? roleChanges(timeline.history, name) : [])
      .filter(({ at }) => at <= timeline.at)
      .map(({ at, text, isBad, cause }, index) => ({
        key: `change ${index}`,
        at,
        text,
        Level: isBad ? ('Warning' as const) : ('Information' as const),
        EventId: null,
        Why: cause === undefined ? [] : [cause],
      })),
  );
  const entries = $derived(
    [...changes.toReversed(), ...notices].sort((a, b) => b.at - a.at).slice(0, MAX_SHOWN),
  );

  $effect(() => cluster.followAllNodes());
</script>

<section>
  <h3 class="label">Events</h3>
  <ol>
    {#each entries as entry (entry.key)}
      <li data-tone={levelTone(entry.Level)}>
        <time class="mono">{formatTime(entry.at)}</time>
        <div>
          <p>
            {#if entry.EventId !== null}<strong>{entry.EventId}</strong>{/if}
            {entry.text}
          </p>
          {#each entry.Why as reason, i (i)}<p class="why">{reason}</p>{/each}
        </div>
      </li>
    {:else}
      <li><span class="none">No events yet.</span></li>
    {/each}
  </ol>
</section>

<style>
  h3 {
    margin-bottom: 0.3125rem;
  }
  li {
    display: flex;
    gap: 0.625rem;
    padding: 3px 0 3px 0.5rem;
    border-left: 3px solid var(--tone, var(--line));
    margin-bottom: 3px;
    font-size: 0.78125rem;
    overflow-wrap: anywhere;
  }
  time {
    white-space: nowrap;
    color: var(--soft);
  }
  strong {
    color: var(--soft);
  }
  .why,
  .none {
    color: var(--faint);
  }
  .why::before {
    content: '↳ ';
  }
</style>
