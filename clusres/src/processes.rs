//! Process information from the OS: start times, and which processes are related.
//!
//! PIDs are reused, but a PID plus a start time is unique. A daemon leaves its process group and session, closes its
//! inherited files and loses its parent. It keeps two things, both visible in `/proc` on Linux:
//!
//! - the *environment* that it was started with, which its children inherit unless it is cleared;
//! - an *ancestor*: below a guard an orphan becomes a child of the guard (see [`crate::guard`]).
//!
//! Other systems restrict this information; nothing is found there.

use std::collections::BTreeSet;
use std::fs;

/// A live process's start time in the system's format, useful only for comparison. `None` if it has exited, whether or
/// not it has been reaped.
#[cfg(target_os = "linux")]
#[must_use]
pub fn birth(number: i32) -> Option<String> {
    Facts::read(number).map(|facts| facts.birth)
}

/// A live process's start time in the system's format, useful only for comparison.
#[cfg(not(target_os = "linux"))]
#[must_use]
pub fn birth(number: i32) -> Option<String> {
    let output = std::process::Command::new("ps").args(["-o", "lstart=", "-p", &number.to_string()]).output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    (!text.is_empty()).then_some(text)
}

/// The live processes that were started with this environment variable and one of these values.
#[must_use]
pub fn started_with(variable: &str, values: &[&[u8]]) -> BTreeSet<i32> {
    let has = |number: &i32| {
        let environment = fs::read(format!("/proc/{number}/environ")).unwrap_or_default();
        let mut entries = environment.split(|byte| *byte == 0);
        entries.any(|entry| {
            let value = entry.strip_prefix(variable.as_bytes()).and_then(|rest| rest.strip_prefix(b"="));
            value.is_some_and(|value| values.contains(&value))
        })
    };
    all().filter(has).collect()
}

/// These processes and all their live descendants.
#[must_use]
pub fn families(mut members: BTreeSet<i32>) -> BTreeSet<i32> {
    if members.is_empty() {
        return members;
    }
    let mut others: Vec<Facts> = all().filter_map(Facts::read).collect();
    loop {
        let before = others.len();
        others.retain(|other| !members.contains(&other.parent) || !members.insert(other.number));
        if others.len() == before {
            return members;
        }
    }
}

/// The live children of a process.
#[must_use]
pub fn children(parent: i32) -> Vec<i32> {
    all().filter_map(Facts::read).filter(|facts| facts.parent == parent).map(|facts| facts.number).collect()
}

/// The numbers of all processes.
fn all() -> impl Iterator<Item = i32> {
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok())
}

/// What `/proc` says of a living process.
struct Facts {
    number: i32,
    parent: i32,
    #[cfg(target_os = "linux")]
    birth: String,
}

impl Facts {
    fn read(number: i32) -> Option<Facts> {
        let stat = fs::read_to_string(format!("/proc/{number}/stat")).ok()?;
        // The program's name in parentheses may hold anything, so count from its end: state, parent, and the birth 18 fields
        // later.
        let mut fields = stat.rsplit_once(')')?.1.split_ascii_whitespace();
        let state = fields.next()?;
        let parent = fields.next()?.parse().ok()?;
        let has_ended = state == "Z" || state == "X";
        (!has_ended).then(|| Facts {
            number,
            parent,
            #[cfg(target_os = "linux")]
            birth: fields.nth(17).unwrap_or_default().to_owned(),
        })
    }
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;
    use std::io::{BufRead, BufReader};
    use std::process::{Command, Stdio};

    #[test]
    fn a_process_is_known_by_its_environment_and_its_ancestors() {
        let me = i32::try_from(std::process::id()).expect("a process number");
        // The grandchild has an empty environment.
        let script = "env -i sh -c 'echo $$; exec sleep 600'; true";
        let mut shell = Command::new("sh");
        shell.args(["-c", script]).env("WOLFDEN_TEST_MARK", "a mark").stdout(Stdio::piped());
        let mut shell = shell.spawn().expect("sh exists");
        let number = i32::try_from(shell.id()).expect("a process number");
        let mut line = String::new();
        BufReader::new(shell.stdout.take().expect("piped")).read_line(&mut line).expect("it speaks");
        let cleared: i32 = line.trim().parse().expect("a number");

        let marked = started_with("WOLFDEN_TEST_MARK", &[b"another", b"a mark"]);
        assert_eq!(marked, BTreeSet::from([number]));
        assert!(started_with("WOLFDEN_TEST_MARK", &[b"a"]).is_empty() && started_with("MARK", &[b"a mark"]).is_empty());
        let family = families(marked);
        assert!(family.contains(&number) && family.contains(&cleared) && !family.contains(&me), "{family:?}");
        assert!(children(me).contains(&number) && !children(me).contains(&cleared));
        assert!(birth(number).is_some() && birth(cleared).is_some());

        for member in family.into_iter().filter_map(rustix::process::Pid::from_raw) {
            // Some may have ended when another one did.
            let _ = rustix::process::kill_process(member, rustix::process::Signal::KILL);
        }
        shell.wait().expect("ours");
        assert_eq!(birth(number), None);
    }
}
