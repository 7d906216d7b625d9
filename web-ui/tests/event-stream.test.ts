/** The event stream with fake timers: broken, silent and malformed streams. */
import { beforeEach, describe, expect, test } from 'vitest';
import {
  backoffMs,
  BACKOFF_MS,
  SILENCE_MS,
  EventStream,
  type ConnectionState,
  type EventSourceLike,
  type Environment,
} from '../src/api/event-stream';

class FakeSource implements EventSourceLike {
  isClosed = false;
  readonly listeners = new Map<string, (event: MessageEvent) => void>();
  addEventListener(type: string, listener: (event: MessageEvent) => void): void {
    this.listeners.set(type, listener);
  }
  close(): void {
    this.isClosed = true;
  }
  emit(type: string, data: unknown): void {
    this.listeners.get(type)?.({
      data: typeof data === 'string' ? data : JSON.stringify(data),
    } as MessageEvent);
  }
}

class FakeEnvironment implements Environment {
  time = 0;
  sources: FakeSource[] = [];
  timers: { at: number; run: () => void }[] = [];
  probeResponse: () => Promise<unknown> = () => Promise.reject(new Error('nobody'));
  open = (): EventSourceLike => {
    const source = new FakeSource();
    this.sources.push(source);
    return source;
  };
  probe = (): Promise<unknown> => this.probeResponse();
  now = (): number => this.time;
  setTimer = (run: () => void, ms: number): unknown => {
    const timer = { at: this.time + ms, run };
    this.timers.push(timer);
    return timer;
  };
  clearTimer = (timer: unknown): void => {
    this.timers = this.timers.filter((other) => other !== timer);
  };
  get source(): FakeSource {
    const last = this.sources.at(-1);
    if (last === undefined) throw new Error('no stream was opened');
    return last;
  }
  /** Advances time and runs the timers that are due. */
  async advance(ms: number): Promise<void> {
    this.time += ms;
    const due = this.timers.filter((timer) => timer.at <= this.time);
    this.timers = this.timers.filter((timer) => timer.at > this.time);
    due.forEach((timer) => timer.run());
    await new Promise((resolve) => setImmediate(resolve));
  }
}

const snapshot = (Applied: number) => ({
  Cluster: { Name: 'C', Applied, Quorate: true, Leader: 'n1' },
  Nodes: [],
  Groups: [],
  Resources: [],
});

let environment: FakeEnvironment;
let states: ConnectionState[];
let received: string[];
let stream: EventStream;
const lastState = () => states.at(-1);

beforeEach(() => {
  environment = new FakeEnvironment();
  states = [];
  received = [];
  stream = new EventStream(
    {
      onConnection: (state) => states.push(state),
      onSnapshot: (snapshot) => received.push(`snapshot ${snapshot.Cluster.Applied}`),
      onNotice: (notice) => received.push(`notice ${notice.Text}`),
      onHistory: (history) => received.push(`history ${history.To}`),
    },
    environment,
  );
});

describe('EventStream', () => {
  test('goes live on the first snapshot and forwards events', () => {
    expect(lastState()).toEqual({ kind: 'connecting', attempt: 0 });
    environment.source.emit('snapshot', snapshot(5));
    environment.source.emit('notice', { Text: 'hello' });
    expect(lastState()).toEqual({ kind: 'live' });
    expect(received).toEqual(['snapshot 5', 'notice hello']);
  });

  test('backs off up to a maximum delay', async () => {
    for (const [i, delayMs] of [...BACKOFF_MS, BACKOFF_MS.at(-1) ?? 0].entries()) {
      environment.source.emit('error', '');
      expect(lastState()).toEqual({
        kind: 'waiting',
        attempt: i + 1,
        retryAt: environment.time + delayMs,
      });
      const opened = environment.sources.length;
      await environment.advance(delayMs - 1);
      expect(environment.sources.length).toBe(opened);
      await environment.advance(1);
      expect(environment.sources.length).toBe(opened + 1);
    }
  });

  test('resets the backoff after being live', async () => {
    environment.source.emit('error', '');
    await environment.advance(backoffMs(0));
    environment.source.emit('error', '');
    await environment.advance(backoffMs(1));
    environment.source.emit('snapshot', snapshot(1));
    environment.source.emit('error', '');
    expect(lastState()).toMatchObject({ kind: 'waiting', attempt: 1 });
  });

  test('closes a broken source and ignores its events', async () => {
    const old = environment.source;
    old.emit('error', '');
    expect(old.isClosed).toBe(true);
    await environment.advance(backoffMs(0));
    old.emit('snapshot', snapshot(9));
    old.emit('error', '');
    expect(received).toEqual([]);
    expect(lastState()).toEqual({ kind: 'connecting', attempt: 1 });
  });

  test('stays open when silent and the state is unchanged', async () => {
    environment.source.emit('snapshot', snapshot(5));
    environment.probeResponse = () => Promise.resolve({ Applied: 5, Quorate: true, Leader: 'n1' });
    for (let i = 0; i < 3; i++) await environment.advance(SILENCE_MS);
    expect(environment.sources.length).toBe(1);
    expect(lastState()).toEqual({ kind: 'live' });
  });

  test('reopens when silent and the state has changed', async () => {
    environment.source.emit('snapshot', snapshot(5));
    environment.probeResponse = () => Promise.resolve({ Applied: 6, Quorate: true, Leader: 'n1' });
    await environment.advance(SILENCE_MS);
    expect(environment.sources.length).toBe(2);
    expect(environment.sources[0]?.isClosed).toBe(true);
  });

  test('backs off when it never delivered a snapshot, even if the probe succeeds', async () => {
    environment.probeResponse = () => Promise.resolve({ Applied: 6, Quorate: true, Leader: 'n1' });
    await environment.advance(SILENCE_MS);
    expect(lastState()).toMatchObject({ kind: 'waiting', attempt: 1 });
  });

  test('backs off when silent and the probe fails', async () => {
    environment.source.emit('snapshot', snapshot(5));
    await environment.advance(SILENCE_MS);
    expect(lastState()).toMatchObject({ kind: 'waiting', attempt: 1 });
  });

  test.each([
    ['not json'],
    ['null'],
    ['[]'],
    ['{}'],
    ['{"Cluster":{}}'],
    ['{"Cluster":{"Name":""}}'],
    ['"text"'],
  ])('ignores the malformed snapshot %s', (body) => {
    environment.source.emit('snapshot', body);
    expect(received).toEqual([]);
    expect(lastState()).toEqual({ kind: 'connecting', attempt: 0 });
  });

  test('does not reopen after close', async () => {
    stream.close();
    await environment.advance(60_000);
    stream.open();
    expect(environment.sources.length).toBe(1);
    expect(environment.source.isClosed).toBe(true);
    expect(environment.timers).toEqual([]);
  });
});
