//! `cargo xtask ci`: the lints and tests, in three suites. Every step runs even if an earlier one has failed, and the last
//! line counts the tests of all of them.

use std::process::Command;
use std::time::Instant;

use anyhow::{Result, bail};
use clap::ValueEnum;
use xtask_prerequisites::ensure_target;

use self::test_counts::{Tally, run_junit, run_libtest};
use crate::workspace::{cargo, ensure_cargo_plugin, host_triple, root, run, succeeds, target_dir};
use crate::{book, codegen, dist, fuzz, web, windows};

mod test_counts;

#[derive(clap::Args)]
pub(crate) struct Options {
    /// The steps to run [default: all, but those marked "full" or "long" only with that option]
    steps: Vec<Step>,
    /// Also the slowest system tests (.config/nextest.toml), more storms, and the steps that compile all code once more
    #[arg(long)]
    full: bool,
    /// --full, with twenty times the storms, half an hour of chaos, a lab of 64 nodes, an hour of fuzzing, the benchmark and the packages. Takes hours
    #[arg(long)]
    long: bool,
}

/// How much is run. Each includes the one before.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Suite {
    Default,
    Full,
    Long,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Step {
    /// rustfmt
    Fmt,
    /// Generated files are up to date
    Codegen,
    /// The GitHub workflows, under actionlint
    Workflows,
    /// Licences, sources, and who may depend on what (deny.toml)
    Deny,
    /// Security advisories; skipped if their database cannot be fetched
    Advisories,
    /// The dashboard: build, prettier, eslint, types, unit tests
    Web,
    /// Lints; a warning is an error
    Clippy,
    /// The Rust tests: units, scenarios, storms, real processes, Wine, a browser; the slowest only with --full
    Test,
    /// The site: it builds, its links hold, and it works in a browser
    Book,
    /// Examples in doc comments
    Doctest,
    /// (full) rustdoc; a warning is an error
    Doc,
    /// (full) The code compiles for macOS, and for Linux on ARM with musl
    Targets,
    /// (full) The FFI layer of resapi under Miri; skipped without a nightly toolchain
    Miri,
    /// cargo-fuzz (long): 10 s for each target, ten minutes with --long. The step `test` replays the corpus
    Fuzz,
    /// The benchmark (long); it reports, and fails only if something cannot be measured
    Bench,
    /// (long) The release build is packaged, and tried on a new Debian that has nothing else. Needs root and mmdebstrap
    Dist,
    /// (long) `cargo publish --dry-run` of all crates that authors depend on, each compiled from its package
    Publish,
    /// (long) `cargo demo` in a clone of HEAD, on a new Debian with only rustup and Node.js. Needs root and mmdebstrap
    Clone,
}

/// What is set for the tests without `--full`, unless the caller has set it (docs/testing.md).
const DEFAULT_ENVIRONMENT: [(&str, &str); 1] = [("WOLFDEN_SEEDS", "50")];
/// The same with `--long`.
const LONG_ENVIRONMENT: [(&str, &str); 10] = [
    ("WOLFDEN_ARBITRATION_SEEDS", "5000"),
    ("WOLFDEN_VERIFIER_RUNS", "20"),
    ("WOLFDEN_POSTGRESQL_ROUNDS", "20"),
    ("WOLFDEN_ROLE_STORMS", "200"),
    ("WOLFDEN_ALL_LEADERS", "1"),
    ("WOLFDEN_SEEDS", "6000"),
    ("WOLFDEN_CHAOS_SECONDS", "450"),
    ("WOLFDEN_CHAOS_MODELS", "3 5 disk share"),
    ("WOLFDEN_LAB_NODES", "64"),
    ("WOLFDEN_FORECAST_LABS", "all"),
];
const OTHER_TARGETS: [&str; 2] = ["aarch64-apple-darwin", "aarch64-unknown-linux-musl"];

