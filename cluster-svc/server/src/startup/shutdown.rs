//! Shutdown triggers: signals, and the exit of the parent process.

use std::time::Duration;

use rustix::process::{Signal, kill_current_process_group};
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{oneshot, watch};

/// How long a graceful stop may take after the parent process has exited. A new lab in the same
/// folder does not wait that long.
const ORPHAN_STOP_TIMEOUT: Duration = Duration::from_secs(120);

/// Whether and how the service was asked to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ShutdownRequest {
    NotRequested,
    /// By a first signal: stop gracefully.
    Graceful,
    /// The parent process has exited.
    Orphaned,
    /// By a second signal or the orphan timeout: stop without moving groups to other nodes.
    Immediate,
}

/// Watches for signals and, with `parent_pipe`, for the exit of the parent process.
pub(super) fn watch_shutdown(
    parent_pipe: bool,
) -> std::io::Result<watch::Receiver<ShutdownRequest>> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    // The terminal was closed.
    let mut hang_up = signal(SignalKind::hangup())?;

    let (sender, receiver) = watch::channel(ShutdownRequest::NotRequested);
    let (parent_exit_tx, parent_exit_rx) = oneshot::channel();
    let unused_tx = if parent_pipe {
        // A frozen node must wake up when its lab is killed. The kernel wakes an orphaned process
        // group, but the group does not count as orphaned if a process of the same session adopts
        // it, such as the shell of a container.
        wolfden_os::extras::wake_when_parent_exits()?;
        std::thread::Builder::new().name("parent".into()).spawn(move || {
            // The input is discarded; end of file, or an error, means that the parent has exited.
            let _ = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
            // The monitors may have been frozen together with this process.
            let _ = kill_current_process_group(Signal::CONT);
            let _ = parent_exit_tx.send(());
        })?;
        None
    } else {
        Some(parent_exit_tx)
    };

    tokio::spawn(async move {
        // Without a parent pipe, hold the sender so that the receiver never completes.
        let _unused_tx = unused_tx;
        tokio::pin!(parent_exit_rx);
        let is_orphan = tokio::select! {
            _ = terminate.recv() => false,
            _ = interrupt.recv() => false,
            // The kernel sends SIGHUP to a stopped process whose lab has died.
            _ = hang_up.recv() => parent_pipe,
            _ = &mut parent_exit_rx => true,
        };
        sender.send_replace(if is_orphan {
            ShutdownRequest::Orphaned
        } else {
            ShutdownRequest::Graceful
        });

        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
            () = tokio::time::sleep(ORPHAN_STOP_TIMEOUT), if is_orphan => {}
        }
        sender.send_replace(ShutdownRequest::Immediate);
        // Keep the channel open while there are receivers.
        sender.closed().await;
    });
    Ok(receiver)
}
