<!-- Sets the delay and the packet loss of the link between two sites. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { setLinkQuality } from '../api/actions';
  import { cluster } from '../stores/cluster.svelte';
  import { ui } from '../stores/ui.svelte';
  import { linkQuality } from './fault-menus';
  import { PPM_PER_PERCENT } from './scene';

  let { sites, onclose }: { sites: [string, string]; onclose: () => void } = $props();

  const id = $props.id();
  const current = untrack(() => linkQuality(cluster.lab, ...sites));
  /** An empty field is null. */
  const values = $state<Record<'latencyMs' | 'jitterMs' | 'lossPercent', number | null>>({
    latencyMs: current?.LatencyMs ?? 0,
    jitterMs: current?.JitterMs ?? 0,
    lossPercent: (current?.LossPpm ?? 0) / PPM_PER_PERCENT,
  });

  function apply(): void {
    const quality = {
      latencyMs: values.latencyMs ?? 0,
      jitterMs: values.jitterMs ?? 0,
      lossPercent: values.lossPercent ?? 0,
    };
    void ui.perform(setLinkQuality(...sites, quality));
  }
</script>

<dialog class="popup" aria-labelledby={id} {onclose} {@attach (dialog) => dialog.showModal()}>
  <form method="dialog" onsubmit={apply}>
    <h2 {id}>The link between {sites[0]} and {sites[1]}</h2>
    <label class="form-row">
      <span>Delay, one way</span>
      <span class="input">
        <input type="number" min="0" bind:value={values.latencyMs} /><span>ms</span>
      </span>
    </label>
    <label class="form-row">
      <span>Jitter</span>
      <span class="input">
        <input type="number" min="0" bind:value={values.jitterMs} /><span>ms</span>
      </span>
    </label>
    <label class="form-row">
      <span>Packet loss</span>
      <span class="input">
        <input
          type="number"
          min="0"
          max="100"
          step="0.0001"
          bind:value={values.lossPercent}
        /><span>%</span>
      </span>
    </label>
    <div class="page-actions">
      <button class="btn main push-right">Apply</button>
      <button type="button" class="btn large" onclick={onclose}>Cancel</button>
    </div>
  </form>
</dialog>

<style>
  form {
    display: grid;
    gap: 0.625rem;
  }
  h2 {
    font-size: 1rem;
  }
</style>
