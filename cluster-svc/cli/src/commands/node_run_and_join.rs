//! `cluster node run`, `join`, `token`, `backup` and `restore`: the nodes of a cluster on several
//! machines, each started on its own.
//!
//! The command determines the node's configuration, then becomes the Cluster service: the process
//! started from a terminal or by systemd is the node.

use std::ffi::OsString;
use std::io::Write;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::Duration;

use anyhow::Result;
use serde_json::json;
use wolfden_node::clock::Clock;
use wolfden_node::net::join::MAX_NAME_CHARS;
use wolfden_node::net::join_token::JoinToken;
use wolfden_node::security::cluster_secret::SECRET_VARIABLE;
use wolfden_node::store::backup;
use wolfden_node::store::identity::{Identity, IdentityError};
use wolfden_server::startup::join_token;

use crate::args::{
    BackUpNode, DEFAULT_PORT, Folder, JoinNode, Machine, NodeToken, Recovery, RestoreNode, RunNode,
};
use crate::error::{output_closed, usage_error};

/// Default folder of a node that runs as root.
pub(super) const SYSTEM_FOLDER: &str = "/var/lib/wolfden/node";
/// How long a restore waits for each former member to accept a connection.
const PROBE_TIMEOUT: Duration = Duration::from_secs(2);

/// `cluster node run`. Returns only on failure.
pub(crate) fn run(options: &RunNode) -> Result<()> {
    let RunNode { machine, cluster_name, windows, cluster_address, peer, recovery } = options;
    let Recovery { force_quorum, prevent_quorum, rebuild, as_copy } = *recovery;
    let switches = [
        (force_quorum, "--force-quorum"),
        (prevent_quorum, "--prevent-quorum"),
        (rebuild, "--rebuild"),
        (as_copy, "--as-copy"),
    ];
    let mut recovery_args: Vec<OsString> = switches
        .into_iter()
        .filter(|(is_set, _)| *is_set)
        .map(|(_, option)| option.into())
        .collect();
    recovery_args
        .extend(peer.iter().flat_map(|address| ["--peer".into(), address.to_string().into()]));

    let dir = node_dir(&machine.folder)?;
    let Some(identity) = load_identity(&dir)? else {
        if machine.listen.is_empty() || !recovery_args.is_empty() {
            return Err(usage_error(format!(
                "{} contains no node yet. To form a cluster, specify only --listen with this \
                 machine's network address. To join a cluster, run `cluster node token` on a \
                 member and use the command that it prints.",
                dir.display()
            )));
        }

        let mut args = service_args(machine, dir, node_name(machine), None)?;
        args.extend(["--form".into(), "--cluster-name".into(), cluster_name.into()]);
        if let Some(version) = windows {
            args.extend(["--windows".into(), version.name().into()]);
        }
        if let Some(address) = cluster_address {
            args.extend(["--cluster-address".into(), address.to_string().into()]);
        }
        return exec_service(&args, None);
    };

    let mut args = service_args(machine, dir, identity.name, Some(identity.address))?;
    args.extend(recovery_args);
    exec_service(&args, None)
}

/// `cluster node join`. Returns only on failure.
pub(crate) fn join(options: &JoinNode) -> Result<()> {
    let JoinNode { token, rebuild, replace, machine } = options;
    let dir = node_dir(&machine.folder)?;
    // A rebuild is the remedy for a damaged identity file.
    let identity = if *rebuild || *replace {
        load_identity(&dir).unwrap_or(None)
    } else {
        load_identity(&dir)?
    };
    if let Some(identity) = &identity
        && !rebuild
        && !replace
    {
        return Err(usage_error(format!(
            "{} already belongs to node '{}'. Start it with `cluster node run`. If the cluster \
             rejects the node, add --rebuild to rejoin with an empty store.",
            dir.display(),
            identity.name
        )));
    }

    let token = JoinToken::parse(&join_token_text(token)?).ok_or_else(|| {
        usage_error(
            "the join token is invalid or incomplete; run `cluster node token` on a member to get \
             a new token.",
        )
    })?;
    let (stored_name, stored_address) = match identity {
        Some(identity) => (Some(identity.name), Some(identity.address)),
        None => (None, None),
    };
    if machine.listen.is_empty() && stored_address.is_none() {
        let text = "add --listen with the address that other nodes use to reach this machine (see \
            `ip addr`).";
        return Err(usage_error(text));
    }

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime =
        runtime.map_err(|error| usage_error(format!("cannot create an event loop: {error}")))?;
    let secret =
        runtime.block_on(token.redeem()).map_err(|reason| usage_error(format!("{reason}.")))?;

    let name = machine.name.clone().or(stored_name).unwrap_or_else(|| node_name(machine));
    let mut args = service_args(machine, dir, name, stored_address)?;
    if *rebuild {
        args.push("--rebuild".into());
    }
    if *replace {
        args.push("--replace".into());
    }
    args.push("--join".into());
    args.extend(token.members.iter().map(|member| member.to_string().into()));
    exec_service(&args, Some(secret.as_str()))
}

