//! `cluster restype new` and `link`: write a project for a resource type, and link it to the SDK.
//! No cluster needed.

use std::ffi::OsString;
use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use anyhow::{Result, bail};
use serde_json::json;
use wolfden_api::shell;
use wolfden_os::scratch_dir::ScratchDir;
use wolfden_scaffold::{File, Language, Names, project, sdk};

use crate::args::{LanguageArg, NewType};
use crate::error::{PathContext, into_usage_error, output_closed, usage_error};

/// The environment variable that selects where SDKs are unpacked. Each build has its own subfolder.
const SDK_DIR_VARIABLE: &str = "WOLFDEN_SDK_DIR";
/// The modification time of a newly unpacked SDK, as Unix time. It is older than any build, so
/// Cargo reuses what it has compiled from an identical SDK. A different SDK has another version.
const SDK_MODIFICATION_TIME: Duration = Duration::from_secs(1_600_000_000);

pub(crate) fn run(options: &NewType, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    create(options, &sdk_parent(|name| std::env::var_os(name))?, is_json, out)
}

/// Links `project` to this build's SDK or, with `is_copy`, copies the SDK into the project.
pub(crate) fn link(
    project: &Path,
    is_copy: bool,
    is_json: bool,
    out: &mut dyn Write,
) -> Result<()> {
    if is_copy {
        let copy = copy_sdk(project)?;
        let output = match is_json {
            true => json!({ "Copy": copy, "Version": sdk::VERSION }).to_string(),
            false => format!("{} is a copy of the SDK {}.", copy.display(), sdk::VERSION),
        };
        return writeln!(out, "{output}").map_err(output_closed);
    }

    let sdk_dir = link_to_sdk(project, &sdk_parent(|name| std::env::var_os(name))?)?;
    let link = project.join(sdk::LINK_NAME);
    let output = match is_json {
        true => json!({ "Link": link, "Target": sdk_dir }).to_string(),
        false => format!("{} links to {}.", link.display(), sdk_dir.display()),
    };
    writeln!(out, "{output}").map_err(output_closed)
}

/// Writes the project into a new folder, links the project to the SDK, and returns the exit code.
/// `sdk_parent` is the folder into which the SDK is unpacked.
fn create(options: &NewType, sdk_parent: &Path, is_json: bool, out: &mut dyn Write) -> Result<u8> {
    let names = Names::parse(&options.name).map_err(into_usage_error)?;
    let folder = options.dir.join(&names.package);
    // Until the parents exist, a path such as `missing/..` hides an existing project.
    fs::create_dir_all(&options.dir).with_path(&options.dir)?;
    if folder.exists() || folder.is_symlink() {
        bail!(
            "{} already exists; choose another name, or another location with --dir",
            folder.display()
        );
    }

    let (language, test) = match options.language {
        LanguageArg::Rust => (Language::Rust, "cargo test"),
        LanguageArg::C => (Language::C, "make test"),
        LanguageArg::Cpp => (Language::Cpp, "make test"),
    };
    let written = write_files(&folder, &project(&names, language))
        .and_then(|()| link_to_sdk(&folder, sdk_parent));
    written.inspect_err(|_| {
        // A partial project would block the next attempt. The folder did not exist before, so it is
        // safe to remove.
        let _ = fs::remove_dir_all(&folder);
    })?;

    let output = match is_json {
        true => json!({ "Folder": folder, "Name": names.display, "Test": test }).to_string(),
        false => format!(
            "Created the resource type {}. To test it, run:\n  cd {} && {test}",
            names.display,
            shell::quote(folder.display())
        ),
    };
    writeln!(out, "{output}").map_err(output_closed)?;
    Ok(0)
}

/// The folder into which SDKs are unpacked. `variable` reads the environment.
fn sdk_parent(variable: impl Fn(&str) -> Option<OsString>) -> Result<PathBuf> {
    let path = |name| variable(name).filter(|value| !value.is_empty()).map(PathBuf::from);
    let data_dir = || path("XDG_DATA_HOME").or_else(|| Some(path("HOME")?.join(".local/share")));
    let Some(parent) = path(SDK_DIR_VARIABLE).or_else(|| Some(data_dir()?.join("wolfden/sdk")))
    else {
        return Err(usage_error(format!(
            "there is no home directory; set {SDK_DIR_VARIABLE} to a folder for Wolfden's crates"
        )));
    };
    // A link with a relative target would be resolved from the project.
    std::path::absolute(&parent).with_path(&parent)
}

/// Makes or replaces the project's link to this build's SDK, and returns the SDK's folder.
fn link_to_sdk(project: &Path, sdk_parent: &Path) -> Result<PathBuf> {
    let link = project.join(sdk::LINK_NAME);
    refuse_foreign_link(&link)?;
    if link.is_symlink() {
        fs::remove_file(&link).with_path(&link)?;
    } else if link.exists() {
        bail!(
            "{} is not a link; update the copy with --copy, or remove it to link to the installed \
             SDK",
            link.display()
        );
    }

    let sdk_dir = unpack_sdk(sdk_parent)?;

    // Projects find `wolfden-test` and `cluster` through this link if they are not on the PATH.
    if let Some(programs) = wolfden_os::current_exe()?.parent() {
        let bin = sdk_dir.join("bin");
        wolfden_os::node_paths::replace_link(&bin, programs).with_path(&bin)?;
    }

    std::os::unix::fs::symlink(&sdk_dir, &link).with_path(&link)?;
    Ok(sdk_dir)
}

