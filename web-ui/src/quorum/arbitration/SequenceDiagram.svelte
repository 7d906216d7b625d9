<!--
  An arbitration on a time axis: a lane for each node and for the device, the calls between them as
  arrows, and which nodes believe that they own the device. The player reveals it from left to
  right.
-->
<script lang="ts">
  import { onDestroy } from 'svelte';
  import { nameWidthRem, nodeColour } from '../../timeline/lane-layout';
  import { formatCount } from '../../ui/format';
  import Icon from '../../ui/Icon.svelte';
  import ScrollRegion from '../ScrollRegion.svelte';
  import {
    formatOffset,
    formatSpan,
    placeArrows,
    placeSteps,
    textWidth,
    timeScale,
    withWholeNames,
    type Heartbeat,
    type Interval,
    type LaneState,
    type Owners,
    type Sequence,
  } from './sequence';

  interface Props {
    sequence: Sequence;
    title: string;
    /** All nodes, which decide the colours. */
    nodes: readonly string[];
    /** The time that is shown as zero. */
    origin: number;
    /** The playback position, or null to show the whole diagram. */
    time: number | null;
  }
  let { sequence, title, nodes, origin, time = $bindable() }: Props = $props();

  /** Lengths are in rem. */
  const ROW = 4.5;
  const BAR = 1.375;
  const TICK_WIDTH = 4;
  const PLAY_MS = 8000;
  const SLIDER_STEPS = 200;

  let widthPx = $state(800);
  let remPx = $state(16);
  const width = $derived(Math.max(1, widthPx / (remPx || 16)));
  const scale = $derived(timeScale(sequence, width));

  /** The device's lane is in the middle, with half of the nodes on each side. */
  const deviceRow = $derived(Math.ceil(sequence.Lanes.length / 2));
  const lanes = $derived(
    sequence.Lanes.map((lane, i) => ({
      ...lane,
      row: i < deviceRow ? i : i + 1,
      arrows: placeArrows(
        sequence.Calls.filter((call) => call.Node === lane.Node),
        scale,
        width,
      ),
    })),
  );
  const laneNames = $derived(lanes.map((lane) => lane.Node));

  const ticks = $derived.by(() => {
    const kept: number[] = [];
    for (const at of [...sequence.Steps.map((step) => step.At), sequence.To]) {
      // A tick at the right edge is drawn to the left of its time.
      const x = Math.min(scale.x(at), width - TICK_WIDTH / 2);
      if (kept.every((other) => x - scale.x(other) >= TICK_WIDTH)) kept.push(at);
    }
    return kept;
  });

  const sender = $derived(sequence.Lanes.flatMap((lane) => lane.Heartbeats)[0]?.Sender);
  const position = $derived(time === null ? width : scale.x(time));

  const colour = (node: string | undefined) => nodeColour(nodes, node ?? null);
  const spanWidth = (span: Interval) => scale.x(span.To) - scale.x(span.From);
  const place = (span: Interval) => `left: ${scale.x(span.From)}rem; width: ${spanWidth(span)}rem;`;
  const centre = (row: number) => (row + 0.5) * ROW;

  /** The first of these texts that fits into the span. */
  const fitting = (span: Interval, texts: string[]) =>
    texts.find((text) => textWidth(text) <= spanWidth(span)) ?? '';

  function duration(span: Interval): string {
    const isClipped = (span.From === sequence.From && span.From > 0) || span.To === sequence.To;
    return `${isClipped ? 'at least ' : ''}${formatSpan(span.To - span.From)}`;
  }

  /** The possible labels for a span, longest first. */
  function spanTexts(span: Interval & { State: LaneState }): string[] {
    return {
      Waiting: [`in Arbitrate for ${duration(span)}`, 'waiting'],
      Owner: ['acting as the device owner', 'owner'],
      Unknown: ['ownership state unknown', '?'],
      Down: ['not running', 'down'],
      Paused: [`paused for ${duration(span)}`, 'paused'],
      Cut: ['cut off from the device', 'cut off'],
    }[span.State];
  }

  function missedSpan(heartbeats: Heartbeat[]): (Interval & { count: number }) | null {
    const times = heartbeats.filter(({ IsMissed }) => IsMissed).map(({ At }) => At);
    return times.length === 0
      ? null
      : { From: Math.min(...times), To: Math.max(...times), count: times.length };
  }

  function ownerTexts(span: Owners): string[] {
    if (span.Nodes.length === 1) return span.Nodes;
    if (span.Nodes.length === 0)
      return span.IsUncertain ? ['unknown', '?'] : [`none for ${duration(span)}`, 'none'];
    const count = span.Nodes.length === 2 ? 'two' : String(span.Nodes.length);
    return [`${count} for ${duration(span)}`, count];
  }

  function ownerState(span: Owners): string {
    if (span.Nodes.length === 1) return 'Owner';
    return span.IsUncertain && span.Nodes.length === 0 ? 'Unknown' : 'Gap';
  }

  let frame = $state<number | null>(null);
  const isPlaying = $derived(frame !== null);

  function pause(): void {
    if (frame !== null) cancelAnimationFrame(frame);
    frame = null;
  }

  function moveTo(x: number): void {
    time = x >= width ? null : scale.time(x);
  }

  function play(): void {
    const startX = time === null ? 0 : position;
    const startedAt = performance.now();
    const advance = () => {
      moveTo(startX + ((performance.now() - startedAt) / PLAY_MS) * width);
      frame = time === null ? null : requestAnimationFrame(advance);
    };
    advance();
  }

  function step(direction: 1 | -1): void {
    pause();
    const times = sequence.Steps.map(({ At }) => At);
    const now = time ?? Infinity;
    time =
      direction === 1
        ? (times.find((at) => at > now) ?? null)
        : (times.findLast((at) => at < now) ?? sequence.From);
  }

  onDestroy(pause);
