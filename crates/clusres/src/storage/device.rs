//! The location of disks and shares, and whether this node can reach them. Shared by the resource
//! types and the Cluster service, which keeps the witness store on the same device.
//!
//! The storage path can be cut to inject a fault: while [`CUT_FILE`] exists in a node's run
//! directory, every device appears disconnected on that node (21 ERROR_NOT_READY). Call
//! [`StoragePath::check`] before every device access. It also takes the time of a round trip if a
//! lab has put the device at a distant site.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use resapi::codes::win32;
use resapi::{Error, Result};
pub use wolfden_api::device::CUT_FILE;
use wolfden_api::device::{CUT_DEVICES_FILE, LINK_FILE, folder_name};
use wolfden_api::link::LinkQuality;
use wolfden_os::{atomic_files, private_files};

use crate::environment;
use crate::storage::disk_info::{self, DiskIdentity};
use crate::storage::shared_folder::{self, FolderError};

/// The path from one node to shared storage; it can be cut to inject a fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoragePath {
    /// The node's [`CUT_FILE`]. The other files that inject storage faults are in the same folder.
    marker: PathBuf,
    /// The id of the resource whose device the path leads to, if it leads to a single one.
    resource_id: Option<String>,
}

impl StoragePath {
    /// The storage path of the node with this run directory.
    #[must_use]
    pub fn for_node(run_dir: &Path) -> StoragePath {
        StoragePath { marker: run_dir.join(CUT_FILE), resource_id: None }
    }

    /// The path to the device of one resource, which can also be cut by itself.
    #[must_use]
    pub fn to_device(&self, resource_id: &str) -> StoragePath {
        StoragePath { resource_id: Some(resource_id.to_owned()), ..self.clone() }
    }

    /// Cuts the paths to the devices of exactly these resources, each given by its id and its name.
    ///
    /// # Errors
    /// File system errors.
    pub fn set_cut_devices<'a>(
        &self,
        resources: impl IntoIterator<Item = (&'a str, &'a str)>,
    ) -> io::Result<()> {
        let path = self.marker.with_file_name(CUT_DEVICES_FILE);
        let lines: String = resources
            .into_iter()
            .map(|(id, name)| format!("{id}\n{}\n", folder_name(name)))
            .collect();
        if lines.is_empty() {
            remove_marker(&path)
        } else {
            atomic_files::replace_without_sync(&path, lines.as_bytes())
        }
    }

    fn is_device_cut(&self) -> bool {
        let Some(id) = &self.resource_id else { return false };
        let list = fs::read_to_string(self.marker.with_file_name(CUT_DEVICES_FILE));
        list.is_ok_and(|list| list.lines().any(|line| line == id))
    }

    /// Whether the path is cut now.
    #[must_use]
    pub fn is_cut(&self) -> bool {
        self.marker.exists()
    }

    /// The link to the device, if it is at a distant site.
    fn distant_link(&self) -> Option<LinkQuality> {
        let resource_id = self.resource_id.as_deref()?;
        let text = fs::read_to_string(self.marker.with_file_name(LINK_FILE)).ok()?;
        let (id, link) = text.split_once('\n')?;
        link.parse().ok().filter(|_| id == resource_id)
    }

    /// Checks the path; call it before every access to a device. If the device is at a distant
    /// site, blocks for one round trip.
    ///
    /// # Errors
    /// `ERROR_NOT_READY` while the path is cut.
    pub fn check(&self) -> Result {
        if let Some(link) = self.distant_link() {
            std::thread::sleep(Duration::from_millis(
                link.random_round_trip_ms(&mut wolfden_os::random::u64),
            ));
        }

        if self.is_device_cut() {
            return Err(Error::new(
                win32::ERROR_NOT_READY,
                "the lab has disconnected the device from this node",
            ));
        }
        if !self.is_cut() {
            return Ok(());
        }

        Err(Error::new(win32::ERROR_NOT_READY, "the storage path of this node is cut"))
    }

    /// Cuts or restores the path. Idempotent.
    ///
    /// # Errors
    /// File system errors.
    pub fn set_cut(&self, cut: bool) -> io::Result<()> {
        if cut {
            return private_files::write(&self.marker, "the storage path of this node is cut\n");
        }
        remove_marker(&self.marker)
    }

    /// Sets the id of the one device that is at a distant site, and the link to that site.
    ///
    /// # Errors
    /// File system errors.
    pub fn set_distant_device(&self, device: Option<(&str, LinkQuality)>) -> io::Result<()> {
        let path = self.marker.with_file_name(LINK_FILE);
        match device {
            Some((id, link)) => private_files::replace(&path, format!("{id}\n{link}")),
            None => remove_marker(&path),
        }
    }
}

