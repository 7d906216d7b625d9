<!--
  One thing over time: a bar while it was there, a gap with its length while it was not. Quiet time is cut short. Gaps, and dots where
  something was decided, open to their reasons; the arrow keys go from one to the next.
-->
<script lang="ts">
  import type { Entry } from '../lib/events';
  import { gaps, type Gap, type Span } from '../lib/lanes';
  import { span as words } from '../lib/words';
  import { dots, letter, reasons, seen, type About, type Drawing } from './drawing';
  import { why } from './why.svelte';

  interface Props {
    on: Drawing;
    spans: readonly Span<string>[];
    /** Whose lane it is, for people. */
    title: string;
    /** Whose colour the bars have, when they have no owner. */
    name?: string | null;
    /** The word for a gap: `down`, `away`. */
    missing: string;
    width: number;
    /** What explains the lane, newest first; and whom explanations may be about. */
    notes?: readonly Entry[];
    about?: About;
    /** The same thing in another course. */
    isOther?: boolean;
  }
  let { on, spans: all, title, name = null, missing, width, notes = [], about = [], isOther = false }: Props = $props();

  const UNSEEN = ['away', 'down', 'frozen', 'lost', 'free', 'before'];
  const LOOKS: Record<string, string> = { up: 'up', alone: 'alone', off: 'off', partly: 'partly' };
  const axis = $derived(on.axis);
  const spans = $derived(seen(all, on));
  /** The last span goes on until now. */
  const end = (to: number) => (to >= on.known ? Math.min(on.end, on.until) : to);
  const x = (time: number) => 100 * axis.x(time);
  const px = (from: number, to: number) => ((x(to) - x(from)) * width) / 100;
  const sign = $derived((void width, letter()));
  const fits = (text: string, from: number, to: number) => text.length * sign + 12 < px(from, to);
  /** A gap is drawn until something starts. When its length has no room there, it goes over what is starting. */
  const holes = $derived(
    gaps(spans).map((hole) => {
      const gap = { ...hole, to: end(hole.to) };
      const starts =
        spans.find((span) => span.look === 'starting' && span.from > gap.from && span.from < gap.to)?.from ?? gap.to;
      const drawn = said(gap, starts) === '' && said(gap, gap.to) !== '' ? gap.to : starts;
      return { ...gap, drawn, text: said(gap, drawn) };
    }),
  );
  const isQuiet = $derived(spans.length === 1 && holes.length === 0);
  const marks = $derived(dots(notes, on, width));

  /** What is written in a bar: as much as there is room for. */
  function label(span: Span<string>, to: number): string {
    if (holes.some((gap) => gap.from <= span.from && gap.drawn > span.from)) return '';
    const texts = span.texts ?? [span.owner ?? LOOKS[span.look] ?? ''];
    return texts.find((text) => fits(text, span.from, to)) ?? '';
  }
  /** Who was frozen all the time was not down. */
  const word = (gap: Gap) =>
    spans.every((span) => span.look === 'frozen' || span.to <= gap.from || span.from >= gap.to) ? 'frozen' : missing;
  /** The length of a gap, as far as there is room for it until something starts. */
  function said(gap: Gap, starts: number): string {
    const length = words(gap.to - gap.from);
    return [`${word(gap)} ${length}`, length].find((text) => fits(text, gap.from, starts)) ?? '';
  }
  function keyed(event: KeyboardEvent & { currentTarget: HTMLElement }): void {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const place = (button: Element) => button.getBoundingClientRect().left;
    const all = [...event.currentTarget.querySelectorAll('button')].sort((a, b) => place(a) - place(b));
    all[all.indexOf(document.activeElement as HTMLButtonElement) + step]?.focus();
  }
</script>

<!-- svelte-ignore a11y_no_noninteractive_element_interactions -->
<div
  class="lane"
  class:quiet={isQuiet}
  class:other={isOther}
  role="group"
  aria-label="{title} over time"
  onkeydown={keyed}
>
  {#each spans as span (span.from)}
    {@const to = end(span.to)}
    {#if !UNSEEN.includes(span.look) && to > span.from}
      {@const text = label(span, to)}
      <span
        class="bar-l"
        class:start={span.look === 'starting' || span.look === 'partly'}
        class:bare={text === ''}
        class:word={['off', 'alone', 'kept'].includes(span.look)}
        style="left: {x(span.from)}%; width: {x(to) - x(span.from)}%; {on.colour(span.owner ?? name)}"
        title="{span.texts?.[0] ?? `${span.look}${span.owner === null ? '' : ` on ${span.owner}`}`}, {words(
          to - span.from,
        )}"
      >
        {#if text !== ''}<b>{text}</b>{/if}
      </span>
    {/if}
  {/each}
  {#each holes as gap, i (gap.from)}
    {@const length = `${word(gap)} ${words(gap.to - gap.from)}`}
    <button
      type="button"
      class="gap"
      class:past={!gap.isOpen}
      class:grey={!on.isKnown}
      class:open={gap.isOpen}
      tabindex={i === 0 ? 0 : -1}
      style:left="{x(gap.from)}%"
      style:width="{x(gap.drawn) - x(gap.from)}%"
      title="{length}. {spans.find((span) => span.from === gap.from)?.texts?.[0] ?? 'Why?'}"
      aria-label="{title}: {length}. Why?"
      data-testid="gap"
      onclick={(event) =>
        why.ask(event, {
          title: `${title}: ${length}`,
          from: gap.from,
          to: gap.to,
          entries: reasons(on.history, gap.from, gap.to, about, on.early),
        })}
    >
      {#if gap.text !== ''}<span>{gap.text}</span>{/if}
    </button>
  {/each}
  {#each marks as dot, i (dot.entries[0]?.key)}
    <button
      type="button"
      class="spot"
      tabindex={i === 0 && holes.length === 0 ? 0 : -1}
      style:left="{100 * dot.left}%"
      title={dot.entries[0]?.Text}
      aria-label="{title}: {dot.entries[0]?.Text} Why?"
      data-testid="dot"
      data-step={dot.entries.find((entry) => entry.Step !== null)?.Step}
      onclick={(event) =>
        why.ask(event, { title, from: dot.entries[0]?.at ?? 0, to: dot.entries.at(-1)?.at ?? 0, entries: dot.entries })}
    ></button>
  {/each}
  {#each axis.pieces as piece (piece.left)}
    {#if piece.isFold}<i class="cut" style:left="{50 * (piece.left + piece.right)}%"></i>{/if}
  {/each}
</div>

<style>
  .lane {
    flex: 1;
    min-height: 0;
  }
  /* What is cut short goes through the bar and not through the words. */
  .bar-l b {
    position: relative;
    z-index: 1;
    font-weight: inherit;
  }
</style>
