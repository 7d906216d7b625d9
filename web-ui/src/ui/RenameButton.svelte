<!-- Opens the Rename dialog from the head of an object's page. -->
<script lang="ts">
  import type { Renamable } from '../api/admin-actions';
  import { ui } from '../stores/ui.svelte';

  let { kind, name }: Renamable = $props();
</script>

<button type="button" class="btn large" onclick={() => (ui.renaming = { kind, name })}>
  Rename…
</button>
