//! IP Address, IPv6 Address, Network Name and Distributed Network Name through the function table
//! that a monitor uses.

use crate::common;

use std::io::Read;
use std::net::{TcpListener, TcpStream};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use clusres::network::claim_records;
use clusres::{DistributedNetworkName, IpAddress, Ipv6Address, NetworkName};
use common::{TestCluster, assert_logged, eventually, id_of, list, log_text, number, text};
use resapi::Value;
use resapi::codes::{control, win32};
use resapi::testing::{Outcome, Resource};
use wolfden_os::network::has_address;
use wolfden_test_requirements::requires;
use wolfden_test_support::wait::wait_for;

/// An address that every computer has. On Linux all of 127.0.0.0/8 works; the tests need only one.
const ADDRESS: &str = "127.0.0.1";

fn open_address(
    cluster: &TestCluster,
    node: &str,
    name: &str,
    extra: &[(&str, Value)],
) -> Resource {
    let properties: Vec<_> =
        [("Address", text(ADDRESS))].into_iter().chain(extra.iter().cloned()).collect();
    cluster.open::<IpAddress>(node, name, &properties)
}

fn open_name(
    cluster: &TestCluster,
    node: &str,
    resource: &str,
    name: &str,
    providers: &[&str],
) -> Resource {
    let opened = cluster.open::<NetworkName>(node, resource, &[("Name", text(name))]);
    let expression: Vec<String> =
        providers.iter().map(|provider| format!("[{}]", id_of(provider))).collect();
    let expression = format!("({})", expression.join(" or "));
    opened
        .registry()
        .expect("a registry")
        .set_value("DependencyExpression", &text(&expression))
        .expect("stored");
    opened
}

#[test]
fn an_address_has_one_owner() {
    let cluster = TestCluster::new();
    let first = open_address(&cluster, "n1", "first", &[]);
    let second = open_address(&cluster, "n2", "second", &[]);
    assert_eq!(first.online(), Outcome::Online, "{}", log_text(&first));
    assert!(first.is_alive() && first.looks_alive());
    let claims = claim_records::addresses(&cluster.shared_dir()).expect("no I/O error");
    assert_eq!(claims.len(), 1);
    assert_eq!(
        (claims[0].address.as_str(), claims[0].node.as_str(), claims[0].resource.as_str()),
        (ADDRESS, "n1", "first")
    );
    assert_eq!(claims[0].process_id, std::process::id());
    assert_eq!(second.online(), Outcome::Failed);
    assert_logged(&second, &["event 1049", "resource first on node n1", "error 5057"]);
    assert_eq!(first.offline(), Outcome::Offline);
    assert_eq!(second.online(), Outcome::Online, "{}", log_text(&second));
    second.terminate();
    assert_eq!(claim_records::addresses(&cluster.shared_dir()).expect("no I/O error"), []);
    assert_eq!(first.online(), Outcome::Online);
}

#[test]
fn invalid_address_fails_with_its_event_id() {
    let cluster = TestCluster::new();
    let check = |properties: &[(&str, Value)], expected: &[&str]| {
        let resource = cluster.open::<IpAddress>("n1", "ip", properties);
        assert_eq!(resource.online(), Outcome::Failed, "{properties:?}");
        assert_logged(&resource, expected);
    };
    check(&[("Address", text("300.0.0.1"))], &["event 1047", "error 87"]);
    check(
        &[("Address", text("10.0.0.1")), ("SubnetMask", text("255.0.255.0"))],
        &["event 1046", "error 87"],
    );
    check(
        &[("Address", text("240.0.2.77")), ("SubnetMask", text("255.255.255.0"))],
        &["event 1045", "error 5894"],
    );
    let unknown_interface = [
        ("Address", text("240.0.2.77")),
        ("SubnetMask", text("255.255.255.0")),
        ("Interface", text("none0")),
    ];
    check(&unknown_interface, &["event 1048: none0; 5", "error 5"]);
    check(&[("Address", text(ADDRESS)), ("EnableDhcp", number(1))], &["event 1240", "error 50"]);
    assert_eq!(
        claim_records::addresses(&cluster.shared_dir()).expect("no I/O error"),
        [],
        "nothing stays claimed"
    );
}

fn open_ipv6(cluster: &TestCluster, node: &str, address: &str) -> Resource {
    let properties = [("Address", text(address)), ("Interface", text("lo"))];
    cluster.open::<Ipv6Address>(node, &format!("{address} on {node}"), &properties)
}

