/** What `ClusterPicture` draws. Lessons, studies and the board each describe a cluster this way. */

/** A larger cluster has no picture. */
export const MAX_PICTURE_NODES = 16;

/** Something in the picture that has a label, and may have a menu. */
export interface Part {
  kind: 'site' | 'node' | 'role' | 'witness' | 'link';
  /** Identifies the part among those of its kind. */
  name: string;
  /** Shown instead of the name. */
  label?: string;
  note?: string;
  /** The note describes something that has not happened yet. */
  isAnnounced?: boolean;
  /** An impaired node is running, but cannot host roles. */
  look?: 'broken' | 'impaired' | 'faded';
}

export interface NodePart extends Part {
  /** The result of `nodeColour`. */
  colour: string;
  roles: Part[];
}

/** The votes that count, as one side sees them. */
export interface Ballot {
  votes: { label: string; isReachable: boolean }[];
  needed: number;
}

/** A site, or the nodes on one side of a network partition. */
export interface Side {
  site?: Part;
  status?: string;
  lacksQuorum?: boolean;
  ballot?: Ballot;
  nodes: NodePart[];
  witnessWire?: 'reachable' | 'challenge' | 'held' | 'broken';
  /** The link to the next side. */
  link?: Part;
}
