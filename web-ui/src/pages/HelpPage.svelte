<!-- Keyboard shortcuts, a glossary, and the commands that the search field accepts. -->
<script lang="ts">
  import { COMMAND_LINES } from '../api/command-parser';
  import PageHeader from '../ui/PageHeader.svelte';

  const KEYS = [
    ['/', 'Search for an object, page or property, or type a command.'],
    ['Tab', 'Move to the next link or button.'],
    ['↑ ↓', 'Move through a menu or the search results.'],
    [
      'Shift+Enter',
      'Forecast what would happen if you ran the action that is selected in the search results. The action is not run.',
    ],
    ['Esc', 'Close a menu or an expanded row, or exit presentation mode.'],
  ];
  const WORDS = [
    [
      'Role',
      'A set of resources that run on one node and fail over together. In commands and cmdlets, a role is called a group.',
    ],
    [
      'Resource',
      'Something that the cluster starts, monitors and stops, such as an IP address, a disk or a program.',
    ],
    ['Quorum', 'A majority of the votes. Only nodes that have quorum can run roles.'],
    ['Witness', 'A disk, file share or cloud blob whose vote breaks ties.'],
    [
      'Lab',
      'A cluster whose nodes run as processes on one computer. You can kill, freeze and disconnect these nodes.',
    ],
    [
      'Freeze',
      'Suspend every process on a node, as if the machine had hung. Thaw resumes the processes.',
    ],
    [
      'Downtime',
      'The time during which a role should be online but is unavailable. Downtime includes the time taken to stop and start the role.',
    ],
    ['Incident', "A fault or an operation, together with the cluster's response to it."],
    ['What if', 'Forecast the effect of an action by simulating it on a copy of the cluster.'],
    [
      'Scenario',
      'A script that lists the faults and requests to simulate and the results to expect.',
    ],
    [
      'Seed',
      'The number that determines the random choices in a simulation. Using the same seed reproduces the same results.',
    ],
    ['Invariant', 'A rule that must always hold, such as "no role runs on two nodes".'],
    ['Study', 'A series of simulations that compares different settings.'],
    [
      'Simulation',
      'A cluster that runs in your browser. A simulation is shown with a violet border and never affects the live cluster.',
    ],
    [
      'Stand-in',
      'A resource type that imitates the state changes of a Windows resource type without providing the actual service.',
    ],
    [
      'Trace',
      "A record of the calls to and from a resource's code. It includes the result and timing of each call.",
    ],
    ['Call guard', 'A check that reports forbidden Cluster API calls made by an entry point.'],
    [
      'Verifier',
      'A tool that finds leaks, buffer overruns and incorrect status reports in a resource library.',
    ],
  ];
  /** The project's site serves the dashboard next to the book. */
  const isOnSite = location.pathname.endsWith('/play/');
</script>

<PageHeader title="Help" icon="question">
  Right-click a row in a list to see its actions. The bar at the bottom shows each action as a
  command or a PowerShell cmdlet. If you are new to clustering, start with <a href="#/learn">
    the lessons
  </a>.
  {#if isOnSite}For guides and reference pages, see <a href="../book/">
      the documentation
    </a>.{:else}The documentation starts at <code>docs/README.md</code> in the source tree, or in
    <code>/usr/share/doc/wolfden</code> if you installed the package.{/if}
</PageHeader>
<div class="page-body">
  <div class="columns">
    <div class="stack">
      <section class="panel">
        <header><h2>Keyboard shortcuts</h2></header>
        <dl class="definitions">
          {#each KEYS as [key, text] (key)}<dt><kbd>{key}</kbd></dt>
            <dd>{text}</dd>{/each}
        </dl>
      </section>
      <section class="panel">
        <header><h2>Glossary</h2></header>
        <dl class="definitions">
          {#each WORDS as [word, text] (word)}<dt>{word}</dt>
            <dd>{text}</dd>{/each}
        </dl>
      </section>
    </div>
    <section class="panel">
      <header><h2>Commands you can type in the search field</h2></header>
      <ul class="listing">
        {#each COMMAND_LINES as line (line)}<li>{line}</li>{/each}
      </ul>
    </section>
  </div>
</div>
