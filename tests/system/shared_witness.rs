//! The witness of two machines: on a third one without a common file system, on storage that is
//! only called shared, and on storage that hangs.

use std::fs;
use std::path::Path;
use std::time::Duration;

use serde_json::Value;
use wolfden_test_requirements::requires;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::virtual_hosts::{Machine, Network};
use wolfden_tests::{artifacts, eventually};

use crate::secret_rotation::are_up;

const TIMEOUT: Duration = Duration::from_secs(120);
const START: &str = "systemctl enable --now wolfden";
const LOG: &str = "cat /var/lib/wolfden/node/log/cluster.log";
const SHARE_WITNESS: &str =
    "cluster resource create W --group 'Cluster Group' --type 'File Share Witness' --param SharePath=witness
                             cluster resource online W --wait
                             cluster quorum set --file-share-witness W";
/// A FUSE file system whose server never answers, over the shared directory.
const HANG: &str = "exec 3<>/dev/fuse
                    mount -i -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 hung /var/lib/wolfden/shared
                    setsid sleep infinity >/dev/null 2>&1 &";

/// Starts a machine whose /var/lib survives a loss of power.
fn boot(network: &Network, test_dir: &TestDir, number: u8) -> Machine {
    // The port of the machine that has died may still be there.
    let _ = network.switch.run(&format!("ip link del port{number}"));
    let machine = network.boot(number);
    let disk = test_dir.path().join(format!("disk{number}"));
    fs::create_dir_all(&disk).expect("the folder can be created");
    machine.run_ok(&format!("mount --bind {} /var/lib", disk.display()));
    machine
}

fn form_cluster(first: &Machine, second: &Machine) {
    first.run_ok(&format!("cluster node run --setup --listen 10.0.0.1\n{START}"));
    first.run_with_retry("cluster properties SameSubnetThreshold=5");
    let token = first.run_with_retry("cluster node token");
    second
        .run_ok(&format!("cluster node join {} --setup --listen 10.0.0.2\n{START}", token.trim()));
    first.wait_for_output("cluster node list", TIMEOUT, |list| are_up(list, &["n1", "n2"]));
}

fn wait_for_quorum(machine: &Machine, condition: impl Fn(&Value) -> bool) -> Value {
    let parse = |text: &str| serde_json::from_str::<Value>(text).unwrap_or_default();
    parse(
        &machine
            .wait_for_output("cluster quorum show --json", TIMEOUT, |text| condition(&parse(text))),
    )
}

fn has_three_votes(quorum: &Value) -> bool {
    quorum["Present"] == 3 && quorum["Witness"]["NotReachedBy"].is_null()
}

/// Whether this node is said not to reach the witness, for a reason that contains `part`.
fn has_problem(quorum: &Value, node: &str, part: &str) -> bool {
    let mut nodes = quorum["Witness"]["NotReachedBy"].as_array().into_iter().flatten();
    nodes.any(|entry| {
        entry["Node"] == node
            && entry["Problem"].as_str().is_some_and(|problem| problem.contains(part))
    })
}

fn lines(file: &Path) -> Vec<String> {
    fs::read_to_string(file).unwrap_or_default().lines().map(str::to_owned).collect()
}

/// The line of `docs/guides/cloud-witness.md` that begins like this.
fn documented(start: &str) -> String {
    let page = lines(&artifacts::root().join("docs/guides/cloud-witness.md"));
    page.into_iter().find(|line| line.starts_with(start)).expect(start)
}

