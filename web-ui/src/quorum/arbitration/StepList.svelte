<!--
  The numbered steps of a sequence diagram as sentences. Clicking a step's time moves the diagram's
  player to that step.
-->
<script lang="ts">
  import { formatOffset, type Step } from './sequence';

  let {
    steps,
    origin,
    time = $bindable(),
  }: { steps: Step[]; origin: number; time: number | null } = $props();

  const currentAt = $derived(steps.findLast((step) => time !== null && step.At <= time)?.At);
</script>

<ol>
  {#each steps as step, i (i)}
    <li
      class={{ violation: step.IsViolation }}
      aria-current={step.At === currentAt ? 'step' : undefined}
      data-testid="step"
      data-node={step.Node}
    >
      <i class={['step-number', { 'error-text': step.IsViolation }]}>{i + 1}</i>
      <button
        type="button"
        class="link"
        title="Show the diagram up to this step"
        onclick={() => (time = step.At)}
      >
        {formatOffset(step.At - origin)}
      </button>
      <div>
        <b>{step.IsViolation ? step.Text : step.Node}</b>{step.IsViolation ? '' : ` ${step.Text}`}
        {#each step.Details as detail, j (j)}<small>{detail}</small>{/each}
      </div>
      {#if step.Location !== null}
        <code
          title="The most recent device call was made at {step.Location}"
          data-testid="source-line"
        >
          {step.Location.replace(/^.*[\\/]/, '')}
        </code>
      {/if}
    </li>
  {/each}
</ol>

<style>
  ol {
    padding: 0.4375rem 0;
  }
  li {
    display: grid;
    grid-template-columns: 1.125rem 3.75rem minmax(0, 1fr) auto;
    gap: 0.625rem;
    align-items: baseline;
    padding: 0.25rem 1rem;
    color: var(--soft);
    overflow-wrap: anywhere;
  }
  li[aria-current] {
    background: var(--sunken);
    box-shadow: inset 3px 0 0 var(--ink);
  }
  li.violation {
    background: var(--bad-wash);
  }
  b {
    color: var(--ink);
  }
  .violation b {
    color: var(--bad);
  }
  button {
    font: 0.75rem/1.5rem var(--mono);
    text-align: left;
    white-space: nowrap;
  }
  code {
    font-size: 0.75rem;
  }
  @media (max-width: 40rem) {
    li {
      grid-template-columns: 1.125rem 3.75rem minmax(0, 1fr);
      row-gap: 0;
    }
    code {
      grid-column: 3;
    }
  }
  small {
    display: block;
    font-size: 0.75rem;
  }
</style>
