//! Stages each disaster of `docs/guides/disaster-recovery.md` on machines in network namespaces,
//! and runs the page's commands.

use std::time::Duration;

use wolfden_test_requirements::requires;
use wolfden_tests::artifacts;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::virtual_hosts::{Machine, Network};

use crate::secret_rotation::are_up;
use crate::several_machines::commands_of;

/// A busy test machine is slow.
const TIMEOUT: Duration = Duration::from_secs(240);
const LOG: &str = "cat /var/lib/wolfden/node/log/cluster.log";
/// Ends the processes of a machine's node as a power failure would, and leaves its disk.
const CRASH: &str = "while pkill -KILL -f '[c]luster (service|monitor|guard)|^[^ ]*sleep 100000'; \
    do sleep 0.1; done";
/// Prints the process id of the group's application, if it runs on this machine.
const APPLICATION: &str = "pgrep -f '^[^ ]*sleep 100000' || true";
/// The sections of the page. Each has a test.
const SECTIONS: [&str; 7] = [
    "Reach the cluster",
    "Stop and start the cluster",
    "Force quorum",
    "Change node addresses",
    "Replace a dead machine",
    "Rebuild a damaged store",
    "Back up and restore",
];

/// A cluster whose group `App` is online. The fields end in their order.
struct Cluster {
    machines: Vec<Machine>,
    network: Network,
    test_dir: TestDir,
}

impl Cluster {
    /// Machines on which nothing is set up.
    fn boot(count: u8) -> Cluster {
        let test_dir = TestDir::new();
        let network = Network::new(test_dir.path());
        Cluster {
            machines: (1..=count).map(|number| network.boot(number)).collect(),
            network,
            test_dir,
        }
    }

    /// The cluster of the page.
    fn start() -> Cluster {
        let cluster = Cluster::boot(3);
        cluster
            .form("--cluster-address 10.0.0.100/24", |number| format!("--listen 10.0.0.{number}"));
        cluster.machines[0].run_ok(
            "cluster properties SameSubnetThreshold=8\ncluster group create App\n\
             cluster resource create Sleeper --group App --type 'Generic Application' --param \
             'CommandLine=sleep 100000'\n\
             cluster group online App --wait 240",
        );
        cluster
    }

    /// Forms a cluster of all machines, each with the options that `listen` gives for its number.
    fn form(&self, options: &str, listen: impl Fn(usize) -> String) {
        let (first, start) = (&self.machines[0], "systemctl enable --now wolfden");
        first.run_ok(&format!("cluster node run --setup {} {options}\n{start}", listen(1)));
        let token = first.run_ok("cluster node start n1 --wait 240 >&2; cluster node token");
        for (number, machine) in (1..).zip(&self.machines).skip(1) {
            machine.run_ok(&format!(
                "cluster node join {} --setup {}\n{start}",
                token.trim(),
                listen(number)
            ));
        }
        self.wait_until_all_are_up();
    }

    /// Waits until every machine has quorum and shows all nodes up, and three nodes have three
    /// votes.
    fn wait_until_all_are_up(&self) {
        let names: Vec<&str> = self.machines.iter().map(|machine| machine.name.as_str()).collect();
        for machine in &self.machines {
            machine.wait_for_output("cluster --consistent node list", TIMEOUT, |list| {
                are_up(list, &names)
            });
            if names.len() == 3 {
                machine.wait_for_output("cluster quorum show", TIMEOUT, |text| {
                    text.contains("Quorum requires 2 of 3")
                });
            }
        }
    }

    /// Waits until all nodes are up and the group is online, and checks that its application runs
    /// once.
    fn assert_recovered(&self) {
        self.wait_until_all_are_up();
        wait_until_online(&self.machines[0]);
        let running = self
            .machines
            .iter()
            .flat_map(|machine| machine.run_ok(APPLICATION).lines().next().map(drop));
        assert_eq!(running.count(), 1, "machines that run the application");
    }

    /// Runs the commands of a section, each once. `before` is called with the machine and the
    /// command.
    fn run_section(&mut self, heading: &str, mut before: impl FnMut(&mut Cluster, &str, &str)) {
        let (_, text) = sections()
            .into_iter()
            .find(|(title, _)| title == heading)
            .expect("the page has this section");
        let commands = commands_of(&text);
        assert!(!commands.is_empty(), "{heading}");
        let mut join_token = String::new();
        for (name, line) in commands {
            before(self, &name, &line);
            let line = line.replace("echo TOKEN", &format!("echo {join_token}"));
            let output: String = match name.as_str() {
                "elsewhere" => {
                    self.network.switch.run_ok(&line.replace("CLUSTER-TOKEN", &self.token()))
                }
                "each" => self.machines.iter().map(|machine| machine.run_ok(&line)).collect(),
                name => self.machine(name).run_ok(&line),
            };
            if line == "cluster node token" {
                join_token = output.trim().to_owned();
            }
        }
    }

