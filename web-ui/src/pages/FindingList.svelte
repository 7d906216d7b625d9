<!--
  What the nodes have seen a library do wrong: forbidden calls, slow calls, deadlocks and crashes.
-->
<script lang="ts">
  import type { LibraryFinding } from '../stores/library-findings.svelte';
  import { href } from '../ui/routes';
  import { formatCount, formatTime, humanize } from '../ui/format';
  import Icon from '../ui/Icon.svelte';

  let { findings }: { findings: readonly LibraryFinding[] } = $props();
</script>

<ul class="findings">
  {#each findings as finding, i (i)}
    <li>
      <Icon name="warning" />
      <div>
        <b>
          {humanize(finding.Kind)}{finding.Call && ` of ${finding.Call}`}{finding.EntryPoint
            ? ` in ${finding.EntryPoint}`
            : ''}.
        </b>
        {finding.Text}
        <p class="faint">
          {formatCount(finding.Count, 'time')} on {finding.Node}, most recently at {formatTime(
            Date.parse(finding.Last),
          )}.
          {#if finding.Resource}<a href={href(['resources', finding.Resource, 'trace'])}>
              View the trace for {finding.Resource}
            </a>{/if}
        </p>
      </div>
    </li>
  {/each}
</ul>
