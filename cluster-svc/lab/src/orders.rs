//! Operations on a lab's nodes: start, stop, kill, freeze, thaw, and shutting them all down.

use std::sync::Arc;
use std::time::Duration;

use cluster_engine::{Level, Processes, Refusal, code};
use futures_util::future::join_all;
use rustix::process::Signal;
use tokio::task::JoinHandle;

use super::bench::Bench;
use super::member::{self, Member, Process, group_of};
use super::storage::StartSwitches;
use super::{frozen, rounds, say};
use cluster_node::process_files;

/// How often it is looked whether processes are gone.
const LOOK_INTERVAL: Duration = Duration::from_millis(20);
/// How many times processes are looked for and signalled again: new ones may appear meanwhile.
const SWEEPS: usize = 100;
/// While the cluster stops it is asked once in so many looks what is still online: once a second.
const LOOKS_PER_QUESTION: u32 = 50;
/// After so many questions without any progress the rest is killed.
const MOST_QUIET: u32 = 30;
/// And each time after so many it is said what is waited for.
const QUIET_PER_WORD: u32 = 5;

impl Bench {
    /// Starts a node as it usually is.
    pub(super) async fn start_node(self: &Arc<Bench>, name: &str) -> Result<(), Refusal> {
        self.start_node_with(name, StartSwitches::default()).await
    }

    /// `POST /lab/nodes/{n}/start`
    pub(super) async fn start_node_with(self: &Arc<Bench>, name: &str, switches: StartSwitches) -> Result<(), Refusal> {
        // A service without quorum would have ended on Windows, and there force quorum starts it.
        if switches.force_quorum {
            rounds::look(self).await;
        }
        let gives_way = |member: &Member| switches.force_quorum && member.health.answers && !member.health.is_quorate;
        self.expect(name, "stopped", |member| member.process == Process::Stopped || gives_way(member))?;
        if switches.rebuild && !self.has_other(name) {
            return Err(refused(name, format!("no other node runs, so {name} cannot be rebuilt; start one first")));
        }
        if let Some(member) = self.state().members.get_mut(name) {
            member.is_down_on_purpose = true;
        }
        self.sweep(name).await;
        if let Some(member) = self.state().members.get_mut(name) {
            member.restarts += 1;
            member.switches = switches;
        }
        let started = member::start(self, name).await;
        started.map_err(|trouble| refused(name, format!("{name} did not start: {}", trouble.with_advice(name))))?;
        let how: Vec<String> = switches.words().collect();
        let how = if how.is_empty() { String::new() } else { format!(" with {}", how.join(" ")) };
        self.tell_processes(Level::Information, format!("{name} was started{how}"), name, Processes::Running);
        Ok(())
    }

    /// `POST /lab/nodes/{n}/kill`: every process at once, as a power failure would.
    pub(super) async fn kill_node(&self, name: &str) -> Result<(), Refusal> {
        self.expect(name, "running or paused", |member| member.process != Process::Stopped)?;
        if let Some(member) = self.state().members.get_mut(name) {
            member.is_down_on_purpose = true;
            // First nobody may react to the end of another.
            member.signal(Signal::STOP);
        }
        self.tell_processes(
            Level::Information,
            format!("{name} was killed: all its processes at once, as in a power failure"),
            name,
            Processes::Ended,
        );
        self.sweep(name).await;
        Ok(())
    }

    /// `POST /lab/nodes/{n}/stop`: in an orderly way.
    pub(super) async fn stop_node(&self, name: &str) -> Result<(), Refusal> {
        let is_running = |member: &Member| matches!(member.process, Process::Running(_) | Process::Starting(_));
        self.expect(name, "running", is_running)?;
        self.tell(format!("{name} is stopped in an orderly way"), Some(name));
        self.ask_to_stop(name);
        Ok(())
    }

    /// `POST /lab/nodes/{n}/pause`
    pub(super) async fn pause_node(self: &Arc<Bench>, name: &str) -> Result<(), Refusal> {
        self.expect(name, "running", |member| matches!(member.process, Process::Running(_)))?;
        for round in 0..2 {
            if let Some(member) = self.state().members.get_mut(name)
                && let Some(id) = member.process_id()
            {
                member.process = Process::Paused(id);
                member.signal(Signal::STOP);
            }
            // An application that was just being started is in no file yet.
            if round == 0 {
                tokio::time::sleep(LOOK_INTERVAL).await;
            }
        }
        self.tell_processes(
            Level::Information,
            format!("{name} was frozen: none of its processes gets to run"),
            name,
            Processes::Frozen,
        );
        let watcher = tokio::spawn(frozen::watch(Arc::clone(self), name.to_owned()));
        if let Some(member) = self.state().members.get_mut(name) {
            member.frozen.replace(watcher).inspect(JoinHandle::abort);
        }
        Ok(())
    }