    fn machine(&self, name: &str) -> &Machine {
        self.machines.iter().find(|machine| machine.name == name).expect("one of the machines")
    }

    fn token(&self) -> String {
        self.machines[0].run_ok("cluster token").trim().to_owned()
    }

    /// Whether another computer can list the nodes at this host with this token.
    fn admits(&self, host: &str, token: &str) -> bool {
        self.network.switch.run(&list_nodes(host, token)).status.success()
    }

    /// Waits until this node answers another computer at this host.
    fn wait_for_answer(&self, host: &str, node: &str) {
        let status =
            format!("CLUSTER_TOKEN={} cluster --cluster https://{host}:7820 status", self.token());
        self.network.switch.wait_for_output(&status, TIMEOUT, |text| {
            text.contains(&format!("Answered by {node}"))
        });
    }

    /// Puts a new machine with an empty disk in the place of this one.
    fn exchange_machine(&mut self, number: u8) {
        let index = usize::from(number) - 1;
        self.network.switch.run_ok(&format!("ip link del port{number}"));
        self.machines.remove(index).power_off();
        self.machines.insert(index, self.network.boot(number));
    }

    /// Moves all machines from the network 10.`from`.0.0 to 10.`to`.0.0.
    fn readdress(&self, interface: &str, from: u8, to: u8) {
        for (number, machine) in (1..).zip(&self.machines) {
            machine.run_ok(&format!(
                "ip addr del 10.{from}.0.{number}/24 dev {interface}; ip addr add \
                 10.{to}.0.{number}/24 dev {interface}"
            ));
        }
    }

    /// Waits until no Cluster service is left: every process is in standby, and nothing answers
    /// clients.
    fn wait_until_stopped(&self) {
        for machine in &self.machines {
            machine.wait_for_output(
                "pgrep -af '[c]luster (service|monitor|guard)'",
                TIMEOUT,
                |list| list.lines().count() == 1 && list.contains("--standby"),
            );
            let error = run_failing(machine, "cluster status");
            assert!(
                error.contains("`cluster start`") && !error.contains("cluster demo"),
                "{error}"
            );
            assert_eq!(machine.run_ok(APPLICATION), "", "{}", machine.name);
        }
    }
}

/// The headings of the page, each with its text.
fn sections() -> Vec<(String, String)> {
    let page = std::fs::read_to_string(artifacts::root().join("docs/guides/disaster-recovery.md"))
        .expect("the file is readable");
    let split = |section: &str| {
        section.split_once('\n').map(|(title, text)| (title.to_owned(), text.to_owned()))
    };
    page.split("\n## ").filter_map(split).collect()
}

fn list_nodes(host: &str, token: &str) -> String {
    format!("CLUSTER_TOKEN={token} cluster --cluster https://{host}:7820 node list")
}

fn wait_until_online(machine: &Machine) {
    machine.wait_for_output("cluster --consistent group list", TIMEOUT, |list| {
        list.lines().any(|line| line.starts_with("App") && line.contains("Online"))
    });
}

/// Runs a command that must fail, and returns what it printed.
fn run_failing(machine: &Machine, line: &str) -> String {
    let output = machine.run(&format!("{line} 2>&1"));
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(!output.status.success(), "{line}: {text}");
    text
}

/// The command in backticks that begins like this.
fn advised<'a>(text: &'a str, beginning: &str) -> &'a str {
    text.split('`')
        .find(|part| part.starts_with(beginning))
        .unwrap_or_else(|| panic!("no `{beginning}` in: {text}"))
}

#[test]
fn every_command_of_the_page_is_in_a_tested_section() {
    let sections = sections();
    let with_commands = sections.iter().filter(|(_, text)| !commands_of(text).is_empty());
    assert_eq!(with_commands.map(|(title, _)| title.as_str()).collect::<Vec<_>>(), SECTIONS);
}

