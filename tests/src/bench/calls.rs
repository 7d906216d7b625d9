//! What one call costs: through a Resource Monitor into a library, and through MS-CMRP into the cluster.

use std::convert::Infallible;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::time::Instant;

use cluster_api::rpc::{Ask, Kind, Told};
use msrpc::ndr::Handle;
use resapi_sys_mock::session::Session;

use super::floor::{ROUND_TRIP, middle_ms};
use super::{Aim, Measured, Neighbour, Row, Scale};
use crate::foreign::{self, Client, Text};
use crate::ground::Ground;
use crate::lone_monitor::{Monitor, World};
use crate::{programs, windows};

const ECHO_BYTES: usize = 64;
/// Opnums of MS-CMRP.
const OPEN_GROUP: u16 = 41;
const GET_GROUP_STATE: u16 = 45;

pub(super) const ROWS: &[Row] = &[
    Row {
        name: "call through a monitor into a library, median",
        unit: "ms",
        ours: native_call,
        neighbours: &[ROUND_TRIP],
        aim: Aim::Times(2.0),
    },
    Row {
        name: "the same into a DLL under Wine",
        unit: "ms",
        ours: |_| under_wine(|world, dll| Ok(calls(world.monitor(), dll))),
        neighbours: &[Neighbour { name: "TCP round trip to a Windows program", needs: &[], measure: wine_echo }],
        aim: Aim::Times(2.0),
    },
    Row {
        name: "start of a monitor under a running Wine until Open returns",
        unit: "s",
        ours: |_| under_wine(first_open),
        neighbours: &[],
        aim: Aim::AtMost(1.0),
    },
    Row {
        name: "state of a group through MS-CMRP, median",
        unit: "ms",
        ours: cmrp_call,
        neighbours: &[Neighbour { name: "through the protocol of libclusapi", needs: &[], measure: clusapi_call }],
        aim: Aim::Times(2.0),
    },
];

fn library_source() -> PathBuf {
    programs::root().join("examples/misbehave/misbehave.c")
}

fn median_ms(mut call: impl FnMut()) -> f64 {
    let Ok(median) = middle_ms(|| {
        call();
        Ok::<(), Infallible>(())
    });
    median
}

fn calls(mut monitor: Monitor, library: PathBuf) -> f64 {
    monitor.open(1, "Calls", "Misbehave", &library);
    let median = median_ms(|| monitor.round_trip(1));
    monitor.end();
    median
}

fn native_call(_: Scale) -> Measured {
    let ground = Ground::new();
    Ok(calls(Monitor::native(ground.path()), programs::c_library(&library_source(), ground.path())))
}

fn under_wine(measure: impl FnOnce(&World, PathBuf) -> Measured) -> Measured {
    let ground = Ground::new();
    let dll = windows::c_dll(&library_source(), ground.path());
    measure(&World::wake(&ground), dll)
}

fn first_open(world: &World, dll: PathBuf) -> Measured {
    let begun = Instant::now();
    let mut monitor = world.monitor();
    monitor.open(1, "First", "Misbehave", &dll);
    let seconds = begun.elapsed().as_secs_f64();
    monitor.end();
    Ok(seconds)
}

fn wine_echo(_: Scale) -> Measured {
    let ground = Ground::new();
    let echo = windows::c_program(&programs::root().join("tests/fixtures/echo.c"), ground.path());
    let world = World::wake(&ground);
    let measure = || {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let mut program = world.program(&echo, &[listener.local_addr()?.port().to_string()]);
        let median = listener.accept().and_then(|(stream, _)| echo_ms(stream));
        program.wait()?;
        median
    };
    measure().map_err(|error| error.to_string())
}

fn echo_ms(mut stream: TcpStream) -> std::io::Result<f64> {
    stream.set_nodelay(true)?;
    let mut bytes = [7; ECHO_BYTES];
    middle_ms(|| {
        stream.write_all(&bytes)?;
        stream.read_exact(&mut bytes)
    })
}

fn cmrp_call(_: Scale) -> Measured {
    let ground = Ground::new();
    let (lab, address) = foreign::demo(&ground, &["--cmrp=127.0.0.1:0", "--cmrp-open"]);
    let mut client = Client::connect(address, 0);
    let (_, _, group): (u32, u32, Handle) = client.call(OPEN_GROUP, &(Text("Script"),));
    let median = median_ms(|| {
        let _state: u32 = client.call(GET_GROUP_STATE, &(group,));
    });
    lab.end();
    Ok(median)
}

fn clusapi_call(_: Scale) -> Measured {
    let ground = Ground::new();
    let lab = crate::lab::Lab::demo(&ground);
    let session = Session::open(lab.url(), None).expect("the cluster answers");
    let Ok(Told::Object(group)) = session.ask(&Ask::Find { kind: Kind::Group, name: "Script".into() }) else {
        return Err("the demo has no group Script".to_owned());
    };
    let median = middle_ms(|| session.ask(&Ask::Look(group.id.clone())).map(drop));
    lab.end();
    median.map_err(|error| format!("{error:?}"))
}
