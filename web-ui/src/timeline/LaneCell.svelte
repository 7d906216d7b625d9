<!-- The last cell of a row: its lane and, if that differs, the lane of the compared branch. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { History } from './history';
  import type { HistoryView } from './history-view.svelte';
  import type { LaneShapes } from './lane-layout';
  import LaneTrack from './LaneTrack.svelte';

  interface Props {
    view: HistoryView;
    name: string;
    shapes: LaneShapes;
    /** Finds the same lane in another history. */
    shapesIn: (history: History) => LaneShapes | undefined;
    /** Drawn above the lane, on the same axis. */
    above?: Snippet;
  }
  let { view, name, shapes, shapesIn, above }: Props = $props();

  const compared = $derived(
    view.source.comparison === null ? undefined : shapesIn(view.source.comparison),
  );
</script>

<div class="time">
  {@render above?.()}
  <LaneTrack {view} {shapes} {name} />
  {#if compared !== undefined && JSON.stringify(compared) !== JSON.stringify(shapes)}
    <LaneTrack {view} shapes={compared} name="{name} in the other branch" isComparison />
  {/if}
</div>
