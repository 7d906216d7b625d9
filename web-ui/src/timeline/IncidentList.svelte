<!-- All incidents, newest first, one line each: cause, what followed, longest outage. -->
<script lang="ts">
  import { formatDuration } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import type { Incident } from './history';
  import type { HistoryView } from './history-view.svelte';
  import IncidentLink from './IncidentLink.svelte';
  import { INCIDENT_ICONS } from './lane-layout';

  let { view }: { view: HistoryView } = $props();

  let limit = $state(8);
  const incidents = $derived(view.history.Incidents);

  function describeOutage({ Number: number, To, LongestOutageMs }: Incident): string {
    if (To == null) return 'ongoing';
    if (LongestOutageMs == null) return '';

    const outages = view.history.Roles.flatMap((lane) =>
      lane.Outages.filter((outage) => outage.Incident === number),
    );
    let bound = '';
    if (outages.some((outage) => !outage.IsExact)) bound = 'at most ';
    else if (outages.length > 1) bound = 'up to ';
    return `downtime ${bound}${formatDuration(LongestOutageMs)}`;
  }
</script>

{#if incidents.length > 1 || (incidents.length > 0 && view.incident === undefined)}
  <section class="panel incidents">
    <header><h2>All incidents</h2></header>
    <ul>
      {#each incidents.slice(-limit).reverse() as incident (incident.Number)}
        <li>
          <IncidentLink
            {view}
            number={incident.Number}
            class="plain incident-row {incident.To == null ? 'ongoing' : ''}"
            aria-current={incident === view.incident}
            data-testid="incident"
            data-kind={incident.Kind}
          >
            <Icon name={INCIDENT_ICONS[incident.Kind]} />
            <span>
              <b>{incident.Title}</b>{incident.Summary === '' ? '' : `: ${incident.Summary}`}
            </span>
            <small>{describeOutage(incident)}</small>
            <small>{view.source.formatTime(incident.From)}</small>
          </IncidentLink>
        </li>
      {/each}
    </ul>
    {#if incidents.length > limit}
      <p>
        <button type="button" class="link" onclick={() => (limit += 50)}>
          {incidents.length - limit} earlier
        </button>
      </p>
    {/if}
  </section>
{/if}
