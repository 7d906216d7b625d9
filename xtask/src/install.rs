//! `cargo xtask install` and `cargo xtask deb`: installing and packaging Wolfden.
//!
//! All programs and libraries go in `lib/wolfden`, because a monitor looks for libraries next to the executable; files
//! expected elsewhere are links to it. The tree is relocatable.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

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
/// No program that is built for installation may be larger, in bytes. The largest, `cluster`, has under 15 million
/// on x86-64 with all savings of [`profile`].
const PROGRAM_BYTES: u64 = 17_000_000;
/// What is told of the package.
const SUMMARY: &str = "Emulator of the Windows failover cluster service";

/// Puts everything below `root`. `built`: a folder with finished products; otherwise they are built for installation.
pub(crate) fn install(source: &Path, root: &Path, built: Option<&Path>) -> Result<Vec<PathBuf>, String> {
    let (built, windows) = match built {
        Some(folder) => (folder.to_owned(), folder.join(WINDOWS)),
        None => {
            let products = crate::windows::target_directory(source);
            (build(source, &products).and_then(check_size)?, products.join("release").join(WINDOWS))
        }
    };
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
    tree.copy_folder(&windows, &own.join(WINDOWS))?;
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
        let text = run(Command::new(&cluster).args(["completions", shell]))?;
        tree.write(&root.join(path), &text)?;
    }
    let manual = root.join("share/man/man1");
    fs::create_dir_all(&manual).map_err(|error| told(&manual, &error))?;
    run(Command::new(&cluster).arg("manual").arg(&manual))?;
    Ok(tree.files)
}

/// A Debian package with the tree below `/usr`.
pub(crate) fn deb(source: &Path, file: &Path, built: Option<&Path>) -> Result<Vec<PathBuf>, String> {
    let folder = file.with_extension("tree");
    // What an earlier attempt has left.
    let _ = fs::remove_dir_all(&folder);
    install(source, &folder.join("usr"), built)?;
    let architecture = run(Command::new("dpkg").arg("--print-architecture"))?;
    let control = format!(
        "Package: wolfden\nVersion: {}\nArchitecture: {}\nMaintainer: The Wolfden project <wolfden@localhost>\nSection: devel\n\
         Priority: optional\nDepends: libc6, libgcc-s1\nRecommends: iproute2, iputils-arping\nDescription: {SUMMARY}\n Nodes are real processes that elect a leader, replicate their \
         configuration and\n fail over. With headers, libraries and tests for those who write resource types.\n",
        env!("CARGO_PKG_VERSION"),
        architecture.trim(),
    );
    Tree { files: Vec::new() }.write(&folder.join("DEBIAN/control"), &control)?;
    run(Command::new("dpkg-deb").args(["--root-owner-group", "--build"]).arg(&folder).arg(file))?;
    fs::remove_dir_all(&folder).map_err(|error| told(&folder, &error))?;
    Ok(vec![file.to_owned()])
}

/// Refuses programs that have become too large; the folder otherwise.
fn check_size(built: PathBuf) -> Result<PathBuf, String> {
    for name in PROGRAMS {
        let path = built.join(name);
        let bytes = fs::metadata(&path).map_err(|error| told(&path, &error))?.len();
        if bytes > PROGRAM_BYTES {
            return Err(format!(
                "{} has {bytes} bytes, and {PROGRAM_BYTES} are allowed; look what has come in (cargo bloat --profile installed), or raise \
                 the limit in xtask/src/install.rs",
                path.display()
            ));
        }
    }
    Ok(built)
}

/// Builds for installation, and answers where the products are.
fn build(source: &Path, products: &Path) -> Result<PathBuf, String> {
    let mut cargo = crate::cargo::cargo();
    cargo.current_dir(source).args(["build", "--locked"]).args(profile(products));
    PACKAGES.iter().for_each(|package| {
        cargo.args(["-p", package]);
    });
    let status = cargo.status().map_err(|error| format!("cargo: {error}"))?;
    if !status.success() {
        return Err("cargo build failed; see above".to_owned());
    }
    Ok(products.join("installed"))
}

/// Cargo's arguments for the profile `installed`, with the size savings that this system supports: a profile cannot ask for them.
pub(crate) fn profile(products: &Path) -> [String; 4] {
    // With frame pointers, the unwinding tables need no row for each push and pop.
    const SAVINGS: [&str; 3] =
        ["-Cforce-frame-pointers=yes", "-Clink-arg=-Wl,-z,pack-relative-relocs", "-Clink-arg=-Wl,--icf=all"];
    let (source, program) = (products.join("probe.rs"), products.join("probe"));
    let succeeds = |command: &mut Command| command.output().is_ok_and(|output| output.status.success());
    let works = |flag: &&str| {
        fs::write(&source, "fn main() {}").is_ok()
            && succeeds(Command::new("rustc").arg(&source).args([flag, "-o"]).arg(&program))
            && succeeds(&mut Command::new(&program))
    };
    let flags: Vec<&str> = SAVINGS.into_iter().filter(works).collect();
    ["--profile", "installed", "--config", &format!("build.rustflags = {flags:?}")].map(str::to_owned)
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
    fn copy(&mut self, from: &Path, to: &Path) -> Result<(), String> {
        // A program that runs cannot be written, but its name can be given to another file.
        make_room(to)?;
        fs::copy(from, to).map_err(|error| told(from, &error))?;
        self.files.push(to.to_owned());
        Ok(())
    }

    /// A folder that is not there is left out.
    fn copy_folder(&mut self, from: &Path, to: &Path) -> Result<(), String> {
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

    fn write(&mut self, to: &Path, text: &str) -> Result<(), String> {
        make_room(to)?;
        fs::write(to, text).map_err(|error| told(to, &error))?;
        self.files.push(to.to_owned());
        Ok(())
    }

    fn link(&mut self, target: &str, to: &Path) -> Result<(), String> {
        make_room(to)?;
        #[cfg(unix)]
        std::os::unix::fs::symlink(target, to).map_err(|error| told(to, &error))?;
        #[cfg(not(unix))]
        return Err(format!("{}: this system has no link to {target}", to.display()));
        #[cfg(unix)]
        self.files.push(to.to_owned());
        #[cfg(unix)]
        Ok(())
    }
}

fn make_room(to: &Path) -> Result<(), String> {
    let folder = to.parent().unwrap_or(Path::new("."));
    fs::create_dir_all(folder).map_err(|error| told(folder, &error))?;
    match fs::remove_file(to) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => Err(told(to, &error)),
        Ok(()) | Err(_) => Ok(()),
    }
}

/// Runs a command, and answers with what it prints.
fn run(command: &mut Command) -> Result<String, String> {
    let output = command.stderr(Stdio::inherit()).output().map_err(|error| format!("{command:?}: {error}"))?;
    if !output.status.success() {
        return Err(format!("{command:?} failed"));
    }
    String::from_utf8(output.stdout).map_err(|_| format!("{command:?} printed no text"))
}

fn told(path: &Path, error: &std::io::Error) -> String {
    format!("{}: {error}", path.display())
}
