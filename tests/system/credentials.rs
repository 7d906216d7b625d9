//! Attempts to get at a cluster's credentials, or to go on using one that was revoked: by other
//! users of a computer, and from the network.

use std::io::{BufRead, BufReader, Read};
use std::process::{Child, Command, Stdio};
use std::thread::JoinHandle;
use std::time::Duration;

use serde_json::Value;
use wolfden_api::codes::win32::ERROR_ACCESS_DENIED;
use wolfden_test_requirements::requires;
use wolfden_tests::artifacts;
use wolfden_tests::lab::Lab;
use wolfden_tests::other_user::OtherUser;
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::virtual_hosts::{Machine, Network};

use crate::secret_rotation::form_cluster;

const RELAY: &str = include_str!("../fixtures/recording_relay.py");
const SLOW_REQUEST: &str = include_str!("../fixtures/slow_request.py");
const AS_NOBODY: &str = "setpriv --reuid 65534 --regid 65534 --clear-groups";
const NODE_DIR: &str = "/var/lib/wolfden/node";
/// Bounds waits on a busy test machine.
const TIMEOUT: Duration = Duration::from_secs(90);

/// An attacker's program, which runs until its input is closed.
struct Attacker {
    child: Child,
    output: JoinHandle<String>,
}

impl Attacker {
    /// Starts the program and waits for its first line.
    fn start(mut command: Command, first_line: &str) -> Attacker {
        let mut child = command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .expect("it can be started");
        let (mut reader, mut line) =
            (BufReader::new(child.stdout.take().expect("it is piped")), String::new());
        reader.read_line(&mut line).expect("text");
        assert_eq!(line.trim(), first_line);
        let output = std::thread::spawn(move || {
            let mut bytes = Vec::new();
            reader.read_to_end(&mut bytes).expect("the pipe is readable");
            String::from_utf8_lossy(&bytes).into_owned()
        });
        Attacker { child, output }
    }

    /// Runs a Python program on a machine. `prefix` comes before the interpreter.
    fn on(
        machine: &Machine,
        prefix: &str,
        program: &str,
        args: &str,
        first_line: &str,
    ) -> Attacker {
        let mut command =
            machine.command(&format!("{prefix} /usr/bin/python3 -c \"$PROGRAM\" {args}"));
        command.env("PROGRAM", program);
        Attacker::start(command, first_line)
    }

    /// Ends the program and returns the rest of its output.
    fn finish(mut self) -> String {
        self.child.wait().expect("it can be awaited");
        self.output.join().expect("its output was read")
    }
}

/// Runs a shell script as the owner of a lab; `cluster` finds the lab. Returns the exit code and
/// the output.
fn run_as_owner(test_dir: &TestDir, script: &str) -> (Option<i32>, String) {
    let programs =
        artifacts::cluster().parent().expect("the path has a parent").display().to_string();
    let mut command = Command::new("bash");
    command
        .args(["-ec", script])
        .current_dir(test_dir.path())
        .env("XDG_STATE_HOME", test_dir.state_dir());
    command.env("PATH", format!("{programs}:{}", std::env::var("PATH").unwrap_or_default()));
    // Cargo sets this variable; a program must find its library by its rpath.
    command.env_remove("LD_LIBRARY_PATH");
    let output = command
        .env_remove("CLUSTER_ENDPOINT")
        .env_remove("CLUSTER_TOKEN")
        .output()
        .expect("bash starts");
    (output.status.code(), combined_output(&output).trim().to_owned())
}

fn run_ok(test_dir: &TestDir, script: &str) -> String {
    let (code, text) = run_as_owner(test_dir, script);
    assert_eq!(code, Some(0), "{script}\n{text}");
    text
}

/// What only the holder of a token knows; the rest is the fingerprint of the authority.
fn secret_part(token: &str) -> &str {
    token.trim().rsplit('-').next().expect("there is a last part")
}

