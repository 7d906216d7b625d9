//! Every port of a lab and its node under clients that never authenticate, and under a read-only
//! client that takes what it can.

use std::fs;
use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::process::Command;

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use wolfden_api::rpc;
use wolfden_client::session::Session;
use wolfden_test_requirements::requires;
use wolfden_tests::lab::{self, Lab};
use wolfden_tests::processes::combined_output;
use wolfden_tests::rest_client::WAIT_TIMEOUT;
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, eventually, groups};

/// More connections than any listener keeps without authentication, or for one kind of client that
/// calls clusapi.
const FLOOD: usize = 520;

fn raise_open_file_limit() {
    let maximum = getrlimit(Resource::Nofile).maximum;
    let current = Some(maximum.unwrap_or(u64::MAX).min(8192));
    setrlimit(Resource::Nofile, Rlimit { current, maximum }).expect("the hard limit allows it");
}

/// Where the lab and its processes listen (`man 5 proc_net`).
fn listening_addresses(lab: &Lab) -> Vec<SocketAddr> {
    const LISTEN: &str = "0A";
    let descriptors = lab
        .processes()
        .into_iter()
        .filter_map(|process| fs::read_dir(format!("/proc/{}/fd", process.id)).ok());
    let files: Vec<_> = descriptors
        .flatten()
        .flatten()
        .filter_map(|entry| fs::read_link(entry.path()).ok())
        .collect();
    let parse = |line: &str| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let (host, port) = fields[1].split_once(':')?;
        let host = Ipv4Addr::from(u32::from_str_radix(host, 16).ok()?.to_ne_bytes());
        let is_ours = files.contains(&format!("socket:[{}]", fields[9]).into());
        (fields[3] == LISTEN && is_ours)
            .then_some(SocketAddr::from((host, u16::from_str_radix(port, 16).ok()?)))
    };
    fs::read_to_string("/proc/net/tcp").expect("this is Linux").lines().filter_map(parse).collect()
}

fn connect(address: SocketAddr) -> TcpStream {
    let stream = TcpStream::connect(address).expect("the server accepts connections");
    stream.set_read_timeout(Some(WAIT_TIMEOUT)).expect("the socket option can be set");
    stream
}

