//! A lab as a user starts one: `cluster up`, a process with processes below it. However a test ends, nothing of its lab
//! stays behind, and a test that ends well has proved it.

use std::io::{BufRead, BufReader};
use std::ops::Deref;
use std::path::Path;
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process};

use crate::ground::Ground;
use crate::processes::{self, Process};
use crate::programs;
use crate::rest::Rest;

/// How long a lab may take until it prints its address.
const READY_LIMIT: Duration = Duration::from_secs(120);
/// How long it may take to end when it is told to.
const END_LIMIT: Duration = Duration::from_secs(30);
/// How long its nodes may take to end when it was killed: they stop in an orderly way first.
const ORPHANS_LIMIT: Duration = Duration::from_secs(30);
/// How often it is looked.
const LOOK_INTERVAL: Duration = Duration::from_millis(20);

/// A running lab; everything of [`Rest`] is asked at its address.
pub struct Lab {
    child: Child,
    rest: Rest,
    /// The directory as the processes write it.
    directory: String,
    /// The lines that it printed until it was ready.
    told: Vec<String>,
    /// What is left of it is somebody else's business.
    is_left: bool,
}

impl Deref for Lab {
    type Target = Rest;
    fn deref(&self) -> &Rest {
        &self.rest
    }
}

impl Lab {
    /// `cluster up` with so many nodes in the lab directory of the ground. What is there already is started again.
    ///
    /// # Panics
    /// When it does not become ready; then nothing of it is left either.
    #[must_use]
    pub fn up(ground: &Ground, nodes: u32) -> Lab {
        let mut command = Command::new(programs::cluster());
        command.args(["up", "--port", "0", "--nodes", &nodes.to_string(), "--dir"]).arg(ground.lab_dir());
        Lab::start(ground, command)
    }

    /// `cluster demo`, with the sample groups.
    ///
    /// # Panics
    /// When it does not become ready.
    #[must_use]
    pub fn demo(ground: &Ground) -> Lab {
        let mut command = Command::new(programs::cluster());
        command.args(["demo", "--port", "0", "--dir"]).arg(ground.lab_dir());
        Lab::start(ground, command)
    }

    /// Any command that is a lab in the lab directory of the ground and prints what `cluster up` prints.
    ///
    /// # Panics
    /// When it does not become ready.
    #[must_use]
    pub fn start(ground: &Ground, command: Command) -> Lab {
        Lab::start_in(ground, &ground.lab_dir(), command)
    }

    /// The same in another directory.
    ///
    /// # Panics
    /// When it does not become ready.
    #[must_use]
    pub fn start_in(ground: &Ground, directory: &Path, mut command: Command) -> Lab {
        let _ = std::fs::create_dir_all(directory);
        let directory = directory.canonicalize().expect("the lab directory").display().to_string();
        let spawned = command.env("XDG_STATE_HOME", ground.state()).stdin(Stdio::null()).stdout(Stdio::piped()).spawn();
        let mut child = spawned.unwrap_or_else(|error| panic!("{command:?}: {error}"));
        let output = child.stdout.take().expect("piped");
        let (line, lines) = mpsc::channel();
        // Reads to the end, so that the pipe never fills.
        std::thread::spawn(move || {
            BufReader::new(output).lines().map_while(Result::ok).for_each(|text| drop(line.send(text)));
        });
        let mut lab = Lab { child, rest: Rest::new(""), directory, told: Vec::new(), is_left: false };
        let begun = Instant::now();
        loop {
            match lines.recv_timeout(READY_LIMIT.saturating_sub(begun.elapsed())) {
                Ok(text) if text.starts_with("Ctrl-C") => break,
                Ok(text) => lab.told.push(text),
                Err(error) => panic!("the lab is not ready ({error}); it said {:?}", lab.told),
            }
        }
        let url = lab.told.iter().find_map(|text| text.strip_prefix("Wolfden lab: ")?.split_once(" at "));
        let (_, url) = url.unwrap_or_else(|| panic!("no address in {:?}", lab.told));
        lab.rest = Rest::new(url);
        lab
    }

    /// What it printed until it was ready.
    #[must_use]
    pub fn told(&self) -> &[String] {
        &self.told
    }

