/**
 * What the page knows of the cluster: one store, fed by the stream.
 *
 * Nothing here is guessed ahead of an answer: a click changes the picture only when the cluster tells of it. When the
 * stream is gone the last picture stays, marked old, and in a lab the lab is asked by itself, because its buttons are what
 * brings the cluster back.
 */
import { get, Refusal } from './api/client';
import * as shapes from './api/shapes';
import { Stream, type Connection } from './api/stream';
import type { Cluster, ClusterNode, Group, Lab, Notice, Quorum, Resource, Snapshot } from './api/types';
import { merged, type Entry } from './events';
import { momentAt, remembered, type Moment } from './moments';
import { lanes, type Lanes } from './lanes';
import { aged, without } from './quorum';
import { due, serviceTime, since } from './words';

/** How much history is fetched when the connection stands. */
export const HISTORY_FETCH = 1000;
const STEPS_FETCH = 400;
/** News that arrive within this span are shown together, in milliseconds; in a crowd, where each look costs more, the other. */
const GATHER_MS = 60;
const CROWD_GATHER_MS = 500;
/** More groups than this are a crowd. */
const CROWD = 150;
/** How often the lab is asked when no snapshot tells of it, in milliseconds. */
const LAB_POLL_MS = 1500;
/** How often the history is asked for again when something is missing in it, in milliseconds. */
const BEHIND_MS = 15_000;
/** How often countdowns move, in milliseconds. */
const CLOCK_MS = 200;
/** How far back the lanes reach, in milliseconds. */
const SIGHT_MS = 3_600_000;

/** A simulated cluster that is shown in place of the live one. All times by its own clock. */
export interface Simulated {
  /** The moment that is shown, and how far its course is known. */
  at: number;
  end: number;
  began: number;
  picture: Snapshot | null;
  /** The picture at the end, and everything that is told until then, newest first. */
  last: Snapshot;
  history: readonly Entry[];
  /** Another course of the same story, drawn below this one. */
  beside: Beside | null;
}
export interface Beside {
  last: Snapshot;
  history: readonly Entry[];
  lanes: Lanes;
}

class Den {
  connection = $state.raw<Connection>({ kind: 'connecting', attempt: 0 });
  /** The newest picture. */
  live = $state.raw<Snapshot | null>(null);
  simulated = $state.raw<Simulated | null>(null);
  moments = $state.raw<readonly Moment[]>([]);
  /** The time looked back to, or null for now. */
  lookingAt = $state<number | null>(null);
  /** The service's clock. */
  now = $state(Date.now());
  #told = $state.raw<readonly Entry[]>([]);
  #lab = $state.raw<Lab | null>(null);
  /** The service's clock minus the browser's, in milliseconds. */
  #ahead = 0;
  #gathered: Notice[] = [];
  /** The newest picture, when it is not shown yet. */
  #next: { at: number; snapshot: Snapshot } | null = null;
  #gathering = false;
  #wasLive = false;
  #fetchedAt = 0;
  /** Snapshots carry the lab's part, so that it need not be asked. */
  #labIsTold = false;
  #stream: Stream | null = null;

