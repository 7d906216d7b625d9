//! The process of a node whose cluster was stopped: it waits for `cluster start`
//! (`wolfden_node::net::start_request`).

use wolfden_node::clock::Clock;
use wolfden_node::fencing::ServiceLock;
use wolfden_node::log::LogWriter;
use wolfden_node::net::start_request::{self, StartMode};
use wolfden_node::store::identity::Identity;
use wolfden_node::store::node_dirs::NodeDirs;

use super::error::{BootstrapError, ServiceError};
use super::{RunOptions, listen_addresses, print_line};

/// Waits until a start is requested. `stopped` are the incarnations that stopped with the cluster.
pub(super) async fn wait_for_start(
    options: &RunOptions,
    stopped: &[u64],
) -> Result<StartMode, ServiceError> {
    let folders = NodeDirs::create(&options.dir).map_err(ServiceError::at_path(&options.dir))?;
    let log_file = folders.log_file();
    let (log, _log_thread) =
        LogWriter::open(&log_file, Clock::start()).map_err(ServiceError::at_path(&log_file))?;
    let _lock = ServiceLock::acquire(&folders.run, false, &log).await?;

    let identity = Identity::load(&folders.directory)?;
    let identity = identity
        .ok_or_else(|| BootstrapError::NotMember { directory: folders.directory.clone() })?;
    let listener = listen_addresses::bind(options.listen, identity.address.parse().ok()).await?;

    let text = "The cluster has stopped. This process is waiting for `cluster start` on one of its \
        machines.";
    log.info("CS", text.into());
    print_line(text);
    Ok(start_request::wait_in_standby(listener, identity, stopped.to_vec(), log).await)
}
