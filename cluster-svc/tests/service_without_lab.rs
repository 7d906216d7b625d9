//! Cluster services as processes, without a lab: forming, joining, crashes and rebuilding.

use std::ffi::OsStr;
use std::io::{BufRead, BufReader};
use std::ops::Deref;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::{Value, json};
use wolfden_node::process_files::{self, NodeProcess};
use wolfden_node::security::api_token::Token;
use wolfden_server::startup::ReadyLine;

use crate::support::rest_api::RestApi;
use crate::support::{files_below, runtime};

/// A service that is killed when the test ends in any way.
struct Service {
    child: Child,
    ready: ReadyLine,
    api: RestApi,
}

impl Deref for Service {
    type Target = RestApi;

    fn deref(&self) -> &RestApi {
        &self.api
    }
}

impl Service {
    fn command(dir: &Path, name: &str, args: &[impl AsRef<OsStr>]) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_cluster-svc"));
        command.args(["run", "--node", name, "--dir"]).arg(dir.join(name)).args(args);
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    fn start(dir: &Path, name: &str, args: &[impl AsRef<OsStr>]) -> Service {
        let mut command = Service::command(dir, name, args);
        // The end of this pipe ends the service, should the test itself be killed.
        let mut child = command
            .arg("--parent-pipe")
            .stdin(Stdio::piped())
            .spawn()
            .expect("the command can be started");
        let line = BufReader::new(child.stdout.take().expect("the stream is piped")).lines().next();
        let Some(Ok(line)) = line else {
            panic!("{name} is not ready: {:?}", child.wait_with_output());
        };
        let token = Token::load_or_create(&dir.join(name)).expect("the token file exists");
        let ready: ReadyLine = serde_json::from_str(&line).expect("a ready line");
        Service { api: RestApi::new(&ready.api, &token), ready, child }
    }

    /// Starts a service that must fail to start, and returns its stderr.
    fn start_failing(dir: &Path, name: &str, args: &[impl AsRef<OsStr>]) -> String {
        let output =
            Service::command(dir, name, args).output().expect("the command can be started");
        assert!(!output.status.success());
        String::from_utf8_lossy(&output.stderr).into_owned()
    }

    fn kill(mut self) {
        self.child.kill().expect("the child process can be killed");
        self.child.wait().expect("the child process can be awaited");
    }

