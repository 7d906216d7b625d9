//! File Share: a folder shared under a name while the resource is online (reference 09.2).
//!
//! It is served by the File Server that the resource depends on. Without one it is just a readable folder, which other
//! resources can depend on.

use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use resapi::codes::win32;
use resapi::{Context, Failure, Progress, Property, ResourceType};

use crate::file_server;
use crate::instance::Instance;
use crate::samba::{LOGIN_FILE, Samba};
use crate::shared_folder;

/// The longest name of a share, in characters.
const NAME_LIMIT: usize = 80;
/// Signs that the name of a share cannot have.
const FORBIDDEN: &str = "\\/[]:|<>+=;,*?\"%";
/// MaxUsers for as many as come.
const NO_LIMIT: u32 = u32::MAX;

/// A File Share resource.
pub struct FileShare {
    instance: Instance,
    offered: Mutex<Option<Offered>>,
}

/// A share that is online.
#[derive(Clone)]
struct Offered {
    name: String,
    folder: PathBuf,
    /// Who serves it.
    server: Option<Samba>,
}

impl ResourceType for FileShare {
    const NAME: &'static str = "File Share";
    const PROPERTIES: &'static [Property] = &[
        Property::text("Path").required(),
        Property::text("ShareName").required(),
        Property::text("Remark"),
        Property::number("MaxUsers", NO_LIMIT),
        Property::number("ShareSubDirs", 0).range(0, 1),
        Property::number("HideSubDirShares", 0).range(0, 1),
        Property::number("IsDfsRoot", 0).range(0, 1),
        Property::number("ShareFlags", 0).range(0, 0xF30),
        Property::number("CATimeout", 0),
        Property::text("ServerName"),
        Property::bytes("CSCCache"),
        Property::bytes("Security"),
        Property::bytes("Security Descriptor"),
    ];

    fn open(context: Context) -> Result<Self, Failure> {
        Ok(FileShare { instance: Instance::open(context)?, offered: Mutex::default() })
    }

    fn online(&self, progress: &Progress) -> Result<(), Failure> {
        self.end();
        let refuse = |failure: Failure| {
            let text = format!("the share could not be created (event 1053): {}", failure.message);
            Failure::new(failure.code, text)
        };
        let offered = self.offer().map_err(refuse)?;
        *self.offered() = Some(offered);
        if progress.is_stop_requested() {
            self.end();
            return Err(Failure::stopped());
        }
        Ok(())
    }

    fn is_alive(&self) -> Result<(), Failure> {
        let Some(Offered { name, folder, server }) = self.offered().clone() else {
            return Err(Failure::new(win32::ERROR_INVALID_STATE, "the share is not online"));
        };
        let readable = std::fs::read_dir(&folder).map(drop).map_err(Failure::from);
        self.instance.place.storage().check().and(readable).map_err(|failure| {
            let (folder, code) = (folder.display(), failure.code);
            let text =
                format!("the share {name} cannot be read (event 1054: {name}; {folder}; {code}): {}", failure.message);
            Failure::new(code, text)
        })?;
        if server.is_some_and(|server| !server.offers(&name)) {
            let code = win32::ERROR_PATH_NOT_FOUND;
            let text = format!("the share {name} no longer exists (event 1055: {name}; {}; {code})", folder.display());
            return Err(Failure::new(code, text));
        }
        Ok(())
    }

    fn looks_alive(&self) -> bool {
        self.is_alive().is_ok()
    }

    fn offline(&self, _progress: &Progress) -> Result<(), Failure> {
        self.end();
        Ok(())
    }

    fn terminate(&self) {
        self.end();
    }
}

