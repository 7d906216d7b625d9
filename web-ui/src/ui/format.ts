/**
 * Display helpers: a tone for each state, and formatting of times, durations and values.
 *
 * A tone is a colour plus an icon, so that states are readable without colour.
 */
import type {
  GroupState,
  Level,
  NodeState,
  ProcessState,
  Property,
  ResourceState,
  ArbitrationStep,
} from '../api/types';

export type Tone = 'good' | 'busy' | 'warn' | 'bad' | 'idle';

const STATE_TONES: Record<
  NodeState | GroupState | ResourceState | ProcessState | 'Partitioned' | 'Unreachable',
  Tone
> = {
  Partitioned: 'bad',
  Unreachable: 'bad',
  Up: 'good',
  Paused: 'warn',
  Joining: 'busy',
  Down: 'bad',
  Online: 'good',
  Offline: 'idle',
  Failed: 'bad',
  PartialOnline: 'warn',
  Pending: 'busy',
  OnlinePending: 'busy',
  OfflinePending: 'busy',
  running: 'good',
  frozen: 'warn',
  stopped: 'bad',
};

const LEVEL_TONES: Record<Level, Tone> = {
  Debug: 'idle',
  Information: 'busy',
  Warning: 'warn',
  Error: 'bad',
  Critical: 'bad',
};

const STEP_TONES: Record<ArbitrationStep, Tone> = {
  Needed: 'warn',
  Challenge: 'busy',
  Said: 'idle',
  Won: 'good',
  Lost: 'bad',
  TakenOver: 'busy',
  Refused: 'bad',
  Hosted: 'good',
  Ended: 'idle',
};

/** Tooltips for arbitration steps. */
export const STEP_DESCRIPTIONS: Record<ArbitrationStep, string> = {
  Needed: 'This partition needs the witness vote for a majority',
  Challenge: 'This node calls Arbitrate on the quorum resource',
  Said: 'A message that the resource logged during arbitration',
  Won: 'This node owns the device',
  Lost: 'This node lost the arbitration',
  TakenOver:
    'This node takes over the witness store so that the previous owner can no longer use it',
  Refused: 'The witness store is unavailable or has been replaced',
  Hosted: 'This node now hosts the witness',
  Ended: 'This node no longer hosts the witness',
};

export const stepTone = (step: ArbitrationStep): Tone => STEP_TONES[step];

/** Unknown states get the neutral tone. */
export const stateTone = (state: string): Tone =>
  Object.hasOwn(STATE_TONES, state) ? STATE_TONES[state as keyof typeof STATE_TONES] : 'idle';
export const levelTone = (level: Level): Tone => LEVEL_TONES[level];

export const TONE_ICONS: Record<Tone, string> = {
  good: 'check',
  busy: 'dots',
  warn: 'alert',
  bad: 'cross',
  idle: 'minus',
};

/** `OnlinePending` becomes `Online pending`. */
export function humanize(word: string): string {
  const words = word.replace(/([a-z])([A-Z])/g, '$1 $2');
  return words.charAt(0).toUpperCase() + words.slice(1).toLowerCase();
}

/** Orders names with their numbers by value: `n2` before `n10`. */
export const compareNames: (a: string, b: string) => number = new Intl.Collator(undefined, {
  numeric: true,
}).compare;

/** The time of day of a notice, with 1 to 3 digits of the second's fraction. */
export function formatTime(at: number, digits = 1): string {
  if (Number.isNaN(at)) return '--:--:--';

  const date = new Date(at);
  const pad2 = (n: number) => String(n).padStart(2, '0');
  const time = `${pad2(date.getHours())}:${pad2(date.getMinutes())}:${pad2(date.getSeconds())}`;
  const fraction = String(date.getMilliseconds()).padStart(3, '0').slice(0, digits);
  return `${time}.${fraction}`;
}

/** A date and time in the browser's time zone: `5 Mar 2026, 14:07:09 CET`. */
export const formatDateTime = (at: number): string =>
  new Date(at).toLocaleString('en-GB', { dateStyle: 'medium', timeStyle: 'long' });

/** A time in UTC, as a real cluster's log has it. */
export const formatUtc = (at: number): string =>
  `${new Date(at).toISOString().replace('T', ' ').slice(0, 21)} UTC`;

/** The time since a start: `+1.6 s`. */
export function formatOffset(ms: number): string {
  const length = Math.abs(ms);
  const text = length < 100_000 ? `${(length / 1000).toFixed(1)} s` : formatDuration(length);
  return `${ms < 0 && text !== '0.0 s' ? '−' : '+'}${text}`;
}

