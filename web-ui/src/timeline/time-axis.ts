/**
 * The time axis. All busy periods on it share one scale, so equal times have equal lengths. The
 * quiet periods between them are folded to a fixed width, so that half a second stays visible in an
 * hour.
 */

/** A period in milliseconds. */
export interface Period {
  from: number;
  to: number;
}
/** `left` and `right` are fractions of the axis width. */
export interface AxisSegment extends Period {
  left: number;
  right: number;
  isFold: boolean;
}

/** Padding of a busy period: a fraction of its length, and at least a fixed time. */
const PADDING_FRACTION = 0.15;
const MIN_PADDING_MS = 400;
/** An incident in which nothing happens for longer than this is folded there. */
const MAX_UNFOLDED_PAUSE_MS = 60_000;
/** Fractions of the width taken by one fold, and by all folds together. */
const FOLD_FRACTION = 0.09;
const MAX_FOLDED_FRACTION = 0.3;
/**
 * An ongoing period starts this long and doubles, so that the axis does not rescale continuously.
 */
const MIN_ONGOING_MS = 3000;
const TICK_STEPS_MS = [
  100, 200, 500, 1000, 2000, 5000, 10_000, 30_000, 60_000, 300_000, 600_000, 3_600_000,
];

export class TimeAxis {
  constructor(readonly segments: readonly AxisSegment[]) {}

  /** Times outside `from` and `to` are not drawn. */
  get from(): number {
    return this.segments[0]?.from ?? 0;
  }

  get to(): number {
    return this.segments.at(-1)?.to ?? 0;
  }

  /** The position of a time, from 0 to 1. */
  x(time: number): number {
    const segment = this.segments.find((segment) => time <= segment.to) ?? this.segments.at(-1);
    if (segment === undefined) return 0;
    const fraction =
      segment.to === segment.from ? 1 : (time - segment.from) / (segment.to - segment.from);
    return segment.left + Math.min(1, Math.max(0, fraction)) * (segment.right - segment.left);
  }

  /** The inverse of `x`. */
  timeAt(x: number): number {
    const segment = this.segments.find((segment) => x <= segment.right) ?? this.segments.at(-1);
    if (segment === undefined) return 0;
    return (
      segment.from +
      ((x - segment.left) / (segment.right - segment.left || 1)) * (segment.to - segment.from)
    );
  }

  /**
   * Round offsets from `origin`, at least `minDistance` apart (a fraction of the width), up to the
   * next fold.
   */
  ticks(origin: number, minDistance: number): { x: number; ms: number }[] {
    const segment = this.segments.find(
      (segment) => !segment.isFold && segment.from <= origin && segment.to > origin,
    );
    if (segment === undefined) return [];

    const minStepMs = (minDistance * (segment.to - segment.from)) / (segment.right - segment.left);
    const step = TICK_STEPS_MS.find((stepMs) => stepMs >= minStepMs) ?? minStepMs;
    const count = Math.max(0, Math.floor((segment.to - origin - minStepMs) / step) + 1);
    return Array.from({ length: count }, (_, i) => ({
      ms: i * step,
      x: this.x(origin + i * step),
    }));
  }
}

/**
 * The padded busy periods of one incident, given the times of its events. `now` is null unless the
 * incident is ongoing.
 */
export function busyPeriods(times: readonly number[], now: number | null): Period[] {
  const periods: Period[] = [];
  for (const time of times.toSorted((a, b) => a - b)) {
    const last = periods.at(-1);
    if (last !== undefined && time - last.to <= MAX_UNFOLDED_PAUSE_MS) last.to = time;
    else periods.push({ from: time, to: time });
  }

  const last = periods.at(-1);
  if (last !== undefined && now !== null && now - last.to <= MAX_UNFOLDED_PAUSE_MS) {
    const doublings = Math.ceil(Math.log2(Math.max(1, (now - last.from) / MIN_ONGOING_MS)));
    last.to = last.from + MIN_ONGOING_MS * 2 ** doublings;
  }

  return periods.map(({ from, to }) => {
    const padding = Math.max(MIN_PADDING_MS, PADDING_FRACTION * (to - from));
    return { from: from - padding, to: to + padding };
  });
}

/** An axis over `range`, extended to hold all of `busy`. Without busy periods it is linear. */
export function buildAxis(range: Period, busy: readonly Period[]): TimeAxis {
  const parts: Omit<AxisSegment, 'left' | 'right'>[] = [];
  for (const period of busy.toSorted((a, b) => a.from - b.from)) {
    const last = parts.at(-1);
    if (last !== undefined && period.from <= last.to + MIN_PADDING_MS) {
      last.to = Math.max(last.to, period.to);
      continue;
    }

    const from = last?.to ?? range.from;
    const isFolded = period.from - from > MIN_PADDING_MS;
    if (isFolded) parts.push({ from, to: period.from, isFold: true });
    parts.push({
      from: isFolded ? period.from : Math.min(from, period.from),
      to: period.to,
      isFold: false,
    });
  }

  const end = parts.at(-1)?.to;
  if (end === undefined)
    parts.push({ from: range.from, to: Math.max(range.to, range.from + 1), isFold: false });
  else if (end < range.to) parts.push({ from: end, to: range.to, isFold: true });

  const folds = parts.filter((part) => part.isFold).length;
  const foldWidth = Math.min(FOLD_FRACTION, MAX_FOLDED_FRACTION / folds);
  const busyMs = parts.reduce((sum, part) => sum + (part.isFold ? 0 : part.to - part.from), 0);

  let right = 0;
  return new TimeAxis(
    parts.map((part) => {
      const left = right;
      right += part.isFold ? foldWidth : ((part.to - part.from) / busyMs) * (1 - folds * foldWidth);
      return { ...part, left, right };
    }),
  );
}
