/**
 * Lays out the resources of a role in start order, from left to right, with a gate for each "and"
 * and "or".
 */
import { graphlib, layout } from '@dagrejs/dagre';

export interface Point {
  x: number;
  y: number;
}
export interface Gate extends Point {
  word: 'and' | 'or';
  dependent: string;
  /** Which of the dependent's sets an "or" joins. */
  set?: number;
}
export interface Line {
  /** The resource at its start, unless that is a gate. */
  provider: string | null;
  dependent: string;
  isAlternative: boolean;
  /** An SVG path. */
  path: string;
  /** Where it meets the dependent; null if it ends at a gate. */
  tip: Point | null;
}
/** Points are centres. All sizes are in sixteenths of a rem. */
export interface GraphLayout {
  width: number;
  height: number;
  boxes: Map<string, Point>;
  gates: Gate[];
  lines: Line[];
}

export const BOX = { width: 156, height: 50 };
/** For a role with long resource names, which wrap onto several lines. */
export const LARGE_BOX = { width: 176, height: 80 };
const GATE = { width: 36, height: 22 };
const SPACING = { nodesep: 30, ranksep: 26, marginx: 14, marginy: 12 };

/**
 * `DependsOn` is an "and" of "or"s of ids. Providers that are not among the resources are not
 * drawn.
 */
export function layoutGraph(
  resources: readonly { Id: string; DependsOn: readonly (readonly string[])[] }[],
  box = BOX,
): GraphLayout {
  const graph = new graphlib.Graph().setGraph({ rankdir: 'LR', ...SPACING });
  const ids = new Set(resources.map((resource) => resource.Id));
  const gates = new Map<string, Omit<Gate, keyof Point>>();
  const addGate = (gate: Omit<Gate, keyof Point>, target: string): string => {
    const key = JSON.stringify(gate);
    gates.set(key, gate);
    graph.setNode(key, { ...GATE });
    graph.setEdge(key, target, { weight: 4 });
    return key;
  };

  for (const id of ids) graph.setNode(id, { ...box });
  for (const { Id: dependent, DependsOn: sets } of resources) {
    const andTarget = sets.length > 1 ? addGate({ word: 'and', dependent }, dependent) : dependent;
    for (const [set, providers] of sets.entries()) {
      const target =
        providers.length > 1 ? addGate({ word: 'or', dependent, set }, andTarget) : andTarget;
      for (const provider of providers) if (ids.has(provider)) graph.setEdge(provider, target, {});
    }
  }

  if (ids.size === 0) return { width: 0, height: 0, boxes: new Map(), gates: [], lines: [] };
  layout(graph);

  const nodeAt = (key: string) => graph.node(key) as Point & { width: number };
  const centre = (key: string): Point => ({ x: nodeAt(key).x, y: nodeAt(key).y });
  const side = (key: string, direction: 1 | -1): Point => ({
    ...centre(key),
    x: nodeAt(key).x + (direction * nodeAt(key).width) / 2,
  });

  const lines = graph.edges().map(({ v: from, w: to }): Line => {
    const points = (graph.edge(from, to) as { points: Point[] }).points;
    const start = side(from, 1);
    const end = side(to, -1);
    const gate = gates.get(to);
    return {
      provider: ids.has(from) ? from : null,
      dependent: gate?.dependent ?? to,
      isAlternative: gate?.word === 'or',
      path: route(start, points.slice(1, -1), end),
      tip: gate === undefined ? end : null,
    };
  });

  const { width, height } = graph.graph() as { width: number; height: number };
  return {
    width: Math.ceil(width),
    height: Math.ceil(height),
    boxes: new Map([...ids].map((id) => [id, centre(id)])),
    gates: [...gates].map(([key, gate]) => ({ ...gate, ...centre(key) })),
    lines,
  };
}

/**
 * Returns the SVG path of a line. Dagre's bend points alternate between the gaps and the columns of
 * boxes. The path stays horizontal across each column, so that it does not cross a box.
 */
function route(start: Point, bends: readonly Point[], end: Point): string {
  const half = SPACING.ranksep / 2;
  const levels = bends.flatMap((bend, i) => {
    const gapBefore = bends[i - 1];
    const gapAfter = bends[i + 1];
    const isColumn = i % 2 === 1 && gapBefore !== undefined && gapAfter !== undefined;
    return isColumn
      ? [
          { x: gapBefore.x + half, y: bend.y },
          { x: gapAfter.x - half, y: bend.y },
        ]
      : [];
  });
  return curveThrough([start, ...levels, end]);
}

/** An SVG path that is level at each of the points. */
export function curveThrough(points: readonly Point[]): string {
  const segment = ({ x, y }: Point, i: number) => {
    const previous = points[i - 1];
    if (previous === undefined) return `M${x},${y}`;
    const middle = (previous.x + x) / 2;
    return `C${middle},${previous.y} ${middle},${y} ${x},${y}`;
  };
  return points.map(segment).join('');
}
