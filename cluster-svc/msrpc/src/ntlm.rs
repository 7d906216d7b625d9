//! The server side of NTLMv2 authentication (MS-NLMP) with extended session security, either bare
//! or wrapped in SPNEGO. Also signs and *seals* (encrypts) the messages that follow.

use hmac::{Hmac, KeyInit, Mac};
use md4::Md4;
use md5::{Digest, Md5};
use rc4::{Rc4, StreamCipher};

use crate::ndr::utf16_units;

/// RPC_C_AUTHN_LEVEL_CONNECT: only the bind is authenticated. At the levels above it, every call is
/// signed.
pub const AUTH_LEVEL_CONNECT: u8 = 2;
/// RPC_C_AUTHN_LEVEL_PKT_PRIVACY: every call is encrypted.
pub const AUTH_LEVEL_PRIVACY: u8 = 6;

/// An account that clients can authenticate as.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// The user name, compared case-insensitively.
    pub name: String,
    pub password: String,
}

/// Why authentication failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AuthError {
    /// The token is not NTLMv2, or is malformed.
    #[error("the client does not offer NTLMv2 with extended session security")]
    InvalidToken,
    /// The name or the password is wrong.
    #[error("the name or the password of '{0}' is wrong")]
    WrongPassword(String),
    /// The negotiation was tampered with.
    #[error("the negotiation for '{0}' was modified in transit")]
    Tampered(String),
    /// This endpoint uses no authentication.
    #[error("the client tries to authenticate, but this endpoint uses no authentication")]
    NotEnabled,
}

const SIGNATURE: &[u8; 8] = b"NTLMSSP\0";
const KEY_EXCHANGE: u32 = 0x4000_0000;
const EXTENDED_SESSION_SECURITY: u32 = 0x0008_0000;
/// Flags that the challenge always sets: target info, and target type server.
const REQUIRED_FLAGS: u32 = 0x0082_0000;
/// The negotiate flags that the server accepts: Unicode, request target, sign, seal, NTLM, always
/// sign, target type server, extended session security, target info, version, 128-bit keys, key
/// exchange and 56-bit keys.
const SUPPORTED_FLAGS: u32 = 0xE28A_8235;
/// The MsvAvFlags attribute, its bit that announces a message integrity code, and the MIC's
/// position in the message.
const AV_FLAGS: u16 = 6;
const HAS_MIC: u8 = 2;
const MIC: std::ops::Range<usize> = 72..88;

// Message types.
const NEGOTIATE_MESSAGE: u8 = 1;
const CHALLENGE_MESSAGE: u8 = 2;
const AUTHENTICATE_MESSAGE: u8 = 3;

// Ids of the AV_PAIRs in the target info.
const AV_EOL: u16 = 0;
const AV_NB_COMPUTER_NAME: u16 = 1;
const AV_NB_DOMAIN_NAME: u16 = 2;
const AV_DNS_COMPUTER_NAME: u16 = 3;
const AV_DNS_DOMAIN_NAME: u16 = 4;

/// Offsets of the fields in a message's header (MS-NLMP 2.2.1).
mod offset {
    pub(super) const MESSAGE_TYPE: usize = 8;
    pub(super) const NEGOTIATE_FLAGS: usize = 12;
    pub(super) const CHALLENGE_PAYLOAD: usize = 56;
    // In an AUTHENTICATE message.
    pub(super) const NT_RESPONSE: usize = 20;
    pub(super) const DOMAIN_NAME: usize = 28;
    pub(super) const USER_NAME: usize = 36;
    pub(super) const SESSION_KEY: usize = 52;
    pub(super) const AUTHENTICATE_FLAGS: usize = 60;
}

/// Size of NTLMv2_CLIENT_CHALLENGE without its AV_PAIRs.
const CLIENT_CHALLENGE_HEADER_BYTES: usize = 28;

/// The DER tags in SPNEGO tokens (RFC 4178).
mod tag {
    pub(super) const OCTET_STRING: u8 = 0x04;
    pub(super) const OBJECT_IDENTIFIER: u8 = 0x06;
    pub(super) const ENUMERATED: u8 = 0x0A;
    pub(super) const SEQUENCE: u8 = 0x30;
    pub(super) const INITIAL_CONTEXT_TOKEN: u8 = 0x60;
    pub(super) const NEG_TOKEN_INIT: u8 = 0xA0;
    pub(super) const NEG_TOKEN_RESP: u8 = 0xA1;
    // In NegTokenInit.
    pub(super) const MECH_TYPES: u8 = 0xA0;
    // In NegTokenResp.
    pub(super) const NEG_STATE: u8 = 0xA0;
    pub(super) const SUPPORTED_MECH: u8 = 0xA1;
    pub(super) const RESPONSE_TOKEN: u8 = 0xA2;
    pub(super) const MECH_LIST_MIC: u8 = 0xA3;
}

