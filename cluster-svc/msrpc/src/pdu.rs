//! A connection: binding to an interface, fragmented requests and responses, faults.
//!
//! The caller reads [`HEAD_BYTES`], asks [`length`] how long the whole PDU is, and gives it to [`Connection::take`]. What has to be
//! sent is appended to a buffer.

use crate::ndr::{Garbage, Get, Put, Reader, Writer};
use crate::ntlm::{Acceptor, Account, Denied, PRIVACY, Sealer};

/// An interface, or a way to write values: its id and its version.
pub type Syntax = ([u8; 16], u32);

/// The head of a PDU says how long it is.
pub const HEAD_BYTES: usize = 16;
/// All fragments of a request together have at most so many bytes.
pub const REQUEST_BYTES: usize = 4 << 20;
/// A fragment that is sent here has at most so many.
const FRAGMENT_BYTES: u16 = 5840;

const NDR: Syntax =
    ([0x04, 0x5d, 0x88, 0x8a, 0xeb, 0x1c, 0xc9, 0x11, 0x9f, 0xe8, 0x08, 0x00, 0x2b, 0x10, 0x48, 0x60], 2);
/// Windows asks for features in the form of a syntax.
const FEATURES: [u8; 8] = [0x2c, 0x1c, 0xb7, 0x6c, 0x12, 0x98, 0x40, 0x45];

const REQUEST: u8 = 0;
const RESPONSE: u8 = 2;
const FAULT: u8 = 3;
const BIND: u8 = 11;
const BIND_ACK: u8 = 12;
const ALTER: u8 = 14;
const ALTER_ACK: u8 = 15;
const AUTH3: u8 = 16;

const FIRST: u8 = 1;
const LAST: u8 = 2;
const SIGN_HEADER: u8 = 4;
const HAS_OBJECT: u8 = 0x80;

/// Before the token of a PDU that has one.
const TRAILER_BYTES: usize = 8;
const SIGNATURE_BYTES: usize = 16;

/// Status codes of fault PDUs.
pub mod fault {
    /// There is no such method.
    pub const OP_RANGE: u32 = 0x1C01_0002;
    /// The parameters cannot be decoded.
    pub const BAD_STUB: u32 = 0x0000_06F7;
    /// The connection is not bound to that interface.
    pub const UNKNOWN_INTERFACE: u32 = 0x1C01_0003;
    /// ERROR_ACCESS_DENIED.
    pub const DENIED: u32 = 5;
}

/// The connection is of no use any more.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Broken {
    /// These bytes are not DCE/RPC as it is spoken here.
    #[error("it does not speak DCE/RPC 5 in little-endian order")]
    Stranger,
    /// A PDU makes no sense.
    #[error("a PDU is malformed: {0}")]
    Garbage(#[from] Garbage),
    /// Authentication failed.
    #[error(transparent)]
    Denied(#[from] Denied),
    /// Something was changed on the way.
    #[error("a signature is wrong")]
    Forged,
    /// A request is too long.
    #[error("a request has more than {REQUEST_BYTES} bytes")]
    TooLong,
}

/// A whole request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// Number of the call; the answer bears it.
    pub call: u32,
    /// Context in which the interface was bound.
    pub context: u16,
    /// The interface that it was bound to there.
    pub interface: Syntax,
    /// Number of the method.
    pub method: u16,
    /// Its parameters.
    pub stub: Vec<u8>,
}

/// What the other side said of its authentication.
#[derive(Clone, Copy, Debug)]
struct Trailer {
    kind: u8,
    level: u8,
    context: u32,
}

/// One connection.
pub struct Connection {
    interfaces: &'static [Syntax],
    port: u16,
    bound: Vec<(u16, Syntax)>,
    fragment: u16,
    group: u32,
    /// Who may call; `None`: everybody.
    acceptor: Option<Acceptor>,
    trailer: Option<Trailer>,
    sealer: Option<Sealer>,
    stub: Vec<u8>,
}

