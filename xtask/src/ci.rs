//! `cargo xtask ci`: the lints and tests, in three suites. Every step runs even if an earlier one
//! has failed, and the last line counts the tests of all of them.

use std::process::{Command, Stdio};
use std::thread::{self, JoinHandle};
use std::time::{Instant, UNIX_EPOCH};

use anyhow::{Context, Result, bail, ensure};
use clap::ValueEnum;
use wolfden_prerequisites::{BUILD_DEMO, ensure_target};

use self::test_counts::{Tally, run_junit, run_libtest};
use crate::workspace::{
    build_settings, cargo, ensure_cargo_plugin, host_triple, is_ci, path_with_tools, root, run,
    stdout, succeeds, target_dir,
};
use crate::{book, codegen, dist, fuzz, target, web, windows};

pub(crate) mod cpu_time;
mod rebuilds;
mod test_counts;

#[derive(clap::Args)]
pub(crate) struct Options {
    /// The steps to run [default: all unmarked steps, plus those enabled by --full or --long]
    steps: Vec<Step>,
    /// Run the lints and all tests. `./test.sh --full` installs their tools
    #[arg(long)]
    full: bool,
    /// Run everything in --full, plus soak tests, fuzzing, the benchmark, Miri, cross-builds and
    /// release checks. Takes hours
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
    /// (full) Check formatting with rustfmt, clang-format and CSharpier
    Fmt,
    /// (full) Check that generated files are up to date
    Codegen,
    /// (full) Lint the GitHub workflows with actionlint
    Workflows,
    /// (full) Check licences, sources and dependency rules (deny.toml)
    Deny,
    /// (full) Check security advisories; skipped if the database cannot be fetched
    Advisories,
    /// Run the dashboard's unit tests. --full adds prettier, eslint and type checking
    Web,
    /// (full) Run Clippy with warnings as errors
    Clippy,
    /// (full) Check that `cargo demo` and the tests compile nothing twice
    Rebuilds,
    /// Run the unit tests, a few storms and three system tests. --full runs all tests
    Test,
    /// (full) Build the site, check its links and test it in a browser
    Book,
    /// Test the examples in doc comments
    Doctest,
    /// (full) Run rustdoc with warnings as errors
    Doc,
    /// (long) Check that the workspace and the templates link for macOS. Needs cargo-zigbuild
    Macos,
    /// (long) Test a lab against openapi.json with schemathesis. Needs Python 3 with venv, jq and
    /// user namespaces
    Openapi,
    /// (long) Test resapi's FFI layer under Miri; skipped without a nightly toolchain
    Miri,
    /// (long) Fuzz each target for 10 seconds, or 2 minutes with --long. The `test` step replays
    /// the corpus
    Fuzz,
    /// (long) Run the benchmark. This step fails only if a measurement cannot be taken
    Bench,
    /// (long) Package the release build and test it on clean Debian 12 and 13 systems. Needs root
    /// and mmdebstrap
    Dist,
    /// (long) Smoke-test the arm64 package in a virtual machine. Needs root, mmdebstrap and a cross
    /// compiler
    Arm64,
    /// (long) Build and smoke-test the container image. Needs root, mmdebstrap, podman and Chromium
    Image,
    /// (long) Run `cargo publish --dry-run` for every crate that resource authors depend on
    Publish,
    /// (long) Run `cargo demo` and `./test.sh` in a clone of HEAD, as an ordinary user on a clean
    /// Debian system. Needs root and mmdebstrap
    Clone,
}

/// Builds the tests, and the programs and libraries that they run. `--all-targets` would also link
/// a benchmark harness for each library and program that has no tests.
const BUILD_TESTS: &str = "build --locked --workspace --lib --bins --examples --tests";
/// Builds the system tests, and the programs and libraries that the default suite runs.
const BUILD_SMOKE_TESTS: &str = "build --locked --workspace --lib --bins --test system";
/// The tests of the default suite. Those of the excluded packages run real processes.
const QUICK_TESTS: &str = "test --locked --workspace --tests --exclude cluster-svc --exclude \
    wolfden-testing --exclude wolfden-tests";
