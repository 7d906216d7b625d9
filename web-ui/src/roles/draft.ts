/**
 * Functions that edit a role's draft. The cluster validates the result.
 *
 * A provider is a resource that another resource depends on. `DependsOn` is a list of sets of
 * provider ids: `[[a, b], [c]]` means "(a or b) and c".
 */
import type { ResourceDraft, RoleDraft } from './types';

/** The common properties that the policy sentences set on all resources at once. */
export const RESTART_PROPERTIES = [
  'RestartAction',
  'RestartDelay',
  'RestartThreshold',
  'RestartPeriod',
] as const;

type GraphNode = Pick<ResourceDraft, 'Id' | 'DependsOn'>;

/** A random GUID. `crypto.randomUUID` is missing on pages that come over plain HTTP. */
export function newId(): string {
  const digits = [...crypto.getRandomValues(new Uint8Array(16))].map((byte) =>
    byte.toString(16).padStart(2, '0'),
  );
  // Insert the dashes, and set the version (4) and variant (8) digits.
  return digits.join('').replace(/^(.{8})(.{4}).(.{3}).(.{3})/, '$1-$2-4$3-8$4-');
}

/** The first of `name`, `name 2`, `name 3` and so on that is not in `used`, ignoring case. */
export function unusedName(name: string, used: readonly string[]): string {
  const taken = new Set(used.map((each) => each.toLowerCase()));
  let candidate = name;
  for (let number = 2; taken.has(candidate.toLowerCase()); number++)
    candidate = `${name} ${number}`;
  return candidate;
}

export const emptyRole = (name: string): RoleDraft => ({
  Id: newId(),
  Name: name,
  PreferredOwners: [],
  Properties: {},
  Resources: [],
});

/**
 * The value of a common property that all resources have; empty for the default, null if they
 * differ.
 */
export function sharedProperty(role: RoleDraft, name: string): string | null {
  const values = new Set(role.Resources.map((resource) => resource.Properties[name] ?? ''));
  return values.size > 1 ? null : ([...values][0] ?? '');
}

/**
 * Adds a resource, with the restart policy and the possible owners that the others share. Returns
 * its id.
 */
export function addResource(
  role: RoleDraft,
  name: string,
  type: string,
  parameters: Record<string, string> = {},
): string {
  const shared = RESTART_PROPERTIES.map((property) => [property, sharedProperty(role, property)]);
  const isExcludedByAll = (node: string) =>
    role.Resources.every((other) => other.ExcludedOwners.includes(node));

  const id = newId();
  role.Resources.push({
    Id: id,
    Name: name,
    ResourceType: type,
    DependsOn: [],
    ExcludedOwners: role.Resources[0]?.ExcludedOwners.filter(isExcludedByAll) ?? [],
    Properties: Object.fromEntries(shared.filter(([, value]) => value)),
    Parameters: parameters,
  });
  return id;
}

export function removeResource(role: RoleDraft, id: string): void {
  role.Resources = role.Resources.filter((resource) => resource.Id !== id);
  for (const resource of role.Resources)
    resource.DependsOn = withoutProvider(resource.DependsOn, id);
}

export const withoutProvider = (sets: readonly string[][], id: string): string[][] =>
  sets.map((set) => set.filter((provider) => provider !== id)).filter((set) => set.length > 0);

/** Adds a provider as an alternative within `set`, or else as an additional dependency. */
export const withProvider = (sets: readonly string[][], id: string, set?: number): string[][] =>
  set === undefined
    ? [...sets, [id]]
    : sets.map((providers, i) => (i === set ? [...providers, id] : providers));

/**
 * Switches the word before provider number `position`, counted through all sets from 0, between
 * "and" and "or".
 */
export function withOperatorSwitched(sets: readonly string[][], position: number): string[][] {
  const result: string[][] = [];
  const providers = sets.flatMap((set) => set.map((id, i) => ({ id, beginsSet: i === 0 })));
  for (const [i, { id, beginsSet }] of providers.entries()) {
    const beginsNewSet = i === position ? !beginsSet : beginsSet;
    const last = result.at(-1);
    if (last === undefined || beginsNewSet) result.push([id]);
    else last.push(id);
  }
  return result;
}

/** Why no line can be drawn from `provider` to `dependent`; null if one can. */
export function connectionObstacle(
  resources: readonly GraphNode[],
  provider: string,
  dependent: string,
): 'itself' | 'exists' | 'cycle' | null {
  if (provider === dependent) return 'itself';

  const providersOf = (id: string) =>
    resources.find((resource) => resource.Id === id)?.DependsOn.flat() ?? [];
  if (providersOf(dependent).includes(provider)) return 'exists';

  // Iterating over a Set also visits the elements that are added during the loop.
  const reached = new Set([provider]);
  for (const id of reached) for (const next of providersOf(id)) reached.add(next);
  return reached.has(dependent) ? 'cycle' : null;
}

/** A node's place among a role's owners: first preferred, preferred, possible or excluded. */
export type OwnerChoice = 'first' | 'prefer' | 'allow' | 'never';

/**
 * Updates the preferred and possible owners for one node. With `prefer`, the node is inserted ahead
 * of `before`, or else last. `nodes` lists all nodes in the cluster's order.
 */
export function placeOwner(
  role: RoleDraft,
  nodes: readonly string[],
  node: string,
  choice: OwnerChoice,
  before?: string,
): void {
  if (before === node) return;

  const preferred = role.PreferredOwners.filter((other) => other !== node);
  const position = before === undefined ? preferred.length : preferred.indexOf(before);
  if (choice === 'first') preferred.unshift(node);
  else if (choice === 'prefer') preferred.splice(position, 0, node);
  role.PreferredOwners = preferred;

  for (const resource of role.Resources)
    setPossibleOwner(resource, nodes, node, choice !== 'never');
}

export function setPossibleOwner(
  resource: ResourceDraft,
  nodes: readonly string[],
  node: string,
  isPossible: boolean,
): void {
  const wasPossible = !resource.ExcludedOwners.includes(node);
  if (wasPossible === isPossible) return;

  resource.ExcludedOwners = nodes.filter((each) =>
    each === node ? !isPossible : resource.ExcludedOwners.includes(each),
  );
}

/** A string for comparing drafts. It ignores empty properties and the order of properties. */
export function fingerprint(role: RoleDraft): string {
  return JSON.stringify(role, (key, value: unknown) =>
    key === 'Properties' || key === 'Parameters'
      ? Object.entries(value as Record<string, string>)
          .filter(([, text]) => text !== '')
          .sort()
      : value,
  );
}