/// The length of the PDU with this header.
///
/// # Errors
/// It is none.
pub fn length(head: &[u8; HEAD_BYTES]) -> Result<usize, Broken> {
    if head[0] != 5 || head[4] != 0x10 {
        return Err(Broken::Stranger);
    }
    Ok(usize::from(u16::from_le_bytes([head[8], head[9]])).max(HEAD_BYTES))
}

impl Connection {
    /// Serves interfaces at a port. `group`: the association group if the client names none. `accounts`: who may call, `None` for
    /// everybody. `challenge`: 8 bytes that nobody can foresee.
    #[must_use]
    pub fn new(
        interfaces: &'static [Syntax],
        port: u16,
        group: u32,
        accounts: Option<Vec<Account>>,
        challenge: [u8; 8],
    ) -> Connection {
        Connection {
            interfaces,
            port,
            bound: Vec::new(),
            fragment: FRAGMENT_BYTES,
            group,
            acceptor: accounts.map(|accounts| Acceptor::new(accounts, challenge)),
            trailer: None,
            sealer: None,
            stub: Vec::new(),
        }
    }

    /// The association group: all its connections share their handles. Known once a request has come.
    #[must_use]
    pub fn group(&self) -> u32 {
        self.group
    }

    /// The authenticated user; `None` before authentication.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        self.acceptor.as_ref().and_then(Acceptor::user)
    }

    /// Takes a PDU. Gives the request that is complete with it; what has to be sent is added to `out`.
    ///
    /// # Errors
    /// The connection has to end.
    pub fn take(&mut self, pdu: &mut [u8], out: &mut Vec<u8>) -> Result<Option<Request>, Broken> {
        let head: &[u8; HEAD_BYTES] = pdu.first_chunk().ok_or(Broken::Stranger)?;
        length(head)?;
        let (kind, flags) = (head[2], head[3]);
        let token = usize::from(u16::from_le_bytes([head[10], head[11]]));
        let call = u32::from_le_bytes([head[12], head[13], head[14], head[15]]);
        match kind {
            BIND | ALTER => self.bind(pdu, kind, flags, call, token, out)?,
            AUTH3 => {
                let at = pdu.len().checked_sub(token).filter(|at| *at >= HEAD_BYTES).ok_or(Garbage("a token"))?;
                let acceptor = self.acceptor.as_mut().ok_or(Garbage("an unexpected authentication token"))?;
                acceptor.step(&pdu[at..])?;
                let sealer = acceptor.sealer();
                self.sealer = sealer.filter(|_| self.trailer.is_some_and(|trailer| trailer.level == PRIVACY));
            }
            REQUEST => return self.request(pdu, flags, call, token, out),
            // A call was given up: it is answered all the same.
            _ => {}
        }
        Ok(None)
    }

    fn request(
        &mut self,
        pdu: &mut [u8],
        flags: u8,
        call: u32,
        token: usize,
        out: &mut Vec<u8>,
    ) -> Result<Option<Request>, Broken> {
        let start = if flags & HAS_OBJECT != 0 { 40 } else { 24 };
        let short = Garbage("a request is too short");
        let mut end = pdu.len();
        // Who has to show who he is does so for every call, and nobody else reads it.
        let is_private = token > 0 && self.trailer.is_some_and(|trailer| trailer.level == PRIVACY);
        if self.acceptor.is_some() && !is_private {
            self.fault(call, 0, fault::DENIED, out);
            return Ok(None);
        }
        if token > 0 {
            let trailer = end.checked_sub(token + TRAILER_BYTES).filter(|at| *at >= start).ok_or(short)?;
            let sealer = self.sealer.as_mut().ok_or(Garbage("a signature without authentication"))?;
            if !sealer.open(pdu, start, trailer) {
                return Err(Broken::Forged);
            }
            end = trailer.checked_sub(usize::from(pdu[trailer + 2])).filter(|end| *end >= start).ok_or(short)?;
        }
        let body = pdu.get(start..end).ok_or(short)?;
        let context = u16::from_le_bytes([pdu[20], pdu[21]]);
        let method = u16::from_le_bytes([pdu[22], pdu[23]]);
        if flags & FIRST != 0 {
            self.stub.clear();
        }
        if self.stub.len() + body.len() > REQUEST_BYTES {
            return Err(Broken::TooLong);
        }
        self.stub.extend_from_slice(body);
        if flags & LAST == 0 {
            return Ok(None);
        }
        let Some((_, interface)) = self.bound.iter().rev().find(|(id, _)| *id == context).copied() else {
            self.fault(call, context, fault::UNKNOWN_INTERFACE, out);
            return Ok(None);
        };
        Ok(Some(Request { call, context, interface, method, stub: std::mem::take(&mut self.stub) }))
    }

    fn bind(
        &mut self,
        pdu: &[u8],
        kind: u8,
        flags: u8,
        call: u32,
        token: usize,
        out: &mut Vec<u8>,
    ) -> Result<(), Broken> {
        let mut from = Reader::new(&pdu[HEAD_BYTES..]);
        let (send, receive, group) = <(u16, u16, u32)>::get(&mut from)?;
        let [contexts, ..] = from.array::<4>()?;
        if kind == BIND {
            self.fragment = receive.clamp(1024, FRAGMENT_BYTES);
            self.group = if group == 0 { self.group } else { group };
        }
        let mut results = Writer::default();
        results.bytes.extend([contexts, 0, 0, 0]);
        for _ in 0..contexts {
            let id = u16::get(&mut from)?;
            let [syntaxes, _] = from.array::<2>()?;
            let interface = (from.array()?, u32::get(&mut from)?);
            let all = (0..syntaxes).map(|_| Ok((from.array::<16>()?, u32::get(&mut from)?)));
            let all = all.collect::<Result<Vec<Syntax>, Garbage>>()?;
            // Accepted, refused with a reason, or features that are acknowledged without any.
            let (result, reason, (chosen, version)) = if all.iter().any(|(id, _)| id.starts_with(&FEATURES)) {
                (3u16, 0u16, ([0; 16], 0))
            } else if !self.interfaces.contains(&interface) {
                (2, 1, ([0; 16], 0))
            } else if all.contains(&NDR) {
                self.bound.push((id, interface));
                (0, 0, NDR)
            } else {
                (2, 2, ([0; 16], 0))
            };
            (result, reason).put(&mut results);
            results.bytes.extend(chosen);
            results.u32(version);
        }
        let mut body = Writer::default();
        (receive.min(FRAGMENT_BYTES), send.min(FRAGMENT_BYTES), self.group).put(&mut body);
        let port = if kind == BIND { format!("{}\0", self.port) } else { String::new() };
        u16::try_from(port.len()).unwrap_or(0).put(&mut body);
        body.bytes.extend(port.as_bytes());
        body.align(4);
        body.bytes.extend(results.bytes);
        let answer = if token > 0 { self.authenticate(pdu, token)? } else { Vec::new() };
        let kind = if kind == BIND { BIND_ACK } else { ALTER_ACK };
        let mut sent = header(kind, FIRST | LAST | (flags & SIGN_HEADER), call);
        sent.extend(body.bytes);
        if !answer.is_empty() {
            let padding = sent.len().next_multiple_of(4) - sent.len();
            sent.resize(sent.len() + padding, 0);
            self.put_trailer(&mut sent, padding);
            sent.extend(&answer);
        }
        finish(&mut sent, answer.len(), 0);
        out.extend(sent);
        Ok(())
    }

    /// Takes the token of a bind, and gives the one that answers it.
    fn authenticate(&mut self, pdu: &[u8], token: usize) -> Result<Vec<u8>, Broken> {
        let at = pdu.len().checked_sub(token + TRAILER_BYTES).filter(|at| *at >= HEAD_BYTES);
        let (trailer, token) = pdu[at.ok_or(Garbage("a token"))?..].split_at(TRAILER_BYTES);
        let context = u32::from_le_bytes([trailer[4], trailer[5], trailer[6], trailer[7]]);
        self.trailer = Some(Trailer { kind: trailer[0], level: trailer[1], context });
        // Who lets everybody in has no password to compare with.
        let Some(acceptor) = &mut self.acceptor else { return Err(Denied::NotAsked.into()) };
        let answer = acceptor.step(token)?;
        let sealer = acceptor.sealer().filter(|_| trailer[1] == PRIVACY);
        self.sealer = sealer.or(self.sealer.take());
        Ok(answer)
    }

    fn put_trailer(&self, pdu: &mut Vec<u8>, padding: usize) {
        if let Some(trailer) = &self.trailer {
            pdu.extend([trailer.kind, trailer.level, u8::try_from(padding).unwrap_or(0), 0]);
            pdu.extend(trailer.context.to_le_bytes());
        }
    }

    /// Says that a call failed as such. The status belongs to the head of the PDU, which is never sealed.
    pub fn fault(&self, call: u32, context: u16, status: u32, out: &mut Vec<u8>) {
        let mut pdu = header(FAULT, FIRST | LAST, call);
        pdu.extend([0; 4]);
        pdu.extend(context.to_le_bytes());
        pdu.extend([0, 0]);
        pdu.extend(status.to_le_bytes());
        pdu.extend([0; 4]);
        finish(&mut pdu, 0, 0);
        out.extend(pdu);
    }

    /// Answers a request with its results.
    pub fn answer(&mut self, request: &Request, stub: &[u8], out: &mut Vec<u8>) {
        // A multiple of 16 in every fragment but the last, so that sealing needs no padding between them.
        let room = (usize::from(self.fragment) - 24 - TRAILER_BYTES - SIGNATURE_BYTES) & !15;
        let count = stub.len().div_ceil(room).max(1);
        for at in 0..count {
            let piece = &stub[at * room..stub.len().min((at + 1) * room)];
            let flags = if at == 0 { FIRST } else { 0 } | if at + 1 == count { LAST } else { 0 };
            let mut pdu = header(RESPONSE, flags, request.call);
            pdu.extend(u32::try_from(stub.len() - at * room).unwrap_or(u32::MAX).to_le_bytes());
            pdu.extend(request.context.to_le_bytes());
            pdu.extend([0, 0]);
            pdu.extend(piece);
            if let Some(mut sealer) = self.sealer.take() {
                let padding = piece.len().next_multiple_of(16) - piece.len();
                pdu.resize(pdu.len() + padding, 0);
                let trailer = pdu.len();
                self.put_trailer(&mut pdu, padding);
                // Signed with the lengths that it will have.
                finish(&mut pdu, SIGNATURE_BYTES, SIGNATURE_BYTES);
                sealer.close(&mut pdu, 24, trailer);
                self.sealer = Some(sealer);
            } else {
                finish(&mut pdu, 0, 0);
            }
            out.extend(pdu);
        }
    }
}

