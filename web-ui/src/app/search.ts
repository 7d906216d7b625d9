/** What the search field finds: objects, pages, tasks, properties, actions and typed commands. */
import { killNodes, type Action } from '../api/actions';
import { completeCommand, createdObject, parseCommand } from '../api/command-parser';
import { cluster } from '../stores/cluster.svelte';
import {
  href,
  KINDS,
  objectHref,
  parseAddress,
  type LinkedKind,
  roleEditorHref,
} from '../ui/routes';
import { itemLabel, whyDisabled, type MenuItem } from '../ui/menu-items';
import { linkMenu, nodeMenu, resourceMenu, roleMenu } from './object-menus';
import { unhealthyNodes, unhealthyRoles } from '../ui/status';
import { toPowerShell } from '../api/cmdlets';
import { resetLab } from '../board/reset';

export interface SearchResult {
  text: string;
  note?: string;
  icon?: string;
  /** Additional words that match this result. */
  keywords?: string;
  /** The page to open. If there is an `action`, the page opens once the cluster accepts it. */
  href?: string;
  action?: Action;
  needsConfirmation?: boolean;
  /** Why the action is impossible now. */
  disabled?: string;
  /** For an incomplete command: the text to put into the field. */
  completion?: string;
}

/** Searchable names that snapshots do not include, and that are fetched separately. */
export interface SearchExtras {
  types: readonly string[];
  networks: readonly string[];
  /** The names of the common properties of each kind of object. */
  properties: Partial<Record<'Cluster' | 'Node' | 'Group' | 'Resource', readonly string[]>>;
}

const MAX_RESULTS = 10;
const MAX_SUGGESTIONS = 4;
/** The most objects of each kind to list actions for. Objects named in the query come first. */
const MAX_ACTION_OBJECTS = 12;

const TASKS: SearchResult[] = [
  {
    text: 'Configure Role',
    icon: 'plus',
    href: '#/new/role',
    keywords: 'new create add group resource service add-clustergroup',
  },
  {
    text: 'Register a resource type',
    icon: 'plus',
    href: '#/new/type',
    keywords: 'create new add library dll restype',
  },
  {
    text: 'Validate Cluster',
    icon: 'check',
    href: '#/quorum/validate',
    keywords: 'validation test check report advice test-cluster',
  },
  {
    text: 'Configure Cluster Quorum Settings',
    icon: 'anchor',
    href: '#/quorum?configure=',
    keywords: 'change model disk file share cloud witness set-clusterquorum',
  },
  {
    text: 'Force Quorum',
    icon: 'bolt',
    href: '#/quorum?force=',
    keywords: 'cluster start forcequorum fixquorum disaster recovery',
  },
  {
    text: 'Create Cluster',
    note: 'already created: set its name and address',
    icon: 'edit',
    href: '#/cluster',
    keywords: 'new-cluster',
  },
  {
    text: 'Restore Starting Configuration',
    icon: 'back',
    href: '#/cluster',
    keywords: 'lab reset recreate',
  },
  { text: 'Add Node', icon: 'plus', href: '#/nodes', keywords: 'add-clusternode' },
  { text: 'Add Disk', icon: 'plus', href: '#/disks', keywords: 'lab add-disk add-clusterdisk' },
  {
    text: 'Import or export',
    icon: 'import',
    href: '#/registry/files',
    keywords: 'backup restore file reg',
  },
];
const PAGES: SearchResult[] = [
  { text: 'Board', href: '#/', keywords: 'home status timeline incidents outages' },
  {
    text: 'Roles',
    href: '#/roles',
    keywords: 'group groups resources services get-clustergroup get-clusterresource',
  },
  { text: 'Group sets', href: '#/sets', keywords: 'roles dependency dependencies start order' },
  { text: 'Affinity rules', href: '#/affinity-rules', keywords: 'anti-affinity together apart' },
  { text: 'Nodes', href: '#/nodes', keywords: 'servers machines add join evicted get-clusternode' },
  {
    text: 'Sites',
    href: '#/nodes',
    keywords: 'fault domains stretch witness location set-clusterfaultdomain',
  },
  { text: 'Networks', href: '#/networks', keywords: 'interfaces links get-clusternetwork' },
  {
    text: 'Disks',
    href: '#/disks',
    keywords: 'storage available spare cluster shared volumes csv',
  },
  { text: 'Cluster properties', href: '#/cluster', keywords: 'property settings heartbeat rename' },
  {
    text: 'Quorum',
    href: '#/quorum',
    keywords: 'witness votes majority disk share arbitration get-clusterquorum',
  },
  { text: 'Resource types', href: '#/types', keywords: 'libraries dll findings' },
  { text: 'Registry', href: '#/registry', keywords: 'hive keys values' },
  { text: 'Log', href: '#/log', keywords: 'cluster critical events history' },
  { text: 'Cluster log', href: '#/log/cluster', keywords: 'cluster.log get-clusterlog' },
  { text: 'Learn', href: '#/learn', keywords: 'lessons playground scenarios tutorial help' },
  {
    text: 'Help',
    href: '#/help',
    keywords: 'keyboard shortcuts commands glossary docs documentation book manual guide',
  },
].map((page) => ({ ...page, note: 'page' }));

