//! `cluster names` and `cluster update-functional-level`.

use anyhow::Result;

use crate::output;
use crate::session::Session;

/// Update-ClusterFunctionalLevel.
pub(crate) async fn update_functional_level(session: &Session) -> Result<()> {
    let accepted = session.client.update_functional_level().await?;
    let cluster = session.client.cluster().await?;
    session.print(&accepted, || {
        format!("The functional level is already {}.\n", cluster.functional_level)
    })
}

pub(crate) async fn list_network_names(session: &Session) -> Result<()> {
    let names = session.client.network_names().await?;
    let rows = names.iter().map(|n| {
        [n.name.clone(), n.addresses.join(", "), n.owner_node.clone(), n.resource.clone()]
    });
    session.print(&names, || output::table(&["Name", "Addresses", "OwnerNode", "Resource"], rows))
}
