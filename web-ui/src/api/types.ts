/**
 * The types of the REST API, with their JSON field names. They derive from `openapi.json`
 * (`npm run types`); this file adds which fields the page requires.
 *
 * An older or newer service may omit fields, so the rest are optional, and `parse-responses.ts`
 * fills in missing lists.
 */
import type { components } from '../../generated/openapi';
import type { components as simulator } from '../../generated/simulator';

export type Schemas = components['schemas'];
/** The simulator's answers, from `schemas.json`. */
export type SimulatorSchemas = simulator['schemas'];
/** `Shape` with only `RequiredKeys` required. */
type WithRequired<Shape, RequiredKeys extends keyof Shape> = Partial<Shape> & {
  [Name in RequiredKeys]-?: Exclude<Shape[Name], undefined>;
};

export type NodeState = Schemas['NodeState'];
export type GroupState = Schemas['GroupState'];
export type ResourceState = Schemas['ResourceState'];
export type Level = Schemas['Level'];
/** In ascending order of severity. */
export const LEVELS: readonly Level[] = ['Debug', 'Information', 'Warning', 'Error', 'Critical'];
export type ProcessState = Schemas['ProcessState'];
export type ObjectKind = Schemas['SubjectKind'];
export type ArbitrationStep = Schemas['ArbitrationStep'];

export type Cluster = WithRequired<Schemas['ClusterView'], 'Name'>;
export type ClusterNode = WithRequired<Schemas['NodeView'], 'Name' | 'State'>;
export type Group = WithRequired<
  Schemas['GroupView'],
  'Name' | 'OwnerNode' | 'PreferredOwners' | 'Resources' | 'Core' | 'Waiting' | 'State'
>;
export type Resource = WithRequired<
  Schemas['ResourceView'],
  | 'Name'
  | 'OwnerGroup'
  | 'ResourceType'
  | 'DependsOn'
  | 'PossibleOwners'
  | 'Core'
  | 'Waiting'
  | 'State'
>;
export type Placement = WithRequired<Schemas['PlacementView'], 'Chosen' | 'Candidates'>;
export type Voter = WithRequired<Schemas['VoterView'], 'Node' | 'Vote' | 'Up' | 'Why'>;
export type Witness = WithRequired<
  Schemas['WitnessView'],
  'Resource' | 'DynamicWeight' | 'Healthy' | 'Why'
>;
export type Quorum = Omit<
  WithRequired<Schemas['QuorumView'], 'Votes' | 'Needed' | 'Present' | 'Explanation'>,
  'Voters' | 'Witness'
> & {
  Voters: Voter[];
  Witness: Witness | null;
};
export type ResourceType = Schemas['TypeView'];
export type Network = Schemas['NetworkView'];
export type NetworkInterface = Schemas['InterfaceView'];
export type Site = Schemas['SiteView'];
export type Disk = Schemas['DiskView'];
export type RegistryKey = Schemas['KeyView'];
export type Trace = Schemas['TraceView'];
export type TraceRecord = Schemas['TraceRecordView'];
export type Source = Schemas['SourceView'];
export type EntryPointFault = Schemas['EntryPointFault'];
export type Faults = Schemas['FaultsView'];
export type Library = Schemas['LibraryView'];
export type Versions = Schemas['VersionsView'];
export type ControlResult = Schemas['ControlResult'];
export type Property = WithRequired<Schemas['PropertyView'], 'Value'>;
export type Properties = Record<string, Property>;

/** One event of the cluster's history. */
export type Notice = WithRequired<
  Schemas['NoticeView'],
  | 'Id'
  | 'Time'
  | 'Level'
  | 'Component'
  | 'EventId'
  | 'Text'
  | 'Subject'
  | 'Why'
  | 'Node'
  | 'Step'
  | 'Change'
>;
export type Change = Schemas['ChangeView'];

/** The values of `EventId` that the page knows (docs/reference/data/events.csv). */
export const EVENT_ID = { resourceFailed: 1069, quorumLost: 1177 } as const;

/** GET /quorum/steps. */
export interface StepsResponse {
  Steps: Notice[];
  Silent: string[];
}

/**
 * GET /lab, served by the lab itself rather than by a node. `parseLab` sorts its `Faults` into the
 * nodes and links that they affect.
 */
export interface Lab {
  Url?: string;
  Directory?: string;
  Nodes: {
    Name: string;
    Process: ProcessState;
    ProcessId?: number | null;
    ApiAddress?: string;
    Restarts?: number;
    StorageCut?: boolean;
    /** The networks on which its cable is pulled. */
    Unplugged?: string[];
    /** Why the node failed to start. */
    Trouble?: string | null;
    /** Its store is damaged or lost and can be rebuilt from the other nodes. */
    NeedsRebuild?: boolean;
  }[];
  /** Evicted nodes, which can rejoin. They also appear in `Nodes` while they have processes. */
  EvictedNodes?: string[];
  /** In the order of the networks' numbers, which start at 1. */
  NetworkNames?: string[];
  /** The numbers of the networks that only some nodes are on. */
  Subnets?: number[];
  /** The resources, such as the witness, whose device no node can reach. */
  CutDevices?: string[];
  Sites?: Site[];
  /** The links between sites that have a delay or lose packets. */
  SiteLinks?: Schemas['SiteLinkView'][];
  /** `CutOn`: the networks, if the link is cut on some networks only. */
  Links: { From: string; To: string; Cut: boolean; CutOn?: string[] }[];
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
