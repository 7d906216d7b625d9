//! Serves the REST API at the cluster's own IP addresses. These belong to the core group, so they
//! are served by whichever node has them online.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use tokio::net::TcpListener;
use wolfden_node::NodeHandle;
use wolfden_node::log::LogWriter;

use super::RESPONSE_DRAIN_TIMEOUT;
use crate::http::HttpServer;

/// How often the addresses are looked up, and one that could not be bound is tried again.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Keeps a server at `port` of each cluster address that is online on this node, until the node
/// stops.
pub(super) async fn serve(
    node: NodeHandle,
    port: u16,
    start_server: impl Fn(TcpListener, SocketAddr) -> io::Result<HttpServer>,
    log: LogWriter,
) {
    let mut servers: BTreeMap<SocketAddr, HttpServer> = BTreeMap::new();
    // The addresses for which a failure has already been logged.
    let mut reported = BTreeSet::new();
    while let Ok(hosts) =
        node.read(|engine, _| engine.state().cluster_addresses_on(engine.config().node)).await
    {
        let wanted: Vec<SocketAddr> =
            hosts.into_iter().map(|host| SocketAddr::new(host, port)).collect();
        for (address, server) in std::mem::take(&mut servers) {
            if wanted.contains(&address) {
                servers.insert(address, server);
            } else {
                tokio::spawn(server.shut_down(RESPONSE_DRAIN_TIMEOUT));
            }
        }

        reported.retain(|address| wanted.contains(address));
        for address in wanted {
            if servers.contains_key(&address) {
                continue;
            }
            let started = TcpListener::bind(address)
                .await
                .and_then(|listener| start_server(listener, address));
            match started {
                Ok(server) => {
                    servers.insert(address, server);
                }
                Err(error) if reported.insert(address) => {
                    log.warning(
                        "API",
                        format!(
                            "nothing is served at the cluster's address {address} yet: {error}"
                        ),
                    );
                }
                Err(_) => {}
            }
        }

        tokio::time::sleep(CHECK_INTERVAL).await;
    }
}
