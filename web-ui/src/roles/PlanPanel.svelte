<!-- The draft as text: the commands that apply it, or the role as a configuration file. -->
<script lang="ts">
  import CopyButton from '../ui/CopyButton.svelte';
  import type { RoleEditor } from './role-editor.svelte';
  import { appearance } from '../stores/appearance.svelte';

  interface Props {
    editor: RoleEditor;
    /** The resource whose commands are marked. */
    selected: string | null;
    onstart: (start: boolean) => void;
  }
  let { editor, selected, onstart }: Props = $props();

  let showsDocument = $state(false);

  const plan = $derived(editor.plan);
  const lines = $derived.by(() => {
    if (showsDocument) {
      const toml = (plan?.Document ?? '').trimEnd();
      return toml.split('\n').map((text) => ({ text, resource: null }));
    }
    return (plan?.Steps ?? []).map((step) => ({
      text: appearance.command(step.Command),
      resource: step.Resource,
    }));
  });
</script>

<section class="panel" aria-busy={!editor.isPlanCurrent} data-testid="plan">
  <header>
    <h2>Preview</h2>
    <span class="segmented">
      <button type="button" aria-pressed={!showsDocument} onclick={() => (showsDocument = false)}>
        Commands
      </button>
      <button type="button" aria-pressed={showsDocument} onclick={() => (showsDocument = true)}>
        cluster.toml
      </button>
    </span>
    <span class="push-right">
      <CopyButton
        text={() => lines.map((line) => `${line.text}\n`).join('')}
        label="Copy the text"
        caption="Copy"
      />
    </span>
  </header>
  <div class="text">
    {#if plan === null}
      <p>{editor.error ?? 'Loading…'}</p>
    {:else}
      <ol class="listing" data-testid="plan-lines">
        {#each lines as { text, resource }, i (i)}
          <li class={{ selected: resource != null && resource === selected }}>{text || ' '}</li>
        {/each}
      </ol>
      {#if plan.Problems.length > 0}
        <p>Fix the problems in the draft to see the complete preview.</p>
      {:else if showsDocument}
        <p>
          This file contains the role's configuration, including your changes. Running <code>
            cluster apply
          </code> updates the cluster from the file but never removes anything.
        </p>
      {:else if lines.length === 0}
        <p>
          There are no pending changes. As you edit the role, the commands that would apply your
          changes appear here.
        </p>
      {/if}
    {/if}
  </div>
  <label class="panel-note">
    <input
      type="checkbox"
      checked={editor.start}
      onchange={(event) => onstart(event.currentTarget.checked)}
    />
    Bring all resources online after applying the changes
  </label>
</section>

<style>
  .panel {
    display: flex;
    flex-direction: column;
  }
  .text {
    flex: 1;
  }
  .text p {
    padding: 0.375rem 1rem;
    font-size: 0.8125rem;
    color: var(--soft);
  }
  label.panel-note {
    display: flex;
    align-items: center;
    gap: 0.375rem;
    font-size: 0.8125rem;
    color: var(--soft);
  }
  input {
    accent-color: var(--ink);
  }
</style>