/// Starts an application in the cluster that appends the name of its run to `runs`, and a client
/// outside that writes values through both nodes in turn and appends the names of those that were
/// acknowledged to `acknowledged`.
fn start_workload(network: &Network, node: &Machine, runs: &Path, acknowledged: &Path) {
    let script = runs.with_extension("sh");
    let text = format!(
        "run=$(hostname)-$(date +%s%N)\nwhile :; do echo $run >>{}; sleep 0.1; done\n",
        runs.display()
    );
    fs::write(&script, text).expect("the file can be written");
    node.run_ok(&format!(
        "cluster group create App
         cluster resource create Writer --group App --type 'Generic Application' --param 'CommandLine=sh {}'
         cluster group online App --wait",
        script.display()
    ));
    network.switch.run_ok(&format!(
        "export CLUSTER_TOKEN={}
         for ((i = 0; ; i++)); do
             if timeout 5 cluster --cluster https://10.0.0.$((i % 2 + 1)):7820 registry set 'Software\\Ledger' entry-$i-x 1
             then echo entry-$i-x >>{}; fi
             sleep 0.7
         done >/dev/null 2>&1 &",
        node.run_ok("cluster token").trim(),
        acknowledged.display()
    ));
}

#[requires(namespaces, network_tools)]
#[test]
fn each_of_two_nodes_and_their_witness_server_dies_in_turn() {
    let test_dir = TestDir::new();
    let network = Network::new(test_dir.path());
    let mut machines: Vec<Machine> =
        (1..=3).map(|number| boot(&network, &test_dir, number)).collect();
    let serve = |machine: &Machine| {
        machine.run_ok(&format!(
            "{} >/var/lib/wolfden.out 2>&1 &",
            documented("cluster witness serve")
        ));
        machine.wait_for_output("curl -si http://10.0.0.3:10000/", TIMEOUT, |text| {
            text.contains("403")
        });
    };
    serve(&machines[2]);
    form_cluster(&machines[0], &machines[1]);
    let disk = format!("cat {}", test_dir.path().join("disk3").display());
    machines[0].run_ok(&documented("ssh n3 cat").replace("ssh n3 cat /var/lib", &disk));
    let (runs, acknowledged) = (test_dir.path().join("runs"), test_dir.path().join("acknowledged"));
    start_workload(&network, &machines[0], &runs, &acknowledged);
    let wait_for_progress = |when: &str| {
        // One write may have been answered before.
        let before = [&runs, &acknowledged].map(|file| lines(file).len() + 2);
        eventually(
            || format!("progress {when}"),
            || lines(&runs).len() > before[0] && lines(&acknowledged).len() > before[1],
        );
    };

    // The server dies between the nodes, so the second one depends on what it has kept.
    for (index, number) in [(0, 1), (2, 3), (1, 2)] {
        if number != 3 {
            let (node, name) = (&machines[index], &machines[index].name);
            node.run_with_retry(&format!(
                "cluster group move App {name} --wait; cluster group move 'Cluster Group' {name} \
                 --wait"
            ));
            wait_for_quorum(node, |quorum| {
                has_three_votes(quorum) && quorum["Witness"]["HostNode"] == *name
            });
        }
        wait_for_progress("with all three");
        machines.remove(index).power_off();
        if number == 3 {
            wait_for_quorum(&machines[0], |quorum| {
                has_problem(quorum, "n1", "") && quorum["Present"] == 2
            });
        }
        wait_for_progress(&format!("without n{number}"));
        machines.insert(index, boot(&network, &test_dir, number));
        if number == 3 {
            serve(&machines[2]);
            wait_for_quorum(&machines[0], |quorum| {
                !has_problem(quorum, "n1", "") && !has_problem(quorum, "n2", "")
            });
            let online =
                "cluster resource online 'Cloud Witness' --wait; cluster quorum show --json";
            let is_back = |text: &str| text.contains("\"Healthy\": true");
            machines[0].wait_for_output(online, TIMEOUT, is_back);
        } else {
            machines[index].run_ok(START);
        }
        machines[..2].iter().for_each(|node| drop(wait_for_quorum(node, has_three_votes)));
    }

    let written = lines(&acknowledged);
    for node in &machines[..2] {
        let ledger = node.run_with_retry("cluster --consistent registry get 'Software\\Ledger'");
        let lost: Vec<&String> = written.iter().filter(|entry| !ledger.contains(*entry)).collect();
        assert!(lost.is_empty(), "{} has lost {lost:?}", node.name);
    }
    let mut turns = lines(&runs);
    turns.dedup();
    assert!(turns.len() >= 3, "it has failed over twice: {turns:?}");
    let is_first = |(index, run): (usize, &String)| !turns[..index].contains(run);
    assert!(
        turns.iter().enumerate().all(is_first),
        "a run wrote after the next had begun: {turns:?}"
    );
}

