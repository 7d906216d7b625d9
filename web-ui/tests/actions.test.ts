/** Each button: the command line it shows and the requests it sends. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { split } from 'shlex';
import { describe, expect, test } from 'vitest';
import * as allActions from '../src/api/actions';
import type { Action } from '../src/api/actions';
import { reloadType, renameObject } from '../src/api/admin-actions';
import { setCable } from '../src/api/lab-actions';
import { SimRun } from '../src/sim/wasm-run';

/** The action builders that the table below calls. */
const used = new Set<string>();
const actions = new Proxy(
  { ...allActions },
  {
    get: (target, name, receiver) => {
      used.add(String(name));
      return Reflect.get(target, name, receiver) as unknown;
    },
  },
);

/** An action, its command line and, unless it only sends those words, its request. */
type Case = [action: Action, command: string, request?: string];

const CASES: Case[] = [
  [renameObject({ kind: 'cluster', name: 'Old' }, 'New'), 'cluster rename New'],
  [
    renameObject({ kind: 'interface', name: 'NIC 1' }, 'Public'),
    "cluster interface rename 'NIC 1' Public",
  ],
  [actions.stopNode('n1'), 'cluster node stop n1'],
  [
    actions.combine('Move', 'Stop a resource, and start a role', [
      actions.offlineAndWait('IP'),
      actions.onlineGroup('Web'),
    ]),
    'cluster resource offline IP --wait && cluster group online Web',
  ],
  [actions.offlineAndWait('-IP'), 'cluster resource offline --wait -- -IP'],
  [actions.moveGroup('--force', '-n'), 'cluster group move --node=-n -- --force'],
  [actions.killNodes(['n1', 'n 2']), "cluster lab kill n1 'n 2'"],
  [actions.pauseNode('n1', false), 'cluster node pause n1'],
  [actions.pauseNode('n1', true), 'cluster node pause n1 --drain'],
  [actions.resumeNode('n1'), 'cluster node resume n1'],
  [actions.resumeNode('n1', 'Immediate'), 'cluster node resume n1 --failback Immediate'],
  [actions.setNodeProperty('n1', 'NodeWeight', 0), 'cluster node properties n1 NodeWeight=0'],
  [actions.setClusterProperty('SameSubnetDelay', 500), 'cluster properties SameSubnetDelay=500'],
  [
    actions.setClusterProperty('Security Descriptor', 'AQID'),
    "cluster properties 'Security Descriptor=AQID'",
    'PATCH /cluster {"Properties":{"Security Descriptor":"AQID"}}',
  ],
  [actions.onlineGroup('Web'), 'cluster group online Web'],
  [actions.offlineGroup('My Web'), "cluster group offline 'My Web'"],
  [actions.moveGroup('Web'), 'cluster group move Web'],
  [actions.moveGroup('a/b', 'n2'), 'cluster group move a/b --node n2'],
  [actions.setGroupProperty('Web', 'Priority', null), 'cluster group set Web Priority='],
  [
    actions.setGroupProperty('Web', 'Description', ''),
    'cluster group set Web Description=',
    'PATCH /groups/Web {"Properties":{"Description":""}}',
  ],
  [actions.onlineResource('IP'), 'cluster resource online IP'],
  [actions.offlineResource('IP'), 'cluster resource offline IP'],
  [actions.failResource('IP'), 'cluster resource fail IP'],
  [actions.restartResource('IP'), 'cluster resource restart IP'],
  [actions.restartForNewProperties('Web IP'), "cluster resource restart 'Web IP'"],
  [
    actions.setResourceProperty('IP', 'Description', 'a, "b"'),
    `cluster resource set IP 'Description=a, "b"'`,
  ],
  [
    actions.setTypeProperty('Generic Application', 'IsAlivePollInterval', 500),
    "cluster restype properties 'Generic Application' IsAlivePollInterval=500",
  ],
  [
    actions.setResourceParameter('App', 'Hosts', ['a', 'b c']),
    "cluster resource params App 'Hosts=a,b c'",
  ],
  [
    actions.setResourceParameter('App', 'Hosts', ['a,b']),
    'cluster resource params App Hosts=a,b',
    'PATCH /resources/App/parameters {"Hosts":["a,b"]}',
  ],
  [actions.killNode('n1'), 'cluster lab kill n1'],
  [actions.freezeNode('n1'), 'cluster lab freeze n1'],
  [actions.thawNode('n1'), 'cluster lab thaw n1'],
  [
    actions.rebuildNode('n1'),
    'cluster lab start n1 --rebuild',
    'POST /lab/nodes/n1/start {"Rebuild":true}',
  ],
  [actions.startNode('n1'), 'cluster lab start n1'],
  [actions.setLink('n1', 'n2', true), 'cluster lab cut n1 n2'],
  [actions.setLink('n1', 'n2', false), 'cluster lab restore n1 n2'],
  [actions.setStorage('n1', true), 'cluster lab cut storage of n1'],
  [actions.setStorage('n1', false), 'cluster lab restore storage of n1'],
  [actions.killSite('A'), 'cluster lab kill site A'],
  [actions.startSite('A'), 'cluster lab start site A'],
  [actions.setSiteLink('A', 'B', true), 'cluster lab cut site A B'],
  [actions.setSiteLink('A', null, false), 'cluster lab restore site A'],
  [actions.cutWitness(), 'cluster lab cut witness'],
  [
    actions.setLinkQuality('A', 'B', { latencyMs: 40, jitterMs: 0, lossPercent: 0.5 }),
    'cluster lab link A B latency 40ms loss 0.5%',
  ],
  [actions.restoreWitness(), 'cluster lab restore witness'],
  [actions.setQuorum('NodeMajority'), 'cluster quorum set --node-majority'],
  [actions.setQuorum('DiskOnly', 'Disk 1'), "cluster quorum set --disk-only 'Disk 1'"],
  [actions.clearQuarantine('n1'), 'cluster node start n1 --clear-quarantine'],
  [actions.forceQuorum('n1', true), 'cluster node start n1 --force-quorum'],
  [actions.forceQuorum('n1', false), 'cluster lab kill n1 && cluster node start n1 --force-quorum'],
  [actions.partition([['n1'], ['n2', 'n3', 'n 2']]), "cluster lab partition n1 '|' n2 n3 'n 2'"],
  [setCable('n3', 1, true), 'cluster lab cut network 1 of n3'],
  [reloadType('Lock Box'), "cluster restype reload 'Lock Box'"],
  [actions.resetRunningLab(), 'cluster lab reset', 'POST /lab/reset'],
  [
    actions.restoreStartingConfiguration(),
    'cluster lab reset --configuration',
    'POST /lab/reset {"Configuration":true}',
  ],
];
/** These only build other actions. */
const BUILDERS = ['fromWords', 'command', 'routed', 'request', 'withTimeout', 'setProperty'];
const inTable = new Set([...used, ...BUILDERS]);

