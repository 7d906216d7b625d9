<!-- Forecasts any combination of faults that happen at the same time. -->
<script lang="ts">
  import * as actions from '../../api/actions';
  import { linkPairs } from '../../quorum/links';
  import { cluster } from '../../stores/cluster.svelte';
  import { meanings } from '../meanings.svelte';
  import { quoteName } from '../scenario-lines';
  import { sim } from '../sim.svelte';
  import { runningNodes } from '../suggested-faults';

  let { onclose }: { onclose: () => void } = $props();

  /** A longer list of faults starts collapsed. */
  const MAX_OPEN_FAULTS = 5;
  /** A larger cluster has too many links to list. */
  const MAX_NODES_WITH_LINKS = 16;

  const id = $props.id();
  const linesOf = (faults: actions.Action[]) => faults.flatMap((fault) => fault.lines ?? []);

  // In a simulation, each question starts from the original copy, where any node may be running.
  const nodes = sim.isActive
    ? cluster.nodes.map(({ Name }) => Name)
    : runningNodes(cluster.snapshot);
  const sites = cluster.sites.map(({ Name }) => Name);
  const witness = cluster.quorum?.Witness?.Resource;
  const links = nodes.length <= MAX_NODES_WITH_LINKS ? linkPairs(nodes, []) : [];
  const failures = cluster.resources
    .filter(({ State }) => sim.isActive || State === 'Online')
    .map(({ Name }) => `fail ${quoteName(Name)}`);
  const sections = Object.entries({
    Witness: linesOf(witness === undefined ? [] : [actions.cutWitness()]),
    Sites: linesOf([
      ...sites.map(actions.killSite),
      ...sites.map((site) => actions.setSiteLink(site, null, true)),
      ...linkPairs(sites, []).map(({ from, to }) => actions.setSiteLink(from, to, true)),
    ]),
    'Links and storage paths': linesOf([
      ...links.map(({ from, to }) => actions.setLink(from, to, true)),
      ...nodes.map((node) => actions.setStorage(node, true)),
    ]),
    Resources: failures,
  }).filter(([, lines]) => lines.length > 0);

  const dies = $state<Record<string, boolean>>({});
  const victims = $derived(nodes.filter((node) => dies[node]));
  const isChosen = $state<Record<string, boolean>>({});

  const chosen = $derived(sections.flatMap(([, lines]) => lines).filter((line) => isChosen[line]));
  /** A resource cannot fail after its node has died, and a node cannot die after its site. */
  const question = $derived([
    ...chosen.filter((line) => failures.includes(line)),
    ...linesOf(victims.length > 0 ? [actions.killNodes(victims)] : []),
    ...chosen.filter((line) => !failures.includes(line)),
  ]);
</script>

<dialog class="popup" aria-labelledby={id} {onclose} {@attach (dialog) => dialog.showModal()}>
  <form method="dialog">
    <h2 {id}>What if these faults happen together?</h2>
    <details open>
      <summary>Nodes</summary>
      {#each nodes as node (node)}
        <label><input type="checkbox" bind:checked={dies[node]} />{node} dies</label>
      {/each}
    </details>
    {#each sections as [title, lines] (title)}
      <details open={lines.length <= MAX_OPEN_FAULTS}>
        <summary>{title}</summary>
        {#each lines as line (line)}
          <label>
            <input type="checkbox" bind:checked={isChosen[line]} />{meanings.describe(line)}
          </label>
        {/each}
      </details>
    {/each}
    <div class="page-actions">
      <button
        class="btn large what-if push-right"
        disabled={question.length === 0}
        onclick={() => sim.whatIf(question)}
      >
        Forecast
      </button>
      <button class="btn large">Cancel</button>
    </div>
  </form>
</dialog>

<style>
  form {
    display: grid;
    gap: 0.625rem;
  }
  h2 {
    font-size: 1rem;
  }
  summary {
    font-weight: 600;
    cursor: pointer;
  }
  label {
    display: inline-flex;
    align-items: center;
    gap: 0.375rem;
    min-width: 50%;
    min-height: 1.5rem;
    padding-right: 0.5rem;
  }
  input {
    flex: none;
    width: 1em;
    height: 1em;
  }
</style>
