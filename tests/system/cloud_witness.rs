//! The Cloud Witness: one client against `cluster witness serve` and against Microsoft's Azurite,
//! and labs that use each.

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};
use wolfden_node::blob::shared_key::AccountKey;
use wolfden_node::blob::{Account, Blob, BlobError};
use wolfden_test_requirements::requires;
use wolfden_tests::lab::{Lab, run_cli};
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, eventually};

const ACCOUNT: &str = "shop";
const FIRST_LEASE: &str = "11111111-1111-4111-8111-111111111111";
const SECOND_LEASE: &str = "22222222-2222-4222-8222-222222222222";

/// A blob server on loopback, which is killed when dropped.
struct Server {
    process: Child,
    url: String,
    key: String,
}

impl Server {
    /// The URL is what follows `marker` in a line of the output.
    fn start(command: &mut Command, marker: &str) -> Server {
        let mut process =
            command.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().expect("the server starts");
        let mut lines = BufReader::new(process.stdout.take().expect("the stream is piped"))
            .lines()
            .map_while(Result::ok);
        let url = lines.find_map(|line| Some(line.split_once(marker)?.1.to_owned()));
        // Reads to the end, so that the pipe never fills.
        std::thread::spawn(move || lines.for_each(drop));
        Server {
            process,
            url: url.unwrap_or_else(|| panic!("{command:?} has ended")),
            key: String::new(),
        }
    }

    fn wolfden(folder: &Path) -> Server {
        let mut command = Command::new(artifacts::cluster());
        command.args(["witness", "serve", "--listen", "127.0.0.1:0", "--dir"]).arg(folder);
        let mut server = Server::start(&mut command, "Witness server at ");
        fs::read_to_string(folder.join("key"))
            .expect("it has made a key")
            .trim()
            .clone_into(&mut server.key);
        server
    }

    fn azurite(test_dir: &TestDir, options: &[&str]) -> Server {
        let program =
            artifacts::root().join("tests/azurite/node_modules/azurite/dist/src/blob/main.js");
        let key = AccountKey::generate_text();
        let mut command = Command::new("node");
        command.arg(program).args([
            "--blobHost",
            "127.0.0.1",
            "--blobPort",
            "0",
            "--inMemoryPersistence",
            "--silent",
        ]);
        command.arg("--disableTelemetry").args(options).current_dir(test_dir.path());
        let mut server = Server::start(
            command.env("AZURITE_ACCOUNTS", format!("{ACCOUNT}:{key}")),
            "listens on ",
        );
        server.key = key;
        server
    }