/// The default suite also skips the tests whose names contain one of these: more real processes,
/// and long searches.
const SLOW_TESTS: &[&str] = &[
    "with_processes::",
    "crash_recovery",
    "large_clusters::",
    "history::cases::records_grow_",
    "quorum::fencing_model_check::",
    "quorum::partial_partitions::",
    "quorum::survival_predictions::",
    "quorum::vote_changes::",
];
/// The system tests of the default suite: one for each of Wolfden's three uses.
const SMOKE_TESTS: [&str; 3] = [
    "documentation::readme::readme_transcripts_match_the_real_output",
    "real_process_scenarios::two_nodes_with_disk_passes_simulated_and_real",
    "resource_libraries::hosting::rust_and_c_libraries_complete_the_resource_lifecycle",
];
/// What `--full` sets for the tests, unless the caller has set it (docs/internals/testing.md).
const FULL_ENVIRONMENT: [(&str, &str); 2] =
    [("WOLFDEN_SEEDS", "15"), ("WOLFDEN_HISTORY_STORMS", "88")];
/// The same for `--long`.
const LONG_ENVIRONMENT: [(&str, &str); 13] = [
    ("WOLFDEN_HISTORY_STORMS", "2000"),
    ("WOLFDEN_ARBITRATION_SEEDS", "2000"),
    ("WOLFDEN_VERIFIER_RUNS", "3"),
    ("WOLFDEN_POSTGRESQL_ROUNDS", "5"),
    ("WOLFDEN_ROLE_STORMS", "200"),
    ("WOLFDEN_SWEEP_STRIDE", "1"),
    ("WOLFDEN_SEEDS", "500"),
    ("WOLFDEN_SEQUENCES", "40"),
    ("WOLFDEN_CHAOS_SECONDS", "180"),
    ("WOLFDEN_CHAOS_MODELS", "3 5 disk share"),
    ("WOLFDEN_LEAK_CYCLES", "1000"),
    ("WOLFDEN_LAB_NODES", "64"),
    ("WOLFDEN_FORECAST_LABS", "all"),
];
/// The variables that choose seeds. They have fixed defaults, and `--long` sets them all to a new
/// number.
const SEED_VARIABLES: [&str; 4] =
    ["WOLFDEN_FIRST_SEED", "WOLFDEN_CHAOS_SEED", "CLUSREG_KILL_SEED", "PROPTEST_RNG_SEED"];
const MIN_TEST_THREADS: usize = 4;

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

    let mut total = Tally::default();
    let mut summary = Vec::new();
    // If this fails, the step `test` fails in the same way and reports it.
    let background_build =
        if options.steps.is_empty() { Some(start_building_tests(suite)) } else { None };
    for step in Step::value_variants().iter().filter(is_selected) {
        let name = format!("{step:?}").to_lowercase();
        println!("\n=== {name}");
        let start = Instant::now();
        let tally = step.run(suite).unwrap_or_else(|error| {
            eprintln!("error: {error:#}");
            Tally::FAILED
        });

        let hint = if tally.failed > 0 {
            format!("; FAILED, repeat with: ./test.sh {name}{flag}")
        } else {
            String::new()
        };
        summary.push(format!("{name:<11}{:>5} s  ({tally}){hint}", start.elapsed().as_secs()));
        total += tally;
    }

    if let Some(Ok(build)) = background_build {
        let _ = build.join();
    }

    if suite == Suite::Default && options.steps.is_empty() {
        summary.push(
            "`./test.sh --full` adds the lints, the other real-process tests and longer searches."
                .to_owned(),
        );
    }
    println!("\n{}\n{total}", summary.join("\n"));
    std::process::exit(i32::from(total.failed > 0))
}

impl Step {
    fn smallest_suite(self) -> Suite {
        match self {
            Step::Web | Step::Test | Step::Doctest => Suite::Default,
            Step::Fmt
            | Step::Codegen
            | Step::Workflows
            | Step::Deny
            | Step::Advisories
            | Step::Clippy
            | Step::Rebuilds
            | Step::Book
            | Step::Doc => Suite::Full,
            Step::Macos
            | Step::Arm64
            | Step::Image
            | Step::Openapi
            | Step::Miri
            | Step::Fuzz
            | Step::Bench
            | Step::Dist
            | Step::Publish
            | Step::Clone => Suite::Long,
        }
    }

