<!-- All about one group, below its row: its resources, why it is where it is, and what can be done. -->
<script lang="ts">
  import { failResource, moveGroup, offlineGroup, onlineGroup, setGroupProperty } from '../lib/actions';
  import { part } from '../lib/api/client';
  import type { Group } from '../lib/api/types';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { SIGNS, spaced, tone } from '../lib/words';
  import ActionButton from './ActionButton.svelte';
  import CommandList from './CommandList.svelte';
  import Icon from './Icon.svelte';
  import ObjectEvents from './ObjectEvents.svelte';
  import ObjectProperties from './ObjectProperties.svelte';
  import PlacementPreview from './PlacementPreview.svelte';
  import Waiting from './Waiting.svelte';

  let { group, away }: { group: Group; away: string } = $props();
  const name = $derived(group.Name);
  const resources = $derived(den.resourcesOf(name));
  const others = $derived(den.nodes.filter((node) => node.Name !== group.OwnerNode));
  /** Lines say more than a list when something needs something else. */
  const hasLines = $derived(resources.some((one) => one.DependsOn.length > 0));
  let isWhole = $state(false);
</script>

<div>
  <h3>Resources</h3>
  {#if resources.length > 0}
    <ul class="tree">
      {#each resources as resource (resource.Name)}
        <li data-testid="resource-{resource.Name}" data-state={resource.State} data-failures={resource.Failures ?? 0}>
          <Icon name={SIGNS[tone(resource.State)]} size={13} />
          <button
            type="button"
            class="plain"
            title="{spaced(resource.State)}. All about it."
            onclick={() => desk.select({ Kind: 'Resource', Name: resource.Name })}
          >
            <b>{resource.Name}</b>
          </button>
          {#if resource.Failures}<em title="Failures that policy counts">failed {resource.Failures}×</em>{/if}
          <span>{resource.ResourceType}</span>
          <ActionButton
            action={failResource(resource.Name)}
            text="Let it fail"
            object={resource.Name}
            testid="res-fail-{resource.Name}"
            danger
          />
        </li>
      {/each}
    </ul>
    {#if hasLines}<p>Each needs what its line leads to.</p>
      {#await import('./DependencyGraph.svelte') then { default: DependencyGraph }}<DependencyGraph
          {resources}
        />{/await}{/if}
  {:else}
    <p>There are none: it only marks a node.</p>
  {/if}
</div>
<div>
  <h3>Why it is here</h3>
  {#if away !== ''}<p><b>Away for {away}.</b></p>{/if}
  <Waiting sentences={group.Waiting} />
  {#if group.PreferredOwners.length > 0}<p>It prefers <b>{group.PreferredOwners.join(', then ')}</b>.</p>{/if}
  <PlacementPreview group={name} />
  <ObjectEvents kind="Group" {name} />
</div>
<div>
  <h3>Each button is a command</h3>
  <CommandList
    actions={[
      ...others.map((node) => ({ action: moveGroup(name, node.Name), icon: 'arrow', text: `Move to ${node.Name}` })),
      ...(group.State === 'Online' ? [] : [{ action: onlineGroup(name), icon: 'play', text: 'Bring online' }]),
      ...(group.State === 'Offline' ? [] : [{ action: offlineGroup(name), icon: 'minus', text: 'Take offline' }]),
    ]}
  />
  <button
    type="button"
    class="link"
    aria-expanded={isWhole}
    data-testid="properties"
    onclick={() => (isWhole = !isWhole)}
  >
    {isWhole ? 'Hide the properties' : 'All properties'}
  </button>
  {#if isWhole}<ObjectProperties
      path="/groups/{part(name)}"
      set={(property, value) => setGroupProperty(name, property, value)}
    />{/if}
</div>

<style>
  .tree li span {
    overflow: hidden;
    text-overflow: ellipsis;
    white-space: nowrap;
  }
  .tree em {
    color: var(--bad);
    font-style: normal;
    white-space: nowrap;
  }
  .tree .plain {
    text-align: left;
  }
</style>
