<!-- The latest incidents of a node or a role, up to the time shown, and a link to its events. -->
<script lang="ts">
  import { timeline } from '../../stores/timeline.svelte';
  import IncidentLink from '../../timeline/IncidentLink.svelte';
  import { href } from '../../ui/routes';

  let { kind, name }: { kind: 'Node' | 'Group'; name: string } = $props();

  const MAX_SHOWN = 3;
  const incidents = $derived(
    timeline.history.Incidents.filter(
      ({ From, Nodes, Roles }) =>
        From <= timeline.at && (kind === 'Node' ? Nodes : Roles).includes(name),
    ),
  );
</script>

<h3>Recent incidents</h3>
<ul>
  {#each incidents.slice(-MAX_SHOWN).reverse() as incident (incident.Number)}
    <li>
      <time class="mono soft">{timeline.source.formatTime(incident.From)}</time>
      <IncidentLink view={timeline} number={incident.Number} class="link">
        {incident.Title}
      </IncidentLink>
    </li>
  {:else}
    <li class="soft">No incidents yet.</li>
  {/each}
</ul>
<p><a class="link" href={href(['log'], { subject: name, kind })}>View events</a></p>

<style>
  li {
    padding-block: 0.1875rem;
  }
  time {
    margin-right: 0.375rem;
  }
</style>
