//! Checks docs/guides/lessons.md: each lesson has its own scenario, and the command shown for it
//! passes.
//!
//! `real_process_scenarios.rs` runs the quorum scenarios with `--real`.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use wolfden_tests::artifacts;

const PAGE: &str = "docs/guides/lessons.md";
/// Every scenario in this folder must have a lesson.
const SCENARIO_DIR: &str = "examples/scenarios/quorum";

#[test]
fn lesson_commands_pass() {
    let page = fs::read_to_string(artifacts::root().join(PAGE)).expect("the file is readable");
    let mut covered = BTreeSet::new();
    for lesson in page.split("\n## ").skip(1) {
        let block = lesson.split("```").nth(1).and_then(|block| block.strip_prefix("sh\n"));
        let command = block.expect("each lesson has a command");
        let args: Vec<&str> = command.split_ascii_whitespace().collect();
        let ["cluster", "scenario", "run", file, "--log"] = args[..] else {
            panic!("unexpected command: {command}")
        };
        let mut run = Command::new(artifacts::cluster());
        let run = run
            .args(&args[1..])
            .current_dir(artifacts::root())
            .output()
            .expect("the command can be started");
        assert!(run.status.success(), "{command}{}", String::from_utf8_lossy(&run.stdout));
        assert!(covered.insert(file.to_owned()), "two lessons use {file}");
    }
    assert_eq!(covered.len(), 10, "{covered:?}");
    for entry in fs::read_dir(artifacts::root().join(SCENARIO_DIR))
        .expect("the folder is readable")
        .flatten()
    {
        let file = format!("{SCENARIO_DIR}/{}", entry.file_name().to_string_lossy());
        assert!(covered.contains(&file), "{file} has no lesson");
    }
}
