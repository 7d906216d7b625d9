/**
 * The simulator's descriptions and classes of scenario lines (browser-sim/src/meaning.rs).
 *
 * A timeline includes the meanings of its steps. Other lines go to an instance of the simulator on
 * the page's own thread, so that a menu opens with its buttons and never waits for a forecast.
 */
import { cluster } from '../stores/cluster.svelte';
import { simulator } from './simulator-availability.svelte';
import { describeFault } from './suggested-faults';
import {
  callEngine,
  compileEngine,
  type EngineExports,
  type Meaning,
  type StepResult,
} from './wasm-run';

class Meanings {
  #engine = $state.raw<EngineExports | null>(null);
  #isLoading = false;
  /** Not reactive, because it is filled while rendering. */
  #known = new Map<string, Meaning>();

  /** Null if the line is not a valid action, or until the simulator has been loaded. */
  of(line: string): Meaning | null {
    const known = this.#known.get(line);
    if (known !== undefined) return known;
    if (this.#engine === null) {
      if (simulator.isAvailable && !this.#isLoading) void this.#load();
      return null;
    }

    const meaning = callEngine<Meaning | null>(this.#engine, {
      Describe: { line, names: namesFor(line) },
    });
    if (meaning !== null) this.#known.set(line, meaning);
    return meaning;
  }

  /** `kill n1` becomes `n1 dies`. */
  describe = (line: string): string => this.of(line)?.Description ?? line;

  /** Describes lines that run together. */
  describeFault(lines: readonly string[]): string {
    return describeFault(lines, cluster.nodes.length, this.describe);
  }

  /** A timeline's steps may name objects that do not exist at the moment shown. */
  learn(steps: readonly StepResult[]): void {
    for (const { Text, Meaning } of steps) if (Meaning !== null) this.#known.set(Text, Meaning);
  }

  async #load(): Promise<void> {
    this.#isLoading = true;
    try {
      const instance = await WebAssembly.instantiate(await compileEngine('engine.wasm'), {});
      this.#engine = instance.exports as unknown as EngineExports;
    } catch {
      // The simulator may still be compiling. The next line tries again.
    }
    this.#isLoading = false;
  }
}

function namesFor(line: string) {
  const names = (objects: readonly { Name: string }[]) => objects.map(({ Name }) => Name);
  // A large cluster has too many roles and resources to send them all with each line.
  const text = line.replaceAll('""', '"').toLowerCase();
  const isMentioned = (name: string) => text.includes(name.toLowerCase());
  return {
    nodes: names(cluster.nodes),
    groups: names(cluster.groups).filter(isMentioned),
    resources: names(cluster.resources).filter(isMentioned),
    networks: cluster.lab?.NetworkNames ?? [],
    sites: names(cluster.sites),
  };
}

export const meanings = new Meanings();
