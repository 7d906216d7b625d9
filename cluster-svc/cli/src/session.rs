//! One invocation: the cluster's address and the output format.

use std::cell::RefCell;
use std::io::{ErrorKind, IsTerminal, Write};
use std::time::{Duration, Instant};

use reqwest::Method;
use resapi_sys_mock::access;
use resapi_sys_mock::access::whereabouts::{NO_CLUSTER, local_endpoint};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::args::{Common, DEFAULT_PORT};
use super::client::{Ask, Client};
use super::trouble::Trouble;
use super::{cluster_exe, colour, output, terminal, visible};
use cluster_view::{Accepted, ClusterView, NodeView};

/// A command at work.
pub(super) struct Session {
    /// The cluster.
    pub(super) client: Client,
    /// Print the JSON of the answer.
    pub(super) json: bool,
    /// Wait so many seconds for an object to come to rest.
    pub(super) wait: Option<u32>,
    /// Print the columns of cluster.exe.
    pub(super) is_old: bool,
    /// Answers go to the standard output, and that is a terminal.
    is_on_terminal: bool,
    /// Show states in colour.
    is_coloured: bool,
    /// What the user called the cluster, if it was a name and no address.
    name: Option<String>,
    /// Where answers go.
    out: RefCell<Box<dyn Write>>,
}

/// What a waiting command wants an object to come to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Hope {
    /// Any rest will do.
    Rest,
    /// It is to be online.
    Online,
}

/// ERROR_IO_PENDING: it was accepted and goes on.
pub(super) const IO_PENDING: u32 = 997;

/// The pause after nobody could say how things stand.
pub(super) const LOOK_AGAIN: Duration = Duration::from_millis(300);

/// A question waits for so long at most, in seconds; then it is asked again.
const LONGEST_LOOK_S: u32 = 60;

/// How long nobody may say how things stand before a command that waits gives up, however long it was to wait.
const LONGEST_SILENCE: Duration = Duration::from_secs(60);

/// ERROR_RESMON_ONLINE_FAILED.
const ONLINE_FAILED: u32 = 5018;

/// Since when nobody has said how things stand.
#[derive(Default)]
pub(super) struct Silence(Option<Instant>);

impl Silence {
    /// Is it worth asking again? `due`: the moment by which an answer was to be there.
    pub(super) fn may_end(&mut self, trouble: &Trouble, due: Instant) -> bool {
        let since = *self.0.get_or_insert_with(|| due.min(Instant::now()));
        trouble.may_pass() && since.elapsed() < LONGEST_SILENCE
    }
}

/// The end of a command whose change was made, and that cannot see what came of it.
pub(super) fn unseen(trouble: &Trouble) -> Trouble {
    let message = format!("it was accepted; its result cannot be read: {trouble}");
    Trouble::Unreached { code: IO_PENDING, message }
}

impl Session {
    /// A session with the cluster that is named, or found. Its token is found as well.
    pub(super) fn new(common: &Common, out: Box<dyn Write>) -> Result<Session, Trouble> {
        let usual = || format!("http://127.0.0.1:{DEFAULT_PORT}");
        let given = common.endpoint.clone().filter(|word| !is_name(word));
        let address = given.or_else(local_endpoint).unwrap_or_else(usual);
        let token = match access::token(&address) {
            Ok(token) => token,
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {
                return Err(Trouble::Denied(error.to_string()));
            }
            // Whatever is wrong there is told by the first request.
            Err(_) => String::new(),
        };
        Session::with(&address, token, common, out)
    }

    /// A session with a cluster whose token is known.
    pub(super) fn with(address: &str, token: String, common: &Common, out: Box<dyn Write>) -> Result<Session, Trouble> {
        let client = Client::new(address, token, common.consistent)?;
        Ok(Session {
            client,
            json: common.json,
            wait: common.wait,
            is_old: common.is_old,
            is_on_terminal: false,
            is_coloured: false,
            name: common.endpoint.clone().filter(|word| is_name(word)),
            out: RefCell::new(out),
        })
    }

    /// The same for the standard output, which may be a terminal: states are in colour there.
    pub(super) fn on_standard_output(self) -> Session {
        let is_on_terminal = std::io::stdout().is_terminal();
        Session { is_on_terminal, is_coloured: is_on_terminal && !self.json && colour::is_wanted(), ..self }
    }

