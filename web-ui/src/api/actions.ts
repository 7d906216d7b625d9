/**
 * Each button's action as data: the requests it sends and the equivalent command line.
 *
 * One function builds both, so the command shown always matches the click. Validation is left to
 * the cluster.
 */
import { quote as shellQuote } from 'shlex';
import { quoteName } from '../sim/scenario-lines';
import { encodeSegment, REQUEST_TIMEOUT_MS, type ApiRequest } from './client';
import type { Schemas } from './types';

export interface Action {
  /** The button's text. */
  label: string;
  /** The equivalent command line. */
  command: string;
  /** Sent sequentially. */
  requests: ApiRequest[];
  /** Runs after the requests, for steps that cannot be planned in advance. */
  finish?: () => Promise<void>;
  /** The equivalent scenario lines. An action without them cannot be simulated. */
  lines?: string[];
  /** Tooltip that says what will happen. */
  hint: string;
  /**
   * The consequences, for an action that asks for confirmation. The default says that it cannot be
   * undone.
   */
  warning?: string;
  /** The action that applies the change, if the cluster replies that it has only stored it. */
  followUp?: FollowUp;
}

/** A restart of a resource. Any other restart of that resource makes it unnecessary. */
export interface FollowUp extends Action {
  resource: string;
}

const post = (path: string, body?: unknown): ApiRequest => ({ method: 'POST', path, body });
const createAction = (
  label: string,
  hint: string,
  args: string[],
  ...requests: ApiRequest[]
): Action => ({
  label,
  hint,
  command: ['cluster', ...args].join(' '),
  requests,
});

/** Adds the scenario line that simulates an action. The default is the action's own command. */
export const simulated = (action: Action, line = action.command): Action => ({
  ...action,
  lines: [line],
});

/** Several actions in order, as one. It stops at the first that fails. */
export const combine = (label: string, hint: string, parts: readonly Action[]): Action => ({
  label,
  hint,
  command: parts.map((part) => part.command).join(' && '),
  requests: parts.flatMap((part) => part.requests),
  lines: parts.every((part) => part.lines !== undefined)
    ? parts.flatMap((part) => part.lines ?? [])
    : undefined,
});

/** The default of `--wait`, in seconds. */
const DEFAULT_WAIT_S = 60;

/** The same action with `--wait`, so that it finishes before the next one starts. */
export const waiting = (action: Action): Action => ({
  ...action,
  command: `${action.command} --wait`,
  requests: action.requests.map((request) => ({
    ...request,
    path: `${request.path}?wait=${DEFAULT_WAIT_S}`,
    timeoutMs: DEFAULT_WAIT_S * 1000 + (request.timeoutMs ?? REQUEST_TIMEOUT_MS),
  })),
});

// ---- nodes

export const stopNode = (node: string): Action => ({
  ...simulated(
    createAction(
      'Stop Cluster Service',
      `Stop the Cluster service on ${node}`,
      ['node stop', shellQuote(node)],
      post(`/nodes/${encodeSegment(node)}/stop`),
    ),
    `stop ${quoteName(node)}`,
  ),
  warning: `The roles on ${node} move to other nodes before the service stops. If the remaining nodes do not have quorum, the whole cluster stops.`,
});

export const pauseNode = (node: string, drain: boolean): Action =>
  simulated(
    createAction(
      drain ? 'Pause: Drain Roles' : 'Pause: Do Not Drain Roles',
      drain
        ? `Pause ${node} and move its roles to other nodes`
        : `Pause ${node} and leave its roles running`,
      ['node pause', shellQuote(node), ...(drain ? ['--drain'] : [])],
      post(`/nodes/${encodeSegment(node)}/pause`, { Drain: drain }),
    ),
    `pause ${quoteName(node)}${drain ? ' drain' : ''}`,
  );

