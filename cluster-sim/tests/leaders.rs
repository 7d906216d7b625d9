//! Plays a scenario with a chosen leader of the log, to show that nothing depends on who that is.

use cluster_engine::NodeId;
use cluster_sim::Replicas;
use cluster_sim::scenario::{self, Simulated};

/// The leadership goes to node number `leader` right after `begin`. Returns the failures.
pub(crate) fn play_with_leader(text: &str, leader: u32) -> Vec<String> {
    let mut setup = scenario::read(text).expect("it parses");
    let begin = setup.steps.iter().position(|step| step.text == "begin").expect("it has a `begin`");
    let mut story = setup.clone();
    story.steps = setup.steps.split_off(begin + 1);
    let mut stage = Simulated::new(Replicas::Independent);
    let mut failures = scenario::play(&setup, &mut stage);
    assert!(stage.world_mut().is_some_and(|world| world.elect(NodeId(leader))), "n{leader} cannot lead:\n{text}");
    failures.extend(scenario::play(&story, &mut stage));
    failures.iter().map(ToString::to_string).collect()
}
