/**
 * One run of a simulated cluster: the engine as a WebAssembly instance, plus snapshots of its
 * memory.
 *
 * The engine's whole state is in that memory, so restoring a snapshot rewinds the simulation
 * without the engine's help. Unchanged pages are shared between snapshots.
 */

import type { Schemas } from '../api/types';
import type { History } from '../timeline/history';
import { simulatorStatus, UNAVAILABLE_TITLES } from './simulator-status';

/** The engine's response: its current time, and what happened since the previous call. */
export interface Progress {
  Now: number;
  Began: number;
  Ended: boolean;
  IsSettled: boolean;
  Notices: unknown[];
  Steps: StepResult[];
  Failures: string[];
  /** The verdict on the user's last command, if it has failed since the previous call. */
  CommandFailure: Schemas['RefusalView'] | null;
}
/** What an action does (browser-sim/src/meaning.rs). */
export interface Meaning {
  Class: 'Dangerous' | 'Harmless' | 'Configuration';
  Description: string;
}
/** An executed scenario line; times are ms since the scenario began. */
export interface StepResult {
  Line: number;
  Text: string;
  Meaning: Meaning | null;
  From: number;
  To: number;
  Failure: string | null;
}
/** Everything that happens in a run if the user does not intervene. */
export interface SimTimeline {
  startedAt: number;
  /** How far it has been simulated, in ms since the start. */
  end: number;
  notices: unknown[];
  steps: StepResult[];
  history: History;
  text: string;
  log: string[];
  failures: string[];
  /** When and why the command that began this timeline fails, if it does. */
  commandFailure: { at: number; failure: Schemas['RefusalView'] } | null;
}
export type OpenRequest =
  | { Open: { text: string } }
  | { OpenState: { state: string; conditions?: unknown; seed: number; scenario: string } };

export interface EngineExports {
  memory: WebAssembly.Memory;
  /** Allocates a buffer for a request; returns its address. */
  allocate_request(length: number): number;
  /** Handles the request in that buffer; returns the length of the response. */
  handle_request(): number;
  /** The address of the response. */
  response_address(): number;
}
interface MemorySnapshot {
  at: number;
  pages: Uint8Array[];
}

const WASM_PAGE_BYTES = 65_536;
/** The unit in which snapshots compare and share memory. */
const PAGE_BYTES = 4096;
/** Minimum virtual time between two memory snapshots. */
const SNAPSHOT_INTERVAL_MS = 500;
const MAX_SNAPSHOTS = 400;
/** How far to run ahead if the cluster never settles. */
const MAX_LOOKAHEAD_MS = 120_000;
/** Virtual time per engine call while events occur, and the maximum while idle. */
const SLICE_MS = 100;
const LONG_SLICE_MS = 5000;
/** How long to keep running after the cluster has settled. */
const TRAILING_MS = 1500;

/** An error returned by the engine, with its Win32 code. */
export class EngineError extends Error {
  constructor(
    message: string,
    readonly code: number | null,
    readonly symbol: string,
  ) {
    super(message);
  }
}

export async function compileEngine(url: URL | string): Promise<WebAssembly.Module> {
  const response = await fetch(url);
  const status = simulatorStatus(response) ?? 'ready';
  if (status !== 'ready') throw new Error(`${UNAVAILABLE_TITLES[status]}.`);

  // Only this type can be streamed, and not every file server knows it.
  if (response.headers.get('content-type') === 'application/wasm')
    return WebAssembly.compileStreaming(response);
  return WebAssembly.compile(await response.arrayBuffer());
}

export function callEngine<T>(engine: EngineExports, request: unknown): T {
  const bytes = new TextEncoder().encode(JSON.stringify(request));
  const { memory, allocate_request, handle_request, response_address } = engine;
  const pointer = allocate_request(bytes.length);
  new Uint8Array(memory.buffer, pointer, bytes.length).set(bytes);

  const length = handle_request();
  const reply = JSON.parse(
    new TextDecoder().decode(new Uint8Array(memory.buffer, response_address(), length)),
  );
  if (reply?.error !== undefined)
    throw new EngineError(reply.error.message, reply.error.code, reply.error.name);
  return reply as T;
}

export class SimRun {
  #exports: EngineExports;
  #snapshots: MemorySnapshot[] = [];
  #notices: { at: number; notice: unknown }[] = [];
  #steps: StepResult[] = [];
  #commandFailure: SimTimeline['commandFailure'] = null;
  now = 0;

  constructor(private readonly module: WebAssembly.Module) {
    this.#exports = this.#instantiate();
  }

