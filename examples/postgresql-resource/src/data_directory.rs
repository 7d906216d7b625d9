//! The server's folder on the disk: creating it, and the lock file in it.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::PathBuf;

use resapi::codes::win32;
use resapi::process::change_owner;
use resapi::{Error, Result, Worker};

use crate::Settings;
use crate::installation::Installation;

/// Its first line is the server's process id, its eighth the server's status (PostgreSQL's
/// `pidfile.h`).
const LOCK_FILE: &str = "postmaster.pid";
const STATUS_LINE: usize = 7;
/// Lets clients of any address sign in with a password; `initdb` admits only those of this
/// computer.
const CLIENT_RULE: &str = "host all all all scram-sha-256";

pub(crate) struct DataDirectory {
    pub(crate) path: PathBuf,
}

impl DataDirectory {
    pub(crate) fn exists(&self) -> bool {
        self.path.exists()
    }

    /// Runs `initdb` in a staging folder and renames the result, so that a node that dies meanwhile
    /// leaves no partial data directory.
    pub(crate) fn initialize(
        &self,
        installation: &Installation,
        settings: &Settings,
        cx: &Worker,
    ) -> Result {
        let Some(password) = &settings.initial_password else {
            let text = format!(
                "{} does not exist; set InitialPassword to have it created",
                self.path.display()
            );
            return Err(Error::new(win32::ERROR_INVALID_PARAMETER, text));
        };

        let staging = self.path.with_file_name(format!(".{}.initdb", settings.data_directory));
        ignore_missing(fs::remove_dir_all(&staging))?;
        fs::create_dir(&staging)?;
        let mut password_file = tempfile::NamedTempFile::new_in(&staging)?;
        writeln!(password_file, "{}", password.expose())?;
        change_owner(password_file.path(), &installation.account)?;
        change_owner(&staging, &installation.account)?;

        let new = staging.join("data");
        let options = [
            "--username=postgres",
            "--auth=scram-sha-256",
            "--encoding=UTF8",
            "--no-locale",
            "--data-checksums",
        ];
        let initdb = installation
            .program("initdb")
            .args(options)
            .arg("--pwfile")
            .arg(password_file.path())
            .arg(&new);
        initdb.run(settings.start_timeout, cx)?;

        let mut rules = File::options().append(true).open(new.join("pg_hba.conf"))?;
        writeln!(rules, "{CLIENT_RULE}")?;
        rules.sync_all()?;

        fs::rename(&new, &self.path)?;
        // Makes the new name durable. Windows cannot open a folder, and NTFS has logged the change.
        if let Some(Ok(disk)) = self.path.parent().map(File::open) {
            disk.sync_all()?;
        }
        Ok(fs::remove_dir_all(&staging)?)
    }

    /// Removes the lock file of a server that died. The process id in the file may come from
    /// another node, so it means nothing here. The cluster ensures that only one server runs.
    pub(crate) fn remove_lock_file(&self) -> io::Result<()> {
        ignore_missing(fs::remove_file(self.path.join(LOCK_FILE)))
    }

    /// Checks that this very process accepts connections. An answer at the port could come from
    /// another server.
    pub(crate) fn check_served_by(&self, process_id: u32) -> Result {
        let text = fs::read_to_string(self.path.join(LOCK_FILE)).unwrap_or_default();
        let line = |index| text.lines().nth(index).map(str::trim);
        if line(0) != Some(&process_id.to_string()) {
            return Err(Error::new(
                win32::ERROR_NOT_READY,
                format!("it has not written {LOCK_FILE}"),
            ));
        }

        match line(STATUS_LINE).unwrap_or("starting") {
            "ready" | "standby" => Ok(()),
            status => Err(Error::new(win32::ERROR_NOT_READY, format!("it is {status}"))),
        }
    }
}

fn ignore_missing(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other,
    }
}
