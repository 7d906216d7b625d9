//! Commands that used to panic on every node, and what happens when one still does.

use clusreg::{FileTime, limits};
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Level, NodeId, Operation, ProviderChange, Refusal};
use wolfden_engine::RequestId;
use wolfden_engine::state::{
    ClusterState, Command, CommandOutput, LogBatch, NodeCommand, Proposal,
};

use super::test_cluster::{NOON, TestCluster};

const WEB: Guid = Guid(0x10);
const APPLICATION: Guid = Guid(0x11);
const MAIL: Guid = Guid(0x20);

fn cluster_with_two_groups() -> TestCluster {
    let mut cluster = TestCluster::new(1, &["n1", "n2"]);
    cluster.create_online_group(WEB.0, "Web");
    cluster.create_online_group(MAIL.0, "Mail");
    cluster
}

#[test]
fn deleting_a_checkpoint_removes_its_subkeys() {
    let mut cluster = cluster_with_two_groups();
    let (path, key) = (format!("Checkpoints\\{APPLICATION}\\00000001"), "Software\\App".to_owned());
    let batch = Batch::at("")
        .create_key(&path)
        .set_value("Key", Value::sz(&key))
        .create_key(format!("{path}\\Notes"));
    cluster.apply(Operation::Registry { batch });
    cluster.apply(Operation::DeleteCheckpoint { resource: APPLICATION.into(), key });
    assert!(!cluster.state.hive.has_key(&path));
}

#[test]
fn full_registry_refuses_growth_but_still_fails_over() {
    let mut cluster = cluster_with_two_groups();
    let (mut bytes, mut number) = (limits::MAX_VALUE_BYTES / 2, 0);
    while bytes > 0 {
        number += 1;
        let batch = Batch::at("")
            .create_key("Filler")
            .set_value(number.to_string(), Value::binary(vec![0; bytes]));
        if cluster.try_apply(Operation::Registry { batch }).is_err() {
            bytes /= 2;
        }
    }
    assert!(
        cluster.state.hive.bytes() <= limits::MAX_HIVE_BYTES - (2 << 20),
        "the reserve is free"
    );
    let operations = [
        Operation::SetProviders {
            dependent: Object::Group(WEB),
            change: ProviderChange::Add(Object::Group(MAIL)),
        },
        Operation::SetPreferredOwners {
            group: WEB.into(),
            nodes: vec![NodeId(1).into(), NodeId(2).into()],
        },
        Operation::RemovePossibleOwner { resource: APPLICATION.into(), node: NodeId(2).into() },
    ];
    let add_node =
        NodeCommand::AddNode { name: "n3".to_owned(), address: "127.0.0.1:3".to_owned() };
    for command in operations.map(Command::Client).into_iter().chain([add_node.into()]) {
        assert_eq!(
            cluster.try_apply(command.clone()).map_err(|r| r.code),
            Err(win32::ERROR_NOT_ENOUGH_MEMORY),
            "{command:?}"
        );
    }
    cluster.fence_node(1);
    cluster.apply(Operation::OfflineGroup { group: MAIL.into(), options: Default::default() });
    assert_eq!(cluster.group_summary(WEB), "Online on n2");
}

#[test]
fn clients_cannot_write_structural_registry_values() {
    let mut cluster = cluster_with_two_groups();
    let set = |key: String, name: &str, value| Batch::at("").create_key(key).set_value(name, value);
    let (group, resource) = (format!("Groups\\{WEB}"), format!("Resources\\{APPLICATION}"));
    for batch in [
        set(group.clone(), "providergroups", Value::multi_sz([WEB.to_string()])),
        set(group.clone(), "PreferredOwners", Value::multi_sz(["9"])),
        set(group.clone(), "GroupType", Value::dword(1)),
        Batch::at(group).delete_value("Contains"),
        set(resource.clone(), "DependencyExpression", Value::sz(&format!("[{APPLICATION}]"))),
        set(resource.clone(), "PossibleOwners", Value::multi_sz(["9"])),
        set("Quorum".to_owned(), "Resource", Value::sz("x")),
        Batch::at("").create_key(format!("Groups\\{}", Guid(0x99))),
        Batch::at("").create_key("nodes\\7\\Parameters"),
        Batch::at("").delete_tree("NetworkInterfaces"),
    ] {
        let refusal = cluster
            .try_apply(Operation::Registry { batch: batch.clone() })
            .expect_err("the command is refused");
        assert_eq!(refusal.code, win32::ERROR_ACCESS_DENIED, "{batch:?}: {refusal}");
    }
    cluster.apply(Operation::Registry {
        batch: set(format!("{resource}\\Parameters"), "PossibleOwners", Value::dword(1)),
    });
    cluster
        .apply(Operation::Registry { batch: set(resource, "RestartThreshold", Value::dword(5)) });
}

#[test]
fn panicking_command_is_refused_and_the_rest_of_its_entry_is_applied() {
    // Stands in for a bug: the engine's own write to this key will fail.
    let mut state = cluster_with_two_groups().state;
    state.hive.apply(&Batch::at("").delete_tree(format!("Groups\\{WEB}")), FileTime(1)).unwrap();
    let entry = |commands: Vec<(u64, Command)>| {
        let propose = |(sequence, command)| Proposal {
            id: RequestId { node: NodeId(2), incarnation: 7, sequence },
            done_below: 1,
            command,
        };
        LogBatch { at: NOON, proposals: commands.into_iter().map(propose).collect() }
    };
    let rename = (
        1,
        Command::Client(Operation::Rename { object: Object::Group(MAIL), name: "Post".to_owned() }),
    );
    let create =
        Operation::CreateGroup { id: Guid(0x30), name: "Half".to_owned(), group_type: None };
    let fatal = (
        2,
        Command::batch(vec![
            create,
            Operation::OfflineGroup { group: WEB.into(), options: Default::default() },
        ]),
    );
    let offline = (
        3,
        Command::Client(Operation::OfflineGroup {
            group: MAIL.into(),
            options: Default::default(),
        }),
    );

    let mut expected = state.clone();
    expected.apply(state.applied + 1, &entry(vec![rename.clone(), offline.clone()]));
    let applied = state.apply(state.applied + 1, &entry(vec![rename, fatal.clone(), offline]));

    let codes = |outcomes: &[(RequestId, Result<CommandOutput, Refusal>)]| -> Vec<Option<u32>> {
        outcomes
            .iter()
            .map(|(_, outcome)| outcome.as_ref().err().map(|refusal| refusal.code))
            .collect()
    };
    assert_eq!(codes(&applied.outcomes), [None, Some(win32::ERROR_INTERNAL_ERROR), None]);
    assert_eq!(applied.panics.len(), 1);
    assert_eq!(applied.notices.iter().filter(|notice| notice.level == Level::Critical).count(), 1);
    let content =
        |state: &ClusterState| (state.hive.clone(), state.groups.clone(), state.resources.clone());
    assert_eq!(content(&state), content(&expected), "as if the command had not been given");

    let resent = state.apply(state.applied + 1, &entry(vec![fatal]));
    assert_eq!(
        (codes(&resent.outcomes), resent.panics),
        (vec![Some(win32::ERROR_INTERNAL_ERROR)], Vec::new())
    );
}