    /// The link to the dashboard that it printed; it is good once.
    ///
    /// # Panics
    /// When it printed none.
    #[must_use]
    pub fn dashboard(&self) -> &str {
        let link = self.told.iter().find_map(|text| text.strip_prefix("dashboard: "));
        link.unwrap_or_else(|| panic!("no link in {:?}", self.told))
    }

    /// The number of its own process.
    #[must_use]
    pub fn process(&self) -> i32 {
        i32::try_from(self.child.id()).unwrap_or(0)
    }

    /// The living processes of the lab, itself included.
    #[must_use]
    pub fn processes(&self) -> Vec<Process> {
        processes::of(&self.directory)
    }

    /// Ends it as Ctrl-C does; it must end well, and nothing of it may be left.
    ///
    /// # Panics
    /// When something is left.
    pub fn end(mut self) {
        signal(self.process(), Signal::TERM);
        let begun = Instant::now();
        let status = loop {
            match self.child.try_wait().expect("ours") {
                Some(status) => break status,
                None => assert!(begun.elapsed() < END_LIMIT, "the lab does not end: {:?}", self.processes()),
            }
            std::thread::sleep(LOOK_INTERVAL);
        };
        assert!(status.success(), "the lab ended with {status}");
        assert_eq!(self.processes(), [], "left behind");
        // A service survives a panic in a request or a command, so no test would notice one otherwise.
        for node in std::fs::read_dir(&self.directory).into_iter().flatten().flatten() {
            let errors = std::fs::read_to_string(node.path().join("log/service.err")).unwrap_or_default();
            assert!(!errors.contains("panicked at"), "{}: {errors}", node.path().display());
        }
    }

    /// Kills the lab itself and leaves its nodes alone. They end by themselves, some time.
    ///
    /// # Panics
    /// When it cannot be killed.
    pub fn leave(mut self) {
        self.child.kill().expect("ours");
        self.child.wait().expect("ours");
        self.is_left = true;
    }

    /// Closes the terminal of the lab, and does not wait for its end.
    pub fn hang_up(mut self) {
        signal(self.process(), Signal::HUP);
        self.is_left = true;
    }

    /// Kills everything at once, the lab and all processes of its nodes.
    ///
    /// # Panics
    /// When something does not end.
    pub fn cut_power(self) {
        let begun = Instant::now();
        loop {
            let left = self.processes();
            if left.is_empty() {
                return;
            }
            assert!(begun.elapsed() < END_LIMIT, "still there after it was killed: {left:?}");
            left.iter().for_each(|process| signal(process.id, Signal::KILL));
        }
    }

    /// Kills the lab itself; its nodes have to end by themselves.
    ///
    /// # Panics
    /// When something of it does not end.
    pub fn kill(mut self) {
        self.child.kill().expect("ours");
        self.child.wait().expect("ours");
        let begun = Instant::now();
        while !self.processes().is_empty() {
            assert!(begun.elapsed() < ORPHANS_LIMIT, "still there after the lab was killed: {:?}", self.processes());
            std::thread::sleep(LOOK_INTERVAL);
        }
    }
}

/// Runs the `cluster` command against the lab of the ground, which it finds by itself.
///
/// # Panics
/// When it cannot be started.
#[must_use]
pub fn command(ground: &Ground, words: &[&str]) -> Output {
    let mut command = Command::new(programs::cluster());
    command.args(words).env("XDG_STATE_HOME", ground.state()).env_remove("CLUSTER_ENDPOINT");
    command.output().expect("the command can be started")
}

impl Drop for Lab {
    fn drop(&mut self) {
        if self.is_left {
            return;
        }
        // Ended already when all went well.
        let _ = self.child.kill();
        let _ = self.child.wait();
        for process in self.processes() {
            signal(process.id, Signal::KILL);
        }
    }
}

/// Signals one process; one that is gone is fine.
pub fn signal(process: i32, signal: Signal) {
    if let Some(pid) = Pid::from_raw(process).filter(|_| process > 1) {
        let _ = kill_process(pid, signal);
    }
}

/// The run directory of a node of the ground's lab, for `cluster_node::process_files`.
#[must_use]
pub fn run_dir(ground: &Ground, node: &str) -> std::path::PathBuf {
    let lab: &Path = &ground.lab_dir();
    lab.join(node).join("run")
}
