//! What a resource consists of while it is online, learned from one undisturbed Online and
//! Terminate.

use anyhow::Result;
use wolfden_verifier::protocol::{Activity, Kind, Point, Stack};
use wolfden_verifier::rules::Rule;

use super::instrumentation::{STOP_TIMEOUT, count};
use super::monitor_harness::Harness;

pub(super) struct Footprint {
    pub(super) processes: usize,
    pub(super) listeners: usize,
    /// The files that exist while it is online and that Terminate removes, each with the place that
    /// creates it.
    pub(super) files: Vec<(String, Stack)>,
    /// The calls of Online and its threads.
    pub(super) points: Vec<Point>,
}

impl Footprint {
    /// Leaves the resource terminated.
    pub(super) fn learn(harness: &mut Harness, id: u128) -> Result<Footprint> {
        // A warm-up run keeps one-time initialization out of the recording.
        harness.online(id)?;
        harness.terminate(id)?;

        let points = harness.record(|harness| harness.online(id))?.points;
        let online = harness.activity()?;
        harness.terminate(id)?;
        harness.expect_stopped("Terminate has returned")?;
        let files = removed_files(&online, &harness.activity()?);

        Ok(Footprint {
            processes: count(&online, Kind::Process),
            listeners: count(&online, Kind::Listener),
            files,
            points,
        })
    }

    /// The files, if they are all that can be seen of the resource. Beside a process they are mere
    /// bookkeeping.
    pub(super) fn essential_files(&self) -> &[(String, Stack)] {
        if self.processes + self.listeners == 0 { &self.files } else { &[] }
    }

    /// Whether the outcome of Online depends on this call: its thread reports a status later, or is
    /// that of the entry point.
    pub(super) fn decides_online(&self, point: &Point) -> bool {
        let mut later = self.points.iter().skip_while(|known| known.site != point.site);
        !point.is_on_worker
            || later.any(|later| {
                later.thread == point.thread && later.function.starts_with("SetResourceStatus")
            })
    }

    /// What is missing of a resource that is said to be online.
    pub(super) fn missing(&self, now: &Activity) -> Option<&'static str> {
        let is_gone =
            |(path, _): &(String, Stack)| !now.files.iter().any(|(known, _)| known == path);
        if self.processes > 0 && count(now, Kind::Process) == 0 {
            Some("its process")
        } else if self.listeners > 0 && count(now, Kind::Listener) == 0 {
            Some("its listening socket")
        } else if self.essential_files().iter().any(is_gone) {
            Some("its file")
        } else {
            None
        }
    }

    /// Reports what is left of the resource after `when`. Returns whether nothing is.
    pub(super) fn expect_gone(&self, harness: &mut Harness, when: &str) -> Result<bool> {
        let left = |harness: &mut Harness| {
            let mut files = harness.activity()?.files;
            files.retain(|(path, _)| {
                self.essential_files().iter().any(|(essential, _)| essential == path)
            });
            anyhow::Ok(files)
        };

        let is_stopped = harness.expect_stopped(when)?;
        if harness.wait_until_or_idle(STOP_TIMEOUT, |harness| Ok(left(harness)?.is_empty()))? {
            return Ok(is_stopped);
        }

        for (path, stack) in left(harness)? {
            harness.report(
                Rule::StillRunning,
                format!("the file {path}, which is created here, still exists after {when}"),
                stack,
            );
        }
        Ok(false)
    }
}

pub(super) fn removed_files(before: &Activity, after: &Activity) -> Vec<(String, Stack)> {
    before
        .files
        .iter()
        .filter(|(path, _)| !after.files.iter().any(|(known, _)| known == path))
        .cloned()
        .collect()
}
