//! Shutdown triggers: signals, and the exit of the parent process.

use std::time::Duration;

use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::{oneshot, watch};

/// How long an orderly stop may take when the process that started this one is gone. Whoever starts a lab in the same
/// folder again does not wait so long.
const ORPHAN_LIMIT: Duration = Duration::from_secs(120);

/// Whether the service was told to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum End {
    NotYet,
    /// In an orderly way.
    Orderly,
    /// The process that started this one is gone.
    Orphaned,
    /// Without giving up anything to others first.
    Now,
}

/// Listens for signals, and for the end of the parent.
pub(super) fn watch_for_the_end(parent_pipe: bool) -> std::io::Result<watch::Receiver<End>> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    // The terminal was closed.
    let mut hang_up = signal(SignalKind::hangup())?;
    let (told, ends) = watch::channel(End::NotYet);
    let (orphaned, orphan) = oneshot::channel();
    let kept = if parent_pipe {
        std::thread::Builder::new().name("parent".into()).spawn(move || {
            // What comes is of no interest; the end, or an error, means that the parent is gone.
            let _ = std::io::copy(&mut std::io::stdin().lock(), &mut std::io::sink());
            let _ = orphaned.send(());
        })?;
        None
    } else {
        Some(orphaned)
    };
    tokio::spawn(async move {
        // Never told when nobody watches the parent: the sender lives as long as this task.
        let _kept = kept;
        tokio::pin!(orphan);
        let is_orphan = tokio::select! {
            _ = terminate.recv() => false,
            _ = interrupt.recv() => false,
            // A frozen service whose lab has died is woken by the system with this signal.
            _ = hang_up.recv() => parent_pipe,
            _ = &mut orphan => true,
        };
        told.send_replace(if is_orphan { End::Orphaned } else { End::Orderly });
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
            () = tokio::time::sleep(ORPHAN_LIMIT), if is_orphan => {}
        }
        told.send_replace(End::Now);
        // The receivers must not believe that nobody watches any more.
        told.closed().await;
    });
    Ok(ends)
}