#[test]
fn the_loopback_address_of_ipv6_has_one_owner() {
    let cluster = TestCluster::new();
    let (first, second) = (open_ipv6(&cluster, "n1", "::1"), open_ipv6(&cluster, "n2", "::1"));
    assert_eq!(first.online(), Outcome::Online, "{}", log_text(&first));
    assert!(first.is_alive());
    assert_eq!(second.online(), Outcome::Failed);
    assert_logged(&second, &["event 1049: ::1", "resource ::1 on n1 on node n1", "error 5057"]);
    std::fs::remove_dir_all(cluster.shared_dir().join("addresses")).expect("removed externally");
    assert!(!first.is_alive(), "its claim is gone");
    for invalid in ["127.0.0.1", "fe80::1", ""] {
        let resource = open_ipv6(&cluster, "n1", invalid);
        assert_eq!(resource.online(), Outcome::Failed, "{invalid}");
    }
}

/// Set when the test runs in its own network namespace, where it may add addresses.
const IN_NAMESPACE_VARIABLE: &str = "TEST_OWN_NETWORK";

/// Runs the test with this name again in a network namespace. Returns true if this is that run.
fn is_in_own_network(test: &str) -> bool {
    if std::env::var_os(IN_NAMESPACE_VARIABLE).is_some() {
        return true;
    }
    let mut command = Command::new("unshare");
    command.args(["--user", "--map-root-user", "--net"]);
    command.arg(std::env::current_exe().expect("this test"));
    command.args([test, "--nocapture"]).env(IN_NAMESPACE_VARIABLE, "1");
    let output = command.output().expect("util-linux has unshare");
    let stderr = String::from_utf8_lossy(&output.stderr);
    let stdout = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && stdout.contains("1 passed"), "{stdout}{stderr}");
    false
}

/// Another computer, which the interface `lan0` leads to. Its own end of the cable is `lan1`.
struct Neighbour(Child);

impl Neighbour {
    fn connect() -> Neighbour {
        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-c", "echo; exec cat"]);
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("it starts");
        child.stdout.as_mut().expect("piped").read_exact(&mut [0]).expect("it has its own network");

        let cable = format!("link add lan0 up type veth peer name lan1 netns {}", child.id());
        assert!(Command::new("ip").args(cable.split(' ')).status().expect("it runs").success());
        let neighbour = Neighbour(child);
        neighbour.ip("link set lan1 up");
        neighbour
    }

    fn ip(&self, line: &str) -> String {
        let mut command = Command::new("nsenter");
        command.arg(format!("--net=/proc/{}/ns/net", self.0.id())).arg("ip").args(line.split(' '));
        let output = command.output().expect("util-linux has nsenter");
        assert!(output.status.success(), "{line}: {output:?}");
        String::from_utf8_lossy(&output.stdout).into_owned()
    }
}

impl Drop for Neighbour {
    fn drop(&mut self) {
        // This closes its input, which ends it.
        let _ = self.0.wait();
    }
}

/// `open` makes a resource for `address` on `lan0`, which has the prefix length `prefix`.
fn check_takeover(address: &str, prefix: u32, open: impl Fn(&TestCluster) -> Resource) {
    const FORMER_OWNER: &str = "02:00:00:00:00:01";
    let neighbour = Neighbour::connect();
    let is_here = || has_address(address.parse().expect("an address")).expect("no I/O error");
    let on_lan1 = format!("{address}/{prefix} dev lan1");
    let no_check = if address.contains(':') { " nodad" } else { "" };
    let cluster = TestCluster::new();
    let resource = open(&cluster);

    // The address is added only after the neighbour has given it up.
    neighbour.ip(&format!("addr add {on_lan1}{no_check}"));
    std::thread::scope(|scope| {
        let release = scope.spawn(|| {
            let added = wait_for(Duration::from_secs(2), || is_here().then_some(()));
            neighbour.ip(&format!("addr del {on_lan1}"));
            neighbour
                .ip(&format!("neigh replace {address} lladdr {FORMER_OWNER} dev lan1 nud stale"));
            assert_eq!(added, None, "two computers had the address");
        });
        assert_eq!(resource.online(), Outcome::Online, "{}", log_text(&resource));
        release.join().expect("it was not added early");
    });
    assert!(is_here() && resource.is_alive());
    let is_told = || (!neighbour.ip("neigh show").contains(FORMER_OWNER)).then_some(());
    wait_for(Duration::from_secs(30), is_told).expect("the neighbour learns of the new owner");

    // The first renewal is due after six seconds.
    let removal = format!("addr del {address}/{prefix} dev lan0");
    assert!(Command::new("ip").args(removal.split(' ')).status().expect("it runs").success());
    assert_eq!(wait_for(Duration::from_secs(7), || is_here().then_some(())), None, "it came back");
    assert!(!resource.is_alive());
}

