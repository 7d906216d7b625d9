<!-- A disk resource in the table of disks: its state, what it is used for, and its owner. -->
<script lang="ts">
  import { assignDisk, shareDisk } from '../api/lab-actions';
  import type { Disk, Resource } from '../api/types';
  import { resourceMenu } from '../app/object-menus';
  import { cluster } from '../stores/cluster.svelte';
  import { availableStorage, isAvailable, isWitness } from '../stores/storage';
  import ActionMenu from '../ui/ActionMenu.svelte';
  import type { MenuItem } from '../ui/menu-items';
  import NameLink from '../ui/NameLink.svelte';
  import NodeName from '../ui/NodeName.svelte';
  import StateLabel from '../ui/StateLabel.svelte';
  import { isSystemGroup, resourceStatus } from '../ui/status';

  /** `folder` stores the disk's files. A simulated disk has none. */
  let { disk, folder }: { disk: Resource; folder: Disk | undefined } = $props();

  const storage = $derived(availableStorage());

  function assignItems(): MenuItem[] {
    const roles = cluster.groups.filter(({ Name }) => !isSystemGroup(Name));
    return [
      ...roles.map((role) => ({ key: `to-${role.Name}`, action: assignDisk(disk, role) })),
      {
        key: 'share',
        action: shareDisk(disk.Name),
        disabled: disk.State === 'Online' ? undefined : 'not online',
        startsSection: roles.length > 0,
      },
    ];
  }

  function returnItems(): MenuItem[] {
    if (storage === undefined || isAvailable(disk) || isWitness(disk) || disk.SharedVolume)
      return [];

    // The cluster would move the disk's whole dependency tree with it.
    const linked = cluster
      .resourcesOf(disk.OwnerGroup)
      .find(
        ({ Name, DependsOn }) => DependsOn.includes(disk.Name) || disk.DependsOn.includes(Name),
      );
    return [
      {
        key: 'return',
        icon: 'back',
        label: `Return to ${storage.Name}`,
        action: assignDisk(disk, storage),
        disabled: linked && `linked to ${linked.Name} by a dependency`,
      },
    ];
  }
</script>

<tr data-testid="disk-{disk.Name}">
  <th scope="row" class="wrap"><NameLink kind="Resource" name={disk.Name} /></th>
  <td><StateLabel {...resourceStatus(disk)} /></td>
  <td class="wrap">
    {#if isWitness(disk)}
      <a class="name-link" href="#/quorum">Disk Witness in Quorum</a>
    {:else if disk.SharedVolume}
      Cluster Shared Volume
    {:else if isAvailable(disk)}
      {disk.OwnerGroup}
      <ActionMenu
        label="Assign"
        object={disk.Name}
        testid="assign-{disk.Name}"
        items={assignItems()}
      />
    {:else}
      <NameLink kind="Group" name={disk.OwnerGroup} />
    {/if}
  </td>
  <td class="optional">
    {#if disk.OwnerNode}<NodeName name={disk.OwnerNode} />{/if}
  </td>
  <td class="optional wrap" title={folder?.Path}>{folder?.Name}</td>
  <td class="right">
    <ActionMenu
      object={disk.Name}
      testid="resource-menu-{disk.Name}"
      items={[...resourceMenu(disk), ...returnItems()]}
    />
  </td>
</tr>
