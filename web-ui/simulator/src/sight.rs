//! The simulated cluster as a client of one of its nodes sees it, in REST API types.

use std::collections::BTreeMap;
use std::path::PathBuf;

use cluster_engine::state::Object;
use cluster_engine::{Refusal, code};
use cluster_sim::machine::Machine;
use cluster_sim::scenario::Names;
use cluster_view::{Facts, PlacementView, Sight, Snapshot, Vantage, names, properties};
use percent_encoding::percent_decode_str;
use serde_json::{Value as Json, json};

use crate::session::Session;

impl Session {
    /// The names that a line can mention.
    pub(crate) fn names(&self) -> Names {
        let Some(world) = self.stage.sight() else { return Names::default() };
        let state = world.newest_state();
        let resources = || state.into_iter().flat_map(|state| state.resources.values());
        Names {
            nodes: world.machines.values().map(|machine| machine.name.clone()).collect(),
            groups: state.into_iter().flat_map(|s| s.groups.values()).map(|group| group.config.name.clone()).collect(),
            resources: resources().map(|resource| resource.config.name.clone()).collect(),
            devices: resources()
                .filter_map(|resource| Some((resource.config.name.clone(), world.devices.get(&resource.id)?.kind)))
                .collect(),
            networks: state.into_iter().flat_map(|s| &s.config.networks).map(|network| network.name.clone()).collect(),
        }
    }

    /// Looks at the cluster from the node that a client would ask.
    fn see<T>(&self, look: impl FnOnce(Sight<'_>) -> T) -> Option<T> {
        let world = self.stage.sight()?;
        let machine = &world.machines[&world.spokesman()?];
        let engine = machine.engine.as_ref()?;
        let (state, vantage) = (engine.state(), Vantage::of(engine, machine.clock(world.now), Vec::new()));
        let facts = Facts { node: machine.id, name: machine.name.clone(), log_path: PathBuf::new(), lab: true };
        Some(look(Sight { state, vantage: &vantage, facts: &facts, peers: &BTreeMap::new() }))
    }

    /// The present picture, as the stream of a lab brings it. Without a node that runs there is only the lab's part.
    #[must_use]
    pub fn picture(&self) -> Json {
        let mut picture = self.see(|sight| json!(Snapshot::of(sight))).unwrap_or_else(|| json!({}));
        picture["Lab"] = self.lab();
        picture
    }

    fn lab(&self) -> Json {
        let Some(world) = self.stage.sight() else { return Json::Null };
        let process = |machine: &Machine| match (&machine.engine, machine.frozen) {
            (None, _) => "stopped",
            (Some(_), true) => "paused",
            (Some(_), false) => "running",
        };
        let node = |machine: &Machine| json!({ "Name": machine.name, "Process": process(machine), "StorageCut": world.storage_cuts.contains(&machine.id) });
        let machines = || world.machines.values();
        let pairs = machines().flat_map(|a| machines().filter(move |b| b.id != a.id).map(move |b| (a, b)));
        let links =
            pairs.map(|(a, b)| json!({ "From": a.name, "To": b.name, "Cut": world.cuts.contains(&(a.id, b.id)) }));
        json!({ "Nodes": machines().map(node).collect::<Vec<_>>(), "Links": links.collect::<Vec<_>>() })
    }

    /// What the page asks of objects beside the picture.
    ///
    /// # Errors
    /// The simulation does not answer that, or there is no such object.
    pub fn get(&self, path: &str) -> Result<Json, Refusal> {
        let unknown = || Refusal::new(code::ERROR_FILE_NOT_FOUND, format!("The simulation does not answer {path}."));
        let parts: Vec<String> = path
            .split('?')
            .next()
            .unwrap_or("")
            .split('/')
            .skip(1)
            .map(|part| percent_decode_str(part).decode_utf8_lossy().into_owned())
            .collect();
        let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
        let answer = self.see(|sight| {
            let state = sight.state;
            let of = |object| json!(properties(sight, &object));
            Ok(match parts[..] {
                ["groups", name, "placement"] => json!(PlacementView::of(state, names::group(state, name)?)),
                ["groups", name, "properties"] => of(Object::Group(names::group(state, name)?.id)),
                ["nodes", name, "properties"] => of(Object::Node(names::node(state, name)?.id)),
                ["resources", name, "properties"] => of(Object::Resource(names::resource(state, name)?.id)),
                ["resources", _, "parameters"] => json!({}),
                ["cluster", "properties"] => of(Object::Cluster),
                _ => return Err(unknown()),
            })
        });
        answer.unwrap_or_else(|| Err(unknown()))
    }
}
