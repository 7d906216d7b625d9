//! A large cluster on one computer. `WOLFDEN_LAB_NODES` sets the size; `./test.sh --long` uses the
//! maximum, 64. The default is large enough for the lab to adjust its heartbeat settings.

use std::time::Instant;

use serde_json::json;
use wolfden_tests::lab::Lab;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, groups, report_metric};

const NODES: u32 = 20;

#[test]
fn group_fails_over_in_a_large_cluster() {
    let nodes = std::env::var("WOLFDEN_LAB_NODES")
        .map_or(NODES, |text| text.parse().expect("WOLFDEN_LAB_NODES"));
    let test_dir = TestDir::new();
    let started_at = Instant::now();
    let lab = Lab::up(&test_dir, nodes);
    let names: Vec<String> = (1..=nodes).map(|number| format!("n{number}")).collect();
    lab.wait_for_nodes(&names.iter().map(String::as_str).collect::<Vec<_>>(), "Up");
    report_metric(&format!(
        "a lab of {nodes} nodes is up after {} ms",
        started_at.elapsed().as_millis()
    ));
    let last = names.last().expect("there is at least one node");
    lab.request_ok(
        "POST",
        "/resource-types/Hello",
        json!({ "DllName": artifacts::hello_library() }),
    );
    groups::create(&lab, "Far");
    let path = test_dir.shared_dir().join("far.txt");
    groups::create_resource(
        &lab,
        "Far",
        "Greeting",
        "Hello",
        json!({ "Path": path, "Greeting": "hello" }),
    );
    groups::bring_online(&lab, "Far");
    groups::move_to(&lab, "Far", last);
    lab.request_ok("POST", &format!("/lab/nodes/{last}/kill"), json!({}));
    lab.wait_until("/groups/Far", |group| {
        group["State"] == "Online" && group["OwnerNode"] != last.as_str()
    });
    lab.shutdown();
}
