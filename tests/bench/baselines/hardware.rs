//! Hardware lower bounds: one durable write to this disk, and one TCP round trip over loopback.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Instant;

use crate::benchmark::{Baseline, Scale};

pub(crate) const FDATASYNC: Baseline =
    Baseline { name: "fdatasync alone", required_tools: &[], measure: |_| Ok(fdatasync_ms()?) };
pub(crate) const ROUND_TRIP: Baseline = Baseline {
    name: "TCP round trip alone",
    required_tools: &[],
    measure: |_: Scale| Ok(round_trip_ms()?),
};

/// Samples per measurement; the median is reported.
const SAMPLES: usize = 1_000;
/// Roughly the size of a small log entry.
const PAYLOAD_BYTES: usize = 200;

fn fdatasync_ms() -> std::io::Result<f64> {
    let mut file = tempfile::tempfile()?;
    // Preallocate, as a node's log does.
    file.write_all(&vec![0; SAMPLES * PAYLOAD_BYTES])?;
    file.sync_all()?;
    std::io::Seek::rewind(&mut file)?;
    median_ms(|| {
        file.write_all(&[1; PAYLOAD_BYTES])?;
        file.sync_data()
    })
}

fn round_trip_ms() -> std::io::Result<f64> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let mut client = TcpStream::connect(listener.local_addr()?)?;
    let (mut server, _) = listener.accept()?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    // The echo thread exits when the connection closes.
    std::thread::spawn(move || {
        let mut bytes = [0; PAYLOAD_BYTES];
        while server.read_exact(&mut bytes).and_then(|()| server.write_all(&bytes)).is_ok() {}
    });
    let mut bytes = [1; PAYLOAD_BYTES];
    median_ms(|| {
        client.write_all(&bytes)?;
        client.read_exact(&mut bytes)
    })
}

/// Runs `operation` repeatedly and returns the median duration.
pub(crate) fn median_ms<E>(mut operation: impl FnMut() -> Result<(), E>) -> Result<f64, E> {
    let mut samples = Vec::with_capacity(SAMPLES);
    for _ in 0..SAMPLES {
        let started_at = Instant::now();
        operation()?;
        samples.push(started_at.elapsed().as_secs_f64() * 1000.0);
    }
    samples.sort_by(f64::total_cmp);
    Ok(samples[SAMPLES / 2])
}
