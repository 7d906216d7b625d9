/**
 * Entry point of the standalone reports (`cluster scenario run --html`, `cluster import --html`).
 * Each board's data is embedded as JSON; nothing is fetched.
 */
import { mount } from 'svelte';
import '../app.css';
import '../components.css';
import type { Sequence } from '../quorum/arbitration/sequence';
import HistoryReport from './HistoryReport.svelte';
import type { ReportData } from './report-source.svelte';
import SequenceReport from './SequenceReport.svelte';

for (const container of document.querySelectorAll<HTMLElement>('[data-history]')) {
  const json = document.getElementById(container.dataset.history ?? '')?.textContent;
  if (json == null) continue;

  container.replaceChildren();
  const data = JSON.parse(json) as ReportData | { Sequence: Sequence };
  if ('Sequence' in data)
    mount(SequenceReport, { target: container, props: { sequence: data.Sequence } });
  else mount(HistoryReport, { target: container, props: { data } });
}
