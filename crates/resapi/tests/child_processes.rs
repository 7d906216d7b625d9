//! A resource's child processes, here without a guard.

use std::time::{Duration, Instant};

use resapi::codes::win32::{ERROR_FILE_NOT_FOUND, ERROR_INVALID_PARAMETER, ERROR_PROCESS_ABORTED, ERROR_TIMEOUT};
use resapi::process::{Exit, Signal};
use resapi::testing::{self, Outcome, WAIT};
use resapi::{Context, Failure, Process, Program, Progress, Property, ResourceType, Value};
use test_requirements::requires;

/// Runs the script Setup to its end, and then Server. Its `terminate` does nothing.
struct Shell(Context, Process);

impl Shell {
    fn script(&self, name: &str) -> Program {
        let text = |name| self.0.properties().text(name);
        Program::new(text("Shell")).arg("-c").arg(text(name)).account(text("Account")).env("WORD", "word")
    }
}

impl ResourceType for Shell {
    const NAME: &'static str = "Shell";
    const PROPERTIES: &'static [Property] = &[
        Property::text("Shell").or("sh"),
        Property::text("Account"),
        Property::text("Setup"),
        Property::text("Server"),
        Property::text("Check"),
        Property::text("Impatient"),
    ];

    fn open(context: Context) -> Result<Self, Failure> {
        Ok(Self(context.clone(), Process::new(&context)))
    }
    fn online(&self, progress: &Progress) -> Result<(), Failure> {
        self.script("Setup").run(&self.0, progress)?;
        self.1.start(&self.script("Server").stop_signal(Signal::Hangup), progress)
    }
    fn is_alive(&self) -> Result<(), Failure> {
        self.1.check()?;
        let output = self.script("Check").output(&self.0, self.timeout())?;
        assert_eq!((output.exit, output.text.as_str()), (Exit::Code(3), "word\nerror\n"));
        Ok(())
    }
    fn offline(&self, progress: &Progress) -> Result<(), Failure> {
        self.1.stop(self.timeout(), progress)
    }
    fn terminate(&self) {}
}

impl Shell {
    fn timeout(&self) -> Duration {
        if self.0.properties().text("Impatient").is_empty() { WAIT } else { Duration::from_millis(50) }
    }
}

/// Starts a grandchild, and writes its id and its own.
const FAMILY: &str = "sleep 600 & echo ids $! $$; wait";

fn open(properties: &[(&str, &str)]) -> testing::Resource {
    let properties: Vec<_> = properties.iter().map(|(name, text)| (*name, Value::Sz((*text).to_owned()))).collect();
    testing::open::<Shell>("shell", &properties).unwrap()
}

fn eventually<T>(what: &str, check: impl Fn() -> Option<T>) -> T {
    let started_at = Instant::now();
    loop {
        if let Some(result) = check() {
            return result;
        }
        assert!(started_at.elapsed() < WAIT, "{what}");
        std::thread::sleep(Duration::from_millis(5));
    }
}

fn logged_ids(resource: &testing::Resource) -> Vec<String> {
    let find = || resource.log().iter().find_map(|(_, line)| line.strip_prefix("sh: ids ").map(str::to_owned));
    eventually("the ids are logged", find).split(' ').map(str::to_owned).collect()
}

fn is_running(id: &str) -> bool {
    let state = std::process::Command::new("ps").args(["-o", "state=", "-p", id]).output().unwrap().stdout;
    state.trim_ascii().first().is_some_and(|state| *state != b'Z')
}

