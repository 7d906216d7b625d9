/** Actions, as in `actions.ts`, that manage a lab's nodes and disks. */
import { action, request } from './admin-actions';
import type { Action } from './actions';

/** A join takes a moment, but the lab lets a node try for a minute. */
const JOIN_TIMEOUT_MS = 90_000;

/** If `name` is empty, the lab chooses one. The name of an evicted node makes that node rejoin. */
export const addNode = (name: string, subnets: readonly number[] = []): Action =>
  action(
    'Add',
    `Start ${name || 'a new node'} and add it to the cluster`,
    [
      'lab add',
      ...(name === '' ? [] : [name]),
      ...subnets.flatMap((subnet) => ['--subnet', String(subnet)]),
    ],
    {
      ...request('POST', ['lab', 'nodes'], { Name: name || null, Subnets: subnets }),
      timeoutMs: JOIN_TIMEOUT_MS,
    },
  );

export const removeNode = (name: string): Action =>
  action(
    'Remove',
    `Delete ${name}'s node folder and log`,
    ['lab remove', name],
    request('DELETE', ['lab', 'nodes', name]),
  );

export const attachDisk = (): Action =>
  action(
    'Attach a spare disk',
    'Attach an empty disk to all nodes',
    ['lab add-disk'],
    request('POST', ['lab', 'disks']),
  );

export const addDisk = (disk: string): Action =>
  action(
    'Add Disk',
    `Add ${disk} to Available Storage and bring the disk online`,
    ['disk add', disk],
    request('POST', ['disks', disk, 'resource'], {}),
  );

export const shareDisk = (resource: string): Action =>
  action(
    'Add to Cluster Shared Volumes',
    `Mount ${resource} on every node`,
    ['disk share', resource],
    request('POST', ['resources', resource, 'share'], {}),
  );

export const unshareDisk = (resource: string): Action =>
  action(
    'Remove from Cluster Shared Volumes',
    `Return ${resource} to Available Storage. Its files are kept`,
    ['disk unshare', resource],
    request('POST', ['resources', resource, 'unshare'], {}),
  );

export const setRedirectedAccess = (volume: string, isOn: boolean): Action =>
  action(
    `Turn ${isOn ? 'on' : 'off'} redirected access`,
    isOn ? `Access ${volume} through its coordinator` : `Access ${volume} directly`,
    ['group params', volume, `RedirectedAccess=${Number(isOn)}`],
    request('PATCH', ['groups', volume, 'parameters'], { RedirectedAccess: Number(isOn) }),
  );