fn header(kind: u8, flags: u8, call: u32) -> Vec<u8> {
    let mut pdu = vec![5, 0, kind, flags, 0x10, 0, 0, 0, 0, 0, 0, 0];
    pdu.extend(call.to_le_bytes());
    pdu
}

/// Writes the lengths: of the whole, with what is still to come, and of the token.
fn finish(pdu: &mut [u8], token: usize, to_come: usize) {
    let length = u16::try_from(pdu.len() + to_come).expect("a fragment is short");
    pdu[8..10].copy_from_slice(&length.to_le_bytes());
    pdu[10..12].copy_from_slice(&u16::try_from(token).expect("a token is short").to_le_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERFACE: Syntax = ([7; 16], 3);

    fn bind(interface: Syntax, transfer: Syntax) -> Vec<u8> {
        let mut body = Writer::default();
        (5840u16, 5840u16, 0u32).put(&mut body);
        body.bytes.extend([1, 0, 0, 0]);
        (0u16).put(&mut body);
        body.bytes.extend([1, 0]);
        for (id, version) in [interface, transfer] {
            body.bytes.extend(id);
            body.u32(version);
        }
        let mut pdu = header(BIND, FIRST | LAST, 1);
        pdu.extend(body.bytes);
        finish(&mut pdu, 0, 0);
        pdu
    }

    fn request(flags: u8, method: u16, stub: &[u8]) -> Vec<u8> {
        let mut pdu = header(REQUEST, flags, 2);
        pdu.extend([0; 6]);
        pdu.extend(method.to_le_bytes());
        pdu.extend(stub);
        finish(&mut pdu, 0, 0);
        pdu
    }

    fn open() -> Connection {
        let mut connection = Connection::new(&[INTERFACE], 4711, 9, None, [0; 8]);
        let mut out = Vec::new();
        assert_eq!(connection.take(&mut bind(INTERFACE, NDR), &mut out), Ok(None));
        assert_eq!((out[2], connection.group()), (BIND_ACK, 9));
        connection
    }

    #[test]
    fn a_request_in_pieces_is_one_and_a_long_answer_is_many() {
        let mut connection = open();
        let mut out = Vec::new();
        assert_eq!(connection.take(&mut request(FIRST, 3, &[1, 2]), &mut out), Ok(None));
        let whole = connection.take(&mut request(LAST, 3, &[3]), &mut out).expect("fine").expect("whole");
        assert_eq!((whole.method, whole.stub.as_slice()), (3, [1, 2, 3].as_slice()));
        let stub: Vec<u8> = (0..20_000u32).map(|i| u8::try_from(i % 251).expect("small")).collect();
        connection.answer(&whole, &stub, &mut out);
        let (mut rest, mut heard) = (out.as_slice(), Vec::new());
        while !rest.is_empty() {
            let length = length(rest.first_chunk().expect("a head")).expect("ours");
            assert!(length <= usize::from(FRAGMENT_BYTES));
            heard.extend_from_slice(&rest[24..length]);
            rest = &rest[length..];
        }
        assert_eq!(heard, stub);
    }

    #[test]
    fn strangers_are_told_apart() {
        assert_eq!(length(b"GET / HTTP/1.1\r\n"), Err(Broken::Stranger));
        let mut connection = Connection::new(&[INTERFACE], 1, 1, None, [0; 8]);
        let mut out = Vec::new();
        // Another interface: it is said in the answer, and calls are faults.
        connection.take(&mut bind(([8; 16], 3), NDR), &mut out).expect("a bind");
        out.clear();
        assert_eq!(connection.take(&mut request(FIRST | LAST, 0, &[]), &mut out), Ok(None));
        assert_eq!((out[2], out[24..28].to_vec()), (FAULT, fault::UNKNOWN_INTERFACE.to_le_bytes().to_vec()));
    }

    #[test]
    fn who_has_to_show_who_he_is_is_refused_without() {
        let account = Account { name: "admin".to_owned(), password: "x".to_owned() };
        let mut connection = Connection::new(&[INTERFACE], 1, 1, Some(vec![account]), [0; 8]);
        let mut out = Vec::new();
        connection.take(&mut bind(INTERFACE, NDR), &mut out).expect("a bind");
        out.clear();
        assert_eq!(connection.take(&mut request(FIRST | LAST, 0, &[]), &mut out), Ok(None));
        assert_eq!((out[2], out[24]), (FAULT, 5));
    }

    #[test]
    fn damaged_pdus_end_a_connection_and_nothing_else() {
        let whole = [bind(INTERFACE, NDR), request(FIRST | LAST, 1, &[1, 2, 3, 4])];
        for pdu in &whole {
            for at in 0..pdu.len() {
                for value in [0, 1, 0x7F, 0xFF] {
                    let mut damaged = pdu.clone();
                    damaged[at] = value;
                    let _ = open().take(&mut damaged, &mut Vec::new());
                    let _ = open().take(&mut damaged[..at], &mut Vec::new());
                }
            }
        }
    }
}
