/**
 * The simulation on the page: which run, which moment, whether it plays. It feeds the same store as the live stream and answers the
 * requests of the same buttons, so that every part of the page works on both.
 */
import { API, proxy, Refusal, type Request } from '../lib/api/client';
import * as shapes from '../lib/api/shapes';
import type { Snapshot } from '../lib/api/types';
import { den } from '../lib/den.svelte';
import { merged, type Entry } from '../lib/events';
import { lanes } from '../lib/lanes';
import type { Past } from '../report/logged';
import { BRANCHES, JOIN_MS, type Branch, type Deed } from './branches';
import { BEFORE_MS, outcome, type Outcome } from './forecast';
import type { Course, Opening } from './run';
import { questions } from './questions';
import { base64, packed, packedCopy } from './share';
import { lines } from './words';
import type { Answer, Job } from './worker';

/** Pictures while it plays, each so many ms. */
const FRAME_MS = 50;
/** How often a question is put to copies of the live cluster. */
export const RUNS = 20;
/** Of more groups only the question itself is repeated. */
const CROWD = 150;
/** How long a forecast is remembered for the comparison with what really happens, ms. */
const REMEMBERED_MS = 3_600_000;

/** What a fault would do to the live cluster, in many runs. */
export interface Forecast {
  /** The lines of the fault: `kill n1`. */
  acts: string[];
  /** When it was asked, by the clock of the live cluster. */
  asked: number;
  outcomes: Outcome[];
}
/** What came of reading files. */
export interface Files {
  Name: string | null;
  Findings: { mark: string; what: string; why: string }[];
  /** What happened there, when a log is among them. */
  Past: Past | null;
  /** The cluster, or why it cannot be simulated. */
  State: string | null;
  Problem: string | null;
}
type Wait = { done: (value: never) => void; fail: (error: Error) => void };

class Sim {
  isOn = $state(false);
  /** It began as a copy of a cluster: of the live one, or of one that files describe. */
  isFromLive = $state(false);
  /** Where it comes from, for people; and the file of the gallery. */
  title = $state('');
  file = $state<string | null>(null);
  /** Ms after the story began. */
  now = $state(0);
  speed = $state(1);
  isPlaying = $state(false);
  /** It is being worked out. */
  isBusy = $state(false);
  course = $state.raw<Course | null>(null);
  problem = $state<string | null>(null);
  /** Courses that were left for others, and the one that is compared with the present one. */
  branches = $state.raw<readonly Branch[]>([]);
  other = $state.raw<Branch | null>(null);
  /** Forecasts for the live cluster, newest first. */
  forecasts = $state.raw<readonly Forecast[]>([]);
  /** The nodes that ran when it began. */
  runners = $state.raw<readonly string[]>([]);
  /** Where playing pauses by itself, ms: a lesson asks there. */
  stops = $state.raw<readonly number[]>([]);

  end = $derived(this.course?.end ?? 0);
  text = $derived(this.course?.text ?? '');
  /** What was done, oldest first. */
  deeds = $derived.by<Deed[]>(() => {
    const began = this.course?.began ?? 0;
    const told = this.#history
      .filter((one) => one.Node === 'lab')
      .map((one) => ({ at: one.at - began, text: one.Text }));
    return told.reverse().filter((one, i, all) => all[i - 1]?.text !== one.text || all[i - 1]?.at !== one.at);
  });
  /** What was done last before this moment, or is done first, with what belongs to it: the sentence is about it. */
  deed = $derived.by(() => {
    const last = this.deeds.findLast((one) => one.at <= this.now)?.at ?? this.deeds[0]?.at;
    if (last === undefined) return null;
    const until = this.deeds.find((one) => one.at > last)?.at ?? this.end;
    const all = this.deeds.filter((one) => one.at <= last);
    while (all.some((one, i) => one.at - (all[i - 1]?.at ?? one.at) > JOIN_MS)) all.shift();
    return { at: all[0]?.at ?? last, texts: all.map((one) => one.text), until };
  });
  outcome = $derived(
    this.course === null || this.deed === null ? null : outcome(this.course, this.deed.at, this.deed.until),
  );
  /** Something was done before the present deed. */
  isLater = $derived(this.deed !== null && (this.deeds[0]?.at ?? Infinity) < this.deed.at);
  /** The forecast that the present deed belongs to. */
  forecast = $derived(
    this.isFromLive && this.deed !== null && !this.isLater
      ? (this.forecasts.find((one) => one.acts.join() === this.deed?.texts.join()) ?? null)
      : null,
  );

