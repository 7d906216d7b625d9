/** What a page adds to the stage. Without any of it, the stage is only a picture. */
import type { Snippet } from 'svelte';
import type { Part } from './scene';

export interface StageControls {
  /** Draws the label of a part, for example as a menu. */
  label?: Snippet<[part: Part, text: string]>;
  /** The buttons on a machine's name plate. */
  nodeButtons?: Snippet<[name: string]>;
  nodeAttributes?: (name: string) => Record<string, string | undefined>;
  /** Beside the count of the votes. */
  votesLink?: Snippet;
  /** What is about to happen to a node (by name), the `witness` or the `link`. */
  announced?: Readonly<Record<string, string>>;
  /** If set, a role can be dragged to the nodes that `targets` returns. */
  drag?: { targets: (role: string) => string[]; onDrop: (role: string, node: string) => void };
  /** Called for a click on the map of a large cluster. */
  onSelect?: (part: Part) => void;
}
