<!-- The bar under the navigation: the path to the page, its tabs, and its address to copy. -->
<script lang="ts">
  import { router } from '../stores/router.svelte';
  import CopyButton from './CopyButton.svelte';

  interface Props {
    /** Each has a label and, unless it is the page itself, an address. */
    crumbs: readonly (readonly [label: string, href?: string])[];
    /** `count` is the number of problems behind the tab. */
    tabs?: readonly { label: string; href: string; count?: number }[];
    /** The address of the current tab, if the page's address does not identify it. */
    current?: string;
  }
  let { crumbs, tabs = [], current }: Props = $props();

  const pathOf = (address: string) => address.split('?')[0] ?? '';
  /** The tab with the longest address that the current one begins with. */
  const currentTab = $derived(
    tabs
      .filter((tab) => `${current ?? router.pathHref}/`.startsWith(`${pathOf(tab.href)}/`))
      .sort((a, b) => pathOf(b.href).length - pathOf(a.href).length)[0],
  );
</script>

<div class="sub-bar">
  <nav class="breadcrumbs" aria-label="Path">
    {#each crumbs as [label, href], i (i)}
      {#if href === undefined}<b>{label}</b>{:else}<a {href}>{label}</a>{/if}
    {/each}
  </nav>
  {#if tabs.length > 0}
    <nav class="tabs" aria-label="Tabs">
      {#each tabs as tab (tab.href)}
        <a href={tab.href} aria-current={tab === currentTab ? 'page' : undefined}>
          {tab.label}{#if tab.count}<span class="badge">{tab.count}</span>{/if}
        </a>
      {/each}
    </nav>
  {/if}
  <span class="address">
    <CopyButton text={() => location.href} label="Copy a link to this page" />
  </span>
</div>
