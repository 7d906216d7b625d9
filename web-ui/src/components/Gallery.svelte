<!-- Everything that can be played: the lessons on quorum first, then the other stories. -->
<script lang="ts">
  import type { Scenario } from '../sim/gallery';
  import { story } from '../sim/lesson';
  import { playground } from '../sim/playground.svelte';
  import { simulator } from '../sim/presence.svelte';
  import { sim } from '../sim/sim.svelte';
  import RealFiles from './RealFiles.svelte';

  let all = $state.raw<readonly Scenario[]>([]);
  let text = $state('');
  void import('../sim/gallery').then((module) => (all = module.gallery));
  const others = $derived(all.filter((one) => !one.isLesson && one.title.toLowerCase().includes(text.toLowerCase())));

  /** Something to begin with. */
  const OWN =
    'nodes 3\ngroup Web on n1\nresource Address in Web\nresource Site in Web depends [Address]\ngroup Files on n2\nresource Share in Files\nonline Web\nonline Files\nbegin\n\nkill n1\nuntil settled\n';
  async function own(): Promise<void> {
    await sim.open(OWN, 'A cluster of your own');
    playground.isOpen = false;
  }
</script>

<section class="gallery" aria-label="Gallery" data-testid="gallery">
  <header>
    <div>
      <h1>What happens to a failover cluster when…</h1>
      <p>Each story runs in this page, in virtual time, with the engine of the real nodes. Nothing is sent anywhere.</p>
    </div>
    {#if !playground.isAlone}<button type="button" class="btn" onclick={() => (playground.isOpen = false)}>
        Close
      </button>{/if}
  </header>
  {#if !simulator.isThere}
    <p class="problem">
      The simulator is not part of this build. Run <code class="mono">cargo xtask web</code>, then build again.
    </p>
  {:else}
    <h2>Quorum, in eight lessons</h2>
    <ol class="lessons">
      {#each all.filter((one) => one.isLesson) as one, i (one.file)}
        <li>
          <button type="button" class="plain" data-testid="story-{one.file}" onclick={() => playground.open(one.file)}>
            <b>{i + 1}. {one.title}</b><span>{story(one.text)[0] ?? ''}</span>
          </button>
        </li>
      {/each}
    </ol>
    <h2>A real cluster</h2>
    <p>Drop its files here, or <RealFiles />: what happened there is drawn, and what would happen can be tried.</p>
    <h2>
      More stories <input
        class="field"
        type="search"
        placeholder="failback, drain…"
        aria-label="Find a story"
        bind:value={text}
      />
    </h2>
    <ul class="others">
      <li>
        <button type="button" class="btn what" data-testid="story-own" onclick={own}>A cluster of your own</button>
      </li>
      {#each others as one (one.file)}<li>
          <button type="button" class="btn" title={story(one.text)[0] ?? ''} onclick={() => playground.open(one.file)}>
            {one.title}
          </button>
        </li>{/each}
    </ul>
  {/if}
</section>

<style>
  .gallery {
    position: fixed;
    inset: 0;
    z-index: 40;
    overflow-y: auto;
    padding: 2.5rem max(var(--gutter), calc(50vw - 34rem));
    background: var(--page);
  }
  header {
    display: flex;
    gap: 2rem;
    justify-content: space-between;
    align-items: start;
  }
  h1 {
    font-size: 1.75rem;
    letter-spacing: -0.02em;
  }
  header p {
    color: var(--soft);
    font-size: 0.9375rem;
  }
  h2 {
    display: flex;
    gap: 1rem;
    align-items: center;
    margin: 1.75rem 0 0.75rem;
    font-size: 1rem;
  }
  .lessons {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(15.5rem, 1fr));
    gap: 0.75rem;
  }
  .lessons button {
    display: grid;
    align-content: start;
    gap: 0.375rem;
    height: 100%;
    padding: 0.875rem 1rem;
    border: 1px solid var(--line);
    border-radius: 0.625rem;
    background: var(--surface);
  }
  .lessons button:hover {
    border-color: var(--line-strong);
  }
  .lessons span {
    display: -webkit-box;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 4;
    line-clamp: 4;
    overflow: hidden;
    color: var(--soft);
    font-size: 0.8125rem;
  }
  .others {
    display: flex;
    flex-wrap: wrap;
    gap: 0.375rem;
  }
  .problem {
    margin-top: 2rem;
  }
</style>
