//! The server side of NTLMv2 (MS-NLMP) with extended session security, bare or in SPNEGO, and sealed messages.

use hmac::{Hmac, KeyInit, Mac};
use md4::Md4;
use md5::{Digest, Md5};

/// The authentication level at which nobody else can read a call.
pub const PRIVACY: u8 = 6;

/// An account that clients can authenticate as.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Account {
    /// The name, in any case.
    pub name: String,
    pub password: String,
}

/// Why authentication failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Denied {
    /// The token is no NTLM, or damaged.
    #[error("the client does not offer NTLMv2 with extended session security")]
    Token,
    /// The name or the password is wrong.
    #[error("the name or the password of '{0}' is wrong")]
    Password(String),
    /// The negotiation was tampered with.
    #[error("the negotiation of '{0}' was changed on the way")]
    Forged(String),
    /// This endpoint uses no authentication.
    #[error("the client tries to authenticate, but this endpoint uses no authentication")]
    NotAsked,
}

const SIGNATURE: &[u8; 8] = b"NTLMSSP\0";
const KEY_EXCHANGE: u32 = 0x4000_0000;
const EXTENDED: u32 = 0x0008_0000;
/// What the challenge says in any case: target info, and that the target is a server.
const ALWAYS: u32 = 0x0082_0000;
/// Unicode, request target, sign, seal, NTLM, always sign, server, extended, target info, version, 128, exchange, 56.
const FLAGS: u32 = 0xE28A_8235 & !0x0001_0000 | 0x0002_0000;
/// The attribute with flags, and the flag that says that there is a check of the whole negotiation; where it stands.
const AV_FLAGS: u16 = 6;
const HAS_MIC: u8 = 2;
const MIC: std::ops::Range<usize> = 72..88;

/// One negotiation.
pub struct Acceptor {
    accounts: Vec<Account>,
    challenge: [u8; 8],
    /// Negotiate and challenge, as they were sent.
    messages: Vec<u8>,
    is_spnego: bool,
    /// The client's list of mechanisms: both sides sign it.
    mechanisms: Vec<u8>,
    user: Option<String>,
    sealer: Option<Sealer>,
}

impl Acceptor {
    /// For these accounts. `challenge` must be unpredictable.
    #[must_use]
    pub fn new(accounts: Vec<Account>, challenge: [u8; 8]) -> Acceptor {
        let (messages, mechanisms) = (Vec::new(), Vec::new());
        Acceptor { accounts, challenge, messages, is_spnego: false, mechanisms, user: None, sealer: None }
    }

    /// The authenticated user.
    #[must_use]
    pub fn user(&self) -> Option<&str> {
        self.user.as_deref()
    }

    /// What the messages of the connection are sealed with, once, when the negotiation is over.
    pub fn sealer(&mut self) -> Option<Sealer> {
        self.sealer.take()
    }

    /// Takes a token and gives the answer; empty when there is none.
    ///
    /// # Errors
    /// Who calls is not let in.
    pub fn step(&mut self, token: &[u8]) -> Result<Vec<u8>, Denied> {
        let at = token.windows(SIGNATURE.len()).position(|part| part == SIGNATURE).ok_or(Denied::Token)?;
        self.is_spnego |= at != 0;
        if let Some(list) = der(token, &[0x60, 0xA0, 0x30, 0xA0]) {
            self.mechanisms = list.to_vec();
        }
        let message = &token[at..];
        match message.get(8) {
            Some(1) => {
                let wanted = number(message, 12).ok_or(Denied::Token)?;
                let challenge = self.challenge_message(FLAGS & (wanted | ALWAYS));
                self.messages = [message, &challenge].concat();
                Ok(if self.is_spnego { go_on(&challenge) } else { challenge })
            }
            Some(3) => self.finish(token, message),
            _ => Err(Denied::Token),
        }
    }

