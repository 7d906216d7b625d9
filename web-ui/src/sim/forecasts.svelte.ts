/**
 * Forecasts for the live cluster. The store keeps the forecasts that the user asked for, their
 * verdicts (whether they came true), and the cluster's tolerance (whether it would survive the loss
 * of any one node).
 *
 * The simulator computes all of these in a separate worker. This store decides when to recompute
 * them.
 */
import { onMount, untrack } from 'svelte';
import { SvelteSet } from 'svelte/reactivity';
import { parseJson } from '../api/client';
import { cluster } from '../stores/cluster.svelte';
import { copyFields, fetchCopy, type ClusterCopy } from './cluster-copy';
import { EngineWorker } from './engine-worker';
import type { Forecast, Tolerance, Verdict } from './forecast';
import { simulator } from './simulator-availability.svelte';

/** Forecasts outlive a reload of the page, but not its tab. */
const STORAGE_KEY = 'wolfden-forecasts';
const MAX_KEPT = 16;
/** The cluster is copied once it has been quiet for this long. */
const QUIET_MS = 600;
/** Some faults, such as those injected into a resource, show in no snapshot. */
const REFRESH_MS = 15_000;
/** How often forecasts are compared with the history. */
const VERDICT_MS = 500;
/** A verdict no longer changes once its incident has been over for this long. */
const FINAL_AFTER_MS = 30_000;
/** A cluster with more resources is copied only when somebody asks. */
const MAX_WATCHED_RESOURCES = 300;

export interface SavedForecast {
  forecast: Forecast;
  /** The fingerprint of the cluster copy on which the forecast was made. */
  fingerprint: string;
  /** When the cluster was first seen to differ from that copy. */
  changedAt: number | null;
  verdict: Verdict | null;
  /** The verdict can no longer change. */
  isFinal: boolean;
}

