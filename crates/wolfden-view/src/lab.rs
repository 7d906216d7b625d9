//! The requests and responses of `/lab`, which only a lab serves.

use serde::{Deserialize, Serialize};
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_api::link::LinkQuality;
use wolfden_engine::Topology;

use crate::active_faults::ActiveFaults;
use crate::states::ProcessState;

/// `GET /lab`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct LabView {
    pub url: String,
    pub directory: String,
    /// The lab's own process. It exits when everything else of the lab has.
    pub process_id: u32,
    /// In the order in which they were added. An evicted node is listed only while it has
    /// processes.
    pub nodes: Vec<LabNodeView>,
    /// The names of the nodes that were evicted from the cluster, and can join it again.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub evicted_nodes: Vec<String>,
    /// The names of the networks, including the subnets. They are numbered from 1, in this order.
    #[serde(default)]
    pub network_names: Vec<String>,
    /// The numbers of the networks that only some nodes are on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "schema", schema(value_type = Vec<u32>))]
    pub subnets: Vec<u8>,
    #[cfg_attr(feature = "schema", schema(value_type = crate::active_faults::ActiveFaultsSchema))]
    pub faults: ActiveFaults,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub sites: Vec<SiteView>,
    /// The links between sites that have a latency, a jitter or a loss.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub site_links: Vec<SiteLinkView>,
    /// Present if each node has its own network and host name. It is the socket through which
    /// `cluster lab exec` enters a node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub switch: Option<String>,
    /// What has gone wrong with the network of separate nodes since the lab started, such as a port
    /// that was taken on this computer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub network_problems: Vec<String>,
    /// The folders that each node has for itself. Its changes are in `NODE/files` in the lab's folder.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub private_folders: Vec<String>,
    /// Why the nodes share some of those after all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub shared_folders: Vec<String>,
    /// The names of the services that run on every node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub services: Vec<String>,
    /// The parts of the active faults that a lab cannot impose, as sentences for the user.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub limitations: Vec<String>,
    /// In the response to a change: `?wait=` expired first.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub timed_out: bool,
    /// In the response to a change with `?wait=`: what is still pending, or why a node has not
    /// reached the state that was asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
}

impl LabView {
    /// The node with this name, ignoring case.
    #[must_use]
    pub fn node(&self, name: &str) -> Option<&LabNodeView> {
        self.nodes.iter().find(|node| wolfden_api::names::same(&node.name, name))
    }

    /// Whether the node with this name, ignoring case, was evicted.
    #[must_use]
    pub fn is_evicted(&self, name: &str) -> bool {
        self.evicted_nodes.iter().any(|evicted| wolfden_api::names::same(evicted, name))
    }
}

/// A node as the lab sees it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct LabNodeView {
    pub name: String,
    /// The state of its service process.
    pub process: ProcessState,
    pub process_id: Option<u32>,
    pub api_address: Option<String>,
    pub restarts: u32,
    /// The whole machine is off or frozen, and not only its Cluster service.
    #[serde(default, rename = "Halted", skip_serializing_if = "std::ops::Not::not")]
    pub is_halted: bool,
    /// Why it does not run although it should.
    pub trouble: Option<String>,
    /// Its store is unusable; a start with `Rebuild` copies the state from the other nodes.
    pub needs_rebuild: bool,
}

impl LabNodeView {
    /// Whether the node's service runs and is not frozen.
    #[must_use]
    pub fn is_running(&self) -> bool {
        self.process == ProcessState::Running
    }

    /// Whether all of the node's processes have exited.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.process == ProcessState::Stopped
    }
}

/// A site of the lab.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct SiteView {
    pub name: String,
    pub nodes: Vec<String>,
    /// The witness is located at this site.
    pub witness: bool,
    /// It has lost its power.
    pub down: bool,
    /// The sites whose link to this one is cut.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cut_from: Vec<String>,
}