  #instantiate(): EngineExports {
    return new WebAssembly.Instance(this.module, {}).exports as unknown as EngineExports;
  }

  call<T>(request: unknown): T {
    return callEngine<T>(this.#exports, request);
  }

  /**
   * `endsWithScript`: the timeline ends with the script's last line, not when the cluster has
   * settled.
   */
  open(request: OpenRequest, endsWithScript = false): SimTimeline {
    this.#notices = [];
    this.#steps = [];
    this.#snapshots = [];
    this.#commandFailure = null;
    this.now = this.call<Progress>(request).Now;
    return this.runAhead(endsWithScript);
  }

  /** Runs scenario lines until one fails, discarding the previous future. */
  perform(lines: readonly string[]): SimTimeline {
    this.#snapshots = this.#snapshots.filter((snapshot) => snapshot.at < this.now);
    this.#saveSnapshot();

    const before = {
      notices: this.#notices.filter((notice) => notice.at <= this.now),
      steps: this.#steps.filter((step) => step.To <= this.now),
    };
    this.#notices = [...before.notices];
    this.#steps = [...before.steps];
    this.#commandFailure = null;

    try {
      for (const line of lines) {
        const progress = this.#recordProgress(this.call<Progress>({ ExecuteLine: { line } }));
        if (progress.CommandFailure !== null) break;
      }
    } catch (error) {
      this.#notices = before.notices;
      this.#steps = before.steps;
      this.#restore(this.#snapshots.at(-1));
      throw error;
    }
    return this.runAhead();
  }

  /** Moves to any time, earlier or later, and returns the cluster snapshot there. */
  seek(to: number): unknown {
    const snapshot = this.#snapshots.findLast((snapshot) => snapshot.at <= to);
    // Restore to go back in time, or to skip ahead if a snapshot is closer than the current time.
    if (to < this.now || (snapshot !== undefined && snapshot.at > this.now))
      this.#restore(snapshot);
    this.now = this.call<Progress>({ Run: { to: Math.round(to) } }).Now;
    return this.call('Snapshot');
  }

  /**
   * Runs until the cluster settles, saving snapshots on the way, then rewinds to the current time.
   */
  runAhead(endsWithScript = false): SimTimeline {
    const from = this.now;
    this.#saveSnapshot();
    const start = this.#snapshots.at(-1);

    let sliceMs = SLICE_MS;
    let settledAt: number | null = null;
    let progress = this.#recordProgress(this.call<Progress>({ Run: { to: from } }));
    while (!(endsWithScript && progress.Ended)) {
      sliceMs =
        progress.Notices.length > 0 || endsWithScript
          ? SLICE_MS
          : Math.min(LONG_SLICE_MS, Math.round(sliceMs * 1.5));
      settledAt = progress.Ended && progress.IsSettled ? (settledAt ?? progress.Now) : null;
      if (settledAt !== null && progress.Now >= settledAt + TRAILING_MS) break;
      if (progress.Ended && progress.Now > from + MAX_LOOKAHEAD_MS) break;

      const to = progress.Now + (settledAt === null ? sliceMs : TRAILING_MS);
      progress = this.#recordProgress(this.call<Progress>({ Run: { to } }));
      if (this.now - (this.#snapshots.at(-1)?.at ?? 0) >= SNAPSHOT_INTERVAL_MS)
        this.#saveSnapshot();
    }

    const { Text: text, Log: log } = this.call<{ Text: string; Log: string[] }>('Export');
    const history = this.call<History>('History');
    const end = this.now;
    this.#restore(start);

    const notices = this.#notices.map((notice) => notice.notice);
    return {
      startedAt: progress.Began,
      end,
      notices,
      steps: this.#steps,
      history,
      text,
      log,
      failures: progress.Failures,
      commandFailure: this.#commandFailure,
    };
  }

  #recordProgress(progress: Progress): Progress {
    this.#notices.push(
      ...progress.Notices.map((notice) => ({
        at: Date.parse((notice as { Time: string }).Time) - progress.Began,
        notice,
      })),
    );
    this.#steps.push(...progress.Steps);
    if (progress.CommandFailure !== null)
      this.#commandFailure = { at: progress.Now, failure: progress.CommandFailure };
    this.now = progress.Now;
    return progress;
  }

  #saveSnapshot(): void {
    const memory = this.#exports.memory.buffer;
    const previous = this.#snapshots.at(-1);
    const pages: Uint8Array[] = [];
    for (let offset = 0, i = 0; offset < memory.byteLength; offset += PAGE_BYTES, i++) {
      const before = previous?.pages[i];
      pages.push(
        before !== undefined && isPageUnchanged(before, memory, offset)
          ? before
          : new Uint8Array(memory.slice(offset, offset + PAGE_BYTES)),
      );
    }

    this.#snapshots.push({ at: this.now, pages });
    // Thin out the older half, keeping the first snapshot.
    if (this.#snapshots.length > MAX_SNAPSHOTS)
      this.#snapshots = this.#snapshots.filter(
        (_, i) => i === 0 || i > MAX_SNAPSHOTS / 2 || i % 2 === 0,
      );
  }

  /**
   * Always restores into a new instance: memory cannot shrink, and an instance that trapped is
   * unusable.
   */
  #restore(snapshot: MemorySnapshot | undefined): void {
    if (snapshot === undefined) throw new Error('The simulation cannot go back any further.');

    this.#exports = this.#instantiate();
    const missing = snapshot.pages.length * PAGE_BYTES - this.#exports.memory.buffer.byteLength;
    if (missing > 0) this.#exports.memory.grow(missing / WASM_PAGE_BYTES);

    const memory = new Uint8Array(this.#exports.memory.buffer);
    snapshot.pages.forEach((page, i) => memory.set(page, i * PAGE_BYTES));
    this.now = snapshot.at;
  }
}

function isPageUnchanged(page: Uint8Array, memory: ArrayBuffer, offset: number): boolean {
  const saved = new Int32Array(page.buffer);
  const current = new Int32Array(memory, offset, PAGE_BYTES / 4);
  for (let i = 0; i < saved.length; i++) if (saved[i] !== current[i]) return false;
  return true;
}
