//! The state of one DCE/RPC connection, which exchanges protocol data units (PDUs). Handles binding
//! to an interface, fragmented requests and responses, and faults.
//!
//! The caller reads [`HEADER_BYTES`], gets the length of the complete PDU from [`pdu_length`], and
//! passes the PDU to [`Connection::receive`]. Bytes to send are appended to a buffer.
//!
//! A *stub* is the encoded parameters or results of a call. To *seal* a PDU is to encrypt its stub
//! and sign the PDU.

use std::collections::BTreeMap;

use crate::ndr::{Decode, DecodeError, Encode, Reader, Writer};
use crate::ntlm::{AUTH_LEVEL_CONNECT, AUTH_LEVEL_PRIVACY, Acceptor, Account, AuthError, Sealer};

/// An abstract syntax (an interface) or a transfer syntax: its UUID and version.
pub type Syntax = ([u8; 16], u32);

/// Size of the common PDU header, which holds the PDU's length.
pub const HEADER_BYTES: usize = 16;
/// Maximum size of a reassembled request.
pub const MAX_REQUEST_BYTES: usize = 4 << 20;
/// Maximum size of a reassembled request on a public connection. A request to an endpoint mapper
/// has about 150 bytes.
const MAX_PUBLIC_REQUEST_BYTES: usize = 16 << 10;
/// How many presentation contexts a connection may have. A client needs one or two for each
/// interface.
const MAX_CONTEXTS: usize = 64;
/// Maximum size of a fragment that this server sends.
const MAX_FRAGMENT_BYTES: u16 = 5840;
/// Fragments are at least this large, whatever the client asks for.
const MIN_FRAGMENT_BYTES: u16 = 1024;

/// The transfer syntax NDR 2.0.
pub(crate) const NDR: Syntax = (
    [
        0x04, 0x5d, 0x88, 0x8a, 0xeb, 0x1c, 0xc9, 0x11, 0x9f, 0xe8, 0x08, 0x00, 0x2b, 0x10, 0x48,
        0x60,
    ],
    2,
);
/// UUID prefix of the pseudo transfer syntax with which Windows negotiates bind-time features.
const FEATURE_NEGOTIATION: [u8; 8] = [0x2c, 0x1c, 0xb7, 0x6c, 0x12, 0x98, 0x40, 0x45];

const RPC_VERSION: u8 = 5;
/// The first byte of the data representation: little-endian integers, ASCII characters.
const LITTLE_ENDIAN_ASCII: u8 = 0x10;

// PDU types.
const REQUEST: u8 = 0;
const RESPONSE: u8 = 2;
const FAULT: u8 = 3;
const BIND: u8 = 11;
const BIND_ACK: u8 = 12;
const BIND_NAK: u8 = 13;
const ALTER: u8 = 14;
const ALTER_ACK: u8 = 15;
const AUTH3: u8 = 16;

// PDU flags.
const FIRST_FRAG: u8 = 1;
const LAST_FRAG: u8 = 2;
const SIGN_HEADER: u8 = 4;
const HAS_OBJECT: u8 = 0x80;

// Results of a bind, for each presentation context.
const ACCEPTANCE: u16 = 0;
const PROVIDER_REJECTION: u16 = 2;
const NEGOTIATE_ACK: u16 = 3;

// Reasons of a result.
const REASON_NOT_SPECIFIED: u16 = 0;
const ABSTRACT_SYNTAX_NOT_SUPPORTED: u16 = 1;
const TRANSFER_SYNTAXES_NOT_SUPPORTED: u16 = 2;
const LOCAL_LIMIT_EXCEEDED: u16 = 3;
/// In place of the reason of a `NEGOTIATE_ACK`: the bind-time features that are supported.
const NO_FEATURES: u16 = 0;
/// The reason of a `BIND_NAK` for a client that authenticates although authentication is disabled
/// (MS-RPCE 2.2.2.5).
const AUTHENTICATION_TYPE_NOT_RECOGNIZED: u16 = 8;
const NULL_SYNTAX: Syntax = ([0; 16], 0);

/// Size of the header of a request or response; the stub follows it.
const CALL_HEADER_BYTES: usize = 24;
/// Size of the object UUID that follows the header of a request with `HAS_OBJECT`.
const OBJECT_UUID_BYTES: usize = 16;
/// Size of the security trailer that precedes an authentication token.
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

