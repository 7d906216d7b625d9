/**
 * The live connection: server-sent events with automatic reconnection.
 *
 * The browser's own reconnection reports nothing and gives up on some responses, so this module
 * reopens a broken EventSource with backoff and reports each state. A stream to a frozen process
 * stays open but silent, so after a period of silence the cluster is probed; no response, or a
 * changed state, reopens the stream.
 */
import { parseNotice, parseSnapshot } from './parse-responses';
import { parseJson, API, send } from './client';
import type { Notice, Snapshot } from './types';
import { parseHistory, type History } from '../timeline/history';

/** Delays between connection attempts; the last one repeats. */
export const BACKOFF_MS: readonly number[] = [250, 500, 1000, 2000, 4000, 8000];
/** Silence after which the cluster is probed. */
export const SILENCE_MS = 4000;
export const PROBE_TIMEOUT_MS = 2500;

export type ConnectionState =
  | { kind: 'connecting'; attempt: number }
  | { kind: 'live' }
  | { kind: 'waiting'; attempt: number; retryAt: number };

/** The part of EventSource that is used. */
export interface EventSourceLike {
  addEventListener(type: string, listener: (event: MessageEvent) => void): void;
  close(): void;
}

/** Network and timers, replaceable in tests. */
export interface Environment {
  open(url: string): EventSourceLike;
  /** Fetches the cluster's current state; rejects if there is no response. */
  probe(): Promise<unknown>;
  now(): number;
  setTimer(callback: () => void, ms: number): unknown;
  clearTimer(timer: unknown): void;
}

export interface StreamListener {
  onConnection(state: ConnectionState): void;
  onSnapshot(snapshot: Snapshot): void;
  onNotice(notice: Notice): void;
  onHistory(history: History): void;
}

/** The delay before the given attempt (counted from 0). */
export function backoffMs(attempt: number): number {
  return BACKOFF_MS[Math.min(attempt, BACKOFF_MS.length - 1)] ?? 0;
}

export const browserEnvironment: Environment = {
  open: (url) => new EventSource(url),
  probe: () => send({ method: 'GET', path: '/cluster', timeoutMs: PROBE_TIMEOUT_MS }),
  now: () => Date.now(),
  setTimer: (callback, ms) => setTimeout(callback, ms),
  clearTimer: (timer) => clearTimeout(timer as number),
};

/** Keeps one stream open until `close`. */
export class EventStream {
  #source: EventSourceLike | null = null;
  #timer: unknown = null;
  #attempt = 0;
  #fingerprint = '';
  #closed = false;
  /** The current source has delivered a snapshot. */
  #isLive = false;

  constructor(
    private readonly listener: StreamListener,
    private readonly environment: Environment = browserEnvironment,
  ) {
    this.open();
  }

  /** Connects now, skipping any backoff delay. */
  open(): void {
    if (this.#closed) return;
    this.#closeSource();
    this.listener.onConnection({ kind: 'connecting', attempt: this.#attempt });

    const source = this.environment.open(`${API}/stream?history=true`);
    this.#source = source;
    this.#isLive = false;

    // Ignore events from a source that has been replaced.
    const ifCurrent = (callback: (event: MessageEvent) => void) => (event: MessageEvent) => {
      if (this.#source === source) callback(event);
    };
    source.addEventListener(
      'snapshot',
      ifCurrent((event) => this.#handleSnapshot(event)),
    );
    source.addEventListener(
      'notice',
      ifCurrent((event) => this.#handleNotice(event)),
    );
    source.addEventListener(
      'history',
      ifCurrent((event) => this.#handleHistory(event)),
    );
    source.addEventListener(
      'error',
      ifCurrent(() => this.#scheduleReconnect()),
    );

    this.#resetSilenceTimer();
  }

  /** Closes the stream permanently. */
  close(): void {
    this.#closed = true;
    this.#closeSource();
  }

  #handleSnapshot(event: MessageEvent): void {
    const value = parseSnapshot(parseJson(event.data));
    this.#resetSilenceTimer();
    if (value === null) return;

    this.#attempt = 0;
    this.#isLive = true;
    this.#fingerprint = stateFingerprint(value.Cluster);

    this.listener.onConnection({ kind: 'live' });
    this.listener.onSnapshot(value);
  }

  #handleNotice(event: MessageEvent): void {
    const value = parseNotice(parseJson(event.data));
    this.#resetSilenceTimer();
    if (value !== null) this.listener.onNotice(value);
  }

  /**
   * Does not reset the silence timer: a lab adds history events itself, so they do not prove that
   * the node behind the stream is alive.
   */
  #handleHistory(event: MessageEvent): void {
    const value = parseHistory(parseJson(event.data));
    if (value !== null) this.listener.onHistory(value);
  }

  #scheduleReconnect(): void {
    if (this.#closed) return;
    this.#closeSource();

    const delayMs = backoffMs(this.#attempt);
    this.#attempt += 1;
    this.listener.onConnection({
      kind: 'waiting',
      attempt: this.#attempt,
      retryAt: this.environment.now() + delayMs,
    });
    this.#timer = this.environment.setTimer(() => this.open(), delayMs);
  }

  #resetSilenceTimer(): void {
    this.environment.clearTimer(this.#timer);
    this.#timer = this.environment.setTimer(() => void this.#probe(), SILENCE_MS);
  }

  async #probe(): Promise<void> {
    const source = this.#source;
    let response: unknown;
    try {
      response = await this.environment.probe();
    } catch {
      if (this.#source === source) this.#scheduleReconnect();
      return;
    }

    if (this.#closed || this.#source !== source) return;
    if (stateFingerprint(response) === this.#fingerprint) this.#resetSilenceTimer();
    else if (this.#isLive) this.open();
    // The source never delivered a snapshot, so back off as if it had failed to open.
    else this.#scheduleReconnect();
  }

  #closeSource(): void {
    this.environment.clearTimer(this.#timer);
    this.#timer = null;
    this.#source?.close();
    this.#source = null;
  }
}

/** Equal fingerprints mean that the cluster state has not changed. */
function stateFingerprint(cluster: unknown): string {
  const { Applied, Quorate, InGrace, Leader } = (cluster ?? {}) as Record<string, unknown>;
  return JSON.stringify([Applied ?? null, Quorate ?? null, InGrace ?? null, Leader ?? null]);
}
