//! Incoming connections from members, joining nodes and unknown callers.
//!
//! A caller is untrusted until it proves that it knows the cluster secret ([`super::secret`]). Untrusted callers get a
//! few slots and a short timeout; when the slots are full the oldest is evicted, so idle connections cannot lock a
//! member out. Members' messages go to the node's task through its bounded inbox: a slow node only puts backpressure on
//! its peers' sockets.

use std::collections::VecDeque;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use cluster_engine::replica::VoterId;
use cluster_engine::state::ClusterState;
use cluster_engine::{Lineage, NodeId};
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinHandle;

use super::admission;
use super::clock::Clock;
use super::handle::NodeHandle;
use super::join;
use super::node::Input;
use super::peers::{Call, PeerSetting};
use super::secret;
use super::secrets;
use super::tls::Connection;
use super::wire::{self, First, FirstAnswer, Frame, Hello};

/// How many strangers are listened to at a time.
const MAX_STRANGERS: usize = 64;
/// How long a stranger may take to prove that it is none. A service does it within milliseconds.
const STRANGER_LIMIT: Duration = Duration::from_secs(3);
/// How many connections of members and newcomers are open at a time: each member has one, or two for a moment.
const MAX_CONNECTIONS: usize = 256;
/// The pause after the system gave no connection.
const ACCEPT_PAUSE: Duration = Duration::from_millis(50);

/// Takes connections of other nodes until the service ends. Runs as a task of its own.
pub(super) async fn listen(
    listener: TcpListener,
    setting: PeerSetting,
    inbox: mpsc::Sender<Input>,
    handle: NodeHandle,
) {
    let places = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    let mut strangers: VecDeque<JoinHandle<()>> = VecDeque::new();
    let mut turned_away: u64 = 0;
    let (strange, mut told) = mpsc::channel::<String>(MAX_STRANGERS);
    loop {
        let stream = tokio::select! {
            accepted = listener.accept() => match accepted {
                Ok((stream, _)) => stream,
                Err(error) => {
                    setting.log.warning("NODE", format!("a connection was not accepted: {error}"));
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                    continue;
                }
            },
            // The sender is held here.
            Some(reason) = told.recv() => {
                turned_away += 1;
                // Whoever connects all the time does not fill the log.
                if turned_away.is_power_of_two() {
                    let text = format!("a connection was rejected ({turned_away} so far): {reason}");
                    setting.log.line("NODE", text);
                }
                continue;
            }
        };
        strangers.retain(|task| !task.is_finished());
        if strangers.len() >= MAX_STRANGERS
            && let Some(oldest) = strangers.pop_front()
        {
            oldest.abort();
        }
        let (setting, inbox, handle) = (setting.clone(), inbox.clone(), handle.clone());
        let (places, strange) = (Arc::clone(&places), strange.clone());
        strangers.push_back(tokio::spawn(async move {
            match greet(stream, &setting).await {
                // Members have tasks of their own, which nobody ends.
                Ok(Some((stream, first))) => drop(tokio::spawn(serve(stream, first, setting, inbox, handle, places))),
                Ok(None) => {
                    setting.log.line("NODE", "a node with a valid join token was sent the cluster secret".into())
                }
                // When that is full, enough has been told.
                Err(error) => drop(strange.try_send(error.to_string())),
            }
        }));
    }
}

/// Hears who somebody is. `None`: a newcomer with a good join token, who has what it came for.
async fn greet(stream: TcpStream, setting: &PeerSetting) -> io::Result<Option<(Connection, First)>> {
    let secrets = setting.secrets.borrow().clone();
    let hearing = async {
        let (mut connection, is_node) = Connection::accept(stream, setting.tls.as_ref()).await?;
        if !is_node {
            // It would tell a secret that may be good no more; the newcomer asks the next one.
            if setting.table.expelled().is_some() {
                return Err(io::Error::other("it wants to join, and this node is no longer a member"));
            }
            return admission::admit(connection, &secrets.present, Clock::start().shown()).await.map(|()| None);
        }
        let first = secret::hear(&mut connection, &secrets).await?;
        Ok(Some((connection, first)))
    };
    let heard = tokio::time::timeout(STRANGER_LIMIT, hearing).await;
    heard.map_err(|_| io::Error::other("it did not identify itself"))?
}

/// Works for somebody who knows the secret, until the connection ends.
async fn serve(
    stream: Connection,
    first: First,
    setting: PeerSetting,
    inbox: mpsc::Sender<Input>,
    handle: NodeHandle,
    places: Arc<Semaphore>,
) {
    let log = setting.log.clone();
    let Ok(_place) = places.try_acquire() else {
        return log
            .warning("NODE", format!("{MAX_CONNECTIONS} nodes are connected already; a new connection was refused"));
    };
    let ended = match first {
        First::Hello(hello) => member(stream, hello, setting, inbox, handle).await,
        First::Join { name, address, returns, level } => {
            let answer = join::sponsor(&handle, &setting, name, address, returns, level).await;
            say(stream, &answer).await.map(drop)
        }
    };
    if let Err(error) = ended {
        log.line("NODE", format!("a connection of another node ended: {error}"));
    }
}

