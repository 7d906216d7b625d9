<!-- Quorum configurations, ranked by the failures that they survive. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import { errorText } from '../api/error-text';
  import RichText from '../learn/RichText.svelte';
  import { humanize } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import { QuorumEngine, type ClusterSource } from './quorum-engine';
  import ScrollRegion from './ScrollRegion.svelte';

  interface Score {
    Survived: number;
    Cases: number;
  }
  interface Candidate {
    Layout: {
      Model: string;
      WitnessSite: string | null;
      Nodes: { Name: string; HasWeight: boolean }[];
    };
    IsCurrent: boolean;
    Single: Score;
    Sites: Score;
    TwoInTurn: Score;
    TwoAtOnce: Score;
    Fatal: string[];
  }
  interface Advice {
    Candidates: Candidate[];
    Warnings: string[];
  }

  let { source }: { source: () => Promise<ClusterSource> } = $props();

  /** How many of the best candidates are shown at first, in addition to the current one. */
  const SHOWN_CANDIDATES = 4;
  const COLUMNS = [
    ['Single', 'Single failure'],
    ['Sites', 'Site failure'],
    ['TwoInTurn', 'Two in sequence'],
    ['TwoAtOnce', 'Two at once'],
  ] as const;

  let advice = $state.raw<Advice | null>(null);
  let problem = $state<string | null>(null);
  let showsAll = $state(false);

  const candidates = $derived(advice?.Candidates ?? []);
  const columns = $derived(
    COLUMNS.filter(([key]) => candidates.some((candidate) => candidate[key].Cases > 0)),
  );
  const hasSites = $derived(columns.some(([key]) => key === 'Sites'));

  onMount(() => {
    const engine = new QuorumEngine();
    void (async () => {
      try {
        await engine.open(await source());
        advice = await engine.call<Advice>('Advise');
      } catch (error) {
        problem = errorText(error);
      }
      engine.close();
    })();
    return () => engine.close();
  });

  function describe({ Layout: { Model, WitnessSite, Nodes } }: Candidate): string {
    const place = WitnessSite === null ? 'at a separate site' : `at site ${WitnessSite}`;
    const voteless = Nodes.filter((node) => !node.HasWeight).map((node) => node.Name);

    const parts = [humanize(Model)];
    if (hasSites && Model !== 'NodeMajority') parts.push(`witness ${place}`);
    if (voteless.length > 0)
      parts.push(`no vote for ${new Intl.ListFormat('en-GB').format(voteless)}`);
    return parts.join(', ');
  }
</script>

<section class="panel" data-testid="advice">
  <header>
    <h2>Quorum configurations</h2>
    <span>ranked by failures survived, starting with all nodes up</span>
    {#if candidates.length > SHOWN_CANDIDATES}
      <button
        type="button"
        class="btn bare compact push-right"
        aria-expanded={showsAll}
        onclick={() => (showsAll = !showsAll)}
      >
        {showsAll ? 'Show fewer' : `Show all ${candidates.length}`}
      </button>
    {/if}
  </header>
  {#if advice === null}
    <p>{problem ?? 'Ranking the configurations…'}</p>
  {:else}
    <ul class="findings">
      {#each advice.Warnings as warning (warning)}<li>
          <Icon name="warning" size={14} /><span><RichText text={warning} /></span>
        </li>{/each}
      <li data-testid="recommendation">
        <Icon name="arrow" size={14} />
        <span>
          <a href="#/quorum/validate">Validate Cluster</a> simulates the top-ranked configuration before
          recommending a change.
        </span>
      </li>
    </ul>
    <ScrollRegion label="Quorum configurations">
      <table class="table">
        <thead>
          <tr>
            <th>Rank</th><th>Configuration</th>
            {#each columns as [key, title] (key)}<th class="right">{title}</th>{/each}
            <th>Single points of failure</th>
          </tr>
        </thead>
        <tbody>
          {#each candidates as candidate, index (index)}
            {#if showsAll || index < SHOWN_CANDIDATES || candidate.IsCurrent}
              <tr
                class={{ selected: index === 0 }}
                data-testid="candidate"
                data-current={candidate.IsCurrent}
              >
                <td>{index + 1}</td>
                <td>
                  {describe(candidate)}
                  {#if candidate.IsCurrent}<small>current</small>{/if}
                </td>
                {#each columns as [key] (key)}
                  {const { Survived, Cases } = $derived(candidate[key])}
                  <td class="right">{Cases === 0 ? '' : `${Survived} of ${Cases}`}</td>
                {/each}
                <td class={['wrap', { 'error-text': candidate.Fatal.length > 0 }]}>
                  {candidate.Fatal.join(', ') || 'none'}
                </td>
              </tr>
            {/if}
          {/each}
        </tbody>
      </table>
    </ScrollRegion>
    <p class="panel-note">
      The most important criteria are on the left. The ranking is based only on vote counts. Run <code>
        cluster validate
      </code> to check the ranking in a simulation.
    </p>
  {/if}
</section>

<style>
  .findings {
    border-bottom: 1px solid var(--line);
  }
</style>
