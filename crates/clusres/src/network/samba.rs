//! Samba's `smbd` for one File Server: its location, configuration and authentication.
//!
//! It runs as the cluster's user, with its own folder, address and accounts, alongside any other
//! local Samba. Shares are files in that folder, which File Share resources add and remove at run
//! time.
//!
//! A password is always required: loopback is open to all users of a computer. The Cluster service
//! keeps it in [`LOGIN_FILE`], in the form that `smbclient -A` and `mount.cifs -o credentials=`
//! read.

use std::collections::hash_map::DefaultHasher;
use std::fs::{self, File};
use std::hash::{Hash, Hasher};
use std::io::{self, Write};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use resapi::codes::win32;
use resapi::{Error, Result};
use wolfden_os::atomic_files;
use wolfden_os::private_files;

use super::samba_config::{self, Line::Section, Line::Setting};

/// The file in each node's folder that has the user name and password for all of the cluster's file
/// servers.
const LOGIN_FILE: &str = "file-server.login";
/// Maximum length of the path of a server's folder: Samba creates Unix sockets in it, whose paths
/// must be short. If the node's directory is too deep, the folder goes into the temporary
/// directory.
const MAX_PATH_BYTES: usize = 75;
/// Random bytes in the password.
const PASSWORD_BYTES: usize = 16;
/// Folders searched in addition to PATH, which may lack them for ordinary users.
const SBIN_FOLDERS: [&str; 2] = ["/usr/sbin", "/usr/local/sbin"];

/// The credentials that clients need.
#[derive(PartialEq, Eq)]
struct Login {
    user: String,
    password: String,
}

/// One Samba instance, identified by its folder.
#[derive(Clone, Debug)]
pub(crate) struct Samba {
    folder: PathBuf,
}

impl Samba {
    /// The instance of the resource with this pid file, which is in the node's directory.
    pub(crate) fn for_pid_file(pid_file: &Path) -> Samba {
        let is_usable = |folder: &Path| {
            folder.to_str().is_some_and(|path| {
                path.len() <= MAX_PATH_BYTES && samba_config::exact(path).is_ok()
            })
        };
        let mut hasher = DefaultHasher::new();
        pid_file.hash(&mut hasher);
        let sibling = pid_file.with_file_name(format!("smb-{:08x}", hasher.finish() >> 32));
        if sibling.is_absolute() && is_usable(&sibling) {
            return Samba { folder: sibling };
        }

        let name = format!("smb-{}-{:016x}", rustix::process::getuid().as_raw(), hasher.finish());
        let folder = std::env::temp_dir().join(&name);
        // A lab node's temporary folder is as deep as its own directory.
        Samba { folder: if is_usable(&folder) { folder } else { Path::new("/tmp").join(name) } }
    }

    /// The instance in an existing folder.
    pub(crate) fn from_folder(folder: &str) -> Samba {
        Samba { folder: folder.into() }
    }

    pub(crate) fn folder(&self) -> String {
        self.folder.display().to_string()
    }

    /// Recreates the folder, without shares, and returns the command that starts the server; `None`
    /// when Samba is not installed.
    ///
    /// # Errors
    /// File system errors, or a failure of `pdbedit` to create the account.
    pub(crate) fn prepare(
        &self,
        name: &str,
        addresses: &[IpAddr],
        port: u16,
        login_file: &Path,
    ) -> Result<Option<Vec<String>>> {
        let Some(smbd) = find_program("smbd") else { return Ok(None) };
        if find_program("pdbedit").is_none() {
            return Ok(None);
        }

        self.remove();
        private_files::create_dir(&self.folder)?;
        private_files::write(
            &self.folder.join("smb.conf"),
            self.global_config(name, addresses, port)?,
        )?;
        private_files::write(&self.folder.join("shares.conf"), "")?;
        self.set_account(&load_or_create_login(login_file)?)?;

        let config_path = self.folder.join("smb.conf").display().to_string();
        let args = ["-F", "--debug-stdout", "--no-process-group", "-s", &config_path];
        let mut command = vec![smbd.display().to_string()];
        command.extend(args.map(str::to_owned));
        Ok(Some(command))
    }

