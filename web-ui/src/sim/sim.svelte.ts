/**
 * The simulation store: the current run, its time and playback. It feeds the cluster store like the
 * live stream does and handles the same requests, so every component works on both.
 */
import { SvelteSet } from 'svelte/reactivity';
import { errorText } from '../api/error-text';
import { interceptor, Refusal, type ApiRequest } from '../api/client';
import { parseLab, parseNotices, parseSnapshot } from '../api/parse-responses';
import type { Schemas, Snapshot } from '../api/types';
import { cluster } from '../stores/cluster.svelte';
import { LAB_SOURCE, mergeNotices, type HistoryEntry } from '../timeline/event-history';
import type { ReportData } from '../report/report-source.svelte';
import { MAX_BRANCHES, JOIN_MS, type Branch, type SimAction } from './timeline-branches';
import { router } from '../stores/router.svelte';
import { copyFields, fetchCopy, type ClusterCopy } from './cluster-copy';
import { EngineWorker } from './engine-worker';
import type { Forecast } from './forecast';
import { forecasts } from './forecasts.svelte';
import type { SimTimeline, OpenRequest } from './wasm-run';
import { runningNodes, suggestFaults } from './suggested-faults';
import { meanings } from './meanings.svelte';

const FRAME_MS = 50;
/** How long the copy is shown before the fault. */
const LEAD_MS = 1000;
/** Above this, only the requested fault is forecast, not the other suggestions. */
const LARGE_CLUSTER_GROUPS = 150;
/** The indexes of the worker that runs the simulation on screen, and the one that reads files. */
const SIMULATION_WORKER = 0;
const IMPORT_WORKER = 1;

/** The engine's response to reading a real cluster's files. */
export interface ImportResult {
  Name: string | null;
  Findings: { Mark: string; What: string; Why: string }[];
  /** The history, if a log is among the files. */
  Log: ReportData | null;
  /** The cluster state (base64); if null, `Problem` says why. */
  State: string | null;
  /** The witness's site and the links between sites. */
  Conditions: NonNullable<ClusterCopy['Conditions']>;
  Problem: string | null;
}

class SimStore {
  isActive = $state(false);
  /** Started from a copy of the live cluster or of an imported one, not from a scenario. */
  isClusterCopy = $state(false);
  title = $state('');
  /** Ms since the simulation began. */
  now = $state(0);
  speed = $state(1);
  isPlaying = $state(false);
  /** A what-if is being computed. */
  isBusy = $state(false);
  timeline = $state.raw<SimTimeline | null>(null);
  problem = $state<string | null>(null);
  /** Earlier timelines, kept for comparison. */
  branches = $state.raw<readonly Branch[]>([]);
  comparedBranch = $state.raw<Branch | null>(null);
  /** The cluster that is simulated; null for a scenario. */
  copy = $state.raw<ClusterCopy | null>(null);
  /** The copy is of this dashboard's cluster, not of an imported one or from a link. */
  isLiveCopy = $derived(this.isActive && this.copy?.Fingerprint !== undefined);
  /** The questions offered for the copy as it was at the start. */
  suggestedFaults = $state.raw<readonly string[][]>([]);
  /**
   * The forecasts on this copy, by `questionKey`. A string is an error message, and null means that
   * the forecast is still being computed.
   */
  #answers = $state.raw<Readonly<Record<string, Forecast | string | null>>>({});

  /**
   * A question that the simulated cluster has refused, and which is therefore not in its timeline.
   */
  #refused = $state.raw<{ at: number; lines: string[] } | null>(null);

  /** The steps of configuration changes. Some, such as `offline`, are faults on their own. */
  #configuredLines = new SvelteSet<string>();

  end = $derived(this.timeline?.end ?? 0);
  text = $derived(this.timeline?.text ?? '');
  /** The actions performed, oldest first. */
  actions = $derived.by<SimAction[]>(() => {
    const startedAt = this.timeline?.startedAt ?? 0;
    const actions = this.#notices
      .filter((entry) => entry.Node === LAB_SOURCE)
      .map((entry) => ({ at: entry.at - startedAt, text: entry.Text }));
    const refused =
      this.#refused?.lines.map((text) => ({ at: this.#refused?.at ?? 0, text })) ?? [];
    const oldestFirst = actions.length > 0 ? actions.reverse() : refused;
    return oldestFirst.filter((action, i) => {
      const previous = oldestFirst[i - 1];
      const isRepeat = previous?.text === action.text && previous.at === action.at;
      return !isRepeat;
    });
  });