    fn finish(&mut self, token: &[u8], message: &[u8]) -> Result<Vec<u8>, Denied> {
        let mut sealer = self.check(message)?;
        let mut answer = Vec::new();
        if self.is_spnego {
            let done = tlv(0xA0, &[0x0A, 1, 0]);
            let mut parts = done;
            if let Some(signed) = der(token, &[0xA1, 0x30, 0xA3, 0x04]) {
                if sealer.theirs.signature(&self.mechanisms, sealer.has_exchange) != signed {
                    return Err(Denied::Forged(self.user.take().unwrap_or_default()));
                }
                let ours = sealer.ours.signature(&self.mechanisms, sealer.has_exchange);
                parts.extend(tlv(0xA3, &tlv(0x04, &ours)));
                // The ciphers start again after this, the numbers go on.
                sealer.theirs.cipher = sealer.theirs.start.clone();
                sealer.ours.cipher = sealer.ours.start.clone();
            }
            answer = tlv(0xA1, &tlv(0x30, &parts));
        }
        self.sealer = Some(sealer);
        Ok(answer)
    }

    fn challenge_message(&self, flags: u32) -> Vec<u8> {
        let name = wide("WOLFDEN");
        let mut info = Vec::new();
        for (id, value) in [(2u16, name.clone()), (1, name.clone()), (4, wide("wolfden")), (3, wide("wolfden"))] {
            info.extend(id.to_le_bytes());
            info.extend(short(value.len()));
            info.extend(value);
        }
        info.extend([0; 4]);
        let field = |length: usize, at: usize| {
            [short(length).to_vec(), short(length).to_vec(), short(at).to_vec(), vec![0, 0]].concat()
        };
        let mut all = [SIGNATURE.as_slice(), &[2, 0, 0, 0]].concat();
        all.extend(field(name.len(), 56));
        all.extend(flags.to_le_bytes());
        all.extend(self.challenge);
        all.extend([0; 8]);
        all.extend(field(info.len(), 56 + name.len()));
        // The version of Windows that it is like.
        all.extend([10, 0, 0x63, 0x45, 0, 0, 0, 15]);
        all.extend(name);
        all.extend(info);
        all
    }

    /// Compares the proof, and makes the keys.
    fn check(&mut self, message: &[u8]) -> Result<Sealer, Denied> {
        let field = |at: usize| {
            let (length, start) = (message.get(at..at + 2)?, number(message, at + 4)?);
            let start = usize::try_from(start).ok()?;
            message.get(start..start + usize::from(u16::from_le_bytes([length[0], length[1]])))
        };
        let fields = (|| Some((field(20)?, field(28)?, field(36)?, field(52)?, number(message, 60)?)))();
        let (response, domain, user, key, flags) = fields.ok_or(Denied::Token)?;
        let units: Vec<u16> = user.chunks_exact(2).map(|pair| u16::from_le_bytes([pair[0], pair[1]])).collect();
        let name = String::from_utf16_lossy(&units);
        // NTLMv1 has nothing behind its 24 bytes.
        let (proof, blob) = response.split_at_checked(16).filter(|(_, blob)| blob.len() > 28).ok_or(Denied::Token)?;
        if flags & EXTENDED == 0 {
            return Err(Denied::Token);
        }
        let upper = name.to_uppercase();
        let account = self.accounts.iter().find(|account| account.name.to_uppercase() == upper);
        // Who is not known takes as long as who has the wrong password.
        let password = account.map_or("", |account| account.password.as_str());
        let owner = owner_key(password, &upper, domain);
        let is_right = keyed(&owner, &[&self.challenge, blob]).verify_slice(proof).is_ok();
        if !is_right || account.is_none() {
            return Err(Denied::Password(name));
        }
        let base = hmac(&owner, &[proof]);
        let mut session = base;
        if flags & KEY_EXCHANGE != 0 {
            session = key.try_into().map_err(|_| Denied::Token)?;
            Rc4::new(&base).apply(&mut session);
        }
        if attribute(&blob[28..], AV_FLAGS).is_some_and(|flags| flags.first().is_some_and(|f| f & HAS_MIC != 0)) {
            let signed = message.get(MIC).ok_or(Denied::Token)?;
            let mut blank = message.to_vec();
            blank[MIC].fill(0);
            if keyed(&session, &[&self.messages, &blank]).verify_slice(signed).is_err() {
                return Err(Denied::Forged(name));
            }
        }
        self.user = Some(name);
        Ok(Sealer::new(session, flags & KEY_EXCHANGE != 0))
    }
}

