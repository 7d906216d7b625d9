//! A minimal MS-CMRP client: it speaks the protocol of the real clusapi.dll and nothing specific to
//! Wolfden.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::process::Command;
use std::time::Duration;

use msrpc::ndr::{Decode, DecodeError, Encode, Reader, Writer};
use msrpc::pdu::fault;

use crate::artifacts;
use crate::lab::Lab;
use crate::test_dir::TestDir;

/// How long an answer may take.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);
const HEADER_BYTES: usize = 16;
const LAST_FRAGMENT: u8 = 2;
const REQUEST: u8 = 0;
const RESPONSE: u8 = 2;
const FAULT: u8 = 3;
const BIND: u8 = 11;
const BIND_ACK: u8 = 12;
/// The interface of the cluster, version 3, and NDR 2.0.
const SYNTAXES: [u8; 40] = [
    0xb2, 0xb8, 0x7d, 0xb9, 0x63, 0x4c, 0xcf, 0x11, 0xbf, 0xf6, 0x08, 0x00, 0x2b, 0xe2, 0x3f, 0x2f,
    3, 0, 0, 0, 0x04, 0x5d, 0x88, 0x8a, 0xeb, 0x1c, 0xc9, 0x11, 0x9f, 0xe8, 0x08, 0x00, 0x2b, 0x10,
    0x48, 0x60, 2, 0, 0, 0,
];

/// A bound DCE/RPC connection.
pub struct Client {
    stream: TcpStream,
    group: u32,
}

impl Client {
    /// Connects and binds. `group` is another connection's association group, to share its handles,
    /// or 0.
    ///
    /// # Panics
    /// If the connection or the bind is refused.
    #[must_use]
    pub fn connect(address: SocketAddr, group: u32) -> Client {
        let stream = TcpStream::connect(address).expect("the server accepts connections");
        stream.set_read_timeout(Some(RESPONSE_TIMEOUT)).expect("the socket option can be set");
        stream.set_nodelay(true).expect("the socket option can be set");
        let mut client = Client { stream, group };
        // Largest fragments, the group, and one context that offers NDR.
        let mut body = Writer::default();
        (4280u16, 4280u16, group, 1u32, 0u16, 1u16).encode(&mut body);
        body.bytes.extend(SYNTAXES);
        let (kind, response) = client.exchange(BIND, &body.bytes);
        assert_eq!(kind, BIND_ACK, "{response:?}");
        // The group follows the two fragment sizes.
        client.group = u32::from_le_bytes(response[4..8].try_into().expect("four bytes"));
        client
    }

    /// Its association group.
    #[must_use]
    pub fn group(&self) -> u32 {
        self.group
    }

    /// Calls a method and decodes `T` from the start of its response.
    ///
    /// # Panics
    /// When it ends with a fault.
    pub fn call<T: Decode>(&mut self, method: u16, parameters: &impl Encode) -> T {
        let (kind, response) = self.exchange(REQUEST, &encode_request(method, parameters));
        assert_eq!(kind, RESPONSE, "method {method}: {response:?}");
        // The results follow the allocation hint, the context id, the cancel count and a reserved
        // byte.
        T::decode(&mut Reader::new(&response[8..])).expect("the results of the method")
    }

    /// Whether the server implements a method. It is called without parameters.
    pub fn is_served(&mut self, method: u16) -> bool {
        let (kind, response) = self.exchange(REQUEST, &encode_request(method, &()));
        // A fault has its status where a response has its results.
        kind != FAULT || response[8..12] != fault::OP_RANGE.to_le_bytes()
    }

    /// Calls a method and hangs up without waiting for its results.
    pub fn call_and_disconnect(mut self, method: u16, parameters: &impl Encode) {
        self.send(REQUEST, &encode_request(method, parameters));
    }

    fn send(&mut self, kind: u8, body: &[u8]) {
        let length = u16::try_from(HEADER_BYTES + body.len()).expect("one fragment");
        // Version 5.0, the type, first and last fragment, little-endian data.
        let mut pdu = vec![5, 0, kind, 3, 0x10, 0, 0, 0];
        pdu.extend(length.to_le_bytes());
        // Token length 0, call id 1.
        pdu.extend([0, 0, 1, 0, 0, 0]);
        pdu.extend(body);
        self.stream.write_all(&pdu).expect("the receiver accepts the bytes");
    }

