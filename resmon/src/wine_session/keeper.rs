//! The keeper: the program that keeps a node's Wine session (its registry, its service control
//! manager) running until standard input ends, and serves the Cluster service and the clients of
//! the session.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::net::{Ipv4Addr, TcpListener};
use std::process::ExitCode;
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

use wolfden_api::WindowsVersion;
use wolfden_api::names;
use wolfden_os::admission::blocking::{self, Connection};
use wolfden_os::admission::{Admission, Limits, Pool};

use super::{FRAMES, KeeperLine, KeyValues, Request, Response, TOKEN_FRAMES, ToKeeper};
use super::{key_trees, node_identity, registry_flush};
use crate::dll::windows::ping_wineserver;
use crate::dll::windows_registry::{Key, RegistryError, Watch};
use crate::dll::windows_service::start_cluster_service;
use crate::mutex::lock;

/// Where Windows loads the cluster registry, below HKEY_LOCAL_MACHINE (reference 06.1).
const CLUSTER_KEY: &str = "Cluster";

/// How often the keys of checkpoints are checked for changes; a key that changes all the time is
/// saved this often.
const TICK: Duration = Duration::from_millis(100);

/// The wineserver is checked once in this many ticks.
const TICKS_PER_HEARTBEAT: u32 = 5;

/// How long a client waits for the Cluster service before it continues with possibly stale data.
const SYNC_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a client may take to send its request and to read the response.
const CLIENT_TIMEOUT: Duration = Duration::from_secs(10);

/// The clients that have sent the token. A thread of a monitor has one connection at a time.
const CLIENTS: Pool = Pool { clients: "clients of the session", connections: 4096 };

/// A connection becomes a client with its first few bytes. All resources of a node may call at the
/// same moment.
const UNAUTHENTICATED: Limits = Limits { connections: 256, ..Limits::DEFAULT };

/// How many keys of checkpoints a session knows.
const MAX_KNOWN_KEYS: usize = 16_384;

/// Exit code: the registry of the Wine prefix could not be written.
const EXIT_NOT_READY: u8 = 5;

/// The keys that were read or restored, by case-folded path.
static KNOWN_KEYS: Mutex<BTreeMap<String, KnownKey>> = Mutex::new(BTreeMap::new());

static SYNCS: Mutex<Syncs> = Mutex::new(Syncs { requested: 0, answered: 0 });
static SYNCED: Condvar = Condvar::new();

struct KnownKey {
    path: String,
    /// `None` once a change has been reported.
    watch: Option<Watch>,
}

struct Syncs {
    /// The number of the last [`KeeperLine::Sync`].
    requested: u64,
    /// The number of the last [`ToKeeper::Synced`].
    answered: u64,
}

/// Runs the keeper. Returns only if the session cannot be used.
pub(crate) fn run() -> ExitCode {
    if let Err(error) = prepare_registry() {
        log(format!("the registry of the Wine prefix cannot be written: {error}"));
        return ExitCode::from(EXIT_NOT_READY);
    }
    if let Err(code) = start_cluster_service() {
        log(format!(
            "the service ClusSvc cannot be started: error {code}; run `cargo xtask windows`"
        ));
    }

    print(&KeeperLine::Ready);
    std::thread::spawn(|| {
        serve_cluster_service();
        // As on Windows, the key is loaded only while the Cluster service runs. The session may be
        // ending too.
        let _ = Key::delete_tree(CLUSTER_KEY);
        std::process::exit(0);
    });

    // Wine ends a thread that calls a dead wineserver, but not the process: the service notices the
    // missing output.
    loop {
        for _ in 0..TICKS_PER_HEARTBEAT {
            std::thread::sleep(TICK);
            report_changed_keys();
        }
        ping_wineserver();
        print(&KeeperLine::Alive);
    }
}

fn prepare_registry() -> Result<(), RegistryError> {
    node_identity::write_node(&std::env::var("WOLFDEN_NODE").unwrap_or_default())?;
    node_identity::write_version(WindowsVersion::default())?;
    Key::delete_tree(CLUSTER_KEY)?;
    Key::create_volatile(CLUSTER_KEY).map(drop)
}

/// Handles the messages on standard input until it ends.
fn serve_cluster_service() {
    let mut input = io::stdin().lock();
    loop {
        match FRAMES.read(&mut input) {
            Ok(Some(ToKeeper::Version(version))) => {
                log_error(node_identity::write_version(version))
            }
            Ok(Some(ToKeeper::Registry { removed, changed })) => {
                update_cluster_key(&removed, &changed)
            }
            Ok(Some(ToKeeper::Synced(number))) => {
                lock(&SYNCS).answered = number;
                SYNCED.notify_all();
            }
            Ok(Some(ToKeeper::Listen { token })) => match listen(token) {
                Ok(port) => {
                    registry_flush::start();
                    print(&KeeperLine::Listening(port));
                }
                Err(error) => {
                    log(format!("no port can be opened on 127.0.0.1: {error}"));
                    return;
                }
            },
            Ok(None) => return,
            Err(error) => {
                log(format!("{error}; build resmon.exe again with `cargo xtask windows`"));
                return;
            }
        }
    }
}

