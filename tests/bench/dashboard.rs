//! The dashboard in Chromium. The scripts of `web-ui/e2e` print lines `measured NAME VALUE`.

use anyhow::{Context, bail};
use wolfden_tests::browser;
use wolfden_tests::lab::Lab;
use wolfden_tests::test_dir::TestDir;

use crate::benchmark::{Benchmark, Measurement, Target};

pub(crate) const ROWS: &[Benchmark] = &[
    Benchmark {
        name: "dashboard: first paint with an empty cache",
        unit: "ms",
        measure: |_| measure(&TestDir::new(), "first-paint-benchmark.mjs", &[], "paint-ms"),
        baselines: &[],
        target: Target::AtMost(500.0),
    },
    Benchmark {
        name: "dashboard: from the link until a newcomer has read the first what-if answer",
        unit: "s",
        measure: |_| {
            let test_dir = TestDir::new();
            let lab = Lab::demo(&test_dir);
            let seconds = measure(
                &test_dir,
                "first-visit-benchmark.mjs",
                &[("WOLFDEN_URL", lab.dashboard_url())],
                "answer-s",
            );
            lab.shutdown();
            seconds
        },
        baselines: &[],
        target: Target::AtMost(20.0),
    },
    Benchmark {
        name: "dashboard with 64 nodes, 1,000 groups and 100 events a second",
        unit: "frames/s",
        measure: |_| measure(&TestDir::new(), "large-cluster.mjs", &[], "frames-per-s"),
        baselines: &[],
        target: Target::AtLeast(30.0),
    },
    Benchmark {
        name: "dashboard: JavaScript heap with 64 nodes and 1,000 groups",
        unit: "MB",
        measure: |_| measure(&TestDir::new(), "large-cluster.mjs", &[], "heap-mb"),
        baselines: &[],
        target: Target::AtMost(200.0),
    },
];

fn measure(
    test_dir: &TestDir,
    script: &str,
    variables: &[(&str, &str)],
    name: &str,
) -> Measurement {
    if let Some(reason) = wolfden_test_requirements::unmet!(chromium, dashboard) {
        bail!(reason);
    }
    let (output, prefix) = (browser::run(test_dir, script, variables), format!("measured {name} "));
    let value = output.lines().find_map(|line| line.strip_prefix(&prefix)?.parse().ok());
    value.with_context(|| format!("{script} printed no {name}"))
}
