<!-- A report on a resource library: the verdict, then problems, then details. -->
<script lang="ts">
  import { summarizeReport, type Inspection, type TestReport } from '../api/library-report';
  import KeyValueList from '../ui/KeyValueList.svelte';
  import Icon from '../ui/Icon.svelte';

  let { report }: { report: Inspection | TestReport } = $props();

  const summary = $derived(summarizeReport(report));
  /** Failed cases first. */
  const cases = $derived(
    report.kind === 'test'
      ? [...report.cases].sort(
          (a, b) => Number(b.verdict === 'failed') - Number(a.verdict === 'failed'),
        )
      : [],
  );
</script>

<section data-testid="library-report" data-good={summary.isGood}>
  <p class={['verdict', { bad: !summary.isGood }]}>
    <Icon name={summary.isGood ? 'check' : 'cross'} /><b>{summary.text}</b>
    <span class="mono">{report.file}</span>
  </p>
  {#if report.kind === 'inspect'}
    <ul>
      {#each report.problems as problem, i (i)}<li class="bad">{problem}</li>{/each}
      {#each report.warnings as warning, i (i)}<li>{warning}</li>{/each}
    </ul>
    <KeyValueList facts={report.facts} />
  {:else}
    <table aria-label="Test cases">
      <tbody>
        {#each cases as testCase, i (i)}
          <tr class={{ bad: testCase.verdict === 'failed' }}>
            <td>{testCase.verdict}</td><th scope="row">{testCase.name}</th><td>
              {testCase.text}{#if testCase.verdict === 'failed'}<small>
                  Rule: {testCase.rule}
                </small>{/if}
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
