/**
 * The simulator of the page, as WebAssembly: each scenario gives the log of the native simulator, whatever the slices in which time
 * passes; going back changes nothing; and each button has its line. The build of the service puts the simulator into `public`.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import * as does from '../src/lib/actions';
import * as shapes from '../src/lib/api/shapes';
import { merged } from '../src/lib/events';
import { lanes } from '../src/lib/lanes';
import { together } from '../src/lib/votes';
import { answer, range } from '../src/sim/answer';
import { brief, parting, told } from '../src/sim/branches';
import { outcome } from '../src/sim/forecast';
import { claim, questions, story } from '../src/sim/lesson';
import { Run, type Course, type Progress } from '../src/sim/run';
import { packed, unpacked } from '../src/sim/share';
import { lines, meaning } from '../src/sim/words';

const ROOT = join(import.meta.dirname, '../..');
const module = new WebAssembly.Module(readFileSync(join(ROOT, 'web-ui/public/engine.wasm')));
const folder = join(ROOT, 'examples/scenarios');
const files = readdirSync(folder, { recursive: true })
  .map(String)
  .filter((name) => name.endsWith('.scenario'))
  .sort();
const text = (file: string) => readFileSync(join(folder, file), 'utf8');
const script = (file: string) => text(file).split(/^---$/m)[0] ?? '';
const THREE =
  'nodes 3\ngroup Web on n1\nresource App in Web\ngroup Files on n2\nresource Share in Files\nonline Web\nonline Files\nbegin\n';

/** Plays a story to its end in slices of so many ms. `end`: when its last line was done; the last slice may reach beyond that. */
function played(file: string, slice: number): { log: string[]; failures: string[]; end: number } {
  const run = new Run(module);
  let progress = run.ask<Progress>({ Open: { text: text(file) } });
  let end = 0;
  for (let to = 0; !progress.Ended; to = Math.max(to, progress.Now) + (progress.Now > 100_000 ? 60_000 : slice)) {
    progress = run.ask<Progress>({ Run: { to } });
    end = progress.Steps.at(-1)?.To ?? end;
  }
  return { log: run.ask<{ Log: string[] }>('Story').Log, failures: progress.Failures, end };
}

/** The runner wants to be heard between two long tests. */
afterEach(() => new Promise<void>((done) => void setImmediate(done)));

describe('every scenario', () => {
  test('is there', () => expect(files.length).toBeGreaterThan(60));
  test.each(files)('%s gives the log of the native run', (file) => {
    const expected = (text(file).split(/^---$/m)[1] ?? '').trim().split('\n');
    for (const slice of [7, 100]) {
      const { log, failures, end } = played(file, slice);
      expect(failures).toEqual([]);
      expect(log.slice(0, expected.length).map((line) => line.trimEnd())).toEqual(
        expected.map((line) => line.trimEnd()),
      );
      // The page lets time go on after the last line, and the native run does not. Nothing else may have been added.
      const added = log[expected.length];
      if (added !== undefined) expect(Math.round(parseFloat(added) * 1000), added).toBeGreaterThanOrEqual(end);
    }
  });
});

describe('a run', () => {
  test('goes back and on again as if nothing had been', () => {
    const run = new Run(module);
    const course = run.open({ Open: { text: `${THREE}kill n1\nuntil settled\n` } });
    const later = JSON.stringify(run.go(course.end));
    run.go(0);
    expect(JSON.stringify(run.go(course.end))).toBe(later);
  });
  test('that was clicked together is a story that the native simulator can play', () => {
    const run = new Run(module);
    run.open({ Open: { text: THREE } });
    run.go(700);
    const clicked = run.act(['kill n1']);
    const again = new Run(module).open({ Open: { text: clicked.text } });
    expect(again.failures).toEqual([]);
    expect(again.log).toEqual(clicked.log);
  });
  test('gives up what would have happened otherwise', () => {
    const run = new Run(module);
    const first = run.open({ Open: { text: `${THREE}kill n1\n` } });
    run.go(0);
    expect(outcome(first, 0).fates.map((fate) => fate.group)).toContain('Web');
  });
  test('refuses what makes no sense, and goes on', () => {
    const run = new Run(module);
    run.open({ Open: { text: THREE } });
    expect(() => run.act(['kill n9'])).toThrow(/n9/);
    expect(run.act(['kill n1']).log.join('\n')).toContain('> kill n1');
  });
});

describe('an answer', () => {
  const run = new Run(module);
  run.open({ Open: { text: THREE } });
  run.go(1000);
  const course: Course = run.act(['kill n1']);
  const told = outcome(course, 1000);
  test('knows who moves where, and for how long each group is away', () => {
    const [web] = told.fates.filter((fate) => fate.group === 'Web');
    expect(web).toMatchObject({ from: 'n1', gone: 0 });
    expect(web?.to).not.toBe('n1');
    expect(web?.back).toBeGreaterThan(1000);
    expect(web?.back).toBeLessThan(2000);
    expect(told.withoutQuorum).toBe(0);
  });
  test('is a sentence', () =>
    expect(answer(['kill n1'], told, null).title).toMatch(/^If n1 dies, Web.* moves? and quorum is kept$/));
  test.each([
    [[1200, 1400], '1.2 to 1.4 s'],
    [[900, 1400], '900 ms to 1.4 s'],
    [[1210, 1190], '1.2 s'],
  ])('%j is %s', (values, words) => expect(range(values)).toBe(words));
});

