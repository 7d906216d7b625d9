/**
 * The client that a demo runs against one of its roles (`GET /lab/client`), polled while a page
 * shows it.
 */
import { get } from '../api/client';
import type { ClientRequest, LabClient } from './client-results';

const POLL_MS = 250;
/** The interval after a failed poll, and in a lab without a client. */
const SLOW_POLL_MS = 3000;
/** As many as the lab keeps. */
const MAX_REQUESTS = 12_000;

class LabClientStore {
  /** Null if there is no client. Its `Requests` are only the latest; `requests` has all. */
  results = $state.raw<LabClient | null>(null);
  /** Oldest first. */
  requests = $state.raw<readonly ClientRequest[]>([]);
  /** The lab did not answer the last poll, so the results may be outdated. */
  isStale = $state(false);
  #lastNumber = 0;

  /** Polls until the returned function is called. */
  start(): () => void {
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isStopped = false;

    const poll = async (): Promise<void> => {
      const response = await get(`/lab/client?after=${this.#lastNumber}`).catch(() => undefined);
      if (isStopped) return;

      this.isStale = response === undefined;
      if (response !== undefined) this.#accept(response as LabClient | null);
      timer = setTimeout(() => void poll(), response == null ? SLOW_POLL_MS : POLL_MS);
    };

    void poll();
    return () => {
      isStopped = true;
      clearTimeout(timer);
    };
  }

  #accept(results: LabClient | null): void {
    const total = (client: LabClient | null) =>
      client === null ? 0 : client.Acknowledged + client.Failed;
    // A restarted lab counts from 1 again.
    const isRestarted = total(results) < total(this.results);
    this.results = results;
    if (results === null || isRestarted) {
      this.requests = [];
      this.#lastNumber = 0;
      return;
    }

    this.#lastNumber = results.Requests.at(-1)?.Number ?? this.#lastNumber;
    const added = results.Requests.map(({ Time, Node }) => ({
      at: Date.parse(Time),
      node: Node ?? null,
    }));
    if (added.length > 0) this.requests = [...this.requests, ...added].slice(-MAX_REQUESTS);
  }
}

export const labClient = new LabClientStore();
