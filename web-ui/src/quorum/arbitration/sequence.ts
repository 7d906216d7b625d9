/**
 * A sequence diagram from the simulator (wolfden-sim/src/arbitration/sequence.rs), and its layout.
 * Times are in milliseconds.
 */
import type { SimulatorSchemas } from '../../api/types';

export interface Interval {
  From: number;
  To: number;
}
export type LaneState = SimulatorSchemas['LaneState'];
export type Call = SimulatorSchemas['Call'];
export type Step = SimulatorSchemas['NumberedStep'];
export type Heartbeat = SimulatorSchemas['Heartbeat'];
export type Owners = SimulatorSchemas['Owners'];
export type Sequence = SimulatorSchemas['Sequence'];

/** Lengths are in rem. */
const MIN_GAP = 5;
/** The share of the width that minimal gaps may take together. */
const MAX_STRETCHED_SHARE = 0.6;
const CHARACTER_WIDTH = 0.44;
/** Node names are often written in capitals, which are wider. */
const CAPITAL_WIDTH = 0.56;
const MIN_LABEL_WIDTH = 3;
const MIN_ROUTINE_GAP = 0.4;

export function textWidth(text: string): number {
  const capitals = text.match(/[A-Z]/g)?.length ?? 0;
  return capitals * CAPITAL_WIDTH + (text.length - capitals) * CHARACTER_WIDTH + 1;
}

/**
 * Ends a text before a node name that `width` would cut short. The beginning of a name is
 * misleading, because names often differ only at the end.
 */
export function withWholeNames(text: string, nodes: readonly string[], width: number): string {
  for (const node of nodes.filter((name) => text.includes(name))) {
    const before = text.slice(0, text.indexOf(node));
    if (textWidth(before) < width && textWidth(before + node) > width) return `${before}…`;
  }
  return text;
}

export interface TimeScale {
  /** From the left edge, in rem. */
  x(at: number): number;
  /** The inverse. */
  time(x: number): number;
  /** Where the scale is larger than elsewhere. */
  stretched: Interval[];
}

/** A linear scale, except that moments too close to tell apart are drawn a minimal gap apart. */
export function timeScale(sequence: Sequence, width: number): TimeScale {
  const moments = [...sequence.Steps, ...sequence.Calls.filter((call) => !call.IsRoutine)].map(
    ({ At }) => At,
  );
  const times = [
    ...new Set([sequence.From, Math.max(sequence.To, sequence.From + 1), ...moments]),
  ].sort((a, b) => a - b);
  const gaps = times.slice(1).map((To, i) => ({ From: times[i] ?? To, To }));
  const length = (gap: Interval) => gap.To - gap.From;
  const minGap = Math.min(MIN_GAP, (MAX_STRETCHED_SHARE * width) / gaps.length);

  // Find the width and time left for the linear scale. Stretching a gap to `minGap` shrinks the
  // scale of the remaining gaps, so go from the shortest gap up until one is wide enough.
  let freeWidth = width;
  let freeTime = gaps.reduce((sum, gap) => sum + length(gap), 0);
  for (const gap of gaps.toSorted((a, b) => length(a) - length(b))) {
    if ((length(gap) * freeWidth) / freeTime >= minGap) break;
    freeWidth -= minGap;
    freeTime -= length(gap);
  }

  const positions = [0];
  const stretched: Interval[] = [];
  for (const gap of gaps) {
    const linear = (length(gap) * freeWidth) / freeTime;
    positions.push((positions.at(-1) ?? 0) + Math.max(minGap, linear));
    if (linear >= minGap) continue;
    const last = stretched.at(-1);
    if (last?.To === gap.From) last.To = gap.To;
    else stretched.push({ ...gap });
  }

  return {
    x: (at) => interpolate(times, positions, at),
    time: (x) => interpolate(positions, times, x),
    stretched,
  };
}

/** Maps `value` piecewise linearly from the ascending `inputs` to `outputs`. */
function interpolate(inputs: number[], outputs: number[], value: number): number {
  const index = inputs.findIndex((input) => input >= value);
  // Outside the range, return the first output (index 0) or the last (index -1).
  if (index <= 0) return outputs.at(index) ?? 0;

  const [from = 0, to = 1] = inputs.slice(index - 1);
  const [start = 0, end = 0] = outputs.slice(index - 1);
  return start + ((value - from) / (to - from)) * (end - start);
}

export interface Arrow {
  call: Call;
  x: number;
  /** Null if there is no room. */
  label: { side: 'left' | 'right'; width: number } | null;
}

/**
 * The arrows of one node. Routine calls are thinned where they would merge, and only the first of a
 * series is labelled.
 */
export function placeArrows(calls: readonly Call[], scale: TimeScale, width: number): Arrow[] {
  const arrows: Arrow[] = [];
  for (const call of calls) {
    const x = scale.x(call.At);
    if (!call.IsRoutine || x - (arrows.at(-1)?.x ?? -Infinity) >= MIN_ROUTINE_GAP)
      arrows.push({ call, x, label: null });
  }

  const labelled = arrows.filter(({ call }, i) => !call.IsRoutine || (i === 0 && call.IsWrite));
  let occupiedUntil = 0;
  for (const [i, arrow] of labelled.entries()) {
    const needed = textWidth(arrow.call.Text);
    const roomLeft = arrow.x - occupiedUntil;
    const roomRight = (labelled[i + 1]?.x ?? width) - arrow.x;
    const side = roomRight >= needed || roomRight >= roomLeft ? 'right' : 'left';
    const room = Math.min(needed, side === 'right' ? roomRight : roomLeft);
    if (room >= MIN_LABEL_WIDTH) arrow.label = { side, width: room };
    occupiedUntil = arrow.x + (arrow.label?.side === 'right' ? room : 0);
  }
  return arrows;
}

const NUMBER_WIDTH = 1.25;

/**
 * The numbers of the steps on the axis, moved apart where they would overlap. Words that would
 * collide are dropped.
 */
export function placeSteps(
  steps: readonly Step[],
  scale: TimeScale,
  width: number,
): { x: number; label: string }[] {
  // Moving the numbers apart can push them past the right edge, so a second pass moves them back.
  const xs: number[] = [];
  for (const step of steps)
    xs.push(Math.max(scale.x(step.At), (xs.at(-1) ?? -Infinity) + NUMBER_WIDTH));
  for (let i = xs.length - 1; i >= 0; i--)
    xs[i] = Math.min(xs[i] ?? 0, (xs[i + 1] ?? width + NUMBER_WIDTH) - NUMBER_WIDTH);

  return steps.map(({ Label }, i) => {
    const x = xs[i] ?? 0;
    const room = (xs[i + 1] ?? width + NUMBER_WIDTH) - x;
    return { x, label: room >= textWidth(Label) + NUMBER_WIDTH / 2 ? Label : '' };
  });
}

/** As `+2.041`, in seconds. */
export const formatOffset = (ms: number): string =>
  `${ms < 0 ? '−' : '+'}${(Math.abs(ms) / 1000).toFixed(3)}`;

export const formatSpan = (ms: number): string =>
  ms < 1000 ? `${ms} ms` : `${(ms / 1000).toFixed(2)} s`;
