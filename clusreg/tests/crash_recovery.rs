//! Killed at a random moment (SIGKILL), a node loses nothing that was acknowledged, and its hive is
//! intact.
//!
//! This program starts itself as a child, told apart by an environment variable. The child
//! continues from the hive it finds and commits one numbered step after the other, printing each
//! number when `commit` has returned. The parent kills it, opens the store, and recomputes the
//! steps: the hive must be exactly the one after step n, for an n not below the last printed one,
//! and the record beside the hive must be that of the same step. CLUSREG_KILL_SEED replays a run's
//! kill times.

use std::io::{BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, ExitCode, Stdio};
use std::time::Duration;

use clusreg::store::{Db, HiveStore, TreeOp};
use clusreg::{FileTime, Hive};
use wolfden_api::registry::{Batch, Value};

const FOLDER_VARIABLE: &str = "CLUSREG_KILL_FOLDER";
const SEED_VARIABLE: &str = "CLUSREG_KILL_SEED";
const ROUNDS: u64 = 24;
const MAX_CHILD_RUNTIME_MS: u64 = 60;

fn main() -> ExitCode {
    if let Some(folder) = std::env::var_os(FOLDER_VARIABLE) {
        commit_until_killed(Path::new(&folder));
        return ExitCode::FAILURE;
    }
    let has_argument = |flag: &str| std::env::args().any(|argument| argument == flag);
    if has_argument("--list") {
        // `--list --ignored` must not list this test.
        if !has_argument("--ignored") {
            println!("crash_recovery: test");
        }
        return ExitCode::SUCCESS;
    }
    if std::env::args().any(|argument| argument == "--skip=crash_recovery") {
        return ExitCode::SUCCESS;
    }
    // As for any test program, names given on the command line choose what runs.
    let mut names =
        std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).peekable();
    if names.peek().is_some() && !names.any(|name| "crash_recovery".contains(&name)) {
        return ExitCode::SUCCESS;
    }
    let seed: u64 =
        std::env::var(SEED_VARIABLE).ok().and_then(|seed| seed.parse().ok()).unwrap_or(0);
    println!("crash_recovery: {ROUNDS} rounds with {SEED_VARIABLE}={seed}");
    let folder = tempfile::tempdir().expect("temp dir");
    let mut expected = Hive::new();
    let mut previous_step = 0;
    for round in 0..ROUNDS {
        let random = splitmix64(seed ^ splitmix64(round));
        let acknowledged = run_and_kill(
            folder.path(),
            Duration::from_micros(random % (MAX_CHILD_RUNTIME_MS * 1000)),
        );
        let stored_step = check_store(folder.path(), &mut expected, previous_step, acknowledged);
        println!(
            "crash_recovery: round {round}: {acknowledged} acknowledged, {stored_step} stored"
        );
        previous_step = stored_step;
    }
    assert!(previous_step > ROUNDS, "the child made too little progress: {previous_step} steps");
    println!("test result: ok. {ROUNDS} kills, {previous_step} commits");
    ExitCode::SUCCESS
}

/// The batch of step `number`: it creates, replaces and deletes, from a few bytes to several
/// chunks.
fn batch_for_step(number: u64) -> Batch {
    let size = splitmix64(number) % if number.is_multiple_of(7) { 30_000 } else { 300 };
    Batch::at("")
        .set_value("Step", Value::qword(number))
        .create_key(format!("Keys\\{}\\Parameters", number % 40))
        .set_value("Data", Value::binary(vec![number as u8; size as usize]))
        .create_key("Keys")
        .set_value(format!("v{}", number % 11), Value::sz(&number.to_string()))
        .delete_tree(format!("Keys\\{}", splitmix64(number) % 60))
}

fn apply_step(hive: &mut Hive, number: u64) {
    hive.apply(&batch_for_step(number), FileTime(number)).expect("every step is a good batch");
}

fn last_step_in(hive: &Hive) -> u64 {
    hive.value("", "Step").and_then(Value::as_qword).unwrap_or(0)
}

fn commit_until_killed(folder: &Path) {
    let (mut store, mut hive) =
        HiveStore::open(Db::open(folder.join("store")).expect("opens")).expect("store is intact");
    let mut out = std::io::stdout().lock();
    // The parent kills us long before; this ends a child that lost its parent.
    for number in last_step_in(&hive) + 1..last_step_in(&hive) + 1_000_000 {
        apply_step(&mut hive, number);
        let side_record =
            TreeOp::put("beside", "step", number.to_string().repeat(1 + number as usize % 2000));
        store.commit(&hive, &[side_record]).expect("commits");
        if writeln!(out, "{number}").and_then(|()| out.flush()).is_err() {
            return;
        }
    }
}

/// Kills the child whatever happens to the test.
struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Lets the child live for a while after its first commit and returns the last number it printed.
fn run_and_kill(folder: &Path, runtime: Duration) -> u64 {
    let program = std::env::current_exe().expect("the test executable has a path");
    let child = Command::new(program)
        .env(FOLDER_VARIABLE, folder)
        .stdout(Stdio::piped())
        .spawn()
        .expect("starts");
    let mut child = KillOnDrop(child);
    let mut lines = BufReader::new(child.0.stdout.take().expect("piped")).lines();
    let mut next_number = || lines.next()?.ok()?.parse::<u64>().ok();
    let first = next_number().expect("the child makes its first commit");
    std::thread::sleep(runtime);
    child.0.kill().expect("kills");
    // The rest of the child's output is in the pipe. The kill cannot truncate a number: each is
    // sent in one write.
    std::iter::from_fn(next_number).last().unwrap_or(first)
}

/// Opens the store and checks it; returns the step it is at.
fn check_store(folder: &Path, expected: &mut Hive, previous_step: u64, acknowledged: u64) -> u64 {
    let db = Db::open(folder.join("store")).expect("opens after the kill");
    let (store, hive) = HiveStore::open(db).expect("the hive is intact");
    let stored_step = last_step_in(&hive);
    assert!(
        stored_step >= acknowledged,
        "{acknowledged} was acknowledged and only {stored_step} is there"
    );
    for number in previous_step + 1..=stored_step {
        apply_step(expected, number);
    }
    assert!(hive == *expected, "the hive is not the one after step {stored_step}");
    let side_record =
        store.db().get("beside", b"step").expect("reads").expect("written with the hive");
    assert_eq!(
        side_record,
        stored_step.to_string().repeat(1 + stored_step as usize % 2000).into_bytes()
    );
    stored_step
}

/// Spreads the bits of a number (the finalizer of SplitMix64).
fn splitmix64(number: u64) -> u64 {
    let number = number.wrapping_add(0x9E37_79B9_7F4A_7C15);
    let number = (number ^ (number >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    number ^ (number >> 31)
}
