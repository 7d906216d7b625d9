<!-- The top of the board: the headline and the main buttons. -->
<script lang="ts">
  import { killNode } from '../api/actions';
  import ForceQuorum from '../quorum/ForceQuorum.svelte';
  import FaultTolerance from '../sim/components/FaultTolerance.svelte';
  import WhatIfQuestions from '../sim/components/WhatIfQuestions.svelte';
  import { forecasts } from '../sim/forecasts.svelte';
  import { sim } from '../sim/sim.svelte';
  import { appearance } from '../stores/appearance.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import HeadlineText from '../timeline/HeadlineText.svelte';
  import type { Headline } from '../timeline/history';
  import { replayIncident } from '../timeline/incident-replay';
  import ActionButton from '../ui/ActionButton.svelte';
  import { formatTime } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import { describeDamage, isVerifiedAfterOutage } from './client-results';
  import { labClient } from './lab-client.svelte';
  import { currentRepairs } from './repairs';
  import { resetLab } from './reset';

  /** Further repairs are in the menus of their objects. */
  const MAX_OTHER_REPAIRS = 2;

  /** The client's counts describe the present, so they are hidden for any other time. */
  const client = $derived(
    sim.isActive || timeline.isPast || labClient.isStale ? null : labClient.results,
  );

  const unknownHeadline = (Title: string, Text: string): Headline => ({
    From: 0,
    Severity: 'Unknown',
    Title,
    Text: [{ Text }],
  });

  /**
   * Facts that only the page knows override the history's headline: a cluster that does not
   * respond, and damage found by the client.
   */
  const headline = $derived.by((): Headline | undefined => {
    // A lab still serves its history while the nodes are too slow to answer.
    const isHealthUnconfirmed =
      cluster.areVotesUnknown && timeline.headline?.Severity === 'Healthy';
    if (timeline.isUnknown || isHealthUnconfirmed) {
      const lastUpdate =
        cluster.history === null || !timeline.isUnknown
          ? ''
          : `The last update was at ${formatTime(cluster.history.To)}. `;
      return unknownHeadline(
        'The cluster is not responding',
        `${lastUpdate}Reconnecting automatically.`,
      );
    }
    if (cluster.history === null) return unknownHeadline('Connecting to the cluster', '');

    const damage = client === null ? null : describeDamage(client);
    const fromHistory = timeline.headline;
    if (damage === null || fromHistory === undefined) return fromHistory;

    // The damage becomes the title. If the history reports a problem, its title starts the text.
    const formerTitle =
      fromHistory.Severity === 'Healthy' ? '' : `${fromHistory.Title.replace(/\.?$/, '.')} `;
    return {
      ...fromHistory,
      Severity: 'Alarm',
      Title: damage,
      Text: [{ Text: formerTitle, Strong: true }, ...fromHistory.Text],
    };
  });

  const hasLostNothing = $derived(
    client !== null &&
      timeline.history.Incidents.at(-1)?.Roles.includes(client.Group) &&
      describeDamage(client) === null &&
      isVerifiedAfterOutage(client, labClient.requests),
  );
  const lacksQuorum = $derived(
    timeline.isUnknown || ['Lost', 'Unknown'].includes(timeline.quorum?.State ?? ''),
  );
  const incident = $derived(timeline.incident);
  const isRewound = $derived(cluster.rewoundTo !== null && !sim.isActive);

  const repairs = $derived(
    timeline.isUnknown && cluster.lab === null ? [] : currentRepairs(timeline.faults),
  );
  /** The main button undoes the latest fault or, if there is none, kills the busiest node. */
  const mainAction = $derived.by(() => {
    if (repairs[0] !== undefined) return repairs[0];

    const roleCount = (node: string) => timeline.roleCounts.get(node) ?? 0;
    const names = (cluster.lab?.Nodes ?? []).map((node) => node.Name);
    const [busiest] = names.sort((a, b) => roleCount(b) - roleCount(a));
    if (busiest === undefined) return null;
    return { text: `Kill ${busiest}`, action: killNode(busiest), icon: 'bolt' };
  });
  const otherRepairs = $derived(
    repairs
      .slice(1)
      .filter((repair) => repair.hasOwnButton)
      .slice(0, MAX_OTHER_REPAIRS),
  );

  /** An injected fault is not part of the cluster's state, so its removal must be announced. */
  const refreshForecasts = () =>
    timeline.faults.some(({ Kind }) => Kind === 'Injected') && forecasts.invalidate();
