//! Builds the dashboard page, which the binary embeds.
//!
//! The page is a Svelte project in `web-ui`. When its `dist` folder is newer than its sources there is nothing to do, and
//! nothing is asked of the network. Otherwise npm builds it. The page never stops the Rust build: when Node is missing or
//! the page does not build, a warning says so and the binary serves a plain page that tells how to get the dashboard.
//!
//! What the page is made of is compressed here, once, and the binary embeds it like that.
//!
//! The page contains the simulator as WebAssembly, which is built beside it. Without the target for it the page works too, and
//! simulates nothing. Because this takes a minute, builds for development keep the simulator that is there, and
//! `cargo demo` builds it afterwards.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;

#[path = "../../xtask/src/simulator.rs"]
mod simulator;

use simulator::{LATER, TARGET, has_target};

/// What the page is made of, relative to `web-ui`.
const SOURCES: &[&str] = &[
    "../examples/scenarios",
    "src",
    "public/favicon.svg",
    "index.html",
    "package.json",
    "package-lock.json",
    "vite.config.ts",
    "svelte.config.js",
    "tsconfig.json",
];

/// What the simulator is made of, relative to `web-ui`.
const SIMULATOR: &[&str] = &[
    "simulator",
    "../Cargo.lock",
    "../cluster-api/src",
    "../cluster-config/src",
    "../clusreg/src",
    "../cluster-engine/src",
    "../cluster-sim/src",
    "../cluster-view/src",
];
/// Where the page finds it before it is built, and afterwards.
const ENGINE: &str = "public/engine.wasm";
const BUILT_ENGINE: &str = "dist/engine.wasm";

/// Set this variable to leave the page as it is.
const SKIP_VARIABLE: &str = "WOLFDEN_SKIP_PAGE";

fn main() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../web-ui");
    for source in SOURCES {
        println!("cargo::rerun-if-changed={}", page.join(source).display());
    }
    let is_release = std::env::var("PROFILE").is_ok_and(|profile| profile == "release");
    if is_release {
        for source in SIMULATOR {
            println!("cargo::rerun-if-changed={}", page.join(source).display());
        }
    }
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed={SKIP_VARIABLE}");
    println!("cargo::rerun-if-env-changed={LATER}");
    if std::env::var_os(SKIP_VARIABLE).is_none() && page.join("package.json").exists() {
        bring_up_to_date(&page, is_release);
    }
    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets it"));
    let description = page.join("openapi.json");
    println!("cargo::rerun-if-changed={}", description.display());
    compress(&description, &out.join("openapi.json")).expect("the repository has this file");
    let mut rows = String::new();
    if let Err(error) = pack(&page.join("dist"), &out.join("page"), "", &mut rows) {
        println!("cargo::warning=The dashboard was not packed ({error}). The binary will serve a plain page instead.");
        rows.clear();
    }
    std::fs::write(out.join("page.rs"), format!("&[{rows}]")).expect("cargo has made this folder");
}

/// Compresses every file below a folder that gets smaller by it, and adds a row with its name and content for each.
fn pack(from: &Path, to: &Path, prefix: &str, rows: &mut String) -> io::Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from).into_iter().flatten() {
        let path = entry?.path();
        let target = to.join(path.file_name().unwrap_or_default());
        let name = format!("{prefix}{}", path.file_name().unwrap_or_default().display());
        if path.is_dir() {
            pack(&path, &target, &format!("{name}/"), rows)?;
            continue;
        }
        compress(&path, &target)?;
        rows.push_str(&format!("({name:?}, include_bytes!(concat!(env!(\"OUT_DIR\"), \"/page/\", {name:?}))),\n"));
    }
    Ok(())
}

fn compress(path: &Path, target: &Path) -> io::Result<()> {
    let plain = std::fs::read(path)?;
    let mut packed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
    packed.write_all(&plain)?;
    let packed = packed.finish()?;
    std::fs::write(target, if packed.len() < plain.len() { packed } else { plain })
}

