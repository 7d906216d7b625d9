//! Namesakes, copies and clones of a member that is cut off and still runs a group.

use std::time::Duration;

use wolfden_test_requirements::requires;
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::virtual_hosts::{Machine, Network};

use crate::secret_rotation::{are_up, form_cluster};

const TIMEOUT: Duration = Duration::from_secs(120);
const APPLICATION: &str = "pgrep -f '^[s]leep 100000' || true";
const HARDWARE_ID: &str = "/sys/class/dmi/id/product_uuid";

fn assert_refused(machine: &Machine, command: &str, reason: &str) {
    let output = machine.run(command);
    let text = combined_output(&output);
    assert!(!output.status.success() && text.contains(reason), "{command}\n{text}");
}

#[requires(namespaces, network_tools)]
#[test]
fn member_is_replaced_only_on_request_and_once_it_runs_nothing() {
    let test_dir = TestDir::new();
    let network = Network::new(test_dir.path());
    let machines = form_cluster(&network, 3);
    let (member, old, new) = (&machines[0], &machines[2], network.boot(4));
    new.run_ok(&format!(
        "hostname n3; mount -t tmpfs none /sys/class; mkdir -p /sys/class/dmi/id; echo A \
         >{HARDWARE_ID}"
    ));
    member.wait_for_output("cluster quorum show", TIMEOUT, |text| {
        text.contains("Quorum requires 2 of 3")
    });
    member.run_ok(
        "cluster group create VM\ncluster group properties VM ResiliencyPeriod=20\n\
         cluster resource create Guest --group VM --type 'Generic Application' --param \
         'CommandLine=sleep 100000'\n\
         cluster group move VM n3 --wait\ncluster group online VM --wait",
    );
    assert_ne!(old.run_ok(APPLICATION), "");
    let join = format!("cluster node join {} --setup", member.run_ok("cluster node token").trim());
    let copy = test_dir.path().join("copy").display().to_string();
    old.run_ok(&format!(
        "mkdir {copy}; cp -a /var/lib/wolfden/node/{{identity.json,store}} {copy}"
    ));
    network.switch.run_ok("ip link set port3 nomaster");
    member.wait_for_output("cluster node list", TIMEOUT, |list| {
        are_up(list, &["n1", "n2"]) && !are_up(list, &["n3"])
    });

    // By host name, by number, with an empty folder, and with a copy of the member's.
    let join_new = format!("{join} --listen 10.0.0.4");
    assert_refused(&new, &join_new, "add --replace");
    assert_refused(&new, &format!("{join_new} --name 3"), "the number of node 'n3'");
    assert_refused(&new, &format!("{join_new} --rebuild"), "add --replace");
    assert_refused(
        &new,
        &format!("cluster node run --setup --listen 10.0.0.4 --dir {copy}"),
        "--replace",
    );
    assert_refused(&new, &format!("{join_new} --rebuild --dir {copy}"), "add --replace");
    assert_refused(&new, &format!("{join_new} --replace --name n7"), "no node 'n7' to replace");

    new.run_ok(&format!("{join_new} --replace"));
    assert_eq!(old.run_ok(APPLICATION), "", "the machine that was replaced runs nothing");

    // An image of a disk has the very same files, on other hardware.
    new.run_ok(&format!("echo B >{HARDWARE_ID}"));
    assert_refused(&new, "cluster node run --setup", "comes from another machine");
    new.run_ok(&format!("echo A >{HARDWARE_ID}; systemctl enable --now wolfden"));
    member.wait_for_output("cluster node list", TIMEOUT, |list| are_up(list, &["n1", "n2", "n3"]));

    // The old machine is told what has happened, and does not take its place back.
    network.switch.run_ok("ip link set port3 master br0");
    old.wait_for_output("cluster status", TIMEOUT, |text| {
        text.contains("n3 IS NOT A MEMBER") && text.contains("cluster node join")
    });
    old.wait_for_output("cat /var/lib/wolfden.out", TIMEOUT, |output| {
        output.contains("no longer a member")
    });
    old.run_ok("pkill -KILL -f '[c]luster service'");
    old.wait_for_output("pgrep -f '[c]luster (service|monitor)' || true", TIMEOUT, str::is_empty);
    assert_refused(old, &format!("{join} --rebuild"), "already a member, at 10.0.0.4");
}
