<!--
  The arbitrations of the cluster that is shown, live or simulated. The simulator finds them in the
  cluster's notices.
-->
<script lang="ts">
  import { onMount } from 'svelte';
  import { errorText } from '../../api/error-text';
  import { get } from '../../api/client';
  import { parseSteps } from '../../api/parse-responses';
  import Player from '../../sim/components/Player.svelte';
  import { sim } from '../../sim/sim.svelte';
  import { cluster } from '../../stores/cluster.svelte';
  import { router } from '../../stores/router.svelte';
  import { mergeNotices, type HistoryEntry } from '../../timeline/event-history';
  import { href, objectHref } from '../../ui/routes';
  import { formatTime } from '../../ui/format';
  import PageHeader from '../../ui/PageHeader.svelte';
  import { QuorumEngine } from '../quorum-engine';
  import { formatOffset, type Sequence } from './sequence';
  import SequenceDiagram from './SequenceDiagram.svelte';
  import StepList from './StepList.svelte';
  import TypeChooser from './TypeChooser.svelte';
  import { timeline } from '../../stores/timeline.svelte';

  interface Arbitration {
    Began: number;
    Title: string;
    Text: string;
    Sequence: Sequence;
  }

  const LIVE_POLL_MS = 1000;
  const SIMULATION_POLL_MS = 150;
  const STEPS_LIMIT = 2000;

  let arbitrations = $state.raw<Arbitration[] | null>(null);
  let silentNodes = $state.raw<string[]>([]);
  let problem = $state<string | null>(null);
  let time = $state<number | null>(null);

  const wanted = $derived(router.query.get('at'));
  const shown = $derived(
    wanted === null
      ? arbitrations?.at(-1)
      : arbitrations?.find(({ Began }) => String(Began) === wanted),
  );
  const shownBegan = $derived(shown?.Began);
  const origin = $derived(shown?.Sequence.Steps[0]?.At ?? 0);
  const host = $derived(cluster.quorum?.Witness?.HostNode);
  const tone = $derived.by(() => {
    if (shown?.Sequence.Steps.some((step) => step.IsViolation)) return 'bad';
    return sim.isActive ? 'simulated' : 'neutral';
  });

  const clock = (at: number) =>
    cluster.simulated === null
      ? formatTime(at)
      : `${formatOffset(at - cluster.simulated.startedAt)} s`;

  // Reset the diagram's player when another arbitration is shown.
  $effect(() => {
    void shownBegan;
    time = null;
  });

  onMount(() => {
    const engine = new QuorumEngine();
    let timer: ReturnType<typeof setTimeout> | undefined;
    let isOpen = true;
    // A node loses its steps when its service stops, so keep the steps already fetched.
    let steps: readonly HistoryEntry[] = [];
    let lastInput = '';

    async function refresh(): Promise<void> {
      const now = Math.round(cluster.shownAt);
      if (sim.isActive) {
        // A simulation changes only if its time or its script does.
        if (lastInput === `${now} ${sim.text}`) return;
        lastInput = `${now} ${sim.text}`;
      } else {
        const response = await get(`/quorum/steps?limit=${STEPS_LIMIT}`).then(
          parseSteps,
          () => null,
        );
        steps = mergeNotices(steps, response?.Steps ?? []);
        silentNodes = response?.Silent ?? silentNodes;
      }

      const events = sim.isActive ? await get('/quorum/device-events') : [];
      const notices = mergeNotices(steps, cluster.entries.toReversed(), Infinity)
        .filter(
          (entry) => (entry.Step !== null || entry.Change !== null) && !Number.isNaN(entry.at),
        )
        .map((entry) => ({ ...entry, At: entry.at }))
        .reverse();
      arbitrations = await engine.call<Arbitration[]>({ Arbitrations: { notices, events, now } });
      problem = null;
    }

    async function poll(): Promise<void> {
      await refresh().catch((error: unknown) => (problem = errorText(error)));
      if (isOpen)
        timer = setTimeout(() => void poll(), sim.isActive ? SIMULATION_POLL_MS : LIVE_POLL_MS);
    }

    void poll();
    return () => {
      isOpen = false;
      clearTimeout(timer);
      engine.close();
    };
  });
