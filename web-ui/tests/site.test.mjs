import { describe, expect, test } from 'vitest';
import { commandPages, unknownCommands } from '../site/build/command-reference.mjs';
import { inlineMarkdown, linkTargets, rewriteLinks } from '../site/build/pages.mjs';
import { restPages } from '../site/build/rest-reference.mjs';

describe('links', () => {
  const pages = [
    'docs/README.md',
    'docs/api.md',
    'docs/authors/c.md',
    'docs/reference/README.md',
    'SECURITY.md',
  ];

  test.each([
    ['docs/authors/c.md', '../api.md#metrics', '../api.md#metrics'],
    ['docs/api.md', 'reference/', 'reference/index.md'],
    ['docs/api.md', '../SECURITY.md', 'project/SECURITY.md'],
    ['SECURITY.md', 'docs/README.md', '../index.md'],
    ['SECURITY.md', 'docs/images/a.png', '../images/a.png'],
    ['docs/authors/c.md', '../../examples/c/counter.c', '../../source/examples/c/counter.c.html'],
    ['docs/api.md', '#metrics', '#metrics'],
    ['docs/api.md', '<https://example.org/a(b)>', '<https://example.org/a(b)>'],
  ])('in %s, %s becomes %s', (path, link, expected) => {
    expect(rewriteLinks(`[a](${link})`, path, pages, new Set())).toBe(`[a](${expected})`);
  });

  test('code holds no links, but may be the text of one', () => {
    const text =
      '`table[0](x)` and [`c`](authors/c.md)\n```c\ntable[1](y); // `\n```\n[d](../deny.toml)';
    expect(linkTargets(text, 'docs/api.md')).toEqual(['docs/authors/c.md', 'deny.toml']);
  });

  test('plain text does not become markup', () => {
    expect(inlineMarkdown('a <b>\n  | `<c>`')).toBe('a \\<b\\> \\| `<c>`');
  });
});

describe('commands', () => {
  const common = '      --json  Print JSON\n';
  const move = {
    words: ['group', 'move'],
    help: `Moves it\n\nOptions:\n      --node <NODE>  To this\n                     node\n${common}\nExamples:\n  cluster group move Web\n`,
    subcommands: [],
  };
  const group = { words: ['group'], help: `Groups\n\nOptions:\n${common}`, subcommands: [move] };
  const root = {
    words: [],
    help: `Cluster\n\nOptions:\n${common}`,
    sections: [],
    subcommands: [group],
  };

  test.each([
    ['`cluster group move "A --b" --node n1 --json | grep --count n1`', []],
    ['`cluster group "Web" /moveto:n3`', []],
    ['The cluster moves it.', []],
    ['`cluster group shove Web`', ['there is no `cluster group shove`']],
    [
      '```sh\ncluster group move Web \\\n  --to n1  # --or\n```',
      ['`cluster group move` has no option --to'],
    ],
  ])('%s', (text, problems) => {
    // A program that refuses whatever its help does not list.
    expect(unknownCommands(text, root, 'false')).toEqual(problems);
  });

  test('a page has the options of its commands, and not those of all', () => {
    const [overview, page] = commandPages(root);
    expect(overview.text).toContain('--json  Print JSON');
    expect(page.text).toContain('# cluster group\n\n```text\nGroups\n```');
    expect(page.text).toContain('--node <NODE>  To this\n                     node\n\nExamples:');
  });
});

test('a route links to the types of its bodies', () => {
  const json = (schema) => ({ content: { 'application/json': { schema } } });
  const node = { $ref: '#/components/schemas/NodeView' };
  const get = { summary: 'All nodes', responses: { 200: json({ type: 'array', items: node }) } };
  const NodeView = {
    type: 'object',
    properties: { Site: { type: ['string', 'null'], description: 'Where' } },
  };
  const [routes, types] = restPages({
    paths: { '/api/v1/nodes': { get } },
    components: { schemas: { NodeView } },
  });
  expect(routes.text).toContain(
    '| `GET /nodes` | All nodes |  | list of [NodeView](types.md#nodeview) |',
  );
  expect(types.text).toContain('| `Site` (optional) | string or null | Where |');
});
