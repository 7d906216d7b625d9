/**
 * Builds the site: the front page, the dashboard in `play`, the book in `book`, and the files that
 * the book links to in `source`. It fails on a broken link, and on a command in the book that the
 * program does not have.
 *
 * `cargo xtask book` runs this, after building what it needs. mdbook and lychee must be on the
 * PATH.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { commandPages, readCommands, unknownCommands } from './command-reference.mjs';
import { bookPath, linkTargets, rewriteLinks } from './pages.mjs';
import { restPages } from './rest-reference.mjs';
import { sourcePages } from './source-pages.mjs';

const WEB = resolve(import.meta.dirname, '../..');
const ROOT = dirname(WEB);
const SUMMARY = 'docs/SUMMARY.md';
const SITE_ENTRIES = ['book', 'index.html', 'inter-licence.txt', 'play', 'source'];

const { values: options } = parseArgs({
  options: {
    /** The executable `cluster`, whose help becomes the reference. */
    program: { type: 'string', default: join(ROOT, 'target/debug/cluster') },
    /** What e2e/pictures.mjs has made; it takes the place of the same files in docs/images. */
    pictures: { type: 'string' },
    out: { type: 'string', default: join(ROOT, 'target/site') },
  },
});
const out = resolve(options.out);
const read = (path) => readFileSync(join(ROOT, path), 'utf8');
const run = (program, args, settings) =>
  execFileSync(program, args, { stdio: 'inherit', ...settings });

function writePages(folder, pages) {
  for (const [path, text] of pages) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
}

function failOn(problems) {
  if (problems.length > 0) throw new Error(problems.join('\n'));
}

/**
 * Writes the input of mdBook into `folder`. Returns the other files of the repository that its
 * pages link to.
 */
function writeBookSource(folder) {
  const listed = linkTargets(read(SUMMARY), SUMMARY);
  const present = readdirSync(join(ROOT, 'docs'), { recursive: true }).map(
    (name) => `docs/${name}`,
  );
  const unlisted = present.filter(
    (path) => path.endsWith('.md') && path !== SUMMARY && !listed.includes(path),
  );
  failOn(unlisted.map((path) => `${path} is not listed in ${SUMMARY}`));

  const written = [SUMMARY, ...listed].map((path) => [path, read(path)]);
  const commands = readCommands(options.program);
  const linkedFiles = new Set();
  const pages = new Map();
  const problems = [];
  for (const [path, text] of written) {
    const missing = linkTargets(text, path).filter((target) => !existsSync(join(ROOT, target)));
    problems.push(...missing.map((target) => `${path} links to ${target}, which does not exist`));
    // A list of changes may name commands that are gone.
    if (path !== 'CHANGELOG.md')
      problems.push(
        ...unknownCommands(text, commands, options.program).map((problem) => `${path}: ${problem}`),
      );
    pages.set(bookPath(path), rewriteLinks(text, path, listed, linkedFiles));
  }
  failOn(problems);

  const references = {
    commands: commandPages(commands),
    rest: restPages(JSON.parse(read('web-ui/openapi.json'))),
  };
  for (const [name, [index, ...parts]] of Object.entries(references)) {
    const entry = ({ title, path }) => `- [${title}](${path})`;
    const entries = [entry(index), ...parts.map((part) => `  ${entry(part)}`)].join('\n');
    pages.set(
      'SUMMARY.md',
      pages.get('SUMMARY.md').replace(`<!-- generated: ${name} -->`, entries),
    );
    for (const { path, text } of [index, ...parts]) pages.set(path, text);
  }

  cpSync(join(WEB, 'site/book'), folder, { recursive: true });
  cpSync(join(WEB, 'public/favicon.svg'), join(folder, 'theme/favicon.svg'));
  cpSync(join(WEB, 'openapi.json'), join(folder, 'src/rest/openapi.json'));
  for (const pictures of [join(ROOT, 'docs/images'), options.pictures].filter(Boolean))
    cpSync(pictures, join(folder, 'src/images'), { recursive: true });
  writePages(join(folder, 'src'), pages);
  return linkedFiles;
}

function buildBook() {
  const folder = mkdtempSync(join(tmpdir(), 'wolfden-book-'));
  try {
    const linkedFiles = writeBookSource(folder);
    const mdbook = spawnSync('mdbook', ['build', folder, '--dest-dir', join(out, 'book')], {
      encoding: 'utf8',
    });
    // It only warns of a `<word>` outside of code, which no reader would see.
    if (mdbook.status !== 0 || mdbook.stderr.includes('WARN'))
      throw mdbook.error ?? new Error(mdbook.stderr);
    writePages(out, sourcePages(ROOT, linkedFiles));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function buildFrontPage() {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: repository } = process.env;
  const sourceLink = repository ? `${server}/${repository}` : 'book/project/ARCHITECTURE.html';
  const vite = [
    join(WEB, 'node_modules/vite/bin/vite.js'),
    'build',
    '--mode',
    'site',
    '--logLevel',
    'warn',
  ];
  run(process.execPath, [...vite, '--outDir', out], {
    cwd: WEB,
    env: { ...process.env, VITE_SOURCE_LINK: sourceLink },
  });
  cpSync(
    join(WEB, 'node_modules/@fontsource-variable/inter/LICENSE'),
    join(out, 'inter-licence.txt'),
  );
  cpSync(join(WEB, 'dist'), join(out, 'play'), { recursive: true });
}

/**
 * Checks every link within the site, with its anchor. Addresses of the dashboard begin with `#/`,
 * and are no anchors.
 */
function checkLinks() {
  const flags = [
    '--offline',
    '--include-fragments',
    '--no-progress',
    '--no-ignore',
    '--index-files',
    'index.html',
  ];
  run('lychee', [...flags, '--exclude', 'play/?#/', '--extensions', 'html', '.'], { cwd: out });
}

try {
  if (existsSync(out) && readdirSync(out).some((name) => !SITE_ENTRIES.includes(name)))
    throw new Error(`${out} holds something else than a site; remove it, or choose another folder`);
  rmSync(out, { recursive: true, force: true });
  buildBook();
  buildFrontPage();
  checkLinks();
} catch (error) {
  console.error(`error: ${error.message}`);
  process.exit(1);
}
