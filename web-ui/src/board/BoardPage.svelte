<!-- The first page: headline, board and what happened. The demo's client has a page of its own below this address. -->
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
</script>

<div {@attach keepFocus}>
  {#if router.path[0] === 'client'}
    <ClientPage />
  {:else}
    <StatusHeader />
    {#if sim.isActive}<BranchBar />{/if}
    <Board />
    {#if sim.isActive}<Player />{/if}
    {#if cluster.history !== null}
      <div class="below-board">
        <div class="side-by-side">
          <IncidentSteps view={timeline} hint={cluster.lab === null ? '' : 'Kill a node, or cut a link, and watch.'}>
            {#snippet link(incident)}
              <a class="link" href={href(['log'], { incident: incident.Number })} data-testid="raw-log">
                Its lines in the log
              </a>
            {/snippet}
          </IncidentSteps>
          <ForecastVerdict />
        </div>
        <IncidentList view={timeline} />
      </div>
    {/if}
    {#if sim.isActive && sim.isClusterCopy}<FaultComparison />{/if}
  {/if}
</div>

<style>
  .side-by-side {
    display: flex;
    flex-wrap: wrap;
    gap: 0.875rem;
  }
  .side-by-side > :global(*) {
    flex: 1 1 25rem;
  }
  .side-by-side > :global(:first-child) {
    flex: 1.4 1 35rem;
  }
</style>
