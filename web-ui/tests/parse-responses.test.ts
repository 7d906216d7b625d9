/** Parsing of API responses that lack fields or have malformed ones. */

import { describe, expect, test } from 'vitest';
import { parseLab, parseNotice, parseSnapshot } from '../src/api/parse-responses';

describe('parsing an incomplete response', () => {
  test('fills in empty lists and drops objects without a name', () => {
    const result = parseSnapshot({
      Cluster: { Name: 'C' },
      Nodes: [{ Name: 'n1' }, {}, 7, null],
      Groups: [{ Name: 'g', Resources: ['a', 3] }],
      Resources: 'none',
    });
    expect(result?.Nodes).toEqual([{ Name: 'n1', State: 'Down', Groups: [] }]);
    expect(result?.Groups[0]).toMatchObject({
      Name: 'g',
      Resources: ['a'],
      PreferredOwners: [],
      Waiting: [],
      Core: false,
    });
    expect(result?.Resources).toEqual([]);
    expect(result?.Lab).toBeNull();
  });
  test('a notice requires only a text', () =>
    expect(
      parseNotice({ Text: 't', Level: 'Loud', Subject: { Name: 'x' }, Why: 'no' }),
    ).toMatchObject({
      Level: 'Information',
      Subject: null,
      Why: [],
      Id: null,
    }));
  test.each([[null], [3], ['x'], [[]], [{}], [{ Text: 5 }]])('%j is not a notice', (value) =>
    expect(parseNotice(value)).toBeNull(),
  );
  test('sorts the faults of a lab into its nodes and links, and drops malformed ones', () => {
    const result = parseLab({
      Nodes: ['n1', 'n2'].map((Name) => ({ Name, Process: 'running' })),
      Faults: {
        Links: [['n1'], null, ['n1', 'n9'], ['n1', 'n2']],
        NetworkLinks: [['n2', 'n1', 'Heartbeat']],
        Cables: [['n2', 'Clients']],
        Storage: ['n1'],
      },
    });
    expect(result?.Links).toEqual([
      { From: 'n1', To: 'n2', Cut: true },
      { From: 'n2', To: 'n1', Cut: false, CutOn: ['Heartbeat'] },
    ]);
    expect(result?.Nodes).toMatchObject([
      { StorageCut: true, Unplugged: [] },
      { StorageCut: false, Unplugged: ['Clients'] },
    ]);
  });
});
