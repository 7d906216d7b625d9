<!-- What was found out about a resource library: the verdict first, what is wrong next, and the rest when asked. -->
<script lang="ts">
  import { verdict, type Inspection, type Test } from '../lib/library';
  import Facts from './Facts.svelte';
  import Icon from './Icon.svelte';

  let { report }: { report: Inspection | Test } = $props();
  const said = $derived(verdict(report));
  /** What went wrong stands first. */
  const cases = $derived(
    report.kind === 'test'
      ? [...report.cases].sort((a, b) => Number(b.verdict === 'failed') - Number(a.verdict === 'failed'))
      : [],
  );
</script>

<section data-testid="library-report" data-good={said.isGood}>
  <p class="verdict" class:bad={!said.isGood}>
    <Icon name={said.isGood ? 'check' : 'cross'} /><b>{said.text}</b> <span class="mono">{report.file}</span>
  </p>
  {#if report.kind === 'inspect'}
    <ul>
      {#each report.problems as problem, i (i)}<li class="bad">{problem}</li>{/each}
      {#each report.warnings as warning, i (i)}<li>{warning}</li>{/each}
    </ul>
    <Facts facts={report.facts} />
  {:else}
    <table aria-label="Cases">
      <tbody>
        {#each cases as one, i (i)}
          <tr class:bad={one.verdict === 'failed'}>
            <td>{one.verdict}</td><th scope="row">{one.name}</th><td>
              {one.text}{#if one.verdict === 'failed'}<small>Rule: {one.about}</small>{/if}
            </td>
          </tr>
        {/each}
      </tbody>
    </table>
  {/if}
</section>

<style>
  section {
    display: grid;
    gap: 0.625rem;
  }
  .verdict {
    display: flex;
    flex-wrap: wrap;
    gap: 0.5rem;
    align-items: center;
    margin: 0;
  }
  .bad {
    color: var(--bad);
  }
  li {
    padding-left: 0.75rem;
    border-left: 2px solid currentColor;
  }
  table {
    border-collapse: collapse;
  }
  th,
  td {
    padding: 0.25rem 0.75rem 0.25rem 0;
    border-top: 1px solid var(--line);
    text-align: left;
    vertical-align: top;
    font-weight: 400;
    overflow-wrap: anywhere;
  }
  th {
    font-weight: 600;
  }
  td:first-child {
    white-space: nowrap;
  }
  small {
    display: block;
    color: var(--soft);
  }
</style>
