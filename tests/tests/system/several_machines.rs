//! Nodes on machines of their own, set up as `docs/several-machines.md` says: every command of that page is run here. Then what a
//! network does to a cluster: a machine that dies, one that is cut off, one that joins later, somebody with another certificate,
//! and somebody who listens.

use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use wolfden_tests::ground::Ground;
use wolfden_tests::machines::{self, Machine, Network};
use wolfden_tests::{figure, missing, programs};

/// Nodes are given up after 10 s, and a busy test machine takes its time.
const PATIENCE: Duration = Duration::from_secs(90);
/// A value of the registry that nobody on the network may read.
const SECRET_VALUE: &str = "read-me-on-the-wire";

/// The commands of the page in their order, each with its machine.
fn page() -> Vec<(String, String)> {
    let text = std::fs::read_to_string(programs::root().join("docs/several-machines.md")).expect("the page");
    let mut found = Vec::new();
    let mut machine: Option<String> = None;
    for line in text.lines() {
        match (line.strip_prefix("```"), &machine) {
            (Some(_), Some(_)) => machine = None,
            (Some(kind), None) => machine = Some(kind.strip_prefix("sh ").expect("whose commands they are").to_owned()),
            (None, Some(machine)) => found.push((machine.clone(), line.to_owned())),
            (None, None) => {}
        }
    }
    assert!(found.len() > 15, "{found:?}");
    found
}

/// Who answers under the address of the group.
fn answering(client: &Machine) -> Option<String> {
    let output = client.run("curl --silent --max-time 1 http://10.0.0.101:8080/");
    let name = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    (output.status.success() && name.starts_with('n')).then_some(name)
}

/// Waits until somebody else than `former` answers.
fn next_to_answer(client: &Machine, former: &str) -> (String, Duration) {
    let begin = Instant::now();
    loop {
        match answering(client) {
            Some(name) if name != former => return (name, begin.elapsed()),
            Some(_) | None => {}
        }
        if begin.elapsed() > PATIENCE {
            panic!(
                "nobody took over from {former}\n{}",
                client.run("ip neigh; arping -c 1 -w 1 -I br0 10.0.0.101").status
            );
        }
        std::thread::sleep(Duration::from_millis(100));
    }
}

fn is_up(names: &[&str]) -> impl Fn(&str) -> bool {
    let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
    move |list| names.iter().all(|name| list.lines().any(|line| line.starts_with(name.as_str()) && line.contains("Up")))
}

/// What passes the switch, until it is ended.
fn listen(switch: &Machine) -> Child {
    let mut command = switch.command("echo $$ >/var/lib/tcpdump.pid; exec tcpdump --immediate-mode -U -Z root -i br0 -s 0 -w /var/lib/wire 2>/var/lib/tcpdump.err");
    let child = command.stdout(Stdio::null()).spawn().expect("tcpdump starts");
    switch.until("cat /var/lib/tcpdump.err", PATIENCE, |text| text.contains("listening on"));
    child
}

