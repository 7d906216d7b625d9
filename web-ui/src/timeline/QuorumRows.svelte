<!-- The board's Connections, Quorum and Witness rows. -->
<script lang="ts">
  import type { History } from './history';
  import type { HistoryView } from './history-view.svelte';
  import { cutShapes, quorumShapes, witnessShapes, type LaneShapes } from './lane-layout';
  import LaneCell from './LaneCell.svelte';

  let { view }: { view: HistoryView } = $props();

  const history = $derived(view.history);

  /** An incident in which quorum was never in doubt is shown without the votes. */
  const hasVotes = $derived(
    view.source.range !== 'incident' ||
      view.hasManyNodes ||
      view.incident?.IsQuorumLost === true ||
      ['Lost', 'Forced', 'Unknown'].includes(view.quorum?.State ?? ''),
  );

  /** A cut that lasts until the end of the history is still ongoing. */
  const hasCuts = $derived(
    history.Cuts.some(
      ({ From, To }) => (To > view.axis.from || To >= history.To) && From < view.axis.to,
    ),
  );
</script>

{#snippet row(name: string, testid: string, shapesIn: (history: History) => LaneShapes)}
  <div class="board-row" data-testid={testid}>
    <div class="name"><span>{name}</span></div>
    <LaneCell {view} {name} shapes={shapesIn(history)} {shapesIn} />
  </div>
{/snippet}

{#if hasCuts}{@render row('Connections', 'cuts-row', cutShapes)}{/if}
{#if hasVotes && history.Quorum.length > 0}{@render row('Quorum', 'votes-row', quorumShapes)}{/if}
{#if hasVotes && history.Witness.length > 0}
  {@render row('Witness', 'witness-row', witnessShapes)}
{/if}
