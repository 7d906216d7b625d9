//! A cluster on several machines gets another secret (`cluster rotate-secret`): what runs goes on, and whoever was evicted, or has
//! something that was made before, is refused.

use std::process::Stdio;
use std::time::Duration;

use wolfden_tests::ground::Ground;
use wolfden_tests::machines::{self, Machine, Network};
use wolfden_tests::{figure, missing};

/// Nodes are given up after 10 s, and a busy test machine takes its time.
const PATIENCE: Duration = Duration::from_secs(90);
/// Ends the service of a machine as a loss of power does.
const KILL: &str = "pkill -KILL -f '[c]luster service' || true";
/// Where a node keeps what it knows the cluster by.
const IDENTITY: &str = "/var/lib/wolfden/node/identity.json";

/// So many machines with a node each, all up.
pub(super) fn cluster(network: &Network, count: u8) -> Vec<Machine> {
    let machines: Vec<Machine> = (1..=count).map(|number| network.boot(number)).collect();
    machines[0].ok("cluster node run --setup --listen 10.0.0.1\nsystemctl enable --now wolfden");
    let token =
        machines[0].until_ready("cluster status && cluster node token").lines().last().expect("a token").to_owned();
    for (machine, number) in machines.iter().zip(1..).skip(1) {
        machine
            .ok(&format!("cluster node join {token} --setup --listen 10.0.0.{number}\nsystemctl enable --now wolfden"));
    }
    let names: Vec<&str> = machines.iter().map(|machine| machine.name.as_str()).collect();
    machines[0].until("cluster node list", PATIENCE, |list| are_up(list, &names));
    machines
}

fn are_up(list: &str, names: &[&str]) -> bool {
    names.iter().all(|name| list.lines().any(|line| line.starts_with(name) && line.contains("Up")))
}

/// The secret that a node uses now.
fn secret_of(machine: &Machine) -> String {
    let identity: serde_json::Value = serde_json::from_str(&machine.ok(&format!("cat {IDENTITY}"))).expect("JSON");
    identity["secret"].as_str().expect("a secret").to_owned()
}

/// Fails, and says why.
fn refused(machine: &Machine, lines: &str) -> String {
    let output = machine.run(lines);
    let text = format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(!output.status.success(), "{}: {lines}\n{text}", machine.name);
    text
}

/// What the API of n2 answers to who shows this token, whoever has signed its certificate.
fn status(from: &Machine, token: &str) -> String {
    let format = "--output /dev/null --write-out '%{http_code}'";
    from.ok(&format!(
        "curl --silent --insecure {format} -H 'Authorization: Bearer {token}' https://10.0.0.2:7820/api/v1/nodes"
    ))
}