const objectResult = (kind: LinkedKind, name: string): SearchResult => ({
  text: name,
  note: KINDS[kind].noun,
  keywords: kind === 'Group' ? 'role group' : KINDS[kind].noun,
  href: objectHref(kind, name),
});

/**
 * What the empty field offers, under headings. `visited` has the addresses of pages, the latest
 * first.
 */
export function suggestions(
  visited: readonly string[],
): [heading: string, results: SearchResult[]][] {
  const problemResult = (kind: LinkedKind, name: string, state: string) => ({
    ...objectResult(kind, name),
    icon: 'cross',
    note: `${KINDS[kind].noun}, ${state}`,
  });
  const problems = [
    ...(cluster.quorumLost
      ? [{ text: 'Quorum', icon: 'cross', note: 'lost', href: '#/quorum' }]
      : []),
    ...unhealthyNodes().map(({ name, word }) => problemResult('Node', name, word)),
    ...unhealthyRoles().map(({ name, word }) => problemResult('Group', name, word)),
    ...cluster.resources
      .filter(({ State }) => State === 'Failed')
      .map(({ Name }) => problemResult('Resource', Name, 'failed')),
    ...(cluster.history?.Incidents ?? [])
      .filter(({ From }) => From <= cluster.shownAt)
      .slice(-1)
      .map(({ Number, Title }) => ({
        text: Title,
        icon: 'bolt',
        note: 'the latest incident',
        href: href(['incidents', Number]),
      })),
  ];

  const objects = visited.flatMap((address) => {
    const [segment, name] = parseAddress(address).path;
    const kind = (Object.keys(KINDS) as LinkedKind[]).find(
      (kind) => KINDS[kind].segment === segment,
    );
    return kind === undefined || name === undefined ? [] : [objectResult(kind, name)];
  });

  const sections: [string, SearchResult[]][] = [
    ['Needs attention', problems],
    ['Tasks', TASKS],
    [
      'Recently visited',
      objects.filter((object, i) => objects.findIndex(({ href }) => href === object.href) === i),
    ],
  ];
  return sections
    .filter(([, results]) => results.length > 0)
    .map(([heading, results]) => [heading, results.slice(0, MAX_SUGGESTIONS)]);
}

/** The results for a query that is not blank, the best first. The last one searches the log. */
export function search(query: string, extras: SearchExtras): SearchResult[] {
  const words = query.toLowerCase().split(/\s+/).filter(Boolean);
  const phrase = words.join(' ');

  // Results are sorted by `tier`, and within a tier by `rank`. Lower numbers come first.
  const rank = (result: SearchResult) => {
    const { text, keywords, disabled } = result;
    const lower = text.toLowerCase();

    // An impossible action that was named exactly stays first, so that Enter does not choose a
    // similar one.
    if (lower === phrase) return 0;
    if (disabled !== undefined) return 4;

    // A page or task that is asked for by one of its words is not crowded out by the many objects.
    const isListed = PAGES.includes(result) || TASKS.includes(result);
    if (isListed && words.every((word) => `${lower} ${keywords}`.split(' ').includes(word)))
      return 1;

    if (lower.startsWith(phrase)) return 1;
    return words.every((word) => lower.includes(word)) ? 2 : 3;
  };

  // Links come before actions, so that Enter after a bare name changes nothing. The exception is a
  // property that matches only in part: "drain n1" means the action, not NodeDrainStatus.
  const tier = ({ text, note, action }: SearchResult) => {
    const matchesWholeWords =
      words.length > 1 && words.every((word) => text.toLowerCase().split(/:? /).includes(word));
    if (action !== undefined) return matchesWholeWords ? 1 : 3;
    return note === 'property' && words.length > 1 && !matchesWholeWords ? 2 : 0;
  };

  const matches = candidates(words, extras)
    .filter(({ text, keywords = '' }) =>
      words.every((word) => `${text} ${keywords}`.toLowerCase().includes(word)),
    )
    .sort((a, b) => tier(a) - tier(b) || rank(a) - rank(b));

  const command = parseCommand(query);
  const created = createdObject(query);
  const typed = command && {
    text: command.action.label,
    note: 'as typed',
    action: command.action,
    href: created ? objectHref(created.Kind, created.Name) : undefined,
  };
  const completions = completeCommand(query).map((line) => ({
    text: line,
    note: 'complete this command',
    completion: `${line.split(' ').slice(0, 2).join(' ')} `,
  }));

  const results = [...matches];
  if (typed === null) results.push(...completions);
  else if (command?.isCertain) results.unshift(typed);
  // A short form such as "cut n2 n3" usually finds the same action in a menu.
  else if (!matches.some(({ action }) => action !== undefined)) results.push(typed);

  return [
    ...results.slice(0, MAX_RESULTS),
    {
      text: `Search the log for “${query.trim()}”`,
      icon: 'search',
      href: href(['log'], { text: query.trim() }),
    },
  ];
}

