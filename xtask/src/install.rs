//! `cargo xtask install`: the tree of an installation, which the packages of [`crate::dist`] hold
//! too.
//!
//! All programs and libraries go in `lib/wolfden`, because a monitor looks for libraries next to
//! the executable; files expected elsewhere are links to it. The tree is relocatable.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};

use crate::target::Target;
use crate::workspace::{self, cargo, run, stdout, target_dir};

/// Where the programs and libraries are, below the prefix.
pub(crate) const PRIVATE_DIR: &str = "lib/wolfden";
/// Where pwsh looks for modules, if the prefix is /usr/local or ~/.local.
pub(crate) const POWERSHELL_MODULES: &str = "share/powershell/Modules";
/// Programs of `lib/wolfden`, each with a link in `bin`.
pub(crate) const PROGRAMS: [&str; 3] = ["cluster", "cluster-svc", "wolfden-test"];
/// Libraries of the cluster API, each with a link in `lib`.
const LIBRARIES: [&str; 2] = ["clusapi", "resutils"];
/// Libraries of resource types that labs use.
const TYPES: [&str; 2] = ["hello_resource", "stand_in"];
/// What is built for all that.
pub(crate) const PACKAGES: [&str; 6] =
    ["cluster-svc", "clusapi", "resutils", "hello-resource", "stand-in", "wolfden-testing"];
/// The documents outside `docs` and `examples`.
const DOCUMENTS: [&str; 8] = [
    "LICENSE-MIT",
    "LICENSE-APACHE",
    "README.md",
    "SECURITY.md",
    "CHANGELOG.md",
    "ARCHITECTURE.md",
    "CONTRIBUTING.md",
    "crates/resapi/README.md",
];
/// The Windows parts, when `cargo xtask windows` has built them.
const WINDOWS: &str = "windows";
/// The manual pages that are made from `--help`: program, summary, arguments. `cluster` writes its
/// own.
const HELP_PAGES: [(&str, &str, &[&str]); 2] = [
    ("cluster-svc", "run the Cluster service of one node", &["run", "--help"]),
    ("wolfden-test", "test resource types in a simulated cluster", &["--help"]),
];

/// Installs everything below `root`, and returns the files. `built` is a directory of finished
/// binaries; without it a release build is made.
pub(crate) fn install(root: &Path, built: Option<&Path>, target: &Target) -> Result<Vec<PathBuf>> {
    let built = built.map_or_else(|| build(target), |folder| Ok(folder.to_owned()))?;
    let source = workspace::root();
    let private_dir = root.join(PRIVATE_DIR);
    let mut installer = Installer { files: Vec::new() };

    for name in PROGRAMS {
        installer.copy(&built.join(name), &private_dir.join(name))?;
        installer.link(&format!("../lib/wolfden/{name}"), &root.join("bin").join(name))?;
    }
    for name in &LIBRARIES.map(|name| target.library_file(name)) {
        installer.copy(&built.join(name), &private_dir.join(name))?;
        installer.link(&format!("wolfden/{name}"), &root.join("lib").join(name))?;
    }
    for name in &TYPES.map(|name| target.library_file(name)) {
        installer.copy(&built.join(name), &private_dir.join(name))?;
    }

    installer.copy_dir(&built.join(WINDOWS), &private_dir.join(WINDOWS))?;
    installer.copy_dir(&source.join("resapi-sys-mock/include"), &root.join("include/wolfden"))?;
    install_documents(&mut installer, source, &root.join("share/doc/wolfden"))?;
    installer.copy(
        &source.join("cluster-svc/systemd/wolfden.service"),
        &root.join("lib/systemd/system/wolfden.service"),
    )?;
    installer.write(&root.join("lib/pkgconfig/wolfden.pc"), &pkg_config())?;
    install_powershell_modules(&mut installer, &source.join("cluster-svc/powershell"), root)?;

    // The programs write their own manual pages, so a cross build needs programs that run here too.
    let programs = if target.is_cross { build_for_host()? } else { private_dir };
    install_manuals_and_completions(&mut installer, root, &programs)?;
    Ok(installer.files)
}

/// The modules go beside the programs, where they look for `cluster`, and get links where pwsh
/// looks for them.
fn install_powershell_modules(installer: &mut Installer, source: &Path, root: &Path) -> Result<()> {
    for entry in fs::read_dir(source).with_context(|| source.display().to_string())? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        if entry.path().join(format!("{name}.psd1")).is_file() {
            let folder = format!("{PRIVATE_DIR}/powershell/{name}");
            // A module compiles all the sources in its folder, so none of an earlier version may
            // stay.
            let _ = fs::remove_dir_all(root.join(&folder));
            installer.copy_dir(&entry.path(), &root.join(&folder))?;
            installer
                .link(&format!("../../../{folder}"), &root.join(POWERSHELL_MODULES).join(&name))?;
        }
    }
    Ok(())
}

