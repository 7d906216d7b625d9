//! One node of a lab: the process of its Cluster service, and everything that belongs to it.
//!
//! A service and its monitors share a process group; guards and applications have their own. So "all processes of the
//! node" means the service's group plus those in the PID files. One task per service holds its standard input open (EOF
//! tells the service that the lab is gone) and waits for it to exit.

use std::net::IpAddr;
use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::pin::Pin;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use clusreg::VecMap;
use clusres::private;
use cluster_engine::{Level, Processes};
use futures_util::future::join_all;
use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::{AsyncBufReadExt, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use super::bench::{Bench, BenchState};
use super::folder::has_node;
use super::options::{LabError, Rebuild};
use super::rounds::Health;
use super::say;
use super::storage::StartSwitches;
use cluster_doors::service::{DATA_EXIT, ReadyLine};
use cluster_node::earlier;
use cluster_node::identity::FILE_NAME;
use cluster_node::process_files;

/// How long a service may take until it is ready; joining may wait for a quorum.
const READY_LIMIT: Duration = Duration::from_secs(75);
/// How much of a service's last words is shown when it does not start, in bytes.
const LAST_WORDS_BYTES: usize = 2000;

/// A node of a lab.
pub(super) struct Member {
    /// Its directory.
    pub(super) dir: PathBuf,
    pub(super) process: Process,
    /// What the service said when it was ready, last.
    pub(super) ready: Option<ReadyLine>,
    /// How many times it was started again.
    pub(super) restarts: u32,
    /// It was killed or stopped on purpose and stays down.
    pub(super) is_down_on_purpose: bool,
    /// Watches over its latest freeze.
    pub(super) frozen: Option<JoinHandle<()>>,
    /// The node knows which of its links are cut.
    pub(super) is_told_of_links: bool,
    /// Where the others listen, as the node was told.
    pub(super) told_addresses: VecMap<u32, String>,
    /// Why it did not start, or ended by itself.
    pub(super) trouble: Option<Trouble>,
    /// How its service is started the next time; once.
    pub(super) switches: StartSwitches,
    /// What the last round found.
    pub(super) health: Health,
}

/// Why a node does not run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Trouble {
    pub(super) text: String,
    /// What it has in its folder cannot be used.
    pub(super) is_data: bool,
}

impl Trouble {
    /// With what helps, if that is known.
    pub(super) fn with_advice(&self, name: &str) -> String {
        if !self.is_data {
            return self.text.clone();
        }
        let text = &self.text;
        format!(
            "{text}. `cluster lab start {name} --rebuild` rebuilds its store from the others; the old one is kept aside"
        )
    }
}

impl From<String> for Trouble {
    fn from(text: String) -> Trouble {
        Trouble { text, is_data: false }
    }
}

/// The process of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Process {
    /// It was started and is not ready yet.
    Starting(u32),
    /// It runs.
    Running(u32),
    /// It is frozen.
    Paused(u32),
    /// There is none.
    Stopped,
}

impl Member {
    pub(super) fn new(dir: PathBuf) -> Member {
        Member {
            dir,
            process: Process::Stopped,
            ready: None,
            restarts: 0,
            is_down_on_purpose: false,
            frozen: None,
            is_told_of_links: true,
            told_addresses: VecMap::new(),
            trouble: None,
            switches: StartSwitches::default(),
            health: Health::default(),
        }
    }

    /// Where its process files lie.
    pub(super) fn run_dir(&self) -> PathBuf {
        self.dir.join("run")
    }

    pub(super) fn process_id(&self) -> Option<u32> {
        match self.process {
            Process::Starting(id) | Process::Running(id) | Process::Paused(id) => Some(id),
            Process::Stopped => None,
        }
    }

