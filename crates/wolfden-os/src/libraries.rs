//! The names, the file format and the places of this system's shared libraries.

use std::env::consts::{DLL_PREFIX, DLL_SUFFIX};
use std::path::{Path, PathBuf};

/// The file format of a shared library.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Elf,
    MachO,
    Pe,
}

/// The format that this process can load.
pub const NATIVE_FORMAT: Format = if cfg!(windows) {
    Format::Pe
} else if cfg!(target_os = "macos") {
    Format::MachO
} else {
    Format::Elf
};

/// The file that cargo builds for a library: `libNAME.so`, `libNAME.dylib` or `NAME.dll`.
#[must_use]
pub fn file_name(name: &str) -> String {
    format!("{DLL_PREFIX}{name}{DLL_SUFFIX}")
}

/// The folder of the programs that `executable` was built or installed with, such as `target/debug`.
/// This is its own folder, unless it is a test, which Cargo keeps in `build/PACKAGE/HASH/out`.
#[must_use]
pub fn program_folder(executable: &Path) -> Option<&Path> {
    let folder = executable.parent()?;
    match folder.ancestors().nth(3) {
        Some(build) if folder.ends_with("out") && build.ends_with("build") => build.parent(),
        _ => Some(folder),
    }
}

/// Finds a library that was built or installed with `executable`. `name` has no prefix and no
/// extension, and is the name of its package with underscores for hyphens.
///
/// Cargo puts a library beside the programs only if `cargo build` was asked for it. One that was
/// built as a dependency stays in `build/PACKAGE/HASH/out`. The newest file wins.
#[must_use]
pub fn find_built(executable: &Path, name: &str) -> Option<PathBuf> {
    let programs = program_folder(executable)?;
    let builds = programs.join("build").join(name.replace('_', "-")).read_dir();
    builds
        .into_iter()
        .flatten()
        .filter_map(|build| Some(build.ok()?.path().join("out")))
        .chain([programs.to_owned()])
        .map(|folder| folder.join(file_name(name)))
        .filter(|path| path.is_file())
        .max_by_key(|path| path.metadata().and_then(|metadata| metadata.modified()).ok())
}

#[cfg(all(test, unix))]
mod tests {
    use std::fs::{self, File};
    use std::time::{Duration, UNIX_EPOCH};

    use super::*;

    #[test]
    fn programs_and_tests_find_the_newest_build_of_a_library() -> std::io::Result<()> {
        let target = tempfile::tempdir()?;
        let build = |folder: &str, seconds| {
            let folder = target.path().join(folder);
            fs::create_dir_all(&folder)?;
            let path = folder.join(file_name("stand_in"));
            File::create(&path)?.set_modified(UNIX_EPOCH + Duration::from_secs(seconds))?;
            std::io::Result::Ok(Some(path))
        };
        let assert_found = |expected| {
            for executable in ["cluster", "build/resmon/0f/out/monitor-0f"] {
                assert_eq!(find_built(&target.path().join(executable), "stand_in"), expected);
            }
        };

        // Another package can have a file of the same name, as resutils has a stub of libclusapi.
        build("build/other/1a/out", 9)?;
        assert_found(None);
        assert_found(build("", 2)?);
        let newest = build("build/stand-in/2b/out", 3)?;
        build("build/stand-in/3c/out", 1)?;
        assert_found(newest);
        Ok(())
    }
}