    /// `POST /lab/nodes/{n}/continue`
    pub(super) async fn continue_node(&self, name: &str) -> Result<(), Refusal> {
        self.expect(name, "paused", |member| matches!(member.process, Process::Paused(_)))?;
        if let Some(member) = self.state().members.get_mut(name)
            && let Some(id) = member.process_id()
        {
            member.signal(Signal::CONT);
            member.process = Process::Running(id);
            // What it did not hear while it was frozen is told again.
            member.is_told_of_links = false;
            member.told_addresses.clear();
        }
        self.tell_processes(Level::Information, format!("{name} was thawed"), name, Processes::Running);
        self.tell_links().await;
        Ok(())
    }

    /// Kills what is left of a node until nothing is.
    async fn sweep(&self, name: &str) {
        for _ in 0..SWEEPS {
            let is_gone = {
                let state = self.state();
                let Some(member) = state.members.get(name) else { return };
                member.signal(Signal::KILL);
                member.process == Process::Stopped && process_files::living(&member.run_dir()).is_empty()
            };
            if is_gone {
                return;
            }
            tokio::time::sleep(LOOK_INTERVAL).await;
        }
        tracing::warn!("some processes of {name} do not end");
    }

    fn ask_to_stop(&self, name: &str) {
        let mut state = self.state();
        let Some(member) = state.members.get_mut(name) else { return };
        member.is_down_on_purpose = true;
        if let Some(pid) = member.process_id().and_then(group_of) {
            // Gone meanwhile is as good.
            let _ = rustix::process::kill_process(pid, Signal::TERM);
        }
    }

    /// Does another node run?
    fn has_other(&self, name: &str) -> bool {
        let state = self.state();
        state.members.iter().any(|(other, member)| other != name && member.api().is_some())
    }

    /// `POST /lab/start`: starts every node that is stopped, all at the same time.
    pub(super) async fn start_stopped(self: &Arc<Bench>) -> Result<(), Refusal> {
        let is_stopped = |member: &Member| member.process == Process::Stopped;
        let stopped: Vec<String> = {
            let state = self.state();
            state.members.iter().filter(|(_, m)| is_stopped(m)).map(|(name, _)| name.clone()).collect()
        };
        join_all(stopped.iter().map(|name| self.start_node(name))).await.into_iter().collect()
    }

    /// Stops the whole cluster: each service sees the end of its standard input, as if the lab had died, and the cluster
    /// goes offline where it is. It takes as long as it needs while there is any progress. A frozen node cannot stop, and
    /// is killed first.
    pub(super) async fn stop_all(&self) {
        self.state().is_ending = true;
        for name in self.names() {
            if self.state().members.get(&name).is_some_and(|member| matches!(member.process, Process::Paused(_))) {
                self.sweep(&name).await;
            }
        }
        self.ends.send_replace(true);
        let (mut last, mut quiet) = ((usize::MAX, usize::MAX), 0);
        for look in 0_u32.. {
            let running = self.state().members.values().filter(|member| member.process != Process::Stopped).count();
            if running == 0 {
                return;
            }
            if look % LOOKS_PER_QUESTION == 0 {
                let busy = self.busy_resources().await;
                let present = (running, busy.len());
                quiet = if present == last { quiet + 1 } else { 0 };
                last = present;
                if quiet >= MOST_QUIET {
                    say!(
                        "these take too long and are killed: {}",
                        if busy.is_empty() { self.names() } else { busy }.join(", ")
                    );
                    return;
                }
                if quiet > 0 && quiet % QUIET_PER_WORD == 0 && !busy.is_empty() {
                    say!("still going offline: {} (Ctrl-C kills the rest)", busy.join(", "));
                }
            }
            tokio::time::sleep(LOOK_INTERVAL).await;
        }
    }

    /// Resources that are not at rest yet, as far as a node still answers.
    async fn busy_resources(&self) -> Vec<String> {
        let Some(api) = self.candidates().into_iter().next() else { return Vec::new() };
        let resources = self.ask(&api, "/api/v1/resources").await.unwrap_or_default();
        let is_busy = |resource: &&serde_json::Value| resource["State"] != "Offline" && resource["State"] != "Failed";
        let busy = resources.as_array().into_iter().flatten().filter(is_busy);
        busy.filter_map(|resource| resource["Name"].as_str().map(str::to_owned)).collect()
    }

    /// Kills everything that is left of any node.
    pub(super) async fn kill_all(&self) {
        {
            let mut state = self.state();
            state.is_ending = true;
            state.checker.take().iter().for_each(super::libraries::Checker::end);
        }
        for name in self.names() {
            self.sweep(&name).await;
        }
    }

    /// Refuses unless the node is there and in the right state.
    pub(super) fn expect(&self, name: &str, wanted: &str, is_right: impl Fn(&Member) -> bool) -> Result<(), Refusal> {
        let state = self.state();
        let Some(member) = state.members.get(name) else {
            let names = state.members.keys().cloned().collect::<Vec<_>>().join(", ");
            let text = format!("the lab has no node '{name}'; its nodes are {names}");
            return Err(Refusal::new(code::ERROR_CLUSTER_NODE_NOT_FOUND, text).fact("Node", name));
        };
        if is_right(member) {
            return Ok(());
        }
        Err(refused(name, format!("{name} is {}, but must be {wanted} for this", member.word())))
    }
}

fn refused(name: &str, text: String) -> Refusal {
    Refusal::new(code::ERROR_INVALID_STATE, text).fact("Node", name)
}
