<!-- The actions of an object, each button with its command line. -->
<script lang="ts">
  import type { Action } from '../api/actions';
  import WhatIfButton from '../sim/components/WhatIfButton.svelte';
  import ActionButton from './ActionButton.svelte';
  import { appearance } from '../stores/appearance.svelte';

  let {
    actions,
  }: {
    actions: {
      action: Action;
      icon?: string;
      text?: string;
      danger?: boolean;
      disabled?: string;
    }[];
  } = $props();
</script>

<ul class="command-list">
  {#each actions as { action, icon, text, danger, disabled } (action.command)}
    {const words = $derived(appearance.command(action.command).split(' '))}
    <li>
      <ActionButton {action} {icon} {text} {danger} {disabled} /><code class="mono">
        {#if disabled !== undefined}
          {disabled}
        {:else}
          {#each words as word, i (i)}<span>{word}</span>{' '}{/each}
        {/if}
      </code>
      {#if disabled === undefined}<WhatIfButton {action} />{/if}
    </li>
  {/each}
</ul>

<style>
  li > :global(button) {
    justify-content: flex-start;
    min-width: 0;
  }
  code {
    overflow-wrap: anywhere;
    line-height: 1.3;
  }
  /* Break lines between words, never within --drain. */
  code span {
    white-space: nowrap;
  }
</style>