/// NTOWFv2: the password of somebody in a domain.
fn owner_key(password: &str, upper_name: &str, domain: &[u8]) -> [u8; 16] {
    let hash: [u8; 16] = Md4::digest(wide(password)).into();
    hmac(&hash, &[&wide(upper_name), domain])
}

/// An attribute of a list of id, length and value.
fn attribute(mut list: &[u8], wanted: u16) -> Option<&[u8]> {
    while let [a, b, c, d, rest @ ..] = list {
        let (id, length) = (u16::from_le_bytes([*a, *b]), usize::from(u16::from_le_bytes([*c, *d])));
        let (value, more) = rest.split_at_checked(length)?;
        if id == wanted {
            return Some(value);
        }
        list = if id == 0 { &[] } else { more };
    }
    None
}

fn number(message: &[u8], at: usize) -> Option<u32> {
    message.get(at..at.checked_add(4)?)?.try_into().ok().map(u32::from_le_bytes)
}

fn short(length: usize) -> [u8; 2] {
    u16::try_from(length).unwrap_or(u16::MAX).to_le_bytes()
}

fn wide(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn keyed(key: &[u8], parts: &[&[u8]]) -> Hmac<Md5> {
    let mut mac = Hmac::<Md5>::new_from_slice(key).expect("a key of any length will do");
    parts.iter().for_each(|part| mac.update(part));
    mac
}

fn hmac(key: &[u8], parts: &[&[u8]]) -> [u8; 16] {
    keyed(key, parts).finalize().into_bytes().into()
}

/// Walks down DER by tags; `[0xA0, 0x30]` is the first 0x30 in the first 0xA0.
fn der<'a>(mut bytes: &'a [u8], path: &[u8]) -> Option<&'a [u8]> {
    let (want, path) = path.split_first()?;
    while let [tag, first, ..] = *bytes {
        let (head, length) = match first {
            0x81 => (3, usize::from(*bytes.get(2)?)),
            0x82 => (4, usize::from(u16::from_be_bytes([*bytes.get(2)?, *bytes.get(3)?]))),
            length @ 0..=0x7F => (2, usize::from(length)),
            _ => return None,
        };
        let body = bytes.get(head..head + length)?;
        if tag == *want {
            return if path.is_empty() { Some(body) } else { der(body, path) };
        }
        bytes = &bytes[head + length..];
    }
    None
}

fn tlv(tag: u8, body: &[u8]) -> Vec<u8> {
    let length = u16::try_from(body.len()).expect("a token is short").to_be_bytes();
    let head = match length {
        [0, low @ 0..=127] => vec![tag, low],
        [0, low] => vec![tag, 0x81, low],
        [high, low] => vec![tag, 0x82, high, low],
    };
    [head.as_slice(), body].concat()
}

/// SPNEGO: NTLM it is, and this is the next token of it.
fn go_on(token: &[u8]) -> Vec<u8> {
    let ntlm = [0x06, 0x0A, 0x2B, 0x06, 0x01, 0x04, 0x01, 0x82, 0x37, 0x02, 0x02, 0x0A];
    let body = [tlv(0xA0, &[0x0A, 1, 1]), tlv(0xA1, &ntlm), tlv(0xA2, &tlv(0x04, token))].concat();
    tlv(0xA1, &tlv(0x30, &body))
}

