//! Locates Wine on this machine, and Wolfden's Windows binaries beside the executable.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::error::WineError;

/// Names the program that runs Windows programs, when it is not where it usually is.
pub(crate) const WINE_VARIABLE: &str = "WOLFDEN_WINE";

/// Names the directory with `resmon.exe`, when it is not `windows` beside the executable.
pub(crate) const WINDOWS_DIR_VARIABLE: &str = "WOLFDEN_WINDOWS_DIR";

/// The oldest major version that is known to work.
pub(crate) const MIN_MAJOR_VERSION: u32 = 8;

/// Where distributions install Wine's loader. These paths are preferred to a `wine` on `PATH`,
/// which is a wrapper script on Debian: a script keeps the process id only if it uses exec.
const LOADERS: &[&str] = &[
    "/usr/lib/wine/wine64",
    "/opt/wine-stable/bin/wine64",
    "/opt/wine-staging/bin/wine64",
    "/opt/wine-devel/bin/wine64",
    "/opt/wine-stable/bin/wine",
    "/opt/wine-staging/bin/wine",
    "/opt/wine-devel/bin/wine",
];

/// What is needed to host Windows DLLs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Installation {
    /// The program that runs Windows programs.
    pub(crate) loader: PathBuf,
    /// The directory with `resmon.exe`, `clusapi.dll` and `resutils.dll`.
    pub(crate) windows_dir: PathBuf,
}

impl Installation {
    /// A command that runs Wine's loader. Start it from the calling thread, which turns off address
    /// space randomization for all the programs that it starts from now on.
    ///
    /// Debian's Wine has no preloader to reserve the fixed addresses that Windows programs need.
    /// Linux occasionally puts the loader's heap at one of them. The process then exits with
    /// "failed to map the shared user data", and `CreateProcess` fails with `ERROR_INTERNAL_ERROR`.
    pub(crate) fn loader_command(&self) -> Command {
        wolfden_os::extras::disable_address_randomization();
        Command::new(&self.loader)
    }
}

/// Locates Wine, and Wolfden's Windows binaries for the service with this executable.
///
/// # Errors
/// [`WineError`] says what is missing and how to get it.
pub(crate) fn find(executable: &Path) -> Result<Installation, WineError> {
    let is_supported = std::env::consts::ARCH == "x86_64" && wolfden_os::extras::are_enabled();
    // A user who configures a loader on another system may have an emulator.
    if !is_supported && std::env::var_os(WINE_VARIABLE).is_none() {
        return Err(WineError::UnsupportedSystem);
    }

    let loader =
        find_loader(std::env::var_os(WINE_VARIABLE).map(PathBuf::from), std::env::var_os("PATH"))?;
    let exe_dir = executable.parent().unwrap_or(Path::new("."));
    let windows_dir = std::env::var_os(WINDOWS_DIR_VARIABLE)
        .map_or_else(|| exe_dir.join("windows"), PathBuf::from);
    if !windows_dir.join(RESMON).is_file() {
        return Err(WineError::MonitorMissing(windows_dir.join(RESMON)));
    }
    Ok(Installation { loader, windows_dir })
}

/// The monitor as a Windows program.
pub(crate) const RESMON: &str = "resmon.exe";

fn find_loader(
    configured: Option<PathBuf>,
    path: Option<std::ffi::OsString>,
) -> Result<PathBuf, WineError> {
    if let Some(configured) = configured {
        return if configured.is_file() {
            Ok(configured)
        } else {
            Err(WineError::LoaderNotAFile(configured))
        };
    }

    let standard = LOADERS.iter().map(PathBuf::from);
    let dirs: Vec<PathBuf> =
        path.map(|path| std::env::split_paths(&path).collect()).unwrap_or_default();
    let in_path = |name: &'static str| dirs.iter().map(move |dir| dir.join(name));
    let mut candidates = in_path("wine64").chain(standard).chain(in_path("wine"));
    candidates.find(|file| file.is_file()).ok_or(WineError::NotInstalled)
}

/// The major version in what `wine --version` says, e.g. `wine-8.0 (Debian 8.0~repack-4)`.
pub(crate) fn parse_major_version(version: &str) -> Option<u32> {
    version.trim().strip_prefix("wine-")?.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[wolfden_test_requirements::requires(fixed_addresses)]
    #[test]
    fn loader_has_its_heap_at_the_same_address_every_time() {
        let installation = Installation { loader: "grep".into(), windows_dir: PathBuf::new() };
        let heap_start = || {
            let output =
                installation.loader_command().args(["-F", "[heap]", "/proc/self/maps"]).output();
            let mapping =
                String::from_utf8(output.expect("grep exists").stdout).expect("it is text");
            mapping.split_once('-').expect("the line starts with an address range").0.to_owned()
        };
        assert_eq!(heap_start(), heap_start());
    }

    #[test]
    fn major_version_is_parsed_from_version_output() {
        let cases = [
            ("wine-8.0 (Debian 8.0~repack-4)\n", Some(8)),
            ("wine-10.3", Some(10)),
            ("wine-9.0-rc1", Some(9)),
            ("", None),
            ("wine", None),
            ("something else", None),
        ];
        for (text, expected) in cases {
            assert_eq!(parse_major_version(text), expected, "{text}");
        }
    }

    #[test]
    fn wine_is_found_by_name_or_by_path() {
        let folder = tempfile::tempdir().expect("temp dir");
        let file = folder.path().join("wine64");
        std::fs::write(&file, "").expect("written");
        assert_eq!(find_loader(Some(file.clone()), None).expect("found by name"), file);
        assert_eq!(find_loader(None, Some(folder.path().into())).expect("found in PATH"), file);
        let missing =
            find_loader(Some(folder.path().join("no")), None).expect_err("not there").to_string();
        assert!(missing.contains(WINE_VARIABLE), "{missing}");
    }

    #[test]
    fn missing_component_error_gives_a_remedy() {
        let folder = tempfile::tempdir().expect("temp dir");
        let problem =
            find(&folder.path().join("cluster")).expect_err("nothing is there").to_string();
        assert!(
            ["xtask windows", "apt-get", "container"].iter().any(|remedy| problem.contains(remedy)),
            "{problem}"
        );
    }
}
