/**
 * The scenarios of `examples/scenarios`, with the subjects and titles that its README gives them.
 */
import index from '../../../examples/scenarios/README.md?raw';

/** `?script` leaves the expected logs out (vite.config.ts). */
const FILES = import.meta.glob<string>('../../../examples/scenarios/**/*.scenario', {
  query: '?script',
  import: 'default',
  eager: true,
});

export interface Scenario {
  /** `quorum/two-nodes-with-disk`. */
  file: string;
  title: string;
  /** The comment at its top. */
  description: string;
  /** The script, without the expected log. */
  text: string;
}
export interface Subject {
  title: string;
  scenarios: Scenario[];
}

/** The script of a bundled file; empty if there is no such file. */
export const scenarioText = (file: string): string =>
  FILES[`../../../examples/scenarios/${file}.scenario`] ?? '';

/**
 * The comment at the top of a script, as one paragraph, without its references to the
 * documentation.
 */
export function descriptionOf(text: string): string {
  const comment = /^(?:#.*\n)*/.exec(text)?.[0] ?? '';
  return comment
    .replace(/^# ?/gm, '')
    .replace(/\s+/g, ' ')
    .replace(/ ?\(reference [^)]*\)/g, '')
    .trim();
}

export const SUBJECTS: readonly Subject[] = index
  .split(/^## /m)
  .slice(1)
  .map((section) => ({
    title: section.slice(0, section.indexOf('\n')),
    scenarios: [...section.matchAll(/^- \[(.+)\]\((.+)\.scenario\)$/gm)].map(
      ([, title = '', file = '']) => {
        const text = scenarioText(file);
        return { file, title, description: descriptionOf(text), text };
      },
    ),
  }));

export const findScenario = (file: string): Scenario | undefined =>
  SUBJECTS.flatMap((subject) => subject.scenarios).find((scenario) => scenario.file === file);

/** The initial script of a custom scenario. */
export const STARTER_SCRIPT = `# Set up the cluster.
nodes 3
group Web on n1
resource Address in Web
resource Site in Web depends [Address]
group Files on n2
resource Share in Files
online Web
online Files
begin

# Add faults and expectations.
after 1s
kill n1
until n1 is Down
until Web is Online on n3
expect outage of Web below 2s
`;
