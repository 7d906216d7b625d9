//! The cloud witness behind a relay that answers 500 or 503, or loses responses.

use std::io::{BufRead, BufReader, Read, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Mutex;
use std::time::Duration;

use clusres::storage::cloud_reservation::{ReservationRequest, ReservationVersion};

use super::same_rules::BlobServer;
use super::*;
use crate::blob::{Account, BlobError};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Trouble {
    /// The request is not carried out, and gets this status and code.
    Refused(u16, &'static str),
    /// It is carried out, but gets 500.
    TimedOut,
    /// It is carried out, and the connection closes.
    Lost,
}

const BUSY: Trouble = Trouble::Refused(503, "ServerBusy");
const TROUBLES: [Trouble; 3] = [BUSY, Trouble::TimedOut, Trouble::Lost];

/// Starts a relay. `choose` gets the head of each request. `meanwhile` runs before a request that
/// has met trouble is answered.
fn relay(
    server: SocketAddr,
    mut choose: impl FnMut(&str) -> Option<Trouble> + Send + 'static,
    mut meanwhile: impl FnMut() + Send + 'static,
) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("it is bound");
    let mut serve = move |client: TcpStream| -> std::io::Result<()> {
        let (mut reader, mut head) = (BufReader::new(&client), String::new());
        while reader.read_line(&mut head)? > 2 {}
        let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
        let mut body = vec![0; length.map_or(0, |length| length.parse().expect("a number"))];
        reader.read_exact(&mut body)?;

        let trouble = choose(&head);
        let mut response = Vec::new();
        if !matches!(trouble, Some(Trouble::Refused(..))) {
            let head = format!("{}\r\nconnection: close\r\n\r\n", head.trim_end());
            let mut upstream = TcpStream::connect(server)?;
            upstream.write_all(&[head.as_bytes(), &body].concat())?;
            upstream.read_to_end(&mut response)?;
        }

        let refusal = |status, code| {
            let headers =
                format!("x-ms-error-code: {code}\r\ncontent-length: 0\r\nconnection: close");
            format!("HTTP/1.1 {status} No\r\n{headers}\r\n\r\n").into_bytes()
        };
        if let Some(trouble) = trouble {
            meanwhile();
            response = match trouble {
                Trouble::Refused(status, code) => refusal(status, code),
                Trouble::TimedOut => refusal(500, "OperationTimedOut"),
                Trouble::Lost => Vec::new(),
            };
        }
        (&client).write_all(&response)
    };
    std::thread::spawn(move || listener.incoming().flatten().try_for_each(&mut serve));
    address
}

fn device(server: &BlobServer, address: SocketAddr, folder: &Path) -> CloudDevice {
    let account = Account::new("account", &server.key, &format!("http://{address}"));
    CloudDevice {
        account: account.expect("valid").retrying_for(Duration::from_secs(30)),
        resource: Guid(1),
        owner: Owner::default(),
        storage: StoragePath::for_node(folder),
    }
}

fn is_break(head: &str) -> bool {
    head.contains("x-ms-lease-action: break")
}

/// The first attempt of every request fails. Only a break that was not carried out is left out,
/// because it ends the takeover.
#[test]
fn rules_hold_although_every_request_fails_once() {
    std::thread::scope(|scope| {
        for trouble in TROUBLES {
            scope.spawn(move || {
                let shared = tempfile::tempdir().expect("temp dir");
                let server = BlobServer::start(shared.path());
                let mut is_first = false;
                let choose = move |head: &str| match is_break(head) {
                    true => (trouble != BUSY).then_some(trouble),
                    false => {
                        is_first = !is_first;
                        is_first.then_some(trouble)
                    }
                };
                server.check_rules_at(relay(server.address, choose, || {}), shared.path());
            });
        }
    });
}

/// Each request of a takeover, a write and a check meets each trouble in turn, and meanwhile a rival
/// takes the witness.
#[test]
fn rival_that_takes_over_between_two_attempts_is_never_a_second_host() {
    for trouble in TROUBLES {
        for position in 0.. {
            let shared = tempfile::tempdir().expect("temp dir");
            let server = BlobServer::start(shared.path());
            let direct = || device(&server, server.address, shared.path());
            direct().acquire(VOTER, true).expect("the first host");

            let requests = Arc::new(Mutex::new(Vec::new()));
            let seen = Arc::clone(&requests);
            let choose = move |head: &str| {
                let mut seen = seen.lock().expect("not poisoned");
                seen.push(is_break(head));
                (seen.len() == position + 1).then_some(trouble)
            };
            let (taken, rival) = channel();
            let mut other = Some(direct());
            let take_over = move || {
                let other = other.take().expect("one request fails");
                taken.send(other.acquire(VOTER, false)).expect("the test waits");
            };

            let relayed = device(&server, relay(server.address, choose, take_over), shared.path());
            let own = relayed.acquire(VOTER, false).and_then(|mut store| {
                store.make_durable(&[&batch(1)], Some(device_record(1, 1)))?;
                store.make_durable(&[], None)
            });
            let Ok(rival) = rival.try_recv() else {
                assert!(own.is_ok() && position >= 7, "{position} requests: {own:?}");
                break;
            };

            let requests = requests.lock().expect("not poisoned");
            let rival = rival.and_then(|mut store| store.make_durable(&[&batch(1)], None));
            // Only a rival that came before the one break is fenced by it.
            let is_rival_first = requests[position + 1..].contains(&true);
            assert_eq!(requests.iter().filter(|is_break| **is_break).count(), 1);
            assert_eq!(
                (own.is_ok(), rival.is_ok()),
                (is_rival_first, !is_rival_first),
                "{trouble:?} at request {position}: {own:?}, {rival:?}"
            );
        }
    }
}

#[test]
fn reservation_is_written_once_whatever_happens_to_the_response() {
    for trouble in TROUBLES {
        let shared = tempfile::tempdir().expect("temp dir");
        let server = BlobServer::start(shared.path());
        let direct = device(&server, server.address, shared.path());
        direct.account.create_container().expect("created");
        let mut troubles = Some(trouble);
        let choose = move |head: &str| troubles.take_if(|_| head.starts_with("PUT"));
        let relayed = device(&server, relay(server.address, choose, || {}), shared.path());

        let first = ReservationVersion { serial: 1, ..ReservationVersion::default() };
        let write = |device: &CloudDevice| {
            let written = device.access_reservation(ReservationRequest::Write(first.clone()));
            written.expect("an answer").map(|version| version.serial)
        };
        assert_eq!((write(&relayed), write(&direct)), (Some(1), None), "{trouble:?}");
    }
}

#[test]
fn lasting_errors_give_the_code_of_the_server_and_advice() {
    let shared = tempfile::tempdir().expect("temp dir");
    let server = BlobServer::start(shared.path());
    for (status, code, advice) in [
        (503, "ServerBusy", "try again later"),
        (500, "OperationTimedOut", "try again later"),
        (403, "KeyBasedAuthenticationNotPermitted", "allow access by key"),
        (403, "AuthorizationFailure", "firewall"),
        (403, "AuthenticationFailed", "access key"),
    ] {
        let address = relay(server.address, move |_| Some(Trouble::Refused(status, code)), || {});
        let account = device(&server, address, shared.path()).account;
        let failure: BlobError =
            account.retrying_for(Duration::from_millis(50)).get("a").expect_err("it is refused");
        let text = failure.to_string();
        assert!(text.contains(code) && text.contains(advice), "{text}");
        assert_eq!(failure.is_outage(), status >= 500, "{text}");
    }
}