    fn stop(mut self) {
        // `wait` would close the pipe, and the signal could then count as a second request, which
        // stops the service at once.
        let _parent_pipe = self.child.stdin.take();
        let pid = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(pid, rustix::process::Signal::TERM)
            .expect("the process can be signalled");
        assert!(self.child.wait().expect("the child process can be awaited").success());
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        // After a clean shutdown it has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Sends a POST and returns the JSON body; `Null` if there is no response.
async fn post(service: &Service, path: &str, body: Value) -> Value {
    service.send(reqwest::Method::POST, path, Some(body)).await.1
}

async fn wait_until_up(service: &Service, names: &[&str]) {
    service
        .wait_until("/nodes", |nodes| {
            let nodes = nodes.as_array().map(Vec::as_slice).unwrap_or_default();
            names
                .iter()
                .all(|name| nodes.iter().any(|node| node["Name"] == *name && node["State"] == "Up"))
        })
        .await;
}

/// The arguments with which a node joins the cluster of n1.
fn join_args(dir: &Path, first: &Service) -> Vec<String> {
    let secret = dir.join("n1").join("identity.json").display().to_string();
    vec!["--secret-file".into(), secret, "--join".into(), first.ready.peer.clone()]
}

/// No options: the node resumes from its folder.
const RESUME_ARGS: &[&str] = &[];
const FORM_ARGS: &[&str] = &["--form", "--heartbeat", "250", "--threshold", "4"];

#[test]
fn restart_after_kill_ends_all_processes_of_the_previous_incarnation() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let dir = folder.path();
    let first = Service::start(dir, "n1", FORM_ARGS);
    let stderr = Service::start_failing(dir, "n1", RESUME_ARGS);
    assert!(stderr.contains(&format!("process {}", first.ready.pid)), "{stderr}");
    let run = dir.join("n1/run");
    runtime().block_on(async {
        wait_until_up(&first, &["n1"]).await;
        let post = |path, body| post(&first, path, body);
        post("/groups", json!({ "Name": "App" })).await;
        let parameters = json!({ "CommandLine": "sleep 600" });
        let kind = "Generic Application";
        post("/resources", json!({ "Name": "Sleep", "Group": "App", "ResourceType": kind, "Parameters": parameters }))
            .await;
        let online = post("/groups/App/online?wait=20", json!({})).await;
        assert_eq!(online["Group"]["State"], "Online", "{online}");
    });
    let before = process_files::live_processes(&run);
    assert!(before.iter().any(|p| matches!(p, NodeProcess::Monitor(_))), "{before:?}");
    assert!(before.iter().any(|p| matches!(p, NodeProcess::Application(_))), "{before:?}");
    let old_ready = first.ready.clone();
    first.kill();

    let second = Service::start(dir, "n1", RESUME_ARGS);
    assert_eq!(
        (&second.ready.peer, &second.ready.api),
        (&old_ready.peer, &old_ready.api),
        "the ports are kept"
    );
    let living = process_files::live_processes(&run);
    // The old watchdog runs no resource, and exits by itself once it notices that the others have
    // ended.
    let mut survivors = before.iter().filter(|old| living.contains(old));
    assert!(
        survivors.all(|old| matches!(old, NodeProcess::Watchdog(_))),
        "{before:?}, now {living:?}"
    );
    let are_all_gone =
        || process_files::live_processes(&run).iter().all(|process| !before.contains(process));
    runtime().block_on(second.wait_until("/cluster", |_| are_all_gone()));
    // The group is shown as it was until the node is a member again, and then it is started.
    let applications = || {
        let living = process_files::live_processes(&run).into_iter();
        living.filter(|process| matches!(process, NodeProcess::Application(_))).count()
    };
    runtime().block_on(
        second.wait_until("/groups/App", |group| group["State"] == "Online" && applications() > 0),
    );
    assert_eq!(applications(), 1);
    second.stop();
    assert_eq!(process_files::live_processes(&run), []);
}

#[test]
fn a_damaged_node_is_refused_and_rebuilt_from_the_others() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let dir = folder.path();
    let first = Service::start(dir, "n1", FORM_ARGS);
    let args = join_args(dir, &first);
    let second = Service::start(dir, "n2", &args);
    let third = Service::start(dir, "n3", &args);
    runtime().block_on(async {
        wait_until_up(&first, &["n1", "n2", "n3"]).await;
        post(&first, "/groups", json!({ "Name": "Kept" })).await;
    });
    let stderr = Service::start_failing(dir, "n4", &["--join", "127.0.0.1:1", "--form"]);
    assert!(stderr.contains("cannot be used with"), "{stderr}");
    let stderr = Service::start_failing(dir, "n3", &args);
    assert!(stderr.contains("already"), "{stderr}");

    second.kill();
    for file in files_below(&dir.join("n2/store")) {
        std::fs::write(file, b"this was a store").expect("the file can be written");
    }
    let stderr = Service::start_failing(dir, "n2", RESUME_ARGS);
    assert!(
        stderr.contains("n2/store") && stderr.contains("start it with --rebuild to copy"),
        "{stderr}"
    );

    // Follow the advice literally, and at once: the others may still consider the node up.
    let rebuilt = Service::start(dir, "n2", &["--rebuild"]);
    assert_eq!(rebuilt.ready.id, 2, "the node keeps its id");
    assert!(dir.join("n2/store.aside-1").exists(), "the old store is kept");
    runtime().block_on(async {
        wait_until_up(&first, &["n1", "n2", "n3"]).await;
        let has_kept = |groups: &Value| {
            groups.as_array().is_some_and(|list| list.iter().any(|g| g["Name"] == "Kept"))
        };
        rebuilt.wait_until("/groups", has_kept).await;
        // Its vote counts again: without the third node there still is a majority.
        first.wait_until("/quorum", |quorum| quorum["Votes"] == 3).await;
    });
    third.kill();
    runtime().block_on(async {
        first.wait_until("/nodes/n3", |node| node["State"] == "Down").await;
        let response = post(&rebuilt, "/groups", json!({ "Name": "New" })).await;
        assert_eq!(response["Accepted"], true, "{response}");
    });
}

