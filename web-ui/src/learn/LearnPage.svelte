<!--
  The Learn section: the list of lessons and scenarios, a lesson, or a scenario with its editor.
-->
<script lang="ts">
  import SimulatorUnavailable from '../sim/components/SimulatorUnavailable.svelte';
  import { simulator } from '../sim/simulator-availability.svelte';
  import { router } from '../stores/router.svelte';
  import PageHeader from '../ui/PageHeader.svelte';
  import { findScenario } from './bundled-scenarios';
  import Gallery from './Gallery.svelte';
  import LessonPage from './LessonPage.svelte';
  import { LESSONS } from './lessons';
  import ScenarioPage from './ScenarioPage.svelte';

  const part = $derived(router.path[1]);
  const lesson = $derived(router.path.length === 2 ? LESSONS[Number(part) - 1] : undefined);
  const scenario = $derived(
    part === 'scenarios' ? findScenario(router.path.slice(2).join('/')) : undefined,
  );
</script>

{#if !simulator.isAvailable}
  <SimulatorUnavailable />
{:else if part === undefined}
  <Gallery />
{:else if lesson !== undefined}
  {#key lesson}<LessonPage {lesson} />{/key}
{:else if scenario !== undefined || part === 'editor'}
  {#key scenario}<ScenarioPage {scenario} />{/key}
{:else}
  <PageHeader tone="unknown" title="Lesson or scenario not found">
    The lessons are numbered from 1 to {LESSONS.length}.
    <a href="#/learn">See all lessons and scenarios</a>.
  </PageHeader>
{/if}