    /// What clients see.
    pub(super) fn word(&self) -> &'static str {
        match self.process {
            Process::Starting(_) | Process::Running(_) => "running",
            Process::Paused(_) => "paused",
            Process::Stopped => "stopped",
        }
    }

    /// Its API, when it can be asked.
    pub(super) fn api(&self) -> Option<&str> {
        match self.process {
            Process::Running(_) => self.ready.as_ref().map(|ready| ready.api.as_str()),
            Process::Starting(_) | Process::Paused(_) | Process::Stopped => None,
        }
    }

    /// Signals every process of the node.
    pub(super) fn signal(&self, signal: Signal) {
        if let Some(group) = self.process_id().and_then(group_of) {
            // The group exists as long as the service is not waited for; gone meanwhile is fine.
            let _ = kill_process_group(group, signal);
        }
        for process in process_files::living(&self.run_dir()) {
            process.signal(signal);
        }
    }
}

pub(super) fn group_of(process_id: u32) -> Option<Pid> {
    i32::try_from(process_id).ok().filter(|number| *number > 1).and_then(Pid::from_raw)
}

/// Starts all nodes: those that have a cluster already at once, a new cluster with its first node. One that cannot start
/// is told, and the lab goes on with the others.
pub(super) async fn start_all(bench: &Arc<Bench>) -> Result<(), LabError> {
    let names = bench.names();
    let anew = match &bench.options.rebuild {
        Rebuild::Nobody | Rebuild::Damaged => None,
        Rebuild::Node(wanted) => {
            let found = cluster_api::names::find(names.iter(), wanted, |name| name);
            Some(found.ok_or_else(|| LabError::Unknown(wanted.clone(), names.join(", ")))?.clone())
        }
    };
    // What a lab that died has left behind.
    let run_dirs: Vec<PathBuf> = bench.state().members.values().map(Member::run_dir).collect();
    join_all(run_dirs.iter().map(|run_dir| earlier::end_orphan(run_dir))).await;

    let (known, new): (Vec<String>, Vec<String>) =
        names.into_iter().partition(|name| has_node(&bench.directory.join(name)));
    let at_once = known.iter().filter(|name| anew.as_ref() != Some(*name));
    let starts = at_once.map(|name| async move { (name.clone(), start(bench, name).await) });
    let mut failed: Vec<(String, Trouble)> =
        join_all(starts).await.into_iter().filter_map(|(name, started)| Some((name, started.err()?))).collect();

    if !known.is_empty() && failed.len() + usize::from(anew.is_some()) == known.len() {
        return Err(nobody(&failed));
    }
    let mut rebuilt: Vec<String> = anew.into_iter().collect();
    if bench.options.rebuild == Rebuild::Damaged {
        rebuilt.extend(failed.extract_if(.., |(_, trouble)| trouble.is_data).map(|(name, _)| name));
    }
    for name in &rebuilt {
        if let Some(member) = bench.state().members.get_mut(name) {
            member.switches.rebuild = true;
        }
    }
    // One after the other, so that their ids follow their names. The first of a new cluster forms it.
    for name in rebuilt.into_iter().chain(new) {
        match start(bench, &name).await {
            Ok(()) => {}
            Err(trouble) if known.is_empty() => return Err(LabError::Node { node: name, reason: trouble.text }),
            Err(trouble) => failed.push((name, trouble)),
        }
    }
    for (name, trouble) in failed {
        bench.tell_warning(format!("{name} does not run: {}", trouble.with_advice(&name)), Some(&name));
    }
    Ok(())
}

/// None of the nodes that are there can start.
fn nobody(failed: &[(String, Trouble)]) -> LabError {
    let mut reasons: Vec<String> = failed.iter().map(|(name, trouble)| format!("{name}: {}", trouble.text)).collect();
    if failed.iter().all(|(_, trouble)| trouble.is_data) {
        let advice = "no intact node is left to rebuild from; see what `cluster repair FOLDER` can save, or restore a copy of the folder";
        reasons.push(advice.into());
    }
    LabError::Nobody(reasons.join("; "))
}

