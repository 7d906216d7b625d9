//! Records in-progress library calls in a file that can be read after this process crashes.
//!
//! The real monitor shares memory with the Cluster service (reference 01.7, MONITOR_STATE) for the
//! same purpose: to identify the library and entry point that crashed the process. A call takes a
//! slot in the file on entry and clears it on return, so the slots left after a crash are the calls
//! that were in progress. A slot costs one write to the page cache; nothing is flushed, because the
//! file need not survive a reboot.
#![forbid(unsafe_code)]

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use wolfden_api::{EntryPointKind, Guid};

use crate::mutex::lock;
use crate::platform;
use crate::watchdog::CallInfo;

const FILE_PREFIX: &str = "calls-";

/// Size of a slot. Longer contents are truncated.
const SLOT_BYTES: usize = 512;

/// Maximum number of concurrent calls recorded; further calls are not recorded.
const MAX_SLOTS: usize = 1_024;

/// Separates the fields of a slot.
const SEPARATOR: char = '\u{1f}';

/// A call in progress when its monitor exited.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InterruptedCall {
    /// The resource, or `None` for a call on behalf of a type.
    pub resource: Option<Guid>,
    pub resource_type: String,
    pub dll_name: String,
    pub call: EntryPointKind,
}

/// The call record file of the monitor with this process id.
#[must_use]
pub fn path(run_dir: &Path, process_id: u32) -> PathBuf {
    run_dir.join(format!("{FILE_PREFIX}{process_id}"))
}

/// Reads an exited monitor's interrupted calls and removes its file. Empty if there is no file.
#[must_use]
pub fn take(run_dir: &Path, process_id: u32) -> Vec<InterruptedCall> {
    let path = path(run_dir, process_id);
    let bytes = std::fs::read(&path).unwrap_or_default();
    // The file may not exist.
    let _ = std::fs::remove_file(&path);
    bytes.chunks(SLOT_BYTES).take(MAX_SLOTS).filter_map(parse_slot).collect()
}

/// Removes the files of the monitors that have ended with an earlier Cluster service, which nobody
/// will read.
#[cfg(unix)]
pub fn remove_orphans(run_dir: &Path) {
    let monitor_of =
        |path: &Path| path.file_name()?.to_str()?.strip_prefix(FILE_PREFIX)?.parse().ok();
    for path in std::fs::read_dir(run_dir).into_iter().flatten().flatten().map(|file| file.path()) {
        if monitor_of(&path).is_some_and(|monitor| !wolfden_os::process_info::is_running(monitor)) {
            // The next service tries again.
            let _ = std::fs::remove_file(path);
        }
    }
}

fn parse_slot(slot: &[u8]) -> Option<InterruptedCall> {
    let text = String::from_utf8_lossy(slot.split(|byte| *byte == 0).next()?);
    let mut parts = text.split(SEPARATOR);
    let call = EntryPointKind::from_name(parts.next()?)?;
    let resource = parts.next()?;
    let resource_type = parts.next()?.to_owned();
    let dll_name = parts.next()?.to_owned();
    let resource = u128::from_str_radix(resource, 16).ok().map(Guid);
    Some(InterruptedCall { resource, resource_type, dll_name, call })
}

/// Writes the call record file.
#[derive(Debug, Default)]
pub(crate) struct CallRecord {
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    file: Option<File>,
    /// Whether each slot is in use.
    slots: Vec<bool>,
}

/// The index of a slot in the file.
#[derive(Debug)]
pub(crate) struct Slot(usize);

impl CallRecord {
    /// Creates the file. Without it nothing is recorded, and a crash is reported without the
    /// library that caused it.
    pub(crate) fn open(&self, run_dir: &Path) -> std::io::Result<()> {
        let path = path(run_dir, platform::host_process_id());
        let file = platform::private_file().write(true).create(true).truncate(true).open(path)?;
        lock(&self.inner).file = Some(file);
        Ok(())
    }