fn wait_until_closed(mut streams: Vec<TcpStream>) {
    streams
        .iter()
        .for_each(|stream| stream.set_nonblocking(true).expect("the socket option can be set"));
    eventually(
        || "the server closes the connections".into(),
        || {
            streams.retain(|stream| {
                stream.peek(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
            });
            streams.is_empty()
        },
    );
}

/// An AUTH3 PDU with an NTLM AUTHENTICATE_MESSAGE (MS-NLMP 2.2.1.3) of this user, whose response is
/// wrong.
fn failed_logon(user: &str) -> Vec<u8> {
    const PAYLOAD: u8 = 64;
    const RESPONSE_BYTES: u8 = 64;
    let name: Vec<u8> = user.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let field = |length: u8, offset: u8| [length, 0, length, 0, offset, 0, 0, 0];
    let (none, response) = (field(0, PAYLOAD), field(RESPONSE_BYTES, PAYLOAD));
    let user = field(u8::try_from(name.len()).expect("a short name"), PAYLOAD + RESPONSE_BYTES);
    let fields = [none, response, none, user, none, none].concat();
    let extended_session_security = 0x0008_0000u32.to_le_bytes();
    let message = [
        &b"NTLMSSP\0\x03\0\0\0"[..],
        &fields,
        &extended_session_security,
        &[1; RESPONSE_BYTES as usize],
        &name,
    ]
    .concat();
    let lengths =
        [16 + message.len(), message.len()].map(|length| (length as u16).to_le_bytes()).concat();
    [&[5, 0, 16, 3, 0x10, 0, 0, 0][..], &lengths, &[1, 0, 0, 0], &message].concat()
}

#[requires(smbtorture)]
#[test]
fn silent_connections_lock_nobody_out_and_are_closed_at_every_port() {
    raise_open_file_limit();
    let test_dir = TestDir::new();
    let errors = test_dir.path().join("stderr");
    let mut command = Command::new(artifacts::cluster());
    command.args([
        "up",
        "--port=0",
        "--nodes=1",
        "--cmrp=127.0.0.1:0",
        "--cmrp-mapper=127.0.0.1:0",
        "--dir",
    ]);
    command
        .arg(test_dir.lab_dir())
        .stderr(fs::File::create(&errors).expect("the file can be created"));
    let lab = Lab::start(&test_dir, command);
    lab.wait_for_state("/groups/Cluster%20Group", "Online");
    let cmrp = lab.cmrp_address();

    // A name from outside does not begin a line of the lab's output.
    connect(cmrp).write_all(&failed_logon("x\nforged\u{1b}[2J")).expect("sent");
    let output = || fs::read_to_string(&errors).expect("the file is readable");
    eventually(output, || output().contains("forged"));
    assert!(output().contains("'x forged [2J'"), "{}", output());

    let addresses = listening_addresses(&lab);
    assert!(
        addresses.len() >= 5,
        "the lab's REST, MS-CMRP and mapper, the node's REST and node port: {addresses:?}"
    );
    let flood = addresses
        .iter()
        .flat_map(|address| (0..FLOOD).filter_map(move |_| TcpStream::connect(address).ok()));
    let silent: Vec<TcpStream> = flood.collect();
    assert!(silent.len() >= 5 * FLOOD);

    groups::create(&lab, "Web");
    Session::open(lab.node("n1").url(), None).expect("OpenCluster succeeds");
    let mut client = Command::new("smbtorture");
    client.args([
        "-U",
        &format!("admin%{}", lab.token()),
        &format!("ncacn_ip_tcp:{}[{},ntlm,seal]", cmrp.ip(), cmrp.port()),
    ]);
    let answer = client
        .arg("rpc.clusapi.cluster.GetClusterName")
        .current_dir(test_dir.path())
        .output()
        .expect("it starts");
    assert!(answer.status.success(), "{}", combined_output(&answer));
    wait_until_closed(silent);
    lab.shutdown();
}

/// Asks for a clusapi connection. Returns it, or else the head of the refusal.
fn upgrade(address: SocketAddr, token: &str) -> Result<TcpStream, String> {
    let mut stream = connect(address);
    let (path, protocol) = (rpc::PATH, rpc::mark());
    let request = format!(
        "GET {path} HTTP/1.1\r\nhost: {address}\r\nauthorization: Bearer {token}\r\n\
         connection: upgrade\r\nupgrade: {protocol}\r\n\r\n"
    );
    stream.write_all(request.as_bytes()).expect("sent");
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        let mut byte = [0];
        stream.read_exact(&mut byte).expect("an answer");
        head.push(char::from(byte[0]));
    }
    if head.starts_with("HTTP/1.1 101") { Ok(stream) } else { Err(head) }
}

#[test]
fn reader_cannot_take_the_connections_of_resource_libraries_nor_keep_its_own() {
    raise_open_file_limit();
    let test_dir = TestDir::new();
    let lab = Lab::up(&test_dir, 1);
    lab.wait_for_quorum();
    let created = lab::run_cli(&test_dir, &["token", "create", "guest", "--read-only"]);
    let token = String::from_utf8_lossy(&created.stdout).trim().to_owned();
    let node = lab.node("n1");
    let address: SocketAddr = node.url().trim_start_matches("http://").parse().expect("an address");

    let held: Vec<TcpStream> = (0..FLOOD).map_while(|_| upgrade(address, &token).ok()).collect();
    let refusal = upgrade(address, &token).expect_err("a reader's connections are limited");
    assert!(
        !held.is_empty() && refusal.starts_with("HTTP/1.1 503"),
        "{} connections, then {refusal}",
        held.len()
    );
    let bearer = format!("Bearer {token}");
    let through_lab = lab.send("GET", "/api/v1/groups", None, &[("authorization", &bearer)]);
    assert_eq!(
        through_lab.status, 503,
        "the lab does not lend it the owner's connections: {}",
        through_lab.text
    );

    Session::open(node.url(), None).expect("the owner's OpenCluster succeeds");
    groups::create(&node, "Web");
    assert!(lab::run_cli(&test_dir, &["token", "revoke", "guest"]).status.success());
    wait_until_closed(held);
    lab.shutdown();
}