// Values of negState.
const ACCEPT_COMPLETED: u8 = 0;
const ACCEPT_INCOMPLETE: u8 = 1;
/// 1.3.6.1.4.1.311.2.2.10.
const NTLM_OID: [u8; 10] = [0x2B, 0x06, 0x01, 0x04, 0x01, 0x82, 0x37, 0x02, 0x02, 0x0A];

/// The server side of one NTLM negotiation.
pub struct Acceptor {
    accounts: Vec<Account>,
    challenge: [u8; 8],
    /// The NEGOTIATE and CHALLENGE messages as sent, for checking the MIC.
    messages: Vec<u8>,
    is_spnego: bool,
    /// The client's list of mechanisms: both sides sign it.
    mechanisms: Vec<u8>,
    user: Option<String>,
    sealer: Option<Sealer>,
}

impl Acceptor {
    /// Creates an acceptor that authenticates these accounts. `challenge` must be unpredictable.
    #[must_use]
    pub fn new(accounts: Vec<Account>, challenge: [u8; 8]) -> Acceptor {
        Acceptor {
            accounts,
            challenge,
            messages: Vec::new(),
            is_spnego: false,
            mechanisms: Vec::new(),
            user: None,
            sealer: None,
        }
    }

    /// The authenticated user.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        self.user.as_deref()
    }

    /// Takes the connection's sealer. Returns it once, after the negotiation has completed.
    pub fn take_sealer(&mut self) -> Option<Sealer> {
        self.sealer.take()
    }

    /// Processes a client token and returns the response token, which may be empty.
    ///
    /// # Errors
    /// Authentication failed.
    pub fn step(&mut self, token: &[u8]) -> Result<Vec<u8>, AuthError> {
        // A bare NTLM message starts with the signature. In a SPNEGO token, DER headers precede it.
        let offset = token
            .windows(SIGNATURE.len())
            .position(|part| part == SIGNATURE)
            .ok_or(AuthError::InvalidToken)?;
        self.is_spnego |= offset != 0;

        let mech_types =
            [tag::INITIAL_CONTEXT_TOKEN, tag::NEG_TOKEN_INIT, tag::SEQUENCE, tag::MECH_TYPES];
        if let Some(list) = find_der(token, &mech_types) {
            self.mechanisms = list.to_vec();
        }

        let message = &token[offset..];
        match message.get(offset::MESSAGE_TYPE).copied() {
            Some(NEGOTIATE_MESSAGE) => {
                let client_flags =
                    read_u32(message, offset::NEGOTIATE_FLAGS).ok_or(AuthError::InvalidToken)?;
                let challenge =
                    self.challenge_message(SUPPORTED_FLAGS & (client_flags | REQUIRED_FLAGS));
                self.messages = [message, &challenge].concat();
                Ok(if self.is_spnego { spnego_continue(&challenge) } else { challenge })
            }
            Some(AUTHENTICATE_MESSAGE) => self.finish(token, message),
            _ => Err(AuthError::InvalidToken),
        }
    }

    /// Handles the AUTHENTICATE `message` within `token`. Returns the last SPNEGO token, or nothing
    /// for bare NTLM.
    fn finish(&mut self, token: &[u8], message: &[u8]) -> Result<Vec<u8>, AuthError> {
        let mut sealer = self.authenticate(message)?;

        let mut response = Vec::new();
        if self.is_spnego {
            let mut parts = neg_state(ACCEPT_COMPLETED);
            let mech_list_mic =
                [tag::NEG_TOKEN_RESP, tag::SEQUENCE, tag::MECH_LIST_MIC, tag::OCTET_STRING];
            if let Some(client_mic) = find_der(token, &mech_list_mic) {
                if sealer.incoming.signature(&self.mechanisms, sealer.has_key_exchange)
                    != client_mic
                {
                    return Err(AuthError::Tampered(self.user.take().unwrap_or_default()));
                }

                let server_mic =
                    sealer.outgoing.signature(&self.mechanisms, sealer.has_key_exchange);
                parts.extend(der_tlv(tag::MECH_LIST_MIC, &der_tlv(tag::OCTET_STRING, &server_mic)));
                // The ciphers are reset after the SPNEGO MIC; the sequence numbers continue.
                sealer.incoming.cipher = new_cipher(&sealer.incoming.sealing_key);
                sealer.outgoing.cipher = new_cipher(&sealer.outgoing.sealing_key);
            }
            response = der_tlv(tag::NEG_TOKEN_RESP, &der_tlv(tag::SEQUENCE, &parts));
        }

        self.sealer = Some(sealer);
        Ok(response)
    }

    /// Builds the CHALLENGE message (MS-NLMP 2.2.1.2) with the negotiated `flags`. The computer and
    /// domain names in the message are fixed.
    fn challenge_message(&self, flags: u32) -> Vec<u8> {
        let name = utf16_le("WOLFDEN");
        let mut info = Vec::new();
        for (id, value) in [
            (AV_NB_DOMAIN_NAME, name.clone()),
            (AV_NB_COMPUTER_NAME, name.clone()),
            (AV_DNS_DOMAIN_NAME, utf16_le("wolfden")),
            (AV_DNS_COMPUTER_NAME, utf16_le("wolfden")),
        ] {
            info.extend(id.to_le_bytes());
            info.extend(u16_le(value.len()));
            info.extend(value);
        }
        // The list ends with `AV_EOL` and a length of zero.
        info.extend([0; 4]);

        // The header refers to a payload field by its length, maximum length and 32-bit offset.
        let field = |length: usize, offset: usize| {
            [u16_le(length).to_vec(), u16_le(length).to_vec(), u16_le(offset).to_vec(), vec![0, 0]]
                .concat()
        };
        let mut message = [SIGNATURE.as_slice(), &[CHALLENGE_MESSAGE, 0, 0, 0]].concat();
        message.extend(field(name.len(), offset::CHALLENGE_PAYLOAD));
        message.extend(flags.to_le_bytes());
        message.extend(self.challenge);
        // These eight bytes are reserved.
        message.extend([0; 8]);
        message.extend(field(info.len(), offset::CHALLENGE_PAYLOAD + name.len()));
        // The Windows version that the server claims: 10.0, build 17763, three reserved bytes, NTLM
        // revision 15.
        message.extend([10, 0, 0x63, 0x45, 0, 0, 0, 15]);
        message.extend(name);
        message.extend(info);
        message
    }

    /// Verifies an AUTHENTICATE message and derives the session keys.
    fn authenticate(&mut self, message: &[u8]) -> Result<Sealer, AuthError> {
        // Returns the payload field whose length and position are stored at `offset` in the header.
        let field = |offset: usize| {
            let length = message.get(offset..offset + 2)?;
            let start = read_u32(message, offset + 4)?;
            let start = usize::try_from(start).ok()?;
            message.get(start..start + usize::from(u16::from_le_bytes([length[0], length[1]])))
        };

        let fields =
            [offset::NT_RESPONSE, offset::DOMAIN_NAME, offset::USER_NAME, offset::SESSION_KEY]
                .map(field);
        let [Some(response), Some(domain), Some(user), Some(key)] = fields else {
            return Err(AuthError::InvalidToken);
        };
        let flags = read_u32(message, offset::AUTHENTICATE_FLAGS).ok_or(AuthError::InvalidToken)?;
        let name = String::from_utf16_lossy(&utf16_units(user));

        // An NTLMv1 response has only 24 bytes.
        let (proof, blob) = response
            .split_at_checked(16)
            .filter(|(_, blob)| blob.len() > CLIENT_CHALLENGE_HEADER_BYTES)
            .ok_or(AuthError::InvalidToken)?;
        if flags & EXTENDED_SESSION_SECURITY == 0 {
            return Err(AuthError::InvalidToken);
        }

        let upper = name.to_uppercase();
        let account = self.accounts.iter().find(|account| account.name.to_uppercase() == upper);
        // An unknown user takes as long to reject as a wrong password.
        let password = account.map_or("", |account| account.password.as_str());
        let response_key = ntowf_v2(password, &upper, domain);
        let is_valid =
            hmac_md5_state(&response_key, &[&self.challenge, blob]).verify_slice(proof).is_ok();
        if !is_valid || account.is_none() {
            return Err(AuthError::WrongPassword(name));
        }

        let base_key = hmac_md5(&response_key, &[proof]);
        let mut session_key = base_key;
        if flags & KEY_EXCHANGE != 0 {
            session_key = key.try_into().map_err(|_| AuthError::InvalidToken)?;
            new_cipher(&base_key).apply_keystream(&mut session_key);
        }

        let av_flags = find_av_pair(&blob[CLIENT_CHALLENGE_HEADER_BYTES..], AV_FLAGS);
        let has_mic = av_flags.is_some_and(|flags| flags.first().is_some_and(|f| f & HAS_MIC != 0));
        if has_mic {
            let mic = message.get(MIC).ok_or(AuthError::InvalidToken)?;
            let mut blank = message.to_vec();
            blank[MIC].fill(0);
            if hmac_md5_state(&session_key, &[&self.messages, &blank]).verify_slice(mic).is_err() {
                return Err(AuthError::Tampered(name));
            }
        }

        self.user = Some(name);
        Ok(Sealer::new(session_key, flags & KEY_EXCHANGE != 0))
    }
}

