/** Arranges the history's votes as the blocks of the vote meter. */
import { WITNESS } from '../quorum/votes';
import { spanAt } from '../timeline/history';
import type { SceneSource } from './scene';

export const WITNESS_NAMES = {
  Disk: { short: 'disk', long: 'Disk witness' },
  FileShare: { short: 'share', long: 'File share witness' },
  Cloud: { short: 'cloud', long: 'Cloud witness' },
};

/** In the order of their blocks. `none`: the node or witness has no vote. */
const STATES = ['present', 'missing', 'none'] as const;

export interface VoteBlock {
  label: string;
  state: (typeof STATES)[number];
  /** The nodes, or the witness, that the block stands for. */
  voters: string[];
}

export interface Ballot {
  isLost: boolean;
  present: number;
  total: number;
  needed: number;
  blocks: VoteBlock[];
  note: string;
}

/** If the names of the nodes have more letters in total, the nodes of a site share a block. */
const MAX_LETTERS = 12;
/** A node that has a block to itself is still named if its name is no longer than this. */
const MAX_SHORT_NAME = 6;

/** Undefined if the votes are not known. */
export function ballotOf({ history, at, isUnknown, nodes }: SceneSource): Ballot | undefined {
  const span = spanAt(history.Quorum, at);
  if (isUnknown || span === undefined || span.State === 'Unknown' || span.Votes === 0)
    return undefined;

  const { Voters, Present } = span;
  function stateOf(voter: string): VoteBlock['state'] {
    if (!Voters.includes(voter)) return 'none';
    return Present.includes(voter) ? 'present' : 'missing';
  }

  const areMerged = nodes.map((lane) => lane.Name).join('').length > MAX_LETTERS;
  const blocks = new Map<string, VoteBlock>();
  for (const { Name, Site } of nodes) {
    const state = stateOf(Name);
    const key = areMerged ? `${state} ${Site}` : Name;
    const voters = [...(blocks.get(key)?.voters ?? []), Name];
    const count = `${voters.length}\u00a0${voters.length === 1 ? 'node' : 'nodes'}`;
    const merged = Site == null ? count : `${voters.length} in ${Site}`;
    const isNamed = !areMerged || (voters.length === 1 && Name.length <= MAX_SHORT_NAME);
    blocks.set(key, { label: isNamed ? Name : merged, state, voters });
  }

  const details = spanAt(history.Ballots, at);
  const all = [...blocks.values()];
  if ((spanAt(history.Witness, at)?.State ?? 'Absent') !== 'Absent') {
    const label = details?.WitnessKind == null ? WITNESS : WITNESS_NAMES[details.WitnessKind].short;
    all.push({ label, state: stateOf(WITNESS), voters: [WITNESS] });
  }

  return {
    isLost: span.State === 'Lost',
    present: Present.length,
    total: span.Votes,
    needed: span.Needed,
    blocks: all.sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state)),
    note: details?.Note ?? '',
  };
}
