<!--
  The plan and the limits of a study, as sentences with fields. Their values are kept in the
  address.
-->
<script lang="ts" module>
  import type { Values } from './study-run.svelte';

  /** The query parameter of each value, by its name in Rust. */
  export const PLAN = {
    Property: 'vary',
    Subject: 'lose',
    From: 'from',
    To: 'to',
    DropoutsPerDay: 'dropouts',
    MeanDropoutS: 'length',
    Runs: 'runs',
  };
  export const LIMITS = { OutageS: 'outage', FalseFailoversPerYear: 'false' };
  const TEXT_FIELDS = ['Property', 'Subject'];
  const WHOLE_NUMBERS = ['From', 'To', 'Runs'];

  /**
   * The values that a query gives. An invalid number becomes 0, which the simulator reports as an
   * error in that field.
   */
  export function readValues(fields: Record<string, string>, query: URLSearchParams): Values {
    const values: Values = {};
    for (const [field, name] of Object.entries(fields)) {
      const text = query.get(name);
      if (text === null) continue;
      const pattern = WHOLE_NUMBERS.includes(field) ? /^\d{1,9}$/ : /^\d{0,12}\.?\d{1,9}$/;
      if (TEXT_FIELDS.includes(field)) values[field] = text;
      else values[field] = pattern.test(text) ? Number(text) : 0;
    }
    return values;
  }
</script>

<script lang="ts">
  import { router } from '../../stores/router.svelte';
  import type { StudyRun } from './study-run.svelte';

  let { run }: { run: StudyRun } = $props();

  const PARAMETERS = { ...PLAN, ...LIMITS };

  const id = $props.id();
  const design = $derived(run.design);
  const conclusion = $derived(run.results?.Conclusion);
  const problem = $derived(run.planProblem ?? run.limitProblem);
  const subjectKind = $derived(design?.AreSubjectsSites ? 'site ' : '');
  const set = (field: keyof typeof PARAMETERS, text: string) =>
    router.setQuery({ [PARAMETERS[field]]: text.trim() || null });
</script>

{#snippet number(
  field: keyof typeof PARAMETERS,
  label: string,
  defaultValue: number | undefined,
  unit = '',
)}
  {const isInvalid = $derived(problem?.Field === field)}
  <span class={['input', { invalid: isInvalid }]}>
    <input
      aria-label={label}
      aria-invalid={isInvalid}
      aria-describedby={isInvalid ? id : undefined}
      inputmode="decimal"
      value={router.query.get(PARAMETERS[field]) ?? defaultValue ?? ''}
      onchange={(event) => set(field, event.currentTarget.value)}
    />{#if unit !== ''}<span>{unit}</span>{/if}
  </span>
{/snippet}

<div class="prose">
  <p>
    Vary
    <span class={['input', { invalid: problem?.Field === 'Property' }]}>
      <select
        aria-label="Property to vary"
        value={design?.Property}
        onchange={(event) =>
          router.setQuery({ [PLAN.Property]: event.currentTarget.value, from: null, to: null })}
      >
        {#each design?.Properties ?? [] as name (name)}<option value={name}>{name}</option>{/each}
      </select>
    </span>
    from {@render number('From', 'Lowest value', design?.From)} to
    {@render number('To', 'Highest value', design?.To)}, with
    {@render number('Runs', 'Runs at each value', design?.Runs)} runs each. Assume that
    <span class={['input', { invalid: problem?.Field === 'Subject' }]}>
      <select
        aria-label="Node or site that fails"
        value={design?.Subject}
        onchange={(event) => set('Subject', event.currentTarget.value)}
      >
        {#each design?.Subjects ?? [] as { Name } (Name)}<option value={Name}>
            {subjectKind}{Name}
          </option>{/each}
      </select>
    </span>
    can fail, and that its network drops out
    {@render number('DropoutsPerDay', 'Dropouts per day', design?.DropoutsPerDay)} times a day, for
    {@render number('MeanDropoutS', 'Mean dropout duration', design?.MeanDropoutS, 's')} on average. Accept
    up to
    {@render number('OutageS', 'Longest outage', conclusion?.OutageLimitS, 's')} of downtime and
    {@render number(
      'FalseFailoversPerYear',
      'False failovers per year',
      conclusion?.RateLimitPerYear,
    )} false failovers per year.
  </p>
  {#if problem !== null}
    <p class="error-text" {id} role="alert" data-testid="study-problem">
      {problem.Problem} <a href={router.pathHref}>Restore defaults</a>
    </p>
  {/if}
</div>

<style>
  .prose {
    padding: 0.25rem 1rem;
  }
  input {
    min-width: 1ch;
  }
</style>
