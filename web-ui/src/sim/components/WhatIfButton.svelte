<!--
  Appears beside a dangerous action, and forecasts it on a copy of the cluster. For other actions it
  draws nothing.
-->
<script lang="ts">
  import type { Action } from '../../api/actions';
  import { cluster } from '../../stores/cluster.svelte';
  import { sim } from '../sim.svelte';
  import { meanings } from '../meanings.svelte';
  import { whatIfLines } from '../what-if';

  interface Props {
    action: Action;
    role?: 'menuitem';
    /** Called before the simulation starts, for a menu to close. */
    onpick?: () => void;
  }
  let { action, role, onpick }: Props = $props();

  const lines = $derived(whatIfLines(action));

  function ask(question: string[]): void {
    onpick?.();
    void sim.whatIf(question);
  }
</script>

{#if lines !== null}
  <button
    type="button"
    class="btn what-if compact"
    {role}
    title="What if {meanings.describeFault(lines)}? Simulate this action on a copy of the cluster."
    aria-label="What if? {meanings.describeFault(lines)}"
    data-testid="whatif-{lines.join(', ')}"
    disabled={sim.isBusy || !cluster.canAct}
    onclick={() => ask(lines)}
  >
    What if?
  </button>
{/if}

<style>
  button {
    flex: none;
  }
</style>
