/**
 * The wires of the stage, computed from the measured boxes of its parts. Each kind of wire has its
 * own level, so that they do not cross: the client's, the moves, the witness's and the heartbeats.
 * All lengths are in rem, from the top left corner of the stage.
 */
import type { Machine, Scene, Side } from './scene';

export interface Box {
  left: number;
  top: number;
  right: number;
  bottom: number;
}
/** By the elements' `data-box`. */
export type Boxes = ReadonlyMap<string, Box>;

export interface Point {
  x: number;
  y: number;
}
export interface Wire {
  /** An SVG path. */
  path: string;
  look: 'plain' | 'strong' | 'solid' | 'dashed' | 'beat' | 'flow';
  /** Declares `--c`. */
  colour: string;
}
export interface Tag extends Point {
  text: string;
  colour?: string;
  /** The text stands above the point, rather than around it. */
  place?: 'above' | 'above-right';
}
export interface Drawing {
  wires: Wire[];
  crosses: (Point & { colour: string })[];
  tags: Tag[];
  /** Where to say how many heartbeats a node has missed. */
  silences: (Point & { machine: Machine; colour: string })[];
}

const GREY = '--c: var(--line-strong)';
const AMBER = '--c: var(--warn)';
const RED = '--c: var(--bad)';

const RADIUS = 0.75;
/** The distance of the client's wire from the machines, and of a second rail from the first. */
const CLIENT_LEVEL = 1;
const RAIL_DISTANCE = 0.625;
const MAX_ARROWS = 3;
/** The boxes that an arrow must not cross. */
const OBSTACLE = /^(role |votes$|witness$)/;
/** The room that "Heartbeats" and its two beats need, and that of a count of missed heartbeats. */
const LABELLED_RAIL = 11;

const middle = (box: Box): Point => ({
  x: (box.left + box.right) / 2,
  y: (box.top + box.bottom) / 2,
});
const emptyDrawing = (): Drawing => ({ wires: [], crosses: [], tags: [], silences: [] });

/** `direction` is 1 for right, -1 for left and 0 for down. */
function arrowHead({ x, y }: Point, direction: number, colour: string): Wire {
  const path =
    direction === 0 ? `M${x} ${y}l-.3 -.55h.6z` : `M${x} ${y}l${-0.55 * direction} -.3v.6z`;
  return { path, look: 'solid', colour };
}

/** From the bottom of a box down to the rail at `y`, and along it to `x`. */
function dropTo(box: Box, y: number, x: number): string {
  const from = middle(box).x;
  const turn = Math.sign(x - from) * RADIUS;
  return `M${from} ${box.bottom}V${y - RADIUS}q0 ${RADIUS} ${turn} ${RADIUS}H${x}`;
}

/** The heartbeats, the moves, and the wires to a witness that stands between two sides. */
export function drawCluster(scene: Scene, boxes: Boxes): Drawing {
  const drawing = emptyDrawing();
  if (!scene.isPlan) drawHeartbeats(drawing, scene, boxes);
  drawMoves(drawing, scene, boxes);
  if (scene.sides.length === 2) drawWitness(drawing, scene.sides, boxes);
  return drawing;
}

interface Placed {
  machine: Machine;
  side: number;
  box: Box;
  x: number;
}

function placeMachines(scene: Scene, boxes: Boxes): Placed[] {
  return scene.sides.flatMap(({ machines }, side) =>
    machines.flatMap((machine) => {
      const box = boxes.get(`node ${machine.name}`);
      return box === undefined ? [] : [{ machine, side, box, x: middle(box).x }];
    }),
  );
}

