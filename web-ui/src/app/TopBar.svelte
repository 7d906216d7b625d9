<!--
  The top bar: cluster name, connection, navigation and search. In a simulation it is violet, and
  links back to the live cluster.
-->
<script lang="ts">
  import ShareButton from '../learn/ShareButton.svelte';
  import { playground } from '../sim/playground.svelte';
  import { sim } from '../sim/sim.svelte';
  import { simulator } from '../sim/simulator-availability.svelte';
  import { appearance } from '../stores/appearance.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { libraryFindings } from '../stores/library-findings.svelte';
  import { router } from '../stores/router.svelte';
  import Icon from '../ui/Icon.svelte';
  import { SECTIONS, type Section } from './pages';
  import { isSystemGroup, unhealthyNodes, unhealthyRoles } from '../ui/status';
  import SearchBox from './SearchBox.svelte';

  let { section, onSkip }: { section: Section | undefined; onSkip: () => void } = $props();

  const THEME_ICONS = { system: 'auto', light: 'sun', dark: 'moon' };

  const isLive = $derived(
    cluster.connection.kind === 'live' && !cluster.isUnreachable && !cluster.quorumLost,
  );
  const problems = $derived<
    Partial<Record<Section, { count: number; text: string; isWarning?: boolean }>>
  >({
    Roles: {
      count: unhealthyRoles().filter(({ name }) => !isSystemGroup(name)).length,
      text: 'unhealthy',
    },
    Nodes: { count: unhealthyNodes().length, text: 'unhealthy', isWarning: true },
    Types: {
      count: sim.isActive || playground.isStandalone !== false ? 0 : libraryFindings.serious.length,
      text: 'findings',
      isWarning: true,
    },
    Quorum: { count: Number(cluster.quorumLost), text: 'problem' },
  });

  function describeDisconnection(): string {
    if (playground.isStandalone) return 'No cluster';
    if (cluster.live !== null) return 'Last known';
    return cluster.lab !== null && cluster.isUnreachable ? 'No response' : 'Connecting';
  }

  function leaveSimulation(): void {
    if (router.path.length === 0 || section === 'Learn') router.replace('#/');
    sim.close();
  }
</script>

<header
  class={['top', { simulation: sim.isActive }]}
  data-testid={sim.isActive ? 'sim-bar' : undefined}
>
  <button type="button" class="btn skip" onclick={onSkip}>Skip to content</button>
  <span class="brand">
    <svg viewBox="0 0 32 32" aria-hidden="true">
      <rect width="32" height="32" rx="8" fill="var(--ink)" />
      <path d="M7 8l5 4h8l5-4v9l-9 9-9-9z" fill="var(--surface)" />
      <circle cx="12.600" cy="16.500" r="1.600" fill="var(--ink)" />
      <circle cx="19.400" cy="16.500" r="1.600" fill="var(--ink)" />
    </svg>
    {#if sim.isActive}
      <span title={sim.title}>{sim.isClusterCopy ? 'Simulation' : 'Playground'}</span>
    {:else}
      <span data-testid="cluster-name">{cluster.info?.Name ?? 'Wolfden'}</span>
    {/if}
  </span>
  <span
    class={['live', { 'sr-only': sim.isActive }]}
    role="status"
    title={cluster.info?.AnsweredBy ? `Answered by ${cluster.info.AnsweredBy}` : undefined}
    data-testid="connection"
    data-kind={sim.isActive ? 'simulated' : cluster.connection.kind}
  >
    {#if sim.isActive}
      {sim.title}. No live cluster is affected.
    {:else if isLive}
      <i></i>Live
    {:else}
      <i class="off"></i>{describeDisconnection()}
    {/if}
  </span>
  <nav class="sections" aria-label="Sections">
    {#each Object.entries(SECTIONS) as [name, href] (name)}
      {const problem = $derived(problems[name as Section])}
      <a {href} aria-current={name === section ? 'page' : undefined} data-testid="nav-{name}">
        {name}{#if problem?.count}<span class={['badge', { warning: problem.isWarning }]}>
            {problem.count}<span class="sr-only"> {problem.text}</span>
          </span>{/if}
      </a>
    {/each}
  </nav>
  {#if cluster.connection.kind === 'waiting' && !sim.isActive}
    <button type="button" class="btn" onclick={() => cluster.reconnect()}>
      <Icon name="retry" size={12} />Retry now
    </button>
  {/if}
  <SearchBox />
  {#if sim.isActive}
    <ShareButton />
    {#if !playground.isStandalone}
      <button type="button" class="btn leave" data-testid="sim-leave" onclick={leaveSimulation}>
        Back to the live cluster
      </button>
    {/if}
  {:else}
    {#if simulator.isAvailable && cluster.live !== null && !cluster.quorumLost}
      <button
        type="button"
        class="btn what-if"
        data-testid="simulate"
        title="Experiment on a simulated copy of the cluster"
        disabled={sim.isBusy}
        onclick={() => sim.copyLiveCluster()}
      >
        Simulate
      </button>
    {/if}
  {/if}
  {#if !sim.isActive || section === 'Board' || appearance.isPresenting}
    <button
      type="button"
      class="btn hide-on-small present"
      data-testid="present"
      title="Presentation mode shows a large picture of the cluster. Press Esc to exit."
      onclick={() => appearance.togglePresenting()}
    >
      <Icon name="screen" />{appearance.isPresenting ? 'Exit presentation' : 'Present'}
    </button>
  {/if}
  <a class="btn bare hide-on-small" href="#/help" title="Help" aria-label="Help">
    <Icon name="question" />
  </a>
  <button
    type="button"
    class="btn bare"
    title="Theme: {appearance.theme}"
    aria-label="Change theme (currently {appearance.theme})"
    onclick={() => appearance.cycleTheme()}
  >
    <Icon name={THEME_ICONS[appearance.theme]} />
  </button>
</header>

<style>
  /* The navigation keeps its place and its width when the status changes. */
  @media (min-width: 1101px) {
    .live:not(.sr-only) {
      flex: 0 0 6rem;
    }
    .live:not(.sr-only) + .sections {
      margin-left: 0;
    }
  }
  .live .off {
    background: none;
    border: 1.5px dashed var(--line-strong);
  }
  .skip {
    position: absolute;
    z-index: 40;
  }
  .skip:not(:focus) {
    clip-path: inset(50%);
  }
</style>
