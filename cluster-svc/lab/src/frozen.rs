//! A frozen node loses its sockets and files before its groups start elsewhere.
//!
//! On a real network its addresses would go with it. Here all nodes share one system, and what it holds would stand in the
//! way of the new owner. Its groups start one fence margin after it is declared down, 200 ms in a lab, so nothing in here waits
//! for a node that does not answer. After an arbitration they start at once; so with a witness the end of its grace counts too.

use std::sync::Arc;
use std::time::Duration;

use clusres::processes::birth;
use cluster_node::process_files::{self, NodeProcess};
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rustix::process::Signal;
use tokio::time::{Instant, MissedTickBehavior};

use super::bench::Bench;
use super::member::Process;
use super::rounds;

/// How often the next node is asked.
const ASK_INTERVAL: Duration = Duration::from_millis(20);

/// Runs until the node is declared down, or is frozen no more.
pub(super) async fn watch(bench: Arc<Bench>, name: String) {
    let Some(run_dir) = bench.state().members.get(&name).map(|member| member.run_dir()) else { return };
    let frozen_at = Instant::now();
    // Finding them takes long on a busy machine, and frozen processes start no others.
    let with_birth = |process: NodeProcess| (process, birth(process.number()));
    let processes: Vec<_> = process_files::living(&run_dir).into_iter().map(with_birth).collect();
    let is_over = tokio::select! {
        is_down = is_declared_down(&bench, &name) => is_down,
        () = until_grace_ends(&bench, frozen_at) => is_frozen(&bench, &name),
    };
    if !is_over {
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
        "the frozen {name} has been silent for too long; its addresses and files are taken from it, as a dead machine's would be"
    );
    bench.tell(text, Some(&name));
}

fn is_frozen(bench: &Bench, name: &str) -> bool {
    bench.state().members.get(name).is_some_and(|member| matches!(member.process, Process::Paused(_)))
}

/// Never returns if the cluster has no witness, or if no node answers that could take over.
async fn until_grace_ends(bench: &Bench, frozen_at: Instant) {
    let apis = rounds::quorate(bench);
    let mut answers: FuturesUnordered<_> =
        apis.iter().map(|api| bench.ask(api, "/api/v1/cluster?consistent=false")).collect();
    while let Some(answer) = answers.next().await {
        let with_witness = answer.filter(|cluster| cluster["QuorumResource"].is_string());
        if let Some(timeout) = with_witness.and_then(|cluster| cluster["GraceMs"].as_u64()) {
            return tokio::time::sleep_until(frozen_at + Duration::from_millis(timeout)).await;
        }
    }
    std::future::pending().await
}

/// Asks the nodes with quorum in turn: one of them may be cut off or frozen by now.
async fn is_declared_down(bench: &Bench, name: &str) -> bool {
    let path = &format!("/api/v1/nodes/{name}?consistent=false");
    let mut ticks = tokio::time::interval(ASK_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let (mut answers, mut turn) = (FuturesUnordered::new(), 0);
    // Like a client: which nodes have quorum must stay current.
    let _following = bench.changed();
    while is_frozen(bench, name) {
        tokio::select! {
            _ = ticks.tick() => {
                let apis = rounds::quorate(bench);
                turn = (turn + 1) % apis.len().max(1);
                answers.extend(apis.into_iter().nth(turn).map(|api| async move { bench.ask(&api, path).await }));
            }
            Some(node) = answers.next() => {
                if node.is_some_and(|node| node["State"] == "Down") {
                    return is_frozen(bench, name);
                }
            }
        }
    }
    false
}
