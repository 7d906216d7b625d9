<!-- The picture of the live or simulated cluster. Each part has a menu that breaks or restores it. -->
<script lang="ts">
  import { roleMenu } from '../app/object-menus';
  import { STATUS_TEXTS } from '../learn/node-votes';
  import { witnessLabel } from '../quorum/votes';
  import { cluster } from '../stores/cluster.svelte';
  import { timeline } from '../stores/timeline.svelte';
  import { spanAt, type NodeStatus } from '../timeline/history';
  import { NODE_STYLES, ROLE_STYLES } from '../timeline/lane-layout';
  import ActionMenu from '../ui/ActionMenu.svelte';
  import { formatList } from '../ui/format';
  import type { MenuItem } from '../ui/menu-items';
  import ClusterPicture from './ClusterPicture.svelte';
  import { isWitnessCut, nodeFaultMenu, sideLinkMenu, siteMenu, witnessMenu } from './fault-menus';
  import type { Ballot, NodePart, Part, Side } from './picture';
  import { areSeparated, ballotOf, divideNodes, undrawnCuts, type SideMembers } from './sides';

  /** A compact picture appears below the vote meter, and does not repeat it. */
  let { compact = false }: { compact?: boolean } = $props();

  /** A node with more roles shows their number instead. */
  const MAX_NAMED_ROLES = 8;

  const lab = $derived(cluster.hasSnapshot ? cluster.lab : null);
  const isUnknown = $derived(timeline.isUnknown || cluster.areVotesUnknown);
  const quorum = $derived(isUnknown ? null : cluster.quorum);
  const members = $derived(divideNodes(timeline.nodeNames, lab));
  const votesBySide = $derived(spanAt(timeline.history.Sides, timeline.at)?.Sides ?? []);
  const holder = $derived(quorum?.Witness?.Healthy ? quorum.Witness.HostNode : null);
  const witnessSite = $derived(lab?.Sites?.find((site) => site.Witness));
  const isWitnessLost = $derived(lab !== null && (isWitnessCut() || witnessSite?.Down === true));

  const witness = $derived.by((): Part | undefined => {
    if (quorum?.Witness == null) return undefined;

    const notes = [witnessSite === undefined ? 'witness' : `witness at ${witnessSite.Name}`];
    if (isWitnessLost) notes.push('unreachable');
    else if (holder == null) notes.push('no owner');
    if (quorum.Witness.DynamicWeight === 0) notes.push('no vote');
    return {
      kind: 'witness',
      name: witnessLabel(quorum.Witness),
      note: notes.join(', '),
      look: isWitnessLost ? 'broken' : undefined,
    };
  });

  function describeSide({ site, nodes }: SideMembers, index: number): Side {
    const parts = { nodes: nodes.map(describeNode), witnessWire: witnessWire(nodes) };
    if (compact && members.length === 1) return parts;

    const ballot = quorum === null ? undefined : ballotOf(nodes, votesBySide, quorum);
    const status = site?.Down ? 'no power' : sideStatus(nodes, ballot);
    return {
      ...parts,
      site: site && { kind: 'site', name: site.Name, look: site.Down ? 'broken' : undefined },
      status: status.charAt(0).toUpperCase() + status.slice(1),
      lacksQuorum: site?.Down === true || status === STATUS_TEXTS.NoQuorum,
      ballot,
      link: describeLink(nodes, index),
    };
  }

  function sideStatus(nodes: string[], ballot: Ballot | undefined): string {
    const states = nodes.map(stateOf);
    if (states.includes('Up') || states.includes('Paused')) {
      const reachable = ballot?.votes.filter((vote) => vote.isReachable).length ?? 0;
      return reachable < (ballot?.needed ?? 0) ? STATUS_TEXTS.NotNoticed : STATUS_TEXTS.HasQuorum;
    }
    if (states.includes('InGrace')) return STATUS_TEXTS.InGrace;
    return states.includes('Unknown') ? 'votes unknown' : STATUS_TEXTS.NoQuorum;
  }

  function witnessWire(nodes: string[]): Side['witnessWire'] {
    if (isWitnessLost || nodes.every(isStorageCut)) return 'broken';
    return nodes.some((name) => name === holder) ? 'held' : 'reachable';
  }

  /** A link is named after the index of the side before it. */
  function describeLink(nodes: string[], index: number): Part | undefined {
    const next = members[index + 1];
    if (next === undefined) return undefined;

    const link: Part = { kind: 'link', name: String(index), label: 'link' };
    return areSeparated(lab, nodes, next.nodes)
      ? { ...link, label: 'link cut', look: 'broken' }
      : link;
  }

  function describeNode(name: string): NodePart {
    const state = stateOf(name);
    const style = NODE_STYLES[state];
    const roles = rolesOn(name);
    const cuts = undrawnCuts(lab, members, name);

    const notes = [];
    if (state !== 'Up') notes.push(style.label.toLowerCase());
    if (quorum?.Voters.some(({ Node, Vote }) => Node === name && Vote === 0)) notes.push('no vote');
    if (name === holder) notes.push('holds the witness');
    if (cuts.length > 0) notes.push(`no link to ${formatList(cuts, 'nodes')}`);
    if (isStorageCut(name)) notes.push('storage cut');
    if (roles.length > MAX_NAMED_ROLES) notes.push(`${roles.length} roles`);

    return {
      kind: 'node',
      name,
      note: notes.join(', '),
      look: nodeLook(state),
      colour: timeline.colour(name),
      roles: roles.length > MAX_NAMED_ROLES ? [] : roles,
    };
  }

  function nodeLook(state: NodeStatus): Part['look'] {
    if (state === 'Down' || state === 'Frozen') return 'broken';
    return NODE_STYLES[state].isBad ? 'impaired' : undefined;
  }

  function rolesOn(node: string): Part[] {
    return timeline.roles.flatMap(({ Name: name, Spans }): Part[] => {
      const span = spanAt(Spans, timeline.at);
      if (span === undefined || ![span.Node, ...span.AlsoOn].includes(node)) return [];

      const state = isUnknown ? 'Unknown' : span.State;
      if (state === 'Online') return [{ kind: 'role', name }];
      const { label, isBad } = ROLE_STYLES[state];
      return [{ kind: 'role', name, note: label.toLowerCase(), look: isBad ? 'broken' : 'faded' }];
    });
  }

  function stateOf(name: string): NodeStatus {
    if (isUnknown) return 'Unknown';
    return spanAt(timeline.node(name)?.Spans, timeline.at)?.State ?? 'Unknown';
  }

  function isStorageCut(name: string): boolean {
    return lab !== null && cluster.labNode(name)?.StorageCut === true;
  }

  function menuOf({ kind, name }: Part): MenuItem[] {
    switch (kind) {
      case 'site':
        return siteMenu(name);
      case 'node':
        return nodeFaultMenu(name);
      case 'witness':
        return witnessMenu();
      case 'link': {
        const [near, far] = members.slice(Number(name));
        return near === undefined || far === undefined ? [] : sideLinkMenu(near, far);
      }
      case 'role': {
        const group = cluster.group(name);
        const items = group === undefined ? [] : roleMenu(group);
        return items.filter((item) => 'action' in item && item.needsConfirmation !== true);
      }
    }
  }
</script>

<ClusterPicture sides={members.map(describeSide)} {witness} {compact}>
  {#snippet control(part, label)}
    {#if part.kind === 'witness' && cluster.lab === null}
      <span>{label}</span>
    {:else}
      <ActionMenu
        plain
        {label}
        object="actions"
        testid="part-{part.kind}-{part.name}"
        items={menuOf(part)}
      />
    {/if}
  {/snippet}
</ClusterPicture>
