//! Opens a connection to a named cluster (reference 08.1). [`wolfden_client::resolver`] defines the
//! accepted names.

use wolfden_api::codes::win32::{EPT_S_NOT_REGISTERED, RPC_S_SERVER_UNAVAILABLE};
use wolfden_client::discovery::{is_standalone, local_endpoint, recorded_labs};
use wolfden_client::resolver::{self, Error};
use wolfden_client::session::Session;

/// Connects with the cluster of that name; `None` is the local one.
///
/// # Errors
/// `EPT_S_NOT_REGISTERED` if there is no local cluster; `RPC_S_SERVER_UNAVAILABLE` if the cluster
/// does not respond or no cluster has the name.
pub(crate) fn open(name: Option<&str>) -> Result<Session, u32> {
    open_with_node(name).map(|(session, _)| session)
}

/// Like [`open`], but also returns the node that the name leads to. The session asks that node
/// first.
pub(crate) fn open_with_node(name: Option<&str>) -> Result<(Session, Option<String>), u32> {
    let name = match name.filter(|name| !name.is_empty() && !resolver::is_this_computer(name)) {
        None => local_endpoint().ok_or(EPT_S_NOT_REGISTERED)?,
        // A library under test must not find the user's labs.
        Some(name) if is_standalone() && !resolver::is_address(name) => {
            return Err(RPC_S_SERVER_UNAVAILABLE);
        }
        Some(name) => name.to_owned(),
    };

    let destination = resolver::resolve(&name, recorded_labs).map_err(|error| match error {
        Error::Unknown { .. } => RPC_S_SERVER_UNAVAILABLE,
        Error::Unreachable { code, .. } => code,
    })?;

    let node = destination.find_node();
    Ok((Session::open(&destination.address, node.as_deref())?, node))
}
