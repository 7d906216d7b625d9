<!-- The time of one row: what was forecast, what was, and how it went in the other course when two are compared. -->
<script lang="ts">
  import type { About } from '../drawing/drawing';
  import Lane from '../drawing/Lane.svelte';
  import { course } from '../lib/course.svelte';
  import type { Lane as Lanes } from '../lib/lanes';
  import Forecast from './Forecast.svelte';

  interface Props {
    kind: 'Node' | 'Group' | 'Votes' | 'Witness';
    name: string;
    missing: string;
    width: number;
    about?: About;
  }
  let { kind, name, missing, width, about = [] }: Props = $props();

  const lane = $derived(
    kind === 'Node'
      ? course.nodeLane(name)
      : kind === 'Group'
        ? course.groupLane(name)
        : kind === 'Votes'
          ? course.together?.votes
          : (course.together?.witness ?? undefined),
  );
  const other = $derived.by((): Lanes<string> | undefined => {
    const beside = course.beside;
    if (beside === null) return undefined;
    if (kind === 'Votes') return beside.together.votes;
    if (kind === 'Witness') return beside.together.witness ?? undefined;
    return (kind === 'Node' ? beside.lanes.nodes : beside.lanes.groups).find((one) => one.name === name);
  });
  /** What went alike is drawn once. */
  const told = (one: Lanes<string> | undefined) =>
    JSON.stringify(one?.spans.map(({ from, look, owner, texts }) => [from, look, owner, texts]));
  const isOther = $derived(other !== undefined && told(other) !== told(lane));
  const notes = $derived(course.notes(kind === 'Node' || kind === 'Group' ? `${kind} ${name}` : kind.toLowerCase()));
  const colour = $derived(kind === 'Node' ? name : null);
</script>

<div class="time" role="cell">
  {#if kind === 'Group'}<Forecast group={name} {width} />{/if}
  <Lane on={course} spans={lane?.spans ?? []} title={name} name={colour} {missing} {width} {notes} {about} />
  {#if isOther && course.beside !== null}<Lane
      on={course.beside.on}
      spans={other?.spans ?? []}
      title="{name} in the other course"
      name={colour}
      {missing}
      {width}
      {about}
      isOther
    />{/if}
</div>

<style>
  .time {
    display: flex;
    flex-direction: column;
    height: 100%;
    min-width: 0;
    margin-left: 0.75rem;
  }
  @media (max-width: 700px) {
    .time {
      grid-column: 1 / -1;
      height: 1.75rem;
      margin: 0 0 0.25rem 1rem;
    }
    .time:not(:has(:global(.gap))) {
      display: none;
    }
  }
</style>
