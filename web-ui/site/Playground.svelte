<!--
  A small simulated cluster with a few buttons. Each action is added to the end of its timeline, and
  then played.
-->
<script lang="ts">
  import { onMount } from 'svelte';
  import { errorText } from '../src/api/error-text';
  import { parseLab } from '../src/api/parse-responses';
  import type { Lab } from '../src/api/types';
  import { ReportSource } from '../src/report/report-source.svelte';
  import script from '../src/sim/demo.scenario?raw';
  import { EngineWorker } from '../src/sim/engine-worker';
  import { encodeLink } from '../src/sim/share-link';
  import type { SimTimeline } from '../src/sim/wasm-run';
  import { sceneOf } from '../src/stage/scene';
  import Stage from '../src/stage/Stage.svelte';
  import { animationMs } from '../src/stores/appearance.svelte';
  import HeadlineText from '../src/timeline/HeadlineText.svelte';
  import { spanAt } from '../src/timeline/history';
  import { HistoryView } from '../src/timeline/history-view.svelte';
  import HistoryBoard from '../src/timeline/HistoryBoard.svelte';
  import IncidentSteps from '../src/timeline/IncidentSteps.svelte';
  import NodeLaneRow from '../src/timeline/NodeLaneRow.svelte';
  import RoleLaneRow from '../src/timeline/RoleLaneRow.svelte';
  import { href } from '../src/ui/routes';
  import Icon from '../src/ui/Icon.svelte';

  /** The buttons aim at the node that runs this role. */
  const MAIN_ROLE = 'Ledger';
  const DASHBOARD = 'play/';

  let engine: EngineWorker;
  let view = $state.raw<HistoryView | null>(null);
  /** The processes and links at the end of the timeline. */
  let lab = $state.raw<Lab | null>(null);
  let fullSizeLink = $state(DASHBOARD);
  let problem = $state<string | null>(null);
  let isBusy = $state(false);
  let showsSteps = $state(false);
  let frame = 0;

  const roles = $derived(
    view?.roles.filter((lane) => lane.Spans.some((span) => span.State !== 'Empty')) ?? [],
  );
  const stopped = $derived(
    lab?.Nodes.filter((node) => node.Process === 'stopped').map((node) => node.Name) ?? [],
  );
  /** The owner of the main role comes first. */
  const running = $derived.by(() => {
    const owner = spanAt(view?.role(MAIN_ROLE)?.Spans, Infinity)?.Node;
    const names =
      lab?.Nodes.map((node) => node.Name).filter((name) => !stopped.includes(name)) ?? [];
    return names.toSorted((a, b) => Number(b === owner) - Number(a === owner));
  });
  const isCut = $derived(lab?.Links.some((link) => link.Cut) ?? false);
  const hasIncident = $derived((view?.history.Incidents.length ?? 0) > 0);

  onMount(() => {
    engine = new EngineWorker();
    void restart();
    return () => engine.terminate();
  });

  const restart = () => simulate({ open: { Open: { text: script } } });
  const perform = (line: string) => simulate({ perform: [line] });

  async function simulate(job: Parameters<EngineWorker['call']>[0]): Promise<void> {
    if (isBusy) return;
    isBusy = true;
    try {
      const from = 'perform' in job ? view?.end : undefined;
      const timeline = await engine.call<SimTimeline>(job);
      const snapshot = await engine.call<{ Lab?: unknown }>({ seek: timeline.end });
      fullSizeLink =
        DASHBOARD + href(['learn', 'editor'], { script: await encodeLink(timeline.text) });
      const source = new ReportSource({ History: timeline.history, Began: timeline.startedAt });
      source.range = 'incident';
      const next = new HistoryView(source);
      if (view !== null) [next.width, next.remPx] = [view.width, view.remPx];
      [view, lab, problem] = [next, parseLab(snapshot.Lab), null];
      cancelAnimationFrame(frame);
      if (from !== undefined && animationMs(1) > 0) play(next, from);
    } catch (error) {
      problem = errorText(error);
    } finally {
      isBusy = false;
    }
  }

  /**
   * Shows the time from `from` on as it passes, until nothing more happens or the reader moves the
   * handle.
   */
  function play(played: HistoryView, from: number): void {
    const [startedAt, until] = [
      performance.now(),
      Math.min(played.incident?.To ?? Infinity, played.end),
    ];
    const advance = () => {
      const time = from + performance.now() - startedAt;
      played.showTime(time > until ? Infinity : time);
      const shown = played.at;
      if (time <= until) frame = requestAnimationFrame(() => played.at === shown && advance());
    };
    advance();
  }
</script>

{#snippet action(text: string, line: string, icon?: string)}
  <button type="button" class="btn large" onclick={() => perform(line)}>
    {#if icon}<Icon name={icon} />{/if}{text}
  </button>
{/snippet}

<header>
  <h2>Playground</h2>
  <span>The real cluster engine, running in your browser</span>
  <a class="btn" href={fullSizeLink}>Open in the dashboard</a>
</header>
{#if problem !== null}
  <p class="message error-text" role="alert">The simulation failed: {problem}</p>
{:else if view === null}
  <p class="message" role="status">Loading the engine…</p>
{/if}
{#if view !== null}
  {const shown = $derived(view)}
  <div class="head short" aria-busy={isBusy} data-testid="playground-head">
    <HeadlineText view={shown} heading="h3">
      {#snippet more()}
        {#if hasIncident}
          <button
            type="button"
            class="link"
            aria-expanded={showsSteps}
            onclick={() => (showsSteps = !showsSteps)}
          >
            Why?
          </button>
        {/if}
      {/snippet}
    </HeadlineText>
    <div class="page-actions">
      {#if stopped.length > 0}
        {@render action(
          `Start ${stopped.length > 1 ? 'all' : stopped[0]}`,
          `start ${stopped.join(' ')}`,
          'play',
        )}
      {/if}
      {#if isCut || running.length > 1}
        {@render action(
          isCut ? 'Restore the link' : 'Cut a link',
          isCut ? 'restore all' : `cut ${running[0]} ${running[1]}`,
        )}
      {/if}
      <button
        type="button"
        class="btn main"
        onclick={() => (running.length > 0 ? perform(`kill ${running[0]}`) : restart())}
      >
        {#if running.length > 0}
          <Icon name="bolt" />Kill {running[0]}{stopped.length > 0 ? ', too' : ''}
        {:else}
          <Icon name="retry" />Start over
        {/if}
      </button>
    </div>
  </div>
  <Stage scene={sceneOf(shown)} now={shown.shownAt} />
  <HistoryBoard view={shown} compact>
    {#snippet nodeRows()}
      {#each shown.nodes as lane (lane.Name)}<NodeLaneRow view={shown} {lane} />{/each}
    {/snippet}
    {#snippet roleRows()}
      {#each roles as lane (lane.Id)}<RoleLaneRow view={shown} {lane} />{/each}
    {/snippet}
  </HistoryBoard>
  {#if showsSteps && hasIncident}<IncidentSteps view={shown} />{/if}
{/if}