#[requires(linux, user_namespaces, ip)]
#[test]
fn ipv4_address_is_checked_and_announced_but_never_added_again() {
    if is_in_own_network("ipv4_address_is_checked_and_announced") {
        // A container may not allow this setting, which lets a socket be bound to any address.
        let _ = std::fs::write("/proc/sys/net/ipv4/ip_nonlocal_bind", "1");
        let properties =
            [("Address", "192.0.2.50"), ("SubnetMask", "255.255.255.0"), ("Interface", "lan0")];
        let properties = properties.map(|(name, value)| (name, text(value)));
        check_takeover("192.0.2.50", 24, |cluster| {
            cluster.open::<IpAddress>("n1", "ip", &properties)
        });
    }
}

#[requires(linux, user_namespaces, ip)]
#[test]
fn ipv6_address_is_checked_and_announced_but_never_added_again() {
    if is_in_own_network("ipv6_address_is_checked_and_announced") {
        let properties = [("Address", text("2001:db8::50")), ("Interface", text("lan0"))];
        check_takeover("2001:db8::50", 64, |cluster| {
            cluster.open::<Ipv6Address>("n1", "ip", &properties)
        });
    }
}

#[requires(linux, user_namespaces, ip)]
#[test]
fn an_address_is_added_and_removed_again() {
    if !is_in_own_network("an_address_is_added_and_removed_again") {
        return;
    }
    let ip = |args: &[&str]| Command::new("ip").args(args).output().expect("iproute2 has ip");
    ip(&["link", "set", "lo", "up"]);
    let cluster = TestCluster::new();
    let resource = open_ipv6(&cluster, "n1", "fd00:77::5");
    let can_bind = || TcpListener::bind(("fd00:77::5", 0)).is_ok();
    assert!(!can_bind());
    assert_eq!(resource.online(), Outcome::Online, "{}", log_text(&resource));
    assert!(can_bind() && resource.is_alive());
    ip(&["addr", "del", "fd00:77::5/64", "dev", "lo"]);
    assert!(!resource.is_alive(), "the address was removed from the interface");
    assert_logged(&resource, &["event 1077"]);
    resource.terminate();
    assert_eq!(resource.online(), Outcome::Online, "{}", log_text(&resource));
    assert_eq!(resource.offline(), Outcome::Offline);
    assert!(!can_bind());

    ip(&["link", "add", "other0", "type", "veth", "peer", "name", "other1"]);
    ip(&["addr", "add", "fd00:77::5/64", "dev", "other0", "nodad"]);
    assert_eq!(resource.online(), Outcome::Failed, "its own interface lacks the address");
    assert_logged(&resource, &["another interface of this computer has it"]);
}

#[test]
fn a_removed_claim_is_a_failure() {
    let cluster = TestCluster::new();
    let resource = open_address(&cluster, "n1", "ip", &[]);
    assert_eq!(resource.online(), Outcome::Online);
    std::fs::remove_dir_all(cluster.shared_dir().join("addresses")).expect("removed externally");
    assert!(!resource.is_alive());
    assert_logged(&resource, &["was removed"]);
    resource.terminate();
    assert_eq!(resource.online(), Outcome::Online);
}

#[test]
fn probe_port_is_open_only_while_online() {
    let cluster = TestCluster::new();
    let port = TcpListener::bind((ADDRESS, 0)).expect("a port").local_addr().expect("bound").port();
    let resource = open_address(&cluster, "n1", "ip", &[("ProbePort", number(port.into()))]);
    assert!(TcpStream::connect((ADDRESS, port)).is_err());
    assert_eq!(resource.online(), Outcome::Online, "{}", log_text(&resource));
    TcpStream::connect((ADDRESS, port)).expect("the owner answers");
    let second = cluster.open::<IpAddress>("n2", "other", &[("Address", text(ADDRESS))]);
    assert_eq!(second.online(), Outcome::Failed);
    resource.terminate();
    assert!(TcpStream::connect((ADDRESS, port)).is_err(), "the port is closed after Terminate");
    let taken = TcpListener::bind((ADDRESS, port)).expect("free again");
    assert_eq!(resource.online(), Outcome::Failed);
    assert_logged(&resource, &[&format!("the probe port {port}")]);
    assert_eq!(
        claim_records::addresses(&cluster.shared_dir()).expect("no I/O error"),
        [],
        "a failed online claims nothing"
    );
    drop(taken);
}

