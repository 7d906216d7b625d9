//! Serves clusapi requests: the server side of `resapi_sys_mock::rpc`.
//!
//! The protocol shares the REST API's address and guard. A request for [`rpc::PATH`] that names the protocol in its
//! `Upgrade` header switches from HTTP to a sequence of requests and responses; without that header it returns the node
//! addresses. As in the REST API, reads and changes use current state, and a possibly stale read is flagged. Changes
//! become the same commands that the REST API submits. A control code for a resource owned by another node returns that
//! node's address.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{Extension, Request, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use cluster_api::frame::FrameError;
use cluster_api::rpc::{self, Ask, Told};
use cluster_engine::{Refusal, code};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};

use crate::api::{Guard, Visitor};
use crate::requests::{self, Requests, refused};
use crate::server::bulk;
use cluster_node::NodeHandle;

/// How many connections of programs are served at the same time; the next one is refused with 503.
const MAX_CONNECTIONS: usize = 512;
/// How long a connection may be without a whole question; libclusapi opens another one for the next.
const IDLE_LIMIT: Duration = Duration::from_secs(600);
/// How long a read waits for the proof that it is current.
const PATIENCE: Duration = Duration::from_secs(2);

/// The route, behind the guard of the REST API.
pub fn router(node: NodeHandle, guard: &Guard) -> Router {
    let connections = Arc::new(tokio::sync::Semaphore::new(MAX_CONNECTIONS));
    let service = Service { requests: Requests::new(Arc::new(node)), connections };
    guard.around(Router::new().route(rpc::PATH, get(open)).with_state(service))
}

/// What answers one program's questions.
#[derive(Clone)]
struct Service {
    requests: Requests,
    connections: Arc<tokio::sync::Semaphore>,
}

/// The road out of HTTP, or the list of nodes.
async fn open(
    State(service): State<Service>,
    Extension(visitor): Extension<Visitor>,
    mut request: Request,
) -> Response {
    let word = request.headers().get(header::UPGRADE).and_then(|value| value.to_str().ok());
    let Some(word) = word else { return list_nodes(&service).await };
    if word != rpc::UPGRADE {
        let text = format!("this service speaks {}; use the libclusapi of its version", rpc::UPGRADE);
        return (StatusCode::UPGRADE_REQUIRED, text).into_response();
    }
    let Some(upgrade) = request.extensions_mut().remove::<hyper::upgrade::OnUpgrade>() else {
        return (StatusCode::BAD_REQUEST, "this connection cannot be upgraded; use HTTP/1.1").into_response();
    };
    let Ok(place) = Arc::clone(&service.connections).try_acquire_owned() else {
        let text = format!("{MAX_CONNECTIONS} programs are connected already; close some");
        return (StatusCode::SERVICE_UNAVAILABLE, text).into_response();
    };
    tokio::spawn(async move {
        let _place = place;
        match upgrade.await {
            Ok(connection) => service.talk(TokioIo::new(connection), &visitor).await,
            Err(error) => tracing::debug!("a program did not finish its HTTP upgrade: {error}"),
        }
    });
    let headers = [(header::CONNECTION, "upgrade"), (header::UPGRADE, rpc::UPGRADE)];
    (StatusCode::SWITCHING_PROTOCOLS, headers).into_response()
}

async fn list_nodes(service: &Service) -> Response {
    match service.requests.answer(Ask::Nodes).await {
        Told::Nodes(nodes) => match postcard::to_stdvec(&nodes) {
            Ok(body) => ([(header::CONTENT_TYPE, "application/octet-stream")], body).into_response(),
            Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
        },
        _ => (StatusCode::SERVICE_UNAVAILABLE, "the node has stopped").into_response(),
    }
}

impl Service {
    /// Questions and answers until the program hangs up, says something that cannot be understood, or may not be here any more.
    async fn talk(&self, mut connection: impl AsyncRead + AsyncWrite + Unpin, visitor: &Visitor) {
        loop {
            let read = cluster_node::frames::read::<Ask>(&mut connection, rpc::FRAMES);
            let frame = match tokio::time::timeout(IDLE_LIMIT, read).await {
                Ok(Ok(Some(_))) if !visitor.is_welcome().await => return,
                Ok(Ok(Some(ask))) => match visitor.may_change() {
                    Err(refusal) if !ask.is_for_everybody() => encode(&refused(refusal)).into(),
                    Ok(()) | Err(_) => self.frame(ask).await,
                },
                Ok(Ok(None) | Err(FrameError::Io(_))) | Err(_) => return,
                Ok(Err(error)) => return tracing::warn!("a program that calls clusapi: {error}"),
            };
            if connection.write_all(&frame).await.is_err() {
                return;
            }
        }
    }

    /// One answer, as it goes out.
    async fn frame(&self, ask: Ask) -> Bytes {
        if !requests::is_about_state(&ask) {
            return encode(&self.requests.answer(ask).await).into();
        }
        let backend = self.requests.backend();
        let is_current = tokio::time::timeout(PATIENCE, backend.catch_up()).await.unwrap_or(false);
        let state = match backend.look().await {
            Ok(look) => look.state,
            Err(gone) => return encode(&refused(gone.into())).into(),
        };
        let about = requests::size(&state, &ask);
        let make = move || {
            let told = requests::read(&state, ask).unwrap_or_else(refused);
            encode(&if is_current { told } else { Told::Stale(Box::new(told)) })
        };
        bulk::make(about, make).await.unwrap_or_else(|busy| encode(&refused(busy)).into())
    }
}

fn encode(told: &Told) -> Vec<u8> {
    let too_long = |error| refused(Refusal::new(code::ERROR_INVALID_DATA, format!("the answer does not fit: {error}")));
    rpc::FRAMES.encode(told).or_else(|error| rpc::FRAMES.encode(&too_long(error))).unwrap_or_default()
}
