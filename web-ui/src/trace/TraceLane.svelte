<!--
  Records on the trace's time axis: a call is a bar, a status report a stroke, anything else a
  diamond.
-->
<script lang="ts">
  import type { TraceRecord } from '../api/types';
  import type { TimeAxis } from '../timeline/time-axis';
  import { endOf, isCall, isError, isInProgress } from './trace-model';
  import { timeline } from '../stores/timeline.svelte';

  interface Props {
    records: readonly TraceRecord[];
    axis: TimeAxis;
    /** Marked by a dashed line. */
    failedAt?: number;
    /** Calls have their names in or beside them, where there is room. */
    hasNames: boolean;
  }
  let { records, axis, failedAt, hasNames }: Props = $props();

  /**
   * If successful calls are closer together than this fraction of the width, only the first is
   * drawn.
   */
  const MIN_DISTANCE = 0.008;
  /** The fraction of the width that a letter of a name needs. */
  const LETTER_WIDTH = 0.012;

  const percent = (fraction: number) => `${(100 * fraction).toFixed(2)}%`;
  const shapes = $derived.by(() => {
    let lastCallLeft = -Infinity;
    return records.flatMap((record) => {
      const left = axis.x(record.StartUs);
      const width = (isInProgress(record) ? 1 : axis.x(endOf(record))) - left;
      if (isCall(record) && !isError(record) && left + width - lastCallLeft < MIN_DISTANCE)
        return [];
      if (isCall(record)) lastCallLeft = left;
      return [{ record, left, width }];
    });
  });

  function shapeClass(record: TraceRecord): string {
    if (isCall(record)) return 'call';
    return record.Kind === 'Status' ? 'report' : 'point';
  }
</script>

<div class="trace-lane" aria-hidden="true">
  {#each axis.segments.filter(({ isFold }) => isFold) as { left, right }, i (i)}
    <i class="fold" style:left={percent(left)} style:width={percent(right - left)}></i>
  {/each}
  {#if failedAt !== undefined && failedAt >= axis.from}<i
      class="failure"
      style:left={percent(axis.x(failedAt))}
    ></i>{/if}
  {#each shapes as { record, left, width }, i (record.Id)}
    <i
      class={[
        shapeClass(record),
        { inner: record.Kind === 'ApiCall', brief: width < MIN_DISTANCE, failed: isError(record) },
      ]}
      style={timeline.colour(record.Node ?? null)}
      style:left={percent(left)}
      style:width={isCall(record) ? percent(width) : undefined}
      title="{record.Name} {record.Detail}"
    ></i>
    {const nameWidth = $derived(LETTER_WIDTH * (record.Name.length + 0.5))}
    {const nameLeft = $derived(width > nameWidth ? left : left + width)}
    {const nameFits = $derived((shapes[i + 1]?.left ?? 1) - nameLeft > nameWidth)}
    {#if hasNames && record.Kind === 'EntryPoint' && nameFits}
      <i class={['name', { 'error-text': isError(record) }]} style:left={percent(nameLeft)}>
        {record.Name}
      </i>
    {/if}
  {/each}
</div>

<style>
  .trace-lane {
    position: absolute;
    inset: 0 1rem 0 0;
  }
  i {
    position: absolute;
    top: 0.25rem;
    height: 1rem;
    font: 0.75rem/1rem var(--sans);
  }
  .fold,
  .failure {
    top: -1px;
    height: calc(100% + 1px);
  }
  .fold {
    background: color-mix(in srgb, var(--sunken) 70%, transparent);
  }
  .failure {
    border-left: 1px dashed var(--bad);
  }
  .call {
    min-width: 3px;
    border-radius: 2px;
    background: var(--f);
    box-shadow: inset 0 -1.5px 0 var(--c);
  }
  .name {
    z-index: 2;
    padding-left: 0.375rem;
  }
  .call.brief,
  .call.inner {
    background: var(--c);
  }
  .call.inner {
    top: 0.5625rem;
    height: 0.375rem;
  }
  .call.failed {
    z-index: 1;
    background: var(--bad-wash);
    box-shadow: inset 0 0 0 1.5px var(--bad);
  }
  .report {
    border-left: 1.5px solid var(--c);
  }
  .point {
    top: calc(0.75rem - 3.5px);
    width: 7px;
    height: 7px;
    margin-left: -3.5px;
    transform: rotate(45deg);
    background: var(--soft);
  }
  .point.failed {
    background: var(--bad);
  }
</style>