    /// A step without tests of its own counts as one.
    fn run(self, suite: Suite) -> Result<Tally> {
        match self {
            Step::Fmt => return check_formatting(),
            Step::Codegen => codegen::check()?,
            Step::Workflows => return lint("actionlint", &[], &[".github/workflows"]),
            Step::Deny => run(&mut deny("check bans licenses sources")?)?,
            Step::Advisories => {
                if !succeeds(&mut deny("fetch db")?) {
                    println!(
                        "SKIPPED: the advisory database cannot be fetched (`cargo deny fetch db` \
                         says why)"
                    );
                    return Ok(Tally::SKIPPED);
                }
                run(&mut deny("check advisories")?)?;
            }
            Step::Web => return test_web(suite),
            Step::Clippy => {
                ensure_component("clippy", "clippy")?;
                run(&mut cargo(
                    "clippy --locked --workspace --all-targets --keep-going -- -D warnings",
                ))?;
            }
            Step::Rebuilds => {
                web::build()?;
                let quick_tests = format!("{QUICK_TESTS} --no-run");
                let all_tests = "test --locked --workspace --no-run";
                rebuilds::check(
                    BUILD_TESTS,
                    &[BUILD_DEMO, BUILD_SMOKE_TESTS, &quick_tests, all_tests],
                )?;
            }
            Step::Test => {
                return match suite {
                    Suite::Default => test_crates(),
                    Suite::Full => test_everything("ci", &FULL_ENVIRONMENT, None),
                    Suite::Long => test_everything("long", &LONG_ENVIRONMENT, Some(search_seed()?)),
                };
            }
            Step::Book => match book::ensure_tools() {
                Err(error) if !is_ci() => {
                    println!("SKIPPED: {error}");
                    return Ok(Tally::SKIPPED);
                }
                tools => tools.and_then(|()| book::test())?,
            },
            Step::Doctest => {
                return run_libtest(&mut cargo("test --locked --workspace --doc --no-fail-fast"));
            }
            // The lints run before the pages are written, and nobody would read those.
            Step::Doc => run(cargo("doc --locked --workspace --no-deps --keep-going")
                .env("RUSTDOCFLAGS", "-D warnings --emit=dep-info"))?,
            Step::Macos => {
                ensure_target(target::MACOS)?;
                run(release_script("check-macos.sh").arg(crate::build_cluster()?))?;
            }
            Step::Arm64 => {
                check_package("check-arm64.sh", &dist::Options::for_target(target::LINUX_ARM64))?
            }
            Step::Image => {
                web::install_packages(&root().join("web-ui"))?;
                run(&mut release_script("check-image.sh"))?;
            }
            Step::Openapi => run(release_script("check-openapi.sh").arg(crate::build_cluster()?))?,
            Step::Miri => return miri(),
            Step::Fuzz => {
                let seconds = if suite == Suite::Long { 120 } else { 10 };
                fuzz::run_targets(&fuzz::Options { targets: Vec::new(), seconds, merge: false })?;
            }
            Step::Bench => crate::bench(&[])?,
            Step::Dist => check_package("check-package.sh", &dist::Options::default())?,
            Step::Publish => {
                run(&mut cargo("publish --dry-run --locked --allow-dirty --workspace"))?
            }
            Step::Clone => run(&mut release_script("check-clone.sh"))?,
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

fn check_formatting() -> Result<Tally> {
    ensure_component("fmt", "rustfmt")?;
    run(&mut cargo("fmt --all --check"))?;

    let mut tally = Tally::PASSED;
    tally += lint("clang-format", &["--dry-run", "-Werror"], &["*.c", "*.cpp", "*.h"])?;
    tally += lint("csharpier", &["check"], &["*.cs"])?;
    Ok(tally)
}

/// Runs `program` on the tracked files that match `pathspecs`. If the program is missing, the check
/// is skipped, or fails in CI.
fn lint(program: &str, options: &[&str], pathspecs: &[&str]) -> Result<Tally> {
    let command = || {
        let mut command = Command::new(program);
        command.current_dir(root()).env("PATH", path_with_tools());
        command
    };

    if !succeeds(command().arg("--version")) {
        let hint = format!(
            "{program} is missing; `./test.sh --full` gets it from conda-forge if micromamba is \
             installed"
        );
        if is_ci() {
            bail!(hint);
        }
        println!("SKIPPED: {hint}");
        return Ok(Tally::SKIPPED);
    }

    let files = stdout(Command::new("git").current_dir(root()).arg("ls-files").args(pathspecs))?;
    run(command().args(options).args(files.lines()))?;
    Ok(Tally::PASSED)
}

/// Builds the packages, and runs a script with the Debian package.
fn check_package(script: &str, options: &dist::Options) -> Result<()> {
    let files = dist::make(options)?;
    let deb =
        files.iter().filter(|file| file.extension().is_some_and(|extension| extension == "deb"));
    run(release_script(script).args(deb))
}

fn release_script(name: &str) -> Command {
    let mut script = Command::new(root().join("tests/release").join(name));
    script.env("PATH", path_with_tools());
    script
}

fn test_web(suite: Suite) -> Result<Tally> {
    web::build()?;
    if suite >= Suite::Full {
        run(&mut web::npm("run lint"))?;
        run(&mut web::npm("run check"))?;
    }
    let report = target_dir().join("vitest.xml");
    let mut vitest = web::npm("test -- --reporter=default --reporter=junit --outputFile.junit");
    run_junit(vitest.arg(&report), &report)
}

/// Runs [`QUICK_TESTS`] and [`SMOKE_TESTS`] with `cargo test`, so that no test runner has to be
/// installed.
fn test_crates() -> Result<Tally> {
    web::build()?;
    run(&mut cargo(BUILD_SMOKE_TESTS))?;

    let mut crate_tests = cargo(QUICK_TESTS);
    crate_tests
        .args(["--no-fail-fast", "--"])
        .args(SLOW_TESTS.iter().map(|name| format!("--skip={name}")));
    if std::env::var_os("RUST_TEST_THREADS").is_none() {
        // Many tests wait for processes or timers, so a small machine runs more of them than it has
        // cores.
        let cores = std::thread::available_parallelism()?.get();
        crate_tests.env("RUST_TEST_THREADS", cores.max(MIN_TEST_THREADS).to_string());
    }
    let mut tally = run_libtest(&mut crate_tests)?;
    tally += run_libtest(&mut cargo("test --locked --workspace --bin bench"))?;

    if target::Target::new(None)?.is_macos() {
        println!("SKIPPED: the system tests need Linux; use the devcontainer");
        tally += Tally::SKIPPED;
        return Ok(tally);
    }

    let mut smoke_tests = cargo("test --locked --workspace --test system -- --exact");
    let smoke = run_libtest(
        smoke_tests.args(SMOKE_TESTS).env("WOLFDEN_BUILT", target_dir().join("debug")),
    )?;
    ensure!(
        (smoke.passed + smoke.failed) as usize == SMOKE_TESTS.len(),
        "one of {SMOKE_TESTS:?} was not run"
    );
    tally += smoke;
    Ok(tally)
}

/// Runs the tests with nextest, which gives each test its own process and can therefore run several
/// labs at once.
fn test_everything(
    profile: &str,
    environment: &[(&str, &str)],
    seed: Option<String>,
) -> Result<Tally> {
    ensure_cargo_plugin("nextest", "0.9.143")?;
    web::install_packages(&root().join("tests/azurite"))?;
    web::build()?;
    run(&mut cargo(BUILD_TESTS))?;
    if let Err(error) = windows::build(false) {
        eprintln!("warning: the tests under Wine cannot run: {error:#}");
    }

    let mut nextest = cargo(&format!("nextest run --locked --workspace --profile {profile}"));
    nextest.args(build_settings());
    nextest.env("WOLFDEN_BUILT", target_dir().join("debug"));
    nextest.envs(environment.iter().copied().filter(|(name, _)| std::env::var_os(name).is_none()));
    if let Some(seed) = seed {
        println!("To repeat this search, run: WOLFDEN_FIRST_SEED={seed} ./test.sh --long test");
        nextest.envs(SEED_VARIABLES.map(|name| (name, &seed)));
    }

    let mut runner = format!("{} measure-test", target_dir().join("debug/xtask").display());
    let in_namespace = root().join("tests/support/run-in-network-namespace.sh");
    if succeeds(Command::new(&in_namespace).arg("true")) {
        runner += &format!(" {}", in_namespace.display());
    } else {
        eprintln!(
            "warning: network namespaces are not available, so the system tests run one at a time"
        );
    }
    let host = host_triple()?.to_uppercase().replace('-', "_");
    nextest.env(format!("CARGO_TARGET_{host}_RUNNER"), runner);

    let cpu_log = target_dir().join("test-cpu-times.tsv");
    std::fs::write(&cpu_log, "").with_context(|| format!("cannot write {}", cpu_log.display()))?;
    nextest.env(cpu_time::LOG_VARIABLE, &cpu_log);

    let report = root().join(format!("target/nextest/{profile}/junit.xml"));
    let tally = run_junit(&mut nextest, &report)?;
    print!("\n{}", cpu_time::summary(&std::fs::read_to_string(&cpu_log)?)?);
    println!("{} lists every test.", cpu_log.display());
    Ok(tally)
}

/// The seed that the caller has chosen, or else the time in seconds.
fn search_seed() -> Result<String> {
    match std::env::var("WOLFDEN_FIRST_SEED") {
        Ok(seed) => Ok(seed),
        Err(_) => Ok(UNIX_EPOCH.elapsed()?.as_secs().to_string()),
    }
}

/// Compiles the tests during the first steps, which use only one core. Later cargo commands wait
/// for its lock.
fn start_building_tests(suite: Suite) -> Result<JoinHandle<()>> {
    // The tests embed the dashboard, whose build leaves cores idle. Meanwhile, compile what they
    // share with the demo.
    thread::scope(|scope| {
        scope.spawn(|| run(&mut cargo(BUILD_DEMO)));
        web::build()
    })?;

    println!("Compiling the tests in the background. The first time, this takes a few minutes.");
    let builds = match suite {
        Suite::Default => vec![cargo(BUILD_SMOKE_TESTS), cargo(&format!("{QUICK_TESTS} --no-run"))],
        Suite::Full | Suite::Long => vec![cargo(BUILD_TESTS)],
    };
    Ok(thread::spawn(|| {
        for mut build in builds {
            let _ = build.stderr(Stdio::null()).status();
        }
    }))
}

fn miri() -> Result<Tally> {
    let rustup = |arguments: &str| {
        let mut rustup = Command::new("rustup");
        rustup.current_dir(root()).args(arguments.split(' ')).env_remove("CARGO");
        rustup
    };

    if !succeeds(&mut rustup("run nightly rustc --version")) {
        println!(
            "SKIPPED: Miri needs `rustup toolchain install nightly --component miri,rust-src`"
        );
        return Ok(Tally::SKIPPED);
    }
    if !succeeds(&mut rustup("run nightly cargo miri --version"))
        && !succeeds(&mut rustup("component add miri rust-src --toolchain nightly"))
    {
        bail!("Miri is missing: `rustup toolchain install nightly --component miri,rust-src`");
    }

    // Handles cross the ABI as integers, so provenance is permissive. The tests of control codes
    // take the same paths.
    let mut miri = rustup(
        "run nightly cargo miri test --locked -p resapi --lib --test all -- --skip controls::",
    );
    // Miri hides the environment, but one test expands this variable in a property.
    run_libtest(
        miri.env("MIRIFLAGS", "-Zmiri-permissive-provenance -Zmiri-env-forward=CARGO_PKG_NAME"),
    )
}
