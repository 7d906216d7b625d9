<!--
  One resource type: its resources, its library's builds, findings and test reports, and its
  properties.
-->
<script lang="ts">
  import { setTypeProperty } from '../api/actions';
  import { encodeSegment } from '../api/client';
  import type { ResourceType } from '../api/types';
  import { sim } from '../sim/sim.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { libraryFindings } from '../stores/library-findings.svelte';
  import { Refreshed } from '../stores/refreshed.svelte';
  import { router } from '../stores/router.svelte';
  import LibraryBuild from '../trace/LibraryBuild.svelte';
  import LibraryChecks from '../trace/LibraryChecks.svelte';
  import ActionMenu from '../ui/ActionMenu.svelte';
  import { findNamed } from '../ui/routes';
  import NotFound from '../ui/NotFound.svelte';
  import { typeMenu } from '../app/object-menus';
  import ObjectProperties from '../ui/ObjectProperties.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import FindingList from './FindingList.svelte';
  import { libraryReports } from './library-reports.svelte';
  import LibraryCheckForm from './LibraryCheckForm.svelte';
  import LibraryReport from './LibraryReport.svelte';
  import NameList from '../ui/NameList.svelte';
  import ReportPicker from './ReportPicker.svelte';

  const types = new Refreshed<ResourceType[]>(() => '/resource-types');
  const type = $derived(findNamed(types.value ?? [], router.path[1] ?? ''));
  const name = $derived(type?.Name ?? router.path[1] ?? '');
</script>

<SubBar crumbs={[['Types', '#/types'], [name]]} />
{#if types.value === null}
  <PageHeader tone="unknown" title={name}>{types.placeholder('')}</PageHeader>
{:else if type === undefined}
  <NotFound
    kind="resource type"
    {name}
    objectKind="ResourceType"
    known={types.value.map(({ Name }) => Name)}
  />
{:else}
  {const kind = $derived(type.Implementation)}
  {const findings = $derived(sim.isActive ? [] : libraryFindings.ofType(type))}
  {const hasLibrary = $derived(kind === 'Library' && !sim.isActive)}
  <PageHeader title={kind === 'StandIn' ? `${name} is a stand-in` : name} icon="lines">
    {#if kind === 'StandIn'}
      Resources of this type can come online, fail and move, but they do not run a workload.
    {:else if kind === 'BuiltIn'}
      Wolfden includes a working implementation of this type.
    {:else}
      This type is implemented by <code>{type.DllName}</code>.
    {/if}
    {type.Description}
    {#snippet actions()}
      {#if hasLibrary}{#key name}<LibraryBuild type={name} />{/key}{/if}
      <ActionMenu
        label="Actions"
        large
        object="for {name}"
        testid="type-menu-{name}"
        items={typeMenu(type)}
      />
    {/snippet}
  </PageHeader>
  <div class="page-body">
    <div class="columns">
      <div class="stack">
        <section class="panel">
          <header><h2>Resources of this type</h2></header>
          <p>
            <NameList
              kind="Resource"
              names={type.Resources}
              none="No resources use this type."
              max={100}
            />
          </p>
        </section>
        {#if hasLibrary || findings.length > 0}
          <section class="panel">
            <header><h2>Findings in this cluster</h2></header>
            <FindingList {findings} />
            {#if findings.length === 0}<p>
                No node has reported a forbidden call, a slow call, a deadlock or a crash.
              </p>{/if}
          </section>
        {/if}
        {#if hasLibrary}
          <LibraryChecks type={name} />
          <section class="panel">
            <header>
              <h2>Test the library</h2>
              <span>Tests run outside the cluster</span>
            </header>
            <div class="stack padded">
              {#if cluster.lab !== null}{#key name}<LibraryCheckForm
                    {type}
                    onReport={(report) => libraryReports.add(report)}
                  />{/key}{/if}
              {#each libraryReports.ofType(type) as report (report.kind + report.file)}<LibraryReport
                  {report}
                />{/each}
              <ReportPicker />
              {#if cluster.lab !== null}
                <p>
                  If this type can act as a witness, <a
                    href="#/quorum/arbitration/{encodeSegment(name)}"
                  >
                    test its arbitration
                  </a>.
                </p>
              {/if}
            </div>
          </section>
        {/if}
      </div>
      <section class="panel padded">
        <ObjectProperties
          path="/resource-types/{encodeSegment(name)}"
          setAction={(property, value) => setTypeProperty(name, property, value)}
        />
      </section>
    </div>
  </div>
{/if}
