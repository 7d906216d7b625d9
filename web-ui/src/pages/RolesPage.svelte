<!--
  All roles, each with its resources. The filter and the opened roles are part of the address.
-->
<script lang="ts">
  import { cluster } from '../stores/cluster.svelte';
  import { router } from '../stores/router.svelte';
  import type { Outage } from '../timeline/history';
  import ActionMenu from '../ui/ActionMenu.svelte';
  import { href } from '../ui/routes';
  import {
    compareNames,
    formatCount,
    formatDependencies,
    formatDuration,
    formatTime,
    formatPriority,
  } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import NameLink from '../ui/NameLink.svelte';
  import NodeName from '../ui/NodeName.svelte';
  import { resourceMenu, roleMenu } from '../app/object-menus';
  import RoleAddresses from '../ui/RoleAddresses.svelte';
  import StateLabel from '../ui/StateLabel.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import ClusterHeadline from './ClusterHeadline.svelte';
  import NameList from '../ui/NameList.svelte';
  import { isSystemGroup, lastOutage, resourceStatus, roleStatus, statusWord } from '../ui/status';
  import { ROLE_TABS } from './tabs';

  const PAGE_SIZE = 100;

  let limit = $state(PAGE_SIZE);
  const filter = $derived(router.query.get('filter') ?? '');
  /** The expanded roles. The URL separates them with line breaks, which no name contains. */
  const opened = $derived((router.query.get('open') ?? '').split('\n').filter(Boolean));

  const groups = $derived.by(() => {
    const words = filter.toLowerCase().split(/\s+/);
    return cluster.groups
      .filter((group) => {
        const status = roleStatus(group);
        const text = [group.Name, statusWord(status), status.node, ...group.Resources]
          .join(' ')
          .toLowerCase();
        return words.every((word) => text.includes(word));
      })
      .sort(
        (a, b) =>
          Number(isSystemGroup(a.Name)) - Number(isSystemGroup(b.Name)) ||
          compareNames(a.Name, b.Name),
      );
  });

  const emptyText = $derived.by(() => {
    if (cluster.snapshot === null) return 'Loading…';
    return filter === '' ? 'No roles are configured.' : 'No roles match the filter.';
  });

  function describeOutage({ From, To, IsExact }: Outage): string {
    const start = formatTime(From).slice(0, 8);
    if (To == null) return `since ${start}`;
    return `${IsExact ? '' : 'at most '}${formatDuration(To - From)}, at ${start}`;
  }

  function toggle(name: string): void {
    const names = opened.includes(name)
      ? opened.filter((other) => other !== name)
      : [...opened, name];
    router.setQuery({ open: names.join('\n') || null });
  }
</script>

<SubBar crumbs={[['Roles']]} tabs={ROLE_TABS} />
<ClusterHeadline fallback="Roles">
  <input
    class="input"
    type="search"
    aria-label="Filter roles"
    placeholder="Name, node or state"
    value={filter}
    oninput={(event) => router.setQuery({ filter: event.currentTarget.value || null })}
  />
  <a class="btn large" href="#/registry/files">Import</a>
  <a class="btn main" href="#/new/role" data-testid="new-role">
    <Icon name="plus" />Configure Role
  </a>
</ClusterHeadline>
<div class="page-body">
  <section class="panel">
    <table class="table" aria-label="Roles">
      <thead>
        <tr>
          <th>Role or resource</th><th>State</th><th>Owner Node</th><th class="optional">
            Priority
          </th><th class="optional"> Address </th><th class="optional"> Type </th><th
            class="optional"
          >
            Dependencies
          </th>
          <th class="optional">Preferred Owners</th><th class="optional right">
            Last outage
          </th><th>
            <span class="sr-only">Actions</span>
          </th>
        </tr>
      </thead>
      <tbody>
        {#each groups.slice(0, limit) as group (group.Name)}
          {const name = $derived(group.Name)}
          {const isOpen = $derived(opened.includes(name))}
          {const status = $derived(roleStatus(group))}
          {const outage = $derived(lastOutage(group))}
          <tr data-testid="role-row-{name}">
            <th scope="row">
              <button
                type="button"
                class="disclosure"
                aria-expanded={isOpen}
                aria-label="Resources in {name}"
                onclick={() => toggle(name)}
              >
                <Icon name={isOpen ? 'down' : 'right'} size={12} />
              </button><NameLink kind="Group" {name} />
              {#if isSystemGroup(name)}<small class="faint">system group</small>{/if}
            </th>
            <td><StateLabel {...status} /></td>
            <td>
              <NodeName
                name={status.node}
              />{#each status.alsoOn ?? [] as node (node)}{' and '}<NodeName name={node} />{/each}
            </td>
            <td class="optional">{formatPriority(group.Priority)}</td>
            <td class="optional"><RoleAddresses {group} /></td>
            <td class="optional faint">{formatCount(group.Resources.length, 'resource')}</td>
            <td class="optional">{(group.DependsOn ?? []).join(' and ')}</td>
            <td class="optional">
              <NameList kind="Node" names={group.PreferredOwners} none="no preference" />
            </td>
            <td class="optional right">
              {#if outage === undefined}
                <span class="faint">none recorded</span>
              {:else}
                <a
                  class="name-link"
                  href={outage.Incident == null ? '#/' : href(['incidents', outage.Incident])}
                >
                  {describeOutage(outage)}
                </a>
              {/if}
            </td>
            <td class="right">
              <ActionMenu object={name} testid="role-menu-{name}" items={roleMenu(group)} />
            </td>
          </tr>
          {#each isOpen ? cluster.resourcesOf(name) : [] as resource (resource.Name)}
            <tr class="child">
              <th scope="row"><NameLink kind="Resource" name={resource.Name} /></th>
              <td><StateLabel {...resourceStatus(resource)} /></td>
              <td></td>
              <td class="optional" colspan="2"></td>
              <td class="optional">
                <NameLink kind="ResourceType" name={resource.ResourceType} />
              </td>
              <td class="optional wrap" colspan="3">
                {formatDependencies(resource.DependencyExpression)}
              </td>
              <td class="right">
                <ActionMenu
                  object={resource.Name}
                  testid="resource-menu-{resource.Name}"
                  items={resourceMenu(resource)}
                />
              </td>
            </tr>
          {/each}
        {:else}
          <tr>
            <td colspan="10" class="faint">
              {emptyText}
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
    {#if groups.length > limit}
      <p class="panel-note">
        <button type="button" class="btn" onclick={() => (limit += PAGE_SIZE)}>
          Show more ({groups.length} in total)
        </button>
      </p>
    {/if}
    <p class="panel-note">
      A role is a set of resources that run on one node and fail over together. On the command line,
      a role is called a group.
    </p>
  </section>
</div>