fn bring_up_to_date(page: &Path, is_release: bool) {
    let built = modified(&page.join(ENGINE));
    let newest = SIMULATOR.iter().filter_map(|source| newest_below(&page.join(source))).max();
    let is_stale = std::env::var_os(LATER).is_none() && (built.is_none() || is_release && built < newest);
    let compiles = is_stale && has_target();
    if compiles {
        // Cargo shows nothing of a build script while it runs.
        let line = "\r\x1b[K    Building the dashboard and its simulator (WebAssembly); this takes a minute or two\n";
        let _ =
            std::fs::File::options().write(true).open("/dev/tty").and_then(|mut tty| tty.write_all(line.as_bytes()));
    } else if is_stale {
        println!("cargo::warning=The dashboard will not simulate: `rustup target add {TARGET}`, then build again.");
    }
    let (simulator, mut done) = std::thread::scope(|scope| {
        let done = scope.spawn(|| build(page));
        (compiles.then(|| compile(&page.join(".."))), done.join().expect("npm is only called"))
    });
    if let Some(Err(problem)) = simulator.map(|made| copy(&made?, &page.join(ENGINE))) {
        println!("cargo::warning=The dashboard will not simulate: {problem}");
    } else if page.join(ENGINE).exists() {
        done = done.and_then(|()| copy(&page.join(ENGINE), &page.join(BUILT_ENGINE)));
    }
    if let Err(problem) = done {
        println!("cargo::warning=The dashboard was not built: {problem} The binary will serve a plain page instead.");
    }
}

fn copy(from: &Path, to: &Path) -> Result<(), String> {
    std::fs::copy(from, to).map(drop).map_err(|error| format!("{} cannot be written ({error}).", to.display()))
}

/// Compiles the simulator, and returns where it is.
fn compile(root: &Path) -> Result<PathBuf, String> {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    let output =
        simulator::build(&mut cargo, root).output().map_err(|error| format!("cargo cannot be started ({error})."))?;
    if !output.status.success() {
        let text = String::from_utf8_lossy(&output.stderr);
        let first = text.lines().find(|line| line.starts_with("error")).unwrap_or("it did not build");
        return Err(format!("{first}."));
    }
    Ok(simulator::file(root))
}

/// Whether `dist` contains the newest of everything that it is made of.
fn is_built(page: &Path) -> bool {
    let built = modified(&page.join("dist/index.html"));
    let newest = SOURCES.iter().filter_map(|source| newest_below(&page.join(source))).max();
    built.is_some() && built >= newest
}

/// Gets what the page is built with and from.
fn install(page: &Path) -> Result<(), String> {
    let installed = modified(&page.join("node_modules/.package-lock.json"));
    if installed.is_some() && installed >= modified(&page.join("package.json")) {
        return Ok(());
    }
    // Exactly the locked versions where there is a lock file; otherwise whatever fits.
    npm(page, &["ci", "--no-audit", "--no-fund", "--prefer-offline", "--fetch-retries=1"])
        .or_else(|_| npm(page, &["install", "--no-audit", "--no-fund", "--prefer-offline", "--fetch-retries=1"]))
}

/// Brings `dist` up to date.
fn build(page: &Path) -> Result<(), String> {
    if is_built(page) {
        return Ok(());
    }
    install(page)?;
    npm(page, &["run", "build"])
}

fn npm(page: &Path, arguments: &[&str]) -> Result<(), String> {
    let run = Command::new("npm").args(arguments).current_dir(page).output();
    let output = run.map_err(|e| format!("npm cannot be started ({e}); install Node.js 20 or newer."))?;
    if output.status.success() {
        return Ok(());
    }
    let text = String::from_utf8_lossy(&output.stderr);
    let said: Vec<&str> = text.lines().map(str::trim).filter(|line| !line.is_empty()).take(3).collect();
    Err(format!("`npm {}` failed: {}.", arguments.join(" "), said.join("; ")))
}

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().and_then(|m| m.modified()).ok()
}

/// The newest change of a file, or of anything in a folder.
fn newest_below(path: &Path) -> Option<SystemTime> {
    let mut newest = None;
    let mut open: Vec<PathBuf> = vec![path.to_owned()];
    while let Some(path) = open.pop() {
        if path.is_dir() {
            let entries = std::fs::read_dir(&path).into_iter().flatten().flatten();
            open.extend(entries.map(|entry| entry.path()));
        } else {
            newest = newest.max(modified(&path));
        }
    }
    newest
}
