//! HTTP load generator: one or many clients, each with its own connection. They share one thread,
//! so that the server is what is measured.

use std::future::poll_fn;
use std::pin::Pin;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow};
use hyper::body::{Body, Incoming};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Method, Request};
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::runtime::Runtime;
use tokio::task::LocalSet;

use crate::baselines::hardware::median_ms;
use crate::benchmark::Measurement;

/// The request that each client repeats.
pub(crate) struct RequestSpec {
    /// `127.0.0.1:PORT`.
    pub(crate) address: String,
    pub(crate) method: Method,
    pub(crate) path: String,
    /// The token of the cluster; empty: none.
    pub(crate) token: String,
    pub(crate) body: String,
}

/// The median latency of a single client.
pub(crate) fn median_latency_ms(spec: &RequestSpec) -> Measurement {
    let (runtime, local) = (runtime()?, LocalSet::new());
    let mut connection = local.block_on(&runtime, connect(&spec.address))?;
    median_ms(|| local.block_on(&runtime, send_request(&mut connection, spec)))
}

/// Successful requests per second across `clients` concurrent clients.
pub(crate) fn throughput(clients: usize, duration: Duration, spec: &RequestSpec) -> Measurement {
    let (runtime, local) = (runtime()?, LocalSet::new());
    runtime.block_on(local.run_until(async {
        let mut connections = Vec::new();
        for _ in 0..clients {
            connections.push(connect(&spec.address).await?);
        }
        let started_at = Instant::now();
        let tasks = connections
            .into_iter()
            .map(|connection| request_loop(connection, spec, started_at + duration));
        let mut completed = 0;
        for count in futures_util::future::join_all(tasks).await {
            completed += count?;
        }
        Ok(f64::from(completed) / started_at.elapsed().as_secs_f64())
    }))
}

fn runtime() -> Result<Runtime> {
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .context("cannot create the event loop")
}

async fn connect(address: &str) -> Result<SendRequest<String>> {
    let stream = TcpStream::connect(address).await.with_context(|| address.to_owned())?;
    stream.set_nodelay(true)?;
    let (sender, connection) = handshake(TokioIo::new(stream)).await?;
    tokio::task::spawn_local(connection);
    Ok(sender)
}

async fn request_loop(
    mut connection: SendRequest<String>,
    spec: &RequestSpec,
    deadline: Instant,
) -> Result<u32> {
    let mut completed = 0;
    while Instant::now() < deadline {
        send_request(&mut connection, spec).await?;
        completed += 1;
    }
    Ok(completed)
}

async fn send_request(connection: &mut SendRequest<String>, spec: &RequestSpec) -> Result<()> {
    let mut request =
        Request::builder().method(&spec.method).uri(&spec.path).header("host", &spec.address);
    if !spec.token.is_empty() {
        request = request.header("authorization", format!("Bearer {}", spec.token));
    }
    let request = request.body(spec.body.clone())?;
    connection.ready().await?;
    let response = connection.send_request(request).await?;
    let status = response.status();
    drain_body(response.into_body()).await?;
    if status.is_success() {
        Ok(())
    } else {
        Err(anyhow!("{} {}: {status}", spec.method, spec.path))
    }
}

async fn drain_body(mut body: Incoming) -> Result<()> {
    while let Some(frame) = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await {
        frame?;
    }
    Ok(())
}
