/**
 * The reference of the command line, made from the help of the program; and a check of the commands
 * that pages show.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { inlineMarkdown, table } from './pages.mjs';

/** A line of a list of commands, with its continuation lines. */
const LISTED_COMMAND = /^ {2}([a-z][a-z-]*) {2,}(.*(?:\n {4,}\S.*)*)/gm;
/** The sections of a help page that list no commands. */
const OTHER_SECTIONS = ['Arguments', 'Options', 'Terms', 'Examples'];
/**
 * Commands that the program handles before it reads its options, and which therefore have no help.
 */
const WITHOUT_HELP = ['help', 'wine'];
/** An option with its description. */
const OPTION = /^(?: {2}-\w,| {5}) (--[a-z-]+).*\n(?:(?: {8}.*)?\n)*/gm;

/**
 * The help of `cluster` and of every command below it: `{ words, help, sections, subcommands }`.
 */
export function readCommands(program, words = []) {
  // Help shows the values of variables, such as CLUSTER_ENDPOINT.
  const help = execFileSync(program, ['help', ...words], { encoding: 'utf8', env: {} });
  const sections = [...help.matchAll(/^(\S.*):\n((?: .*\n)+)/gm)]
    .filter(([, heading]) =>
      words.length === 0 ? !OTHER_SECTIONS.includes(heading) : heading === 'Commands',
    )
    .map(([, heading, list]) => ({
      heading,
      entries: [...list.matchAll(LISTED_COMMAND)].map(([, name, about]) => ({ name, about })),
    }));
  const names = sections
    .flatMap(({ entries }) => entries.map(({ name }) => name))
    .filter((name) => name !== 'help');
  return {
    words,
    help,
    sections,
    subcommands: names.map((name) => readCommands(program, [...words, name])),
  };
}

const commandLine = ({ words }) => ['cluster', ...words].join(' ');
const withDescendants = (command) => [command, ...command.subcommands.flatMap(withDescendants)];
const optionNames = (help) => [...help.matchAll(OPTION)].map(([, name]) => name);
const codeBlock = (text) => `\`\`\`text\n${text.trim()}\n\`\`\`\n`;

/** An overview, then a page for each top-level command: `{ title, path, text }`. */
export function commandPages(root) {
  const common = optionNames(root.help);
  const withoutCommonOptions = (help) =>
    help
      .replace(OPTION, (option, name) =>
        common.includes(name) ? (option.endsWith('\n\n') ? '\0' : '') : option,
      )
      .replace(/\n*\0+/g, '\n\n')
      .replace(/^Options:\n(\n|(?![^]))/m, '');
  const section = (command) =>
    `${command.words.length === 1 ? '#' : '##'} ${commandLine(command)}\n\n${codeBlock(withoutCommonOptions(command.help))}`;
  const lists = root.sections.map(({ heading, entries }) => {
    const rows = entries.map(({ name, about }) => [
      `[\`${name}\`](${name}.md)`,
      inlineMarkdown(about),
    ]);
    return `## ${heading}\n\n${table(['command', 'what it does'], rows)}`;
  });
  const overview = [
    '# The command line\n',
    'These pages contain the output of `cluster help`. See also [Command-line conventions](../reference/command-line.md).\n',
    ...lists,
    `## Global options\n\n${codeBlock(root.help.slice(root.help.indexOf('\nOptions:')))}`,
  ];
  const pages = root.subcommands.map((command) => ({
    title: command.words[0],
    path: `commands/${command.words[0]}.md`,
    text: [
      ...withDescendants(command).map(section),
      'See also the [global options](index.md#global-options), such as `--json` and `--wait`.\n',
    ].join('\n'),
  }));
  return [
    { title: 'The command line', path: 'commands/index.md', text: overview.join('\n') },
    ...pages.toSorted((a, b) => a.title.localeCompare(b.title)),
  ];
}

/**
 * What is wrong with the `cluster` commands in the code of a page: commands and options that the
 * program does not have.
 */
export function unknownCommands(text, root, program) {
  const code = [
    ...text.replace(/ *\\\n */g, ' ').matchAll(/^ *```\w*.*\n([^]*?)^ *```|`([^`]*)`/gm),
  ];
  const lines = code.flatMap(
    ([, block, span]) => block?.split('\n') ?? [span.replace(/\s+/g, ' ')],
  );
  // The program also accepts what its help does not list: other names for a command, and hidden
  // options.
  const isAccepted = (words) => spawnSync(program, [...words, '--help'], { env: {} }).status === 0;
  return lines.flatMap((line) => {
    const unquoted = line.replace(/"[^"]*"|'[^']*'/g, 'TEXT');
    const words = /^\s*(?:\$ )?cluster ((?:(?! {2}| [#|>;&]|;).)*)/
      .exec(unquoted)?.[1]
      .trim()
      .split(' ');
    // The syntax of cluster.exe is not in the help.
    if (words === undefined || words.some((word) => /^\/[a-z?]+(:|$)/i.test(word))) return [];
    let command = root;
    while (
      command.subcommands.length > 0 &&
      /^[a-z][a-z-]*$/.test(words[command.words.length] ?? '')
    ) {
      const named = words.slice(0, command.words.length + 1);
      command = command.subcommands.find((subcommand) => subcommand.words.at(-1) === named.at(-1));
      if (command === undefined)
        return WITHOUT_HELP.includes(named[0]) || isAccepted(named)
          ? []
          : [`there is no \`cluster ${named.join(' ')}\``];
    }
    const known = withDescendants(command).flatMap(({ help }) => optionNames(help));
    return words
      .flatMap((word) => /^--[a-z-]+/.exec(word) ?? [])
      .filter((option) => !known.includes(option) && !isAccepted([...command.words, option]))
      .filter((option) => !isAccepted([...command.words, option, 'VALUE']))
      .map((option) => `\`${commandLine(command)}\` has no option ${option}`);
  });
}
