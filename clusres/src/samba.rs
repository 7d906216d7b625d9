//! Samba's `smbd` for one File Server: its location, configuration and authentication.
//!
//! It runs as the cluster's user, with its own folder, address and accounts, alongside any other local Samba. Shares
//! are files in that folder, which File Share resources add and remove at run time.
//!
//! A password is always required: loopback is open to all users of a computer. One is generated per cluster and kept in
//! [`LOGIN_FILE`], in the form that `smbclient -A` and `mount.cifs -o credentials=` read.

use std::collections::hash_map::DefaultHasher;
use std::fs::{self, File};
use std::hash::{Hash, Hasher};
use std::io::{self, Read, Write};
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use resapi::Failure;
use resapi::codes::win32;

use crate::files;
use crate::private;

/// In the shared directory: name and password for all file servers of the cluster.
pub(crate) const LOGIN_FILE: &str = "file-server.login";
/// The longest path of a server's folder, in bytes: Samba makes sockets in it, whose paths have to be short. Where the directory of the
/// node is deeper than that, the folder lies among the temporary files.
const PATH_LIMIT: usize = 75;
/// Random bytes in the password.
const PASSWORD_BYTES: usize = 16;
/// Where programs for administrators lie, which are not in everybody's PATH.
const MORE_FOLDERS: [&str; 2] = ["/usr/sbin", "/usr/local/sbin"];

/// The folder of one server.
#[derive(Clone, Debug)]
pub(crate) struct Samba {
    folder: PathBuf,
}

impl Samba {
    /// That of the resource with this process file, which lies in the directory of the node.
    pub(crate) fn of(process_file: &Path) -> Samba {
        let mut hasher = DefaultHasher::new();
        process_file.hash(&mut hasher);
        let near = process_file.with_file_name(format!("smb-{:08x}", hasher.finish() >> 32));
        if near.is_absolute() && near.as_os_str().len() <= PATH_LIMIT {
            return Samba { folder: near };
        }
        let name = format!("smb-{}-{:016x}", rustix::process::getuid().as_raw(), hasher.finish());
        Samba { folder: std::env::temp_dir().join(name) }
    }

    /// The one whose folder somebody tells.
    pub(crate) fn at(folder: &str) -> Samba {
        Samba { folder: folder.into() }
    }

    pub(crate) fn folder(&self) -> String {
        self.folder.display().to_string()
    }

    /// Makes the folder anew, without shares, and answers the command that serves it; `None` when Samba is not installed.
    ///
    /// # Errors
    /// Those of the file system, and what Samba says about the account.
    pub(crate) fn prepare(
        &self,
        name: &str,
        addresses: &[IpAddr],
        port: u16,
        shared_dir: &Path,
    ) -> Result<Option<Vec<String>>, Failure> {
        let (Some(server), Some(accounts)) = (program("smbd"), program("pdbedit")) else { return Ok(None) };
        self.remove();
        private::folder(&self.folder)?;
        private::write(&self.folder.join("smb.conf"), self.settings(name, addresses, port))?;
        private::write(&self.folder.join("shares.conf"), "")?;
        let (user, password) = login(shared_dir)?;
        let mut command = Command::new(accounts);
        command.arg("-s").arg(self.folder.join("smb.conf")).args(["-a", "-t", "-u", &user]);
        run(command, &format!("{password}\n{password}\n"))?;
        let settings = self.folder.join("smb.conf").display().to_string();
        let words = ["-F", "--debug-stdout", "--no-process-group", "-s", &settings];
        Ok(Some([server.display().to_string()].into_iter().chain(words.map(str::to_owned)).collect()))
    }

    fn settings(&self, name: &str, addresses: &[IpAddr], port: u16) -> String {
        // Of 127.0.0.0/8 an interface has one address, and Samba looks for the others only when it is told the network.
        let interface = |address: &IpAddr| match address {
            IpAddr::V4(address) if address.is_loopback() => format!("{address}/8"),
            other => other.to_string(),
        };
        let interfaces: Vec<String> = addresses.iter().map(interface).collect();
        let mut text = format!(
            "[global]\nserver role = standalone server\nnetbios name = {name}\ndisable netbios = yes\nsmb ports = {port}\n\
             interfaces = {}\nbind interfaces only = yes\nload printers = no\nprinting = bsd\nprintcap name = /dev/null\n\
             rpc start on demand helpers = no\n",
            interfaces.join(" ")
        );
        let folder = self.folder();
        for kind in ["pid directory", "lock directory", "state directory", "cache directory", "private dir"] {
            text.push_str(&format!("{kind} = {folder}\n"));
        }
        text.push_str(&format!("ncalrpc dir = {folder}/rpc\ninclude = {folder}/shares.conf\n"));
        text
    }

