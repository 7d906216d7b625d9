<!--
  A scenario beside its simulation. The address holds the script once it differs from the bundled
  one, so that a reload loses nothing and the address can be shared.
-->
<script lang="ts">
  import { untrack } from 'svelte';
  import { errorText } from '../api/error-text';
  import Board from '../board/Board.svelte';
  import { keepFocus } from '../board/keep-focus';
  import BranchBar from '../sim/components/BranchBar.svelte';
  import Player from '../sim/components/Player.svelte';
  import { BROKEN_LINK, playground } from '../sim/playground.svelte';
  import { decodeLink, encodeLink } from '../sim/share-link';
  import { sim } from '../sim/sim.svelte';
  import { router } from '../stores/router.svelte';
  import BoardStage from '../stage/BoardStage.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import HeadlineText from '../timeline/HeadlineText.svelte';
  import { STARTER_SCRIPT, type Scenario } from './bundled-scenarios';
  import RunDetails from './RunDetails.svelte';
  import type { ScriptProblem } from './script-view';

  /** Undefined for a custom scenario. */
  let { scenario }: { scenario: Scenario | undefined } = $props();

  const DEBOUNCE_MS = 350;
  /** A run that takes longer is announced, and the next edit cancels it. */
  const SLOW_MS = 2000;

  const original = $derived(scenario?.text ?? STARTER_SCRIPT);
  const title = $derived(scenario?.title ?? 'Custom scenario');
  const scriptParameter = $derived(router.query.get('script'));

  /** What the editor shows; null until the address is decoded. */
  let text = $state<string | null>(null);
  /** The script that was last simulated, as written and as the simulator normalized it. */
  let simulated = $state.raw<{ text: string; normalized: string } | null>(null);
  let errors = $state.raw<readonly ScriptProblem[]>([]);
  let problem = $state<string | null>(null);

  /** The `script` parameter that this page last loaded or wrote, which needs no loading again. */
  let syncedParameter: string | null | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let runsInProgress = $state(0);
  let isLinkBroken = $state(false);
  let isSlow = $state(false);
  let isMounted = true;

  $effect(() => {
    const wanted = scriptParameter;
    if (wanted !== syncedParameter) untrack(() => void load(wanted));
  });

  // An action on the board adds a line to the simulation's script. Copy that script to the editor.
  $effect(() => {
    if (!sim.isActive || simulated === null || runsInProgress > 0) return;
    if (sim.text === simulated.normalized) return;

    text = sim.text;
    errors = [];
    simulated = { text, normalized: text };
    untrack(() => void storeInAddress(sim.text));
  });

  $effect(() => {
    isSlow = false;
    if (runsInProgress === 0) return;
    const slowTimer = setTimeout(() => (isSlow = true), SLOW_MS);
    return () => clearTimeout(slowTimer);
  });

  $effect(() => () => {
    isMounted = false;
    clearTimeout(timer);
    sim.pause();
    if (runsInProgress > 0) sim.close();
  });

  async function load(wanted: string | null): Promise<void> {
    syncedParameter = wanted;
    const decoded = wanted === null ? original : await decodeLink(wanted).catch(() => null);
    text = decoded ?? original;
    simulated = null;
    isLinkBroken = decoded === null;
    await run(text);
  }

  function edit(edited: string): void {
    text = edited;
    isLinkBroken = false;
    clearTimeout(timer);
    void storeInAddress(edited);
    timer = setTimeout(() => void run(edited), DEBOUNCE_MS);
  }

  async function run(wanted: string): Promise<void> {
    if (isSlow) {
      // Only this stops the simulator. The runs in progress never return.
      sim.close();
      simulated = null;
      runsInProgress = 0;
      isSlow = false;
    }

    runsInProgress += 1;
    try {
      const scriptErrors = await sim.call<ScriptProblem[]>({ Check: { text: wanted } });
      if (wanted !== text || !isMounted) return;
      errors = scriptErrors;
      problem = null;
      if (scriptErrors.length > 0) return;

      if (simulated === null) {
        await playground.open(wanted, title, wanted === original ? router.pathHref : null);
        if (isMounted) sim.play();
      } else {
        sim.pause();
        router.setQuery({ incident: null });
        await sim.editScript(wanted);
        await sim.seek(sim.end);
        problem = sim.problem;
      }
      simulated = { text: wanted, normalized: sim.text };
    } catch (error) {
      problem = errorText(error);
    } finally {
      runsInProgress -= 1;
    }
  }

  async function storeInAddress(stored: string): Promise<void> {
    const script = stored === original ? null : await encodeLink(stored);
    if (stored !== text || !isMounted) return;
    syncedParameter = script;
    router.setQuery({ script });
  }