  /** The lines that have changed the copy's configuration. Each new what-if starts from them. */
  #configuration = $derived(this.actions.filter((action) => this.#isSetup(action)));

  /**
   * The fault that is forecast: the latest one up to now, or else the first. `setup` has the
   * scenario lines for everything that happened before it.
   */
  currentFault = $derived.by(() => {
    const faults = this.actions.filter((action) => !this.#isSetup(action));
    const lastAt = faults.findLast((action) => action.at <= this.now)?.at ?? faults[0]?.at;
    if (lastAt === undefined) return null;

    // Actions at most `JOIN_MS` apart count as one fault, so drop those before the last longer gap.
    const related = faults.filter((action) => action.at <= lastAt);
    while (related.some((action, i) => action.at - (related[i - 1]?.at ?? action.at) > JOIN_MS))
      related.shift();
    const at = related[0]?.at ?? lastAt;

    const earlier = this.actions.filter((action) => action.at <= at && !related.includes(action));
    const setup = earlier.every((action) => this.#isSetup(action))
      ? setupLines(earlier)
      : withWaits(earlier);
    return { at, texts: related.map((action) => action.text), lines: withWaits(related), setup };
  });

  #answer = $derived(
    this.currentFault === null ? null : (this.#answers[questionKey(this.currentFault)] ?? null),
  );
  /** The forecast for the current fault, once it has been computed. */
  forecast = $derived(typeof this.#answer === 'string' ? null : this.#answer);
  /** Why the current fault cannot be forecast. */
  forecastProblem = $derived(typeof this.#answer === 'string' ? this.#answer : null);

  /** `If n1 dies`. Null in a scenario, and before the first fault. */
  question = $derived.by(() => {
    if (!this.isActive || !this.isClusterCopy || this.currentFault === null) return null;

    const { texts, setup } = this.currentFault;
    return `If ${meanings.describeFault(texts)}${setup.length > 0 ? ' after that' : ''}`;
  });

  #notices = $state.raw<readonly HistoryEntry[]>([]);
  #snapshot: Snapshot | null = null;
  #workers: EngineWorker[] = [];
  #nextId = 1;
  #openRequest: OpenRequest | null = null;
  /** Reports the failure of the user's last command. It is called at most once. */
  #onFailure: FailureListener | null = null;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** Shows a scenario from its beginning. `endsWithScript`: no time passes after its last line. */
  async open(text: string, title: string, endsWithScript = false): Promise<void> {
    await this.#start({ Open: { text } }, title, null, endsWithScript);
  }

  async copyLiveCluster(): Promise<void> {
    await this.whatIf([]);
  }

  /**
   * Sends the simulator a read-only request about the moment shown (browser-sim/src/request.rs).
   */
  call<T>(request: unknown): Promise<T> {
    return this.#engine(SIMULATION_WORKER).call<T>({ call: request });
  }

  /** Parses the files of a real cluster. */
  readFiles(files: File[]): Promise<ImportResult> {
    return this.#engine(IMPORT_WORKER).call<ImportResult>({ read: files });
  }

  /** Starts a simulation from a copy of a cluster, or from its state alone (base64). */
  async load(source: ClusterCopy | string, title: string, script = ''): Promise<void> {
    const copy = typeof source === 'string' ? { State: source } : source;
    await this.#start(
      { OpenState: { ...copyFields(copy), seed: 1, scenario: script } },
      title,
      copy,
    );
  }

  /**
   * Shows a fault on a copy of the live cluster, or on the copy that is being simulated, and
   * forecasts it.
   */
  async whatIf(lines: string[]): Promise<void> {
    if (this.isBusy) return;

    this.isBusy = true;
    const openCopy = this.isActive ? this.copy : null;
    try {
      const copy = openCopy ?? (await fetchCopy());
      // Keep the previous what-if as a branch, for comparison.
      const previous = openCopy !== null && this.actions.length > 0 ? this.#currentBranch() : null;
      const branches = this.branches;
      const configuration = openCopy === null ? [] : this.#configuration;

      await this.load(
        copy,
        openCopy === null ? 'A copy of your cluster in its current state' : this.title,
      );
      await this.#reapplyConfiguration(configuration);
      if (lines.length === 0) return;

      if (router.path.length > 0) router.go('#/');
      const from = configuration.length === 0 ? 0 : Math.max(0, this.end - LEAD_MS);
      await this.seek(from + LEAD_MS);
      // The forecast reports a refusal, so it is not an error here.
      await this.#perform(lines).catch((error: unknown) => {
        if (!(error instanceof Refusal)) throw error;
        this.#refused = { at: from + LEAD_MS, lines };
      });

      if (previous !== null) this.#keepBranch(previous, branches);
      await this.seek(from);
      this.play();
      void this.#forecastSuggestions(copy);
    } catch (error) {
      this.problem = errorText(error);
    } finally {
      this.isBusy = false;
    }
  }

  /** The forecast of these lines on the copy as it has been configured, if it has been computed. */
  forecastOf(lines: string[]): Forecast | null {
    const answer =
      this.#answers[questionKey({ setup: setupLines(this.#configuration), lines })] ?? null;
    return typeof answer === 'string' ? null : answer;
  }

  /** Computes a forecast on the copy, unless that has been done. */
  async #forecast(question: Question): Promise<void> {
    const copy = this.copy;
    const key = questionKey(question);
    if (copy === null || key in this.#answers) return;

    this.#answers = { ...this.#answers, [key]: null };
    const answer = await forecasts
      .compute(copy, question.lines, { setup: question.setup })
      .catch(errorText);

    if (copy === this.copy) this.#answers = { ...this.#answers, [key]: answer };
    this.#keepShownForecast();
  }

  /** Only a forecast that the user has asked for gets a verdict; the other suggestions do not. */
  #keepShownForecast(): void {
    if (this.forecast === null || this.copy?.Fingerprint === undefined) return;
    if (this.currentFault?.setup.length === 0) forecasts.keep(this.forecast, this.copy);
  }

