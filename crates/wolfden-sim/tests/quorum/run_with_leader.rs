//! Runs a scenario with a chosen raft leader, to show that the result does not depend on which node
//! leads.

use wolfden_api::NodeId;
use wolfden_sim::Replicas;
use wolfden_sim::scenario::script::StepKind;
use wolfden_sim::scenario::{self, SimRunner};

/// Transfers the leadership to node number `leader` right after `begin`. Returns the failures.
pub(crate) fn run_with_leader(text: &str, leader: u32) -> Vec<String> {
    let mut setup = scenario::parse_file(text).expect("it parses");
    let begin =
        setup.steps.iter().position(|step| step.kind == StepKind::Begin).expect("it has a `begin`");
    let mut rest = setup.clone();
    rest.steps = setup.steps.split_off(begin + 1);
    let mut runner = SimRunner::new(Replicas::Independent);
    let mut failures = scenario::run_script(&setup, &mut runner);
    assert!(
        runner.world_mut().is_some_and(|world| world.elect(NodeId(leader))),
        "n{leader} cannot lead:\n{text}"
    );
    failures.extend(scenario::run_script(&rest, &mut runner));
    failures.iter().map(ToString::to_string).collect()
}
