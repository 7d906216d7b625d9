//! One method for each endpoint. `docs/reference/rest-api.md` describes them. Objects are given by
//! name or id.

use std::collections::BTreeMap;

use reqwest::Method;
use serde::de::DeserializeOwned;
use wolfden_api::rpc::Kind;
use wolfden_history::History;
use wolfden_view::lab::{EndRequest, LabView, NewNode, StartSwitches};
use wolfden_view::request::{
    Checkpoint, Control, Dependencies, JsonProperties, Locks, NewGroup, NewResource, NewRule,
    NewSet, NewType, ObjectPatch, Offline, Pause, Regroup, ResourceDetails, Resume, Rotation,
    RunCommand, SetQuorum, SetValues, Target,
};
use wolfden_view::trace::{EntryPointFault, FaultsView, HealthCheck, HealthCheckView, TraceView};
use wolfden_view::{
    Accepted, ClusterView, ConfigurationView, ControlResult, DashboardLink, FindingView, GroupView,
    InterfaceView, KeyView, NameView, NetworkView, NodeView, NoticeView, PlacementView,
    PropertyView, QuorumView, RegistryValue, ResourceView, RotationView, RuleView, SetView,
    TypeView, VersionsView,
};

use super::{Call, Client};

/// How a configuration document or `.reg` text is applied.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ImportOptions {
    /// Only report what would change.
    pub dry_run: bool,
    /// Also delete what the text does not contain.
    pub exact: bool,
}

/// The cluster as a whole.
impl Client {
    pub fn cluster(&self) -> Call<ClusterView> {
        self.get(&["cluster"])
    }

    /// Stop-Cluster: all nodes together.
    pub fn stop_cluster(&self) -> Call<Accepted> {
        self.call(Method::POST, &["cluster", "stop"])
    }

    pub fn run_command(&self, body: &RunCommand) -> Call<Accepted> {
        self.call(Method::POST, &["commands"]).json(body)
    }

    pub fn update_functional_level(&self) -> Call<Accepted> {
        self.call(Method::POST, &["cluster", "functional-level"])
    }

    pub fn rotate_secret(&self, body: &Rotation) -> Call<RotationView> {
        self.call(Method::POST, &["cluster", "secret"]).json(body)
    }

    /// A link that opens the dashboard once.
    pub fn create_dashboard_link(&self) -> Call<DashboardLink> {
        self.call(Method::POST, &["dashboard"])
    }

    /// The disks that the nodes see, used or not.
    pub fn disks(&self) -> Call<Vec<wolfden_view::DiskView>> {
        self.get(&["disks"])
    }

    /// Add-ClusterDisk. `disk` is its number, name or id.
    pub fn add_disk(
        &self,
        disk: &str,
        body: &wolfden_view::request::NewDiskResource,
    ) -> Call<Accepted> {
        self.call(Method::POST, &["disks", disk, "resource"]).json(body)
    }

    /// Add-ClusterSharedVolume.
    pub fn share_disk(
        &self,
        resource: &str,
        body: &wolfden_view::request::NewSharedVolume,
    ) -> Call<Accepted> {
        self.call(Method::POST, &["resources", resource, "share"]).json(body)
    }

    /// Remove-ClusterSharedVolume.
    pub fn unshare_disk(&self, resource: &str) -> Call<Accepted> {
        self.call(Method::POST, &["resources", resource, "unshare"])
    }

    pub fn quorum(&self) -> Call<QuorumView> {
        self.get(&["quorum"])
    }

    /// What a simulation needs to continue this cluster.
    pub fn simulation_state(&self) -> Call<wolfden_view::simulation::SimulationState> {
        self.get(&["simulations", "state"])
    }

    /// Omitted settings are reset to their defaults.
    pub fn set_quorum(&self, body: &SetQuorum) -> Call<Accepted> {
        self.call(Method::PUT, &["quorum"]).json(body)
    }

    /// Creates a Cloud Witness or gives one a new key, and makes it the witness. With a name, it
    /// only creates the resource and brings it online.
    pub fn put_cloud_witness(&self, body: &wolfden_view::request::CloudWitness) -> Call<Accepted> {
        self.call(Method::PUT, &["quorum", "cloud-witness"]).json(body)
    }

    /// Omitted settings stay as they are.
    pub fn patch_quorum(&self, body: &SetQuorum) -> Call<Accepted> {
        self.call(Method::PATCH, &["quorum"]).json(body)
    }