/// An error after which the connection must be closed.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProtocolError {
    /// The bytes are not little-endian DCE/RPC version 5.
    #[error("it does not speak DCE/RPC 5 in little-endian order")]
    NotDceRpc,
    /// A PDU cannot be decoded.
    #[error("a PDU is malformed: {0}")]
    Malformed(#[from] DecodeError),
    /// An authentication token arrived although authentication is disabled.
    #[error("a PDU is malformed: an unexpected authentication token")]
    UnexpectedToken,
    /// A signed request arrived before authentication had completed.
    #[error("a PDU is malformed: a signature without authentication")]
    UnexpectedSignature,
    /// Authentication failed.
    #[error(transparent)]
    Auth(#[from] AuthError),
    /// The signature of a sealed PDU does not verify.
    #[error("a signature is wrong")]
    BadSignature,
    /// A request is longer than this limit.
    #[error("a request has more than {0} bytes")]
    TooLong(usize),
}

/// A reassembled request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// The call id, which the response repeats.
    pub call_id: u32,
    /// The presentation context id.
    pub context_id: u16,
    /// The interface that is bound to that context.
    pub interface: Syntax,
    /// Number of the method.
    pub opnum: u16,
    /// The NDR-encoded parameters.
    pub stub: Vec<u8>,
}

/// The client's security trailer: authentication type, level and context id.
#[derive(Clone, Copy, Debug)]
struct SecurityTrailer {
    kind: u8,
    level: u8,
    context: u32,
}

/// The protocol state of one connection.
pub struct Connection {
    interfaces: &'static [Syntax],
    port: u16,
    /// The interface that is bound to each presentation context id.
    bound: BTreeMap<u16, Syntax>,
    max_fragment: u16,
    group: u32,
    /// `None` if authentication is disabled.
    acceptor: Option<Acceptor>,
    /// Calls are accepted at any level of authentication, and without any.
    is_public: bool,
    trailer: Option<SecurityTrailer>,
    sealer: Option<Sealer>,
    /// The encoded parameters from the request fragments received so far.
    stub: Vec<u8>,
}

/// The length of the PDU with this header.
///
/// # Errors
/// The header is not that of a supported DCE/RPC PDU.
pub fn pdu_length(head: &[u8; HEADER_BYTES]) -> Result<usize, ProtocolError> {
    if head[0] != RPC_VERSION || head[4] != LITTLE_ENDIAN_ASCII {
        return Err(ProtocolError::NotDceRpc);
    }
    Ok(usize::from(u16::from_le_bytes([head[8], head[9]])).max(HEADER_BYTES))
}

