//! This node's clients and the engine responses they are waiting for.

use std::sync::Arc;

use clusreg::VecMap;
use cluster_engine::state::{Answer, ClusterState, Command};
use cluster_engine::{Event, NotDone, Refusal, code};
use resmon::protocol::{RequestId, ToMonitor};
use tokio::sync::{mpsc, oneshot};

use super::{Input, Node, Phase};
use crate::handle::Gone;
use crate::registry;
use crate::wine::Host;

/// How many requests of clients wait for their answer before new ones are refused.
const MAX_WAITING: usize = 4096;

/// Who waits for the answer to a command.
pub(super) enum Ticket {
    Client(oneshot::Sender<Result<Answer, NotDone>>),
    /// The node itself has made the command, and nothing depends on its outcome.
    Nobody,
    Registry {
        monitor: Host,
        life: u64,
        request: RequestId,
        created: bool,
    },
}

/// Everybody who waits.
#[derive(Default)]
pub(super) struct Clients {
    changes: VecMap<u64, Ticket>,
    readers: VecMap<u64, oneshot::Sender<bool>>,
    newest: u64,
}

impl Clients {
    /// The number under which the engine answers.
    pub(super) fn wait(&mut self, ticket: Ticket) -> u64 {
        self.newest += 1;
        self.changes.insert(self.newest, ticket);
        self.newest
    }

    fn wait_to_read(&mut self, reader: oneshot::Sender<bool>) -> u64 {
        self.newest += 1;
        self.readers.insert(self.newest, reader);
        self.newest
    }

    fn is_full(&self) -> bool {
        self.changes.len() + self.readers.len() >= MAX_WAITING
    }
}

impl Node {
    pub(super) fn submit(&mut self, command: Command, ticket: Ticket) {
        let is_full = self.clients.is_full();
        let ticket = self.clients.wait(ticket);
        match self.phase {
            _ if is_full => {
                let text = format!("{MAX_WAITING} requests wait on this node already; ask again in a moment");
                self.reply(ticket, Err(Refusal::new(code::ERROR_CLUSTER_NODE_NOT_READY, text).into()));
            }
            Phase::Running | Phase::Stopping => self.gathered.push(Event::Client { ticket, command }),
            Phase::MonitorsEnding | Phase::MonitorsKilled => self.reply(ticket, Err(Gone.into())),
        }
    }

    /// Somebody wants to read what is true now. What cannot be found out soon is answered with no.
    pub(super) fn catch_up(&mut self, reader: oneshot::Sender<bool>) {
        match self.phase {
            Phase::Running | Phase::Stopping if !self.clients.is_full() => {
                let ticket = self.clients.wait_to_read(reader);
                self.step(Event::Read { ticket });
            }
            // The reader may have gone away.
            Phase::Running | Phase::Stopping | Phase::MonitorsEnding | Phase::MonitorsKilled => {
                let _ = reader.send(false);
            }
        }
    }

    pub(super) fn reply(&mut self, ticket: u64, result: Result<Answer, NotDone>) {
        match self.clients.changes.remove(&ticket) {
            Some(Ticket::Client(answer)) => {
                // The client may have gone away.
                let _ = answer.send(result);
            }
            Some(Ticket::Nobody) => {}
            Some(Ticket::Registry { monitor, life, request, created }) => {
                let answer = registry::written(result, created);
                self.parts.monitors.send(monitor, life, ToMonitor::RegistryAnswer { request, answer });
            }
            None => self.parts.log.error("API", format!("an answer to request {ticket}, which was answered before")),
        }
    }

    pub(super) fn let_read(&mut self, ticket: u64, is_current: bool) {
        if let Some(reader) = self.clients.readers.remove(&ticket) {
            // It may have gone away.
            let _ = reader.send(is_current);
        }
    }

    /// Writes the state down beside everything else, and hands the bytes to the engine.
    pub(super) fn write_down(&self, index: u64, state: Arc<ClusterState>) {
        let inbox = self.parts.inbox.clone();
        tokio::task::spawn_blocking(move || {
            let data = state.to_bytes();
            drop(state);
            // A node that is gone needs none.
            let _ = inbox.blocking_send(Input::Imaged { index, data });
        });
    }
}

/// The node has ended. What was not taken any more has changed nothing; whoever else waits hears nothing, and knows by
/// that that nobody can say.
pub(super) fn turn_away(mut inbox: mpsc::Receiver<Input>) {
    inbox.close();
    while let Ok(input) = inbox.try_recv() {
        if let Input::Submit { answer, .. } = input {
            let _ = answer.send(Err(Gone.into()));
        }
    }
}
