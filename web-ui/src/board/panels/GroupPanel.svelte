<!-- The details of a role: its dependencies, why it is where it is, and its actions. -->
<script lang="ts">
  import { offlineGroup, onlineGroup, setGroupProperty } from '../../api/actions';
  import { encodeSegment } from '../../api/client';
  import type { Group } from '../../api/types';
  import { cluster } from '../../stores/cluster.svelte';
  import { roleEditorHref } from '../../ui/routes';
  import CommandList from '../../ui/CommandList.svelte';
  import Countdown from '../../ui/Countdown.svelte';
  import { moveTargets } from '../move-targets';
  import ObjectIncidents from './ObjectIncidents.svelte';
  import ObjectProperties from '../../ui/ObjectProperties.svelte';
  import RoleAddresses from '../../ui/RoleAddresses.svelte';
  import PlacementPreview from './PlacementPreview.svelte';
  import WaitingReasons from './WaitingReasons.svelte';

  let { group, outageText }: { group: Group; outageText: string } = $props();

  const name = $derived(group.Name);
  const resources = $derived(cluster.resourcesOf(name));
  const hasDependencies = $derived(resources.some((resource) => resource.DependsOn.length > 0));
  const providers = $derived(new Set(resources.flatMap((resource) => resource.DependsOn)));
  /** One failed resource makes the role fail, although another top-level resource may still serve. */
  const isPartlyServing = $derived(
    group.State === 'Failed' &&
      resources.some(({ Name, State }) => State === 'Online' && !providers.has(Name)),
  );

  const actions = $derived([
    ...moveTargets(group, cluster.nodes).map((target) => ({
      ...target,
      icon: 'arrow',
      text: `Move to ${target.key}`,
    })),
    ...(group.State === 'Online'
      ? []
      : [{ action: onlineGroup(name), icon: 'play', text: 'Start Role' }]),
    ...(group.State === 'Offline'
      ? []
      : [{ action: offlineGroup(name), icon: 'minus', text: 'Stop Role' }]),
  ]);

  let showProperties = $state(false);
</script>

<div class="full-width">
  {#if group.Addresses !== undefined}
    <h3>Address</h3>
    <RoleAddresses {group} />
  {/if}
  <h3>Dependencies</h3>
  {#if hasDependencies}
    {#await import('./RoleDependencies.svelte') then { default: RoleDependencies }}<RoleDependencies
        role={name}
      />{/await}
  {:else}
    <p>
      {resources.length === 0
        ? 'This role has no resources.'
        : 'This role has no resource dependencies.'}
    </p>
  {/if}
  <p>
    <a class="link" href={roleEditorHref(name)}>
      Edit {name}
    </a>
  </p>
</div>
<div>
  <ObjectIncidents kind="Group" {name} />
  {#if outageText !== ''}
    <p><b>{isPartlyServing ? 'Partly unavailable' : 'Unavailable'} for {outageText}.</b></p>
  {/if}
  <WaitingReasons reasons={group.Waiting} />
  {#each resources.filter((resource) => resource.State !== 'Online') as resource (resource.Name)}
    {const at = $derived(cluster.dueAt(resource.RestartAt ?? resource.RetryAt))}
    {#if resource.LastError}<p><b>{resource.Name}:</b> {resource.LastError}</p>{/if}
    {#if at !== null}<Countdown {at} text="{resource.Name} will be restarted" />{/if}
  {/each}
  {#if group.PreferredOwners.length > 0}<p>
      Preferred Owners: <b>{group.PreferredOwners.join(', ')}</b>
    </p>{/if}
  <PlacementPreview group={name} />
</div>
<div>
  <h3>Actions</h3>
  <CommandList {actions} />
  <button
    type="button"
    class="link"
    aria-expanded={showProperties}
    data-testid="properties"
    onclick={() => (showProperties = !showProperties)}
  >
    {showProperties ? 'Hide properties' : 'Show properties'}
  </button>
  {#if showProperties}<ObjectProperties
      path="/groups/{encodeSegment(name)}"
      setAction={(property, value) => setGroupProperty(name, property, value)}
    />{/if}
</div>

<style>
  .full-width {
    grid-column: 1 / -1;
  }
</style>
