//! The page in a real browser: against a real lab with the sample groups, without any service, and with many of everything. The
//! steps are in `web-ui/e2e`.

use std::io::Read;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use serde_json::Value;
use wolfden_tests::ground::Ground;
use wolfden_tests::lab::Lab;
use wolfden_tests::machines::{self, Network};
use wolfden_tests::{figure, missing, programs};

use super::another_secret;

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

#[test]
fn the_dashboard_shows_and_drives_a_demo() {
    if !has_browser() {
        return;
    }
    let ground = Ground::new();
    let lab = Lab::demo(&ground);
    // Other tests want the processor too; alone a newcomer has to have his answer after 20 s.
    let text = run(&ground, "dashboard.mjs", &[("WOLFDEN_URL", lab.dashboard()), ("WOLFDEN_NEWCOMER_MS", "60000")]);
    summary("dashboard in a browser", &text);
    if let Some(line) = text.lines().find(|line| line.contains("a newcomer: ")) {
        figure(line.trim());
    }
    lab.end();
}

#[test]
fn without_a_service_the_page_is_a_playground() {
    if !has_browser() {
        return;
    }
    // Other tests want the processor too; alone it has to be 500.
    let text = run(&Ground::new(), "playground.mjs", &[("WOLFDEN_PAINT_MS", "2000")]);
    summary("playground in a browser", &text);
    let paint = text.lines().find(|line| line.contains("first paint")).expect("it is measured");
    figure(&format!("playground: {}", paint.trim()));
}

#[test]
fn the_page_keeps_up_with_a_crowd() {
    if !has_browser() {
        return;
    }
    // Other tests want the processor too; alone it has to be 30.
    let text = run(&Ground::new(), "crowd.mjs", &[("WOLFDEN_FRAMES", "8")]);
    figure(&format!("the page: {}", text.lines().find(|line| line.contains("frames/s")).expect("it is measured")));
}

/// The link that `cluster --cluster https://... dashboard` prints, on a computer that is no node.
#[test]
fn the_dashboard_of_a_cluster_on_the_network_opens_over_https() {
    if !has_browser() {
        return;
    }
    if let Some(obstacle) = machines::obstacle() {
        return missing(&obstacle);
    }
    let ground = Ground::new();
    let network = Network::new(ground.path());
    let nodes = another_secret::cluster(&network, 2);
    let token = nodes[0].ok("cluster token");
    let link = format!("CLUSTER_TOKEN={} cluster --cluster https://10.0.0.2:7820 dashboard", token.trim());
    let link = network.switch.ok(&link);
    let key = "openssl x509 -in /var/lib/wolfden/node/authority.pem -noout -pubkey | openssl pkey -pubin -outform der | \
               openssl dgst -sha256 -binary | base64";
    let key = nodes[0].ok(key);
    let script = format!("cd {}; exec node e2e/network.mjs", programs::root().join("web-ui").display());
    let mut browser = network.switch.command(&script);
    browser.env("WOLFDEN_URL", link.trim()).env("WOLFDEN_AUTHORITY", key.trim()).env("TMPDIR", ground.path());
    let browser = browser.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("a shell");
    let (is_good, text) = watched(browser);
    assert!(is_good, "{text}");
    summary("dashboard over https", &text);
}

/// Is there everything that it takes? Says what is missing.
fn has_browser() -> bool {
    let named = std::env::var_os("CHROMIUM").is_some_and(|path| Path::new(&path).exists());
    let lacks = if !named && !BROWSERS.iter().any(|path| Path::new(path).exists()) {
        "chromium"
    } else if Command::new("node").arg("--version").output().is_err() {
        "node"
    } else if !programs::root().join("web-ui/node_modules/playwright-core").exists() {
        "playwright-core (npm ci in web-ui)"
    } else {
        return true;
    };
    missing(lacks);
    false
}

/// Runs a script of `web-ui/e2e` to its good end, and returns what it printed.
fn run(ground: &Ground, script: &str, variables: &[(&str, &str)]) -> String {
    let mut command = Command::new("node");
    command.arg(format!("e2e/{script}")).current_dir(programs::root().join("web-ui")).envs(variables.iter().copied());
    // What the browser writes goes with the ground.
    command.env("TMPDIR", ground.path()).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let (is_good, text) = watched(command.spawn().expect("node can be started"));
    assert!(is_good, "{text}");
    text
}

/// The count of the steps: all have passed.
fn summary(what: &str, text: &str) {
    let summary = text.lines().rev().find(|line| line.contains(" passed, ")).expect("the steps are counted");
    figure(&format!("{what}: {summary}"));
    assert!(summary.ends_with(" 0 failed") && !summary.starts_with("0 "), "{text}");
}

/// Waits for the end of a process, not too long; the result is whether it ended well, and what it printed.
fn watched(mut child: Child) -> (bool, String) {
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

/// Browsers ask for compressed answers. The lab's own events belong to these, too: without them a node that was killed looks as if it had
/// never run.
#[test]
fn a_page_hears_what_the_lab_has_done() {
    let ground = Ground::new();
    let lab = Lab::up(&ground, 2);
    lab.press("n2", "kill");
    let answer = lab.send("GET", "/api/v1/events?limit=1000", None, &[("accept-encoding", "gzip")]);
    let killed = |event: &Value| event["Node"] == "lab" && event["Change"]["To"] == "stopped";
    assert!(answer.body.as_array().is_some_and(|events| events.iter().any(killed)), "{}", answer.text);
    // `cluster events` asks for a level.
    for (level, is_told) in [("information", true), ("error", false)] {
        let events = lab.get(&format!("/events?consistent=false&level={level}"));
        assert_eq!(events.as_array().is_some_and(|events| events.iter().any(killed)), is_told, "{events}");
    }
    lab.end();
}
