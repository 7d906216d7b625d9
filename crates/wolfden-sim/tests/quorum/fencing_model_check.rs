//! An exhaustive check of the rules of leases, grace and fencing (docs/internals/membership.md), on
//! a model of them.
//!
//! One node, the *subject*, runs resources and is cut off in every possible way. The other voters,
//! of which the last is the witness, acknowledge its leader, grant it grace, elect another leader,
//! report, and change the votes one at a time. Any message may be lost or take any time. The
//! witness behaves like a node here: a request on the device is its grant, and an ownership check
//! its report. Time passes in ticks, at the same rate for all.
//!
//! The storms test the engine; this tests the protocol, including interleavings that no storm has
//! generated.

use stateright::{Checker, HasDiscoveries, Model, Property};

/// The grace timeout, in ticks.
const TIMEOUT: u8 = 2;
/// Ages are counted up to here.
const EXPIRED: u8 = TIMEOUT + 1;
/// The subject's bit in a set of voters.
const SUBJECT: u8 = 1;
const SAFETY_PROPERTY: &str = "a fenced node runs nothing";

#[derive(Clone, Copy, Debug, PartialEq)]
enum OmittedRule {
    Nothing,
    /// G1: one grant is enough.
    Majority,
    /// G1: grace may begin after the time has run out.
    Continuity,
    /// G2: the leader fences by its own clock alone.
    Reports,
    /// G2: a report may be made before grace would have ended.
    Freshness,
    /// G3: votes change whether or not the subject knows the last change.
    VotesKnown,
    /// G3: t may lie before the moment at which the subject applied that change.
    ProofAfterLearning,
}

struct FencingModel {
    /// Nodes and the witness.
    voters: usize,
    omitted: OmittedRule,
}

#[derive(Clone, Debug, Hash, PartialEq, Eq)]
struct State {
    /// For how many more ticks the subject's resources may run.
    remaining_ticks: u8,
    /// The votes by the subject's log, and by the leader's.
    subject_votes: u8,
    votes: u8,
    /// Before the election: the voters that have left the old leader's term.
    left_term: u8,
    is_elected: bool,
    /// How long ago each voter last granted grace or acknowledged the old leader. Grants in flight
    /// are no newer.
    grant_ages: [u8; 5],
    /// The age of the time t of G2, and the voters that have granted after it.
    proof_age: u8,
    granted_since: u8,
    /// The voters whose report shows nothing after t.
    confirmed: u8,
    is_fenced: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Action {
    Tick,
    /// These voters acknowledge the old leader, which renews the subject's lease.
    OldLease(u8),
    LeaveTerm(usize),
    Elect,
    /// The new leader receives a message from the subject and renews its lease.
    NewLease,
    Grant(usize),
    /// The newest grants of these voters have reached the subject.
    Extend(u8),
    /// The leader tries a later t.
    ChooseProof,
    Report(usize),
    ChangeVote(usize),
    /// The subject applies the changes of the votes.
    Learn,
    Fence,
}

fn is_majority(set: u8, votes: u8) -> bool {
    2 * (set & votes).count_ones() > votes.count_ones()
}

impl State {
    fn grant(&mut self, voter: usize) {
        self.grant_ages[voter] = 0;
        if self.proof_age > 0 {
            self.granted_since |= 1 << voter;
        }
    }

    fn choose_proof(&mut self) {
        (self.proof_age, self.granted_since, self.confirmed) = (0, 0, 0);
    }
}

impl FencingModel {
    fn members(&self, set: u8) -> impl Iterator<Item = usize> {
        (1..self.voters).filter(move |voter| (set >> voter) & 1 == 1)
    }
}

impl Model for FencingModel {
    type State = State;
    type Action = Action;

    /// Every assignment of votes in which a voter other than the subject has one.
    fn init_states(&self) -> Vec<State> {
        let state = |votes| State {
            remaining_ticks: 0,
            subject_votes: votes,
            votes,
            left_term: 0,
            is_elected: false,
            grant_ages: [TIMEOUT; 5],
            proof_age: 0,
            granted_since: 0,
            confirmed: 0,
            is_fenced: false,
        };
        (2..1 << self.voters).map(state).collect()
    }

