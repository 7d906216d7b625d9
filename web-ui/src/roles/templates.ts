/** Templates for new roles, and the resource names and properties derived from a role's name. */
import { addResource } from './draft';
import type { RoleDraft } from './types';

export interface Template {
  title: string;
  roleName: string;
  /** `needs` has the indexes, in this list, of the resources that a resource depends on. */
  resources: { suffix: string; type: string; needs?: number[] }[];
}

const ADDRESS = { suffix: 'IP', type: 'IP Address' };
const NAME = { suffix: 'Name', type: 'Network Name', needs: [0] };
const DISK = { suffix: 'Disk', type: 'Physical Disk' };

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
    resources: [ADDRESS, { suffix: 'Program', type: 'Generic Application', needs: [0] }],
  },
  {
    title: 'Service with a disk',
    roleName: 'Service',
    resources: [ADDRESS, NAME, DISK, { suffix: 'Service', type: 'Generic Service', needs: [1, 2] }],
  },
];

/** The length of a NetBIOS name. */
const MAX_NETWORK_NAME = 15;

/** The private properties that a new resource takes from the name of its role. */
export function derivedParameters(type: string, role: string): Record<string, string> {
  const word = role.replace(/[^A-Za-z0-9]+/g, '-').replace(/^-|-$/g, '');
  if (type === 'Network Name') return { Name: word.toUpperCase().slice(0, MAX_NETWORK_NAME) };
  if (type === 'File Share') return { ShareName: 'share', Path: `${word.toLowerCase()}/share` };
  return type === 'Physical Disk' ? { DiskPath: word.toLowerCase() } : {};
}

export function applyTemplate(role: RoleDraft, template: Template): void {
  const ids: string[] = [];
  for (const { suffix, type, needs = [] } of template.resources) {
    ids.push(
      addResource(role, `${role.Name} ${suffix}`.trim(), type, derivedParameters(type, role.Name)),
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
  for (const resource of role.Resources.filter(({ Id }) => !exists(Id))) {
    if (resource.Name.startsWith(`${from} `)) resource.Name = to + resource.Name.slice(from.length);
    const before = derivedParameters(resource.ResourceType, from);
    for (const [name, value] of Object.entries(derivedParameters(resource.ResourceType, to)))
      if (resource.Parameters[name] === before[name]) resource.Parameters[name] = value;
  }
}
