<!-- All nodes. -->
<script lang="ts">
  import { setNodeProperty } from '../api/actions';
  import { placeWitness } from '../api/lab-actions';
  import type { ClusterNode } from '../api/types';
  import { cluster } from '../stores/cluster.svelte';
  import { ui } from '../stores/ui.svelte';
  import { formatDuration } from '../ui/format';
  import ActionButton from '../ui/ActionButton.svelte';
  import NodeName from '../ui/NodeName.svelte';
  import StateLabel from '../ui/StateLabel.svelte';
  import SubBar from '../ui/SubBar.svelte';
  import AddNodes from './AddNodes.svelte';
  import ClusterHeadline from './ClusterHeadline.svelte';
  import NameList from '../ui/NameList.svelte';
  import { nodeStatus, rolesOn } from '../ui/status';
  import { NODE_TABS } from './tabs';
  import NodeControls from '../board/NodeControls.svelte';
  import { resetLab } from '../board/reset';
  import IncidentLink from '../timeline/IncidentLink.svelte';
  import { timeline } from '../stores/timeline.svelte';

  const siteListId = $props.id();
  const sites = $derived(new Set(cluster.nodes.flatMap(({ Site }) => Site ?? [])));
  const witnessSite = $derived(cluster.sites.find((site) => site.Witness)?.Name ?? '');
  const isLiveLab = $derived(cluster.lab !== null && cluster.simulated === null);

  async function setSite(node: ClusterNode, input: HTMLInputElement): Promise<void> {
    const site = input.value.trim() || null;
    const isAccepted = await ui.perform(setNodeProperty(node.Name, 'FaultDomainId', site));
    if (!isAccepted) input.value = node.Site ?? '';
  }

  async function setWitnessSite(input: HTMLInputElement): Promise<void> {
    // A lab cannot take the witness out of all sites, so the field is required.
    if (!input.reportValidity()) return;
    const isAccepted = await ui.perform(placeWitness(input.value.trim()));
    if (!isAccepted) input.value = witnessSite;
  }
</script>

<SubBar crumbs={[['Nodes']]} tabs={NODE_TABS} />
<ClusterHeadline fallback="Nodes">
  {#if cluster.lab !== null}<ActionButton action={resetLab()} icon="back" />{/if}
</ClusterHeadline>
<div class="page-body">
  <section class="panel">
    <table class="table" aria-label="Nodes">
      <thead>
        <tr>
          <th>Name</th>
          <th>Status</th>
          <th class="optional">Site</th>
          <th class="optional">Roles</th>
          <th class="optional">Assigned Vote</th>
          <th class="optional">Current Vote</th>
          <th class="optional">Last Incident</th>

          <th><span class="sr-only">Actions</span></th>
        </tr>
      </thead>
      <tbody>
        {#each cluster.nodes as node (node.Name)}
          {const voter = $derived(cluster.quorum?.Voters.find(({ Node }) => Node === node.Name))}
          {const incident = $derived(
            timeline.history.Incidents.findLast(
              ({ From, Nodes }) => From <= timeline.at && Nodes.includes(node.Name),
            ),
          )}
          <tr data-testid="node-row-{node.Name}">
            <th scope="row"><NodeName name={node.Name} /></th>
            <td>
              <StateLabel {...nodeStatus(node)} />
              {#if cluster.labNode(node.Name)?.StorageCut}<small>storage cut</small>{/if}
            </td>
            <td class="optional">
              <input
                class="input"
                size="10"
                aria-label="Site of {node.Name}"
                placeholder="None"
                list={siteListId}
                disabled={!cluster.canAct}
                value={node.Site ?? ''}
                onchange={(event) => setSite(node, event.currentTarget)}
              />
            </td>
            <td class="optional wrap">
              <NameList
                kind="Group"
                names={rolesOn(node.Name).map(({ Name }) => Name)}
                none="None"
              />
            </td>
            <td class="optional">{node.NodeWeight}</td>
            <td class="optional" title={voter?.Why}>{voter?.Vote ?? 'Unknown'}</td>
            <td class="optional wrap">
              {#if incident !== undefined}<IncidentLink
                  view={timeline}
                  number={incident.Number}
                  class="link"
                >
                  {incident.Title}
                </IncidentLink>{:else}<span class="faint">None</span>{/if}
            </td>
            <td class="right">
              <NodeControls {node} />
            </td>
          </tr>
        {:else}
          <tr><td colspan="8" class="faint">Loading…</td></tr>
        {/each}
      </tbody>
    </table>
    <datalist id={siteListId}>
      {#each sites as site (site)}<option value={site}></option>{/each}
    </datalist>
    {#if isLiveLab && cluster.sites.length > 0}
      <p class="panel-note">
        <label>
          Site of the witness
          <input
            class="input"
            size="10"
            placeholder="None"
            required
            pattern=".*\S.*"
            title="Enter the name of a site"
            list={siteListId}
            disabled={!cluster.canAct}
            value={witnessSite}
            onchange={(event) => setWitnessSite(event.currentTarget)}
          />
        </label>
        Type a new name for a separate site. Every site can reach the lab's other disks.
      </p>
    {/if}
    {#if sites.size > 1 && cluster.info?.DetectionMs !== undefined}
      <p class="panel-note" data-testid="site-note">
        With {sites.size} sites, an unresponsive node is declared down after up to {formatDuration(
          cluster.info.DetectionMs,
        )}. To change this time, set CrossSiteDelay and CrossSiteThreshold in the
        <a href="#/cluster">cluster properties</a>.
      </p>
    {/if}
    {#if isLiveLab}
      <p class="panel-note">
        Kill, Freeze and Disconnect simulate hardware failures. To pause, drain, stop or evict a
        node as you would on Windows, right-click its row.
      </p>
    {/if}
  </section>
  {#if cluster.lab !== null && cluster.simulated === null}<AddNodes lab={cluster.lab} />{/if}
</div>
