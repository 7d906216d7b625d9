//! `cargo xtask install` and `cargo xtask deb`: installing and packaging Wolfden.
//!
//! All programs and libraries go in `lib/wolfden`, because a monitor looks for libraries next to the executable; files
//! expected elsewhere are links to it. The tree is relocatable.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::workspace::{self, cargo, run, stdout, target_dir};

/// Programs of `lib/wolfden`, each with a link in `bin`.
const PROGRAMS: [&str; 3] = ["cluster", "cluster-svc", "wolfden-test"];
/// Libraries of the cluster API, each with a link in `lib`.
const LIBRARIES: [&str; 2] = ["libclusapi.so", "libresutils.so"];
/// Libraries of resource types that labs use.
const TYPES: [&str; 2] = ["libhello_resource.so", "libstand_in.so"];
/// What is built for all that.
const PACKAGES: [&str; 4] = ["cluster-svc", "clusapi", "resutils", "wolfden-testing"];
/// The Windows parts, when `cargo xtask windows` has built them.
const WINDOWS: &str = "windows";
/// The description of the Debian package.
const SUMMARY: &str = "Emulator of the Windows failover cluster service";

/// Puts everything below `root`. `built`: a folder with finished products; otherwise they are built for installation.
pub(crate) fn install(root: &Path, built: Option<&Path>) -> Result<Vec<PathBuf>> {
    let built = built.map_or_else(build, |folder| Ok(folder.to_owned()))?;
    let source = workspace::root();
    let own = root.join("lib/wolfden");
    let mut tree = Tree { files: Vec::new() };
    for name in PROGRAMS {
        tree.copy(&built.join(name), &own.join(name))?;
        tree.link(&format!("../lib/wolfden/{name}"), &root.join("bin").join(name))?;
    }
    for name in LIBRARIES {
        tree.copy(&built.join(name), &own.join(name))?;
        tree.link(&format!("wolfden/{name}"), &root.join("lib").join(name))?;
    }
    for name in TYPES {
        // Cargo leaves the library of a dependency with the rest of what it was made of.
        let beside = built.join(name);
        let from = if beside.is_file() { beside } else { built.join("deps").join(name) };
        tree.copy(&from, &own.join(name))?;
    }
    tree.copy_folder(&built.join(WINDOWS), &own.join(WINDOWS))?;
    tree.copy_folder(&source.join("resapi-sys-mock/include"), &root.join("include/wolfden"))?;
    for name in ["LICENSE-MIT", "LICENSE-APACHE", "README.md", "SECURITY.md"] {
        tree.copy(&source.join(name), &root.join("share/doc/wolfden").join(name))?;
    }
    tree.copy(&source.join("cluster-svc/systemd/wolfden.service"), &root.join("lib/systemd/system/wolfden.service"))?;
    tree.write(&root.join("lib/pkgconfig/wolfden.pc"), &pkg_config())?;
    let cluster = own.join("cluster");
    let completions = [
        ("bash", "share/bash-completion/completions/cluster"),
        ("zsh", "share/zsh/site-functions/_cluster"),
        ("fish", "share/fish/vendor_completions.d/cluster.fish"),
    ];
    for (shell, path) in completions {
        let text = stdout(Command::new(&cluster).args(["completions", shell]))?;
        tree.write(&root.join(path), &text)?;
    }
    let manual = root.join("share/man/man1");
    fs::create_dir_all(&manual).with_context(|| manual.display().to_string())?;
    stdout(Command::new(&cluster).arg("manual").arg(&manual))?;
    Ok(tree.files)
}

/// A Debian package with the tree below `/usr`.
pub(crate) fn deb(file: &Path, built: Option<&Path>) -> Result<Vec<PathBuf>> {
    let folder = file.with_extension("tree");
    // What an earlier attempt has left.
    let _ = fs::remove_dir_all(&folder);
    install(&folder.join("usr"), built)?;
    let architecture = stdout(Command::new("dpkg").arg("--print-architecture"))?;
    let control = format!(
        "Package: wolfden\nVersion: {}\nArchitecture: {}\nMaintainer: The Wolfden project <wolfden@localhost>\nSection: devel\n\
         Priority: optional\nDepends: libc6, libgcc-s1\nRecommends: iproute2, iputils-arping\nDescription: {SUMMARY}\n Nodes are real processes that elect a leader, replicate their \
         configuration and\n fail over. With headers, libraries and tests for those who write resource types.\n",
        env!("CARGO_PKG_VERSION"),
        architecture.trim(),
    );
    Tree { files: Vec::new() }.write(&folder.join("DEBIAN/control"), &control)?;
    stdout(Command::new("dpkg-deb").args(["--root-owner-group", "--build"]).arg(&folder).arg(file))?;
    fs::remove_dir_all(&folder).with_context(|| folder.display().to_string())?;
    Ok(vec![file.to_owned()])
}

/// Makes a release build with the dashboard, and returns its folder.
fn build() -> Result<PathBuf> {
    crate::web::build()?;
    run(cargo("build --release --locked").args(PACKAGES.iter().flat_map(|package| ["-p", package])))?;
    Ok(target_dir().join("release"))
}

/// Where it is follows from where this file is.
fn pkg_config() -> String {
    format!(
        "prefix=${{pcfiledir}}/../..\nincludedir=${{prefix}}/include/wolfden\nlibdir=${{prefix}}/lib\n\n\
         Name: wolfden\nDescription: The cluster API and the Resource API, as in the Windows SDK\nVersion: {}\n\
         Cflags: -I${{includedir}}\nLibs: -L${{libdir}} -Wl,-rpath,${{libdir}} -lresutils -lclusapi\n",
        env!("CARGO_PKG_VERSION")
    )
}

struct Tree {
    files: Vec<PathBuf>,
}

impl Tree {
    fn copy(&mut self, from: &Path, to: &Path) -> Result<()> {
        // A program that runs cannot be written, but its name can be given to another file.
        make_room(to)?;
        fs::copy(from, to).with_context(|| from.display().to_string())?;
        self.files.push(to.to_owned());
        Ok(())
    }

    /// A folder that is not there is left out.
    fn copy_folder(&mut self, from: &Path, to: &Path) -> Result<()> {
        let Ok(entries) = fs::read_dir(from) else { return Ok(()) };
        for entry in entries.filter_map(Result::ok) {
            let to = to.join(entry.file_name());
            if entry.path().is_dir() {
                self.copy_folder(&entry.path(), &to)?;
            } else {
                self.copy(&entry.path(), &to)?;
            }
        }
        Ok(())
    }

    fn write(&mut self, to: &Path, text: &str) -> Result<()> {
        make_room(to)?;
        fs::write(to, text).with_context(|| to.display().to_string())?;
        self.files.push(to.to_owned());
        Ok(())
    }

    fn link(&mut self, target: &str, to: &Path) -> Result<()> {
        make_room(to)?;
        std::os::unix::fs::symlink(target, to).with_context(|| to.display().to_string())?;
        self.files.push(to.to_owned());
        Ok(())
    }
}

fn make_room(to: &Path) -> Result<()> {
    let folder = to.parent().unwrap_or(Path::new("."));
    fs::create_dir_all(folder).with_context(|| folder.display().to_string())?;
    match fs::remove_file(to) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).with_context(|| to.display().to_string())
        }
        Ok(()) | Err(_) => Ok(()),
    }
}