#[requires(root, python, curl)]
#[test]
fn another_user_gains_nothing_by_relaying_a_lab() {
    let test_dir = TestDir::new();
    let other_user = OtherUser::new(&test_dir);
    let lab = Lab::up(&test_dir, 1);
    let port = lab.url().rsplit(':').next().expect("a port");
    // The lab's port at another loopback address, as `[::1]` is for a client that is given
    // `localhost`.
    let script = format!("python3 -c \"$PROGRAM\" 127.0.0.2 {port} 127.0.0.1 {port}");
    let relay = Attacker::start(other_user.command(&script, &[("PROGRAM", RELAY)]), "listening");
    let through_relay = |script: &str| {
        run_as_owner(
            &test_dir,
            &format!("export CLUSTER_ENDPOINT=http://127.0.0.2:{port}; {script}"),
        )
    };

    let library = artifacts::built("libclusapi.so");
    let folder = library.parent().expect("the path has a parent").display().to_string();
    let source = artifacts::root().join("examples/clusapi-client/client.c");
    let args = [&format!("-L{folder}"), "-lclusapi", &format!("-Wl,-rpath,{folder}")];
    let program = artifacts::c_program(&source, test_dir.path(), &args);
    let curl = format!(
        "cluster token --curl | curl -K - --fail --silent https://127.0.0.2:{port}/api/v1/nodes"
    );
    for script in [
        "cluster node list",
        "CLUSTER_TOKEN=$(cluster token) cluster node list",
        &format!("{} list", program.display()),
        &curl,
    ] {
        let (code, text) = through_relay(script);
        assert!(code == Some(0) && text.contains("n1"), "{script}: {text}");
    }
    let (code, text) = through_relay(&curl.replace("https:", "http:"));
    assert_ne!(code, Some(0), "curl sends the token without TLS: {text}");
    let (_, link) = through_relay("cluster dashboard");
    assert!(
        link.starts_with(&format!("{}/?token=", lab.url())),
        "the browser is sent to the relay: {link}"
    );

    // A server that is not the token's cluster is sent nothing.
    let foreign = format!("wolfden-{}-0123456789abcdef", "0".repeat(32));
    for token in [foreign.as_str(), "wolfden-0123456789abcdef"] {
        let (code, text) =
            through_relay(&format!("CLUSTER_TOKEN={token} cluster group create Web"));
        assert!(
            code == Some(ERROR_ACCESS_DENIED as i32) && text.contains("`cluster token`"),
            "{token}: {text}"
        );
    }
    let node = lab.node("n1").url().replace("http:", "https:");
    let (code, text) = run_as_owner(
        &test_dir,
        &format!("cluster token --curl | curl -K - --no-progress-meter {node}/api/v1/nodes"),
    );
    assert!(
        code != Some(0) && text.contains("pinned"),
        "curl accepts a server with another key: {text}"
    );

    let recorded = relay.finish();
    assert!(recorded.contains("GET /"), "the relay has seen nothing");
    for secret in
        [secret_part(lab.token()), secret_part(&foreign), link.rsplit('=').next().expect("a code")]
    {
        assert!(!recorded.contains(secret), "the relay has seen {secret}");
    }

    // A browser gives its cookie to every server on 127.0.0.1, and its key to whoever has the port
    // next.
    let [(_, cookie), (_, key)] = lab.open_dashboard();
    let request = format!(
        "curl --silent --output /dev/null --write-out '%{{http_code}}' -H 'Cookie: {cookie}' -H \
         'X-Wolfden-Key: {key}' {}/api/v1/nodes",
        lab.url()
    );
    assert_eq!(run_ok(&test_dir, &request), "200");
    assert_eq!(combined_output(&other_user.run(&request, &[])).trim(), "401");

    // Programs that take a file of authorities, such as Prometheus, can use TLS too.
    let url = lab.url().replace("http:", "https:");
    run_ok(
        &test_dir,
        &format!(
            "curl --fail --silent --cacert lab/authority.pem --oauth2-bearer \"$(cluster token)\" \
             {url}/metrics"
        ),
    );
    lab.shutdown();
}

#[requires(curl, openssl)]
#[test]
fn nodes_of_a_lab_talk_over_tls() {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 1);
    let address = wolfden_tests::rest_client::json_text(
        &lab.request_ok("GET", "/nodes/n1", Value::Null)["Address"],
    );
    let (_, text) =
        run_as_owner(&test_dir, &format!("openssl s_client -brief -connect {address} </dev/null"));
    assert!(text.contains("Protocol version: TLSv1.3"), "{text}");
    lab.shutdown();
}

