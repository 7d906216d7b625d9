//! Listen addresses: the service reuses its last port if possible, and uses the same port on every address.

use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use tokio::net::TcpListener;

use super::trouble::Trouble;

/// How long the port of the last time is tried: the process that had it is just ending.
const OWN_PORT_LIMIT: Duration = Duration::from_millis(500);
/// How often.
const PORT_INTERVAL: Duration = Duration::from_millis(10);

/// So many ports are tried until one is free at every address.
const PORT_ATTEMPTS: usize = 16;

/// An address that a node can have on a network of its own.
pub(super) fn check(text: &str) -> Result<String, String> {
    let is_length = |length: &str| length.parse().is_ok_and(|length: u32| (8..=30).contains(&length));
    let is_good = host(text).is_some_and(|host| host.is_ipv4() && !host.is_unspecified());
    match text.split_once('/') {
        Some((_, length)) if is_good && is_length(length) => Ok(text.to_owned()),
        _ => Err("use an IPv4 address and the length of its subnet, 8 to 30, as in 10.0.0.1/24".into()),
    }
}

fn host(interface: &str) -> Option<IpAddr> {
    interface.split_once('/')?.0.parse().ok()
}

/// What a node remembers of its addresses, unless it is to listen somewhere else now.
pub(super) fn remembered(interfaces: &[String], wanted: SocketAddr) -> Vec<String> {
    let is_there = wanted.ip().is_loopback() || interfaces.iter().any(|own| host(own) == Some(wanted.ip()));
    if is_there { interfaces.to_vec() } else { Vec::new() }
}

/// Listens for other nodes: at `wanted`, or at each of these addresses of the node. The first is the one by which it is known.
pub(super) async fn listen(
    wanted: SocketAddr,
    interfaces: &[String],
    last: Option<SocketAddr>,
) -> Result<Vec<TcpListener>, Trouble> {
    let hosts: Vec<IpAddr> = interfaces.iter().filter_map(|interface| host(interface)).collect();
    let Some((first, others)) = hosts.split_first() else { return Ok(vec![bind(wanted, last).await?]) };
    // A lab leaves the port to the system.
    let wished = if wanted.ip() == *first { wanted.port() } else { 0 };
    let mut last = last;
    for _ in 0..PORT_ATTEMPTS {
        let mut all = vec![bind(SocketAddr::new(*first, wished), last.take()).await?];
        let port = all[0].local_addr().map_err(|error| error.to_string())?.port();
        for host in others {
            match TcpListener::bind(SocketAddr::new(*host, port)).await {
                Ok(listener) => all.push(listener),
                Err(error) if error.kind() == ErrorKind::AddrInUse && wished == 0 => break,
                Err(error) => {
                    let text = format!("cannot listen on {host}, port {port}: {error}; use another address or port");
                    return Err(Trouble::no_port(text));
                }
            }
        }
        if all.len() == hosts.len() {
            return Ok(all);
        }
    }
    let all = interfaces.join(", ");
    Err(Trouble::no_port(format!("no single port is free on all of {all}; use other addresses")))
}

/// Listens at `wanted`; with port 0 at the port of the last time. The process that had it ends in this moment, at the
/// latest; who has it then is somebody else, and another port is taken.
pub(super) async fn bind(wanted: SocketAddr, last: Option<SocketAddr>) -> Result<TcpListener, Trouble> {
    if let Some(last) = last.filter(|last| wanted.port() == 0 && last.ip() == wanted.ip()) {
        for _ in 0..OWN_PORT_LIMIT.as_millis() / PORT_INTERVAL.as_millis() {
            match TcpListener::bind(last).await {
                Ok(listener) => return Ok(listener),
                Err(error) if error.kind() == ErrorKind::AddrInUse => tokio::time::sleep(PORT_INTERVAL).await,
                Err(_) => break,
            }
        }
    }
    TcpListener::bind(wanted).await.map_err(|error| {
        Trouble::no_port(format!("cannot listen on {wanted}: {error}; use another port, or port 0 for any"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_node_listens_at_one_port_of_all_its_addresses() {
        let interfaces = ["127.1.0.9/16", "127.2.0.9/16"].map(str::to_owned);
        let wanted = SocketAddr::from(([127, 0, 0, 1], 0));
        let all = listen(wanted, &interfaces, None).await.expect("free ports");
        let places: Vec<SocketAddr> = all.iter().map(|listener| listener.local_addr().expect("bound")).collect();
        let port = places[0].port();
        assert_eq!(
            places.iter().map(ToString::to_string).collect::<Vec<_>>(),
            [1, 2].map(|n| format!("127.{n}.0.9:{port}"))
        );
        drop(all);
        let again = listen(wanted, &interfaces, Some(places[0])).await.expect("the same ports");
        assert_eq!(again[1].local_addr().expect("bound").port(), port);
        for odd in ["127.1.0.9", "0.0.0.0/16", "127.1.0.9/0", "n1/16", "::1/64"] {
            assert!(check(odd).is_err(), "{odd}");
        }
        assert!(check("127.1.0.9/16").is_ok() && check("10.1.0.9/24").is_ok());
        drop(again);
        let all = listen(places[0], &interfaces, None).await.expect("the port that was named");
        assert_eq!(all[1].local_addr().expect("bound").port(), port);
        let (here, elsewhere) =
            (["10.0.0.1/24", "10.1.0.1/24"].map(str::to_owned), SocketAddr::from(([10, 9, 0, 1], 3343)));
        assert_eq!(remembered(&here, SocketAddr::from(([10, 0, 0, 1], 3343))), here);
        assert_eq!(remembered(&here, wanted), here);
        assert!(remembered(&here, elsewhere).is_empty());
    }
}
