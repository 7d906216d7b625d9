/** Commands typed into the search field. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { completeCommand, createdObject, parseCommand, splitArgs } from '../src/api/command-parser';

const page = readFileSync(join(import.meta.dirname, '../../docs/internals/interfaces.md'), 'utf8');
/** The table rows that mark the dashboard as supporting the command by typing. */
const rows = page
  .split('\n')
  .map((line) => line.split('|').map((cell) => cell.trim()))
  .filter((cells) => cells.length === 8 && cells[6] === '(a)');

describe('a typed command', () => {
  test('is described in docs/internals/interfaces.md', () =>
    expect(rows.length).toBeGreaterThan(20));
  test.each(rows.map((cells) => cells[3] ?? ''))('%s is sent as it was typed', (line) => {
    expect(parseCommand(`cluster ${line}`)).toMatchObject({
      action: { steps: [{ words: splitArgs(line) }] },
      isCertain: true,
    });
  });
  test.each([
    ['cluster group create "My SQL"', ['group', 'create', 'My SQL'], true],
    ['role move SQL --wait 30', ['role', 'move', 'SQL', '--wait', '30'], true],
    ['group owners SQL --clear', ['group', 'owners', 'SQL', '--clear'], true],
    ['quorum set --no-witness', ['quorum', 'set', '--no-witness'], true],
    ['lab cut site A', ['lab', 'cut', 'site', 'A'], true],
    ['cut witness', ['lab', 'cut', 'witness'], false],
    ['drain n1', ['node', 'drain', 'n1'], false],
    ['cluster dll build x.c', ['dll', 'build', 'x.c'], false],
  ])('%s is a command', (line, words, isCertain) => {
    expect(parseCommand(line)).toMatchObject({ action: { steps: [{ words }] }, isCertain });
  });
  test.each([
    '',
    'group',
    'group create',
    'stop',
    'cluster',
    'cluster properties',
    'add disk',
    'group vanish SQL',
  ])('“%s” is incomplete or a search', (line) => expect(parseCommand(line)).toBeNull());
  test('names the object that it creates', () => {
    expect(createdObject('cluster group create "My SQL"')).toEqual({
      Kind: 'Group',
      Name: 'My SQL',
    });
    expect(
      ['group delete SQL', 'group create', 'group-set create Backend'].map(createdObject),
    ).toEqual([null, null, null]);
  });
  test('is completed', () => {
    expect(completeCommand('group c')).toEqual(['group create NAME', 'group cancel NAME']);
    expect(completeCommand('cluster resource create IP')).toEqual([
      'resource create --group GROUP --type TYPE NAME',
    ]);
    expect(completeCommand('Web')).toEqual([]);
  });
  test('keeps an apostrophe in a name', () =>
    expect(splitArgs(`delete "Bob's DB"`)).toEqual(['delete', "Bob's DB"]));
  test('is split as in a shell', () =>
    expect(splitArgs(`a "b c" d'e f' "g`)).toEqual(['a', 'b c', 'de f', 'g']));
});
