//! Resources that detect running on two nodes at once: `exclusivity_probe.c`, as an application and
//! as a resource type. Each instance records when it first and last ran, by the clock that all
//! processes of this computer share. Instances whose intervals overlap ran at the same time.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::json;
use wolfden_test_support::wait::holds_within;
use wolfden_tests::artifacts;
use wolfden_tests::groups;
use wolfden_tests::rest_client::RestClient;

/// A failure threshold that a test never reaches.
const UNLIMITED_FAILURES: u32 = 1_000_000;
/// Groups with an application, and groups with a library.
const GROUPS: [(&str, Kind); 3] =
    [("App1", Kind::Application), ("App2", Kind::Application), ("Lib1", Kind::Library)];

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Application,
    Library,
}

/// The interval in which one instance of a resource ran, in nanoseconds.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct RunInterval {
    start_ns: u64,
    end_ns: u64,
    /// `NODE@PROCESS-NUMBER`.
    instance: String,
}

/// The probe resources, and the folder in which they record their intervals.
pub(crate) struct ExclusivityProbes {
    folder: PathBuf,
    program: PathBuf,
    library: PathBuf,
}

impl ExclusivityProbes {
    /// Compiles the probe resources into `folder`.
    ///
    /// # Panics
    /// When there is no C compiler, or the folder cannot be written.
    #[must_use]
    pub(crate) fn compile(folder: &Path) -> ExclusivityProbes {
        let intervals_dir = folder.join("intervals");
        fs::create_dir_all(&intervals_dir).expect("the folder can be created");
        let source = artifacts::root().join("tests/fixtures/chaos/exclusivity_probe.c");
        let program = artifacts::c_program(&source, folder, &[]);
        let library = artifacts::c_library_with(&source, folder, &["-DLIBRARY"]);
        ExclusivityProbes { folder: intervals_dir, program, library }
    }

    /// The variable by which the resources find their folder.
    #[must_use]
    pub(crate) fn env_var(&self) -> (&'static str, &Path) {
        ("CHAOS_INTERVALS", &self.folder)
    }

    /// The groups that contain the probe resources.
    pub(crate) fn groups() -> impl Iterator<Item = &'static str> {
        GROUPS.iter().map(|(name, _)| *name)
    }

    /// Creates the groups and brings them online. However often they fail, they are tried again.
    pub(crate) fn create(&self, client: &RestClient) {
        client.request_ok("POST", "/resource-types/Probe", json!({ "DllName": self.library }));
        for (name, kind) in GROUPS {
            groups::create(client, name);
            match kind {
                Kind::Application => {
                    let command = format!("\"{}\" {name}", self.program.display());
                    groups::create_resource(
                        client,
                        name,
                        name,
                        "Generic Application",
                        json!({ "CommandLine": command }),
                    );
                }
                Kind::Library => groups::create_resource(client, name, name, "Probe", json!({})),
            }
            groups::set_properties(
                client,
                &format!("/resources/{name}"),
                json!({ "RestartThreshold": UNLIMITED_FAILURES }),
            );
            groups::set_properties(
                client,
                &format!("/groups/{name}"),
                json!({ "FailoverThreshold": UNLIMITED_FAILURES }),
            );
            groups::bring_online(client, name);
        }
    }

    /// Returns the number of instances that ran, and a message for each overlap.
    #[must_use]
    pub(crate) fn find_overlaps(&self) -> (usize, Vec<String>) {
        let mut resources: BTreeMap<String, Vec<RunInterval>> = BTreeMap::new();
        for entry in fs::read_dir(&self.folder).into_iter().flatten().flatten() {
            let name = entry.file_name().to_string_lossy().into_owned();
            let bytes = fs::read(entry.path()).unwrap_or_default();
            let times: Vec<u64> =
                bytes.as_chunks().0.iter().copied().map(u64::from_ne_bytes).collect();
            // Skip an instance that has not written its times yet.
            if let ([first, last], Some((resource, instance))) =
                (times.as_slice(), name.split_once('@'))
            {
                let interval =
                    RunInterval { start_ns: *first, end_ns: *last, instance: instance.to_owned() };
                resources.entry(resource.to_owned()).or_default().push(interval);
            }
        }
        let count = resources.values().map(Vec::len).sum();
        let conflicts =
            resources.into_iter().flat_map(|(resource, intervals)| overlaps(&resource, intervals));
        (count, conflicts.collect())
    }
}

fn overlaps(resource: &str, mut intervals: Vec<RunInterval>) -> Vec<String> {
    intervals.sort();
    let mut messages = Vec::new();
    let mut intervals = intervals.into_iter();
    let Some(mut longest) = intervals.next() else { return messages };
    for interval in intervals {
        if interval.start_ns <= longest.end_ns {
            let overlap_ns = longest.end_ns.min(interval.end_ns) - interval.start_ns;
            messages.push(format!(
                "{resource} ran twice for {:.1} ms: {} still ran when {} had started, at {:.3} s \
                 of the computer's clock",
                overlap_ns as f64 / 1e6,
                longest.instance,
                interval.instance,
                interval.start_ns as f64 / 1e9,
            ));
        }
        if interval.end_ns > longest.end_ns {
            longest = interval;
        }
    }
    messages
}

#[cfg(test)]
mod tests {
    use std::process::{Child, Command};
    use std::time::Duration;

    use super::*;

    fn start(probes: &ExclusivityProbes) -> Child {
        let (variable, folder) = probes.env_var();
        let before = probes.find_overlaps().0;
        let child = Command::new(&probes.program)
            .arg("R")
            .env(variable, folder)
            .spawn()
            .expect("the command can be started");
        let has_started =
            holds_within(Duration::from_secs(30), || probes.find_overlaps().0 != before);
        assert!(has_started, "the probe did not start");
        child
    }

    fn kill(mut child: Child) {
        child.kill().expect("the child process can be killed");
        child.wait().expect("the child process can be awaited");
    }

    #[test]
    fn detects_overlapping_instances() {
        let folder = tempfile::tempdir().expect("a temporary folder can be created");
        let probes = ExclusivityProbes::compile(folder.path());
        kill(start(&probes));
        kill(start(&probes));
        assert_eq!(probes.find_overlaps(), (2, vec![]), "consecutive runs do not overlap");
        let (first, second) = (start(&probes), start(&probes));
        let do_overlap =
            holds_within(Duration::from_secs(30), || !probes.find_overlaps().1.is_empty());
        assert!(do_overlap, "concurrent runs were not detected");
        kill(first);
        kill(second);
        let (count, conflicts) = probes.find_overlaps();
        assert_eq!((count, conflicts.len()), (4, 1), "{conflicts:?}");
        assert!(conflicts[0].starts_with("R ran twice for "), "{conflicts:?}");
    }
}