    fn actions(&self, state: &State, actions: &mut Vec<Action>) {
        let others = 1..self.voters;
        let smallest_majorities = (0..1 << self.voters).filter(|set: &u8| {
            set & !state.subject_votes == 0
                && set.count_ones() == state.subject_votes.count_ones() / 2 + 1
        });
        actions.push(Action::Tick);
        actions.extend(others.clone().map(Action::Grant));
        match self.omitted {
            OmittedRule::Majority => {
                actions.extend(others.clone().map(|voter| Action::Extend(1 << voter)))
            }
            _ => actions.extend(smallest_majorities.clone().map(Action::Extend)),
        }
        if !state.is_elected {
            actions.extend(
                smallest_majorities.filter(|set| set & state.left_term == 0).map(Action::OldLease),
            );
            actions.extend(others.map(Action::LeaveTerm));
            actions.extend(is_majority(state.left_term, state.votes).then_some(Action::Elect));
        } else if !state.is_fenced {
            actions.extend([Action::NewLease, Action::ChooseProof, Action::Learn, Action::Fence]);
            actions.extend(others.map(Action::Report));
            if state.subject_votes == state.votes || self.omitted == OmittedRule::VotesKnown {
                actions.extend((0..self.voters).map(Action::ChangeVote));
            }
        }
    }

    fn next_state(&self, state: &State, action: Action) -> Option<State> {
        let mut next = state.clone();
        match action {
            Action::Tick => {
                next.remaining_ticks = next.remaining_ticks.saturating_sub(1);
                next.grant_ages = next.grant_ages.map(|age| (age + 1).min(TIMEOUT));
                next.proof_age =
                    if next.is_elected { (next.proof_age + 1).min(EXPIRED) } else { 0 };
            }
            Action::OldLease(set) => {
                self.members(set).for_each(|voter| next.grant(voter));
                next.remaining_ticks = TIMEOUT;
            }
            Action::LeaveTerm(voter) => next.left_term |= 1 << voter,
            Action::Elect => (next.is_elected, next.left_term) = (true, 0),
            Action::NewLease => {
                next.choose_proof();
                next.remaining_ticks = TIMEOUT;
            }
            Action::Grant(voter) => next.grant(voter),
            Action::Extend(set)
                if state.remaining_ticks > 0 || self.omitted == OmittedRule::Continuity =>
            {
                let oldest =
                    self.members(set).map(|voter| state.grant_ages[voter]).max().unwrap_or(0);
                next.remaining_ticks = next.remaining_ticks.max(TIMEOUT - oldest);
            }
            Action::ChooseProof => next.choose_proof(),
            Action::Report(voter)
                if state.proof_age == EXPIRED || self.omitted == OmittedRule::Freshness =>
            {
                next.confirmed |= (1 << voter) & !state.granted_since;
            }
            // The leader keeps a vote of its own, and changes none without a majority of the
            // others.
            Action::ChangeVote(voter) => {
                next.votes ^= 1 << voter;
                if !is_majority(!SUBJECT, next.votes) {
                    return None;
                }
            }
            Action::Learn => {
                next.subject_votes = next.votes;
                if self.omitted != OmittedRule::ProofAfterLearning {
                    next.choose_proof();
                }
            }
            Action::Fence => {
                let is_confirmed = is_majority(state.confirmed, state.votes)
                    || self.omitted == OmittedRule::Reports;
                next.is_fenced = is_confirmed && state.proof_age == EXPIRED;
            }
            Action::Extend(_) | Action::Report(_) => return None,
        }
        Some(next)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(SAFETY_PROPERTY, |_, state: &State| {
                !state.is_fenced || state.remaining_ticks == 0
            }),
            Property::sometimes("the subject is fenced", |_, state: &State| state.is_fenced),
            Property::sometimes("grace outlasts a lease", |_, state: &State| {
                state.remaining_ticks > 0 && state.proof_age == EXPIRED
            }),
        ]
    }
}

#[test]
fn fenced_node_has_stopped_with_two_to_four_nodes_and_a_witness() {
    for nodes in 2..=4 {
        let checker = FencingModel { voters: nodes + 1, omitted: OmittedRule::Nothing }
            .checker()
            .spawn_bfs()
            .join();
        println!("{nodes} nodes: {} states", checker.unique_state_count());
        checker.assert_properties();
    }
}

#[test]
fn omitting_any_rule_violates_safety() {
    use OmittedRule::{Continuity, Freshness, Majority, ProofAfterLearning, Reports, VotesKnown};
    for omitted in [Majority, Continuity, Reports, Freshness, VotesKnown, ProofAfterLearning] {
        for nodes in 2..=4 {
            let checker = FencingModel { voters: nodes + 1, omitted }
                .checker()
                .finish_when(HasDiscoveries::AnyFailures);
            let violation = checker
                .spawn_bfs()
                .join()
                .discovery(SAFETY_PROPERTY)
                .map(stateright::Path::into_actions);
            println!("{nodes} nodes without {omitted:?}: {violation:?}");
            assert!(violation.is_some(), "{nodes} nodes are safe without {omitted:?}");
        }
    }
}
