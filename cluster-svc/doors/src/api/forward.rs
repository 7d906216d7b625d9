//! Forwards a request to another node, for the few things that only one node can do.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use axum::extract::FromRequestParts;
use axum::http::request::Parts;
use axum::http::{Method, StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use cluster_engine::state::NodeState;
use cluster_engine::{NodeId, NotDone, Refusal, code};
use cluster_node::token::Tokens;
use resapi_sys_mock::access::tls;
use serde_json::Value as Json;

use super::Api;
use super::names;
use super::refused::{Answered, RefusalBody, Refused};

/// Says that a request was passed on already: it is not passed on twice.
const PASSED_ON: &str = "x-wolfden-passed-on";

/// How long the other node has. Longer than a control may take to find its resource open.
const PATIENCE: Duration = Duration::from_secs(60);

/// How long a node that is up may take to tell where its API is: it tells every second, the first time when it has just started.
const ADDRESS_PATIENCE: Duration = Duration::from_secs(3);

/// How long between two looks.
const ADDRESS_RETRY: Duration = Duration::from_millis(50);

/// Has the request been passed on before?
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Hop {
    is_passed_on: bool,
}

impl Hop {
    /// The request comes from a client.
    pub(super) fn is_first(self) -> bool {
        !self.is_passed_on
    }

    /// A request that comes from a client.
    pub(super) fn first() -> Hop {
        Hop { is_passed_on: false }
    }

    /// Does the request come from another node?
    pub(super) fn is_passed_on(self) -> bool {
        self.is_passed_on
    }
}

impl<S: Send + Sync> FromRequestParts<S> for Hop {
    type Rejection = Refused;

    async fn from_request_parts(parts: &mut Parts, _: &S) -> Result<Hop, Refused> {
        Ok(Hop { is_passed_on: parts.headers.contains_key(PASSED_ON) })
    }
}

/// Asks other nodes.
#[derive(Clone)]
pub(super) struct Forwarder {
    tokens: Tokens,
    /// The client for the token beside it.
    made: Arc<Mutex<Option<(String, reqwest::Client)>>>,
}

impl Forwarder {
    pub(super) fn new(tokens: Tokens) -> Forwarder {
        Forwarder { tokens, made: Arc::default() }
    }

    /// The token of the cluster, and a client that knows its nodes by it.
    fn client(&self) -> (String, reqwest::Client) {
        let token = self.tokens.borrow().text.clone();
        let mut made = self.made.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(known) = made.as_ref().filter(|(of, _)| *of == token) {
            return known.clone();
        }
        let client = match tls::authority_of(&token) {
            Some(authority) => reqwest::Client::builder().use_preconfigured_tls(tls::client(authority)),
            None => reqwest::Client::builder(),
        };
        let client = client.build().expect("a client without options of its own can be made");
        made.insert((token, client)).clone()
    }

    /// Passes a request on and hands back what the other node answers, whatever it is.
    pub(super) async fn pass_on(
        &self,
        api: &Api,
        to: NodeId,
        hop: Hop,
        method: Method,
        uri: &Uri,
        body: Option<&Json>,
    ) -> Answered<Response> {
        let (status, bytes) = self.send(api, to, hop, method, uri, body).await?;
        let json = [(header::CONTENT_TYPE, "application/json")];
        Ok((status, json, bytes).into_response())
    }

    /// Passes a request on and reads the answer; a refusal of the other node becomes a refusal here.
    pub(super) async fn ask(
        &self,
        api: &Api,
        to: NodeId,
        hop: Hop,
        method: Method,
        uri: &Uri,
        body: Option<&Json>,
    ) -> Answered<Json> {
        let is_safe = method.is_safe();
        let (status, bytes) = self.send(api, to, hop, method, uri, body).await?;
        if status.is_success() {
            return Ok(serde_json::from_slice(&bytes).unwrap_or_default());
        }
        Err(match serde_json::from_slice::<RefusalBody>(&bytes) {
            Ok(RefusalBody { error }) => Refused::elsewhere(status, error),
            Err(_) => {
                let text = format!("The node that owns the object answered {status}, which is not understood here.");
                if is_safe {
                    Refusal::new(code::ERROR_INVALID_DATA, text).into()
                } else {
                    NotDone::unknown(text).into()
                }
            }
        })
    }

    async fn send(
        &self,
        api: &Api,
        to: NodeId,
        hop: Hop,
        method: Method,
        uri: &Uri,
        body: Option<&Json>,
    ) -> Answered<(StatusCode, Vec<u8>)> {
        let name = api.see(move |sight| names::of_node(sight.state, to)).await?;
        if hop.is_passed_on {
            let text = format!("The object has moved to '{name}' while the request was on its way. Try again.");
            return Err(Refusal::new(code::ERROR_HOST_NODE_NOT_GROUP_OWNER, text).fact("Node", name).into());
        }
        let unreachable = |why: &str| {
            let text =
                format!("This has to be done by node '{name}', which {why}. Bring the node up, or try again later.");
            Refusal::new(code::ERROR_CLUSTER_NODE_DOWN, text).fact("Node", &name)
        };
        // The other node may have got it. What changes something may have done so.
        let broken_off = |why: &str| -> Refused {
            if method.is_safe() {
                return unreachable(why).into();
            }
            NotDone::unknown(format!("Node '{name}' had to do this, and {why}.")).into()
        };
        let end = tokio::time::Instant::now() + ADDRESS_PATIENCE;
        let answer = loop {
            let why = match api.backend.peers().get(&to).and_then(|p| p.api_address.clone()) {
                None => "has not announced its API address".to_owned(),
                Some(address) => match self.request(&address, &method, uri, body).send().await {
                    Ok(answer) => break answer,
                    // The address may be that of its former life; nothing has arrived there.
                    Err(error) if error.is_connect() => format!("does not answer ({})", error.without_url()),
                    Err(error) => return Err(broken_off(&format!("does not answer ({})", error.without_url()))),
                },
            };
            let is_up = api.see(move |sight| sight.state.nodes.get(&to).map(|n| n.state)).await? == Some(NodeState::Up);
            if !is_up || tokio::time::Instant::now() >= end {
                return Err(unreachable(&why).into());
            }
            tokio::time::sleep(ADDRESS_RETRY).await;
        };
        let status = answer.status();
        let bytes = answer.bytes().await.map_err(|e| broken_off(&format!("aborted its answer ({e})")))?;
        Ok((status, bytes.to_vec()))
    }

    fn request(&self, address: &str, method: &Method, uri: &Uri, body: Option<&Json>) -> reqwest::RequestBuilder {
        let url = format!("{address}{}", uri.path_and_query().map_or("/", |p| p.as_str()));
        let (token, client) = self.client();
        let request = client.request(method.clone(), url).timeout(PATIENCE).header(PASSED_ON, "1");
        let mut request = request.bearer_auth(token);
        if let Some(body) = body {
            request = request.json(body);
        }
        request
    }
}
