/** The scenarios that come with Wolfden, quorum first. A chunk of its own, fetched when the gallery is opened. */
const FILES = import.meta.glob<string>('../../../examples/scenarios/**/*.scenario', {
  query: '?raw',
  import: 'default',
  eager: true,
});

export interface Scenario {
  /** `quorum/two-nodes-with-disk`. */
  file: string;
  title: string;
  /** The script, without the expected log. */
  text: string;
  isLesson: boolean;
}

/** The lessons in the order in which they build on each other. */
const LESSONS = [
  'two-nodes-without-witness',
  'two-nodes-with-disk',
  'two-nodes-with-share',
  'witness-lost',
  'last-man-standing',
  'four-nodes-split-in-half',
  'partition-in-time',
  'forced-quorum',
];

export const gallery: readonly Scenario[] = Object.entries(FILES)
  .map(([path, whole]): Scenario => {
    const file = path.replace(/^.*scenarios\//, '').replace('.scenario', '');
    const name = file.replace('quorum/', '').replaceAll('-', ' ');
    const text = `${(whole.split(/^---$/m)[0] ?? '').trimEnd()}\n`;
    return { file, title: name.charAt(0).toUpperCase() + name.slice(1), text, isLesson: file.startsWith('quorum/') };
  })
  .sort((a, b) => Number(b.isLesson) - Number(a.isLesson) || place(a) - place(b) || a.file.localeCompare(b.file));

function place(one: Scenario): number {
  const at = LESSONS.indexOf(one.file.replace('quorum/', ''));
  return at < 0 ? LESSONS.length : at;
}
