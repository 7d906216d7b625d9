/**
 * The board's view of the live or simulated cluster's history. The selected incident and time range
 * are stored in the URL.
 */
import { sim } from '../sim/sim.svelte';
import {
  HistoryView,
  RANGES,
  type HistorySource,
  type Range,
} from '../timeline/history-view.svelte';
import { href, objectHref } from '../ui/routes';
import { formatOffset, formatTime } from '../ui/format';
import { cluster } from './cluster.svelte';
import { router } from './router.svelte';

const isBoardPage = () => router.path.length === 0 || router.path[0] === 'incidents';
/** A simulation is short, and is shown whole. */
const defaultRange = (): Range =>
  cluster.simulated !== null && source.incidentNumber === null ? 'all' : 'incident';
/** Other pages that show the board keep the incident in their query. */
const incidentHref = (number: number) =>
  isBoardPage()
    ? href(['incidents', number])
    : href(router.path, { ...Object.fromEntries(router.query), incident: number, range: null });

const source: HistorySource = {
  get history() {
    return cluster.history;
  },
  get comparison() {
    return cluster.simulated?.comparison ?? null;
  },
  get clock() {
    return cluster.simulated === null ? cluster.now : null;
  },
  get isOutdated() {
    return cluster.simulated === null && cluster.isHistoryOutdated;
  },
  get began() {
    return cluster.simulated?.startedAt ?? null;
  },
  get time() {
    return cluster.simulated?.at ?? cluster.rewoundTo;
  },
  get range() {
    const range = router.query.get('range') ?? '';
    return Object.hasOwn(RANGES, range) ? (range as Range) : defaultRange();
  },
  get incidentNumber() {
    const text = router.path[0] === 'incidents' ? router.path[1] : router.query.get('incident');
    return text == null ? null : Number(text);
  },
  showTime(time) {
    if (cluster.simulated === null) cluster.rewoundTo = time;
    else {
      sim.pause();
      void sim.seek(time === null ? sim.end : time - cluster.simulated.startedAt);
    }
  },
  showRange: (range) => router.setQuery({ range: range === defaultRange() ? null : range }),
  showIncident: (number) => router.go(incidentHref(number)),
  formatTime: (at) => (source.began === null ? formatTime(at) : formatOffset(at - source.began)),
  incidentHref,
  objectHref: (kind, name) => objectHref(kind === 'Role' ? 'Group' : kind, name),
};

export const timeline = new HistoryView(source);
