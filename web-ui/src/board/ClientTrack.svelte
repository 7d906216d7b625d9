<!--
  The client's requests on the time axis: a stroke in the colour of the node that acknowledged a
  request, or a cross.
-->
<script lang="ts">
  import { timeline } from '../stores/timeline.svelte';
  import { placeRequests, type LabClient } from './client-results';
  import { labClient } from './lab-client.svelte';

  let { client }: { client: LabClient } = $props();

  const positions = $derived(placeRequests(labClient.requests, timeline.axis, timeline.width));
  /** An SVG path that repeats `shape` at each x position. */
  const path = (xs: number[], shape: string) =>
    xs.map((x) => `M${x.toFixed(1)} 0${shape}`).join('');
  const strokePx = $derived(0.875 * timeline.remPx);

  /** Where the requests begin on the axis (0 to 1). The lab keeps only the latest requests. */
  const keptFrom = $derived(
    client.Acknowledged + client.Failed > labClient.requests.length
      ? timeline.axis.x(labClient.requests[0]?.at ?? 0)
      : 0,
  );
</script>

<div class="lane client-track">
  <svg role="img" aria-label="Timeline of requests. A stroke was acknowledged, and a cross failed.">
    <svg y="50%">
      {#each positions as [node, xs] (node)}
        {#if node === null}
          <path
            class={['failed', { ongoing: client.Outages.at(-1)?.To === null }]}
            d={path(xs, 'm-2.5 -2.5l5 5m0-5l-5 5')}
            data-testid="client-failures"
          />
        {:else}
          <path
            class="acknowledged"
            d={path(xs, `m0 ${strokePx / 2}v-${strokePx}`)}
            style={timeline.colour(node)}
            data-node={node}
          />
        {/if}
      {/each}
    </svg>
  </svg>
  {#if keptFrom * timeline.width > timeline.labelWidth('not retained')}
    <span class="axis-label faint">not retained</span>
  {/if}
</div>

<style>
  svg {
    position: absolute;
    width: 100%;
    height: 100%;
    overflow: visible;
  }
  .acknowledged {
    stroke: var(--c);
    stroke-width: 2;
  }
  .failed {
    stroke: var(--soft);
    stroke-width: 1.4;
    stroke-linecap: round;
  }
  .ongoing {
    stroke: var(--bad);
  }
  span {
    font-size: 0.75rem;
  }
</style>
