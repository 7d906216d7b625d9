//! Forwards a request to another node, for the few things that only one node can do.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use futures_util::future::join_all;
use serde::de::DeserializeOwned;
use serde_json::Value as Json;
use wolfden_api::codes::win32;
use wolfden_api::{NodeId, Refusal, RequestError};
use wolfden_engine::state::NodeState;
use wolfden_node::security::api_token::{Token, TokenWatch};
use wolfden_view::RefusalBody;
use wolfden_view::lookup;

use super::Api;
use crate::http::error::{ApiError, ApiResult};

/// Marks a forwarded request, so that it is not forwarded a second time.
const FORWARDED_HEADER: &str = "x-wolfden-passed-on";

/// Timeout of a forwarded request. Longer than a control may wait for its resource to be opened.
const FORWARD_TIMEOUT: Duration = Duration::from_secs(60);

/// How long to wait for a node that is up to announce its API address. It does so at startup and
/// then every second.
const ADDRESS_TIMEOUT: Duration = Duration::from_secs(3);

/// Interval between attempts to reach the node.
const ADDRESS_RETRY_INTERVAL: Duration = Duration::from_millis(50);

/// Extractor: whether the request came from a client or was forwarded by another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Hop {
    is_forwarded: bool,
}

impl Hop {
    /// A request that comes from a client.
    pub(super) fn first() -> Hop {
        Hop { is_forwarded: false }
    }

    /// Does the request come from another node?
    pub(super) fn is_forwarded(self) -> bool {
        self.is_forwarded
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Hop {
    type Rejection = ApiError;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Hop, ApiError> {
        Ok(Hop { is_forwarded: parts.headers.contains_key(FORWARDED_HEADER) })
    }
}

/// A request to send to another node.
pub(super) struct PeerRequest<'a> {
    pub(super) to: NodeId,
    /// How the request reached this node. One that was forwarded already is refused.
    pub(super) hop: Hop,
    pub(super) method: Method,
    pub(super) uri: &'a Uri,
    pub(super) body: Option<&'a Json>,
}

/// HTTP client for requests to other nodes.
#[derive(Clone)]
pub(super) struct Forwarder {
    tokens: TokenWatch,
    /// The cached client, with the token that it was built for.
    cached_client: Arc<Mutex<Option<(Token, reqwest::Client)>>>,
}

impl Forwarder {
    pub(super) fn new(tokens: TokenWatch) -> Forwarder {
        Forwarder { tokens, cached_client: Arc::default() }
    }

    /// The cluster token, and a client that sends it.
    fn client(&self) -> (Token, reqwest::Client) {
        let token =
            crate::requests::authorization::token().unwrap_or_else(|| self.tokens.borrow().clone());
        let mut cache = self.cached_client.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(cached) = cache.as_ref().filter(|(cached_token, _)| *cached_token == token) {
            return cached.clone();
        }
        let client = token.client_builder().build().expect("a client with default options builds");
        cache.insert((token, client)).clone()
    }

    /// Builds the HTTP request for the node whose API is at `address`.
    fn build_request(&self, address: &str, request: &PeerRequest<'_>) -> reqwest::RequestBuilder {
        let (token, client) = self.client();
        let url = token.url(address, request.uri.path_and_query().map_or("/", |p| p.as_str()));
        let builder = client.request(request.method.clone(), url).timeout(FORWARD_TIMEOUT);

        let builder = if crate::http::is_serving_reader() {
            builder.header(crate::http::READER_HEADER, "1")
        } else {
            builder
        };
        let builder = builder.header(FORWARDED_HEADER, "1");
        match request.body {
            Some(body) => builder.json(body),
            None => builder,
        }
    }
}

impl Api {
    /// Forwards a request and returns the other node's response unchanged.
    pub(super) async fn forward(&self, request: PeerRequest<'_>) -> ApiResult<Response> {
        let (status, bytes) = self.send_to_peer(&request).await?;
        let json = [(header::CONTENT_TYPE, "application/json")];
        Ok((status, json, bytes).into_response())
    }

    /// Forwards a request and parses the JSON response; an error response becomes an error here.
    pub(super) async fn forward_json(&self, request: PeerRequest<'_>) -> ApiResult<Json> {
        let (status, bytes) = self.send_to_peer(&request).await?;
        if status.is_success() {
            return Ok(serde_json::from_slice(&bytes).unwrap_or_default());
        }

        Err(match serde_json::from_slice::<RefusalBody>(&bytes) {
            Ok(RefusalBody { error }) => ApiError::from_remote(status, error),
            Err(_) => {
                let text = format!(
                    "The node that owns the object returned an unexpected status, {status}."
                );
                if request.method.is_safe() {
                    Refusal::new(win32::ERROR_INVALID_DATA, text).into()
                } else {
                    RequestError::unknown(text).into()
                }
            }
        })
    }

