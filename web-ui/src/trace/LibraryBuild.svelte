<!--
  Which build of a type's library the nodes have loaded, and the button that loads the one on disk.
-->
<script lang="ts">
  import { reloadType } from '../api/admin-actions';
  import type { Accepted } from '../api/commands';
  import type { Library, Versions } from '../api/types';
  import { Refreshed } from '../stores/refreshed.svelte';
  import { ui } from '../stores/ui.svelte';
  import { href } from '../ui/routes';
  import { formatList, formatTime } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import NameLink from '../ui/NameLink.svelte';

  let { type }: { type: string } = $props();

  const POLL_MS = 3000;

  const versions = new Refreshed<Versions>(() => '/dll/versions', POLL_MS);
  const libraries = $derived(
    (versions.value?.Libraries ?? []).filter(({ ResourceType }) => ResourceType === type),
  );
  /** One library for each distinct digest. */
  const builds = $derived([
    ...new Map(libraries.map((library) => [library.Digest, library])).values(),
  ]);
  const isOutdated = $derived(libraries.some(({ Newest }) => Newest === false));
  const nodesOf = (some: readonly Library[]) =>
    formatList([...new Set(some.map(({ Node }) => Node))], 'nodes');

  let isBusy = $state(false);
  let outcome = $state<{ text: string; isBad: boolean } | null>(null);

  async function reload(): Promise<void> {
    if (isBusy) return;

    isBusy = true;
    outcome = null;
    const { response, problem } = await ui.attempt(reloadType(type));
    outcome = { text: problem ?? (response as Accepted).Note ?? '', isBad: problem !== null };
    await versions.refresh();
    isBusy = false;
  }
</script>

<div class="build" data-testid="library-build">
  <p><b><NameLink kind="ResourceType" name={type} /></b></p>
  {#each builds as { Digest, Written } (Digest)}
    <p>
      Build <code>{Digest.slice(0, 6)}</code> ({formatTime(Date.parse(Written)).slice(0, 8)}) is
      loaded on {nodesOf(libraries.filter((library) => library.Digest === Digest))}.
    </p>
  {:else}
    <p>{versions.placeholder('No node has loaded the library.')}</p>
  {/each}
  {#if isOutdated}<p><b>A different build</b> is on disk.</p>{/if}
  <p role="status" class={{ 'error-text': outcome?.isBad }} data-testid="reload-outcome">
    <span class="report">{outcome?.text}</span>
    {#if outcome?.isBad}<a href={href(['log', 'cluster'], { text: '[RHS]' })}>See the log</a>{/if}
  </p>
</div>
<button
  type="button"
  class={['btn large', { main: isOutdated }]}
  title={reloadType(type).hint}
  aria-disabled={isBusy}
  data-testid="reload-library"
  onclick={reload}
>
  <Icon name={isBusy ? 'dots' : 'retry'} />Reload the library
</button>

<style>
  .build {
    max-width: 20rem;
    margin-right: 0.75rem;
    font-size: 0.8125rem;
    color: var(--soft);
  }
  .report {
    white-space: pre-line;
  }
  b {
    color: var(--ink);
  }
</style>
