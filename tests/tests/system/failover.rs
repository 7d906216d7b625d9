//! When the owner of a group dies, its address answers from exactly one other node. `cargo xtask bench` says how soon.

use wolfden_tests::web_failover::{Death, outage};

#[test]
fn a_client_is_served_by_one_other_node_after_the_owner_dies() {
    for (owner_leads, death) in [(true, Death::Button), (false, Death::Button), (true, Death::KillNine)] {
        // The assertions are inside.
        let _ = outage(owner_leads, death);
    }
}