/** Joins each duration's number and unit with a no-break space. */
export const keepUnitsTogether = (text: string): string =>
  text.replace(/(\d) (ms|s|min|h)\b/g, '$1\u00a0$2');

/** `1 role`, `1,000 roles`. */
export const formatCount = (count: number, singular: string, plural = `${singular}s`): string =>
  `${count.toLocaleString('en')} ${count === 1 ? singular : plural}`;

/** `Web and Files`; more than three are counted. */
export function formatList(names: readonly string[], noun = 'roles'): string {
  if (names.length > 3) return `${names.length} ${noun}`;
  return names.length < 2
    ? (names[0] ?? '')
    : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}

/**
 * Rounds as `Millis::to_text` does, so that an outage has the same length in its lane and in its
 * sentence.
 */
export function formatDuration(ms: number): string {
  const tenths = (unit: number) => (Math.round((10 * ms) / unit) / 10).toFixed(1);
  if (ms < 999.5) return `${Math.max(0, Math.round(ms))} ms`;
  if (ms < 99_950) return `${tenths(1000)} s`;
  if (ms < 600_000) return `${Math.round(ms / 1000)} s`;
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${tenths(3_600_000)} h`;
}

/**
 * A time of the service's clock (ISO text or milliseconds) in milliseconds; null when there is
 * none.
 */
export function parseServiceTime(value: string | number | null | undefined): number | null {
  if (value === null || value === undefined) return null;
  const at = typeof value === 'number' ? value : Date.parse(value);
  return Number.isFinite(at) ? at : null;
}

/** The absolute due time. `ms` is the delay after `receivedAt`. */
export function dueTime(ms: number | null | undefined, receivedAt: number): number | null {
  if (ms === null || ms === undefined || !Number.isFinite(ms)) return null;
  return receivedAt + ms;
}

/** Like `dueTime`, but a duration counts backwards from `receivedAt`. */
export function sinceTime(ms: number | null | undefined, receivedAt: number): number | null {
  if (ms === null || ms === undefined || !Number.isFinite(ms)) return null;
  return receivedAt - ms;
}

/** A property value as text; lists have one item per line. */
export function formatValue(value: unknown): string {
  if (value === null || value === undefined) return '';
  if (Array.isArray(value)) return value.map((item) => formatValue(item)).join('\n');
  return typeof value === 'object' ? JSON.stringify(value) : String(value);
}

/** `([A] or [B]) and ([C])` becomes `(A or B) and C`. */
export const formatDependencies = (expression: string | undefined): string =>
  (expression ?? '').replace(/\(\[([^\]]*)\]\)|\[([^\]]*)\]/g, '$1$2');

/**
 * As a default, this value means a rule, such as "the type's value", which the property's help
 * explains.
 */
const UNSET_DWORD = 0xffff_ffff;

/** The value of a property, with its name or its unit. */
export function formatProperty(property: Property | undefined): string {
  const text = formatValue(property?.Value);
  const choice = property?.Choices?.find(({ Value }) => formatValue(Value) === text);
  if (choice !== undefined && choice.Name !== text) return `${text} (${choice.Name})`;
  if (property?.Value === UNSET_DWORD && property.Default === UNSET_DWORD) return 'default';
  return text === '' ? '–' : [text, property?.Unit].filter(Boolean).join(' ');
}

/** Converts user input to the JSON value that the property's type requires. */
export function parseValue(text: string, type: string | undefined, currentValue: unknown): unknown {
  const kind = (type ?? '').replace(/^REG_/, '');
  if (kind === 'MULTI_SZ' || Array.isArray(currentValue))
    return text.split('\n').filter((line) => line !== '');

  const numeric =
    ['DWORD', 'QWORD', 'LONG', 'WORD', 'ULARGE_INTEGER', 'LARGE_INTEGER'].includes(kind) ||
    typeof currentValue === 'number';
  if (numeric && /^\s*(-?\d+|0x[0-9a-fA-F]+)\s*$/.test(text)) return Number(text);
  return text;
}

export const PRIORITY_NAMES: Partial<Record<number, string>> = {
  0: 'No Auto Start',
  1000: 'Low',
  2000: 'Medium',
  3000: 'High',
};

/** A role's priority as Failover Cluster Manager names it, or its number if it has no name. */
export const formatPriority = (priority: number | undefined): string =>
  priority === undefined ? '' : (PRIORITY_NAMES[priority] ?? String(priority));