async fn say(mut stream: Connection, answer: &FirstAnswer) -> io::Result<Connection> {
    stream.write_all(&wire::encode(answer)?).await?;
    stream.flush().await?;
    Ok(stream)
}

async fn member(
    stream: Connection,
    hello: Hello,
    setting: PeerSetting,
    inbox: mpsc::Sender<Input>,
    handle: NodeHandle,
) -> io::Result<()> {
    let Hello { from, voter, lineage, .. } = hello;
    let at = stream.here.ip();
    let _call = match admit(&hello, &setting) {
        Ok(call) => call,
        Err(reason) => {
            say(stream, &FirstAnswer::Refused { reason: reason.clone(), is_temporary: false }).await?;
            return Err(io::Error::other(format!("refused node {from}: {reason}")));
        }
    };
    let expelled =
        handle.read(move |engine, _| expelled(engine.state(), engine.config().lineage, from, voter, lineage));
    if let Ok(Some(reason)) = expelled.await {
        say(stream, &FirstAnswer::Expelled(reason.clone())).await?;
        return Err(io::Error::other(format!("refused node {from}: {reason}")));
    }
    let stream = say(stream, &FirstAnswer::Welcome { incarnation: setting.identity.incarnation }).await?;
    if inbox.send(Input::Greeted { from, address: hello.address }).await.is_err() {
        return Ok(());
    }
    let refused = secrets::refused(setting.secrets.clone(), stream.made_with.clone());
    tokio::pin!(refused);
    let mut stream = tokio::io::BufReader::new(stream);
    loop {
        let frame = tokio::select! {
            frame = wire::read(&mut stream, wire::MAX_FRAME_BYTES) => frame?,
            () = &mut refused => return Err(io::Error::other("the cluster secret was rotated, so that node has to reconnect")),
        };
        let Some(frame) = frame else { return Ok(()) };
        if setting.table.link(from, at).incoming_cut {
            continue;
        }
        let input = match frame {
            Frame::Engine(message) => Input::Peer { from, message },
            Frame::Gossip(gossip) => Input::Gossip { from, gossip },
        };
        if inbox.send(input).await.is_err() {
            return Ok(());
        }
    }
}

/// Takes a member's call, or says why not.
fn admit(hello: &Hello, setting: &PeerSetting) -> Result<Call, String> {
    let me = &setting.identity;
    if hello.cluster != me.cluster_id() {
        return Err("it belongs to another cluster; check the addresses it was given".into());
    }
    if hello.to != me.node || hello.from == me.node {
        return Err(format!(
            "it looks for node {}, this is node {}; its address book is out of date",
            hello.to, me.node
        ));
    }
    setting.table.greeted(hello.from, hello.incarnation).ok_or_else(|| {
        format!(
            "node {} is here already, in another incarnation of its service; if that does not end by itself, one of \
             the two runs on a copy of the other's folder: stop it, and start it with --as-copy",
            hello.from
        )
    })
}

/// Why a caller is no member any more, if that is certain.
///
/// A caller that this node does not know may have joined a moment ago, in an entry of the log that this node has not seen.
/// But ids of voters are never given twice and only grow: a store whose id was given away long ago, and that belongs to no
/// node, was a member once. And with a caller of another line of descent the engines have to talk.
fn expelled(state: &ClusterState, own: Lineage, from: NodeId, voter: VoterId, lineage: Lineage) -> Option<String> {
    if lineage != own || voter.0 >= state.next_voter {
        return None;
    }
    let remedy = "to become a member again start it with --rebuild --join ADDRESS of a member";
    match state.nodes.get(&from) {
        None => Some(format!("node {from} was evicted from this cluster; {remedy}")),
        Some(node) if node.voter.0 > voter.0 => {
            Some(format!("node {from} joined again with another store since; stop this one, or {remedy}"))
        }
        Some(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peers::tests::setting;
    use cluster_engine::Guid;

    #[test]
    fn only_members_of_this_cluster_are_listened_to() {
        let good = Hello {
            cluster: Guid(7),
            from: NodeId(2),
            incarnation: 5,
            address: "127.0.0.1:2".into(),
            to: NodeId(1),
            voter: VoterId(2),
            lineage: Lineage::default(),
        };
        let check = |change: fn(&mut Hello), expected: Option<&str>| {
            let setting = setting();
            let _present = setting.table.greeted(NodeId(3), 5);
            let mut hello = good.clone();
            change(&mut hello);
            match (admit(&hello, &setting), expected) {
                (Ok(_), None) => {}
                (Err(fault), Some(part)) => assert!(fault.contains(part), "{fault}"),
                (admitted, expected) => panic!("{:?} instead of {expected:?}", admitted.err()),
            }
        };
        check(|_| {}, None);
        check(|h| h.from = NodeId(3), None);
        check(|h| (h.from, h.incarnation) = (NodeId(3), 6), Some("another incarnation"));
        check(|h| h.cluster = Guid(8), Some("another cluster"));
        check(|h| h.to = NodeId(3), Some("looks for node 3"));
        check(|h| h.from = NodeId(1), Some("address book"));
    }
}
