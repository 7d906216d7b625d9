/**
 * Each button's action as data.
 *
 * Most actions are only the words of a `cluster` command, which the cluster or a simulation
 * validates and carries out. An action has a REST request only if `POST /commands` cannot do the
 * same.
 */
import { join as shellJoin } from 'shlex';
import { encodeSegment, type ApiRequest, type Method } from './client';
import type { Command } from './commands';
import type { Schemas } from './types';

export interface Action {
  /** The button's text. */
  label: string;
  /** The equivalent command line. */
  command: string;
  /** Sent in order. The first that fails ends the action. */
  steps: (Command | ApiRequest)[];
  /** Runs after the steps. */
  finish?: () => Promise<void>;
  /** The lines that a simulation runs. An action without them cannot be simulated. */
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
  /** The button shows the cluster's note itself, so no toast is needed. */
  showsNote?: boolean;
}

/** A restart of a resource. Any other restart of that resource makes it unnecessary. */
export interface FollowUp extends Action {
  resource: string;
}

/** A command's verb, such as `group move`, followed by its positional arguments. */
type VerbAndArguments = [verb: string, ...args: string[]];
/** `true` is a flag, a list repeats its option, and `false` or `undefined` leaves it out. */
type Options = Record<string, string | readonly string[] | boolean | undefined>;

/** The arguments of the program `cluster`. Names may begin with a hyphen. */
function toWords([verb, ...args]: VerbAndArguments, options: Options = {}): string[] {
  const optionWords = Object.entries(options).flatMap(([name, values = false]) => {
    if (typeof values === 'boolean') return values ? [`--${name}`] : [];
    return [values]
      .flat()
      .flatMap((value) => (value.startsWith('-') ? [`--${name}=${value}`] : [`--${name}`, value]));
  });

  if (args.some((argument) => argument.startsWith('-')))
    return [...verb.split(' '), ...optionWords, '--', ...args];
  return [...verb.split(' '), ...args, ...optionWords];
}

/** The action that sends these words to the cluster or to a simulation. */
export function fromWords(label: string, hint: string, words: string[]): Action {
  const line = shellJoin(['cluster', ...words]);
  return { label, hint, command: line, steps: [{ words }], lines: [line] };
}

export const command = (
  label: string,
  hint: string,
  args: VerbAndArguments,
  options?: Options,
): Action => fromWords(label, hint, toWords(args, options));

/** An action that needs a route of its own. The command in `args` is only shown. */
export const routed = (
  label: string,
  hint: string,
  args: VerbAndArguments,
  request: ApiRequest,
): Action => ({
  label,
  hint,
  command: `cluster ${args[0]} ${shellJoin(args.slice(1))}`.trimEnd(),
  steps: [request],
});

export const request = (
  method: Method,
  segments: string[],
  body?: unknown,
  query = '',
): ApiRequest => ({
  method,
  path: `/${segments.map(encodeSegment).join('/')}${query}`,
  body,
});

/** The same action, for a response that may take longer than usual. */
export const withTimeout = (timeoutMs: number, action: Action): Action => ({
  ...action,
  steps: action.steps.map((step) => ({ ...step, timeoutMs })),
});

/** Several actions in order, as one. It stops at the first that fails. */
export const combine = (label: string, hint: string, parts: readonly Action[]): Action => ({
  label,
  hint,
  command: parts.map((part) => part.command).join(' && '),
  steps: parts.flatMap((part) => part.steps),
  lines: parts.every((part) => part.lines !== undefined)
    ? parts.flatMap((part) => part.lines ?? [])
    : undefined,
});

/** Longer than the 60 seconds that `--wait` waits by default. */
export const WAIT_TIMEOUT_MS = 75_000;

// ---- properties

/**
 * Sets a property with `NAME=VALUE`. A value that this syntax would change is sent to `path` as
 * JSON instead.
 */
