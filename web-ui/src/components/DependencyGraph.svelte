<!-- The resources of a group with lines to what they depend on: providers stand below, they come online first. -->
<script lang="ts">
  import type { Resource } from '../lib/api/types';
  import { desk } from '../lib/desk.svelte';
  import { arranged, path } from '../lib/graph';
  import { SIGNS, spaced, tone } from '../lib/words';
  import Icon from './Icon.svelte';

  let { resources }: { resources: Resource[] } = $props();
  /** Only names and lines decide where the boxes stand: a change of state must not lay the graph out anew. */
  const shape = $derived(JSON.stringify(resources.map(({ Name, DependsOn }) => ({ Name, DependsOn }))));
  const graph = $derived(arranged(JSON.parse(shape) as Pick<Resource, 'Name' | 'DependsOn'>[]));
  const states = $derived(new Map(resources.map((one) => [one.Name, one.State])));
</script>

<div class="frame">
  <div class="graph" style:width="{graph.width}px" style:height="{graph.height}px">
    <svg viewBox="0 0 {graph.width} {graph.height}" width={graph.width} height={graph.height} aria-hidden="true">
      {#each graph.edges as edge (`${edge.from}>${edge.to}`)}
        {@const end = edge.points.at(-1)}
        <path class="line" class:carries={states.get(edge.to) === 'Online'} d={path(edge.points)} />
        {#if end !== undefined}<circle
            cx={end.x}
            cy={end.y}
            r="3"
            class:carries={states.get(edge.to) === 'Online'}
          />{/if}
      {/each}
    </svg>
    {#each graph.boxes as box (box.name)}
      {@const state = states.get(box.name) ?? 'Offline'}
      <button
        type="button"
        class="box"
        class:selected={desk.isSelected('Resource', box.name)}
        data-tone={tone(state)}
        style:left="{box.x - box.width / 2}px"
        style:top="{box.y - box.height / 2}px"
        style:width="{box.width}px"
        style:height="{box.height}px"
        title="{box.name}: {spaced(state)}"
        aria-label="{box.name}: {spaced(state)}"
        onclick={() => desk.select({ Kind: 'Resource', Name: box.name })}
      >
        <Icon name={SIGNS[tone(state)]} size={12} /><span>{box.name}</span>
      </button>
    {/each}
  </div>
</div>

<style>
  .frame {
    overflow-x: auto;
    padding-bottom: 4px;
  }
  .graph {
    position: relative;
    margin: 0 auto;
  }
  svg {
    position: absolute;
    inset: 0;
  }
  .line {
    fill: none;
    stroke: var(--line-strong);
    stroke-width: 1.6;
    stroke-dasharray: 4 3;
  }
  .line.carries {
    stroke: var(--good);
    stroke-dasharray: none;
  }
  circle {
    fill: var(--line-strong);
  }
  circle.carries {
    fill: var(--good);
  }
  .box {
    position: absolute;
    display: flex;
    align-items: center;
    justify-content: center;
    gap: 5px;
    padding: 0 8px;
    border: 1.5px solid var(--tone);
    border-radius: 8px;
    background: var(--wash);
    color: var(--ink);
    font-size: 12.5px;
    transition:
      background 0.25s,
      border-color 0.25s;
  }
  .box :global(svg) {
    position: static;
    color: var(--tone);
  }
  .box span {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .selected {
    box-shadow: 0 0 0 2px var(--accent);
  }
</style>
