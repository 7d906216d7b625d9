<!-- The recovery curve of many groups: how many were back online over time. -->
<script lang="ts">
  import { timeline } from '../stores/timeline.svelte';
  import { recoveryTimeMs, type SummaryMember } from './group-summaries';
  import { formatDuration } from '../ui/format';

  let { members }: { members: readonly SummaryMember[] } = $props();

  const x = (time: number) => 100 * timeline.axis.x(time);
  const affected = $derived(members.filter((member) => member.downAt !== null));
  const from = $derived(Math.min(...affected.map((member) => member.downAt ?? Infinity)));
  const step = $derived(100 / affected.length);

  // Each group is a horizontal band, `step` high. `beforePath` fills the time before its outage,
  // `afterPath` fills the time after it, and `curvePath` is the left edge of `afterPath`.
  const beforePath = $derived.by(() => {
    const stairs = affected.map(
      (member, i) => `H${x(member.downAt ?? 0).toFixed(2)} V${((i + 1) * step).toFixed(2)}`,
    );
    return `M0 0 ${stairs.join(' ')} H0 Z`;
  });
  const curvePath = $derived(
    affected
      .filter((member) => !member.isOpen)
      .map((member, i) => {
        const left = x(member.upAt).toFixed(2);
        const bottom = ((i + 1) * step).toFixed(2);
        return i === 0 ? `M${left} 0 V${bottom}` : `H${left} V${bottom}`;
      })
      .join(' '),
  );
  const afterPath = $derived(
    curvePath === '' ? '' : `${curvePath} H${x(timeline.end).toFixed(2)} V0 Z`,
  );

  const labels = $derived(
    [
      { fraction: 0.5, text: 'half are back after' },
      { fraction: 1, text: 'all after' },
    ].flatMap(({ fraction, text }) => {
      const ms = recoveryTimeMs(members, fraction);
      return ms === null ? [] : [{ text, ms, top: 100 * fraction, left: x(from + ms) }];
    }),
  );
  const description = $derived(
    labels.map((label) => `${label.text} ${formatDuration(label.ms)}`).join(', '),
  );
</script>

<div class="lane" role="img" aria-label="{affected.length} roles were unavailable. {description}">
  <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
    <path d={beforePath} />
    <path d={afterPath} />
    <path class="edge" d={curvePath} vector-effect="non-scaling-stroke" />
  </svg>
  {#each timeline.axis.segments as segment (segment.left)}{#if segment.isFold}<i
        class="fold-mark tall"
        style:left="{50 * (segment.left + segment.right)}%"
      ></i>{/if}{/each}
  {#each labels as label (label.text)}
    {const isBefore = $derived(label.left > 50)}
    <span
      class="at"
      style:top="calc({label.top}% - {label.top === 100 ? 0.75 : 0}rem)"
      style:left={isBefore ? undefined : `${label.left}%`}
      style:right={isBefore ? `${100 - label.left}%` : undefined}
    >
      {label.text} <b>{formatDuration(label.ms)}</b>
    </span>
  {/each}
</div>

<style>
  svg {
    display: block;
    width: 100%;
    height: 100%;
    fill: var(--none-fill);
  }
  .edge {
    fill: none;
    stroke: var(--ink);
    stroke-width: 2;
  }
</style>