export function setProperty(
  args: VerbAndArguments,
  path: string[],
  name: string,
  value: unknown,
): Action {
  const hint = `Set ${name} of ${args[1] ?? 'the cluster'}`;
  const text = Array.isArray(value) ? value.join(',') : String(value ?? '');
  const action = command('Set', hint, [...args, `${name}=${text}`]);

  // `NAME=` resets the property, and a list is split at commas and semicolons and then trimmed.
  const isEmpty = text === '' && value !== null;
  const hasSeparator = Array.isArray(value) && value.some((item) => /[,;]|^\s|\s$/.test(item));
  // The cluster's binary properties are Base64 on the page, but hexadecimal in a command.
  const isBinary = args[0] === 'properties' && /Security ?Descriptor$/.test(name);
  if (!isEmpty && !hasSeparator && !isBinary && !/[:=]/.test(name)) return action;

  const values = { [name]: value };
  const body = args[0].endsWith('params') ? values : { Properties: values };
  return { ...action, steps: [request('PATCH', path, body)] };
}

export const setClusterProperty = (name: string, value: unknown): Action =>
  setProperty(['properties'], ['cluster'], name, value);

export const setNodeProperty = (node: string, name: string, value: unknown): Action =>
  setProperty(['node properties', node], ['nodes', node], name, value);

export const setGroupProperty = (group: string, name: string, value: unknown): Action =>
  setProperty(['group set', group], ['groups', group], name, value);

export const setResourceProperty = (resource: string, name: string, value: unknown): Action =>
  setProperty(['resource set', resource], ['resources', resource], name, value);

export const setResourceParameter = (resource: string, name: string, value: unknown): Action => ({
  ...setProperty(['resource params', resource], ['resources', resource, 'parameters'], name, value),
  followUp: restartForNewProperties(resource),
});

export const setTypeProperty = (type: string, name: string, value: unknown): Action =>
  setProperty(['restype properties', type], ['resource-types', type], name, value);

// ---- nodes

export const stopNode = (node: string): Action => ({
  ...command('Stop Cluster Service', `Stop the Cluster service on ${node}`, ['node stop', node]),
  warning: `The roles on ${node} move to other nodes before the service stops. If the remaining nodes do not have quorum, the whole cluster stops.`,
});

export const pauseNode = (node: string, drain: boolean): Action =>
  command(
    drain ? 'Pause: Drain Roles' : 'Pause: Do Not Drain Roles',
    drain
      ? `Pause ${node} and move its roles to other nodes`
      : `Pause ${node} and leave its roles running`,
    ['node pause', node],
    { drain },
  );

export const resumeNode = (
  node: string,
  failback: Schemas['FailbackMode'] = 'NoFailback',
): Action =>
  command(
    failback === 'Immediate' ? 'Resume: Fail Roles Back' : 'Resume: Do Not Fail Roles Back',
    failback === 'Immediate'
      ? `Resume ${node} and move the drained roles back`
      : `Allow ${node} to host roles again`,
    ['node resume', node],
    { failback: failback !== 'NoFailback' && failback },
  );

/** How long the start of a node may take, in milliseconds: joining waits for a quorum. */
export const START_TIMEOUT_MS = 80_000;

export const clearQuarantine = (node: string): Action =>
  withTimeout(
    START_TIMEOUT_MS,
    command('Clear Quarantine', `Allow ${node} to rejoin immediately`, ['node start', node], {
      'clear-quarantine': true,
    }),
  );

// ---- quorum

/** Long enough for a witness to fail to come online, and for the change to be undone. */
export const WITNESS_TIMEOUT_MS = 180_000;

/** The label and the `cluster quorum set` option of each quorum model. */
export const QUORUM_MODELS = {
  NodeMajority: ['Node Majority', 'node-majority'],
  NodeAndDiskMajority: ['Node and Disk Majority', 'node-and-disk-majority'],
  NodeAndFileShareMajority: ['Node and File Share Majority', 'node-and-file-share-majority'],
  DiskOnly: ['No Majority: Disk Only', 'disk-only'],
} as const;
export type QuorumModel = keyof typeof QUORUM_MODELS;

