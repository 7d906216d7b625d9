<!--
  The lab's network: nodes on a ring and the witness beside them, or a matrix for many nodes. A
  click cuts or repairs a link or storage path.
-->
<script lang="ts">
  import { restoreWitness, setStorage, type Action } from '../api/actions';
  import { timeline } from '../stores/timeline.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { ui } from '../stores/ui.svelte';
  import ActionMenu from '../ui/ActionMenu.svelte';
  import { formatCount, formatList } from '../ui/format';
  import { linkMenu, toggleLink } from '../app/object-menus';
  import { findPartitions } from './partitions';
  import { linkPairs, ringPositions } from './ring-layout';
  import { sim } from '../sim/sim.svelte';
  import LinkMatrix from './LinkMatrix.svelte';
  import { witnessLabel } from './votes';

  const MAX_RING_NODES = 6;
  /** With more nodes, the menu is hidden. Each node's page has a menu of its own links. */
  const MAX_MENU_NODES = 16;

  const names = $derived(cluster.nodes.map((node) => node.Name));
  const witness = $derived(cluster.quorum?.Witness ?? null);
  const positions = $derived.by(() => {
    const centreX = 62;
    // A triangle extends further above its centre than below it.
    const centreY = names.length === 3 ? 64 : 56;
    const radius = names.length === 1 ? 0 : 42;
    return ringPositions(names, centreX, centreY, radius);
  });
  const links = $derived(linkPairs(names, cluster.lab?.Links ?? []));
  const positionOf = (name: string) =>
    positions.find((position) => position.name === name) ?? { name, x: 0, y: 0 };
  const WITNESS_POSITION = { x: 166, y: 44 };

  const partitions = $derived(
    cluster.lab === null ? [] : findPartitions(cluster.lab, cluster.quorum),
  );
  const running = $derived(
    new Set(
      (cluster.lab?.Nodes ?? [])
        .filter((node) => node.Process === 'running')
        .map((node) => node.Name),
    ),
  );
  const isRunning = (name: string) => running.has(name);

  const cutWitness = $derived(
    cluster.lab?.CutDevices?.find((device) => device === cluster.quorum?.QuorumResource),
  );
  const isStorageCut = (name: string) =>
    cutWitness !== undefined || cluster.labNode(name)?.StorageCut === true;
  const toggleStorage = (name: string) =>
    cutWitness === undefined ? setStorage(name, !isStorageCut(name)) : restoreWitness(cutWitness);

  const LINK_STATUS = {
    none: 'intact. Click to cut.',
    both: 'cut. Click to restore.',
    one: 'cut one way. Click to restore.',
  };

  function storageStatus(name: string, isHost: boolean): string {
    if (isStorageCut(name)) return 'cut. Click to restore.';
    return `${isHost ? 'the witness votes there' : 'intact'}. Click to cut.`;
  }

  function preview(action: Action | null): void {
    if (action === null) ui.commandPreview = null;
    else if (sim.isActive) ui.commandPreview = action.lines?.join('; ') ?? action.command;
    else ui.commandPreview = action.command;
  }

  function perform(action: Action): void {
    if (cluster.canAct) void ui.perform(action);
  }

  function handleKeydown(event: KeyboardEvent, action: Action): void {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    perform(action);
  }
</script>

