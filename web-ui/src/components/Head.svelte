<!-- The sentence, what one would ask or do next, the votes, and who hears whom. -->
<script lang="ts">
  import { healAll, startNode } from '../lib/actions';
  import { course } from '../lib/course.svelte';
  import { den } from '../lib/den.svelte';
  import { headline, pieces } from '../lib/headline';
  import { replay } from '../lib/replay';
  import { motion } from '../lib/theme.svelte';
  import { clock } from '../lib/words';
  import { answer } from '../sim/answer';
  import { simulator } from '../sim/presence.svelte';
  import { sim } from '../sim/sim.svelte';
  import { asked, questions as possible } from '../sim/questions';
  import { named } from '../sim/words';
  import ActionButton from './ActionButton.svelte';
  import ForceQuorum from './ForceQuorum.svelte';
  import Icon from './Icon.svelte';
  import Links from './Links.svelte';
  import Votes from './Votes.svelte';

  /** So long an incident can be shown again, ms. */
  const AGAIN_MS = 300_000;
  const live = $derived(
    headline({
      isConnected: den.connection.kind === 'live',
      isSilent: den.isSilent,
      isQuorumLost: den.quorumLost,
      isInGrace: den.cluster?.InGrace === true,
      answeredBy: den.cluster?.AnsweredBy ?? null,
      nodes: den.nodes,
      groups: den.groups,
      quorum: den.quorum,
      lab: den.lab,
      lanes: den.lanes,
      incidents: course.incidents,
      at: den.shownAt,
    }),
  );
  /** A lesson says only how things stand: what comes is the question. */
  const told = $derived(
    sim.isFromLive && sim.isOn && sim.deed !== null
      ? answer(sim.deed.texts, sim.outcome, sim.forecast, sim.isLater)
      : null,
  );
  const stopped = $derived((den.lab?.Nodes ?? []).filter((node) => node.Process === 'stopped'));
  const running = $derived(
    den.nodes
      .filter((node) => node.State !== 'Down' && !stopped.some((one) => one.Name === node.Name))
      .map((node) => node.Name),
  );
  /** In a simulation the same ones as before it: each is put to the copy as it was. */
  const questions = $derived(possible(sim.isOn ? sim.runners : running));
  /** Who could be next when all has come to rest. */
  const next = $derived(sim.isOn && sim.deed !== null && running.length > 1 ? running[0] : undefined);
  /** What has just happened can be seen again. */
  const fresh = $derived(
    course.incidents[0] !== undefined &&
      course.incidents[0].away !== '' &&
      den.now - Math.min(course.incidents[0].until, den.now) < AGAIN_MS
      ? course.incidents[0]
      : null,
  );
  const isAsked = (acts: string[]) => sim.deed?.texts.join() === acts.join();
</script>

<section
  class="head"
  data-testid="head"
  data-quorum={den.quorumLost ? 'lost' : 'kept'}
  data-sign={told === null ? live.sign : 'sim'}
>
  <div
    class="state"
    class:alarm={told === null && live.sign === 'alarm'}
    class:grey={told === null && live.sign === 'grey'}
    class:sim={told !== null}
  >
    <span class="sign"><Icon name={told === null ? live.icon : 'ask'} size={22} /></span>
    <h1 data-testid="headline">{told?.title ?? live.title}</h1>
    <p aria-live="polite" data-testid="subline">
      {#each pieces(told?.text ?? live.text) as piece, i (i)}{#if piece.isBold}<b>
            {piece.text}
          </b>{:else}{piece.text}{/if}{/each}
    </p>
    <div class="ask">
      {#if den.lookingAt !== null}
        <span>You are looking back at {clock(den.lookingAt)}.</span>
        <button type="button" class="btn" data-testid="back-to-now" onclick={() => (den.lookingAt = null)}>
          <Icon name="back" size={13} />Back to now
        </button>
      {:else if (den.quorumLost || den.isSilent) && den.lab !== null}
        <ActionButton action={healAll()} text="Start and repair everything" icon="heal" testid="heal-all" main />
        {#if stopped.length > 1}{#each stopped.slice(0, 3) as node (node.Name)}<ActionButton
              action={startNode(node.Name)}
              text="Start {node.Name}"
              icon="play"
            />{/each}{/if}
        {#if !den.isSilent}<ForceQuorum />{/if}
      {:else}
        {#if !sim.isOn}
          {#each stopped.slice(0, 3) as node (node.Name)}<ActionButton
              action={startNode(node.Name)}
              text="Start {node.Name}"
              icon="play"
            />{/each}
          {#if stopped.length > 1 || den.lab?.Links.some((link) => link.Cut || (link.CutOn ?? []).length > 0) || den.lab?.Nodes.some((node) => node.StorageCut)}<ActionButton
              action={healAll()}
              text="Repair everything"
              icon="heal"
              testid="heal-all"
            />{/if}
          {#if fresh !== null && motion(1) > 0}<button
              type="button"
              class="btn"
              data-testid="replay"
              title="The last incident once more, at half speed"
              onclick={() => replay(fresh.from, fresh.until)}
            >
              <Icon name="retry" size={13} />Replay
            </button>{/if}
        {/if}
        {#if simulator.isThere && questions.length > 0 && (!sim.isOn || sim.isFromLive)}
          <span>What if</span>
          {#each questions as acts (acts.join())}
            <button
              type="button"
              class="btn what"
              class:asked={isAsked(acts)}
              disabled={sim.isBusy}
              data-testid="what-if-{acts[0]}"
              onclick={() => sim.whatIf(acts)}
            >
              {asked(acts)}?
            </button>
          {/each}
          {#if next !== undefined}<button
              type="button"
              class="btn what"
              disabled={sim.isBusy}
              data-testid="what-then"
              onclick={() => sim.also([`kill ${named(next)}`])}
            >
              then {next} dies, too?
            </button>{/if}
        {/if}
      {/if}
    </div>
    {#if sim.problem !== null && !sim.isOn}<p class="problem" role="alert">{sim.problem}</p>{/if}
  </div>
  {#if den.quorum !== null}<Votes quorum={den.quorum} />{/if}
  {#if den.lab !== null}<Links />{/if}
</section>

<style>
  .ask .btn.asked {
    border-style: solid;
    font-weight: 600;
    background: var(--sim-wash);
  }
  .problem {
    color: var(--bad);
  }
</style>