#[test]
fn import_does_not_revive_a_revoked_token() {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 1);
    let token = run_ok(&test_dir, "cluster token create guest --read-only");
    let status = || {
        lab.send("GET", "/api/v1/cluster", None, &[("authorization", &format!("Bearer {token}"))])
            .status
    };
    assert_eq!(status(), 200);
    run_ok(
        &test_dir,
        "cluster registry set Secret Present then; cluster registry export --output old.reg",
    );
    run_ok(&test_dir, "cluster registry set Secret Present now; cluster token revoke guest");
    run_ok(&test_dir, "cluster registry import old.reg");
    assert_eq!(status(), 401);
    let secret = lab.request_ok("GET", "/registry?key=Secret", Value::Null);
    assert_eq!(secret["Values"][0]["Value"], "now");
    lab.shutdown();
}

#[requires(namespaces, network_tools)]
#[test]
fn credentials_of_machines_cannot_be_stolen_or_outlive_a_rotation() {
    let test_dir = TestDir::new();
    let network = Network::new(test_dir.path());
    let machines = form_cluster(&network, 3);
    let [n1, n2, n3] = machines.as_slice() else { panic!("expected three machines") };
    check_network_sees_no_token(n1, &network.switch);
    check_authority_is_limited(n1);
    check_requests_end_with_rotation(n1, &network.switch);
    check_loser_of_two_rotations_is_told(n1, n3);
    check_where_credentials_lie(n1);
    check_port_of_stopped_node_yields_no_token(n2);
}

/// A client that is given no scheme, or `http://`, still uses TLS.
fn check_network_sees_no_token(node: &Machine, elsewhere: &Machine) {
    let token = node.run_with_retry("cluster token").trim().to_owned();
    let relay =
        Attacker::on(elsewhere, "", RELAY, "10.0.0.254 7820 10.0.0.1 7820 tls", "listening");
    for address in ["10.0.0.254:7820", "http://10.0.0.254:7820"] {
        let list = elsewhere
            .run_ok(&format!("CLUSTER_TOKEN={token} cluster --cluster {address} node list"));
        assert!(list.contains("n3"), "{list}");
    }
    let recorded = relay.finish();
    assert!(!recorded.is_empty() && !recorded.contains(secret_part(&token)), "{recorded}");
}

/// Both the file and the authority's certificate that a node sends.
fn check_authority_is_limited(node: &Machine) {
    let show = format!("openssl x509 -in {NODE_DIR}/authority.pem -noout -ext nameConstraints");
    let constraints = node.wait_for_output(&show, TIMEOUT, |text| text.contains("10.0.0.3"));
    let permitted: Vec<&str> =
        constraints.lines().skip(2).map(str::trim).filter(|line| !line.is_empty()).collect();
    let [first, second, third] =
        [1, 2, 3].map(|number| format!("IP:10.0.0.{number}/255.255.255.255"));
    assert_eq!(
        permitted,
        [first.as_str(), &second, &third, "DNS:invalid", "email:invalid"],
        "{constraints}"
    );
    let sent = "openssl s_client -connect 10.0.0.2:7820 -showcerts </dev/null 2>/dev/null | awk \
        '/BEGIN CERT/ { n++ } n == 2' >/var/lib/sent.pem";
    let constraints = node
        .run_ok(&format!("{sent}; openssl x509 -in /var/lib/sent.pem -noout -ext nameConstraints"));
    assert!(constraints.contains(&second) && constraints.contains("DNS:invalid"), "{constraints}");
    for file in [&format!("{NODE_DIR}/authority.pem"), "/var/lib/sent.pem"] {
        let output =
            node.run(&format!("openssl x509 -in {file} -noout -checkend $((366 * 24 * 3600))"));
        assert_eq!(combined_output(&output).trim(), "Certificate will expire", "{file}");
    }
}

/// The holder of the old token has requests open, from the network and on a node, while the owner
/// rotates the secret.
fn check_requests_end_with_rotation(node: &Machine, elsewhere: &Machine) {
    let token = node.run_with_retry("cluster token").trim().to_owned();
    let begin = |machine: &Machine, args: &str| {
        Attacker::on(
            machine,
            &format!("CLUSTER_TOKEN={token}"),
            SLOW_REQUEST,
            args,
            "authenticated",
        )
    };
    let requests = [
        begin(elsewhere, "10.0.0.2 7820 /api/v1/cluster/secret {}"),
        begin(elsewhere, "10.0.0.3 7820 /api/v1/groups '{\"Name\":\"Evil\"}'"),
        begin(node, "127.0.0.1 7820 /api/v1/groups '{\"Name\":\"Evil\"}'"),
    ];
    node.run_with_retry("cluster rotate-secret");
    let new_token = node.run_with_retry("cluster token");
    for response in requests.map(Attacker::finish) {
        assert!(!response.contains("HTTP/1.1 2") && !response.contains("wolfden-"), "{response}");
    }
    assert_eq!(node.run_with_retry("cluster token"), new_token, "the secret was rotated again");
    assert!(!node.run_with_retry("cluster group list").contains("Evil"));
}

