//! `cargo xtask dist`: the files of a release. A tarball and a Debian package hold the tree of [`crate::install`].
//!
//! It needs GNU tar and binutils, and for the Debian package dpkg-dev.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use clap::ValueEnum;

use crate::install::{self, POWERSHELL_MODULES};
use crate::workspace::{root, run, stdout, succeeds, target_dir};

mod licenses;

const VERSION: &str = env!("CARGO_PKG_VERSION");
const CHECKSUMS: &str = "SHA256SUMS";

#[derive(Default, clap::Args)]
pub(crate) struct Options {
    /// Where the packages go [default: target/dist]
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Build nothing, and take the programs from this folder, such as target/debug
    #[arg(long, value_name = "DIR")]
    built: Option<PathBuf>,
    /// Make only this package
    #[arg(long, value_name = "FORMAT")]
    only: Option<Format>,
    /// Do not compress: quicker, for a package that is only tried
    #[arg(long)]
    uncompressed: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Format {
    Tar,
    Deb,
}

/// Makes the packages and the list of their checksums, and returns these files.
pub(crate) fn make(options: &Options) -> Result<Vec<PathBuf>> {
    let is_wanted = |format| options.only.is_none_or(|only| only == format);
    ensure!(
        !is_wanted(Format::Deb) || succeeds(Command::new("dpkg-shlibdeps").arg("--version")),
        "a Debian package needs dpkg-shlibdeps: `apt-get install dpkg-dev`. On other systems, use `--only tar`."
    );
    let built = match &options.built {
        Some(folder) => folder.clone(),
        None => {
            crate::windows::build(true)?;
            install::build()?
        }
    };
    check_complete(&built)?;

    let out = std::path::absolute(options.out.clone().unwrap_or_else(|| target_dir().join("dist")))?;
    let name = format!("wolfden-{VERSION}-{}-{}", std::env::consts::ARCH, std::env::consts::OS);
    let staging = out.join(format!("{name}.staging"));
    // Leftovers of an attempt that failed.
    let _ = fs::remove_dir_all(&staging);
    let tree = staging.join(&name);
    stage(&tree, &built)?;

    let mut files = Vec::new();
    if is_wanted(Format::Tar) {
        let file = out.join(format!("{name}.{}", if options.uncompressed { "tar" } else { "tar.gz" }));
        let mut tar = Command::new("tar");
        tar.args(["--create", "--auto-compress", "--sort=name", "--owner=0", "--group=0", "--numeric-owner"]);
        run(tar.arg("--file").arg(&file).arg(&name).current_dir(&staging))?;
        files.push(file);
    }
    if is_wanted(Format::Deb) {
        files.push(make_deb(&staging, &tree, &out, options.uncompressed)?);
    }
    fs::remove_dir_all(&staging).with_context(|| staging.display().to_string())?;
    let names = files.iter().filter_map(|file| file.file_name());
    write(&out.join(CHECKSUMS), &stdout(Command::new("sha256sum").args(names).current_dir(&out))?)?;
    files.push(out.join(CHECKSUMS));
    Ok(files)
}

/// Refuses a build that lacks something which an installation from source may do without.
fn check_complete(built: &Path) -> Result<()> {
    let cluster = built.join("cluster");
    ensure!(cluster.is_file(), "{} is missing; without --built, this task builds it", cluster.display());
    ensure!(
        built.join("windows/resmon.exe").is_file(),
        "{} lacks the Windows parts; `cargo xtask windows` builds them, with --release for a release build",
        built.display()
    );
    // The name of the page's script has a digest of its content, and the program lists its files by name.
    let page = fs::read_to_string(root().join("web-ui/dist/index.html")).unwrap_or_default();
    let script = page.split('"').find_map(|word| word.strip_prefix("./").filter(|path| path.starts_with("assets/")));
    ensure!(
        script.is_some_and(|script| succeeds(Command::new("grep").args(["-qF", script]).arg(&cluster))),
        "{} does not contain the current dashboard; run `cargo xtask web`, and build it again",
        cluster.display()
    );
    Ok(())
}

/// Installs into `tree` what both packages hold.
fn stage(tree: &Path, built: &Path) -> Result<()> {
    install::install(tree, Some(built))?;
    write(&tree.join("share/doc/wolfden/THIRD-PARTY-LICENSES.md"), &licenses::notices()?)?;
    run(Command::new("strip").arg("--strip-debug").args(elf_files(tree)?))?;
    make_readable(tree)
}

/// Moves `tree` to the `/usr` of a package in `staging`, and packs that into `out`.
fn make_deb(staging: &Path, tree: &Path, out: &Path, is_uncompressed: bool) -> Result<PathBuf> {
    // dpkg-shlibdeps expects the layout of a source package.
    let package = staging.join("debian/wolfden");
    write(&staging.join("debian/control"), "Source: wolfden\n\nPackage: wolfden\nArchitecture: any\n")?;
    let (usr, metadata) = (package.join("usr"), package.join("DEBIAN"));
    fs::create_dir_all(&metadata)?;
    fs::rename(tree, &usr)?;
    adapt_to_debian(&usr)?;

    let libraries = stdout(Command::new("dpkg-shlibdeps").arg("-O").args(elf_files(&usr)?).current_dir(staging))?;
    let libraries = libraries.trim().strip_prefix("shlibs:Depends=").context("dpkg-shlibdeps names no library")?;
    let size_kib = stdout(Command::new("du").args(["-sk", "--apparent-size"]).arg(&usr))?;
    let architecture = stdout(Command::new("dpkg").arg("--print-architecture"))?;
    // In Debian's order of versions, 1.0.0~rc.1 comes before 1.0.0.
    let version = VERSION.replace('-', "~");
    let control = fs::read_to_string(root().join("xtask/debian/control"))?
        .replace("@version@", &version)
        .replace("@architecture@", architecture.trim())
        .replace("@size@", size_kib.split_whitespace().next().unwrap_or_default())
        .replace("@libraries@", libraries);
    write(&metadata.join("control"), &control)?;
    let mut md5sum = Command::new("find");
    md5sum.args(["usr", "-type", "f", "-exec", "md5sum", "{}", "+"]).current_dir(&package);
    write(&metadata.join("md5sums"), &stdout(&mut md5sum)?)?;
    for script in ["preinst", "postrm"] {
        fs::copy(root().join("xtask/debian").join(script), metadata.join(script))?;
    }
    make_readable(&package)?;

    let file = out.join(format!("wolfden_{version}_{}.deb", architecture.trim()));
    let compression = if is_uncompressed { "-Znone" } else { "-Zxz" };
    stdout(Command::new("dpkg-deb").args(["--root-owner-group", compression, "--build"]).arg(&package).arg(&file))?;
    Ok(file)
}

/// Puts files where the programs of Debian look for them.
fn adapt_to_debian(usr: &Path) -> Result<()> {
    fs::rename(usr.join("share/zsh/site-functions"), usr.join("share/zsh/vendor-completions"))?;
    fs::copy(root().join("xtask/debian/copyright"), usr.join("share/doc/wolfden/copyright"))?;
    run(Command::new("gzip").args(["--recursive", "--best", "--no-name"]).arg(usr.join("share/man")))?;
    // pwsh looks below /usr/local, and not in /usr/share.
    let local = usr.join("local").join(POWERSHELL_MODULES);
    fs::create_dir_all(&local)?;
    for module in fs::read_dir(usr.join(POWERSHELL_MODULES))? {
        let name = module?.file_name();
        std::os::unix::fs::symlink(Path::new("/usr").join(POWERSHELL_MODULES).join(&name), local.join(&name))?;
    }
    Ok(())
}

/// The native programs and libraries below a prefix.
fn elf_files(prefix: &Path) -> Result<Vec<PathBuf>> {
    let private_dir = prefix.join(install::PRIVATE_DIR);
    let mut files = install::PROGRAMS.map(|name| private_dir.join(name)).to_vec();
    let libraries = stdout(Command::new("find").arg(&private_dir).args(["-type", "f", "-name", "*.so"]))?;
    files.extend(libraries.lines().map(PathBuf::from));
    Ok(files)
}

/// Whatever the umask of whoever builds, every user can read what is installed, and only its owner can write.
fn make_readable(folder: &Path) -> Result<()> {
    run(Command::new("chmod").args(["-R", "u=rwX,go=rX,a-s"]).arg(folder))
}

fn write(file: &Path, text: &str) -> Result<()> {
    let folder = file.parent().expect("the path has a folder");
    fs::create_dir_all(folder).and_then(|()| fs::write(file, text)).with_context(|| file.display().to_string())
}
