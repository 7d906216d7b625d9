//! What it costs that a lab's nodes are separate machines, beside the last release without them.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Result, ensure};
use wolfden_tests::artifacts;
use wolfden_tests::lab::Lab;
use wolfden_tests::test_dir::TestDir;

use crate::benchmark::{Baseline, Benchmark, Measurement, Scale, Target};
use crate::startup_and_failover::{SETTLE_TIME, cpu_rate};

/// A link with this name must lead to the `cluster` of that release.
const OLD_PROGRAM: &str = "cluster-0.5.0";
const SERVER: &str = "127.0.77.1:8080";
const TIMEOUT: Duration = Duration::from_secs(30);
const REQUESTS: usize = 1001;
/// The client gives each node its own files.
const FILE: &str = r#"
cluster.timing = "lab"
nodes = [{ name = "n1" }, { name = "n2" }, { name = "n3" }]
client = { resource = "Server", command = "true", probe = true }
[[groups]]
name = "Web"
owner = "n2"
resources = [
  { name = "IP", type = "IP Address", parameters.Address = "127.0.77.1" },
  { name = "Server", type = "Generic Application", depends_on = "[IP]", parameters.CommandLine = "[[cluster program]] sample-web --address 127.0.77.1 --port 8080" },
]
"#;

/// A row whose `measure` gets the lab, the seconds until its first answer, and the scale.
macro_rules! row {
    ($name:literal, $unit:literal, $ratio:literal, $measure:expr) => {
        Benchmark {
            name: $name,
            unit: $unit,
            measure: |scale| with_lab(&artifacts::cluster(), scale, $measure),
            baselines: &[Baseline {
                name: "Wolfden 0.5.0",
                required_tools: &[(OLD_PROGRAM, "wolfden")],
                measure: |scale| with_lab(Path::new(OLD_PROGRAM), scale, $measure),
            }],
            target: Target::MaxRatio($ratio),
        }
    };
}

pub(crate) const ROWS: &[Benchmark] = &[
    row!("separate machines: start until the first answer", "s", 1.5, |_, took, _| Ok(took)),
    row!("separate machines: outage after a kill", "s", 1.0, |lab, _, _| outage_secs(lab)),
    row!("separate machines: idle CPU", "ms CPU per s", 1.1, |lab, _, scale| idle_cpu(lab, scale)),
    row!(
        "separate machines: request on a new connection, median",
        "ms",
        3.0,
        |_, _, _| request_ms()
    ),
];

fn with_lab(
    program: &Path,
    scale: Scale,
    measure: fn(&Lab, f64, Scale) -> Measurement,
) -> Measurement {
    let test_dir = TestDir::new();
    let file = test_dir.path().join("cluster.toml");
    std::fs::write(&file, FILE)?;
    let mut command = Command::new(program);
    command.arg("up").arg(file).args(["--port", "0", "--dir"]).arg(test_dir.lab_dir());

    let began = Instant::now();
    let lab = Lab::start(&test_dir, command);
    wait_for_answer()?;
    let measurement = measure(&lab, began.elapsed().as_secs_f64(), scale);
    lab.shutdown();
    measurement
}

fn outage_secs(lab: &Lab) -> Measurement {
    lab.wait_until("/quorum", |quorum| quorum["Votes"] == 3 && quorum["Present"] == 3);
    std::thread::sleep(Duration::from_secs(1));
    let began = Instant::now();
    lab.node_action("n2", "kill");
    wait_for_answer()?;
    Ok(began.elapsed().as_secs_f64())
}

fn idle_cpu(lab: &Lab, scale: Scale) -> Measurement {
    std::thread::sleep(SETTLE_TIME);
    let processes = lab.processes().into_iter().map(|process| process.id.cast_unsigned());
    Ok(cpu_rate(&processes.collect::<Vec<u32>>(), scale))
}

fn request_ms() -> Measurement {
    let time = |_| {
        let began = Instant::now();
        request().map(|()| began.elapsed())
    };
    let mut times = (0..REQUESTS).map(time).collect::<Result<Vec<Duration>>>()?;
    times.sort();
    Ok(times[REQUESTS / 2].as_secs_f64() * 1000.0)
}

fn wait_for_answer() -> Result<()> {
    let began = Instant::now();
    while let Err(error) = request() {
        ensure!(began.elapsed() < TIMEOUT, "the server does not answer: {error}");
        std::thread::sleep(Duration::from_millis(2));
    }
    Ok(())
}

fn request() -> Result<()> {
    let mut stream = TcpStream::connect(SERVER)?;
    stream.set_read_timeout(Some(Duration::from_secs(1)))?;
    stream.write_all(b"GET / HTTP/1.0\r\n\r\n")?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    ensure!(answer.contains(" 200 "), "it has answered {answer:?}");
    Ok(())
}