/** A rail joins the running nodes of each partition. Dashed wires lead to the others. */
function drawHeartbeats(drawing: Drawing, scene: Scene, boxes: Boxes): void {
  const rail = boxes.get('rail');
  if (rail === undefined) return;
  const { y } = middle(rail);

  const all = placeMachines(scene, boxes);
  const runs = ({ machine }: Placed) => !['Down', 'Frozen', 'Unknown'].includes(machine.status);
  const running = all.filter(runs);
  const partitions = [...new Set(running.map(({ machine }) => machine.partition))]
    .sort((a, b) => a - b)
    .map((partition) => running.filter(({ machine }) => machine.partition === partition));
  const [main = []] = partitions;
  /** The rail of the largest partition passes below this node. */
  const isPassed = ({ x }: Placed) => main.some((a) => a.x < x) && main.some((b) => b.x > x);

  for (const members of partitions) {
    const isInterleaved = members !== main && members.some(isPassed);
    for (const [i, b] of members.slice(1).entries())
      drawRail(drawing, members[i] ?? b, b, isInterleaved ? y - RAIL_DISTANCE : y);
  }

  const nearest = (to: Placed, among: Placed[]) =>
    among.toSorted((a, b) => Math.abs(a.x - to.x) - Math.abs(b.x - to.x))[0];

  /** Draws a dashed wire from a node to the rail, and returns a free point on it. */
  function drawBreak(from: Placed, to: Placed, colour: string): Point & { hasRoom: boolean } {
    if (isPassed(from)) {
      drawing.wires.push({ path: `M${from.x} ${from.box.bottom}V${y}`, look: 'dashed', colour });
      return { x: from.x, y, hasRoom: false };
    }
    const neighbour = nearest(
      from,
      all.filter(({ x }) => x !== from.x && x > from.x === to.x > from.x),
    );
    const x = (from.x + (neighbour ?? to).x) / 2;
    // A node on the rail already has a wire down to it.
    const target = main.length > 1 ? { ...to.box, bottom: y - RADIUS } : to.box;
    for (const box of [from.box, target])
      drawing.wires.push({ path: dropTo(box, y, x), look: 'dashed', colour });
    return { x, y, hasRoom: from.side === to.side && 2 * Math.abs(x - from.x) >= LABELLED_RAIL };
  }

  for (const members of partitions.slice(1)) {
    const [first] = main;
    const to = first && nearest(members[0] ?? first, main);
    const from = to && nearest(to, members);
    if (to === undefined || from === undefined) continue;

    const point = drawBreak(from, to, AMBER);
    // The link between two sides has its own sign.
    if (from.side !== to.side) continue;
    drawing.crosses.push({ ...point, colour: AMBER });
    if (!isPassed(from))
      drawing.tags.push({ x: point.x, y: y - 0.5, text: 'Cut', colour: AMBER, place: 'above' });
  }

  for (const silent of all.filter((each) => each.machine.look === 'silent' && !runs(each))) {
    const to = nearest(silent, main);
    if (to === undefined) continue;
    const colour = silent.machine.tiles.some(({ look }) => look === 'unavailable') ? RED : AMBER;
    const point = drawBreak(silent, to, colour);
    if (point.hasRoom) drawing.silences.push({ ...point, machine: silent.machine, colour });
  }

  // A passed node's cross or wire must not cover the word on the rail.
  const isFree = (tag: Tag) =>
    all.every((each) => each.machine.look === 'down' || Math.abs(each.x - tag.x) > 3);
  drawing.tags = drawing.tags.filter((tag) => tag.colour !== undefined || isFree(tag));
}

/** Joins two neighbours, each of which beats on the rail. */
function drawRail(drawing: Drawing, a: Placed, b: Placed, y: number): void {
  const x = (a.x + b.x) / 2;
  for (const end of [a, b])
    drawing.wires.push({ path: dropTo(end.box, y, x), look: 'plain', colour: GREY });
  // The link's label is there.
  if (a.side !== b.side) return;

  const hasLabel = b.x - a.x >= LABELLED_RAIL;
  const offset = hasLabel ? 3.4 : 1.2;
  for (const [{ machine }, centre] of [
    [a, x - offset],
    [b, x + offset],
  ] as const) {
    const path = `M${centre - 1} ${y}h.5l.3 -.5l.45 .95l.3 -.45h.45`;
    drawing.wires.push({
      path,
      look: 'beat',
      colour: machine.look === 'up' ? machine.colour : GREY,
    });
  }
  if (hasLabel) drawing.tags.push({ x, y, text: 'Heartbeats' });
}

/** An arrow leads from each outline to its role, unless there are too many or they would cross. */
function drawMoves(drawing: Drawing, scene: Scene, boxes: Boxes): void {
  const all = placeMachines(scene, boxes);
  const moves = all.flatMap(({ machine }) =>
    machine.tiles.flatMap(({ name, movedTo }) => {
      const from = boxes.get(`role ${name} ${machine.name}`);
      const to = boxes.get(`role ${name} ${movedTo}`);
      const owner = all.find((each) => each.machine.name === movedTo)?.machine;
      const bay = boxes.get(`bay ${machine.name}`);
      return from && to && bay && owner ? [{ from, to, bay, colour: owner.colour }] : [];
    }),
  );
  const haveSwapped = (a: (typeof moves)[number], b: typeof a) =>
    a.from.left === b.from.left &&
    a.to.left === b.to.left &&
    a.from.top < b.from.top &&
    a.to.top > b.to.top;
  if (moves.length > MAX_ARROWS || moves.some((a) => moves.some((b) => haveSwapped(a, b)))) return;

  const obstacles = [...boxes].filter(([key]) => OBSTACLE.test(key)).map(([, box]) => box);
  for (const { from, to, bay, colour } of moves) {
    const direction = Math.sign(to.left - from.left);
    const [near, far] = direction > 0 ? (['left', 'right'] as const) : (['right', 'left'] as const);
    const start = { x: from[far], y: middle(from).y };
    const end = { x: to[near], y: middle(to).y };

    const isBetween = (box: Box) =>
      box.left > Math.min(start.x, end.x) && box.right < Math.max(start.x, end.x);
    const passed = [...all.map(({ box }) => box), ...obstacles].filter(isBetween);
    const bend = (a: Point, b: Point) => {
      const x = (a.x + b.x) / 2;
      return `H${a.x}C${x} ${a.y} ${x} ${b.y} ${b.x} ${b.y}`;
    };
    const tip = { x: end.x - 0.5 * direction, y: end.y };

    let route = bend(start, tip);
    if (passed.length > 0) {
      const y = findGutter(obstacles.filter(isBetween), bay, (start.y + end.y) / 2);
      if (y === undefined) continue;
      const span = {
        left: Math.min(...passed.map((box) => box.left)),
        right: Math.max(...passed.map((box) => box.right)),
      };
      route = bend(start, { x: span[near], y }) + bend({ x: span[far], y }, tip);
    }
    drawing.wires.push(
      { path: `M${start.x} ${start.y}${route}`, look: 'strong', colour },
      { path: `M${start.x - 0.2} ${start.y}a.2 .2 0 1 0 0 -.001z`, look: 'solid', colour },
      arrowHead(end, direction, colour),
    );
  }
}

