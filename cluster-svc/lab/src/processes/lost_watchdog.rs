//! Fences a node that has lost both its watchdog and its Cluster service.
//!
//! A working service replaces its watchdog at once. If the service is dead or hangs, nothing on the
//! node would stop the resources before another node starts them. The lab does not know the
//! watchdog's deadlines, so it does not wait for them.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tokio::net::unix::pipe;
use wolfden_node::process_files;
use wolfden_node::process_files::NodeProcess;
use wolfden_os::{extras, process_info};

use crate::state::LabState;
use crate::state::node::LabNode;

/// A service that has not replaced its watchdog within this lab time is taken to hang. A lab's
/// lease is twice as long.
const REPLACEMENT_TIMEOUT_MS: u64 = 400;

const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// Watches the watchdogs of the service with this process id, until the last of them has exited.
pub(crate) async fn watch(lab: Arc<LabState>, name: String, service: u32) {
    let Some(run_dir) = lab.state().members.get(&name).map(LabNode::run_dir) else { return };
    let service_pid = service.cast_signed();
    let mut lost_at_ms = lab.clock_keeper.now_ms();
    let mut needs_fencing = true;

    loop {
        let current_service = lab.state().members.get(&name).and_then(LabNode::process_id);
        if current_service.is_some_and(|current| current != service) || lab.folder.is_gone() {
            return;
        }

        // These are listed first, so that they cannot include the monitors of a watchdog that
        // starts meanwhile.
        let resources = process_files::resource_processes(&run_dir);
        if let Some(watchdog) = find_watchdog(&run_dir) {
            wait_for_exit(watchdog).await;
            lost_at_ms = lab.clock_keeper.now_ms();
            // A watchdog that has finished its work removes its PID file.
            needs_fencing = process_files::is_recorded(&run_dir, watchdog);
            continue;
        }

        let is_service_lost = current_service.is_none()
            || process_info::is_frozen(service_pid)
            || lab.clock_keeper.now_ms() - lost_at_ms >= REPLACEMENT_TIMEOUT_MS;
        if is_service_lost && needs_fencing {
            needs_fencing = false;
            let killed = resources.kill_if(process_info::is_running);
            if !killed.is_empty()
                && lab.state().members.get(&name).is_some_and(|node| !node.is_down_on_purpose)
            {
                let text = format!(
                    "{name} has lost its Cluster service and its watchdog, so its resources were \
                     killed"
                );
                lab.emit_warning(text, Some(&name));
            }
        }

        if current_service.is_none() {
            return;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn find_watchdog(run_dir: &Path) -> Option<i32> {
    let mut recorded = process_files::service_and_watchdog(run_dir).into_iter();
    recorded.find(|process| matches!(process, NodeProcess::Watchdog(_))).map(NodeProcess::pid)
}

async fn wait_for_exit(pid: i32) {
    // The descriptor is not a pipe, but it is only waited for, and tokio's general type requires
    // unsafe code.
    if let Some(Ok(notifier)) =
        extras::exit_notifier(pid).map(pipe::Receiver::from_owned_fd_unchecked)
    {
        // After an error, the loop below waits instead.
        let _ = notifier.readable().await;
    }
    while process_info::start_time(pid).is_some() {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}
