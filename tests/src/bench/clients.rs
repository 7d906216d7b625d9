//! One client or many at the same time, each with a connection of its own. They share a thread: what is measured is the server.

use std::future::poll_fn;
use std::pin::Pin;
use std::time::{Duration, Instant};

use hyper::body::{Body, Incoming};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Method, Request};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio::task::LocalSet;

use super::Measured;
use super::floor::middle_ms;

/// What each of them asks for, again and again.
pub(super) struct Wish {
    /// `127.0.0.1:PORT`.
    pub(super) address: String,
    pub(super) method: Method,
    pub(super) path: String,
    /// The token of the cluster; empty: none.
    pub(super) token: String,
    pub(super) body: String,
}

/// How long one client waits for an answer: the median, in ms.
pub(super) fn alone(wish: &Wish) -> Measured {
    let (runtime, local) = (runtime()?, LocalSet::new());
    let mut connection = local.block_on(&runtime, connect(&wish.address))?;
    middle_ms(|| local.block_on(&runtime, ask(&mut connection, wish)))
}

/// How many times a second so many clients succeed together.
pub(super) fn together(clients: usize, time: Duration, wish: &Wish) -> Measured {
    let (runtime, local) = (runtime()?, LocalSet::new());
    runtime.block_on(local.run_until(async {
        let mut connections = Vec::new();
        for _ in 0..clients {
            connections.push(connect(&wish.address).await?);
        }
        let begun = Instant::now();
        let work = connections.into_iter().map(|connection| work(connection, wish, begun + time));
        let mut done = 0;
        for each in futures_util::future::join_all(work).await {
            done += each?;
        }
        Ok(f64::from(done) / begun.elapsed().as_secs_f64())
    }))
}

fn runtime() -> Result<Runtime, String> {
    tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(|error| error.to_string())
}

async fn connect(address: &str) -> Result<SendRequest<String>, String> {
    let stream = TcpStream::connect(address).await.map_err(|error| format!("{address}: {error}"))?;
    stream.set_nodelay(true).map_err(|error| error.to_string())?;
    let (sender, connection) = handshake(TokioIo::new(stream)).await.map_err(|error| error.to_string())?;
    tokio::task::spawn_local(connection);
    Ok(sender)
}

async fn work(mut connection: SendRequest<String>, wish: &Wish, until: Instant) -> Result<u32, String> {
    let mut done = 0;
    while Instant::now() < until {
        ask(&mut connection, wish).await?;
        done += 1;
    }
    Ok(done)
}

async fn ask(connection: &mut SendRequest<String>, wish: &Wish) -> Result<(), String> {
    let mut request = Request::builder().method(&wish.method).uri(&wish.path).header("host", &wish.address);
    if !wish.token.is_empty() {
        request = request.header("authorization", format!("Bearer {}", wish.token));
    }
    let request = request.body(wish.body.clone()).map_err(|error| error.to_string())?;
    connection.ready().await.map_err(|error| error.to_string())?;
    let answer = connection.send_request(request).await.map_err(|error| error.to_string())?;
    let status = answer.status();
    read(answer.into_body()).await?;
    if status.is_success() { Ok(()) } else { Err(format!("{} {}: {status}", wish.method, wish.path)) }
}

async fn read(mut body: Incoming) -> Result<(), String> {
    while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
        frame.map_err(|error| error.to_string())?;
    }
    Ok(())
}