/// Exits with 0 if nothing has failed.
pub(crate) fn run_steps(options: &Options) -> ! {
    let (suite, flag) = match (options.long, options.full) {
        (true, _) => (Suite::Long, " --long"),
        (false, true) => (Suite::Full, " --full"),
        (false, false) => (Suite::Default, ""),
    };
    let is_selected = |step: &&Step| match options.steps.as_slice() {
        [] => step.smallest_suite() <= suite,
        named => named.contains(step),
    };
    let (mut total, mut summary) = (Tally::default(), Vec::new());
    for step in Step::value_variants().iter().filter(is_selected) {
        let name = format!("{step:?}").to_lowercase();
        println!("\n=== {name}");
        let start = Instant::now();
        let tally = step.run(suite).unwrap_or_else(|error| {
            eprintln!("error: {error:#}");
            Tally::FAILED
        });
        let hint = if tally.failed > 0 {
            format!("; FAILED, repeat with: cargo xtask ci {name}{flag}")
        } else {
            String::new()
        };
        summary.push(format!("{name:<11}{:>5} s  ({tally}){hint}", start.elapsed().as_secs()));
        total += tally;
    }
    if suite == Suite::Default && options.steps.is_empty() {
        summary.push("Not run without --full: the slowest system tests, most storms, doc, targets, miri.".to_owned());
    }
    println!("\n{}\n{total}", summary.join("\n"));
    std::process::exit(i32::from(total.failed > 0))
}

impl Step {
    fn smallest_suite(self) -> Suite {
        match self {
            Step::Fmt
            | Step::Codegen
            | Step::Workflows
            | Step::Deny
            | Step::Advisories
            | Step::Web
            | Step::Clippy
            | Step::Test
            | Step::Book
            | Step::Doctest => Suite::Default,
            Step::Doc | Step::Targets | Step::Miri => Suite::Full,
            Step::Fuzz | Step::Bench | Step::Dist | Step::Publish | Step::Clone => Suite::Long,
        }
    }

    /// A step without tests of its own counts as one.
    fn run(self, suite: Suite) -> Result<Tally> {
        match self {
            Step::Fmt => {
                ensure_component("fmt", "rustfmt")?;
                run(&mut cargo("fmt --all --check"))?;
            }
            Step::Codegen => codegen::check()?,
            Step::Workflows => return lint_workflows(),
            Step::Deny => run(&mut deny("check bans licenses sources")?)?,
            Step::Advisories => {
                if !succeeds(&mut deny("fetch db")?) {
                    println!("SKIPPED: the advisory database cannot be fetched (`cargo deny fetch db` says why)");
                    return Ok(Tally::SKIPPED);
                }
                run(&mut deny("check advisories")?)?;
            }
            Step::Web => return test_web(),
            Step::Clippy => {
                ensure_component("clippy", "clippy")?;
                run(&mut cargo("clippy --locked --workspace --all-targets --keep-going -- -D warnings"))?;
            }
            Step::Test => return test(suite),
            Step::Book => match book::ensure_tools() {
                Err(error) if std::env::var_os("CI").is_none() => {
                    println!("SKIPPED: {error}");
                    return Ok(Tally::SKIPPED);
                }
                tools => tools.and_then(|()| book::test())?,
            },
            Step::Doctest => return run_libtest(&mut cargo("test --locked --workspace --doc --no-fail-fast")),
            Step::Doc => {
                run(cargo("doc --locked --workspace --no-deps --keep-going").env("RUSTDOCFLAGS", "-D warnings"))?
            }
            Step::Targets => OTHER_TARGETS.into_iter().try_for_each(check_target)?,
            Step::Miri => return miri(),
            Step::Fuzz => {
                let seconds = if suite == Suite::Long { 600 } else { 10 };
                fuzz::run_targets(&fuzz::Options { targets: Vec::new(), seconds, merge: false })?;
            }
            Step::Bench => crate::bench(&[])?,
            Step::Dist => check_packages()?,
            Step::Publish => run(&mut cargo("publish --dry-run --locked --allow-dirty --workspace"))?,
            Step::Clone => run(&mut Command::new(root().join("tests/release/check-clone.sh")))?,
        }
        Ok(Tally::PASSED)
    }
}

fn ensure_component(subcommand: &str, component: &str) -> Result<()> {
    if succeeds(&mut cargo(&format!("{subcommand} --version"))) {
        return Ok(());
    }
    run(Command::new("rustup").args(["component", "add", component]))
}

fn deny(arguments: &str) -> Result<Command> {
    ensure_cargo_plugin("deny", "0.22.3")?;
    Ok(cargo(&format!("deny --locked {arguments}")))
}