  #history = $state.raw<readonly Entry[]>([]);
  #last: Snapshot | null = null;
  #picture: Snapshot | null = null;
  #workers: Engine[] = [];
  #next = 1;
  #round = 0;
  #opening: Opening | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #state = '';

  /** Shows a scenario from its beginning. */
  async open(text: string, title: string, file: string | null = null): Promise<void> {
    await this.#begin({ Open: { text } }, title, false);
    this.file = file;
  }

  /** A copy of the live cluster, to try things on. */
  async copy(): Promise<void> {
    await this.whatIf([]);
  }

  /** Reads what a real cluster gives. */
  read(files: File[]): Promise<Files> {
    return this.#engine(1).ask<Files>({ read: files });
  }

  /** The cluster that files describe, to try things on. */
  async load(state: string, title: string, story = ''): Promise<void> {
    this.#state = state;
    await this.#begin({ OpenState: { state, seed: 1, story } }, title, true);
  }

  /** All of it as a piece of an address: the story, and the copy that it begins with. */
  async address(): Promise<string> {
    return this.isFromLive ? `copy=${await packedCopy(this.#state, this.text)}` : `play=${await packed(this.text)}`;
  }

  /** Puts a question to a copy of the live cluster: first once, to see it, then often, to know how sure it is. */
  async whatIf(acts: string[]): Promise<void> {
    if (this.isBusy) return;
    this.isBusy = true;
    const title = this.isOn ? this.title : 'A copy of your cluster, as it is now';
    try {
      if (!this.isOn) {
        const answer = await fetch(`${API}/simulations/state`);
        if (!answer.ok)
          throw new Error('The state of the cluster could not be read. A cluster needs quorum to be copied.');
        this.#state = base64(new Uint8Array(await answer.arrayBuffer()));
      }
      // The answer to the question before stays, for comparison.
      const left = this.isOn && this.deeds.length > 0 ? this.#present() : null;
      const branches = this.branches;
      const asked = den.simulated === null ? den.now : (this.forecasts[0]?.asked ?? den.now);
      await this.#begin({ OpenState: { state: this.#state, seed: 1, story: '' } }, title, true);
      if (acts.length === 0) return;
      await this.go(BEFORE_MS);
      await this.#act(acts);
      if (left !== null) this.#keep(left, branches);
      const first: Forecast = { acts, asked, outcomes: this.outcome === null ? [] : [this.outcome] };
      this.forecasts = [
        first,
        ...this.forecasts.filter((one) => one.acts.join() !== acts.join() && asked - one.asked < REMEMBERED_MS),
      ];
      void this.#repeat(acts, asked);
      await this.go(0);
      this.play();
    } catch (error) {
      this.problem = error instanceof Error ? error.message : String(error);
    } finally {
      this.isBusy = false;
    }
  }