    /// Sends a request without a body to all other nodes at once, unless it came from one of them.
    /// Returns each node's name with its response, which is `None` if the request failed or took
    /// longer than `timeout`.
    pub(super) async fn query_peers<T: DeserializeOwned>(
        &self,
        hop: Hop,
        method: Method,
        uri: &Uri,
        timeout: Duration,
    ) -> ApiResult<Vec<(String, Option<T>)>> {
        self.send_to_peers(hop, method, uri, None, timeout).await
    }

    /// Like [`Api::query_peers`], with a body.
    pub(super) async fn send_to_peers<T: DeserializeOwned>(
        &self,
        hop: Hop,
        method: Method,
        uri: &Uri,
        body: Option<&Json>,
        timeout: Duration,
    ) -> ApiResult<Vec<(String, Option<T>)>> {
        if hop.is_forwarded {
            return Ok(Vec::new());
        }

        let peers = self.read_state(|context| {
            let peers =
                context.state.nodes.values().filter(|node| node.id != context.node_info.node);
            peers.map(|node| (node.id, node.config.name.clone())).collect::<Vec<_>>()
        });
        let query_peer = |(to, name)| {
            let request =
                self.forward_json(PeerRequest { to, hop, method: method.clone(), uri, body });
            async move {
                let response =
                    tokio::time::timeout(timeout, request).await.ok().and_then(Result::ok);
                (name, response.and_then(|json| serde_json::from_value(json).ok()))
            }
        };

        Ok(join_all(peers.await?.into_iter().map(query_peer)).await)
    }

    /// Sends a request and returns the status and body of the response. Retries for a moment while
    /// the node is up but cannot be connected to.
    pub(super) async fn send_to_peer(
        &self,
        request: &PeerRequest<'_>,
    ) -> ApiResult<(StatusCode, Vec<u8>)> {
        let to = request.to;
        let name = self.read_state(move |context| lookup::node_name(context.state, to)).await?;
        if request.hop.is_forwarded {
            let text = format!("The object moved to '{name}' during the request. Try again.");
            return Err(Refusal::new(win32::ERROR_HOST_NODE_NOT_GROUP_OWNER, text)
                .with_fact("Node", name)
                .into());
        }

        let unreachable = |reason: &str| {
            let text = format!(
                "This request must be handled by node '{name}', which {reason}. Bring the node up, \
                 or try again later."
            );
            Refusal::new(win32::ERROR_CLUSTER_NODE_DOWN, text).with_fact("Node", &name)
        };
        // The other node may have received the request, so the outcome of a change is unknown.
        let interrupted = |reason: &str| -> ApiError {
            if request.method.is_safe() {
                return unreachable(reason).into();
            }
            RequestError::unknown(format!(
                "The request was forwarded to node '{name}', which {reason}."
            ))
            .into()
        };

        let deadline = tokio::time::Instant::now() + ADDRESS_TIMEOUT;
        let response = loop {
            let reason = match self.backend.peers().get(&to).and_then(|p| p.api_address.clone()) {
                None => "has not announced its API address".to_owned(),
                Some(address) => match self.forwarder.build_request(&address, request).send().await
                {
                    Ok(response) => break response,
                    // The address may belong to an earlier incarnation; nothing was delivered, so a
                    // retry is safe.
                    Err(error) if error.is_connect() => {
                        format!("does not answer ({})", error.without_url())
                    }
                    Err(error) => {
                        return Err(interrupted(&format!(
                            "does not answer ({})",
                            error.without_url()
                        )));
                    }
                },
            };

            let node_state = self
                .read_state(move |context| context.state.nodes.get(&to).map(|n| n.state))
                .await?;
            let is_up = node_state == Some(NodeState::Up);
            if !is_up || tokio::time::Instant::now() >= deadline {
                return Err(unreachable(&reason).into());
            }
            tokio::time::sleep(ADDRESS_RETRY_INTERVAL).await;
        };

        let status = response.status();
        let bytes = response
            .bytes()
            .await
            .map_err(|e| interrupted(&format!("aborted its answer ({e})")))?;
        Ok((status, bytes.to_vec()))
    }
}
