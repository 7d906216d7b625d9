//! Checks that the files of an import describe one cluster.

use std::collections::BTreeMap;

use wolfden_api::names::{fold, same};
use wolfden_config::{Findings, Treatment, join_names};

use super::{ImportError, ImportErrorKind};

/// What one file says about the cluster that it comes from.
#[derive(Debug, Default)]
pub(super) struct Identity {
    pub(super) cluster_name: Option<String>,
    /// The file lists every node.
    pub(super) has_all_nodes: bool,
    /// By folded host name: the name, and the id if the file gives it.
    nodes: BTreeMap<String, (String, Option<u32>)>,
}

impl Identity {
    pub(super) fn note_node(&mut self, name: &str, id: Option<u32>) {
        // Some lines and columns have a number in place of the name.
        if name.parse::<u32>().is_err() {
            let host = fold(name.split('.').next().unwrap_or_default());
            let (_, known_id) = self.nodes.entry(host).or_insert_with(|| (name.to_owned(), None));
            *known_id = known_id.or(id);
        }
    }

    fn node_names(&self) -> String {
        join_names(&Vec::from_iter(self.nodes.values().map(|(name, _)| name.clone())))
    }

    fn shares_an_id_with(&self, other: &Identity) -> bool {
        let mut ids = self.nodes.values().filter_map(|(_, id)| *id);
        ids.any(|id| other.nodes.values().any(|(_, other_id)| *other_id == Some(id)))
    }
}

/// Refuses files that contradict each other, and reports those that have nothing in common.
/// `identities` has each file's by its index in `files`.
pub(super) fn check(
    files: &[&str],
    identities: &BTreeMap<usize, Identity>,
    findings: &mut Findings,
) -> Result<(), ImportError> {
    for (index, this) in identities {
        for (other_index, other) in identities.range(..index) {
            let refuse = |evidence: String| {
                let kind = ImportErrorKind::OtherCluster {
                    file: files[*other_index].to_owned(),
                    evidence,
                };
                Err(ImportError { file: files[*index].to_owned(), kind })
            };
            if let (Some(name), Some(other_name)) = (&this.cluster_name, &other.cluster_name) {
                if same(name, other_name) {
                    continue;
                }
                return refuse(format!("its name is {name}, not {other_name}"));
            }

            let is_related = this.nodes.is_empty()
                || other.nodes.is_empty()
                || this.nodes.keys().any(|host| other.nodes.contains_key(host));
            if is_related {
                continue;
            }
            let evidence =
                format!("it has the nodes {}, not {}", this.node_names(), other.node_names());
            if this.has_all_nodes || other.has_all_nodes || this.shares_an_id_with(other) {
                return refuse(evidence);
            }
            // The log of a quiet hour names only its own node.
            if this.nodes.len() + other.nodes.len() > 2 {
                let reason = format!("that of {}, although {evidence}", files[*other_index]);
                findings.add(
                    Treatment::Guessed,
                    format!("the cluster of {}", files[*index]),
                    reason,
                );
            }
        }
    }
    Ok(())
}
