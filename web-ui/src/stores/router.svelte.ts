/**
 * The current address. The URL fragment is its only copy, so Back, reload and bookmarks need no
 * code of their own.
 */
import { href, parseAddress, type Query } from '../ui/routes';

class Router {
  /** With its `#`; empty if there is none. */
  fragment = $state('');
  /**
   * The address without its query. Pages that read only the path are not disturbed by a change of
   * the query.
   */
  pathHref = $derived(href(parseAddress(this.fragment).path));
  /** The decoded segments after `#/`. */
  path = $derived<readonly string[]>(parseAddress(this.pathHref).path);
  /** To be read only; `setQuery` changes it. */
  query = $derived(parseAddress(this.fragment).query);
  /**
   * The last navigation came from within the page, not from a bookmark, the address bar or Back.
   */
  isFromPage = false;

  /** Follows the browser's address from now on. */
  start(): void {
    this.fragment = location.hash;

    let clicked: string | null = null;
    const noteLink = ({ target }: Event) => {
      const address = (target as Element).closest('a')?.href;
      if (address !== undefined && address !== location.href) clicked = address;
    };
    addEventListener('click', noteLink, { capture: true });

    addEventListener('hashchange', () => {
      this.fragment = location.hash;
      this.isFromPage = clicked === location.href;
      clicked = null;
    });
  }

  /** Goes to an address, as a click on a link does. */
  go(address: string): void {
    if (address !== location.hash) history.pushState(null, '', address);
    this.fragment = location.hash;
    this.isFromPage = true;
  }

  /** Goes to an address without adding a browser history entry. */
  replace(address: string): void {
    history.replaceState(history.state, '', address);
    this.fragment = location.hash;
    this.isFromPage = true;
  }

  /**
   * Sets query parameters and keeps the others; null removes a parameter. Only `push` adds a
   * browser history entry.
   */
  setQuery(changes: Query, mode: 'replace' | 'push' = 'replace'): void {
    const { path, query } = parseAddress(location.hash);
    const address = href(path, { ...Object.fromEntries(query), ...changes });
    if (address === href(path, Object.fromEntries(query))) return;
    if (mode === 'push') this.go(address);
    else this.replace(address);
  }
}

export const router = new Router();
