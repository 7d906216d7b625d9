<!--
  An arbitration for the quorum device on a time axis: a lane for each node, a mark for each step, and the steps in words
  below. Each node tells only its own steps, so they are fetched from all nodes together.
-->
<script lang="ts">
  import { get } from '../lib/api/client';
  import * as shapes from '../lib/api/shapes';
  import type { Steps } from '../lib/api/types';
  import { den } from '../lib/den.svelte';
  import { episodes, type Mark } from '../lib/quorum';
  import { clock, span, spaced, STEP_WORDS, stepTone } from '../lib/words';
  import Icon from './Icon.svelte';

  /** How often the steps are fetched while this is shown, in milliseconds. */
  const EVERY_MS = 1500;
  const LANE = 26;
  const TOP = 8;
  const LEFT = 58;
  /** Room for the last mark. */
  const RIGHT = 16;
  /** An axis is never shorter than this, in milliseconds, so that steps at one moment stand apart from others. */
  const SHORTEST_MS = 100;

  let told = $state.raw<Steps>({ Steps: [], Silent: [] });
  let back = $state(0);
  let width = $state(420);
  let lit = $state<string | null>(null);

  async function fetched(): Promise<void> {
    try {
      told = shapes.steps(await get('/quorum/steps?limit=400'));
    } catch {
      // Nobody answers: what was told last stays.
    }
  }
  $effect(() => {
    void fetched();
    const timer = setInterval(() => void fetched(), EVERY_MS);
    return () => clearInterval(timer);
  });

  let list = $state<HTMLOListElement | null>(null);
  /** The newest step is in sight while the newest arbitration is shown; whoever points at one reads it in peace. */
  $effect(() => {
    void shown?.marks.length;
    if (list !== null && back === 0 && lit === null) list.scrollTop = list.scrollHeight;
  });

  const all = $derived(episodes(told.Steps));
  const shown = $derived(all[Math.min(back, all.length - 1)] ?? null);
  const length = $derived(shown === null ? 1 : Math.max(SHORTEST_MS, shown.to - shown.from));
  const x = (mark: Mark) => LEFT + (mark.after / length) * Math.max(40, width - LEFT - RIGHT);
  const y = (lane: string) => TOP + LANE * ((shown?.lanes.indexOf(lane) ?? 0) + 0.5);
  const height = $derived(TOP + LANE * (shown?.lanes.length ?? 1) + 18);
  const ticks = $derived(
    [0, 0.5, 1].map((share) => ({
      x: LEFT + share * Math.max(40, width - LEFT - RIGHT),
      text: `+${span(share * length)}`,
      anchor: share === 0 ? 'start' : share === 1 ? 'end' : 'middle',
    })),
  );
</script>

