//! What one call costs: through a Resource Monitor into a library, and through MS-CMRP into the
//! cluster.

use std::convert::Infallible;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};
use std::path::PathBuf;
use std::time::Instant;

use anyhow::{anyhow, bail};
use msrpc::ndr::Handle;
use serde_json::json;
use wolfden_api::rpc::{Kind, Request, Response};
use wolfden_client::session::Session;
use wolfden_tests::cmrp_client::{self, Client, Text};
use wolfden_tests::standalone_monitor::{Monitor, WineEnvironment};
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::{artifacts, groups, windows};

use crate::baselines::hardware::{ROUND_TRIP, median_ms};
use crate::benchmark::{Baseline, Benchmark, Measurement, Scale, Target};

const ECHO_BYTES: usize = 64;
/// Opnums of MS-CMRP.
const OPEN_GROUP: u16 = 41;
const GET_GROUP_STATE: u16 = 45;

pub(crate) const ROWS: &[Benchmark] = &[
    Benchmark {
        name: "call through a monitor into a library, median",
        unit: "ms",
        measure: native_call_ms,
        baselines: &[ROUND_TRIP],
        target: Target::MaxRatio(2.0),
    },
    Benchmark {
        name: "call through a monitor into a DLL under Wine, median",
        unit: "ms",
        measure: |_| under_wine(|wine, dll| Ok(monitor_call_ms(wine.start_monitor(), dll))),
        baselines: &[Baseline {
            name: "TCP round trip to a Windows program",
            required_tools: &[],
            measure: wine_echo_ms,
        }],
        target: Target::MaxRatio(2.0),
    },
    Benchmark {
        name: "a script under Wine reads a property of Resource, mean",
        unit: "ms",
        measure: script_read_ms,
        baselines: &[Baseline {
            name: "TCP round trip to a Windows program",
            required_tools: &[],
            measure: wine_echo_ms,
        }],
        target: Target::AtMost(1.0),
    },
    Benchmark {
        name: "start of a monitor under a running Wine until Open returns",
        unit: "s",
        measure: |_| under_wine(first_open_secs),
        baselines: &[],
        target: Target::AtMost(1.0),
    },
    Benchmark {
        name: "state of a group through MS-CMRP, median",
        unit: "ms",
        measure: cmrp_call_ms,
        baselines: &[Baseline {
            name: "libclusapi",
            required_tools: &[],
            measure: clusapi_call_ms,
        }],
        target: Target::MaxRatio(2.0),
    },
];

fn library_source() -> PathBuf {
    artifacts::root().join("examples/misbehave/misbehave.c")
}

fn median_call_ms(mut call: impl FnMut()) -> f64 {
    let Ok(median) = median_ms(|| {
        call();
        Ok::<(), Infallible>(())
    });
    median
}

fn monitor_call_ms(mut monitor: Monitor, library: PathBuf) -> f64 {
    monitor.open(1, "Calls", "Misbehave", &library);
    let median = median_call_ms(|| monitor.round_trip(1));
    monitor.shutdown();
    median
}

fn native_call_ms(_: Scale) -> Measurement {
    let test_dir = TestDir::new();
    Ok(monitor_call_ms(
        Monitor::native(test_dir.path()),
        artifacts::c_library(&library_source(), test_dir.path()),
    ))
}

fn require_wine() -> anyhow::Result<()> {
    if let Some(reason) = wolfden_test_requirements::unmet!(wine, mingw) {
        bail!(reason);
    }
    Ok(())
}

fn under_wine(measure: impl FnOnce(&WineEnvironment, PathBuf) -> Measurement) -> Measurement {
    require_wine()?;
    let test_dir = TestDir::new();
    let dll = windows::c_dll(&library_source(), test_dir.path());
    measure(&WineEnvironment::start(&test_dir), dll)
}

fn first_open_secs(wine: &WineEnvironment, dll: PathBuf) -> Measurement {
    let started_at = Instant::now();
    let mut monitor = wine.start_monitor();
    monitor.open(1, "First", "Misbehave", &dll);
    let seconds = started_at.elapsed().as_secs_f64();
    monitor.shutdown();
    Ok(seconds)
}

fn script_read_ms(_: Scale) -> Measurement {
    require_wine()?;
    let _ = windows::build_dir();
    let test_dir = TestDir::new();
    let lab = wolfden_tests::lab::Lab::up(&test_dir, 1);
    lab.wait_for_nodes(&["n1"], "Up");
    let script = artifacts::root().join("tests/fixtures/generic_scripts/reads_its_property.vbs");
    groups::create(&lab, "G");
    groups::create_resource(
        &lab,
        "G",
        "Reader",
        "Generic Script",
        json!({ "ScriptFilepath": script }),
    );
    lab.request_ok("POST", "/groups/G/online", json!({}));
    lab.wait_until_timeout(windows::WINE_START_TIMEOUT, "/groups/G", |group| {
        group["State"] == "Online"
    });
    let parameters = lab.get("/resources/Reader/parameters");
    lab.shutdown();
    let microseconds = parameters["Microseconds"]["Value"].as_f64();
    Ok(microseconds.ok_or_else(|| anyhow!("the script has stored no time: {parameters}"))? / 1000.0)
}

fn wine_echo_ms(_: Scale) -> Measurement {
    require_wine()?;
    let test_dir = TestDir::new();
    let echo = windows::c_program(
        &artifacts::root().join("tests/fixtures/windows/tcp_echo_client.c"),
        test_dir.path(),
    );
    let wine = WineEnvironment::start(&test_dir);
    let measure = || {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let mut program = wine.spawn(&echo, &[listener.local_addr()?.port().to_string()]);
        let median = listener.accept().and_then(|(stream, _)| echo_ms(stream));
        program.wait()?;
        median
    };
    Ok(measure()?)
}

fn echo_ms(mut stream: TcpStream) -> std::io::Result<f64> {
    stream.set_nodelay(true)?;
    let mut bytes = [7; ECHO_BYTES];
    median_ms(|| {
        stream.write_all(&bytes)?;
        stream.read_exact(&mut bytes)
    })
}

fn cmrp_call_ms(_: Scale) -> Measurement {
    let test_dir = TestDir::new();
    let (lab, address) =
        cmrp_client::start_cmrp_demo(&test_dir, &["--cmrp=127.0.0.1:0", "--cmrp-open"]);
    let mut client = Client::connect(address, 0);
    let (_, _, group): (u32, u32, Handle) = client.call(OPEN_GROUP, &(Text("Backup"),));
    let median = median_call_ms(|| {
        let _state: u32 = client.call(GET_GROUP_STATE, &(group,));
    });
    lab.shutdown();
    Ok(median)
}

fn clusapi_call_ms(_: Scale) -> Measurement {
    let test_dir = TestDir::new();
    let lab = wolfden_tests::lab::Lab::demo(&test_dir);
    let session = Session::open(lab.url(), None).expect("the cluster answers");
    let Ok(Response::Object(group)) =
        session.request(&Request::Find { kind: Kind::Group, name: "Backup".into() })
    else {
        bail!("the demo has no group Backup");
    };
    let median = median_ms(|| session.request(&Request::Get(group.id.clone())).map(drop));
    lab.shutdown();
    median.map_err(|error| anyhow!("{error:?}"))
}
