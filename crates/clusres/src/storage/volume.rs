//! The volume of one Physical Disk on this node: its mount point and its drive letter, which come
//! and go together.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use resapi::codes::win32;
use resapi::{Error, Result};
use wolfden_os::{private_files, searchable_dirs};

use crate::claim_files::HeldClaim;
use crate::identifier_claims::Identifier;
use crate::resource_instance::Instance;
use crate::storage::disk_info::DiskIdentity;
use crate::storage::drive_letter;

/// The extension of the file in the run directory that names the mount point, so that the next
/// monitor can remove it after a crash.
const RECORD_EXTENSION: &str = "mount";

/// The volume of a disk, mounted or not.
pub(crate) struct Volume {
    instance: Instance,
    mounted: Mutex<Option<Mounted>>,
}

struct Mounted {
    name: String,
    /// Its device names for Windows programs.
    drives: Vec<String>,
    /// The claims to the name and the drive letter.
    claims: Vec<HeldClaim>,
}

impl Volume {
    /// Creates an unmounted volume, and removes any mount point that an earlier monitor left
    /// behind.
    pub(crate) fn new(instance: &Instance) -> Volume {
        let left_over = fs::read_to_string(instance.run_file(RECORD_EXTENSION)).ok();
        let mounted = Mutex::new(left_over.map(|name| Mounted {
            name,
            drives: Vec::new(),
            claims: Vec::new(),
        }));
        let volume = Volume { instance: instance.clone(), mounted };
        volume.unmount();
        volume
    }

    /// Mounts `device`, unless it is already mounted. `is_owner` is called under the lock that
    /// [`Volume::unmount`] takes, so that a disk that is being released or lost does not stay
    /// mounted.
    ///
    /// # Errors
    /// `ERROR_NOT_READY` if `is_owner` says no; those of [`Identifier::claim`] and
    /// [`NodeMounts::mount`](super::mounts::NodeMounts::mount).
    pub(crate) fn mount(
        &self,
        device: &Path,
        letter: Option<char>,
        is_owner: impl FnOnce() -> bool,
    ) -> Result {
        let mut mounted = self.lock();
        if !is_owner() {
            return Err(Error::new(
                win32::ERROR_NOT_READY,
                "the disk was lost before it could be mounted",
            ));
        }

        let Instance { context, env, .. } = &self.instance;
        let mounts = env.mounts();
        let log = context.log();
        let name = mounts.name_of(device);
        let mount_point = mounts.mount_point(device);

        let identity = DiskIdentity::of_folder(&env.shared_dir, device);
        let disk_id = identity.id_in_braces();
        let mut claims = Vec::new();
        if let Some(letter) = letter {
            claims.push(Identifier::DriveLetter(letter).claim(&self.instance, &disk_id)?);
        }
        claims.push(Identifier::MountPoint(&name).claim(&self.instance, &disk_id)?);

        if let Some(moved) = mounts.move_obstacle(device)? {
            log.warning(format_args!(
                "a program wrote to {} while the disk was not online here; the files were moved to \
                 {}; make the program depend on the disk",
                mount_point.display(),
                moved.display()
            ));
        }

        let killed = mounts.mount(device)?;
        if !killed.is_empty() {
            log.warning(format_args!(
                "processes {killed:?} of the former owner still used the disk and were killed"
            ));
        }

        let mut drives = vec![identity.device_name(None)];
        if letter.is_some() {
            drives.push(identity.device_name(letter));
        }
        let previous =
            mounted.replace(Mounted { name: name.clone(), drives: drives.clone(), claims });
        if previous.is_some() {
            return Ok(());
        }

        private_files::create_dir(&env.run_dir)?;
        private_files::write(&self.instance.run_file(RECORD_EXTENSION), name)?;
        mounts.register_device(self.instance.file_key(), device)?;
        for drive in &drives {
            drive_letter::mount(&env.run_dir, drive, &mount_point)?;
        }

        log.info(format_args!("the disk is mounted at {}", mount_point.display()));
        if let Some(folder) =
            [&mount_point, device].into_iter().find_map(searchable_dirs::private_ancestor)
        {
            let folder = folder.display();
            log.info(format_args!(
                "other accounts cannot reach the disk; `chmod go+x {}` would let them",
                wolfden_api::shell::quote(&folder)
            ));
        }
        Ok(())
    }

    /// Unmounts the volume, if it is mounted, and kills the programs that still use it.
    pub(crate) fn unmount(&self) {
        let mut mounted = self.lock();
        let Some(Mounted { name, drives, claims }) = mounted.take() else { return };

        let Instance { context, env, .. } = &self.instance;
        for drive in &drives {
            drive_letter::unmount(&env.run_dir, drive, &env.mounts().folder().join(&name));
        }
        let killed = env.mounts().unmount(&name);
        drop(claims);
        // A leftover record is harmless, because the mount point that it names no longer exists.
        let _ = fs::remove_file(self.instance.run_file(RECORD_EXTENSION));

        if !killed.is_empty() {
            context.log().warning(format_args!(
                "processes {killed:?} still used the disk when it was unmounted, and were killed; \
                 a resource that depends on the disk is stopped before the disk goes offline"
            ));
        }
    }

    /// Checks, for IsAlive, that the mount point still exists.
    ///
    /// # Errors
    /// `ERROR_PATH_NOT_FOUND` if somebody has removed the mount point.
    pub(crate) fn check(&self) -> Result {
        let path: Option<PathBuf> = self
            .lock()
            .as_ref()
            .map(|mounted| self.instance.env.mounts().folder().join(&mounted.name));
        match path {
            Some(path) if !(path.is_symlink() && path.is_dir()) => Err(Error::new(
                win32::ERROR_PATH_NOT_FOUND,
                format!("the mount point {} is gone", path.display()),
            )),
            Some(_) | None => Ok(()),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Option<Mounted>> {
        self.mounted.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
