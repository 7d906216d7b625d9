//! File Share: a folder shared under a name while the resource is online (reference 09.2).
//!
//! It is served by the File Server that the resource depends on. Without one it is just a readable
//! folder, which other resources can depend on.

use std::path::{Path, PathBuf};

use resapi::codes::{events, win32};
use resapi::{Context, Error, Guard, Properties, ResourceType, Result, ResultExt, Worker};
use wolfden_api::names::same;
use wolfden_api::shell;

use crate::claim_files::HeldClaim;
use crate::identifier_claims::Identifier;
use crate::network::samba::{self, Samba};
use crate::network::samba_config::{self, Line};
use crate::resource_instance::Instance;
use crate::storage::shared_folder;
use crate::types::file_server;

/// The value of MaxUsers that means unlimited.
const NO_LIMIT: u32 = u32::MAX;

/// A File Share resource.
pub struct FileShare {
    instance: Instance,
}

/// A share that is online.
pub struct ActiveShare {
    name: String,
    folder: PathBuf,
    /// The Samba instance that serves it, if any.
    server: Option<Samba>,
    /// The claims to its name on that server, and to those of its subfolders.
    _claims: Vec<HeldClaim>,
}

/// The private properties.
#[derive(Properties)]
#[properties(check = super::check_syntax::<FileShare>)]
pub struct Settings {
    /// The folder that is shared.
    path: String,
    /// The name under which clients see it.
    share_name: String,
    #[property(default = "")]
    remark: String,
    #[property(default = NO_LIMIT)]
    max_users: u32,
    #[property(default = false)]
    share_sub_dirs: bool,
    #[property(default = false)]
    hide_sub_dir_shares: bool,
    #[property(default = false)]
    _is_dfs_root: bool,
    #[property(default = 0, range = 0..=0xF30)]
    _share_flags: u32,
    #[property(name = "CATimeout", default = 0)]
    _ca_timeout: u32,
    _server_name: Option<String>,
    #[property(name = "CSCCache")]
    _csc_cache: Vec<u8>,
    _security: Vec<u8>,
    #[property(name = "Security Descriptor")]
    _security_descriptor: Vec<u8>,
}

impl ResourceType for FileShare {
    const NAME: &str = "File Share";
    type Properties = Settings;
    type Running = Guard<ActiveShare>;

