//! What nobody can do faster: one write that is safe on this disk, one question and answer on this loopback interface.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::time::Instant;

use super::{Neighbour, Scale};

pub(super) const FDATASYNC: Neighbour =
    Neighbour { name: "fdatasync alone", needs: &[], measure: |_| fdatasync().map_err(|error| error.to_string()) };
pub(super) const ROUND_TRIP: Neighbour = Neighbour {
    name: "TCP round trip alone",
    needs: &[],
    measure: |_: Scale| round_trip().map_err(|error| error.to_string()),
};

/// So often; the middle one counts.
const TIMES: usize = 1_000;
/// About what a small change takes in a log.
const BYTES: usize = 200;

fn fdatasync() -> std::io::Result<f64> {
    let mut file = tempfile::tempfile()?;
    // As in the log of a node there is room already.
    file.write_all(&vec![0; TIMES * BYTES])?;
    file.sync_all()?;
    std::io::Seek::rewind(&mut file)?;
    middle_ms(|| {
        file.write_all(&[1; BYTES])?;
        file.sync_data()
    })
}

fn round_trip() -> std::io::Result<f64> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let mut here = TcpStream::connect(listener.local_addr()?)?;
    let (mut there, _) = listener.accept()?;
    here.set_nodelay(true)?;
    there.set_nodelay(true)?;
    // It ends with the connection.
    std::thread::spawn(move || {
        let mut bytes = [0; BYTES];
        while there.read_exact(&mut bytes).and_then(|()| there.write_all(&bytes)).is_ok() {}
    });
    let mut bytes = [1; BYTES];
    middle_ms(|| {
        here.write_all(&bytes)?;
        here.read_exact(&mut bytes)
    })
}

/// Does something again and again: the middle one in ms.
pub(super) fn middle_ms<E>(mut work: impl FnMut() -> Result<(), E>) -> Result<f64, E> {
    let mut all = Vec::with_capacity(TIMES);
    for _ in 0..TIMES {
        let begun = Instant::now();
        work()?;
        all.push(begun.elapsed().as_secs_f64() * 1000.0);
    }
    all.sort_by(f64::total_cmp);
    Ok(all[TIMES / 2])
}
