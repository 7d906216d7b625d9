<!--
  The first page: the headline, the stage, the lanes and the incidents. At `#/client`, it shows the
  demo client's page instead.
-->
<script lang="ts">
  import { untrack } from 'svelte';
  import BranchBar from '../sim/components/BranchBar.svelte';
  import FaultComparison from '../sim/components/FaultComparison.svelte';
  import ForecastVerdict from '../sim/components/ForecastVerdict.svelte';
  import Player from '../sim/components/Player.svelte';
  import { sim } from '../sim/sim.svelte';
  import BoardStage from '../stage/BoardStage.svelte';
  import { appearance } from '../stores/appearance.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import IncidentList from '../timeline/IncidentList.svelte';
  import IncidentSteps from '../timeline/IncidentSteps.svelte';
  import { href } from '../ui/routes';
  import Board from './Board.svelte';
  import ClientPage from './ClientPage.svelte';
  import IncidentFooter from './IncidentFooter.svelte';
  import { keepFocus } from './keep-focus';
  import { labClient } from './lab-client.svelte';
  import StatusHeader from './StatusHeader.svelte';
  import StepStrip from './StepStrip.svelte';

  const isLiveLab = $derived(cluster.simulated === null && cluster.lab !== null);
  $effect(() => (isLiveLab ? untrack(() => labClient.start()) : undefined));
  const client = $derived(isLiveLab ? labClient.results : null);

  const hint = $derived(
    cluster.lab === null ? '' : 'Kill a node to see a failover explained step by step.',
  );
</script>

{#snippet player()}
  {#if sim.isActive}<Player zeroAt={sim.isClusterCopy ? timeline.incident?.From : undefined} />{/if}
{/snippet}

<div {@attach keepFocus}>
  {#if router.path[0] === 'client'}
    <ClientPage />
  {:else}
    <StatusHeader />
    {#if sim.isActive}<BranchBar />{/if}
    <div class={['parts', { simulated: sim.isActive }]}>
      <BoardStage />
      {#if appearance.isPresenting && cluster.history !== null}
        <StepStrip {client} />
        {@render player()}
        {#if sim.isActive}<ForecastVerdict />{/if}
      {:else}
        <div class="below-stage">
          <div><Board {client} />{@render player()}</div>
          {#if cluster.history !== null}
            <div class="explanation">
              {#if sim.isActive}<ForecastVerdict />{/if}
              <IncidentSteps view={timeline} {hint}>
                {#snippet link(incident)}
                  <a
                    class="link"
                    href={href(['log'], { incident: incident.Number })}
                    data-testid="raw-log"
                  >
                    Events
                  </a>
                {/snippet}
                {#snippet footer(incident)}
                  {#if !sim.isActive}<IncidentFooter {incident} />{/if}
                {/snippet}
              </IncidentSteps>
            </div>
          {/if}
        </div>
        {#if !sim.isActive}<ForecastVerdict />{/if}
        {#if cluster.history !== null}<IncidentList view={timeline} />{/if}
      {/if}
    </div>
    {#if sim.isActive && sim.isClusterCopy}<FaultComparison />{/if}
  {/if}
</div>

<style>
  .parts,
  .below-stage,
  .explanation {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 0.5rem;
  }
  .parts {
    margin: 0 var(--gutter) 0.25rem;
  }
  .parts > :global(*) {
    --gutter: 0;
  }
  /* The player needs the room. */
  .simulated {
    --stage-bay: 6.25rem;
  }
  /* In one column, the story comes before the lanes. */
  .explanation {
    order: -1;
  }
  @media (min-width: 1100px) {
    .below-stage {
      grid-template-columns: minmax(0, 1fr) clamp(23rem, 33%, 36rem);
    }
    /* It is as high as the lanes, and a longer explanation scrolls. */
    .explanation {
      contain: size;
      order: 0;
      display: flex;
      flex-direction: column;
      position: sticky;
      top: 0.5rem;
      min-height: 15rem;
      max-height: calc(100dvh - 4rem);
      font-size: 0.8125rem;
      line-height: 1.35;
    }
    .explanation > :global(.panel) {
      flex: 1 1 0;
      overflow-y: auto;
    }
  }
</style>
