//! Quorum: the view of it, how it is set, what is refused, and the state for simulations.

use expect_test::{Expect, expect};
use serde_json::{Value as Json, json};
use wolfden_api::codes::win32;
use wolfden_api::{Guid, NodeId, Operation};
use wolfden_cluster_fixture::DISK;
use wolfden_engine::state::{ClusterState, NodeCommand};

use crate::fake_cluster::{FakeBackend, TestServer, run_async};

fn check_golden(fake: &std::sync::Arc<FakeBackend>, path: &str, expected: Expect) {
    run_async(async {
        let server = TestServer::start(fake).await;
        let response: Json = server.get(path).await;
        let mut text = serde_json::to_string_pretty(&response).expect("JSON");
        text.push('\n');
        expected.assert_eq(&text);
    });
}

#[test]
fn disk_witness_quorum_view_matches_golden() {
    check_golden(
        &FakeBackend::with_witness(),
        "/quorum",
        expect![[r#"
        {
          "DynamicQuorum": 1,
          "Explanation": [
            "3 votes are counted: n1, n2 and the disk witness.",
            "Not currently voting: n3 (vote removed to keep the total odd).",
            "Quorum requires 2 of 3 (more than half). Votes present: 3. Quorum is kept.",
            "If n1, n2, n3 or the disk witness fails next, the cluster keeps running. After that, 3 votes are counted and 2 needed.",
            "The cluster can tolerate the loss of 1 vote at a time."
          ],
          "FixQuorum": 0,
          "ForcedBy": null,
          "Lineage": "0",
          "LowerQuorumPriorityNodeID": 0,
          "MaxQuorumLogSize": 1024,
          "Needed": 2,
          "Path": "MSCS",
          "Present": 3,
          "Quorate": true,
          "QuorumResource": "Disk 1",
          "QuorumType": "NodeAndDiskMajority",
          "Voters": [
            {
              "DynamicWeight": 1,
              "HeardMs": 0,
              "Id": 1,
              "Node": "n1",
              "NodeWeight": 1,
              "Up": true,
              "Vote": 1,
              "Why": null
            },
            {
              "DynamicWeight": 1,
              "HeardMs": 40,
              "Id": 2,
              "Node": "n2",
              "NodeWeight": 1,
              "Up": true,
              "Vote": 1,
              "Why": null
            },
            {
              "DynamicWeight": 0,
              "HeardMs": 90,
              "Id": 3,
              "Node": "n3",
              "NodeWeight": 1,
              "Up": true,
              "Vote": 0,
              "Why": "vote removed to keep the total odd"
            }
          ],
          "Votes": 3,
          "Witness": {
            "DynamicWeight": 1,
            "Epoch": 4,
            "Healthy": true,
            "HostNode": "n1",
            "Kind": "Disk",
            "OwnerNode": "n1",
            "Resource": "Disk 1",
            "SinceMs": 0,
            "State": "Online",
            "Why": null
          }
        }
    "#]],
    );
}

#[test]
fn node_without_quorum_counts_only_reachable_votes() {
    let fake = FakeBackend::with_witness();
    fake.set_quorate(false);
    run_async(async {
        let server = TestServer::start(&fake).await;
        let quorum = server.get("/quorum").await;
        assert_eq!(
            (&quorum["Quorate"], &quorum["Witness"]["Healthy"]),
            (&json!(false), &json!(false))
        );
        assert_eq!(
            quorum["Present"],
            json!(2),
            "nodes 1 and 2 are in contact; the witness state is unknown: {quorum}"
        );
        // Two of three votes look like a majority, and yet there is none.
        let explanation = [
            "As far as this node knows, 3 votes are counted: n1, n2 and the disk witness.",
            "Quorum requires 2 of 3 (more than half).",
            "This node has no quorum: it runs nothing, reports its last known state, and keeps \
             trying to join.",
        ];
        assert_eq!(quorum["Explanation"], json!(explanation));
    });
}

#[test]
fn node_views_and_properties_reflect_forced_quorum() {
    let fake = FakeBackend::with_witness();
    fake.set_prevent_quorum();
    fake.must_apply(NodeCommand::NodeDown {
        node: NodeId(3),
        incarnation: 7,
        removal: wolfden_engine::state::Removal::default(),
    });
    fake.must_apply(NodeCommand::QuorumForced {
        node: NodeId(1),
        incarnation: 7,
        lineage: wolfden_engine::Lineage { number: 1, tie_breaker: 0xAB },
    });
    run_async(async {
        let server = TestServer::start(&fake).await;
        let value = async |path: &str, name: &str| server.get(path).await[name]["Value"].clone();
        assert_eq!(value("/cluster/properties", "FixQuorum").await, json!(1));
        assert_eq!(value("/cluster/properties", "PreventQuorum").await, json!(1));
        assert_eq!(
            value("/cluster/properties", "WitnessDynamicWeight").await,
            json!(0),
            "the witness has no vote until it is created again"
        );
        assert_eq!(value("/nodes/n1/properties", "NeedsPreventQuorum").await, json!(0));
        assert_eq!(value("/nodes/n3/properties", "NeedsPreventQuorum").await, json!(1));
        assert_eq!(value("/nodes/n3/properties", "DynamicWeight").await, json!(0));
        assert_eq!(value("/nodes/n1/properties", "StatusInformation").await, json!(0));
        let (first, third) = (server.get("/nodes/n1").await, server.get("/nodes/n3").await);
        assert_eq!((&first["QuorumOwner"], &third["QuorumOwner"]), (&json!(true), &json!(false)));
        assert_eq!((&first["DynamicWeight"], &third["DynamicWeight"]), (&json!(1), &json!(0)));
        assert_eq!(
            (&first["NeedsPreventQuorum"], &third["NeedsPreventQuorum"]),
            (&json!(0), &json!(1))
        );
        let quorum = server.get("/quorum").await;
        assert_eq!((&quorum["FixQuorum"], &quorum["ForcedBy"]), (&json!(1), &json!("n1")));
        assert_eq!(quorum["Lineage"], json!("1-00000000000000ab"));
    });
}

/// Method, body, and the expected result: model, witness and size, or an error code and part of its
/// message.
type QuorumCase<'a> = (&'a str, Json, Result<(&'a str, Json, u32), (u32, &'a str)>);

/// Sends the quorum changes in order and checks each result. A refused one must change nothing.
fn check_quorum_changes(cases: &[QuorumCase<'_>]) {
    let fake = FakeBackend::with_storage();
    run_async(async {
        let server = TestServer::start(&fake).await;
        for (method, body, expected) in cases {
            let before = server.get("/quorum").await;
            let (status, response) = server.send_json(method, "/quorum", body.clone()).await;
            let after = server.get("/quorum").await;
            match expected {
                Ok((model, witness, size)) => {
                    assert_eq!(status, 202, "{method} {body}: {response}");
                    let actual = (
                        &after["QuorumType"],
                        &after["QuorumResource"],
                        &after["MaxQuorumLogSize"],
                    );
                    assert_eq!(actual, (&json!(model), witness, &json!(size)), "{method} {body}");
                }
                Err((code, fragment)) => {
                    assert_eq!(
                        response["Error"]["Code"],
                        json!(code),
                        "{method} {body}: {response}"
                    );
                    let text = response["Error"]["Message"].as_str().unwrap_or_default();
                    assert!(text.contains(fragment), "{method} {body}: {text}");
                    assert_eq!(before, after, "{method} {body} changed something");
                }
            }
        }
    });
}

#[test]
fn quorum_changes_are_validated_and_applied() {
    let (disk, share, none) = (json!("Disk 1"), json!("Share"), Json::Null);
    check_quorum_changes(&[
        (
            "PUT",
            json!({ "QuorumResource": "disk 1" }),
            Ok(("NodeAndDiskMajority", disk.clone(), 1024)),
        ),
        ("PATCH", json!({ "Path": "Elsewhere" }), Ok(("NodeAndDiskMajority", disk.clone(), 1024))),
        ("PATCH", json!({ "QuorumType": "diskonly" }), Ok(("DiskOnly", disk.clone(), 4_194_304))),
        ("PATCH", json!({ "MaxQuorumLogSize": 65536 }), Ok(("DiskOnly", disk.clone(), 65536))),
        (
            "PATCH",
            json!({ "MaxQuorumLogSize": 1024 }),
            Ok(("NodeAndDiskMajority", disk.clone(), 1024)),
        ),
        (
            "PATCH",
            json!({ "QuorumResource": "Share" }),
            Ok(("NodeAndFileShareMajority", share.clone(), 1024)),
        ),
        (
            "PATCH",
            json!({ "QuorumType": "DiskOnly" }),
            Err((win32::ERROR_NOT_QUORUM_CLASS, "is not a storage resource")),
        ),
        (
            "PATCH",
            json!({ "MaxQuorumLogSize": 4_194_304 }),
            Err((win32::ERROR_NOT_QUORUM_CLASS, "Only a disk")),
        ),
        (
            "PUT",
            json!({ "QuorumType": "NodeAndDiskMajority", "QuorumResource": "Share" }),
            Err((win32::ERROR_NOT_QUORUM_CLASS, "CLUS_RESCLASS")),
        ),
        (
            "PUT",
            json!({ "QuorumType": "NodeAndFileShareMajority", "QuorumResource": "Disk 1" }),
            Err((win32::ERROR_INVALID_PARAMETER, "is a disk")),
        ),
        (
            "PUT",
            json!({ "QuorumResource": "Web IP" }),
            Err((win32::ERROR_NOT_QUORUM_CAPABLE, "no Arbitrate")),
        ),
        (
            "PUT",
            json!({ "QuorumResource": "Web IP" }),
            Err((win32::ERROR_NOT_QUORUM_CAPABLE, "online are: Disk 1, Share")),
        ),
        (
            "PUT",
            json!({ "QuorumResource": "nobody" }),
            Err((win32::ERROR_RESOURCE_NOT_FOUND, "There are:")),
        ),
        (
            "PUT",
            json!({ "QuorumType": "Majority" }),
            Err((win32::ERROR_INVALID_PARAMETER, "NodeAndDiskMajority")),
        ),
        (
            "PUT",
            json!({ "QuorumType": "NodeMajority", "QuorumResource": "Disk 1" }),
            Err((win32::ERROR_INVALID_PARAMETER, "no witness")),
        ),
        (
            "PUT",
            json!({ "QuorumType": "DiskOnly", "QuorumResource": "Disk 1", "MaxQuorumLogSize": 1024 }),
            Err((win32::ERROR_INVALID_PARAMETER, "4194304")),
        ),
        (
            "PUT",
            json!({ "QuorumResource": "Disk 1", "Path": "x".repeat(261) }),
            Err((win32::ERROR_INVALID_PARAMETER, "260")),
        ),
        (
            "PUT",
            json!({ "QuorumType": "DiskOnly", "SharePath": "/srv/share" }),
            Err((win32::ERROR_INVALID_PARAMETER, "SharePath")),
        ),
        ("PUT", json!({}), Err((win32::ERROR_INVALID_PARAMETER, "QuorumType"))),
        ("PUT", json!({ "Path": "MSCS" }), Err((win32::ERROR_INVALID_PARAMETER, "QuorumType"))),
        ("PUT", json!({ "Quorum": "Disk 1" }), Err((win32::ERROR_INVALID_PARAMETER, "Quorum"))),
        ("PUT", json!({ "QuorumType": 7 }), Err((win32::ERROR_INVALID_PARAMETER, "string"))),
        ("PATCH", json!({ "QuorumType": "NodeMajority" }), Ok(("NodeMajority", none.clone(), 0))),
        ("PATCH", json!({ "Path": "MSCS" }), Err((win32::ERROR_INVALID_PARAMETER, "no witness"))),
        (
            "PUT",
            json!({ "QuorumType": "NodeAndDiskMajority" }),
            Err((win32::ERROR_INVALID_PARAMETER, "Name it")),
        ),
        ("PUT", json!({ "MaxQuorumLogSize": 0 }), Ok(("NodeMajority", none, 0))),
    ]);
}

#[test]
fn depended_on_disk_is_refused_as_witness() {
    run_async(async {
        let fake = FakeBackend::with_storage();
        let server = TestServer::start(&fake).await;
        let code = async |body: Json| {
            server.send_json("PUT", "/quorum", body).await.1["Error"]["Code"].clone()
        };
        fake.must_apply(Operation::AddDependency {
            dependent: Guid(0x22).into(),
            provider: DISK.into(),
        });
        assert_eq!(
            code(json!({ "QuorumResource": "Disk 1" })).await,
            json!(win32::ERROR_DEPENDENCY_NOT_ALLOWED)
        );
        fake.set_quorate(false);
        assert_eq!(
            code(json!({ "QuorumType": "NodeMajority" })).await,
            json!(win32::ERROR_CLUSTER_NO_QUORUM)
        );
    });
}

#[test]
fn witness_check_is_forwarded_to_the_resource_owner() {
    run_async(async {
        let (local, remote) = (FakeBackend::with_storage(), FakeBackend::with_storage());
        let (first, second) = (TestServer::start(&local).await, TestServer::start(&remote).await);
        for server in [&first, &second] {
            assert_eq!(
                server
                    .send_json("POST", "/groups/Storage/move?wait=5", json!({ "Node": "n2" }))
                    .await
                    .0,
                202
            );
        }
        let body = json!({ "QuorumResource": "Disk 1" });
        let (status, response) = first.send_json("PUT", "/quorum", body.clone()).await;
        assert_eq!(
            (status, &response["Error"]["Code"]),
            (409, &json!(win32::ERROR_CLUSTER_NODE_DOWN)),
            "the API address of n2 is unknown: {response}"
        );
        // The second server also acts as node 1; its refusal shows that the request reached it.
        local.set_api_address(NodeId(2), &second.url);
        let (status, response) = first.send_json("PUT", "/quorum", body).await;
        assert_eq!(
            (status, &response["Error"]["Code"]),
            (409, &json!(win32::ERROR_HOST_NODE_NOT_GROUP_OWNER)),
            "{response}"
        );
    });
}

#[test]
fn clear_quarantine_validates_node_and_body() {
    run_async(async {
        let server = TestServer::start(&FakeBackend::new()).await;
        let (status, response) =
            server.send_json("POST", "/nodes/n2/clear-quarantine", Json::Null).await;
        assert_eq!(
            (status, &response["Node"]["StatusInformation"]),
            (202, &json!("Normal")),
            "{response}"
        );
        let (status, response) =
            server.send_json("POST", "/nodes/nobody/clear-quarantine", Json::Null).await;
        assert_eq!(
            (status, &response["Error"]["Code"]),
            (404, &json!(win32::ERROR_CLUSTER_NODE_NOT_FOUND))
        );
        let (status, _) =
            server.send_json("POST", "/nodes/n2/clear-quarantine", json!({ "Now": true })).await;
        assert_eq!(status, 400);
    });
}

#[test]
fn only_arbitration_events_have_a_step() {
    run_async(async {
        let server = TestServer::start(&FakeBackend::with_witness()).await;
        let events = server.get("/events?limit=1000").await;
        let step = |fragment: &str| {
            let found = events
                .as_array()
                .into_iter()
                .flatten()
                .find(|n| n["Text"].as_str().is_some_and(|t| t.contains(fragment)));
            found.map(|n| n["Step"].clone())
        };
        assert_eq!(step("votes on node 'n1'"), Some(json!("Hosted")), "{events}");
        assert_eq!(step("is up (Join Succeeded)"), Some(Json::Null), "{events}");
    });
}

#[test]
fn arbitration_steps_are_merged_from_responding_nodes() {
    run_async(async {
        let (local, remote) = (FakeBackend::with_witness(), FakeBackend::with_witness());
        let (first, second) = (TestServer::start(&local).await, TestServer::start(&remote).await);
        local.set_api_address(NodeId(2), &second.url);
        let merged = first.get("/quorum/steps").await;
        assert_eq!(merged["Silent"], json!(["n3"]), "the API address of n3 is unknown");
        let steps = merged["Steps"].as_array().expect("steps");
        assert_eq!(steps.len(), 1, "a step reported by both nodes appears once: {merged}");
        assert_eq!(steps[0]["Step"], json!("Hosted"));
        assert_eq!(first.get("/quorum/steps?limit=0").await["Steps"], json!([]));
        assert_eq!(first.send_json("GET", "/quorum/steps?limit=2001", Json::Null).await.0, 400);
        assert_eq!(first.send_json("GET", "/quorum/steps?node=n1", Json::Null).await.0, 400);
    });
}

#[test]
fn simulation_snapshot_decodes_to_the_cluster_state() {
    run_async(async {
        let fake = FakeBackend::with_witness();
        let server = TestServer::start(&fake).await;
        let copy = server.get("/simulations/state").await;
        assert_eq!(copy["Conditions"]["Source"], "Nodes");
        assert_eq!(copy["Conditions"]["Running"], json!(["n1", "n2", "n3"]));
        let state: ClusterState =
            wolfden_view::simulation::decode_state(copy["State"].as_str().expect("text"))
                .expect("a state");
        assert!(state == fake.state());
        assert_eq!(server.send_json("GET", "/simulations/state?seed=1", Json::Null).await.0, 400);
    });
}

/// A node with NodeWeight 0 arbitrates like any other, and may even have kept its vote.
#[test]
fn simulation_snapshot_has_the_witness_probes_of_nodes_without_weight() {
    run_async(async {
        let fake = FakeBackend::with_witness();
        fake.clear_node_weights();
        let server = TestServer::start(&fake).await;
        let copy = server.get("/simulations/state").await;
        assert_eq!(copy["Conditions"]["IsWitnessReachable"], true);

        fake.set_witness_problem(NodeId(2), "the disk is gone");
        let copy = server.get("/simulations/state").await;
        assert_eq!(copy["Conditions"]["IsWitnessReachable"], false);
        assert_eq!(copy["Conditions"]["Faults"]["Storage"], json!(["n2"]));
    });
}

/// A node can learn of a new member from the leader before it receives that member's first
/// heartbeat.
#[test]
fn network_is_up_before_the_first_heartbeat_of_a_member() {
    run_async(async {
        // This backend has heard only from n2 and n3.
        let server = TestServer::start(&FakeBackend::on_node(NodeId(2))).await;
        let networks: Json = server.get("/networks").await;
        assert_eq!(networks[0]["State"], "Up", "{networks}");
    });
}