/// NTOWFv2 (MS-NLMP 3.3.2): the response key of a user in a domain.
fn ntowf_v2(password: &str, upper_name: &str, domain: &[u8]) -> [u8; 16] {
    let hash: [u8; 16] = Md4::digest(utf16_le(password)).into();
    hmac_md5(&hash, &[&utf16_le(upper_name), domain])
}

/// Finds an attribute in a list of AV_PAIRs (id, length, value).
fn find_av_pair(mut list: &[u8], wanted_id: u16) -> Option<&[u8]> {
    while let [a, b, c, d, rest @ ..] = list {
        let id = u16::from_le_bytes([*a, *b]);
        let length = usize::from(u16::from_le_bytes([*c, *d]));
        let (value, more) = rest.split_at_checked(length)?;
        if id == wanted_id {
            return Some(value);
        }
        list = if id == AV_EOL { &[] } else { more };
    }
    None
}

fn read_u32(message: &[u8], offset: usize) -> Option<u32> {
    message.get(offset..offset.checked_add(4)?)?.try_into().ok().map(u32::from_le_bytes)
}

fn u16_le(length: usize) -> [u8; 2] {
    u16::try_from(length).unwrap_or(u16::MAX).to_le_bytes()
}

fn utf16_le(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn hmac_md5_state(key: &[u8], parts: &[&[u8]]) -> Hmac<Md5> {
    let mut mac = Hmac::<Md5>::new_from_slice(key).expect("HMAC accepts keys of any length");
    for part in parts {
        mac.update(part);
    }
    mac
}

fn hmac_md5(key: &[u8], parts: &[&[u8]]) -> [u8; 16] {
    hmac_md5_state(key, parts).finalize().into_bytes().into()
}

/// Walks down DER by tags; `[a, b]` is the body of the first `b` in the first `a`.
fn find_der<'a>(mut bytes: &'a [u8], path: &[u8]) -> Option<&'a [u8]> {
    let (wanted_tag, path) = path.split_first()?;
    while let [tag, first, ..] = *bytes {
        // A length above 127 follows in one byte (0x81) or in two (0x82).
        let (head, length) = match first {
            0x81 => (3, usize::from(*bytes.get(2)?)),
            0x82 => (4, usize::from(u16::from_be_bytes([*bytes.get(2)?, *bytes.get(3)?]))),
            length @ 0..=0x7F => (2, usize::from(length)),
            _ => return None,
        };
        let body = bytes.get(head..head + length)?;

        if tag == *wanted_tag {
            return if path.is_empty() { Some(body) } else { find_der(body, path) };
        }
        bytes = &bytes[head + length..];
    }
    None
}

