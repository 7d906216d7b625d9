<!-- A node on the stage: its roles, its name plate and, below it, the disks that it holds. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from '../ui/Icon.svelte';
  import type { StageControls } from './controls';
  import CountdownRing from './CountdownRing.svelte';
  import PartLabel from './PartLabel.svelte';
  import type { Machine } from './scene';
  import StorageDevice from './StorageDevice.svelte';

  interface Props {
    machine: Machine;
    now: number;
    controls: StageControls;
    isPlan: boolean;
    holdsWitness: boolean;
    /** The role that is being dragged, and where it may be dropped. */
    dragged: { role: string; targets: string[] } | null;
    /** The witness, if it is drawn below this machine. */
    witness?: Snippet;
  }
  let {
    machine,
    now,
    controls,
    isPlan,
    holdsWitness,
    dragged = $bindable(),
    witness,
  }: Props = $props();

  const MAX_TILES = 4;
  const MAX_DISKS = 2;

  const name = $derived(machine.name);
  const tiles = $derived(
    machine.tiles.length > MAX_TILES ? machine.tiles.slice(0, MAX_TILES - 1) : machine.tiles,
  );
  const others = $derived(
    machine.tiles.slice(tiles.length).filter((tile) => tile.look !== 'former'),
  );
  const othersDown = $derived(others.filter((tile) => tile.look === 'unavailable').length);
  const disks = $derived(
    machine.disks.length > MAX_DISKS ? [`${machine.disks.length} disks`] : machine.disks,
  );
  const hasOutage = $derived(machine.tiles.some((tile) => tile.look === 'unavailable'));
  const announced = $derived(controls.announced?.[name]);

  function startDrag(event: DragEvent, role: string): void {
    event.dataTransfer?.setData('application/x-role', role);
    dragged = { role, targets: controls.drag?.targets(role) ?? [] };
  }

  function drop(event: DragEvent): void {
    event.preventDefault();
    if (dragged !== null) controls.drag?.onDrop(dragged.role, name);
    dragged = null;
  }
</script>

<div
  class={['machine', { plan: isPlan }]}
  style={machine.colour}
  role="group"
  aria-label="Node {name}"
  data-testid="node-{name}"
  data-status={machine.status}
  data-has-witness={holdsWitness}
  {...controls.nodeAttributes?.(name)}
