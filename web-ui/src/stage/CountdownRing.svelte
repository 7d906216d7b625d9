<!-- The time until a silent node is removed, in a ring with one segment per heartbeat. -->
<script lang="ts">
  import { elapsedShare, missedHeartbeats, timeLeft } from './countdown';
  import type { Machine } from './scene';

  let { countdown, now }: { countdown: NonNullable<Machine['countdown']>; now: number } = $props();

  /** A ring for more heartbeats is continuous. */
  const MAX_SEGMENTS = 10;
  /** The ring is 100 units long. */
  const GAP = 3;

  const missed = $derived(missedHeartbeats(countdown, now));
  const arcs = $derived.by(() => {
    if (countdown.threshold > MAX_SEGMENTS) {
      const elapsed = 100 * elapsedShare(countdown, now);
      return [
        { start: 0, length: elapsed, isPast: true },
        { start: elapsed, length: 100 - elapsed, isPast: false },
      ];
    }
    const step = 100 / countdown.threshold;
    return Array.from({ length: countdown.threshold }, (_, i) => ({
      start: i * step + GAP / 2,
      length: step - GAP,
      isPast: i < missed,
    }));
  });
</script>

<span
  class="ring"
  role="timer"
  title="{missed} of {countdown.threshold} heartbeats missed"
  data-testid="countdown"
>
  <svg viewBox="0 0 68 68" aria-hidden="true">
    {#each arcs as { start, length, isPast }, i (i)}
      <circle
        cx="34"
        cy="34"
        r="31"
        pathLength="100"
        stroke-dasharray="{length} {100 - length}"
        stroke-dashoffset={-start}
        opacity={isPast ? 0.3 : 1}
      />
    {/each}
  </svg>
  {timeLeft(countdown, now)}
</span>

<style>
  .ring {
    position: relative;
    display: grid;
    place-items: center;
    width: 2.75rem;
    height: 2.75rem;
    font-size: 0.75rem;
    font-weight: 600;
    letter-spacing: -0.04em;
    white-space: nowrap;
  }
  svg {
    position: absolute;
    inset: 0;
    rotate: -90deg;
    fill: none;
    stroke: currentColor;
    stroke-width: 4.5;
  }
</style>