    /// If a rotation of the cluster secret has changed the node's login, applies the new login and
    /// disconnects all clients.
    ///
    /// # Errors
    /// File system errors, or a failure of `pdbedit` or `smbcontrol`.
    pub(crate) fn refresh_login(&self, login_file: &Path) -> Result {
        let login = load_or_create_login(login_file)?;
        if login == load_or_create_login(&self.folder.join(LOGIN_FILE))? {
            return Ok(());
        }
        self.set_account(&login)?;
        self.end_sessions()
    }

    /// Stops every Samba process except the main server, which starts new workers as needed.
    /// Closing the shares would not be enough, because an existing session can reconnect without a
    /// password.
    fn end_sessions(&self) -> Result {
        let server = fs::read_to_string(self.folder.join("smbd.pid"))?;
        // Each process has a socket that is named after its process id.
        for socket in fs::read_dir(self.folder.join("msg.sock"))?.flatten() {
            let process = socket.file_name().to_string_lossy().into_owned();
            if process != server.trim() {
                // It may have exited already.
                let _ = self.smbcontrol(&process, &["shutdown"]);
            }
        }
        Ok(())
    }

    /// Creates or replaces Samba's account, and saves a copy of the login so that a change can be
    /// detected.
    fn set_account(&self, Login { user, password }: &Login) -> Result {
        let mut command = Command::new(find_program("pdbedit").unwrap_or_else(|| "pdbedit".into()));
        command.arg("-s").arg(self.folder.join("smb.conf")).args(["-a", "-t", "-u", user]);
        run_with_input(command, &format!("{password}\n{password}\n"))?;
        Ok(private_files::replace(&self.folder.join(LOGIN_FILE), login_text(user, password))?)
    }

    fn global_config(&self, name: &str, addresses: &[IpAddr], port: u16) -> Result<String> {
        // The loopback interface has only one address of 127.0.0.0/8; Samba binds another one only
        // if given its prefix length.
        let interface = |address: &IpAddr| match address {
            IpAddr::V4(address) if address.is_loopback() => format!("{address}/8"),
            other => other.to_string(),
        };
        let interfaces: Vec<String> = addresses.iter().map(interface).collect();

        let folder = self.folder();
        samba_config::write([
            Section("global"),
            Setting("server role", "standalone server"),
            Setting("netbios name", name),
            Setting("disable netbios", "yes"),
            Setting("smb ports", &port.to_string()),
            Setting("interfaces", &interfaces.join(" ")),
            Setting("bind interfaces only", "yes"),
            Setting("load printers", "no"),
            Setting("printing", "bsd"),
            Setting("printcap name", "/dev/null"),
            Setting("rpc start on demand helpers", "no"),
            Setting("create mask", "0600"),
            Setting("directory mask", "0700"),
            Setting("pid directory", &folder),
            Setting("lock directory", &folder),
            Setting("state directory", &folder),
            Setting("cache directory", &folder),
            Setting("private dir", &folder),
            Setting("ncalrpc dir", &format!("{folder}/rpc")),
            Setting("include", &format!("{folder}/shares.conf")),
        ])
    }

    /// Adds or replaces a share; `sections` is its smb.conf text.
    ///
    /// # Errors
    /// File system errors, or a failure of `smbcontrol`.
    pub(crate) fn add_share(&self, share: &str, sections: &str) -> Result {
        self.change_shares(|| private_files::write(&self.share_file(share), sections))
    }

    pub(crate) fn has_share(&self, share: &str) -> bool {
        self.share_file(share).exists()
    }

    /// Removes a share and disconnects its clients.
    ///
    /// # Errors
    /// As [`Samba::add_share`].
    pub(crate) fn remove_share(&self, share: &str) -> Result {
        if !self.has_share(share) {
            return Ok(());
        }
        self.change_shares(|| fs::remove_file(self.share_file(share)))?;
        self.smbcontrol("smbd", &["close-share", share])
    }

