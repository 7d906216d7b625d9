//! Drive letters for Windows programs of this node: while a Physical Disk with the property `Drive`
//! is online here, its mount point is that drive in the node's Wine prefix (see
//! docs/guides/resource-types/windows-dlls.md). Every disk's volume name is such a drive too.
//!
//! A Wine drive is a link in the prefix's `dosdevices`, visible to running programs at once. The
//! prefix may not exist yet, so the links are also kept in `drives` in the run directory and copied
//! when a Windows program starts.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use resapi::codes::win32;
use resapi::{Error, Result};
use wolfden_os::node_paths::replace_link;

/// The folder in the node's run directory where the links are kept.
const RUN_DRIVES: &str = "drives";

/// The drive links of the node's Wine prefix, relative to the parent of the run directory.
const PREFIX_DRIVES: &str = "wine/dosdevices";

/// Parses the property `Drive` (`Q`, `Q:` or `Q:\`) into a lower-case letter; `None` when it is
/// empty.
///
/// # Errors
/// `ERROR_INVALID_PARAMETER` for anything else, and for the reserved letters.
pub(crate) fn parse_letter(text: &str) -> Result<Option<char>> {
    let text = text.trim();
    if text.is_empty() {
        return Ok(None);
    }

    wolfden_api::built_in_values::drive_letter(text).map(Some).map_err(|advice| {
        Error::new(
            win32::ERROR_INVALID_PARAMETER,
            format!("the property Drive is `{text}`; {advice}"),
        )
    })
}

/// Makes the folder `disk` available under a device name: `Q:` or `\\?\Volume{GUID}`.
pub(crate) fn mount(run_dir: &Path, device_name: &str, disk: &Path) -> io::Result<()> {
    wolfden_os::private_files::create_dir(&run_dir.join(RUN_DRIVES))?;
    for link in link_paths(run_dir, device_name) {
        if link.parent().is_some_and(Path::is_dir) {
            replace_link(&link, disk)?;
        }
    }
    Ok(())
}

/// Removes the drive if it points to `disk`.
pub(crate) fn unmount(run_dir: &Path, device_name: &str, disk: &Path) {
    for link in link_paths(run_dir, device_name) {
        if fs::read_link(&link).is_ok_and(|target| target == disk) {
            // A link that cannot be removed points to a folder that the node does not own, which is
            // detected there.
            let _ = fs::remove_file(&link);
        }
    }
}

fn link_paths(run_dir: &Path, device_name: &str) -> [PathBuf; 2] {
    // Wine looks up the first component of a path in lower case.
    let name = device_name.trim_start_matches(r"\\?\").to_ascii_lowercase();
    [run_dir.join(RUN_DRIVES).join(&name), run_dir.with_file_name(PREFIX_DRIVES).join(name)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drive_letters_are_parsed() {
        for (text, expected) in [
            ("", None),
            ("Q", Some('q')),
            ("q:", Some('q')),
            (r"R:\", Some('r')),
            (" S: ", Some('s')),
        ] {
            assert_eq!(parse_letter(text).expect(text), expected, "{text}");
        }
        for text in ["C:", "z", "QQ", "1:", ":", r"\\server"] {
            assert_eq!(
                parse_letter(text).expect_err(text).code,
                win32::ERROR_INVALID_PARAMETER,
                "{text}"
            );
        }
    }

    #[test]
    fn mount_creates_links_and_unmount_removes_only_its_own() {
        let folder = tempfile::tempdir().expect("temp dir");
        let (run, drives) = (folder.path().join("run"), folder.path().join("wine/dosdevices"));
        let disk = folder.path().join("disk");
        fs::create_dir_all(&run).expect("created");
        mount(&run, "Q:", &disk).expect("without a prefix");
        fs::create_dir_all(&drives).expect("created");
        mount(&run, "Q:", &disk).expect("with a prefix, again");
        assert_eq!(fs::read_link(drives.join("q:")).expect("a link"), disk);
        assert_eq!(fs::read_link(run.join("drives/q:")).expect("a link"), disk);
        unmount(&run, "Q:", &folder.path().join("another"));
        assert!(
            fs::symlink_metadata(drives.join("q:")).is_ok(),
            "another disk's letter is not taken away"
        );
        unmount(&run, "Q:", &disk);
        assert!(
            fs::symlink_metadata(drives.join("q:")).is_err()
                && fs::symlink_metadata(run.join("drives/q:")).is_err()
        );
    }
}
