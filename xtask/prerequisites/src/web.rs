//! Builds the dashboard and its simulator into `web-ui/dist`. `root` is always the folder of the
//! workspace.
//!
//! Rewriting a file in `dist` makes cargo link `cluster` again, so nothing is written while it is
//! up to date.

use std::path::Path;
use std::process::Command;
use std::time::SystemTime;
use std::{fs, io};

use crate::commands::{cargo, run};
use crate::{WASM_TARGET, target_dir};

/// The output of the simulator's background build. The file is locked while that build runs, and
/// removed when any build of the simulator succeeds. The dashboard's server derives the state of
/// the build from it.
pub const SIMULATOR_LOG: &str = "web-ui/generated/simulator.log";
const SIMULATOR: &str = "engine.wasm";

/// What vite reads, relative to `web-ui`, apart from `public`.
const SOURCES: [&str; 10] = [
    "../docs/reference/scenario-language.md",
    "../examples/scenarios",
    "src",
    "commands.json",
    "index.html",
    "package.json",
    "package-lock.json",
    "vite.config.ts",
    "svelte.config.js",
    "tsconfig.json",
];
/// `npm run build` writes this file last, so an interrupted build counts as stale.
const LAST_OUTPUT: &str = "dist/report.js";

/// Builds the page, unless it is up to date.
///
/// # Errors
/// If npm fails.
pub fn build_page(root: &Path) -> io::Result<()> {
    let web = root.join("web-ui");
    install_packages(&web)?;

    // A new simulator needs no new page, because `build_simulator` puts it into `dist` too.
    let public = fs::read_dir(web.join("public"))?.flatten().map(|entry| entry.path());
    let public = public.filter(|path| !path.ends_with(SIMULATOR));
    let sources = SOURCES.iter().map(|source| web.join(source)).chain(public);
    let last_change = sources.filter_map(|source| latest_mtime(&source)).max();
    if latest_mtime(&web.join(LAST_OUTPUT)) < last_change {
        run(&mut npm(&web, "run --silent build"))?;
    }
    Ok(())
}

/// Builds the WebAssembly module. Call this after [`build_page`], which empties `dist`.
///
/// # Errors
/// If cargo fails, or the module cannot be copied.
pub fn build_simulator(root: &Path) -> io::Result<()> {
    let mut build = cargo();
    build.current_dir(root).args(["rustc", "--locked", "--package", "wolfden-browser-sim"]);
    build.args(["--profile", "wasm", "--target", WASM_TARGET]);
    // Cargo skips link-time optimization for a library that is also built as an rlib, so ask for
    // the cdylib alone.
    build.args(["--lib", "--crate-type", "cdylib"]);
    // Without this, the linker pads the target of every call to five bytes.
    build.args(["--", "-Clink-arg=--compress-relocations"]);
    run(&mut build)?;

    let built = target_dir(root).join(WASM_TARGET).join("wasm/wolfden_browser_sim.wasm");
    // Vite's development server, the unit tests and later builds of the page take the module from
    // `public`.
    for folder in ["web-ui/public", "web-ui/dist"] {
        copy_if_changed(&built, &root.join(folder).join(SIMULATOR)).map_err(|error| {
            io::Error::other(format!("cannot copy {} to {folder}: {error}", built.display()))
        })?;
    }

    match fs::remove_file(root.join(SIMULATOR_LOG)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// Installs what the lock file of this npm package names, unless that has been done.
///
/// # Errors
/// If npm fails.
pub fn install_packages(package: &Path) -> io::Result<()> {
    let installed_at = latest_mtime(&package.join("node_modules/.package-lock.json"));
    if installed_at < latest_mtime(&package.join("package-lock.json")) {
        // With NODE_ENV=production, npm would otherwise leave out the build tools.
        run(&mut npm(
            package,
            "ci --include=dev --no-audit --no-fund --no-progress --loglevel=error",
        ))?;
    }
    Ok(())
}

/// npm in the folder of a package, with arguments separated by spaces.
pub fn npm(package: &Path, arguments: &str) -> Command {
    let mut npm = Command::new("npm");
    npm.current_dir(package).args(arguments.split(' '));
    npm
}

fn copy_if_changed(from: &Path, to: &Path) -> io::Result<()> {
    let content = fs::read(from)?;
    if fs::read(to).is_ok_and(|existing| existing == content) {
        return Ok(());
    }
    fs::write(to, content)
}

/// The latest change of a file, or of a folder and everything in it; `None` if it does not exist.
fn latest_mtime(path: &Path) -> Option<SystemTime> {
    let own_mtime = path.metadata().and_then(|metadata| metadata.modified()).ok();
    let entries = fs::read_dir(path).into_iter().flatten().flatten();
    entries.map(|entry| latest_mtime(&entry.path())).fold(own_mtime, Option::max)
}
