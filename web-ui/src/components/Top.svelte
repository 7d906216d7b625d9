<!-- Whose cluster this is, whether the picture is live, and the ways to find, simulate and present. -->
<script lang="ts">
  import { den } from '../lib/den.svelte';
  import { look } from '../lib/theme.svelte';
  import { playground } from '../sim/playground.svelte';
  import { simulator } from '../sim/presence.svelte';
  import { sim } from '../sim/sim.svelte';
  import Find from './Find.svelte';
  import Icon from './Icon.svelte';

  const THEMES = { system: 'auto', light: 'sun', dark: 'moon' };
  const isLive = $derived(den.connection.kind === 'live' && !den.isSilent && !den.quorumLost);
</script>

<header class="top">
  <span class="brand">
    <svg viewBox="0 0 32 32" aria-hidden="true">
      <rect width="32" height="32" rx="8" fill="var(--ink)" /><path
        d="M7 8l5 4h8l5-4v9l-9 9-9-9z"
        fill="var(--surface)"
      /><circle cx="12.600" cy="16.500" r="1.600" fill="var(--ink)" /><circle
        cx="19.400"
        cy="16.500"
        r="1.600"
        fill="var(--ink)"
      />
    </svg>
    <span data-testid="cluster-name">{den.cluster?.Name ?? 'Wolfden'}</span>
  </span>
  <span class="live" role="status" data-testid="connection" data-kind={den.connection.kind}>
    {#if isLive}
      <i></i>Live{#if den.cluster?.AnsweredBy}<span class="hide-s">, answered by {den.cluster.AnsweredBy}</span>{/if}
    {:else}
      <i class="off"></i>{playground.isAlone
        ? 'No cluster here'
        : den.live === null
          ? 'Connecting'
          : `Last known${den.cluster?.AnsweredBy && !den.isSilent ? `, from ${den.cluster.AnsweredBy}` : ''}`}
    {/if}
  </span>
  {#if den.connection.kind === 'waiting'}
    <button type="button" class="btn" onclick={() => den.reconnect()}><Icon name="retry" size={12} />Try now</button>
  {/if}
  <Find />
  {#if simulator.isThere && den.live !== null && !den.quorumLost}
    <button
      type="button"
      class="btn what hide-s"
      data-testid="simulate"
      title="Try things on a copy of the cluster, in this page"
      disabled={sim.isBusy}
      onclick={() => sim.copy()}
    >
      Simulate
    </button>
  {/if}
  <button
    type="button"
    class="btn hide-s"
    aria-pressed={look.isPresenting}
    title="Large, and only what an audience must see (Esc ends it)"
    onclick={() => look.present()}
  >
    <Icon name="screen" />Present
  </button>
  <button
    type="button"
    class="btn bare end-s"
    title="Colours: {look.theme}"
    aria-label="Colours: {look.theme}. Change."
    onclick={() => look.turn()}
  >
    <Icon name={THEMES[look.theme]} />
  </button>
</header>

<style>
  .live .off {
    background: none;
    border: 1.5px dashed var(--line-strong);
  }
</style>