/// The argument itself, or for `-` a line of standard input.
fn join_token_text(argument: &str) -> Result<String> {
    if argument != "-" {
        return Ok(argument.to_owned());
    }

    if std::io::IsTerminal::is_terminal(&std::io::stdin()) {
        eprint!("Join token: ");
        let mut line = String::new();
        std::io::stdin().read_line(&mut line)?;
        return Ok(line);
    }
    let text = wolfden_text::read_stream(std::io::stdin(), wolfden_text::MAX_SMALL_FILE_BYTES)
        .map_err(|error| usage_error(format!("the join token cannot be read: {error}.")))?;
    Ok(text.lines().next().unwrap_or_default().to_owned())
}

/// `cluster node token`
pub(crate) fn token(options: &NodeToken, is_json: bool, out: &mut dyn Write) -> Result<()> {
    let dir = node_dir(&options.folder)?;
    let Some(identity) = load_identity(&dir)? else {
        return Err(usage_error(format!(
            "{} contains no node; run this command on a member of the cluster.",
            dir.display()
        )));
    };
    if identity.address.parse().is_ok_and(|address: SocketAddr| address.ip().is_loopback()) {
        let text = "this cluster runs on one machine and cannot be reached from other machines.";
        return Err(usage_error(text));
    }

    let validity = Duration::from_secs(u64::from(options.hours) * 60 * 60);
    let token = join_token(&identity, Clock::start(), validity).encode();
    let text = if is_json { json!({ "Token": token }).to_string() } else { token };
    writeln!(out, "{text}").map_err(output_closed)
}

/// `cluster node backup`
pub(crate) fn back_up(options: &BackUpNode, is_json: bool, out: &mut dyn Write) -> Result<()> {
    let entry = backup::create(&node_dir(&options.folder)?, &options.backup)?;
    let folder = options.backup.display().to_string();
    let text = match is_json {
        true => json!({ "Backup": folder, "LastEntry": entry }).to_string(),
        false => format!(
            "Backed up this node to {folder}, up to entry {entry}. The backup contains the cluster \
             secret, so protect it like a password."
        ),
    };
    writeln!(out, "{text}").map_err(output_closed)
}

/// `cluster node restore`. Returns only on failure.
pub(crate) fn restore(options: &RestoreNode) -> Result<()> {
    let RestoreNode { backup, overwrite, machine } = options;
    let dir = node_dir(&machine.folder)?;
    let source = backup::read_identity(backup)?;
    if machine.name.as_ref().is_some_and(|name| !wolfden_api::names::same(name, &source.name)) {
        return Err(usage_error(format!(
            "this is a backup of node '{}', which cannot be renamed; omit --name.",
            source.name
        )));
    }
    if !overwrite && !matches!(Identity::load(&dir), Ok(None)) {
        return Err(usage_error(format!(
            "{} already contains a node. If other nodes are running, use `cluster node run \
             --rebuild` to recover without data loss. To revert to the backup, add --overwrite.",
            dir.display()
        )));
    }

    let is_listening = |address: &String| {
        address
            .parse()
            .is_ok_and(|address| TcpStream::connect_timeout(&address, PROBE_TIMEOUT).is_ok())
    };
    if let Some(address) =
        std::iter::once(source.address.clone()).chain(source.peer_addresses()).find(is_listening)
    {
        return Err(usage_error(format!(
            "a node is still listening at {address}, and a second cluster would run every group \
             twice. Join the existing cluster, or first run `systemctl stop wolfden` on that \
             machine."
        )));
    }

    let mut args = service_args(machine, dir, source.name, Some(source.address))?;
    args.extend(["--restore".into(), backup.into()]);
    exec_service(&args, None)
}

