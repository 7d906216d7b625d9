//! `cluster token`, `cluster dashboard` and `cluster rotate-secret`: granting others access to the cluster.
//!
//! The cluster's owner needs none of this: commands find the token automatically. Read-only tokens are stored in the
//! cluster registry as hashes.

use reqwest::Method;
use resapi_sys_mock::access::tls;
use serde_json::json;

use super::args::Token;
use super::client::Ask;
use super::output;
use super::session::Session;
use super::trouble::Trouble;
use cluster_doors::api::guard::{READERS_KEY, mark};
use cluster_doors::api::{DashboardLink, RotationView};
use cluster_node::token::fresh;
use cluster_view::KeyView;

pub(super) async fn run(session: &Session, verb: Option<Token>) -> Result<(), Trouble> {
    match verb {
        None => {
            // Whoever answers has to accept it, too.
            session.get(&["cluster"]).await?;
            tell(session, &session.client.token)
        }
        Some(Token::Create { name, read_only: _ }) => create(session, &name).await,
        Some(Token::List) => {
            let names = names(session).await?;
            session.print(&json!(names), || {
                Ok(output::table(&["Name", "Access"], names.iter().map(|name| [name.clone(), "read-only".to_owned()])))
            })
        }
        Some(Token::Revoke { name }) => {
            if !has(&names(session).await?, &name) {
                return Err(Trouble::Argument(format!("there is no token '{name}'; see `cluster token list`")));
            }
            let ask = Ask::new(Method::DELETE, ["registry", READERS_KEY]).query("value", &name);
            session.client.ask(ask).await?;
            session.print(&json!({ "Revoked": name }), || Ok(format!("'{name}' is revoked.\n")))
        }
    }
}

/// `cluster dashboard`
pub(super) async fn dashboard(session: &Session) -> Result<(), Trouble> {
    let answer = session.client.ask(Ask::new(Method::POST, ["dashboard"])).await?;
    let link: DashboardLink = session.read(&answer)?;
    session.print(&answer, || Ok(link.url))
}

/// `cluster rotate-secret`
pub(super) async fn rotate_secret(session: &Session, leave_out: bool) -> Result<(), Trouble> {
    let ask = Ask::new(Method::POST, ["cluster", "secret"]).json(json!({ "LeaveOut": leave_out }));
    let answer = session.client.ask(ask).await?;
    let told: RotationView = session.read(&answer)?;
    session.print(&answer, || {
        let mut text = "The cluster has a new secret. Everything based on the old one is now refused: evicted machines, join tokens, \
                        the token of the cluster, read-only tokens, open dashboards.\n"
            .to_owned();
        for name in &told.left_out {
            text += &format!(
                "{name} was down and is left out. To bring it back run this there, with what `cluster node token` prints on another node: \
                 cluster node join TOKEN --rebuild\n"
            );
        }
        for name in &told.behind {
            text += &format!("{name} keeps using the old secret until it hears from the others again.\n");
        }
        Ok(text + &format!("Programs of the nodes find the new token by themselves. Others need this one:\n\n{}\n", told.token))
    })
}

async fn create(session: &Session, name: &str) -> Result<(), Trouble> {
    if has(&names(session).await?, name) {
        let text =
            format!("there is a token '{name}' already; choose another name, or revoke it: `cluster token revoke`");
        return Err(Trouble::Argument(text));
    }
    // On a network it says which cluster it belongs to, like the owner's.
    let token = match tls::authority_of(&session.client.token) {
        Some(authority) => tls::token_of(authority, &uuid::Uuid::new_v4().simple().to_string()),
        None => fresh(),
    };
    let value = json!({ "Name": name, "Type": "REG_SZ", "Value": mark(&token) });
    let ask = Ask::new(Method::PUT, ["registry", READERS_KEY]).json(json!({ "Values": [value] }));
    session.client.ask(ask).await?;
    tell(session, &token)
}

/// Alone on its line, so that a shell can take it.
fn tell(session: &Session, token: &str) -> Result<(), Trouble> {
    session.print(&json!({ "Token": token }), || Ok(token.to_owned()))
}

/// The names of all read-only tokens.
async fn names(session: &Session) -> Result<Vec<String>, Trouble> {
    let answer = session.get(&["registry", READERS_KEY]).await;
    let key: KeyView = match answer {
        Ok(key) => session.read(&key)?,
        // The first one makes the key.
        Err(Trouble::Refused(refusal)) if refusal.code == cluster_engine::code::ERROR_FILE_NOT_FOUND => {
            return Ok(Vec::new());
        }
        Err(trouble) => return Err(trouble),
    };
    Ok(key.values.into_iter().map(|value| value.name).collect())
}

fn has(names: &[String], name: &str) -> bool {
    names.iter().any(|known| known.eq_ignore_ascii_case(name))
}