/// Starts the service of a node and waits until it is ready.
///
/// # Errors
/// Why it is not; the member remembers it.
pub(super) async fn start(bench: &Arc<Bench>, name: &str) -> Result<(), Trouble> {
    let started = try_start(bench, name).await;
    if let Some(member) = bench.state().members.get_mut(name) {
        member.trouble = started.as_ref().err().cloned();
    }
    bench.bump();
    started
}

async fn try_start(bench: &Arc<Bench>, name: &str) -> Result<(), Trouble> {
    let mut child = spawn(bench, name)?;
    let process_id = child.id().ok_or("it ended at once".to_owned())?;
    let stdout = child.stdout.take().ok_or("its output cannot be read".to_owned())?;
    // From here on its end is seen, whatever happens below.
    let (told, ended) = oneshot::channel();
    tokio::spawn(watch(Arc::clone(bench), name.to_owned(), child, process_id, told));
    bench.bump();
    let mut lines = BufReader::new(stdout).lines();
    let line = match tokio::time::timeout(READY_LIMIT, lines.next_line()).await {
        Ok(Ok(Some(line))) => line,
        Ok(Ok(None) | Err(_)) => {
            let is_data = ended.await == Ok(true);
            return Err(Trouble { text: last_words(bench, name), is_data });
        }
        Err(_) => return Err(format!("it was not ready within {} s", READY_LIMIT.as_secs()).into()),
    };
    let ready: ReadyLine = serde_json::from_str(&line).map_err(|error| format!("it printed {line:?}: {error}"))?;
    {
        let mut state = bench.state();
        let member = state.members.get_mut(name).ok_or("it is not a node of this lab".to_owned())?;
        if member.process == Process::Starting(process_id) {
            member.process = Process::Running(process_id);
        }
        member.ready = Some(ready);
    }
    bench.bump();
    tokio::spawn(hear(Arc::clone(bench), name.to_owned(), process_id, lines));
    Ok(())
}

/// A service that starts over in the same process says once more where it listens. What else it prints goes nowhere, but
/// must not fill the pipe.
async fn hear(bench: Arc<Bench>, name: String, process_id: u32, mut lines: Lines<BufReader<ChildStdout>>) {
    while let Ok(Some(line)) = lines.next_line().await {
        let Ok(ready) = serde_json::from_str::<ReadyLine>(&line) else { continue };
        if let Some(member) = bench.state().members.get_mut(&name).filter(|m| m.process_id() == Some(process_id)) {
            member.ready = Some(ready);
            member.told_addresses.clear();
            member.is_told_of_links = false;
        }
        bench.bump();
    }
}

fn spawn(bench: &Bench, name: &str) -> Result<Child, String> {
    let mut state = bench.state();
    if state.is_ending {
        return Err("the lab is ending".into());
    }
    let options = options_of(bench, &state, name);
    let member = state.members.get_mut(name).ok_or("it is not a node of this lab")?;
    if member.process != Process::Stopped {
        return Err("it runs already".into());
    }
    let folder = member.dir.join("log");
    let words = |error: std::io::Error| format!("{}: {error}", folder.display());
    private::folder(&member.dir).and_then(|()| private::folder(&folder)).map_err(words)?;
    let errors =
        private::file().write(true).create(true).truncate(true).open(folder.join("service.err")).map_err(words)?;
    let (program, first) = bench.service.split_first().ok_or("no program is named")?;
    let child = Command::new(program)
        .args(first)
        .args(options)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(errors)
        .process_group(0)
        .spawn()
        .map_err(|error| format!("{}: {error}", program.to_string_lossy()))?;
    member.process = Process::Starting(child.id().unwrap_or(0));
    member.is_down_on_purpose = false;
    member.is_told_of_links = true;
    member.told_addresses.clear();
    member.switches = StartSwitches::default();
    Ok(child)
}

/// The address of a node on a network, by the numbers of both.
pub(super) fn address_on(network: u8, name: &str) -> IpAddr {
    let digits = name.trim_start_matches(|sign: char| !sign.is_ascii_digit());
    IpAddr::from([127, network, 0, digits.parse().unwrap_or(1)])
}

