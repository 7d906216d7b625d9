<!-- When a live cluster's incident began, and a button that copies its report. -->
<script lang="ts">
  import { cluster } from '../stores/cluster.svelte';
  import type { Incident } from '../timeline/history';
  import { incidentReport } from '../timeline/incident-report';
  import CopyButton from '../ui/CopyButton.svelte';
  import { formatDateTime } from '../ui/format';

  let { incident }: { incident: Incident } = $props();

  const start = $derived(formatDateTime(incident.From));
  const report = () =>
    incidentReport(incident, start, cluster.history?.Roles ?? [], cluster.entries);
</script>

<div>
  Started {start}
  <CopyButton text={report} label="Copy the incident report" caption="Copy" />
</div>

<style>
  div {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    padding: 0 0.5rem 0 0.75rem;
    border-top: 1px solid var(--line);
    color: var(--soft);
    font-size: 0.8125rem;
  }
</style>
