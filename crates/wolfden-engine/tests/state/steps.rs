//! Tables of test cases as steps, on three nodes with the groups A, B and C online on n1.

use wolfden_api::call::Cause;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{
    ChangeOptions, DrainMode, Failback, Guid, Millis, NodeId, Operation, ProviderChange, Refusal,
};
use wolfden_engine::state::policy::characteristics;
use wolfden_engine::state::{Command, NodeCommand};

use crate::state::test_cluster::TestCluster;

pub(crate) const A: Guid = Guid(0x10);
pub(crate) const B: Guid = Guid(0x20);
pub(crate) const C: Guid = Guid(0x30);
/// A group set, which is empty at first.
pub(crate) const SET: Object = Object::GroupSet(Guid(0x99));

/// A request or an event. A `Guid` names a group or its only resource, and nodes are numbers.
pub(crate) enum Step<'a> {
    /// Runs a step, but leaves the resource calls pending. Otherwise they all succeed at once.
    Begin(&'a Step<'a>),
    /// Completes the pending call of one group, but not the call that follows.
    FinishCall(Guid),
    WaitSeconds(u64),
    Online(Guid),
    Offline(Guid),
    Delete(Guid),
    Fail(Guid),
    Move(Guid, u32),
    MoveWithFlags(Guid, u32, u32),
    MoveToBest(Guid),
    CancelMove(Guid),
    Lock(Guid, bool),
    Set(Guid, &'a str, u32),
    SetCluster(&'a str, u32),
    Prefer(Guid, &'a [u32]),
    /// Removes a possible owner.
    Exclude(Guid, u32),
    StartMemory(Guid, u32),
    /// Creates an affinity rule of this type for A and B.
    Rule(u32),
    /// Adds a group to [`SET`] with a fault domain and an update domain.
    AddToSet(Guid, u32, u32),
    Depend(Object, Object),
    MayVeto(Guid),
    /// Answers the drain check with a Win32 code.
    Answer(Guid, u32),
    AnswerEarlierDrain(Guid, u32),
    Memory(u32, u32),
    FaultDomain(u32, &'a str),
    UtcOffset(u32, i16),
    Pause(u32),
    Drain(u32, u32),
    ForceDrain(u32, u32),
    Resume(u32, Failback),
    Stop(u32),
    Kill(u32),
    Start(u32),
}

/// Runs each case on a new cluster after `setup`. A case expects some of the [`facts`], separated
/// by commas. The prefix `not` negates a fact. Only the last step may be refused.
#[track_caller]
pub(crate) fn check(setup: &[Step<'_>], cases: &[(&[Step<'_>], &str)]) {
    for (row, (steps, expected)) in (1..).zip(cases) {
        let mut cluster = cluster_after(setup);
        let mut outcome = Ok(());
        for step in *steps {
            assert_eq!(outcome, Ok(()), "row {row}");
            outcome = run(&mut cluster, step, true);
        }

        let mut facts = facts(&cluster);
        facts.push(outcome.map_or_else(|r| format!("refused {}", r.code), |()| "accepted".into()));
        let has = |fact: &str| facts.iter().any(|known| known == fact);
        assert!(has("accepted") || expected.contains("refused"), "row {row}: {facts:?}");
        for fact in expected.split(", ") {
            let holds = fact.strip_prefix("not ").map_or(has(fact), |fact| !has(fact));
            assert!(holds, "row {row}: expected {fact}, but found {facts:?}");
        }
    }
}

pub(crate) fn cluster_after(steps: &[Step<'_>]) -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1", "n2", "n3"]);
    for (group, name) in [(A, "A"), (B, "B"), (C, "C")] {
        cluster.create_online_group(group.0, name);
    }
    cluster.apply(Operation::CreateSet { set: SET, name: "Set".to_owned(), settings: Vec::new() });
    for step in steps {
        run(&mut cluster, step, true).expect("the setup is accepted");
    }
    cluster
}

pub(crate) fn resource_of(group: Guid) -> Guid {
    Guid(group.0 + 1)
}

fn facts(cluster: &TestCluster) -> Vec<String> {
    let state = &cluster.state;
    let mut facts = Vec::new();
    for group in state.groups.values().filter(|group| group.is_role()) {
        let name = &group.config.name;
        facts.push(format!("{name} {}", cluster.group_summary(group.id)));
        facts.push(format!("{name} on n{}", group.owner));
        facts.extend(group.moving.as_ref().map(|m| format!("{name} moving to n{}", m.to)));
        facts.extend(state.locked_resource_in(group.id).map(|_| format!("{name} locked")));
    }
    facts.extend(state.nodes.values().map(|node| format!("n{} drain {:?}", node.id, node.drain)));
    facts.extend(cluster.notices.iter().filter_map(|n| n.event).map(|id| format!("event {id}")));
    facts.extend(state.next_deadline().map(|_| "timer running".to_owned()));
    let is_delayed = state.groups.values().any(|group| state.is_start_delayed(group))
        || state.groups_awaiting_providers().next().is_some();
    facts.extend(is_delayed.then(|| "start delayed".to_owned()));
    facts
}

fn run(cluster: &mut TestCluster, step: &Step<'_>, completes_calls: bool) -> Result<(), Refusal> {
    match *step {
        Step::Begin(step) => return run(cluster, step, false),
        Step::FinishCall(group) => {
            cluster.complete_calls(group);
            return Ok(());
        }
        Step::WaitSeconds(seconds) => cluster.advance(Millis::seconds(seconds)),
        Step::Fail(group) => cluster.fail_resource(resource_of(group), Cause::Reported { code: 5 }),
        Step::Kill(node) => cluster.fence_node(node),
        _ => drop(cluster.try_apply(command(cluster, step))?),
    }
    if completes_calls {
        cluster.complete_all_calls();
    }
    Ok(())
}

fn command(cluster: &TestCluster, step: &Step<'_>) -> Command {
    use NodeCommand::{DrainAnswered, LockResource, NodeLeaving, NodeStarted, SetUtcOffset};
    use Operation::{
        CancelMove, DeleteGroup, MoveGroup, OfflineGroup, OnlineGroup, PauseNode,
        RemovePossibleOwner, ResumeNode, SetPreferredOwners, SetPrivate, SetProperties,
    };

    let options = ChangeOptions::default();
    let node = |id: u32| NodeId(id).into();
    let dword = |name: &str, value| vec![(name.to_owned(), Some(Value::dword(value)))];
    let set = |object, values| SetProperties { object, values }.into();
    let set_private = |object, values| SetPrivate { object, values }.into();
    let move_group = |group: Guid, to, options| MoveGroup { group: group.into(), to, options };
    let pause = |id, drain, target| PauseNode { node: node(id), drain, target }.into();
    let add = |set, group: Guid, domains| Operation::AddToSet { set, group: group.into(), domains };
    let answer = |group, rounds_ago, code| {
        let round = cluster.state.groups[&group].drain.as_ref().map_or(0, |c| c.round - rounds_ago);
        DrainAnswered { resource: resource_of(group), round, code }.into()
    };

    match *step {
        Step::Online(group) => OnlineGroup { group: group.into(), node: None, options }.into(),
        Step::Offline(group) => OfflineGroup { group: group.into(), options }.into(),
        Step::Delete(group) => DeleteGroup { group: group.into(), force: true }.into(),
        Step::Move(group, to) => move_group(group, Some(node(to)), options).into(),
        Step::MoveWithFlags(group, to, flags) => {
            move_group(group, Some(node(to)), ChangeOptions::from_move_flags(flags, &[])).into()
        }
        Step::MoveToBest(group) => move_group(group, None, options).into(),
        Step::CancelMove(group) => CancelMove { group: group.into() }.into(),
        Step::Lock(group, is_locked) => {
            LockResource { resource: resource_of(group), reason: is_locked.then_some(1) }.into()
        }
        Step::Set(group, name, value) => set(Object::Group(group), dword(name, value)),
        Step::SetCluster(name, value) => set(Object::Cluster, dword(name, value)),
        Step::Prefer(group, nodes) => {
            let nodes = nodes.iter().copied().map(node).collect();
            SetPreferredOwners { group: group.into(), nodes }.into()
        }
        Step::Exclude(group, id) => {
            RemovePossibleOwner { resource: resource_of(group).into(), node: node(id) }.into()
        }
        Step::StartMemory(group, mb) => {
            set_private(Object::Resource(resource_of(group)), dword("StartMemory", mb))
        }
        Step::Rule(rule_type) => {
            let create = Operation::create_affinity_rule("Rule".to_owned(), rule_type);
            let rule = Object::AffinityRule("Rule".to_owned());
            Command::batch([create, add(rule.clone(), A, None), add(rule, B, None)])
        }
        Step::AddToSet(group, fault, update) => add(SET, group, Some((fault, update))).into(),
        Step::Depend(ref dependent, ref provider) => {
            let change = ProviderChange::Add(provider.clone());
            Operation::SetProviders { dependent: dependent.clone(), change }.into()
        }
        Step::MayVeto(group) => {
            let batch = Batch::at(Object::Resource(resource_of(group)).key())
                .set_value(characteristics::VALUE, Value::dword(characteristics::VETO_DRAIN));
            Operation::Registry { batch }.into()
        }
        Step::Answer(group, code) => answer(group, 0, code),
        Step::AnswerEarlierDrain(group, code) => answer(group, 1, code),
        Step::Memory(id, mb) => set_private(Object::Node(NodeId(id)), dword("Memory", mb)),
        Step::FaultDomain(id, text) => {
            set(Object::Node(NodeId(id)), vec![("FaultDomainId".to_owned(), Some(Value::sz(text)))])
        }
        Step::UtcOffset(id, minutes) => SetUtcOffset { node: NodeId(id), minutes }.into(),
        Step::Pause(id) => pause(id, DrainMode::None, None),
        Step::Drain(id, to) => pause(id, DrainMode::Normal, Some(node(to))),
        Step::ForceDrain(id, to) => pause(id, DrainMode::Forced, Some(node(to))),
        Step::Resume(id, failback) => ResumeNode { node: node(id), failback }.into(),
        Step::Stop(id) => NodeLeaving { node: NodeId(id), incarnation: 7, drain: true }.into(),
        Step::Start(id) => {
            let address = cluster.state.nodes[&NodeId(id)].config.address.clone();
            NodeStarted { node: NodeId(id), incarnation: 8, address, version: "1".into() }.into()
        }
        Step::Begin(_)
        | Step::FinishCall(_)
        | Step::WaitSeconds(_)
        | Step::Fail(_)
        | Step::Kill(_) => {
            unreachable!("`run` handles this step")
        }
    }
}
