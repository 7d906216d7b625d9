/**
 * The colour theme (the system's, unless the user stored a choice), presentation mode, and the
 * syntax of commands.
 */
import { toPowerShell } from '../api/cmdlets';

export type Theme = 'system' | 'light' | 'dark';

const STORAGE_KEY = 'wolfden-theme';
const SYNTAX_KEY = 'wolfden-syntax';
const THEMES: readonly Theme[] = ['system', 'light', 'dark'];

class AppearanceStore {
  theme = $state<Theme>(THEMES.find((theme) => theme === stored(STORAGE_KEY)) ?? 'system');

  applyTheme(): void {
    document.documentElement.dataset.theme = this.theme;
  }

  /** Presentation mode: larger, with only the essentials. */
  isPresenting = $state(false);

  togglePresenting(): void {
    this.isPresenting = !this.isPresenting;
    document.documentElement.toggleAttribute('data-present', this.isPresenting);
  }

  /** The next of system, light, dark. */
  cycleTheme(): void {
    this.theme = THEMES[(THEMES.indexOf(this.theme) + 1) % THEMES.length] ?? 'system';
    store(STORAGE_KEY, this.theme);
    this.applyTheme();
  }

  usesPowerShell = $state(stored(SYNTAX_KEY) === 'powershell');

  setPowerShell(isOn: boolean): void {
    this.usesPowerShell = isOn;
    store(SYNTAX_KEY, isOn ? 'powershell' : 'cluster');
  }

  /** A `cluster` command line in the chosen syntax. */
  command(line: string): string {
    return this.usesPowerShell ? toPowerShell(line) : line;
  }
}

function store(key: string, value: string): void {
  try {
    localStorage.setItem(key, value);
  } catch {
    // Some private windows block storage: the choice then lasts until the page closes.
  }
}

function stored(key: string): string | null {
  try {
    return localStorage.getItem(key);
  } catch {
    return null;
  }
}

export const appearance = new AppearanceStore();

/** Returns `ms`, or 0 if the user prefers reduced motion. */
export function animationMs(ms: number): number {
  return window.matchMedia('(prefers-reduced-motion: reduce)').matches ? 0 : ms;
}
