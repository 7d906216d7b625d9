<!-- A role's row on the dashboard, with its actions, its warnings and its details. -->
<script lang="ts">
  import { moveGroup, offlineGroup, onlineGroup } from '../api/actions';
  import ForecastMarks from '../sim/components/ForecastMarks.svelte';
  import WhatIfButton from '../sim/components/WhatIfButton.svelte';
  import { sim } from '../sim/sim.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import { ui } from '../stores/ui.svelte';
  import { outageAt, type RoleLane } from '../timeline/history';
  import RoleLaneRow from '../timeline/RoleLaneRow.svelte';
  import ActionButton from '../ui/ActionButton.svelte';
  import ActionMenu from '../ui/ActionMenu.svelte';
  import { formatDuration } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import GuardWarningSign from './GuardWarningSign.svelte';
  import { moveTargets } from './move-targets';
  import GroupPanel from './panels/GroupPanel.svelte';
  import ResourceRows from './ResourceRows.svelte';
  import RowToggle from './RowToggle.svelte';

  let { lane }: { lane: RoleLane } = $props();

  const name = $derived(lane.Name);
  const group = $derived(cluster.group(name));
  const isOpen = $derived(ui.isSelected('Group', name));
  const outage = $derived(outageAt(lane, timeline.at));
  const url = $derived(sim.isActive ? null : group?.Addresses?.find(({ Url }) => Url != null)?.Url);
</script>

<RoleLaneRow
  view={timeline}
  {lane}
  class={{ selected: isOpen }}
  data-state={group?.State}
  data-owner={group?.OwnerNode}
  data-core={group?.Core}
>
  {#snippet afterName()}
    <GuardWarningSign role={name} />
    {#if url != null}
      <a
        class="service"
        href={url}
        target="_blank"
        rel="noreferrer"
        title={url}
        aria-label="Open {name} at {url}"
        data-testid="service-{name}"
      >
        <Icon name="external" size={13} />
      </a>
    {/if}
    <RowToggle
      {name}
      {isOpen}
      testid="expand-{name}"
      onclick={() => ui.select(isOpen ? null : { Kind: 'Group', Name: name })}
    />
  {/snippet}
  {#snippet aboveLane()}<ForecastMarks group={name} width={timeline.width} />{/snippet}
  {#if group !== undefined}
    {const isRunning = $derived(group.State === 'Online' || group.State === 'PartialOnline')}
    <div class="row-actions">
      <ActionMenu
        label="Move"
        icon="arrow"
        object={name}
        testid="move-{name}"
        items={[{ key: 'best', action: moveGroup(name) }, ...moveTargets(group, cluster.nodes)]}
      />
      <ActionButton
        action={isRunning ? offlineGroup(name) : onlineGroup(name)}
        icon={isRunning ? 'minus' : 'play'}
        object={name}
        testid="{isRunning ? 'offline' : 'online'}-{name}"
      />
      {#if isRunning}<WhatIfButton action={offlineGroup(name)} />{/if}
    </div>
  {/if}
</RoleLaneRow>
{#if isOpen && group !== undefined}
  <ResourceRows role={name} />
  <section class="detail of-role" aria-label="Details of {name}" data-testid="panel">
    <GroupPanel
      {group}
      outageText={outage === undefined ? '' : formatDuration(timeline.shownAt - outage.From)}
    />
  </section>
{/if}

<style>
  .service {
    display: grid;
    flex: none;
    place-items: center;
    width: 1.5rem;
    height: var(--row);
    color: var(--soft);
  }
</style>
