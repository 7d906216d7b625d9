//! The demo with nodes in two subnets.

use std::process::Command;

use serde_json::{Value, json};
use wolfden_tests::lab::Lab;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, groups};

#[test]
fn listener_has_the_address_of_its_owners_subnet() {
    let test_dir = TestDir::new();
    let mut command = Command::new(artifacts::cluster());
    command
        .args(["demo", "--port", "0", "--subnet", "n1,n2", "--subnet", "n3", "--dir"])
        .arg(test_dir.lab_dir());
    let lab = Lab::start(&test_dir, command);
    let wait_for_address = |address: &str| {
        let has_address =
            |name: &Value| name["Name"] == "LISTENER" && name["Addresses"] == json!([address]);
        lab.wait_until("/names", |names| {
            names.as_array().is_some_and(|names| names.iter().any(has_address))
        });
    };
    wait_for_address("127.1.1.10");
    groups::move_to(&lab, "Listener", "n3");
    wait_for_address("127.2.1.10");
    lab.shutdown();
}
