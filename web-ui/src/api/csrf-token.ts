/**
 * The CSRF token, which the service requires for every change.
 *
 * A dashboard link sets a cookie, but browsers send cookies to every port of a host, including
 * other users' servers. The key arrives in the URL fragment and is kept in localStorage, which only
 * pages from the same port can read.
 */

const STORAGE_KEY = 'wolfden-key';
const KEY_IN_HASH = /^#key=([0-9a-f]+)$/;

/** The parts of `window` that are used. */
export interface KeyWindow {
  location: { hash: string; pathname: string };
  history: { replaceState(data: unknown, unused: string, url: string): void };
  localStorage: Pick<Storage, 'getItem' | 'setItem'>;
}

/**
 * Moves the key from the URL into storage, or returns the stored one. Empty for a read-only page.
 */
export function takeCsrfToken(browser: KeyWindow): string {
  const key = KEY_IN_HASH.exec(browser.location.hash)?.[1];
  if (key === undefined) return browser.localStorage.getItem(STORAGE_KEY) ?? '';

  browser.localStorage.setItem(STORAGE_KEY, key);
  browser.history.replaceState(null, '', browser.location.pathname);
  return key;
}