export const resumeNode = (
  node: string,
  failback: Schemas['FailbackMode'] = 'NoFailback',
): Action =>
  simulated(
    createAction(
      failback === 'Immediate' ? 'Resume: Fail Roles Back' : 'Resume: Do Not Fail Roles Back',
      failback === 'Immediate'
        ? `Resume ${node} and move the drained roles back`
        : `Allow ${node} to host roles again`,
      [
        'node resume',
        shellQuote(node),
        ...(failback === 'NoFailback' ? [] : ['--failback', failback]),
      ],
      post(`/nodes/${encodeSegment(node)}/resume`, { Failback: failback }),
    ),
    `resume ${quoteName(node)}${{ NoFailback: '', Immediate: ' failback', Policy: ' policy' }[failback]}`,
  );

export const clearQuarantine = (node: string): Action =>
  createAction(
    'Clear Quarantine',
    `Allow ${node} to rejoin immediately`,
    ['node start', shellQuote(node), '--clear-quarantine'],
    post(`/nodes/${encodeSegment(node)}/clear-quarantine`, {}),
  );

export const setNodeProperty = (node: string, name: string, value: unknown): Action =>
  simulated(
    createAction(
      'Set',
      `Set ${name} of ${node}`,
      ['node properties', shellQuote(node), formatAssignment(name, value)],
      {
        method: 'PATCH',
        path: `/nodes/${encodeSegment(node)}`,
        body: { Properties: { [name]: value } },
      },
    ),
  );

// ---- quorum

/** How long the page waits for the witness to vote, in seconds: it takes one arbitration. */
export const WITNESS_WAIT_S = 10;

/** Long enough for a witness to fail to come online, and for the change to be undone. */
export const WITNESS_TIMEOUT_MS = 180_000;

/** The label, `cluster quorum set` option and scenario words of each quorum model. */
export const QUORUM_MODELS = {
  NodeMajority: ['Node Majority', '--node-majority', 'node majority'],
  NodeAndDiskMajority: ['Node and Disk Majority', '--node-and-disk-majority', 'node and disk'],
  NodeAndFileShareMajority: [
    'Node and File Share Majority',
    '--node-and-file-share-majority',
    'node and share',
  ],
  DiskOnly: ['No Majority: Disk Only', '--disk-only', 'disk only'],
} as const;
export type QuorumModel = keyof typeof QUORUM_MODELS;

/** Sets the quorum model; `witness` names the quorum resource. */
export const setQuorum = (model: QuorumModel, witness?: string): Action => {
  const [label, option, words] = QUORUM_MODELS[model];
  const args = ['quorum set', option, ...(witness === undefined ? [] : [shellQuote(witness)])];
  const body =
    witness === undefined ? { QuorumType: model } : { QuorumType: model, QuorumResource: witness };

  let hint = 'Only the nodes vote';
  if (witness !== undefined)
    hint = model === 'DiskOnly' ? `Only ${witness} votes` : `The nodes and ${witness} vote`;

  return simulated(
    createAction(label, hint, args, {
      method: 'PUT',
      path: `/quorum?wait=${WITNESS_WAIT_S}`,
      body,
      timeoutMs: WITNESS_TIMEOUT_MS,
    }),
    `quorum ${words}${witness === undefined ? '' : ` ${quoteName(witness)}`}`,
  );
};

// ---- the cluster

export const setClusterProperty = (name: string, value: unknown): Action =>
  simulated(
    createAction(
      'Set',
      `Set ${name} of the cluster`,
      ['properties', formatAssignment(name, value)],
      {
        method: 'PATCH',
        path: '/cluster',
        body: { Properties: { [name]: value } },
      },
    ),
  );

// ---- groups

/** Brings a group online on `node`, or on its owner if none is given. */
export const onlineGroup = (group: string, node?: string): Action =>
  simulated(
    createAction(
      'Start Role',
      `Bring ${group} online`,
      [
        'group online',
        shellQuote(group),
        ...(node === undefined ? [] : ['--node', shellQuote(node)]),
      ],
      post(`/groups/${encodeSegment(group)}/online`, { Node: node }),
    ),
    node === undefined ? `online ${quoteName(group)}` : undefined,
  );

