//! The events that only this node has logged, such as the loss of quorum. They are not replicated,
//! so they are kept in a file beside the cluster log, one JSON object per line.
//!
//! As in the event log of Windows, only notices with an event id are kept.

use std::io::{self, Write};
use std::path::Path;

use wolfden_engine::Notice;

use super::LogFile;

const FILE_NAME: &str = "events.jsonl";
const OLD_FILE_NAME: &str = "events.jsonl.old";
/// A file longer than this becomes the old file. It holds several hundred events.
const MAX_FILE_BYTES: u64 = 256 << 10;

/// Appends an event. `log` is the path of the cluster log.
pub(super) fn append(log: &Path, event: &Notice) -> io::Result<()> {
    // The line break comes first, so that it also ends a line that a crash has left incomplete.
    let text = format!("\n{}", serde_json::to_string(event)?);
    let mut events = LogFile::open(&log.with_file_name(FILE_NAME))?;
    events.append(&text, MAX_FILE_BYTES)?;
    events.file.flush()
}

/// Reads the events, oldest first. Whatever is unreadable is skipped, and described to `report`.
pub(crate) fn read(log: &Path, mut report: impl FnMut(String)) -> Vec<Notice> {
    let mut events = Vec::new();
    for path in [OLD_FILE_NAME, FILE_NAME].map(|name| log.with_file_name(name)) {
        let bytes = std::fs::read(&path).unwrap_or_else(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                report(format!("the events in {} cannot be read: {error}", path.display()));
            }
            Vec::new()
        });

        let mut skipped = 0;
        for line in bytes.split(|byte| *byte == b'\n').filter(|line| !line.is_empty()) {
            match serde_json::from_slice(line) {
                Ok(event) => events.push(event),
                Err(_) => skipped += 1,
            }
        }
        if skipped > 0 {
            report(format!("damaged events in {} were skipped: {skipped}", path.display()));
        }
    }
    events
}

#[cfg(test)]
mod tests {
    use wolfden_api::{Level, Time};
    use wolfden_engine::Component;

    use super::*;

    #[test]
    fn events_survive_an_incomplete_line_and_a_rotation() -> io::Result<()> {
        let folder = tempfile::tempdir()?;
        let log = folder.path().join("cluster.log");
        std::fs::write(log.with_file_name(FILE_NAME), "{\"posi")?;

        let text = "x".repeat(MAX_FILE_BYTES as usize / 2);
        for at in [Time(1), Time(2)] {
            append(&log, &Notice::new(at, Level::Error, Component::Cs, text.clone()))?;
        }

        assert!(log.with_file_name(OLD_FILE_NAME).exists());
        let mut reports = Vec::new();
        let events = read(&log, |text| reports.push(text));
        assert_eq!(events.iter().map(|event| event.at).collect::<Vec<_>>(), [Time(1), Time(2)]);
        assert!(matches!(&reports[..], [text] if text.ends_with("skipped: 1")), "{reports:?}");
        Ok(())
    }
}
