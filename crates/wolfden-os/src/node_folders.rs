//! The working folder and the home of a node's programs, in labs and in both test tools.
//!
//! On a real cluster, a file that a program creates in its working folder or its home stays on its
//! node. Nodes that share a computer therefore have folders of their own, `work` and `home` below
//! the node's folder. Both start empty, as a service's do.

use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, io};

use crate::searchable_dirs::{self, SEARCHABLE_MODE};

/// The variables by which toolchains find their installations, each with its default below the
/// user's home.
const TOOLCHAINS: [(&str, &str); 3] =
    [("RUSTUP_HOME", ".rustup"), ("CARGO_HOME", ".cargo"), ("PYTHONUSERBASE", ".local")];
/// What POSIX guarantees (`getconf PATH`), and the soft limit of a systemd service.
const SERVICE_PATH: &str = "/usr/bin:/bin";
const SERVICE_OPEN_FILES: u32 = 1024;

/// The folders of one node.
#[derive(Clone, Debug)]
pub struct NodeFolders {
    node_dir: PathBuf,
}

impl NodeFolders {
    /// The folders are kept below `node_dir`, which must be absolute.
    #[must_use]
    pub fn new(node_dir: &Path) -> NodeFolders {
        NodeFolders { node_dir: node_dir.to_owned() }
    }

    #[must_use]
    pub fn work_dir(&self) -> PathBuf {
        self.node_dir.join("work")
    }

    /// Creates the folders, and makes a monitor's command use them.
    ///
    /// # Errors
    /// A folder cannot be created.
    pub fn apply(&self, monitor: &mut Command) -> io::Result<()> {
        if let Some(user_home) = env::home_dir().filter(|folder| folder.is_absolute()) {
            for (variable, default) in TOOLCHAINS {
                if env::var_os(variable).is_none_or(|value| value.is_empty()) {
                    monitor.env(variable, user_home.join(default));
                }
            }
        }
        self.enter(monitor, "home")
    }

    /// The command for a monitor that inherits nothing from the user, like one that a service
    /// starts. It has an empty home, the standard PATH and the usual limit on open files. Only
    /// Wolfden's own variables are kept.
    ///
    /// # Errors
    /// A folder cannot be created.
    pub fn service_command(&self, program: &Path) -> io::Result<Command> {
        let mut monitor = Command::new("/bin/sh");
        let script = format!(r#"ulimit -S -n {SERVICE_OPEN_FILES}; exec "$@""#);
        monitor.args(["-c", &script, "sh"]).arg(program).env_clear();
        monitor.envs(env::vars_os().filter(|(name, _)| name.as_bytes().starts_with(b"WOLFDEN_")));
        monitor.env("PATH", SERVICE_PATH);
        self.enter(&mut monitor, "service-home")?;
        Ok(monitor)
    }

    fn enter(&self, monitor: &mut Command, home_name: &str) -> io::Result<()> {
        let work_dir = self.work_dir();
        let home = self.node_dir.join(home_name);
        searchable_dirs::create(&work_dir, SEARCHABLE_MODE)?;
        searchable_dirs::create(&home, SEARCHABLE_MODE)?;
        monitor.current_dir(&work_dir).env("PWD", &work_dir).env_remove("OLDPWD").env("HOME", home);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output(mut shell: Command, script: &str) -> io::Result<String> {
        Ok(String::from_utf8_lossy(&shell.args(["-c", script]).output()?.stdout).into_owned())
    }

    #[test]
    fn each_node_starts_with_empty_folders_of_its_own() -> io::Result<()> {
        let root = tempfile::tempdir()?;
        let run = |node: &str, script: &str| {
            let mut shell = Command::new("sh");
            NodeFolders::new(&root.path().join(node)).apply(&mut shell)?;
            output(shell, script)
        };

        run("n1", "printf x >data; printf y >~/data")?;
        assert_eq!(run("n1", "cat data ~/data")?, "xy");
        assert_eq!(run("n2", "find . ~ -mindepth 1")?, "");
        Ok(())
    }

    #[test]
    fn only_the_users_environment_leads_to_toolchains() -> io::Result<()> {
        let root = tempfile::tempdir()?;
        let folders = NodeFolders::new(root.path());
        let script = "env | grep -c -E '^(RUSTUP_HOME|CARGO_HOME|PYTHONUSERBASE)=/'";

        let mut shell = Command::new("sh");
        folders.apply(&mut shell)?;
        assert_eq!(output(shell, script)?, "3\n");
        assert_eq!(output(folders.service_command(Path::new("sh"))?, script)?, "0\n");
        Ok(())
    }
}
