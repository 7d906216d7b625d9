//! What a call costs: service -> monitor -> entry point of a native library -> back, against a raw round trip of as
//! many bytes over the same kind of connection, alternating in one run. Printed as a figure; in the release profile it
//! has to cost at most twice as much at the median.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use resmon::protocol::*;

/// Round trips of each kind in one attempt.
const ROUNDS: usize = 4_000;
/// Rounds before them that are not counted.
const WARM_UP: usize = 300;
/// Attempts: a machine that is busy with something else at one moment is not at another.
const ATTEMPTS: usize = 5;
/// What the reference asks of a release build: at most twice a raw round trip.
const MOST: f64 = 2.0;

/// A code of the fixture's own is answered with its own four bytes.
const CODE: u32 = 0x0180_0010;

fn library() -> PathBuf {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package is in a workspace");
    let library = Path::new(env!("CARGO_TARGET_TMPDIR")).join("libversions-round-trip.so");
    let compiler = std::env::var("CC").unwrap_or_else(|_| "cc".into());
    let output = Command::new(&compiler)
        .current_dir(root)
        .args([
            "-O2",
            "-shared",
            "-fPIC",
            "-pthread",
            "-I",
            "resapi-sys-mock/include",
            "resmon/tests/fixtures/versions.c",
            "-o",
        ])
        .arg(&library)
        .output()
        .unwrap_or_else(|error| panic!("{compiler} cannot be started ({error}); install a C compiler or set CC"));
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    library
}

/// A monitor with one open resource, over a plain socket: nothing of a service stands in between.
struct Monitor {
    child: std::process::Child,
    socket: TcpStream,
    _folder: tempfile::TempDir,
}

impl Monitor {
    fn start() -> Monitor {
        let folder = tempfile::tempdir().expect("a folder");
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("bound").to_string();
        let child = Command::new(env!("CARGO_BIN_EXE_resmon"))
            .args(["--connect", &address])
            .env(TOKEN_VARIABLE, "token")
            .stdin(Stdio::null())
            .spawn()
            .expect("the monitor of this package");
        let (socket, _) = listener.accept().expect("it connects");
        socket.set_nodelay(true).expect("a socket");
        socket.set_read_timeout(Some(Duration::from_secs(20))).expect("a socket");
        let _hello: Option<FromMonitor> = FRAMES.read(&socket).expect("a frame");
        let (shared_dir, run_dir) = (folder.path().to_owned(), folder.path().to_owned());
        let mut monitor = Monitor { child, socket, _folder: folder };
        monitor.send(&ToMonitor::Welcome { node: "n1".into(), node_id: 1, shared_dir, run_dir });
        let resource_type = TypeSpec { name: "V1".into(), dll_name: library().to_str().expect("plain").into() };
        let timing = Timing {
            looks_alive: Millis(60_000),
            is_alive: Millis(60_000),
            pending_timeout: Millis(60_000),
            deadlock_timeout: Millis(60_000),
        };
        let spec = OpenSpec { name: "answers".into(), resource_type, timing };
        monitor.send(&ToMonitor::Call { resource: Guid(1), generation: 1, entry: EntryPoint::Open(spec.into()) });
        while !matches!(monitor.hear(), FromMonitor::Status { status: Status::Opened, .. }) {}
        monitor
    }

    fn send(&mut self, message: &ToMonitor) {
        let frame = FRAMES.encode(message).expect("small");
        self.socket.write_all(&frame).expect("the monitor listens");
    }

    fn hear(&mut self) -> FromMonitor {
        FRAMES.read(&self.socket).expect("a frame").expect("not the end")
    }

    /// One control call there and back.
    fn call(&mut self, number: u64) -> Duration {
        let message =
            ToMonitor::Control { request: RequestId(number), resource: Guid(1), code: CODE, input: vec![7; 32] };
        let frame = FRAMES.encode(&message).expect("small");
        let begin = Instant::now();
        self.socket.write_all(&frame).expect("the monitor listens");
        loop {
            match self.hear() {
                FromMonitor::Controlled { request, code: 0, output } if request == RequestId(number) => {
                    let took = begin.elapsed();
                    assert_eq!(output, CODE.to_le_bytes());
                    return took;
                }
                // It goes on asking for its lease.
                FromMonitor::LeasePing { .. } | FromMonitor::Log { .. } => {}
                other => panic!("{other:?}"),
            }
        }
    }

    /// Bytes there and back of one call.
    fn sizes() -> (usize, usize) {
        let request = RequestId(ROUNDS as u64);
        let there = ToMonitor::Control { request, resource: Guid(1), code: CODE, input: vec![7; 32] };
        let back = FromMonitor::Controlled { request, code: 0, output: vec![0; 4] };
        (FRAMES.encode(&there).expect("small").len(), FRAMES.encode(&back).expect("small").len())
    }
}

impl Drop for Monitor {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A peer on another thread that answers so many bytes with so many.
struct Raw {
    socket: TcpStream,
    there: usize,
    back: usize,
}

impl Raw {
    fn start((there, back): (usize, usize)) -> Raw {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let address = listener.local_addr().expect("bound");
        std::thread::spawn(move || {
            let (mut peer, _) = listener.accept().expect("the other side connects");
            peer.set_nodelay(true).expect("a socket");
            let (mut heard, said) = (vec![0; there], vec![0; back]);
            while peer.read_exact(&mut heard).is_ok() && peer.write_all(&said).is_ok() {}
        });
        let socket = TcpStream::connect(address).expect("it listens");
        socket.set_nodelay(true).expect("a socket");
        Raw { socket, there, back }
    }

    fn call(&mut self) -> Duration {
        let (said, mut heard) = (vec![1; self.there], vec![0; self.back]);
        let begin = Instant::now();
        self.socket.write_all(&said).expect("the peer listens");
        self.socket.read_exact(&mut heard).expect("the peer answers");
        begin.elapsed()
    }
}

fn median(mut times: Vec<Duration>) -> f64 {
    times.sort_unstable();
    times[times.len() / 2].as_secs_f64() * 1e6
}

#[test]
fn a_call_costs_at_most_twice_a_raw_round_trip() {
    let (mut monitor, mut raw) = (Monitor::start(), Raw::start(Monitor::sizes()));
    let mut number = 0;
    let mut best = f64::MAX;
    for _ in 0..ATTEMPTS {
        let (mut calls, mut raws) = (Vec::new(), Vec::new());
        for round in 0..WARM_UP + ROUNDS {
            number += 1;
            let (call, bare) = (monitor.call(number), raw.call());
            if round >= WARM_UP {
                calls.push(call);
                raws.push(bare);
            }
        }
        let (call, bare) = (median(calls), median(raws));
        best = best.min(call / bare);
        println!(
            "figure: an entry point through the monitor {call:.1} us, raw round trip {bare:.1} us, {:.2} times (p50)",
            call / bare
        );
        if best <= MOST {
            break;
        }
    }
    // Without optimization only the figure is of interest.
    assert!(cfg!(debug_assertions) || best <= MOST, "{best:.2} times a raw round trip");
}
