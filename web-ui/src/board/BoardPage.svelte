<!--
  The first page: the headline, the board and the incidents. At `#/client`, it shows the demo
  client's page instead.
-->
<script lang="ts">
  import BranchBar from '../sim/components/BranchBar.svelte';
  import FaultComparison from '../sim/components/FaultComparison.svelte';
  import ForecastVerdict from '../sim/components/ForecastVerdict.svelte';
  import Player from '../sim/components/Player.svelte';
  import { sim } from '../sim/sim.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import IncidentList from '../timeline/IncidentList.svelte';
  import IncidentSteps from '../timeline/IncidentSteps.svelte';
  import { href } from '../ui/routes';
  import Board from './Board.svelte';
  import ClientPage from './ClientPage.svelte';
  import { keepFocus } from './keep-focus';
  import StatusHeader from './StatusHeader.svelte';

  /** With more node columns, the board needs the full width. */
  const MAX_NODES_BESIDE_EXPLANATION = 5;
</script>

<div {@attach keepFocus}>
  {#if router.path[0] === 'client'}
    <ClientPage />
  {:else}
    <StatusHeader />
    {#if sim.isActive}<BranchBar />{/if}
    <div class="stage" class:side-by-side={timeline.nodes.length <= MAX_NODES_BESIDE_EXPLANATION}>
      <div class="lanes">
        <Board />
        {#if sim.isActive}<Player />{/if}
      </div>
      {#if cluster.history !== null}
        <div class="explanation">
          <IncidentSteps
            view={timeline}
            hint={cluster.lab === null
              ? ''
              : 'Click Kill next to a node to see a failover explained step by step.'}
          >
            {#snippet link(incident)}
              <a
                class="link"
                href={href(['log'], { incident: incident.Number })}
                data-testid="raw-log"
              >
                Events
              </a>
            {/snippet}
          </IncidentSteps>
          <ForecastVerdict />
        </div>
      {/if}
    </div>
    {#if cluster.history !== null}<div class="more-incidents">
        <IncidentList view={timeline} />
      </div>{/if}
    {#if sim.isActive && sim.isClusterCopy}<FaultComparison />{/if}
  {/if}
</div>

<style>
  .stage {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 0.75rem;
    margin: 0 var(--gutter) 0.25rem;
  }
  .lanes {
    --gutter: 0;
  }
  .explanation {
    display: flex;
    flex-direction: column;
    gap: 0.5rem;
  }
  .more-incidents > :global(*) {
    margin: 0.75rem var(--gutter);
  }
  @media (min-width: 1200px) {
    .side-by-side {
      --name: 10rem;
      grid-template-columns: minmax(0, 1fr) clamp(23rem, 28%, 34rem);
      align-items: start;
    }
    .side-by-side :global(.board) {
      --place: calc(max(3, var(--columns) * 0.8) * var(--col));
    }
    /* The height that the top bar, the header and the command bar leave. A longer explanation
     * scrolls. */
    .side-by-side .explanation {
      position: sticky;
      top: 0.5rem;
      max-height: max(20rem, 100dvh - 14.5rem);
      font-size: 0.8125rem;
      line-height: 1.35;
    }
    :global(html[data-present]) .side-by-side .explanation {
      max-height: calc(100dvh - 11.5rem);
    }
    .side-by-side .explanation > :global(*) {
      overflow-y: auto;
    }
    /* The forecast shrinks before the numbered steps do. */
    .side-by-side .explanation > :global(:nth-child(2)) {
      flex-shrink: 10000;
      min-height: 5rem;
    }
  }
</style>
