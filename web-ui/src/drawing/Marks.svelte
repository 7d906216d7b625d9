<!-- What goes through all lanes: the lines of the flags, the present moment, and what is still to come. -->
<script lang="ts">
  import type { Flag } from './drawing';

  interface Props {
    flags: readonly Flag[];
    /** Where the present lies, from 0 to 1; null: all is past. */
    now: number | null;
    /** The future is known and pale, or shall not be seen yet. */
    ahead?: 'unknown' | 'known' | 'closed';
  }
  let { flags, now, ahead = 'unknown' }: Props = $props();
</script>

<div class="over" aria-hidden="true">
  {#each flags as flag, i (i)}<i class="mark" class:dot={flag.isQuiet} style:left="{100 * flag.left}%"></i>{/each}
  {#if now !== null}
    <i class="now" style:left="{100 * now}%"></i>
    {#if now < 0.995}<i
        class="ahead"
        class:veil={ahead !== 'unknown'}
        class:closed={ahead === 'closed'}
        style:left="{100 * now}%"
      ></i>{/if}
  {/if}
</div>

<style>
  /* What is to come in a simulation is known, and pale. */
  .closed {
    z-index: 8;
    background: repeating-linear-gradient(135deg, var(--surface) 0 6px, var(--sunken) 6px 7px) !important;
  }
  .closed::after {
    content: 'Answer first, then look';
    position: absolute;
    top: 35%;
    left: 50%;
    padding: 0.25rem 0.625rem;
    transform: translate(-50%, -50%);
    background: var(--surface);
    color: var(--sim);
    font-style: normal;
    font-weight: 600;
    white-space: nowrap;
  }
  .veil {
    background: color-mix(in srgb, var(--surface) 62%, transparent);
  }
</style>