fn install_manuals_and_completions(
    installer: &mut Installer,
    root: &Path,
    programs: &Path,
) -> Result<()> {
    let cluster = programs.join("cluster");
    let completions = [
        ("bash", "share/bash-completion/completions/cluster"),
        ("zsh", "share/zsh/site-functions/_cluster"),
        ("fish", "share/fish/vendor_completions.d/cluster.fish"),
    ];
    for (shell, path) in completions {
        let text = stdout(Command::new(&cluster).args(["completions", shell]))?;
        installer.write(&root.join(path), &text)?;
    }

    let manual = root.join("share/man/man1");
    fs::create_dir_all(&manual).with_context(|| manual.display().to_string())?;
    stdout(Command::new(&cluster).arg("manual").arg(&manual))?;
    for (program, summary, arguments) in HELP_PAGES {
        let help = stdout(Command::new(programs.join(program)).args(arguments))?;
        installer
            .write(&manual.join(format!("{program}.1")), &manual_page(program, summary, &help))?;
    }
    Ok(())
}

/// A manual page that shows a program's help as it is.
fn manual_page(program: &str, summary: &str, help: &str) -> String {
    let escape = |line: &str| format!("\\&{}", line.replace('\\', "\\e").replace('-', "\\-"));
    format!(
        ".TH {program} 1\n.SH NAME\n{program} \\- {summary}\n.SH DESCRIPTION\n.nf\n{}\n.fi\n\
         .SH SEE ALSO\n.BR cluster (1)\n",
        help.lines().map(escape).collect::<Vec<_>>().join("\n")
    )
}

/// Installs the guides and the examples that they name, in the places that the links between them
/// lead to.
fn install_documents(installer: &mut Installer, source: &Path, folder: &Path) -> Result<()> {
    for name in DOCUMENTS {
        installer.copy(&source.join(name), &folder.join(name))?;
    }
    for name in ["docs", "examples"] {
        installer.copy_dir(&source.join(name), &folder.join(name))?;
    }
    Ok(())
}

/// Makes a release build with the dashboard, and returns its folder.
pub(crate) fn build(target: &Target) -> Result<PathBuf> {
    let mut build = cargo("build --release --locked");
    let folder = target.configure(&mut build)?;
    crate::web::build()?;
    run(build.args(PACKAGES.iter().flat_map(|package| ["-p", package])))?;
    Ok(folder.join("release"))
}

/// Makes a debug build of the programs, reusing that of `cargo demo`, and returns its folder.
pub(crate) fn build_for_host() -> Result<PathBuf> {
    run(cargo("build --locked --workspace --test demo")
        .args(PROGRAMS.iter().flat_map(|program| ["--bin", program])))?;
    Ok(target_dir().join("debug"))
}

/// The pkg-config file. Its prefix is relative to its own location, so the tree is relocatable.
fn pkg_config() -> String {
    format!(
        "prefix=${{pcfiledir}}/../..\nincludedir=${{prefix}}/include/wolfden\n\
         libdir=${{prefix}}/lib\n\n\
         Name: wolfden\nDescription: The cluster API and the Resource API, as in the Windows SDK\n\
         Version: {}\n\
         Cflags: -I${{includedir}}\n\
         Libs: -L${{libdir}} -Wl,-rpath,${{libdir}} -lresutils -lclusapi\n",
        env!("CARGO_PKG_VERSION")
    )
}

struct Installer {
    files: Vec<PathBuf>,
}

impl Installer {
    fn copy(&mut self, from: &Path, to: &Path) -> Result<()> {
        // A running program cannot be overwritten, but it can be unlinked.
        prepare_destination(to)?;
        fs::copy(from, to).with_context(|| from.display().to_string())?;
        self.files.push(to.to_owned());
        Ok(())
    }

    /// Copies a directory recursively; does nothing if it does not exist.
    fn copy_dir(&mut self, from: &Path, to: &Path) -> Result<()> {
        let Ok(entries) = fs::read_dir(from) else { return Ok(()) };
        for entry in entries.filter_map(Result::ok) {
            let to = to.join(entry.file_name());
            if entry.path().is_dir() {
                self.copy_dir(&entry.path(), &to)?;
            } else {
                self.copy(&entry.path(), &to)?;
            }
        }
        Ok(())
    }

    fn write(&mut self, to: &Path, text: &str) -> Result<()> {
        prepare_destination(to)?;
        fs::write(to, text).with_context(|| to.display().to_string())?;
        self.files.push(to.to_owned());
        Ok(())
    }

    fn link(&mut self, target: &str, to: &Path) -> Result<()> {
        // Graphviz also has a program named `cluster`.
        let is_foreign = to.symlink_metadata().is_ok()
            && fs::read_link(to).ok().as_deref() != Some(Path::new(target));
        anyhow::ensure!(
            !is_foreign,
            "{} does not belong to Wolfden; remove it, or choose another --root",
            to.display()
        );
        prepare_destination(to)?;
        std::os::unix::fs::symlink(target, to).with_context(|| to.display().to_string())?;
        self.files.push(to.to_owned());
        Ok(())
    }
}

fn prepare_destination(to: &Path) -> Result<()> {
    let folder = to.parent().unwrap_or(Path::new("."));
    fs::create_dir_all(folder).with_context(|| folder.display().to_string())?;
    match fs::remove_file(to) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(error).with_context(|| to.display().to_string())
        }
        Ok(()) | Err(_) => Ok(()),
    }
}
