//! The startup message about the emulated Windows version, and how the lab's timing differs.

use wolfden_api::rpc::Kind;
use wolfden_engine::state::properties::common::cluster::{
    SAME_SUBNET_DELAY, SAME_SUBNET_THRESHOLD,
};
use wolfden_engine::state::properties::{self, Profile, Timing};
use wolfden_view::ClusterView;

/// Returns the lines to print. An existing cluster keeps the version and the timing that it was
/// formed with, whatever is `requested` now.
pub(super) fn describe(cluster: &ClusterView, requested: Profile) -> Vec<String> {
    let version = cluster.windows_version;
    let default = |name| {
        properties::find(Kind::Cluster, name)
            .and_then(|p| p.default_in(version))
            .unwrap_or_default()
    };
    let real_ms = default(SAME_SUBNET_DELAY) * default(SAME_SUBNET_THRESHOLD);
    let is_faster = cluster.detection_ms < real_ms;

    let mut lines = vec![match is_faster {
        true => format!(
            "It emulates {version}, but declares an unresponsive node down after {} ms instead of \
             {real_ms} (see --timing).",
            cluster.detection_ms
        ),
        false => format!("It emulates {version}."),
    }];

    let has_other_version = requested.windows.is_some_and(|wanted| wanted != version);
    let has_other_timing =
        requested.timing.is_some_and(|wanted| (wanted == Timing::Lab) != is_faster);
    if has_other_version || has_other_timing {
        lines.push(
            "--windows and --timing apply only to a new cluster, but this folder already contains \
             a cluster; use another --dir"
                .to_owned(),
        );
    }
    lines
}
