//! The `one_host` invariant with real processes: no resource is online on two nodes.
//!
//! A stand-in resource holds a lock while it is online, and the lock is released when its process
//! exits. Checking the locks of all nodes therefore reveals what no single node can see. Frozen
//! nodes do not count: they do nothing, although their processes hold locks until the lab removes
//! them.
//!
//! Forcing quorum starts a new *lineage*, a separate history of the cluster. The invariant then
//! holds within each lineage, and a resource that runs in two lineages is logged as split brain.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use stand_in::behaviour;
use wolfden_node::clock::Clock;
use wolfden_node::store::identity::Identity;
use wolfden_sim::scenario::split_brain::SplitGroups;

use super::notice_listener::NoticeListener;

const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The state of the single-host check.
#[derive(Debug, Default)]
pub(super) struct SingleHostCheck {
    pub(super) nodes: Vec<String>,
    /// The folders of the resources.
    pub(super) resources: BTreeMap<String, PathBuf>,
    /// The group of each resource.
    pub(super) groups: BTreeMap<String, String>,
    /// The lab's directory.
    pub(super) directory: PathBuf,
    /// The script has forced quorum.
    pub(super) is_forced: bool,
    /// Nodes that are frozen.
    pub(super) frozen: BTreeSet<String>,
    /// The first violation of the invariant.
    pub(super) violation: Option<String>,
}

/// Checks the invariant periodically until the runtime shuts down.
pub(super) async fn run(
    check: Arc<Mutex<SingleHostCheck>>,
    listener: NoticeListener,
    clock: Clock,
) {
    loop {
        let split = check_once(&mut check.lock().unwrap_or_else(PoisonError::into_inner));
        listener.with_transcript(|transcript| transcript.record_split_groups(clock.now(), &split));
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Records the first violation in `check`, and returns the groups that run on both sides of a
/// forced quorum.
fn check_once(check: &mut SingleHostCheck) -> SplitGroups {
    let mut split = SplitGroups::new();
    let lineage_of =
        |node: &String| Some(Identity::load(&check.directory.join(node)).ok()??.lineage);
    for (name, folder) in &check.resources {
        let runs = |node: &&String| {
            !check.frozen.contains(*node) && behaviour::is_running_on(folder, node).unwrap_or(false)
        };
        let hosts: Vec<String> = check.nodes.iter().filter(runs).cloned().collect();
        if hosts.len() < 2 {
            continue;
        }

        let is_one_per_lineage = check.is_forced
            && hosts.iter().map(lineage_of).collect::<BTreeSet<_>>().len() == hosts.len();
        if is_one_per_lineage {
            split.insert(check.groups.get(name).unwrap_or(name).clone(), hosts);
        } else if check.violation.is_none() {
            check.violation = Some(format!("'{name}' runs on {}", hosts.join(" and ")));
        }
    }
    split
}

#[cfg(test)]
mod tests {
    use std::fs::File;

    use super::*;

    #[test]
    fn locks_on_two_unfrozen_nodes_are_a_violation() {
        let folder = tempfile::tempdir().expect("a folder");
        let mut check = SingleHostCheck {
            nodes: vec!["n1".into(), "n2".into()],
            resources: BTreeMap::from([("App".to_owned(), folder.path().to_owned())]),
            ..SingleHostCheck::default()
        };
        let lock = |node: &str| {
            let file =
                File::create(behaviour::running_lock_path(folder.path(), node)).expect("a file");
            file.lock_shared().expect("a lock");
            file
        };
        let _first = lock("n1");
        check_once(&mut check);
        assert_eq!(check.violation, None);
        let _second = lock("n2");
        check.frozen.insert("n1".into());
        check_once(&mut check);
        assert_eq!(check.violation, None, "frozen nodes do not count");
        check.frozen.clear();
        check_once(&mut check);
        assert_eq!(check.violation.as_deref(), Some("'App' runs on n1 and n2"));
        (check.violation, check.is_forced) = (None, true);
        assert!(
            check_once(&mut check).is_empty() && check.violation.is_some(),
            "force excuses nothing within a side"
        );
    }
}