describe('words', () => {
  const actions = [
    does.killNode('n1'),
    does.startNode('n1'),
    does.freezeNode('n1'),
    does.thawNode('n1'),
    does.pauseNode('n1', true),
    does.resumeNode('n1', 'Immediate'),
    does.moveGroup('Web', 'n2'),
    does.moveGroup('Web'),
    does.onlineGroup('Web'),
    does.offlineGroup('Web'),
    does.failResource('App'),
    does.offlineResource('App'),
    does.setLink('n1', 'n2', true),
    does.setLink('n1', 'n2', false),
    does.healAll(),
    does.setGroupProperty('Web', 'Priority', 1000),
    does.setClusterProperty('SameSubnetThreshold', 8),
  ];
  test.each(actions.map((action) => [action.command, action] as const))(
    '%s has a line that the simulator understands',
    (_, action) => {
      const said = action.requests.flatMap((request) => lines(request, []) ?? ['no line']);
      const run = new Run(module);
      run.open({ Open: { text: THREE } });
      // It may be refused, but never for want of understanding.
      try {
        run.act(said);
      } catch (error) {
        expect(String(error)).not.toMatch(/expected|Write:|verb|no line/);
      }
    },
  );
  test.each([
    ['kill n1', 'n1 dies'],
    ['kill n1 n2', 'n1 and n2 die together'],
    ['fail "Web Server"', 'Web Server fails'],
    ['cut n1 n2', 'n1 and n2 cannot hear each other'],
    ['set X 1', 'set X 1'],
  ])('%s means %s', (line, words) => expect(meaning(line)).toBe(words));
  test('a story fits into an address', async () => {
    const whole = script('quorum/two-nodes-with-disk.scenario');
    const code = await packed(whole);
    expect(code).toMatch(/^[\w-]+$/);
    expect(await unpacked(code)).toBe(whole);
  });
});

describe('lessons', () => {
  test.each(files.filter((file) => file.startsWith('quorum')))(
    '%s asks something, and its story can be read',
    (file) => {
      const course = new Run(module).open({ Open: { text: script(file) } });
      expect(course.failures).toEqual([]);
      const asked = questions(course);
      expect(asked.length).toBeGreaterThan(0);
      // Who says yes to everything is wrong somewhere.
      expect(new Set(asked.map((one) => one.isTrue))).toEqual(new Set([true, false]));
      expect(asked.filter((one) => one.isTrue && one.claim !== one.truth)).toEqual([]);
      expect(story(script(file)).join(' ').length).toBeGreaterThan(80);
    },
  );
  test.each([
    ['expect not Web Online on n1', 'Web is online on n1.', false],
    ['until witness on n2 within 10s', 'The witness votes on n2.', true],
    ['expect votes n1 witness', 'The votes that count are those of n1 and the witness.', true],
    ['until n3 is Up within 30s', 'n3 is up.', true],
  ])('%s claims: %s', (line, words, isTrue) => expect(claim(line)).toEqual({ text: words, isTrue }));
  test('what is done claims nothing', () => expect(claim('kill n1')).toBeNull());
});

describe('what the nodes hold together', () => {
  const course = new Run(module).open({ Open: { text: script('quorum/two-nodes-with-disk.scenario') } });
  const history = merged([], shapes.notices(course.notices), Infinity);
  const newest = shapes.snapshot(course.last);
  const all = newest === null ? null : lanes(newest, history, course.began, course.began + course.end);
  const held = newest === null || all === null ? null : together(newest, history, all);
  test('the disk goes from its dead owner to the one that has won it', () =>
    expect(held?.witness?.spans.map((span) => span.owner)).toEqual(['n1', null, 'n2']));
  test('the survivor keeps quorum meanwhile, and the three votes stay in force', () => {
    const spans = held?.votes.spans ?? [];
    expect(spans.map((span) => span.look)).not.toContain('lost');
    expect(spans.map((span) => span.texts?.at(-2))).toEqual(['n1 n2 disk', 'n2', 'n2 disk', 'n1 n2 disk']);
    expect(spans.map((span) => /of (\d)/.exec(span.texts?.[0] ?? '')?.[1])).toEqual(['3', '3', '3', '3']);
  });
});

describe('two courses of one story', () => {
  const run = new Run(module);
  run.open({ Open: { text: THREE } });
  run.go(700);
  const [one, other] = [run.act(['kill n1']), (run.go(699), run.act(['kill n2']))];
  const [first, second] = [[{ at: 700, text: 'kill n1' }], [{ at: 700, text: 'kill n2' }]];
  test('part where something else is done', () => {
    expect(parting([...first, ...second], first)).toEqual({ at: 700, deeds: second, isMore: true });
    expect(told(parting(first, second))).toBe('n1 dies');
    expect(told(parting(first, [...first, ...second]))).toBe('nothing more happens');
  });
  test('say in a few words what came of them', () => {
    expect(brief(one, 700)).toMatch(/^Web away [\d.]+ s$/);
    expect(brief(other, 699)).toMatch(/^Files away [\d.]+ s$/);
  });
});
