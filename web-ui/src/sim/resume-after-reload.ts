/**
 * Keeps a simulation over a reload of its tab. Without this the same address would show the live
 * cluster, and the next click would be real. Lessons and shared links need none of it: their
 * addresses hold their simulations.
 */
import { parseJson } from '../api/client';
import { router } from '../stores/router.svelte';
import type { ClusterCopy } from './cluster-copy';
import { sim } from './sim.svelte';

const STORAGE_KEY = 'wolfden-simulation';

interface Saved {
  title: string;
  /** Null for a scenario. */
  copy: ClusterCopy | null;
  text: string;
  now: number;
}

/** To be called when the page is left. */
export function saveSimulation(): void {
  const isInAddress = router.path[0] === 'learn' || /^#[^/]/.test(router.fragment);
  const saved: Saved = { title: sim.title, copy: sim.copy, text: sim.text, now: sim.now };
  try {
    sessionStorage.removeItem(STORAGE_KEY);
    if (sim.isActive && !isInAddress) sessionStorage.setItem(STORAGE_KEY, JSON.stringify(saved));
  } catch {
    // Storage is blocked, or too small for this cluster: the reload ends the simulation.
  }
}

/** Opens the saved simulation at its time, if this page is a reload. */
export async function resumeSimulation(): Promise<void> {
  const [navigation] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  const saved =
    navigation?.type === 'reload'
      ? (parseJson(sessionStorage.getItem(STORAGE_KEY) ?? '') as Saved | null)
      : null;
  if (saved === null) return;

  if (saved.copy === null) await sim.open(saved.text, saved.title);
  else await sim.load(saved.copy, saved.title, saved.text);
  await sim.seek(saved.now);
}