/// Replaces the project's link, or its copy of an SDK, with a copy of this build's, and returns
/// that folder.
fn copy_sdk(project: &Path) -> Result<PathBuf> {
    fs::metadata(project).with_path(project)?;
    let copy = project.join(sdk::LINK_NAME);
    refuse_foreign_link(&copy)?;
    // Wolfden's source tree has this header too, and must not be mistaken for a copy and deleted.
    let is_sdk = copy.join("resapi-sys-mock/include/resapi.h").is_file()
        && !copy.join("cluster-svc").exists();
    if copy.exists() && !copy.is_symlink() && !is_sdk {
        bail!("{} is not a copy of Wolfden's SDK; move or rename it first", copy.display());
    }

    let scratch = ScratchDir::new_in(project, ".wolfden-sdk-").with_path(project)?;
    let staging = scratch.path().join("sdk");
    write_files(&staging, &sdk::files())?;
    if copy.is_symlink() || copy.exists() {
        // For a link, this removes only the link and not its target.
        fs::remove_dir_all(&copy).with_path(&copy)?;
    }
    fs::rename(&staging, &copy).with_path(&copy)?;
    Ok(copy)
}

/// A link is replaced only if it leads to an SDK, or dangles because that SDK was removed.
fn refuse_foreign_link(link: &Path) -> Result<()> {
    if link.is_symlink() && link.exists() && !link.join("resapi-sys-mock").is_dir() {
        bail!("{} is not a link to Wolfden's SDK; move or rename it first", link.display());
    }
    Ok(())
}

/// Unpacks this build's SDK and returns its folder. A new folder is created atomically. In an
/// existing folder, files that were changed or deleted are restored.
fn unpack_sdk(parent: &Path) -> Result<PathBuf> {
    let sdk_dir = parent.join(sdk::VERSION);
    let files = sdk::files();
    if sdk_dir.is_dir() {
        write_files(&sdk_dir, &files)?;
        return protect(&sdk_dir, &files).map(|()| sdk_dir);
    }

    fs::create_dir_all(parent).with_path(parent)?;
    let scratch = ScratchDir::new_in(parent, ".wolfden-sdk-").with_path(parent)?;
    let staging = scratch.path().join("sdk");
    write_files(&staging, &files)?;
    for file in &files {
        let path = staging.join(&file.path);
        let unpacked = fs::File::open(&path).with_path(&path)?;
        unpacked.set_modified(UNIX_EPOCH + SDK_MODIFICATION_TIME).with_path(&path)?;
    }
    protect(&staging, &files)?;
    match fs::rename(&staging, &sdk_dir) {
        // Another process may have unpacked the SDK first.
        Err(error) if !sdk_dir.is_dir() => Err(error).with_path(&sdk_dir),
        Ok(()) | Err(_) => Ok(sdk_dir),
    }
}

/// All projects share an SDK, and it is restored whenever one is created, so an edit would be lost.
fn protect(sdk_dir: &Path, files: &[File]) -> Result<()> {
    for path in files.iter().map(|file| sdk_dir.join(&file.path)) {
        let mut permissions = fs::metadata(&path).with_path(&path)?.permissions();
        if !permissions.readonly() {
            permissions.set_readonly(true);
            fs::set_permissions(&path, permissions).with_path(&path)?;
        }
    }
    Ok(())
}