impl Connection {
    /// Creates a connection that serves `interfaces` at `port`.
    ///
    /// `group` is the association group if the client names none. `accounts` are the users who may
    /// call; `None` disables authentication. `challenge` must be unpredictable.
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
            bound: BTreeMap::new(),
            max_fragment: MAX_FRAGMENT_BYTES,
            group,
            acceptor: accounts.map(|accounts| Acceptor::new(accounts, challenge)),
            is_public: false,
            trailer: None,
            sealer: None,
            stub: Vec::new(),
        }
    }

    /// Allows unauthenticated calls, as an endpoint mapper does. If a client authenticates anyway,
    /// its credentials are checked, and responses use the level that it chose.
    #[must_use]
    pub fn public(self) -> Connection {
        Connection { is_public: true, ..self }
    }

    fn is_sealing(&self) -> bool {
        self.trailer.is_some_and(|trailer| trailer.level == AUTH_LEVEL_PRIVACY)
    }

    /// Whether calls carry a signature, at a level that this connection accepts.
    fn is_signing(&self) -> bool {
        self.is_sealing()
            || (self.is_public
                && self.trailer.is_some_and(|trailer| trailer.level > AUTH_LEVEL_CONNECT))
    }

    /// The association group, whose connections share their handles. Final once a request has
    /// arrived.
    #[must_use]
    pub fn group(&self) -> u32 {
        self.group
    }

    /// The authenticated user; `None` before authentication.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        self.acceptor.as_ref().and_then(Acceptor::user)
    }

    /// Processes one PDU and returns the request that it completes, if any. Bytes to send are
    /// appended to `out`.
    ///
    /// # Errors
    /// The connection must be closed.
    pub fn receive(
        &mut self,
        pdu: &mut [u8],
        out: &mut Vec<u8>,
    ) -> Result<Option<Request>, ProtocolError> {
        let head: &[u8; HEADER_BYTES] = pdu.first_chunk().ok_or(ProtocolError::NotDceRpc)?;
        pdu_length(head)?;
        let kind = head[2];
        let flags = head[3];
        let token_len = usize::from(u16::from_le_bytes([head[10], head[11]]));
        let call_id = u32::from_le_bytes([head[12], head[13], head[14], head[15]]);

        match kind {
            BIND if token_len > 0 && self.acceptor.is_none() => out.extend(bind_nak(call_id)),
            BIND | ALTER => self.handle_bind(pdu, kind, flags, call_id, token_len, out)?,
            AUTH3 => {
                let offset = pdu
                    .len()
                    .checked_sub(token_len)
                    .filter(|offset| *offset >= HEADER_BYTES)
                    .ok_or(DecodeError::Truncated)?;
                let acceptor = self.acceptor.as_mut().ok_or(ProtocolError::UnexpectedToken)?;
                acceptor.step(&pdu[offset..])?;
                let sealer = acceptor.take_sealer();
                self.sealer = if self.is_signing() { sealer } else { None };
            }
            REQUEST => return self.handle_request(pdu, flags, call_id, token_len, out),
            // Cancel and orphaned PDUs are ignored: the call still gets its response.
            _ => {}
        }
        Ok(None)
    }

    /// Verifies and decrypts one request fragment as needed, and returns the request after its last
    /// fragment. Returns `None` if more fragments follow, or if the call was refused with a fault
    /// PDU in `out`.
    fn handle_request(
        &mut self,
        pdu: &mut [u8],
        flags: u8,
        call_id: u32,
        token_len: usize,
        out: &mut Vec<u8>,
    ) -> Result<Option<Request>, ProtocolError> {
        let start = CALL_HEADER_BYTES + if flags & HAS_OBJECT != 0 { OBJECT_UUID_BYTES } else { 0 };
        let too_short = DecodeError::Truncated;
        let mut end = pdu.len();

        // With authentication enabled, every call must be sealed, unless the connection is public.
        let is_sealing = self.is_sealing();
        let is_signing = self.is_signing();
        let needs_signature = is_signing || (self.acceptor.is_some() && !self.is_public);
        if needs_signature && (token_len == 0 || !is_signing) {
            self.write_fault(call_id, 0, fault::DENIED, out);
            return Ok(None);
        }

        if token_len > 0 {
            let trailer = end
                .checked_sub(token_len + TRAILER_BYTES)
                .filter(|offset| *offset >= start)
                .ok_or(too_short)?;
            let sealer = self.sealer.as_mut().ok_or(ProtocolError::UnexpectedSignature)?;
            let is_valid = if is_sealing {
                sealer.unseal(pdu, start, trailer)
            } else {
                sealer.verify(pdu, trailer)
            };
            if !is_valid {
                return Err(ProtocolError::BadSignature);
            }

            let padding = usize::from(pdu[trailer + 2]);
            end = trailer.checked_sub(padding).filter(|end| *end >= start).ok_or(too_short)?;
        }

        let body = pdu.get(start..end).ok_or(too_short)?;
        let context = u16::from_le_bytes([pdu[20], pdu[21]]);
        let opnum = u16::from_le_bytes([pdu[22], pdu[23]]);

        if flags & FIRST_FRAG != 0 {
            self.stub.clear();
        }
        let limit = if self.is_public { MAX_PUBLIC_REQUEST_BYTES } else { MAX_REQUEST_BYTES };
        if self.stub.len() + body.len() > limit {
            return Err(ProtocolError::TooLong(limit));
        }
        self.stub.extend_from_slice(body);

        if flags & LAST_FRAG == 0 {
            return Ok(None);
        }
        let Some(interface) = self.bound.get(&context).copied() else {
            self.write_fault(call_id, context, fault::UNKNOWN_INTERFACE, out);
            return Ok(None);
        };
        Ok(Some(Request {
            call_id,
            context_id: context,
            interface,
            opnum,
            stub: std::mem::take(&mut self.stub),
        }))
    }

    /// Handles a `BIND` or `ALTER` PDU: accepts or rejects each proposed presentation context,
    /// processes any authentication token, and appends the acknowledgement to `out`. Only a `BIND`
    /// sets the fragment size and the association group.
    fn handle_bind(
        &mut self,
        pdu: &[u8],
        kind: u8,
        flags: u8,
        call_id: u32,
        token_len: usize,
        out: &mut Vec<u8>,
    ) -> Result<(), ProtocolError> {
        let mut reader = Reader::new(&pdu[HEADER_BYTES..]);
        let (client_max_send, client_max_receive, group) = <(u16, u16, u32)>::decode(&mut reader)?;
        let [context_count, ..] = reader.array::<4>()?;
        if kind == BIND {
            self.max_fragment = client_max_receive.clamp(MIN_FRAGMENT_BYTES, MAX_FRAGMENT_BYTES);
            // A client sends 0 to ask for a new association group.
            if group != 0 {
                self.group = group;
            }
        }

        let mut results = Writer::default();
        results.bytes.extend([context_count, 0, 0, 0]);
        for _ in 0..context_count {
            let id = u16::decode(&mut reader)?;
            let [syntax_count, _] = reader.array::<2>()?;
            let interface = (reader.array()?, u32::decode(&mut reader)?);
            let mut transfer_syntaxes: Vec<Syntax> = Vec::new();
            for _ in 0..syntax_count {
                transfer_syntaxes.push((reader.array()?, u32::decode(&mut reader)?));
            }

            let (result, reason, (chosen, version)) =
                if transfer_syntaxes.iter().any(|(id, _)| id.starts_with(&FEATURE_NEGOTIATION)) {
                    (NEGOTIATE_ACK, NO_FEATURES, NULL_SYNTAX)
                } else if !self.interfaces.contains(&interface) {
                    (PROVIDER_REJECTION, ABSTRACT_SYNTAX_NOT_SUPPORTED, NULL_SYNTAX)
                } else if self.bound.len() >= MAX_CONTEXTS && !self.bound.contains_key(&id) {
                    (PROVIDER_REJECTION, LOCAL_LIMIT_EXCEEDED, NULL_SYNTAX)
                } else if transfer_syntaxes.contains(&NDR) {
                    self.bound.insert(id, interface);
                    (ACCEPTANCE, REASON_NOT_SPECIFIED, NDR)
                } else {
                    (PROVIDER_REJECTION, TRANSFER_SYNTAXES_NOT_SUPPORTED, NULL_SYNTAX)
                };

            (result, reason).encode(&mut results);
            results.bytes.extend(chosen);
            results.u32(version);
        }

        let mut body = Writer::default();
        let max_send = client_max_receive.min(MAX_FRAGMENT_BYTES);
        let max_receive = client_max_send.min(MAX_FRAGMENT_BYTES);
        (max_send, max_receive, self.group).encode(&mut body);
        let port = if kind == BIND { format!("{}\0", self.port) } else { String::new() };
        u16::try_from(port.len()).unwrap_or(0).encode(&mut body);
        body.bytes.extend(port.as_bytes());
        body.align(4);
        body.bytes.extend(results.bytes);

        let response_token =
            if token_len > 0 { self.authenticate(pdu, token_len)? } else { Vec::new() };
        let kind = if kind == BIND { BIND_ACK } else { ALTER_ACK };
        let mut ack = new_header(kind, FIRST_FRAG | LAST_FRAG | (flags & SIGN_HEADER), call_id);
        ack.extend(body.bytes);
        if !response_token.is_empty() {
            let padding = ack.len().next_multiple_of(4) - ack.len();
            ack.resize(ack.len() + padding, 0);
            self.write_trailer(&mut ack, padding);
            ack.extend(&response_token);
        }

        set_lengths(&mut ack, response_token.len(), 0);
        out.extend(ack);
        Ok(())
    }

    /// Passes the authentication token of a bind to the acceptor, and returns the response token.
    fn authenticate(&mut self, pdu: &[u8], token_len: usize) -> Result<Vec<u8>, ProtocolError> {
        let offset = pdu
            .len()
            .checked_sub(token_len + TRAILER_BYTES)
            .filter(|offset| *offset >= HEADER_BYTES);
        let (trailer, token) = pdu[offset.ok_or(DecodeError::Truncated)?..].split_at(TRAILER_BYTES);
        let context = u32::from_le_bytes([trailer[4], trailer[5], trailer[6], trailer[7]]);
        self.trailer = Some(SecurityTrailer { kind: trailer[0], level: trailer[1], context });

        // Authentication is disabled, so there is no password to check.
        let Some(acceptor) = &mut self.acceptor else { return Err(AuthError::NotEnabled.into()) };
        let response_token = acceptor.step(token)?;
        if let Some(sealer) = acceptor.take_sealer()
            && self.is_signing()
        {
            self.sealer = Some(sealer);
        }
        Ok(response_token)
    }

    fn write_trailer(&self, pdu: &mut Vec<u8>, padding: usize) {
        if let Some(trailer) = &self.trailer {
            pdu.extend([trailer.kind, trailer.level, u8::try_from(padding).unwrap_or(0), 0]);
            pdu.extend(trailer.context.to_le_bytes());
        }
    }

    /// Appends a fault PDU to `out`. The status is part of the PDU header, which is never sealed.
    pub fn write_fault(&self, call_id: u32, context: u16, status: u32, out: &mut Vec<u8>) {
        let mut pdu = new_header(FAULT, FIRST_FRAG | LAST_FRAG, call_id);
        pdu.extend([0; 4]);
        pdu.extend(context.to_le_bytes());
        pdu.extend([0, 0]);
        pdu.extend(status.to_le_bytes());
        pdu.extend([0; 4]);
        set_lengths(&mut pdu, 0, 0);
        out.extend(pdu);
    }

    /// Appends the response to `request` to `out`, fragmented and, if authenticated, sealed.
    pub fn write_response(&mut self, request: &Request, stub: &[u8], out: &mut Vec<u8>) {
        // A multiple of 16 in every fragment but the last, so that sealing needs no padding between
        // them.
        let max_stub_bytes =
            (usize::from(self.max_fragment) - CALL_HEADER_BYTES - TRAILER_BYTES - SIGNATURE_BYTES)
                & !15;
        let count = stub.len().div_ceil(max_stub_bytes).max(1);

        for index in 0..count {
            let start = index * max_stub_bytes;
            let chunk = &stub[start..stub.len().min(start + max_stub_bytes)];
            let remaining_bytes = u32::try_from(stub.len() - start).unwrap_or(u32::MAX);
            let first_flag = if index == 0 { FIRST_FRAG } else { 0 };
            let last_flag = if index + 1 == count { LAST_FRAG } else { 0 };

            let mut pdu = new_header(RESPONSE, first_flag | last_flag, request.call_id);
            pdu.extend(remaining_bytes.to_le_bytes());
            pdu.extend(request.context_id.to_le_bytes());
            pdu.extend([0, 0]);
            pdu.extend(chunk);

            if let Some(mut sealer) = self.sealer.take() {
                let padding = chunk.len().next_multiple_of(16) - chunk.len();
                pdu.resize(pdu.len() + padding, 0);
                let trailer = pdu.len();
                self.write_trailer(&mut pdu, padding);
                // The signature covers the header with its final lengths.
                set_lengths(&mut pdu, SIGNATURE_BYTES, SIGNATURE_BYTES);
                if self.is_sealing() {
                    sealer.seal(&mut pdu, CALL_HEADER_BYTES, trailer);
                } else {
                    sealer.sign(&mut pdu);
                }
                self.sealer = Some(sealer);
            } else {
                set_lengths(&mut pdu, 0, 0);
            }
            out.extend(pdu);
        }
    }
}

