//! A client that speaks the protocol of the real clusapi.dll and knows nothing of Wolfden, as small as it can be.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::process::Command;
use std::time::Duration;

use msrpc::ndr::{Garbage, Get, Put, Reader, Writer};
use msrpc::pdu::fault;

use crate::ground::Ground;
use crate::lab::Lab;
use crate::programs;

/// How long an answer may take.
const ANSWER_LIMIT: Duration = Duration::from_secs(30);
const HEAD_BYTES: usize = 16;
const REQUEST: u8 = 0;
const RESPONSE: u8 = 2;
const FAULT: u8 = 3;
const BIND: u8 = 11;
const BIND_ACK: u8 = 12;
/// The interface of the cluster, version 3, and NDR 2.0.
const SYNTAXES: [u8; 40] = [
    0xb2, 0xb8, 0x7d, 0xb9, 0x63, 0x4c, 0xcf, 0x11, 0xbf, 0xf6, 0x08, 0x00, 0x2b, 0xe2, 0x3f, 0x2f, 3, 0, 0, 0, 0x04,
    0x5d, 0x88, 0x8a, 0xeb, 0x1c, 0xc9, 0x11, 0x9f, 0xe8, 0x08, 0x00, 0x2b, 0x10, 0x48, 0x60, 2, 0, 0, 0,
];

/// One connection.
pub struct Client {
    stream: TcpStream,
    group: u32,
}

impl Client {
    /// Connects; `group`: the association group of another connection, whose handles it will know.
    ///
    /// # Panics
    /// When it is not served.
    #[must_use]
    pub fn connect(address: SocketAddr, group: u32) -> Client {
        let stream = TcpStream::connect(address).expect("the door is open");
        stream.set_read_timeout(Some(ANSWER_LIMIT)).expect("a limit");
        stream.set_nodelay(true).expect("no delay");
        let mut client = Client { stream, group };
        // Largest fragments, the group, and one context that offers NDR.
        let mut body = Writer::default();
        (4280u16, 4280u16, group, 1u32, 0u16, 1u16).put(&mut body);
        body.bytes.extend(SYNTAXES);
        let (kind, answer) = client.exchange(BIND, &body.bytes);
        assert_eq!(kind, BIND_ACK, "{answer:?}");
        client.group = u32::from_le_bytes(answer[4..8].try_into().expect("four bytes"));
        client
    }

    /// Its association group.
    #[must_use]
    pub fn group(&self) -> u32 {
        self.group
    }

    /// Calls a method and reads the first of its results.
    ///
    /// # Panics
    /// When it ends with a fault.
    pub fn call<T: Get>(&mut self, method: u16, parameters: &impl Put) -> T {
        let (kind, answer) = self.exchange(REQUEST, &request(method, parameters));
        assert_eq!(kind, RESPONSE, "method {method}: {answer:?}");
        T::get(&mut Reader::new(&answer[8..])).expect("the results of the method")
    }

    /// Is there such a method? It is called without parameters, which few have.
    pub fn is_served(&mut self, method: u16) -> bool {
        let (kind, answer) = self.exchange(REQUEST, &request(method, &()));
        kind != FAULT || answer[8..12] != fault::OP_RANGE.to_le_bytes()
    }

    /// Calls a method and hangs up without waiting for its results.
    pub fn call_and_leave(mut self, method: u16, parameters: &impl Put) {
        self.send(REQUEST, &request(method, parameters));
    }

    fn send(&mut self, kind: u8, body: &[u8]) {
        let length = u16::try_from(HEAD_BYTES + body.len()).expect("one fragment");
        let mut pdu = vec![5, 0, kind, 3, 0x10, 0, 0, 0];
        pdu.extend(length.to_le_bytes());
        pdu.extend([0, 0, 1, 0, 0, 0]);
        pdu.extend(body);
        self.stream.write_all(&pdu).expect("taken");
    }

