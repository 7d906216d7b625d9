//! When the owner of a group dies, its address answers from exactly one other node.
//! `cargo xtask bench` says how soon.

use wolfden_tests::web_failover::{KillMethod, measure_outage};

#[test]
fn exactly_one_node_serves_clients_after_owner_dies() {
    for (owner_leads, kill_method) in
        [(true, KillMethod::LabKill), (false, KillMethod::LabKill), (true, KillMethod::Sigkill)]
    {
        // `measure_outage` makes the assertions.
        let _ = measure_outage(owner_leads, kill_method);
    }
}
