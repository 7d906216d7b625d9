/**
 * The WebAssembly simulator: every scenario gives the native simulator's log for any time slice,
 * rewinding changes nothing, and commands get their verdict. Needs `public/engine.wasm`
 * (`cargo xtask web`).
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import * as actions from '../src/api/actions';
import { stopAndDeleteResource } from '../src/api/admin-actions';
import { summarizeTimeline, divergence, describeActions } from '../src/sim/timeline-branches';
import { describeFault, suggestFaults } from '../src/sim/suggested-faults';
import { SimRun, type Meaning, type Progress } from '../src/sim/wasm-run';
import { encodeLink, decodeLink } from '../src/sim/share-link';

const ROOT = join(import.meta.dirname, '../..');
const module = new WebAssembly.Module(readFileSync(join(ROOT, 'web-ui/public/engine.wasm')));
const folder = join(ROOT, 'examples/scenarios');
const files = readdirSync(folder, { recursive: true })
  .map(String)
  .filter((name) => name.endsWith('.scenario'))
  .sort();
const readScenario = (file: string) => readFileSync(join(folder, file), 'utf8');
const script = (file: string) => readScenario(file).split(/^---$/m)[0] ?? '';
const THREE_NODES =
  'nodes 3\ngroup Web on n1\nresource App in Web\ngroup Files on n2\nresource Share in Files\nonline Web\nonline Files\nbegin\n';

/**
 * Runs a scenario in slices of `sliceMs`. `end` is when its last line finished; the last slice may
 * go beyond it.
 */
function runToEnd(
  file: string,
  sliceMs: number,
): { log: string[]; failures: string[]; end: number } {
  const run = new SimRun(module);
  let progress = run.call<Progress>({ Open: { text: readScenario(file) } });
  let end = 0;
  for (
    let to = 0;
    !progress.Ended;
    to = Math.max(to, progress.Now) + (progress.Now > 100_000 ? 60_000 : sliceMs)
  ) {
    progress = run.call<Progress>({ Run: { to } });
    end = progress.Steps.at(-1)?.To ?? end;
  }
  return { log: run.call<{ Log: string[] }>('Export').Log, failures: progress.Failures, end };
}

function describeAction(line: string): string {
  const names = { nodes: ['n1', 'n2', 'n3', 'n4'] };
  return new SimRun(module).call<Meaning>({ Describe: { line, names } }).Description;
}

/** Yield between long synchronous tests, so that vitest's worker can report. */
afterEach(() => new Promise<void>((done) => void setImmediate(done)));

describe('every scenario', () => {
  test('is found', () => expect(files.length).toBeGreaterThan(60));
  const runs = files.flatMap((file) => [7, 100].map((sliceMs) => [file, sliceMs] as const));
  test.each(runs)('%s gives the log of the native run, in slices of %i ms', (file, sliceMs) => {
    const expected = (readScenario(file).split(/^---$/m)[1] ?? '').trim().split('\n');
    const { log, failures, end } = runToEnd(file, sliceMs);
    expect(failures).toEqual([]);
    expect(log.slice(0, expected.length).map((line) => line.trimEnd())).toEqual(
      expected.map((line) => line.trimEnd()),
    );
    // The page lets time go on after the last line, and the native run does not. Nothing else may
    // have been added.
    const added = log[expected.length];
    if (added !== undefined)
      expect(Math.round(parseFloat(added) * 1000), added).toBeGreaterThanOrEqual(end);
  });
});

describe('SimRun', () => {
  test('gives the same state after rewinding and seeking forward', () => {
    const run = new SimRun(module);
    const timeline = run.open({ Open: { text: `${THREE_NODES}kill n1\nuntil settled\n` } });
    const later = JSON.stringify(run.seek(timeline.end));
    run.seek(0);
    expect(JSON.stringify(run.seek(timeline.end))).toBe(later);
  });
  test('records actions as a script that reproduces the log', () => {
    const run = new SimRun(module);
    run.open({ Open: { text: THREE_NODES } });
    run.seek(700);
    const clicked = run.perform(['kill n1']);
    const rerun = new SimRun(module).open({ Open: { text: clicked.text } });
    expect(rerun.failures).toEqual([]);
    expect(rerun.log).toEqual(clicked.log);
  });
  test('computes the outcome of the actions in its script', () => {
    const run = new SimRun(module);
    const first = run.open({ Open: { text: `${THREE_NODES}kill n1\n` } });
    run.seek(0);
    expect(summarizeTimeline(first, 0)).toMatch(/^Web unavailable for/);
  });
  test('lists an evicted node apart from the members, as a lab does', () => {
    const run = new SimRun(module);
    const timeline = run.open({ Open: { text: `${THREE_NODES}evict n3\nafter 10s\n` } });
    expect(run.seek(timeline.end)).toMatchObject({
      Lab: { Nodes: [{ Name: 'n1' }, { Name: 'n2' }], EvictedNodes: ['n3'] },
    });
  });
  test('rejects an invalid action and stays usable', () => {
    const run = new SimRun(module);
    run.open({ Open: { text: THREE_NODES } });
    expect(() => run.perform(['kill n9'])).toThrow(/n9/);
    expect(run.perform(['kill n1']).log.join('\n')).toContain('> kill n1');
  });
});

