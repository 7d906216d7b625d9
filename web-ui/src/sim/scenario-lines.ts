/** Translates API requests into scenario lines, and scenario lines into plain English. */
import type { ApiRequest } from '../api/client';

export const quoteName = (name: string): string => (/^[\w.=-]+$/.test(name) ? name : `"${name.replaceAll('"', '""')}"`);
const formatArgument = (value: unknown): string => quoteName(Array.isArray(value) ? value.join(',') : String(value));
const MODELS: Record<string, string> = {
  NodeMajority: 'node majority',
  NodeAndDiskMajority: 'node and disk',
  NodeAndFileShareMajority: 'node and share',
  DiskOnly: 'disk only',
};

/** Returns null if the scenario language has no equivalent. `stopped`: the nodes that are not running. */
export function toScenarioLines(
  { method, path, body, scenarioLines }: ApiRequest,
  stopped: readonly string[],
): string[] | null {
  if (scenarioLines !== undefined) return scenarioLines;
  const [kind = '', name = '', operation = '', labVerb = ''] = (path.split('?')[0] ?? '')
    .split('/')
    .slice(1)
    .map(decodeURIComponent);
  const fields = (body ?? {}) as Record<string, unknown>;
  const target = quoteName(name);
  const words = configurationWords(method, kind, [name, operation, labVerb], fields);
  if (words !== null) return [['cluster', ...words.map(quoteName)].join(' ')];
  if (method === 'PATCH') {
    const values = Object.entries((fields.Properties ?? {}) as Record<string, unknown>).map(
      ([key, value]) => `${key} ${formatArgument(value)}`,
    );
    return values.length === 0 ? null : [`set ${values.join(' ')}${kind === 'cluster' ? '' : ` of ${target}`}`];
  }
  if (method === 'DELETE' && operation === '') {
    const force = kind === 'groups' && path.includes('force=true') ? ' force' : '';
    if (kind === 'nodes') return [`evict ${target}`];
    return kind === 'groups' || kind === 'resources' ? [`delete ${target}${force}`] : null;
  }
  if (kind === 'quorum')
    return [
      `quorum ${MODELS[String(fields.QuorumType)]}${fields.QuorumResource === undefined ? '' : ` ${quoteName(String(fields.QuorumResource))}`}`,
    ];
  if (kind === 'lab') {
    if (name === 'kill') return (fields.Nodes as string[]).map((node) => `kill ${quoteName(node)}`);
    if (name === 'heal') return ['heal', ...stopped.map((node) => `start ${quoteName(node)}`)];
    if (name === 'storage')
      return [`${fields.Cut === true ? 'cut' : 'restore'} storage of ${quoteName(String(fields.Node))}`];
    if (name === 'links')
      return [
        `${fields.Cut === true ? 'cut' : 'restore'} ${quoteName(String(fields.From))} ${quoteName(String(fields.To))}`,
      ];
    const verb = {
      kill: 'kill',
      stop: 'stop',
      freeze: 'freeze',
      thaw: 'thaw',
      start: fields.ForceQuorum === true ? 'force' : 'start',
    }[labVerb];
    return verb === undefined ? null : [`${verb} ${quoteName(operation)}`];
  }
  switch (`${kind} ${operation}`) {
    case 'nodes pause':
      return [`pause ${target}${fields.Drain === true ? ' drain' : ''}${fields.ForceDrain === true ? ' force' : ''}`];
    case 'nodes stop':
      return [`stop ${target}`];
    case 'nodes resume':
      return [`resume ${target}${{ Immediate: ' failback', Policy: ' policy' }[String(fields.Failback)] ?? ''}`];
    case 'groups move':
      return [`move ${target}${fields.Node === undefined ? '' : ` to ${quoteName(String(fields.Node))}`}`];
    case 'groups online':
    case 'resources online':
      return [`online ${target}`];
    case 'groups offline':
    case 'resources offline':
      return [`offline ${target}${fields.Force === true ? ' force' : ''}`];
    case 'resources fail':
      return [`fail ${target} on request`];
    default:
      return null;
  }
}

/** The `cluster` command of a request that configures a group or a resource, which the simulator takes as it is. */
function configurationWords(
  method: ApiRequest['method'],
  kind: string,
  [name, operation, node]: [string, string, string],
  fields: Record<string, unknown>,
): string[] | null {
  if (kind !== 'groups' && kind !== 'resources') return null;
  const noun = kind === 'groups' ? 'group' : 'resource';
  const assignments = (values: unknown) =>
    Object.entries(values ?? {}).map(([key, value]) => `${key}=${[value ?? ''].flat().join(',')}`);
  const options = (option: string, values: unknown) => assignments(values).flatMap((text) => [option, text]);
  switch (`${method} ${noun}${name === '' ? 's' : ''} ${operation}`.trim()) {
    case 'POST groups':
      return [noun, 'create', String(fields.Name)];
    case 'POST resources':
      return [
        noun,
        'create',
        String(fields.Name),
        '--group',
        String(fields.Group),
        '--type',
        String(fields.ResourceType),
      ].concat(options('--param', fields.Parameters), options('--property', fields.Properties));
    case 'PATCH group':
    case 'PATCH resource':
      return fields.Name === undefined
        ? [noun, 'properties', name, ...assignments(fields.Properties)]
        : [noun, 'rename', name, String(fields.Name)];
    case 'PATCH resource parameters':
      return [noun, 'params', name, ...assignments(fields)];
    case 'PUT group owners':
      return [noun, 'owners', name, ...(Array.isArray(fields) && fields.length > 0 ? fields.map(String) : ['--clear'])];
    case 'PUT resource dependencies':
      return [noun, 'depend', name, String(fields.Expression)];
    case 'PUT resource owners':
      return [noun, 'add-owner', name, node];
    case 'DELETE resource owners':
      return [noun, 'remove-owner', name, node];
    default:
      return null;
  }
}

