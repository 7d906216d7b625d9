<!-- A lesson's cluster on the stage. The student acts by clicking a node, the link or the witness. -->
<script lang="ts">
  import { sceneOf, type Part } from '../stage/scene';
  import Stage from '../stage/Stage.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import ActionMenu from '../ui/ActionMenu.svelte';
  import type { Lesson, TaskAction } from './lesson';

  interface Props {
    lesson: Lesson;
    announced: Lesson['announced'];
    /** The actions that are offered when the student clicks a part of the stage. */
    actions: readonly TaskAction[];
    onact: (action: TaskAction) => void;
  }
  let { lesson, announced, actions, onact }: Props = $props();

  const scene = $derived(sceneOf(timeline, { sides: lesson.sides }));

  const itemsFor = (target: string) =>
    actions
      .filter((action) => action.target === target)
      .map((action) => ({ key: action.label, label: action.label, onchoose: () => onact(action) }));
</script>

{#snippet label({ kind, name }: Part, text: string)}
  {const target = $derived(kind === 'node' ? name : kind)}
  {const items = $derived(itemsFor(target))}
  {#if items.length > 0}
    <span class="target">
      <ActionMenu plain label={text} object="actions" testid="target-{target}" {items} />
    </span>
  {:else}
    {text}
  {/if}
{/snippet}

<div class="frame"><Stage {scene} now={timeline.shownAt} controls={{ label, announced }} /></div>

<style>
  .frame {
    --stage-bay: 5.5rem;
    margin: 0 var(--gutter) 0.875rem;
  }
  .target > :global(button) {
    border-radius: 0.25rem;
    box-shadow: 0 0 0 0.25rem color-mix(in srgb, var(--sim) 30%, transparent);
  }
</style>
