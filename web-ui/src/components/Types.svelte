<!--
  Resource types, a row each. Opened: who uses it, what its library did wrong in this cluster, its properties, and the reports of
  `cluster dll inspect` and `cluster dll test`: a lab runs them, others bring them as files.
-->
<script lang="ts">
  import { quoted, setTypeProperty } from '../lib/actions';
  import { part } from '../lib/api/client';
  import { den } from '../lib/den.svelte';
  import { desk } from '../lib/desk.svelte';
  import { Fetched } from '../lib/fetched.svelte';
  import { libraryReport, type Inspection, type Test } from '../lib/library';
  import { clock } from '../lib/words';
  import CheckLibrary from './CheckLibrary.svelte';
  import Icon from './Icon.svelte';
  import LibraryReport from './LibraryReport.svelte';
  import ObjectProperties from './ObjectProperties.svelte';

  interface Type {
    Name: string;
    DisplayName: string;
    DllName: string;
    Resources: string[];
  }
  interface Finding {
    Node: string;
    Kind: string;
    DllName: string;
    ResourceType: string;
    EntryPoint?: string | null;
    Call: string;
    Text: string;
    Count: number;
    Last: string;
  }
  const types = new Fetched<Type[]>();
  const findings = new Fetched<Finding[]>();
  $effect(() => {
    void den.live?.Cluster.Applied;
    void types.load('/resource-types');
    void findings.load('/dll/findings');
  });

  let open = $state<string | null>(null);
  let reports = $state.raw<readonly (Inspection | Test)[]>([]);
  let problem = $state<string | null>(null);
  /** Those of a library whose type cannot be told belong to each type of it. */
  const of = (type: Type) =>
    (findings.value ?? []).filter(
      (one) => one.ResourceType === type.Name || (one.ResourceType === '' && one.DllName === type.DllName),
    );
  const file = (path: string) => path.split(/[\\/]/).at(-1)?.toLowerCase();
  const about = (type: Type) =>
    reports.filter((one) =>
      one.kind === 'test'
        ? one.type === type.Name
        : one.types.includes(type.Name) || file(one.file) === file(type.DllName),
    );
  /** What nobody registered yet. */
  const strangers = $derived(reports.filter((one) => !(types.value ?? []).some((type) => about(type).includes(one))));
  const commands = (type: Type) => [
    `cluster dll inspect ${quoted(type.DllName)} --json > inspect.json`,
    `cluster dll test ${quoted(type.DllName)} --type ${quoted(type.Name)} --json > test.json`,
  ];

  function add(report: Inspection | Test): void {
    reports = [report, ...reports.filter((one) => one.kind !== report.kind || one.file !== report.file)];
  }
  async function take(list: FileList | null | undefined): Promise<void> {
    problem = null;
    // The list is empty as soon as the field is.
    for (const chosen of [...(list ?? [])]) {
      const report = libraryReport(await chosen.text());
      if (report === null)
        problem = `${chosen.name} is not a report. Make one with: cluster dll test LIBRARY --type TYPE --json > test.json`;
      else {
        add(report);
        open = (types.value ?? []).find((type) => about(type).includes(report))?.Name ?? open;
      }
    }
  }
</script>

<div
  role="group"
  aria-label="Resource types"
  ondragover={(event) => event.preventDefault()}
  ondrop={(event) => (event.preventDefault(), void take(event.dataTransfer?.files))}
