//! Three members of etcd on this machine, asked over HTTP as Wolfden is.

use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use reqwest::Method;

use super::Measured;
use super::clients::Wish;
use crate::ground::Ground;
use crate::rest::Rest;

pub(super) const NEEDS: &[(&str, &str)] = &[("etcd", "etcd-server")];
const MEMBERS: usize = 3;
/// How long they may take to elect a leader.
const READY_LIMIT: Duration = Duration::from_secs(30);
/// Writes `v` to `k`; both are base64.
const PUT: &str = r#"{"key":"aw==","value":"dg=="}"#;

/// Ends with the measurement, however that goes.
struct Member(Child);

impl Drop for Member {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

/// Starts them and measures at the leader, as is done with Wolfden.
pub(super) fn with(measure: impl FnOnce(&Rest) -> Measured) -> Measured {
    with_processes(|member, _| measure(member))
}

/// The same for who wants to know their processes as well.
pub(super) fn with_processes(measure: impl FnOnce(&Rest, &[u32]) -> Measured) -> Measured {
    let ground = Ground::new();
    let failed = |error: std::io::Error| format!("etcd cannot be started: {error}");
    // All at once, so that no port is given twice.
    let ports =
        (0..2 * MEMBERS).map(|_| TcpListener::bind("127.0.0.1:0")).collect::<Result<Vec<_>, _>>().map_err(failed)?;
    let urls: Vec<String> =
        ports.iter().filter_map(|port| Some(format!("http://{}", port.local_addr().ok()?))).collect();
    drop(ports);
    let (peers, clients) = urls.split_at(MEMBERS);
    let cluster: Vec<String> = peers.iter().enumerate().map(|(number, url)| format!("m{number}={url}")).collect();
    let mut members = Vec::new();
    for (number, (peer, client)) in peers.iter().zip(clients).enumerate() {
        let mut command = Command::new("etcd");
        command.args(["--name", &format!("m{number}"), "--data-dir"]).arg(ground.path().join(format!("m{number}")));
        command.args(["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer]);
        command.args(["--listen-client-urls", client, "--advertise-client-urls", client]);
        command.args(["--initial-cluster", &cluster.join(",")]);
        members.push(Member(command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().map_err(failed)?));
    }
    let begun = Instant::now();
    let leader = loop {
        if let Some(leader) = clients.iter().map(|url| Rest::new(url)).find(leads) {
            break leader;
        }
        if begun.elapsed() > READY_LIMIT {
            return Err(format!("etcd has elected no leader within {} s", READY_LIMIT.as_secs()));
        }
        std::thread::sleep(Duration::from_millis(100));
    };
    let processes: Vec<u32> = members.iter().map(|member| member.0.id()).collect();
    measure(&leader, &processes)
}

fn leads(member: &Rest) -> bool {
    // Who sends a cookie is not given a token, which etcd would refuse.
    let status = member.send("POST", "/v3/maintenance/status", Some("{}".to_owned()), &[("cookie", "none")]).body;
    status["leader"].is_string() && status["leader"] == status["header"]["member_id"]
}

/// What the clients of a member write.
pub(super) fn write_to(member: &Rest) -> Wish {
    Wish {
        address: member.url().trim_start_matches("http://").to_owned(),
        method: Method::POST,
        path: "/v3/kv/put".to_owned(),
        token: String::new(),
        body: PUT.to_owned(),
    }
}
