/** Addresses and display names of registry keys. */
import { cluster } from '../stores/cluster.svelte';
import { href, objectHref } from '../ui/routes';

export const keyHref = (path: readonly string[]): string => href(['registry', 'keys', ...path]);
export const keyApiPath = (path: readonly string[]): string =>
  `/registry?key=${encodeURIComponent(path.join('\\'))}`;

/** The group, resource or node whose key is at `path`, such as `['Groups', id]`. */
export function objectAt(path: readonly string[]): { name: string; href: string } | undefined {
  const kinds = {
    groups: ['Group', cluster.groups],
    resources: ['Resource', cluster.resources],
    nodes: ['Node', cluster.nodes],
  } as const;
  const [folder = '', id] = path.map((segment) => segment.toLowerCase());
  if (path.length !== 2 || !Object.hasOwn(kinds, folder)) return undefined;

  const [kind, objects] = kinds[folder as keyof typeof kinds];
  const name = objects.find((object) => object.Id?.toLowerCase() === id)?.Name;
  return name === undefined ? undefined : { name, href: objectHref(kind, name) };
}
