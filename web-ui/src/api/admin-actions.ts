/**
 * Button actions (see `actions.ts`) for the object lists, the resource type and network pages, and
 * a resource's trace.
 */
import { quote as shellQuote } from 'shlex';
import { quoteName } from '../sim/scenario-lines';
import { combine, offlineResource, simulated, waiting, type Action } from './actions';
import { encodeSegment, type ApiRequest, type Method } from './client';
import type { EntryPointFault } from './types';

/** How long a reload waits for each role to move away, in seconds. */
const MOVE_WAIT_S = 60;

/** `words` is the command line after `cluster`; all but the first element are quoted. */
export function action(
  label: string,
  hint: string,
  words: [string, ...string[]],
  ...requests: ApiRequest[]
): Action {
  const [verb, ...args] = words;
  return { label, hint, command: ['cluster', verb, ...args.map(shellQuote)].join(' '), requests };
}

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

// ---- renaming

/** An object that can be renamed. Nodes and resource types cannot. */
export interface Renamable {
  kind: 'cluster' | 'group' | 'resource' | 'network' | 'interface' | CollectionKind;
  name: string;
}

export function renameObject({ kind, name }: Renamable, newName: string): Action {
  const hint = `Rename ${name} to ${newName}`;
  const patch = (path: string[]) => request('PATCH', path, { Name: newName });
  if (kind === 'cluster')
    return simulated(action('Rename', hint, ['rename', newName], patch(['cluster'])));

  const collection = kind === 'interface' ? 'network-interfaces' : `${kind}s`;
  return simulated(
    action('Rename', hint, [`${kind} rename`, name, newName], patch([collection, name])),
  );
}

// ---- deleting

export const deleteGroup = (group: string): Action =>
  simulated(
    action(
      'Remove',
      `Remove ${group} and all its resources`,
      ['group delete', group, '--force'],
      request('DELETE', ['groups', group], undefined, '?force=true'),
    ),
    `delete ${quoteName(group)} force`,
  );

export const deleteResource = (resource: string): Action =>
  simulated(
    action(
      'Remove',
      `Remove ${resource} and its properties`,
      ['resource delete', resource],
      request('DELETE', ['resources', resource]),
    ),
    `delete ${quoteName(resource)}`,
  );

/** The cluster deletes only a resource that has stopped. */
export const stopAndDeleteResource = (resource: string): Action =>
  combine('Remove', `Take ${resource} offline and remove it`, [
    simulated(waiting(offlineResource(resource))),
    simulated(deleteResource(resource)),
  ]);

export const evictNode = (node: string): Action => ({
  ...simulated(
    action(
      'Evict',
      `Evict ${node} from the cluster`,
      ['node evict', node],
      request('DELETE', ['nodes', node]),
    ),
    `evict ${quoteName(node)}`,
  ),
  warning: `${node} will no longer vote or host roles. To use the node again, add it back to the cluster.`,
});

// ---- group sets and affinity rules

/** The noun in the `cluster` command. The REST path uses its plural. */
export type CollectionKind = 'group-set' | 'affinity-rule';

export const createGroupSet = (name: string): Action =>
  action(
    'Create',
    `Create the set ${name}`,
    ['group-set create', name],
    request('POST', ['group-sets'], { Name: name }),
  );

export const createAffinityRule = (name: string, type: string): Action =>
  action(
    'Create',
    `Create the rule ${name}`,
    ['affinity-rule create', name, '--type', type],
    request('POST', ['affinity-rules'], { Name: name, RuleType: type }),
  );

export const deleteCollection = (kind: CollectionKind, name: string): Action =>
  action(
    'Delete',
    `Delete ${name} but keep its roles`,
    [`${kind} delete`, name],
    request('DELETE', [`${kind}s`, name]),
  );

export const setMembership = (
  kind: CollectionKind,
  name: string,
  group: string,
  isMember: boolean,
): Action =>
  action(
    `${isMember ? 'Add' : 'Remove'} ${group}`,
    isMember ? `Add ${group} to ${name}` : `Remove ${group} from ${name}`,
    [`${kind} ${isMember ? 'add' : 'remove'}`, name, group],
    request(isMember ? 'PUT' : 'DELETE', [`${kind}s`, name, 'groups', group]),
  );

// ---- networks

export const setNetworkOrder = (networks: string[]): Action =>
  action(
    'Give top priority',
    `Use the networks in this order: ${networks.join(', ')}`,
    ['network priority', ...networks],
    request('PUT', ['networks'], networks),
  );

