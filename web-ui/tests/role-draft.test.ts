import { describe, expect, it } from 'vitest';
import {
  addResource,
  connectionObstacle,
  emptyRole,
  fingerprint,
  placeOwner,
  removeResource,
  withOperatorSwitched,
} from '../src/roles/draft';
import { fromMs, naturalUnit, toMs } from '../src/roles/durations';
import { BOX, layoutGraph } from '../src/roles/graph-layout';
import { applyTemplate, followRename, setParameter, TEMPLATES } from '../src/roles/templates';

const CHAIN = [
  { Id: 'a', DependsOn: [] },
  { Id: 'b', DependsOn: [] },
  { Id: 'disk', DependsOn: [] },
  { Id: 'name', DependsOn: [['a', 'b']] },
  { Id: 'server', DependsOn: [['name'], ['disk']] },
];

describe('dependencies', () => {
  it('switches one word of the sentence and leaves the others', () => {
    expect(withOperatorSwitched([['a'], ['b'], ['c']], 2)).toEqual([['a'], ['b', 'c']]);
    expect(withOperatorSwitched([['a', 'b', 'c']], 1)).toEqual([['a'], ['b', 'c']]);
  });
  it('finds a cycle through other resources and through alternatives', () => {
    expect(connectionObstacle(CHAIN, 'server', 'b')).toBe('cycle');
    expect(connectionObstacle(CHAIN, 'a', 'name')).toBe('exists');
    expect(connectionObstacle(CHAIN, 'a', 'server')).toBeNull();
  });
  it('draws providers left of their gates, and those left of the dependent, without overlap', () => {
    const { boxes, gates, lines } = layoutGraph(CHAIN);
    expect(gates.map((gate) => [gate.word, gate.dependent])).toEqual([
      ['or', 'name'],
      ['and', 'server'],
    ]);
    const order = [boxes.get('a'), gates[0], boxes.get('name'), gates[1], boxes.get('server')].map(
      (point) => point?.x ?? NaN,
    );
    order.slice(1).forEach((x, i) => expect(x).toBeGreaterThan(order[i] ?? NaN));
    expect(lines.filter((line) => line.isAlternative).map((line) => line.provider)).toEqual([
      'a',
      'b',
    ]);
    for (const one of boxes.values())
      for (const other of boxes.values())
        expect(
          one === other ||
            Math.abs(one.x - other.x) >= BOX.width ||
            Math.abs(one.y - other.y) >= BOX.height,
        ).toBe(true);
  });
  it('tolerates a cycle, and keeps boxes in bounds', () => {
    const { boxes, width } = layoutGraph([
      { Id: 'a', DependsOn: [['b']] },
      { Id: 'b', DependsOn: [['a']] },
    ]);
    expect(boxes.size).toBe(2);
    for (const { x } of boxes.values())
      expect(x >= BOX.width / 2 && x <= width - BOX.width / 2).toBe(true);
  });
  it('draws nothing for no resources, and skips a provider that is not there', () => {
    expect(layoutGraph([]).width).toBe(0);
    expect(layoutGraph([{ Id: 'a', DependsOn: [['gone']] }]).lines).toEqual([]);
  });
});

describe('a draft', () => {
  const fileServer = () => {
    const role = emptyRole('Files');
    for (const template of TEMPLATES.filter(({ title }) => title === 'File server'))
      applyTemplate(role, template);
    return role;
  };
  it('loses the dependencies on a resource with that resource', () => {
    const role = fileServer();
    removeResource(role, role.Resources[0]?.Id ?? '');
    expect(role.Resources.map((resource) => resource.DependsOn.length)).toEqual([0, 0, 1, 2]);
  });
  it('renames only what is not created yet and still has the derived name', () => {
    const role = fileServer();
    Object.assign(role.Resources[2] ?? {}, { Name: 'Volume', Parameters: { DiskPath: 'mine' } });
    followRename(role, 'Files', 'Home dirs', (id) => id === role.Resources[0]?.Id);
    expect(role.Resources.map(({ Name, Parameters }) => [Name, Parameters])).toEqual([
      ['Files IP', {}],
      ['Home dirs Name', { Name: 'HOME-DIRS' }],
      ['Volume', { DiskPath: 'mine' }],
      ['Home dirs Server', {}],
      ['Home dirs Share', { ShareName: 'share', Path: 'home-dirs/share' }],
    ]);
  });
  it.each([
    { available: [], folder: 'sales' },
    { available: ['/srv/data', 'disk2'], folder: 'disk2' },
    { available: ['database'], folder: 'database' },
  ])('keeps a renamed database on the disk $folder', ({ available, folder }) => {
    const storage = emptyRole('Available Storage');
    const ids = available.map((DiskPath) =>
      addResource(storage, DiskPath, 'Physical Disk', { DiskPath }),
    );
    const role = emptyRole('Database');
    for (const template of TEMPLATES.filter(({ title }) => title === 'Database'))
      applyTemplate(role, template, storage.Resources);
    followRename(role, 'Database', 'Sales', (id) => ids.includes(id));

    const [, , disk, server] = role.Resources;
    expect(disk?.Parameters.DiskPath).toBe(folder);
    expect(server?.Parameters.CurrentDirectory).toBe(`%WOLFDEN_MOUNT_DIR%/${folder}`);
    expect(server?.DependsOn).toContainEqual([disk?.Id]);
  });
  it('keeps a database on its disk when DiskPath changes, unless its folder was edited', () => {
    const role = emptyRole('Database');
    for (const template of TEMPLATES.filter(({ title }) => title === 'Database'))
      applyTemplate(role, template);
    const [, , disk, server] = role.Resources;

    for (const typed of ['', 'pool/', 'pool/data'])
      setParameter(role, disk?.Id ?? '', 'DiskPath', typed);
    expect(server?.Parameters.CurrentDirectory).toBe('%WOLFDEN_MOUNT_DIR%/pool-data');

    setParameter(role, server?.Id ?? '', 'CurrentDirectory', '/srv');
    setParameter(role, disk?.Id ?? '', 'DiskPath', 'other');
    expect(server?.Parameters.CurrentDirectory).toBe('/srv');
  });
  it('orders owners, and keeps a later resource off an excluded node', () => {
    const [role, nodes] = [fileServer(), ['n1', 'n2', 'n3']];
    for (const node of nodes) placeOwner(role, nodes, node, 'prefer');
    placeOwner(role, nodes, 'n3', 'prefer', 'n2');
    placeOwner(role, nodes, 'n1', 'never');
    addResource(role, 'Share', 'File Share');
    expect([role.PreferredOwners, role.Resources.at(-1)?.ExcludedOwners]).toEqual([
      ['n3', 'n2'],
      ['n1'],
    ]);
  });
  it('counts an emptied field as unchanged', () => {
    const role = emptyRole('A');
    expect(fingerprint({ ...role, Properties: { Priority: '' } })).toBe(fingerprint(role));
    expect(fingerprint({ ...role, Properties: { Priority: '1' } })).not.toBe(fingerprint(role));
  });
});

it('converts durations, and passes on what is no number', () => {
  expect(['900000', '1500', '0', ''].map(naturalUnit)).toEqual(['min', 'ms', 'ms', 'ms']);
  expect([toMs('1.1', 's'), toMs('soon', 's'), toMs('', 'h'), fromMs('90000', 'min')]).toEqual([
    '1100',
    'soon',
    '',
    '1.5',
  ]);
});
