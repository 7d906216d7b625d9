//! A small disk for each node: a file system in memory, in a mount namespace of the test's own,
//! which is gone when the last process in it has ended. Only root may make one.

use std::fs::File;
use std::io::{BufRead, BufReader, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result, bail};

/// The size of a disk: enough for a Wine prefix, the store and the logs of a long run.
const DISK_MIB: u32 = 400;
/// Chunk size for filling a disk.
const CHUNK_BYTES: usize = 64 << 10;
/// The file that fills a disk.
const BALLAST: &str = "ballast";
/// Mounts a tmpfs at each folder, prints `mounted`, and runs until its stdin closes.
const SCRIPT: &str = r#"
size=$1; shift
for folder; do mount -t tmpfs -o "size=${size}m,mode=755" chaos "$folder" || exit 1; done
echo mounted
exec cat
"#;

/// The disks of all nodes.
pub(crate) struct Disks {
    namespace_holder: Child,
}

impl Disks {
    /// Mounts a disk at each of these folders.
    ///
    /// # Errors
    /// If the system does not allow it.
    pub(crate) fn mount(folders: &[PathBuf]) -> Result<Disks> {
        let mut command = Command::new("unshare");
        command.args(["--mount", "sh", "-c", SCRIPT, "sh", &DISK_MIB.to_string()]).args(folders);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut namespace_holder = command.spawn().context("unshare")?;
        let mut line = String::new();
        let read = namespace_holder
            .stdout
            .take()
            .map(|output| BufReader::new(output).read_line(&mut line));
        let disks = Disks { namespace_holder };
        match read {
            Some(Ok(_)) if line == "mounted\n" => Ok(disks),
            _ => bail!("mounting a file system takes root, with the right to a mount namespace"),
        }
    }

    /// The command prefix that runs a program in the disks' mount namespace.
    #[must_use]
    pub(crate) fn nsenter_args(&self) -> [String; 3] {
        [
            "nsenter".into(),
            format!("--mount=/proc/{}/ns/mnt", self.namespace_holder.id()),
            "--".into(),
        ]
    }

    /// The path by which this process reaches a file in the mount namespace.
    #[must_use]
    pub(crate) fn host_path(&self, path: &Path) -> PathBuf {
        let root = PathBuf::from(format!("/proc/{}/root", self.namespace_holder.id()));
        root.join(path.strip_prefix("/").unwrap_or(path))
    }

    /// Fills the disk of a folder completely.
    ///
    /// # Panics
    /// When it cannot be written for another reason.
    pub(crate) fn fill(&self, folder: &Path) {
        let path = self.host_path(folder).join(BALLAST);
        let mut file =
            File::options().create(true).append(true).open(&path).expect("a file on the disk");
        for size in [CHUNK_BYTES, 1] {
            let chunk = vec![b'.'; size];
            let error = loop {
                if let Err(error) = file.write_all(&chunk) {
                    break error;
                }
            };
            assert_eq!(error.kind(), ErrorKind::StorageFull, "{}: {error}", path.display());
        }
    }

    /// Removes the file that filled the disk.
    pub(crate) fn free_space(&self, folder: &Path) {
        // The file is missing if the disk was not filled.
        let _ = std::fs::remove_file(self.host_path(folder).join(BALLAST));
    }
}

impl Drop for Disks {
    fn drop(&mut self) {
        let _ = self.namespace_holder.kill();
        let _ = self.namespace_holder.wait();
    }
}