<section class="arbitration" aria-label="Arbitrations" data-testid="arbitration" data-steps={shown?.marks.length ?? 0}>
  <div class="title">
    <h3 class="label">Arbitration</h3>
    {#if shown !== null}
      <span class="when">{clock(shown.from)}, {span(shown.to - shown.from)}</span>
      <span class="turn">
        <button
          type="button"
          class="small"
          aria-label="Earlier arbitration"
          disabled={back >= all.length - 1}
          onclick={() => (back = Math.min(back + 1, all.length - 1))}
        >
          ‹
        </button>
        <span>{all.length - Math.min(back, all.length - 1)} of {all.length}</span>
        <button
          type="button"
          class="small"
          aria-label="Later arbitration"
          disabled={back <= 0}
          onclick={() => (back = Math.max(0, back - 1))}
        >
          ›
        </button>
      </span>
    {/if}
  </div>
  {#if shown === null}
    <p class="none">
      No arbitration yet. It comes to one when exactly one vote is missing and the witness has it.
      {den.quorum?.Witness === null
        ? 'There is no witness now.'
        : den.lab === null
          ? ''
          : 'Try: kill the node that hosts the witness.'}
    </p>
  {:else}
    <div class="lanes" bind:clientWidth={width}>
      <svg
        {width}
        {height}
        role="img"
        aria-label="Steps of the arbitration: {shown.marks.length}, on {shown.lanes.join(', ')}"
      >
        {#each shown.lanes as lane (lane)}
          <line class="way" x1={LEFT} x2={width - 4} y1={y(lane)} y2={y(lane)} />
          <text class="who" x="0" y={y(lane) + 4}>{lane}</text>
        {/each}
        {#each ticks as tick, i (i)}<text class="tick" x={tick.x} y={height - 3} text-anchor={tick.anchor}>
            {tick.text}
          </text>{/each}
        {#each shown.marks as mark (mark.key)}
          <g
            class="sign"
            data-tone={stepTone(mark.step)}
            class:lit={lit === mark.key}
            role="img"
            aria-label="{spaced(mark.step)} at {mark.lane}"
            onpointerenter={() => (lit = mark.key)}
            onpointerleave={() => (lit = null)}
          >
            <title>{spaced(mark.step)}: {mark.text}</title>
            <circle cx={x(mark)} cy={y(mark.lane)} r={mark.step === 'Said' ? 3.5 : 6.5} />
          </g>
        {/each}
      </svg>
    </div>
    <ol bind:this={list}>
      {#each shown.marks as mark (mark.key)}
        <li
          class:lit={lit === mark.key}
          class:said={mark.step === 'Said'}
          data-testid="step"
          data-step={mark.step}
          data-node={mark.lane}
          onpointerenter={() => (lit = mark.key)}
          onpointerleave={() => (lit = null)}
        >
          <span class="mono after">+{span(mark.after)}</span>
          <span class="lane-name">{mark.lane}</span>
          <span class="step" data-tone={stepTone(mark.step)} title={STEP_WORDS[mark.step]}>{spaced(mark.step)}</span>
          <span class="text">{mark.text}</span>
        </li>
      {/each}
    </ol>
  {/if}
  {#if told.Silent.length > 0}
    <p class="none">
      <Icon name="alert" size={12} />
      {told.Silent.join(', ')}
      {told.Silent.length === 1 ? 'does' : 'do'} not answer; {told.Silent.length === 1 ? 'its' : 'their'} own steps are missing.
    </p>
  {/if}
</section>

<style>
  .arbitration {
    min-width: 0;
  }
  .title {
    display: flex;
    gap: 0.75rem;
    align-items: center;
    min-height: 1.75rem;
  }
  .when {
    flex: 1;
    color: var(--ink-soft);
    font-size: 0.78125rem;
    font-variant-numeric: tabular-nums;
  }
  .turn {
    display: inline-flex;
    gap: 0.375rem;
    align-items: center;
    color: var(--ink-soft);
    font-size: 0.78125rem;
  }
  .none {
    color: var(--ink-faint);
    font-size: 0.78125rem;
  }
  .lanes {
    overflow: hidden;
  }
  svg {
    display: block;
  }
  .way {
    stroke: var(--line-strong);
    stroke-dasharray: 2 4;
  }
  .who {
    fill: var(--ink);
    font-size: 0.75rem;
    font-weight: 600;
  }
  .tick {
    fill: var(--ink-faint);
    font-size: 0.65625rem;
  }
  .sign circle {
    fill: var(--tone);
    stroke: var(--surface);
    stroke-width: 1.5;
  }
  .sign.lit circle {
    stroke: var(--ink);
    stroke-width: 2;
  }
  ol {
    max-height: 11.875rem;
    margin-top: 0.375rem;
    overflow-y: auto;
    border-top: 1px solid var(--line);
  }
  li {
    display: grid;
    grid-template-columns: 3.625rem 2.75rem 5.25rem 1fr;
    gap: 0.5rem;
    align-items: baseline;
    padding: 2px 0.25rem;
    font-size: 0.78125rem;
  }
  li.lit {
    background: var(--accent-wash);
  }
  .said .text {
    color: var(--ink-soft);
  }
  .after {
    color: var(--ink-soft);
    text-align: right;
    font-variant-numeric: tabular-nums;
  }
  .lane-name {
    font-weight: 600;
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .step {
    color: var(--tone);
    font-weight: 600;
  }
  .text {
    overflow-wrap: anywhere;
  }
  @media (max-width: 700px) {
    li {
      grid-template-columns: 3.375rem 2.5rem 1fr;
    }
    .text {
      grid-column: 2 / -1;
    }
  }
</style>