#[requires(namespaces, network_tools)]
#[test]
fn cluster_answers_at_its_own_address_wherever_that_is() {
    let mut cluster = Cluster::start();
    cluster.wait_for_answer("10.0.0.100", "n1");
    cluster.run_section("Reach the cluster", |_, _, _| {});
    // Unlike `cluster`, curl checks that the certificate is for this address.
    let curl = "curl --fail --silent --cacert /var/lib/wolfden/node/authority.pem \
                -H \"Authorization: Bearer $(cluster token)\" https://10.0.0.100:7820/api/v1/nodes";
    cluster.machines[2].wait_for_output(curl, TIMEOUT, |nodes| nodes.contains("n3"));
    let stranger = "curl --silent --insecure -o /dev/null -w '%{http_code}' \
        https://10.0.0.100:7820/api/v1/nodes";
    assert_eq!(cluster.network.switch.run_ok(stranger), "401");

    cluster.machines[0].run_ok("cluster group move 'Cluster Group' n2 --wait 240");
    cluster.wait_for_answer("10.0.0.100", "n2");
    cluster.machines[0].run_ok("cluster group move 'Cluster Group' n1 --wait 240");
    cluster.wait_for_answer("10.0.0.100", "n1");
    cluster.machines.remove(0).power_off();
    cluster.wait_for_answer("10.0.0.100", "n");
}

#[requires(namespaces, network_tools)]
#[test]
fn one_command_stops_all_services_and_one_starts_them() {
    let mut cluster = Cluster::start();
    cluster.run_section("Stop and start the cluster", |cluster, _, line| {
        if line.starts_with("cluster start") {
            cluster.wait_until_stopped();
        }
    });
    cluster.assert_recovered();

    // A process that has ended can be started on its own machine only, and the error says so.
    let [n1, _, n3] = &cluster.machines[..] else { panic!("expected three machines") };
    n3.run_ok("systemctl stop wolfden");
    let error = run_failing(n1, "cluster start");
    assert!(error.contains("n2 is already running") && error.contains("10.0.0.3:3343"), "{error}");
    n3.run_ok(advised(&run_failing(n1, "cluster node start n3"), "cluster node start"));
    cluster.assert_recovered();
    assert!(run_failing(n1, "cluster node start n9").contains("no node 'n9'"));
}

/// The only voter commits the stop by itself, and ends at once.
#[requires(namespaces, network_tools)]
#[test]
fn stop_reaches_a_node_without_a_vote_even_if_the_last_messages_are_lost() {
    let cluster = Cluster::boot(2);
    cluster.form("", |number| format!("--listen 10.0.0.{number}"));
    let [n1, n2] = &cluster.machines[..] else { panic!("expected two machines") };
    n1.run_ok("cluster node properties n2 NodeWeight=0");
    n1.wait_for_output("cluster --json quorum show", TIMEOUT, |text| {
        serde_json::from_str::<serde_json::Value>(text)
            .is_ok_and(|quorum| quorum["Votes"] == 1 && quorum["Voters"][0]["Vote"] == 1)
    });
    for _ in 0..3 {
        n1.run_ok("cluster stop --wait 240");
        cluster.wait_until_stopped();
        n2.run_ok("cluster start --wait 240");
        cluster.wait_until_all_are_up();
    }
    // So long that n2 cannot be declared down in between.
    n1.run_ok("cluster properties SameSubnetThreshold=120");
    n2.run_ok(
        "nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; }; \
         add rule inet cut in tcp dport 3343 drop'",
    );
    n1.run_ok("cluster stop --wait 240");
    cluster.wait_until_stopped();
    n2.wait_for_output(LOG, TIMEOUT, |log| {
        log.contains("another node reports that the cluster has stopped")
    });
}

#[requires(namespaces, network_tools)]
#[test]
fn survivor_forces_quorum_and_the_others_return() {
    let mut cluster = Cluster::start();
    let refusal = run_failing(&cluster.machines[0], "cluster node start n1 --force-quorum");
    assert!(refusal.contains("has quorum"), "{refusal}");
    // With dynamic quorum, n1 could survive if the two did not fail at the same moment.
    cluster.machines[0]
        .run_ok("cluster properties DynamicQuorum=0\ncluster group move App n2 --wait 240");
    cluster.machines[1..].iter().for_each(|machine| drop(machine.run_ok(CRASH)));
    cluster.machines[0]
        .wait_for_output("cluster status", TIMEOUT, |text| text.contains("NO QUORUM;"));
    cluster.run_section("Force quorum", |cluster, name, _| {
        if name == "n2" {
            wait_until_online(&cluster.machines[0]);
            cluster.machines[0].run_ok("cluster registry set 'Software\\App' Note written-alone");

            let text = cluster.machines[0].run_ok("cluster status\ncluster quorum show");
            assert!(text.contains("QUORUM FORCED on n1"), "{text}");
            assert!(!text.contains("Quorum is lost"), "{text}");
        }
    });
    cluster.assert_recovered();
    assert!(
        cluster.machines[2]
            .run_ok("cluster registry get 'Software\\App'")
            .contains("written-alone")
    );
}

