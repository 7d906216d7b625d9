<!-- Pop-up messages: failed actions, and the cluster's notes about accepted actions. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { fly } from 'svelte/transition';
  import WhatIfButton from '../sim/components/WhatIfButton.svelte';
  import { sim } from '../sim/sim.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { ui, type Toast } from '../stores/ui.svelte';
  import { animationMs, appearance } from '../stores/appearance.svelte';
  import ActionButton from './ActionButton.svelte';
  import Icon from './Icon.svelte';

  /** The page's idea of the service's clock may be behind by this much. */
  const CLOCK_MARGIN_MS = 2000;

  /** When each toast was first shown, by the service's clock. */
  const shownAt = new WeakMap<Toast, number>();

  // Dismiss a restart reminder if the resource has changed state since the toast appeared. The
  // resource has stopped or started, so its new properties no longer need a restart.
  $effect(() => {
    for (const toast of ui.toasts) {
      if (toast.followUp === undefined || sim.isActive) continue;

      const at = shownAt.get(toast) ?? untrack(() => cluster.now);
      shownAt.set(toast, at);
      const changedAt = cluster.sinceAt(cluster.resource(toast.followUp.resource)?.SinceMs);
      if (changedAt !== null && changedAt > at + CLOCK_MARGIN_MS) ui.dismiss(toast.id);
    }
  });

  function iconOf(toast: Toast): string {
    if (toast.isError) return 'cross';
    return toast.followUp === undefined ? 'check' : 'warning';
  }

  const firstFacts = (facts: [string, string][]) => facts.slice(0, 6);
</script>

<div class="toasts" role="alert" aria-live="assertive">
  {#each ui.toasts as toast (toast.id)}
    <article
      data-tone={toast.isError ? 'bad' : 'busy'}
      data-testid="toast"
      transition:fly={{ x: 30, duration: animationMs(180) }}
    >
      <Icon name={iconOf(toast)} size={16} />
      <div>
        <p>
          <strong>{toast.title}</strong>{#if toast.code}<span class="mono code">
              {toast.code}
            </span>{/if}
        </p>
        <p class="text">{toast.text}</p>
        {#if toast.facts.length > 0}
          <p class="details">
            {#each firstFacts(toast.facts) as [name, value] (name)}<span>
                {name}: {value}
              </span>{/each}
          </p>
        {/if}
        <p class="mono command">{appearance.command(toast.command)}</p>
        {#if toast.followUp !== undefined && !sim.isActive}
          <p class="follow-up">
            <ActionButton
              action={toast.followUp}
              icon="retry"
              testid="follow-up"
              onAccepted={() => ui.dismiss(toast.id)}
            />
            <WhatIfButton action={toast.followUp} />
          </p>
        {/if}
      </div>
      <button
        type="button"
        class="plain close"
        aria-label="Close"
        onclick={() => ui.dismiss(toast.id)}
      >
        <Icon name="cross" size={14} />
      </button>
    </article>
  {/each}
</div>

<style>
  .toasts {
    position: fixed;
    /* Keeps clear of the row actions on the right. */
    left: 50%;
    bottom: 3.375rem;
    transform: translateX(-50%);
    z-index: 20;
    display: flex;
    flex-direction: column;
    gap: 0.625rem;
    width: min(26.25rem, calc(100vw - 2rem));
  }
  article {
    display: flex;
    gap: 0.625rem;
    padding: 0.75rem 0.75rem 0.75rem 0.875rem;
    border: 1px solid var(--line-strong);
    border-left: 0.25rem solid var(--tone);
    border-radius: 0.5625rem;
    background: var(--surface);
    box-shadow: var(--shadow-high);
  }
  article > :global(svg) {
    margin-top: 2px;
    color: var(--tone);
  }
  div > :global(p) {
    overflow-wrap: anywhere;
  }
  article div {
    flex: 1;
    min-width: 0;
  }
  .code {
    margin-left: 0.5rem;
    color: var(--tone);
  }
  .details {
    display: flex;
    flex-wrap: wrap;
    gap: 0 0.75rem;
    color: var(--soft);
    font-size: 0.78125rem;
  }
  .command {
    margin-top: 0.25rem;
    color: var(--faint);
  }
  .follow-up {
    display: flex;
    flex-wrap: wrap;
    gap: 0.375rem;
    align-items: center;
    margin-top: 0.5rem;
  }
  .close {
    align-self: flex-start;
    padding: 3px;
    color: var(--soft);
  }
</style>