impl FileShare {
    fn offer(&self) -> Result<Offered, Failure> {
        let Instance { context, place, .. } = &self.instance;
        let (properties, log) = (context.properties(), context.log());
        let name = check_name(&properties.text("ShareName"))?;
        place.storage().check()?;
        let path = properties.text("Path");
        let folder = shared_folder::open(&place.disks(), &path).map_err(|unusable| {
            let text = format!(
                "{path}: {unusable}; set Path to a folder that is there, or to one below a disk, as disk1/docs"
            );
            Failure::new(win32::ERROR_PATH_NOT_FOUND, text)
        })?;
        let server = file_server::of(&self.instance)?;
        let served = server.as_ref().and_then(|server| server.at.map(|at| (server, at)));
        let Some((server, at)) = served else {
            let why = if server.is_some() { "Samba is not installed" } else { "it depends on no File Server" };
            log.warning(format_args!("{} is checked and not served: {why}", folder.display()));
            return Ok(Offered { name, folder, server: None });
        };
        let samba = Samba::at(&server.folder);
        samba.offer(&name, &self.sections(&name, &folder)?)?;
        let login = place.shared_dir.join(LOGIN_FILE);
        log.info(format_args!(
            "{} is served as //{}/{name}: smbclient -A {} -p {} //{}/{name}",
            folder.display(),
            server.name,
            login.display(),
            at.port(),
            at.ip()
        ));
        Ok(Offered { name, folder, server: Some(samba) })
    }

    /// What Samba is told about the share, and about those of its folders when ShareSubDirs says so.
    fn sections(&self, name: &str, folder: &Path) -> Result<String, Failure> {
        let properties = self.instance.context.properties();
        let mut text = section(name, folder)?;
        let remark = properties.text("Remark");
        if !remark.is_empty() && !remark.contains(char::is_control) {
            text.push_str(&format!("comment = {remark}\n"));
        }
        match properties.number("MaxUsers") {
            NO_LIMIT => {}
            most => text.push_str(&format!("max connections = {most}\n")),
        }
        if properties.number("ShareSubDirs") == 1 {
            let is_hidden = properties.number("HideSubDirShares") == 1;
            for entry in std::fs::read_dir(folder)?.flatten().filter(|entry| entry.path().is_dir()) {
                let below = entry.file_name().to_string_lossy().into_owned();
                if let Ok(below) = check_name(&below) {
                    let mark = if is_hidden { "$" } else { "" };
                    text.push_str(&section(&format!("{below}{mark}"), &entry.path())?);
                }
            }
        }
        Ok(text)
    }

    fn end(&self) {
        let offered = self.offered().take();
        if let Some(Offered { name, server: Some(server), .. }) = offered
            && let Err(failure) = server.withdraw(&name)
        {
            let text = format!("the share {name} ends with its file server: {}", failure.message);
            self.instance.context.log().warning(text);
        }
    }

    fn offered(&self) -> MutexGuard<'_, Option<Offered>> {
        self.offered.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn section(name: &str, folder: &Path) -> Result<String, Failure> {
    let folder = folder.display().to_string();
    // In Samba's settings it begins a variable.
    if folder.contains(|sign: char| sign == '%' || sign.is_control()) {
        let text = format!("{folder} has a character that Samba does not allow in a path; rename the folder");
        return Err(Failure::new(win32::ERROR_INVALID_NAME, text));
    }
    Ok(format!("[{name}]\npath = {folder}\nread only = no\n"))
}

fn check_name(name: &str) -> Result<String, Failure> {
    let name = name.trim();
    let is_wrong = |sign: char| sign.is_control() || FORBIDDEN.contains(sign);
    let is_taken = ["global", "homes", "printers", "IPC$"].iter().any(|taken| cluster_api::names::same(taken, name));
    if name.is_empty() || name.chars().count() > NAME_LIMIT || name.contains(is_wrong) || is_taken {
        let text =
            format!("`{name}` cannot be the name of a share; set ShareName to up to {NAME_LIMIT} letters and digits");
        return Err(Failure::new(win32::ERROR_INVALID_NAME, text));
    }
    Ok(name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_folders_that_samba_would_misread() {
        for good in ["data", "My Files", "hidden$", " x "] {
            assert_eq!(check_name(good).expect(good), good.trim());
        }
        for bad in ["", "a/b", "a]b", "a\nb", "%U", "global", "ipc$", &"x".repeat(81)] {
            assert_eq!(check_name(bad).expect_err(bad).code, win32::ERROR_INVALID_NAME);
        }
        assert!(section("x", Path::new("/srv/%20")).is_err() && section("x", Path::new("/srv/a\nb")).is_err());
        assert_eq!(section("x", Path::new("/srv/a b")).expect("good"), "[x]\npath = /srv/a b\nread only = no\n");
    }
}
