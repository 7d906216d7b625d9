//! How long a whole run of `cluster dll test` takes.

use std::process::Command;
use std::time::Instant;

use anyhow::ensure;
use wolfden_tests::artifacts;
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;

use crate::benchmark::{Benchmark, Measurement, Scale, Target};

pub(crate) const ROWS: &[Benchmark] = &[Benchmark {
    name: "verifier, all cases, a correct type in C with a worker and a server process",
    unit: "s",
    measure: whole_run,
    baselines: &[],
    target: Target::AtMost(120.0),
}];

fn whole_run(scale: Scale) -> Measurement {
    let test_dir = TestDir::new();
    let library = artifacts::c_library_with(
        &artifacts::root().join("tests/fixtures/spool.c"),
        test_dir.path(),
        &["-g"],
    );
    let mut command = Command::new(artifacts::cluster());
    command.args(["dll", "test"]).arg(library).args([
        "--type",
        "Spool",
        "--property",
        "Path={dir}/file-{}",
    ]);
    if scale.is_quick {
        command.args(["--only", "leaks"]);
    }
    let began = Instant::now();
    let output = command.output()?;
    ensure!(output.status.success(), "{}", combined_output(&output));
    Ok(began.elapsed().as_secs_f64())
}
