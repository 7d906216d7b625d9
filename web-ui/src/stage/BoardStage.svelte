<!-- The stage of the live or simulated cluster. Each part has a menu that breaks or restores it. -->
<script lang="ts">
  import { moveGroup } from '../api/actions';
  import { roleMenu } from '../app/object-menus';
  import { describeClient } from '../board/client-results';
  import { labClient } from '../board/lab-client.svelte';
  import { moveTargets } from '../board/move-targets';
  import NodeControls from '../board/NodeControls.svelte';
  import { cluster } from '../stores/cluster.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import { ui } from '../stores/ui.svelte';
  import ObjectName from '../timeline/ObjectName.svelte';
  import ActionMenu from '../ui/ActionMenu.svelte';
  import type { MenuItem } from '../ui/menu-items';
  import { href } from '../ui/routes';
  import type { StageControls } from './controls';
  import { linkQuality, siteLinkMenu, siteMenu, witnessMenu } from './fault-menus';
  import LinkQualityDialog from './LinkQualityDialog.svelte';
  import { sceneOf, type Part } from './scene';
  import Stage from './Stage.svelte';

  /** The Quorum page has no client, and needs no link to itself. */
  let { isQuorumPage = false }: { isQuorumPage?: boolean } = $props();

  /** The sites of the link whose delay and loss are being edited. */
  let editedLink = $state.raw<[string, string] | null>(null);

  const lab = $derived(cluster.hasSnapshot ? cluster.lab : null);
  const results = $derived(isQuorumPage || cluster.simulated !== null ? null : labClient.results);
  const clientRole = $derived(results?.Group);
  const client = $derived(
    results === null
      ? undefined
      : describeClient(results, labClient.requests, timeline.at, labClient.isStale),
  );

  const scene = $derived(
    sceneOf(timeline, {
      clientRole,
      witnessSite: lab?.Sites?.find((site) => site.Witness)?.Name,
      nodeNote(name) {
        if (lab !== null && cluster.labNode(name)?.Trouble) return 'did not start';
        return cluster.node(name)?.DrainStatus === 'InProgress' ? 'draining' : undefined;
      },
      linkQuality: (site, next) => linkQuality(lab, site, next),
    }),
  );

  const drag: StageControls['drag'] = {
    targets(role) {
      const group = cluster.group(role);
      const targets = group === undefined ? [] : moveTargets(group, cluster.nodes);
      return targets.filter(({ disabled }) => disabled === undefined).map(({ key }) => key);
    },
    onDrop: (role, node) => void ui.perform(moveGroup(role, node)),
  };

  function nodeAttributes(name: string) {
    const labNode = cluster.labNode(name);
    return {
      title: labNode?.Trouble ?? undefined,
      'data-state': cluster.node(name)?.State,
      'data-process': labNode?.Process,
    };
  }

  function menuOf({ kind, name }: Part): MenuItem[] {
    if (kind === 'site') return siteMenu(name);
    if (kind === 'witness') return witnessMenu();
    if (kind === 'link') {
      const [site, next] = scene.sides.slice(Number(name)).map((side) => side.site);
      if (site === undefined || next === undefined) return [];
      return siteLinkMenu(site, next, () => (editedLink = [site, next]));
    }

    const group = cluster.group(name);
    const items = group === undefined ? [] : roleMenu(group);
    return items.filter((item) => 'action' in item && item.needsConfirmation !== true);
  }

  const select = ({ kind, name }: Part) =>
    ui.select({ Kind: kind === 'node' ? 'Node' : 'Group', Name: name });
</script>

{#snippet label(part: Part, text: string)}
  {#if part.kind === 'node'}
    <ObjectName view={timeline} kind="Node" name={part.name} />
  {:else if part.kind !== 'role' && cluster.lab === null}
    {text}
  {:else}
    <ActionMenu
      plain
      label={text}
      object="actions"
      testid="part-{part.kind}-{part.name}"
      items={menuOf(part)}
    />
  {/if}
{/snippet}

{#snippet nodeButtons(name: string)}
  {const node = $derived(cluster.node(name))}
  {#if node !== undefined}<NodeControls {node} />{/if}
{/snippet}

{#snippet votesLink()}
  {#if !isQuorumPage}
    <a class="link" href={href(['quorum'])} data-testid="quorum-open">Details</a>
  {/if}
{/snippet}

{#if cluster.history !== null}
  <Stage
    {scene}
    now={timeline.shownAt}
    {client}
    controls={{
      label,
      nodeButtons,
      nodeAttributes,
      votesLink,
      drag: cluster.canAct ? drag : undefined,
      onSelect: select,
    }}
  />
{/if}
{#if editedLink !== null}
  <LinkQualityDialog sites={editedLink} onclose={() => (editedLink = null)} />
{/if}
