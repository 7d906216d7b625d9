/** Data that snapshots do not include, kept up to date for as long as a component shows it. */
import { untrack } from 'svelte';
import { Fetched } from '../api/fetch-on-demand.svelte';
import { cluster } from './cluster.svelte';

/**
 * Fetches `path` (nothing while it is null), and again whenever the cluster's state changes. With
 * `intervalMs` it also polls, for data that is not replicated. To be created while a component is
 * initialized.
 */
export class Refreshed<T> extends Fetched<T> {
  #path: () => string | null;
  /** The path of the request in progress. */
  #loading: string | null = null;
  /** Another refresh was requested during the request in progress. */
  #isOutdated = false;

  constructor(path: () => string | null, intervalMs?: number) {
    super();
    this.#path = path;

    const trigger = $derived([path(), cluster.info?.Applied, cluster.simulated === null].join());
    $effect(() => {
      void trigger;
      untrack(() => void this.refresh());
    });

    $effect(() => {
      const timer =
        intervalMs === undefined ? undefined : setInterval(() => void this.refresh(), intervalMs);
      return () => {
        clearInterval(timer);
        this.#isOutdated = false;
      };
    });
  }

  /**
   * One request at a time: on a busy cluster each would otherwise supersede the one before, and
   * none would be shown.
   */
  async refresh(): Promise<void> {
    const path = this.#path();
    if (path === null) return;
    this.#isOutdated = this.#loading === path;
    if (this.#isOutdated) return;

    this.#loading = path;
    await this.load(path);
    if (this.#loading !== path) return;
    this.#loading = null;
    if (this.#isOutdated) await this.refresh();
  }

  /**
   * The text to show in place of an empty list: the error, "Loading…" or `whenEmpty`.
   */
  placeholder(whenEmpty: string): string {
    return this.problem ?? (this.value === null ? 'Loading…' : whenEmpty);
  }
}