  past = $derived<Moment | null>(this.lookingAt === null ? null : momentAt(this.moments, this.lookingAt));
  /** The picture on the page: the newest, or the one looked back to. */
  picture = $derived<Snapshot | null>(
    this.simulated !== null ? this.simulated.picture : (this.past?.snapshot ?? this.live),
  );
  /** The moment that the page shows. */
  shownAt = $derived(this.simulated?.at ?? this.lookingAt ?? this.now);
  /** All that is known to have happened or, of a simulation, to come; newest first. */
  history = $derived<readonly Entry[]>(this.simulated?.history ?? this.#told);
  /** What was told up to the moment that is shown. */
  entries = $derived<readonly Entry[]>(
    this.simulated === null && this.lookingAt === null
      ? this.#told
      : this.history.filter((one) => one.at <= this.shownAt),
  );
  /** The picture from which one goes back: the end of what is known. */
  newest = $derived<Snapshot | null>(this.simulated?.last ?? this.live);
  /** What ran where and when. */
  lanes = $derived.by<Lanes | null>(() => {
    const newest = this.newest;
    if (newest === null) return null;
    const to = this.simulated?.end ?? Math.max(this.#arrivedAt(), this.history[0]?.at ?? 0);
    // Steps of arbitrations reach further back than the events that tell what ran.
    const oldest = this.history.findLast((one) => one.Step === null)?.at ?? to;
    return lanes(
      newest,
      this.history,
      this.simulated?.began ?? Math.max(to - SIGHT_MS, Math.min(oldest, to - 60_000)),
      to,
    );
  });
  cluster = $derived<Cluster | null>(this.picture?.Cluster ?? null);
  groups = $derived<Group[]>(this.picture?.Groups ?? []);
  resources = $derived<Resource[]>(this.picture?.Resources ?? []);
  /** Who votes, and where the witness is. */
  quorum = $derived.by<Quorum | null>(() => {
    const told = this.picture?.Quorum ?? null;
    if (told === null) return null;
    const isPresent = this.simulated === null && this.past === null;
    const heard =
      !isPresent || told.Quorate !== false
        ? told
        : aged(told, this.now - this.#arrivedAt(), this.cluster?.DetectionMs ?? 1000);
    return without(
      heard,
      (this.lab?.Nodes ?? []).filter((one) => one.Process !== 'running').map((one) => one.Name),
    );
  });
  lab = $derived<Lab | null>(
    this.simulated !== null
      ? (this.simulated.picture?.Lab ?? null)
      : this.past === null
        ? this.#lab
        : this.past.snapshot.Lab,
  );
  /** The cluster's nodes, and those only the lab knows of. */
  nodes = $derived<ClusterNode[]>(withLabNodes(this.picture?.Nodes ?? [], this.lab));
  /** The picture may not be what is: no connection, or a node without quorum answered. */
  stale = $derived(
    this.simulated === null && this.past === null && (this.connection.kind !== 'live' || this.cluster?.Stale === true),
  );
  /** Nobody has answered for longer than a hiccup, or the lab says that no node runs. */
  isSilent = $derived(
    this.past === null &&
      ((this.simulated === null && this.connection.kind !== 'live' && this.connection.attempt > 1) ||
        noneRuns(this.lab)),
  );
  quorumLost = $derived(this.cluster !== null && (this.cluster.Quorate === false || this.cluster.Stale === true));
  /** Buttons act on the present only. */
  canAct = $derived(this.simulated !== null || this.lookingAt === null);

  /** Opens the connection; the answer ends it. Called once by the page. */
  start(): () => void {
    const clock = setInterval(() => (this.now = Date.now() + this.#ahead), CLOCK_MS);
    const poll = setInterval(() => void this.#askLab(), LAB_POLL_MS);
    this.#stream = new Stream({
      onConnection: (state) => this.#connected(state),
      onSnapshot: (snapshot) => this.#arrived(snapshot),
      onNotice: (notice) => this.#gather(notice),
    });
    void this.#askLab();
    return () => {
      clearInterval(clock);
      clearInterval(poll);
      this.#stream?.close();
    };
  }

  /** Does not wait for the pause before the next attempt. */
  reconnect(): void {
    this.#stream?.open();
  }

  /** When something the picture tells of is due. */
  dueAt(told: number | null | undefined): number | null {
    return due(told, this.#arrivedAt());
  }
  /** Since when something the picture tells of is so. */
  sinceAt(told: number | null | undefined): number | null {
    return since(told, this.#arrivedAt());
  }
  #arrivedAt(): number {
    return this.simulated?.at ?? this.past?.at ?? this.moments.at(-1)?.at ?? Date.now();
  }

  group(name: string): Group | undefined {
    return this.groups.find((one) => one.Name === name);
  }
  resource(name: string): Resource | undefined {
    return this.resources.find((one) => one.Name === name);
  }
  node(name: string): ClusterNode | undefined {
    return this.nodes.find((one) => one.Name === name);
  }
  resourcesOf(group: string): Resource[] {
    return this.resources.filter((one) => one.OwnerGroup === group);
  }
  process(node: string): Lab['Nodes'][number] | undefined {
    return this.lab?.Nodes.find((one) => one.Name === node);
  }

  #connected(state: Connection): void {
    this.connection = state;
    const isLive = state.kind === 'live';
    if (isLive && !this.#wasLive) void this.#fetchHistory();
    this.#wasLive = isLive;
  }

  #arrived(snapshot: Snapshot): void {
    const at = serviceTime(snapshot.Cluster.Time) ?? Date.now();
    this.#ahead = at - Date.now();
    const before = this.live;
    // Another node knows what the one before could not hear.
    const isOther =
      before?.Cluster.AnsweredBy !== snapshot.Cluster.AnsweredBy ||
      before?.Cluster.Quorate !== snapshot.Cluster.Quorate;
    const hasNewHost = before?.Quorum?.Witness?.HostNode !== snapshot.Quorum?.Witness?.HostNode;
    if (before !== null && (isOther || hasNewHost)) void this.#fetchHistory();
    this.#labIsTold = snapshot.Lab !== null;
    if (snapshot.Lab !== null) this.#lab = snapshot.Lab;
    this.#next = { at, snapshot: { ...snapshot, Lab: this.#lab } };
    // The first one is waited for.
    if (this.live === null) this.#tell();
    else this.#gather();
  }

  /** Shows what has come, a moment later: more may be on its way. */
  #gather(notice?: Notice): void {
    if (notice !== undefined) this.#gathered.push(notice);
    if (this.#gathering) return;
    this.#gathering = true;
    setTimeout(() => this.#tell(), (this.live?.Groups.length ?? 0) > CROWD ? CROWD_GATHER_MS : GATHER_MS);
  }

  #tell(): void {
    this.#gathering = false;
    if (this.#gathered.length > 0) this.#told = merged(this.#told, this.#gathered.splice(0));
    if (this.#next === null) return;
    this.live = this.#next.snapshot;
    this.now = this.#next.at;
    this.moments = remembered(this.moments, this.#next);
    this.#next = null;
    if (Date.now() - this.#fetchedAt > BEHIND_MS && this.lanes?.isBehind === true) void this.#fetchHistory(false);
  }

  /** Asking all nodes for their steps takes long when one of them is silent, so it is not done for less than a new witness. */
  async #fetchHistory(hasSteps = true): Promise<void> {
    this.#fetchedAt = Date.now();
    // Each node tells only its own steps of an arbitration, so all are asked for them.
    if (hasSteps) void this.#learn(get(`/quorum/steps?limit=${STEPS_FETCH}`).then((told) => shapes.steps(told).Steps));
    await this.#learn(get(`/events?limit=${HISTORY_FETCH}`).then(shapes.notices));
  }

  async #learn(answer: Promise<Notice[]>): Promise<void> {
    try {
      const fresh = await answer;
      // Not before: what the stream has told meanwhile would be lost.
      this.#told = merged(this.#told, fresh);
    } catch {
      // The stream goes on telling; the older part comes with the next connection.
    }
  }

  async #askLab(): Promise<void> {
    const isLive = this.connection.kind === 'live';
    if (isLive && (this.#labIsTold || this.live?.Cluster.Lab === false)) return;
    try {
      this.#lab = shapes.lab(await get('/lab'));
    } catch (error) {
      if (error instanceof Refusal && error.status === 404) this.#lab = null;
      // The cookie is good no more. Instead of the page comes a sentence that says what to do.
      if (error instanceof Refusal && error.status === 401) location.reload();
    }
  }
}

function noneRuns(lab: Lab | null): boolean {
  return lab !== null && lab.Nodes.length > 0 && lab.Nodes.every((node) => node.Process !== 'running');
}

/** All nodes by name. One that runs in the lab and is not, or not yet, a member is shown too. */
function withLabNodes(nodes: ClusterNode[], lab: Lab | null): ClusterNode[] {
  const known = new Set(nodes.map((one) => one.Name));
  const others = (lab?.Nodes ?? []).filter((one) => !known.has(one.Name));
  const all = [
    ...nodes,
    ...others.map((one): ClusterNode => ({ Name: one.Name, State: 'Down', ProcessId: one.ProcessId ?? null })),
  ];
  return all.sort((a, b) => a.Name.localeCompare(b.Name, undefined, { numeric: true }));
}

/** The one store of the page. */
export const den = new Den();
