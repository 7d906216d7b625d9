<!--
  The first page of Learn: the lessons, ways to start a custom simulation, and all scenarios
  by subject.
-->
<script lang="ts">
  import ClusterFilePicker from '../sim/components/ClusterFilePicker.svelte';
  import { playground } from '../sim/playground.svelte';
  import { router } from '../stores/router.svelte';
  import { href } from '../ui/routes';
  import Icon from '../ui/Icon.svelte';
  import { SUBJECTS } from './bundled-scenarios';
  import { LESSONS } from './lessons';
  import { progress } from './progress.svelte';

  const query = $derived(router.query.get('find') ?? '');
  const subjects = $derived.by(() => {
    // The scripts say "group" where the titles say "role".
    const normalize = (text: string) => text.toLowerCase().replaceAll('group', 'role');
    const words = normalize(query).split(/\s+/);
    return SUBJECTS.map(({ title, scenarios }) => ({
      title,
      scenarios: scenarios.filter((scenario) => {
        const text = normalize(
          `${title} ${scenario.title} ${scenario.file} ${scenario.description}`,
        );
        return words.every((word) => text.includes(word));
      }),
    })).filter((subject) => subject.scenarios.length > 0);
  });

  let link = $state('');

  function openLink(event: SubmitEvent): void {
    event.preventDefault();
    void playground.openPastedLink(link);
  }
</script>

<div class="gallery" data-testid="gallery">
  <header>
    <h1>What happens to a failover cluster when…</h1>
    <p>
      These simulations run in your browser, using the same engine as a live Wolfden node. The
      simulations upload no data and do not affect any real cluster.
    </p>
    {#if playground.linkProblem !== null}
      <p class="error-text" role="alert" data-testid="link-problem">{playground.linkProblem}</p>
    {/if}
  </header>

  <h2>Quorum and failover in ten lessons <span>No cluster experience is needed.</span></h2>
  <ol class="cards">
    {#each LESSONS as lesson, i (lesson)}
      <li>
        <a class="panel card" href={href(['learn', i + 1])} data-testid="lesson-{i + 1}">
          <b>{i + 1}. {lesson.title}</b>
          <span>{lesson.summary}</span>
          {#if progress.of(lesson).isSolved}<span class="solved">
              <Icon name="check" />Solved
            </span>{/if}
        </a>
      </li>
    {/each}
  </ol>

  <h2>Experiment</h2>
  <div class="cards">
    <a class="panel card" href="#/learn/editor" data-testid="scenario-own">
      <b>Write a scenario</b>
      <span>
        Write a short script that describes a cluster and the faults to simulate. The editor
        suggests keywords as you type.
      </span>
    </a>
    <div class="panel card">
      <b>Import a real cluster</b>
      <span>
        Drop the cluster's files on this page, or <ClusterFilePicker />. You can then view the
        cluster's history and simulate faults.
      </span>
    </div>
    <form class="panel card" onsubmit={openLink}>
      <label for="shared-link"><b>Open a shared link</b></label>
      <span>
        If a shared link contains the address of the sender's computer, paste the link here to open
        it in this dashboard.
      </span>
      <span class="paste">
        <input
          id="shared-link"
          class="input"
          required
          bind:value={link}
          data-testid="shared-link"
        />
        <button type="submit" class="btn">Open</button>
      </span>
    </form>
  </div>

  <h2>
    Scenarios by subject <span>
      A scenario describes a cluster, what happens to it, and the expected outcome.
    </span>
  </h2>
  <input
    class="input"
    type="search"
    placeholder="failback, drain…"
    aria-label="Find a scenario"
    value={query}
    oninput={(event) => router.setQuery({ find: event.currentTarget.value || null })}
  />
  <div class="subjects">
    {#each subjects as subject (subject.title)}
      <section data-testid="subject">
        <h3>{subject.title}</h3>
        <ul>
          {#each subject.scenarios as { file, title, description } (file)}
            <li>
              <a href={href(['learn', 'scenarios', ...file.split('/')])} title={description}>
                {title}
              </a>
            </li>
          {/each}
        </ul>
      </section>
    {:else}
      <p class="soft" role="status">No scenario mentions “{query}”. Try fewer words.</p>
    {/each}
  </div>
</div>

<style>
  .gallery {
    padding: 2rem max(var(--gutter), calc(50% - 36rem)) 3rem;
  }
  h1 {
    font-size: 1.75rem;
    line-height: 1.2;
    letter-spacing: -0.02em;
  }
  header p {
    margin-top: 0.375rem;
    font-size: 0.9375rem;
  }
  header p:not(.error-text) {
    color: var(--soft);
  }
  h2 {
    display: flex;
    flex-wrap: wrap;
    gap: 0 0.75rem;
    align-items: baseline;
    margin: 1.75rem 0 0.625rem;
    font-size: 1rem;
  }
  h2 span,
  .card > span {
    color: var(--soft);
    font-size: 0.8125rem;
    font-weight: 400;
  }
  .cards {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(15.5rem, 1fr));
    gap: 0.75rem;
  }
  .card {
    display: grid;
    align-content: start;
    gap: 0.375rem;
    height: 100%;
    padding: 0.875rem 1rem;
    text-decoration: none;
  }
  a.card:hover {
    border-color: var(--line-strong);
  }
  .card > .solved {
    display: flex;
    gap: 0.25rem;
    align-items: center;
    color: var(--ok);
    font-weight: 600;
  }
  .paste {
    display: flex;
    gap: 0.375rem;
  }
  .paste input {
    flex: 1;
    width: 0;
  }
  .subjects {
    margin-top: 1rem;
    columns: 19rem;
    column-gap: 2rem;
  }
  section {
    padding-bottom: 1.25rem;
    break-inside: avoid;
  }
  h3 {
    margin-bottom: 0.25rem;
    padding-bottom: 0.25rem;
    border-bottom: 1px solid var(--line);
  }
  .subjects a {
    display: block;
    padding-block: 0.1875rem;
    color: var(--soft);
    text-decoration: none;
  }
  .subjects a:hover {
    color: var(--ink);
    text-decoration: underline;
  }
</style>