    /// Makes certain that the cluster which was found is the one that was named, by its own name or that of a node.
    pub(super) async fn check_name(&self) -> Result<(), Trouble> {
        let Some(name) = &self.name else { return Ok(()) };
        let cluster: ClusterView = self.read(&self.get(&["cluster"]).await?)?;
        let nodes: Vec<NodeView> = self.read(&self.get(&["nodes"]).await?)?;
        if std::iter::once(&cluster.name)
            .chain(nodes.iter().map(|n| &n.name))
            .any(|n| cluster_api::names::same(n, name))
        {
            return Ok(());
        }
        Err(Trouble::Argument(format!(
            "there is neither a command nor a cluster '{name}' here: the cluster of this computer is called '{}'. Name another one by \
             its address: --cluster http://HOST:PORT.",
            cluster.name
        )))
    }

    /// Prints text, and a line end when it has none. Nothing in it has an effect on the terminal.
    pub(super) fn say(&self, text: &str) -> Result<(), Trouble> {
        self.put(&self.dressed(text))
    }

    /// Text as it is printed: in colour, and nothing else in it has an effect on the terminal.
    fn dressed(&self, text: &str) -> String {
        let text = visible::text(text);
        if self.is_coloured { colour::states(&text) } else { text.into_owned() }
    }

    /// Prints a text in the place of the last one, as much of it as a terminal has room for; where there is none, below it.
    pub(super) fn redraw(&self, text: &str, is_first: bool) -> Result<(), Trouble> {
        match terminal::size() {
            Some(size) if self.is_on_terminal => {
                self.put(&terminal::frame(&self.dressed(&terminal::fit(text, size)), is_first))
            }
            Some(_) | None if is_first => self.say(text),
            Some(_) | None => self.say(&format!("\n{text}")),
        }
    }

    /// Prints text as it is, for a file or another program.
    pub(super) fn put(&self, text: &str) -> Result<(), Trouble> {
        let mut out = self.out.borrow_mut();
        let end = if text.is_empty() || text.ends_with('\n') { "" } else { "\n" };
        write!(out, "{text}{end}").and_then(|()| out.flush()).map_err(|_| Trouble::NobodyReads)
    }

    /// Reads something, in the shape in which the API gives it.
    pub(super) async fn get(&self, segments: &[&str]) -> Result<Value, Trouble> {
        self.client.ask(Ask::new(Method::GET, segments.iter().copied())).await
    }

    /// An answer as the type it has.
    pub(super) fn read<T: DeserializeOwned>(&self, value: &Value) -> Result<T, Trouble> {
        serde_json::from_value(value.clone()).map_err(|e| self.client.strange(format!("an unexpected format ({e})")))
    }

    /// Prints an answer: as JSON when that was asked for, otherwise as people read it.
    pub(super) fn print(
        &self,
        answer: &Value,
        people: impl FnOnce() -> Result<String, Trouble>,
    ) -> Result<(), Trouble> {
        if self.json {
            return self.say(&serde_json::to_string_pretty(answer).unwrap_or_default());
        }
        self.say(&people()?)
    }

    /// Reads one object and prints all that is known of it.
    pub(super) async fn show(&self, segments: &[&str]) -> Result<(), Trouble> {
        let answer = self.get(segments).await?;
        self.print(&answer, || Ok(output::list(&answer)))
    }

    /// Asks for a change, waits when that was asked for, and prints what it came to.
    pub(super) async fn change(&self, ask: Ask, hope: Hope) -> Result<(), Trouble> {
        let (answer, accepted) = self.settled(ask, self.wait).await?;
        self.print(&answer, || Ok(if self.is_old { cluster_exe::came_to(&accepted) } else { came_to(&accepted) }))?;
        let Some(seconds) = self.wait else { return Ok(()) };
        if accepted.pending {
            let message = format!("it was accepted, but has not settled in {seconds} seconds; the operation continues");
            return Err(Trouble::Unreached { code: IO_PENDING, message });
        }
        match hope {
            Hope::Rest => Ok(()),
            Hope::Online => is_online(&accepted),
        }
    }