  async #forecastSuggestions(copy: ClusterCopy): Promise<void> {
    if (cluster.groups.length > LARGE_CLUSTER_GROUPS) return;
    for (const lines of this.suggestedFaults)
      if (this.isActive && copy === this.copy)
        await this.#forecast({ setup: setupLines(this.#configuration), lines });
  }

  /** Performs an action at the moment shown, and plays its consequences. */
  async run(lines: string[], onFailure: FailureListener | null = null): Promise<void> {
    const wasPlaying = this.isPlaying;
    try {
      await this.#perform(lines, () => lines.some(isConfiguration));
    } catch (error) {
      if (wasPlaying && this.now < this.end) this.play();
      throw error;
    }

    this.#onFailure = onFailure;
    this.#reportFailure();
    if (this.now < this.end) this.play();
  }

  /** Reports a failed command once the moment of its verdict is shown. */
  #reportFailure(): void {
    const verdict = this.timeline?.commandFailure;
    if (verdict == null || this.now < verdict.at) return;

    this.#onFailure?.(verdict.failure);
    this.#onFailure = null;
  }

  /** Starts the simulation again without its faults. Configuration changes are kept. */
  async reset(): Promise<void> {
    const configuration = this.#configuration;
    if (this.copy === null) {
      const lines = this.text.split('\n');
      const firstStep = this.timeline?.steps[0];
      const setup = firstStep === undefined ? lines : lines.slice(0, firstStep.Line - 1);
      await this.open(setup.join('\n'), this.title);
    } else {
      await this.load(this.copy, this.title);
    }
    await this.#reapplyConfiguration(configuration);
  }

  /** Ends the simulation; the page shows the live cluster again. */
  close(): void {
    this.pause();
    // Calls to terminated workers never resolve, so `isBusy` is reset here.
    this.isBusy = false;
    this.isActive = false;
    interceptor.handler = null;
    this.timeline = null;
    this.branches = [];
    this.comparedBranch = null;
    this.problem = null;

    for (const engine of this.#workers) engine.terminate();
    this.#workers = [];
    cluster.simulated = null;
  }

  async seek(to: number): Promise<void> {
    const response = await this.#engine(SIMULATION_WORKER).call<unknown>({
      seek: Math.max(0, Math.min(to, this.end)),
    });
    this.now = Math.max(0, Math.min(to, this.end));

    // With no node running there is no snapshot: keep the last one and update only its lab part.
    const lab = parseLab((response as { Lab?: unknown }).Lab);
    let snapshot = parseSnapshot(response);
    if (snapshot === null && this.#snapshot !== null)
      snapshot = { ...this.#snapshot, Cluster: { ...this.#snapshot.Cluster, Quorate: false } };
    this.#snapshot = snapshot === null ? null : { ...snapshot, Lab: lab };

    this.#publish();
    this.#reportFailure();
    if (this.currentFault !== null) void this.#forecast(this.currentFault);
    this.#keepShownForecast();
  }

  play(): void {
    if (this.now >= this.end) this.now = 0;
    this.isPlaying = true;

    let lastFrameAt = performance.now();
    const frame = async (): Promise<void> => {
      if (!this.isPlaying) return;
      const time = performance.now();
      const to = this.now + (time - lastFrameAt) * this.speed;
      lastFrameAt = time;
      await this.seek(to);
      if (this.now >= this.end) this.isPlaying = false;
      if (this.isPlaying) this.#timer = setTimeout(() => void frame(), FRAME_MS);
    };
    void frame();
  }

  pause(): void {
    this.isPlaying = false;
    clearTimeout(this.#timer);
  }

  /** Seeks to the next or previous event. */
  async step(direction: 1 | -1): Promise<void> {
    this.pause();

    const startedAt = this.timeline?.startedAt ?? 0;
    const eventTimes = this.#notices
      .filter((entry) => entry.Level !== 'Debug')
      .map((entry) => entry.at - startedAt);
    const times = [...new Set([0, ...eventTimes, this.end])].sort((a, b) => a - b);

    const to =
      direction === 1
        ? times.find((time) => time > this.now)
        : times.findLast((time) => time < this.now);
    if (to !== undefined) await this.seek(to);
  }

  /** Reruns the simulation with an edited script. An invalid script only sets `problem`. */
  async editScript(text: string): Promise<void> {
    const at = this.now;
    const request =
      this.#openRequest !== null && 'OpenState' in this.#openRequest
        ? { OpenState: { ...this.#openRequest.OpenState, scenario: text } }
        : { Open: { text } };

    try {
      this.#setTimeline(await this.#engine(SIMULATION_WORKER).call<SimTimeline>({ open: request }));
      this.problem = null;
      await this.seek(Math.min(at, this.end));
    } catch (error) {
      this.problem = errorText(error);
    }
  }

  /** Selects the branch drawn below the current timeline, or none. */
  compare(branch: Branch | null): void {
    this.comparedBranch = branch;
    this.#publish();
  }

  /** Continues with a branch, keeping the current timeline as a branch. */
  async switchToBranch(branch: Branch): Promise<void> {
    const previous = this.#currentBranch();
    this.pause();
    await this.editScript(branch.timeline.text);
    if (previous !== null && this.problem === null) this.#keepBranch(previous, this.branches);
  }

  #currentBranch(): Branch | null {
    return this.timeline === null
      ? null
      : { id: this.#nextId++, timeline: this.timeline, actions: this.actions };
  }

  /**
   * Adds `previous` to the branches and compares with it. The current timeline is never listed as a
   * branch.
   */
  #keepBranch(previous: Branch, others: readonly Branch[]): void {
    const isSame = (branch: Branch, text: string | undefined) => branch.timeline.text === text;
    this.branches = [
      ...others.filter((branch) => !isSame(branch, previous.timeline.text)),
      previous,
    ]
      .filter((branch) => !isSame(branch, this.timeline?.text))
      .slice(-MAX_BRANCHES);
    this.compare(this.branches.find((branch) => branch.id === previous.id) ?? null);
  }

  async #start(
    request: OpenRequest,
    title: string,
    copy: ClusterCopy | null,
    endsWithScript = false,
  ): Promise<void> {
    this.pause();
    const timeline = await this.#engine(SIMULATION_WORKER).call<SimTimeline>({
      open: request,
      endsWithScript,
    });

    this.#openRequest = request;
    this.title = title;
    this.isClusterCopy = copy !== null;
    this.problem = null;
    this.branches = [];
    this.comparedBranch = null;
    if (copy !== this.copy) this.#answers = {};
    this.#configuredLines.clear();
    this.copy = copy;
    this.#refused = null;
    this.#setTimeline(timeline);

    interceptor.handler = {
      send: (request) => this.#handleRequest(request),
      run: (lines, onFailure) => this.run(lines, onFailure),
    };

    await this.seek(0);
    const nodes = (this.#snapshot?.Nodes ?? []).map((node) => node.Name);
    this.suggestedFaults = suggestFaults(runningNodes(this.#snapshot), nodes);
    this.isActive = true;
  }

  #setTimeline(timeline: SimTimeline): void {
    meanings.learn(timeline.steps);
    this.timeline = timeline;
    this.#onFailure = null;
    this.#notices = mergeNotices([], parseNotices(timeline.notices), Infinity);
  }

  #publish(): void {
    if (this.timeline === null) return;
    const { startedAt, end } = this.timeline;
    cluster.simulated = {
      at: startedAt + this.now,
      end: startedAt + end,
      startedAt,
      snapshot: this.#snapshot,
      history: this.timeline.history,
      notices: this.#notices,
      comparison: this.comparedBranch?.timeline.history ?? null,
    };
  }

  /** Runs configuration lines atomically, then seeks to the time when the cluster has settled. */
  async configure(lines: string[]): Promise<void> {
    await this.#perform(lines, () => true);
  }

  #isSetup({ text }: SimAction): boolean {
    return this.#configuredLines.has(text) || isConfiguration(text);
  }

  /** Reapplies configuration changes, and gives each new node time to join. */
  async #reapplyConfiguration(configuration: readonly SimAction[]): Promise<void> {
    const pending: string[] = [];
    for (const [i, { text }] of configuration.entries()) {
      pending.push(text);
      if (isJoin(text) || i === configuration.length - 1) await this.configure(pending.splice(0));
    }
  }

  /** Handles an API request in place of the service. */
  async #handleRequest(request: ApiRequest): Promise<unknown> {
    if (request.method === 'GET')
      return this.#engine(SIMULATION_WORKER).call({ get: request.path });
    throw new Refusal(
      501,
      null,
      'Not available in a simulation',
      'This command cannot be simulated. Run it on the live cluster.',
      {},
    );
  }

  /**
   * `isChange` says whether the actions form one configuration change. It is called after they have
   * run, when their meanings are known.
   */
  async #perform(actions: string[], isChange = () => false): Promise<void> {
    this.pause();

    // Acting before the end of the timeline forks it; the old one is kept as a branch.
    const startedAt = this.timeline?.startedAt ?? 0;
    const isFork =
      this.actions.length > 0 &&
      this.#notices.some((entry) => entry.Level !== 'Debug' && entry.at - startedAt > this.now);
    const previous = isFork ? this.#currentBranch() : null;

    this.#setTimeline(
      await this.#engine(SIMULATION_WORKER).call<SimTimeline>({ perform: actions }),
    );
    const isSetup = isChange();
    if (isSetup) for (const line of actions) this.#configuredLines.add(line);
    await this.seek(isSetup ? this.end : this.now);
    if (previous !== null) this.#keepBranch(previous, this.branches);
  }

  #engine(index: number): EngineWorker {
    return (this.#workers[index] ??= new EngineWorker());
  }
}

type FailureListener = (failure: Schemas['RefusalView']) => void;

/** Scenario lines to forecast, after those of `setup`. */
interface Question {
  setup: string[];
  lines: string[];
}
const questionKey = ({ setup, lines }: Question) => JSON.stringify([setup, lines]);

const isConfiguration = (line: string) => meanings.of(line)?.Class === 'Configuration';
const isJoin = (line: string) => /^(join|cluster lab add)\b/.test(line);
/** Configuration changes as scenario lines, without the time that passed between them. */
const setupLines = (actions: readonly SimAction[]) =>
  actions.flatMap(({ text }) => (isJoin(text) ? [text, 'until settled'] : [text]));

/** Actions as scenario lines, with the time that passed between them. */
function withWaits(actions: readonly SimAction[]): string[] {
  return actions.flatMap(({ at, text }, i) => {
    const pauseMs = at - (actions[i - 1]?.at ?? at);
    return pauseMs > 0 ? [`wait ${pauseMs}ms`, text] : [text];
  });
}

export const sim = new SimStore();
