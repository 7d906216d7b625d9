//! `cargo xtask dist`: the files of a release. A tarball and a Debian package hold the tree of
//! [`crate::install`].
//!
//! It needs tar, for Linux also binutils, and for the Debian package dpkg-deb.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;

use crate::install::{self, POWERSHELL_MODULES};
use crate::target::{self, Target};
use crate::workspace::{root, run, stdout, succeeds, target_dir};

mod licenses;

const VERSION: &str = env!("CARGO_PKG_VERSION");
const CHECKSUMS: &str = "SHA256SUMS";

#[derive(Default, clap::Args)]
pub(crate) struct Options {
    /// The target to build for [default: the host]
    #[arg(long, value_name = "TRIPLE", value_parser = target::PACKAGED)]
    target: Option<String>,
    /// The output folder [default: target/dist]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Use prebuilt binaries from this folder, such as target/debug
    #[arg(long, value_name = "DIR")]
    built: Option<PathBuf>,
    /// Build only this package
    #[arg(long, value_name = "FORMAT")]
    only: Option<Format>,
    /// Skip compression to build test packages faster
    #[arg(long)]
    uncompressed: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Format {
    Tar,
    Deb,
}

impl Options {
    pub(crate) fn for_target(triple: &str) -> Options {
        Options { target: Some(triple.to_owned()), ..Options::default() }
    }
}

/// Makes the packages and the list of their checksums, and returns these files.
pub(crate) fn make(options: &Options) -> Result<Vec<PathBuf>> {
    let target = &Target::new(options.target.as_deref())?;
    ensure!(
        !(target.is_macos() && target.is_cross),
        "the package for macOS is built on a Mac with Apple silicon"
    );

    let is_wanted = |format| {
        options.only.map_or(format == Format::Tar || !target.is_macos(), |only| only == format)
    };
    ensure!(
        !is_wanted(Format::Deb) || succeeds(Command::new("dpkg-deb").arg("--version")),
        "a Debian package needs dpkg-deb. Without it, use `--only tar`."
    );

    let built = match &options.built {
        Some(folder) => folder.clone(),
        None => {
            if target.has_wine() {
                crate::windows::build(true)?;
            }
            install::build(target)?
        }
    };
    check_complete(&built, target)?;

    let out =
        std::path::absolute(options.out.clone().unwrap_or_else(|| target_dir().join("dist")))?;
    let name = format!(
        "wolfden-{VERSION}-{}-{}",
        target.architecture(),
        if target.is_macos() { "macos" } else { "linux" }
    );
    let staging = out.join(format!("{name}.staging"));
    // Leftovers of an attempt that failed.
    let _ = fs::remove_dir_all(&staging);
    let tree = staging.join(&name);
    stage(&tree, &built, target)?;

    let mut files = Vec::new();
    if is_wanted(Format::Tar) {
        let file =
            out.join(format!("{name}.{}", if options.uncompressed { "tar" } else { "tar.gz" }));
        let mut tar = Command::new("tar");
        tar.args(["--create", "--auto-compress", "--numeric-owner"]);
        if stdout(Command::new("tar").arg("--version"))?.contains("GNU") {
            tar.args(["--sort=name", "--owner=0", "--group=0"]);
        } else {
            // The variable keeps macOS from adding a `._` file beside each one with extended
            // attributes.
            tar.args(["--uid", "0", "--gid", "0"]).env("COPYFILE_DISABLE", "1");
        }
        run(tar.arg("--file").arg(&file).arg(&name).current_dir(&staging))?;
        files.push(file);
    }

    if is_wanted(Format::Deb) {
        files.push(make_deb(&staging, &tree, &out, target, options.uncompressed)?);
    }
    fs::remove_dir_all(&staging).with_context(|| staging.display().to_string())?;

    let names = files.iter().filter_map(|file| file.file_name());
    let mut checksum = Command::new(if target.is_macos() { "shasum" } else { "sha256sum" });
    if target.is_macos() {
        checksum.args(["-a", "256"]);
    }
    write(&out.join(CHECKSUMS), &stdout(checksum.args(names).current_dir(&out))?)?;
    files.push(out.join(CHECKSUMS));
    Ok(files)
}

/// Refuses a build that lacks something which an installation from source may do without.
fn check_complete(built: &Path, target: &Target) -> Result<()> {
    let cluster = built.join("cluster");
    ensure!(
        cluster.is_file(),
        "{} is missing; without --built, this task builds it",
        cluster.display()
    );
    ensure!(
        !target.has_wine() || built.join("windows/resmon.exe").is_file(),
        "{} lacks the Windows parts; `cargo xtask windows` builds them, with --release for a \
         release build",
        built.display()
    );

    // The name of the page's script has a digest of its content, and the program lists its files by
    // name.
    let page = fs::read_to_string(root().join("web-ui/dist/index.html")).unwrap_or_default();
    let script = page
        .split('"')
        .find_map(|word| word.strip_prefix("./").filter(|path| path.starts_with("assets/")));
    let has_dashboard = script.is_some_and(|script| {
        succeeds(Command::new("grep").env("LC_ALL", "C").args(["-qF", script]).arg(&cluster))
    });
    ensure!(
        has_dashboard,
        "{} does not contain the current dashboard; run `cargo xtask web`, and build it again",
        cluster.display()
    );
    Ok(())
}

/// Installs into `tree` what both packages hold.
fn stage(tree: &Path, built: &Path, target: &Target) -> Result<()> {
    install::install(tree, Some(built), target)?;
    write(&tree.join("share/doc/wolfden/THIRD-PARTY-LICENSES.md"), &licenses::notices(target)?)?;
    // On macOS, the linker leaves debug information out.
    if !target.is_macos() {
        run(Command::new(target.tool("strip")).arg("--strip-debug").args(elf_files(tree)?))?;
    }
    make_readable(tree)
}

/// Moves `tree` to the `/usr` of a package in `staging`, and packs that into `out`.
fn make_deb(
    staging: &Path,
    tree: &Path,
    out: &Path,
    target: &Target,
    is_uncompressed: bool,
) -> Result<PathBuf> {
    let package = staging.join("deb");
    let usr = package.join("usr");
    let metadata = package.join("DEBIAN");
    fs::create_dir_all(&metadata)?;
    fs::rename(tree, &usr)?;
    adapt_to_debian(&usr)?;

    let libraries = &format!("libc6 (>= {}), libgcc-s1", required_glibc(&usr, target)?);
    let size_kib = stdout(Command::new("du").args(["-sk", "--apparent-size"]).arg(&usr))?;
    let architecture = target.debian_architecture()?;
    // In Debian's order of versions, 1.0.0~rc.1 comes before 1.0.0.
    let version = VERSION.replace('-', "~");
    let control = fs::read_to_string(root().join("xtask/debian/control"))?
        .replace("@version@", &version)
        .replace("@architecture@", architecture)
        .replace("@size@", size_kib.split_whitespace().next().unwrap_or_default())
        .replace("@libraries@", libraries);
    write(&metadata.join("control"), &control)?;

    let mut md5sum = Command::new("find");
    md5sum.args(["usr", "-type", "f", "-exec", "md5sum", "{}", "+"]).current_dir(&package);
    write(&metadata.join("md5sums"), &stdout(&mut md5sum)?)?;
    for script in ["preinst", "postinst", "postrm"] {
        fs::copy(root().join("xtask/debian").join(script), metadata.join(script))?;
    }
    make_readable(&package)?;

    let file = out.join(format!("wolfden_{version}_{architecture}.deb"));
    let compression = if is_uncompressed { "-Znone" } else { "-Zxz" };
    stdout(
        Command::new("dpkg-deb")
            .args(["--root-owner-group", compression, "--build"])
            .arg(&package)
            .arg(&file),
    )?;
    Ok(file)
}

/// The oldest glibc that has every symbol which the programs use. dpkg-shlibdeps would need the
/// target's libraries installed.
fn required_glibc(prefix: &Path, target: &Target) -> Result<String> {
    let headers = stdout(
        Command::new(target.tool("objdump")).arg("--private-headers").args(elf_files(prefix)?),
    )?;
    let minor_versions = headers
        .split_whitespace()
        .filter_map(|word| word.strip_prefix("GLIBC_2.")?.parse::<u32>().ok());
    Ok(format!("2.{}", minor_versions.max().context("the programs are not linked with glibc")?))
}

/// Puts files where the programs of Debian look for them.
fn adapt_to_debian(usr: &Path) -> Result<()> {
    fs::rename(usr.join("share/zsh/site-functions"), usr.join("share/zsh/vendor-completions"))?;
    fs::copy(root().join("xtask/debian/copyright"), usr.join("share/doc/wolfden/copyright"))?;
    fs::copy(
        root().join("xtask/debian/apparmor-profile"),
        usr.join("lib/wolfden/apparmor-profile"),
    )?;
    run(Command::new("gzip")
        .args(["--recursive", "--best", "--no-name"])
        .arg(usr.join("share/man")))?;

    // pwsh looks below /usr/local, and not in /usr/share.
    let local = usr.join("local").join(POWERSHELL_MODULES);
    fs::create_dir_all(&local)?;
    for module in fs::read_dir(usr.join(POWERSHELL_MODULES))? {
        let name = module?.file_name();
        std::os::unix::fs::symlink(
            Path::new("/usr").join(POWERSHELL_MODULES).join(&name),
            local.join(&name),
        )?;
    }
    Ok(())
}

/// The native programs and libraries below a prefix.
fn elf_files(prefix: &Path) -> Result<Vec<PathBuf>> {
    let private_dir = prefix.join(install::PRIVATE_DIR);
    let mut files = install::PROGRAMS.map(|name| private_dir.join(name)).to_vec();
    let libraries =
        stdout(Command::new("find").arg(&private_dir).args(["-type", "f", "-name", "*.so"]))?;
    files.extend(libraries.lines().map(PathBuf::from));
    Ok(files)
}

/// Whatever the umask of whoever builds, every user can read what is installed, and only its owner
/// can write.
fn make_readable(folder: &Path) -> Result<()> {
    run(Command::new("chmod").args(["-R", "u=rwX,go=rX,a-s"]).arg(folder))
}

fn write(file: &Path, text: &str) -> Result<()> {
    let folder = file.parent().expect("the path has a folder");
    fs::create_dir_all(folder)
        .and_then(|()| fs::write(file, text))
        .with_context(|| file.display().to_string())
}