<figure class="links" aria-label="Links between the nodes">
  {#if names.length <= MAX_RING_NODES}
    <svg viewBox="0 0 188 112" role="group" aria-label="Links">
      {#each links as link (`${link.from}-${link.to}`)}
        {@const a = positionOf(link.from)}
        {@const b = positionOf(link.to)}
        <g
          role="button"
          tabindex="0"
          data-testid="link-{link.from}-{link.to}"
          data-cut={link.cut}
          onclick={() => perform(toggleLink(link))}
          onkeydown={(event) => handleKeydown(event, toggleLink(link))}
          onpointerenter={() => preview(toggleLink(link))}
          onpointerleave={() => preview(null)}
          onfocus={() => preview(toggleLink(link))}
          onblur={() => preview(null)}
        >
          <title>Link {link.from} to {link.to}: {LINK_STATUS[link.cut]}</title>
          <line class="reach" x1={a.x} y1={a.y} x2={b.x} y2={b.y} />
          <line
            class="wire"
            class:off={link.cut !== 'none'}
            class:none={!isRunning(link.from) || !isRunning(link.to)}
            x1={a.x}
            y1={a.y}
            x2={b.x}
            y2={b.y}
          />
        </g>
      {/each}
      {#if witness !== null}
        {#each names as name (name)}
          {@const isHost = witness.HostNode === name && witness.Healthy}
          <g
            role="button"
            tabindex="0"
            data-testid="storage-path-{name}"
            data-cut={isStorageCut(name)}
            data-host={isHost}
            onclick={() => perform(toggleStorage(name))}
            onkeydown={(event) => handleKeydown(event, toggleStorage(name))}
            onpointerenter={() => preview(toggleStorage(name))}
            onpointerleave={() => preview(null)}
            onfocus={() => preview(toggleStorage(name))}
            onblur={() => preview(null)}
          >
            <title>Storage path of {name}: {storageStatus(name, isHost)}</title>
            <line
              class="reach"
              x1={positionOf(name).x}
              y1={positionOf(name).y}
              x2={WITNESS_POSITION.x}
              y2={WITNESS_POSITION.y}
            />
            <line
              class={isHost ? 'witness-link' : 'wire none'}
              class:off={isStorageCut(name)}
              x1={positionOf(name).x}
              y1={positionOf(name).y}
              x2={WITNESS_POSITION.x}
              y2={WITNESS_POSITION.y}
            />
          </g>
        {/each}
        <rect
          x={WITNESS_POSITION.x - 16}
          y={WITNESS_POSITION.y - 16}
          width="32"
          height="32"
          rx="5"
          transform="rotate(45 {WITNESS_POSITION.x} {WITNESS_POSITION.y})"
          class="witness"
          class:unavailable={!witness.Healthy}
        />
        <text x={WITNESS_POSITION.x} y={WITNESS_POSITION.y} class="small-text">
          {witnessLabel(witness)}
        </text>
      {/if}
      {#each positions as position (position.name)}
        {@const isDown = !isRunning(position.name)}
        <g
          class="node-marker"
          class:down={isDown}
          role="button"
          tabindex="0"
          aria-label={position.name}
          style={timeline.colour(position.name)}
          onclick={() => ui.select({ Kind: 'Node', Name: position.name })}
          onkeydown={(event) =>
            event.key === 'Enter' && ui.select({ Kind: 'Node', Name: position.name })}
        >
          <circle class="node-circle" cx={position.x} cy={position.y} r="17" />
          <text x={position.x} y={position.y}>
            {position.name.length > 4 ? `${position.name.slice(0, 3)}…` : position.name}
          </text>
        </g>
      {/each}
    </svg>
  {:else}
    <LinkMatrix
      {names}
      {links}
      {isRunning}
      onHover={(link) => preview(link === null ? null : toggleLink(link))}
      onSelect={(link) => perform(toggleLink(link))}
    />
  {/if}
  {#if links.length > 0 && names.length <= MAX_MENU_NODES}
    <span class="menu">
      <ActionMenu
        label="Links"
        object="to cut or restore"
        testid="link-menu"
        items={linkMenu(cluster.nodes)}
      />
    </span>
  {/if}
  {#if partitions.length > 1}
    <figcaption data-testid="partitions">
      {#each partitions as { nodes, votes }, i (i)}
        <!-- Nodes outside a forced quorum keep counting the votes that they had. -->
        {@const isLeftOut = votes === 0 && cluster.quorum?.FixQuorum === 1}
        <span class="partition">
          {formatList(nodes, 'nodes')}: {isLeftOut ? 'not forced' : formatCount(votes, 'vote')}
        </span>
      {/each}
    </figcaption>
  {/if}
</figure>

<style>
  .partition {
    display: block;
  }
  /* The space on the right is for the menu and the caption. */
  figure {
    position: relative;
    padding-right: 5.5rem;
  }
  .menu {
    position: absolute;
    top: 0.125rem;
    right: 0;
  }
  .menu > :global(.btn) {
    height: 1.5rem;
    padding-inline: 0.5rem;
    font-size: 0.75rem;
  }
  :global(html[data-present]) .menu {
    display: none;
  }
  g {
    cursor: pointer;
    outline: none;
  }
  .reach {
    stroke: transparent;
    stroke-width: 12;
  }
  g:hover .wire,
  g:focus-visible .wire,
  g:hover .witness-link,
  g:focus-visible .witness-link {
    stroke: var(--ink);
    stroke-width: 3.5;
  }
  .witness-link.off {
    stroke: var(--bad);
    stroke-dasharray: 2 5;
  }
  .node-circle {
    fill: var(--f);
    stroke: var(--c);
  }
  .node-marker:focus-visible .node-circle {
    stroke-width: 4;
  }
  .down .node-circle {
    fill: var(--page);
    stroke: var(--bad);
    stroke-dasharray: 4 4;
  }
  .down text {
    fill: var(--bad);
    text-decoration: line-through;
  }
  .witness {
    fill: var(--surface);
    stroke: var(--ink);
    stroke-width: 2;
    pointer-events: none;
  }
  .witness.unavailable {
    stroke: var(--line-strong);
    stroke-dasharray: 4 4;
  }
  .small-text {
    font-size: 11px;
    pointer-events: none;
  }
  :global(.grey) .down .node-circle,
  :global(.grey) .down text {
    stroke: var(--line-strong);
  }
  :global(.grey) .down text {
    stroke: none;
    fill: var(--soft);
  }
  figcaption {
    position: absolute;
    right: 0;
    width: 5.5rem;
    line-height: 1.15;
    text-align: right;
    font-size: 0.75rem;
    font-weight: 600;
  }
</style>