#[requires(procps)]
#[test]
fn processes_and_their_descendants_end_with_the_resource() {
    type End = fn(testing::Resource) -> Option<testing::Resource>;
    let terminate: End = |resource| Some(resource).inspect(testing::Resource::terminate);
    let offline: End = |resource| Some(resource).inspect(|resource| assert_eq!(resource.offline(), Outcome::Offline));
    for (script, end) in [("Server", terminate), ("Server", offline), ("Server", |_| None), ("Setup", terminate)] {
        let resource = open(&[(script, FAMILY)]);
        resource.start_online();
        assert!(script == "Setup" || resource.wait() == Outcome::Online);
        let ids = logged_ids(&resource);
        assert!(ids.iter().all(|id| is_running(id)));
        let resource = end(resource);
        assert!(!is_running(&ids[1]), "{script}");
        eventually("the grandchild ends", || (!is_running(&ids[0])).then_some(()));
        assert!(resource.is_none_or(|resource| !resource.has_logged("failed")));
    }
}

#[requires(procps)]
#[test]
fn stop_sends_the_chosen_signal_and_kills_after_the_timeout() {
    let check = |trap: &str, impatient: &str, logged: &str| {
        let resource = open(&[("Server", &format!("trap '{trap}' HUP; {FAMILY}")), ("Impatient", impatient)]);
        assert_eq!(resource.online(), Outcome::Online);
        let ids = logged_ids(&resource);
        assert_eq!(resource.offline(), Outcome::Offline);
        assert!(resource.has_logged(logged) && !is_running(&ids[1]), "{:?}", resource.log());
    };
    check("echo goodbye; exit", "", "sh: goodbye");
    check("", "yes", "sh did not stop within 50ms and is killed");
}

#[test]
fn an_exit_fails_the_resource_with_its_code_and_last_line() {
    let resource = open(&[("Server", &format!("trap 'echo no space >&2; exit 7' USR1; {FAMILY}"))]);
    assert_eq!(resource.online(), Outcome::Online);
    assert!(
        std::process::Command::new("sh")
            .args(["-c", "kill -USR1 $0", &logged_ids(&resource)[1]])
            .status()
            .unwrap()
            .success()
    );
    assert!(resource.wait_for_failure(WAIT) && !resource.is_alive());
    assert!(resource.has_logged("sh ended with exit code 7; its last line was: no space"), "{:?}", resource.log());
}

#[test]
fn failures_to_start_say_why() {
    for (name, text, code, logged) in [
        ("Setup", "echo broken; exit 2", ERROR_PROCESS_ABORTED, "sh ended with exit code 2; its last line was: broken"),
        ("Shell", "/no/such/shell", ERROR_FILE_NOT_FOUND, "/no/such/shell cannot be started"),
        ("Account", "no-such-user", ERROR_INVALID_PARAMETER, "this node has no account no-such-user"),
    ] {
        let resource = open(&[(name, text)]);
        assert_eq!((resource.online(), resource.error_code()), (Outcome::Failed, code));
        assert!(resource.has_logged(logged), "{:?}", resource.log());
    }
}

#[test]
fn a_program_runs_under_its_account_or_not_at_all() {
    let is_root = std::process::Command::new("id").arg("-u").output().unwrap().stdout == b"0\n";
    let resource =
        open(&[("Account", "nobody"), ("Setup", "echo as $(id -un) $USER; ! id -G | grep -qw 0"), ("Server", FAMILY)]);
    let (outcome, logged) = match is_root {
        true => (Outcome::Online, "sh: as nobody nobody"),
        false => (Outcome::Failed, "only root can use the account nobody"),
    };
    assert!(resource.online() == outcome && resource.has_logged(logged), "{:?}", resource.log());
}

#[test]
fn output_is_returned_unless_the_program_takes_too_long() {
    let resource = open(&[("Server", FAMILY), ("Check", "echo $WORD; echo error >&2; exit 3")]);
    assert!(resource.online() == Outcome::Online && resource.is_alive(), "{:?}", resource.log());
    let resource = open(&[("Server", FAMILY), ("Check", "sleep 600"), ("Impatient", "yes")]);
    assert!(resource.online() == Outcome::Online && !resource.is_alive());
    assert!(resource.has_logged(&format!("sh did not end within 50ms (error {ERROR_TIMEOUT}")), "{:?}", resource.log());
}
