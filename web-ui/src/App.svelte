<!--
  The page: one sentence first, then the board, then what has happened. A simulation has the same parts under a violet bar; a story
  from the gallery has its text beside them.
-->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import Board from './components/Board.svelte';
  import CommandBar from './components/CommandBar.svelte';
  import Courses from './components/Courses.svelte';
  import Faults from './components/Faults.svelte';
  import Gallery from './components/Gallery.svelte';
  import Head from './components/Head.svelte';
  import History from './components/History.svelte';
  import Incidents from './components/Incidents.svelte';
  import Lesson from './components/Lesson.svelte';
  import QuorumBoard from './components/QuorumBoard.svelte';
  import SimBar from './components/SimBar.svelte';
  import Story from './components/Story.svelte';
  import Toasts from './components/Toasts.svelte';
  import Top from './components/Top.svelte';
  import { den } from './lib/den.svelte';
  import { desk } from './lib/desk.svelte';
  import { look } from './lib/theme.svelte';
  import { sim } from './sim/sim.svelte';
  import { dropped } from './sim/files.svelte';
  import { playground } from './sim/playground.svelte';

  const LATER_MS = 1500;
  const isStory = $derived(sim.isOn && !sim.isFromLive);
  const isClosed = $derived(!sim.isOn);

  onMount(() => {
    void playground.begin();
    // What the first picture does not need comes right after it: later the service may be down, or nothing may be asked of it.
    setTimeout(
      () =>
        void Promise.all([import('./components/Behind.svelte'), import('./components/DependencyGraph.svelte')]).catch(
          () => undefined,
        ),
      LATER_MS,
    );
  });
  /** Files of a real cluster can be dropped wherever nothing else takes them. */
  function take(event: DragEvent): void {
    if (event.defaultPrevented || event.dataTransfer?.types.includes('Files') !== true) return;
    event.preventDefault();
    if (event.type === 'drop') void dropped.take(event.dataTransfer.files);
  }
  // While a simulation is shown nothing is asked of the cluster.
  $effect(() => {
    if (isClosed && playground.isAlone === false) return untrack(() => den.start());
  });
  $effect(() => {
    document.body.classList.toggle('simulated', sim.isOn);
  });
</script>

<svelte:head>
  <title
    >{sim.isOn
      ? 'Simulation: '
      : den.connection.kind === 'live' && den.quorumLost && !den.cluster?.InGrace
        ? 'Quorum lost: '
        : ''}{den.cluster?.Name ?? 'Wolfden'}</title
  >
</svelte:head>
<svelte:window
  ondragover={take}
  ondrop={take}
  onkeydown={(event) => {
    if (
      event.key === 'Escape' &&
      !event.defaultPrevented &&
      document.querySelector(':popover-open, dialog[open]') === null
    ) {
      if (look.isPresenting) look.present();
      else desk.select(null);
    }
  }}
/>

{#if sim.isOn}<SimBar />{:else}<Top />{/if}
<main class:story={isStory} class:grey={den.quorumLost || den.isSilent}>
  {#if isStory}<Lesson />{/if}
  {#if playground.isOpen && dropped.names === null}<Gallery />{/if}
  <div class="stage">
    {#if dropped.names !== null}
      {#await import('./components/Dropped.svelte') then { default: Dropped }}<Dropped />{/await}
    {:else if desk.page !== 'board' && !sim.isOn}
      {#await import('./components/Behind.svelte') then { default: Behind }}<Behind />{/await}
    {:else if !playground.isAlone || sim.isOn}
      <Head />
      {#if desk.isQuorumOpen}<QuorumBoard />{/if}
      {#if sim.isOn}<Courses />{/if}
      <Board />
      {#if sim.isOn && sim.isFromLive}<Faults />{/if}
      {#if isStory}<Story />{:else}<Incidents />{/if}
      {#if desk.log !== null}<History />{/if}
    {/if}
  </div>
</main>
{#if !isStory}<CommandBar />{/if}
<Toasts />

<style>
  main {
    padding-bottom: 3.5rem;
  }
  .story {
    display: grid;
    grid-template-columns: 27rem minmax(0, 1fr);
    min-height: calc(100dvh - 3rem - 4px);
    padding-bottom: 0;
  }
  .stage {
    min-width: 0;
  }
  @media (max-width: 1100px) {
    .story {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>