describe('actions', () => {
  test.each(CASES.map(([action, command, request]) => ({ action, command, request })))(
    '$command',
    ({ action, command, request }) => {
      expect(action.command).toBe(command);
      const sent = action.steps.map((step) =>
        'words' in step
          ? ['cluster', ...step.words]
          : [step.method, step.path, JSON.stringify(step.body) ?? []].flat().join(' '),
      );
      expect(sent).toEqual(request === undefined ? command.split(' && ').map(split) : [request]);
      expect(action.label).not.toBe('');
      expect(action.hint).not.toBe('');
    },
  );

  let engine: WebAssembly.Module | undefined;
  test.each(CASES.flatMap(([, command]) => command.split(' && ')))(
    'the cluster can parse %s',
    (command) => {
      engine ??= new WebAssembly.Module(
        readFileSync(join(import.meta.dirname, '../public/engine.wasm')),
      );
      const run = new SimRun(engine);
      const text = `nodes 3\nsite A n1\nsite B n2\ncluster lab add 'n 2'\nbegin\n${command}\n`;
      // The last line has a mistake, so that nothing runs.
      const open = () => run.call({ Open: { text: `${text}mistake\n` } });
      const needsShell = /--rebuild$|^cluster lab reset/.test(command);
      expect(open).toThrow(needsShell ? /run it in a shell/ : /^line 7/);
    },
  );

  test('every kind of action is in the table', () => {
    const kinds = Object.entries(allActions).filter(([, value]) => typeof value === 'function');
    expect(kinds.map(([name]) => name).filter((name) => !inTable.has(name))).toEqual([]);
  });
});

test('a command keeps the characters that a shell would expand', () =>
  expect(actions.killNode('Pa55! $HOME').command).toBe("cluster lab kill 'Pa55! $HOME'"));
