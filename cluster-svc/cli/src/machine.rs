//! `cluster node run`, `join` and `token`: the nodes of a cluster on several machines, each started on its own.
//!
//! The command determines the node's configuration, then becomes the Cluster service: the process started from a
//! terminal or by systemd is the node.

use std::ffi::OsString;
use std::io::Write;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use cluster_doors::service::join_token;
use cluster_node::admission::JoinToken;
use cluster_node::clock::Clock;
use cluster_node::identity::Identity;
use cluster_node::join::MAX_NAME_CHARS;
use cluster_node::secret::SECRET_VARIABLE;
use serde_json::json;

use super::args::{Folder, JoinNode, Machine, NodeToken, RunNode};
use super::trouble::Trouble;

/// Where a node of the whole machine lives.
const SYSTEM_FOLDER: &str = "/var/lib/wolfden/node";

/// `cluster node run`. Comes back only when it fails.
pub(super) fn run(given: &RunNode) -> Result<(), Trouble> {
    let RunNode { machine, cluster_name, cluster_address } = given;
    let dir = folder(&machine.folder)?;
    let Some(known) = load(&dir)? else {
        if machine.listen.is_empty() {
            return Err(Trouble::Argument(format!(
                "{} holds no node yet. To form a cluster add --listen and the address of this machine on the network; to join one, \
                 take the line that `cluster node token` prints on a member.",
                dir.display()
            )));
        }
        let mut words = words(machine, dir, name(machine), None)?;
        words.extend(["--form".into(), "--cluster-name".into(), cluster_name.into()]);
        if let Some(own) = cluster_address {
            words.extend(["--cluster-address".into(), own.to_string().into()]);
        }
        return become_service(&words, None);
    };
    become_service(&words(machine, dir, known.name, Some(known.address))?, None)
}

/// `cluster node join`. Comes back only when it fails.
pub(super) fn join(given: &JoinNode) -> Result<(), Trouble> {
    let JoinNode { token, rebuild, machine } = given;
    let dir = folder(&machine.folder)?;
    let known = load(&dir)?;
    if let Some(known) = known.as_ref().filter(|_| !rebuild) {
        return Err(Trouble::Argument(format!(
            "{} belongs to node '{}' of a cluster already; `cluster node run` starts it. If its cluster refuses it, add --rebuild to join \
             again with an empty store.",
            dir.display(),
            known.name
        )));
    }
    let token = JoinToken::read(token).ok_or_else(|| {
        Trouble::Argument(
            "the join token is invalid or incomplete; use what `cluster node token` prints on a member.".into(),
        )
    })?;
    let (known_name, known_address) = known.map(|known| (known.name, known.address)).unzip();
    if machine.listen.is_empty() && known_address.is_none() {
        let text = "add --listen and the address at which the other nodes reach this machine (`ip addr` shows it).";
        return Err(Trouble::Argument(text.into()));
    }
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Trouble::Argument(format!("cannot create an event loop: {error}")))?;
    let secret = runtime.block_on(token.redeem()).map_err(|why| Trouble::Argument(format!("{why}.")))?;
    let name = machine.name.clone().or(known_name).unwrap_or_else(|| name(machine));
    let mut words = words(machine, dir, name, known_address)?;
    words.extend(rebuild.then(|| "--rebuild".into()));
    words.push("--join".into());
    words.extend(token.members.iter().map(|member| member.to_string().into()));
    become_service(&words, Some(secret.text()))
}

/// `cluster node token`
pub(super) fn token(given: &NodeToken, is_json: bool, out: &mut dyn Write) -> Result<(), Trouble> {
    let dir = folder(&given.folder)?;
    let Some(known) = load(&dir)? else {
        return Err(Trouble::Argument(format!(
            "{} holds no node; run this on a member of the cluster.",
            dir.display()
        )));
    };
    if known.address.parse().is_ok_and(|address: SocketAddr| address.ip().is_loopback()) {
        let text = "the nodes of this cluster live on one machine, where no other can reach them.";
        return Err(Trouble::Argument(text.into()));
    }
    let span = Duration::from_secs(u64::from(given.hours) * 3600);
    let token = join_token(&known, Clock::start(), span).text();
    let text = if is_json { json!({ "Token": token }).to_string() } else { token };
    writeln!(out, "{text}").map_err(|_| Trouble::NobodyReads)
}

