<!-- What has happened in a simulation so far: in a few sentences, as the log, or as its script. -->
<script lang="ts">
  import { sim } from '../sim/sim.svelte';
  import { encodeLink } from '../sim/share-link';
  import { router } from '../stores/router.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import IncidentList from '../timeline/IncidentList.svelte';
  import IncidentSteps from '../timeline/IncidentSteps.svelte';
  import { href } from '../ui/routes';

  let { hasScript = false }: { hasScript?: boolean } = $props();

  const tabs = $derived(['Incidents', 'Log', ...(hasScript ? ['Script'] : [])]);
  let tab = $state('Incidents');

  /** The log up to the time shown. Each entry starts with `+SECONDS`; its reasons are indented. */
  const log = $derived.by(() => {
    const lines = sim.timeline?.log ?? [];
    const end = lines.findIndex(
      (line) => line.startsWith('+') && parseFloat(line) * 1000 > sim.now + 0.5,
    );
    return end < 0 ? lines : lines.slice(0, end);
  });
</script>

<section class="run-details" aria-label="Details of the run">
  <header>
    <span class="segmented">
      {#each tabs as name (name)}
        <button
          type="button"
          aria-pressed={tab === name}
          data-testid="details-{name}"
          onclick={() => (tab = name)}
        >
          {name}
        </button>
      {/each}
    </span>
    {#if tab === 'Script'}
      {#await encodeLink(sim.text) then script}
        <a class="btn bare push-right" href={href(['learn', 'editor'], { script })}>
          Open in the editor
        </a>
      {/await}
    {:else if timeline.source.incidentNumber !== null}
      <button
        type="button"
        class="btn bare push-right"
        onclick={() => router.setQuery({ incident: null, range: null })}
      >
        Show the whole run
      </button>
    {/if}
  </header>
  {#if tab === 'Incidents'}
    <IncidentSteps view={timeline} />
    <IncidentList view={timeline} />
  {:else}
    {const lines = $derived(tab === 'Log' ? log : sim.text.trimEnd().split('\n'))}
    <ol class="panel listing" data-testid={tab === 'Log' ? 'sim-log' : 'sim-script'}>
      {#each lines as line, i (i)}<li>{line}</li>{:else}<li>Nothing has been logged yet.</li>{/each}
    </ol>
  {/if}
</section>

<style>
  .run-details {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 0.5rem;
    margin: 0 var(--gutter);
  }
  header {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
  }
</style>
