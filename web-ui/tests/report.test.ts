/** The page of `cluster scenario run --html`: what the simulator writes into it is what the drawing reads. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { gaps } from '../src/lib/lanes';
import { picture, placed, type Told } from '../src/report/told';

const page = readFileSync(join(import.meta.dirname, '../../cluster-sim/tests/goldens/drawn.html'), 'utf8');
const told = JSON.parse(/<script type="application\/json" id="s0-story">(.*)<\/script>/.exec(page)?.[1] ?? '') as Told;
const drawn = picture(told);

describe('the picture in a report', () => {
  test('shows how things stood before the first act', () => {
    expect(drawn.nodes[0]?.spans.map((span) => span.look)).toEqual(['up', 'down']);
    expect(drawn.on.axis.from).toBeLessThan(0);
  });
  test('counts a group as away from the death of its node', () => {
    const [web] = drawn.groups;
    expect(web?.name).toBe('<Web> & Co');
    expect(gaps(web?.spans ?? [])).toEqual([{ from: 0, to: 1155, isOpen: false }]);
  });
  test('leaves out groups without resources', () => expect(drawn.groups).toHaveLength(1));
  test('says who held the votes', () =>
    expect(drawn.votes?.spans.map((span) => span.texts?.at(-2))).toEqual(['n1 n2 n3', 'n2 n3', 'n2 n3', 'n2']));
  test('has flags for what was done, and lines for what came of it', () =>
    expect(drawn.on.marks.map((mark) => [mark.text, mark.isQuiet])).toEqual([
      ['n1 dies', false],
      ['n1 was removed', true],
      ['move "<Web> & Co" to n1…', false],
    ]));
  test('says where a group was last when nobody knows', () => {
    const group = {
      name: 'Web',
      spans: [
        { from: 0, to: 10, look: 'before' as const, owner: null },
        { from: 10, to: 20, look: 'online' as const, owner: 'n2' },
        { from: 20, to: 30, look: 'away' as const, owner: null },
      ],
    };
    expect([5, 15, 25].map((time) => placed(group, time)).map(({ owner, token }) => [owner, token.word])).toEqual([
      ['', 'last here'],
      ['n2', 'Online'],
      ['n2', 'last here'],
    ]);
  });
  test('writes names in a cut as they are', () => {
    const cut = { Name: 'network', Spans: [{ From: 0, Look: 'lost' as const, Text: 'Node-A | Node-B', Owner: null }] };
    expect(picture({ ...told, Cuts: [cut] }).cuts[0]?.spans[0]?.texts).toEqual(['Node-A | Node-B']);
  });
  test('knows which sentences are about a group', () =>
    expect(drawn.on.history.filter((entry) => entry.Subject?.Name === '<Web> & Co').length).toBeGreaterThan(1));
});
