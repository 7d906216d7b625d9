/**
 * The playground: simulations that an address opens, and the addresses that share them. It needs no
 * service.
 */
import { untrack } from 'svelte';
import { API } from '../api/client';
import { router } from '../stores/router.svelte';
import { href } from '../ui/routes';
import { decodeCopyLink, encodeCopyLink, encodeLink } from './share-link';
import { sim } from './sim.svelte';
import { simulator } from './simulator-availability.svelte';

export const BROKEN_LINK =
  'This link is damaged, probably because it was truncated. Ask the sender to save the link in a file and send you that file.';

const SIMULATED_ENTRY = 'simulated';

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
  /** A short address that opens the simulation, as long as its text is this one. */
  #origin: { text: string; address: string } | null = null;

  /**
   * Opens what the address shares, now and whenever it changes. With nothing to show, the first
   * page is Learn.
   */
  async start(): Promise<void> {
    this.isStandalone = await isServiceAbsent();
    addEventListener('hashchange', () => void this.#openShared(location.hash));
    const isShared = await this.#openShared(location.hash);
    if (!isShared && this.isStandalone && !sim.isActive && router.path.length === 0)
      router.replace('#/learn');
  }

  /**
   * Ends a lesson or a scenario when a bookmark, or Back, leads to an address of the live cluster.
   * Its own address opens it again. The browser's history notes which of its entries showed a
   * simulation. Lasts as long as the calling component.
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

  /** Simulates a scenario. `address` opens the same one; null if only its text can. */
  async open(
    text: string,
    title: string,
    address: string | null,
    endsWithScript = false,
  ): Promise<void> {
    await sim.open(text, title, endsWithScript);
    this.#origin = address === null ? null : { text: sim.text, address };
  }

  /** Opens a link to any Wolfden here: only its fragment matters. */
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

    const exact = {
      title: 'This exact run',
      fragment: `#copy=${await encodeCopyLink(sim.copy, sim.text)}`,
      note: 'The link contains the entire cluster configuration, including the registry.',
    };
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
   * `#copy=` is a copy of a cluster, `#what-if=` a question to the live one. Returns false for
   * other fragments.
   */
  async #openShared(fragment: string): Promise<boolean> {
    const [, kind, code = ''] = /^#(copy|what-if|play)(?:=(.*))?$/s.exec(fragment) ?? [];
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

  async #askAgain(code: string): Promise<string | null> {
    if (this.isStandalone)
      return 'This link requires a live cluster. Ask the sender for the “This exact run” link instead.';

    sim.close();
    await sim.whatIf(code.split(';').map(decodeURIComponent));
    return sim.problem;
  }
}

/** A service always responds with JSON; a file server does not know the path. */
async function isServiceAbsent(): Promise<boolean> {
  try {
    const response = await fetch(`${API}/cluster`);
    return (
      !(response.headers.get('content-type') ?? '').includes('json') && response.status !== 401
    );
  } catch {
    return false;
  }
}

export const playground = new PlaygroundStore();
