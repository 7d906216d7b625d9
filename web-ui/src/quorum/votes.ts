/** The votes at one time. The service decides who has quorum; this only arranges what it reports. */

import type { Quorum, Voter } from '../api/types';
import { spanAt, type History } from '../timeline/history';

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
