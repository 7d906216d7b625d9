/** Sending a command's words, and fetching the verdict. */
import { afterEach, expect, test, vi } from 'vitest';
import { awaitFailure, CommandFailure, sendCommand } from '../src/api/commands';

const Failure = { Code: 5018, Message: "'Web' ended in state Failed" };

/** Answers requests in order, and returns a list of them. An error is a lost connection. */
function serve(...responses: object[]): string[] {
  const requests: string[] = [];
  vi.stubGlobal('fetch', (url: string, { body }: { body: string }) => {
    requests.push(`${url} ${body}`);
    const response = responses.shift();
    return response instanceof Error ? Promise.reject(response) : Response.json(response);
  });
  return requests;
}

afterEach(() => {
  vi.unstubAllGlobals();
  vi.useRealTimers();
});

test.each([
  [false, '/api/v1/commands {"Words":["stop"]}'],
  [true, '/api/v1/lab/commands {"Words":["stop"]}'],
])('the words go to the lab if there is one (%s)', async (isLab, request) => {
  const requests = serve({ Pending: true });
  await sendCommand({ words: ['stop'] }, isLab);
  expect(requests).toEqual([request]);
});

test.each([{ Failure }, { Pending: true }])(
  'a command with --wait fails on %j',
  async (response) => {
    serve(response);
    await expect(sendCommand({ words: ['stop', '--wait'] }, false)).rejects.toThrow(CommandFailure);
  },
);

test.each([
  [{ Failure }, Failure.Message],
  [{ NotAwaited: ['n1 is quarantined.'] }, undefined],
])('the verdict %j arrives after a node was lost', async (verdict, message) => {
  vi.useFakeTimers();
  const requests = serve({ Pending: true }, new Error('reset'), verdict);
  const failure = awaitFailure('t');
  await vi.runAllTimersAsync();
  expect((await failure)?.message).toBe(message);
  expect(requests).toEqual(Array(3).fill('/api/v1/settled?wait=5 {"WaitToken":"t"}'));
});
