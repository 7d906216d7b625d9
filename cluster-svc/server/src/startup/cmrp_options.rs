//! The `--cmrp` options of a node on its own machine. They are kept in its folder, because systemd
//! starts it without any.

use std::io;
use std::path::Path;

use wolfden_node::durable_file;

use super::RunOptions;
use super::error::ServiceError;
use crate::cmrp::ForeignClients;

/// The name of the file in the node's folder.
const FILE_NAME: &str = "cmrp.json";

/// The options that apply to this start. Options from the command line are used and saved; without
/// any, the saved options are used.
pub(super) fn resolve(
    options: &RunOptions,
    directory: &Path,
) -> Result<ForeignClients, ServiceError> {
    let file = directory.join(FILE_NAME);
    // Only the `cluster node` commands set `in_words`. Other launchers do not use saved options.
    if !options.in_words {
        return Ok(options.foreign.clone());
    }

    let resolved = if options.no_cmrp || options.foreign.cmrp.is_some() {
        save(&file, options.foreign.clone())
    } else {
        load(&file)
    };
    resolved.map_err(ServiceError::at_path(&file))
}

fn save(file: &Path, mut clients: ForeignClients) -> io::Result<ForeignClients> {
    clients.cmrp_users = clients.cmrp_users.map(std::path::absolute).transpose()?;
    durable_file::replace_file(file, &serde_json::to_vec_pretty(&clients)?)?;
    Ok(clients)
}

fn load(file: &Path) -> io::Result<ForeignClients> {
    match std::fs::read(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(ForeignClients::default()),
        text => Ok(serde_json::from_slice(&text?)?),
    }
}