#[test]
fn lost_identity_is_restored_or_rebuilt() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let dir = folder.path();
    let first = Service::start(dir, "n1", FORM_ARGS);
    let second = Service::start(dir, "n2", &join_args(dir, &first));
    runtime().block_on(wait_until_up(&first, &["n1", "n2"]));
    second.stop();
    let (file, copy) = (dir.join("n2/identity.json"), dir.join("copy"));
    std::fs::copy(&file, &copy).expect("the file can be copied");
    std::fs::write(&file, b"{").expect("the file can be written");
    let damaged = Service::start_failing(dir, "n2", RESUME_ARGS);
    std::fs::remove_file(&file).expect("the file can be removed");
    let missing = Service::start_failing(dir, "n2", RESUME_ARGS);
    // `--form` must not overwrite the existing store either.
    let formed = Service::start_failing(dir, "n2", FORM_ARGS);
    for stderr in [damaged, missing, formed] {
        assert!(
            stderr.contains("identity.json") && stderr.contains("Restore a copy of the file"),
            "{stderr}"
        );
        assert!(stderr.contains("--rebuild --join ADDRESS"), "{stderr}");
    }
    std::fs::copy(&copy, &file).expect("the file can be copied");
    let second = Service::start(dir, "n2", RESUME_ARGS);
    runtime().block_on(wait_until_up(&first, &["n1", "n2"]));
    second.stop();

    std::fs::remove_file(&file).expect("the file can be removed");
    let stderr = Service::start_failing(dir, "n2", &["--rebuild"]);
    assert!(
        stderr.contains("--join ADDRESS"),
        "the peer addresses were lost with the identity: {stderr}"
    );
    let second =
        Service::start(dir, "n2", &[vec!["--rebuild".into()], join_args(dir, &first)].concat());
    assert_eq!(second.ready.id, 2, "the node keeps its id");
    runtime().block_on(wait_until_up(&first, &["n1", "n2"]));
}

#[test]
fn nodes_with_new_ports_find_each_other_through_an_unmoved_node() {
    let folder = tempfile::tempdir().expect("a temporary folder can be created");
    let dir = folder.path();
    let first = Service::start(dir, "n1", FORM_ARGS);
    let second = Service::start(dir, "n2", &join_args(dir, &first));
    let third = Service::start(dir, "n3", &join_args(dir, &first));
    runtime().block_on(async {
        wait_until_up(&first, &["n1", "n2", "n3"]).await;
        first.wait_until("/quorum", |quorum| quorum["Votes"] == 3).await;
        // Later writes make the three-voter configuration durable on each node.
        for name in ["A", "B"] {
            post(&first, "/groups", json!({ "Name": name })).await;
        }
        for service in [&first, &third] {
            service.wait_until("/groups/B", |group| group["Name"] == "B").await;
        }
    });
    let before = [first.ready.peer.clone(), third.ready.peer.clone()];
    for service in [first, second, third] {
        service.kill();
    }
    let _port_blockers = before
        .each_ref()
        .map(|address| std::net::TcpListener::bind(address).expect("the address is free"));
    // The node that keeps its port does not vote before it is a member. So the others need each
    // other for quorum, and cannot commit their new addresses without it.
    let second = Service::start(dir, "n2", &["--prevent-quorum"]);
    let (first, third) =
        (Service::start(dir, "n1", RESUME_ARGS), Service::start(dir, "n3", RESUME_ARGS));
    assert!(!before.contains(&first.ready.peer) && !before.contains(&third.ready.peer));
    runtime().block_on(async {
        second.wait_until("/cluster", |cluster| cluster["Quorate"] == true).await;
        wait_until_up(&second, &["n1", "n2", "n3"]).await;
    });
}
