/** The log of a real cluster as lanes: what the importer writes of it is what the drawing reads. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { flagReasons, flags } from '../src/drawing/drawing';
import { at, gaps } from '../src/lib/lanes';
import { clock, logged, type Past } from '../src/report/logged';

const past = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../cluster-config/tests/exports/failover.json'), 'utf8'),
) as Past;
const drawn = logged(past);
const time = (of: string) => Date.parse(`2026-02-03T${of}Z`);
const lane = (name: string) => drawn?.groups.find((one) => one.name === name);
const lengths = (name: string) =>
  gaps((lane(name) ?? drawn?.nodes.find((one) => one.name === name))?.spans ?? []).map((gap) => gap.to - gap.from);

describe('the log of a real cluster', () => {
  test('shows who was where, before and after a failover', () => {
    expect([time('13:00:00'), time('13:50:00')].map((when) => at(lane('Files'), when)?.owner)).toEqual([
      'farm2',
      'farm1',
    ]);
    expect(lane('Print')?.spans.map((span) => [span.look, span.owner])).toEqual([['online', 'farm3']]);
  });
  test('has a gap for each outage, as long as it was', () => {
    expect(lengths('Files')).toEqual([3970]);
    expect(lengths('SQL').map((ms) => Math.round(ms / 100))).toEqual([91]);
    expect(lengths('farm2')).toEqual([time('13:58:30') - time('13:40:05.180')]);
  });
  test('knows the witness once a line names it, and the votes', () => {
    expect(at(drawn?.witness ?? undefined, time('13:50:00'))?.owner).toBe('farm1');
    expect(at(drawn?.votes ?? undefined, time('13:50:00'))?.texts).toContain('farm1 farm3 witness');
  });
  test('has flags that open to the lines', () => {
    const on = drawn?.on;
    if (on === undefined) throw new Error('nothing is drawn');
    const all = flags(on, 1200);
    expect(all.map((flag) => flag.text)).toEqual(['SQL failed', 'farm2 died', 'farm2 back']);
    const lines = (text: string) =>
      flagReasons(
        on,
        all.find((flag) => flag.text === text)!,
      ).entries.map((entry) => entry.Text);
    expect(lines('SQL failed')[0]).toBe('Resource SQL Server IsAlive has indicated failure.');
    expect(lines('farm2 died').join('\n')).toMatch(/All routes .* are down\n.*New View/);
  });
  test('is told in incidents, of which each can be looked at', () => {
    expect(drawn?.incidents.map((one) => `${one.title}: ${one.text}; ${one.away}`)).toEqual([
      'farm2 came back: ; ',
      'farm2 died: Files moved; away 4.0 s',
      'SQL failed: it was started again on farm1; away 9.1 s',
    ]);
    const early = logged(past, time('09:13:00'));
    expect(early?.on.end).toBeLessThan(time('09:14:00'));
    expect(early?.on.marks.filter((mark) => mark.at < (early?.on.end ?? 0))).toHaveLength(1);
  });
  test('has the times of the log', () => expect(clock(time('13:40:05.180'))).toBe('2026-02-03 13:40:05.1 UTC'));
});
