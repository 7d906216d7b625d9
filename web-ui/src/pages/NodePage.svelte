<!-- One node: its state, the roles that it owns, its interfaces, events and properties. -->
<script lang="ts">
  import { setNodeProperty } from '../api/actions';
  import { encodeSegment } from '../api/client';
  import ObjectEvents from '../board/panels/ObjectEvents.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import ActionMenu from '../ui/ActionMenu.svelte';
  import { findNamed, href } from '../ui/routes';
  import NameLink from '../ui/NameLink.svelte';
  import NotFound from '../ui/NotFound.svelte';
  import { linkMenu, nodeMenu, roleMenu } from '../app/object-menus';
  import ObjectProperties from '../ui/ObjectProperties.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import StateLabel from '../ui/StateLabel.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import InterfaceTable from './InterfaceTable.svelte';
  import { describeStatus, nodeStatus, rolesOn, roleStatus, voteText } from '../ui/status';

  const MAX_ROLES = 30;

  const node = $derived(findNamed(cluster.nodes, router.path[1] ?? ''));
  const name = $derived(node?.Name ?? router.path[1] ?? '');
  const labNode = $derived(cluster.labNode(name));
  const groups = $derived(rolesOn(name));
</script>

<SubBar crumbs={[['Nodes', '#/nodes'], [name]]} />
{#if node === undefined}
  <NotFound kind="node" {name} objectKind="Node" known={cluster.nodes.map(({ Name }) => Name)} />
{:else}
  <PageHeader {...describeStatus(name, nodeStatus(node))}>
    {#if labNode?.Trouble}<b class="error-text">{labNode.Trouble}</b>{/if}
    {#if labNode?.StorageCut}This node is disconnected from the quorum device.{/if}
    {voteText(node)}
    {#snippet actions()}
      <a class="btn large" href={href(['log', 'cluster'], { node: name })}>View cluster log</a>
      {#if labNode !== undefined && cluster.nodes.length > 1}
        <ActionMenu
          label="Links"
          large
          object="for {name}"
          testid="link-menu"
          items={linkMenu(cluster.nodes, name)}
        />
      {/if}
      <ActionMenu
        label="Actions"
        large
        object="for {name}"
        testid="node-menu-{name}"
        items={nodeMenu(node)}
      />
    {/snippet}
  </PageHeader>
  <div class="page-body">
    <div class="columns">
      <div class="stack">
        <section class="panel">
          <header><h2>Roles</h2></header>
          <table class="table" aria-label="Roles on {name}">
            <tbody>
              {#each groups.slice(0, MAX_ROLES) as group (group.Name)}
                <tr>
                  <th scope="row"><NameLink kind="Group" name={group.Name} /></th>
                  <td><StateLabel {...roleStatus(group)} /></td>
                  <td class="right">
                    <ActionMenu
                      object={group.Name}
                      testid="role-menu-{group.Name}"
                      items={roleMenu(group)}
                    />
                  </td>
                </tr>
              {:else}
                <tr><td class="faint">This node owns no roles.</td></tr>
              {/each}
            </tbody>
          </table>
          {#if groups.length > MAX_ROLES}
            <p class="panel-note">
              <a href={href(['roles'], { filter: name })}>All {groups.length} roles</a>
            </p>
          {/if}
        </section>
        <InterfaceTable node={name} />
        <section class="panel padded">
          <ObjectEvents kind="Node" {name} />
          <a href={href(['log'], { subject: name })}>View all events</a>
        </section>
      </div>
      <section class="panel padded">
        <ObjectProperties
          path="/nodes/{encodeSegment(name)}"
          setAction={(property, value) => setNodeProperty(name, property, value)}
        />
      </section>
    </div>
  </div>
{/if}