/// The options of the Cluster service that every node has. `known`: where it listened last.
fn words(machine: &Machine, dir: PathBuf, name: String, known: Option<String>) -> Result<Vec<OsString>, Trouble> {
    let listen = machine.listen.first().map(ToString::to_string).or(known).unwrap_or_default();
    let api = format!("127.0.0.1:{}", machine.port);
    let mut words: Vec<OsString> = vec!["--in-words".into(), "--node".into(), name.into(), "--dir".into(), dir.into()];
    words.extend(["--listen".into(), listen.into(), "--api".into(), api.into()]);
    words.extend(machine.setup.then(|| "--setup".into()));
    for interface in interfaces(&machine.listen)? {
        words.extend(["--interface".into(), interface.into()]);
    }
    Ok(words)
}

/// The addresses of a node on several networks, as in 10.0.0.1/24. None: it has one.
fn interfaces(listen: &[SocketAddr]) -> Result<Vec<String>, Trouble> {
    let [first, _, ..] = listen else { return Ok(Vec::new()) };
    let mut found: Vec<(u32, Ipv4Addr, u32)> = Vec::new();
    for address in listen {
        let host = address.ip();
        let refused = |why: &str| Err(Trouble::Argument(format!("--listen {host}: {why}.")));
        let IpAddr::V4(own) = host else { return refused("a node on several networks must use IPv4 addresses") };
        if address.port() != first.port() {
            return refused(&format!("a node must use the same port on all networks, and {first} was given before"));
        }
        let Some(length) = clusres::subnet_length(host) else {
            return refused("this machine has no such address (`ip addr` shows those that it has)");
        };
        let network = u32::from(own).checked_shr(32 - length).unwrap_or(0);
        if let Some((_, other, _)) = found.iter().find(|(known, _, other)| (*known, *other) == (network, length)) {
            return refused(&format!("{other} is in the same network; give one address for each"));
        }
        found.push((network, own, length));
    }
    Ok(found.into_iter().map(|(_, own, length)| format!("{own}/{length}")).collect())
}

fn folder(given: &Folder) -> Result<PathBuf, Trouble> {
    if let Some(dir) = &given.dir {
        return Ok(dir.clone());
    }
    if rustix::process::geteuid().is_root() {
        return Ok(SYSTEM_FOLDER.into());
    }
    let state = resapi_sys_mock::access::whereabouts::state_folder();
    state
        .map(|state| state.join("node"))
        .ok_or_else(|| Trouble::Argument("there is no home directory; add --dir FOLDER.".into()))
}

fn load(dir: &std::path::Path) -> Result<Option<Identity>, Trouble> {
    Identity::load(dir).map_err(|error| Trouble::Argument(format!("{error}.")))
}

/// The name that was given, or that of the machine without its domain.
fn name(machine: &Machine) -> String {
    machine.name.clone().unwrap_or_else(|| {
        let system = rustix::system::uname();
        let host = system.nodename().to_string_lossy();
        host.split('.').next().unwrap_or_default().chars().take(MAX_NAME_CHARS).collect()
    })
}

fn become_service(words: &[OsString], secret: Option<&str>) -> Result<(), Trouble> {
    let failed = |error: std::io::Error| Trouble::Argument(format!("the Cluster service cannot be started: {error}."));
    let mut command = Command::new(cluster_node::own_executable().map_err(failed)?);
    command.arg("service").args(words);
    if let Some(secret) = secret {
        command.env(SECRET_VARIABLE, secret);
    }
    Err(failed(command.exec()))
}