/// Two of three nodes would have quorum, were it not prevented. They log what to do then.
#[requires(namespaces, network_tools)]
#[test]
fn prevented_nodes_form_no_cluster_until_the_advice_of_their_log_is_followed() {
    let cluster = Cluster::start();
    let [n1, n2, n3] = &cluster.machines[..] else { panic!("expected three machines") };
    n1.run_ok("cluster stop --wait 240");
    cluster.wait_until_stopped();
    n1.run_ok("cluster node start n2 --prevent-quorum");
    n3.run_ok(CRASH);
    n3.run_ok("cluster node start n3 --prevent-quorum");
    let marker = "if they are permanently lost: ";
    let log = n3.wait_for_output(LOG, TIMEOUT, |log| log.contains(marker));
    for machine in [n2, n3] {
        assert!(machine.run_ok("cluster status").contains("NO QUORUM"), "{}", machine.name);
    }
    let (_, advice) = log.rsplit_once(marker).expect("it was just found");
    let advice: String =
        advice.chars().take_while(|c| c.is_ascii_alphanumeric() || " -".contains(*c)).collect();
    n3.run_ok(&advice.replace("NAME", "n3"));
    n3.wait_for_output("cluster --consistent node list", TIMEOUT, |list| {
        are_up(list, &["n2", "n3"])
    });
}

#[requires(namespaces, network_tools)]
#[test]
fn machines_with_new_addresses_find_each_other() {
    let mut cluster = Cluster::start();
    cluster.readdress("eth0", 0, 2);
    cluster.network.switch.run_ok("ip addr add 10.2.0.254/24 dev br0");
    cluster.run_section("Change node addresses", |cluster, name, line| {
        if name == "n2" && line.contains("--listen") {
            let error = run_failing(cluster.machine(name), "cluster node run");
            assert!(
                error.contains("cluster node run --setup --listen") && error.contains("--peer"),
                "{error}"
            );
        }
    });
    cluster.assert_recovered();
    cluster.wait_for_answer("10.2.0.100", "n");
    let interfaces = cluster.machines[0].run_ok("cluster --json interface list");
    assert!(interfaces.contains("10.2.0.3") && !interfaces.contains("10.0.0."), "{interfaces}");
    // n2 and n3 were never told of each other, and remember what they have learnt.
    cluster.machines[1].run_ok("cluster stop --wait 240");
    cluster.wait_until_stopped();
    cluster.machines[1].run_ok("cluster start --wait 240");
}

#[requires(namespaces, network_tools)]
#[test]
fn machines_get_new_addresses_on_two_networks() {
    let cluster = Cluster::boot(3);
    cluster.network.add_second_network(&cluster.machines);
    cluster.form("", |number| format!("--listen 10.0.0.{number} --listen 10.1.0.{number}"));
    let n1 = &cluster.machines[0];
    n1.wait_for_output("cluster interface list", TIMEOUT, |list| list.matches(" Up").count() == 6);
    n1.run_ok("cluster stop --wait 240");
    cluster.wait_until_stopped();
    cluster.readdress("eth0", 0, 2);
    cluster.readdress("eth1", 1, 3);
    for (number, machine) in (1..).zip(&cluster.machines) {
        machine.run_ok(&format!(
            "systemctl stop wolfden\n\
             cluster node run --setup --listen 10.2.0.{number} --listen 10.3.0.{number} --peer \
             10.2.0.1\n\
             systemctl start wolfden"
        ));
    }
    cluster.wait_until_all_are_up();
    n1.wait_for_output("cluster --json interface list", TIMEOUT, |list| {
        (1..=3).all(|number| list.contains(&format!("10.3.0.{number}")))
            && !list.contains("10.1.0.")
    });
    n1.wait_for_output("cluster interface list", TIMEOUT, |list| list.matches(" Up").count() == 6);
}

#[requires(namespaces, network_tools)]
#[test]
fn new_machine_replaces_a_dead_one() {
    let mut cluster = Cluster::start();
    cluster.machines[0].run_ok("cluster group move App n3 --wait 240");
    let old_token = cluster.token();
    cluster.exchange_machine(3);
    cluster.run_section("Replace a dead machine", |_, _, _| {});
    cluster.assert_recovered();
    assert!(
        cluster.admits("10.0.0.3", &cluster.token()) && !cluster.admits("10.0.0.3", &old_token)
    );
}

