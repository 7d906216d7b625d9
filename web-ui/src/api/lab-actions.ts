/** Actions, as in `actions.ts`, that manage a lab's nodes and disks. */
import {
  combine,
  command,
  offlineAndWait,
  onlineResource,
  request,
  routed,
  withTimeout,
  type Action,
} from './actions';
import type { Group, Resource } from './types';

/** A join takes a moment, but the lab lets a node try for a minute. */
const JOIN_TIMEOUT_MS = 90_000;

/** If `name` is empty, the lab chooses one. The name of an evicted node makes that node rejoin. */
export function addNode(name: string, subnets: readonly number[] = []): Action {
  const hint = `Start ${name || 'a new node'} and add it to the cluster`;
  const names = name === '' ? [] : [name];
  const action = command('Add', hint, ['lab add', ...names], { subnet: subnets.map(String) });
  if (subnets.length === 0) return withTimeout(JOIN_TIMEOUT_MS, action);

  // `/lab/commands` refuses `--subnet`.
  const add = request('POST', ['lab', 'nodes'], { Name: name || null, Subnets: subnets });
  return withTimeout(JOIN_TIMEOUT_MS, { ...action, steps: [add], lines: undefined });
}

export const removeNode = (name: string): Action =>
  routed(
    'Remove',
    `Delete ${name}'s node folder and log`,
    ['lab remove', name],
    request('DELETE', ['lab', 'nodes', name]),
  );

export const placeWitness = (site: string): Action =>
  routed(
    'Move',
    `Move the witness to ${site}`,
    ['lab site', site, '--witness'],
    request('POST', ['lab', 'sites', site], { Action: 'Place', Witness: true }),
  );

/** Unplugs or plugs in a node's cable to the lab's network with this number. */
export const setCable = (node: string, network: number, cut: boolean): Action =>
  command(
    cut ? 'Unplug cable' : 'Plug in cable',
    cut ? `Disconnect ${node} from this network` : `Reconnect ${node} to this network`,
    [`lab ${cut ? 'cut' : 'restore'} network ${network} of`, node],
  );

export const attachDisk = (): Action =>
  routed(
    'Attach a spare disk',
    'Attach an empty disk to all nodes',
    ['lab add-disk'],
    request('POST', ['lab', 'disks']),
  );

export const addDisk = (disk: string): Action =>
  routed(
    'Add Disk',
    `Add ${disk} to Available Storage and bring the disk online`,
    ['disk add', disk],
    request('POST', ['disks', disk, 'resource'], {}),
  );

/** Moves a disk to a role, or back to Available Storage. */
export function assignDisk(
  disk: Pick<Resource, 'Name' | 'State' | 'OwnerNode'>,
  group: Pick<Group, 'Name' | 'OwnerNode'>,
): Action {
  const move = command(`Assign to ${group.Name}`, `Move ${disk.Name} to ${group.Name}`, [
    'resource move-group',
    disk.Name,
    group.Name,
  ]);
  if (disk.OwnerNode === group.OwnerNode || disk.State === 'Offline') return move;

  // A running resource cannot join a group that is on another node.
  return combine(move.label, move.hint, [
    offlineAndWait(disk.Name),
    move,
    onlineResource(disk.Name),
  ]);
}

export const shareDisk = (resource: string): Action =>
  command('Add to Cluster Shared Volumes', `Mount ${resource} on every node`, [
    'disk share',
    resource,
  ]);

export const unshareDisk = (resource: string): Action =>
  command(
    'Remove from Cluster Shared Volumes',
    `Return ${resource} to Available Storage. Its files are kept`,
    ['disk unshare', resource],
  );

export const setRedirectedAccess = (volume: string, isOn: boolean): Action =>
  command(
    `Turn ${isOn ? 'on' : 'off'} redirected access`,
    isOn ? `Access ${volume} through its coordinator` : `Access ${volume} directly`,
    ['group params', volume, `RedirectedAccess:DWORD=${Number(isOn)}`],
  );
