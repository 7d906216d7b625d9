//! The HTTP server of a node or lab: connection limits and idle clients.
//!
//! The cluster's store, monitors and peer connections need descriptors and memory first, so clients get only a limited
//! share:
//!
//! - Connections are capped and never use the last descriptors ([`open_files`]). A new one evicts the longest idle; if
//!   all are active it gets 503 with an explanation.
//! - A client that stalls in sending a request or reading its response is disconnected.
//! - Large responses are built a few at a time, shared, and kept within a budget ([`bulk`]).

pub mod bulk;
mod guests;
pub mod open_files;
mod patient;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use cluster_engine::Refusal;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use resapi_sys_mock::codes::win32::RPC_S_SERVER_TOO_BUSY;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, watch};
use tokio_rustls::TlsAcceptor;

use self::guests::{Guest, Guests, Service};
use self::patient::Patient;
use crate::api::refused::{RefusalBody, RefusalView};

/// How many connections are open at a time.
const MAX_CONNECTIONS: usize = 1024;
/// How long a client may take to send the head of its next request. Longer than clients of ours keep a connection that they
/// do not use, so that none sends into one that is being closed.
const IDLE_LIMIT: Duration = Duration::from_secs(60);
/// How long a client may take until its connection is encrypted.
const HANDSHAKE_LIMIT: Duration = Duration::from_secs(10);
/// The pause after the system had no descriptor for a connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);
/// How many clients hear at a time that there is no room; further ones are hung up on without a word.
const MAX_TURNED_AWAY: usize = 32;
/// How long that may take each.
const TURN_AWAY_LIMIT: Duration = Duration::from_secs(1);
/// The head of a request is not read further than this before it is turned away.
const MAX_HEAD_BYTES: usize = 16 * 1024;

/// Serves on a thread of its own, so that nothing a client asks for holds up the node.
pub(crate) struct Server {
    ending: watch::Sender<bool>,
    /// Closed when the thread has ended.
    ended: watch::Receiver<()>,
}

impl Server {
    /// Starts the thread.
    ///
    /// # Errors
    /// When the system gives no thread or no event loop.
    pub(crate) fn start(listener: TcpListener, tls: Option<TlsAcceptor>, routes: Router) -> io::Result<Server> {
        let listener = listener.into_std()?;
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        let (ending, told) = watch::channel(false);
        let (alive, ended) = watch::channel(());
        std::thread::Builder::new().name("api".into()).spawn(move || {
            let serving = async { serve_over(TcpListener::from_std(listener)?, tls, routes, told).await };
            let served = runtime.block_on(serving);
            if let Err(error) = served {
                tracing::error!("the API has ended: {error}");
            }
            // What is still being made for somebody ends with the process.
            runtime.shutdown_background();
            drop(alive);
        })?;
        Ok(Server { ending, ended })
    }

    /// Lets in nobody any more, and gives those whose answer is on its way so long to take it.
    pub(crate) async fn end(mut self, limit: Duration) {
        self.ending.send_replace(true);
        // Over time or closed: either way it is over.
        let _ = tokio::time::timeout(limit, self.ended.changed()).await;
    }
}

/// Serves until it is told to end and every answer is taken.
///
/// # Errors
/// When the listener cannot be used.
pub async fn serve(listener: TcpListener, routes: Router, ending: watch::Receiver<bool>) -> io::Result<()> {
    serve_over(listener, None, routes, ending).await
}

