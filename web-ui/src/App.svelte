<!--
  The frame around every page: top bar, the page for the current address, the last command, and
  error messages.
-->
<script lang="ts">
  import { onMount, untrack } from 'svelte';
  import DemoStarter from './sim/components/DemoStarter.svelte';
  import Player from './sim/components/Player.svelte';
  import { importedFiles } from './sim/imported-files.svelte';
  import { playground } from './sim/playground.svelte';
  import { resumeSimulation, saveSimulation } from './sim/resume-after-reload';
  import { forecasts } from './sim/forecasts.svelte';
  import { sim } from './sim/sim.svelte';
  import { appearance } from './stores/appearance.svelte';
  import { cluster } from './stores/cluster.svelte';
  import { router } from './stores/router.svelte';
  import { ui } from './stores/ui.svelte';
  import CommandBar from './ui/CommandBar.svelte';
  import ConfirmDialog from './ui/ConfirmDialog.svelte';
  import PageHeader from './ui/PageHeader.svelte';
  import RenameDialog from './ui/RenameDialog.svelte';
  import { findPage, PAGES } from './app/pages';
  import Toasts from './ui/Toasts.svelte';
  import TopBar from './app/TopBar.svelte';

  const PRELOAD_DELAY_MS = 1500;

  let main: HTMLElement;

  const page = $derived(findPage(router.pathHref));
  const isLive = $derived(!sim.isActive);
  const hasCluster = $derived(sim.isActive || playground.isStandalone !== true);
  const needsPlayer = $derived(
    sim.isActive && !['Board', 'Learn', 'Quorum'].includes(page?.section ?? ''),
  );
  const title = $derived.by(() => {
    const isQuorumLost =
      cluster.connection.kind === 'live' && cluster.quorumLost && !cluster.info?.InGrace;
    let prefix = '';
    if (sim.isActive) prefix = 'Simulation: ';
    else if (isQuorumLost) prefix = 'Quorum lost: ';

    const place = router.path.length === 0 ? '' : `${router.path.join(' / ')} · `;
    return `${prefix}${place}${cluster.info?.Name ?? 'Wolfden'}`;
  });

  onMount(() => {
    // A simulation saved by an older version may not load; the page then starts without it.
    void resumeSimulation()
      .catch(() => undefined)
      .then(() => playground.start());

    // Preload the pages: the service may be down later, and they are needed to restart it.
    setTimeout(() => {
      for (const { content } of PAGES) if ('load' in content) content.load().catch(() => undefined);
      import('./board/panels/RoleDependencies.svelte').catch(() => undefined);
    }, PRELOAD_DELAY_MS);
  });

  forecasts.watch();
  playground.watchAddress();

  // Disconnect from the cluster while a simulation is shown.
  $effect(() => {
    if (isLive && playground.isStandalone === false) return untrack(() => cluster.start());
  });

  $effect(() => {
    document.body.classList.toggle('simulated', sim.isActive);
  });

  // Scroll a new page to the top. If the link that led to the page no longer exists, also move the
  // keyboard focus there.
  let previousAddress = router.pathHref;
  $effect(() => {
    if (router.pathHref === previousAddress) return;
    previousAddress = router.pathHref;

    untrack(() => {
      if (importedFiles.names !== null) importedFiles.close();
      ui.dismissErrors();
    });
    // Only the board has the handle that leads back to the present.
    if (untrack(() => page?.section) !== 'Board') cluster.rewoundTo = null;
    ui.commandPreview = null;

    scrollTo(0, 0);
    if (document.activeElement === document.body) main.focus({ preventScroll: true });
  });

  /** Accepts a real cluster's files wherever no other drop target does. */
  function handleFileDrag(event: DragEvent): void {
    if (event.defaultPrevented || event.dataTransfer?.types.includes('Files') !== true) return;
    event.preventDefault();
    if (event.type === 'drop') void importedFiles.read(event.dataTransfer.files);
  }

  function handleEscape(event: KeyboardEvent): void {
    if (event.key !== 'Escape' || event.defaultPrevented) return;
    if (document.querySelector(':popover-open, dialog[open]') !== null) return;

    if (appearance.isPresenting) appearance.togglePresenting();
    else ui.select(null);
  }
</script>

<svelte:head><title>{title}</title></svelte:head>
<svelte:window
  onpagehide={saveSimulation}
  ondragover={handleFileDrag}
  ondrop={handleFileDrag}
  onkeydown={handleEscape}
/>

<TopBar section={page?.section} onSkip={() => main.focus()} />
<main bind:this={main} tabindex="-1" class={{ grey: cluster.quorumLost || cluster.isUnreachable }}>
  {#if importedFiles.names !== null}
    {#await import('./sim/components/ImportedCluster.svelte') then { default: ImportedCluster }}<ImportedCluster
      />{/await}
  {:else if page === undefined}
    <PageHeader tone="unknown" title="There is no page at this address">
      Choose a section above, press <kbd>/</kbd> to search, or go to <a href="#/">the board</a>.
    </PageHeader>
  {:else if !hasCluster && page.isStandalone !== true}
    <DemoStarter />
  {:else if 'component' in page.content}
    <page.content.component />
  {:else}
    <!-- Without the key, the previous page would briefly read the next page's address as its own. -->
    {#key page}
      {#await page.content.load() then { default: Content }}
        <Content />
      {:catch}
        <PageHeader tone="unknown" title="This page could not be loaded">
          The Cluster service is not responding. Reload the page when the service is running again.
        </PageHeader>
      {/await}
    {/key}
  {/if}
</main>
<div class="bottom">
  {#if needsPlayer}<Player />{/if}
  {#if hasCluster && page?.section !== 'Learn'}<CommandBar />{/if}
</div>
<ConfirmDialog />
{#if ui.renaming !== null}<RenameDialog object={ui.renaming} />{/if}
<Toasts />

<style>
  main {
    flex: 1;
    min-width: 0;
    outline: none;
  }
  .bottom {
    position: sticky;
    bottom: 0;
    z-index: 20;
    background: var(--surface);
    box-shadow: 0 -1px 0 var(--line);
  }
</style>
