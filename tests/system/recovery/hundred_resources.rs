//! A lab with a hundred resources restarts. `cargo xtask bench` measures the time and memory of the
//! same run.

use wolfden_tests::hundred_resources;
use wolfden_tests::test_dir::TestDir;

#[test]
fn hundred_resources_come_online_after_restart() {
    let test_dir = TestDir::new();
    let (lab, _) = hundred_resources::restart(&test_dir);
    lab.shutdown();
}
