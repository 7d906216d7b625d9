<!-- The Votes tab: the votes on the stage, advice on other configurations, and the details. -->
<script lang="ts">
  import { QUORUM_MODELS, setClusterProperty, type QuorumModel } from '../api/actions';
  import type { Quorum, Voter, Witness } from '../api/types';
  import { simulator } from '../sim/simulator-availability.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import NameLink from '../ui/NameLink.svelte';
  import NodeName from '../ui/NodeName.svelte';
  import ObjectProperties from '../ui/ObjectProperties.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import { describeStatus, nodeStatus } from '../ui/status';
  import AdvicePanel from './AdvicePanel.svelte';
  import ForceQuorum from './ForceQuorum.svelte';
  import { shownSource } from './quorum-engine';
  import { router } from '../stores/router.svelte';
  import BoardStage from '../stage/BoardStage.svelte';
  import QuorumSettings from './QuorumSettings.svelte';

  const quorum = $derived(cluster.quorum);
  const isKnown = $derived(!cluster.isUnreachable);

  /** The advice is recomputed when this changes. */
  const configuration = $derived(
    JSON.stringify([
      quorum?.QuorumType,
      quorum?.DynamicQuorum,
      quorum?.Voters.map((voter) => voter.NodeWeight),
      cluster.quorumLost,
      cluster.sites,
    ]),
  );

  function voteText(counts: boolean, isPresent: boolean): string {
    if (!isKnown) return 'Unknown';
    if (!counts) return 'No vote';
    return isPresent ? 'Present' : 'Missing';
  }

  function headerTone(isDegraded: boolean) {
    if (!isKnown) return 'unknown';
    if (cluster.quorumLost) return 'bad';
    return isDegraded ? 'warn' : 'good';
  }

  function headerTitle({ FixQuorum }: Quorum): string {
    if (!isKnown) return 'No node is responding';
    if (cluster.quorumLost) return 'No node has quorum';
    return FixQuorum === 1 ? 'Quorum is forced' : 'The cluster has quorum';
  }

  function modelName({ QuorumType, Witness }: Quorum): string | undefined {
    if (Witness?.Kind === 'Cloud') return 'Node Majority with a cloud witness';
    return QUORUM_MODELS[QuorumType as QuorumModel]?.[0];
  }

  function describeHolder({ HostNode, Healthy }: Witness): string {
    if (!HostNode) return 'No node holds it';
    return `${Healthy && isKnown ? 'Held' : 'Last held'} by ${HostNode}`;
  }

  /** Why a node is not voting. Empty if the node is voting, or if its state is unknown. */
  function describeAbsence({ Node: name, Up, Vote }: Voter): string {
    const hasVote = Vote > 0;
    if (!isKnown || (Up && hasVote)) return '';

    const node = cluster.node(name);
    if (node === undefined) return '';

    const prefix = hasVote ? '' : 'vote removed by dynamic quorum; ';
    return `${prefix}${describeStatus(name, nodeStatus(node)).title}`;
  }

  let showsProperties = $state(false);
</script>

{#if quorum === null}
  <PageHeader tone="unknown" title="Waiting for the cluster">No node has responded yet.</PageHeader>
{:else}
  {const { Present, Votes, Witness: witness } = $derived(quorum)}
  <div
    data-testid="quorum-board"
    data-model={quorum.QuorumType}
    data-host={witness?.HostNode ?? ''}
  >
    <PageHeader
      tone={headerTone(
        Present < Votes || quorum.FixQuorum === 1 || quorum.Voters.some(({ Up }) => !Up),
      )}
      title={headerTitle(quorum)}
    >
      {modelName(quorum)}{#if quorum.FixQuorum === 1}, <b>
          forced on {quorum.ForcedBy}
        </b>{/if}.
      {#if isKnown && !cluster.quorumLost && quorum.FixQuorum === 1}{timeline.headline?.Title}{/if}
      {#snippet actions()}
        <button
          type="button"
          class="btn"
          data-testid="quorum-set"
          onclick={() => router.setQuery({ configure: '' })}
        >
          Configure Cluster Quorum Settings…
        </button>
        <ForceQuorum />
      {/snippet}
    </PageHeader>
    {#if router.query.has('configure')}<QuorumSettings
        {quorum}
        onclose={() => router.setQuery({ configure: null })}
      />{/if}
    <div class="page-body">
      <BoardStage isQuorumPage />
      {#if simulator.isAvailable}
        {#key configuration}<AdvicePanel source={shownSource} />{/key}
      {/if}
      <details>
        <summary data-testid="counting-details">How the votes are counted</summary>
        <div class="columns">
          <section class="panel">
            <header><h2>Voters</h2></header>
            <table class="table">
              <thead><tr><th>Name</th><th>Current Vote</th><th>Details</th></tr></thead>
              <tbody>
                {#each quorum.Voters as voter (voter.Node)}
                  <tr data-testid="voter-{voter.Node}">
                    <th scope="row"><NodeName name={voter.Node} /></th>
                    <td class={{ 'warning-text': isKnown && voter.Vote > 0 && !voter.Up }}>
                      {voteText(voter.Vote > 0, voter.Up)}
                    </td>
                    <td class="wrap">
                      {voter.Why ?? describeAbsence(voter)}
                    </td>
                  </tr>
                {/each}
                {#if witness !== null}
                  <tr data-testid="voter-witness">
                    <th scope="row">
                      <NameLink kind="Resource" name={witness.Resource} />
                      {#if !/witness/i.test(witness.Resource)}<small>witness</small>{/if}
                    </th>
                    <td
                      class={{
                        'warning-text': isKnown && witness.DynamicWeight > 0 && !witness.Healthy,
                      }}
                    >
                      {voteText(witness.DynamicWeight > 0, witness.Healthy)}
                    </td>
                    <td class="wrap">
                      {witness.Why ? `${witness.Why}.` : ''}
                      <a href="#/quorum/arbitration">
                        {describeHolder(witness)}
                      </a>
                    </td>
                  </tr>
                {/if}
              </tbody>
            </table>
          </section>
          <section class="panel">
            <header>
              <h2>Quorum status</h2>
              {#if !isKnown}
                <span>at the last update</span>
              {:else if !quorum.Quorate}
                <span>according to {cluster.info?.AnsweredBy}, which may be out of date</span>
              {/if}
            </header>
            <ul class="findings" data-testid="quorum-explanation">
              {#each quorum.Explanation as sentence, i (i)}
                <li>{sentence}</li>
              {:else}
                <li>
                  No explanation is available, because the dashboard received outdated cluster
                  information from a node.
                </li>
              {/each}
            </ul>
            <p class="panel-note">
              This summary only counts votes. <a href="#/quorum/validate">Validate Cluster</a> simulates
              each failure.
            </p>
          </section>
        </div>
      </details>
      <div>
        <button
          type="button"
          class="link"
          aria-expanded={showsProperties}
          onclick={() => (showsProperties = !showsProperties)}
        >
          All cluster properties
        </button>
        {#if showsProperties}
          <ObjectProperties
            path="/cluster"
            title="Cluster properties"
            setAction={setClusterProperty}
          />
        {/if}
      </div>
    </div>
  </div>
{/if}

<style>
  summary {
    color: var(--soft);
    cursor: pointer;
  }
  .columns {
    align-items: start;
    margin: 0.5rem 0 0;
  }
</style>
