//! `cargo xtask fuzz`: runs the targets of `tests/fuzz/` under cargo-fuzz, with overflow checks and
//! debug assertions.

use std::fs;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::workspace::{cargo, ensure_cargo_plugin, root, run, stdout, target_dir};

#[derive(clap::Args)]
pub(crate) struct Options {
    /// The targets to run [default: all]
    pub(crate) targets: Vec<String>,
    /// The number of seconds to run each target
    #[arg(long, default_value_t = 60)]
    pub(crate) seconds: u32,
    /// Afterwards, add the inputs that reach new code to the committed corpus
    #[arg(long)]
    pub(crate) merge: bool,
}

pub(crate) fn run_targets(options: &Options) -> Result<()> {
    ensure_cargo_plugin("fuzz", "0.13.2")?;
    let listed = stdout(&mut cargo("fuzz list --fuzz-dir tests/fuzz"))?;
    let all: Vec<&str> = listed.lines().collect();
    for target in &options.targets {
        ensure!(
            all.contains(&target.as_str()),
            "there is no fuzz target '{target}'; there are {}",
            all.join(", ")
        );
    }

    for target in all {
        let is_selected =
            options.targets.is_empty() || options.targets.iter().any(|name| name == target);
        if !is_selected {
            continue;
        }

        let committed = root().join("tests/fuzz/corpus").join(target);
        // libFuzzer adds what it finds to the first folder.
        let working_corpus = target_dir().join("fuzz/corpus").join(target);
        fs::create_dir_all(&working_corpus)
            .with_context(|| format!("cannot create {}", working_corpus.display()))?;

        let mut fuzzer = fuzz_run(target);
        fuzzer.args([&working_corpus, &committed]).args([
            "--",
            "-verbosity=0",
            "-print_funcs=0",
            "-print_final_stats=1",
        ]);
        fuzzer.arg(format!("-dict=tests/fuzz/dictionaries/{target}.dict"));
        fuzzer.arg("-timeout=10").arg(format!("-max_total_time={}", options.seconds));
        run(&mut fuzzer).with_context(|| {
            format!("once it is fixed, move the input to {}", committed.display())
        })?;

        if options.merge {
            // Edges only: hit counts and compared values would keep thousands of nearly equal
            // inputs.
            run(fuzz_run(target).args([&committed, &working_corpus]).args([
                "--",
                "-set_cover_merge=1",
                "-use_counters=0",
            ]))?;
        }
    }
    Ok(())
}

/// The parsers are safe Rust, so no sanitizer is needed, and with it no nightly compiler.
fn fuzz_run(target: &str) -> Command {
    let mut command = cargo(
        "fuzz run --sanitizer none --debug-assertions --features libfuzzer --codegen-units 16",
    );
    command
        .env("CARGO_PROFILE_RELEASE_OVERFLOW_CHECKS", "true")
        .env("CARGO_PROFILE_RELEASE_LTO", "off");
    command
        .args(["--fuzz-dir", "tests/fuzz"])
        .arg("--target-dir")
        .arg(target_dir().join("fuzz"))
        .arg(target);
    command
}