/** The height within `bay`, nearest to `y`, at which a wire passes all `obstacles`. */
function findGutter(obstacles: Box[], bay: Box, y: number): number | undefined {
  const isFree = (at: number) =>
    at > bay.top &&
    at < bay.bottom &&
    obstacles.every(({ top, bottom }) => at <= top - 0.1 || at >= bottom + 0.1);
  const edges = obstacles.map(({ bottom }) => bottom + 0.125);
  const middles = obstacles.map(({ top }) => top - 0.375);
  const byDistance = (a: number, b: number) => Math.abs(a - y) - Math.abs(b - y);
  // The middle of the gap above a tile is preferred to the edge of a narrow gap.
  return [y, ...middles.sort(byDistance), ...edges.sort(byDistance)].find(isFree);
}

const WITNESS_WIRES: Record<Side['witnessWire'], { look: Wire['look']; text: string }> = {
  reachable: { look: 'plain', text: '' },
  held: { look: 'strong', text: 'holds' },
  won: { look: 'strong', text: 'won' },
  contending: { look: 'dashed', text: 'asks' },
  lost: { look: 'dashed', text: 'lost' },
  cut: { look: 'dashed', text: 'cut' },
};

function drawWitness(drawing: Drawing, sides: Side[], boxes: Boxes): void {
  const witness = boxes.get('witness');
  if (witness === undefined) return;

  const { y } = middle(witness);
  for (const [i, { witnessWire }] of sides.entries()) {
    const side = boxes.get(`side ${i}`);
    if (side === undefined) continue;

    const [from, to] = i === 0 ? [side.right, witness.left] : [witness.right, side.left];
    const { look, text } = WITNESS_WIRES[witnessWire];
    const colours: Partial<Record<Side['witnessWire'], string>> = {
      reachable: GREY,
      lost: GREY,
      cut: AMBER,
    };
    const colour = colours[witnessWire] ?? '--c: var(--ink)';
    drawing.wires.push({ path: `M${from} ${y}H${to}`, look, colour });
    if (text !== '') drawing.tags.push({ x: (from + to) / 2, y, text, place: 'above' });
  }
}

interface Connection {
  role: string;
  target: string;
  node: string | undefined;
  isFailing: boolean;
}

/** The client's wire ends at its role or, while requests fail, in a cross above its last server. */
export function drawClient(scene: Scene, boxes: Boxes, client: Connection): Drawing {
  const drawing = emptyDrawing();
  const card = boxes.get('client');
  const title = boxes.get('client title');
  const server = placeMachines(scene, boxes).find(({ machine }) => machine.name === client.node);
  if (card === undefined || title === undefined || server === undefined) return drawing;

  // The client stands beside the machines or above them.
  const isAbove = card.bottom < server.box.top;
  const sideTop = boxes.get(`side ${server.side}`)?.top ?? server.box.top;
  const start = isAbove
    ? { x: card.left + 1.5, y: sideTop - CLIENT_LEVEL }
    : { x: card.right, y: middle(title).y };
  const lead = isAbove ? `M${start.x} ${card.bottom}V${start.y}` : `M${start.x} ${start.y}`;

  const tile = boxes.get(`role ${client.role} ${client.node}`);
  const end = { x: server.x, y: client.isFailing || !tile ? server.box.top : tile.top };
  const path = `${lead}H${end.x - RADIUS}q${RADIUS} 0 ${RADIUS} ${RADIUS}V${end.y - 0.25}`;
  const label = { x: start.x + (isAbove ? 0.5 : 1.5), y: start.y, place: 'above-right' } as const;

  if (client.isFailing) {
    drawing.wires.push({ path, look: 'dashed', colour: RED });
    drawing.crosses.push({ ...end, colour: RED });
    drawing.tags.push({ ...label, text: `No answer from ${client.target}`, colour: RED });
  } else {
    const { colour } = server.machine;
    drawing.wires.push(
      { path, look: 'strong', colour },
      { path: `M${start.x + 0.5} ${start.y}H${end.x - RADIUS}`, look: 'flow', colour },
      arrowHead(end, 0, colour),
    );
    drawing.tags.push({ ...label, text: `Connected to ${client.target}` });
  }
  return drawing;
}