    /// The configuration document; `format` is `toml` or `json`.
    pub fn export_configuration(&self, format: &str) -> Call<String> {
        self.get_text(&["configuration"]).query("format", format)
    }

    /// `document` is TOML or JSON.
    pub fn apply_configuration(
        &self,
        document: &str,
        options: ImportOptions,
    ) -> Call<ConfigurationView> {
        self.call(Method::PUT, &["configuration"]).import_options(options).text(document)
    }

    /// The newest `limit` notices, oldest first, of at least `level` and about the object named
    /// `subject`.
    pub fn events(
        &self,
        limit: u32,
        level: Option<&str>,
        subject: Option<&str>,
    ) -> Call<Vec<NoticeView>> {
        self.get(&["events"])
            .query("limit", limit)
            .optional_query("level", level)
            .optional_query("subject", subject)
    }

    /// Like [`Self::events`], but with the events that the other nodes have logged locally.
    pub fn events_of_all_nodes(
        &self,
        limit: u32,
        level: Option<&str>,
        subject: Option<&str>,
    ) -> Call<Vec<NoticeView>> {
        self.events(limit, level, subject).query("all_nodes", true)
    }

    /// What ran where and when, with its incidents, from all nodes that answer. It needs no quorum.
    pub fn history(&self) -> Call<History> {
        self.get(&["history"])
    }

    /// The history of each resource in a role.
    pub fn resource_lanes(&self, role: &str) -> Call<Vec<wolfden_history::ResourceLane>> {
        self.get(&["history", "roles", role])
    }

    /// The cluster log of a node, or its last `tail` lines.
    pub fn log(&self, node: &str, tail: Option<u32>) -> Call<String> {
        self.get_text(&["log"]).query("node", node).optional_query("tail", tail)
    }

    /// The progress of the change whose response had this `WaitToken`. With [`Call::wait`] this
    /// waits for the change to finish, and unlike the change it can be repeated at any node.
    pub fn continue_wait(&self, wait_token: &str) -> Call<Accepted> {
        let body = wolfden_view::request::ContinueWait { wait_token: wait_token.to_owned() };
        self.call(Method::POST, &["settled"]).json(&body)
    }

    /// What is pending for quorum and the votes. [`Call::wait`] waits until nothing is.
    pub fn quorum_settled(&self) -> Call<Accepted> {
        self.get(&["settled"]).flag("quorum", true)
    }

    /// What is pending for one resource. [`Call::wait`] waits until nothing is.
    pub fn resource_settled(&self, name: &str) -> Call<Accepted> {
        self.get(&["settled"]).query("resource", name)
    }
}

/// Objects of any kind. The name of `Kind::Cluster` is ignored.
impl Client {
    /// All objects of a kind. `T` is that kind's view, or any part of it.
    pub fn list<T: DeserializeOwned>(&self, kind: Kind) -> Call<Vec<T>> {
        self.get(&[collection(kind)])
    }

    /// One object. `T` is that kind's view, or any part of it.
    pub fn object<T: DeserializeOwned>(&self, kind: Kind, name: &str) -> Call<T> {
        self.get(&object_path(kind, name, &[]))
    }

    /// Renames an object and sets common properties, atomically.
    pub fn patch_object(&self, kind: Kind, name: &str, body: &ObjectPatch) -> Call<Accepted> {
        self.call(Method::PATCH, &object_path(kind, name, &[])).json(body)
    }

    /// Deletes an object, evicts a node, or unregisters a resource type.
    pub fn delete(&self, kind: Kind, name: &str) -> Call<Accepted> {
        self.call(Method::DELETE, &object_path(kind, name, &[]))
    }

    /// Common properties.
    pub fn properties(&self, kind: Kind, name: &str) -> Call<BTreeMap<String, PropertyView>> {
        self.get(&object_path(kind, name, &["properties"]))
    }

    /// Private properties: what is stored, and what the object's library declares.
    pub fn parameters(&self, kind: Kind, name: &str) -> Call<BTreeMap<String, PropertyView>> {
        self.get(&object_path(kind, name, &["parameters"]))
    }

    /// Sets private properties; others stay as they are.
    pub fn set_parameters(
        &self,
        kind: Kind,
        name: &str,
        values: &JsonProperties,
    ) -> Call<Accepted> {
        self.call(Method::PATCH, &object_path(kind, name, &["parameters"])).json(values)
    }

    /// Sends a control code. The object's error code is part of a successful response.
    pub fn control(&self, kind: Kind, name: &str, body: &Control) -> Call<ControlResult> {
        self.call(Method::POST, &object_path(kind, name, &["control"])).json(body)
    }

