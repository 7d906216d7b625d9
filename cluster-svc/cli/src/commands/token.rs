//! `cluster token`, `cluster dashboard` and `cluster rotate-secret`: granting others access to the
//! cluster.
//!
//! The cluster's owner needs none of this: commands find the token automatically. Read-only tokens
//! are stored in the cluster registry as hashes.

use std::time::Duration;

use anyhow::{Context, Result};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::json;
use wolfden_client::resolver::Destination;
use wolfden_client::{rest, tls};
use wolfden_server::rest::auth::{READ_ONLY_TOKENS_KEY, token_digest};
use wolfden_view::RegistryValue;
use wolfden_view::request::Rotation;

use crate::args::Token;
use crate::error::usage_error;
use crate::output;
use crate::session::Session;

/// How long a node may take to show its certificate.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(30);

/// Creates, lists or revokes read-only tokens. Without a `verb`, prints the token in use, as a curl
/// configuration if `is_for_curl` is set.
pub(crate) async fn run(session: &Session, is_for_curl: bool, verb: Option<Token>) -> Result<()> {
    match verb {
        Some(_) if is_for_curl => Err(usage_error(
            "--curl cannot be used with a subcommand; set CLUSTER_TOKEN to use another token",
        )),
        None => {
            // Check that the token is accepted before printing it. A lab answers even while none of
            // its nodes runs.
            if session.client.lab().await.is_err() {
                session.client.cluster().await?;
            }
            if is_for_curl {
                print_curl_configuration(session)
            } else {
                print_token(session, session.client.token())
            }
        }
        Some(Token::Create { name, read_only: _ }) => create(session, &name).await,
        Some(Token::List) => {
            let names = token_names(session).await?;
            session.print(&names, || {
                output::table(
                    &["Name", "Access"],
                    names.iter().map(|name| [name.clone(), "read-only".to_owned()]),
                )
            })
        }
        Some(Token::Revoke { name }) => {
            if !contains_name(&token_names(session).await?, &name) {
                return Err(usage_error(format!(
                    "there is no token '{name}'; see `cluster token list`"
                )));
            }
            // This deletes a single value; `false` means that no subkeys are deleted.
            session.client.delete_from_registry(READ_ONLY_TOKENS_KEY, Some(&name), false).await?;
            session.print(&json!({ "Revoked": name }), || format!("'{name}' was revoked.\n"))
        }
    }
}

/// Prints what `curl --config` reads: the token, and the key that the server must have. curl checks
/// a pinned key even with `insecure`, which only switches off its list of public authorities.
fn print_curl_configuration(session: &Session) -> Result<()> {
    let (connection, token) =
        wolfden_client::token::connect(session.client.url(), HANDSHAKE_TIMEOUT)?;
    let key = BASE64
        .encode(connection.server_key_digest().context("the node did not present a certificate")?);
    session.print_raw(&format!(
        "proto = \"=https\"\ninsecure\npinnedpubkey = \"sha256//{key}\"\n\
         header = \"Authorization: Bearer {token}\"\n"
    ))
}

/// `cluster dashboard`
pub(crate) async fn dashboard(session: &Session) -> Result<()> {
    let link = session.client.create_dashboard_link().await?;
    session.print(&link, || link.url.clone())
}

/// Replaces the cluster secret. With `leave_out`, nodes that are down do not receive the new
/// secret, and must rejoin.
pub(crate) async fn rotate_secret(session: &Session, leave_out: bool) -> Result<()> {
    let rotation = session.client.rotate_secret(&Rotation { leave_out }).await?;
    session.print(&rotation, || {
        let mut text = "The cluster has a new secret. It now rejects evicted machines and all \
            earlier credentials: join tokens, the cluster token, read-only tokens, dashboard \
            sessions and the file server password. Remove the old authority.pem from any browser \
            that imported it.\nKeep evicted machines switched off: they can no longer learn \
            that they were evicted.\n"
            .to_owned();

        for name in &rotation.left_out {
            text += &format!(
                "{name} was down and did not receive the new secret. To rejoin, run `cluster node \
                 token` on another node, then run this on {name}: cluster node join TOKEN \
                 --rebuild\n"
            );
        }
        for name in &rotation.behind {
            text += &format!(
                "{name} keeps using the old secret until it reconnects to the other nodes.\n"
            );
        }

        text + &format!(
            "Programs on the nodes find the new token automatically. Give this token to other \
             clients:\n\n{}\n",
            rotation.token
        )
    })
}

async fn create(session: &Session, name: &str) -> Result<()> {
    if contains_name(&token_names(session).await?, name) {
        let text = format!(
            "a token named '{name}' already exists; choose another name, or revoke the token with \
             `cluster token revoke`"
        );
        return Err(usage_error(text));
    }

    // The new token names the cluster's certificate authority, as the owner's token does.
    let authority = tls::token_fingerprint(session.client.token()).unwrap_or_default();
    let token = tls::format_token(authority, &wolfden_os::random::token());
    let value = RegistryValue::new(name, &wolfden_api::registry::Value::sz(&token_digest(&token)));
    session.client.set_registry_values(READ_ONLY_TOKENS_KEY, vec![value]).await?;
    print_token(session, &token)
}

/// Prints the token alone on its line, so that a shell can capture it. The JSON also has the
/// address and the node that `--cluster` leads to, so that other clients, such as the PowerShell
/// module, need no discovery of their own.
fn print_token(session: &Session, token: &str) -> Result<()> {
    let node = session.destination.as_ref().and_then(Destination::find_node);
    session.print(&json!({ "Token": token, "Url": session.client.url(), "Node": node }), || {
        token.to_owned()
    })
}

/// The names of all read-only tokens.
async fn token_names(session: &Session) -> Result<Vec<String>> {
    match session.client.registry_key(READ_ONLY_TOKENS_KEY).await {
        Ok(key) => Ok(key.values.into_iter().map(|value| value.name).collect()),
        // The key is created with the first token.
        Err(rest::Error::Refused(refusal))
            if refusal.code == wolfden_api::codes::win32::ERROR_FILE_NOT_FOUND =>
        {
            Ok(Vec::new())
        }
        Err(error) => Err(error.into()),
    }
}

fn contains_name(names: &[String], name: &str) -> bool {
    names.iter().any(|existing| existing.eq_ignore_ascii_case(name))
}
