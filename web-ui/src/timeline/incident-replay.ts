/**
 * Replays an incident of the live cluster at half speed, by rewinding the page and advancing time.
 */
import { cluster } from '../stores/cluster.svelte';

const SPEED = 0.5;
const FRAME_MS = 50;
/** Padding before and after the incident. */
const BEFORE_MS = 500;
const AFTER_MS = 800;

export function replayIncident(from: number, until: number): void {
  const start = from - BEFORE_MS;
  const end = Math.min(until + AFTER_MS, cluster.now);
  const started = performance.now();
  let position: number | null = start;
  cluster.rewoundTo = start;

  const timer = setInterval(() => {
    // The user has moved to another time.
    if (cluster.rewoundTo !== position) {
      clearInterval(timer);
      return;
    }

    const next = start + (performance.now() - started) * SPEED;
    if (next >= end) clearInterval(timer);
    position = next >= end ? null : next;
    cluster.rewoundTo = position;
  }, FRAME_MS);
}
