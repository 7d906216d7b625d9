//! `/metrics`, judged by Prometheus's own linter.

use std::fs::{self, File};
use std::process::Command;

use wolfden_test_requirements::requires;
use wolfden_tests::lab::Lab;
use wolfden_tests::test_dir::TestDir;

#[requires(promtool)]
#[test]
fn promtool_accepts_the_metrics() {
    let test_dir = TestDir::new();
    let lab = Lab::demo(&test_dir);
    lab.wait_for_state("/groups/Web", "Online");
    let scrape = lab.send("GET", "/metrics", None, &[]);
    assert!(scrape.text.contains("windows_mscluster_resource_state{"), "{scrape:?}");
    let path = test_dir.path().join("metrics.txt");
    fs::write(&path, scrape.text).expect("the file can be written");
    let input = File::open(&path).expect("it was just written");
    let output = Command::new("promtool")
        .args(["check", "metrics"])
        .stdin(input)
        .output()
        .expect("promtool starts");
    assert!(output.status.success(), "{output:?}");
    lab.shutdown();
}
