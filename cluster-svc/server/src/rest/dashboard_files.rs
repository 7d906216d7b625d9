//! Where the dashboard's files come from: the executable, or the source checkout in a build by
//! `cargo demo`.

use std::borrow::Cow;
use std::fs;
use std::path::Path;
use std::sync::OnceLock;

use wolfden_os::atomic_files::is_locked;

/// The output of the simulator's build, relative to `web-ui`. `cargo demo` keeps this file locked
/// while the build runs, and removes it on success (`xtask/prerequisites`).
pub(super) const SIMULATOR_LOG: &str = "generated/simulator.log";
/// How much of a failed build's output is shown.
const MAX_ERROR_LINES: usize = 30;

static EMBEDDED: OnceLock<&[(&str, &[u8])]> = OnceLock::new();

/// Gives this process the dashboard's files by name, each plain or gzipped. Without any, it serves
/// `web-ui/dist` from the source checkout that it was built in.
///
/// The executable embeds the files and calls this, so that a new dashboard does not recompile any
/// library.
pub fn embed_dashboard(files: &'static [(&str, &[u8])]) {
    EMBEDDED.get_or_init(|| files);
}

#[derive(Clone, Copy)]
pub(super) enum DashboardFiles<'a> {
    Embedded(&'static [(&'static str, &'static [u8])]),
    /// The `web-ui` folder of a source checkout.
    Checkout(&'a Path),
}

/// A build of the simulator that has not succeeded. A module from an earlier build may not match
/// this program.
pub(super) enum UnfinishedBuild {
    Running {
        last_line: String,
    },
    /// The build failed or was interrupted.
    Failed {
        last_lines: String,
    },
}

impl DashboardFiles<'_> {
    pub(super) fn of_process() -> DashboardFiles<'static> {
        match EMBEDDED.get() {
            Some(files) if !files.is_empty() => DashboardFiles::Embedded(files),
            Some(_) | None => DashboardFiles::Checkout(Path::new(concat!(
                env!("CARGO_MANIFEST_DIR"),
                "/../../web-ui"
            ))),
        }
    }

    /// The content of a file, which may be gzipped. `name` may come from a request.
    pub(super) fn read(self, name: &str) -> Option<Cow<'static, [u8]>> {
        match self {
            DashboardFiles::Embedded(files) => files
                .iter()
                .find(|(file_name, _)| *file_name == name)
                .map(|(_, data)| Cow::Borrowed(*data)),
            DashboardFiles::Checkout(web) => {
                // Refuses absolute paths, `..` and hidden files.
                if name.split('/').any(|part| part.is_empty() || part.starts_with('.')) {
                    return None;
                }
                fs::read(web.join("dist").join(name)).ok().map(Cow::Owned)
            }
        }
    }

    pub(super) fn unfinished_simulator_build(self) -> Option<UnfinishedBuild> {
        let DashboardFiles::Checkout(web) = self else { return None };
        let path = web.join(SIMULATOR_LOG);
        // A successful build removes the log before it releases the lock, so the lock has to be
        // checked first.
        let is_running = is_locked(&path).ok()?;
        let log = fs::read(&path).ok()?;

        let log = String::from_utf8_lossy(&log);
        let lines: Vec<&str> = log.lines().collect();
        let last = |count: usize| lines[lines.len().saturating_sub(count)..].join("\n");
        if is_running {
            Some(UnfinishedBuild::Running { last_line: last(1).trim().to_owned() })
        } else {
            Some(UnfinishedBuild::Failed { last_lines: last(MAX_ERROR_LINES) })
        }
    }
}
