<!-- The playback controls of a simulation. -->
<script lang="ts">
  import { sim } from '../sim.svelte';
  import Icon from '../../ui/Icon.svelte';

  interface Props {
    /** The time in the history at which the clock reads zero; by default the simulation's start. */
    zeroAt?: number;
  }
  let { zeroAt }: Props = $props();

  const SPEEDS = [0.1, 0.25, 0.5, 1, 4, 16, 60];

  const leadMs = $derived(zeroAt === undefined ? 0 : zeroAt - (sim.timeline?.startedAt ?? 0));
  const seconds = $derived((sim.now - leadMs) / 1000);
  const clock = $derived(`${seconds < 0 ? '−' : '+'}${Math.abs(seconds).toFixed(2)} s`);
</script>

<section class="player" aria-label="Playback">
  <button
    type="button"
    class="btn bare"
    aria-label="Go to start"
    onclick={() => {
      sim.pause();
      void sim.seek(0);
    }}
  >
    <Icon name="first" />
  </button>
  <button
    type="button"
    class="btn bare"
    aria-label="Previous event"
    data-testid="sim-back"
    onclick={() => sim.step(-1)}
  >
    <Icon name="left" />
  </button>
  <button
    type="button"
    class="btn"
    data-testid="sim-play"
    onclick={() => (sim.isPlaying ? sim.pause() : sim.play())}
  >
    <Icon name={sim.isPlaying ? 'pause' : 'play'} />{sim.isPlaying ? 'Pause' : 'Play'}
  </button>
  <button
    type="button"
    class="btn bare"
    aria-label="Next event"
    data-testid="sim-step"
    onclick={() => sim.step(1)}
  >
    <Icon name="right" />
  </button>
  <select class="btn" aria-label="Speed" bind:value={sim.speed}>
    {#each SPEEDS as speed (speed)}<option value={speed}>{speed}×</option>{/each}
  </select>
  <output aria-live="off" data-testid="sim-now">{clock}</output>
  <input
    type="range"
    aria-label="Simulated time"
    aria-valuetext="{seconds.toFixed(2)} seconds"
    min="0"
    max={sim.end}
    step="any"
    value={sim.now}
    oninput={(event) => {
      sim.pause();
      void sim.seek(Math.round(event.currentTarget.valueAsNumber));
    }}
  />
</section>

<style>
  .player {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.25rem;
    margin: 0.5rem var(--gutter);
  }
  output {
    min-width: 4.5rem;
    margin-left: 0.5rem;
    font: 600 0.8125rem var(--mono);
  }
  input {
    flex: 1;
    min-width: 6rem;
    accent-color: var(--ink);
  }
</style>