/// The options of a node's service.
fn options_of(bench: &Bench, state: &BenchState, name: &str) -> Vec<String> {
    let dir = bench.directory.join(name);
    let mut words: Vec<String> = vec!["--node".into(), name.into(), "--dir".into(), dir.display().to_string()];
    words.extend(["--shared".into(), bench.directory.join("shared").display().to_string()]);
    words.extend(["--parent-pipe".into(), "--lab".into()]);
    for network in bench.networks() {
        words.extend(["--interface".into(), format!("{}/16", address_on(network, name))]);
    }
    let switches = state.members.get(name).map(|member| member.switches).unwrap_or_default();
    if !has_node(&dir) || switches.rebuild {
        let others = state.members.iter().filter(|(other, _)| *other != name);
        let sponsors: Vec<String> =
            others.filter_map(|(_, member)| Some(member.ready.as_ref()?.peer.clone())).collect();
        if !sponsors.is_empty() {
            // Any member has the secret of the cluster.
            let others = state.members.iter().filter(|(other, _)| *other != name);
            let mut identities = others.map(|(_, member)| member.dir.join(FILE_NAME));
            if let Some(file) = identities.find(|file| file.exists()) {
                words.extend(["--secret-file".into(), file.display().to_string()]);
            }
            words.push("--join".into());
            words.extend(sponsors);
        } else if !switches.rebuild {
            let options = &bench.options;
            words.extend(["--form".into(), "--cluster-name".into(), options.cluster_name.clone()]);
            words.extend(["--heartbeat".into(), options.heartbeat_ms.to_string()]);
            words.extend(["--threshold".into(), options.threshold.to_string()]);
            words.extend(["--group-wait".into(), options.group_wait_s.to_string()]);
        }
    }
    for (other, id) in state.members.iter().filter_map(|(other, member)| Some((other, member.ready.as_ref()?.id))) {
        let is_cut = |from: &str, to: &str| state.cuts.contains(&(from.to_owned(), to.to_owned()));
        match (is_cut(other, name), is_cut(name, other)) {
            (true, true) => words.extend(["--lab-cut".into(), id.to_string()]),
            (true, false) => words.extend(["--lab-cut".into(), format!("{id}:in")]),
            (false, true) => words.extend(["--lab-cut".into(), format!("{id}:out")]),
            (false, false) => {}
        }
    }
    words.extend(switches.words());
    words
}

