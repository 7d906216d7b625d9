//! Cluster services as processes, without a lab: forming, joining, lives that end badly, rebuilding, and recordings.

use std::ffi::OsStr;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use cluster_doors::service::ReadyLine;
use cluster_engine::{Engine, EngineConfig};
use cluster_node::process_files::{self, NodeProcess};
use cluster_node::recorder;
use cluster_node::token::Token;
use serde_json::{Value, json};

/// Nothing in these tests may take longer.
const LIMIT: Duration = Duration::from_secs(60);
/// How often something is looked at while it is waited for.
const LOOK_INTERVAL: Duration = Duration::from_millis(50);

/// A service that is killed when the test ends in any way.
struct Service {
    child: Child,
    ready: ReadyLine,
    client: reqwest::Client,
}

impl Service {
    fn command(dir: &Path, name: &str, words: &[impl AsRef<OsStr>]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_cluster-svc"));
        command.args(["run", "--node", name, "--dir"]).arg(dir.join(name)).args(words);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    fn start(dir: &Path, name: &str, words: &[impl AsRef<OsStr>]) -> Service {
        let mut command = Service::command(dir, name, words);
        // The end of this pipe ends the service, should the test itself be killed.
        let mut child = command.arg("--parent-pipe").stdin(Stdio::piped()).spawn().expect("started");
        let line = BufReader::new(child.stdout.take().expect("piped")).lines().next();
        let Some(Ok(line)) = line else {
            panic!("{name} is not ready: {:?}", child.wait_with_output());
        };
        let token = Token::of_cluster(&dir.join("shared")).expect("the service has made it");
        let client = token.client().build().expect("a client");
        Service { ready: serde_json::from_str(&line).expect("a ready line"), client, child }
    }

    /// Starts a service that cannot start; the result is what it says.
    fn refused(dir: &Path, name: &str, words: &[impl AsRef<OsStr>]) -> String {
        let output = Service::command(dir, name, words).output().expect("started");
        assert!(!output.status.success());
        String::from_utf8_lossy(&output.stderr).into_owned()
    }

    fn kill(mut self) {
        self.child.kill().expect("ours");
        self.child.wait().expect("ours");
    }

    fn stop(mut self) {
        let pid = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(pid, rustix::process::Signal::TERM).expect("ours");
        assert!(self.child.wait().expect("ours").success());
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        // Ended already when all went well.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// What a node answers; `Null` when it does not.
async fn ask(service: &Service, method: reqwest::Method, path: &str, body: Option<Value>) -> Value {
    let mut request = service.client.request(method, format!("{}/api/v1{path}", service.ready.api));
    if let Some(body) = body {
        request = request.json(&body);
    }
    match request.send().await {
        Ok(answer) => answer.json().await.unwrap_or(Value::Null),
        Err(_) => Value::Null,
    }
}

async fn until(service: &Service, path: &str, is_so: impl Fn(&Value) -> bool) {
    for _ in 0..LIMIT.as_millis() / LOOK_INTERVAL.as_millis() {
        if is_so(&ask(service, reqwest::Method::GET, path, None).await) {
            return;
        }
        tokio::time::sleep(LOOK_INTERVAL).await;
    }
    panic!("{path} is {}", ask(service, reqwest::Method::GET, path, None).await);
}

async fn until_up(service: &Service, names: &[&str]) {
    until(service, "/nodes", |nodes| {
        let nodes = nodes.as_array().map(Vec::as_slice).unwrap_or_default();
        names.iter().all(|name| nodes.iter().any(|node| node["Name"] == *name && node["State"] == "Up"))
    })
    .await;
}

/// What a node is started with to join the cluster of n1.
fn join(dir: &Path, first: &Service) -> Vec<String> {
    let secret = dir.join("n1").join("identity.json").display().to_string();
    vec!["--secret-file".into(), secret, "--join".into(), first.ready.peer.clone()]
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime")
}

/// It goes on with what is in its folder.
const NOTHING: &[&str] = &[];
const FORM: &[&str] = &["--form", "--heartbeat", "250", "--threshold", "4"];

#[test]
fn a_killed_service_comes_back_after_everything_of_its_earlier_life_is_gone() {
    let folder = tempfile::tempdir().expect("a folder");
    let dir = folder.path();
    let first = Service::start(dir, "n1", FORM);
    let told = Service::refused(dir, "n1", NOTHING);
    assert!(told.contains(&format!("process {}", first.ready.pid)), "{told}");
    let run = dir.join("n1/run");
    runtime().block_on(async {
        until_up(&first, &["n1"]).await;
        let post = |path, body| ask(&first, reqwest::Method::POST, path, Some(body));
        post("/groups", json!({ "Name": "App" })).await;
        let parameters = json!({ "CommandLine": "sleep 600" });
        let kind = "Generic Application";
        post("/resources", json!({ "Name": "Sleep", "Group": "App", "ResourceType": kind, "Parameters": parameters }))
            .await;
        let online = post("/groups/App/online?wait=20", json!({})).await;
        assert_eq!(online["Group"]["State"], "Online", "{online}");
    });
    let before = process_files::living(&run);
    assert!(before.iter().any(|p| matches!(p, NodeProcess::Monitor(_))), "{before:?}");
    assert!(before.iter().any(|p| matches!(p, NodeProcess::Application(_))), "{before:?}");
    let address = first.ready.clone();
    first.kill();

    let second = Service::start(dir, "n1", NOTHING);
    assert_eq!((&second.ready.peer, &second.ready.api), (&address.peer, &address.api), "the ports are kept");
    let living = process_files::living(&run);
    assert!(before.iter().all(|old| !living.contains(old)), "{before:?}, now {living:?}");
    // The group is shown as it was until the node is a member again, and then it is started.
    let applications = || {
        let living = process_files::living(&run).into_iter();
        living.filter(|process| matches!(process, NodeProcess::Application(_))).count()
    };
    runtime().block_on(until(&second, "/groups/App", |group| group["State"] == "Online" && applications() > 0));
    assert_eq!(applications(), 1);
    second.stop();
    assert_eq!(process_files::living(&run), []);
}

#[test]
fn a_damaged_node_is_refused_and_rebuilt_from_the_others() {
    let folder = tempfile::tempdir().expect("a folder");
    let dir = folder.path();
    let first = Service::start(dir, "n1", FORM);
    let join = join(dir, &first);
    let second = Service::start(dir, "n2", &join);
    let third = Service::start(dir, "n3", &join);
    runtime().block_on(async {
        until_up(&first, &["n1", "n2", "n3"]).await;
        ask(&first, reqwest::Method::POST, "/groups", Some(json!({ "Name": "Kept" }))).await;
    });
    let told = Service::refused(dir, "n4", &["--join", "127.0.0.1:1", "--form"]);
    assert!(told.contains("cannot be used with"), "{told}");
    let told = Service::refused(dir, "n3", &join);
    assert!(told.contains("already"), "{told}");

    second.kill();
    for file in files_below(&dir.join("n2/store")) {
        std::fs::write(file, b"this was a store").expect("damaged");
    }
    let told = Service::refused(dir, "n2", NOTHING);
    assert!(told.contains("n2/store") && told.contains("start it with --rebuild:"), "{told}");

    // To the letter, and at once: the others may believe that it is up still.
    let rebuilt = Service::start(dir, "n2", &["--rebuild"]);
    assert_eq!(rebuilt.ready.id, 2, "the node keeps its id");
    assert!(dir.join("n2/store.aside-1").exists(), "nothing is thrown away");
    runtime().block_on(async {
        until_up(&first, &["n1", "n2", "n3"]).await;
        let has_kept = |groups: &Value| groups.as_array().is_some_and(|all| all.iter().any(|g| g["Name"] == "Kept"));
        until(&rebuilt, "/groups", has_kept).await;
        // Its vote counts again: without the third node there still is a majority.
        until(&first, "/quorum", |quorum| quorum["Votes"] == 3).await;
    });
    third.kill();
    runtime().block_on(async {
        until(&first, "/nodes/n3", |node| node["State"] == "Down").await;
        let answer = ask(&rebuilt, reqwest::Method::POST, "/groups", Some(json!({ "Name": "New" }))).await;
        assert_eq!(answer["Accepted"], true, "{answer}");
    });
}

#[test]
fn a_lost_identity_is_put_back_or_made_anew() {
    let folder = tempfile::tempdir().expect("a folder");
    let dir = folder.path();
    let first = Service::start(dir, "n1", FORM);
    let second = Service::start(dir, "n2", &join(dir, &first));
    runtime().block_on(until_up(&first, &["n1", "n2"]));
    second.stop();
    let (file, copy) = (dir.join("n2/identity.json"), dir.join("copy"));
    std::fs::copy(&file, &copy).expect("copied");
    std::fs::write(&file, b"{").expect("damaged");
    let damaged = Service::refused(dir, "n2", NOTHING);
    std::fs::remove_file(&file).expect("there");
    let missing = Service::refused(dir, "n2", NOTHING);
    // Nor is a new cluster formed on top of what is there.
    let formed = Service::refused(dir, "n2", FORM);
    for told in [damaged, missing, formed] {
        assert!(told.contains("identity.json") && told.contains("Restore a copy of the file"), "{told}");
        assert!(told.contains("--rebuild --join ADDRESS"), "{told}");
    }
    std::fs::copy(&copy, &file).expect("put back");
    let second = Service::start(dir, "n2", NOTHING);
    runtime().block_on(until_up(&first, &["n1", "n2"]));
    second.stop();

    std::fs::remove_file(&file).expect("there");
    let told = Service::refused(dir, "n2", &["--rebuild"]);
    assert!(told.contains("--join ADDRESS"), "nobody knows the others: {told}");
    let second = Service::start(dir, "n2", &[vec!["--rebuild".into()], join(dir, &first)].concat());
    assert_eq!(second.ready.id, 2, "the node keeps its id");
    runtime().block_on(until_up(&first, &["n1", "n2"]));
}

#[test]
fn nodes_that_have_moved_find_each_other_through_one_that_has_not() {
    let folder = tempfile::tempdir().expect("a folder");
    let dir = folder.path();
    let first = Service::start(dir, "n1", FORM);
    let second = Service::start(dir, "n2", &join(dir, &first));
    let third = Service::start(dir, "n3", &join(dir, &first));
    runtime().block_on(async {
        until_up(&first, &["n1", "n2", "n3"]).await;
        until(&first, "/quorum", |quorum| quorum["Votes"] == 3).await;
        // What is written after that makes durable on each node that all three vote.
        for name in ["A", "B"] {
            ask(&first, reqwest::Method::POST, "/groups", Some(json!({ "Name": name }))).await;
        }
        for service in [&first, &third] {
            until(service, "/groups/B", |group| group["Name"] == "B").await;
        }
    });
    let before = [first.ready.peer.clone(), third.ready.peer.clone()];
    for service in [first, second, third] {
        service.kill();
    }
    let _thieves = before.each_ref().map(|address| std::net::TcpListener::bind(address).expect("free now"));
    // The one that is where it was does not vote before it is a member. So the others need each other for a quorum, and
    // without a quorum nobody can agree on where they are now.
    let second = Service::start(dir, "n2", &["--prevent-quorum"]);
    let (first, third) = (Service::start(dir, "n1", NOTHING), Service::start(dir, "n3", NOTHING));
    assert!(!before.contains(&first.ready.peer) && !before.contains(&third.ready.peer));
    runtime().block_on(async {
        until(&second, "/cluster", |cluster| cluster["Quorate"] == true).await;
        until_up(&second, &["n1", "n2", "n3"]).await;
    });
}

fn files_below(folder: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in std::fs::read_dir(folder).expect("a folder").flatten() {
        match entry.file_type().expect("known") {
            kind if kind.is_dir() => found.extend(files_below(&entry.path())),
            _ => found.push(entry.path()),
        }
    }
    found
}

#[test]
fn a_recording_replays_to_the_same_effects() {
    let folder = tempfile::tempdir().expect("a folder");
    let dir = folder.path();
    let path = dir.join("recording");
    let text = path.display().to_string();
    let first = Service::start(dir, "n1", &[FORM, &["--record", &text]].concat());
    let second = Service::start(dir, "n2", &join(dir, &first));
    runtime().block_on(async {
        until_up(&first, &["n1", "n2"]).await;
        ask(&first, reqwest::Method::POST, "/groups", Some(json!({ "Name": "Told" }))).await;
    });
    second.stop();
    first.stop();

    let (head, steps) = recorder::read(&path).expect("readable");
    let config = EngineConfig {
        node: head.node,
        voter: head.voter,
        incarnation: head.incarnation,
        address: head.address,
        interfaces: head.interfaces,
        version: head.program,
        level: cluster_engine::state::FunctionalLevel::OWN,
        seed: head.seed,
        lineage: head.lineage,
        forced: head.forced,
        prevent_quorum: head.prevent_quorum,
        sabotage: Default::default(),
    };
    let mut engine = Engine::new(config, head.stored, head.at).expect("the store of the recording");
    assert!(steps.len() > 20, "{} steps", steps.len());
    for (number, step) in steps.into_iter().enumerate() {
        let effects = engine.step(step.at, step.event.clone());
        assert_eq!(effects.len() as u32, step.effects, "step {number}: {:?} gave {effects:?}", step.event);
    }
    assert!(engine.state().groups.values().any(|group| group.config.name == "Told"));
}