fn remove_marker(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// The private properties that identify a Physical Disk's disk. The first property that is set is
/// used.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiskSelector {
    /// `DiskPath`: absolute, or relative to `<shared_dir>/disks`.
    pub path: String,
    /// `Signature` or, failing that, `DiskSignature`.
    pub signature: u32,
    /// `DiskIdGuid`.
    pub id: String,
}

impl DiskSelector {
    /// Reads the properties by their names; one that is not set is empty, or 0.
    pub fn read(
        text: impl Fn(&'static str) -> String,
        number: impl Fn(&'static str) -> u32,
    ) -> DiskSelector {
        let signature = match number("Signature") {
            0 => number("DiskSignature"),
            signature => signature,
        };
        DiskSelector { path: text("DiskPath"), signature, id: text("DiskIdGuid") }
    }

    /// The identity of the selected disk; `None` if there is none. Accesses the storage only if
    /// `path` is empty.
    #[must_use]
    pub fn identity(&self, shared_dir: &Path) -> Option<DiskIdentity> {
        let folder = environment::disks_dir(shared_dir).join(self.resolve(shared_dir).ok()?);
        Some(DiskIdentity::of_folder(shared_dir, &folder))
    }

    /// The path of the selected disk: absolute, or relative to `<shared_dir>/disks`.
    fn resolve(&self, shared_dir: &Path) -> Result<String> {
        let DiskSelector { path, signature, id } = self;
        if !path.is_empty() {
            return Ok(path.strip_prefix("disks/").unwrap_or(path).to_owned());
        }
        if *signature != 0 {
            let name = disk_info::find_name(shared_dir, |disk| disk.signature == *signature);
            return Ok(name.unwrap_or_else(|| format!("{signature:08x}")));
        }

        let not_found = |text: String| Error::new(win32::ERROR_FILE_NOT_FOUND, text);
        if id.is_empty() {
            return Err(not_found(
                "neither DiskPath nor Signature is set; set DiskPath".to_owned(),
            ));
        }
        disk_info::find_name(shared_dir, |disk| id.parse::<wolfden_api::Guid>() == Ok(disk.id))
            .ok_or_else(|| {
                not_found(format!("no disk has the DiskIdGuid {id}; see `cluster disk list`"))
            })
    }
}

/// The folder backing a Physical Disk. One with a relative path or a signature is created if
/// missing; any other must exist.
///
/// # Errors
/// `ERROR_FILE_NOT_FOUND` if nothing is set or no disk has the id, `ERROR_INVALID_PARAMETER` if the
/// path escapes the shared directory, or a file system error.
pub fn disk_folder(shared_dir: &Path, selector: &DiskSelector) -> Result<PathBuf> {
    let path = selector.resolve(shared_dir)?;
    shared_folder::open_disk(&environment::disks_dir(shared_dir), &path).map_err(|folder_error| {
        match folder_error {
            FolderError::LeavesSharedDirectory => {
                Error::new(win32::ERROR_INVALID_PARAMETER, format!("{path}: {folder_error}"))
            }
            FolderError::Io(error) => {
                let failure = Error::from(error);
                let text =
                    format!("{path}: {}; connect the disk or correct DiskPath", failure.message);
                Error::new(failure.code, text)
            }
        }
    })
}

/// The folder of one cluster's File Share Witness on its share: `<SharePath>/<id of the resource>`.
/// It is created if missing; a share with an absolute path has to exist.
///
/// # Errors
/// `ERROR_BAD_NETPATH` if the share is unusable, or a file system error.
pub fn share_folder(shared_dir: &Path, share_path: &str, resource_id: &str) -> Result<PathBuf> {
    let folder = shared_folder::open(shared_dir, share_path).map_err(|error| {
        let text = format!(
            "the share {share_path} cannot be used: {error}; make it available or correct \
             SharePath to a folder that all nodes see"
        );
        Error::new(win32::ERROR_BAD_NETPATH, text)
    })?;

    let folder = folder.join(environment::encode_file_name(resource_id));
    private_files::create_dir(&folder)?;
    Ok(folder)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn storage_path_can_be_cut_and_restored() {
        let run_dir = tempfile::tempdir().expect("temp dir");
        let storage_path = StoragePath::for_node(run_dir.path());
        storage_path.set_cut(false).expect("restoring an intact path is a no-op");
        assert_eq!(storage_path.check(), Ok(()));
        for _ in 0..2 {
            storage_path.set_cut(true).expect("cut");
            let failure = storage_path.check().expect_err("cut");
            assert_eq!(failure.code, win32::ERROR_NOT_READY);
            assert!(failure.message.contains("path of this node is cut"), "{}", failure.message);
        }
        storage_path.set_cut(false).expect("restored");
        assert!(!storage_path.is_cut());
    }

    #[test]
    fn distant_storage_takes_a_round_trip_or_is_out_of_reach() {
        let run_dir = tempfile::tempdir().expect("temp dir");
        let storage_path = StoragePath::for_node(run_dir.path());
        let link = LinkQuality { latency_ms: 30, ..LinkQuality::default() };
        storage_path.set_distant_device(Some(("witness", link))).expect("set");
        let witness = storage_path.to_device("witness");
        let started = std::time::Instant::now();
        assert_eq!(witness.check(), Ok(()));
        assert!(started.elapsed() >= Duration::from_millis(60));
        assert_eq!(storage_path.to_device("data").distant_link(), None);

        storage_path.set_distant_device(None).expect("set");
        assert_eq!(witness.distant_link(), None);
    }

    #[test]
    fn device_folders_are_resolved_from_path_or_signature() {
        let shared = tempfile::tempdir().expect("temp dir");
        let check = |path: &str, signatures: (u32, u32), expected: Result<&str, u32>| {
            let text = |name| if name == "DiskPath" { path.to_owned() } else { String::new() };
            let selector = DiskSelector::read(text, |name| {
                if name == "Signature" { signatures.0 } else { signatures.1 }
            });
            let actual =
                disk_folder(shared.path(), &selector).map_err(|failure| failure.code.get());
            assert_eq!(
                actual,
                expected.map(|name| shared.path().join("disks").join(name)),
                "{path} {signatures:?}"
            );
        };
        check("a", (1, 2), Ok("a"));
        check("disks/b", (0, 0), Ok("b"));
        check("", (0xAB_CDEF, 2), Ok("00abcdef"));
        check("", (0, 2), Ok("00000002"));
        check("", (0, 0), Err(win32::ERROR_FILE_NOT_FOUND));
        check("../a", (0, 0), Err(win32::ERROR_INVALID_PARAMETER));
        let share = share_folder(shared.path(), "s", "1-2").expect("created");
        assert_eq!(share, shared.path().join("s").join("1-2"));
        let error = share_folder(shared.path(), "/no/such/share", "1-2").expect_err("missing");
        assert_eq!(error.code, win32::ERROR_BAD_NETPATH);
    }
}
