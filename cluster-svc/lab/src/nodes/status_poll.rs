//! The lab polls its nodes, so that its proxy knows where to forward requests. An idle lab polls
//! rarely.

use std::sync::Arc;
use std::time::Duration;

use crate::discovery;
use crate::nodes::arbitration_observer::RecordReader;
use crate::nodes::{evictions, health, paths};
use crate::state::LabState;
use crate::state::node::{LabNode, ServiceProcess};

/// How often the nodes are polled.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// After so many rounds without a client or a change the lab is idle.
const POLLS_UNTIL_IDLE: u32 = 6;

/// How much longer an idle lab waits between rounds. A client or a change ends the wait.
const IDLE_DELAY: Duration = Duration::from_secs(10);

/// Polls the nodes, sends them pending updates and observes their arbitrations, until the lab
/// stops.
pub(crate) async fn run(lab: Arc<LabState>, mut records: RecordReader) {
    let mut idle_polls = 0;
    loop {
        records.report_new(&lab);
        if let Some(newest) = health::poll_health(&lab).await {
            tokio::spawn(evictions::follow(Arc::clone(&lab), newest));
        }
        discovery::update(&lab);
        paths::push_addresses(&lab).await;
        paths::push_links(&lab).await;

        let (is_stopping, is_starting) = {
            let state = lab.state();
            let is_starting =
                |member: &LabNode| matches!(member.process, ServiceProcess::Starting(_));
            (state.is_stopping, state.members.values().any(is_starting))
        };
        if is_stopping {
            return;
        }

        tokio::time::sleep(if is_starting { health::FAST_INTERVAL } else { POLL_INTERVAL }).await;
        let pause = if idle_polls < POLLS_UNTIL_IDLE { Duration::ZERO } else { IDLE_DELAY };
        let is_used =
            is_starting || tokio::time::timeout(pause, lab.wait_for_activity()).await.is_ok();
        idle_polls = if is_used { 0 } else { idle_polls.saturating_add(1) };
    }
}