export const setNetworkProperty = (network: string, name: string, value: unknown): Action =>
  simulated(
    action(
      'Set',
      `Set ${name} of ${network}`,
      ['network properties', network, `${name}=${String(value ?? '')}`],
      request('PATCH', ['networks', network], { Properties: { [name]: value } }),
    ),
  );

// ---- resource types

export const registerType = (type: string, library: string): Action =>
  action(
    'Register',
    `Register ${type} with the cluster`,
    ['restype register', type, '--dll', library],
    request('POST', ['resource-types', type], { DllName: library }),
  );

export const unregisterType = (type: string): Action =>
  action(
    'Unregister',
    `Unregister ${type} but keep its library on disk`,
    ['restype unregister', type],
    request('DELETE', ['resource-types', type]),
  );

/**
 * Reloads the library on every node where it is idle. `groups` are moved first, so that the library
 * is idle on the nodes that hosted them.
 */
export const reloadType = (type: string, groups: readonly string[] = []): Action =>
  action(
    'Reload the library',
    'Load the latest build from disk. Running roles move to another node, where they restart with the new build',
    ['restype reload', type],
    ...groups.map((group) => ({
      ...request('POST', ['groups', group, 'move'], {}, `?wait=${MOVE_WAIT_S}`),
      timeoutMs: (MOVE_WAIT_S + 5) * 1000,
    })),
    request('POST', ['resource-types', type, 'reload']),
  );

export const typeKeyPath = (type: string): string =>
  `/registry?key=${encodeURIComponent(`ResourceTypes\\${type}`)}`;

const setTypeValue = (
  type: string,
  value: { Name: string; Type: string; Value: unknown },
): ApiRequest => ({
  method: 'PUT',
  path: typeKeyPath(type),
  body: { Values: [value] },
});

export const setCallGuard = (type: string, mode: string): Action =>
  action(
    'Set',
    `Choose what happens when ${type} makes a forbidden API call`,
    ['dll guard', type, mode],
    setTypeValue(type, { Name: 'CallGuard', Type: 'REG_SZ', Value: mode }),
  );

export const setVerifier = (type: string, isOn: boolean): Action =>
  action(
    isOn ? 'Turn on' : 'Turn off',
    'The change takes effect the next time each resource comes online',
    ['dll verifier', type, isOn ? 'on' : 'off'],
    setTypeValue(type, { Name: 'Verifier', Type: 'REG_DWORD', Value: Number(isOn) }),
  );

// ---- entry points

export const callHealthCheck = (resource: string, entryPoint: 'LooksAlive' | 'IsAlive'): Action =>
  action(
    entryPoint,
    `Call ${entryPoint} now. The cluster treats the call as a regular health check`,
    ['resource call', resource, entryPoint],
    request('POST', ['resources', resource, 'health-check'], { EntryPoint: entryPoint }),
  );

export const terminateResource = (resource: string): Action =>
  simulated(
    action(
      'Terminate',
      `Take ${resource} offline without a clean stop`,
      ['resource call', resource, 'Terminate'],
      request('POST', ['resources', resource, 'offline'], { Force: true }),
    ),
    `offline ${quoteName(resource)} force`,
  );

export const sendControlCode = (resource: string, code: number): Action =>
  action(
    'Send',
    `Send the control code to ${resource}`,
    ['resource control', resource, `0x${code.toString(16).padStart(8, '0')}`],
    request('POST', ['resources', resource, 'control'], { Code: code }),
  );

export function injectFault(resource: string, fault: EntryPointFault): Action {
  let value: string[] = [];
  if (fault.Fault === 'Fail') value = [String(fault.Code)];
  else if (fault.Fault === 'Delay') value = [`${fault.DelayMs}ms`];

  const options = [
    ...(fault.Once ? ['--once'] : []),
    ...(fault.Nodes ?? []).flatMap((node) => ['--node', node]),
  ];

  return action(
    'Inject',
    `Inject a fault into the ${fault.EntryPoint} entry point of ${resource}`,
    ['resource fault', resource, fault.EntryPoint, fault.Fault.toLowerCase(), ...value, ...options],
    request('POST', ['resources', resource, 'faults'], fault),
  );
}

export const clearFaults = (resource: string): Action =>
  action(
    'Remove',
    'Remove all injected faults and release any blocked calls',
    ['resource fault', resource, '--clear'],
    request('DELETE', ['resources', resource, 'faults']),
  );
