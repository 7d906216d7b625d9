//! The bodies of REST requests, shared by the server and its clients. Their comments are the text
//! of `openapi.json`.

use std::collections::BTreeMap;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};
use wolfden_api::Failback;

use crate::RegistryValue;

/// Prefix of every route but `/metrics` and the page.
pub const PREFIX: &str = "/api/v1";

/// The response header that says how current the state behind a read was.
pub const STATE_HEADER: &str = "x-wolfden-state";

/// Property values by name; null resets to the default.
pub type JsonProperties = BTreeMap<String, serde_json::Value>;

/// The body of Add-ClusterDisk.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct NewDiskResource {
    /// The name of the resource; by default the disk's `ResourceName`, which is `Cluster Disk N`.
    pub name: Option<String>,
}

/// A rotation request.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct Rotation {
    /// Proceed even if members are down. They are refused afterwards and must rejoin.
    pub leave_out: bool,
}

/// How to pause a node.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct Pause {
    /// Move its groups to other nodes.
    pub drain: bool,
    /// With `Drain`: move even the groups that are locked or that no other node can run.
    pub force_drain: bool,
    /// The node to drain to.
    pub target: Option<String>,
}

/// How to resume a node.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct Resume {
    /// What to do with the groups drained from the node.
    pub failback: FailbackMode,
}

/// `-Failback` of Resume-ClusterNode.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[value(rename_all = "PascalCase")]
pub enum FailbackMode {
    /// Do not fail groups back
    #[default]
    #[value(alias = "nofailback", alias = "none")]
    NoFailback,
    /// Fail groups back immediately
    #[value(alias = "immediate")]
    Immediate,
    /// Fail back the groups that are configured to allow failback. Groups that are on a paused node
    /// also fail back. The failback window is ignored
    #[value(alias = "policy")]
    Policy,
}

impl From<FailbackMode> for Failback {
    fn from(mode: FailbackMode) -> Failback {
        match mode {
            FailbackMode::NoFailback => Failback::None,
            FailbackMode::Immediate => Failback::Immediate,
            FailbackMode::Policy => Failback::Policy,
        }
    }
}

/// A command of the program `cluster` that changes the cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct RunCommand {
    /// The arguments without the program's name, such as `node`, `drain` and `n1`.
    pub words: Vec<String>,
}

/// A change whose wait is to be continued.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct ContinueWait {
    /// The `WaitToken` of the response to the change.
    pub wait_token: String,
}

/// A new group.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct NewGroup {
    /// Name of the group.
    pub name: String,
    /// The group type number; defaults to 9999.
    pub group_type: Option<u32>,
}

/// A new group set.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct NewSet {
    /// Name of the group set.
    pub name: String,
}

/// A new affinity rule.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct NewRule {
    /// Name of the rule.
    pub name: String,
    /// How its groups are placed.
    pub rule_type: RuleType,
}

/// `-RuleType` of New-ClusterAffinityRule.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[value(rename_all = "PascalCase")]
pub enum RuleType {
    /// Keep the groups in the same fault domain
    SameFaultDomain = 1,
    /// Keep the groups on the same node
    SameNode = 2,
    /// Keep the groups in different fault domains
    DifferentFaultDomain = 3,
    /// Keep the groups on different nodes
    DifferentNode = 4,
}

/// The node on which to place a group.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct Target {
    /// The node; automatic if omitted.
    pub node: Option<String>,
    /// Proceed even if a library locks a resource.
    pub ignore_locked: bool,
}

/// How to change the state of an object.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct Locks {
    /// Proceed even if a library locks a resource.
    pub ignore_locked: bool,
}

/// An object's dependencies.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct Dependencies {
    /// `[IP] and ([A] or [B])`, with names or ids; empty for none.
    pub expression: String,
}

/// A new resource.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct NewResource {
    /// Name of the resource.
    pub name: String,
    /// The group it goes into.
    pub group: String,
    /// Name of its resource type.
    pub resource_type: String,
    /// Use a separate Resource Monitor.
    #[serde(default)]
    pub separate_monitor: bool,
    /// Common properties.
    #[cfg_attr(
        feature = "schema",
        schema(value_type = Option<BTreeMap<String, serde_json::Value>>)
    )]
    pub properties: Option<JsonProperties>,
    /// Private properties.
    #[cfg_attr(
        feature = "schema",
        schema(value_type = Option<BTreeMap<String, serde_json::Value>>)
    )]
    pub parameters: Option<JsonProperties>,
}

