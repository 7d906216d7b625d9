/** Templates for new roles, and the resource names and properties derived from a role's name. */
import { addResource } from './draft';
import type { ResourceDraft, RoleDraft } from './types';

export interface Template {
  title: string;
  roleName: string;
  /** `needs` has the indexes, in this list, of the resources that a resource depends on. */
  resources: {
    suffix: string;
    type: string;
    needs?: number[];
    parameters?: Record<string, string>;
  }[];
}

const ADDRESS = { suffix: 'IP', type: 'IP Address' };
const NAME = { suffix: 'Name', type: 'Network Name', needs: [0] };
const DISK = { suffix: 'Disk', type: 'Physical Disk' };

/**
 * Runs one of the demo's servers at the role's address. WOLFDEN_GUARD is the path of `cluster` on
 * the owner node, where that program may not be on the PATH.
 */
const sampleServer = (name: string, port: number) => ({
  type: 'Generic Application',
  parameters: {
    CommandLine: `"%WOLFDEN_GUARD%" ${name} --address %WOLFDEN_ADDRESS% --port ${port}`,
  },
});

export const TEMPLATES: readonly Template[] = [
  {
    title: 'File server',
    roleName: 'Files',
    resources: [
      ADDRESS,
      NAME,
      DISK,
      { suffix: 'Server', type: 'File Server', needs: [1] },
      { suffix: 'Share', type: 'File Share', needs: [3, 2] },
    ],
  },
  {
    title: 'Application',
    roleName: 'App',
    resources: [ADDRESS, { suffix: 'Program', needs: [0], ...sampleServer('sample-web', 18080) }],
  },
  {
    title: 'Database',
    roleName: 'Database',
    resources: [
      ADDRESS,
      NAME,
      DISK,
      { suffix: 'Server', needs: [1, 2], ...sampleServer('sample-ledger', 18081) },
    ],
  },
];

/** The length of a NetBIOS name. */
const MAX_NETWORK_NAME = 15;

const toWord = (role: string) => role.replace(/[^A-Za-z0-9]+/g, '-').replace(/^-|-$/g, '');
const newDiskPath = (role: string) => toWord(role).toLowerCase();
/** The name of a disk's mount point is its path with `-` for `/`. */
const mountName = (diskPath: string) => diskPath.split('/').filter(Boolean).join('-');

/**
 * The private properties that a new resource takes from the name of its role, and from the DiskPath
 * of the disk that stores its files.
 */
export function derivedParameters(
  type: string,
  role: string,
  diskPath?: string,
): Record<string, string> {
  if (type === NAME.type) return { Name: toWord(role).toUpperCase().slice(0, MAX_NETWORK_NAME) };
  if (type === DISK.type) return { DiskPath: newDiskPath(role) };
  if (type === 'File Share')
    return { ShareName: 'share', Path: `${diskPath ?? newDiskPath(role)}/share` };
  if (type === 'Generic Application' && diskPath !== undefined)
    return { CurrentDirectory: `%WOLFDEN_MOUNT_DIR%/${mountName(diskPath)}` };
  return {};
}

/** Adds a template's resources. A disk is created only if none of `availableDisks` is suitable. */
export function applyTemplate(
  role: RoleDraft,
  template: Template,
  availableDisks: readonly ResourceDraft[] = [],
): void {
  // Only a plain folder name is also the name of the disk's mount point.
  const available = availableDisks.find(({ Parameters }) =>
    /^[\w-]+$/.test(Parameters.DiskPath ?? ''),
  );

  const ids: string[] = [];
  for (const { suffix, type, needs = [], parameters } of template.resources) {
    if (type === DISK.type && available !== undefined) {
      role.Resources.push(structuredClone(available));
      ids.push(available.Id);
      continue;
    }

    const disk = role.Resources.find(({ ResourceType }) => ResourceType === DISK.type);
    const derived = derivedParameters(type, role.Name, disk?.Parameters.DiskPath);
    ids.push(
      addResource(role, `${role.Name} ${suffix}`.trim(), type, { ...derived, ...parameters }),
    );
    const added = role.Resources.at(-1);
    if (added !== undefined)
      added.DependsOn = needs.map((position) => ids.slice(position, position + 1));
  }
}

/**
 * After a role is renamed, updates the names and properties derived from its old name. Resources
 * that already exist in the cluster are not changed.
 */
export function followRename(
  role: RoleDraft,
  from: string,
  to: string,
  exists: (id: string) => boolean,
): void {
  const keptDisk = role.Resources.find(
    ({ Id, ResourceType }) => ResourceType === DISK.type && exists(Id),
  );
  const derive = (type: string, name: string) =>
    derivedParameters(type, name, keptDisk?.Parameters.DiskPath ?? newDiskPath(name));

  for (const resource of role.Resources.filter(({ Id }) => !exists(Id))) {
    if (resource.Name.startsWith(`${from} `)) resource.Name = to + resource.Name.slice(from.length);
    replaceDerived(
      resource,
      derive(resource.ResourceType, from),
      derive(resource.ResourceType, to),
    );
  }
}

/** Sets a private property. A new DiskPath also updates the paths of the disk's dependents. */
export function setParameter(role: RoleDraft, id: string, name: string, value: string): void {
  const resource = role.Resources.find(({ Id }) => Id === id);
  if (resource === undefined) return;

  const previous = resource.Parameters[name];
  resource.Parameters[name] = value;
  if (resource.ResourceType !== DISK.type || name !== 'DiskPath') return;

  for (const dependent of role.Resources.filter(({ DependsOn }) => DependsOn.flat().includes(id))) {
    const before = derivedParameters(dependent.ResourceType, role.Name, previous ?? '');
    const after = derivedParameters(dependent.ResourceType, role.Name, value);
    replaceDerived(dependent, before, after);
  }
}

/** Updates the derived properties, except those that the user has changed. */
function replaceDerived(
  resource: ResourceDraft,
  before: Record<string, string>,
  after: Record<string, string>,
): void {
  for (const [name, value] of Object.entries(after))
    if (resource.Parameters[name] === before[name]) resource.Parameters[name] = value;
}
