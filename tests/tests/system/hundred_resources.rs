//! `cargo xtask bench` measures the time and memory of this.

use wolfden_tests::ground::Ground;
use wolfden_tests::hundred_resources;

#[test]
fn a_hundred_resources_come_online_again_when_the_cluster_restarts() {
    let ground = Ground::new();
    let (lab, _) = hundred_resources::restart(&ground);
    lab.end();
}