</script>

<section class="head" data-testid="head" data-quorum={lacksQuorum ? 'lost' : 'kept'}>
  <HeadlineText view={timeline} {headline} heading="h1">
    {#snippet more()}
      {#if hasLostNothing}The {client?.Group} client <b>lost no data</b>.{/if}
      {#if sim.isActive && !sim.isClusterCopy}
        <b class="scenario-name" data-testid="scenario-name">
          This is the simulated cluster from “{sim.title}”.
        </b>
      {/if}
      {#if isRewound}<b>Showing the cluster at {formatTime(timeline.shownAt)}.</b>{/if}
      {#if !lacksQuorum && !appearance.isPresenting}<FaultTolerance />{/if}
    {/snippet}
  </HeadlineText>
  <div class="page-actions">
    {#if !sim.isActive && incident !== undefined}
      <button
        type="button"
        class="btn"
        data-testid="replay"
        title="Replay this incident at half speed"
        disabled={incident.To == null || incident.To === incident.From}
        onclick={() => replayIncident(incident.From, incident.To ?? incident.From)}
      >
        <Icon name="retry" size={13} />Replay
      </button>
    {/if}
    {#if cluster.lab !== null}<ActionButton
        action={resetLab()}
        icon="back"
        testid="heal-all"
        onAccepted={() => forecasts.invalidate()}
      />{/if}
    {#if isRewound}
      <button
        type="button"
        class="btn main"
        data-testid="back-to-now"
        onclick={() => (cluster.rewoundTo = null)}
      >
        <Icon name="back" size={13} />Back to now
      </button>
    {:else}
      {#if lacksQuorum && cluster.lab !== null && !timeline.isUnknown}
        {#if !cluster.isUnreachable}<ForceQuorum />{/if}
        {#if sim.isActive}<WhatIfQuestions />{/if}
      {:else if !timeline.isUnknown}
        {#each otherRepairs as { action, text, icon } (text)}
          <ActionButton {action} {text} {icon} onAccepted={refreshForecasts} />
        {/each}
        <WhatIfQuestions />
      {/if}
      {#if mainAction !== null}
        {const { action, text, icon } = $derived(mainAction)}
        <ActionButton
          {action}
          {text}
          {icon}
          testid="main-action"
          main
          onAccepted={refreshForecasts}
        />
      {/if}
    {/if}
  </div>
  {#if sim.problem !== null && !sim.isActive}<p class="error-text" role="alert">
      {sim.problem}
    </p>{/if}
</section>

<style>
  .head {
    gap: 0.5rem 1rem;
    padding-block: 0.5rem;
  }
  .page-actions {
    justify-content: end;
    gap: 0.375rem;
    max-width: 40vw;
  }
  .page-actions > :global(.btn) {
    height: auto;
    min-height: 2.25rem;
  }
  .head .scenario-name {
    color: var(--sim);
  }
  /* The header has room for all but the longest headlines, so that the stage does not move. */
  @media (min-width: 1100px) {
    .head {
      grid-template-rows: minmax(4rem, auto);
      padding-block: 0.3125rem;
    }
    .head > :global(.state) {
      grid-template-columns: auto minmax(0, 1fr);
      row-gap: 0;
    }
    .head :global(.sign) {
      grid-row: span 2;
    }
    .head :global(h1) {
      font-size: 1.4375rem;
    }
    .head :global(.state p) {
      max-width: none;
      font-size: 0.875rem;
      line-height: 1.25;
    }
  }
  @media (max-width: 1099px) {
    .head {
      grid-template-columns: minmax(0, 1fr);
    }
    .page-actions {
      justify-content: start;
      max-width: none;
    }
  }
</style>