    /// Sets the dependencies of a resource, group or group set.
    pub fn set_dependencies(&self, kind: Kind, name: &str, body: &Dependencies) -> Call<Accepted> {
        self.call(Method::PUT, &object_path(kind, name, &["dependencies"])).json(body)
    }

    pub fn add_dependency(&self, kind: Kind, name: &str, provider: &str) -> Call<Accepted> {
        self.call(Method::POST, &object_path(kind, name, &["dependencies", provider]))
    }

    pub fn remove_dependency(&self, kind: Kind, name: &str, provider: &str) -> Call<Accepted> {
        self.call(Method::DELETE, &object_path(kind, name, &["dependencies", provider]))
    }
}

/// Nodes and networks.
impl Client {
    pub fn nodes(&self) -> Call<Vec<NodeView>> {
        self.list(Kind::Node)
    }

    pub fn node(&self, name: &str) -> Call<NodeView> {
        self.object(Kind::Node, name)
    }

    pub fn pause_node(&self, name: &str, body: &Pause) -> Call<Accepted> {
        self.call(Method::POST, &["nodes", name, "pause"]).json(body)
    }

    pub fn resume_node(&self, name: &str, body: &Resume) -> Call<Accepted> {
        self.call(Method::POST, &["nodes", name, "resume"]).json(body)
    }

    pub fn stop_node(&self, name: &str) -> Call<Accepted> {
        self.call(Method::POST, &["nodes", name, "stop"])
    }

    pub fn clear_quarantine(&self, name: &str) -> Call<Accepted> {
        self.call(Method::POST, &["nodes", name, "clear-quarantine"])
    }

    /// The networks, in priority order.
    pub fn networks(&self) -> Call<Vec<NetworkView>> {
        self.list(Kind::Network)
    }

    pub fn set_network_priorities(&self, networks: &[String]) -> Call<Accepted> {
        self.call(Method::PUT, &["networks"]).json(networks)
    }

    pub fn interfaces(&self) -> Call<Vec<InterfaceView>> {
        self.list(Kind::NetInterface)
    }

    /// The Network Name resources that are online.
    pub fn network_names(&self) -> Call<Vec<NameView>> {
        self.get(&["names"])
    }
}

/// Groups, group sets and affinity rules.
impl Client {
    pub fn groups(&self) -> Call<Vec<GroupView>> {
        self.list(Kind::Group)
    }

    pub fn group(&self, name: &str) -> Call<GroupView> {
        self.object(Kind::Group, name)
    }

    /// Where a failover would put the group.
    pub fn placement(&self, group: &str) -> Call<PlacementView> {
        self.get(&["groups", group, "placement"])
    }

    pub fn create_group(&self, body: &NewGroup) -> Call<Accepted> {
        self.call(Method::POST, &["groups"]).json(body)
    }

    /// Deletes a group. With `force`, its resources are deleted too.
    pub fn delete_group(&self, name: &str, force: bool) -> Call<Accepted> {
        self.delete(Kind::Group, name).flag("force", force)
    }

    pub fn online_group(&self, name: &str, body: &Target) -> Call<Accepted> {
        self.call(Method::POST, &["groups", name, "online"]).json(body)
    }

    pub fn offline_group(&self, name: &str, body: &Locks) -> Call<Accepted> {
        self.call(Method::POST, &["groups", name, "offline"]).json(body)
    }

    pub fn move_group(&self, name: &str, body: &Target) -> Call<Accepted> {
        self.call(Method::POST, &["groups", name, "move"]).json(body)
    }

    pub fn cancel_move(&self, group: &str) -> Call<Accepted> {
        self.call(Method::POST, &["groups", group, "cancel"])
    }

    pub fn set_preferred_owners(&self, group: &str, nodes: &[String]) -> Call<Accepted> {
        self.call(Method::PUT, &["groups", group, "owners"]).json(nodes)
    }

    pub fn group_sets(&self) -> Call<Vec<SetView>> {
        self.list(Kind::GroupSet)
    }

    pub fn create_group_set(&self, body: &NewSet) -> Call<Accepted> {
        self.call(Method::POST, &["group-sets"]).json(body)
    }

    pub fn affinity_rules(&self) -> Call<Vec<RuleView>> {
        self.list(Kind::AffinityRule)
    }

    pub fn create_affinity_rule(&self, body: &NewRule) -> Call<Accepted> {
        self.call(Method::POST, &["affinity-rules"]).json(body)
    }

