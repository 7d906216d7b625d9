//! The simulated cluster as a client of one of its nodes sees it, in REST API types.
//!
//! A lab is a cluster of real processes on one computer, into which faults can be injected. The
//! simulation presents itself to the page as a lab.

use std::collections::BTreeMap;
use std::path::PathBuf;

use percent_encoding::percent_decode_str;
use serde_json::{Value as Json, json};
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::rpc::Kind;
use wolfden_sim::machine::Machine;
use wolfden_view::role::{
    PropertyTableView, PropertyTables, RoleChange, RoleDraft, RoleFormView, RolePlanView,
};
use wolfden_view::{
    InterfaceView, KeyView, LocalStatus, NetworkView, NodeInfo, PlacementView, RuleView, SetView,
    Snapshot, TypeView, ViewContext, lookup, properties,
};

use crate::session::Session;

const NO_LIBRARY_NOTE: &str =
    "No library runs in a simulation, so nothing declares or checks these properties.";

impl Session {
    /// Calls `f` with the view from the node that a client would connect to; `None` if no node
    /// runs.
    fn with_view<T>(&self, f: impl FnOnce(ViewContext<'_>) -> T) -> Option<T> {
        let world = self.runner.world_ref()?;
        let machine = &world.machines()[&world.responsive_node()?];
        let engine = machine.engine.as_ref()?;
        let state = engine.state();
        let status = LocalStatus::from_engine(engine, machine.clock(world.now()), Vec::new());

        let node_info = NodeInfo {
            node: machine.id,
            name: machine.name.clone(),
            log_path: PathBuf::new(),
            lab: true,
            expulsion: None,
        };
        Some(f(ViewContext {
            state,
            local: &status,
            node_info: &node_info,
            peers: &BTreeMap::new(),
        }))
    }

    /// The current snapshot, as a lab's event stream sends it. If no node runs, it has only the
    /// lab's part.
    #[must_use]
    pub fn snapshot(&self) -> Json {
        let mut snapshot =
            self.with_view(|context| json!(Snapshot::new(context))).unwrap_or_else(|| json!({}));
        snapshot["Lab"] = self.lab_view();
        snapshot
    }

    /// The snapshot's `Lab` part: the state of each node's process, the sites and the active
    /// faults. Returns null if the scenario has not created a cluster yet.
    fn lab_view(&self) -> Json {
        let Some(world) = self.runner.world_ref() else { return Json::Null };
        let process = |machine: &Machine| match (&machine.engine, machine.frozen) {
            (None, _) => "stopped",
            (Some(_), true) => "frozen",
            (Some(_), false) => "running",
        };
        let node = |machine: &Machine| json!({ "Name": machine.name, "Process": process(machine) });

        let state = world.newest_state();
        // A node that is joining is not in the state either, but its service is running.
        let is_evicted = |machine: &&Machine| {
            machine.engine.is_none()
                && state.is_some_and(|state| !state.nodes.contains_key(&machine.id))
        };
        let (evicted, members): (Vec<&Machine>, Vec<&Machine>) =
            world.machines().values().partition(is_evicted);

        json!({
            "Sites": world.site_views(),
            "SiteLinks": world.site_link_views(),
            "Nodes": members.into_iter().map(node).collect::<Vec<_>>(),
            "EvictedNodes": evicted.iter().map(|machine| &machine.name).collect::<Vec<_>>(),
            "Faults": world.named_faults(),
        })
    }

    /// The commands that make a role match a draft, as the service plans them.
    ///
    /// # Errors
    /// No node runs, or the draft is malformed.
    pub fn plan_role(
        &self,
        change: &RoleChange,
        tables: &PropertyTables,
    ) -> Result<RolePlanView, Refusal> {
        let plan = self
            .with_view(|context| wolfden_config::role::plan_role(context.state, change, tables));
        let no_node = || {
            Refusal::new(win32::ERROR_CLUSTER_NO_QUORUM, "No node is running. Start a node first.")
        };
        // This is a dry run, so 0 steps of the plan have been done.
        Ok(plan.ok_or_else(no_node)??.into_view(0))
    }

    /// Serves the REST paths that the page requests in addition to the snapshot.
    ///
    /// # Errors
    /// The simulation does not serve the path, or there is no such object.
    pub fn get(&self, path: &str) -> Result<Json, Refusal> {
        let unknown = || {
            Refusal::new(
                win32::ERROR_FILE_NOT_FOUND,
                format!("The simulation does not support {path}."),
            )
        };

        let parts: Vec<String> = path
            .split('?')
            .next()
            .unwrap_or("")
            .split('/')
            .skip(1)
            .map(|part| percent_decode_str(part).decode_utf8_lossy().into_owned())
            .collect();
        let parts: Vec<&str> = parts.iter().map(String::as_str).collect();

        if parts == ["quorum", "device-events"] {
            let events =
                self.runner.world_ref().into_iter().flat_map(wolfden_sim::World::device_events);
            return Ok(json!(events.collect::<Vec<_>>()));
        }

        // The history is known even if no node runs.
        match parts[..] {
            ["history"] => return Ok(json!(self.runner.history())),
            ["history", "roles", name] => return Ok(json!(self.runner.resource_lanes(name))),
            _ => {}
        }

        let response = self.with_view(|context| {
            let state = context.state;
            let properties_of = |object| json!(properties(context, &object));
            Ok(match parts[..] {
                ["groups", name, "placement"] => {
                    json!(PlacementView::new(state, lookup::group(state, name)?))
                }
                ["groups", name, "properties"] => {
                    properties_of(Object::Group(lookup::group(state, name)?.id))
                }
                ["nodes", name, "properties"] => {
                    properties_of(Object::Node(lookup::node(state, name)?.id))
                }
                ["resources", name, "properties"] => {
                    properties_of(Object::Resource(lookup::resource(state, name)?.id))
                }
                ["resources", _, "parameters"] => json!({}),
                ["role-form"] => json!(RoleFormView::new(state)),
                ["roles", name] => json!(RoleDraft::new(state, lookup::group(state, name)?)),
                ["resource-types", name, "property-table"] => {
                    let table = PropertyTableView::new(
                        state,
                        lookup::resource_type(state, name)?,
                        Vec::new(),
                    );
                    json!(PropertyTableView { note: Some(NO_LIBRARY_NOTE.to_owned()), ..table })
                }
                ["cluster", "properties"] => properties_of(Object::Cluster),
                ["networks"] => json!(NetworkView::all(context)),
                ["networks", name, "properties"] => {
                    properties_of(state.find_object(Kind::Network, name)?)
                }
                ["network-interfaces"] => json!(InterfaceView::all(state)),
                ["group-sets"] => json!(SetView::all(state)),
                ["affinity-rules"] => json!(RuleView::all(state)),
                ["resource-types"] => json!(TypeView::all(state)),
                ["resource-types", name, "properties"] => {
                    properties_of(state.find_object(Kind::ResourceType, name)?)
                }
                ["registry"] => {
                    let key = path.split_once("?key=").map_or("", |(_, key)| key);
                    let key = percent_decode_str(key).decode_utf8_lossy();
                    let missing = || {
                        Refusal::new(
                            win32::ERROR_FILE_NOT_FOUND,
                            format!("There is no key '{key}'."),
                        )
                    };
                    json!(KeyView::new(state.hive.key(&key).ok_or_else(missing)?))
                }
                _ => return Err(unknown()),
            })
        });
        response.unwrap_or_else(|| Err(unknown()))
    }
}
