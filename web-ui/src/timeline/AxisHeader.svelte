<!--
  The labels above the lanes: a numbered mark for each step of the selected incident, an icon for
  each other incident, and the duration of each fold (a quiet period that the axis collapses).
-->
<script lang="ts">
  import { formatDuration } from '../ui/format';
  import Icon from '../ui/Icon.svelte';
  import type { HistoryView } from './history-view.svelte';
  import IncidentLink from './IncidentLink.svelte';
  import { INCIDENT_ICONS } from './lane-layout';
  import { placeMarks } from './mark-layout';

  let { view }: { view: HistoryView } = $props();

  const MIN_LABELLED_FOLD_MS = 1000;

  const badgeWidth = $derived(1.25 * view.remPx);
  /** The latest marks that fit on the axis. `step` is 0 for the mark of a whole incident. */
  const marks = $derived(
    view.history.Incidents.flatMap((incident) => {
      if (incident === view.incident)
        return incident.Steps.map((step, i) => ({
          at: step.At,
          label: step.Label,
          step: i + 1,
          incident,
        }));
      if (view.source.range === 'incident') return [];
      return [{ at: incident.From, label: incident.Title, step: 0, incident }];
    })
      .filter((mark) => mark.at >= view.axis.from && mark.at <= view.axis.to)
      .sort((a, b) => a.at - b.at)
      .slice(-Math.floor(view.width / badgeWidth)),
  );

  const places = $derived(
    placeMarks(
      marks.map((mark) => ({
        x: view.axis.x(mark.at) * view.width,
        labelWidth: view.labelWidth(mark.label),
      })),
      badgeWidth,
      view.width,
    ),
  );

  /** The longest label of each fold that keeps clear of the marks and of the label before it. */
  const foldLabels = $derived.by(() => {
    const taken: { left: number; right: number }[] = [...places];
    return view.axis.segments
      .filter((segment) => segment.isFold && segment.to - segment.from >= MIN_LABELLED_FOLD_MS)
      .flatMap((fold) => {
        const length = formatDuration(fold.to - fold.from);
        for (const text of [`quiet ${length}`, length]) {
          const width = view.labelWidth(text);
          const centre = ((fold.left + fold.right) / 2) * view.width;
          const left = Math.max(0, Math.min(centre - width / 2, view.width - width));
          if (taken.some((other) => other.right > left && other.left < left + width)) continue;
          taken.push({ left, right: left + width });
          return [{ text, centre: left + width / 2 }];
        }
        return [];
      });
  });
</script>

{#if view.history.Incidents.length === 0}
  <span class="axis-label" data-testid="axis-label">
    the last {formatDuration(view.axis.to - view.axis.from)}
  </span>
{/if}
{#each foldLabels as { text, centre }, i (i)}
  <span class="axis-label centred" style:left="{centre}px" data-testid="axis-label">{text}</span>
{/each}
{#each marks as mark, i (i)}
  {const { centre, labelSide } = $derived(places[i] ?? { centre: 0, labelSide: null })}
  {const attributes = $derived({
    class: `plain axis-mark ${labelSide ?? ''}`,
    style: `left: ${centre}px`,
    'data-testid': 'axis-mark',
  })}
  {#if mark.step > 0}
    <button
      type="button"
      {...attributes}
      title="{mark.label}: show this moment"
      aria-label="{mark.step} {mark.label}"
      onclick={() => view.showTime(mark.at)}
    >
      <span class="step-number">{mark.step}</span>
      {#if labelSide !== null}{mark.label}{/if}
    </button>
  {:else}
    <IncidentLink
      {view}
      number={mark.incident.Number}
      {...attributes}
      title={mark.label}
      aria-label={mark.label}
    >
      <span class="step-number other">
        <Icon name={INCIDENT_ICONS[mark.incident.Kind]} size={12} />
      </span>
      {#if labelSide !== null}{mark.label}{/if}
    </IncidentLink>
  {/if}
{/each}