/// Skips files that already have the right text, so that cargo rebuilds nothing.
fn write_files(folder: &Path, files: &[File]) -> Result<()> {
    for file in files {
        let path = folder.join(&file.path);
        if fs::read(&path).is_ok_and(|found| found == file.text.as_bytes()) {
            continue;
        }
        if let Some(parent) = path.parent() {
            fs::create_dir_all(parent).with_path(&path)?;
        }
        // A file of the SDK is read-only.
        if path.is_file() {
            fs::remove_file(&path).with_path(&path)?;
        }
        fs::write(&path, &file.text).with_path(&path)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEADER: &str = "wolfden/resapi-sys-mock/include/resapi.h";

    #[test]
    fn project_is_created_and_never_overwritten() {
        let (folder, sdks) =
            (tempfile::tempdir().expect("a folder"), tempfile::tempdir().expect("a folder"));
        let create = |name: &str| {
            let options = NewType {
                name: name.to_owned(),
                language: LanguageArg::C,
                dir: folder.path().to_owned(),
            };
            let mut out = Vec::new();
            let created = create(&options, sdks.path(), false, &mut out);
            created
                .map(|_| String::from_utf8(out).expect("text"))
                .map_err(|error| format!("{error:#}"))
        };
        let output = create("Mail Box").expect("an empty folder");
        assert!(output.contains("mail-box && make test"), "{output}");
        let header = folder.path().join("mail-box").join(HEADER);
        assert!(header.metadata().expect("it exists").permissions().readonly());
        for file in ["mail_box.c", "Makefile", "tests/failover.scenario", HEADER] {
            assert!(folder.path().join("mail-box").join(file).is_file(), "{file}");
        }
        assert!(create("Mail Box").is_err_and(|text| text.contains("already exists")));
        assert!(create("../x").is_err_and(|text| text.contains("is not a valid project name")));

        create("Lamp").expect("another name");
        for project in ["mail-box", "lamp"] {
            let target =
                fs::read_link(folder.path().join(project).join("wolfden")).expect("a link");
            assert_eq!(target, sdks.path().join(sdk::VERSION));
        }
        assert_eq!(
            fs::read_dir(sdks.path()).expect("a folder").count(),
            1,
            "the projects share one copy"
        );
    }

    #[test]
    fn linking_replaces_a_link_and_restores_the_sdk_but_spares_a_folder() {
        let (project, sdks) =
            (tempfile::tempdir().expect("a folder"), tempfile::tempdir().expect("a folder"));
        let (link, header) = (project.path().join("wolfden"), project.path().join(HEADER));
        std::os::unix::fs::symlink("/no/such/sdk", &link).expect("made");
        link_to_sdk(project.path(), sdks.path()).expect("a dangling link is replaced");
        let original = fs::read(&header).expect("linked");
        fs::remove_file(&header).expect("removed");
        fs::write(&header, "edited").expect("written");
        link_to_sdk(project.path(), sdks.path()).expect("linked again");
        assert_eq!(fs::read(&header).expect("linked"), original);

        fs::remove_file(&link).expect("removed");
        fs::create_dir(&link).expect("made");
        let error = link_to_sdk(project.path(), sdks.path()).expect_err("the author's own copy");
        assert!(error.to_string().contains("is not a link"), "{error}");
    }

    /// Cargo compiles a crate again if one of its files is newer than the last build.
    #[test]
    fn unpacked_sdk_is_older_than_an_earlier_build_but_a_restored_file_is_not() {
        let sdks = tempfile::tempdir().expect("a folder");
        let modified =
            |path: &Path| path.metadata().and_then(|file| file.modified()).expect("a time");
        let last_build = modified(sdks.path());

        let sdk_dir = unpack_sdk(sdks.path()).expect("unpacked");
        for file in sdk::files() {
            assert!(modified(&sdk_dir.join(&file.path)) < last_build, "{}", file.path);
        }

        let source = sdk_dir.join("crates/resapi/src/lib.rs");
        fs::write(&source, "edited").expect("written");
        unpack_sdk(sdks.path()).expect("restored");
        assert!(modified(&source) >= last_build);
    }

    #[test]
    fn copy_replaces_a_link_or_an_older_copy_but_no_other_folder() {
        let (project, sdks) =
            (tempfile::tempdir().expect("a folder"), tempfile::tempdir().expect("a folder"));
        let shared = link_to_sdk(project.path(), sdks.path()).expect("linked");
        let copy = copy_sdk(project.path()).expect("a link is replaced");
        assert!(!copy.is_symlink() && shared.join("Cargo.toml").is_file());

        let (header, obsolete) = (project.path().join(HEADER), copy.join("obsolete.rs"));
        let current = fs::read(&header).expect("copied");
        for file in [&header, &obsolete] {
            fs::write(file, "of an older version").expect("written");
        }
        copy_sdk(project.path()).expect("a copy is updated");
        assert!(fs::read(&header).expect("copied") == current && !obsolete.exists());

        fs::remove_file(&header).expect("removed");
        let error = copy_sdk(project.path()).expect_err("some other folder");
        assert!(
            error.to_string().contains("move or rename it") && copy.join("Cargo.toml").is_file(),
            "{error}"
        );
    }

    #[test]
    fn sdk_folder_follows_the_environment() {
        let parent = |variables: &[(&str, &str)]| {
            sdk_parent(|name| {
                variables.iter().find(|(set, _)| *set == name).map(|(_, value)| value.into())
            })
            .ok()
        };
        let all = [("WOLFDEN_SDK_DIR", "/sdk"), ("XDG_DATA_HOME", "/data"), ("HOME", "/home/a")];
        assert_eq!(parent(&all), Some("/sdk".into()));
        assert_eq!(parent(&all[1..]), Some("/data/wolfden/sdk".into()));
        assert_eq!(
            parent(&[("XDG_DATA_HOME", ""), all[2]]),
            Some("/home/a/.local/share/wolfden/sdk".into())
        );
        assert!(parent(&[("WOLFDEN_SDK_DIR", "relative")]).is_some_and(|path| path.is_absolute()));
        assert_eq!(parent(&[]), None);
    }
}