/// Encodes a DER value: tag, length, body.
fn der_tlv(tag: u8, body: &[u8]) -> Vec<u8> {
    let length = u16::try_from(body.len()).expect("a token is short").to_be_bytes();
    let head = match length {
        [0, low @ 0..=127] => vec![tag, low],
        [0, low] => vec![tag, 0x81, low],
        [high, low] => vec![tag, 0x82, high, low],
    };
    [head.as_slice(), body].concat()
}

/// Wraps an NTLM token in a SPNEGO accept-incomplete response.
fn spnego_continue(token: &[u8]) -> Vec<u8> {
    let mechanism = der_tlv(tag::SUPPORTED_MECH, &der_tlv(tag::OBJECT_IDENTIFIER, &NTLM_OID));
    let response = der_tlv(tag::RESPONSE_TOKEN, &der_tlv(tag::OCTET_STRING, token));
    let body = [neg_state(ACCEPT_INCOMPLETE), mechanism, response].concat();
    der_tlv(tag::NEG_TOKEN_RESP, &der_tlv(tag::SEQUENCE, &body))
}

/// Encodes the negState field of a SPNEGO response.
fn neg_state(state: u8) -> Vec<u8> {
    der_tlv(tag::NEG_STATE, &der_tlv(tag::ENUMERATED, &[state]))
}

