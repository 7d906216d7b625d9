//! Extras for a networked node: a remote REST API over TLS, alongside the local one, and setup messages for the
//! administrator.

use std::fmt::Write as _;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use cluster_node::NodeHandle;
use cluster_node::admission::JoinToken;
use cluster_node::authority::{Authority, VALIDITY};
use cluster_node::clock::Clock;
use cluster_node::identity::{self, Identity};
use cluster_node::log::LogWriter;
use cluster_node::secret::Secret;
use cluster_node::start::Folders;
use cluster_node::tls::Tls;
use cluster_node::token::Token;
use tokio::net::TcpListener;
use tokio::sync::watch;

use super::RunOptions;
use super::trouble::Trouble;

/// The certificate of the cluster's authority, in the directory of a node.
const AUTHORITY_FILE: &str = "authority.pem";
/// How long the join token that is printed for a new cluster is valid.
pub const JOIN_SPAN: Duration = Duration::from_secs(24 * 3600);

/// The address at which a cluster itself is found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterAddress {
    /// Such as 10.0.0.100.
    pub address: String,
    /// Such as 255.255.255.0.
    pub mask: String,
}

impl std::fmt::Display for ClusterAddress {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let length = self.mask.parse::<Ipv4Addr>().map_or(32, |mask| u32::from(mask).count_ones());
        write!(f, "{}/{length}", self.address)
    }
}

impl std::str::FromStr for ClusterAddress {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<ClusterAddress, &'static str> {
        let read = || {
            let (address, length) = text.split_once('/')?;
            let address: Ipv4Addr = address.parse().ok()?;
            let length: u32 = length.parse().ok().filter(|length| (1..=32).contains(length))?;
            let mask = Ipv4Addr::from(u32::MAX << (32 - length));
            Some(ClusterAddress { address: address.to_string(), mask: mask.to_string() })
        };
        read().ok_or("use a free address and the length of its subnet, as in 10.0.0.100/24")
    }
}

/// The way in for others.
pub(super) struct Public {
    pub(super) listener: TcpListener,
    pub(super) at: SocketAddr,
    pub(super) tls: Tls,
}

impl Public {
    /// Opens it where the node listens for other nodes, at the port of the API on loopback. `None` for a node on loopback.
    pub(super) async fn open(
        options: &RunOptions,
        identity: &Identity,
        folders: &Folders,
        api_port: u16,
        clock: Clock,
    ) -> Result<Option<Public>, Trouble> {
        let Identity { secret, name, address, .. } = identity;
        let tls = Tls::of_node(&identity.secrets(), name, address, clock, VALIDITY);
        let Some(tls) = tls else { return Ok(None) };
        let at = SocketAddr::new(options.listen.ip(), api_port);
        let listener = TcpListener::bind(at).await.map_err(|error| {
            Trouble::no_port(format!("the API cannot be served at {at}: {error}; use another port with --api"))
        })?;
        write_authority(&folders.directory, secret)?;
        Ok(Some(Public { listener, at, tls }))
    }
}

fn write_authority(directory: &Path, secret: &Secret) -> Result<(), String> {
    let file = directory.join(AUTHORITY_FILE);
    let written = identity::replace(&file, Authority::of(secret).pem().as_bytes());
    written.map_err(|error| format!("{}: {error}", file.display()))
}

/// Writes what programs of this machine know the cluster by, whenever it gets another secret, and tells the servers their token.
pub(super) async fn follow_secret(node: NodeHandle, directory: PathBuf, tokens: watch::Sender<Token>, log: LogWriter) {
    let (mut secrets, shared_dir) = (node.secrets(), node.facts().shared_dir);
    let mut present = secrets.borrow_and_update().present.clone();
    while let Ok(known) = secrets.wait_for(|known| known.present != present).await.map(|known| known.present.clone()) {
        present = known;
        let token = Token::of_network(&shared_dir, &present, |token| drop(tokens.send_replace(token.clone())));
        let written = token.map_err(|error| error.to_string()).and_then(|_| write_authority(&directory, &present));
        if let Err(error) = written {
            let text =
                format!("{error}; programs of this machine do not find the cluster until the service is started again");
            log.error("CS", text);
        }
    }
}

/// What people are told when the node is there.
pub(super) fn words(options: &RunOptions, identity: &Identity, public: &Public, clock: Clock) -> String {
    let Identity { name, address, .. } = identity;
    let mut text = match (options.form, options.join.is_empty()) {
        (true, _) => format!("Node {name} has formed the cluster {}.\n", options.cluster_name),
        (false, false) => format!("Node {name} has joined the cluster.\n"),
        (false, true) => format!("Node {name} resumes as a member.\n"),
    };
    if options.setup {
        text.push_str("It does not run yet. `systemctl enable --now wolfden` starts it, now and with the machine; `cluster node run` in this terminal.\n");
    } else {
        let _ = writeln!(text, "Other nodes reach it at {address}, `cluster` and browsers at https://{}.", public.at);
    }
    if options.form {
        let token = join_token(identity, clock, JOIN_SPAN);
        let hours = JOIN_SPAN.as_secs() / 3600;
        let _ = write!(
            text,
            "\nTo add a node, run this on its machine within {hours} hours, with the address of that machine, while this node runs:\n\n    \
             cluster node join {} --listen ADDRESS\n\n",
            token.text()
        );
    }
    text
}

/// A token with which nodes join this one's cluster: through any member that it knows.
#[must_use]
pub fn join_token(identity: &Identity, clock: Clock, span: Duration) -> JoinToken {
    let members = std::iter::once(&identity.address).chain(identity.peers.values());
    let members = members.filter_map(|address| address.parse().ok()).collect();
    JoinToken::new(&identity.secret, members, clock.shown(), span)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_address_of_a_cluster_has_a_subnet() {
        let read: ClusterAddress = "10.0.0.100/24".parse().expect("an address");
        assert_eq!((read.address.as_str(), read.mask.as_str()), ("10.0.0.100", "255.255.255.0"));
        assert_eq!(read.to_string(), "10.0.0.100/24");
        for odd in ["10.0.0.100", "10.0.0.100/0", "10.0.0.100/33", "n1/24", ""] {
            assert!(odd.parse::<ClusterAddress>().is_err(), "{odd}");
        }
    }
}