export const offlineGroup = (group: string): Action =>
  simulated(
    createAction(
      'Stop Role',
      `Take ${group} offline`,
      ['group offline', shellQuote(group)],
      post(`/groups/${encodeSegment(group)}/offline`, {}),
    ),
    `offline ${quoteName(group)}`,
  );

/** Moves a group to `node`, or to the best possible node if none is given. */
export const moveGroup = (group: string, node?: string): Action =>
  simulated(
    createAction(
      node === undefined ? 'Best Possible Node' : node,
      node === undefined ? `Move ${group} to the best possible node` : `Move ${group} to ${node}`,
      [
        'group move',
        shellQuote(group),
        ...(node === undefined ? [] : ['--node', shellQuote(node)]),
      ],
      post(`/groups/${encodeSegment(group)}/move`, node === undefined ? {} : { Node: node }),
    ),
    `move ${quoteName(group)}${node === undefined ? '' : ` to ${quoteName(node)}`}`,
  );

export const setGroupProperty = (group: string, name: string, value: unknown): Action =>
  simulated(
    createAction(
      'Set',
      `Set ${name} of ${group}`,
      ['group set', shellQuote(group), formatAssignment(name, value)],
      {
        method: 'PATCH',
        path: `/groups/${encodeSegment(group)}`,
        body: { Properties: { [name]: value } },
      },
    ),
  );

// ---- resources

export const onlineResource = (resource: string): Action =>
  simulated(
    createAction(
      'Bring Online',
      `Bring ${resource} and its dependencies online`,
      ['resource online', shellQuote(resource)],
      post(`/resources/${encodeSegment(resource)}/online`, {}),
    ),
    `online ${quoteName(resource)}`,
  );

export const offlineResource = (resource: string): Action =>
  simulated(
    createAction(
      'Take Offline',
      `Take ${resource} and its dependent resources offline`,
      ['resource offline', shellQuote(resource)],
      post(`/resources/${encodeSegment(resource)}/offline`, {}),
    ),
    `offline ${quoteName(resource)}`,
  );

export const failResource = (resource: string): Action =>
  simulated(
    createAction(
      'Simulate Failure',
      `Simulate a failure of ${resource} to test its restart policy`,
      ['resource fail', shellQuote(resource)],
      post(`/resources/${encodeSegment(resource)}/fail`, {}),
    ),
    `fail ${quoteName(resource)} on request`,
  );

export const restartResource = (resource: string): Action =>
  simulated(
    createAction(
      'Restart',
      `Take ${resource} offline, then bring it online`,
      ['resource restart', shellQuote(resource)],
      post('/commands', { Words: ['resource', 'restart', '--', resource] }),
    ),
    `restart ${quoteName(resource)}`,
  );

export const setResourceProperty = (resource: string, name: string, value: unknown): Action =>
  simulated(
    createAction(
      'Set',
      `Set ${name} of ${resource}`,
      ['resource set', shellQuote(resource), formatAssignment(name, value)],
      {
        method: 'PATCH',
        path: `/resources/${encodeSegment(resource)}`,
        body: { Properties: { [name]: value } },
      },
    ),
  );

export const setResourceParameter = (resource: string, name: string, value: unknown): Action => ({
  ...simulated(
    createAction(
      'Set',
      `Set ${name} of ${resource}`,
      ['resource params', shellQuote(resource), formatAssignment(name, value)],
      {
        method: 'PATCH',
        path: `/resources/${encodeSegment(resource)}/parameters`,
        body: { [name]: value },
      },
    ),
  ),
  followUp: restartForNewProperties(resource),
});

export const restartForNewProperties = (resource: string): FollowUp => ({
  resource,
  ...restartResource(resource),
  label: `Restart ${resource}`,
});

export const setTypeProperty = (type: string, name: string, value: unknown): Action =>
  createAction(
    'Set',
    `Set ${name} of ${type}`,
    ['restype properties', shellQuote(type), formatAssignment(name, value)],
    {
      method: 'PATCH',
      path: `/resource-types/${encodeSegment(type)}`,
      body: { Properties: { [name]: value } },
    },
  );

// ---- the lab

