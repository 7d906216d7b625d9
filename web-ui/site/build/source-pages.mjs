/**
 * Shows the files and folders that the book links to as plain pages, so that the site needs no code
 * host.
 */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix } from 'node:path';
import { sourcePath } from './pages.mjs';

const NOT_SOURCE = /^(\.|target$|node_modules$|dist$)/;
const escapeHtml = (text) =>
  text.replace(/[&<>"]/g, (character) => `&#${character.charCodeAt(0)};`);

/** The pages of `paths` and of everything below them, by their path in the site. */
export function sourcePages(root, paths) {
  const pages = new Map();
  const pending = new Set(paths);
  for (const path of pending) {
    const linkTo = (target, text) =>
      `<a href="${encodeURI(posix.relative(posix.dirname(`/${sourcePath(path)}`), `/${target}`))}">${escapeHtml(text)}</a>`;
    let content;
    if (statSync(join(root, path)).isDirectory()) {
      const names = readdirSync(join(root, path)).filter((name) => !NOT_SOURCE.test(name));
      for (const name of names) pending.add(`${path}/${name}`);
      content = names.map((name) => linkTo(sourcePath(`${path}/${name}`), name)).join('\n');
    } else {
      const text = readFileSync(join(root, path), 'utf8');
      content = text.includes('\0') ? 'This file is not text.' : escapeHtml(text);
    }
    pages.set(
      sourcePath(path),
      `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${escapeHtml(path)} - Wolfden</title>
<style>body { margin: 1.5rem; font: 14px/1.6 monospace; overflow-wrap: anywhere } h1 { font-size: 1rem } pre { white-space: pre-wrap }</style>
<h1>${linkTo('book/index.html', 'Wolfden')}: ${escapeHtml(path)}</h1>
<pre>${content}</pre>
`,
    );
  }
  return pages;
}