    /// Offers a share, or offers it anew; `sections` is what Samba's settings say about it.
    ///
    /// # Errors
    /// Those of the file system; what Samba says when it does not listen.
    pub(crate) fn offer(&self, share: &str, sections: &str) -> Result<(), Failure> {
        self.change_shares(|| private::write(&self.share_file(share), sections))
    }

    /// Whether a share is still offered.
    pub(crate) fn offers(&self, share: &str) -> bool {
        self.share_file(share).exists()
    }

    /// Takes a share back, also from those who have it open.
    ///
    /// # Errors
    /// As [`Samba::offer`].
    pub(crate) fn withdraw(&self, share: &str) -> Result<(), Failure> {
        if !self.offers(share) {
            return Ok(());
        }
        self.change_shares(|| fs::remove_file(self.share_file(share)))?;
        self.tell(&["close-share", share])
    }

    fn share_file(&self, share: &str) -> PathBuf {
        self.folder.join(format!("{}.share", crate::place::file_name(&cluster_api::names::fold(share))))
    }

    /// One resource at a time: the file that Samba reads has all shares.
    fn change_shares(&self, change: impl FnOnce() -> io::Result<()>) -> Result<(), Failure> {
        let lock = File::create(self.folder.join("shares.lock"))?;
        lock.lock()?;
        change()?;
        let files = fs::read_dir(&self.folder)?.flatten().map(|file| file.path());
        let mut shares: Vec<PathBuf> =
            files.filter(|path| path.extension().is_some_and(|end| end == "share")).collect();
        shares.sort();
        let all = shares.iter().map(fs::read_to_string).collect::<io::Result<String>>()?;
        files::replace(&self.folder.join("shares.conf"), all.as_bytes())?;
        drop(lock);
        self.tell(&["reload-config"])
    }

    fn tell(&self, words: &[&str]) -> Result<(), Failure> {
        let Some(program) = program("smbcontrol") else { return Ok(()) };
        let mut command = Command::new(program);
        command.arg("-s").arg(self.folder.join("smb.conf")).arg("smbd").args(words);
        run(command, "")
    }

    /// Removes the folder.
    pub(crate) fn remove(&self) {
        // What is not there needs no removing, and what cannot be removed is refused when it is made anew.
        let _ = fs::remove_dir_all(&self.folder);
    }
}

fn program(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).chain(MORE_FOLDERS.map(PathBuf::from));
    folders.map(|folder| folder.join(name)).find(|program| program.is_file())
}

fn run(mut command: Command, input: &str) -> Result<(), Failure> {
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn()?;
    if let Some(mut stdin) = child.stdin.take() {
        stdin.write_all(input.as_bytes())?;
    }
    let output = child.wait_with_output()?;
    if output.status.success() {
        return Ok(());
    }
    let text = format!("{} says: {}", command.get_program().display(), String::from_utf8_lossy(&output.stderr).trim());
    Err(Failure::new(win32::ERROR_GEN_FAILURE, text))
}

/// Name and password; made by whoever asks first.
fn login(shared_dir: &Path) -> Result<(String, String), Failure> {
    let path = shared_dir.join(LOGIN_FILE);
    if !path.exists() {
        let user = Command::new("id").arg("-un").output()?.stdout;
        let mut bytes = [0; PASSWORD_BYTES];
        File::open("/dev/urandom")?.read_exact(&mut bytes)?;
        let password: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
        let text = format!("username = {}\npassword = {password}\n", String::from_utf8_lossy(&user).trim());
        files::publish_new(&path, text.as_bytes())?;
    }
    let text = fs::read_to_string(&path)?;
    let value = |name: &str| {
        let mut lines = text.lines().filter_map(|line| line.split_once('='));
        lines.find(|(key, _)| key.trim() == name).map(|(_, value)| value.trim().to_owned())
    };
    value("username").zip(value("password")).ok_or_else(|| {
        let text = format!("{} has no username and password; remove it and it will be created again", path.display());
        Failure::new(win32::ERROR_INVALID_DATA, text)
    })
}
