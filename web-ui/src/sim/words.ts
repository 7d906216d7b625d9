/** What a button asks of the API, in the words of a scenario: the same click in virtual time. And what a line means, for people. */
import type { Request } from '../lib/api/client';

export const named = (name: string): string => (/^[\w.-]+$/.test(name) ? name : `"${name}"`);
const value = (given: unknown): string => named(Array.isArray(given) ? given.join(',') : String(given));
const MODELS: Record<string, string> = {
  NodeMajority: 'node majority',
  NodeAndDiskMajority: 'node and disk',
  NodeAndFileShareMajority: 'node and share',
  DiskOnly: 'disk only',
};

/** The lines, or null when the language has no word for it. `stopped`: nodes whose service does not run. */
export function lines({ method, path, body }: Request, stopped: readonly string[]): string[] | null {
  const [kind = '', name = '', what = '', last = ''] = (path.split('?')[0] ?? '')
    .split('/')
    .slice(1)
    .map(decodeURIComponent);
  const said = (body ?? {}) as Record<string, unknown>;
  const it = named(name);
  if (method === 'PATCH') {
    const values = Object.entries((said.Properties ?? {}) as Record<string, unknown>).map(
      ([key, given]) => `${key} ${value(given)}`,
    );
    return values.length === 0 ? null : [`set ${values.join(' ')}${kind === 'cluster' ? '' : ` of ${it}`}`];
  }
  if (kind === 'quorum')
    return [
      `quorum ${MODELS[String(said.QuorumType)]}${said.QuorumResource === undefined ? '' : ` ${named(String(said.QuorumResource))}`}`,
    ];
  if (kind === 'lab') {
    if (name === 'heal') return ['heal', ...stopped.map((node) => `start ${named(node)}`)];
    if (name === 'storage') return [`${said.Cut === true ? 'cut' : 'mend'} storage of ${named(String(said.Node))}`];
    if (name === 'links')
      return [`${said.Cut === true ? 'cut' : 'mend'} ${named(String(said.From))} ${named(String(said.To))}`];
    const verb = {
      kill: 'kill',
      pause: 'freeze',
      continue: 'thaw',
      start: said.ForceQuorum === true ? 'force' : 'start',
    }[last];
    return verb === undefined ? null : [`${verb} ${named(what)}`];
  }
  switch (`${kind} ${what}`) {
    case 'nodes pause':
      return [`pause ${it}${said.Drain === true ? ' drain' : ''}`];
    case 'nodes resume':
      return [`resume ${it}${{ Immediate: ' failback', Policy: ' policy' }[String(said.Failback)] ?? ''}`];
    case 'groups move':
      return [`move ${it}${said.Node === undefined ? '' : ` to ${named(String(said.Node))}`}`];
    case 'groups online':
    case 'resources online':
      return [`online ${it}`];
    case 'groups offline':
    case 'resources offline':
      return [`offline ${it}`];
    case 'resources fail':
      return [`fail ${it} on request`];
    default:
      return null;
  }
}

const plain = (name: string) => name.replaceAll('"', '');
const VERBS: [RegExp, (...found: string[]) => string][] = [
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
  [/^pause (\S+) drain$/, (node) => `${node} is drained`],
];

/** `kill n1` as `n1 dies`. */
export function meaning(act: string): string {
  for (const [form, tell] of VERBS) {
    const found = form.exec(act);
    if (found !== null) return tell(...found.slice(1).map((part) => plain(part ?? '')));
  }
  return act;
}
