<!-- The nodes of a large cluster or site: a column per node, and a square per role. -->
<script lang="ts">
  import { nameWidthRem } from '../timeline/lane-layout';
  import type { StageControls } from './controls';
  import CountdownRing from './CountdownRing.svelte';
  import type { Machine } from './scene';

  interface Props {
    machines: Machine[];
    now: number;
    controls: StageControls;
    /** The cluster has so many nodes that `n1` is shortened to `1`, and the squares are small. */
    isDense: boolean;
  }
  let { machines, now, controls, isDense }: Props = $props();

  const shortName = (name: string) => (isDense ? name.replace(/^\D+(?=\d)/, '') : name);
  const nameRem = $derived(nameWidthRem(machines.map(({ name }) => shortName(name))));

  /** One handler serves all squares, of which there may be thousands. */
  function selectRole({ target }: MouseEvent): void {
    const name = target instanceof HTMLElement && target.matches('.cell') ? target.title : '';
    if (name !== '') controls.onSelect?.({ kind: 'role', name });
  }
</script>

<div class={['map', { dense: isDense }]} style:--longest-name="{nameRem}rem" data-testid="map">
  {#each machines as { name, look, label, status, tiles, countdown } (name)}
    {const roles = $derived(tiles.filter((tile) => tile.look !== 'former'))}
    <div class={look} data-testid="node-{name}" data-status={status}>
      <button
        type="button"
        class="plain"
        title="{name}: {label}, {roles.length} roles"
        onclick={() => controls.onSelect?.({ kind: 'node', name })}
      >
        {shortName(name)}
      </button>
      {#if look !== 'up' && !isDense && countdown === undefined}<small>{label}</small>{/if}
      <div class="cells" role="none" onclick={selectRole}>
        {#each roles as role (role.name)}<i class="cell {role.look}" title={role.name}></i>{/each}
      </div>
      {#if countdown !== undefined}<span class="countdown">
          <CountdownRing {countdown} {now} />
        </span>{/if}
    </div>
  {/each}
</div>

<style>
  .map {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(max(5.5rem, var(--longest-name)), 1fr));
    gap: 0.5rem;
  }
  .dense {
    --cell: 0.5rem;
    grid-template-columns: repeat(auto-fill, minmax(max(3.125rem, var(--longest-name)), 1fr));
    gap: 0.375rem;
  }
  .map > div {
    position: relative;
    min-height: 4.25rem;
    border-top: 2px solid var(--line-strong);
  }
  .map > :not(.up) {
    border-top: 2px dashed var(--warn);
    color: var(--warn);
  }
  button {
    width: 100%;
    font-size: 0.75rem;
    font-weight: 600;
  }
  small {
    font-size: 0.75rem;
  }
  .down button {
    text-decoration: line-through;
  }
  .cells {
    display: flex;
    flex-wrap: wrap;
    gap: 2px;
    cursor: pointer;
  }
  .countdown {
    position: absolute;
    inset: 1.25rem auto auto 0.125rem;
    border-radius: 50%;
    background: var(--floor);
  }
</style>