    /// Records the start of a call. `None` if it could not be recorded.
    pub(crate) fn begin(&self, call_info: &CallInfo) -> Option<Slot> {
        let mut inner = lock(&self.inner);
        let index = match inner.slots.iter().position(|is_taken| !is_taken) {
            Some(free) => free,
            None if inner.slots.len() >= MAX_SLOTS => return None,
            None => {
                inner.slots.push(false);
                inner.slots.len() - 1
            }
        };

        let resource =
            call_info.resource.map_or_else(|| "-".to_owned(), |id| format!("{:x}", id.0));
        let parts =
            [call_info.call.name(), &resource, &call_info.resource_type, &call_info.dll_name];
        let mut bytes = parts.join(&SEPARATOR.to_string()).into_bytes();
        bytes.resize(SLOT_BYTES, 0);
        bytes[SLOT_BYTES - 1] = 0;

        let file = inner.file.as_ref()?;
        // If the write fails, the call proceeds unrecorded.
        write_at(file, &bytes, (index * SLOT_BYTES) as u64).ok()?;
        inner.slots[index] = true;
        Some(Slot(index))
    }

    /// Clears the slot of a call that has returned.
    pub(crate) fn end(&self, slot: Option<Slot>) {
        let Some(Slot(index)) = slot else { return };
        let mut inner = lock(&self.inner);
        if let Some(file) = &inner.file {
            // If this fails, a later crash report lists this call in addition to the one that
            // crashed.
            let _ = write_at(file, &[0], (index * SLOT_BYTES) as u64);
        }
        inner.slots[index] = false;
    }
}

#[cfg(unix)]
fn write_at(file: &File, bytes: &[u8], offset: u64) -> std::io::Result<()> {
    std::os::unix::fs::FileExt::write_all_at(file, bytes, offset)
}

#[cfg(windows)]
fn write_at(file: &File, bytes: &[u8], at: u64) -> std::io::Result<()> {
    // A slot is small enough for a single write.
    std::os::windows::fs::FileExt::seek_write(file, bytes, at).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(unix)]
    #[test]
    fn only_the_files_of_monitors_that_have_ended_are_removed() {
        let run_dir = tempfile::tempdir().expect("temp dir");
        let mut ended = std::process::Command::new("true").spawn().expect("it starts");
        ended.wait().expect("it ends");
        let files = [ended.id(), std::process::id()].map(|id| path(run_dir.path(), id));
        files.iter().for_each(|file| std::fs::write(file, "").expect("written"));
        remove_orphans(run_dir.path());
        assert_eq!(files.map(|file| file.exists()), [false, true]);
    }

    fn call_info_for(call: EntryPointKind, resource: Option<u128>) -> CallInfo {
        CallInfo {
            resource: resource.map(Guid),
            resource_type: "A Type".into(),
            dll_name: "/x/é.so".into(),
            call,
            deadlock_timeout_ms: 1,
        }
    }

    #[test]
    fn calls_in_progress_can_be_read_back() {
        let dir = tempfile::tempdir().expect("a folder");
        let record = CallRecord::default();
        assert!(record.begin(&call_info_for(EntryPointKind::Open, Some(1))).is_none(), "not open");
        record.open(dir.path()).expect("writable");
        let first = record.begin(&call_info_for(EntryPointKind::Online, Some(7)));
        let second = record.begin(&call_info_for(EntryPointKind::IsAlive, Some(8)));
        record.end(second);
        let third = record.begin(&call_info_for(EntryPointKind::ResourceTypeControl, None));
        assert!(first.is_some() && third.is_some());
        let calls = take(dir.path(), std::process::id());
        let summary: Vec<_> =
            calls.iter().map(|call| (call.call, call.resource.map(|id| id.0))).collect();
        assert_eq!(
            summary,
            [(EntryPointKind::Online, Some(7)), (EntryPointKind::ResourceTypeControl, None)]
        );
        assert_eq!(
            (calls[0].resource_type.as_str(), calls[0].dll_name.as_str()),
            ("A Type", "/x/é.so")
        );
        assert_eq!(
            take(dir.path(), std::process::id()),
            [],
            "the file is removed by the first read"
        );
    }

    #[test]
    fn malformed_file_yields_no_calls() {
        let dir = tempfile::tempdir().expect("a folder");
        for bytes in [&b""[..], b"\xff\xff", &[b'a'; 2000], b"Online\x1f-\x1fx", &[0x1f; 600]] {
            std::fs::write(path(dir.path(), 5), bytes).expect("writable");
            assert_eq!(take(dir.path(), 5), []);
        }
    }
}