</script>

{#snippet skip()}
  {#if sim.isActive && sim.now < sim.end}
    <button
      type="button"
      class="btn large"
      data-testid="skip-to-end"
      onclick={() => {
        sim.pause();
        void sim.seek(sim.end);
      }}
    >
      Skip to the end of the simulation
    </button>
  {/if}
{/snippet}

{#if shown !== undefined}
  <PageHeader {tone} title={shown.Title} actions={skip}>
    {shown.Text}
    {#if silentNodes.length > 0}
      Some steps may be missing because {silentNodes.join(', ')} did not respond.
    {/if}
    {problem ?? ''}
  </PageHeader>
{:else if arbitrations === null}
  <PageHeader
    tone="unknown"
    title={problem === null ? 'Loading arbitrations' : 'Could not load arbitrations'}
  >
    {problem ?? ''}
  </PageHeader>
{:else if wanted !== null}
  <PageHeader tone="unknown" title="Arbitration not found" actions={skip}>
    No node has a record of this arbitration. <a href="#/quorum/arbitration">Show the latest</a>.
  </PageHeader>
{:else}
  <PageHeader tone="unknown" title="No arbitrations yet" actions={skip}>
    During arbitration, nodes compete for the quorum device. The winner hosts the witness and casts
    the witness vote, if there is one.
    {#if cluster.quorum?.Witness === null}
      This cluster has no witness. <a href="#/quorum">Configure a witness</a>.
    {:else if host}
      To trigger an arbitration, kill <a href={objectHref('Node', host)}>{host}</a>, which currently
      owns the device.
    {/if}
  </PageHeader>
{/if}

<div class="page-body">
  {#if shown !== undefined}
    {#key shown.Began}
      <SequenceDiagram
        sequence={shown.Sequence}
        title={clock(origin)}
        nodes={timeline.nodesById}
        {origin}
        bind:time
      />
    {/key}
  {/if}
  <div class="columns">
    {#if shown !== undefined}
      <section class="panel">
        <header><h2>What happened</h2></header>
        <StepList steps={shown.Sequence.Steps} {origin} bind:time />
        {#if !sim.isActive}
          <p class="panel-note">
            Each timestamp comes from the clock of the node that logged the step. The diagram shows
            only the reads and writes that were logged. For a built-in device, the log contains only
            the first read, the write that wins the arbitration, and the first write that defends
            the reservation. A simulation shows all reads and writes, and also shows missed
            heartbeats.
          </p>
        {/if}
      </section>
    {/if}
    <div class="side">
      {#if arbitrations?.length}
        <section class="panel">
          <header>
            <h2>Arbitrations</h2>
            <span>newest first</span>
          </header>
          <table class="table">
            <tbody>
              {#each arbitrations.toReversed() as { Began, Title }, i (i)}
                <tr class={{ selected: Began === shownBegan }} data-testid="arbitration">
                  <td>
                    <a href={href(['quorum', 'arbitration'], { at: Began })}>
                      {clock(Began)}
                    </a>
                  </td>
                  <td class="wrap">{Title}</td>
                </tr>
              {/each}
            </tbody>
          </table>
        </section>
      {/if}
      {#if !sim.isActive}
        <section class="panel">
          <header><h2>Test an algorithm</h2></header>
          <p>
            Test your own quorum-capable resource type against simulated pauses, lost responses and
            clock drift.
            <a href="#/new/type">Register the type</a> first. You can find ten classic algorithms in
            <code>examples/arbitration-algorithms</code>.
          </p>
          <TypeChooser label="Test arbitration" />
        </section>
      {/if}
    </div>
  </div>
  {#if sim.isActive}<div class="panel"><Player /></div>{/if}
</div>

<style>
  .side {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 0.875rem;
  }
</style>