    fn open(cx: &Context) -> Result<Self> {
        Ok(FileShare { instance: Instance::open(cx)? })
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<Guard<ActiveShare>> {
        let share = self
            .create_share(&settings)
            .context("the share could not be created")
            .map_err(|failure| failure.with_event(events::RES_SMB_CANT_CREATE_SHARE, &[]))?;
        cx.guard(share, |ActiveShare { name, server, .. }| match server {
            Some(server) => server
                .remove_share(name)
                .context(format_args!("the share {name} stops with its file server")),
            None => Ok(()),
        })
    }

    fn looks_alive(&self, share: &mut Guard<ActiveShare>, cx: &Context) -> bool {
        self.is_alive(share, cx).is_ok()
    }

    fn is_alive(&self, share: &mut Guard<ActiveShare>, _: &Context) -> Result {
        let ActiveShare { name, folder, server, .. } = &**share;
        let readable = std::fs::read_dir(folder).map(drop).map_err(Error::from);
        self.instance.env.storage_path().check().and(readable).map_err(|failure| {
            let folder = folder.display();
            let code = failure.code;
            let text = format!("the share {name} cannot be read: {}", failure.message);
            Error::new(code, text)
                .with_event(events::RES_SMB_SHARE_NOT_FOUND, &[&name, &folder, &code])
        })?;

        if server.as_ref().is_some_and(|server| !server.has_share(name)) {
            let code = win32::ERROR_PATH_NOT_FOUND;
            let text = format!("the share {name} no longer exists");
            return Err(Error::new(code, text)
                .with_event(events::RES_SMB_SHARE_FAILED, &[&name, &folder.display(), &code]));
        }
        Ok(())
    }

    fn offline(&self, share: Guard<ActiveShare>, _: &Worker) -> Result {
        drop(share);
        Ok(())
    }
}

impl FileShare {
    /// Validates the share's name and folder, and adds the share to the File Server's Samba
    /// instance. Without a File Server or without Samba, this logs a warning and succeeds, but the
    /// folder is not served.
    fn create_share(&self, settings: &Settings) -> Result<ActiveShare> {
        let Instance { context, env, .. } = &self.instance;
        let log = context.log();
        let name = check_name(&settings.share_name)?;
        env.storage_path().check()?;

        let path = &self.instance.expand_path(&settings.path);
        // Resolve the path before opening it, so that nothing is created on a disk that another
        // node owns.
        let folder = env.mounts().resolve(&env.disks_dir().join(path))?;
        shared_folder::open(&env.disks_dir(), path).map_err(|error| {
            let text = format!(
                "{path}: {error}; set Path to an existing folder, or to a folder on a disk, such \
                 as disk1/docs"
            );
            Error::new(win32::ERROR_PATH_NOT_FOUND, text)
        })?;

        let server = file_server::find_provider(&self.instance)?;
        let served =
            server.as_ref().and_then(|server| server.endpoint.map(|endpoint| (server, endpoint)));
        let Some((server, endpoint)) = served else {
            let reason = if server.is_some() {
                "Samba is not installed"
            } else {
                "it depends on no File Server"
            };
            log.warning(format_args!("{} is checked and not served: {reason}", folder.display()));
            return Ok(ActiveShare { name, folder, server: None, _claims: Vec::new() });
        };

        // Samba would merge two sections of one name, and serve both from the same folder.
        let mut claims = Vec::new();
        let mut claim = |name: &str| {
            let share = Identifier::Share { server: &server.name, name };
            share.claim(&self.instance, self.instance.file_key()).map(|held| claims.push(held))
        };
        let mut sections = config_section(&name, &folder, settings)?;
        claim(&name)?;
        for (subshare, path) in
            subshares(settings, &folder)?.iter().filter(|(other, _)| !same(other, &name))
        {
            match config_section(subshare, path, settings)
                .and_then(|text| claim(subshare).map(|()| text))
            {
                Ok(text) => sections += &text,
                Err(error) => {
                    log.warning(format_args!("{} is not shared: {}", path.display(), error.message))
                }
            }
        }

        let samba = Samba::from_folder(&server.folder);
        samba.add_share(&name, &sections)?;
        let login = samba::login_file(&env.run_dir);
        log.info(format_args!(
            "{} is served as //{}/{name}: smbclient -A {} -p {} {}",
            folder.display(),
            server.name,
            shell::quote(login.display()),
            endpoint.port(),
            shell::quote(format_args!("//{}/{name}", endpoint.ip()))
        ));
        Ok(ActiveShare { name, folder, server: Some(samba), _claims: claims })
    }
}

/// With ShareSubDirs, the name and the path of each subfolder's share.
fn subshares(settings: &Settings, folder: &Path) -> Result<Vec<(String, PathBuf)>> {
    let mut shares = Vec::new();
    if settings.share_sub_dirs {
        let suffix = if settings.hide_sub_dir_shares { "$" } else { "" };
        for entry in std::fs::read_dir(folder)?.flatten().filter(|entry| entry.path().is_dir()) {
            if let Ok(name) = check_name(&format!("{}{suffix}", entry.file_name().display())) {
                shares.push((name, entry.path()));
            }
        }
    }
    shares.sort();
    Ok(shares)
}

fn config_section(name: &str, folder: &Path, settings: &Settings) -> Result<String> {
    let path = folder.to_str().ok_or_else(|| {
        Error::new(
            win32::ERROR_INVALID_NAME,
            format!("{} is not UTF-8; rename the folder", folder.display()),
        )
    })?;
    let mut lines =
        vec![Line::Section(name), Line::Setting("path", path), Line::Setting("read only", "no")];

    // These two are not for the shares of subfolders.
    let max_users = settings.max_users.to_string();
    if name == settings.share_name.trim() {
        lines.push(Line::Comment(&settings.remark));
        lines.extend(
            (settings.max_users != NO_LIMIT)
                .then_some(Line::Setting("max connections", &max_users)),
        );
    }
    samba_config::write(lines)
}

fn check_name(name: &str) -> Result<String> {
    wolfden_api::built_in_values::share_name(name).map(str::to_owned).map_err(|advice| {
        let text =
            format!("`{name}` cannot be the name of a share; set ShareName again, and {advice}");
        Error::new(win32::ERROR_INVALID_NAME, text)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_samba_would_misread_are_refused() {
        for good in ["data", "My Files", "hidden$", " x "] {
            assert_eq!(check_name(good).expect(good), good.trim());
        }
        for bad in ["", "a/b", "a]b", "a\nb", "%U", "global", "ipc$", &"x".repeat(81)] {
            assert_eq!(check_name(bad).expect_err(bad).code, win32::ERROR_INVALID_NAME);
        }
    }
}