    fn exchange(&mut self, kind: u8, body: &[u8]) -> (u8, Vec<u8>) {
        self.send(kind, body);
        let mut head = [0; HEAD_BYTES];
        self.stream.read_exact(&mut head).expect("an answer");
        let mut answer = vec![0; usize::from(u16::from_le_bytes([head[8], head[9]])) - HEAD_BYTES];
        self.stream.read_exact(&mut answer).expect("the whole answer");
        (head[2], answer)
    }
}

/// The body of a request.
fn request(method: u16, parameters: &impl Put) -> Vec<u8> {
    let mut stub = Writer::default();
    parameters.put(&mut stub);
    let mut body = Writer::default();
    (u32::try_from(stub.bytes.len()).expect("short"), 0u16, method).put(&mut body);
    body.bytes.extend(stub.bytes);
    body.bytes
}

/// Results that are looked at as they are.
pub struct Raw(pub Vec<u8>);

impl Get for Raw {
    fn get(from: &mut Reader<'_>) -> Result<Self, Garbage> {
        let mut all = Vec::new();
        while let Ok(byte) = from.take(1) {
            all.extend(byte);
        }
        Ok(Raw(all))
    }
}

/// What somebody between a client and the cluster does to the first request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Trick {
    /// Nothing.
    None,
    /// Sends it twice.
    Replay,
    /// Changes one bit of what is sealed.
    Damage,
}

/// Stands between clients and the cluster at `to`; the address that clients connect to. Serves one client and ends.
///
/// # Panics
/// When loopback has no free port.
#[must_use]
pub fn between(to: SocketAddr, trick: Trick) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("it is bound");
    std::thread::spawn(move || {
        let Ok((client, _)) = listener.accept() else { return };
        let Ok(cluster) = TcpStream::connect(to) else { return };
        let back = (cluster.try_clone().expect("a second handle"), client.try_clone().expect("a second handle"));
        let answers = std::thread::spawn(move || {
            let (mut from, mut to) = back;
            // Either end may hang up at any time.
            let _ = std::io::copy(&mut from, &mut to);
            let _ = to.shutdown(Shutdown::Both);
        });
        let _ = carry(&client, &cluster, trick);
        let _ = cluster.shutdown(Shutdown::Both);
        answers.join().expect("copying does not panic");
    });
    address
}

fn carry(mut client: &TcpStream, mut cluster: &TcpStream, mut trick: Trick) -> std::io::Result<()> {
    loop {
        let mut pdu = vec![0; HEAD_BYTES];
        client.read_exact(&mut pdu)?;
        pdu.resize(usize::from(u16::from_le_bytes([pdu[8], pdu[9]])), 0);
        client.read_exact(&mut pdu[HEAD_BYTES..])?;
        if pdu[2] == REQUEST {
            match std::mem::replace(&mut trick, Trick::None) {
                Trick::None => {}
                Trick::Replay => cluster.write_all(&pdu)?,
                // The first byte of the parameters.
                Trick::Damage => pdu[HEAD_BYTES + 8] ^= 1,
            }
        }
        cluster.write_all(&pdu)?;
    }
}

/// Starts `cluster demo` with these arguments, and returns it with the address of its MS-CMRP endpoint.
///
/// # Panics
/// If it prints no such address.
#[must_use]
pub fn demo(ground: &Ground, words: &[&str]) -> (Lab, SocketAddr) {
    let mut command = Command::new(programs::cluster());
    command.args(["demo", "--port=0"]).args(words).arg("--dir").arg(ground.lab_dir());
    let lab = Lab::start(ground, command);
    let line = lab.told().iter().find_map(|line| line.strip_prefix("foreign clients at "));
    let address = line.and_then(|line| line.split_once(": ")?.0.parse().ok());
    let address = address.unwrap_or_else(|| panic!("no address in {:?}", lab.told()));
    (lab, address)
}

/// A string as a parameter.
pub struct Text(pub &'static str);

impl Put for Text {
    fn put(&self, to: &mut Writer) {
        self.0.put(to);
    }
}