/// The keys are volatile, so that Wine never writes the cluster registry to a file.
fn update_cluster_key(removed: &[String], changed: &[KeyValues]) {
    let full_path = |path: &str| format!("{CLUSTER_KEY}\\{path}").trim_end_matches('\\').to_owned();
    for path in removed {
        log_error(Key::delete_tree(&full_path(path)));
    }
    for KeyValues { path, values } in changed {
        log_error(
            Key::create_volatile(&full_path(path))
                .and_then(|key| key_trees::replace_values(&key, values)),
        );
    }
}

/// Starts the thread that accepts clients, and returns its port.
fn listen(token: String) -> io::Result<u16> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let port = listener.local_addr()?.port();
    // The client reports a broken connection.
    let serve = move |connection: &Connection| drop(serve_client(connection, &token));
    blocking::serve(listener, Admission::new(UNAUTHENTICATED), "session-client", serve)?;
    Ok(port)
}

fn serve_client(connection: &Connection, token: &str) -> Result<(), Box<dyn std::error::Error>> {
    // Any process of this computer can connect.
    if TOKEN_FRAMES.read::<String>(connection)?.as_deref() != Some(token) {
        return Ok(());
    }

    connection.assign(CLIENTS)?;
    let stream = connection.stream().as_ref();
    stream.set_read_timeout(Some(CLIENT_TIMEOUT))?;
    stream.set_write_timeout(Some(CLIENT_TIMEOUT))?;

    let response: Response = match FRAMES.read(stream)? {
        Some(Request::Sync) => {
            sync();
            Ok(Vec::new())
        }
        Some(Request::Read { key, must_be_known }) => read_checkpoint(&key, must_be_known),
        Some(Request::Restore { key, tree }) => {
            restore_checkpoint(&key, &tree).map(|()| Vec::new())
        }
        None => return Ok(()),
    };
    Ok(FRAMES.write(stream, &response)?)
}

/// Asks the Cluster service for all changes up to now, and waits until they have been applied.
fn sync() {
    let mut syncs = lock(&SYNCS);
    syncs.requested += 1;
    let number = syncs.requested;
    print(&KeeperLine::Sync(number));

    let waited = SYNCED.wait_timeout_while(syncs, SYNC_TIMEOUT, |syncs| syncs.answered < number);
    if waited.unwrap_or_else(PoisonError::into_inner).1.timed_out() {
        log(format!(
            "HKLM\\Cluster may be out of date: no update came within {} s",
            SYNC_TIMEOUT.as_secs()
        ));
    }
}

fn read_checkpoint(key: &str, must_be_known: bool) -> Response {
    check_key(key)?;
    if must_be_known && !lock(&KNOWN_KEYS).contains_key(&names::fold(key)) {
        return Err(
            "it has not been restored since Wine started; take the resource offline and online"
                .into(),
        );
    }

    // Watch before reading, so that no change is missed in between.
    watch(key)?;
    key_trees::read(key).map_err(|error| error.to_string())
}

fn restore_checkpoint(key: &str, tree: &[KeyValues]) -> Result<(), String> {
    check_key(key)?;
    // A key that is half restored must not be saved.
    lock(&KNOWN_KEYS).remove(&names::fold(key));
    key_trees::replace(tree).map_err(|error| error.to_string())?;
    watch(key)
}

fn check_key(key: &str) -> Result<(), String> {
    if key.split('\\').next().is_some_and(|top| names::same(top, CLUSTER_KEY)) {
        return Err("it is part of the cluster registry, which every node has already".into());
    }
    Ok(())
}

fn watch(key: &str) -> Result<(), String> {
    let watch = Watch::machine_key(key).map_err(|error| error.to_string())?;
    let mut known = lock(&KNOWN_KEYS);
    let name = names::fold(key);
    match known.get_mut(&name) {
        // Keep the existing watch: it may have fired already, for another resource with the same
        // key.
        Some(KnownKey { watch: Some(_), .. }) => {}
        Some(known_key) => known_key.watch = Some(watch),
        None => {
            if known.len() >= MAX_KNOWN_KEYS {
                return Err(format!(
                    "this node watches {MAX_KNOWN_KEYS} keys already; restart its Cluster service"
                ));
            }
            known.insert(name, KnownKey { path: key.to_owned(), watch: Some(watch) });
        }
    }
    Ok(())
}

/// A key is reported once, and again only after it has been read. So nothing is reported for a
/// resource that is offline.
fn report_changed_keys() {
    for KnownKey { path, watch } in lock(&KNOWN_KEYS).values_mut() {
        if watch.take_if(|watch| watch.wait(Some(Duration::ZERO))).is_some() {
            print(&KeeperLine::Changed(path.clone()));
        }
    }
}

fn log_error(result: Result<(), RegistryError>) {
    if let Err(error) = result {
        log(format!("the registry of the Wine prefix cannot be written: {error}"));
    }
}

pub(super) fn log(text: String) {
    print(&KeeperLine::Text(text));
}

fn print(line: &KeeperLine) {
    let mut output = io::stdout().lock();
    // The reader may have gone; then standard input ends too.
    let _ = writeln!(output, "{line}").and_then(|()| output.flush());
}
