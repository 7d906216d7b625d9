/**
 * From Markdown files of the repository to pages of the book. Their links are written to work on
 * GitHub and in an installed copy; here they are made to work in the site. Paths are relative to
 * the repository, unless they are said to be the book's.
 */
import { posix } from 'node:path';

/** A fenced block, a code span, or else the target of a link: in angle brackets, or plain. */
const CODE_OR_LINK = /^ *```[^]*?^ *```|`[^`]*`|\]\((?:<([^>]+)>|([^)\s]+))\)/gm;

/** Where a page or a picture stands in the book. */
export function bookPath(path) {
  const inBook = path.startsWith('docs/') ? path.slice('docs/'.length) : `project/${path}`;
  return inBook.replace(/README\.md$/, 'index.md');
}

/** Where a file or a folder that is no page of the book is shown, from the top of the site. */
export const sourcePath = (path) => `source/${path}.html`;

/** The files and folders to which the page at `path` links. */
export function linkTargets(text, path) {
  const targets = [];
  replaceTargets(text, path, (target) => (targets.push(target), target));
  return targets;
}

/**
 * The page at `path` for the book. What it links to, other than `pages` and pictures, is added to
 * `linkedFiles`.
 */
export function rewriteLinks(text, path, pages, linkedFiles) {
  const folder = posix.dirname(`/book/${bookPath(path)}`);
  return replaceTargets(text, path, (target) => {
    const page = [target, `${target}/README.md`].find((candidate) => pages.includes(candidate));
    if (page !== undefined || target.startsWith('docs/images/'))
      return posix.relative(folder, `/book/${bookPath(page ?? target)}`);
    linkedFiles.add(target);
    return posix.relative(folder, `/${sourcePath(target)}`);
  });
}

/** Replaces the path in each link to a file, and keeps its anchor. */
function replaceTargets(text, path, replace) {
  return text.replace(CODE_OR_LINK, (match, bracketed, plain) => {
    const link = bracketed ?? plain;
    if (link === undefined || /^(#|[a-z]+:)/.test(link)) return match;
    const [file, anchor] = link.split('#');
    const target = posix.join(posix.dirname(path), file).replace(/\/$/, '');
    return `](${replace(target)}${anchor === undefined ? '' : `#${anchor}`})`;
  });
}

/** Plain text as Markdown in one line, fit for a table. Code spans stay code. */
export function inlineMarkdown(text) {
  const escape = (part) => (part.startsWith('`') ? part : part.replace(/[<>*_[\]\\]/g, '\\$&'));
  return text
    .replace(/\s+/g, ' ')
    .split(/(`[^`]*`)/)
    .map(escape)
    .join('')
    .replaceAll('|', '\\|');
}

/** A Markdown table; nothing if there are no rows. */
export function table(heads, rows) {
  if (rows.length === 0) return '';
  return [heads, heads.map(() => '---'), ...rows]
    .map((cells) => `| ${cells.join(' | ')} |\n`)
    .join('');
}
