<!-- Names as links, separated by commas. A long list is cut short. -->
<script lang="ts">
  import type { LinkedKind } from './routes';
  import NameLink from './NameLink.svelte';

  interface Props {
    kind: LinkedKind;
    names: readonly string[];
    /** Shown if there are no names. */
    none?: string;
    max?: number;
  }
  let { kind, names, none = '', max = 6 }: Props = $props();
</script>

{#each names.slice(0, max) as name, i (name)}{i > 0 ? ', ' : ''}<NameLink
    {kind}
    {name}
  />{:else}<span class="faint">
    {none}
  </span>{/each}{names.length > max ? ` and ${names.length - max} more` : ''}