/// The link between two sites, both ways.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct SiteLinkView {
    pub from: String,
    pub to: String,
    #[cfg_attr(feature = "schema", schema(value_type = LinkQualitySchema))]
    pub quality: LinkQuality,
    /// What the link was designed with. Present only while a fault makes it worse.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schema(value_type = Option<LinkQualitySchema>))]
    pub designed: Option<LinkQuality>,
}

impl SiteLinkView {
    /// The links that have a delay or lose messages.
    #[must_use]
    pub fn all<Node: Ord + Clone, Device: Ord + Clone>(
        sites: &Topology<Node, Device>,
    ) -> Vec<SiteLinkView> {
        let view = |(from, to, quality): (&str, &str, _)| SiteLinkView {
            from: from.into(),
            to: to.into(),
            quality,
            designed: sites.quality_before_fault(from, to),
        };
        sites.links().map(view).collect()
    }
}

/// The delay and loss of a link, in each direction. Omitted fields are 0.
// It describes `LinkQuality`, whose crate does not depend on utoipa.
#[cfg(feature = "schema")]
#[derive(Debug, Default, Deserialize, utoipa::ToSchema)]
#[serde(rename_all = "PascalCase", default)]
#[schema(as = LinkQuality)]
pub struct LinkQualitySchema {
    /// The least time that a message takes, one way.
    pub latency_ms: u64,
    /// A message takes up to this much longer.
    pub jitter_ms: u64,
    /// The share of messages that are lost, in parts per million.
    pub loss_ppm: u32,
}

/// `POST /lab/sites/{site}`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(tag = "Action", deny_unknown_fields)]
pub enum SiteAction {
    /// Creates the site unless it exists, and moves these nodes there. With `witness`, also moves
    /// the witness.
    #[serde(rename_all = "PascalCase")]
    Place {
        #[serde(default)]
        nodes: Vec<String>,
        #[serde(default)]
        witness: bool,
    },
    /// Sets its link to another site.
    #[serde(rename_all = "PascalCase")]
    Link {
        to: String,
        #[cfg_attr(feature = "schema", schema(value_type = LinkQualitySchema))]
        quality: LinkQuality,
    },
    /// Cuts or restores its link to another site; `None`: to everything else.
    #[serde(rename_all = "PascalCase")]
    Cut {
        #[serde(default)]
        to: Option<String>,
        cut: bool,
    },
    /// Cuts the site's power.
    Kill,
    /// Restores the site's power, and starts its nodes.
    Start,
}

/// `PUT /lab/links`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct LinkChange {
    pub from: String,
    pub to: String,
    pub cut: bool,
    #[serde(default = "default_true")]
    pub both_ways: bool,
    /// On this network alone, by its number.
    #[serde(default)]
    pub network: Option<u8>,
}

fn default_true() -> bool {
    true
}

/// `POST /lab/nodes`: a new node, or one that was evicted, joins the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct NewNode {
    /// 1 to 15 letters, digits, hyphens and underscores. Without one, the lab's prefix and the next
    /// free number.
    pub name: Option<String>,
    /// The subnets of a new node, among `Subnets` of the lab. It is on all other networks anyway.
    #[cfg_attr(feature = "schema", schema(value_type = Vec<u32>))]
    pub subnets: Vec<u8>,
}

/// `POST /lab/end`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct EndRequest {
    /// Also delete the nodes' folders, the disks and all other files of the lab.
    pub delete: bool,
    /// With `Delete`, keep the disks that hold files. A new lab in the same folder finds them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub keep_disks: bool,
}

/// `POST /lab/reset`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct ResetRequest {
    /// Also restore the configuration and the nodes with which the lab was created. All later
    /// changes are lost, but the data on the disks is kept.
    pub configuration: bool,
}

/// `POST /lab/kill`: the nodes that are killed at the same moment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct KillRequest {
    pub nodes: Vec<String>,
}

/// The body of `POST /lab/nodes/{n}/kill` and `POST /lab/nodes/{n}/freeze`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct FaultScope {
    /// Only the Cluster service, and not its monitors and resources.
    pub service_only: bool,
}