/** Sets the quorum model; `witness` names the quorum resource. */
export const setQuorum = (model: QuorumModel, witness?: string): Action => {
  const [label, option] = QUORUM_MODELS[model];

  let hint = 'Only the nodes vote';
  if (witness !== undefined)
    hint = model === 'DiskOnly' ? `Only ${witness} votes` : `The nodes and ${witness} vote`;

  const action = command(label, hint, ['quorum set'], { [option]: witness ?? true });
  return withTimeout(WITNESS_TIMEOUT_MS, action);
};

// ---- groups

/** Brings a group online on `node`, or on its owner if none is given. */
export const onlineGroup = (group: string, node?: string): Action =>
  command('Start Role', `Bring ${group} online`, ['group online', group], { node });

export const offlineGroup = (group: string): Action =>
  command('Stop Role', `Take ${group} offline`, ['group offline', group]);

/** Moves a group to `node`, or to the best possible node if none is given. */
export const moveGroup = (group: string, node?: string): Action =>
  command(
    node ?? 'Best Possible Node',
    `Move ${group} to ${node ?? 'the best possible node'}`,
    ['group move', group],
    { node },
  );

// ---- resources

export const onlineResource = (resource: string): Action =>
  command('Bring Online', `Bring ${resource} and its dependencies online`, [
    'resource online',
    resource,
  ]);

export const offlineResource = (resource: string, options?: { wait: boolean }): Action =>
  command(
    'Take Offline',
    `Take ${resource} and its dependent resources offline`,
    ['resource offline', resource],
    options,
  );

/** For a step that must not begin until the resource has stopped. */
export const offlineAndWait = (resource: string): Action =>
  withTimeout(WAIT_TIMEOUT_MS, offlineResource(resource, { wait: true }));

export const failResource = (resource: string): Action =>
  command('Simulate Failure', `Simulate a failure of ${resource} to test its restart policy`, [
    'resource fail',
    resource,
  ]);

export const restartResource = (resource: string): Action =>
  command('Restart', `Take ${resource} offline, then bring it online`, [
    'resource restart',
    resource,
  ]);

export const restartForNewProperties = (resource: string): FollowUp => ({
  resource,
  ...restartResource(resource),
  label: `Restart ${resource}`,
});

// ---- the lab

export const killNode = (node: string): Action =>
  command('Kill', `Simulate a power failure on ${node}`, ['lab kill', node]);

/** Kills the nodes simultaneously: one by one, dynamic quorum would let the rest survive. */
export const killNodes = (nodes: readonly string[]): Action =>
  command('Kill', `Simulate a power failure that affects ${nodes.join(' and ')} at the same time`, [
    'lab kill',
    ...nodes,
  ]);

export const freezeNode = (node: string): Action =>
  command('Freeze', `Suspend every process on ${node}, as if the machine had hung`, [
    'lab freeze',
    node,
  ]);

export const thawNode = (node: string): Action =>
  command('Thaw', `Resume the suspended processes on ${node}`, ['lab thaw', node]);

/** Starts a node whose store is damaged or lost, rebuilding it from the other nodes. */
export const rebuildNode = (node: string): Action =>
  routed(
    'Rebuild',
    `Rebuild ${node} from the data on the other nodes, and keep its old store as a backup`,
    ['lab start', node, '--rebuild'],
    {
      ...request('POST', ['lab', 'nodes', node, 'start'], { Rebuild: true }),
      timeoutMs: START_TIMEOUT_MS,
    },
  );

export const startNode = (node: string): Action =>
  withTimeout(START_TIMEOUT_MS, command('Start', `Start ${node} again`, ['lab start', node]));

/** Makes a node form a cluster alone. A running node is stopped first, as Windows also requires. */
export function forceQuorum(node: string, isStopped: boolean): Action {
  const label = 'Force Quorum';
  const hint = `${node} forms a cluster alone, and its configuration becomes authoritative`;
  const start = command(label, hint, ['node start', node], { 'force-quorum': true });
  const action = isStopped ? start : combine(label, hint, [killNode(node), start]);
  return withTimeout(START_TIMEOUT_MS, action);
}

