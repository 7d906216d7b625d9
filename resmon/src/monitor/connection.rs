//! The monitor's run, from connecting to the Cluster service to exit.
//!
//! The handshake happens on the main thread before any other exists. A monitor that loses its
//! service does not linger: it takes its resources offline for at most [`SERVICE_LOST_GRACE`],
//! terminates the rest and exits (reference 01.1). The exception is the monitor of a group with a
//! ResiliencyPeriod, which keeps running until its lease ends.
#![forbid(unsafe_code)]

use std::io::{BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use wolfden_api::Level;
use wolfden_api::frame::FrameError;

use crate::dll::type_loader::{BuiltIn, TypeLoader};
use crate::dll::{self, callbacks};
use crate::local_registry::LocalRegistry;
use crate::monitor::{Monitor, ReaderAction};

use crate::platform;
use crate::protocol::{FRAMES, FromMonitor, ToMonitor, VERSION};

/// Exit code: the service rejected this monitor.
pub(crate) const EXIT_REFUSED: u8 = 2;
/// The connection to the service ended; the resources were stopped.
pub(crate) const EXIT_SERVICE_LOST: u8 = 3;
/// Exit code: an internal error of the monitor.
pub(crate) const EXIT_FAULT: u8 = 4;

const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// How long resources may take to go offline after the connection to the service is lost.
pub const SERVICE_LOST_GRACE: Duration = Duration::from_secs(1);

/// Why the monitor could not establish its session with the service.
#[derive(Debug, thiserror::Error)]
enum HandshakeError {
    #[error(
        "cannot connect to the Cluster service at {0}: {1}. A monitor is started by the service \
         itself"
    )]
    Connect(SocketAddr, std::io::Error),
    #[error("the handshake failed: {0}")]
    Frame(#[from] FrameError),
    #[error(
        "the service closed the connection during the handshake: the token in {} is wrong, or was \
         used before",
        crate::protocol::TOKEN_VARIABLE
    )]
    Rejected,
    #[error(
        "the first message of the service was not a welcome; its version differs from that of this \
         monitor ({VERSION})"
    )]
    UnexpectedMessage,
    #[error(transparent)]
    Init(#[from] platform::InitError),
    #[error("a process can be a monitor only once")]
    AlreadyRunning,
}

/// Runs a monitor until the service shuts it down or disconnects.
pub(crate) fn run(address: SocketAddr, token: String, built_in: Vec<BuiltIn>) -> ExitCode {
    let (socket, monitor) = match connect(address, token, built_in) {
        Ok(connected) => connected,
        Err(error) => {
            eprintln!("resmon: {error}");
            return ExitCode::from(EXIT_REFUSED);
        }
    };

    let mut shutdown_requested = false;
    monitor.catch_panic(|| shutdown_requested = read_loop(&monitor, socket));
    if monitor.has_fault() {
        return ExitCode::from(EXIT_FAULT);
    }
    if shutdown_requested { ExitCode::SUCCESS } else { ExitCode::from(EXIT_SERVICE_LOST) }
}

/// On a separate node, the service passes the connection as standard input, which spares each call the
/// lab's relay. Libraries and their programs must not get it.
fn inherited_connection(address: SocketAddr) -> Option<TcpStream> {
    cfg_select! {
        unix => {
            let input = std::os::fd::AsFd::as_fd(&std::io::stdin()).try_clone_to_owned().ok()?;
            let socket = TcpStream::from(input);
            socket.peer_addr().ok().filter(|peer| *peer == address)?;
            rustix::stdio::dup2_stdin(std::fs::File::open("/dev/null").ok()?).ok()?;
            Some(socket)
        }
        _ => {
            let _ = address;
            None
        }
    }
}

