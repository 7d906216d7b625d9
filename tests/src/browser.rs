//! Runs the scripts of `web-ui/e2e`, which drive the dashboard in Chromium.

use std::io::Read;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use crate::ground::Ground;
use crate::programs;

/// How long all steps may take together.
const LIMIT: Duration = Duration::from_secs(600);
/// Where a browser usually is; the variable CHROMIUM goes before.
const BROWSERS: [&str; 5] = [
    "/usr/bin/chromium",
    "/usr/bin/chromium-browser",
    "/usr/bin/google-chrome",
    "/usr/bin/google-chrome-stable",
    "/snap/bin/chromium",
];

/// What the scripts need and this machine lacks.
#[must_use]
pub fn missing_tool() -> Option<&'static str> {
    let named = std::env::var_os("CHROMIUM").is_some_and(|path| Path::new(&path).exists());
    let web = programs::root().join("web-ui");
    if !named && !BROWSERS.iter().any(|path| Path::new(path).exists()) {
        Some("chromium")
    } else if !web.join("dist/index.html").exists() || !web.join("node_modules/playwright-core").exists() {
        Some("the dashboard (cargo xtask web)")
    } else {
        None
    }
}

/// Runs a script of `web-ui/e2e` to its good end, and returns what it printed.
///
/// # Panics
/// If the script fails.
#[must_use]
pub fn run(ground: &Ground, script: &str, variables: &[(&str, &str)]) -> String {
    let mut command = Command::new("node");
    command.arg(format!("e2e/{script}")).current_dir(programs::root().join("web-ui")).envs(variables.iter().copied());
    // What the browser writes goes with the ground.
    command.env("TMPDIR", ground.path()).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let (is_good, text) = watched(command.spawn().expect("node can be started"));
    assert!(is_good, "{text}");
    text
}

/// Waits for the end of a process, not too long; the result is whether it ended well, and what it printed.
///
/// # Panics
/// If it cannot be waited for.
#[must_use]
pub fn watched(mut child: Child) -> (bool, String) {
    let read = |from: Option<Box<dyn Read + Send>>| {
        std::thread::spawn(move || {
            let mut bytes = Vec::new();
            // What cannot be read is missing in the message, nothing else.
            let _ = from.map(|mut from| from.read_to_end(&mut bytes));
            String::from_utf8_lossy(&bytes).into_owned()
        })
    };
    let out = read(child.stdout.take().map(|pipe| Box::new(pipe) as Box<dyn Read + Send>));
    let err = read(child.stderr.take().map(|pipe| Box::new(pipe) as Box<dyn Read + Send>));
    let begun = Instant::now();
    let ended = loop {
        match child.try_wait().expect("ours") {
            Some(status) => break Some(status),
            None if begun.elapsed() > LIMIT => {
                child.kill().expect("ours");
                child.wait().expect("ours");
                break None;
            }
            None => std::thread::sleep(Duration::from_millis(50)),
        }
    };
    let text = format!("{}{}", out.join().unwrap_or_default(), err.join().unwrap_or_default());
    (ended.is_some_and(|status| status.success()), text)
}