/// `PUT /lab/partition`. Every node that is not evicted is on one side; a single side restores all
/// links and cables.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct PartitionRequest {
    pub sides: Vec<Vec<String>>,
}

/// `PUT /lab/cables`: pulls or plugs in network cables of a node, which sees that at once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct CableChange {
    pub node: String,
    pub cut: bool,
    /// Only the cable to this network, by its number.
    #[serde(default)]
    pub network: Option<u8>,
}

/// `PUT /lab/storage`, with either `Node` or `Device`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct StorageChange {
    /// The node whose paths to all disks and shares are cut or restored.
    #[serde(default)]
    pub node: Option<String>,
    /// The name of a disk or witness resource, whose paths from all nodes are cut or restored.
    #[serde(default)]
    pub device: Option<String>,
    pub cut: bool,
}

/// The body of `POST /lab/nodes/{n}/start`: how the service of the node is started this once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct StartSwitches {
    /// `/FQ`: the node forms alone, and its database becomes authoritative (reference 7.6).
    pub force_quorum: bool,
    /// `/PQ`: the node may only join.
    pub prevent_quorum: bool,
    /// Discard its store and copy the state from the other nodes.
    pub rebuild: bool,
}

impl StartSwitches {
    /// Parses a request body; an empty one sets no switch.
    ///
    /// # Errors
    /// `ERROR_INVALID_DATA` for an invalid body, `ERROR_INVALID_PARAMETER` for more than one
    /// switch.
    pub fn parse(body: &[u8]) -> Result<StartSwitches, Refusal> {
        if body.iter().all(u8::is_ascii_whitespace) {
            return Ok(StartSwitches::default());
        }

        let switches: StartSwitches = serde_json::from_slice(body).map_err(|error| {
            let text = format!(
                "invalid request: {error}; send {{ ForceQuorum?, PreventQuorum?, Rebuild? }}"
            );
            Refusal::new(win32::ERROR_INVALID_DATA, text)
        })?;

        let flags = [switches.force_quorum, switches.prevent_quorum, switches.rebuild];
        if flags.into_iter().filter(|is_set| *is_set).count() > 1 {
            let text = "the start options are mutually exclusive; send only one of ForceQuorum, \
                PreventQuorum and Rebuild";
            return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text));
        }
        Ok(switches)
    }

    /// The switches as command-line options of the service.
    pub fn to_args(self) -> impl Iterator<Item = String> {
        let force = self.force_quorum.then_some("--force-quorum");
        let prevent = self.prevent_quorum.then_some("--prevent-quorum");
        let rebuild = self.rebuild.then_some("--rebuild");
        force.into_iter().chain(prevent).chain(rebuild).map(str::to_owned)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn start_switches_are_parsed_strictly() {
        let check = |body: &str, expected: Result<&[&str], u32>| {
            let parsed = StartSwitches::parse(body.as_bytes());
            let args = parsed.map(|s| s.to_args().collect::<Vec<_>>()).map_err(|r| r.code);
            assert_eq!(
                args,
                expected.map(|args| args.iter().map(|w| (*w).to_owned()).collect()),
                "{body}"
            );
        };
        check("", Ok(&[]));
        check(" \n", Ok(&[]));
        check("{}", Ok(&[]));
        check(r#"{"ForceQuorum": true}"#, Ok(&["--force-quorum"]));
        check(r#"{"PreventQuorum": true, "ForceQuorum": false}"#, Ok(&["--prevent-quorum"]));
        check(r#"{"Rebuild": true}"#, Ok(&["--rebuild"]));
        check(
            r#"{"PreventQuorum": true, "ForceQuorum": true}"#,
            Err(win32::ERROR_INVALID_PARAMETER),
        );
        check(r#"{"Rebuild": true, "ForceQuorum": true}"#, Err(win32::ERROR_INVALID_PARAMETER));
        for invalid in ["{", "[7]", "7", r#"{"ForceQuorum": 1}"#, r#"{"Force": true}"#] {
            check(invalid, Err(win32::ERROR_INVALID_DATA));
        }
    }
}