describe('what-if questions', () => {
  test('cut a node off from those that are down too', () => {
    const split = suggestFaults(['n1', 'n2', 'n4'], ['n1', 'n2', 'n3', 'n4']).at(-1) ?? [];
    expect(split).toEqual(['n2', 'n3', 'n4'].map((node) => `cluster lab cut n1 ${node}`));
    expect(describeFault(split, 4, describeAction)).toBe('n1 is cut off');
    expect(describeFault(split, 5, describeAction)).toMatch(
      /^n1 and n2 cannot reach each other and /,
    );
  });
  test('describe a forced start without the kill before it', () => {
    const { lines = [] } = actions.forceQuorum('n1', false);
    expect(describeFault(lines, 4, describeAction)).toBe('quorum is forced on n1');
  });
});

describe('scenario lines', () => {
  function perform(setup: string, lines: string[] = []) {
    const run = new SimRun(module);
    const { end } = run.open({ Open: { text: `${THREE_NODES}${setup}` } });
    run.seek(end);
    return run.perform(lines);
  }
  const BROKEN_APP = 'offline Web\nuntil settled\nApp fails online\n';

  test('a sequence with --wait runs, and its script reproduces the log', () => {
    const clicked = perform('', stopAndDeleteResource('App').lines);
    expect(clicked.commandFailure).toBeNull();
    expect(clicked.log.join('\n')).toContain('> cluster resource delete App');
    const rerun = new SimRun(module).open({ Open: { text: clicked.text } });
    expect(rerun.failures).toEqual([]);
    expect(rerun.log).toEqual(clicked.log);
  });
  test('a command that fails after it was accepted has a verdict', () => {
    const { commandFailure } = perform(BROKEN_APP, actions.onlineGroup('Web').lines);
    expect(commandFailure?.failure.Message).toMatch(/^'Web' ended in state Failed/);
  });
  test('a sequence stops at a command that fails', () => {
    const lines = ['cluster group online Web --wait', 'cluster lab kill n3'];
    const { commandFailure, text } = perform(BROKEN_APP, lines);
    expect(commandFailure).not.toBeNull();
    expect(text).not.toContain('kill n3');
  });
  test('a fault succeeds whatever it breaks', () =>
    expect(perform('', actions.killNodes(['n1', 'n2']).lines).commandFailure).toBeNull());
  test('a timeline has the meaning of a line whose object no longer exists', () => {
    const { steps } = new SimRun(module).open({ Open: { text: `${THREE_NODES}evict n3\n` } });
    expect(steps).toMatchObject([{ Text: 'evict n3', Meaning: { Description: 'n3 is evicted' } }]);
  });
  test('a scenario survives encoding as a link', async () => {
    const source = script('quorum/two-nodes-with-disk.scenario');
    const code = await encodeLink(source);
    expect(code).toMatch(/^[\w-]+$/);
    expect(await decodeLink(code)).toBe(source);
  });
});

describe('the history of a run', () => {
  const { history } = new SimRun(module).open({
    Open: { text: script('quorum/two-nodes-with-disk.scenario') },
  });
  test('the witness moves from its dead host to the arbitration winner', () =>
    expect(history.Witness.map((span) => (span.State === 'Held' ? span.Node : null))).toEqual([
      'n1',
      null,
      'n2',
    ]));
  test('the survivor keeps quorum and all three votes still count', () => {
    expect(history.Quorum.map((span) => span.State)).not.toContain('Lost');
    expect(new Set(history.Quorum.map((span) => span.Votes))).toEqual(new Set([3]));
    // Spans also change with the state, which is in doubt while n2 arbitrates.
    const voters = history.Quorum.map((span) => span.Present.join(' ')).filter(
      (names, i, all) => names !== all[i - 1],
    );
    expect(voters).toEqual(['n1 n2 witness', 'n2', 'n2 witness', 'n1 n2 witness']);
  });
});

describe('branches', () => {
  const run = new SimRun(module);
  run.open({ Open: { text: THREE_NODES } });
  run.seek(700);
  const [killN1, killN2] = [run.perform(['kill n1']), (run.seek(699), run.perform(['kill n2']))];
  const [first, second] = [[{ at: 700, text: 'kill n1' }], [{ at: 700, text: 'kill n2' }]];
  test('diverge at the first differing action', () => {
    expect(divergence([...first, ...second], first)).toEqual({
      at: 700,
      actions: second,
      hasSharedPrefix: true,
    });
    expect(describeActions(divergence(first, second), describeAction)).toBe('n1 dies');
    expect(describeActions(divergence(first, [...first, ...second]), describeAction)).toBe(
      'nothing more happens',
    );
  });
  test('have a short summary of their outcome', () => {
    expect(summarizeTimeline(killN1, 700)).toMatch(/^Web unavailable for [\d.]+ s$/);
    expect(summarizeTimeline(killN2, 699)).toMatch(/^Files unavailable for [\d.]+ s$/);
  });
});