    fn account(&self) -> Account {
        Account::new(ACCOUNT, &self.key, &self.url).expect("valid settings")
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// What the witness relies on. Source: the pages Put Blob and Lease Blob of the REST API of Azure
/// Storage.
fn check_protocol(server: &Server) {
    let stranger =
        Account::new(ACCOUNT, &AccountKey::generate_text(), &server.url).expect("valid settings");
    assert!(matches!(stranger.create_container(), Err(BlobError::Denied { .. })));
    let account = server.account();
    let put = |content: &[u8], previous: Option<&str>, lease| {
        account.put("a.vote", content, previous, lease).expect("an answer")
    };
    let read = || account.get("a.vote").expect("an answer");
    let under = |lease| account.etag_under_lease("a.vote", lease).expect("an answer");
    let acquire = |lease| account.acquire_lease("a.vote", lease).expect("an answer");

    assert_eq!(read(), None);
    let first = put(b"one\n\0", None, None).expect("the container and the blob are created");
    account.create_container().expect("it may exist");
    assert!(matches!(stranger.get("a.vote"), Err(BlobError::Denied { .. })));
    assert_eq!(read(), Some(Blob { etag: first.clone(), content: b"one\n\0".to_vec() }));
    assert_eq!(put(b"again", None, None), None, "it exists");
    let second = put(b"two", Some(&first), None).expect("the ETag matches");
    assert_eq!(put(b"late", Some(&first), None), None, "the ETag is outdated");

    account.break_lease("a.vote").expect("there need not be one");
    assert!(acquire(FIRST_LEASE) && !acquire(SECOND_LEASE));
    assert_eq!(
        (under(FIRST_LEASE), under(SECOND_LEASE)),
        (Some(second.clone()), None),
        "a lease leaves the ETag"
    );
    assert_eq!(put(b"no lease", Some(&second), None), None);
    assert_eq!(put(b"other lease", Some(&second), Some(SECOND_LEASE)), None);
    let third = put(b"three", Some(&second), Some(FIRST_LEASE)).expect("the holder writes");
    assert_eq!(put(b"no lease", Some(&third), None), None, "a write leaves the lease");

    account.break_lease("a.vote").expect("an answer");
    assert_eq!(put(b"broken", Some(&third), Some(FIRST_LEASE)), None);
    assert!(acquire(SECOND_LEASE));
    assert_eq!((put(b"fenced", Some(&third), Some(FIRST_LEASE)), under(FIRST_LEASE)), (None, None));
    assert_eq!(read().map(|blob| blob.content), Some(b"three".to_vec()));

    let (account, third) = (&account, third.as_str());
    let winners = std::thread::scope(|scope| {
        let write = move || {
            account.put("a.vote", b"race", Some(third), Some(SECOND_LEASE)).expect("an answer")
        };
        let writers: Vec<_> = (0..8).map(|_| scope.spawn(write)).collect();
        writers.into_iter().filter_map(|writer| writer.join().expect("no panic")).count()
    });
    assert_eq!(winners, 1, "of writes that are based on one version");
}

#[requires(azurite)]
#[test]
fn azurite_gives_the_client_what_a_witness_needs() {
    let test_dir = TestDir::new();
    let server = Server::azurite(&test_dir, &[]);
    check_protocol(&server);
}

#[test]
fn witness_server_answers_as_azurite_does_and_keeps_leases_when_killed() {
    let test_dir = TestDir::new();
    let folder = test_dir.path().join("witness");
    let server = Server::wolfden(&folder);
    check_protocol(&server);
    let second = run_cli(
        &test_dir,
        &["witness", "serve", "--listen", "127.0.0.1:0", "--dir", &folder.to_string_lossy()],
    );
    assert!(combined_output(&second).contains("another witness server is using it"), "{second:?}");
    let escape = server.account().get("..%2f..%2f..%2fkey");
    assert!(
        matches!(&escape, Err(BlobError::Unexpected { code, .. }) if code == "InvalidResourceName"),
        "{escape:?}"
    );

    let (key, etag) = (
        server.key.clone(),
        server.account().etag_under_lease("a.vote", SECOND_LEASE).expect("an answer"),
    );
    drop(server);
    let server = Server::wolfden(&folder);
    assert!(server.key == key && etag.is_some());
    assert_eq!(server.account().etag_under_lease("a.vote", SECOND_LEASE).expect("an answer"), etag);
}

fn cli_ok(test_dir: &TestDir, args: &[&str]) -> String {
    let output = run_cli(test_dir, args);
    assert!(output.status.success(), "{args:?}: {}", combined_output(&output));
    combined_output(&output)
}

/// An election has to outlast several requests to the storage, which a lab's second does not on a
/// busy machine.
fn lengthen_detection_time(test_dir: &TestDir) {
    let set = || run_cli(test_dir, &["properties", "SameSubnetThreshold=20"]).status.success();
    eventually(|| "the threshold is set".to_owned(), set);
}

fn has_three_votes(quorum: &Value) -> bool {
    quorum["Votes"] == 3 && quorum["Present"] == 3 && quorum["Witness"]["Kind"] == "Cloud"
}

/// Kills the witness's host, and waits until the other node has the witness and quorum.
fn assert_survives_the_host(lab: &Lab) {
    let host = lab.wait_until("/quorum", has_three_votes)["Witness"]["HostNode"]
        .as_str()
        .expect("a host")
        .to_owned();
    let other = if host == "n1" { "n2" } else { "n1" };
    // A witness without the log cannot help a survivor that is behind.
    lab.node(other).wait_until("/quorum?consistent=true", has_three_votes);
    lab.node_action(&host, "kill");
    lab.wait_until("/quorum", |quorum| {
        quorum["Quorate"] == true && quorum["Witness"]["HostNode"] == other
    });
}

/// The files below `folder` that contain `text`, in UTF-8 or as the registry stores it.
fn files_with(folder: &Path, text: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            found.extend(files_with(&entry.path(), text));
        } else if entry.file_type().is_ok_and(|kind| kind.is_file()) {
            let content = fs::read(entry.path()).unwrap_or_default();
            found.extend(
                String::from_utf8_lossy(&content)
                    .replace('\0', "")
                    .contains(text)
                    .then(|| entry.path()),
            );
        }
    }
    found
}

/// The command line is that of the page of Set-ClusterQuorum.
#[test]
fn lab_has_a_cloud_witness_of_its_own() {
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 2);
    lengthen_detection_time(&test_dir);
    let shown = cli_ok(
        &test_dir,
        &["quorum", "set", "-CloudWitness", "-AccountName", "example", "-AccessKey", "none"],
    );
    assert!(shown.contains("and the cloud witness"), "{shown}");
    lab.wait_until("/quorum", has_three_votes);
    lab.shutdown();

    // The server is on another port now.
    let lab = Lab::up(&test_dir, 2);
    assert_survives_the_host(&lab);
    lab.shutdown();
}