>
  <div class={['case', machine.look, { outage: hasOutage }]} data-box="node {name}">
    <div class="plate">
      {#if machine.countdown === undefined}
        <span class="lamp"><Icon name={machine.icon} size={19} /></span>
      {:else}
        <span class="countdown"><CountdownRing countdown={machine.countdown} {now} /></span>
      {/if}
      <b class="name"><PartLabel {controls} kind="node" {name} /></b>
      {#if announced !== undefined}
        <small class="announced">{announced}</small>
      {:else if !isPlan}
        <small class={{ impaired: machine.status !== 'Up' || machine.notes.length > 0 }}>
          {[machine.label, ...machine.notes].join(', ')}
        </small>
      {/if}
      <span class="buttons">{@render controls.nodeButtons?.(name)}</span>
    </div>
    {#if !isPlan}
      <div class={['bay', { full: machine.tiles.length > 2 }]} data-box="bay {name}">
        {#each tiles as tile (tile.name)}
          {const isFormer = $derived(tile.look === 'former')}
          <div
            class="tile {tile.look}"
            role="none"
            draggable={controls.drag !== undefined && !isFormer}
            data-box="role {tile.name} {name}"
            data-slides={isFormer ? undefined : name}
            data-slide-key="role {tile.name}"
            data-testid="{isFormer ? 'outline' : 'token'}-{tile.name}"
            data-node={name}
            data-status={tile.status}
            ondragstart={(event) => startDrag(event, tile.name)}
            ondragend={() => (dragged = null)}
          >
            <b>
              {#if isFormer}{tile.name}{:else}<PartLabel
                  {controls}
                  kind="role"
                  name={tile.name}
                />{/if}
            </b>
            <small title={tile.label}>
              {#if !isFormer}<Icon name={tile.icon} size={13} />{/if}<span>{tile.label}</span>
            </small>
          </div>
        {:else}
          <small class="empty">No roles</small>
        {/each}
        {#if others.length > 0}
          <p class={['others', { 'error-text': othersDown > 0 }]}>
            {others.length} more{othersDown > 0 ? `, ${othersDown} unavailable` : ''}
          </p>
        {/if}
        {#if dragged?.targets.includes(name)}
          <div
            class="drop"
            role="none"
            data-testid="drop-{name}"
            ondragover={(event) => event.preventDefault()}
            ondrop={drop}
          >
            Move here
          </div>
        {/if}
      </div>
    {/if}
  </div>
  <div class="devices">
    <div>
      {#each disks as disk (disk)}
        {const canUse = $derived(machine.look === 'up' || machine.status === 'Up')}
        <StorageDevice box="disk {disk}" holder={canUse ? name : undefined}>{disk}</StorageDevice>
      {/each}
    </div>
    <div>{@render witness?.()}</div>
  </div>
</div>

<style>
  .machine {
    display: grid;
    grid-row: span 2;
    grid-template-rows: subgrid;
  }
  .case {
    container: machine / inline-size;
    display: flex;
    flex-direction: column-reverse;
    border: 1.5px solid var(--c);
    border-radius: 0.875rem;
    background: color-mix(in srgb, var(--f) 24%, var(--surface));
  }
  .case:is(.down, .apart) {
    --c: var(--line-strong);
    background: var(--page);
  }
  .case.down {
    border-style: dashed;
  }
  .case.silent {
    --c: var(--warn);
    background: var(--warn-wash);
  }
  .case.silent.outage {
    --c: var(--bad);
    background: var(--bad-wash);
  }

  .plate {
    display: grid;
    grid-template: 'lamp name buttons' 'lamp state buttons' / 2.75rem minmax(0, 1fr) auto;
    place-content: center;
    align-items: center;
    column-gap: 0.375rem;
    min-height: 3.625rem;
    padding: 0.25rem 0.375rem 0.25rem 0.5rem;
    border-radius: 0 0 0.75rem 0.75rem;
    background: var(--surface);
    line-height: 1.15;
  }
  .plan .plate {
    border-radius: 0.75rem;
  }
  :is(.down, .apart) .plate {
    background: none;
  }
  .silent .plate {
    background: var(--warn-fill);
    color: var(--on-warn-fill);
  }
  .silent.outage .plate {
    background: var(--bad);
    color: var(--surface);
  }
  .lamp,
  .countdown {
    grid-area: lamp;
    justify-self: center;
  }
  .lamp {
    display: grid;
    place-items: center;
    width: 2.25rem;
    aspect-ratio: 1;
    border-radius: 50%;
    background: var(--c);
    color: var(--surface);
  }
  :is(.down, .apart) .lamp {
    border: 1.5px solid;
    background: none;
    color: var(--soft);
  }
  .name {
    grid-area: name;
    font-size: var(--node-name-size);
    overflow-wrap: anywhere;
  }
  .plate small {
    grid-area: state;
    color: var(--soft);
    font-size: 0.75rem;
  }
  .plate .impaired {
    color: var(--warn);
    font-weight: 600;
  }
  .plate .announced {
    color: var(--sim);
    font-weight: 600;
  }
  .silent .plate small,
  .silent .buttons :global(.btn.bare:not(:hover)) {
    color: inherit;
    font-weight: 600;
  }
  .buttons {
    grid-area: buttons;
  }

  .bay {
    --tile: min(2.75rem, (var(--bay) - 2rem) / 2);
    position: relative;
    display: flex;
    flex: 1;
    flex-direction: column;
    justify-content: end;
    gap: 0.75rem;
    min-height: var(--bay);
    padding: 0.625rem;
  }
  .bay.full {
    --tile: 1.375rem;
    gap: 0.25rem;
  }
  .tile {
    display: flex;
    flex-wrap: wrap;
    place-content: center space-between;
    align-items: center;
    column-gap: 0.375rem;
    min-height: var(--tile);
    padding: 0 0.625rem;
    border: 1.5px solid transparent;
    border-radius: 0.5rem;
    background: var(--f);
    font-size: var(--role-name-size);
    line-height: 1.2;
    overflow-wrap: anywhere;
  }
  .full .tile {
    flex-grow: 1;
    max-height: max-content;
    font-size: 0.875rem;
  }
  .tile[draggable='true'] {
    cursor: grab;
  }
  .tile small {
    display: flex;
    align-items: center;
    gap: 0.25rem;
    font-size: 0.75rem;
  }
  .moved {
    background: var(--c);
    color: var(--surface);
  }
  .starting {
    background: repeating-linear-gradient(
      135deg,
      var(--f) 0 0.375rem,
      color-mix(in srgb, var(--f) 40%, var(--surface)) 0.375rem 0.75rem
    );
  }
  .unavailable {
    border-color: var(--bad);
    background: var(--surface);
  }
  .unavailable small {
    color: var(--bad);
    font-weight: 600;
  }
  .off,
  .unknown,
  .former {
    border-color: var(--line-strong);
    background: none;
    color: var(--soft);
  }
  .unknown,
  .former {
    border-style: dashed;
  }
  .former b {
    font-weight: 500;
  }
  .empty,
  .others {
    color: var(--soft);
    font-size: 0.75rem;
    text-align: center;
  }
  .empty {
    margin: 0 auto auto;
  }
  .others.error-text {
    color: var(--bad);
  }
  .drop {
    position: absolute;
    inset: 0.25rem;
    display: grid;
    place-items: center;
    border: 2px dashed var(--c);
    border-radius: 0.625rem;
    background: color-mix(in srgb, var(--surface) 85%, transparent);
    font-weight: 600;
  }

  /* The heartbeat's wire runs down between the two columns. */
  .devices {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    align-items: start;
    column-gap: 0.625rem;
    min-height: 3.375rem;
    padding-top: 0.5rem;
  }
  .plan .devices {
    min-height: 0;
  }
  .devices > div {
    display: grid;
    justify-content: center;
    gap: 0.25rem;
    overflow-wrap: anywhere;
  }
  .devices > div > :global(:first-child::after) {
    content: '';
    position: absolute;
    inset: auto auto 100% calc(50% - 1.5px);
    height: 0.5625rem;
    border-left: 3px solid var(--c);
  }

  @container machine (max-width: 16rem) {
    .plate {
      grid-template-areas: 'lamp name name' 'lamp state buttons';
    }
  }
  @container machine (max-width: 13.5rem) {
    .plate {
      grid-template: 'name name name' 'lamp state buttons' / auto minmax(0, 1fr) auto;
      column-gap: 0.25rem;
      padding-right: 0.125rem;
    }
    .lamp {
      width: 1.5rem;
    }
    .lamp > :global(svg) {
      scale: 0.8;
    }
  }
  @container machine (max-width: 11rem) {
    .bay {
      padding: 0.375rem;
    }
    .tile {
      padding: 0 0.3125rem;
      font-size: 0.8125rem;
    }
    .tile:is(.online, .moved) {
      flex-wrap: nowrap;
    }
    .tile:is(.online, .moved) small span {
      position: absolute;
      clip-path: inset(50%);
    }
    .buttons :global(.btn:not(.bare)) {
      display: none;
    }
  }

  /* Without wires, a machine is its name plate with its roles and disks as chips. */
  :global(.listed) .machine {
    display: flex;
    flex-direction: column;
    grid-row: auto;
  }
  :global(.listed) .case {
    flex: 1;
    flex-direction: column;
  }
  :global(.listed) .plate {
    border-radius: 0.75rem 0.75rem 0 0;
  }
  :global(.listed) .bay {
    --tile: 1.75rem;
    flex-flow: row wrap;
    place-content: start;
    gap: 0.375rem;
    min-height: 0;
  }
  :global(.listed) .devices {
    display: flex;
    min-height: 0;
    padding: 0 0.625rem;
  }
  :global(.listed) .devices > div {
    grid-auto-flow: column;
  }
  :global(.listed) .devices :global(.device) {
    margin-top: 0.5rem;
  }
</style>