</script>

<div class="scenario-page" data-testid="scenario">
  <section class="script" aria-label="Script">
    <header>
      <a class="soft" href="#/learn">All lessons and scenarios</a>
      <h1>{title}</h1>
      {#if scenario !== undefined}<p class="soft">{scenario.description}</p>{/if}
      {#if text !== null && text !== original}
        <button
          type="button"
          class="link"
          data-testid="script-reset"
          onclick={() => edit(original)}
        >
          Go back to the {scenario === undefined ? 'example' : 'original script'}
        </button>
      {/if}
    </header>
    {#if isLinkBroken}<p class="error-text" role="alert" data-testid="link-problem">
        {BROKEN_LINK}
      </p>{/if}
    {#if problem !== null}<p class="error-text" role="alert">{problem}</p>{/if}
    {#if text !== null}
      {#await import('./ScriptEditor.svelte') then { default: ScriptEditor }}
        <ScriptEditor {text} {errors} isShown={simulated?.text === text} onedit={edit} />
      {:catch}
        <p class="error-text" role="alert">
          The editor could not be loaded. Reload the page to try again.
        </p>
      {/await}
    {/if}
  </section>
  <section class="simulation" aria-label="The simulated cluster" {@attach keepFocus}>
    {#if isSlow}
      <p class="soft" role="status" data-testid="slow-run">
        Still simulating. Long scenarios and large clusters take a while. Editing the script cancels
        this run.
      </p>
    {/if}
    {#if simulated === null || !sim.isActive}
      <p class="soft" role="status">
        {errors.length > 0
          ? 'Fix the errors to run the script.'
          : 'Starting the simulated cluster…'}
      </p>
    {:else}
      {#if errors.length > 0}<p class="soft">Showing the last version that had no errors.</p>{/if}
      <div class="headline"><HeadlineText view={timeline} /></div>
      <BranchBar />
      <div class="stage-frame"><BoardStage /></div>
      <Board />
      <Player />
      <RunDetails />
    {/if}
  </section>
</div>

<style>
  .scenario-page {
    display: grid;
    grid-template-columns: 28rem minmax(0, 1fr);
    min-height: calc(100dvh - 3rem - 4px);
  }
  .stage-frame {
    --stage-bay: 6.25rem;
    margin: 0 var(--gutter) 0.5rem;
  }
  .script {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 1rem;
    align-content: start;
    padding: 1rem 1rem 1.5rem var(--gutter);
    border-right: 1px solid var(--line);
    background: var(--surface);
  }
  header {
    display: grid;
    gap: 0.25rem;
    justify-items: start;
  }
  h1 {
    font-size: 1.5rem;
    line-height: 1.2;
    letter-spacing: -0.015em;
  }
  .simulation {
    position: sticky;
    top: 0;
    align-self: start;
    max-height: 100dvh;
    overflow-y: auto;
    padding-block: 1rem;
  }
  .simulation > p,
  .headline {
    margin: 0 var(--gutter) 1rem;
  }
  @media (max-width: 1100px) {
    .scenario-page {
      grid-template-columns: minmax(0, 1fr);
    }
    .script {
      padding-right: var(--gutter);
      border-right: 0;
    }
    .simulation {
      position: static;
      max-height: none;
    }
  }
</style>
