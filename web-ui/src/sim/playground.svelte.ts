/**
 * The playground: opens simulations from links, and creates the links that share them. It works
 * without a Cluster service.
 */
import { untrack } from 'svelte';
import { API } from '../api/client';
import { router } from '../stores/router.svelte';
import { href } from '../ui/routes';
import { copyFields, type ClusterCopy } from './cluster-copy';
import demoScript from './demo.scenario?raw';
import { EngineWorker } from './engine-worker';
import { decodeCopyLink, encodeCopyLink, encodeLink } from './share-link';
import { sim } from './sim.svelte';
import { simulator } from './simulator-availability.svelte';

export const BROKEN_LINK =
  'This link is damaged, probably because it was truncated. Ask the sender to save the link in a file and send you that file.';

/** The `history.state` of a browser history entry that showed a simulation. */
const SIMULATED_ENTRY = 'simulated';

const DEMO_TITLE = 'Three-node demo';

/** A copy that other people may see, with the names of the values that it lacks. */
type SharedCopy = ClusterCopy & { Dropped: string[] };

async function withoutPrivateText(copy: ClusterCopy): Promise<SharedCopy> {
  const worker = new EngineWorker();
  try {
    return await worker.call<SharedCopy>({ call: { Share: copyFields(copy) } });
  } finally {
    worker.terminate();
  }
}

/** The fragment of a shared link: its kind and its content. */
const SHARED_FRAGMENT = /^#(copy|what-if|play)(?:=(.*))?$/s;

export interface ShareLink {
  title: string;
  /** With its `#`. */
  fragment: string;
  /** What the link holds. */
  note: string;
}

class PlaygroundStore {
  /** No service is behind this page; null until that is known. */
  isStandalone = $state<boolean | null>(null);
  /** Why the last shared link could not be opened. */
  linkProblem = $state<string | null>(null);
  /** The short address of the open scenario. It is valid while the script still equals `text`. */
  #origin: { text: string; address: string } | null = null;

