<!-- One role: its state, owner, addresses, resources and events. -->
<script lang="ts">
  import { roleMenu } from '../app/object-menus';
  import ObjectEvents from '../board/panels/ObjectEvents.svelte';
  import PlacementPreview from '../board/panels/PlacementPreview.svelte';
  import RoleDependencies from '../board/panels/RoleDependencies.svelte';
  import WaitingReasons from '../board/panels/WaitingReasons.svelte';
  import ShareAccess from '../roles/ShareAccess.svelte';
  import { sim } from '../sim/sim.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import ActionMenu from '../ui/ActionMenu.svelte';
  import { formatPriority } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import NodeName from '../ui/NodeName.svelte';
  import NotFound from '../ui/NotFound.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import RoleAddresses from '../ui/RoleAddresses.svelte';
  import { findNamed, href, objectHref, roleEditorHref } from '../ui/routes';
  import { describeStatus, roleStatus } from '../ui/status';
  import SubBar from '../ui/SubBar.svelte';

  const group = $derived(findNamed(cluster.groups, router.path[1] ?? ''));
  const name = $derived(group?.Name ?? router.path[1] ?? '');
  const resources = $derived(cluster.resourcesOf(name));
  const failed = $derived(resources.find(({ State }) => State === 'Failed'));
  const shares = $derived(
    resources.filter((each) => each.ResourceType === 'File Share' && each.State === 'Online'),
  );
</script>

<SubBar crumbs={[['Roles', '#/roles'], [name]]} />
{#if group === undefined}
  <NotFound kind="role" {name} objectKind="Group" known={cluster.groups.map(({ Name }) => Name)} />
{:else}
  {const status = $derived(roleStatus(group))}
  <PageHeader {...describeStatus(name, status)}>
    The owner node is <NodeName name={status.node} />.
    {#if group.Priority !== undefined}Its priority is <b>{formatPriority(group.Priority)}</b>.{/if}
    {#if failed !== undefined}
      <a href={objectHref('Resource', failed.Name)}>Why did {failed.Name} fail?</a>
    {/if}
    {#snippet actions()}
      <ActionMenu
        label="Actions"
        large
        object="for {name}"
        testid="role-actions"
        items={roleMenu(group)}
      />
      <a class="btn large" href={roleEditorHref(name)} data-testid="edit-role">
        <Icon name="edit" />Edit
      </a>
    {/snippet}
  </PageHeader>
  <div class="page-body">
    <WaitingReasons reasons={group.Waiting} />
    {#if group.Addresses !== undefined}
      <section class="panel">
        <header><h2>Address</h2></header>
        <p><RoleAddresses {group} /></p>
      </section>
    {/if}
    {#if !sim.isActive}
      {#each shares as { Name } (Name)}<ShareAccess resource={Name} />{/each}
    {/if}
    <section class="panel">
      <header><h2>Resources</h2></header>
      {#if resources.length === 0}
        <p>This role has no resources.</p>
      {:else}
        {#key name}<RoleDependencies role={name} />{/key}
      {/if}
    </section>
    <div class="columns">
      <section class="panel padded">
        <ObjectEvents kind="Group" {name} />
        <a href={href(['log'], { subject: name })}>View all events</a>
      </section>
      <section class="panel padded"><PlacementPreview group={name} /></section>
    </div>
  </div>
{/if}
