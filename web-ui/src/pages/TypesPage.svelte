<!-- All resource types: first those with a library of their own, last the stand-ins. -->
<script lang="ts">
  import type { ResourceType } from '../api/types';
  import { sim } from '../sim/sim.svelte';
  import { libraryFindings } from '../stores/library-findings.svelte';
  import { Refreshed } from '../stores/refreshed.svelte';
  import ActionMenu from '../ui/ActionMenu.svelte';
  import { formatCount } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import NameLink from '../ui/NameLink.svelte';
  import { typeMenu } from '../app/object-menus';
  import PageHeader from '../ui/PageHeader.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import { libraryReports } from './library-reports.svelte';
  import LibraryReport from './LibraryReport.svelte';
  import NameList from '../ui/NameList.svelte';
  import ReportPicker from './ReportPicker.svelte';

  const KINDS = [
    ['Library', 'From a library', 'Code written by you or by a third party'],
    ['BuiltIn', 'Built in', 'Working implementations included with Wolfden'],
    [
      'StandIn',
      'Stand-ins',
      'Placeholders for Windows resource types. Resources of these types can come online, fail and move, but they do not provide a service.',
    ],
  ] as const;
  const types = new Refreshed<ResourceType[]>(() => '/resource-types');
</script>

<SubBar crumbs={[['Types']]} />
<PageHeader title="Resource types" icon="lines">
  A resource type provides the code that starts, monitors and stops a resource.
  {#snippet actions()}<a class="btn main" href="#/new/type" data-testid="new-type">
      <Icon name="plus" />Register a type
    </a>{/snippet}
</PageHeader>
<div class="page-body">
  {#each KINDS as [kind, heading, explanation] (kind)}
    {const typesOfKind = $derived(
      (types.value ?? []).filter((type) => type.Implementation === kind),
    )}
    <section class="panel" data-testid="types-{kind}">
      <header>
        <h2>{heading}</h2>
        <span>{explanation}</span>
      </header>
      <table class="table" aria-label={heading}>
        <tbody>
          {#each typesOfKind as type (type.Name)}
            {const findings = $derived(sim.isActive ? 0 : libraryFindings.ofType(type).length)}
            <tr>
              <th scope="row">
                <NameLink kind="ResourceType" name={type.Name} />
                {#if kind === 'StandIn'}<small>stand-in</small>{/if}
                {#if findings > 0}<span class="badge">{formatCount(findings, 'finding')}</span>{/if}
              </th>
              <td class="wrap optional">
                <NameList kind="Resource" names={type.Resources} none="not used" />
              </td>
              <td class="wrap optional faint">
                {#if kind === 'Library'}<code>{type.DllName}</code>{:else}{type.Description}{/if}
              </td>
              <td class="right">
                <ActionMenu
                  object={type.Name}
                  testid="type-menu-{type.Name}"
                  items={typeMenu(type)}
                />
              </td>
            </tr>
          {:else}
            <tr><td class="faint">{types.placeholder('No types in this category.')}</td></tr>
          {/each}
        </tbody>
      </table>
    </section>
  {/each}
  <ReportPicker />
  {#each libraryReports.all as report (report.kind + report.file)}
    <div class="panel padded"><LibraryReport {report} /></div>
  {/each}
</div>

<style>
  th {
    width: 24rem;
    white-space: normal;
  }
  th + td {
    width: 25%;
  }
</style>