/** Lists the possible results, which `search` then filters and sorts. */
function candidates(words: readonly string[], extras: SearchExtras): SearchResult[] {
  const namedFirst = <T extends { Name: string }>(objects: readonly T[]) => {
    const score = (object: T) =>
      words.filter((word) => object.Name.toLowerCase().includes(word)).length;
    return objects.toSorted((a, b) => score(b) - score(a)).slice(0, MAX_ACTION_OBJECTS);
  };

  const groups = namedFirst(cluster.groups);
  const nodes = namedFirst(cluster.nodes);
  const resources = namedFirst(cluster.resources);
  const running = nodes
    .map((node) => node.Name)
    .filter((name) => cluster.labNode(name)?.Process === 'running');

  /** For each property that matches the query, a link to each object that has the property. */
  const withProperty = (
    kind: keyof SearchExtras['properties'],
    owners: [name: string, href: string][],
  ) =>
    (extras.properties[kind] ?? [])
      .filter((property) =>
        words.some((word) => word.length > 2 && property.toLowerCase().includes(word)),
      )
      .flatMap((property) =>
        owners.map(([name, href]) => ({ text: `${property} of ${name}`, note: 'property', href })),
      );

  return [
    ...TASKS,
    ...PAGES,
    ...(cluster.lab === null
      ? []
      : [{ text: 'Reset', icon: 'heal', keywords: 'heal repair restore', action: resetLab() }]),
    ...cluster.groups.map((group) => objectResult('Group', group.Name)),
    ...cluster.nodes.map((node) => objectResult('Node', node.Name)),
    ...cluster.resources.map((resource) => objectResult('Resource', resource.Name)),
    ...extras.types.map((name) => objectResult('ResourceType', name)),
    ...extras.networks.map((name) => objectResult('Network', name)),
    ...groups.flatMap(({ Name }) => [
      {
        text: `Preferred owners and policy of ${Name}`,
        icon: 'edit',
        keywords: 'failover failback properties',
        href: roleEditorHref(Name, { policy: '' }),
      },
      {
        text: `Dependencies in ${Name}`,
        icon: 'edit',
        keywords: 'depends dependency graph',
        href: roleEditorHref(Name),
      },
    ]),
    ...resources.flatMap(({ Name }) => [
      {
        text: `Properties of ${Name}`,
        icon: 'edit',
        keywords: 'property parameters possible owners',
        href: href(['resources', Name, 'properties']),
      },
      {
        text: `Start order for ${Name}`,
        icon: 'lines',
        keywords: 'slow time lanes',
        href: href(['resources', Name, 'start']),
      },
      {
        text: `Trace of ${Name}`,
        icon: 'lines',
        keywords: 'calls debug inject fault isalive looksalive',
        href: href(['resources', Name, 'trace']),
      },
    ]),
    ...withProperty('Cluster', [['the cluster', '#/cluster']]),
    ...withProperty(
      'Node',
      nodes.map(({ Name }) => [Name, objectHref('Node', Name)]),
    ),
    ...withProperty(
      'Group',
      groups.map(({ Name }) => [Name, roleEditorHref(Name, { policy: '' })]),
    ),
    ...withProperty(
      'Resource',
      resources.map(({ Name }) => [Name, href(['resources', Name, 'properties'])]),
    ),
    ...nodes.flatMap((node) => actionResults(node.Name, nodeMenu(node))),
    ...running.flatMap((a, i) =>
      running
        .slice(i + 1)
        .map((b) => ({ text: `Kill ${a} and ${b}`, icon: 'bolt', action: killNodes([a, b]) })),
    ),
    ...groups.flatMap((group) =>
      actionResults(
        group.Name,
        roleMenu(group).filter(({ key }) => !key.startsWith('fail-')),
      ),
    ),
    ...resources.flatMap((resource) => actionResults(resource.Name, resourceMenu(resource))),
    ...actionResults('Link', linkMenu(cluster.nodes.filter((node) => nodes.includes(node)))),
  ];
}

function actionResults(object: string, items: readonly MenuItem[]): SearchResult[] {
  return items.flatMap((item) => {
    if (!('action' in item)) return [];

    const label = itemLabel(item);
    const text = ` ${label} `.includes(` ${object} `) ? label : `${object}: ${label}`;
    return [
      {
        text,
        keywords: toPowerShell(item.action.command).match(/\w+-Cluster\w*/)?.[0],
        icon: item.icon,
        action: item.action,
        needsConfirmation: item.needsConfirmation,
        disabled: whyDisabled(item),
      },
    ];
  });
}
