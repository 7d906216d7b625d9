<!-- The label of a part of the stage, as the page wants it drawn. -->
<script lang="ts">
  import type { StageControls } from './controls';
  import type { Part } from './scene';

  let { controls, text, ...part }: Part & { controls: StageControls; text?: string } = $props();
</script>

{#if controls.label === undefined}
  {text ?? part.name}
{:else}
  {@render controls.label(part, text ?? part.name)}
{/if}
