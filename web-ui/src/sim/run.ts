/**
 * One run of a simulated cluster: the engine as a WebAssembly instance, and copies of its memory.
 *
 * All that the engine is lies in that memory, so a copy of it is the whole world at that moment. Going back is copying it back;
 * nothing in the engine has to know. Pages that did not change are shared between copies.
 */

/** How far the engine is, and what came since the last time; in its own words. */
export interface Progress {
  Now: number;
  Began: number;
  Ended: boolean;
  AtRest: boolean;
  Notices: unknown[];
  Steps: Done[];
  Failures: string[];
}
/** A line of the story that was done: from when to when, ms after the story began. */
export interface Done {
  Line: number;
  From: number;
  To: number;
  Failure: string | null;
}
/** Everything that will happen if nobody interferes. */
export interface Course {
  began: number;
  /** How far it is known, ms after the story began. */
  end: number;
  notices: unknown[];
  steps: Done[];
  /** The picture at the end. */
  last: unknown;
  text: string;
  log: string[];
  failures: string[];
}
export type Opening = { Open: { text: string } } | { OpenState: { state: string; seed: number; story: string } };

interface Exports {
  memory: WebAssembly.Memory;
  room(length: number): number;
  ask(): number;
  answer(): number;
}
interface Copy {
  at: number;
  pages: Uint8Array[];
}

const WASM_PAGE = 65_536;
const PAGE = 4096;
/** Virtual time between two copies, at least, and how many are kept. */
const COPY_EVERY_MS = 500;
const COPIES = 400;
/** How far ahead is looked when nothing comes to rest. */
const FAR_MS = 120_000;
/** Virtual time between two looks at the engine, while something happens and while nothing does. */
const SLICE_MS = 100;
const LONG_SLICE_MS = 5000;
/** How much is shown after the last thing has happened. */
const AFTERMATH_MS = 1500;

/** What the engine refuses, with its Win32 code. */
export class EngineError extends Error {
  constructor(
    message: string,
    readonly code: number | null,
    readonly symbol: string,
  ) {
    super(message);
  }
}

export class Run {
  #exports: Exports;
  #copies: Copy[] = [];
  #notices: { at: number; notice: unknown }[] = [];
  #steps: Done[] = [];
  now = 0;

  constructor(private readonly module: WebAssembly.Module) {
    this.#exports = this.#instance();
  }

  #instance(): Exports {
    return new WebAssembly.Instance(this.module, {}).exports as unknown as Exports;
  }

  ask<T>(question: unknown): T {
    const bytes = new TextEncoder().encode(JSON.stringify(question));
    const { memory, room, ask, answer } = this.#exports;
    const at = room(bytes.length);
    new Uint8Array(memory.buffer, at, bytes.length).set(bytes);
    const length = ask();
    const reply = JSON.parse(new TextDecoder().decode(new Uint8Array(memory.buffer, answer(), length)));
    if (reply?.error !== undefined) throw new EngineError(reply.error.message, reply.error.code, reply.error.name);
    return reply as T;
  }

  open(opening: Opening): Course {
    [this.#notices, this.#steps, this.#copies] = [[], [], []];
    this.now = this.ask<Progress>(opening).Now;
    return this.look();
  }

  /** Does these things now; what would have happened otherwise is given up. */
  act(lines: readonly string[]): Course {
    this.#copies = this.#copies.filter((copy) => copy.at < this.now);
    this.#copy();
    const before = {
      notices: this.#notices.filter((one) => one.at <= this.now),
      steps: this.#steps.filter((one) => one.To <= this.now),
    };
    [this.#notices, this.#steps] = [[...before.notices], [...before.steps]];
    try {
      for (const line of lines) this.#take(this.ask<Progress>({ Act: { line } }));
    } catch (error) {
      [this.#notices, this.#steps] = [before.notices, before.steps];
      this.#restore(this.#copies.at(-1));
      throw error;
    }
    return this.look();
  }

  /** The picture at any moment, earlier or later. */
  go(to: number): unknown {
    const copy = this.#copies.findLast((one) => one.at <= to);
    if (to < this.now || (copy !== undefined && copy.at > this.now)) this.#restore(copy);
    this.now = this.ask<Progress>({ Run: { to: Math.round(to) } }).Now;
    return this.ask('Look');
  }

  /** Runs on until all is at rest, keeps copies on the way, and comes back to this moment. */
  look(): Course {
    const from = this.now;
    this.#copy();
    const here = this.#copies.at(-1);
    let slice = SLICE_MS;
    let restAt: number | null = null;
    let progress = this.#take(this.ask<Progress>({ Run: { to: from } }));
    for (;;) {
      slice = progress.Notices.length > 0 ? SLICE_MS : Math.min(LONG_SLICE_MS, Math.round(slice * 1.5));
      restAt = progress.Ended && progress.AtRest ? (restAt ?? progress.Now) : null;
      if (restAt !== null && progress.Now >= restAt + AFTERMATH_MS) break;
      if (progress.Ended && progress.Now > from + FAR_MS) break;
      progress = this.#take(
        this.ask<Progress>({ Run: { to: progress.Now + (restAt === null ? slice : AFTERMATH_MS) } }),
      );
      if (this.now - (this.#copies.at(-1)?.at ?? 0) >= COPY_EVERY_MS) this.#copy();
    }
    const { Text: text, Log: log } = this.ask<{ Text: string; Log: string[] }>('Story');
    const last = this.ask('Look');
    const end = this.now;
    this.#restore(here);
    const notices = this.#notices.map((one) => one.notice);
    return { began: progress.Began, end, notices, steps: this.#steps, last, text, log, failures: progress.Failures };
  }

  #take(progress: Progress): Progress {
    this.#notices.push(
      ...progress.Notices.map((notice) => ({
        at: Date.parse((notice as { Time: string }).Time) - progress.Began,
        notice,
      })),
    );
    this.#steps.push(...progress.Steps);
    this.now = progress.Now;
    return progress;
  }

  #copy(): void {
    const memory = this.#exports.memory.buffer;
    const last = this.#copies.at(-1);
    const pages: Uint8Array[] = [];
    for (let at = 0, i = 0; at < memory.byteLength; at += PAGE, i++) {
      const before = last?.pages[i];
      pages.push(
        before !== undefined && isSame(before, memory, at) ? before : new Uint8Array(memory.slice(at, at + PAGE)),
      );
    }
    this.#copies.push({ at: this.now, pages });
    // Coarser with age, and back to the start.
    if (this.#copies.length > COPIES)
      this.#copies = this.#copies.filter((_, i) => i === 0 || i > COPIES / 2 || i % 2 === 0);
  }

  /** Always into an instance of its own: memory never shrinks, and one that has trapped is of no use. */
  #restore(copy: Copy | undefined): void {
    if (copy === undefined) throw new Error('There is no earlier moment.');
    this.#exports = this.#instance();
    const missing = copy.pages.length * PAGE - this.#exports.memory.buffer.byteLength;
    if (missing > 0) this.#exports.memory.grow(missing / WASM_PAGE);
    const memory = new Uint8Array(this.#exports.memory.buffer);
    copy.pages.forEach((page, i) => memory.set(page, i * PAGE));
    this.now = copy.at;
  }
}

function isSame(page: Uint8Array, memory: ArrayBuffer, at: number): boolean {
  const one = new Int32Array(page.buffer);
  const other = new Int32Array(memory, at, PAGE / 4);
  for (let i = 0; i < one.length; i++) if (one[i] !== other[i]) return false;
  return true;
}