#[derive(Clone)]
struct Rc4 {
    state: [u8; 256],
    i: u8,
    j: u8,
}

impl Rc4 {
    fn new(key: &[u8]) -> Rc4 {
        let mut state = [0; 256];
        (0..=255u8).for_each(|i| state[usize::from(i)] = i);
        let mut j = 0u8;
        for i in 0..256 {
            j = j.wrapping_add(state[i]).wrapping_add(key[i % key.len()]);
            state.swap(i, usize::from(j));
        }
        Rc4 { state, i: 0, j: 0 }
    }

    fn apply(&mut self, bytes: &mut [u8]) {
        for byte in bytes {
            self.i = self.i.wrapping_add(1);
            self.j = self.j.wrapping_add(self.state[usize::from(self.i)]);
            self.state.swap(usize::from(self.i), usize::from(self.j));
            let sum = self.state[usize::from(self.i)].wrapping_add(self.state[usize::from(self.j)]);
            *byte ^= self.state[usize::from(sum)];
        }
    }
}

/// One direction.
struct Way {
    key: [u8; 16],
    cipher: Rc4,
    start: Rc4,
    number: u32,
}

impl Way {
    fn new(session: &[u8; 16], way: &str) -> Way {
        let key = |what: &str| -> [u8; 16] {
            let text = format!("session key to {way} {what} key magic constant\0");
            Md5::new_with_prefix(session).chain_update(text).finalize().into()
        };
        let cipher = Rc4::new(&key("sealing"));
        Way { key: key("signing"), start: cipher.clone(), cipher, number: 0 }
    }

    fn signature(&mut self, message: &[u8], has_exchange: bool) -> [u8; 16] {
        let number = self.number.to_le_bytes();
        self.number = self.number.wrapping_add(1);
        let mut all = [0; 16];
        all[0] = 1;
        all[4..12].copy_from_slice(&hmac(&self.key, &[&number, message])[..8]);
        if has_exchange {
            self.cipher.apply(&mut all[4..12]);
        }
        all[12..].copy_from_slice(&number);
        all
    }
}

/// Seals and opens the messages of a connection.
pub struct Sealer {
    has_exchange: bool,
    theirs: Way,
    ours: Way,
}

impl Sealer {
    fn new(session: [u8; 16], has_exchange: bool) -> Sealer {
        let (theirs, ours) = (Way::new(&session, "client-to-server"), Way::new(&session, "server-to-client"));
        Sealer { has_exchange, theirs, ours }
    }

    /// Opens a fragment: `start..trailer` is its body, the last 16 bytes are the signature over everything before.
    pub fn open(&mut self, pdu: &mut [u8], start: usize, trailer: usize) -> bool {
        self.theirs.cipher.apply(&mut pdu[start..trailer]);
        let (message, signature) = pdu.split_at(trailer + 8);
        self.theirs.signature(message, self.has_exchange) == signature
    }

