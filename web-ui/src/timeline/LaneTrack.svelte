<!-- One object over time: bars for its states, and a gap with its length for each absence. -->
<script lang="ts">
  import { formatDuration } from '../ui/format';
  import type { HistoryView } from './history-view.svelte';
  import type { Bar, Gap, LaneShapes } from './lane-layout';

  interface Props {
    view: HistoryView;
    shapes: LaneShapes;
    /** Whose lane it is, for screen readers. */
    name: string;
    /** The lane belongs to the compared branch of a simulation. */
    isComparison?: boolean;
  }
  let { view, shapes, name, isComparison = false }: Props = $props();

  const axis = $derived(view.axis);
  const x = (time: number) => 100 * axis.x(time);

  /** The shapes on the axis, with their places in percent. */
  function place<Shape extends Bar | Gap>(all: readonly Shape[]) {
    return all
      .filter((shape) => (shape.to ?? Infinity) >= axis.from && shape.from <= axis.to)
      .map((shape) => {
        // A scenario's cluster was already running, so extend its first bar to the left edge.
        const isInitial =
          view.source.began !== null && shape.from <= view.history.From && shape === shapes.bars[0];
        const left = isInitial ? 0 : x(shape.from);
        return { ...shape, left, width: x(shape.to ?? view.knownUntil) - left };
      });
  }

  const bars = $derived(place(shapes.bars).filter((bar) => bar.width > 0));
  const gaps = $derived(place(shapes.gaps));
  /** The first label that fits into `percent` of the lane's width, or an empty string. */
  const fitting = (labels: string[], percent: number) =>
    labels.find((label) => view.labelWidth(label) <= (percent * view.width) / 100) ?? '';

  function gapLabels({ from, to, word, isExact }: Gap): [long: string, short: string] {
    const length = formatDuration((to ?? view.knownUntil) - from);
    return isExact ? [`${word} ${length}`, length] : [`${word} at most ${length}`, `≤ ${length}`];
  }

  const description = $derived(
    [
      ...bars.map((bar) => ({ from: bar.from, text: bar.labels[0] })),
      ...gaps.map((gap) => ({ from: gap.from, text: gapLabels(gap)[0] })),
    ]
      .sort((a, b) => a.from - b.from)
      .map(({ text }) => text)
      .join(', then '),
  );
</script>

<div
  class={['lane', { quiet: bars.length <= 1 && gaps.length === 0, other: isComparison }]}
  role="img"
  aria-label="{name}: {description || 'nothing in this period'}"
>
  {#each bars as bar, i (i)}
    {const label = $derived(bar.style === 'starting' ? '' : fitting(bar.labels, bar.width))}
    <span
      class="lane-bar {bar.style}"
      style="left: {bar.left}%; width: {bar.width}%; {view.colour(bar.node)}"
      title={bar.labels[0]}
    >
      {#if label !== ''}<b>{label}</b>{/if}
    </span>
  {/each}
  {#if view.knownUntil < view.end}
    {const width = $derived(x(view.end) - x(view.knownUntil))}
    <span
      class="lane-bar unknown"
      style:left="{x(view.knownUntil)}%"
      style:width="{width}%"
      title="unknown"
    >
      <b>{fitting(['unknown', '?'], width)}</b>
    </span>
  {/if}
  {#each gaps as gap, i (i)}
    {const labels = $derived(gapLabels(gap))}
    {const label = $derived(fitting(labels, gap.width))}
    <span
      class={[
        'gap',
        {
          past: gap.to !== null,
          open: gap.to === null,
          grey: !gap.isExact,
          wide: fitting([`${label} and a margin`], gap.width) !== '',
        },
      ]}
      style:left="{gap.left}%"
      style:width="{gap.width}%"
      title={labels[0]}
      data-testid="gap"
      data-ms={(gap.to ?? view.knownUntil) - gap.from}
    >
      {#if label !== ''}<span>{label}</span>{/if}
    </span>
  {/each}
  {#each axis.segments as segment, i (i)}
    {#if segment.isFold}<i class="fold-mark" style:left="{50 * (segment.left + segment.right)}%"
      ></i>{/if}
  {/each}
</div>