fn new_cipher(key: &[u8; 16]) -> Rc4 {
    Rc4::new_from_slice(key).expect("RC4 takes keys of 1 to 256 bytes")
}

/// Signing and sealing state of one direction.
struct DirectionState {
    signing_key: [u8; 16],
    sealing_key: [u8; 16],
    cipher: Rc4,
    sequence: u32,
}

impl DirectionState {
    fn new(session_key: &[u8; 16], direction: &str) -> DirectionState {
        let derive_key = |purpose: &str| -> [u8; 16] {
            let text = format!("session key to {direction} {purpose} key magic constant\0");
            Md5::new_with_prefix(session_key).chain_update(text).finalize().into()
        };
        let sealing_key = derive_key("sealing");
        DirectionState {
            signing_key: derive_key("signing"),
            sealing_key,
            cipher: new_cipher(&sealing_key),
            sequence: 0,
        }
    }

    fn signature(&mut self, message: &[u8], has_key_exchange: bool) -> [u8; 16] {
        let sequence = self.sequence.to_le_bytes();
        self.sequence = self.sequence.wrapping_add(1);

        // Version 1 in bytes 0..4, the checksum in 4..12, the sequence number in 12..16 (MS-NLMP
        // 2.2.2.9.1).
        let mut signature = [0; 16];
        signature[0] = 1;
        signature[4..12].copy_from_slice(&hmac_md5(&self.signing_key, &[&sequence, message])[..8]);
        if has_key_exchange {
            self.cipher.apply_keystream(&mut signature[4..12]);
        }
        signature[12..].copy_from_slice(&sequence);
        signature
    }
}

/// Seals and unseals the messages of a connection.
pub struct Sealer {
    has_key_exchange: bool,
    incoming: DirectionState,
    outgoing: DirectionState,
}

impl Sealer {
    fn new(session_key: [u8; 16], has_key_exchange: bool) -> Sealer {
        let incoming = DirectionState::new(&session_key, "client-to-server");
        let outgoing = DirectionState::new(&session_key, "server-to-client");
        Sealer { has_key_exchange, incoming, outgoing }
    }

    /// Decrypts a fragment in place and verifies it: `start..trailer` is its body, the last 16
    /// bytes are the signature over everything before.
    pub fn unseal(&mut self, pdu: &mut [u8], start: usize, trailer: usize) -> bool {
        self.incoming.cipher.apply_keystream(&mut pdu[start..trailer]);
        self.verify(pdu, trailer)
    }

    /// Verifies a fragment that is not, or no longer, encrypted.
    pub fn verify(&mut self, pdu: &[u8], trailer: usize) -> bool {
        // The signature follows the 8-byte security trailer.
        let (message, signature) = pdu.split_at(trailer + 8);
        self.incoming.signature(message, self.has_key_exchange) == signature
    }

    /// Appends the signature to a fragment, and leaves its body readable.
    pub fn sign(&mut self, pdu: &mut Vec<u8>) {
        let signature = self.outgoing.signature(pdu, self.has_key_exchange);
        pdu.extend(signature);
    }