/// The same, over TLS if there is a certificate to show.
async fn serve_over(
    listener: TcpListener,
    tls: Option<TlsAcceptor>,
    routes: Router,
    mut ending: watch::Receiver<bool>,
) -> io::Result<()> {
    let guests = Arc::new(Guests::new(MAX_CONNECTIONS));
    let door = Arc::new(Semaphore::new(MAX_TURNED_AWAY));
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            // Nobody is there to tell it any more: it serves for as long as the process lives.
            () = told(&mut ending) => break,
        };
        let stream = match accepted {
            Ok((stream, _)) => stream,
            Err(error) if is_about_one(&error) => continue,
            Err(error) => {
                tracing::warn!("a connection was not accepted: {error}");
                guests.dismiss_idle();
                tokio::time::sleep(ACCEPT_PAUSE).await;
                continue;
            }
        };
        match guests.enter(open_files::is_spare(&stream)) {
            Some(guest) => {
                let (tls, routes, ending) = (tls.clone(), routes.clone(), ending.clone());
                tokio::spawn(async move {
                    // Small answers that somebody waits for; should it fail they are only slower.
                    let _ = stream.set_nodelay(true);
                    let Some(tls) = tls else { return attend(stream, routes, guest, ending).await };
                    match tokio::time::timeout(HANDSHAKE_LIMIT, tls.accept(stream)).await {
                        Ok(Ok(stream)) => attend(stream, routes, guest, ending).await,
                        Ok(Err(error)) => tracing::debug!("a client did not complete the TLS handshake: {error}"),
                        Err(_) => tracing::debug!("a client did not complete the TLS handshake in time"),
                    }
                });
            }
            // Who expects TLS would not understand the words.
            None if tls.is_some() => {}
            None => {
                if let Ok(place) = Arc::clone(&door).try_acquire_owned() {
                    tokio::spawn(async move {
                        let _ = tokio::time::timeout(TURN_AWAY_LIMIT, turn_away(stream)).await;
                        drop(place);
                    });
                }
            }
        }
    }
    drop(listener);
    guests.all_gone().await;
    Ok(())
}

/// Comes back when it is told to end; never when there is nobody who could tell.
async fn told(ending: &mut watch::Receiver<bool>) {
    if ending.wait_for(|is_ending| *is_ending).await.is_err() {
        std::future::pending().await
    }
}

/// The fault is that of one connection, which is gone already.
fn is_about_one(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset, Interrupted};
    matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset | Interrupted)
}

/// One connection, until it ends or somebody else needs its place.
async fn attend<S>(stream: S, routes: Router, guest: Guest, mut ending: watch::Receiver<bool>)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let service = Service::new(routes, guest.clone());
    let mut builder = http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(IDLE_LIMIT);
    let connection = builder.serve_connection(TokioIo::new(Patient::new(stream)), service).with_upgrades();
    tokio::pin!(connection);
    let mut is_leaving = false;
    loop {
        tokio::select! {
            ended = connection.as_mut() => {
                if let Err(error) = ended {
                    tracing::debug!("a connection ended: {error}");
                }
                return;
            }
            () = guest.asked_to_leave(), if !is_leaving => {}
            () = told(&mut ending), if !is_leaving => {}
        }
        if !guest.is_at_work() {
            return;
        }
        is_leaving = true;
        connection.as_mut().graceful_shutdown();
    }
}

/// Says that there is no room. The request is read first, or the system would throw the answer away with it.
async fn turn_away(mut stream: TcpStream) -> io::Result<()> {
    let mut head = Vec::new();
    let mut piece = [0; 1024];
    while !head.windows(4).any(|four| four == b"\r\n\r\n") && head.len() < MAX_HEAD_BYTES {
        match stream.read(&mut piece).await? {
            0 => return Ok(()),
            got => head.extend_from_slice(&piece[..got]),
        }
    }
    let text = format!(
        "{MAX_CONNECTIONS} connections are in use, or the last file descriptors are reserved for the cluster itself. \
         Nothing was changed. Close connections, or ask again in a moment."
    );
    let error = RefusalView::of(&Refusal::new(RPC_S_SERVER_TOO_BUSY, text));
    let body = serde_json::to_string(&RefusalBody { error }).unwrap_or_default();
    let answer = format!(
        "HTTP/1.1 503 Service Unavailable\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\
         retry-after: 1\r\nconnection: close\r\n\r\n{body}",
        body.len()
    );
    stream.write_all(answer.as_bytes()).await?;
    stream.shutdown().await?;
    // What the client still sends is let run out, for the same reason.
    while stream.read(&mut piece).await? > 0 {}
    Ok(())
}

#[cfg(test)]
mod tests;
