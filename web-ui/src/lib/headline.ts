/** The one sentence that stands above everything: what is the case, then what it means. */
import type { ClusterNode, Group, Lab, Quorum } from './api/types';
import { listed, type Incident } from './incidents';
import { at, gaps, type Lanes } from './lanes';
import { span } from './words';

export interface Headline {
  sign: 'well' | 'alarm' | 'grey';
  icon: string;
  title: string;
  /** Words in bold stand between asterisks. */
  text: string;
}

export interface Scene {
  isConnected: boolean;
  isSilent: boolean;
  isQuorumLost: boolean;
  /** The node that answers has no quorum, and keeps its groups running for now. */
  isInGrace?: boolean;
  answeredBy: string | null;
  nodes: readonly ClusterNode[];
  groups: readonly Group[];
  quorum: Quorum | null;
  lab: Lab | null;
  lanes: Lanes | null;
  incidents: readonly Incident[];
  at: number;
}

/** So long after a fault it is still this moment, ms. */
const JUST_MS = 5;
const count = (number: number, what: string) => `${number} ${what}${number === 1 ? '' : 's'}`;

export function headline(scene: Scene): Headline {
  const { quorum, lanes, at: now } = scene;
  if (lanes === null)
    return {
      sign: 'grey',
      icon: 'dots',
      title: scene.isSilent ? 'No node answers' : 'Looking for the cluster',
      text: scene.isSilent ? 'The page tries again by itself. Is the lab still running?' : 'A moment.',
    };
  if (scene.isSilent)
    return {
      sign: 'grey',
      icon: 'pause',
      title: 'No node answers',
      text: `This is what was known last; the page tries again by itself.${scene.lab === null ? '' : ' *The lab answers:* it can start the nodes.'}`,
    };
  if (scene.isInGrace)
    return {
      sign: 'alarm',
      icon: 'dots',
      title: quorum?.Witness ? 'Arbitrating for the witness' : 'Waiting for a majority',
      text: `${scene.answeredBy ?? 'The node that answers'} has no quorum yet. *Its groups keep running;* nothing is started or moved until it has.`,
    };
  if (scene.isQuorumLost) {
    const present = quorum?.Present ?? 0;
    const missing = (quorum?.Needed ?? 1) - present;
    const who = scene.answeredBy ?? 'The node that answers';
    const remedy = missing === 1 ? '*One more node is enough.*' : missing > 1 ? `*${missing} more are needed.*` : '';
    return {
      sign: 'grey',
      icon: 'pause',
      title: 'Quorum is lost. Nothing runs.',
      text: `${who} has *${present} of ${count(quorum?.Votes ?? 0, 'vote')}*; ${quorum?.Needed ?? '?'} are needed. It stopped its groups to be safe. ${remedy}`,
    };
  }
  const looks = scene.groups
    .filter((group) => group.Resources.length > 0)
    .map((group) => ({
      group,
      look:
        at(
          lanes.groups.find((lane) => lane.name === group.Name),
          now,
        )?.look ?? 'online',
    }));
  const away = looks.filter((one) => ['away', 'starting', 'partly'].includes(one.look)).map((one) => one.group.Name);
  const failed = scene.groups.filter((group) => group.State === 'Failed').map((group) => group.Name);
  const down = scene.nodes
    .filter(
      (node) => node.State === 'Down' || scene.lab?.Nodes.find((one) => one.Name === node.Name)?.Process === 'stopped',
    )
    .map((node) => node.Name);
  const last = scene.incidents[0];
  if (failed.length > 0)
    return {
      sign: 'alarm',
      icon: 'cross',
      title: `${listed(failed)} ${failed.length === 1 ? 'has' : 'have'} failed`,
      text: 'The restart policy has given up, or is waiting to retry. Open the group to see why.',
    };
  if (away.length > 0) {
    // At the very moment of a fault nothing has been away for any time.
    const isCause = last !== undefined && last.kind !== 'moved' && (last.isOpen || last.until >= now - JUST_MS);
    const title = isCause
      ? `${last.title}. ${listed(away)} ${away.length === 1 ? 'is' : 'are'} moving.`
      : `${listed(away)} ${away.length === 1 ? 'is' : 'are'} starting`;
    return {
      sign: 'alarm',
      icon: last?.kind === 'died' ? 'bolt' : 'dots',
      title,
      text: `${spare(quorum)} Everything else runs.`,
    };
  }
  const online = looks.filter((one) => one.look === 'online').length;
  const off = looks.length - online;
  const groups =
    off > 0
      ? `${count(online, 'group')} online, ${off} offline as wanted.`
      : looks.length === 1
        ? 'Its group is online.'
        : `All ${looks.length} groups are online.`;
  if (down.length > 0)
    return {
      sign: 'alarm',
      icon: 'alert',
      title: `${listed(down, 'nodes')} ${down.length === 1 ? 'is' : 'are'} down. Everything runs.`,
      text: `${groups} ${spare(quorum)}${outage(scene)}`,
    };
  return { sign: 'well', icon: 'check', title: 'All well', text: `${groups} ${spare(quorum)}${outage(scene)}` };
}

/** How many more votes may go. */
function spare(quorum: Quorum | null): string {
  if (quorum === null) return '';
  const left = quorum.Present - quorum.Needed;
  if (left < 0)
    return `*Too few votes are left:* ${quorum.Present} of ${quorum.Votes}, and ${quorum.Needed} are needed.`;
  const voters = quorum.Voters.filter((one) => one.Vote > 0 && one.Up);
  const only = quorum.Present === 1 ? voters[0] : undefined;
  if (left === 0)
    return `*No vote to spare:* ${only === undefined ? 'with one more loss' : `without ${only.Node}`} everything stops.`;
  return left === 1 ? 'Any one node may fail.' : `Any ${left} nodes may fail.`;
}

function outage({ lanes, at: now }: Scene): string {
  const all = (lanes?.groups ?? [])
    .filter((lane) => lane.isEmpty !== true)
    .flatMap((lane) => gaps(lane.spans, now).map((gap) => ({ ...gap, name: lane.name })));
  const last = all.filter((gap) => !gap.isOpen && gap.to <= now).sort((a, b) => b.to - a.to)[0];
  return last === undefined ? '' : ` Last outage ${ago(now - last.to)}: *${last.name}, ${span(last.to - last.from)}*.`;
}

const ago = (ms: number) =>
  ms < 60_000
    ? `${Math.max(1, Math.round(ms / 1000))} s ago`
    : ms < 3_600_000
      ? `${Math.round(ms / 60_000)} min ago`
      : `${Math.round(ms / 3_600_000)} h ago`;

/** A text with `*bold*` words as pieces. */
export function pieces(text: string): { text: string; isBold: boolean }[] {
  return text
    .split('*')
    .map((piece, i) => ({ text: piece, isBold: i % 2 === 1 }))
    .filter((piece) => piece.text !== '');
}