/// The arguments of the Cluster service that every node needs. `stored_address` is where the node
/// listened last.
fn service_args(
    machine: &Machine,
    dir: PathBuf,
    name: String,
    stored_address: Option<String>,
) -> Result<Vec<OsString>> {
    let listen =
        machine.listen.first().map(ToString::to_string).or(stored_address).unwrap_or_default();
    let stored_port = || {
        let identity = Identity::load(&dir).ok().flatten()?;
        let address: SocketAddr = identity.api_address.parse().ok()?;
        Some(address.port())
    };
    let api = format!("127.0.0.1:{}", machine.port.or_else(stored_port).unwrap_or(DEFAULT_PORT));

    let mut args: Vec<OsString> =
        vec!["--in-words".into(), "--node".into(), name.into(), "--dir".into(), dir.into()];
    args.extend(["--listen".into(), listen.into(), "--api".into(), api.into()]);
    if machine.setup {
        args.push("--setup".into());
    }
    if machine.no_cmrp {
        args.push("--no-cmrp".into());
    }
    args.extend(machine.foreign.to_args());
    for interface in interfaces(&machine.listen)? {
        args.extend(["--interface".into(), interface.into()]);
    }
    Ok(args)
}

/// The addresses of a node on several networks, such as 10.0.0.1/24. Empty for a single network.
fn interfaces(listen: &[SocketAddr]) -> Result<Vec<String>> {
    struct Interface {
        ipv4: Ipv4Addr,
        prefix_length: u32,
        /// The first `prefix_length` bits of the address.
        network: u32,
    }

    let [first, _, ..] = listen else { return Ok(Vec::new()) };
    let mut interfaces: Vec<Interface> = Vec::new();
    for address in listen {
        let host = address.ip();
        let invalid = |reason: &str| Err(usage_error(format!("--listen {host}: {reason}.")));
        let IpAddr::V4(ipv4) = host else {
            return invalid("a node on several networks must use IPv4 addresses");
        };
        if address.port() != first.port() {
            return invalid(&format!(
                "a node must use the same port on all networks, but {first} was already specified"
            ));
        }
        let Some(prefix_length) = clusres::subnet_length(host) else {
            return invalid("this machine has no such address (see `ip addr`)");
        };

        let network = u32::from(ipv4).checked_shr(32 - prefix_length).unwrap_or(0);
        let same_subnet = interfaces
            .iter()
            .find(|other| other.network == network && other.prefix_length == prefix_length);
        if let Some(Interface { ipv4: other, .. }) = same_subnet {
            return invalid(&format!(
                "{other} is in the same network; specify one address per network"
            ));
        }
        interfaces.push(Interface { ipv4, prefix_length, network });
    }

    Ok(interfaces
        .into_iter()
        .map(|Interface { ipv4, prefix_length, .. }| format!("{ipv4}/{prefix_length}"))
        .collect())
}

pub(super) fn node_dir(options: &Folder) -> Result<PathBuf> {
    if let Some(dir) = &options.dir {
        return Ok(dir.clone());
    }
    if rustix::process::geteuid().is_root() {
        return Ok(SYSTEM_FOLDER.into());
    }
    let state = wolfden_client::discovery::state_folder();
    state
        .map(|state| state.join("node"))
        .ok_or_else(|| usage_error("there is no home directory; add --dir FOLDER."))
}

pub(super) fn load_identity(dir: &std::path::Path) -> Result<Option<Identity>> {
    Identity::load(dir).map_err(|error| match error {
        IdentityError::Io { .. } | IdentityError::OtherFormat { .. } => {
            usage_error(format!("{error}."))
        }
        IdentityError::Damaged { .. } => usage_error(format!(
            "{error}. To rejoin, run `cluster node token` on a member, then run `cluster node join \
             TOKEN --rebuild --listen ADDRESS` here."
        )),
    })
}

/// The value of `--name`, or the host name without its domain.
fn node_name(machine: &Machine) -> String {
    machine.name.clone().unwrap_or_else(|| {
        let system = rustix::system::uname();
        let host = system.nodename().to_string_lossy();
        host.split('.').next().unwrap_or_default().chars().take(MAX_NAME_CHARS).collect()
    })
}

/// Replaces this process with the Cluster service. Returns only on failure.
fn exec_service(args: &[OsString], secret: Option<&str>) -> Result<()> {
    let start_error = |error: std::io::Error| {
        usage_error(format!("the Cluster service cannot be started: {error}."))
    };
    let mut command = Command::new(wolfden_os::current_exe().map_err(start_error)?);
    command.arg("service").args(args);
    if let Some(secret) = secret {
        command.env(SECRET_VARIABLE, secret);
    }
    Err(start_error(command.exec()))
}