/// Waits for the end of a service, and starts it again when it crashed. One that was told to stop, by whomever, has done
/// what it should, and one whose data cannot be used would not start the next time either: `told` hears of that.
async fn watch(bench: Arc<Bench>, name: String, mut child: Child, process_id: u32, told: oneshot::Sender<bool>) {
    // `wait` would close the input, which tells the service that the lab ends.
    let input = child.stdin.take();
    let mut ends = bench.ends.subscribe();
    let early = tokio::select! {
        ended = child.wait() => Some(ended),
        () = async { drop(ends.wait_for(|ends| *ends).await) } => None,
    };
    drop(input);
    let ended = match early {
        Some(ended) => ended,
        None => child.wait().await,
    };
    let is_done = ended.as_ref().is_ok_and(std::process::ExitStatus::success);
    let is_data = ended.as_ref().is_ok_and(|status| status.code() == Some(i32::from(DATA_EXIT)));
    // A service that exits by itself has said why. One that is killed has not, and its file may hold anything.
    let reason = ended.as_ref().is_ok_and(|status| !status.success() && status.signal() != Some(Signal::KILL.as_raw()));
    let reason = reason.then(|| last_words(&bench, &name));
    let (is_on_purpose, was_ready, run_dir) = {
        let mut state = bench.state();
        let is_ending = state.is_ending;
        let Some(member) = state.members.get_mut(&name) else { return };
        let was_ready = member.process != Process::Starting(process_id);
        if member.process_id() == Some(process_id) {
            member.process = Process::Stopped;
            member.health = Health::default();
        }
        let is_on_purpose = member.is_down_on_purpose || is_ending;
        member.is_down_on_purpose |= is_done || is_data;
        if let Some(text) = reason.clone().filter(|_| !is_on_purpose) {
            member.trouble = Some(Trouble { text, is_data });
        }
        (is_on_purpose, was_ready, member.run_dir())
    };
    // Nobody waits for it when the service had been ready.
    let _ = told.send(is_data);
    bench.bump();
    if is_on_purpose {
        return;
    }
    if is_done {
        let text = format!("the Cluster service of {name} was stopped; `cluster node start {name}` starts it again");
        return bench.tell(text, Some(&name));
    }
    // Whoever started it reports that.
    if is_data && !was_ready {
        return;
    }
    let status = ended.map_or_else(|error| error.to_string(), |status| status.to_string());
    let pause = bench.options.recover_after.filter(|_| !is_data);
    let mut text = format!("the Cluster service of {name} ended ({status})");
    text.extend(reason.as_ref().map(|reason| format!(": {reason}")));
    text.extend(pause.map(|pause| format!("; it is started again in {} s", pause.as_secs())));
    if reason.is_some() && was_ready {
        say!("{text}");
    }
    bench.tell_processes(Level::Warning, text, &name, Processes::Ended);
    let Some(pause) = pause else { return };
    tokio::time::sleep(pause).await;
    {
        let mut state = bench.state();
        let is_ending = state.is_ending;
        let Some(member) = state.members.get_mut(&name) else { return };
        if is_ending || member.is_down_on_purpose || member.process != Process::Stopped {
            return;
        }
        member.restarts += 1;
    }
    // A frozen leftover would keep the new life waiting.
    for process in process_files::living(&run_dir) {
        process.signal(Signal::CONT);
    }
    match start_again(&bench, &name).await {
        Ok(()) => {
            let text = format!("the Cluster service of {name} was started again");
            bench.tell_processes(Level::Information, text, &name, Processes::Running);
        }
        Err(trouble) => {
            bench.tell_warning(format!("{name} was not started again: {}", trouble.with_advice(&name)), Some(&name));
        }
    }
}

/// [`start`] with a type that has a name: a service's watcher starts it again, and the start makes a new watcher.
fn start_again<'a>(
    bench: &'a Arc<Bench>,
    name: &'a str,
) -> Pin<Box<dyn Future<Output = Result<(), Trouble>> + Send + 'a>> {
    Box::pin(start(bench, name))
}

fn last_words(bench: &Bench, name: &str) -> String {
    let path = bench.directory.join(name).join("log").join("service.err");
    let text = std::fs::read(&path).unwrap_or_default();
    exit_reason(&String::from_utf8_lossy(&text))
        .unwrap_or_else(|| format!("it exited without output; see {}", path.display()))
}

/// From a service's error output: its last panic without the backtrace, or else the end.
fn exit_reason(output: &str) -> Option<String> {
    let reason = match output.rfind("panicked at ") {
        Some(start) => output[start..].lines().take(2).collect::<Vec<_>>().join(" "),
        None => output.trim().trim_start_matches("cluster-svc: ").to_owned(),
    };
    let start =
        (reason.len().saturating_sub(LAST_WORDS_BYTES)..reason.len()).find(|at| reason.is_char_boundary(*at))?;
    Some(reason[start..].to_owned())
}

#[cfg(test)]
mod tests {
    use super::exit_reason;

    #[test]
    fn a_panic_is_reported_without_its_backtrace() {
        let output = "thread 'main' panicked at src/a.rs:1:2:\nit holds\nstack backtrace:\n   0: main\n";
        assert_eq!(exit_reason(output).as_deref(), Some("panicked at src/a.rs:1:2: it holds"));
        assert_eq!(exit_reason("cluster-svc: the disk is full\n").as_deref(), Some("the disk is full"));
        assert_eq!(exit_reason(" \n"), None);
    }
}
