<!--
  A lesson's cluster at the time shown: nodes, witness, wires, roles, and the votes that each side
  reaches.
-->
<script lang="ts">
  import { sim } from '../sim/sim.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import { nodeColour } from '../timeline/lane-layout';
  import type { Lesson, Target, TaskAction } from './lesson';
  import { STATUS_TEXTS, summarizeSide, type NodeVotes } from './node-votes';

  interface Props {
    lesson: Lesson;
    announced: Lesson['announced'];
    /** The actions that are offered when the student clicks a part of the picture. */
    actions: readonly TaskAction[];
    onact: (action: TaskAction) => void;
  }
  let { lesson, announced, actions, onact }: Props = $props();

  /** Positions are percentages of the area below the sides' headings. */
  type Point = { x: number; y: number };
  const LEFT = 27;
  const RIGHT = 73;
  const TOP = 20;
  const MIDDLE = 45;
  const BOTTOM = 70;
  const WITNESS: Point = { x: 50, y: TOP };
  /** The least distance of the menu from the window's edge, in pixels. */
  const MENU_MARGIN = 8;

  let nodes = $state.raw<readonly NodeVotes[]>([]);
  let menu: HTMLElement;
  let menuTarget = $state<Target | null>(null);

  const names = $derived(lesson.sides.flat());
  const [left = [], right = []] = $derived(lesson.sides);
  const isOneRow = $derived(lesson.witness === null && (right.length === 0 || names.length === 2));
  const linkEnds = $derived([left.at(-1) ?? '', right.at(-1) ?? ''] as const);
  const isLinkCut = $derived(
    nodes.some((node) => node.Name === linkEnds[0] && node.CutFrom.includes(linkEnds[1])),
  );
  const holder = $derived(nodes.find((node) => node.HoldsWitness && node.Status !== 'Frozen'));

  $effect(() => {
    // Refetch whenever the time shown or the run changes.
    void [sim.now, sim.timeline];
    sim.call<NodeVotes[] | null>('NodeVotes').then(
      (response) => (nodes = (response ?? []).filter((node) => names.includes(node.Name))),
      () => (nodes = []),
    );
  });

  function place(name: string): Point {
    if (right.length === 0)
      return { x: (100 * (left.indexOf(name) + 0.5)) / left.length, y: MIDDLE + 10 };

    const side = left.includes(name) ? left : right;
    const x = side === left ? LEFT : RIGHT;
    if (isOneRow) return { x, y: MIDDLE };
    return { x, y: name === side.at(-1) ? BOTTOM : TOP };
  }

  const line = (from: Point, to: Point) => `M${from.x} ${from.y}L${to.x} ${to.y}`;
  const position = ({ x, y }: Point) => `left: ${x}%; top: ${y}%`;
  const actionsAt = (target: Target | null) => actions.filter((action) => action.target === target);

  /** The CSS class that places a node's roles: above a single row, or else on the outer side. */
  function rolesPosition(node: NodeVotes): string {
    if (right.length === 0) return 'above';
    return left.includes(node.Name) ? 'before' : 'after';
  }

  function witnessWireClass(node: NodeVotes): string {
    if (node.IsStorageCut) return 'broken';
    if (node === holder) return 'held';
    return node.IsArbitrating ? 'challenge' : 'reachable';
  }

  function nodeNote(node: NodeVotes): string {
    if (node.Status === 'Stopped' || node.Status === 'Frozen') return STATUS_TEXTS[node.Status];
    if (node.IsStorageCut) return `no path to ${lesson.witness}`;
    return node.IsArbitrating ? `challenging for the ${lesson.witness}` : '';
  }

  /** The roles whose latest outage began on this node, and which it does not run again. */
  const formerRoles = (node: NodeVotes) =>
    timeline.roles.filter(
      ({ Name, Outages }) =>
        cluster.group(Name)?.Core !== true &&
        !node.Groups.includes(Name) &&
        Outages.findLast((outage) => outage.From <= timeline.at)?.FromNode === node.Name,
    );

  function openMenu(target: Target, button: HTMLElement): void {
    menuTarget = target;
    menu.showPopover();

    requestAnimationFrame(() => {
      const anchor = button.getBoundingClientRect();
      const size = menu.getBoundingClientRect();
      const maxLeft = innerWidth - size.width - MENU_MARGIN;
      const maxTop = innerHeight - size.height - MENU_MARGIN;
      menu.style.left = `${Math.max(MENU_MARGIN, Math.min(anchor.left, maxLeft))}px`;
      menu.style.top = `${Math.min(anchor.bottom + 4, maxTop)}px`;
      menu.querySelector('button')?.focus();
    });
  }
</script>