export const killNode = (node: string): Action =>
  simulated(
    createAction(
      'Kill',
      `Simulate a power failure on ${node}`,
      ['lab kill', shellQuote(node)],
      post(`/lab/nodes/${encodeSegment(node)}/kill`),
    ),
    `kill ${quoteName(node)}`,
  );

/** Kills the nodes simultaneously: one by one, dynamic quorum would let the rest survive. */
export const killNodes = (nodes: readonly string[]): Action =>
  simulated(
    createAction(
      'Kill',
      `Simulate a power failure that affects ${nodes.join(' and ')} at the same time`,
      ['lab kill', ...nodes.map(shellQuote)],
      post('/lab/kill', { Nodes: nodes }),
    ),
    `kill ${nodes.map(quoteName).join(' ')}`,
  );

export const freezeNode = (node: string): Action =>
  simulated(
    createAction(
      'Freeze',
      `Suspend every process on ${node}, as if the machine had hung`,
      ['lab freeze', shellQuote(node)],
      post(`/lab/nodes/${encodeSegment(node)}/freeze`),
    ),
    `freeze ${quoteName(node)}`,
  );

export const thawNode = (node: string): Action =>
  simulated(
    createAction(
      'Thaw',
      `Resume the suspended processes on ${node}`,
      ['lab thaw', shellQuote(node)],
      post(`/lab/nodes/${encodeSegment(node)}/thaw`),
    ),
    `thaw ${quoteName(node)}`,
  );

/** How long the start of a node may take, in milliseconds: joining waits for a quorum. */
const START_TIMEOUT_MS = 80_000;

/** Starts a node whose store is damaged or lost, rebuilding it from the other nodes. */
export const rebuildNode = (node: string): Action =>
  createAction(
    'Rebuild',
    `Rebuild ${node} from the data on the other nodes, and keep its old store as a backup`,
    ['lab start', shellQuote(node), '--rebuild'],
    {
      ...post(`/lab/nodes/${encodeSegment(node)}/start`, { Rebuild: true }),
      timeoutMs: START_TIMEOUT_MS,
    },
  );

export const startNode = (node: string): Action =>
  simulated(
    createAction('Start', `Start ${node} again`, ['lab start', shellQuote(node)], {
      ...post(`/lab/nodes/${encodeSegment(node)}/start`),
      timeoutMs: START_TIMEOUT_MS,
    }),
    `start ${quoteName(node)}`,
  );

/** Makes a node form a cluster alone. A running node is stopped first, as Windows also requires. */
export const forceQuorum = (node: string, isStopped: boolean): Action => ({
  label: 'Force Quorum',
  hint: `${node} forms a cluster alone, and its configuration becomes authoritative`,
  command: `${isStopped ? '' : `cluster lab kill ${shellQuote(node)} && `}cluster node start ${shellQuote(node)} --force-quorum`,
  lines: [...(isStopped ? [] : [`kill ${quoteName(node)}`]), `force ${quoteName(node)}`],
  requests: [
    ...(isStopped ? [] : [post(`/lab/nodes/${encodeSegment(node)}/kill`)]),
    {
      ...post(`/lab/nodes/${encodeSegment(node)}/start`, { ForceQuorum: true }),
      timeoutMs: START_TIMEOUT_MS,
    },
  ],
});

export const setStorage = (node: string, cut: boolean): Action =>
  simulated(
    createAction(
      cut ? 'Cut storage' : 'Restore storage',
      cut
        ? `Disconnect ${node} from the disks and the witness`
        : `Reconnect ${node} to the disks and the witness`,
      [cut ? 'lab cut storage of' : 'lab restore storage of', shellQuote(node)],
      { method: 'PUT', path: '/lab/storage', body: { Node: node, Cut: cut } },
    ),
    `${cut ? 'cut' : 'restore'} storage of ${quoteName(node)}`,
  );

export const killSite = (site: string): Action =>
  simulated(
    createAction(
      `Kill site ${site}`,
      `Simulate a power failure at ${site}`,
      ['lab kill site', shellQuote(site)],
      post(`/lab/sites/${encodeSegment(site)}`, { Action: 'Kill' }),
    ),
    `kill site ${quoteName(site)}`,
  );