    /// Adds a group to a group set or an affinity rule.
    pub fn add_to_set(&self, kind: Kind, set: &str, group: &str) -> Call<Accepted> {
        self.call(Method::PUT, &object_path(kind, set, &["groups", group]))
    }

    /// Removes a group from a group set or an affinity rule.
    pub fn remove_from_set(&self, kind: Kind, set: &str, group: &str) -> Call<Accepted> {
        self.call(Method::DELETE, &object_path(kind, set, &["groups", group]))
    }
}

/// Resources and their types.
impl Client {
    pub fn resources(&self) -> Call<Vec<ResourceView>> {
        self.list(Kind::Resource)
    }

    pub fn resource(&self, name: &str) -> Call<ResourceView> {
        self.object(Kind::Resource, name)
    }

    /// All resources with their common or private properties, in one request.
    pub fn resources_with(&self, details: ResourceDetails) -> Call<Vec<ResourceView>> {
        self.resources().query("with", details.to_query())
    }

    pub fn resource_with(&self, name: &str, details: ResourceDetails) -> Call<ResourceView> {
        self.resource(name).query("with", details.to_query())
    }

    pub fn create_resource(&self, body: &NewResource) -> Call<Accepted> {
        self.call(Method::POST, &["resources"]).json(body)
    }

    pub fn online_resource(&self, name: &str, body: &Locks) -> Call<Accepted> {
        self.call(Method::POST, &["resources", name, "online"]).json(body)
    }

    pub fn offline_resource(&self, name: &str, body: &Offline) -> Call<Accepted> {
        self.call(Method::POST, &["resources", name, "offline"]).json(body)
    }

    pub fn fail_resource(&self, name: &str) -> Call<Accepted> {
        self.call(Method::POST, &["resources", name, "fail"])
    }

    /// What the code of a resource has done on all nodes.
    pub fn trace(&self, resource: &str) -> Call<TraceView> {
        self.get(&["resources", resource, "trace"])
    }

    pub fn check_health(&self, resource: &str, body: &HealthCheck) -> Call<HealthCheckView> {
        self.call(Method::POST, &["resources", resource, "health-check"]).json(body)
    }

    pub fn faults(&self, resource: &str) -> Call<FaultsView> {
        self.get(&["resources", resource, "faults"])
    }

    pub fn inject_fault(&self, resource: &str, body: &EntryPointFault) -> Call<FaultsView> {
        self.call(Method::POST, &["resources", resource, "faults"]).json(body)
    }

    pub fn clear_faults(&self, resource: &str) -> Call<FaultsView> {
        self.call(Method::DELETE, &["resources", resource, "faults"])
    }

    pub fn change_resource_group(&self, name: &str, body: &Regroup) -> Call<Accepted> {
        self.call(Method::POST, &["resources", name, "group"]).json(body)
    }

    pub fn add_possible_owner(&self, resource: &str, node: &str) -> Call<Accepted> {
        self.call(Method::PUT, &["resources", resource, "owners", node])
    }

    pub fn remove_possible_owner(&self, resource: &str, node: &str) -> Call<Accepted> {
        self.call(Method::DELETE, &["resources", resource, "owners", node])
    }

    /// The keys of a resource's registry checkpoints.
    pub fn checkpoints(&self, resource: &str) -> Call<Vec<String>> {
        self.get(&["resources", resource, "checkpoints"])
    }

    pub fn add_checkpoint(&self, resource: &str, body: &Checkpoint) -> Call<Accepted> {
        self.call(Method::POST, &["resources", resource, "checkpoints"]).json(body)
    }

    pub fn remove_checkpoint(&self, resource: &str, body: &Checkpoint) -> Call<Accepted> {
        self.call(Method::DELETE, &["resources", resource, "checkpoints"]).json(body)
    }

    pub fn resource_types(&self) -> Call<Vec<TypeView>> {
        self.list(Kind::ResourceType)
    }

    pub fn resource_type(&self, name: &str) -> Call<TypeView> {
        self.object(Kind::ResourceType, name)
    }

    pub fn register_resource_type(&self, name: &str, body: &NewType) -> Call<Accepted> {
        self.call(Method::POST, &["resource-types", name]).json(body)
    }

    pub fn library_versions(&self) -> Call<VersionsView> {
        self.get(&["dll", "versions"])
    }

    pub fn library_findings(&self) -> Call<Vec<FindingView>> {
        self.get(&["dll", "findings"])
    }
}

