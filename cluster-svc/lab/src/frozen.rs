//! A frozen node that the cluster has declared down loses its sockets and files.
//!
//! On a real network its addresses would go with it. Here all nodes share one system, and what it holds would stand in the
//! way of the new owner. Its groups start elsewhere one fence margin later, 200 ms in a lab, so nothing in here waits for a
//! node that does not answer.

use std::sync::Arc;
use std::time::Duration;

use clusres::processes::birth;
use cluster_node::process_files::{self, NodeProcess};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rustix::process::Signal;
use tokio::time::MissedTickBehavior;

use super::bench::Bench;
use super::member::Process;
use super::rounds;

/// How often the next node is asked.
const ASK_INTERVAL: Duration = Duration::from_millis(20);

/// Runs until the node is declared down, or is frozen no more.
pub(super) async fn watch(bench: Arc<Bench>, name: String) {
    let Some(run_dir) = bench.state().members.get(&name).map(|member| member.run_dir()) else { return };
    // Finding them takes long on a busy machine, and frozen processes start no others.
    let with_birth = |process: NodeProcess| (process, birth(process.number()));
    let processes: Vec<_> = process_files::living(&run_dir).into_iter().map(with_birth).collect();
    if !is_declared_down(&bench, &name).await {
        return;
    }
    for (process, _) in processes.into_iter().filter(|known| with_birth(known.0) == *known) {
        match process {
            NodeProcess::Service(_) => {}
            NodeProcess::Monitor(_) | NodeProcess::Application(_) | NodeProcess::Other(_) => {
                process.signal(Signal::KILL);
            }
        }
    }
    let text = format!(
        "the cluster declared the frozen {name} down; its addresses and files are taken from it, as a dead machine's would be"
    );
    bench.tell(text, Some(&name));
}

/// Asks the nodes with quorum in turn: one of them may be cut off or frozen by now.
async fn is_declared_down(bench: &Bench, name: &str) -> bool {
    let is_frozen = || bench.state().members.get(name).is_some_and(|m| matches!(m.process, Process::Paused(_)));
    let path = &format!("/api/v1/nodes/{name}?consistent=false");
    let mut ticks = tokio::time::interval(ASK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut answers, mut turn) = (FuturesUnordered::new(), 0);
    // Like a client: which nodes have quorum must stay current.
    let _following = bench.changed();
    while is_frozen() {
        tokio::select! {
            _ = ticks.tick() => {
                let apis = rounds::quorate(bench);
                turn = (turn + 1) % apis.len().max(1);
                answers.extend(apis.into_iter().nth(turn).map(|api| async move { bench.ask(&api, path).await }));
            }
            Some(node) = answers.next() => {
                if node.is_some_and(|node| node["State"] == "Down") {
                    return is_frozen();
                }
            }
        }
    }
    false
}