#[test]
fn nodes_on_machines_of_their_own_are_one_cluster() {
    if let Some(obstacle) = machines::obstacle() {
        return missing(&obstacle);
    }
    let ground = Ground::new();
    let network = Network::new(ground.path());
    let mut machines: Vec<Machine> = (1..=3).map(|number| network.boot(number)).collect();
    let mut listener = listen(&network.switch);

    // The page, from the first line to the last. A shell "elsewhere" keeps what it was told.
    let (mut join_token, mut cluster_token, mut told) = (String::new(), String::new(), String::new());
    for (name, line) in page() {
        let line = line.replace("CLUSTER-TOKEN", &cluster_token).replace("join TOKEN", &format!("join {join_token}"));
        if line.starts_with("export ") {
            told = format!("{line}\n");
            continue;
        }
        if line.starts_with("cluster group create") {
            // Everybody is there before a group needs a place.
            machines[0].until("cluster node list", PATIENCE, is_up(&["n1", "n2", "n3"]));
        }
        let said = match name.as_str() {
            "elsewhere" => network.switch.until_ready(&format!("{told}{line}")),
            "each" => machines.iter().map(|machine| machine.ok(&line)).collect(),
            name => machines.iter().find(|machine| machine.name == name).expect("one of the three").until_ready(&line),
        };
        match line.as_str() {
            "cluster node token" => join_token = said.trim().to_owned(),
            "cluster group online Web --wait" => cluster_token = machines[0].ok("cluster token").trim().to_owned(),
            _ => {}
        }
    }

    // A program that uses clusapi, on a computer that is no node.
    let library = programs::library("libclusapi.so", "libclusapi.d", "clusapi");
    let folder = library.parent().expect("in a folder").display().to_string();
    let source = programs::root().join("examples/clusapi-client/client.c");
    let words = [&format!("-L{folder}"), "-lclusapi", &format!("-Wl,-rpath,{folder}")];
    let program = programs::c_program(&source, ground.path(), &words);
    let list = format!("{told}CLUSTER_ENDPOINT=https://10.0.0.3:7820 {} list", program.display());
    let list = network.switch.ok(&list);
    assert!(["n1", "n2", "n3", "Web Server"].iter().all(|name| list.contains(name)), "{list}");

    // The machine that has the group dies, then the next one is cut off from the others.
    let client = &network.switch;
    let (first, _) = next_to_answer(client, "nobody");
    let place = machines.iter().position(|machine| machine.name == first).expect("one of the three");
    machines.remove(place).pull_the_plug();
    let (second, away) = next_to_answer(client, &first);
    figure(&format!("several machines: the group of a machine that died was away for {:.1} s", away.as_secs_f64()));

    // A fourth machine joins through the members that are left, with a token of one of them.
    let member = machines.iter().find(|machine| machine.name == second).expect("it lives");
    let token = member.ok("cluster node token --hours 1");
    let fourth = network.boot(4);
    fourth.ok(&format!("cluster node join {} --setup --listen 10.0.0.4\nsystemctl enable --now wolfden", token.trim()));
    member.until("cluster quorum show", PATIENCE, |text| text.contains("Quorum takes 2 of 3"));

    let cut = machines.iter().find(|machine| machine.name == second).expect("it lives");
    let others = "{ 10.0.0.1, 10.0.0.2, 10.0.0.3, 10.0.0.4 }";
    cut.ok(&format!(
        "nft 'add table inet cut; add chain inet cut in {{ type filter hook input priority 0; }}; \
         add rule inet cut in iifname eth0 ip saddr {others} drop'"
    ));
    let (third, away) = next_to_answer(client, &second);
    figure(&format!(
        "several machines: the group of a machine that was cut off was away for {:.1} s",
        away.as_secs_f64()
    ));
    assert!(
        !cut.ok("ip -o -4 addr show eth0").contains("10.0.0.101"),
        "{second} has no majority and gives the address up"
    );
    cut.ok("nft delete table inet cut");
    fourth.until("cluster node list", PATIENCE, is_up(&[&second, &third, "n4"]));

    // Somebody with a certificate of another authority gets no word out of a node, and the log says so.
    fourth.ok("cd /var/lib && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout k -out c -subj /CN=n9");
    // Of many strangers only some are told in the log.
    let call = "cd /var/lib; (sleep 1; echo hello; sleep 1) | openssl s_client -connect 10.0.0.4:3343 -cert c -key k 2>&1 | grep alert; \
                cat wolfden/node/log/cluster.log";
    fourth.until(call, PATIENCE, |log| {
        log.contains("alert certificate unknown") && log.contains("its certificate was not issued by this cluster")
    });

    // Nobody on the wire has read what the cluster keeps.
    fourth.ok(&format!("cluster registry set 'Software\\App' Note {SECRET_VALUE}"));
    member.until("cluster registry get 'Software\\App'", PATIENCE, |text| text.contains(SECRET_VALUE));
    network.switch.ok("kill -INT $(cat /var/lib/tcpdump.pid)");
    let _ = listener.wait();
    network.switch.ok("[ $(tcpdump -r /var/lib/wire 'tcp port 3343' 2>/dev/null | head -n 1000 | wc -l) = 1000 ]");
    assert!(!network.switch.run(&format!("grep -c {SECRET_VALUE} /var/lib/wire")).status.success(), "it was readable");
    assert!(network.switch.run("grep -c 'GET / HTTP' /var/lib/wire").status.success(), "what is plain is seen");
}