    fn share_file(&self, share: &str) -> PathBuf {
        self.folder.join(format!(
            "{}.share",
            crate::environment::encode_file_name(&wolfden_api::names::fold(share))
        ))
    }

    /// Applies `change` under a lock, regenerates the file with all shares, and has Samba reload
    /// it.
    fn change_shares(&self, change: impl FnOnce() -> io::Result<()>) -> Result {
        let lock = File::create(self.folder.join("shares.lock"))?;
        lock.lock()?;
        change()?;

        let files = fs::read_dir(&self.folder)?.flatten().map(|file| file.path());
        let mut shares: Vec<PathBuf> = files
            .filter(|path| path.extension().is_some_and(|extension| extension == "share"))
            .collect();
        shares.sort();
        let combined = shares.iter().map(fs::read_to_string).collect::<io::Result<String>>()?;
        atomic_files::replace(&self.folder.join("shares.conf"), combined.as_bytes())?;
        drop(lock);

        self.smbcontrol("smbd", &["reload-config"])
    }

    fn smbcontrol(&self, destination: &str, args: &[&str]) -> Result {
        let Some(program) = find_program("smbcontrol") else { return Ok(()) };
        let mut command = Command::new(program);
        command.arg("-s").arg(self.folder.join("smb.conf")).arg(destination).args(args);
        run_with_input(command, "")
    }

    /// Removes the folder.
    pub(crate) fn remove(&self) {
        // A missing folder is fine, and any other problem shows when it is created again.
        let _ = fs::remove_dir_all(&self.folder);
    }
}

fn find_program(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).chain(SBIN_FOLDERS.map(PathBuf::from));
    folders.map(|folder| folder.join(name)).find(|program| program.is_file())
}

fn run_with_input(mut command: Command, input: &str) -> Result {
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
    if let Some(mut stdin) = child.stdin.take() {
        stdin.write_all(input.as_bytes())?;
    }

    let output = child.wait_with_output()?;
    if output.status.success() {
        return Ok(());
    }
    let text = format!(
        "{} says: {}",
        command.get_program().display(),
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Err(Error::new(win32::ERROR_GEN_FAILURE, text))
}

/// Sets the password of the file servers on the node with this folder. The Cluster service calls it
/// when it starts and after each rotation of its secret, with the same password on all nodes.
///
/// # Errors
/// The file cannot be written.
pub fn write_file_server_login(node_dir: &Path, password: &str) -> io::Result<()> {
    private_files::replace(&node_dir.join(LOGIN_FILE), login_text(&user_name(), password))
}

/// The login file of the node with this run directory.
pub(crate) fn login_file(run_dir: &Path) -> PathBuf {
    run_dir.parent().unwrap_or(run_dir).join(LOGIN_FILE)
}

fn login_text(user: &str, password: &str) -> String {
    format!("username = {user}\npassword = {password}\n")
}

/// The name of this process's user; empty if there is none.
fn user_name() -> String {
    let output = Command::new("id").arg("-un").output();
    output
        .map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned())
        .unwrap_or_default()
}

/// Reads the user name and password. A monitor without a Cluster service generates them on first
/// use.
fn load_or_create_login(path: &Path) -> Result<Login> {
    if !path.exists() {
        let password = hex::encode(wolfden_os::random::bytes::<PASSWORD_BYTES>());
        atomic_files::publish_new(path, login_text(&user_name(), &password).as_bytes())?;
    }

    let text = fs::read_to_string(path)?;
    let value = |name: &str| {
        let mut lines = text.lines().filter_map(|line| line.split_once('='));
        lines.find(|(key, _)| key.trim() == name).map(|(_, value)| value.trim().to_owned())
    };
    let (Some(user), Some(password)) = (value("username"), value("password")) else {
        let text = format!(
            "{} has no username and password; restart the node to write it again",
            path.display()
        );
        return Err(Error::new(win32::ERROR_INVALID_DATA, text));
    };
    Ok(Login { user, password })
}