#[test]
fn a_name_has_the_addresses_it_depends_on() {
    let cluster = TestCluster::new();
    let shop = open_name(&cluster, "n1", "shop name", "SHOP", &["ip 1", "ip 2"]);
    assert_eq!(shop.online(), Outcome::Failed);
    assert_logged(&shop, &["event 1051", "error 5002"]);
    let ip = open_address(&cluster, "n1", "ip 1", &[]);
    assert_eq!(ip.online(), Outcome::Online);
    assert_eq!(shop.online(), Outcome::Online, "{}", log_text(&shop));
    assert!(shop.is_alive());
    let found = claim_records::look_up(&cluster.shared_dir(), "shop")
        .expect("no I/O error")
        .expect("online");
    assert_eq!(
        (found.name.as_str(), found.dns_name.as_str(), found.node.as_str(), found.ttl_s),
        ("SHOP", "shop", "n1", 1200)
    );
    assert_eq!(found.addresses, [ADDRESS]);
    assert_eq!(shop.stored("StatusDNS"), Some(number(0)));
    assert_eq!(shop.offline(), Outcome::Offline);
    assert_eq!(claim_records::look_up(&cluster.shared_dir(), "shop").expect("no I/O error"), None);
}

#[test]
fn name_needs_a_provider_address_on_the_same_node() {
    let cluster = TestCluster::new();
    let ip = open_address(&cluster, "n2", "ip", &[]);
    assert_eq!(ip.online(), Outcome::Online);
    for (node, provider) in [("n1", "ip"), ("n2", "another ip")] {
        let shop = open_name(&cluster, node, "shop name", "SHOP", &[provider]);
        assert_eq!(shop.online(), Outcome::Failed, "{node} {provider}");
    }
}

#[test]
fn a_removed_registration_is_a_failure() {
    let cluster = TestCluster::new();
    let ip = open_address(&cluster, "n1", "ip", &[]);
    assert_eq!(ip.online(), Outcome::Online);
    let shop = open_name(&cluster, "n1", "shop name", "SHOP", &["ip"]);
    assert_eq!(shop.online(), Outcome::Online, "{}", log_text(&shop));
    std::fs::remove_dir_all(cluster.shared_dir().join("names")).expect("removed externally");
    assert!(!shop.is_alive());
    assert_logged(&shop, &["event 1215"]);
}

#[test]
fn a_name_follows_its_addresses() {
    let cluster = TestCluster::new();
    let ip = open_address(&cluster, "n1", "ip 1", &[]);
    assert_eq!(ip.online(), Outcome::Online);
    let shop = open_name(&cluster, "n1", "shop name", "SHOP", &["ip 1", "ip 2"]);
    assert_eq!(shop.online(), Outcome::Online);
    let addresses = || {
        claim_records::look_up(&cluster.shared_dir(), "SHOP")
            .expect("no I/O error")
            .expect("online")
            .addresses
    };
    let notify_provider_change = |expected: u32| {
        let (code, _) = shop.control(control::CLUSCTL_RESOURCE_PROVIDER_STATE_CHANGE, &[]);
        assert_eq!(code, expected, "{}", log_text(&shop));
    };
    // Linux has all of 127.0.0.0/8; elsewhere there is no second address without privilege.
    if cfg!(target_os = "linux") {
        let second = cluster.open::<IpAddress>("n1", "ip 2", &[("Address", text("127.0.77.2"))]);
        assert_eq!(second.online(), Outcome::Online, "{}", log_text(&second));
        notify_provider_change(win32::ERROR_SUCCESS);
        assert_eq!(addresses(), [ADDRESS, "127.0.77.2"]);
        assert_eq!(second.offline(), Outcome::Offline);
        assert!(shop.is_alive(), "IsAlive updates the addresses too");
    }
    assert_eq!(addresses(), [ADDRESS]);
    assert_eq!(ip.offline(), Outcome::Offline);
    notify_provider_change(win32::ERROR_DEPENDENCY_NOT_FOUND);
    assert!(!shop.is_alive(), "the last address is gone");
}