#[test]
fn who_was_evicted_is_refused_after_a_rotation_and_groups_go_on() {
    if let Some(obstacle) = machines::obstacle() {
        return missing(&obstacle);
    }
    let ground = Ground::new();
    let network = Network::new(ground.path());
    let machines = cluster(&network, 4);
    let [n1, n2, n3, n4] = machines.as_slice() else { panic!("four") };
    let client = &network.switch;

    // Somebody reads from a group all the time.
    n2.ok("mkdir -p /var/lib/site && cluster group create Web");
    n2.ok("cluster resource create IP --group Web --type 'IP Address' --param Address=10.0.0.101 --param SubnetMask=255.255.255.0");
    n2.ok("cluster resource create Server --group Web --type 'Generic Application' --param CurrentDirectory=/var/lib/site \
           --param 'CommandLine=python3 -m http.server 8080 --bind 10.0.0.101'");
    n2.ok("cluster resource add-dependency Server IP && cluster group online Web --node n2 --wait");
    client.until("curl --fail --silent http://10.0.0.101:8080/", PATIENCE, |page| page.contains("Directory listing"));

    // n1 is evicted and keeps all that it has, n4 is down.
    let former = secret_of(n1);
    let join_token = n1.ok("cluster node token").trim().to_owned();
    let cluster_token = n1.ok("cluster token").trim().to_owned();
    n1.ok(&format!("cp {IDENTITY} /var/lib/kept"));
    let told = n2.ok("cluster node evict n1");
    assert!(told.contains("still knows the secret") && told.contains("cluster rotate-secret"), "{told}");
    n2.until("cluster node list", PATIENCE, |list| !list.contains("n1"));
    // Otherwise it would honour the join tokens that it knows.
    n1.ok(KILL);
    assert_eq!(status(n1, &cluster_token), "200", "eviction alone does not keep it out");
    n2.ok("cluster node stop n4 --wait");
    let told = refused(n2, "cluster rotate-secret");
    assert!(told.contains("n4") && told.contains("--leave-out"), "{told}");
    assert_eq!(secret_of(n2), former, "nothing has happened");

    let read = "while :; do curl --silent --max-time 2 --output /dev/null --write-out '%{http_code}\\n' http://10.0.0.101:8080/ || true; \
                sleep 0.05; done >/var/lib/read";
    let mut reading =
        client.command(&format!("echo $$ >/var/lib/reader; {read}")).stdout(Stdio::null()).spawn().expect("a shell");
    client.until("wc -l </var/lib/read", PATIENCE, |count| count.trim().parse::<u32>().is_ok_and(|count| count > 10));
    let told = n2.ok("cluster rotate-secret --leave-out");
    assert!(told.contains("n4 was down") && !told.contains("keeps using the old secret"), "{told}");
    let lines = client.ok("wc -l </var/lib/read").trim().parse::<u32>().expect("a number") + 100;
    client
        .until("wc -l </var/lib/read", PATIENCE, |count| count.trim().parse::<u32>().is_ok_and(|count| count > lines));
    client.ok("kill $(cat /var/lib/reader)");
    let _ = reading.wait();
    assert_eq!(client.ok("sort -u /var/lib/read").trim(), "200", "every answer came");

    // The members have another secret, and it is nowhere else.
    let present = secret_of(n2);
    assert!(present != former && present == secret_of(n3));
    for machine in [n2, n3] {
        let kept = machine.ok(&format!("cluster registry export; grep -rl {present} /var/lib/wolfden* || true"));
        assert!(!kept.contains(&present), "clients can read it");
        let files: Vec<&str> = kept.lines().filter(|line| line.starts_with("/var/lib/")).collect();
        assert_eq!(files, [IDENTITY], "{}", machine.name);
    }
    let new_token = n3.ok("cluster token").trim().to_owned();
    assert!(told.contains(&new_token), "{told}");
    let list = format!("export CLUSTER_TOKEN={new_token}; cluster --cluster https://10.0.0.2:7820 node list");
    assert!(are_up(&client.ok(&list), &["n2", "n3"]));
    n3.ok("curl --fail --silent --cacert /var/lib/wolfden/node/authority.pem -H \"Authorization: Bearer $(cluster token)\" \
           https://10.0.0.2:7820/api/v1/nodes");

    // What was made before is worth nothing, and says what to do.
    assert_eq!(status(n1, &cluster_token), "401");
    assert_eq!(status(n1, &new_token), "200", "the question was right");
    let fifth = network.boot(5);
    let told = refused(&fifth, &format!("cluster node join {join_token} --setup --listen 10.0.0.5"));
    assert!(told.contains("the token is no longer valid") && told.contains("`cluster node token`"), "{told}");
    let join =
        "cluster service --node n9 --dir /var/lib/n9 --listen 10.0.0.1:3344 --setup --join 10.0.0.2:3343 10.0.0.3:3343";
    let told = refused(n1, &format!("{join} --secret-file /var/lib/kept"));
    assert!(told.contains("nobody at 10.0.0.2:3343, 10.0.0.3:3343 knows the secret"), "{told}");

    // The node that was down is not let in, says why, and joins again.
    n4.ok("systemctl enable --now wolfden");
    let log = "cat /var/lib/wolfden/node/log/cluster.log";
    n4.until(log, PATIENCE, |log| {
        log.contains("secret was rotated") && log.contains("cluster node join TOKEN --rebuild")
    });
    assert!(!are_up(&n2.ok("cluster node list"), &["n4"]));
    let token = n2.ok("cluster node token").trim().to_owned();
    n4.until_ready("cluster node stop n4");
    n4.until("pgrep -f '[c]luster service' || true", PATIENCE, |processes| processes.trim().is_empty());
    n4.ok(&format!("cluster node join {token} --rebuild --setup\nsystemctl enable --now wolfden"));
    n2.until("cluster node list", PATIENCE, |list| are_up(list, &["n2", "n3", "n4"]));
    assert_eq!(secret_of(n4), present);
}

/// The node that was asked is killed in the middle, earlier and later, or the power fails everywhere. The cluster goes on, and the
/// command can be repeated.
#[test]
fn a_rotation_can_break_off_anywhere() {
    if let Some(obstacle) = machines::obstacle() {
        return missing(&obstacle);
    }
    let ground = Ground::new();
    let network = Network::new(ground.path());
    let machines = cluster(&network, 3);
    let mut broken_off = 0;
    for (round, after_ms) in [20, 60, 120, 200, 300, 450].into_iter().enumerate() {
        let asked = &machines[round % 3];
        let mut order = asked
            .command("cluster rotate-secret")
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .expect("a shell");
        std::thread::sleep(Duration::from_millis(after_ms));
        let killed = if round % 2 == 0 { std::slice::from_ref(asked) } else { machines.as_slice() };
        killed.iter().for_each(|machine| drop(machine.ok(KILL)));
        broken_off += u32::from(!order.wait().expect("ours").success());
        killed.iter().for_each(|machine| drop(machine.ok("systemctl enable --now wolfden")));
        for machine in &machines {
            // Each of them hears the others.
            machine.until("cluster node list", PATIENCE, |list| are_up(list, &["n1", "n2", "n3"]));
        }
        let told = asked.until_ready("cluster rotate-secret");
        assert!(!told.contains("left out") && !told.contains("keeps using"), "{told}");
        let secrets: Vec<String> = machines.iter().map(secret_of).collect();
        assert!(secrets.iter().all(|secret| *secret == secrets[0]), "round {round}");
    }
    figure(&format!("another secret: {broken_off} of 6 rotations were broken off"));
    assert!(broken_off > 0, "the test killed nobody in time");
}
