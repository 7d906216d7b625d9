<!--
  In a presentation, this replaces the lanes and the story: the client's lane, with the steps of the
  incident above and below it in turn.
-->
<script lang="ts">
  import { timeline } from '../stores/timeline.svelte';
  import { roleShapes, remPx } from '../timeline/lane-layout';
  import LaneTrack from '../timeline/LaneTrack.svelte';
  import { placeMarks } from '../timeline/mark-layout';
  import { formatOffset } from '../ui/format';
  import type { LabClient } from './client-results';
  import ClientTrack from './ClientTrack.svelte';

  /** Without a client, the lane is that of a role in the incident. */
  let { client }: { client: LabClient | null } = $props();

  /** More steps show only their labels. */
  const MAX_SENTENCES = 4;
  const BADGE_REM = 1.5;
  /** The steps' text is this much larger than a label on the axis. */
  const TEXT_SCALE = 1.2;

  const incident = $derived(timeline.incident);
  const role = $derived(
    timeline.roles.find(({ Name }) => incident?.Roles.includes(Name)) ?? timeline.roles[0],
  );

  /** The steps above the lane, and those below it. */
  const rows = $derived.by(() => {
    const steps = (incident?.Steps ?? [])
      .map((step, i) => ({ ...step, number: i + 1 }))
      .filter(({ At }) => At >= timeline.axis.from && At <= timeline.axis.to);

    return [0, 1].map((parity) => {
      const own = steps.filter((_, i) => i % 2 === parity);
      const place = (texts: string[]) => {
        const marks = own.map(({ At }, i) => ({
          x: timeline.axis.x(At) * timeline.width,
          labelWidth: TEXT_SCALE * timeline.labelWidth(texts[i] ?? ''),
        }));
        return placeMarks(marks, BADGE_REM * timeline.remPx, timeline.width);
      };

      // A sentence that has no room gives way to its label.
      const sentences = own.map((step) =>
        steps.length > MAX_SENTENCES ? step.Label : step.Summary,
      );
      const trial = place(sentences);
      const texts = own.map((step, i) => (trial[i]?.labelSide && sentences[i]) || step.Label);
      const places = place(texts);
      return own.map((step, i) => ({ ...step, text: texts[i], ...places[i] }));
    });
  });

  function measure(width: number): void {
    if (width > 0) [timeline.width, timeline.remPx] = [width, remPx()];
  }
</script>

{#snippet steps(row: (typeof rows)[number] | undefined, position: 'above' | 'below')}
  <div class={position}>
    {#each row ?? [] as step (step.number)}
      <p
        class={[step.labelSide, { future: step.At > timeline.at }]}
        style:left="{step.centre}px"
        data-testid="strip-step"
      >
        <span class="step-number">{step.number}</span>
        {#if step.labelSide !== null}
          <b>{step.text}</b>
          <small>{formatOffset(step.At - (incident?.From ?? 0))}</small>
        {/if}
      </p>
    {/each}
  </div>
{/snippet}

<section class="panel" aria-label="What happened" data-testid="step-strip">
  <b>{client === null ? role?.Name : `${client.Group} client`}</b>
  <div class="axis-area" bind:clientWidth={null, measure}>
    {@render steps(rows[0], 'above')}
    {#if client !== null}
      <ClientTrack {client} />
    {:else if role !== undefined}
      <LaneTrack view={timeline} shapes={roleShapes(role)} name={role.Name} />
    {/if}
    {@render steps(rows[1], 'below')}
  </div>
</section>

<style>
  .panel {
    --row-background: var(--surface);
    display: grid;
    grid-template-columns: fit-content(12rem) minmax(0, 1fr);
    align-items: center;
    gap: 0.75rem;
    padding: 0.375rem 1rem;
  }
  .axis-area {
    display: grid;
    grid-template-rows: 2.125rem 1.25rem 2.125rem;
  }
  .above,
  .below {
    position: relative;
  }
  p {
    position: absolute;
    inset-block: 0;
    display: grid;
    grid-template: 'number text' 1.25rem 'stem time' 0.875rem / 1.25rem auto;
    align-items: center;
    column-gap: 0.375rem;
    translate: -0.625rem;
    line-height: 1;
    white-space: nowrap;
  }
  .below p {
    grid-template: 'stem time' 0.875rem 'number text' 1.25rem / 1.25rem auto;
  }
  p.before {
    translate: calc(0.625rem - 100%);
    direction: rtl;
  }
  p > * {
    justify-self: start;
    unicode-bidi: plaintext;
  }
  p::before {
    content: '';
    grid-area: stem;
    place-self: stretch center;
    border-left: 2px solid var(--line-strong);
  }
  .step-number {
    grid-area: number;
    width: 1.25rem;
    height: 1.25rem;
  }
  p b {
    grid-area: text;
    font-size: 0.9375rem;
  }
  small {
    grid-area: time;
    color: var(--soft);
    font-size: 0.75rem;
    direction: ltr;
  }
  .future {
    visibility: hidden;
  }
</style>
