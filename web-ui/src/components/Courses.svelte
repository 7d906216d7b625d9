<!-- Two courses of one story: this one above, the one that was left below it, on the same axis. Others wait as buttons. -->
<script lang="ts">
  import { brief, parting, told } from '../sim/branches';
  import { sim } from '../sim/sim.svelte';
  import Icon from './Icon.svelte';

  const other = $derived(sim.other);
  /** Where the two went apart; without a second one, from the beginning. */
  const here = $derived(parting(sim.deeds, (other ?? sim.branches.at(-1))?.deeds ?? []));
  const time = (ms: number) => `+${(ms / 1000).toFixed(2)} s`;
</script>

{#if sim.branches.length > 0 && sim.course !== null}
  <section class="courses" aria-label="Courses" data-testid="courses">
    <span class="soft">{Number.isFinite(here.at) ? `From ${time(here.at)}` : 'Courses'}</span>
    <span class="one"><i></i><b>{told(here)}</b> <span>{brief(sim.course, here.at)}</span></span>
    {#each sim.branches as branch (branch.id)}
      {@const its = parting(branch.deeds, sim.deeds)}
      {@const isShown = other?.id === branch.id}
      <button
        type="button"
        class="btn"
        class:isShown
        aria-pressed={isShown}
        data-testid="course"
        title={isShown ? 'Drawn below the present course. Click to hide it.' : 'Draw it below the present course'}
        onclick={() => sim.compare(isShown ? null : branch)}
      >
        <i class="dashed"></i><b>{told(its)}</b> <span>{brief(branch.course, its.at)}</span>
      </button>
      {#if isShown}<button type="button" class="btn bare" data-testid="course-take" onclick={() => sim.take(branch)}>
          <Icon name="retry" size={13} />Go on with this one
        </button>{/if}
    {/each}
  </section>
{/if}

<style>
  .courses {
    display: flex;
    flex-wrap: wrap;
    gap: 0.375rem 0.5rem;
    align-items: center;
    margin: 0 var(--gutter) 0.75rem;
    font-size: 0.8125rem;
  }
  .one,
  .btn {
    display: inline-flex;
    gap: 0.375rem;
    align-items: center;
  }
  .one {
    margin-right: 0.25rem;
  }
  .one span,
  .btn span {
    color: var(--soft);
    font-weight: 400;
  }
  b {
    font-weight: 600;
  }
  /* As the bars are drawn. */
  i {
    width: 1rem;
    height: 0.625rem;
    border-bottom: 2px solid var(--ink);
    background: var(--none-fill);
  }
  .dashed {
    border: 1px dashed var(--none);
    background: none;
  }
  .isShown {
    border-color: var(--ink);
  }
</style>
