//! What the largest cluster costs: 64 nodes with 5,000 resources, one node is lost, simulated until everything runs
//! again.
//!
//! `cargo run --release -p cluster-sim --example large [NODES RESOURCES]` prints virtual time, CPU seconds and the peak
//! of memory.

use cluster_engine::replica::Voters;
use cluster_engine::state::{ClusterState, Command, FormSpec, FormType, LogBatch, Proposal, ResourceState};
use cluster_engine::{Guid, Millis, NodeId, RequestId, Time};
use cluster_sim::World;

/// So many resources make a group.
const IN_A_GROUP: u32 = 5;
/// It has to be done within this virtual time.
const LIMIT: Millis = Millis::seconds(600);
/// How closely it is looked.
const LOOK: Millis = Millis(250);
/// Clock ticks of `/proc` in a second.
const TICKS: f64 = 100.0;

fn main() {
    let mut numbers = std::env::args().skip(1).map(|word| word.parse::<u32>().expect("NODES RESOURCES"));
    let (nodes, resources) = (numbers.next().unwrap_or(64), numbers.next().unwrap_or(5_000));
    let mut world = World::of_state(1, &cluster(nodes, resources));
    println!("{nodes} nodes, {resources} resources");
    let begun = world.now;
    until_all_run(&mut world, None);
    report("all of them online", begun, &world);
    let (lost, struck) = (NodeId(nodes), world.now);
    let moving = world.machines[&lost].instances.values().filter(|instance| instance.runs).count();
    world.kill(lost);
    until_all_run(&mut world, Some(lost));
    report(&format!("node {lost} lost, its {moving} resources online elsewhere"), struck, &world);
}

fn report(what: &str, since: Time, world: &World) {
    let read = |name: &str| std::fs::read_to_string(format!("/proc/self/{name}")).unwrap_or_default();
    // User and system time are the 12th and 13th field after the name.
    let stat = read("stat");
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ').skip(11).take(2);
    let cpu = fields.filter_map(|ticks| ticks.parse::<f64>().ok()).sum::<f64>() / TICKS;
    let status = read("status");
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap_or("unknown").trim();
    println!(
        "{what} after {} ms of virtual time; so far {cpu:.1} s of CPU, {peak} of memory",
        world.now.since(since).0
    );
}

/// Until every resource runs on a node other than `lost`, and everybody knows.
fn until_all_run(world: &mut World, lost: Option<NodeId>) {
    let limit = world.now + LIMIT;
    let is_done = |state: &ClusterState| {
        let is_there = |group: Guid| state.groups.get(&group).is_some_and(|group| Some(group.owner) != lost);
        state.resources.values().all(|r| r.state == ResourceState::Online && is_there(r.group))
    };
    let is_there = |world: &World| {
        let alive = world.machines.keys().filter(|id| Some(**id) != lost);
        let mut states: Vec<_> = alive.map(|id| world.state_of(*id)).collect();
        states.dedup_by_key(|state| state.map(std::ptr::from_ref));
        states.into_iter().all(|state| state.is_some_and(is_done))
    };
    while !is_there(world) {
        assert!(world.now < limit, "it is not done after {LIMIT:?}");
        let next_look = world.now + LOOK;
        while world.next_at().is_some_and(|at| at <= next_look) {
            world.advance();
            // Nobody wants to know what all nodes tell.
            world.take_seen();
        }
        world.now = next_look;
    }
}

/// The state of such a cluster, in which everything is to be online.
fn cluster(nodes: u32, resources: u32) -> ClusterState {
    let text = str::to_owned;
    let spec = FormSpec {
        cluster_name: text("LARGE"),
        cluster_id: Guid(1 << 64),
        node_name: text("n1"),
        address: text("127.0.0.1:1"),
        group_ids: [Guid((1 << 64) + 1), Guid((1 << 64) + 2)],
        core: None,
        types: vec![FormType {
            name: text("Simulated"),
            display_name: text("Simulated"),
            dll_name: text("simulated.dll"),
            looks_alive_ms: 5_000,
            is_alive_ms: 60_000,
            characteristics: 0,
        }],
        properties: Vec::new(),
        at: Time(1_700_000_000_000),
    };
    let mut state = spec.state();
    let mut sequence = 0;
    let mut apply = |node: u32, command: Command| {
        sequence += 1;
        let id = RequestId { node: NodeId(node), incarnation: 1, sequence };
        let proposals = vec![Proposal { id, done_below: sequence, command }];
        let applied = state.apply_unwatched(state.applied + 1, &LogBatch { at: state.at, proposals });
        applied.outcomes.into_iter().for_each(|(_, outcome)| drop(outcome.expect("it can be done")));
    };
    for node in 1..=nodes {
        let (name, address) = (format!("n{node}"), format!("127.0.0.1:{node}"));
        if node > 1 {
            apply(1, Command::AddNode { name, address: address.clone() });
        }
        apply(1, Command::NodeStarted { node: NodeId(node), incarnation: 1, address, version: text("1") });
    }
    for number in 0..resources {
        let (group, owner) = (number / IN_A_GROUP, number / IN_A_GROUP % nodes + 1);
        let group_id = Guid((2 << 64) + u128::from(group));
        if number % IN_A_GROUP == 0 {
            apply(owner, Command::CreateGroup { id: group_id, name: format!("Group {group}"), group_type: 9_999 });
            apply(owner, Command::OnlineGroup { group: group_id, node: None });
        }
        let (id, name) = (Guid((3 << 64) + u128::from(number)), format!("Resource {number}"));
        let type_name = text("Simulated");
        apply(owner, Command::CreateResource { id, group: group_id, name, type_name, separate_monitor: false });
        apply(owner, Command::OnlineResource { resource: id });
    }
    let voters: Vec<u64> = (1..=nodes).map(u64::from).collect();
    let _ = state.voters_changed(state.applied + 1, &Voters::new(&voters, &[]));
    state
}
