//! A stand-in's behaviour, set in the file `behaviour`: one word and one number per line. The lines
//! after `node NAME` hold for that node only. Read on every call, and replaced atomically by the
//! scenario runner, or by the stand-in when it counts a failure.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

/// While this file is there the resource is not alive.
pub const FAIL_FILE: &str = "fail";
/// If this file is there, the next LooksAlive removes it and aborts the process.
pub const CRASH_FILE: &str = "crash";
/// The name of the settings file.
const BEHAVIOUR_FILE: &str = "behaviour";
/// Held while the file is read, changed and replaced.
const LOCK_FILE: &str = "behaviour.lock";

/// The delays and faults prescribed for a stand-in resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Behaviour {
    /// How long Online takes.
    pub online_ms: u64,
    /// How long Offline takes.
    pub offline_ms: u64,
    /// How many more times Online fails; `u32::MAX`: always.
    pub fail_online: u32,
    /// How many more times Offline fails.
    pub fail_offline: u32,
    /// How many more times LooksAlive fails.
    pub fail_looks_alive: u32,
    /// How many more times IsAlive fails.
    pub fail_is_alive: u32,
    /// Online never reports.
    pub hangs_online: bool,
    /// Offline never reports.
    pub hangs_offline: bool,
    /// LooksAlive never returns.
    pub hangs_looks_alive: bool,
    /// IsAlive never returns.
    pub hangs_is_alive: bool,
    /// Open fails.
    pub cannot_open: bool,
}

impl Default for Behaviour {
    /// The same behaviour as an ordinary resource has in the simulator.
    fn default() -> Behaviour {
        Behaviour {
            online_ms: 5,
            offline_ms: 5,
            fail_online: 0,
            fail_offline: 0,
            fail_looks_alive: 0,
            fail_is_alive: 0,
            hangs_online: false,
            hangs_offline: false,
            hangs_looks_alive: false,
            hangs_is_alive: false,
            cannot_open: false,
        }
    }
}

/// The behaviour of a resource on each node. Failures are counted across all nodes, except that a
/// node that was singled out counts by itself, as in the simulator.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Behaviours {
    common: Behaviour,
    by_node: BTreeMap<String, Behaviour>,
}

impl Behaviours {
    /// The behaviour that applies on a node.
    pub fn on(&mut self, node: &str) -> &mut Behaviour {
        self.by_node.get_mut(node).unwrap_or(&mut self.common)
    }

    /// Changes the behaviour on these nodes; with none, on every node.
    pub fn change(&mut self, nodes: &[String], change: impl Fn(&mut Behaviour)) {
        if nodes.is_empty() {
            change(&mut self.common);
            for behaviour in self.by_node.values_mut() {
                change(behaviour);
            }
            self.by_node.retain(|_, behaviour| *behaviour != self.common);
        }
        for node in nodes {
            change(self.by_node.entry(node.clone()).or_insert(self.common));
        }
    }
}

/// The file that is locked while the resource of this folder is online on a node.
#[must_use]
pub fn running_lock_path(folder: &Path, node: &str) -> PathBuf {
    folder.join(format!("{node}.runs"))
}

/// Whether the resource of this folder is really online on this node, whatever the cluster
/// believes. Used by the scenario runner.
///
/// # Errors
/// File system errors.
pub fn is_running_on(folder: &Path, node: &str) -> io::Result<bool> {
    let file = match File::open(running_lock_path(folder, node)) {
        Ok(file) => file,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        Err(error) => return Err(error),
    };

    match file.try_lock() {
        Ok(()) => Ok(false),
        Err(fs::TryLockError::WouldBlock) => Ok(true),
        Err(fs::TryLockError::Error(error)) => Err(error),
    }
}

/// Reads the behaviour from its file; the default if there is none.
///
/// # Errors
/// File system errors, or `InvalidData` for a malformed line.
pub fn read(folder: &Path) -> io::Result<Behaviours> {
    match fs::read_to_string(folder.join(BEHAVIOUR_FILE)) {
        Ok(text) => parse(&text),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Behaviours::default()),
        Err(error) => Err(error),
    }
}

/// Updates the file under a lock, and returns the result of `change`.
///
/// # Errors
/// Those of [`read`].
pub fn update<T>(folder: &Path, change: impl FnOnce(&mut Behaviours) -> T) -> io::Result<T> {
    let lock =
        File::options().create(true).truncate(false).write(true).open(folder.join(LOCK_FILE))?;
    lock.lock()?;

    let before = read(folder)?;
    let mut behaviours = before.clone();
    let result = change(&mut behaviours);

    if behaviours != before {
        let new = folder.join("behaviour.new");
        fs::write(&new, serialize(&behaviours))?;
        fs::rename(&new, folder.join(BEHAVIOUR_FILE))?;
    }
    Ok(result)
}

fn parse(text: &str) -> io::Result<Behaviours> {
    let mut behaviours = Behaviours::default();
    let mut behaviour = &mut behaviours.common;
    for line in text.lines() {
        let invalid_line = || {
            io::Error::new(
                io::ErrorKind::InvalidData,
                format!("'{line}' is not a valid setting of a stand-in resource"),
            )
        };
        let (key, value) = line.split_once(' ').ok_or_else(invalid_line)?;
        if key == "node" {
            behaviour = behaviours.by_node.entry(value.to_owned()).or_default();
            continue;
        }

        let number: u64 = value.parse().map_err(|_| invalid_line())?;
        let times = u32::try_from(number).unwrap_or(u32::MAX);
        match key {
            "online-ms" => behaviour.online_ms = number,
            "offline-ms" => behaviour.offline_ms = number,
            "fail-online" => behaviour.fail_online = times,
            "fail-offline" => behaviour.fail_offline = times,
            "fail-looks-alive" => behaviour.fail_looks_alive = times,
            "fail-is-alive" => behaviour.fail_is_alive = times,
            "hangs-online" => behaviour.hangs_online = number != 0,
            "hangs-offline" => behaviour.hangs_offline = number != 0,
            "hangs-looks-alive" => behaviour.hangs_looks_alive = number != 0,
            "hangs-is-alive" => behaviour.hangs_is_alive = number != 0,
            "cannot-open" => behaviour.cannot_open = number != 0,
            _ => return Err(invalid_line()),
        }
    }
    Ok(behaviours)
}

fn serialize(behaviours: &Behaviours) -> String {
    let mut text = settings(&behaviours.common);
    for (node, behaviour) in &behaviours.by_node {
        text += &format!("node {node}\n{}", settings(behaviour));
    }
    text
}

fn settings(behaviour: &Behaviour) -> String {
    let numbers: [(&str, u64); 11] = [
        ("online-ms", behaviour.online_ms),
        ("offline-ms", behaviour.offline_ms),
        ("fail-online", behaviour.fail_online.into()),
        ("fail-offline", behaviour.fail_offline.into()),
        ("fail-looks-alive", behaviour.fail_looks_alive.into()),
        ("fail-is-alive", behaviour.fail_is_alive.into()),
        ("hangs-online", behaviour.hangs_online.into()),
        ("hangs-offline", behaviour.hangs_offline.into()),
        ("hangs-looks-alive", behaviour.hangs_looks_alive.into()),
        ("hangs-is-alive", behaviour.hangs_is_alive.into()),
        ("cannot-open", behaviour.cannot_open.into()),
    ];
    numbers.map(|(key, number)| format!("{key} {number}\n")).concat()
}
