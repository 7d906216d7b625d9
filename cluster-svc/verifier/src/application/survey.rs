//! Learns the processes and files of an application from two undisturbed runs. A process or file
//! counts only if it appears in both runs.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::Result;
use wolfden_instrumentation::protocol::{Kind, Process};
use wolfden_project::sandbox::{Sandbox, SavedFile};

use crate::fixture::CaseFixture;
use crate::instrumentation::count;
use crate::monitor_harness::Harness;

const MAX_PROCESSES: usize = 4;
/// Further processes with the same name are taken to be identical workers.
const MAX_PROCESSES_PER_NAME: usize = 3;
const MAX_FILES: usize = 8;
/// How long to wait after Online for short-lived helper processes to exit.
const SETTLE_TIME: Duration = Duration::from_millis(100);

pub(super) struct Application {
    /// The first is the main process.
    pub(super) processes: Vec<AppProcess>,
    pub(super) files: Vec<AppFile>,
    /// One of the processes listens on a socket. This is not known under Wine.
    pub(super) is_server: bool,
    pub(super) library_listens: bool,
    pub(super) sandbox: Sandbox,
}

/// Identifies a process from one run to the next.
#[derive(PartialEq, Eq)]
pub(super) struct AppProcess {
    pub(super) name: String,
    /// The index among the processes with this name.
    pub(super) position: usize,
}

#[derive(PartialEq, Eq)]
pub(super) struct AppFile {
    pub(super) path: PathBuf,
    pub(super) kind: FileKind,
    pub(super) has_content: bool,
    /// The file while the resource was online. `None` for a socket or a pipe.
    pub(super) original: Option<SavedFile>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum FileKind {
    /// Its first line is the id of one of the processes.
    Pid,
    /// It is removed when the resource stops.
    Runtime,
    /// It remains after the resource stops. The application is allowed to fail without it.
    Data,
}

/// The processes and files observed during one run.
struct Run {
    processes: Vec<Process>,
    files: BTreeMap<PathBuf, AppFile>,
    is_server: bool,
    library_listens: bool,
}

impl Application {
    /// Observes one run that ends with Terminate and one that ends with Offline, and selects the
    /// processes and files to test. Leaves the resource offline.
    pub(super) fn survey(
        fixture: &CaseFixture,
        harness: &mut Harness,
        id: u128,
    ) -> Result<Application> {
        let terminated = Run::observe(fixture, harness, id, Harness::terminate)?;
        let stopped = Run::observe(fixture, harness, id, Harness::offline)?;

        let mut processes: Vec<AppProcess> = Vec::new();
        for Process { name, .. } in stopped.processes {
            let position = processes.iter().filter(|known| known.name == name).count();
            let process = AppProcess { name, position };
            if position < MAX_PROCESSES_PER_NAME && process.find(&terminated.processes).is_some() {
                processes.push(process);
            }
        }
        processes.truncate(MAX_PROCESSES);

        let sandbox = Sandbox::new(&fixture.folders.application_folders());
        let can_restore = sandbox.back_up().is_some();
        let is_target = |file: &AppFile| {
            let Some(earlier) = terminated.files.get(&file.path) else { return false };
            match file.kind {
                FileKind::Pid => earlier.kind == FileKind::Pid,
                _ if processes.is_empty() => {
                    file.kind == FileKind::Runtime && earlier.kind == FileKind::Runtime
                }
                // Losing a journal may corrupt the data, which only a backup can repair.
                FileKind::Runtime => can_restore || !file.has_content,
                FileKind::Data => can_restore && file.original.is_some(),
            }
        };
        let mut files: Vec<AppFile> = stopped.files.into_values().filter(is_target).collect();
        files.sort_by_key(|file| (file.kind, file.path.components().count()));
        files.truncate(MAX_FILES);

        Ok(Application {
            processes,
            files,
            is_server: stopped.is_server,
            library_listens: stopped.library_listens,
            sandbox,
        })
    }

    /// The names of its processes and files, for the report.
    pub(super) fn summary(&self) -> String {
        let processes = self
            .processes
            .iter()
            .filter(|process| process.position == 0)
            .map(|process| process.name.as_str());
        let files = self.files.iter().filter_map(|file| file.path.file_name()?.to_str());
        let socket = self.library_listens.then_some("a socket");
        processes.chain(files).chain(socket).collect::<Vec<_>>().join(", ")
    }

    /// Whether files are all that can be seen of the resource. IsAlive must then notice their loss.
    pub(super) fn is_files_only(&self) -> bool {
        self.processes.is_empty() && !self.library_listens
    }
}

impl AppProcess {
    /// Returns the id of this process, if it is among `running`.
    pub(super) fn find(&self, running: &[Process]) -> Option<u32> {
        running
            .iter()
            .filter(|process| process.name == self.name)
            .nth(self.position)
            .map(|process| process.id)
    }
}

impl Run {
    /// Brings the resource online, records its processes and files, and stops it with `stop`. Apart
    /// from pid files, a file that is gone after the stop is classified as a runtime file.
    fn observe(
        fixture: &CaseFixture,
        harness: &mut Harness,
        id: u128,
        stop: fn(&mut Harness, u128) -> Result<()>,
    ) -> Result<Run> {
        harness.online(id)?;
        harness.expect_alive(id, "right after Online")?;
        harness.pause(SETTLE_TIME)?;
        harness.wait_until_idle()?;

        let processes = harness.processes()?;
        let is_native = fixture.hosting.wine.is_none();
        let is_server = is_native && listens(&processes);
        let library_listens = count(&harness.activity()?, Kind::Listener) > 0;

        let mut files = BTreeMap::new();
        for (path, metadata) in Sandbox::new(&fixture.folders.application_folders()).list() {
            let original = SavedFile::read(&path);
            let pid = original.as_ref().and_then(|file| pid_in(&file.content));
            let is_pid_file = processes.iter().any(|process| Some(process.id) == pid);
            let kind = if is_pid_file { FileKind::Pid } else { FileKind::Data };
            files.insert(
                path.clone(),
                AppFile { path, kind, has_content: metadata.len() > 0, original },
            );
        }

        stop(harness, id)?;
        for file in
            files.values_mut().filter(|file| file.kind == FileKind::Data && !file.path.exists())
        {
            file.kind = FileKind::Runtime;
        }
        Ok(Run { processes, files, is_server, library_listens })
    }
}

pub(super) fn pid_in(content: &[u8]) -> Option<u32> {
    let first_line = content.split(|byte| *byte == b'\n').next()?;
    str::from_utf8(first_line).ok()?.trim().parse().ok()
}

/// Whether one of these native processes listens on a socket.
pub(super) fn listens(processes: &[Process]) -> bool {
    wolfden_os::extras::sockets::has_listener(
        processes.iter().map(|process| process.id.cast_signed()),
    )
}
