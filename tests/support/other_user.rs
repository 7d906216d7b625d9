//! Runs programs as another user of this computer.

use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};

use crate::artifacts;
use crate::test_dir::TestDir;

/// The usual user id of `nobody`.
const NOBODY: &str = "65534";

/// The user `nobody`, as whom a test runs commands.
pub struct OtherUser {
    /// The folder with the programs that the user may run.
    bin: PathBuf,
}

impl OtherUser {
    /// Gives the user `nobody` access to the test directory, the `cluster` command and
    /// `libclusapi`. Requires root.
    ///
    /// # Panics
    /// When the programs cannot be copied.
    #[must_use]
    pub fn new(test_dir: &TestDir) -> OtherUser {
        // Open the test directory, so that only the cluster's own permissions keep others out.
        make_world_readable(test_dir.path());
        let bin = test_dir.path().join("bin");
        std::fs::create_dir(&bin).expect("a folder for the programs");
        make_world_readable(&bin);
        let clusapi = artifacts::built("libclusapi.so");
        for program in [artifacts::cluster(), clusapi] {
            let copy = bin.join(program.file_name().expect("the path has a file name"));
            if std::fs::hard_link(&program, &copy).is_err() {
                std::fs::copy(&program, &copy).expect("the file can be copied");
            }
            make_world_readable(&copy);
        }
        OtherUser { bin }
    }

    /// Where the programs are.
    #[must_use]
    pub fn bin(&self) -> &Path {
        &self.bin
    }

    /// Runs a shell script as this user. Its environment has only `variables` and `$BIN`, the
    /// folder of the programs.
    ///
    /// # Panics
    /// When there is no shell.
    #[must_use]
    pub fn run(&self, script: &str, variables: &[(&str, &str)]) -> Output {
        self.command(script, variables)
            .stdin(Stdio::null())
            .output()
            .expect("the command can be started")
    }

    /// The command that [`OtherUser::run`] runs.
    #[must_use]
    pub fn command(&self, script: &str, variables: &[(&str, &str)]) -> Command {
        let mut command = Command::new("setpriv");
        command.args(["--reuid", NOBODY, "--regid", NOBODY, "--clear-groups"]);
        command.args(["env", "-i", "HOME=/nonexistent", "PATH=/usr/bin:/bin"]);
        command.arg(format!("BIN={}", self.bin.display()));
        command.args(variables.iter().map(|(name, value)| format!("{name}={value}")));
        command.args(["sh", "-c", script]).current_dir("/");
        command
    }
}

/// Sets mode 755 on a file or folder.
///
/// # Panics
/// If this user does not own it.
pub fn make_world_readable(path: &Path) {
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755))
        .expect("the permissions can be set");
}