/// With two networks a cluster bears the loss of one: no node is given up, nothing moves, and changes are agreed upon.
#[test]
fn machines_with_two_networks_bear_the_loss_of_one() {
    if let Some(obstacle) = machines::obstacle() {
        return missing(&obstacle);
    }
    let ground = Ground::new();
    let network = Network::new(ground.path());
    let machines: Vec<Machine> = (1..=3).map(|number| network.boot(number)).collect();
    network.add_second(&machines);
    let [first, second, third] = &machines[..] else { panic!("three") };
    // What cannot be is said before anything is written.
    first.ok("ip addr add 10.1.0.11/24 dev eth1");
    for (listen, why) in [
        ("10.0.0.1 --listen 10.2.0.1", "no such address"),
        ("10.0.0.1 --listen 10.1.0.1:99", "the same port on all networks"),
        ("10.1.0.1 --listen 10.1.0.11", "10.1.0.1 is in the same network"),
    ] {
        let output = first.run(&format!("cluster node run --setup --listen {listen} 2>&1"));
        let told = String::from_utf8_lossy(&output.stdout).into_owned();
        assert!(!output.status.success() && told.contains(why), "{listen}: {told}");
    }
    let start = "systemctl enable --now wolfden";
    first.ok(&format!("cluster node run --setup --listen 10.0.0.1 --listen 10.1.0.1\n{start}"));
    // The token can be read before the service listens.
    first.until_ready("cluster status");
    let token = first.until_ready("cluster node token");
    let join = format!("cluster node join {} --setup", token.trim());
    second.ok(&format!("{join} --listen 10.0.0.2 --listen 10.1.0.2\n{start}"));
    // One that gets its second network later, as docs/several-machines.md says.
    third.ok(&format!(
        "{join} --listen 10.0.0.3\ncluster node run --setup --listen 10.0.0.3 --listen 10.1.0.3\n{start}"
    ));
    first.until("cluster node list", PATIENCE, is_up(&["n1", "n2", "n3"]));
    first.ok("cluster properties SameSubnetThreshold=3");
    let is = |name: &'static str, state: &'static str| {
        move |list: &str| list.lines().any(|line| line.starts_with(name) && line.contains(state))
    };
    first.until("cluster network list", PATIENCE, is("Cluster Network 2", "Up"));
    first.until("cluster interface list", PATIENCE, |list| list.matches(" Up").count() == 6);
    first.ok("cluster group create Web\n\
         cluster resource create Sleeper --group Web --type 'Generic Application' --param 'CommandLine=sleep 100000'\n\
         cluster group online Web --wait\ncluster group move Web n3 --wait");
    let process = third.ok("pidof sleep");

    network.switch.ok("ip link set br0 down");
    third.until("cluster network list", PATIENCE, is("Cluster Network 1", "Down"));
    second.until_ready("cluster registry set 'Software\\App' Note 'by the other way'");
    third.until("cluster registry get 'Software\\App'", PATIENCE, |text| text.contains("by the other way"));
    assert!(is_up(&["n1", "n2", "n3"])(&third.ok("cluster node list")), "nobody is given up");
    assert_eq!(third.ok("pidof sleep"), process, "what runs goes on");

    network.switch.ok("ip link set br0 up");
    third.until("cluster network list", PATIENCE, is("Cluster Network 1", "Up"));
}
