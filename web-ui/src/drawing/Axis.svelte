<!-- The head of the lanes: times, the lengths of what is cut short, and a flag for each thing that set something off. -->
<script lang="ts">
  import { span } from '../lib/words';
  import { flagReasons, scale, type Drawing, type Flag } from './drawing';
  import { why } from './why.svelte';

  interface Props {
    on: Drawing;
    flags: readonly Flag[];
    /** From when the labels count. */
    zero: number | null;
    width: number;
  }
  let { on, flags, zero, width }: Props = $props();

  const size = $derived((void width, scale()));
  /** Is there a flag at this place, from 0 to 1? */
  const isTaken = (place: number, room: number) =>
    flags.some(
      (flag) =>
        flag.hasRoom &&
        place * width > flag.left * width - room * size &&
        place * width < flag.left * width + (flag.text.length * 7 + room) * size,
    );
  const ticks = $derived(zero === null ? [] : on.axis.ticks(zero, width / size).filter((tick) => !isTaken(tick.x, 26)));
  function ask(event: MouseEvent & { currentTarget: HTMLElement }, flag: Flag): void {
    why.ask(event, { title: flag.text, ...flagReasons(on, flag) });
  }
</script>

{#each on.axis.pieces as piece (piece.left)}
  {#if piece.isFold && !isTaken((piece.left + piece.right) / 2, 24)}<span
      class="c q"
      style:left="{50 * (piece.left + piece.right)}%"
    >
      {span(piece.to - piece.from)}
    </span>{/if}
{/each}
{#each ticks as tick (tick.ms)}<span class="c t" style:left="{100 * tick.x}%">
    {tick.ms < 1000 ? tick.ms / 1000 : `${tick.ms / 1000} s`}
  </span>{/each}
{#each flags as flag, i (i)}
  <button
    type="button"
    class="flag"
    class:bare={!flag.hasRoom}
    style:left="{100 * flag.left}%"
    title="{flag.text}. Why?"
    aria-label="{flag.text}. Why?"
    data-testid="flag"
    onclick={(event) => ask(event, flag)}
  >
    {flag.hasRoom ? flag.text : ''}
  </button>
{/each}
