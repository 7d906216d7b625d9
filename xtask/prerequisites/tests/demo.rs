//! `cargo demo` in an empty checkout. Shell scripts on an otherwise empty `PATH` stand in for the
//! tools.

use std::fs::{self, File};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use wolfden_prerequisites::web::SIMULATOR_LOG;
use wolfden_test_support::wait::holds_within;

const NODE: (&str, &str) = ("node", "echo v26.0.0");
const NPM: (&str, &str) = ("npm", "true");
/// Its standard library is in `lib` beside it, once that exists.
const RUSTC: (&str, &str) = ("rustc", "echo ${0%/*}/lib");
const RUSTUP: (&str, &str) = ("rustup", r#"echo rustup "$@"; /bin/mkdir -p ${0%/*}/lib/std"#);
/// Compiles the simulator until the file `exit-code` appears.
const CARGO: (&str, &str) = (
    "cargo",
    r#"test $1 = rustc || exit 0
    echo 'Compiling raft' >&2
    echo >started
    await exit-code
    read code <exit-code
    exit $code"#,
);
const CLUSTER: &str = "target/debug/cluster";
const ALL_TOOLS: [(&str, &str); 9] = [
    NODE,
    NPM,
    RUSTC,
    RUSTUP,
    CARGO,
    ("nice", r#"shift 2; exec "$@""#),
    // Gives up when the checkout is removed.
    ("await", "while test ! -s $1 && test -e await; do /bin/sleep 0.05; done"),
    (CLUSTER, r#"await started; echo cluster "$@""#),
    ("target/wasm32-unknown-unknown/wasm/wolfden_browser_sim.wasm", ""),
];
const TIMEOUT: Duration = Duration::from_secs(60);

struct Checkout {
    folder: tempfile::TempDir,
    _turn: MutexGuard<'static, ()>,
}

impl Checkout {
    fn with(tools: &[(&str, &str)]) -> Checkout {
        // A script that another thread's child still has open for writing cannot be executed.
        static SERIAL: Mutex<()> = Mutex::new(());
        let turn = SERIAL.lock().unwrap_or_else(PoisonError::into_inner);

        let checkout = Checkout { folder: tempfile::tempdir().unwrap(), _turn: turn };
        for folder in ["web-ui/public", "web-ui/dist"] {
            fs::create_dir_all(checkout.path(folder)).unwrap();
        }
        for (name, script) in tools {
            checkout.add_script(name, script);
        }
        checkout
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn add_script(&self, name: &str, script: &str) {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Whether the program succeeded, and what it printed.
    fn run(&self, program: &Path, arguments: &[&str]) -> (bool, String) {
        let mut command = Command::new(program);
        command
            .args(arguments)
            .current_dir(&self.folder)
            .env_clear()
            .env("PATH", self.folder.path());
        command.env("CARGO_MANIFEST_DIR", self.path("xtask/prerequisites"));
        let output = File::create(self.path("output")).unwrap();
        let status = command.stdout(output.try_clone().unwrap()).stderr(output).status().unwrap();
        (status.success(), fs::read_to_string(self.path("output")).unwrap())
    }

    fn demo(&self, arguments: &[&str]) -> (bool, String) {
        self.run(Path::new(env!("CARGO_BIN_EXE_demo")), arguments)
    }

    /// Whether any process of the simulator's build is running.
    fn is_compiling(&self) -> bool {
        File::open(self.path(SIMULATOR_LOG)).is_ok_and(|log| log.try_lock_shared().is_err())
    }
}

#[test]
fn a_missing_tool_is_named_with_its_install_command_before_anything_is_built() {
    for (tools, problem, remedy) in [
        (&[CARGO][..], "Node.js is missing", "nvm install"),
        (&[CARGO, ("node", "echo v18.19.0"), NPM], "Node.js v18.19.0 is too old", "nvm install"),
        (&[CARGO, NODE], "npm is missing", "apt-get install npm"),
        (
            &[CARGO, NODE, NPM, RUSTC],
            "wasm32-unknown-unknown is missing",
            "rustup target add wasm32-unknown-unknown",
        ),
    ] {
        let (succeeded, text) = Checkout::with(tools).demo(&[]);
        assert!(
            !succeeded
                && text.contains(problem)
                && text.contains(remedy)
                && !text.contains("Building"),
            "{text}"
        );
    }
}

#[test]
fn demo_starts_before_the_simulator_is_built_and_stops_that_build_when_it_exits() {
    let checkout = Checkout::with(&ALL_TOOLS);
    let (succeeded, text) = checkout.demo(&["--port", "0"]);
    assert!(succeeded && text.starts_with("rustup target add wasm32-unknown-unknown\n"), "{text}");
    assert!(text.ends_with("cluster demo --port 0\n"), "{text}");

    assert!(holds_within(TIMEOUT, || !checkout.is_compiling()));
    assert!(!checkout.path("web-ui/dist/engine.wasm").exists());
}

#[test]
fn simulator_arrives_after_a_detached_demo_has_returned() {
    let checkout = Checkout::with(&ALL_TOOLS);
    let (succeeded, text) = checkout.demo(&["--detach"]);
    assert!(succeeded, "{text}");
    assert!(
        !holds_within(Duration::from_millis(500), || !checkout.is_compiling()),
        "the build has stopped"
    );

    fs::write(checkout.path("exit-code"), "0\n").unwrap();
    assert!(holds_within(TIMEOUT, || !checkout.path(SIMULATOR_LOG).exists()));
    assert!(checkout.path("web-ui/dist/engine.wasm").exists());
}

#[test]
fn failed_simulator_build_is_reported_and_leaves_its_log() {
    let checkout = Checkout::with(&ALL_TOOLS);
    fs::write(checkout.path("exit-code"), "101\n").unwrap();
    checkout.add_script(CLUSTER, "await stop");

    std::thread::scope(|scope| {
        let demo = scope.spawn(|| checkout.demo(&[]));
        let has_failed =
            holds_within(TIMEOUT, || checkout.path("started").exists() && !checkout.is_compiling());
        fs::write(checkout.path("stop"), "now").unwrap();
        let (succeeded, text) = demo.join().unwrap();
        assert!(has_failed && succeeded && text.contains("could not be compiled"), "{text}");
    });
    let log = fs::read_to_string(checkout.path(SIMULATOR_LOG)).unwrap();
    assert!(log.starts_with("Compiling raft\nerror: `cargo rustc"), "{log}");
}

#[test]
fn the_linker_wrapper_names_a_missing_c_compiler() {
    let wrapper = Path::new(env!("CARGO_MANIFEST_DIR")).join("cc");
    let checkout = Checkout::with(&[]);
    let (succeeded, text) = checkout.run(&wrapper, &[]);
    assert!(!succeeded && text.contains("apt-get install build-essential"), "{text}");

    checkout.add_script("cc", r#"echo cc "$@""#);
    assert_eq!(checkout.run(&wrapper, &["-o", "demo"]), (true, "cc -o demo\n".to_owned()));
}