>
  {#each strangers as report (report.kind + report.file)}
    <section class="inside one">
      <LibraryReport {report} />
      <p>No type of it is registered: <code class="mono">cluster restype register NAME --dll {report.file}</code></p>
    </section>
  {/each}
  {#each types.value ?? [] as type (type.Name)}
    {@const wrong = of(type)}
    {@const isOpen = open === type.Name}
    <button
      type="button"
      class="plain row"
      aria-expanded={isOpen}
      data-testid="type-{type.Name}"
      onclick={() => (open = isOpen ? null : type.Name)}
    >
      <Icon name={isOpen ? 'down' : 'right'} size={12} /><b>{type.Name}</b><span class="mono">{type.DllName}</span>
      <span>{type.Resources.length === 0 ? 'not used' : type.Resources.join(', ')}</span>
      <span class:bad={wrong.length > 0}>
        {wrong.length === 0 ? '' : `${wrong.length} ${wrong.length === 1 ? 'mistake' : 'mistakes'}`}
      </span>
    </button>
    {#if isOpen}
      <section class="inside" aria-label={type.Name} data-testid="type-panel">
        <div>
          <h3>In this cluster</h3>
          <p>
            {#each type.Resources as name (name)}<button
                type="button"
                class="btn"
                onclick={() => ((desk.page = 'board'), desk.select({ Kind: 'Resource', Name: name }))}
              >
                {name}
              </button>
            {:else}No resource is of this type.{/each}
          </p>
          <ul>
            {#each wrong as one, i (i)}
              <li class="bad">
                {one.Text}
                <small>
                  {one.Kind}{one.Call === '' ? '' : ` of ${one.Call}`}{one.EntryPoint ? ` in ${one.EntryPoint}` : ''} on {one.Node},
                  {one.Count}×, last at {clock(Date.parse(one.Last))}
                </small>
              </li>
            {:else}
              <li>
                {findings.problem ?? (findings.value === null ? 'Asking…' : 'Its library has done nothing wrong here.')}
              </li>
            {/each}
          </ul>
          <ObjectProperties
            path="/resource-types/{part(type.Name)}"
            set={(name, value) => setTypeProperty(type.Name, name, value)}
          />
        </div>
        <div>
          <h3>Reports of the library</h3>
          {#if den.lab !== null}<CheckLibrary type={type.Name} library={type.DllName} done={add} />{/if}
          {#each about(type) as report (report.kind + report.file)}<LibraryReport
              {report}
            />{:else}{#if den.lab === null}<p>None yet. These commands write them; drop the files here.</p>{/if}{/each}
          {#if den.lab === null}<pre class="mono">{commands(type).join('\n')}</pre>{/if}
        </div>
      </section>
    {/if}
  {:else}
    <p class="note">{types.problem ?? 'Asking…'}</p>
  {/each}
  {#if problem !== null}<p class="note bad" role="alert">{problem}</p>{/if}
  <p class="note">
    Is a library fit for use? Drop the report of <code class="mono">cluster dll inspect</code> or
    <code class="mono">cluster dll test</code>
    here, or
    <label class="link">
      choose one<input
        type="file"
        accept=".json"
        multiple
        class="unseen"
        data-testid="library-file"
        onchange={(event) => (void take(event.currentTarget.files), (event.currentTarget.value = ''))}
      />
    </label>. Both run beside the library and not in the cluster.
  </p>
</div>

<style>
  .row {
    display: grid;
    grid-template-columns: 1rem 17rem minmax(0, 1fr) minmax(0, 1fr) 6rem;
    gap: 0.5rem;
    align-items: center;
    width: 100%;
    min-height: 2.125rem;
    padding: 0.25rem 1rem;
    border-top: 1px solid var(--line);
  }
  .row:first-child {
    border-top: 0;
  }
  .row:hover {
    background: var(--sunken);
  }
  .row span {
    overflow: hidden;
    text-overflow: ellipsis;
    color: var(--soft);
  }
  .inside {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 1fr);
    gap: 2rem;
    padding: 0.5rem 1rem 1.25rem 2.5rem;
    background: var(--sunken);
    font-size: 0.8125rem;
  }
  .inside.one {
    grid-template-columns: minmax(0, 1fr);
    gap: 0.5rem;
    padding: 1rem;
    border-radius: 0.625rem 0.625rem 0 0;
  }
  .inside > div {
    display: grid;
    align-content: start;
    gap: 0.625rem;
  }
  h3 {
    margin-top: 0.5rem;
    color: var(--faint);
    font-size: 0.75rem;
    font-weight: 500;
  }
  small {
    display: block;
    color: var(--soft);
  }
  pre {
    overflow-x: auto;
    padding: 0.5rem 0.625rem;
    border: 1px solid var(--line);
    border-radius: 0.375rem;
    background: var(--surface);
  }
  .bad,
  .row .bad {
    color: var(--bad);
  }
  .note {
    padding: 0.75rem 1rem;
    border-top: 1px solid var(--line);
    color: var(--soft);
  }
  @media (max-width: 700px) {
    .row {
      grid-template-columns: 1rem minmax(0, 1fr) auto;
    }
    .row span:not(:last-child) {
      display: none;
    }
    .inside {
      grid-template-columns: minmax(0, 1fr);
      padding-left: 1rem;
    }
  }
</style>
