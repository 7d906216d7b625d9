/** Command lines in the search field: all that the service can do and no button does. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { begun, made, order, split } from '../src/lib/orders';

const page = readFileSync(join(import.meta.dirname, '../../docs/ways-in.md'), 'utf8');
/** Rows in which the dashboard has the mark of typed lines. */
const rows = page
  .split('\n')
  .map((line) => line.split('|').map((cell) => cell.trim()))
  .filter((cells) => cells.length === 8 && cells[6] === '(a)');
const pattern = (path: string) => new RegExp(`^${path.replace(/\{[a-z]+\}/g, '[^/]+')}(\\?.*)?$`);

describe('a typed line', () => {
  test('is described in docs/ways-in.md', () => expect(rows.length).toBeGreaterThan(20));
  test.each(rows.map((cells) => [cells[3] ?? '', cells[2] ?? '']))('%s asks %s', (line, rest) => {
    const [method, path] = rest.split(' ');
    const [asked, ...others] = order(line)?.requests ?? [];
    expect(others).toEqual([]);
    expect(asked?.method).toBe(method);
    expect(asked?.path).toMatch(pattern(path ?? '?'));
  });
  test.each([
    [
      'cluster group create "My SQL"',
      'cluster group create "My SQL"',
      { method: 'POST', path: '/groups', body: { Name: 'My SQL' } },
    ],
    ['group delete SQL', 'cluster group delete SQL', { method: 'DELETE', path: '/groups/SQL?force=false' }],
    [
      'group delete SQL --force',
      'cluster group delete SQL --force',
      { method: 'DELETE', path: '/groups/SQL?force=true' },
    ],
    [
      'group owners SQL n2 n1',
      'cluster group owners SQL n2 n1',
      { method: 'PUT', path: '/groups/SQL/owners', body: ['n2', 'n1'] },
    ],
    [
      'resource create IP --type "IP Address" --group SQL',
      'cluster resource create IP --type "IP Address" --group SQL',
      { method: 'POST', path: '/resources', body: { Name: 'IP', Group: 'SQL', ResourceType: 'IP Address' } },
    ],
  ])('%s', (line, command, request) => expect(order(line)).toMatchObject({ command, requests: [request] }));
  test.each([
    '',
    'group',
    'group create',
    'group create a b',
    'group delete',
    'resource create IP --group SQL',
    'resource create IP --group SQL --type',
    'group vanish SQL',
  ])('“%s” is nothing yet', (line) => expect(order(line)).toBeNull());
  test('that makes something says what', () => {
    expect(made('cluster group create "My SQL"')).toEqual({ Kind: 'Group', Name: 'My SQL' });
    expect(['group delete SQL', 'group create', 'group-set create Backend'].map(made)).toEqual([null, null, null]);
  });
  test('is completed', () => {
    expect(begun('group c')).toEqual(['group create GROUP', 'group cancel GROUP']);
    expect(begun('cluster resource create IP')).toEqual(['resource create RESOURCE --group GROUP --type TYPE']);
    expect(begun('Web')).toEqual([]);
  });
  test('is taken apart as in a shell', () => expect(split(`a "b c" d'e f' "g`)).toEqual(['a', 'b c', 'de f', 'g']));
});
