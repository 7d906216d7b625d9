<!-- The pages behind the board: registry, resource types, networks, group sets, import and export. -->
<script lang="ts">
  import { desk, type Page } from '../lib/desk.svelte';
  import Files from './Files.svelte';
  import Icon from './Icon.svelte';
  import Listing from './Listing.svelte';
  import Registry from './Registry.svelte';
  import Types from './Types.svelte';

  const PAGES: [Page, string][] = [
    ['registry', 'Registry'],
    ['types', 'Resource types'],
    ['networks', 'Networks'],
    ['sets', 'Group sets'],
    ['files', 'Import and export'],
  ];
</script>

<nav aria-label="Pages">
  <button type="button" class="btn" data-testid="to-board" onclick={() => (desk.page = 'board')}>
    <Icon name="left" />Board
  </button>
  {#each PAGES as [page, title] (page)}<button
      type="button"
      class="btn bare"
      class:here={desk.page === page}
      aria-current={desk.page === page ? 'page' : undefined}
      onclick={() => (desk.page = page)}
    >
      {title}
    </button>{/each}
</nav>
<section class="board" data-testid="page-{desk.page}">
  {#if desk.page === 'registry'}
    <Registry />
  {:else if desk.page === 'types'}
    <Types />
  {:else if desk.page === 'networks'}
    <Listing path="/networks" columns={['Name', 'State', 'Role']} empty="No networks." />
    <Listing
      path="/network-interfaces"
      title="Interfaces"
      columns={['Name', 'Node', 'Network', 'State']}
      empty="No interfaces."
    />
  {:else if desk.page === 'sets'}
    <Listing
      path="/group-sets"
      columns={['Name', 'Groups', 'DependsOn']}
      empty="No group sets: cluster group-set create NAME"
    />
    <Listing
      path="/affinity-rules"
      title="Affinity rules"
      columns={['Name', 'RuleType', 'Groups']}
      empty="No affinity rules: cluster affinity-rule create NAME --type DifferentNode"
    />
  {:else}
    <Files />
  {/if}
</section>

<style>
  nav {
    display: flex;
    flex-wrap: wrap;
    gap: 0.25rem;
    padding: 1.25rem var(--gutter) 0.75rem;
  }
  .here {
    background: var(--sunken);
    border-color: var(--line);
  }
</style>
