//! Serves clusapi requests: the server side of `wolfden_api::rpc`.
//!
//! The protocol shares the REST API's address and authentication. A request for [`rpc::PATH`] that
//! names the protocol in its `Upgrade` header switches from HTTP to a sequence of requests and
//! responses; without that header it returns the node addresses. As in the REST API, reads and
//! changes use current state, and a possibly stale read is flagged. Changes become the same
//! commands that the REST API submits. A control code for a resource owned by another node returns
//! that node's address.

use std::sync::{Arc, Once};
use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{Extension, Request as HttpRequest, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response as HttpResponse};
use axum::routing::get;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_api::frame::{FrameCodec, FrameError};
use wolfden_api::rpc::{self, Request, Response};
use wolfden_engine_bridge::cluster_api::{is_state_query, query_state};
use wolfden_node::NodeHandle;

use crate::http::{self, large_responses};
use crate::requests::{self, RequestHandler, refusal_response};
use crate::rest::{Authenticator, Principal};

/// Limits the request size for read-only clients, which send only names and control code inputs.
const READER_FRAMES: FrameCodec = FrameCodec::with_limit(512 << 10);
/// How long a connection may go without a complete request. libclusapi reconnects for the next one.
const IDLE_TIMEOUT: Duration = Duration::from_secs(600);
/// How long a read waits for the node to catch up before it is flagged as stale.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// The clusapi route, behind the same authentication as the REST API.
pub fn router(node: NodeHandle, auth: &Authenticator) -> Router {
    let handler = RequestHandler::new(Arc::new(node.clone()));
    let service = ClusapiService { handler, node, other_library: Arc::new(Once::new()) };
    auth.protect(Router::new().route(rpc::PATH, get(upgrade_connection)).with_state(service))
}

/// State shared by all clusapi connections.
#[derive(Clone)]
struct ClusapiService {
    handler: RequestHandler,
    node: NodeHandle,
    /// Logs that a library of another version was refused.
    other_library: Arc<Once>,
}

/// Upgrades the connection to the clusapi protocol; without an `Upgrade` header, returns the node
/// list.
async fn upgrade_connection(
    State(service): State<ClusapiService>,
    Extension(principal): Extension<Principal>,
    mut request: HttpRequest,
) -> HttpResponse {
    let protocol = request.headers().get(header::UPGRADE).and_then(|value| value.to_str().ok());
    let Some(protocol) = protocol else { return list_nodes(&service).await };
    let mark = rpc::mark();
    if protocol != mark {
        let text = "a program was refused because its libclusapi or clusapi.dll belongs to another \
            version of Wolfden; copy the library of this version in its place";
        // Such a program may try again and again.
        service.other_library.call_once(|| service.node.warn_of_client(text.to_owned()));
        return (StatusCode::UPGRADE_REQUIRED, text).into_response();
    }
    let Some(upgrade) = request.extensions_mut().remove::<hyper::upgrade::OnUpgrade>() else {
        return (StatusCode::BAD_REQUEST, "this connection cannot be upgraded; use HTTP/1.1")
            .into_response();
    };

    if principal.require_write_access().is_ok()
        && let Err(response) = http::assign_pool(request.headers(), http::CLUSAPI)
    {
        return *response;
    }

    tokio::spawn(http::keep_connection(async move {
        match upgrade.await {
            Ok(connection) => service.serve_connection(TokioIo::new(connection), &principal).await,
            Err(error) => tracing::debug!("a program did not finish its HTTP upgrade: {error}"),
        }
    }));
    let headers = [(header::CONNECTION, "upgrade".to_owned()), (header::UPGRADE, mark)];
    (StatusCode::SWITCHING_PROTOCOLS, headers).into_response()
}

async fn list_nodes(service: &ClusapiService) -> HttpResponse {
    match service.handler.handle(Request::Nodes).await {
        Response::Nodes(nodes) => match postcard::to_vec(&nodes) {
            Ok(body) => {
                ([(header::CONTENT_TYPE, "application/octet-stream")], body).into_response()
            }
            Err(error) => (StatusCode::INTERNAL_SERVER_ERROR, error.to_string()).into_response(),
        },
        _ => (StatusCode::SERVICE_UNAVAILABLE, "the node has stopped").into_response(),
    }
}

impl ClusapiService {
    /// Serves requests until the client disconnects, idles, sends a malformed frame, or loses its
    /// authorization.
    async fn serve_connection(
        &self,
        mut connection: impl AsyncRead + AsyncWrite + Unpin,
        principal: &Principal,
    ) {
        let frames =
            if principal.require_write_access().is_ok() { rpc::FRAMES } else { READER_FRAMES };
        loop {
            let read = wolfden_node::net::frames::read::<Request>(&mut connection, frames);
            let read = tokio::time::timeout(IDLE_TIMEOUT, read);
            let Ok(Ok(received)) = principal.while_valid(read).await else { return };
            let request = match received {
                Ok(Some(request)) => request,
                Ok(None) | Err(FrameError::Io(_)) => return,
                Err(error) => {
                    tracing::warn!("a program that calls clusapi: {error}");
                    return;
                }
            };

            let frame = match principal.require_write_access() {
                Err(refusal) if !request.is_allowed_with_read_access() => {
                    Some(encode(&refusal_response(refusal)).into())
                }
                Ok(()) | Err(_) => principal.while_valid(self.handle_request(request)).await.ok(),
            };
            let Some(frame) = frame else { return };

            if connection.write_all(&frame).await.is_err() || connection.flush().await.is_err() {
                return;
            }
        }
    }

    /// Handles one request and returns the encoded response frame.
    async fn handle_request(&self, request: Request) -> Bytes {
        if !is_state_query(&request) {
            return encode(&self.handler.handle(request).await).into();
        }

        let backend = self.handler.backend();
        let is_current =
            tokio::time::timeout(CATCH_UP_TIMEOUT, backend.catch_up()).await.unwrap_or(false);
        let state = match backend.snapshot().await {
            Ok(snapshot) => snapshot.state,
            Err(stopped) => return encode(&refusal_response(stopped.into())).into(),
        };

        let estimated_bytes = requests::estimate_response_bytes(&state, &request);
        let render = move || {
            let response = query_state(&state, request).unwrap_or_else(refusal_response);
            encode(&if is_current { response } else { Response::Stale(Box::new(response)) })
        };
        large_responses::build(estimated_bytes, render)
            .await
            .unwrap_or_else(|busy| encode(&refusal_response(busy)).into())
    }
}

fn encode(response: &Response) -> Vec<u8> {
    let too_long = |error| {
        refusal_response(Refusal::new(
            win32::ERROR_INVALID_DATA,
            format!("the answer does not fit: {error}"),
        ))
    };
    rpc::FRAMES
        .encode(response)
        .or_else(|error| rpc::FRAMES.encode(&too_long(error)))
        .unwrap_or_default()
}