    /// Encrypts the body, `start..trailer`, and appends a signature of the plaintext. The body and
    /// the signature's checksum share one key stream, so the body must be encrypted first.
    pub fn seal(&mut self, pdu: &mut Vec<u8>, start: usize, trailer: usize) {
        let plaintext = pdu.clone();
        self.outgoing.cipher.apply_keystream(&mut pdu[start..trailer]);
        let signature = self.outgoing.signature(&plaintext, self.has_key_exchange);
        pdu.extend(signature);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The examples of MS-NLMP 4.2.4.
    #[test]
    fn ntowf_v2_and_rc4_match_published_test_vectors() {
        let key = ntowf_v2("Password", "USER", &utf16_le("Domain"));
        assert_eq!(
            key,
            [
                0x0c, 0x86, 0x8a, 0x40, 0x3b, 0xfd, 0x7a, 0x93, 0xa3, 0x00, 0x1e, 0xf2, 0x2e, 0xf0,
                0x2e, 0x3f
            ]
        );
        let mut plain = *b"Plaintext";
        Rc4::new_from_slice(b"Key").expect("a valid key length").apply_keystream(&mut plain);
        assert_eq!(plain, [0xBB, 0xF3, 0x16, 0xE8, 0xD9, 0x40, 0xAF, 0x0A, 0xD3]);
    }

    fn negotiate_message() -> Vec<u8> {
        [
            SIGNATURE.as_slice(),
            &[NEGOTIATE_MESSAGE, 0, 0, 0],
            &SUPPORTED_FLAGS.to_le_bytes(),
            &[0; 16],
        ]
        .concat()
    }

    /// Builds a client's AUTHENTICATE message.
    fn authenticate_message(name: &str, password: &str, challenge: [u8; 8]) -> Vec<u8> {
        let blob = [vec![1, 1], vec![0; 26], vec![0; 8]].concat();
        let response_key = ntowf_v2(password, &name.to_uppercase(), &[]);
        let proof = hmac_md5(&response_key, &[&challenge, &blob]);
        let (response, user, key) = ([proof.to_vec(), blob].concat(), utf16_le(name), vec![5; 16]);
        let mut offset = MIC.end;
        let mut head = [SIGNATURE.as_slice(), &[AUTHENTICATE_MESSAGE, 0, 0, 0]].concat();
        for part in [&Vec::new(), &response, &Vec::new(), &user, &Vec::new(), &key] {
            head.extend([u16_le(part.len()), u16_le(part.len()), u16_le(offset), [0, 0]].concat());
            offset += part.len();
        }
        head.extend(SUPPORTED_FLAGS.to_le_bytes());
        head.resize(MIC.end, 0);
        [head, response, user, key].concat()
    }

    #[test]
    fn only_the_right_password_with_ntlmv2_authenticates() {
        let challenge = [1, 2, 3, 4, 5, 6, 7, 8];
        let account = Account { name: "Änne".to_owned(), password: "secret".to_owned() };
        let login = |name: &str, password: &str| {
            let mut acceptor = Acceptor::new(vec![account.clone()], challenge);
            assert!(
                acceptor.step(&negotiate_message()).expect("a challenge").starts_with(SIGNATURE)
            );
            acceptor
                .step(&authenticate_message(name, password, challenge))
                .map(|_| acceptor.user().map(str::to_owned))
        };
        assert_eq!(login("änne", "secret"), Ok(Some("änne".to_owned())));
        assert_eq!(login("Änne", "Secret"), Err(AuthError::WrongPassword("Änne".to_owned())));
        assert_eq!(login("root", ""), Err(AuthError::WrongPassword("root".to_owned())));
        // NTLMv1: a response of only 24 bytes.
        let mut acceptor = Acceptor::new(vec![account.clone()], challenge);
        let mut v1_message = authenticate_message("Änne", "secret", challenge);
        v1_message[offset::NT_RESPONSE..][..2].copy_from_slice(&24u16.to_le_bytes());
        assert_eq!(acceptor.step(&v1_message), Err(AuthError::InvalidToken));
    }

    #[test]
    fn sealed_message_round_trips_and_replay_is_rejected() {
        let pair = || (Sealer::new([3; 16], true), Sealer::new([3; 16], true));
        let plaintext: Vec<u8> = (0..48).collect();
        let sealed = |sealer: &mut Sealer| {
            let mut pdu = plaintext.clone();
            sealer.seal(&mut pdu, 24, 40);
            pdu
        };
        let (mut server, mut client) = pair();
        // The client unseals with the keys that the server seals with.
        std::mem::swap(&mut client.incoming, &mut client.outgoing);
        let mut pdu = sealed(&mut server);
        // The header ends at 24, the body at 40, the security trailer at 48.
        assert_ne!(pdu[24..40], plaintext[24..40]);
        let replayed = pdu.clone();
        assert!(client.unseal(&mut pdu, 24, 40));
        assert_eq!(pdu[..48], plaintext);
        assert!(!client.unseal(&mut replayed.clone(), 24, 40), "a replayed message is rejected");
    }

    #[test]
    fn damaged_tokens_are_refused() {
        let message = authenticate_message("a", "b", [0; 8]);
        for offset in 0..message.len() {
            let mut acceptor =
                Acceptor::new(vec![Account { name: "a".into(), password: "c".into() }], [0; 8]);
            assert!(acceptor.step(&message[..offset]).is_err());
            let mut damaged = message.clone();
            damaged[offset] ^= 0xFF;
            assert!(acceptor.step(&damaged).is_err());
        }
    }
}
