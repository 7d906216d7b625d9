<!--
  The stage: the client, the votes, the machines with their roles and disks, and the wires between
  them. The board, lessons, studies, reports and the site all draw a cluster with it.
-->
<script lang="ts">
  import { MAX_STAGE_NODES, nameWidthRem, remPx } from '../timeline/lane-layout';
  import Icon from '../ui/Icon.svelte';
  import ClientCard, { type StageClient } from './ClientCard.svelte';
  import type { StageControls } from './controls';
  import MachineBox from './MachineBox.svelte';
  import { StageMeasurer } from './measure';
  import NodeMap from './NodeMap.svelte';
  import PartLabel from './PartLabel.svelte';
  import type { Scene } from './scene';
  import StorageDevice from './StorageDevice.svelte';
  import VoteMeter from './VoteMeter.svelte';
  import WireLayer from './WireLayer.svelte';
  import { drawClient, drawCluster, type Boxes } from './wires';

  interface Props {
    scene: Scene;
    /** The time shown, in ms since 1970. */
    now?: number;
    client?: StageClient;
    controls?: StageControls;
  }
  let { scene, now = 0, client, controls = {} }: Props = $props();

  /** In rem, with its gap: the least width of a machine, and the widths that leave room for a column. */
  const MIN_MACHINE = 7.75;
  const NARROW_MACHINE = 10.5;
  const FULL_MACHINE = 12.5;
  /** In rem: the column for the client and the votes, and the room for a link between two sides. */
  const COLUMN = 17;
  const LINK = 5;
  const NARROW_WITNESS = 11;
  const MAX_SPARSE_MAP_NODES = 20;
  /** Names that need more rem in the usual size are drawn smaller. */
  const MAX_LARGE_NAME = 6;

  let stage: HTMLElement;
  let widthPx = $state(0);
  let heightPx = $state(0);
  let rem = $state(16);
  let boxes = $state.raw<Boxes>(new Map());
  let dragged = $state<{ role: string; targets: string[] } | null>(null);
  const measurer = new StageMeasurer();

  const { sides, witness } = $derived(scene);
  const machines = $derived(sides.flatMap((side) => side.machines));
  const isMap = $derived(machines.length > MAX_STAGE_NODES);
  const hasClient = $derived(client !== undefined);

  /**
   * Where the client and the votes are: beside the machines, between two sides, or in a strip above.
   * If even that is too wide, the machines wrap and have no wires.
   */
  const layout = $derived.by(() => {
    const between = sides.length === 2 ? NARROW_WITNESS : (sides.length - 1) * LINK;
    const width = widthPx / rem - 2;
    if (isMap || width < between + machines.length * MIN_MACHINE) return 'listed';
    const hasColumn = (machine: number) => width >= COLUMN + machines.length * machine;
    if (sides.length === 2 && !hasClient && hasColumn(NARROW_MACHINE)) return 'between';
    return sides.length === 1 && hasColumn(FULL_MACHINE) ? 'beside' : 'above';
  });
  const hasWires = $derived(layout !== 'listed');

  const holder = $derived(machines.find(({ name }) => name === witness?.holder));
  const lastHolder = $derived(machines.find(({ name }) => name === witness?.lastHolder));
  /** The witness stands between two sides, and otherwise below the node that holds it. */
  const witnessPlace = $derived.by(() => {
    if (sides.length === 2 && hasWires) return 'between';
    return lastHolder === undefined || isMap ? 'aside' : 'below';
  });

  const isLong = (names: string[]) => nameWidthRem(names) > MAX_LARGE_NAME;
  const hasLongNodeNames = $derived(isLong(machines.map(({ name }) => name)));
  const hasLongRoleNames = $derived(
    !isMap && isLong(machines.flatMap(({ tiles }) => tiles.map(({ name }) => name))),
  );

  // The font size changes only together with the stage's size, and the layout depends on both.
  $effect.pre(() => {
    void [widthPx, heightPx];
    rem = remPx();
  });
  $effect(() => {
    void [scene, layout, hasClient, widthPx, heightPx];
    if (hasWires) boxes = measurer.measure(stage, rem);
  });

  const clusterWires = $derived(drawCluster(scene, boxes));
  // The client's counts change several times a second, but its wire does not.
  const {
    role = '',
    target = '',
    node,
    isFailing = false,
  }: Partial<StageClient> = $derived(client ?? {});
  const clientWire = $derived(drawClient(scene, boxes, { role, target, node, isFailing }));
