/**
 * Returns a sentence that says who can open a link to this page. `needsToken` is true if a cluster
 * serves the page.
 */
export function describeAudience(url: URL, needsToken: boolean): string {
  const isLocal = /^(localhost|.*\.localhost|127\.\d+\.\d+\.\d+|\[::1\])$/.test(url.hostname);
  if (isLocal)
    return needsToken
      ? 'The link works only on this computer, in a browser that has opened this dashboard before.'
      : 'The link works only on this computer, while its file server runs.';
  return needsToken
    ? `The link works for anyone who has access to the dashboard at ${url.host}.`
    : `The link works for everybody who can reach ${url.host}.`;
}
