<!-- How many groups came back: one path for all, sorted by return. Its edge is the curve of recovery. -->
<script lang="ts">
  import { course } from '../lib/course.svelte';
  import { recovered, type Member } from '../lib/fates';
  import { span } from '../lib/words';

  let { members }: { members: readonly Member[] } = $props();
  const x = (time: number) => 100 * course.axis.x(time);
  const away = $derived(members.filter((one) => one.gone !== null));
  const from = $derived(Math.min(...away.map((one) => one.gone ?? Infinity)));
  const step = $derived(100 / away.length);
  const before = $derived(
    `M0 0 ${away.map((one, i) => `H${x(one.gone ?? 0).toFixed(2)} V${((i + 1) * step).toFixed(2)}`).join(' ')} H0 Z`,
  );
  const edge = $derived(
    away
      .filter((one) => !one.isOpen)
      .map(
        (one, i) =>
          `${i === 0 ? `M${x(one.back).toFixed(2)} 0` : `H${x(one.back).toFixed(2)}`} V${((i + 1) * step).toFixed(2)}`,
      )
      .join(' '),
  );
  const after = $derived(edge === '' ? '' : `${edge} H${x(course.end).toFixed(2)} V0 Z`);
  const labels = $derived(
    [
      { share: 0.5, text: 'half are back after' },
      { share: 1, text: 'all after' },
    ].flatMap(({ share, text }) => {
      const ms = recovered(members, share);
      return ms === null ? [] : [{ text, ms, top: 100 * share, left: x(from + ms) }];
    }),
  );
</script>

<div
  class="lane"
  role="img"
  aria-label="{away.length} groups were away. {labels.map((one) => `${one.text} ${span(one.ms)}`).join(', ')}"
>
  <svg viewBox="0 0 100 100" preserveAspectRatio="none" aria-hidden="true">
    <path d={before} />
    <path d={after} />
    <path class="edge" d={edge} vector-effect="non-scaling-stroke" />
  </svg>
  {#each course.axis.pieces as piece (piece.left)}{#if piece.isFold}<i
        class="cut tall"
        style:left="{50 * (piece.left + piece.right)}%"
      ></i>{/if}{/each}
  {#each labels as label (label.text)}
    <span
      class="at"
      style:top="calc({label.top}% - {label.top === 100 ? 0.75 : 0}rem)"
      style:right="{100 - label.left}%"
    >
      {label.text} <b>{span(label.ms)}</b>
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
