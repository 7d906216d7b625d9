/**
 * The votes that the vote meter shows. The service decides who has quorum; this only arranges what
 * it reports.
 */

import type { Quorum, Voter, Witness } from '../api/types';
import { spanAt, type History } from '../timeline/history';

/** The vote of a node or of the witness. */
export interface VoteToken {
  name: string;
  kind: 'node' | 'witness';
  /** The vote currently counts (dynamic weight above 0). */
  counts: boolean;
  /** The voter is up. */
  isPresent: boolean;
  /** Why the vote does not count, or where the witness is hosted. */
  note: string;
}

/** The kind of witness, as one word for a diagram. */
export function witnessLabel(witness: Witness | null): string {
  if (witness?.Kind === 'Cloud') return 'cloud';
  return witness?.Kind === 'FileShare' ? 'share' : 'disk';
}

/** More votes are drawn without their names. */
export const MAX_NAMED_VOTES = 8;

function voterNote(voter: Voter): string {
  if (voter.Vote > 0) return voter.Up ? '' : 'missing';
  return voter.Why ?? 'no vote';
}

/** The vote of each node, and of the witness. */
export function voteTokens(quorum: Quorum): VoteToken[] {
  const nodes = quorum.Voters.map((voter): VoteToken => ({
    name: voter.Node,
    kind: 'node',
    counts: voter.Vote > 0,
    isPresent: voter.Up,
    note: voterNote(voter),
  }));

  const witness = quorum.Witness;
  if (witness === null) return nodes;

  const host = witness.HostNode;
  const epoch = witness.Epoch == null ? '' : `, epoch ${witness.Epoch}`;
  const location =
    host == null ? 'not held by any node' : `${witness.Healthy ? 'on' : 'last on'} ${host}${epoch}`;
  const counts = witness.DynamicWeight > 0;
  return [
    ...nodes,
    {
      name: witness.Resource,
      kind: 'witness',
      counts,
      isPresent: witness.Healthy,
      note: counts ? location : `${location}; ${witness.Why ?? 'no vote'}`,
    },
  ];
}

/** How a `QuorumSpan` names the witness. */
export const WITNESS = 'witness';

/**
 * Corrects one node's quorum report with the votes in the history, which combines the views of all
 * nodes. Drops the node's reasons and explanation where they no longer match the votes.
 */
export function votesAt(reported: Quorum, history: History, time: number): Quorum {
  const span = spanAt(history.Quorum, time);
  if (span === undefined || span.Votes === 0) return reported;

  const isUp = (name: string) =>
    ['Up', 'Paused'].includes(
      spanAt(history.Nodes.find((lane) => lane.Name === name)?.Spans, time)?.State ?? '',
    );
  const weightOf = (name: string) => Number(span.Voters.includes(name));
  const witness = spanAt(history.Witness, time);

  // A node that has quorum learns of a loss a moment late, and a frozen node never does. A node
  // with forced quorum does not know about the other partition.
  const isMistaken = ({ Node, Vote, Up: isReportedUp }: Voter) => {
    if (isReportedUp) return Vote > 0 && !span.Present.includes(Node);
    return span.State === 'Forced' && isUp(Node);
  };
  const isOutdated =
    reported.Quorate && (span.State === 'Lost' || reported.Voters.some(isMistaken));

  return {
    ...reported,
    Votes: span.Votes,
    Needed: span.Needed,
    Present: span.Present.length,
    Explanation: isOutdated ? [] : reported.Explanation,
    Voters: reported.Voters.map((voter) => {
      const Vote = weightOf(voter.Node);
      const Up = Vote > 0 ? span.Present.includes(voter.Node) : isUp(voter.Node);
      return { ...voter, Vote, Up, Why: Vote === voter.Vote && Up === voter.Up ? voter.Why : null };
    }),
    Witness: reported.Witness && {
      ...reported.Witness,
      DynamicWeight: weightOf(WITNESS),
      Healthy: witness?.State === 'Held',
      HostNode: witness?.Node ?? (reported.Quorate ? reported.Witness.HostNode : null),
      Why:
        reported.Quorate && weightOf(WITNESS) === reported.Witness.DynamicWeight
          ? reported.Witness.Why
          : null,
    },
  };
}