</script>

{#snippet votes()}
  {#if !scene.isPlan}<VoteMeter ballot={scene.ballot} link={controls.votesLink} />{/if}
{/snippet}

{#snippet witnessDevice()}
  {#if witness !== undefined}
    {const announced = $derived(controls.announced?.witness)}
    {const owner = $derived(
      (isMap || (witnessPlace === 'between' && !hasLongNodeNames)) && holder !== undefined
        ? `held by ${holder.name}`
        : '',
    )}
    {const note = $derived([witness.note, owner].filter(Boolean).join(', '))}
    <StorageDevice
      box="witness"
      isDisk={witness.isDisk}
      holder={witness.holder}
      note={announced ?? note}
      isImpaired={witness.isUnreachable}
    >
      <PartLabel {controls} kind="witness" name="witness" text={witness.label} />
    </StorageDevice>
  {/if}
{/snippet}

<figure
  bind:this={stage}
  bind:clientWidth={widthPx}
  bind:clientHeight={heightPx}
  class={[
    'stage',
    layout,
    {
      divided: sides.length > 1 || sides[0]?.site !== undefined,
      'with-client': hasClient,
      crowded: machines.length > 4,
      plan: scene.isPlan,
    },
  ]}
  style:--node-name-size={hasLongNodeNames ? '0.9375rem' : '1.25rem'}
  style:--role-name-size={hasLongRoleNames ? '0.875rem' : '1rem'}
  aria-label="The cluster"
  data-testid="stage"
>
  {#if layout !== 'between'}
    <div class="aside">
      {#if client !== undefined}<ClientCard {client} namesNode={!hasWires} />{/if}
      {#if witnessPlace === 'aside'}
        <div class="witness" style={holder?.colour}>{@render witnessDevice()}</div>
      {/if}
      {@render votes()}
    </div>
  {/if}
  <div class="sides">
    {#each sides as side, i (i)}
      <div
        class="side"
        style:flex-grow={side.machines.length}
        data-box="side {i}"
        data-testid="side"
      >
        {#if sides.length > 1 || side.site !== undefined}
          <p class="site">
            {#if side.site !== undefined}<b>
                <PartLabel {controls} kind="site" name={side.site} />
              </b>{/if}
            <small>{side.note}</small>
          </p>
        {/if}
        {#if isMap}
          {const isDense = $derived(machines.length > MAX_SPARSE_MAP_NODES)}
          <NodeMap machines={side.machines} {now} {controls} {isDense} />
        {:else}
          <div class="machines">
            {#each side.machines as machine (machine.name)}
              <MachineBox
                {machine}
                {now}
                {controls}
                isPlan={scene.isPlan === true}
                holdsWitness={machine === holder}
                witness={machine === lastHolder && witnessPlace === 'below'
                  ? witnessDevice
                  : undefined}
                bind:dragged
              />
            {/each}
          </div>
          <div class="rail" data-box="rail"></div>
        {/if}
      </div>
      {#if side.link !== undefined}
        {const note = $derived(controls.announced?.link ?? (side.link.isCut ? '' : side.link.note))}
        <div class={['junction', { wide: witnessPlace === 'between' }]}>
          {#if layout === 'between'}{@render votes()}{/if}
          {#if witnessPlace === 'between'}
            <div class="witness" style={holder?.colour}>{@render witnessDevice()}</div>
          {/if}
          <div class={['connection', { impaired: side.link.isCut || side.link.isLossy }]}>
            <small class={{ announced: controls.announced?.link }}>{note}</small>
            <b>
              <Icon name={side.link.isCut ? 'cross' : 'plug'} size={13} />
              <PartLabel
                {controls}
                kind="link"
                name={String(i)}
                text={side.link.isCut ? 'Link cut' : 'Link'}
              />
            </b>
          </div>
        </div>
      {/if}
    {/each}
  </div>
  {#if hasWires}
    <WireLayer drawing={clusterWires} {now} remPx={rem} />
    <WireLayer drawing={clientWire} {now} remPx={rem} />
  {/if}
</figure>

<style>
  .stage {
    --floor: var(--surface);
    --bay: var(--stage-bay, 7.5rem);
    position: relative;
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 0.5rem;
    padding: 0.75rem 1rem 0.5rem;
    border: 1px solid var(--line);
    border-radius: 0.75rem;
    background: var(--surface);
  }
  .divided {
    --floor: var(--page);
    padding: 0.625rem;
  }
  .aside {
    display: flex;
    flex-wrap: wrap;
    justify-content: space-between;
    align-items: start;
    gap: 0.5rem 1.5rem;
  }
  .aside:empty {
    display: none;
  }
  .aside > :global(.meter) {
    flex: 0 1 26rem;
  }
  .witness {
    display: grid;
    justify-content: center;
  }

  .beside {
    grid-template-columns: 14.5rem minmax(0, 1fr);
    column-gap: 2rem;
  }
  .beside .aside {
    flex-flow: column;
    align-items: stretch;
    gap: 0.25rem;
  }
  .beside .aside > :global(.meter) {
    flex: none;
    margin-top: auto;
  }
  .beside:not(.with-client) .aside > :global(.meter) {
    margin-block: auto;
  }
  /* The client's wire runs above the machines. */
  .with-client:is(.beside, .above) .sides {
    padding-top: 1.875rem;
  }
  .above .aside {
    --first-count: auto;
    padding-inline: 0.375rem;
  }
  .above .aside > :global(.client) {
    flex: 0 1 26rem;
  }

  .sides {
    display: flex;
  }
  .side {
    display: flex;
    flex-basis: 0;
    flex-direction: column;
    min-width: 0;
  }
  .divided .side {
    padding: 0.25rem 0.625rem;
    border-radius: 0.625rem;
    background: var(--floor);
  }
  .site {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    column-gap: 0.75rem;
    min-height: 1.875rem;
    font-size: 1rem;
  }
  small {
    color: var(--soft);
    font-size: 0.75rem;
  }
  .machines {
    display: grid;
    flex: 1;
    grid-template-rows: 1fr auto;
    grid-auto-flow: column;
    grid-auto-columns: minmax(0, 1fr);
    column-gap: 0.75rem;
  }
  .beside:not(.divided, .crowded) .machines {
    column-gap: min(3rem, 4%);
  }
  .crowded .machines :global(.device) {
    padding-inline: 0.125rem;
  }
  .rail {
    height: 1.5rem;
  }
  .plan .rail {
    height: 0;
  }

  .junction {
    display: flex;
    flex: 0 0 5rem;
    flex-direction: column;
    justify-content: end;
    gap: 0.5rem;
  }
  .junction.wide {
    flex-basis: clamp(11rem, 19%, 16rem);
  }
  .between .junction.wide {
    flex-basis: clamp(14rem, 19%, 18rem);
  }
  .crowded.above .junction.wide {
    flex-basis: 11rem;
  }
  .junction > :global(.meter) {
    padding: 0.25rem 0.75rem 0;
  }
  .junction .witness {
    margin: auto 2.375rem 1.25rem;
  }
  .connection {
    position: relative;
    z-index: 1;
    display: grid;
    justify-items: center;
    margin-bottom: 0.25rem;
    text-align: center;
  }
  .connection b {
    display: flex;
    align-items: center;
    gap: 0.25rem;
    height: 1.5rem;
    padding: 0 0.375rem;
    border: 1px solid var(--line-strong);
    border-radius: 0.75rem;
    background: var(--surface);
    font-size: 0.75rem;
    white-space: nowrap;
  }
  .impaired b {
    border: 1.5px dashed var(--warn);
    background: var(--warn-wash);
  }
  .impaired :is(b, small) {
    color: var(--warn);
    font-weight: 600;
  }
  .connection .announced {
    color: var(--sim);
    font-weight: 600;
  }

  .listed .aside {
    --first-count: auto;
  }
  .listed .aside > :global(.client) {
    flex: 0 1 26rem;
  }
  .listed .sides {
    flex-direction: column;
    gap: 0.375rem;
  }
  .listed :is(.side, .junction) {
    flex: none;
  }
  .listed .machines {
    grid-template: none / repeat(auto-fill, minmax(min(100%, 16.5rem), 1fr));
    grid-auto-flow: row;
    gap: 0.5rem;
  }
  .listed .rail {
    height: 0.375rem;
  }
  .listed .connection {
    margin: 0;
  }
  /* On a phone, the votes follow the machines. */
  @media (max-width: 700px) {
    .listed {
      padding: 0.625rem;
    }
    .listed .aside {
      display: contents;
    }
    .listed .aside > :global(:not(.client)) {
      order: 1;
    }
  }
</style>
