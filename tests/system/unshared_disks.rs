//! A Physical Disk on machines that have no common file system, and one whose file system hangs.

use std::time::Duration;

use wolfden_test_requirements::requires;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::virtual_hosts::Network;

use crate::secret_rotation::form_cluster;

const TIMEOUT: Duration = Duration::from_secs(120);
const LOG: &str = "cat /var/lib/wolfden/node/log/cluster.log";

#[requires(namespaces, network_tools)]
#[test]
fn disk_does_not_fail_over_to_an_empty_folder() {
    let test_dir = TestDir::new();
    let network = Network::new(test_dir.path());
    let machines = form_cluster(&network, 2);
    let (first, second) = (&machines[0], &machines[1]);
    first.run_ok(
        "cluster group create Data\n\
         cluster resource create Disk --group Data --type 'Physical Disk' --param DiskPath=data\n\
         cluster resource properties Disk RestartAction=0\n\
         cluster group move Data n1 --wait || true\ncluster group online Data --wait\n\
         echo kept >/var/lib/wolfden/shared/mounts/n1/data/file",
    );
    assert!(!first.run("cluster group move Data n2 --wait").status.success());
    let log = second.wait_for_output(LOG, TIMEOUT, |log| log.contains("has no signature"));
    assert!(log.contains("event 1034") && !log.contains("the disk is mounted"), "{log}");
    first.run_ok(
        "cluster group offline Data --wait\ncluster group move Data n1 --wait || true\n\
         cluster group online Data --wait",
    );
    assert_eq!(first.run_ok("cat /var/lib/wolfden/shared/mounts/n1/data/file"), "kept\n");

    // The command that the message names accepts the other disk.
    let accept = log
        .split_once("accept the new one: ")
        .and_then(|(_, rest)| rest.split_inclusive("DeviceSignature").next());
    first.run_ok(&format!(
        "cluster group offline Data --wait\n{}\ncluster group move Data n2 --wait\n\
         cluster group online Data --wait",
        accept.expect("the message has advice")
    ));
    second.run_ok("test -d /var/lib/wolfden/shared/mounts/n2/data/");
}

#[requires(namespaces, network_tools, fuse)]
#[test]
fn disk_that_hangs_is_reported_and_blocks_no_command() {
    let test_dir = TestDir::new();
    let network = Network::new(test_dir.path());
    let machines = form_cluster(&network, 1);
    let machine = &machines[0];
    machine.run_ok(
        "mkdir /var/lib/disk\ncluster group create Data\n\
         cluster resource create Disk --group Data --type 'Physical Disk' --param \
         DiskPath=/var/lib/disk\n\
         cluster resource properties Disk LooksAlivePollInterval=1000 IsAlivePollInterval=1000 \
         RestartAction=0\n\
         cluster group online Data --wait",
    );
    // A FUSE file system whose server never answers.
    machine.run_ok(
        "exec 3<>/dev/fuse\n\
         mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 hung /var/lib/disk\n\
         setsid sleep infinity >/dev/null 2>&1 &",
    );
    machine.wait_for_output(LOG, TIMEOUT, |log| log.contains("the disk hangs on n1"));
    machine.wait_for_output("cluster resource list", TIMEOUT, |list| {
        list.lines().any(|line| line.starts_with("Disk") && line.contains("Failed"))
    });
    machine.run_ok(
        "cluster group offline Data --wait\ncluster group create Other\n\
         cluster resource create Second --group Other --type 'Physical Disk' --param \
         DiskPath=second\n\
         cluster group online Other --wait",
    );
    assert!(!machine.run("cluster group online Data --wait").status.success());

    machine.run_ok("pkill -f '^[s]leep infinity'; umount -l /var/lib/disk");
    machine.run_with_retry("cluster group online Data --wait");
}
