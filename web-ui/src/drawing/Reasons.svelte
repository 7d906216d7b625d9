<!-- The answer to "why": what was told, sentence by sentence, with the reasons that were given. Opens beside what was asked about. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from '../components/Icon.svelte';
  import { spaced, STEP_WORDS, stepTone } from '../lib/words';
  import { why, type Asked } from './why.svelte';

  interface Props {
    /** What time of day it was, or how long after the beginning. */
    time: (at: number) => string;
    /** What else can be done from here. */
    more?: Snippet<[Asked, () => void]>;
  }
  let { time, more }: Props = $props();
  let sheet: HTMLDivElement;
  /** Room kept to the edge of the window, and to what was asked about, in pixels. */
  const [MARGIN, BESIDE] = [8, 6];

  $effect(() => {
    if (why.asked === null || why.beside === null) return;
    const at = why.beside.getBoundingClientRect();
    if (!sheet.matches(':popover-open')) sheet.showPopover();
    const size = sheet.getBoundingClientRect();
    const isBelow = at.bottom + BESIDE + size.height + MARGIN < innerHeight || at.top < size.height;
    sheet.style.left = `${Math.max(MARGIN, Math.min(at.left, innerWidth - size.width - MARGIN))}px`;
    sheet.style.top = `${Math.max(MARGIN, isBelow ? Math.min(at.bottom + BESIDE, innerHeight - size.height - MARGIN) : at.top - BESIDE - size.height)}px`;
    sheet.focus();
  });
  const close = () => sheet.hidePopover();
  /** Who asked with the keyboard goes on from there. */
  function toggled(event: ToggleEvent): void {
    if (event.newState !== 'closed') return;
    if (sheet.contains(document.activeElement) || document.activeElement === document.body) why.beside?.focus();
    why.asked = null;
  }
  const after = (ms: number) => (Math.abs(ms) < 1 ? '' : `+${(Math.max(0, ms) / 1000).toFixed(2)}`);
</script>

<div
  bind:this={sheet}
  class="why"
  popover="auto"
  tabindex="-1"
  role="dialog"
  aria-label={why.asked?.title ?? 'Reasons'}
  data-testid="reasons"
  ontoggle={toggled}
>
  {#if why.asked !== null}
    {@const asked = why.asked}
    <header>
      <b>{asked.title}</b><time>{time(asked.from)}</time>
      <button type="button" class="plain" aria-label="Close" onclick={close}><Icon name="cross" size={13} /></button>
    </header>
    <ol>
      {#each asked.entries as entry (entry.key)}
        <li>
          <span class="after">{after(entry.at - asked.from)}</span>
          <div>
            <p>
              {#if entry.Step !== null}<b class="step" data-tone={stepTone(entry.Step)} title={STEP_WORDS[entry.Step]}>
                  {spaced(entry.Step)}
                </b>{/if}
              {entry.Node === null || entry.Node === 'lab' ? '' : `${entry.Node}: `}{entry.Text}
            </p>
            {#if entry.Why.length > 0}
              <ul>
                {#each entry.Why as reason, i (i)}<li>{reason}</li>{/each}
              </ul>
            {/if}
          </div>
        </li>
      {:else}
        <li>
          <span></span>
          <p>The reachable nodes report no further details.</p>
        </li>
      {/each}
    </ol>
    {#if more !== undefined}<footer>{@render more(asked, close)}</footer>{/if}
  {/if}
</div>

<style>
  .why {
    position: fixed;
    inset: auto;
    margin: 0;
    width: min(34rem, calc(100vw - 1rem));
    max-height: min(30rem, 80vh);
    overflow-y: auto;
    padding: 0;
    border: 0;
    border-radius: 10px;
    outline: 0;
    background: var(--surface);
    color: var(--ink);
    box-shadow: var(--shadow-high);
    font-size: 0.8125rem;
  }
  header {
    position: sticky;
    top: 0;
    display: flex;
    gap: 0.75rem;
    align-items: center;
    padding: 0.625rem 0.875rem;
    border-bottom: 1px solid var(--line);
    background: var(--surface);
  }
  header b {
    font-size: 0.875rem;
    font-weight: 600;
  }
  header time,
  .after {
    color: var(--faint);
  }
  header button {
    margin-left: auto;
    padding: 0.25rem;
  }
  ol > li {
    display: grid;
    grid-template-columns: 3.5rem minmax(0, 1fr);
    padding: 0.375rem 0.875rem;
  }
  ol > li:first-child {
    padding-top: 0.625rem;
  }
  .after {
    font: 0.75rem/1.25rem var(--mono);
  }
  .step {
    padding: 0 0.3125rem;
    border: 1px solid var(--line-strong);
    border-radius: 4px;
    font-weight: 600;
  }
  ul {
    margin: 0.125rem 0 0.125rem 0.125rem;
    padding-left: 0.625rem;
    border-left: 2px solid var(--line);
    color: var(--soft);
  }
  footer {
    position: sticky;
    bottom: 0;
    display: flex;
    gap: 0.5rem;
    padding: 0.625rem 0.875rem;
    border-top: 1px solid var(--line);
    background: var(--surface);
  }
</style>
