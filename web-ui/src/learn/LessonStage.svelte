<!--
  A lesson's cluster at the time shown: nodes, witness, wires, roles, and the votes that each side
  reaches.
-->
<script lang="ts">
  import ClusterPicture from '../picture/ClusterPicture.svelte';
  import type { NodePart, Part, Side } from '../picture/picture';
  import { sim } from '../sim/sim.svelte';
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

  /** The least distance of the menu from the window's edge, in pixels. */
  const MENU_MARGIN = 8;

  let nodes = $state.raw<readonly NodeVotes[]>([]);
  let menu: HTMLElement;
  let menuTarget = $state<Target | null>(null);

  const names = $derived(lesson.sides.flat());
  const [left = [], right = []] = $derived(lesson.sides);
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

  const witness = $derived.by((): Part | undefined => {
    if (lesson.witness === null) return undefined;
    const note = holder === undefined ? 'no owner' : `held by ${holder.Name}`;
    return { ...describePart('witness', 'witness', note), label: lesson.witness };
  });
  const link = $derived<Part>({
    ...describePart('link', 'link', ''),
    label: isLinkCut ? 'link cut' : 'link',
    look: isLinkCut ? 'broken' : undefined,
  });

  const actionsAt = (target: Target | null) => actions.filter((action) => action.target === target);

  function describePart(kind: Part['kind'], name: Target, note: string): Part {
    return { kind, name, note: announced[name] ?? note, isAnnounced: name in announced };
  }

  function describeSide(sideNames: readonly string[], index: number): Side {
    const members = nodes.filter((node) => sideNames.includes(node.Name));
    const side: Side = {
      nodes: members.map(describeNode),
      witnessWire: witnessWire(members),
      link: index + 1 < lesson.sides.length ? link : undefined,
    };
    const summary = summarizeSide(members);
    if (summary === null) return side;

    const { Status, Votes, Needed } = summary.node;
    const votes = Votes.map((vote) => ({
      label: vote.Node ?? lesson.witness ?? 'witness',
      isReachable: vote.IsReachable,
    }));
    return {
      ...side,
      status: `${summary.names.join(', ')}: ${STATUS_TEXTS[Status]}`,
      lacksQuorum: Status === 'NoQuorum',
      ballot: votes.length > 0 && Status !== 'Frozen' ? { votes, needed: Needed } : undefined,
    };
  }

  function describeNode(node: NodeVotes): NodePart {
    const current = node.Groups.map((name): Part => ({ kind: 'role', name }));
    const former = formerRoles(node).map(({ Name }): Part => ({
      kind: 'role',
      name: Name,
      note: 'was here',
      look: 'faded',
    }));
    return {
      ...describePart('node', node.Name, nodeNote(node)),
      look: node.Status === 'Stopped' || node.Status === 'Frozen' ? 'broken' : undefined,
      colour: nodeColour(names, node.Name),
      roles: [...current, ...former],
    };
  }

  function witnessWire(members: NodeVotes[]): Side['witnessWire'] {
    if (members.every((node) => node.IsStorageCut)) return 'broken';
    if (members.some((node) => node === holder)) return 'held';
    return members.some((node) => node.IsArbitrating) ? 'challenge' : 'reachable';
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

<div class="lesson-picture">
  <ClusterPicture sides={lesson.sides.map(describeSide)} {witness}>
    {#snippet control({ name }, label)}
      {#if actionsAt(name).length > 0}
        <button
          type="button"
          class="plain"
          aria-haspopup="true"
          data-testid="picture-{name}"
          onclick={(event) => openMenu(name, event.currentTarget)}
        >
          {label}
        </button>
      {:else}<span data-testid="picture-{name}">{label}</span>{/if}
    {/snippet}
  </ClusterPicture>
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
</div>

<style>
  /* There is room for notes and roles, so that the board does not move when they appear. */
  .lesson-picture {
    display: grid;
    min-height: 15rem;
    margin: 0 var(--gutter) 0.875rem;
  }
  .plain {
    box-shadow: 0 0 0 0.375rem color-mix(in srgb, var(--sim) 30%, transparent);
  }
  .choices {
    position: fixed;
    inset: auto;
    margin: 0;
  }
  .choices:popover-open {
    display: grid;
  }
</style>
