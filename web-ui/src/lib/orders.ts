/**
 * Orders that have no button: who types their command line into the search field gives them. Each is a line as `cluster` takes it and
 * the request that does the same; words in capitals are for the person to fill in.
 */
import { quoted, type Action } from './actions';
import { part, type Request } from './api/client';

/** Line, request, body. `NAME...` is one or more; what stands in brackets may be left out. */
type Order = [line: string, request: string, body?: unknown];

const ORDERS: readonly Order[] = [
  ['group create GROUP', 'POST /groups', { Name: 'GROUP' }],
  ['group delete GROUP [--force]', 'DELETE /groups/GROUP?force=--force'],
  ['group rename GROUP NAME', 'PATCH /groups/GROUP', { Name: 'NAME' }],
  ['group owners GROUP NODE...', 'PUT /groups/GROUP/owners', 'NODE...'],
  ['group cancel GROUP', 'POST /groups/GROUP/cancel'],
  ['group move GROUP --ignore-locked', 'POST /groups/GROUP/move', { IgnoreLocked: true }],
  ['group depend GROUP EXPRESSION', 'PUT /groups/GROUP/dependencies', { Expression: 'EXPRESSION' }],
  ['group add-dependency GROUP SET', 'POST /groups/GROUP/dependencies/SET'],
  ['group remove-dependency GROUP SET', 'DELETE /groups/GROUP/dependencies/SET'],
  [
    'resource create RESOURCE --group GROUP --type TYPE',
    'POST /resources',
    { Name: 'RESOURCE', Group: 'GROUP', ResourceType: 'TYPE' },
  ],
  ['resource delete RESOURCE', 'DELETE /resources/RESOURCE'],
  ['resource move-group RESOURCE GROUP', 'POST /resources/RESOURCE/group', { Group: 'GROUP' }],
  ['resource depend RESOURCE EXPRESSION', 'PUT /resources/RESOURCE/dependencies', { Expression: 'EXPRESSION' }],
  ['resource add-dependency RESOURCE PROVIDER', 'POST /resources/RESOURCE/dependencies/PROVIDER'],
  ['resource remove-dependency RESOURCE PROVIDER', 'DELETE /resources/RESOURCE/dependencies/PROVIDER'],
  ['resource add-owner RESOURCE NODE', 'PUT /resources/RESOURCE/owners/NODE'],
  ['resource remove-owner RESOURCE NODE', 'DELETE /resources/RESOURCE/owners/NODE'],
  ['restype register TYPE --dll FILE', 'POST /resource-types/TYPE', { DllName: 'FILE' }],
  ['restype unregister TYPE', 'DELETE /resource-types/TYPE'],
  ['node evict NODE', 'DELETE /nodes/NODE'],
  ['group-set create SET', 'POST /group-sets', { Name: 'SET' }],
  ['group-set delete SET', 'DELETE /group-sets/SET'],
  ['group-set add SET GROUP', 'PUT /group-sets/SET/groups/GROUP'],
  ['group-set remove SET GROUP', 'DELETE /group-sets/SET/groups/GROUP'],
  ['affinity-rule create RULE --type TYPE', 'POST /affinity-rules', { Name: 'RULE', RuleType: 'TYPE' }],
  ['lab cut NODE OTHER', 'PUT /lab/links', { From: 'NODE', To: 'OTHER', Cut: true, BothWays: true }],
  ['lab heal NODE OTHER', 'PUT /lab/links', { From: 'NODE', To: 'OTHER', Cut: false, BothWays: true }],
  ['network priority NETWORK...', 'PUT /networks', 'NETWORK...'],
  ['update-functional-level', 'POST /cluster/functional-level', {}],
];
const isBlank = (word: string) => /^[A-Z]+(\.\.\.)?$/.test(word);

/** A line as a shell takes it apart; an open quotation mark is closed at the end. */
export function split(line: string): string[] {
  return [...line.matchAll(/(?:"[^"]*"?|'[^']*'?|[^\s"'])+/g)].map(([word]) => word.replace(/["']/g, ''));
}

/** What the words fill in, or null when they are not this line. */
function filled(line: string, given: readonly string[]): Map<string, string[]> | null {
  const found = new Map<string, string[]>();
  const rest = [...given];
  const wanted = line.split(' ');
  // Options may stand anywhere.
  for (let i = 0; i < wanted.length; i++) {
    const word = wanted[i] ?? '';
    const option = word.replace(/[[\]]/g, '');
    if (!option.startsWith('--')) continue;
    const at = rest.indexOf(option);
    const blank = isBlank(wanted[i + 1] ?? '') ? wanted[i + 1] : undefined;
    if (at === -1 && word === option) return null;
    const [, value] = at === -1 ? [] : rest.splice(at, blank === undefined ? 1 : 2);
    if (blank === undefined) found.set(option, [String(at !== -1)]);
    else if (value === undefined) return null;
    else found.set(blank, [value]);
    wanted.splice(i--, blank === undefined ? 1 : 2);
  }
  for (const word of wanted) {
    const values = word.endsWith('...') ? rest.splice(0) : rest.splice(0, 1);
    if (values.length === 0 || (!isBlank(word) && values[0] !== word)) return null;
    if (isBlank(word)) found.set(word, values);
  }
  return rest.length === 0 ? found : null;
}

function request([, wanted, body]: Order, words: ReadonlyMap<string, string[]>): Request {
  const [method = '', path = ''] = wanted.split(' ');
  const value = (of: unknown): unknown =>
    typeof of !== 'string' ? of : of.endsWith('...') ? words.get(of) : (words.get(of)?.[0] ?? of);
  const filledIn =
    typeof body === 'object' && body !== null
      ? Object.fromEntries(Object.entries(body).map(([key, of]) => [key, value(of)]))
      : value(body);
  return {
    method: method as Request['method'],
    path: path.replace(/--[a-z]+|[A-Z]+/g, (word) => part(words.get(word)?.[0] ?? word)),
    ...(body === undefined ? {} : { body: filledIn }),
  };
}

/** What a line makes, to be looked at. */
export function made(line: string): { Kind: 'Group' | 'Resource'; Name: string } | null {
  const [kind, verb, name] = split(line.replace(/^\s*cluster\s+/, ''));
  if (verb !== 'create' || name === undefined) return null;
  return kind === 'group'
    ? { Kind: 'Group', Name: name }
    : kind === 'resource'
      ? { Kind: 'Resource', Name: name }
      : null;
}

/** What a typed line orders; null when it is none of these, or not whole yet. */
export function order(line: string): Action | null {
  const given = split(line.replace(/^\s*cluster\s+/, ''));
  for (const one of ORDERS) {
    const words = filled(one[0], given);
    if (words === null) continue;
    const command = given.map(quoted).join(' ');
    return { label: command, hint: command, command: `cluster ${command}`, requests: [request(one, words)] };
  }
  return null;
}

/** Lines that go on as this one begins. */
export function begun(line: string): string[] {
  const given = split(line.replace(/^\s*cluster\s+/, ''))
    .join(' ')
    .toLowerCase();
  const fixed = (one: string) => one.split(' ').slice(0, 2).join(' ');
  return given.length < 3
    ? []
    : ORDERS.map(([one]) => one).filter((one) => fixed(one).startsWith(given) || given.startsWith(`${fixed(one)} `));
}