  /** Opens the shared simulation in the URL, now and whenever the URL changes. */
  async start(): Promise<void> {
    this.isStandalone = await isServiceAbsent();
    addEventListener('hashchange', () => void this.#openShared(location.hash));
    await this.#openShared(location.hash);
  }

  /**
   * Closes a lesson or a scenario when a bookmark or the Back button leads to a page of the live
   * cluster. To recognize those pages, marks each browser history entry that shows a simulation.
   * Runs until the calling component is destroyed.
   */
  watchAddress(): void {
    const wasSimulated = () => history.state === SIMULATED_ENTRY;

    $effect(() => {
      const isClusterAddress = /^(#\/.*)?$/.test(router.fragment) && router.path[0] !== 'learn';
      untrack(() => {
        const isScenario = sim.isActive && !sim.isClusterCopy && this.isStandalone === false;
        if (isScenario && isClusterAddress && !router.isFromPage && !wasSimulated()) sim.close();
      });
    });

    $effect(() => {
      void router.fragment;
      if (wasSimulated() !== sim.isActive)
        history.replaceState(sim.isActive ? SIMULATED_ENTRY : null, '');
    });
  }

  /** Simulates a scenario. `address` is its short address for sharing, or null if it has none. */
  async open(
    text: string,
    title: string,
    address: string | null,
    endsWithScript = false,
  ): Promise<void> {
    await sim.open(text, title, endsWithScript);
    this.#origin = address === null ? null : { text: sim.text, address };
  }

  /** Simulates the demo cluster, unless the URL holds a simulation of its own. */
  async openDemo(): Promise<void> {
    if (SHARED_FRAGMENT.test(location.hash)) return;
    await this.open(demoScript, DEMO_TITLE, null);

    // Skip ahead, so that the timeline shows a healthy cluster before the first fault. The visitor
    // may have opened a lesson while the simulator was loading.
    if (sim.title === DEMO_TITLE) await sim.seek(sim.end);
  }

  /** Opens a link that was shared from any dashboard. Only the link's fragment is used. */
  async openPastedLink(link: string): Promise<void> {
    const fragment = /#.*/.exec(link.replace(/\s/g, ''))?.[0] ?? '';
    if (await this.#openShared(fragment)) return;
    if (fragment.startsWith('#/learn/')) router.go(fragment);
    else
      this.linkProblem =
        'This is not a simulation link. Paste the complete link from the Share dialog.';
  }

  /** The links to the current simulation, the shortest first. */
  async shareLinks(): Promise<ShareLink[]> {
    if (sim.copy === null) {
      if (this.#origin?.text === sim.text)
        return [
          {
            title: sim.title,
            fragment: this.#origin.address,
            note: 'The link opens the scenario at the beginning.',
          },
        ];

      const fragment = href(['learn', 'editor'], { script: await encodeLink(sim.text) });
      return [
        {
          title: 'The scenario',
          fragment,
          note: 'The link contains the version of the script that ran most recently. If the script has errors, fix them to include your latest edits.',
        },
      ];
    }

    const { Dropped, ...copy } = await withoutPrivateText(sim.copy);
    const dropped = Dropped.length === 0 ? '' : ` Left out: ${Dropped.join(', ')}.`;
    const exact = {
      title: 'This exact run',
      fragment: `#copy=${await encodeCopyLink(copy, sim.text)}`,
      note: `The link contains the cluster's configuration, but no private text that could hold a secret.${dropped}`,
    };

    // A what-if link has no timing, so it can describe only actions that happen at the same time.
    const [first] = sim.actions;
    if (!sim.isLiveCopy || first === undefined || sim.actions.some(({ at }) => at !== first.at))
      return [exact];

    const question = {
      title: 'The what-if question',
      fragment: `#what-if=${sim.actions.map(({ text }) => encodeURIComponent(text)).join(';')}`,
      note: 'When someone opens the link, your actions are simulated again on a new copy of the live cluster.',
    };
    return [question, exact];
  }

  /**
   * Opens `#copy=` (a cluster copy), `#what-if=` (actions to forecast on the live cluster) or
   * `#play=` (a script). Returns false for any other fragment.
   */
  async #openShared(fragment: string): Promise<boolean> {
    const [, kind, code = ''] = SHARED_FRAGMENT.exec(fragment) ?? [];
    this.linkProblem = null;
    if (kind === undefined) return false;

    if (kind === 'play')
      router.replace(code === '' ? '#/learn' : href(['learn', 'editor'], { script: code }));
    else {
      const openedAt = location.hash;
      await simulator.probe();
      // The user may have gone elsewhere while the simulator was being compiled.
      if (location.hash !== openedAt) return true;

      const opening = kind === 'copy' ? this.#openCopy(code) : this.#askAgain(code);
      const problem = await opening.catch(() => BROKEN_LINK);
      if (problem !== null) router.replace('#/learn');
      else router.replace(kind === 'copy' ? fragment : '#/');
      this.linkProblem = problem;
    }
    return true;
  }

  async #openCopy(code: string): Promise<null> {
    const { copy, script } = await decodeCopyLink(code);
    await sim.load(copy, 'A shared copy of a cluster', script);
    return null;
  }

  /** Repeats a shared what-if on the live cluster. Returns an error message, or null. */
  async #askAgain(code: string): Promise<string | null> {
    if (this.isStandalone)
      return 'This link requires a live cluster. Ask the sender for the “This exact run” link instead.';

    sim.close();
    await sim.whatIf(code.split(';').map(decodeURIComponent));
    return sim.problem;
  }
}

/**
 * A service always responds with JSON; a file server does not know the path. The path is relative,
 * because a host that serves the page from a folder may have an unrelated API at its root.
 */
async function isServiceAbsent(): Promise<boolean> {
  try {
    const response = await fetch(`.${API}/cluster`);
    return (
      !(response.headers.get('content-type') ?? '').includes('json') && response.status !== 401
    );
  } catch {
    return false;
  }
}

export const playground = new PlaygroundStore();