#[test]
fn a_distributed_name_has_the_addresses_of_the_nodes_that_are_up() {
    let cluster = TestCluster::new();
    let node_addresses = list(&["N1=127.0.9.1", "n2=127.0.9.2", "n3=127.0.9.3"]);
    let open = |node: &str| {
        let properties = [("Name", text("FARM")), ("NodeAddresses", node_addresses.clone())];
        cluster.open::<DistributedNetworkName>(node, "farm", &properties)
    };
    let (first, second) = (open("n1"), open("n2"));
    assert_eq!(first.online(), Outcome::Online, "{}", log_text(&first));
    let addresses = || {
        claim_records::look_up(&cluster.shared_dir(), "farm")
            .expect("no I/O error")
            .expect("online")
            .addresses
    };
    assert_eq!(addresses(), ["127.0.9.1", "127.0.9.2"]);
    let third = open("n3");
    assert!(first.looks_alive());
    assert_eq!(addresses(), ["127.0.9.1", "127.0.9.2", "127.0.9.3"], "n3 has opened the resource");
    drop(second);
    assert!(first.looks_alive());
    assert_eq!(addresses(), ["127.0.9.1", "127.0.9.3"], "n2 has closed the resource");
    assert_eq!(first.offline(), Outcome::Offline);
    assert_eq!(third.online(), Outcome::Online, "{}", log_text(&third));
    assert_eq!(
        claim_records::look_up(&cluster.shared_dir(), "FARM")
            .expect("no I/O error")
            .expect("online")
            .node,
        "n3"
    );
    std::fs::remove_dir_all(cluster.shared_dir().join("names")).expect("removed externally");
    assert!(!third.is_alive());
    let plain = cluster.open::<DistributedNetworkName>("n1", "plain", &[("Name", text("PLAIN"))]);
    assert_eq!(plain.online(), Outcome::Online, "{}", log_text(&plain));
    assert_eq!(
        claim_records::look_up(&cluster.shared_dir(), "plain")
            .expect("no I/O error")
            .expect("online")
            .addresses,
        ["127.0.0.1"]
    );
}

#[test]
fn dns_names_and_aliases_have_one_owner() {
    let cluster = TestCluster::new();
    let names = [("Name", text("SHOP")), ("DnsName", text("store")), ("Aliases", text("till"))];
    let first = cluster.open::<DistributedNetworkName>("n1", "first", &names);
    assert_eq!(first.online(), Outcome::Online, "{}", log_text(&first));

    for property in ["Name", "DnsName", "Aliases"] {
        for taken in ["Shop", "Store", "Till"] {
            let second =
                cluster.open::<DistributedNetworkName>("n2", "second", &[("Name", text("OTHER"))]);
            second.set(property, text(taken));
            assert_eq!(second.online(), Outcome::Failed, "{property}={taken}");
            assert_logged(&second, &["duplicate: resource first on node n1"]);
        }
    }

    // A node that takes the name from a holder that is still alive takes the aliases too.
    std::fs::remove_dir_all(cluster.shared_dir().join("names")).expect("removed externally");
    let moved = cluster.open::<DistributedNetworkName>("n2", "first", &names);
    assert_eq!(moved.online(), Outcome::Online, "{}", log_text(&moved));
}

#[test]
fn duplicate_and_invalid_names_are_refused() {
    let cluster = TestCluster::new();
    let ip = open_address(&cluster, "n1", "ip", &[]);
    assert_eq!(ip.online(), Outcome::Online);
    let first = open_name(&cluster, "n1", "first", "SHOP", &["ip"]);
    let second = open_name(&cluster, "n1", "second", "shop", &["ip"]);
    let node_name = open_name(&cluster, "n1", "own", "N1", &["ip"]);
    let too_long = open_name(&cluster, "n1", "wrong", "TOO-LONG-FOR-NETBIOS", &["ip"]);
    assert_eq!(first.online(), Outcome::Online, "{}", log_text(&first));
    for (refused, expected) in [
        (
            &second,
            ["duplicate: resource first on node n1", "error 52, ERROR_DUP_NAME) (event 1052)"],
        ),
        (&node_name, ["event 1050", "error 52"]),
        (&too_long, ["15", "error 123"]),
    ] {
        assert_eq!(refused.online(), Outcome::Failed);
        assert_logged(refused, &expected);
    }
    first.terminate();
    assert_eq!(second.online(), Outcome::Online);
}

#[test]
fn concurrent_readers_do_not_make_claims_fail() {
    let cluster = TestCluster::new();
    let shared = cluster.shared_dir();
    let is_done = std::sync::atomic::AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(std::sync::atomic::Ordering::SeqCst) {
                claim_records::addresses(&shared).expect("no I/O error");
            }
        });
        let resource = open_address(&cluster, "n1", "ip", &[]);
        let outcomes: Vec<_> = (0..50).map(|_| (resource.online(), resource.offline())).collect();
        is_done.store(true, std::sync::atomic::Ordering::SeqCst);
        assert!(
            outcomes.iter().all(|outcome| *outcome == (Outcome::Online, Outcome::Offline)),
            "{}",
            log_text(&resource)
        );
    });
    eventually("nothing is claimed", || {
        claim_records::addresses(&shared).expect("no I/O error").is_empty()
    });
}