</script>

<section class="panel" aria-label="Sequence diagram" data-testid="sequence">
  <ScrollRegion label="Diagram of the numbered steps listed below">
    <div
      class="diagram"
      style:--height="{(lanes.length + 1) * ROW}rem"
      style:--longest-name="{nameWidthRem(laneNames)}rem"
    >
      <h2>{title}</h2>
      <div class="step-numbers" aria-hidden="true">
        {#each placeSteps(sequence.Steps, scale, width) as { x, label }, i (i)}
          {const isViolation = $derived(sequence.Steps[i]?.IsViolation)}
          <span style:left="{x}rem" class={{ 'error-text': isViolation }}>
            <i class={['step-number', { 'error-text': isViolation }]}>{i + 1}</i>{label}
          </span>
        {/each}
      </div>
      <div class="names">
        {#each lanes as lane (lane.Node)}<b style:top="{centre(lane.row)}rem">{lane.Node}</b>{/each}
        <b style:top="{centre(deviceRow)}rem">
          Device<small>{sequence.Device.length > 0 ? 'contents' : 'not recorded'}</small>
        </b>
        <b style:top="calc(var(--height) + 1.25rem)">Owners</b>
      </div>
      <div class="plot" bind:clientWidth={widthPx}>
        <i class="unit" bind:clientWidth={remPx}></i>
        {#each sequence.Owners.filter((span) => span.IsViolation) as span (span.From)}
          <i class="band overlap" style={place(span)}></i>
        {/each}
        {#each scale.stretched as span (span.From)}
          {const spanText = $derived(formatSpan(span.To - span.From))}
          <i class="band stretched" style={place(span)} title="{spanText}, stretched">
            {fitting(span, [`${spanText}, stretched`, spanText])}
          </i>
        {/each}
        {#each lanes as lane (lane.Node)}
          {const isAbove = $derived(lane.row < deviceRow)}
          {const missed = $derived(missedSpan(lane.Heartbeats))}
          <div style={colour(lane.Node)} data-testid="sequence-lane-{lane.Node}">
            <i class="lifeline" style:top="{centre(lane.row)}rem"></i>
            {#each lane.Heartbeats as { At, Sender, IsMissed }, i (i)}
              {const outcome = $derived(IsMissed ? 'missed' : 'received')}
              <i
                class={['heartbeat', { missed: IsMissed }]}
                data-heartbeat={IsMissed ? 'missed' : 'arrived'}
                title="{formatOffset(At - origin)} heartbeat from {Sender} {outcome}"
                style="{colour(Sender)}; left: {scale.x(At)}rem; top: {centre(lane.row)}rem"
              ></i>
            {/each}
            {#if missed !== null}
              <span class="missed-count" style="{place(missed)} top: {centre(lane.row)}rem">
                {fitting(missed, [
                  `${formatCount(missed.count, 'heartbeat')} missed`,
                  `${missed.count} missed`,
                ])}
              </span>
            {/if}
            {#each lane.arrows as { call, x, label }, i (i)}
              {const location = $derived(call.Location ? ` (${call.Location})` : '')}
              <!-- A write points from the node to the device, and a read points back. -->
              <div
                class={[
                  'arrow',
                  { read: !call.IsWrite, up: isAbove !== call.IsWrite, routine: call.IsRoutine },
                ]}
                data-call={call.IsWrite ? 'write' : 'read'}
                title="{formatOffset(call.At - origin)} {call.Node} {call.Text}{location}"
                style:left="{x}rem"
                style:top="{centre(Math.min(lane.row, deviceRow)) + BAR / 2}rem"
                style:height="{Math.abs(lane.row - deviceRow) * ROW - BAR}rem"
              >
                {#if label !== null}
                  <span
                    class={[label.side, { low: !isAbove }]}
                    style:max-width="{label.width - 0.5}rem"
                  >
                    {withWholeNames(call.Text, laneNames, label.width)}
                  </span>
                {/if}
              </div>
            {/each}
            {#each lane.Spans as span, i (i)}
              {const texts = $derived(spanTexts(span))}
              <span
                class="span"
                data-state={span.State}
                title={texts[0]}
                style="{place(span)} top: {centre(lane.row)}rem"
              >
                <span>{fitting(span, texts)}</span>
              </span>
            {/each}
          </div>
        {/each}
        <i class="lifeline" style:top="{centre(deviceRow)}rem"></i>
        {#each sequence.Device as content, i (i)}
          {const hasRoom = $derived(
            spanWidth(content) >= Math.min(TICK_WIDTH * 1.5, textWidth(content.Text)),
          )}
          <span
            class="span content"
            title={content.Text}
            style="{colour(content.Node)}; {place(content)} top: {centre(deviceRow)}rem"
          >
            {hasRoom ? withWholeNames(content.Text, laneNames, spanWidth(content)) : ''}
          </span>
        {/each}
        <div class="owners">
          {#each sequence.Owners as span (span.From)}
            {const texts = $derived(ownerTexts(span))}
            <span
              class={['span', { violation: span.IsViolation }]}
              data-state={ownerState(span)}
              data-testid="owners"
              data-count={span.Nodes.length}
              data-ms={span.To - span.From}
              title={texts[0]}
              style="{colour(span.Nodes[0])}; {place(span)}"
            >
              <span>{fitting(span, texts)}</span>
            </span>
          {/each}
          {#each ticks as at (at)}
            <time
              class={{ last: scale.x(at) > width - TICK_WIDTH / 2 }}
              style:left="{scale.x(at)}rem"
            >
              {formatOffset(at - origin)} s
            </time>
          {/each}
        </div>
        {#if time !== null}<i class="future" style:left="{position}rem"></i>{/if}
      </div>
    </div>
  </ScrollRegion>
  <footer>
    <div class="controls">
      <button type="button" class="btn bare" aria-label="Previous step" onclick={() => step(-1)}>
        <Icon name="left" size={14} />
      </button>
      <button type="button" class="btn" onclick={() => (isPlaying ? pause() : play())}>
        <Icon name={isPlaying ? 'pause' : 'play'} size={12} />{isPlaying ? 'Pause' : 'Play'}
      </button>
      <button type="button" class="btn bare" aria-label="Next step" onclick={() => step(1)}>
        <Icon name="right" size={14} />
      </button>
      <time data-testid="sequence-time">{formatOffset((time ?? sequence.To) - origin)} s</time>
      <input
        type="range"
        aria-label="Time in the diagram"
        aria-valuetext="{formatOffset((time ?? sequence.To) - origin)} s"
        max={SLIDER_STEPS}
        value={Math.round((position / width) * SLIDER_STEPS)}
        oninput={(event) => {
          pause();
          moveTo((event.currentTarget.valueAsNumber / SLIDER_STEPS) * width);
        }}
      />
    </div>
    <p>
      <span><i class="key"></i>write</span><span><i class="key read"></i>read</span>
      {#if sender !== undefined}
        <span><i class="heartbeat" style={colour(sender)}></i>heartbeat from {sender}</span>
        <span><i class="heartbeat missed"></i>missed</span>
      {/if}
      {#if scale.stretched.length > 0}<span>
          <i class="key stretched"></i>stretched time scale
        </span>{/if}
    </p>
  </footer>
</section>

<style>
  .diagram {
    display: grid;
    grid-template-columns: max(8rem, var(--longest-name) + 1.5rem) minmax(0, 1fr);
    grid-template-rows: 2.25rem calc(var(--height) + 3.75rem);
    min-width: 46rem;
    padding-right: 1rem;
    background:
      linear-gradient(var(--line), var(--line)) 0 2.25rem / 100% 1px no-repeat,
      linear-gradient(var(--line), var(--line)) 0 calc(var(--height) + 2.25rem) / 100% 1px no-repeat;
  }
  h2 {
    align-self: center;
    padding-left: 1rem;
    white-space: nowrap;
  }
  .step-numbers,
  .names,
  .plot {
    position: relative;
  }
  .step-numbers > span {
    position: absolute;
    top: 0.5625rem;
    display: flex;
    gap: 0.3125rem;
    margin-left: -0.5625rem;
    font-size: 0.75rem;
    font-weight: 600;
    white-space: nowrap;
  }
  .names b {
    position: absolute;
    left: 1rem;
    right: 0.5rem;
    line-height: 1.3;
    overflow-wrap: anywhere;
    transform: translateY(-50%);
  }
  .names small {
    display: block;
    color: var(--faint);
    font-size: 0.75rem;
    font-weight: 400;
  }
  .plot {
    font-size: 0.75rem;
  }
  .unit,
  .band,
  .lifeline,
  .arrow,
  .span,
  .owners,
  .owners time,
  .future {
    position: absolute;
  }
  .unit {
    width: 1rem;
  }
  .band,
  .future {
    top: 1px;
    bottom: 1.25rem;
  }
  .overlap {
    background: var(--bad-wash);
  }
  .stretched {
    background: color-mix(in srgb, var(--ink) 6%, transparent);
    color: var(--soft);
    font-style: normal;
    text-align: center;
  }
  .band.stretched {
    padding-top: calc(var(--height) - 1.25rem);
  }
  .future {
    right: -1px;
    z-index: 3;
    border-left: 2px solid var(--ink);
    background: var(--surface);
  }
  .lifeline {
    width: 100%;
    border-top: 1px solid var(--line-strong);
  }
  .span {
    z-index: 1;
    display: flex;
    align-items: center;
    min-width: 3px;
    height: 1.375rem;
    margin-top: -0.6875rem;
    border-radius: 2px;
    overflow: hidden;
    white-space: nowrap;
  }
  .span > span:not(:empty) {
    padding: 0 0.375rem;
  }
  [data-state='Owner'] {
    background: var(--f);
    box-shadow: inset 0 -2px 0 var(--c);
  }
  [data-state='Waiting'] {
    justify-content: center;
    border: 1.5px solid var(--c);
    background: var(--surface);
  }
  [data-state='Unknown'] {
    border: 1px dashed var(--line-strong);
    background: var(--surface);
    color: var(--soft);
  }
  [data-state='Paused'] {
    z-index: 2;
    justify-content: center;
    height: 1rem;
    margin-top: -1.625rem;
    background: var(--ink);
    color: var(--surface);
    font-weight: 600;
  }
  [data-state='Cut'] {
    margin-top: 0.6875rem;
    height: 1.125rem;
    border-top: 2px dotted var(--ink);
    color: var(--soft);
  }
  [data-state='Down'],
  [data-state='Gap'] {
    justify-content: center;
    border-inline: 1px solid;
    border-radius: 0;
    background: linear-gradient(currentColor, currentColor) center / 100% 1px no-repeat;
    font-weight: 600;
  }
  [data-state='Down'] {
    border-right: 0;
    background: none;
    color: var(--soft);
  }
  :is([data-state='Down'], [data-state='Gap']) > span {
    background: var(--surface);
  }
  .violation {
    color: var(--bad);
  }
  .span.violation > span {
    background: var(--bad-wash);
  }
  .content {
    display: block;
    border: solid var(--c);
    border-width: 1px 0 1px 2px;
    border-radius: 0;
    background: var(--surface);
    font: 0.75rem/1.25rem var(--mono);
    text-indent: 0.3125rem;
    text-overflow: ellipsis;
  }
  .heartbeat {
    width: 0.5rem;
    height: 0.5rem;
    border-radius: 50%;
    background: var(--c);
  }
  .heartbeat.missed {
    border: 1px solid var(--soft);
    background: var(--surface);
  }
  .plot .heartbeat {
    position: absolute;
    margin: -0.22rem -0.25rem;
  }
  .missed-count {
    position: absolute;
    margin-top: -1.5rem;
    color: var(--soft);
    text-align: center;
    white-space: nowrap;
  }
  /* A write points to the device, a read away from it. */
  .arrow {
    margin-left: -0.75px;
    border-left: 1.5px solid var(--c);
  }
  .arrow.read {
    border-left-style: dashed;
  }
  .arrow.routine {
    border-left-width: 1px;
    border-left-color: color-mix(in srgb, var(--c) 45%, transparent);
  }
  .arrow::before {
    content: '';
    position: absolute;
    bottom: -1px;
    left: -5px;
    border: 4.5px solid transparent;
    border-top: 7px solid var(--c);
    border-bottom: 0;
  }
  .arrow.up::before {
    top: -1px;
    bottom: auto;
    transform: scaleY(-1);
  }
  .arrow.routine::before {
    scale: 0.7;
  }
  .arrow span {
    position: absolute;
    z-index: 2;
    top: 1.125rem;
    left: 0.25rem;
    padding: 0 0.1875rem;
    border-radius: 3px;
    overflow: hidden;
    background: var(--surface);
    color: var(--soft);
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .arrow span.low {
    top: auto;
    bottom: 1.125rem;
  }
  .arrow span.left {
    left: auto;
    right: 0.375rem;
  }
  .owners {
    top: calc(var(--height) + 1.25rem);
    width: 100%;
  }
  .owners time {
    top: 1.25rem;
    color: var(--soft);
    white-space: nowrap;
    transform: translateX(-50%);
  }
  .owners time.last {
    transform: translateX(calc(0.75rem - 100%));
  }
  footer,
  .controls,
  footer p,
  footer p span {
    display: flex;
    align-items: center;
    gap: 0.25rem;
  }
  footer {
    flex-wrap: wrap;
    gap: 0.25rem 1.5rem;
    padding: 0.3125rem 1rem 0.3125rem 0.5rem;
    border-top: 1px solid var(--line);
  }
  .controls {
    flex: 1 1 20rem;
    min-width: 0;
  }
  .controls time {
    margin: 0 0.5rem;
    font: 600 0.8125rem var(--mono);
    white-space: nowrap;
  }
  .controls input {
    flex: 1;
    min-width: 0;
    accent-color: var(--ink);
  }
  footer p {
    flex-wrap: wrap;
    gap: 0 1rem;
    padding-left: 0.5rem;
    color: var(--soft);
    font-size: 0.75rem;
  }
  .key {
    width: 1.25rem;
    border-top: 1.5px solid var(--soft);
  }
  .key.read {
    border-top-style: dashed;
  }
  .key.stretched {
    height: 0.875rem;
    border: 1px solid var(--line);
  }
</style>
