<!--
  A property in a form: its name, its control, what is wrong with it, and its help while it has the
  focus.
-->
<script lang="ts">
  import FieldInput from './FieldInput.svelte';
  import type { Field, Finding } from './types';

  interface Props {
    field: Field;
    value: string;
    onchange: (value: string) => void;
    problems?: readonly Finding[];
  }
  let { field, value, onchange, problems = [] }: Props = $props();
  const id = $props.id();

  /** A message with more characters than this extends under the label. */
  const LONG_MESSAGE = 70;

  function accept(suggestion: string): void {
    onchange(suggestion);
    document.getElementById(id)?.focus();
  }
</script>

<div class="form-row" data-testid="field-{field.Name}" title={field.Help}>
  <label for={id}>
    {field.Name}
    {#if field.Required}<small>required</small>{/if}
  </label>
  <FieldInput
    {id}
    {field}
    {value}
    {onchange}
    describedBy="{id}-notes"
    isInvalid={problems.length > 0}
  />
  <div
    class={['notes', { long: problems.some((problem) => problem.Message.length > LONG_MESSAGE) }]}
    id="{id}-notes"
  >
    {#each problems as { Message: message, Suggestion: suggestion }, i (i)}
      <p class="error-text" role="alert">
        {message}
        {#if suggestion != null}
          <button type="button" class="link" onclick={() => accept(suggestion)}>
            Use {suggestion}
          </button>
        {/if}
      </p>
    {/each}
    {#if field.Help != null}<p class="help">{field.Help}</p>{/if}
  </div>
</div>

<style>
  .form-row {
    position: relative;
    row-gap: 0;
  }
  .notes {
    grid-column: -2;
    font-size: 0.75rem;
    line-height: 1.35;
    overflow-wrap: anywhere;
  }
  .notes.long {
    grid-column: 1 / -1;
  }
  .error-text {
    padding-top: 0.1875rem;
  }
  /* It floats, so that a click below is not missed when the focus leaves. */
  .help {
    display: none;
    position: absolute;
    z-index: 2;
    right: 0;
    bottom: calc(100% + 0.125rem);
    max-width: 100%;
    padding: 0.1875rem 0.5rem;
    border-radius: 5px;
    background: var(--ink);
    color: var(--surface);
    pointer-events: none;
  }
  .form-row:focus-within .help {
    display: block;
  }
</style>
