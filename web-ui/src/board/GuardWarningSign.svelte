<!--
  A sign beside a role whose libraries have broken a rule of the Resource API. It leads to the
  findings.
-->
<script lang="ts">
  import { cluster } from '../stores/cluster.svelte';
  import { libraryFindings } from '../stores/library-findings.svelte';
  import { href } from '../ui/routes';
  import { formatCount } from '../ui/format';
  import Icon from '../ui/Icon.svelte';

  let { role }: { role: string } = $props();

  const findings = $derived(
    cluster.simulated !== null
      ? []
      : libraryFindings.all.filter(
          (finding) => cluster.resource(finding.Resource ?? '')?.OwnerGroup === role,
        ),
  );
</script>

{#if findings[0] !== undefined}
  {const text = $derived(
    `${role}: ${formatCount(findings.length, 'warning')} about its code. ${findings[0].Text}`,
  )}
  <a
    href={href(['resources', findings[0].Resource ?? '', 'findings'])}
    title={text}
    aria-label={text}
    data-testid="guard-warning-{role}"
  >
    <Icon name="warning" />
  </a>
{/if}

<style>
  a {
    display: flex;
    flex: none;
    color: var(--ink);
  }
</style>
