<!-- The role editor's graph, read-only. A resource leads to its page. -->
<script lang="ts">
  import { encodeSegment } from '../../api/client';
  import DependencyGraph from '../../roles/DependencyGraph.svelte';
  import type { RoleDraft } from '../../roles/types';
  import { cluster } from '../../stores/cluster.svelte';
  import { Refreshed } from '../../stores/refreshed.svelte';
  import { router } from '../../stores/router.svelte';
  import { objectHref } from '../../ui/routes';

  let { role }: { role: string } = $props();

  const draft = new Refreshed<RoleDraft>(() => `/roles/${encodeSegment(role)}`);
  const nameOf = (id: string) =>
    draft.value?.Resources.find((resource) => resource.Id === id)?.Name ?? '';
</script>

{#if draft.value === null}
  <p>{draft.placeholder('')}</p>
{:else}
  <DependencyGraph
    resources={draft.value.Resources}
    selected={null}
    stateOf={(id) => (cluster.stale ? undefined : cluster.resource(nameOf(id))?.State)}
    onselect={(id) => router.go(objectHref('Resource', nameOf(id)))}
  />
{/if}
