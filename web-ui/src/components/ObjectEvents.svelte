<!-- The latest events about one object. -->
<script lang="ts">
  import type { Kind } from '../lib/api/types';
  import { den } from '../lib/den.svelte';
  import { isAbout } from '../lib/events';
  import { clock, levelTone } from '../lib/words';

  let { kind, name }: { kind: Kind; name: string } = $props();
  /** How many are shown here; the history below has all. */
  const SHOWN = 12;
  const list = $derived(
    den.entries.filter((one) => one.Level !== 'Debug' && isAbout(one, { Kind: kind, Name: name })).slice(0, SHOWN),
  );
</script>

<section>
  <h3 class="label">Events</h3>
  <ol>
    {#each list as entry (entry.key)}
      <li data-tone={levelTone(entry.Level)}>
        <time class="mono">{clock(entry.at)}</time>
        <div>
          <p>
            {#if entry.EventId !== null}<strong>{entry.EventId}</strong>{/if}
            {entry.Text}
          </p>
          {#each entry.Why as sentence, i (i)}<p class="why">{sentence}</p>{/each}
        </div>
      </li>
    {:else}
      <li><span class="none">None yet.</span></li>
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
    color: var(--ink-soft);
  }
  strong {
    color: var(--ink-soft);
  }
  .why,
  .none {
    color: var(--ink-faint);
  }
  .why::before {
    content: '↳ ';
  }
</style>