{#snippet part(target: Target, kind: string, label: string)}
  {#if actionsAt(target).length > 0}
    <button
      type="button"
      class="part {kind}"
      aria-haspopup="true"
      data-testid="picture-{target}"
      onclick={(event) => openMenu(target, event.currentTarget)}
    >
      {label}
    </button>
  {:else}<span class="part {kind}" data-testid="picture-{target}">{label}</span>{/if}
{/snippet}
{#snippet note(target: Target, text: string)}
  <span class="part-note" class:announced={target in announced}>{announced[target] ?? text}</span>
{/snippet}

<figure
  class="picture"
  class:one-row={isOneRow}
  aria-label="The cluster at this moment"
  data-testid="picture"
>
  {#each lesson.sides as side, i (i)}
    {@const summary = summarizeSide(nodes.filter((node) => side.includes(node.Name)))}
    <div class="side" class:whole={right.length === 0} data-testid="side">
      {#if summary !== null}
        {@const { Status, Votes, Needed } = summary.node}
        {@const reachable = Votes.filter((vote) => vote.IsReachable)}
        {@const unreachable = Votes.filter((vote) => !vote.IsReachable)}
        <b class:error-text={Status === 'NoQuorum'}>
          {summary.names.join(', ')}: {STATUS_TEXTS[Status]}
        </b>
        {#if Votes.length > 0 && Status !== 'Frozen'}
          <span class="ballot" aria-hidden="true">
            {#each [...reachable, ...unreachable] as vote, n (vote.Node)}
              <i class:missing={!vote.IsReachable} class:majority={n + 1 === Needed}>
                {vote.Node ?? lesson.witness}
              </i>
            {/each}
          </span>
          <span class="soft">
            {reachable.length} of {Votes.length}
            {Votes.length === 1 ? 'vote' : 'votes'} reachable, {Needed} needed
          </span>
        {/if}
      {/if}
    </div>
  {/each}
  <div class="drawing">
    <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
      {#each lesson.sides as side, i (i)}<path
          d={line(place(side[0] ?? ''), place(side.at(-1) ?? ''))}
        />{/each}
      {#if right.length > 0}<path
          class:broken={isLinkCut}
          d={line(place(linkEnds[0]), place(linkEnds[1]))}
        />{/if}
      {#each lesson.witness === null ? [] : nodes as node (node.Name)}
        <path class={witnessWireClass(node)} d={line(place(node.Name), WITNESS)} />
      {/each}
    </svg>
    {#each nodes as node (node.Name)}
      {@const isOff = node.Status === 'Stopped' || node.Status === 'Frozen'}
      <div class="spot" style="{position(place(node.Name))}; {nodeColour(names, node.Name)}">
        {@render part(node.Name, isOff ? 'node off' : 'node', node.Name)}
        {@render note(node.Name, nodeNote(node))}
        <span class="roles {rolesPosition(node)}">
          {#each node.Groups as group (group)}<span
              data-testid="picture-role-{group}"
              data-node={node.Name}
            >
              <span class="sr-only">runs</span>
              {group}
            </span>{/each}
          {#each formerRoles(node) as { Name } (Name)}<span class="former">
              {Name}<small>was here</small>
            </span>{/each}
        </span>
      </div>
    {/each}
    {#if lesson.witness !== null}
      <div class="spot witness-spot" style={position(WITNESS)}>
        {@render part('witness', 'witness', lesson.witness)}
        {@render note('witness', holder === undefined ? 'no owner' : `held by ${holder.Name}`)}
      </div>
    {/if}
    {#if right.length > 0}
      <div class="spot" style={position({ x: 50, y: place(linkEnds[0]).y })}>
        {@render part(
          'link',
          isLinkCut ? 'wire-label broken' : 'wire-label',
          isLinkCut ? 'link cut' : 'link',
        )}
        {@render note('link', '')}
      </div>
    {/if}
  </div>
  <div bind:this={menu} class="popup choices" popover="auto" data-testid="picture-menu">
    {#each menuTarget === null ? [] : actionsAt(menuTarget) as action (action)}
      <button
        type="button"
        class="btn bare"
        onclick={() => {
          menu.hidePopover();
          onact(action);
        }}
      >
        {action.label}
      </button>
    {/each}
  </div>
</figure>

<style>
  .picture {
    --drawing: 11.5rem;
    --heading: 6.25rem;
    position: relative;
    display: flex;
    justify-content: space-between;
    margin: 0 var(--gutter) 0.875rem;
  }
  .one-row {
    --drawing: 8.5rem;
  }
  .side {
    display: grid;
    align-content: start;
    gap: 0.3125rem;
    width: 38%;
    height: calc(var(--heading) + var(--drawing));
    padding: 0.75rem 1rem;
    border: 1px solid var(--line);
    border-radius: 10px;
    background: var(--surface);
  }
  .whole {
    width: 100%;
  }
  .side > b {
    font-size: 1rem;
  }
  .ballot {
    display: flex;
    gap: 0.375rem;
  }
  .ballot i {
    position: relative;
    display: grid;
    flex: 0 1 3rem;
    place-items: center;
    min-width: 0;
    height: 1.625rem;
    border-radius: 4px;
    background: var(--ink);
    color: var(--surface);
    font-size: 0.8125rem;
    font-style: normal;
    font-weight: 600;
  }
  .ballot .missing {
    outline: 1.5px dashed var(--line-strong);
    outline-offset: -1.5px;
    background: none;
    color: var(--faint);
    font-weight: 500;
  }
  .majority::after {
    content: '';
    position: absolute;
    inset: -0.25rem calc(-0.1875rem - 1px) -0.25rem auto;
    border-left: 2px solid var(--ink);
  }
  .drawing {
    position: absolute;
    inset: auto 0 0;
    height: var(--drawing);
  }
  svg {
    width: 100%;
    height: 100%;
  }
  path {
    fill: none;
    stroke: var(--line-strong);
    stroke-width: 1.5;
    vector-effect: non-scaling-stroke;
  }
  path.held {
    stroke: var(--ink);
    stroke-width: 2.5;
  }
  path.reachable {
    stroke-dasharray: 1 5;
    stroke-linecap: round;
    stroke-width: 2;
  }
  path.challenge {
    stroke: var(--ink);
    stroke-dasharray: 6 4;
    stroke-width: 2.5;
  }
  path.broken {
    stroke: var(--bad);
    stroke-dasharray: 3 5;
  }
  .spot {
    position: absolute;
    translate: -50% -50%;
    white-space: nowrap;
  }
  .part {
    display: grid;
    place-items: center;
    padding: 0;
    font-size: 1rem;
    font-weight: 600;
  }
  button.part {
    box-shadow: 0 0 0 0.25rem color-mix(in srgb, var(--sim) 30%, transparent);
  }
  button.part:hover {
    box-shadow: 0 0 0 2px var(--sim);
  }
  .node {
    width: 3rem;
    height: 3rem;
    border: 2px solid var(--c);
    border-radius: 50%;
    background: var(--f);
  }
  .node.off {
    border: 2px dashed var(--bad);
    background: var(--surface);
    color: var(--bad);
  }
  .witness {
    width: 3.75rem;
    height: 2.5rem;
    border: 2px solid var(--ink);
    border-radius: 0.5rem;
    background: var(--surface);
  }
  .wire-label {
    padding: 0.125rem 0.5rem;
    border: 0;
    border-radius: 4px;
    background: var(--page);
    color: var(--soft);
    font-size: 0.875rem;
  }
  .wire-label.broken {
    color: var(--bad);
  }
  .part-note {
    position: absolute;
    top: calc(100% + 0.125rem);
    left: 50%;
    translate: -50% 0;
    border-radius: 4px;
    background: var(--surface);
    color: var(--soft);
    font-size: 0.8125rem;
  }
  .witness-spot .part-note {
    top: auto;
    bottom: calc(100% + 0.25rem);
  }
  :is(.witness, .wire-label) + .part-note {
    background: var(--page);
  }
  .announced {
    color: var(--sim);
    font-weight: 600;
  }
  .roles {
    position: absolute;
    display: grid;
    gap: 0.25rem;
  }
  .roles > span {
    padding: 0.125rem 1rem;
    border: 1px solid var(--c);
    border-radius: 5px;
    background: var(--f);
    font-weight: 600;
    text-align: center;
  }
  .roles > .former {
    display: grid;
    padding-inline: 0.375rem;
    border: 1px dashed var(--line-strong);
    background: none;
    color: var(--soft);
    font-weight: 400;
    line-height: 1.15;
  }
  .before,
  .after {
    top: 50%;
    translate: 0 -50%;
  }
  .before {
    right: calc(100% + 0.75rem);
  }
  .after {
    left: calc(100% + 0.75rem);
  }
  .above {
    bottom: calc(100% + 0.375rem);
    left: 50%;
    translate: -50% 0;
  }
  .choices {
    position: fixed;
    inset: auto;
    margin: 0;
  }
  .choices:popover-open {
    display: grid;
  }
  @media (max-width: 700px) {
    .picture {
      --heading: 8.75rem;
    }
    .side:not(.whole) {
      width: 49%;
      padding-inline: 0.5rem;
    }
    .side > b {
      font-size: 0.875rem;
    }
    .ballot {
      gap: 0.25rem;
    }
    .ballot i {
      flex-basis: auto;
      padding-inline: 0.25rem;
      font-size: 0.75rem;
    }
    .roles > span {
      padding-inline: 0.375rem;
    }
  }
</style>
