<!--
  The control for one property: a choice, a duration with its unit, or text. An empty value is the
  default, in grey.
-->
<script lang="ts">
  import { DURATION_UNITS, fromMs, naturalUnit, toMs, type DurationUnit } from './durations';
  import type { Field } from './types';

  interface Props {
    field: Field;
    /** Null if the field edits several resources whose values differ. */
    value: string | null;
    onchange: (value: string) => void;
    id?: string;
    /** The id of the element with its help and errors. */
    describedBy?: string;
    isInvalid?: boolean;
    /** Within a sentence, the default is shown without its explanation. */
    isInline?: boolean;
    onfocus?: () => void;
  }
  let {
    field,
    value,
    onchange,
    id,
    describedBy,
    isInvalid = false,
    isInline = false,
    onfocus,
  }: Props = $props();

  /** The text as typed. It is shown for as long as `value` equals the value that it produced. */
  let typed = $state<{ text: string; value: string; unit: DurationUnit } | null>(null);

  const current = $derived(typed?.value === value ? typed : null);
  const isDuration = $derived(field.Unit === 'ms');
  const isLargest = $derived(field.MaximumName != null && value === String(field.Maximum));
  const unit = $derived(
    current?.unit ?? (isDuration ? naturalUnit(value || (field.Default ?? '')) : 'ms'),
  );
  const text = $derived.by(() => {
    if (current !== null) return current.text;
    if (isLargest) return field.MaximumName ?? '';
    return isDuration ? fromMs(value ?? '', unit) : (value ?? '');
  });

  const choices = $derived(
    field.Choices.map((choice) => ({ name: choice.Name, value: String(choice.Value) })),
  );
  const placeholder = $derived.by(() => {
    if (value === null) return 'mixed';
    if (field.Default == null)
      return field.DefaultNote ?? (field.Type === 'REG_MULTI_SZ' ? 'value1; value2' : '');

    const shown =
      choices.find((choice) => choice.value === field.Default)?.name ?? fromMs(field.Default, unit);
    if (isInline) return shown;
    const defaultText = isDuration || choices.length > 0 ? shown : field.Default;
    return `${defaultText} (${field.DefaultNote ?? 'default'})`;
  });

  /** The choice that the empty option represents, so that an inline menu lists it only once. */
  const defaultChoice = $derived(isInline && value !== null ? field.Default : null);
  const otherChoices = $derived(choices.filter((choice) => choice.value !== defaultChoice));
  const hasRange = $derived(field.Maximum != null && field.Maximum < 2 ** 32 - 1);

  function change(newText: string, newUnit: DurationUnit): void {
    const converted =
      newText.trim() === field.MaximumName ? String(field.Maximum) : toMs(newText, newUnit);
    typed = { text: newText, value: converted, unit: newUnit };
    if (converted !== value) onchange(converted);
  }
</script>

<span
  class={['input', { invalid: isInvalid, default: choices.length > 0 && !value }]}
  data-property={field.Name}
>
  {#if choices.length > 0}
    <select
      {id}
      aria-label={id === undefined ? field.Name : undefined}
      aria-describedby={describedBy}
      aria-invalid={isInvalid}
      value={value === defaultChoice ? '' : (value ?? '')}
      {onfocus}
      onchange={(event) => onchange(event.currentTarget.value)}
    >
      <option value="">{placeholder || 'not set'}{isInline && value ? ' (default)' : ''}</option>
      {#each otherChoices as choice (choice.value)}<option value={choice.value}>
          {choice.name}
        </option>{/each}
      {#if value && !choices.some((choice) => choice.value === value)}<option {value}>
          {value}
        </option>{/if}
    </select>
  {:else}
    <input
      {id}
      aria-label={id === undefined ? field.Name : undefined}
      aria-describedby={describedBy}
      aria-invalid={isInvalid}
      aria-required={field.Required}
      autocomplete="off"
      spellcheck="false"
      size={isInline ? Math.max(1, (text || placeholder).length) : undefined}
      {placeholder}
      value={text}
      {onfocus}
      oninput={(event) => change(event.currentTarget.value, unit)}
    />
    {#if isDuration}
      <select
        class="unit"
        aria-label="Unit of {field.Name}"
        value={unit}
        {onfocus}
        onchange={(event) => change(text, event.currentTarget.value as DurationUnit)}
      >
        {#each DURATION_UNITS as each (each)}<option>{each}</option>{/each}
      </select>
    {:else if field.Unit != null}<span>{field.Unit}</span>
    {:else if hasRange && !isInline}<span>{field.Minimum ?? 0} to {field.Maximum}</span>{/if}
  {/if}
</span>

<style>
  .input select.unit {
    flex: none;
    width: auto;
    field-sizing: content;
    color: var(--faint);
    font-weight: 400;
  }
  .input select.unit:focus-visible {
    color: var(--ink);
    text-decoration: underline;
  }
  input {
    text-overflow: ellipsis;
  }
</style>