#[requires(namespaces, network_tools)]
#[test]
fn damaged_store_or_identity_is_rebuilt_as_the_error_advises() {
    let mut cluster = Cluster::start();
    let n2 = &cluster.machines[1];
    n2.run_ok("systemctl stop wolfden; echo ruined >/var/lib/wolfden/node/store/journal");
    let error = run_failing(n2, "cluster node run");
    let mut is_on_the_page = false;
    cluster.run_section("Rebuild a damaged store", |_, _, line| {
        is_on_the_page |= line == advised(&error, "cluster node run");
    });
    assert!(is_on_the_page, "{error}");
    cluster.assert_recovered();

    let [n1, _, n3] = &cluster.machines[..] else { panic!("expected three machines") };
    n3.run_ok("systemctl stop wolfden; echo ruined >/var/lib/wolfden/node/identity.json");
    let error = run_failing(n3, "cluster node run");
    let join = advised(&error, "cluster node join").replace("ADDRESS", "10.0.0.3");
    let join = join.replace("TOKEN", n1.run_ok("cluster node token").trim());
    n3.run_ok(&format!("{join} --setup\nsystemctl start wolfden"));
    cluster.assert_recovered();
}

#[requires(namespaces, network_tools)]
#[test]
fn restore_brings_back_the_configuration_and_no_credential() {
    let mut cluster = Cluster::start();
    let backups = cluster.test_dir.path().join("backups");
    let mount = format!("mkdir -p {0}; mount --bind {0} /mnt", backups.display());
    cluster.machines[0]
        .run_ok(&format!("{mount}\ncluster registry set 'Software\\App' Note before-the-backup"));
    let created = cluster.machines[0].run_ok("cluster token create guest --read-only");
    let guest = created
        .split_whitespace()
        .find(|word| word.starts_with("wolfden-"))
        .expect("a token")
        .to_owned();
    let old_token = cluster.token();
    assert!(cluster.admits("10.0.0.1", &guest));
    cluster.run_section("Back up and restore", |cluster, _, line| {
        if line == "systemctl stop wolfden" {
            cluster.machines[0].run_ok(
                "cluster token revoke guest\n\
                 cluster registry set 'Software\\App' Note after-the-backup",
            );
            cluster.exchange_machine(1);
            cluster.exchange_machine(3);
            cluster.machines[0].run_ok(&mount);
            let restore = "cluster node restore /mnt/wolfden-backup --setup";
            let refusal = run_failing(&cluster.machines[0], restore);
            assert!(refusal.contains("is still listening at 10.0.0.2:3343"), "{refusal}");
            let refusal = run_failing(&cluster.machines[1], &format!("{mount}\n{restore}"));
            assert!(refusal.contains("--overwrite"), "{refusal}");
        }
    });
    cluster.assert_recovered();
    assert!(
        cluster.machines[1]
            .run_ok("cluster registry get 'Software\\App'")
            .contains("before-the-backup")
    );
    assert!(cluster.admits("10.0.0.2", &cluster.token()));
    assert!(!cluster.admits("10.0.0.2", &old_token) && !cluster.admits("10.0.0.2", &guest));
    assert!(!cluster.machines[0].run_ok("cluster token list").contains("guest"));
}

#[requires(namespaces, network_tools, samba)]
#[test]
fn machine_keeps_its_ports_and_serves_the_real_protocol() {
    let cluster = Cluster::boot(1);
    let (n1, client) = (&cluster.machines[0], &cluster.network.switch);
    n1.run_ok(
        "cluster node run --setup --listen 10.0.0.1 --cluster-name SHOP --port 7900 --cmrp \
         10.0.0.1:4990 --cmrp-mapper 10.0.0.1:135\n\
         cluster node start n1 --wait 240",
    );
    let token = n1.run_ok("cluster --cluster http://127.0.0.1:7900 node list >&2; cluster token");
    let ask = format!(
        "mkdir -p /var/lib/samba; rpcclient 'ncacn_ip_tcp:10.0.0.1[seal]' -U 'admin%{}' -c \
         clusapi_get_cluster_name",
        token.trim()
    );
    assert!(client.run_ok(&ask).contains("SHOP"));
    n1.run_ok(
        "systemctl stop wolfden\ncluster node run --setup --no-cmrp\n\
         cluster node start n1 --wait 240",
    );
    assert!(!client.run(&ask).status.success(), "it is no longer served");
}
