//! `cargo demo` on machines that lack something. Shell scripts on an otherwise empty `PATH` stand in for the tools.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

const NODE: (&str, &str) = ("node", "echo v22.12.0");
const NPM: (&str, &str) = ("npm", "echo 10.9.0");
/// Its standard library is in `lib` beside it, once that exists.
const RUSTC: (&str, &str) = ("rustc", "echo ${0%/*}/lib");
const CARGO: (&str, &str) = ("cargo", "echo cargo \"$@\"");

/// Whether the program succeeded, and what it printed.
fn run(program: &Path, tools: &[(&str, &str)]) -> (bool, String) {
    // A script that another thread's child still has open for writing cannot be executed.
    static SERIAL: std::sync::Mutex<()> = std::sync::Mutex::new(());
    let _guard = SERIAL.lock().unwrap();
    let folder = tempfile::tempdir().unwrap();
    for (name, script) in tools {
        let path = folder.path().join(name);
        std::fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o755)).unwrap();
    }
    let output = Command::new(program).args(["--port", "0"]).env_clear().env("PATH", folder.path()).output().unwrap();
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn demo(tools: &[(&str, &str)]) -> (bool, String) {
    run(Path::new(env!("CARGO_BIN_EXE_demo")), tools)
}

#[test]
fn a_missing_tool_is_named_with_its_install_command_before_anything_is_built() {
    for (tools, problem, remedy) in [
        (&[CARGO][..], "Node.js is missing", "nvm install"),
        (&[CARGO, ("node", "echo v18.19.0"), NPM], "Node.js v18.19.0 is too old", "nvm install"),
        (&[CARGO, NODE], "npm is missing", "apt-get install npm"),
        (&[CARGO, NODE, NPM, RUSTC], "wasm32-unknown-unknown is missing", "rustup target add wasm32-unknown-unknown"),
    ] {
        let (succeeded, text) = demo(tools);
        assert!(
            !succeeded && text.contains(problem) && text.contains(remedy) && !text.contains("cargo xtask"),
            "{text}"
        );
    }
}

#[test]
fn a_missing_wasm_target_is_added_and_the_demo_starts_with_its_arguments() {
    let rustup = ("rustup", "echo rustup \"$@\"; /bin/mkdir -p ${0%/*}/lib/std");
    let (succeeded, text) = demo(&[CARGO, NODE, NPM, RUSTC, rustup]);
    assert!(
        succeeded && text.starts_with("rustup target add wasm32-unknown-unknown\ncargo xtask demo --port 0\n"),
        "{text}"
    );
}

#[test]
fn the_linker_wrapper_names_a_missing_c_compiler() {
    let wrapper = Path::new(env!("CARGO_MANIFEST_DIR")).join("cc");
    let (succeeded, text) = run(&wrapper, &[]);
    assert!(!succeeded && text.contains("apt-get install build-essential"), "{text}");
    assert_eq!(run(&wrapper, &[("cc", "echo cc \"$@\"")]), (true, "cc --port 0\n".to_owned()));
}
