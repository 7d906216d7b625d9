//! A three-member etcd cluster on this machine, driven over HTTP like Wolfden.

use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use reqwest::Method;
use wolfden_tests::rest_client::RestClient;
use wolfden_tests::test_dir::TestDir;

use crate::benchmark::Measurement;
use crate::http_load::RequestSpec;

pub(crate) const REQUIRED_TOOLS: &[(&str, &str)] = &[("etcd", "etcd-server")];
const MEMBERS: usize = 3;
/// How long they may take to elect a leader.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(30);
/// Writes `v` to `k`; both are base64.
const PUT: &str = r#"{"key":"aw==","value":"dg=="}"#;

/// An etcd process, killed on drop.
struct Member(Child);

impl Drop for Member {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Starts the cluster and runs `measure` against its leader.
pub(crate) fn with_leader(measure: impl FnOnce(&RestClient) -> Measurement) -> Measurement {
    with_leader_and_pids(|member, _| measure(member))
}

/// As `with_leader`, also passing the members' process ids.
pub(crate) fn with_leader_and_pids(
    measure: impl FnOnce(&RestClient, &[u32]) -> Measurement,
) -> Measurement {
    let test_dir = TestDir::new();
    // Bind all ports at once, so that none is handed out twice.
    let ports = (0..2 * MEMBERS)
        .map(|_| TcpListener::bind("127.0.0.1:0"))
        .collect::<Result<Vec<_>, _>>()
        .context("etcd cannot be started")?;
    let urls: Vec<String> = ports
        .iter()
        .filter_map(|port| Some(format!("http://{}", port.local_addr().ok()?)))
        .collect();
    drop(ports);
    let (peers, clients) = urls.split_at(MEMBERS);
    let cluster: Vec<String> =
        peers.iter().enumerate().map(|(number, url)| format!("m{number}={url}")).collect();
    let mut members = Vec::new();
    for (number, (peer, client)) in peers.iter().zip(clients).enumerate() {
        let mut command = Command::new("etcd");
        command
            .args(["--name", &format!("m{number}"), "--data-dir"])
            .arg(test_dir.path().join(format!("m{number}")));
        command.args(["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer]);
        command.args(["--listen-client-urls", client, "--advertise-client-urls", client]);
        command.args(["--initial-cluster", &cluster.join(",")]);
        members.push(Member(
            command
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .spawn()
                .context("etcd cannot be started")?,
        ));
    }
    let started_at = Instant::now();
    let leader = loop {
        if let Some(leader) =
            clients.iter().map(|url| RestClient::with_token(url, "")).find(is_leader)
        {
            break leader;
        }
        if started_at.elapsed() > ELECTION_TIMEOUT {
            bail!("etcd has elected no leader within {} s", ELECTION_TIMEOUT.as_secs());
        }
        std::thread::sleep(Duration::from_millis(100));
    };
    let processes: Vec<u32> = members.iter().map(|member| member.0.id()).collect();
    measure(&leader, &processes)
}

fn is_leader(member: &RestClient) -> bool {
    // A cookie header suppresses the bearer token, which etcd would reject.
    let status = member
        .send("POST", "/v3/maintenance/status", Some("{}".to_owned()), &[("cookie", "none")])
        .body;
    status["leader"].is_string() && status["leader"] == status["header"]["member_id"]
}

/// The write request for the load generator.
pub(crate) fn put_request(member: &RestClient) -> RequestSpec {
    RequestSpec {
        address: member.url().trim_start_matches("http://").to_owned(),
        method: Method::POST,
        path: "/v3/kv/put".to_owned(),
        token: String::new(),
        body: PUT.to_owned(),
    }
}