class ForecastStore {
  /** Newest first. */
  kept = $state.raw<readonly SavedForecast[]>([]);
  #tolerance = $state.raw<{
    situation: string;
    fingerprint?: string;
    result: Tolerance | null;
  } | null>(null);
  #latestCopy = $state.raw<ClusterCopy | null>(null);
  #invalidations = $state(0);
  /** The components that show the tolerance. */
  #toleranceViewers = new SvelteSet<symbol>();
  #worker: EngineWorker | null = null;
  #isJudging = false;

  /**
   * A fingerprint of the live cluster's health, or empty while disconnected. A tolerance result is
   * shown only while the fingerprint matches.
   */
  #situation = $derived.by(() => {
    const live = cluster.live;
    if (live === null || cluster.connection.kind !== 'live') return '';
    return JSON.stringify([
      this.#invalidations,
      live.Cluster.Quorate,
      live.Nodes.map((node) => node.State),
      live.Groups.map((group) => [group.OwnerNode, group.State]),
      live.Quorum?.Voters.map((voter) => voter.Vote),
      live.Lab?.Nodes.map((node) => [node.Process, node.StorageCut]),
      live.Lab?.Links,
      live.Lab?.CutDevices,
      live.Lab?.Sites,
    ]);
  });

  #applied = $derived(cluster.live?.Cluster.Applied);
  #isSimulating = $derived(cluster.simulated !== null);
  /** Null while it is not known. */
  tolerance = $derived(
    this.#tolerance?.situation === this.#situation ? this.#tolerance.result : null,
  );

  /** Requests a new copy of the cluster, after a change that no snapshot shows. */
  invalidate(): void {
    this.#invalidations += 1;
  }

  /** Runs scenario lines on a copy. `setup` changes the copy first. */
  compute(
    copy: ClusterCopy,
    lines: string[],
    options: { setup?: string[]; runs?: number } = {},
  ): Promise<Forecast> {
    return this.#call<Forecast>({ Forecast: { ...copyFields(copy), lines, ...options } });
  }

  /** Keeps a forecast on a copy of the live cluster, to compare it with what happens. */
  keep(forecast: Forecast, copy: ClusterCopy): void {
    if (this.kept.some((old) => old.forecast === forecast)) return;

    const isReplaced = (old: SavedForecast) =>
      old.verdict === null && old.forecast.Lines.join() === forecast.Lines.join();
    const added = {
      forecast,
      fingerprint: copy.Fingerprint ?? '',
      changedAt: null,
      verdict: null,
      isFinal: false,
    };
    this.#store([added, ...this.kept.filter((old) => !isReplaced(old))]);
  }

  /** The forecast that was made for an incident of the live cluster. */
  forIncident(number: number | undefined): { forecast: Forecast; verdict: Verdict } | null {
    const steps =
      cluster.history?.Incidents.find((incident) => incident.Number === number)?.Steps ?? [];
    const found = this.kept.find(
      ({ verdict }) =>
        verdict !== null &&
        verdict.Incident === number &&
        steps.some(({ At }) => At === verdict.From),
    );
    return found?.verdict == null ? null : { forecast: found.forecast, verdict: found.verdict };
  }

  /** Follows the live cluster for as long as the calling component lives. */
  watch(): void {
    const stored = parseJson(sessionStorage.getItem(STORAGE_KEY) ?? '');
    if (Array.isArray(stored)) this.kept = stored as SavedForecast[];

    $effect(() => {
      const situation = this.#situation;
      // Also refresh whenever the replicated state changes, or the tolerance comes into view.
      void this.#applied;
      void this.#toleranceViewers.size;
      if (situation === '' || this.#isSimulating || !simulator.isAvailable) return;

      const refresh = () =>
        void untrack(() => this.#refresh(situation).catch(() => (this.#tolerance = null)));
      const first = setTimeout(refresh, QUIET_MS);
      const later = setInterval(refresh, REFRESH_MS);
      return () => {
        clearTimeout(first);
        clearInterval(later);
      };
    });

    $effect(() => {
      const timer = setInterval(() => void this.#judge(), VERDICT_MS);
      return () => clearInterval(timer);
    });
  }

  /**
   * Keeps `tolerance` up to date for as long as the calling component lives. Other pages do without
   * it, because each update simulates the loss of every node.
   */
  watchTolerance(): void {
    onMount(() => {
      const viewer = Symbol();
      this.#toleranceViewers.add(viewer);
      return () => this.#toleranceViewers.delete(viewer);
    });
  }

  /**
   * Copies the cluster, marks the forecasts made on a different state, and updates the tolerance.
   */
  async #refresh(situation: string): Promise<void> {
    const isSmall = (cluster.live?.Resources.length ?? 0) <= MAX_WATCHED_RESOURCES;
    if (!isSmall && this.kept.every((kept) => kept.isFinal)) {
      this.#latestCopy = null;
      return;
    }

    const copy = await fetchCopy();
    const at = copy.Conditions?.Time ?? 0;
    this.#latestCopy = copy;

    const hasChanged = (kept: SavedForecast) =>
      kept.changedAt === null && kept.forecast.Time < at && kept.fingerprint !== copy.Fingerprint;
    if (this.kept.some(hasChanged))
      this.#store(this.kept.map((kept) => (hasChanged(kept) ? { ...kept, changedAt: at } : kept)));

    if (!isSmall || situation !== this.#situation) return;
    let result = this.#tolerance?.result ?? null;
    if (this.#tolerance?.fingerprint !== copy.Fingerprint) {
      this.#tolerance = null;
      if (this.#toleranceViewers.size === 0) return;
      result = await this.#call<Tolerance | null>({ Tolerance: copyFields(copy) });
    }
    if (copy === this.#latestCopy)
      this.#tolerance = { situation, fingerprint: copy.Fingerprint, result };
  }

  /** Asks for the verdict on each forecast after which something has happened. */
  async #judge(): Promise<void> {
    if (this.#isJudging || this.#isSimulating || cluster.history === null || this.kept.length === 0)
      return;

    // If the history is current, nothing has changed since its last record, so extend it to now.
    const history = cluster.isHistoryOutdated
      ? cluster.history
      : { ...cluster.history, To: Math.max(cluster.history.To, Math.round(cluster.now)) };

    this.#isJudging = true;
    for (const { forecast, changedAt } of this.kept.filter((kept) => !kept.isFinal)) {
      const incident = history.Incidents.find(({ Steps }) =>
        Steps.some(({ At }) => At >= forecast.Time),
      );
      if (incident === undefined) continue;

      const request = {
        forecast,
        history,
        changed_at: changedAt,
        conditions: this.#latestCopy?.Conditions,
      };
      const verdict = await this.#call<Verdict | null>({ Verdict: request }).catch(() => null);

      const endedAt =
        verdict === null ? Math.max(incident.From, forecast.Time) : (incident.To ?? Infinity);
      // A forecast may still come true as part of an incident that began before it.
      const mayComeTrue =
        verdict === null
          ? incident.From < forecast.Time && changedAt === null
          : verdict.Kind === 'Pending';
      const isFinal = !mayComeTrue && history.To > endedAt + FINAL_AFTER_MS;

      const needsUpdate = (kept: SavedForecast) =>
        kept.forecast === forecast &&
        (isFinal || JSON.stringify(kept.verdict) !== JSON.stringify(verdict));
      if (this.kept.some(needsUpdate))
        this.#store(
          this.kept.map((kept) => (needsUpdate(kept) ? { ...kept, verdict, isFinal } : kept)),
        );
    }
    this.#isJudging = false;
  }

  /** Saves the forecasts, except for those that became final without a verdict. */
  #store(kept: readonly SavedForecast[]): void {
    this.kept = kept
      .filter(({ verdict, isFinal }) => verdict !== null || !isFinal)
      .slice(0, MAX_KEPT);
    try {
      sessionStorage.setItem(STORAGE_KEY, JSON.stringify(this.kept));
    } catch {
      // The storage is full: they last until the page is reloaded.
    }
  }

  #call<T>(request: unknown): Promise<T> {
    return (this.#worker ??= new EngineWorker()).call<T>({ call: request });
  }
}

export const forecasts = new ForecastStore();