    /// Signs the clear text, then seals the body. The checksum goes through the same cipher after it.
    pub fn close(&mut self, pdu: &mut Vec<u8>, start: usize, trailer: usize) {
        let clear = pdu.clone();
        self.ours.cipher.apply(&mut pdu[start..trailer]);
        let signature = self.ours.signature(&clear, self.has_exchange);
        pdu.extend(signature);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The examples of MS-NLMP 4.2.4.
    #[test]
    fn the_published_examples_come_out() {
        let key = owner_key("Password", "USER", &wide("Domain"));
        assert_eq!(
            key,
            [0x0c, 0x86, 0x8a, 0x40, 0x3b, 0xfd, 0x7a, 0x93, 0xa3, 0x00, 0x1e, 0xf2, 0x2e, 0xf0, 0x2e, 0x3f]
        );
        let mut plain = *b"Plaintext";
        Rc4::new(b"Key").apply(&mut plain);
        assert_eq!(plain, [0xBB, 0xF3, 0x16, 0xE8, 0xD9, 0x40, 0xAF, 0x0A, 0xD3]);
    }

    fn negotiate() -> Vec<u8> {
        [SIGNATURE.as_slice(), &[1, 0, 0, 0], &FLAGS.to_le_bytes(), &[0; 16]].concat()
    }

    /// The third message, as a client makes it.
    fn prove(name: &str, password: &str, challenge: [u8; 8]) -> Vec<u8> {
        let blob = [vec![1, 1], vec![0; 26], vec![0; 8]].concat();
        let owner = owner_key(password, &name.to_uppercase(), &[]);
        let proof = hmac(&owner, &[&challenge, &blob]);
        let (response, user, key) = ([proof.to_vec(), blob].concat(), wide(name), vec![5; 16]);
        let mut at = 88;
        let mut head = [SIGNATURE.as_slice(), &[3, 0, 0, 0]].concat();
        for part in [&Vec::new(), &response, &Vec::new(), &user, &Vec::new(), &key] {
            head.extend([short(part.len()), short(part.len()), short(at), [0, 0]].concat());
            at += part.len();
        }
        head.extend(FLAGS.to_le_bytes());
        head.resize(88, 0);
        [head, response, user, key].concat()
    }

    #[test]
    fn the_right_password_opens_and_nothing_else() {
        let challenge = [1, 2, 3, 4, 5, 6, 7, 8];
        let account = Account { name: "Änne".to_owned(), password: "secret".to_owned() };
        let tried = |name: &str, password: &str| {
            let mut acceptor = Acceptor::new(vec![account.clone()], challenge);
            assert!(acceptor.step(&negotiate()).expect("a challenge").starts_with(SIGNATURE));
            acceptor.step(&prove(name, password, challenge)).map(|_| acceptor.user().map(str::to_owned))
        };
        assert_eq!(tried("änne", "secret"), Ok(Some("änne".to_owned())));
        assert_eq!(tried("Änne", "Secret"), Err(Denied::Password("Änne".to_owned())));
        assert_eq!(tried("root", ""), Err(Denied::Password("root".to_owned())));
        // NTLMv1: 24 bytes and nothing behind them.
        let mut acceptor = Acceptor::new(vec![account.clone()], challenge);
        let mut old = prove("Änne", "secret", challenge);
        old[20..22].copy_from_slice(&24u16.to_le_bytes());
        assert_eq!(acceptor.step(&old), Err(Denied::Token));
    }

    #[test]
    fn what_is_sealed_can_be_opened_once_and_unchanged() {
        let pair = || (Sealer::new([3; 16], true), Sealer::new([3; 16], true));
        let clear: Vec<u8> = (0..48).collect();
        let sealed = |sealer: &mut Sealer| {
            let mut pdu = clear.clone();
            sealer.close(&mut pdu, 24, 40);
            pdu
        };
        let (mut here, mut there) = pair();
        // The other side opens with the keys that we seal with.
        std::mem::swap(&mut there.theirs, &mut there.ours);
        let mut pdu = sealed(&mut here);
        assert_ne!(pdu[24..40], clear[24..40]);
        let replayed = pdu.clone();
        assert!(there.open(&mut pdu, 24, 40));
        assert_eq!(pdu[..48], clear);
        assert!(!there.open(&mut replayed.clone(), 24, 40), "a replayed one");
    }

    #[test]
    fn damaged_tokens_are_refused() {
        let whole = prove("a", "b", [0; 8]);
        for at in 0..whole.len() {
            let mut acceptor = Acceptor::new(vec![Account { name: "a".into(), password: "c".into() }], [0; 8]);
            assert!(acceptor.step(&whole[..at]).is_err());
            let mut damaged = whole.clone();
            damaged[at] ^= 0xFF;
            assert!(acceptor.step(&damaged).is_err());
        }
    }
}