export const startSite = (site: string): Action =>
  simulated(
    createAction(
      `Start site ${site}`,
      `Restore the power at ${site}, and start its nodes`,
      ['lab start site', shellQuote(site)],
      {
        ...post(`/lab/sites/${encodeSegment(site)}`, { Action: 'Start' }),
        timeoutMs: START_TIMEOUT_MS,
      },
    ),
    `start site ${quoteName(site)}`,
  );

/** Cuts or restores the link between two sites or, if `other` is null, all links of `site`. */
export function setSiteLink(site: string, other: string | null, cut: boolean): Action {
  const verb = cut ? 'cut' : 'restore';
  const ends = other === null ? [site] : [site, other];
  const links = other === null ? `all links to ${site}` : `the link between ${site} and ${other}`;
  const label = `${cut ? 'Cut' : 'Restore'} ${links}`;
  return simulated(
    createAction(
      label,
      label,
      [`lab ${verb} site`, ...ends.map(shellQuote)],
      post(`/lab/sites/${encodeSegment(site)}`, { Action: 'Cut', To: other, Cut: cut }),
    ),
    `${verb} site ${ends.map(quoteName).join(' ')}`,
  );
}

export const cutWitness = (resource: string): Action =>
  simulated(
    createAction('Cut witness', 'Disconnect all nodes from the witness', ['lab cut witness'], {
      method: 'PUT',
      path: '/lab/storage',
      body: { Device: resource, Cut: true },
    }),
    'cut witness',
  );

export const restoreWitness = (resource: string): Action =>
  simulated(
    createAction('Restore witness', 'Reconnect all nodes to the witness', ['lab restore witness'], {
      method: 'PUT',
      path: '/lab/storage',
      body: { Device: resource, Cut: false },
    }),
    'restore witness',
  );

export const setLink = (from: string, to: string, cut: boolean): Action =>
  simulated(
    createAction(
      cut ? 'Cut' : 'Restore',
      cut
        ? `Block all traffic between ${from} and ${to}`
        : `Restore the link between ${from} and ${to}`,
      [cut ? 'lab cut' : 'lab restore', shellQuote(from), shellQuote(to)],
      { method: 'PUT', path: '/lab/links', body: { From: from, To: to, Cut: cut, BothWays: true } },
    ),
    `${cut ? 'cut' : 'restore'} ${quoteName(from)} ${quoteName(to)}`,
  );

/** Cuts the links between the sides at the same instant, and restores all other links. */
export const partition = (sides: readonly string[][]): Action =>
  simulated(
    createAction(
      'Partition',
      'Split the network',
      ['lab partition', sides.map((side) => side.map(shellQuote).join(' ')).join(" '|' ")],
      { method: 'PUT', path: '/lab/partition', body: { Sides: sides } },
    ),
    `partition ${sides.map((side) => side.map(quoteName).join(' ')).join(' | ')}`,
  );

/** The lab responds when it is ready. Its nodes may first have to wait a minute to rejoin. */
const RESET_TIMEOUT_MS = 600_000;

export const resetRunningLab = (): Action =>
  createAction(
    'Reset',
    'Undo all faults, return each role to its starting node, and clear the incidents',
    ['lab reset'],
    { ...post('/lab/reset'), timeoutMs: RESET_TIMEOUT_MS },
  );

export const restoreStartingConfiguration = (): Action => ({
  ...createAction(
    'Restore Starting Configuration',
    'Create the cluster again as it was when the lab was created',
    ['lab reset --configuration'],
    { ...post('/lab/reset', { Configuration: true }), timeoutMs: RESET_TIMEOUT_MS },
  ),
  warning:
    'All changes to the nodes, roles and settings are lost, as are the logs. The data on the disks is kept.',
  // Everything that this page has loaded belongs to the old cluster.
  finish: async () => location.reload(),
});

function formatAssignment(name: string, value: unknown): string {
  const text = Array.isArray(value) ? value.join(',') : String(value === null ? '' : value);
  return shellQuote(`${name}=${text}`);
}
