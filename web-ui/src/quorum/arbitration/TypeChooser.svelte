<!-- Leads to the arbitration test of a registered, quorum-capable resource type. -->
<script lang="ts">
  import { get } from '../../api/client';
  import type { ResourceType } from '../../api/types';
  import { readTable } from '../../roles/role-requests';
  import { router } from '../../stores/router.svelte';
  import { href, type Query } from '../../ui/routes';
  import { compareNames } from '../../ui/format';

  let { label, query = {} }: { label: string; query?: Query } = $props();

  /**
   * Built-in types have no library that could be tested. A type whose library does not respond is
   * still offered, because the test explains the failure.
   */
  async function findTestable(): Promise<string[]> {
    const types = (await get('/resource-types').catch(() => [])) as ResourceType[];
    const names = types
      .filter((type) => type.Implementation === 'Library')
      .map((type) => type.Name);
    const tables = await Promise.all(names.map((name) => readTable(name).catch(() => null)));
    return names.filter((_, i) => tables[i]?.IsQuorumCapable !== false).sort(compareNames);
  }

  const names = findTestable();

  function open(event: SubmitEvent & { currentTarget: HTMLFormElement }): void {
    event.preventDefault();
    router.go(
      href(['quorum', 'arbitration', String(new FormData(event.currentTarget).get('type'))], query),
    );
  }
</script>

{#await names then names}
  {#if names.length > 0}
    <form onsubmit={open}>
      <select class="input" name="type" aria-label="Resource type" data-testid="arbitration-type">
        {#each names as name (name)}<option>{name}</option>{/each}
      </select>
      <button class="btn" data-testid="arbitration-type-open">{label}</button>
    </form>
  {/if}
{/await}

<style>
  form {
    display: flex;
    flex-wrap: wrap;
    gap: 0.5rem;
    padding: 0.5rem 1rem;
  }
</style>
