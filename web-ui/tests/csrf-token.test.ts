/** The CSRF token: taken from the URL, stored, and sent only with changes. */
import { expect, test } from 'vitest';
import { send, setCsrfToken } from '../src/api/client';
import { takeCsrfToken, type KeyWindow } from '../src/api/csrf-token';

function fakeWindow(
  hash: string,
  storage: Record<string, string> = {},
): KeyWindow & { urls: string[] } {
  const urls: string[] = [];
  return {
    urls,
    location: { hash, pathname: '/' },
    history: { replaceState: (_data, _unused, url) => void urls.push(url) },
    localStorage: {
      getItem: (name) => storage[name] ?? null,
      setItem: (name, value) => void (storage[name] = value),
    },
  };
}

test('the key is removed from the URL and stored', () => {
  const storage = {};
  const first = fakeWindow('#key=12ab', storage);
  expect([takeCsrfToken(first), first.urls]).toEqual(['12ab', ['/']]);
  const second = fakeWindow('', storage);
  expect([takeCsrfToken(second), second.urls]).toEqual(['12ab', []]);
  expect(takeCsrfToken(fakeWindow('#key=34cd', storage))).toBe('34cd');
  expect(takeCsrfToken(fakeWindow('#something', storage))).toBe('34cd');
  expect(takeCsrfToken(fakeWindow('#key=<x>'))).toBe('');
});

test('the key is sent with POST but not with GET', async () => {
  const sentHeaders: unknown[] = [];
  const recordingFetch: typeof fetch = (_, init) => (
    sentHeaders.push(init?.headers),
    Promise.resolve(new Response(''))
  );
  setCsrfToken('12ab');
  await send({ method: 'GET', path: '/x' }, recordingFetch);
  await send({ method: 'POST', path: '/x' }, recordingFetch);
  setCsrfToken('');
  await send({ method: 'POST', path: '/x' }, recordingFetch);
  expect(sentHeaders).toEqual([{}, { 'x-wolfden-key': '12ab' }, {}]);
});