const DANGEROUS = /^(kill|freeze|stop|pause|evict|fail|offline|restart|move|delete|cut|quorum|force) /;

/** The scenario lines of an action that can interrupt a role or cost quorum; null for any other. */
export function dangerousLines(requests: readonly ApiRequest[]): string[] | null {
  const lines = requests.flatMap((request) => toScenarioLines(request, []) ?? ['']);
  return lines.length > 0 && lines.every((line) => DANGEROUS.test(line)) ? lines : null;
}

/** Whether a line configures the cluster, so that it is no fault to forecast. */
export const isConfiguration = (line: string): boolean => /^(cluster|join|set|depend|rule) /.test(line);

const unquote = (name: string) => name.replaceAll('"', '');
const DESCRIPTIONS: [RegExp, (...match: string[]) => string][] = [
  [/^kill service of (.+)$/, (node) => `the Cluster service of ${node} is killed`],
  [/^freeze service of (.+)$/, (node) => `the Cluster service of ${node} freezes`],
  [/^kill site (.+)$/, (site) => `site ${site} loses power`],
  [/^cut site ("[^"]+"|\S+)$/, (site) => `site ${site} is cut off`],
  [/^cut site ("[^"]+"|\S+) (.+)$/, (a, b) => `the link between sites ${a} and ${b} is cut`],
  [/^unplug (.+)$/, (node) => `${node} is unplugged`],
  [/^cut witness$/, () => 'the witness becomes unreachable'],
  [/^fail (.+) permanently$/, (resource) => `${resource} fails permanently`],
  [/^kill (\S+)$/, (node) => `${node} dies`],
  [/^kill (.+)$/, (nodes) => `${nodes.split(' ').join(' and ')} die together`],
  [/^freeze (.+)$/, (node) => `${node} freezes`],
  [/^thaw (.+)$/, (node) => `${node} wakes`],
  [/^start (.+)$/, (node) => `${node} starts`],
  [/^partition (.+)$/, (sides) => `the network splits into ${sides}`],
  [/^cut storage of (.+)$/, (node) => `${node} cannot reach the disk`],
  [/^cut (\S+) (\S+)$/, (a, b) => `${a} and ${b} cannot hear each other`],
  [/^fail (.+?)( on request)?$/, (resource) => `${resource} fails`],
  [/^move (.+) to (\S+)$/, (group, node) => `${group} moves to ${node}`],
  [/^move (.+)$/, (group) => `${group} is moved`],
  [/^pause (\S+) drain$/, (node) => `${node} is drained`],
  [/^pause (\S+)$/, (node) => `${node} is paused`],
  [/^resume (\S+)/, (node) => `${node} is resumed`],
  [/^stop (.+)$/, (node) => `${node} is stopped`],
  [/^evict (.+)$/, (node) => `${node} is evicted`],
  [/^force (.+)$/, (node) => `quorum is forced on ${node}`],
  [/^restart (.+)$/, (resource) => `${resource} is restarted`],
  [/^offline (.+) force$/, (resource) => `${resource} is terminated`],
  [/^offline (.+)$/, (name) => `${name} is taken offline`],
  [/^online (.+)$/, (name) => `${name} is brought online`],
  [/^delete (.+?)( force)?$/, (name) => `${name} is deleted`],
  [/^restore storage of (.+)$/, (node) => `${node} reaches the disk again`],
  [/^restore (\S+) (\S+)$/, (a, b) => `${a} and ${b} hear each other again`],
  [/^heal$/, () => 'all is repaired'],
  [/^quorum node majority$/, () => 'the nodes alone vote'],
  [/^quorum node and \w+ (.+)$/, (witness) => `the nodes and ${witness} vote`],
  [/^quorum disk only (.+)$/, (disk) => `${disk} alone votes`],
];

/** `kill n1` becomes `n1 dies`. */
export function describeAction(action: string): string {
  for (const [pattern, format] of DESCRIPTIONS) {
    const match = pattern.exec(action);
    if (match !== null) return format(...match.slice(1).map((part) => unquote(part ?? '')));
  }
  return action;
}