  /** The same question with other luck, beside the picture; then what else could happen, to compare it with. */
  async #repeat(acts: string[], asked: number): Promise<void> {
    const state = this.#state;
    const round = ++this.#round;
    const others = den.groups.length > CROWD ? [] : questions(this.runners).filter((one) => one.join() !== acts.join());
    const find = (one: string[]) =>
      this.forecasts.find((known) => known.asked === asked && known.acts.join() === one.join());
    const run = async (one: string[], seed: number): Promise<void> => {
      if (!this.isOn || round !== this.#round || (find(one)?.outcomes.length ?? 0) >= seed) return;
      const outcome = await this.#engine(1)
        .ask<Outcome>({ forecast: { state, seed, acts: one } })
        .catch(() => null);
      if (outcome === null || round !== this.#round) return;
      const known = find(one);
      const told = { acts: one, asked, outcomes: [...(known?.outcomes ?? []), outcome] };
      this.forecasts =
        known === undefined
          ? [...this.forecasts.filter((old) => old.acts.join() !== one.join()), told]
          : this.forecasts.map((old) => (old === known ? told : old));
    };
    for (let seed = 2; seed <= RUNS; seed++) await run(acts, seed);
    // Each of them once, then each again: so all are there soon.
    for (let seed = 1; seed <= RUNS; seed++) for (const one of others) await run(one, seed);
  }

  /** One more fault, when all has come to rest after the ones before. */
  async also(acts: string[]): Promise<void> {
    this.pause();
    await this.go(this.end);
    await this.#act(acts);
    this.play();
  }

  /** Ends it; the page shows the live cluster again. */
  close(): void {
    this.pause();
    // Who waits for an engine that ends here waits for ever.
    [this.isOn, this.isBusy, proxy.answer, this.course, this.branches, this.other, this.problem] = [
      false,
      false,
      null,
      null,
      [],
      null,
      null,
    ];
    this.#workers.forEach((engine) => engine.end());
    this.#workers = [];
    den.simulated = null;
  }

  async go(to: number): Promise<void> {
    const picture = await this.#engine(0).ask<unknown>({ go: Math.max(0, Math.min(to, this.end)) });
    this.now = Math.max(0, Math.min(to, this.end));
    // A cluster of which no node runs has nobody to tell of it: what was known last stays, and the lab's part is new.
    const lab = shapes.lab((picture as { Lab?: unknown }).Lab);
    const fresh =
      shapes.snapshot(picture) ??
      (this.#picture === null ? null : { ...this.#picture, Cluster: { ...this.#picture.Cluster, Quorate: false } });
    this.#picture = fresh === null ? null : { ...fresh, Lab: lab };
    this.#show();
  }

  play(): void {
    if (this.now >= this.end) this.now = 0;
    // Answer first, then look.
    if (this.stops.some((one) => one <= this.now)) return;
    this.isPlaying = true;
    let last = performance.now();
    const frame = async (): Promise<void> => {
      if (!this.isPlaying) return;
      const time = performance.now();
      const to = this.now + (time - last) * this.speed;
      const stop = this.stops.find((one) => one > this.now && one <= to);
      last = time;
      await this.go(stop ?? to);
      if (stop !== undefined || this.now >= this.end) this.isPlaying = false;
      else this.#timer = setTimeout(() => void frame(), FRAME_MS);
    };
    void frame();
  }
  pause(): void {
    this.isPlaying = false;
    clearTimeout(this.#timer);
  }
  /** To the next or the last moment at which something happened. */
  async step(direction: 1 | -1): Promise<void> {
    this.pause();
    const began = this.course?.began ?? 0;
    const told = this.#history.filter((one) => one.Level !== 'Debug').map((one) => one.at - began);
    const times = [...new Set([0, ...told, this.end])].sort((a, b) => a - b);
    const to = direction === 1 ? times.find((time) => time > this.now) : times.findLast((time) => time < this.now);
    if (to !== undefined) await this.go(to);
  }

  /** The person has changed the text. What cannot be understood changes nothing. */
  async rewrite(text: string): Promise<void> {
    const at = this.now;
    const from =
      this.#opening !== null && 'OpenState' in this.#opening
        ? { OpenState: { ...this.#opening.OpenState, story: text } }
        : { Open: { text } };
    try {
      this.#take(await this.#engine(0).ask<Course>({ open: from }));
      this.problem = null;
      await this.go(Math.min(at, this.end));
    } catch (error) {
      this.problem = error instanceof Error ? error.message : String(error);
    }
  }

  /** Draws another course below this one, or none. */
  compare(branch: Branch | null): void {
    this.other = branch;
    this.#show();
  }

  /** Goes on with a course that was left; this one stays beside it. */
  async take(branch: Branch): Promise<void> {
    const left = this.#present();
    this.pause();
    await this.rewrite(branch.course.text);
    if (left !== null && this.problem === null) this.#keep(left, this.branches);
  }

  #present(): Branch | null {
    if (this.course === null || this.#last === null) return null;
    const { began, end } = this.course;
    const [last, history] = [this.#last, this.#history];
    return {
      id: this.#next++,
      course: this.course,
      deeds: this.deeds,
      beside: { last, history, lanes: lanes(last, history, began, began + end) },
    };
  }
  /** The course that was just left is compared at once. The present one is no branch. */
  #keep(left: Branch, others: readonly Branch[]): void {
    const isSame = (one: Branch, text: string | undefined) => one.course.text === text;
    this.branches = [...others.filter((one) => !isSame(one, left.course.text)), left]
      .filter((one) => !isSame(one, this.course?.text))
      .slice(-BRANCHES);
    this.compare(this.branches.find((one) => one.id === left.id) ?? null);
  }

  /** What a button does here, in the words of the story; null when there is no word for it. */
  words(requests: readonly Request[]): string | null {
    const all = requests.map((request) => lines(request, this.#stopped()));
    return all.includes(null) ? null : all.flat().join('; ');
  }

  async #begin(opening: Opening, title: string, isFromLive: boolean): Promise<void> {
    this.pause();
    const course = await this.#engine(0).ask<Course>({ open: opening });
    [this.#opening, this.title, this.isFromLive, this.problem, this.branches, this.other, this.file, this.stops] = [
      opening,
      title,
      isFromLive,
      null,
      [],
      null,
      null,
      [],
    ];
    this.#take(course);
    proxy.answer = (request) => this.#answer(request);
    await this.go(0);
    this.runners = (this.#picture?.Lab?.Nodes ?? [])
      .filter((node) => node.Process === 'running')
      .map((node) => node.Name);
    this.isOn = true;
  }

  #take(course: Course): void {
    this.course = course;
    this.#history = merged([], shapes.notices(course.notices), Infinity);
    this.#last = shapes.snapshot(course.last) ?? this.#picture;
  }

  #show(): void {
    if (this.course === null || this.#last === null) return;
    const { began, end } = this.course;
    den.simulated = {
      at: began + this.now,
      end: began + end,
      began,
      picture: this.#picture,
      last: this.#last,
      history: this.#history,
      beside: this.other?.beside ?? null,
    };
  }

  /** Answers what the page asks, in place of the service. */
  async #answer(request: Request): Promise<unknown> {
    if (request.method === 'GET' && request.path.startsWith('/quorum/steps'))
      return { Steps: den.entries.filter((one) => one.Step !== null), Silent: [] };
    if (request.method === 'GET') return this.#engine(0).ask({ get: request.path });
    const acts = lines(request, this.#stopped());
    if (acts === null)
      throw new Refusal(
        501,
        null,
        'Not in a simulation',
        'The simulation does not support this command. Run it on the live cluster.',
        {},
      );
    await this.#act(acts);
    return {};
  }

  async #act(acts: string[]): Promise<void> {
    this.pause();
    // Something was to come: this is another course, and the old one stays.
    const began = this.course?.began ?? 0;
    const isFork =
      this.deeds.length > 0 && this.#history.some((one) => one.Level !== 'Debug' && one.at - began > this.now);
    const left = isFork ? this.#present() : null;
    this.#take(await this.#engine(0).ask<Course>({ act: acts }));
    await this.go(this.now);
    if (left !== null) this.#keep(left, this.branches);
  }

  #stopped(): string[] {
    return (den.lab?.Nodes ?? []).filter((node) => node.Process === 'stopped').map((node) => node.Name);
  }

  /** The first engine is what the page shows, the second one repeats questions. */
  #engine(number: 0 | 1): Engine {
    return (this.#workers[number] ??= new Engine());
  }
}

/** An engine in a thread of its own. */
class Engine {
  #worker = new Worker(new URL('./worker.ts', import.meta.url), { type: 'module' });
  #waits = new Map<number, Wait>();
  #next = 1;

  constructor() {
    this.#worker.addEventListener('message', (event: MessageEvent<Answer>) => {
      const answer = event.data;
      const wait = this.#waits.get(answer.id);
      this.#waits.delete(answer.id);
      if ('error' in answer)
        wait?.fail(new Refusal(409, answer.error.code, answer.error.symbol, answer.error.message, {}));
      else wait?.done(answer.value as never);
    });
    this.#worker.addEventListener('error', (event) => {
      for (const wait of this.#waits.values())
        wait.fail(new Error(`The simulator could not be loaded${event.message ? `: ${event.message}` : ''}.`));
      this.#waits.clear();
    });
  }

  ask<T>(job: Job): Promise<T> {
    const id = this.#next++;
    return new Promise<T>((done, fail) => {
      this.#waits.set(id, { done, fail });
      this.#worker.postMessage({ id, job });
    });
  }

  end(): void {
    this.#worker.terminate();
  }
}

export const sim = new Sim();
