<!-- Group sets or affinity rules: both are named collections of roles. -->
<script lang="ts">
  import {
    createAffinityRule,
    createGroupSet,
    deleteCollection,
    setMembership,
    type CollectionKind,
  } from '../api/admin-actions';
  import { cluster } from '../stores/cluster.svelte';
  import { Refreshed } from '../stores/refreshed.svelte';
  import { router } from '../stores/router.svelte';
  import { ui } from '../stores/ui.svelte';
  import ActionMenu from '../ui/ActionMenu.svelte';
  import { renameItem, type MenuItem } from '../ui/menu-items';
  import PageHeader from '../ui/PageHeader.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import NameList from '../ui/NameList.svelte';
  import { ROLE_TABS } from './tabs';

  interface Collection {
    Name: string;
    Groups: string[];
    DependsOn?: string[];
    RuleType?: string;
  }

  const RULE_TYPES: Record<string, string> = {
    DifferentNode: 'on different nodes',
    SameNode: 'on the same node',
    DifferentFaultDomain: 'in different fault domains',
    SameFaultDomain: 'in the same fault domain',
  };

  const isSets = $derived(router.path[0] === 'sets');
  const kind = $derived<CollectionKind>(isSets ? 'group-set' : 'affinity-rule');
  const title = $derived(isSets ? 'Group sets' : 'Affinity rules');
  const collections = new Refreshed<Collection[]>(() => `/${kind}s`);

  let name = $state('');
  let ruleType = $state('DifferentNode');
  let problem = $state<string | null>(null);
  const id = $props.id();

  function menu({ Name, Groups }: Collection): MenuItem[] {
    const membership = cluster.groups.map((group) => {
      const isMember = Groups.includes(group.Name);
      return {
        key: `role-${group.Name}`,
        icon: isMember ? 'minus' : 'plus',
        action: setMembership(kind, Name, group.Name, !isMember),
      };
    });

    const action = deleteCollection(kind, Name);
    return [
      ...membership,
      { ...renameItem(kind, Name), startsSection: true },
      {
        key: 'delete',
        icon: 'cross',
        label: 'Delete…',
        action,
        needsConfirmation: true,
      },
    ];
  }

  async function create(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    ({ problem } = await ui.attempt(
      isSets ? createGroupSet(name) : createAffinityRule(name, ruleType),
    ));
    if (problem === null) name = '';
  }
</script>

<SubBar crumbs={[['Roles']]} tabs={ROLE_TABS} />
<PageHeader {title} icon="lines">
  {isSets
    ? 'Group sets control the order in which roles start. You can make the roles in one set wait until the roles in another set have started.'
    : 'Affinity rules keep roles on the same node or on different nodes.'}
  Use the menu in each row to add or remove roles.
</PageHeader>
<div class="page-body">
  <section class="panel">
    <table class="table" aria-label={title}>
      <thead>
        <tr>
          <th>Name</th><th>Roles</th><th>{isSets ? 'Depends on' : 'Placement'}</th><th>
            <span class="sr-only">Actions</span>
          </th>
        </tr>
      </thead>
      <tbody>
        {#each collections.value ?? [] as collection (collection.Name)}
          <tr data-testid="collection-{collection.Name}">
            <th scope="row">{collection.Name}</th>
            <td class="wrap">
              <NameList kind="Group" names={collection.Groups} none="none yet" max={30} />
            </td>
            <td>{RULE_TYPES[collection.RuleType ?? ''] ?? collection.DependsOn?.join(' and ')}</td>
            <td class="right">
              <ActionMenu
                object={collection.Name}
                testid="menu-{collection.Name}"
                items={menu(collection)}
              />
            </td>
          </tr>
        {:else}
          <tr>
            <td colspan="4" class="faint">
              {collections.placeholder(`No ${title.toLowerCase()} are defined.`)}
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
  </section>
  <form class="prose" onsubmit={create}>
    <label>
      New {isSets ? 'set' : 'rule'} name
      <input
        class={['input', { invalid: problem !== null }]}
        aria-describedby={id}
        required
        bind:value={name}
        data-testid="collection-name"
      />
    </label>
    {#if !isSets}
      <label>
        Keep roles
        <select class="input" bind:value={ruleType}>
          {#each Object.entries(RULE_TYPES) as [type, text] (type)}<option value={type}>
              {text}
            </option>{/each}
        </select>
      </label>
    {/if}
    <button class="btn">Create</button>
    <p {id} class="error-text" role="alert">{problem}</p>
  </form>
</div>
