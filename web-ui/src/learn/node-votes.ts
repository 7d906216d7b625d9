/** One node in the simulator's response to `NodeVotes` (browser-sim/src/node_votes.rs). */
export interface NodeVotes {
  Name: string;
  Status: keyof typeof STATUS_TEXTS;
  /** `Node` is null for the witness. */
  Votes: { Node: string | null; IsReachable: boolean }[];
  Needed: number;
  Groups: string[];
  CutFrom: string[];
  IsStorageCut: boolean;
  HoldsWitness: boolean;
  IsArbitrating: boolean;
}

/** A side of the picture is described by the node whose status comes first here. */
export const STATUS_TEXTS = {
  HasQuorum: 'quorum',
  NotNoticed: 'failure not yet detected',
  InGrace: 'waiting for quorum',
  NoQuorum: 'no quorum',
  Frozen: 'frozen',
  Stopped: 'off',
};

/** The node that represents a side, and the names of all nodes with the same status. */
export function summarizeSide(
  nodes: readonly NodeVotes[],
): { node: NodeVotes; names: string[] } | null {
  for (const status of Object.keys(STATUS_TEXTS)) {
    const alike = nodes.filter((node) => node.Status === status);
    if (alike[0] !== undefined) return { node: alike[0], names: alike.map((node) => node.Name) };
  }
  return null;
}
