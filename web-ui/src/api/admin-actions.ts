/**
 * Button actions (see `actions.ts`) for the object lists, the resource type and network pages, and
 * a resource's trace.
 */
import {
  combine,
  command,
  offlineAndWait,
  request,
  routed,
  setProperty,
  withTimeout,
  type Action,
} from './actions';
import type { ApiRequest } from './client';
import type { EntryPointFault } from './types';

// ---- renaming

/** An object that can be renamed. Nodes and resource types cannot. */
export interface Renamable {
  kind: 'cluster' | 'group' | 'resource' | 'network' | 'interface' | CollectionKind;
  name: string;
}

export function renameObject({ kind, name }: Renamable, newName: string): Action {
  const hint = `Rename ${name} to ${newName}`;
  if (kind === 'cluster') return command('Rename', hint, ['rename', newName]);
  return command('Rename', hint, [`${kind} rename`, name, newName]);
}

// ---- deleting

export const deleteGroup = (group: string): Action =>
  command('Remove', `Remove ${group} and all its resources`, ['group delete', group], {
    force: true,
  });

export const deleteResource = (resource: string): Action =>
  command('Remove', `Remove ${resource} and its properties`, ['resource delete', resource]);

/** The cluster deletes only a resource that has stopped. */
export const stopAndDeleteResource = (resource: string): Action =>
  combine('Remove', `Take ${resource} offline and remove it`, [
    offlineAndWait(resource),
    deleteResource(resource),
  ]);

export const evictNode = (node: string): Action => ({
  ...command('Evict', `Evict ${node} from the cluster`, ['node evict', node]),
  warning: `${node} will no longer vote or host roles. To use the node again, add it back to the cluster.`,
});

// ---- group sets and affinity rules

/** The noun in the `cluster` command. */
export type CollectionKind = 'group-set' | 'affinity-rule';

export const createGroupSet = (name: string): Action =>
  command('Create', `Create the set ${name}`, ['group-set create', name]);

export const createAffinityRule = (name: string, type: string): Action =>
  command('Create', `Create the rule ${name}`, ['affinity-rule create', name], { type });

export const deleteCollection = (kind: CollectionKind, name: string): Action =>
  command('Delete', `Delete ${name} but keep its roles`, [`${kind} delete`, name]);

export const setMembership = (
  kind: CollectionKind,
  name: string,
  group: string,
  isMember: boolean,
): Action =>
  command(
    `${isMember ? 'Add' : 'Remove'} ${group}`,
    isMember ? `Add ${group} to ${name}` : `Remove ${group} from ${name}`,
    [`${kind} ${isMember ? 'add' : 'remove'}`, name, group],
  );

// ---- networks

export const setNetworkOrder = (networks: string[]): Action =>
  command('Give top priority', `Use the networks in this order: ${networks.join(', ')}`, [
    'network priority',
    ...networks,
  ]);

export const setNetworkProperty = (network: string, name: string, value: unknown): Action =>
  setProperty(['network properties', network], ['networks', network], name, value);

// ---- resource types

export const registerType = (type: string, library: string): Action =>
  routed(
    'Register',
    `Register ${type} with the cluster`,
    ['restype register', type, '--dll', library],
    request('POST', ['resource-types', type], { DllName: library }),
  );

export const unregisterType = (type: string): Action =>
  command('Unregister', `Unregister ${type} but keep its library on disk`, [
    'restype unregister',
    type,
  ]);

/** The service responds when it has moved or restarted every role that uses the library. */
const RELOAD_TIMEOUT_MS = 3_600_000;

export const reloadType = (type: string): Action => ({
  ...withTimeout(
    RELOAD_TIMEOUT_MS,
    command(
      'Reload the library',
      'Load the latest build from disk. Each running role moves to another node, or restarts if it cannot move',
      ['restype reload', type],
    ),
  ),
  lines: undefined,
  showsNote: true,
});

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
  routed(
    'Set',
    `Choose what happens when ${type} makes a forbidden API call`,
    ['dll guard', type, mode],
    setTypeValue(type, { Name: 'CallGuard', Type: 'REG_SZ', Value: mode }),
  );

export const setVerifier = (type: string, isOn: boolean): Action =>
  routed(
    isOn ? 'Turn on' : 'Turn off',
    'The change takes effect the next time each resource comes online',
    ['dll verifier', type, isOn ? 'on' : 'off'],
    setTypeValue(type, { Name: 'Verifier', Type: 'REG_DWORD', Value: Number(isOn) }),
  );

// ---- entry points

export const callHealthCheck = (resource: string, entryPoint: 'LooksAlive' | 'IsAlive'): Action =>
  routed(
    entryPoint,
    `Call ${entryPoint} now. The cluster treats the call as a regular health check`,
    ['resource call', resource, entryPoint],
    request('POST', ['resources', resource, 'health-check'], { EntryPoint: entryPoint }),
  );

export const terminateResource = (resource: string): Action =>
  command('Terminate', `Take ${resource} offline without a clean stop`, [
    'resource call',
    resource,
    'Terminate',
  ]);

export const sendControlCode = (resource: string, code: number): Action =>
  routed(
    'Send',
    `Send the control code to ${resource}`,
    ['resource control', resource, `0x${code.toString(16).padStart(8, '0')}`],
    request('POST', ['resources', resource, 'control'], { Code: code }),
  );

export function injectFault(resource: string, fault: EntryPointFault): Action {
  let value: string[] = [];
  if (fault.Fault === 'Fail') value = [String(fault.Code)];
  else if (fault.Fault === 'Delay') value = [`${fault.DelayMs}ms`];

  return command(
    'Inject',
    `Inject a fault into the ${fault.EntryPoint} entry point of ${resource}`,
    ['resource fault', resource, fault.EntryPoint, fault.Fault.toLowerCase(), ...value],
    { once: fault.Once, node: fault.Nodes },
  );
}

export const clearFaults = (resource: string): Action =>
  command(
    'Remove',
    'Remove all injected faults and release any blocked calls',
    ['resource fault', resource],
    { clear: true },
  );
