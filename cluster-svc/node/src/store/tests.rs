//! The store against its reference implementation, its behaviour at a crash, and damage.

use std::process::{Command, Stdio};

use wolfden_engine::replica::{EntryBody, HardState, LogEntry, RaftSnapshot, Voters};

use super::*;

const VOTER: VoterId = VoterId(4);

fn entry(index: u64, term: u64) -> LogEntry {
    LogEntry {
        index,
        term,
        body: EntryBody::Data(vec![index as u8; (index % 7) as usize + 1].into()),
    }
}

fn snapshot(index: u64, term: u64, size: usize) -> RaftSnapshot {
    RaftSnapshot {
        index,
        term,
        voters: Voters::new(&[4], &[]),
        data: vec![index as u8; size].into(),
    }
}

fn hard_state(term: u64, commit: u64) -> Write {
    Write::HardState(HardState { term, vote: 4, commit })
}

/// Writes the batches, reopening the store after each, and compares with [`StoredState::write`].
fn check_against_model(initial: &StoredState, batches: &[Vec<Write>]) {
    let folder = tempfile::tempdir().expect("temp dir");
    StoreFile::create(folder.path(), VOTER, initial).expect("created");
    let mut expected = initial.clone();
    for batch in batches {
        let (mut file, stored) = StoreFile::open(folder.path(), VOTER).expect("opened");
        assert_eq!(stored, expected);
        file.write(batch).expect("written");
        file.flush().expect("flushed");
        expected.write(batch);
    }
    let (_, stored) = StoreFile::open(folder.path(), VOTER).expect("opened");
    assert_eq!(stored, expected);
}

#[test]
fn store_matches_the_in_memory_model() {
    let first = StoredState::bootstrap(Voters::new(&[4], &[]), vec![1, 2, 3]);
    check_against_model(&first, &[]);
    check_against_model(&StoredState::empty(), &[]);
    check_against_model(
        &first,
        &[
            vec![Write::Entries((2..10).map(|i| entry(i, 1)).collect()), hard_state(1, 5)],
            // Another leader overwrites the end.
            vec![hard_state(2, 5), Write::Entries(vec![entry(7, 2), entry(8, 2)])],
            vec![Write::Compact(snapshot(6, 1, 3 * 70_000 + 1)), hard_state(2, 6)],
            vec![Write::Entries(vec![entry(9, 2)])],
            vec![Write::Compact(snapshot(9, 2, 70_000))],
            vec![Write::Entries(vec![entry(10, 2), entry(11, 2)])],
            // A leader's snapshot throws the whole log away.
            vec![
                hard_state(3, 20),
                Write::Snapshot(snapshot(20, 3, 0)),
                Write::Entries(vec![entry(21, 3)]),
            ],
        ],
    );
    check_against_model(
        &StoredState::empty(),
        &[
            vec![hard_state(3, 20), Write::Snapshot(snapshot(20, 3, 5))],
            vec![Write::Entries(vec![entry(21, 3)])],
        ],
    );
}

#[test]
fn store_of_another_voter_is_refused() {
    let folder = tempfile::tempdir().expect("temp dir");
    let error = StoreFile::open(folder.path(), VOTER).map(|_| ()).expect_err("empty").to_string();
    assert!(error.contains("is empty"), "{error}");
    StoreFile::create(folder.path(), VoterId(9), &StoredState::empty()).expect("created");
    let error =
        StoreFile::open(folder.path(), VOTER).map(|_| ()).expect_err("another voter").to_string();
    assert!(
        error.contains("voter 9") && error.contains(&folder.path().display().to_string()),
        "{error}"
    );
}

#[test]
fn store_of_another_format_is_refused_with_advice_and_left_as_it_is() {
    for (format, advice) in [("3", "`cluster export"), ("200-0000000a", "Install that release")] {
        let folder = tempfile::tempdir().expect("temp dir");
        let content = format!("wolfden journal {format}\n{:100}", "");
        std::fs::write(folder.path().join("journal"), &content).expect("written");
        let error = StoreFile::open(folder.path(), VOTER).map(|_| ()).expect_err(&content);
        assert!(!error.is_corruption(), "rebuilding the node would not help");
        let message = error.to_string();
        assert!(message.contains(advice), "{message}");
        assert_eq!(std::fs::read_dir(folder.path()).expect("listed").count(), 1);
        assert_eq!(std::fs::read_to_string(folder.path().join("journal")).expect("read"), content);
    }
}

#[test]
fn inconsistent_store_is_reported_as_corrupt() {
    let check = |stored: &StoredState, part: &str| {
        let folder = tempfile::tempdir().expect("temp dir");
        StoreFile::create(folder.path(), VOTER, stored).expect("created");
        let error = StoreFile::open(folder.path(), VOTER).map(|_| ()).expect_err(part).to_string();
        assert!(error.contains(part), "{error}");
    };
    let first = StoredState::bootstrap(Voters::new(&[4], &[]), vec![1, 2, 3]);
    check(&StoredState { entries: vec![entry(3, 1)], ..first.clone() }, "log entry 2 is missing");
    check(
        &StoredState { hard_state: HardState { term: 1, vote: 0, commit: 9 }, ..first },
        "committed",
    );
}

