<!--
  The switches of the call guard and the verifier. Both are values in the type's registry key.
-->
<script lang="ts">
  import { setCallGuard, setVerifier, typeKeyPath } from '../api/admin-actions';
  import type { RegistryKey } from '../api/types';
  import { Refreshed } from '../stores/refreshed.svelte';
  import { ui } from '../stores/ui.svelte';
  import ActionButton from '../ui/ActionButton.svelte';

  let { type }: { type: string } = $props();

  const GUARD_MODES = {
    warn: 'allow and report the call',
    fail: 'fail the call',
    deadlock: 'deadlock, as Windows can',
    off: 'allow the call silently',
  };

  const key = new Refreshed<RegistryKey>(() => typeKeyPath(type));
  const valueOf = (name: string) =>
    key.value?.Values.find(({ Name }) => Name.toLowerCase() === name)?.Value;
  const mode = $derived(String(valueOf('callguard') ?? 'warn').toLowerCase());
  const isVerified = $derived(Boolean(valueOf('verifier')));

  async function changeMode(select: HTMLSelectElement): Promise<void> {
    if (!(await ui.perform(setCallGuard(type, select.value)))) select.value = mode;
  }
</script>

<section class="panel">
  <header><h2>Runtime checks</h2></header>
  {#if key.value === null}
    <p>{key.placeholder('')}</p>
  {:else}
    <dl class="definitions">
      <dt>Call guard</dt>
      <dd>
        <label>
          When an entry point makes a forbidden Cluster API call:
          <select class="input" value={mode} onchange={(event) => changeMode(event.currentTarget)}>
            {#each Object.entries(GUARD_MODES) as [value, text] (value)}<option {value}>
                {text}
              </option>{/each}
          </select>
        </label>
      </dd>
      <dt>Verifier</dt>
      <dd>
        <b data-testid="verifier-state">The verifier is {isVerified ? 'on' : 'off'}.</b>
        When enabled, the verifier detects leaks, buffer overruns and incorrect status reports. It shows
        the source line that caused each problem. The verifier also slows the library down. A change to
        this setting takes effect the next time a resource comes online.
        <ActionButton action={setVerifier(type, !isVerified)} testid="verifier-toggle" />
      </dd>
    </dl>
  {/if}
</section>
