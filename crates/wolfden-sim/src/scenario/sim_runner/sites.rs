//! The sites of a scenario in the simulated world.

use wolfden_api::NodeId;
use wolfden_api::object::Object;
use wolfden_engine::Topology;
use wolfden_engine::state::properties::common::node::FAULT_DOMAIN_ID;

use super::SimRunner;
use super::error::SimError;
use crate::world::World;

impl SimRunner {
    /// Creates a site, and sets the `FaultDomainId` of its nodes. A node that is already there
    /// keeps its rack.
    pub(super) fn create_site(&mut self, site: &str, names: &[String]) -> Result<(), SimError> {
        let mut nodes: Vec<NodeId> =
            names.iter().map(|name| self.find_node(name)).collect::<Result<_, _>>()?;
        self.world()?.sites_mut().add_site(site);
        let present = self.world()?.sites().nodes_at(site);
        nodes.retain(|node| !present.contains(node));

        let values = [(FAULT_DOMAIN_ID.to_owned(), site.to_owned())];
        for node in nodes {
            self.set_properties(Object::Node(node), &values)?;
        }
        Ok(())
    }

    pub(super) fn place_device(&mut self, device: &str, site: &str) -> Result<(), SimError> {
        let resource = self.world()?.find_resource(device)?;
        self.world()?.sites_mut().place_device(site, resource);
        Ok(())
    }
}

/// The sites of a world with the names of their nodes, for the parser.
pub(super) fn named_sites(world: &World) -> Topology<String, String> {
    let mut named = Topology::default();
    for site in world.sites().sites() {
        let machines =
            world.sites().nodes_at(site).into_iter().filter_map(|id| world.machines().get(&id));
        named.place_nodes(site, machines.map(|machine| machine.name.clone()));
    }
    for (a, b, quality) in world.sites().links() {
        named.set_quality(a, b, quality);
    }
    named
}