#[requires(namespaces, network_tools)]
#[test]
fn witness_that_is_not_shared_gets_no_vote_wherever_it_is_hosted() {
    let test_dir = TestDir::new();
    let network = Network::new(test_dir.path());
    let (first, second) = (network.boot(1), network.boot(2));
    form_cluster(&first, &second);
    first.run_ok(SHARE_WITNESS);
    let quorum = wait_for_quorum(&first, |quorum| has_problem(quorum, "n2", "not shared"));
    assert!(quorum["Votes"] == 1 && quorum["Witness"]["Healthy"] == false, "{quorum}");
    let shown = first.run_ok("cluster quorum show");
    assert!(
        shown.contains("n2 cannot count on the witness")
            && shown.contains("not reachable from every node"),
        "{shown}"
    );
    second
        .wait_for_output(LOG, TIMEOUT, |log| log.contains("This node cannot count on the witness"));

    // Now each machine has a store of the witness, and has seen a host write there.
    first.run_ok("cluster group move 'Cluster Group' n2 --wait");
    wait_for_quorum(&first, |quorum| {
        quorum["Witness"]["HostNode"] == "n2" && has_problem(quorum, "n1", "is shared")
    });
    let log = first.run_ok(LOG);
    assert!(
        log.contains("witness votes on node 'n2'") && !log.contains("witness has a vote now"),
        "{log}"
    );
}

#[requires(namespaces, network_tools, fuse)]
#[test]
fn storage_that_hangs_is_reported_and_blocks_neither_commands_nor_a_start() {
    let test_dir = TestDir::new();
    let network = Network::new(test_dir.path());
    let (first, second) = (boot(&network, &test_dir, 1), boot(&network, &test_dir, 2));
    for machine in [&first, &second] {
        machine.run_ok(&format!(
            "mkdir -p -m 700 {0} /var/lib/wolfden /var/lib/wolfden/shared; mount --bind {0} \
             /var/lib/wolfden/shared",
            test_dir.path().join("common").display()
        ));
    }
    form_cluster(&first, &second);
    first.run_ok(SHARE_WITNESS);
    wait_for_quorum(&first, |quorum| {
        has_three_votes(quorum) && quorum["Witness"]["HostNode"] == "n1"
    });
    let warnings = |log: &str| log.matches("/var/lib/wolfden/shared hangs on this node").count();

    first.run_ok(HANG);
    first.wait_for_output(LOG, TIMEOUT, |log| {
        warnings(log) == 1 && log.contains("cannot count on the witness")
    });
    let quorum = wait_for_quorum(&second, |quorum| has_problem(quorum, "n1", "does not answer"));
    assert!(
        quorum["Witness"]["HostNode"] != "n1" || quorum["Witness"]["Healthy"] == false,
        "{quorum}"
    );
    first.run_with_retry(
        "timeout 20 cluster node list; timeout 20 cluster registry set 'Software\\App' Before 1",
    );

    first.power_off();
    let first = boot(&network, &test_dir, 1);
    first.run_ok(HANG);
    first.run_ok(START);
    first.wait_for_output(LOG, TIMEOUT, |log| warnings(log) == 2);
    first.wait_for_output("timeout 20 cluster node list", TIMEOUT, |list| {
        are_up(list, &["n1", "n2"])
    });
    first.run_with_retry("timeout 20 cluster registry set 'Software\\App' After 1");
}