    /// Has a change made and waits until its object has come to rest, for so long at most. To wait is a question of its own, which
    /// only reads: when the node goes away that answered, another one is asked, and it stays certain that the change was made.
    pub(super) async fn settled(&self, ask: Ask, wait: Option<u32>) -> Result<(Value, Accepted), Trouble> {
        let mut answer = self.client.ask(ask).await?;
        let mut accepted: Accepted = self.read(&answer)?;
        let end = Instant::now() + Duration::from_secs(u64::from(wait.unwrap_or(0)));
        let mut silence = Silence::default();
        while let Some((kind, id)) = object(&accepted).filter(|_| accepted.pending && wait.is_some()) {
            let left = end.saturating_duration_since(Instant::now());
            let seconds = u32::try_from(left.as_secs()).unwrap_or(LONGEST_LOOK_S).min(LONGEST_LOOK_S);
            let look = Ask::new(Method::GET, ["settled"]).query(kind, id).waiting(Some(seconds));
            let due = Instant::now() + Duration::from_secs(seconds.into());
            match self.client.ask(look).await {
                Ok(settled) => {
                    silence = Silence::default();
                    accepted = self.read(&settled)?;
                    // What the change itself had to say stays.
                    let members = settled.as_object().cloned().unwrap_or_default();
                    answer.as_object_mut().into_iter().for_each(|answer| answer.extend(members.clone()));
                }
                Err(trouble) if !left.is_zero() && silence.may_end(&trouble, due) => {
                    tokio::time::sleep(LOOK_AGAIN).await;
                }
                Err(trouble) => return Err(unseen(&trouble)),
            }
            if left.is_zero() {
                break;
            }
        }
        let accepted = self.read(&answer)?;
        Ok((answer, accepted))
    }

    /// A change with a body, or without.
    pub(super) async fn send(&self, method: Method, segments: &[&str], body: Option<Value>) -> Result<(), Trouble> {
        self.change(ask(method, segments, body), Hope::Rest).await
    }

    /// A change after which the object is to be online.
    pub(super) async fn send_online(&self, segments: &[&str], body: Option<Value>) -> Result<(), Trouble> {
        self.change(ask(Method::POST, segments, body), Hope::Online).await
    }
}

/// A name of a cluster, and no address.
fn is_name(word: &str) -> bool {
    !word.contains([':', '.', '/']) && word != NO_CLUSTER
}

fn ask(method: Method, segments: &[&str], body: Option<Value>) -> Ask {
    let ask = Ask::new(method, segments.iter().copied());
    match body {
        Some(body) => ask.json(body),
        None => ask,
    }
}

/// A body with only the members that were given.
pub(super) fn members<const N: usize>(given: [(&str, Option<Value>); N]) -> Value {
    let mut body = json!({});
    for (name, value) in given {
        if let Some(value) = value {
            body[name] = value;
        }
    }
    body
}

/// What has to come to rest, as `/settled` names it.
fn object(accepted: &Accepted) -> Option<(&'static str, String)> {
    let node = accepted.node.as_ref().map(|node| ("node", node.id.clone()));
    let group = accepted.group.as_ref().map(|group| ("group", group.id.clone()));
    let resource = accepted.resource.as_ref().map(|resource| ("resource", resource.id.clone()));
    let quorum = accepted.quorum.as_ref().map(|_| ("quorum", "true".to_owned()));
    node.or(group).or(resource).or(quorum)
}

/// The object after the change, in the columns of the cmdlets.
fn came_to(accepted: &Accepted) -> String {
    let mut text = String::new();
    if let Some(node) = &accepted.node {
        text = super::nodes::table(std::slice::from_ref(node));
    }
    if let Some(group) = &accepted.group {
        text = super::groups::table(std::slice::from_ref(group));
    }
    if let Some(resource) = &accepted.resource {
        text = super::resources::table(std::slice::from_ref(resource));
    }
    if text.is_empty() {
        text = "Done.\n".to_owned();
    }
    if let Some(note) = &accepted.note {
        text.push_str(&format!("{note}\n"));
    }
    text
}

fn is_online(accepted: &Accepted) -> Result<(), Trouble> {
    let group = accepted.group.as_ref().map(|g| (&g.name, &g.state, &g.waiting));
    let resource = accepted.resource.as_ref().map(|r| (&r.name, &r.state, &r.waiting));
    match group.or(resource) {
        Some((name, state, waiting)) if state != "Online" => {
            let why = if waiting.is_empty() { String::new() } else { format!(": {}", waiting.join("; ")) };
            let message = format!("'{name}' ended in state {state}{why}");
            Err(Trouble::Unreached { code: ONLINE_FAILED, message })
        }
        Some(_) | None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_silence_and_a_clear_word_end_the_waiting() {
        let nobody = || Trouble::NoAnswer { url: String::new(), why: String::new() };
        let now = Instant::now();
        let mut silence = Silence::default();
        assert!(silence.may_end(&nobody(), now) && silence.may_end(&nobody(), now));
        assert!(!silence.may_end(&Trouble::Argument(String::new()), now));
        let long_ago = now.checked_sub(LONGEST_SILENCE).expect("the system is up for longer");
        assert!(!Silence::default().may_end(&nobody(), long_ago));
    }
}
