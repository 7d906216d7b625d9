/** How far the countdown of a silent node has run. */
import type { Machine } from './scene';

type Countdown = NonNullable<Machine['countdown']>;

/** From 0 to 1. */
export const elapsedShare = ({ from, deadline }: Countdown, now: number): number =>
  Math.max(0, Math.min(1, (now - from) / (deadline - from)));

export const missedHeartbeats = (countdown: Countdown, now: number): number =>
  Math.floor(elapsedShare(countdown, now) * countdown.threshold);

export function timeLeft({ deadline }: Countdown, now: number): string {
  const seconds = Math.max(0, deadline - now) / 1000;
  return `${seconds < 3 ? seconds.toFixed(1) : Math.ceil(seconds)} s`;
}
