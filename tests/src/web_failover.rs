//! A web server fails over while a client polls it.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use cluster_node::process_files;
use rustix::process::Signal;

use crate::ground::Ground;
use crate::groups;
use crate::lab::{self, Lab};
use crate::visitor::{self, Visitor};

/// The address of the group; no other test has it.
const ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 77, 1, 10);
/// After this long the failover has not happened.
const LIMIT: Duration = Duration::from_secs(30);

/// How the owner dies.
#[derive(Clone, Copy, Debug)]
pub enum Death {
    /// By `cluster lab kill`.
    Button,
    /// By `kill -9` of every process of the node.
    KillNine,
}

/// Kills the owner of a web server in a lab of three nodes, and returns how long the client got no answer.
///
/// # Panics
/// If no other node answers, or two do.
#[must_use]
pub fn outage(owner_leads: bool, death: Death) -> Duration {
    let ground = Ground::new();
    let lab = Lab::up(&ground, 3);
    let address = visitor::free_address(ADDRESS);
    groups::web(&lab, "Web", address);
    let outage = failover(&ground, &lab, address, owner_leads, death);
    lab.end();
    outage
}

/// From the kill to the end of the first good answer from another node.
fn failover(ground: &Ground, lab: &Lab, address: SocketAddr, owner_leads: bool, death: Death) -> Duration {
    lab.until_nodes(&["n1", "n2", "n3"], "Up");
    // A node that is up gets its vote a moment later. Until then the last one that voted alone is the quorum.
    lab.until("/quorum", |quorum| quorum["Votes"] == 3);
    let leader = lab.leader();
    let owner = if owner_leads { leader.clone() } else { follower(&leader).to_owned() };
    if groups::owner(lab, "Web") != owner {
        groups::move_to(lab, "Web", &owner);
    }
    let visitor = Visitor::begin(address);
    // Online is the process; that it listens comes a moment later.
    let begun = Instant::now();
    let before = loop {
        if let Some(visit) = visitor::visit(address) {
            break visit;
        }
        assert!(begun.elapsed() < LIMIT, "nobody answers at {address} while {owner} is up");
        std::thread::sleep(Duration::from_millis(20));
    };
    assert_eq!(before.node, owner);
    assert_eq!(lab.leader(), leader, "the leader has not changed meanwhile");

    let killed = Instant::now();
    match death {
        Death::Button => lab.press(&owner, "kill"),
        Death::KillNine => kill_nine(ground, &owner),
    }
    // Until another node answers, apart from the client that is measured.
    while visitor::visit(address).is_none_or(|visit| visit.node == owner) {
        assert!(killed.elapsed() < LIMIT, "nobody answers at {address} {LIMIT:?} after {owner} was killed");
        std::thread::sleep(Duration::from_millis(20));
    }
    // The client may be in the middle of a question; the next one is answered.
    std::thread::sleep(2 * visitor::ANSWER_LIMIT);
    let visits = visitor.end();
    let first = visits.iter().find(|visit| visit.node != owner).expect("the client was answered as well");
    // The new one is the only one from then on.
    let late: Vec<_> = visits.iter().filter(|visit| visit.asked > first.answered && visit.node != first.node).collect();
    assert!(late.is_empty(), "two nodes answer: {late:?}");
    lab.until_state("/groups/Web", "Online");
    lab.start_again(&owner);
    lab.until_nodes(&["n1", "n2", "n3"], "Up");
    first.answered.duration_since(killed)
}

fn follower(leader: &str) -> &'static str {
    if leader == "n3" { "n2" } else { "n3" }
}

/// What `kill -9` with the numbers in a node's run directory does. New ones may appear meanwhile.
fn kill_nine(ground: &Ground, node: &str) {
    for _ in 0..100 {
        let living = process_files::living(&lab::run_dir(ground, node));
        if living.is_empty() {
            return;
        }
        living.into_iter().for_each(|process| process.signal(Signal::KILL));
    }
    panic!("some processes of {node} do not end");
}