/// Performs the handshake, sets up the process-wide callbacks for libraries, and starts the writer
/// and scheduler threads. The caller reads the service's messages from the returned socket.
fn connect(
    address: SocketAddr,
    token: String,
    built_in: Vec<BuiltIn>,
) -> Result<(TcpStream, Arc<Monitor>), HandshakeError> {
    let io_error = |error| HandshakeError::Frame(FrameError::Io(error));
    let socket = inherited_connection(address)
        .map_or_else(|| TcpStream::connect_timeout(&address, HANDSHAKE_TIMEOUT), Ok)
        .map_err(|error| HandshakeError::Connect(address, error))?;
    socket.set_nodelay(true).map_err(io_error)?;
    socket.set_read_timeout(Some(HANDSHAKE_TIMEOUT)).map_err(io_error)?;

    FRAMES.write(
        &socket,
        &FromMonitor::Hello { version: VERSION, token, process_id: platform::host_process_id() },
    )?;
    let native_run_dir = match FRAMES.read(&socket)? {
        Some(ToMonitor::Welcome { node, node_id: _, shared_dir, run_dir }) => {
            let native_run_dir = platform::native_path(&run_dir);
            platform::init_built_in_types(node, shared_dir, run_dir)?;
            native_run_dir
        }
        Some(_) => return Err(HandshakeError::UnexpectedMessage),
        None => return Err(HandshakeError::Rejected),
    };
    socket.set_read_timeout(None).map_err(io_error)?;

    let monitor = Monitor::new(socket.try_clone().map_err(io_error)?, TypeLoader::new(built_in));
    if !dll::bind(monitor.clone()) {
        return Err(HandshakeError::AlreadyRunning);
    }
    callbacks::install_log_sink();
    #[cfg(not(windows))]
    connect_built_in_types(Arc::clone(&monitor));
    #[cfg(windows)]
    dll::windows::init();

    // Cannot be set already: a process runs at most one monitor.
    let _ = monitor
        .local_registry
        .set(LocalRegistry::for_node(native_run_dir.parent().unwrap_or(&native_run_dir)));
    if let Err(error) = monitor.call_record.open(&native_run_dir) {
        let text = format!(
            "cannot write to {} ({error}); should a library crash, it will not be named",
            native_run_dir.display()
        );
        monitor.outbox.log(Level::Warning, None, &text);
    }

    let writer = socket.try_clone().map_err(io_error)?;
    let outbox = Arc::clone(&monitor.outbox);
    monitor.outbox.enable_direct_send(socket.try_clone().map_err(io_error)?);
    monitor.spawn("writer", move || outbox.write_to(writer));
    let scheduler = Arc::clone(&monitor);
    monitor.spawn("scheduler", move || scheduler.run_scheduler());
    Ok((socket, monitor))
}

/// Handles messages until the connection ends. Returns true if the service requested the shutdown.
fn read_loop(monitor: &Arc<Monitor>, socket: TcpStream) -> bool {
    let mut reader = BufReader::new(socket);
    let mut shutdown_requested = false;
    loop {
        match FRAMES.read(&mut reader) {
            Ok(Some(message)) => match monitor.handle_message(message) {
                ReaderAction::Continue => {}
                ReaderAction::Shutdown { .. } if shutdown_requested => {}
                ReaderAction::Shutdown { grace_ms } => {
                    shutdown_requested = true;
                    let stopping_monitor = Arc::clone(monitor);
                    monitor.spawn("shutdown", move || {
                        stopping_monitor.shut_down(Duration::from_millis(grace_ms));
                        stopping_monitor.disconnect();
                    });
                }
            },
            Ok(None) => break,
            Err(_) if shutdown_requested || monitor.has_fault() => break,
            Err(error) => {
                monitor.outbox.log(Level::Critical, None, &format!("{error}; this monitor ends"));
                // `eprintln!` would panic if the service is gone, and so stop an isolated group.
                let _ = writeln!(std::io::stderr(), "resmon: {error}; the monitor ends");
                break;
            }
        }
    }

    if !monitor.has_fault() {
        monitor.registry.close();
        if !shutdown_requested {
            monitor.run_in_isolation();
        }
        monitor.shut_down(SERVICE_LOST_GRACE);
    }
    shutdown_requested
}

/// Lets the Cloud Witness ask the Cluster service, which alone has the key of its account.
#[cfg(not(windows))]
fn connect_built_in_types(monitor: Arc<Monitor>) {
    use crate::protocol::{RegistryCall, RegistryResponse};

    clusres::storage::cloud_reservation::connect(Box::new(move |resource, code, input| {
        let query = RegistryCall::QueryCluster {
            path: String::new(),
            resource: resource.to_owned(),
            code,
            input,
        };
        match monitor.registry.call(query) {
            Ok(RegistryResponse::Value { bytes, .. }) => Ok(bytes),
            Ok(RegistryResponse::Done { .. } | RegistryResponse::Listing { .. }) => Ok(Vec::new()),
            Err(refusal) => Err(resapi::Error::new(refusal.code, refusal.message)),
        }
    }));
}