export const setStorage = (node: string, cut: boolean): Action =>
  command(
    cut ? 'Cut storage' : 'Restore storage',
    cut
      ? `Disconnect ${node} from the disks and the witness`
      : `Reconnect ${node} to the disks and the witness`,
    [cut ? 'lab cut storage of' : 'lab restore storage of', node],
  );

export const killSite = (site: string): Action =>
  command(`Kill site ${site}`, `Simulate a power failure at ${site}`, ['lab kill site', site]);

export const startSite = (site: string): Action =>
  withTimeout(
    START_TIMEOUT_MS,
    command(`Start site ${site}`, `Restore the power at ${site}, and start its nodes`, [
      'lab start site',
      site,
    ]),
  );

/** Cuts or restores the link between two sites or, if `other` is null, all links of `site`. */
export function setSiteLink(site: string, other: string | null, cut: boolean): Action {
  const ends = other === null ? [site] : [site, other];
  const links = other === null ? `all links to ${site}` : `the link between ${site} and ${other}`;
  const label = `${cut ? 'Cut' : 'Restore'} ${links}`;
  return command(label, label, [cut ? 'lab cut site' : 'lab restore site', ...ends]);
}

/** Replaces the one-way delay, the jitter and the packet loss of the link between two sites. */
export function setLinkQuality(
  site: string,
  other: string,
  { latencyMs, jitterMs, lossPercent }: Record<'latencyMs' | 'jitterMs' | 'lossPercent', number>,
): Action {
  const values = [
    ...(latencyMs > 0 ? ['latency', `${latencyMs}ms`] : []),
    ...(jitterMs > 0 ? ['jitter', `${jitterMs}ms`] : []),
    ...['loss', `${lossPercent}%`],
  ];
  const hint = `Set the delay and the packet loss between ${site} and ${other}`;
  return command('Apply', hint, ['lab link', site, other, ...values]);
}

export const cutWitness = (): Action =>
  command('Cut witness', 'Disconnect all nodes from the witness', ['lab cut witness']);

export const restoreWitness = (): Action =>
  command('Restore witness', 'Reconnect all nodes to the witness', ['lab restore witness']);

export const setLink = (from: string, to: string, cut: boolean): Action =>
  command(
    cut ? 'Cut' : 'Restore',
    cut
      ? `Block all traffic between ${from} and ${to}`
      : `Restore the link between ${from} and ${to}`,
    [cut ? 'lab cut' : 'lab restore', from, to],
  );

/** Cuts the links between the sides at the same instant, and restores all other links. */
export const partition = (sides: readonly string[][]): Action =>
  command('Partition', 'Split the network', [
    'lab partition',
    ...sides.flatMap((side, i) => (i === 0 ? side : ['|', ...side])),
  ]);

/** The lab responds when it is ready. Its nodes may first have to wait a minute to rejoin. */
const RESET_TIMEOUT_MS = 600_000;

export const resetRunningLab = (): Action =>
  routed(
    'Reset',
    'Undo all faults, return each role to its starting node, and clear the incidents',
    ['lab reset'],
    { ...request('POST', ['lab', 'reset']), timeoutMs: RESET_TIMEOUT_MS },
  );

export const restoreStartingConfiguration = (): Action => ({
  ...routed(
    'Restore Starting Configuration',
    'Create the cluster again as it was when the lab was created',
    ['lab reset --configuration'],
    { ...request('POST', ['lab', 'reset'], { Configuration: true }), timeoutMs: RESET_TIMEOUT_MS },
  ),
  warning:
    'All changes to the nodes, roles and settings are lost, as are the logs. The data on the disks is kept.',
  // Everything that this page has loaded belongs to the old cluster.
  finish: async () => location.reload(),
});