/// How to take a resource offline.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct Offline {
    /// Terminate it; skip the clean stop.
    pub force: bool,
    /// Its dependents come online again when it does. Otherwise they stay offline.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub temporary: bool,
    /// Proceed even if a library locks a resource.
    pub ignore_locked: bool,
}

/// Target group.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct Regroup {
    /// The group.
    pub group: String,
}

/// A key in a node's local registry.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct Checkpoint {
    /// Relative to the machine root: `Software\App`.
    pub key: String,
}

/// A new resource type.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct NewType {
    /// The library.
    pub dll_name: String,
    /// The display name; defaults to the type name.
    pub display_name: Option<String>,
    /// LooksAlive poll interval, ms.
    pub looks_alive_poll_interval: Option<u32>,
    /// IsAlive poll interval, ms.
    pub is_alive_poll_interval: Option<u32>,
}

/// A change of an object's name and common properties.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct ObjectPatch {
    /// The new name.
    pub name: Option<String>,
    /// Common properties by name; null resets to the default.
    #[cfg_attr(
        feature = "schema",
        schema(value_type = Option<BTreeMap<String, serde_json::Value>>)
    )]
    pub properties: Option<JsonProperties>,
}

/// A control call.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct Control {
    /// A `CLUSCTL_...` code, which encodes the object kind.
    pub code: u32,
    /// Base64.
    pub input: Option<String>,
}

/// What a view of a resource is to include beyond the usual: the query parameter `with`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct ResourceDetails {
    /// The common properties.
    pub properties: bool,
    /// The private properties.
    pub parameters: bool,
}

impl ResourceDetails {
    /// The value of `with`.
    #[must_use]
    pub fn to_query(self) -> String {
        let names =
            [self.properties.then_some("properties"), self.parameters.then_some("parameters")];
        names.into_iter().flatten().collect::<Vec<_>>().join(",")
    }
}

impl TryFrom<String> for ResourceDetails {
    type Error = wolfden_api::Refusal;

    fn try_from(query: String) -> Result<ResourceDetails, Self::Error> {
        query.split_terminator(',').try_fold(ResourceDetails::default(), |details, name| match name
        {
            "properties" => Ok(ResourceDetails { properties: true, ..details }),
            "parameters" => Ok(ResourceDetails { parameters: true, ..details }),
            other => Err(wolfden_api::Refusal::new(
                wolfden_api::codes::win32::ERROR_INVALID_PARAMETER,
                format!(
                    "'{other}' cannot be included; write with=properties,parameters, or one of the \
                     two"
                ),
            )),
        })
    }
}

/// Quorum settings. `PATCH` leaves omitted fields unchanged; `PUT` resets them to their defaults.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct SetQuorum {
    /// `NodeMajority`, `NodeAndDiskMajority`, `NodeAndFileShareMajority` or `DiskOnly`. If omitted,
    /// inferred from the resource kind and `MaxQuorumLogSize`.
    pub quorum_type: Option<String>,
    /// The witness: name or id of a resource, which is brought online if necessary.
    pub quorum_resource: Option<String>,
    /// Instead of `QuorumResource`: the folder of a file share witness. Its resource is created, or
    /// the existing one gets this path.
    pub share_path: Option<String>,
    /// Keep the resource of the previous file share or cloud witness, instead of deleting it.
    pub keep_previous: bool,
    /// Path of the quorum log on the device; defaults to `MSCS`.
    pub path: Option<String>,
    /// Quorum log size in bytes, or a special value that selects the model: 0, 1024, 4194304
    /// (reference 7.4).
    pub max_quorum_log_size: Option<u32>,
}

