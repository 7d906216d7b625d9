<!--
  Draws wires over the stage. Nothing here runs by itself: the dots and the beats follow `now`, so
  they cost no frames of their own and stand still in a hidden tab.
-->
<script lang="ts">
  import { prefersReducedMotion } from 'svelte/motion';
  import { missedHeartbeats } from './countdown';
  import type { Drawing } from './wires';

  let { drawing, now, remPx }: { drawing: Drawing; now: number; remPx: number } = $props();

  /** The dots are two rem apart, and advance by a quarter of that in this time. */
  const DOT_STEP_MS = 200;
  const BEAT_MS = 1000;

  const time = $derived(prefersReducedMotion.current ? 0 : now);
  const dotOffset = $derived(-0.5 * (Math.floor(time / DOT_STEP_MS) % 4));
  const isBetweenBeats = $derived(time % BEAT_MS >= 0.6 * BEAT_MS);
</script>

<svg aria-hidden="true">
  <g transform="scale({remPx})">
    {#each drawing.wires as { path, look, colour }, i (i)}
      {#if look === 'beat'}<path class="cover" d="{path.split('h')[0]}h2" />{/if}
      <path
        class={[look, { faint: look === 'beat' && isBetweenBeats }]}
        d={path}
        style={colour}
        stroke-dashoffset={look === 'flow' ? dotOffset : undefined}
      />
    {/each}
    {#each drawing.crosses as { x, y, colour }, i (i)}
      <circle cx={x} cy={y} r="0.6" style={colour} />
      <path class="cross" d="M{x - 0.22} {y - 0.22}l.44 .44m0 -.44l-.44 .44" />
    {/each}
  </g>
</svg>
{#each drawing.tags as { x, y, text, colour, place }, i (i)}
  <span
    class={['tag', place, { coloured: colour !== undefined }]}
    style="left: {x}rem; top: {y}rem; {colour}"
  >
    {text}
  </span>
{/each}
{#each drawing.silences as { x, y, colour, machine: { name, countdown } } (name)}
  {#if countdown !== undefined}
    <span class="tag coloured" style="left: {x}rem; top: {y}rem; {colour}">
      {missedHeartbeats(countdown, now)} of {countdown.threshold} heartbeats missed
    </span>
  {/if}
{/each}

<style>
  svg {
    position: absolute;
    inset: 0;
    width: 100%;
    height: 100%;
    pointer-events: none;
  }
  path {
    fill: none;
    stroke: var(--c);
    stroke-width: 0.09;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
  .strong,
  .beat {
    stroke-width: 0.125;
  }
  .faint {
    opacity: 0.5;
  }
  .dashed {
    stroke-width: 0.11;
    stroke-dasharray: 0.25 0.375;
  }
  .flow {
    stroke-width: 0.375;
    stroke-dasharray: 0 2;
  }
  .solid,
  circle {
    fill: var(--c);
    stroke: none;
  }
  .cover {
    stroke: var(--floor);
    stroke-width: 0.25;
    stroke-linecap: butt;
  }
  .cross {
    stroke: var(--surface);
    stroke-width: 0.11;
  }
  .tag {
    position: absolute;
    max-width: 28rem;
    overflow: hidden;
    padding: 0 0.25rem;
    translate: -50% -50%;
    background: var(--floor);
    color: var(--soft);
    font-size: 0.75rem;
    line-height: 1rem;
    text-overflow: ellipsis;
    white-space: nowrap;
    pointer-events: none;
  }
  .coloured {
    color: var(--c);
    font-weight: 600;
  }
  .above,
  .above-right {
    translate: -50% calc(-100% - 0.1875rem);
    background: none;
  }
  .above-right {
    translate: 0 calc(-100% - 0.1875rem);
  }
</style>