#[requires(azurite, openssl)]
#[test]
fn cluster_votes_in_azurite_over_tls_and_shows_the_key_nowhere() {
    let test_dir = TestDir::new();
    let certify = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes \
        -keyout tls.key -out tls.pem -subj /CN=azurite -addext basicConstraints=critical,CA:FALSE \
        -addext subjectAltName=IP:127.0.0.1";
    let certified = Command::new("sh")
        .args(["-c", certify])
        .current_dir(test_dir.path())
        .output()
        .expect("a shell");
    assert!(certified.status.success(), "{certified:?}");
    let server = Server::azurite(&test_dir, &["--cert", "tls.pem", "--key", "tls.key"]);
    let distrusted = server.account().create_container();
    assert!(
        matches!(&distrusted, Err(BlobError::Unreachable { reason, .. }) if reason.contains("certificate")),
        "{distrusted:?}"
    );
    let mut command = Command::new(artifacts::cluster());
    command.args(["up", "--port", "0", "--nodes", "2", "--dir"]).arg(test_dir.lab_dir());
    command.env("SSL_CERT_FILE", test_dir.path().join("tls.pem"));
    let lab = Lab::start(&test_dir, command);
    lengthen_detection_time(&test_dir);

    let set =
        ["quorum", "set", "--cloud-witness", "--account-name", ACCOUNT, "--endpoint", &server.url];
    for (key, reason) in [
        (&[][..], "needs the key"),
        (&["--access-key", "?"], "not Base64"),
        (&["--access-key", "a2V5"], "refuses"),
    ] {
        let refused = run_cli(&test_dir, &[&set[..], key].concat());
        assert!(
            !refused.status.success() && combined_output(&refused).contains(reason),
            "{refused:?}"
        );
    }
    let witnesses = || {
        let resources = lab.get("/resources");
        resources
            .as_array()
            .expect("a list")
            .iter()
            .filter(|resource| resource["ResourceType"] == "Cloud Witness")
            .count()
    };
    assert_eq!(witnesses(), 0, "a refusal leaves nothing behind");
    let mut shown = String::new();
    for _ in 0..2 {
        shown += &cli_ok(&test_dir, &[&set[..], &["--access-key", &server.key]].concat());
        assert_eq!(witnesses(), 1, "the second time only the key is set");
    }
    let as_property = lab.request(
        "PATCH",
        "/resources/Cloud Witness/parameters",
        json!({ "PrimaryKey": server.key }),
    );
    assert!(
        !as_property.is_accepted() && format!("{as_property:?}").contains("PrimaryKey"),
        "{as_property:?}"
    );
    assert_survives_the_host(&lab);

    for args in [
        &["export"][..],
        &["registry", "export"],
        &["resource", "params", "Cloud Witness"],
        &["events"],
        &["log"],
    ] {
        shown += &cli_ok(&test_dir, args);
    }
    assert!(shown.contains(&server.url) && !shown.contains(&server.key));
    lab.shutdown();
    assert_ne!(
        files_with(&test_dir.lab_dir(), &server.url),
        Vec::<PathBuf>::new(),
        "the search finds what is stored"
    );
    assert_eq!(files_with(&test_dir.lab_dir(), &server.key), Vec::<PathBuf>::new());
}

#[test]
fn remote_endpoint_is_reached_through_the_proxy() {
    let test_dir = TestDir::new();
    let proxy = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let mut up = Command::new(artifacts::cluster());
    up.args(["up", "--nodes", "1", "--port", "0", "--dir"]).arg(test_dir.lab_dir());
    up.env("HTTPS_PROXY", format!("http://{}", proxy.local_addr().expect("it is bound")));
    up.env_remove("NO_PROXY").env_remove("no_proxy");
    let lab = Lab::start(&test_dir, up);
    lab.wait_for_nodes(&["n1"], "Up");

    let (sender, requests) = std::sync::mpsc::channel();
    std::thread::spawn(move || {
        let first_line = |client| BufReader::new(client).lines().next()?.ok();
        proxy.incoming().flatten().filter_map(first_line).try_for_each(|line| sender.send(line))
    });
    let key = test_dir.path().join("key");
    fs::write(&key, AccountKey::generate_text()).expect("written");
    let witness = ["quorum", "set", "--cloud-witness", "--account-name", ACCOUNT];
    let key = key.display().to_string();
    let options = ["--endpoint", "storage.invalid", "--access-key-file", &key];
    let output = run_cli(&test_dir, &[&witness[..], &options].concat());

    let request = requests.try_recv().unwrap_or_else(|_| panic!("{}", combined_output(&output)));
    assert_eq!(request, "CONNECT shop.blob.storage.invalid:443 HTTP/1.1");
    lab.cut_power();
}