/// The storage account of a Cloud Witness. It has no `Debug`, so that the key gets into no message.
#[derive(Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct CloudWitness {
    /// Only create a resource with this name. If omitted, the Cloud Witness that has this account
    /// and endpoint gets the key, or one is created, and it becomes the witness.
    pub name: Option<String>,
    /// 3 to 24 lower-case letters and digits; defaults to `wolfden`, which suits
    /// `cluster witness serve`.
    pub account_name: Option<String>,
    /// The account's key in Base64. It is stored encrypted, and no request returns it.
    pub access_key: Option<String>,
    /// A URL such as `http://10.0.0.3:10000`, or the DNS suffix of an Azure cloud. Defaults to
    /// `core.windows.net`; in a lab, to the lab's own server and its key.
    pub endpoint: Option<String>,
    /// How long a node waits for a silent owner, ms, at most 60000; 6000 for a new resource, and
    /// 2000 on the server of a lab with short times.
    pub arbitration_delay_ms: Option<u32>,
}

/// Values to set in one key.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct SetValues {
    /// Applied atomically.
    #[serde(default)]
    pub values: Vec<RegistryValue>,
}

/// A batch, as from `ClusterRegCreateBatch` (reference 06.4).
#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct BatchBody {
    /// The key that names are relative to.
    #[serde(default)]
    pub base: String,
    /// Applied atomically.
    pub commands: Vec<BatchCommand>,
}

/// One command of a batch.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct BatchCommand {
    /// `SET_VALUE`, `CREATE_KEY`, `DELETE_KEY`, `DELETE_VALUE`, `CONDITION_EXISTS` and so on.
    pub command: String,
    /// Name of a value, or of a key relative to the base.
    #[serde(default)]
    pub name: String,
    /// Type of the value.
    #[serde(rename = "Type")]
    pub kind: Option<String>,
    /// The value.
    pub value: Option<serde_json::Value>,
}

/// `POST /arbitration/test`: the options of `cluster arbitration test`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct ArbitrationTest {
    /// A registered, quorum-capable resource type.
    pub resource_type: String,
    /// Its private properties: `NAME=VALUE`.
    #[serde(default)]
    pub properties: Vec<String>,
    /// The number of runs; all are made, even after a violation.
    #[serde(default)]
    pub seeds: Option<u64>,
    /// Instead, only the run of this seed.
    #[serde(default)]
    pub seed: Option<u64>,
    /// Also show what a finding would do to a cluster that did not fence its witness.
    #[serde(default)]
    pub trust_arbitrate: bool,
}

impl ArbitrationTest {
    /// Arguments for the `cluster` program. `scenario` is the file for the scenario of a finding.
    #[must_use]
    pub fn to_args(&self, library: &str, scenario: &str) -> Vec<String> {
        let mut args: Vec<String> =
            ["arbitration", "test", "--json", "--progress"].map(str::to_owned).into();
        args.extend([format!("--type={}", self.resource_type), format!("--scenario={scenario}")]);
        args.extend(self.properties.iter().map(|property| format!("--set={property}")));
        args.extend(self.seeds.map(|count| format!("--runs={count}")));
        args.extend(self.seed.map(|seed| format!("--seed={seed}")));
        args.push("--keep-going".to_owned());
        if self.trust_arbitrate {
            args.push("--trust-arbitrate".to_owned());
        }

        // After `--`, a name that starts with a dash is still a file.
        args.extend(["--".to_owned(), library.to_owned()]);
        args
    }
}

/// Which library to check, and how.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct LibraryCheck {
    /// A registered resource type.
    pub resource_type: String,
    /// Test full resource lifecycles as well as inspecting the library.
    #[serde(default)]
    pub test: bool,
    /// Private properties of the test resources: `NAME=VALUE` or `NAME:TYPE=VALUE`.
    #[serde(default)]
    pub properties: Vec<String>,
}

impl LibraryCheck {
    /// Arguments for the `cluster` program. `library` is a file path or a registered library name.
    #[must_use]
    pub fn to_args(&self, library: &str) -> Vec<String> {
        let verb = if self.test { "test" } else { "inspect" };
        let mut args = vec!["dll".to_owned(), verb.to_owned(), "--json".to_owned()];
        args.push(format!("--type={}", self.resource_type));
        if self.test {
            args.extend(self.properties.iter().map(|property| format!("--property={property}")));
        }
        // After `--`, a name that starts with a dash is still a file.
        args.extend(["--".to_owned(), library.to_owned()]);
        args
    }
}

/// A disk that is to become a Cluster Shared Volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields, default)]
pub struct NewSharedVolume {
    /// The name of its folder in `ClusterStorage`; by default the first free `VolumeN`.
    pub name: Option<String>,
}