#[tokio::test]
async fn write_failure_stops_the_service_with_event_1080() {
    let folder = tempfile::tempdir().expect("temp dir");
    let (store, log_file) = (folder.path().join("store"), folder.path().join("cluster.log"));
    StoreFile::create(&store, VOTER, &StoredState::empty()).expect("created");
    let (file, _) = StoreFile::open(&store, VOTER).expect("opened");
    let (log, log_thread) =
        LogWriter::open(&log_file, crate::clock::Clock::start()).expect("a log");
    let mut store_thread = Store::start(file, log).expect("thread spawned");
    std::fs::remove_dir_all(&store).expect("store removed");
    store_thread.persist(1, vec![Write::Compact(snapshot(0, 0, 5))]);
    store_thread
        .progress
        .wait_for(|progress| progress.failure.is_some())
        .await
        .expect("failure is reported");
    store_thread.close(None);
    log_thread.finish();
    let log = std::fs::read_to_string(log_file).expect("written");
    assert!(log.contains("the service is stopping") && log.contains("(event 1080)"), "{log}");
}

/// sled once took 64 seconds to open its files after a loss of power.
#[tokio::test]
async fn hung_registry_export_does_not_block_writes() {
    let folder = tempfile::tempdir().expect("temp dir");
    StoreFile::create(folder.path(), VOTER, &StoredState::empty()).expect("created");
    // Reading a FIFO blocks until it is opened for writing.
    let pipe = folder.path().join("registry/store.format");
    std::fs::create_dir(folder.path().join("registry")).expect("folder exists");
    assert!(Command::new("mkfifo").arg(&pipe).status().expect("mkfifo exists").success());
    let state =
        postcard::to_vec(&wolfden_engine::state::ClusterState::empty()).expect("serializable");
    let (file, _) = StoreFile::open(folder.path(), VOTER).expect("opened");
    let mut store = Store::start(file, LogWriter::silent()).expect("thread spawned");
    for n in 1..=3 {
        let stored_snapshot = RaftSnapshot { data: state.clone().into(), ..snapshot(n, 1, 0) };
        store.persist(n, vec![hard_state(1, n), Write::Snapshot(stored_snapshot)]);
        let persisted = store.progress.wait_for(|progress| progress.persisted == n);
        tokio::time::timeout(Duration::from_secs(30), persisted)
            .await
            .expect("no timeout")
            .expect("store thread is alive");
    }
    store.close(None);
    // Unblock the export thread so that it can exit.
    std::fs::File::options().write(true).open(&pipe).expect("FIFO has a reader");
}

const CHILD_VARIABLE: &str = "WOLFDEN_TEST_STORE_CHILD";

/// Not a test of its own: the process that [`acknowledged_writes_survive_a_kill`] starts and kills.
#[test]
fn child_process_writes_until_killed() {
    let Some(folder) = std::env::var_os(CHILD_VARIABLE) else { return };
    let (file, stored) = StoreFile::open(Path::new(&folder), VOTER).expect("opened");
    let mut store = Store::start(file, LogWriter::silent()).expect("thread spawned");
    let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
    runtime.block_on(async {
        let (mut submitted, first) = (0, stored.last_index() + 1);
        loop {
            while submitted < store.progress.borrow().persisted + 8 {
                submitted += 1;
                store.persist(
                    submitted,
                    vec![Write::Entries(vec![entry(first + submitted - 1, 1)])],
                );
            }
            store.progress.changed().await.expect("store thread is alive");
            println!("persisted {}", first + store.progress.borrow().persisted - 1);
        }
    });
}

#[test]
fn acknowledged_writes_survive_a_kill() {
    use std::io::{BufRead, BufReader};
    let folder = tempfile::tempdir().expect("temp dir");
    let first = StoredState::bootstrap(Voters::new(&[4], &[]), vec![1]);
    StoreFile::create(folder.path(), VOTER, &first).expect("created");
    for round in 1..=6_usize {
        let mut child = Command::new(std::env::current_exe().expect("a test has an executable"))
            .args(["--exact", "store::tests::child_process_writes_until_killed", "--nocapture"])
            .env(CHILD_VARIABLE, folder.path())
            .stdout(Stdio::piped())
            .spawn()
            .expect("started");
        let mut output =
            BufReader::new(child.stdout.take().expect("piped")).lines().map_while(Result::ok);
        let parse_index =
            |line: String| line.strip_prefix("persisted ").and_then(|n| n.parse::<u64>().ok());
        let mut last_acknowledged = output
            .by_ref()
            .filter_map(parse_index)
            .nth(round * 5)
            .expect("the child acknowledges writes");
        child.kill().expect("child process");
        child.wait().expect("child process");
        last_acknowledged = output.filter_map(parse_index).last().unwrap_or(last_acknowledged);
        let (_, stored) = StoreFile::open(folder.path(), VOTER).expect("opened after a kill");
        assert!(
            stored.last_index() >= last_acknowledged,
            "round {round}: {} of {last_acknowledged}",
            stored.last_index()
        );
        let expected: Vec<LogEntry> =
            (2..=stored.last_index()).map(|index| entry(index, 1)).collect();
        assert_eq!(stored.entries, expected);
    }
}
