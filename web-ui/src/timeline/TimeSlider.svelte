<!--
  The scale of the axis, and the handle that goes back in time. The arrow keys move it from step to
  step.
-->
<script lang="ts">
  import { formatOffset } from '../ui/format';
  import type { HistoryView } from './history-view.svelte';

  let { view }: { view: HistoryView } = $props();

  const POSITIONS = 2000;

  const position = $derived(view.axis.x(view.shownAt));
  /** A scenario has no time of day, so the handle counts from the incident, as the scale does. */
  const timeText = $derived(
    view.source.began === null || view.incident === undefined
      ? view.source.formatTime(view.shownAt)
      : formatOffset(view.shownAt - view.incident.From),
  );
  const handleText = $derived(view.isPast ? timeText : 'drag to go back');

  /** In pixels. The handle's text is drawn on the side that has more room. */
  const handle = $derived.by(() => {
    const x = position * view.width;
    const radius = 0.75 * view.remPx;
    const width = view.labelWidth(handleText);
    return position > 0.5
      ? { left: x - radius - width, right: x + radius, textCentre: x - radius - width / 2 }
      : { left: x - radius, right: x + radius + width, textCentre: x + radius + width / 2 };
  });

  /** The ticks of the scale, except for those that the handle would cover. */
  const ticks = $derived.by(() => {
    if (view.incident === undefined) return [];

    const minDistance = (6 * view.remPx) / view.width;
    return view.axis
      .ticks(view.incident.From, minDistance)
      .map(({ x, ms }) => ({ left: x * view.width, text: ms === 0 ? '0' : formatOffset(ms) }))
      .filter(
        ({ left, text }) => left > handle.right || left + view.labelWidth(text) < handle.left,
      );
  });

  function handleInput({ currentTarget }: { currentTarget: HTMLInputElement }): void {
    view.showTime(view.axis.timeAt(currentTarget.valueAsNumber / POSITIONS) + 0.5);
  }

  function handleKeydown(event: KeyboardEvent): void {
    const steps = view.history.Incidents.flatMap((incident) => [
      incident.From - 1,
      ...incident.Steps.map((step) => step.At),
    ]);
    const times = steps
      .filter((time) => time >= view.axis.from && time <= view.axis.to)
      .sort((a, b) => a - b);

    const earlier = times.findLast((time) => time < view.shownAt) ?? view.axis.from;
    const later = times.find((time) => time > view.shownAt) ?? Infinity;
    const target = {
      ArrowLeft: earlier,
      ArrowDown: earlier,
      ArrowRight: later,
      ArrowUp: later,
      End: Infinity,
    }[event.key];

    if (target === undefined) return;
    event.preventDefault();
    view.showTime(target);
  }
</script>

<div class="lane axis time-slider">
  {#each ticks as { left, text } (text)}<span class="axis-label tick" style:left="{left}px">
      {text}
    </span>{/each}
  <span
    class={['axis-label centred handle-text', { past: view.isPast }]}
    style:left="{handle.textCentre}px"
  >
    {handleText}
  </span>
  <input
    type="range"
    min="0"
    max={POSITIONS}
    value={Math.round(position * POSITIONS)}
    aria-label="Time shown"
    aria-valuetext={view.isPast ? handleText : 'the latest'}
    data-testid="time-slider"
    oninput={handleInput}
    onkeydown={handleKeydown}
  />
  <span class="handle" style:left="{100 * position}%" aria-hidden="true" data-testid="time-handle">
    <svg viewBox="0 0 20 12">
      <path d="M7.500 2.500L4 6l3.500 3.500M12.500 2.500L16 6l-3.500 3.500" />
    </svg>
  </span>
</div>

<style>
  /* The input takes pointer and keys; the handle is drawn over it. Its margin gives the ends the
   * room of a thumb. */
  input {
    position: absolute;
    inset: 0 -0.75rem;
    width: calc(100% + 1.5rem);
    height: 100%;
    margin: 0;
    appearance: none;
    opacity: 0;
    cursor: ew-resize;
  }
  input::-webkit-slider-thumb {
    width: 1.5rem;
    height: var(--row);
    appearance: none;
  }
  input::-moz-range-thumb {
    width: 1.5rem;
    border: 0;
  }
  .handle {
    position: absolute;
    top: 50%;
    width: 1.375rem;
    height: 1.125rem;
    transform: translate(-50%, -50%);
    border-radius: 0.5625rem;
    background: var(--ink);
    pointer-events: none;
  }
  .handle svg {
    display: block;
    width: 100%;
    height: 100%;
    fill: none;
    stroke: var(--surface);
    stroke-width: 1.6;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
  input:focus-visible + .handle {
    outline: 2px solid var(--ink);
    outline-offset: 2px;
  }
  .tick {
    padding-left: 0.3125rem;
    border-left: 1px solid var(--line-strong);
  }
  .past {
    color: var(--ink);
    font-weight: 600;
  }
</style>