fn lint_workflows() -> Result<Tally> {
    if !succeeds(Command::new("actionlint").arg("-version")) {
        let hint = "actionlint is missing; `./test.sh` gets it from conda-forge where micromamba is installed";
        if std::env::var_os("CI").is_some_and(|value| !value.is_empty()) {
            bail!(hint);
        }
        println!("SKIPPED: {hint}");
        return Ok(Tally::SKIPPED);
    }
    let workflows = std::fs::read_dir(root().join(".github/workflows"))?.flatten().map(|entry| entry.path());
    run(Command::new("actionlint").args(workflows).current_dir(root()))?;
    Ok(Tally::PASSED)
}

fn check_packages() -> Result<()> {
    let files = dist::make(&dist::Options::default())?;
    let deb = files.iter().filter(|file| file.extension().is_some_and(|extension| extension == "deb"));
    run(Command::new(root().join("tests/release/check-package.sh")).args(deb))
}

fn test_web() -> Result<Tally> {
    web::build()?;
    run(&mut web::npm("run lint"))?;
    run(&mut web::npm("run check"))?;
    let report = target_dir().join("vitest.xml");
    let mut vitest = web::npm("test -- --reporter=default --reporter=junit --outputFile.junit");
    run_junit(vitest.arg(&report), &report)
}

fn test(suite: Suite) -> Result<Tally> {
    ensure_cargo_plugin("nextest", "0.9.143")?;
    web::build()?;
    web::install_packages(&root().join("tests/azurite"))?;
    // Tests that load a library or need the Windows binaries would each start cargo, and wait for each other's lock.
    run(&mut cargo("build --locked --workspace --all-targets"))?;
    if let Err(error) = windows::build(false) {
        eprintln!("warning: the tests under Wine will fail: {error:#}");
    }
    let mut nextest = cargo("nextest run --locked --workspace --profile ci");
    nextest.env("WOLFDEN_BUILT", target_dir().join("debug"));
    let environment: &[_] = match suite {
        Suite::Default => &DEFAULT_ENVIRONMENT,
        Suite::Full => &[],
        Suite::Long => &LONG_ENVIRONMENT,
    };
    nextest.envs(environment.iter().copied().filter(|(name, _)| std::env::var_os(name).is_none()));
    nextest.args((suite >= Suite::Full).then_some("--ignore-default-filter"));
    if succeeds(Command::new("unshare").args(["--net", "ip", "link", "set", "lo", "up"])) {
        // Labs wait most of the time: with a network namespace each, several run at once, and storms use the idle processors.
        let runner = format!("CARGO_TARGET_{}_RUNNER", host_triple()?.to_uppercase().replace('-', "_"));
        nextest.env(runner, root().join("tests/support/run-in-network-namespace.sh")).args(["--test-threads", "8"]);
    } else {
        nextest.args(["--test-threads", "1"]);
    }
    run_junit(&mut nextest, &root().join("target/nextest/ci/junit.xml"))
}

/// Nothing is linked, so `true` stands in for the target's C compiler.
fn check_target(target: &str) -> Result<()> {
    ensure_target(target)?;
    let mut check = cargo(&format!("check --locked -p cluster-svc -p clusapi -p resutils --target {target}"));
    run(check.env("TARGET_CC", "true").env("TARGET_AR", "true"))
}

fn miri() -> Result<Tally> {
    let rustup = |arguments: &str| {
        let mut rustup = Command::new("rustup");
        rustup.current_dir(root()).args(arguments.split(' ')).env_remove("CARGO");
        rustup
    };
    if !succeeds(&mut rustup("run nightly rustc --version")) {
        println!("SKIPPED: Miri needs `rustup toolchain install nightly --component miri,rust-src`");
        return Ok(Tally::SKIPPED);
    }
    if !succeeds(&mut rustup("run nightly cargo miri --version"))
        && !succeeds(&mut rustup("component add miri rust-src --toolchain nightly"))
    {
        bail!("Miri is missing: `rustup toolchain install nightly --component miri,rust-src`");
    }
    // Handles cross the ABI as integers, so provenance is permissive. The tests of control codes take the same paths.
    let mut miri = rustup("run nightly cargo miri test --locked -p resapi --lib --test all -- --skip controls::");
    run_libtest(miri.env("MIRIFLAGS", "-Zmiri-permissive-provenance"))
}
