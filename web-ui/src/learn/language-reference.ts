/**
 * What the words of the scenario language mean. The words and their forms come from the parser, the
 * prose from the guide.
 */
import type { SimulatorSchemas } from '../api/types';
import guide from '../../../docs/reference/scenario-language.md?raw';

/** An item in the simulator's response to `Keywords`. */
export type Keyword = SimulatorSchemas['Keyword'];
export interface ReferenceEntry {
  word: string;
  /** The heading under which the guide lists the word. */
  section: string;
  /** Each way to write its line. */
  forms: string[];
  /** Empty if the guide lacks it. May contain `code`. */
  description: string;
}

/** The rows "| `word` | what it does |" of the guide's tables, in their order. */
const ROWS = guide.split(/^### /m).flatMap((part) =>
  [...part.matchAll(/^\| `(\w+)` \| (.+) \|$/gm)].map(([, word = '', text = '']) => ({
    word,
    section: part.slice(0, part.indexOf('\n')),
    // Unescape pipes, and replace Markdown links with their text.
    description: text.replaceAll('\\|', '|').replace(/\[([^\]]+)\]\([^)]+\)/g, '$1'),
  })),
);

/** An entry for each keyword, in the order of the guide. */
export function buildReference(keywords: readonly Keyword[]): ReferenceEntry[] {
  const rank = (word: string) => ROWS.findIndex((row) => row.word === word);
  return keywords
    .toSorted((a, b) => rank(a.Word) - rank(b.Word))
    .map(({ Word, Syntax }) => ({
      word: Word,
      section: ROWS[rank(Word)]?.section ?? 'Other words',
      forms: Syntax.split(new RegExp(` \\| (?=${Word} )`)),
      description: ROWS[rank(Word)]?.description ?? '',
    }));
}

/** The entry that explains a line: its first word, or the second if it begins with a resource. */
export function entryForLine(
  reference: readonly ReferenceEntry[],
  line: string,
): ReferenceEntry | undefined {
  const words = line.trim().startsWith('#') ? [] : (line.toLowerCase().match(/"[^"]*"|\S+/g) ?? []);
  const find = (word: string | undefined) => reference.find((entry) => entry.word === word);
  return find(words[0]) ?? find(words[1]);
}