/// Neither rotation can hand its secret to `blocked` until both have begun.
fn check_loser_of_two_rotations_is_told(node: &Machine, blocked: &Machine) {
    blocked.run_ok(
        "nft 'add table inet cut; add chain inet cut in { type filter hook input priority 0; }; \
         add rule inet cut in iifname eth0 tcp dport 7820 reject with tcp reset'",
    );
    let announced = "cluster registry get Secret | grep Next";
    let start = || {
        node.command("cluster rotate-secret 2>&1")
            .stdout(Stdio::piped())
            .spawn()
            .expect("it can be started")
    };
    let loser = start();
    let first = node.wait_for_output(announced, TIMEOUT, |line| !line.is_empty());
    let winner = start();
    node.wait_for_output(announced, TIMEOUT, |line| !line.is_empty() && line != first);
    blocked.run_ok("nft delete table inet cut");
    let [loser, winner] =
        [loser, winner].map(|child| child.wait_with_output().expect("it can be awaited"));
    assert!(winner.status.success(), "{}", combined_output(&winner));
    let text = combined_output(&loser);
    assert!(
        !loser.status.success() && text.contains("Another rotation") && !text.contains("wolfden-"),
        "{text}"
    );
}

/// Each credential is in one file of the node's own folder, and in no log, export or shared folder.
fn check_where_credentials_lie(node: &Machine) {
    let token = node.run_with_retry("cluster token");
    let reader = node.run_with_retry("cluster token create guest --read-only");
    let join_token = node.run_ok("cluster node token");
    let password = node.run_ok(&format!("sed -n 's/password = //p' {NODE_DIR}/file-server.login"));
    let identity: Value =
        serde_json::from_str(&node.run_ok(&format!("cat {NODE_DIR}/identity.json"))).expect("JSON");
    node.run_ok("cluster registry export >/var/lib/export.reg; cluster events >/var/lib/events");
    for (secret, expected) in [
        (secret_part(&token), vec!["cluster.token"]),
        (password.trim(), vec!["file-server.login"]),
        (identity["secret"].as_str().expect("a secret"), vec!["identity.json"]),
        (secret_part(&reader), vec![]),
        (join_token.trim(), vec![]),
    ] {
        let files = node.run_ok(&format!("grep -rlF -D skip {secret} /var/lib || true"));
        let expected: Vec<String> =
            expected.iter().map(|name| format!("{NODE_DIR}/{name}")).collect();
        assert_eq!(files.lines().collect::<Vec<_>>(), expected);
    }
    // Under a service manager, what a node prints is a log.
    let printed = node.run_ok(
        "cluster node run --setup --dir /var/lib/other/node --listen 10.0.0.1:3344 --port 7821",
    );
    assert!(printed.contains("has formed") && !printed.contains("wolfden-join-"), "{printed}");
}

/// Another user takes the port of a node that is down, and relays it to a node that is up.
fn check_port_of_stopped_node_yields_no_token(node: &Machine) {
    let token = node.run_with_retry("cluster token");
    node.run_ok("pkill -KILL -f '[c]luster service' || true");
    node.wait_for_output("ss -Hltn 'sport = 7820'", TIMEOUT, |sockets| sockets.is_empty());
    let relay =
        Attacker::on(node, AS_NOBODY, RELAY, "127.0.0.1 7820 10.0.0.1 7820 tls", "listening");
    assert!(node.run_with_retry("cluster node list").contains("n3"));
    let link = node.run_with_retry("cluster dashboard");
    assert!(link.starts_with("https://10.0.0.1:7820/"), "{link}");
    let recorded = relay.finish();
    assert!(recorded.contains("GET /") && !recorded.contains(secret_part(&token)), "{recorded}");
}
