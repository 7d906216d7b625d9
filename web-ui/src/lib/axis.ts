/**
 * The axis of time. Within an incident time is linear; quiet time between incidents is folded, so that half a second can be seen in
 * an hour.
 */

/** A piece of the axis, from `left` to `right` as shares of its width. */
export interface Piece {
  from: number;
  to: number;
  left: number;
  right: number;
  isFold: boolean;
}

/** Moments closer than this belong to one incident, in milliseconds. */
const JOIN_MS = 4000;
/** What is shown before the first moment of an incident and after its last, in milliseconds. */
const BEFORE_MS = 500;
const AFTER_MS = 700;
/** So many incidents fit side by side. */
const MOST = 4;
/** What a fold takes of the width. */
const FOLD = 0.07;
/** A label takes so many pixels. */
const LABEL = 56;
/** An incident that goes on gets room ahead, in steps, so that the picture does not shrink all the time, in milliseconds. */
const ROOM_MS = [3000, 6000, 12_000, 25_000, 50_000, 100_000, 200_000, 400_000, 900_000, 1_800_000, 3_600_000];

export class Axis {
  constructor(readonly pieces: readonly Piece[]) {}

  /** Earlier times are not drawn. */
  get from(): number {
    return this.pieces[0]?.from ?? 0;
  }

  /** Where a time lies, from 0 to 1. */
  x(time: number): number {
    const piece = this.pieces.find((one) => time <= one.to) ?? this.pieces.at(-1);
    if (piece === undefined) return 0;
    const share = piece.to === piece.from ? 1 : (time - piece.from) / (piece.to - piece.from);
    return piece.left + Math.min(1, Math.max(0, share)) * (piece.right - piece.left);
  }

  /** The time at a place. */
  time(x: number): number {
    const piece = this.pieces.find((one) => x <= one.right) ?? this.pieces.at(-1);
    if (piece === undefined) return 0;
    return piece.from + ((x - piece.left) / (piece.right - piece.left || 1)) * (piece.to - piece.from);
  }

  /** Round times within incidents, for the labels; each counts from the first moment of its incident. */
  ticks(zero: number, width: number): { x: number; ms: number }[] {
    const piece = this.pieces.findLast((one) => !one.isFold && one.from <= zero && one.to > zero);
    if (piece === undefined) return [];
    const room = ((piece.right - this.x(zero)) * width) / LABEL;
    const step =
      [100, 200, 500, 1000, 2000, 5000, 10_000, 30_000, 60_000, 300_000, 600_000].find(
        (one) => (piece.to - zero) / one <= room,
      ) ?? 3_600_000;
    const count = Math.max(0, Math.floor((piece.to - zero) / step) - 1);
    return Array.from({ length: count }, (_, i) => ({ ms: (i + 1) * step, x: this.x(zero + (i + 1) * step) }));
  }
}

/** An axis on which these moments can be told apart. `isOpen`: what happened last goes on. */
export function axis(moments: readonly number[], from: number, now: number, isOpen: boolean): Axis {
  const busy: { from: number; to: number }[] = [];
  for (const moment of [...moments].filter((one) => one >= from && one <= now).sort((a, b) => a - b)) {
    const last = busy.at(-1);
    if (last !== undefined && moment - last.to <= JOIN_MS) last.to = moment;
    else busy.push({ from: moment, to: moment });
  }
  const shown = busy.slice(-MOST).map((one) => ({ from: one.from - BEFORE_MS, to: one.to + AFTER_MS }));
  const begin = busy.length > MOST ? (shown[0]?.from ?? from) : from;
  const last = shown.at(-1);
  if (last !== undefined && (isOpen || now <= last.to))
    last.to = last.from + (ROOM_MS.find((room) => room >= now - last.from) ?? now - last.from);

  const pieces: Omit<Piece, 'left' | 'right'>[] = [];
  let end = begin;
  for (const one of shown) {
    if (one.from > end) pieces.push({ from: end, to: one.from, isFold: true });
    pieces.push({ from: Math.max(end, one.from), to: one.to, isFold: false });
    end = one.to;
  }
  if (end < now) pieces.push({ from: end, to: now, isFold: pieces.length > 0 });

  // The newest incident gets the most room: it is the one that is talked about.
  const weight = (piece: (typeof pieces)[number], i: number) =>
    piece.isFold ? 0 : Math.sqrt(piece.to - piece.from) * (i >= pieces.length - 2 ? 2 : 1);
  const folds = pieces.filter((piece) => piece.isFold).length * FOLD;
  const whole = pieces.reduce((sum, piece, i) => sum + weight(piece, i), 0) || 1;
  let left = 0;
  return new Axis(
    pieces.map((piece, i) => {
      const width = piece.isFold ? FOLD : (weight(piece, i) / whole) * (1 - folds);
      const placed = { ...piece, left, right: left + width };
      left += width;
      return placed;
    }),
  );
}