    fn exchange(&mut self, kind: u8, body: &[u8]) -> (u8, Vec<u8>) {
        self.send(kind, body);
        let (mut head, mut response) = self.receive_fragment();
        while head[3] & LAST_FRAGMENT == 0 {
            let (next_head, fragment) = self.receive_fragment();
            // Every fragment repeats the eight bytes that precede the results.
            response.extend(&fragment[8..]);
            head = next_head;
        }
        (head[2], response)
    }

    fn receive_fragment(&mut self) -> ([u8; HEADER_BYTES], Vec<u8>) {
        let mut head = [0; HEADER_BYTES];
        self.stream.read_exact(&mut head).expect("an answer");
        let mut response =
            vec![0; usize::from(u16::from_le_bytes([head[8], head[9]])) - HEADER_BYTES];
        self.stream.read_exact(&mut response).expect("the whole answer");
        (head, response)
    }
}

/// The body of a request.
fn encode_request(method: u16, parameters: &impl Encode) -> Vec<u8> {
    let mut stub = Writer::default();
    parameters.encode(&mut stub);
    let mut body = Writer::default();
    (u32::try_from(stub.bytes.len()).expect("the number is in range"), 0u16, method)
        .encode(&mut body);
    body.bytes.extend(stub.bytes);
    body.bytes
}

/// The undecoded bytes of a response.
pub struct Raw(pub Vec<u8>);

impl Decode for Raw {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let mut bytes = Vec::new();
        while let Ok(byte) = reader.take(1) {
            bytes.extend(byte);
        }
        Ok(Raw(bytes))
    }
}

/// What the proxy does to the first request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tampering {
    /// Nothing.
    None,
    /// Sends it twice.
    Replay,
    /// Flips one bit of the sealed payload.
    FlipBit,
}

/// Starts a man-in-the-middle proxy to `upstream` and returns its address. It serves one client.
///
/// # Panics
/// When loopback has no free port.
#[must_use]
pub fn start_proxy(upstream: SocketAddr, tampering: Tampering) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("the socket is bound");
    std::thread::spawn(move || {
        let Ok((client, _)) = listener.accept() else { return };
        let Ok(cluster) = TcpStream::connect(upstream) else { return };
        let back = (
            cluster.try_clone().expect("the socket can be cloned"),
            client.try_clone().expect("the socket can be cloned"),
        );
        let response_thread = std::thread::spawn(move || {
            let (mut from, mut upstream) = back;
            // Either end may hang up at any time.
            let _ = std::io::copy(&mut from, &mut upstream);
            let _ = upstream.shutdown(Shutdown::Both);
        });
        let _ = forward_requests(&client, &cluster, tampering);
        let _ = cluster.shutdown(Shutdown::Both);
        response_thread.join().expect("copying does not panic");
    });
    address
}

fn forward_requests(
    mut client: &TcpStream,
    mut cluster: &TcpStream,
    mut tampering: Tampering,
) -> std::io::Result<()> {
    loop {
        let mut pdu = vec![0; HEADER_BYTES];
        client.read_exact(&mut pdu)?;
        let (kind, fragment_length) = (pdu[2], u16::from_le_bytes([pdu[8], pdu[9]]));
        pdu.resize(usize::from(fragment_length), 0);
        client.read_exact(&mut pdu[HEADER_BYTES..])?;
        if kind == REQUEST {
            match std::mem::replace(&mut tampering, Tampering::None) {
                Tampering::None => {}
                Tampering::Replay => cluster.write_all(&pdu)?,
                // The first byte of the parameters.
                Tampering::FlipBit => pdu[HEADER_BYTES + 8] ^= 1,
            }
        }
        cluster.write_all(&pdu)?;
    }
}

/// Starts `cluster demo` with these arguments, and returns it with the address of its MS-CMRP
/// endpoint.
///
/// # Panics
/// If it prints no such address.
#[must_use]
pub fn start_cmrp_demo(test_dir: &TestDir, args: &[&str]) -> (Lab, SocketAddr) {
    let mut command = Command::new(artifacts::cluster());
    command.args(["demo", "--port=0"]).args(args).arg("--dir").arg(test_dir.lab_dir());
    let lab = Lab::start(test_dir, command);
    let address = lab.cmrp_address();
    (lab, address)
}

/// An NDR string parameter.
#[derive(Clone, Copy)]
pub struct Text<'a>(pub &'a str);

impl Encode for Text<'_> {
    fn encode(&self, writer: &mut Writer) {
        self.0.encode(writer);
    }
}