/// The cluster registry. A `key` is a path below the root, separated by backslashes. It goes into
/// the query, where `..` is not normalized away.
impl Client {
    pub fn registry_key(&self, key: &str) -> Call<KeyView> {
        self.get(&["registry"]).query("key", key)
    }

    /// Sets values atomically, and creates the key if needed.
    pub fn set_registry_values(&self, key: &str, values: Vec<RegistryValue>) -> Call<Accepted> {
        self.call(Method::PUT, &["registry"]).query("key", key).json(&SetValues { values })
    }

    /// Deletes a `value` of the key, or else the key; with `tree` also its subkeys.
    pub fn delete_from_registry(
        &self,
        key: &str,
        value: Option<&str>,
        tree: bool,
    ) -> Call<Accepted> {
        self.call(Method::DELETE, &["registry"])
            .query("key", key)
            .optional_query("value", value)
            .flag("tree", tree)
    }

    /// The key and its subkeys as `.reg` text.
    pub fn export_registry(&self, key: &str) -> Call<String> {
        self.get_text(&["registry"]).query("key", key).query("format", "reg")
    }

    pub fn import_registry(&self, reg_text: &str, options: ImportOptions) -> Call<Accepted> {
        self.call(Method::POST, &["registry"])
            .query("format", "reg")
            .import_options(options)
            .text(reg_text)
    }
}

/// Only a lab serves these. Each responds with the lab's new state.
impl Client {
    pub fn lab(&self) -> Call<LabView> {
        self.get(&["lab"])
    }

    /// `None` in a lab without samples.
    pub fn lab_client(&self) -> Call<Option<wolfden_view::lab_client::ClientView>> {
        self.get(&["lab", "client"])
    }

    /// Responds once the node has joined.
    pub fn lab_add_node(&self, body: &NewNode) -> Call<LabView> {
        self.call(Method::POST, &["lab", "nodes"]).json(body)
    }

    /// Deletes what is left of an evicted node.
    pub fn lab_remove_node(&self, node: &str) -> Call<LabView> {
        self.call(Method::DELETE, &["lab", "nodes", node])
    }

    pub fn lab_add_disk(&self) -> Call<LabView> {
        self.call(Method::POST, &["lab", "disks"])
    }

    /// Responds at once. The lab has stopped only when its process has exited.
    pub fn lab_end(&self, body: EndRequest) -> Call<LabView> {
        self.call(Method::POST, &["lab", "end"]).json(&body)
    }

    /// The response comes when the reset is complete, so extend the time limit with `wait`.
    pub fn lab_reset(&self, body: wolfden_view::lab::ResetRequest) -> Call<LabView> {
        self.call(Method::POST, &["lab", "reset"]).json(&body)
    }

    pub fn lab_start_node(&self, node: &str, switches: StartSwitches) -> Call<LabView> {
        self.call(Method::POST, &["lab", "nodes", node, "start"]).json(&switches)
    }

    /// Like [`Client::run_command`], but also injects faults and starts or adds nodes.
    pub fn lab_run_command(&self, body: &RunCommand) -> Call<Accepted> {
        self.call(Method::POST, &["lab", "commands"]).json(body)
    }

    pub fn lab_change_site(
        &self,
        site: &str,
        action: &wolfden_view::lab::SiteAction,
    ) -> Call<LabView> {
        self.call(Method::POST, &["lab", "sites", site]).json(action)
    }
}

impl<T> Call<T> {
    fn import_options(self, options: ImportOptions) -> Call<T> {
        self.flag("dry_run", options.dry_run).flag("exact", options.exact)
    }
}

/// The path segments of one object, followed by `suffix`. Those of the cluster contain no name.
fn object_path<'a>(kind: Kind, name: &'a str, suffix: &[&'a str]) -> Vec<&'a str> {
    let mut segments = vec![collection(kind)];
    if kind != Kind::Cluster {
        segments.push(name);
    }
    segments.extend_from_slice(suffix);
    segments
}

/// The first path segment of the objects of a kind.
fn collection(kind: Kind) -> &'static str {
    match kind {
        Kind::Cluster => "cluster",
        Kind::Node => "nodes",
        Kind::Group => "groups",
        Kind::Resource => "resources",
        Kind::ResourceType => "resource-types",
        Kind::Network => "networks",
        Kind::NetInterface => "network-interfaces",
        Kind::GroupSet => "group-sets",
        Kind::AffinityRule => "affinity-rules",
    }
}