/// Refuses a bind that comes with authentication, so that the client can say why, or try without.
fn bind_nak(call_id: u32) -> Vec<u8> {
    let mut pdu = new_header(BIND_NAK, FIRST_FRAG | LAST_FRAG, call_id);
    pdu.extend(AUTHENTICATION_TYPE_NOT_RECOGNIZED.to_le_bytes());
    // One supported version of the protocol, 5.0, and padding.
    pdu.extend([1, RPC_VERSION, 0, 0, 0, 0]);
    set_lengths(&mut pdu, 0, 0);
    pdu
}

fn new_header(kind: u8, flags: u8, call_id: u32) -> Vec<u8> {
    let mut pdu = vec![RPC_VERSION, 0, kind, flags, LITTLE_ENDIAN_ASCII, 0, 0, 0, 0, 0, 0, 0];
    pdu.extend(call_id.to_le_bytes());
    pdu
}

/// Fills in the header's fragment length, including `pending_bytes` not yet appended, and its token
/// length.
fn set_lengths(pdu: &mut [u8], token_len: usize, pending_bytes: usize) {
    const FRAGMENT_LENGTH: std::ops::Range<usize> = 8..10;
    const TOKEN_LENGTH: std::ops::Range<usize> = 10..12;

    let length = u16::try_from(pdu.len() + pending_bytes).expect("a fragment is short");
    pdu[FRAGMENT_LENGTH].copy_from_slice(&length.to_le_bytes());
    pdu[TOKEN_LENGTH]
        .copy_from_slice(&u16::try_from(token_len).expect("a token is short").to_le_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERFACE: Syntax = ([7; 16], 3);
    const ERROR_ACCESS_DENIED: u32 = 5;

    fn bind_pdu(interface: Syntax, transfer: Syntax) -> Vec<u8> {
        let mut body = Writer::default();
        (MAX_FRAGMENT_BYTES, MAX_FRAGMENT_BYTES, 0u32).encode(&mut body);
        // One context, and three reserved bytes.
        body.bytes.extend([1, 0, 0, 0]);
        (0u16).encode(&mut body);
        body.bytes.extend([1, 0]);
        for (id, version) in [interface, transfer] {
            body.bytes.extend(id);
            body.u32(version);
        }
        let mut pdu = new_header(BIND, FIRST_FRAG | LAST_FRAG, 1);
        pdu.extend(body.bytes);
        set_lengths(&mut pdu, 0, 0);
        pdu
    }

    fn request_pdu(flags: u8, opnum: u16, stub: &[u8]) -> Vec<u8> {
        let mut pdu = new_header(REQUEST, flags, 2);
        pdu.extend([0; 6]);
        pdu.extend(opnum.to_le_bytes());
        pdu.extend(stub);
        set_lengths(&mut pdu, 0, 0);
        pdu
    }

    /// The status of a fault PDU; `None` for a PDU of another type.
    fn fault_status(pdu: &[u8]) -> Option<u32> {
        let status = pdu[CALL_HEADER_BYTES..].first_chunk()?;
        let kind = pdu[2];
        (kind == FAULT).then(|| u32::from_le_bytes(*status))
    }

    fn bound_connection() -> Connection {
        let mut connection = Connection::new(&[INTERFACE], 4711, 9, None, [0; 8]);
        let mut out = Vec::new();
        assert_eq!(connection.receive(&mut bind_pdu(INTERFACE, NDR), &mut out), Ok(None));
        assert_eq!((out[2], connection.group()), (BIND_ACK, 9));
        connection
    }

    #[test]
    fn requests_are_reassembled_and_long_responses_fragmented() {
        let mut connection = bound_connection();
        let mut out = Vec::new();
        assert_eq!(
            connection.receive(&mut request_pdu(FIRST_FRAG, 3, &[1, 2]), &mut out),
            Ok(None)
        );
        let reassembled = connection
            .receive(&mut request_pdu(LAST_FRAG, 3, &[3]), &mut out)
            .expect("a valid PDU")
            .expect("the request is complete");
        assert_eq!((reassembled.opnum, reassembled.stub.as_slice()), (3, [1, 2, 3].as_slice()));
        let stub: Vec<u8> =
            (0..20_000u32).map(|i| u8::try_from(i % 251).expect("below 256")).collect();
        connection.write_response(&reassembled, &stub, &mut out);
        let (mut rest, mut received) = (out.as_slice(), Vec::new());
        while !rest.is_empty() {
            let length =
                pdu_length(rest.first_chunk().expect("a complete header")).expect("a valid header");
            assert!(length <= usize::from(MAX_FRAGMENT_BYTES));
            received.extend_from_slice(&rest[CALL_HEADER_BYTES..length]);
            rest = &rest[length..];
        }
        assert_eq!(received, stub);
    }

    #[test]
    fn repeated_binds_and_endless_public_requests_take_bounded_memory() {
        /// Where the id of the first context is in a bind.
        const CONTEXT_ID: std::ops::Range<usize> = 28..30;
        let mut connection = bound_connection().public();
        for id in (0..1000u16).chain([0; 1000]) {
            let (mut bind, mut out) = (bind_pdu(INTERFACE, NDR), Vec::new());
            bind[CONTEXT_ID].copy_from_slice(&id.to_le_bytes());
            connection.receive(&mut bind, &mut out).expect("a bind");
            // The answer ends with the result, its reason, and a syntax of 20 bytes.
            let expected = if usize::from(id) < MAX_CONTEXTS { [0, 0, 0, 0] } else { [2, 0, 3, 0] };
            assert_eq!(out[out.len() - 24..][..4], expected, "context {id}");
        }
        assert_eq!(connection.bound.len(), MAX_CONTEXTS);
        let mut fragments = (0..17)
            .map(|_| connection.receive(&mut request_pdu(0, 3, &[0; 1024]), &mut Vec::new()));
        assert_eq!(fragments.position(|result| result.is_err()), Some(16));
    }

    #[test]
    fn other_protocols_and_unknown_interfaces_are_rejected() {
        assert_eq!(pdu_length(b"GET / HTTP/1.1\r\n"), Err(ProtocolError::NotDceRpc));
        let mut connection = Connection::new(&[INTERFACE], 1, 1, None, [0; 8]);
        let mut out = Vec::new();
        // The bind to an unknown interface is rejected in the ack, and later calls fault.
        connection.receive(&mut bind_pdu(([8; 16], 3), NDR), &mut out).expect("a bind");
        out.clear();
        assert_eq!(
            connection.receive(&mut request_pdu(FIRST_FRAG | LAST_FRAG, 0, &[]), &mut out),
            Ok(None)
        );
        assert_eq!(fault_status(&out), Some(fault::UNKNOWN_INTERFACE));
    }

    #[test]
    fn unauthenticated_call_is_denied_when_accounts_are_set() {
        let account = Account { name: "admin".to_owned(), password: "x".to_owned() };
        let mut connection = Connection::new(&[INTERFACE], 1, 1, Some(vec![account]), [0; 8]);
        let mut out = Vec::new();
        connection.receive(&mut bind_pdu(INTERFACE, NDR), &mut out).expect("a bind");
        out.clear();
        assert_eq!(
            connection.receive(&mut request_pdu(FIRST_FRAG | LAST_FRAG, 0, &[]), &mut out),
            Ok(None)
        );
        assert_eq!(fault_status(&out), Some(ERROR_ACCESS_DENIED));
    }

    #[test]
    fn public_connection_accepts_an_unauthenticated_call() {
        let account = Account { name: "admin".to_owned(), password: "x".to_owned() };
        let mut connection =
            Connection::new(&[INTERFACE], 1, 1, Some(vec![account]), [0; 8]).public();
        connection.receive(&mut bind_pdu(INTERFACE, NDR), &mut Vec::new()).expect("a bind");
        let request =
            connection.receive(&mut request_pdu(FIRST_FRAG | LAST_FRAG, 2, &[]), &mut Vec::new());
        assert_eq!(request.map(|request| request.map(|request| request.opnum)), Ok(Some(2)));
    }

    #[test]
    fn authenticated_bind_is_refused_with_a_reason_where_nobody_authenticates() {
        let mut bind = bind_pdu(INTERFACE, NDR);
        bind.extend([0; TRAILER_BYTES + 4]);
        set_lengths(&mut bind, 4, 0);
        let mut out = Vec::new();
        assert_eq!(
            Connection::new(&[INTERFACE], 1, 1, None, [0; 8]).receive(&mut bind, &mut out),
            Ok(None)
        );
        assert_eq!((out[2], out[HEADER_BYTES]), (13, 8));
    }

    #[test]
    fn corrupted_pdus_do_not_panic() {
        let valid_pdus =
            [bind_pdu(INTERFACE, NDR), request_pdu(FIRST_FRAG | LAST_FRAG, 1, &[1, 2, 3, 4])];
        for pdu in &valid_pdus {
            for offset in 0..pdu.len() {
                for value in [0, 1, 0x7F, 0xFF] {
                    let mut damaged = pdu.clone();
                    damaged[offset] = value;
                    let _ = bound_connection().receive(&mut damaged, &mut Vec::new());
                    let _ = bound_connection().receive(&mut damaged[..offset], &mut Vec::new());
                }
            }
        }
    }
}
