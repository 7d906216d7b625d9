/**
 * The shapes of the REST API, under the names that travel in the JSON. They are made from `openapi.json`, which the service
 * writes itself (`npm run types`); here the page says which members it cannot do without, and which words a text can be.
 *
 * The page trusts none of them to be complete: an older or newer service may leave a member out, and `shapes.ts` fills lists in
 * where they are missing.
 */
import type { components } from '../../../generated/openapi';

type Schemas = components['schemas'];
/** A shape of which only some members are sure to be there. */
type With<Shape, Needed extends keyof Shape> = Partial<Shape> & { [Name in Needed]-?: Exclude<Shape[Name], undefined> };

export type NodeState = 'Up' | 'Down' | 'Paused' | 'Joining';
export type GroupState = 'Online' | 'Offline' | 'Failed' | 'PartialOnline' | 'Pending';
export type ResourceState = 'Online' | 'Offline' | 'Failed' | 'OnlinePending' | 'OfflinePending';
export type Level = 'Debug' | 'Information' | 'Warning' | 'Error' | 'Critical';
export type Process = 'running' | 'paused' | 'stopped';
export type Kind = 'Node' | 'Group' | 'Resource' | 'ResourceType';
/** The steps of an arbitration for the quorum device, and of the witness's life. */
export type Step = 'Needed' | 'Challenge' | 'Said' | 'Won' | 'Lost' | 'TakenOver' | 'Refused' | 'Hosted' | 'Ended';

export type Cluster = With<Schemas['ClusterView'], 'Name'>;
export type ClusterNode = With<Schemas['NodeView'], 'Name'> & { State: NodeState };
export type Group = With<
  Schemas['GroupView'],
  'Name' | 'OwnerNode' | 'PreferredOwners' | 'Resources' | 'Core' | 'Waiting'
> & {
  State: GroupState;
};
export type Resource = With<
  Schemas['ResourceView'],
  'Name' | 'OwnerGroup' | 'ResourceType' | 'DependsOn' | 'PossibleOwners' | 'Core' | 'Waiting'
> & { State: ResourceState };
export type Placement = With<Schemas['PlacementView'], 'Chosen' | 'Candidates'>;
export type Voter = With<Schemas['VoterView'], 'Node' | 'Vote' | 'Up' | 'Why'>;
export type Witness = With<Schemas['WitnessView'], 'Resource' | 'DynamicWeight' | 'Healthy' | 'Why'>;
export type Quorum = Omit<
  With<Schemas['QuorumView'], 'Votes' | 'Needed' | 'Present' | 'Explanation'>,
  'Voters' | 'Witness'
> & {
  Voters: Voter[];
  Witness: Witness | null;
};
export type Property = With<Schemas['PropertyView'], 'Value'>;
export type Properties = Record<string, Property>;

/** One sentence of the history. */
export type Notice = Omit<
  With<Schemas['NoticeView'], 'Id' | 'Time' | 'Component' | 'EventId' | 'Text' | 'Why' | 'Node'>,
  'Level' | 'Subject' | 'Step' | 'Change'
> & { Level: Level; Subject: { Kind: Kind; Name: string } | null; Step: Step | null; Change: Change | null };

/** A change of state of a notice's subject; without a subject, of the node that tells it. */
export interface Change {
  What: 'State' | 'Owner' | 'Member' | 'Quorum' | 'Pause' | 'Process';
  From: string | null;
  To: string;
}

/** GET /quorum/steps. */
export interface Steps {
  Steps: Notice[];
  Silent: string[];
}

/** GET /lab, which the lab answers and no node. */
export interface Lab {
  Url?: string;
  Directory?: string;
  Nodes: {
    Name: string;
    Process: Process;
    ProcessId?: number | null;
    ApiAddress?: string;
    Restarts?: number;
    StorageCut?: boolean;
    /** Why it does not run although it should. */
    Trouble?: string | null;
    /** Its store is damaged or lost; the others can fill it anew. */
    NeedsRebuild?: boolean;
  }[];
  /** `CutOn`: the numbers of the networks on which alone it is cut. */
  Links: { From: string; To: string; Cut: boolean; CutOn?: number[] }[];
}

/** The body of the stream's `snapshot` event. */
export interface Snapshot {
  Cluster: Cluster;
  Nodes: ClusterNode[];
  Groups: Group[];
  Resources: Resource[];
  Quorum: Quorum | null;
  Lab: Lab | null;
}
