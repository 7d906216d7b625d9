//! What those who write resource types are promised: projects that test themselves in any folder, an installed tree that is enough
//! for C, packages for a registry, and guides whose commands work.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use wolfden_tests::ground::Ground;
use wolfden_tests::lab::Lab;
use wolfden_tests::{programs, windows};

use super::readme::{blocks, text};

/// The packages that authors depend on.
const PACKAGES: [&str; 3] = ["cluster-api", "resapi-sys-mock", "resapi"];

/// How variables begin that say how the source tree is built.
const OF_THIS_TEST: [&str; 5] = ["CARGO_PKG", "CARGO_MANIFEST", "CARGO_TARGET", "CARGO_RESOLVER", "CARGO_UNSTABLE"];

/// What the command printed, on both ways.
pub(super) fn said(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
}

/// Builds what is installed, as the tests build it. The folder that it lies in.
pub(super) fn build_products() -> PathBuf {
    let _ = programs::library("libclusapi.so", "libclusapi.d", "clusapi");
    let _ = programs::library("libresutils.so", "libresutils.d", "resutils");
    let _ = programs::library("wolfden-test", "wolfden-test.d", "wolfden-testing");
    programs::cluster().parent().expect("a file lies in a folder").to_owned()
}

/// An installed Wolfden, of the programs that the tests are made of.
struct Installed {
    ground: Ground,
}

impl Installed {
    fn new() -> Installed {
        let ground = Ground::new();
        let mut command = programs::xtask();
        command.args(["install", "--root"]).arg(ground.path().join("usr"));
        let output = command.arg("--built").arg(build_products()).output().expect("it was built");
        assert!(output.status.success(), "{}", said(&output));
        Installed { ground }
    }

    /// Runs lines of a shell in an empty folder, with the installed programs and nothing of the source tree.
    fn run(&self, folder: &str, script: &str) -> Output {
        let usr = self.ground.path().join("usr");
        let folder = self.ground.path().join(folder);
        std::fs::create_dir_all(&folder).expect("the ground is ours");
        let path = format!("{}:{}", usr.join("bin").display(), std::env::var("PATH").expect("a PATH"));
        let mut bash = Command::new("bash");
        bash.args(["-c", &format!("set -eu\n{script}")]).current_dir(&folder).env("PATH", path);
        bash.env("PKG_CONFIG_PATH", usr.join("lib/pkgconfig")).env("XDG_STATE_HOME", self.ground.state());
        // A lab is found by what it has written there. What cargo has told this test is not meant for other projects, which share
        // what they build.
        bash.env_remove("CLUSTER_ENDPOINT").env_remove("LD_LIBRARY_PATH");
        for (name, _) in std::env::vars_os() {
            if OF_THIS_TEST.iter().any(|start| name.to_string_lossy().starts_with(start)) {
                bash.env_remove(name);
            }
        }
        bash.env("CARGO_BUILD_BUILD_DIR", Path::new(env!("CARGO_TARGET_TMPDIR")).join("projects"));
        bash.output().expect("bash is there")
    }

    /// The commands of a guide, from the first to the last, in one folder.
    fn follow(&self, guide: &str, least: usize) {
        let blocks = blocks(&text(&format!("docs/authors/{guide}.md")), "sh");
        assert!(blocks.len() >= least, "only {} blocks were found in {guide}", blocks.len());
        let script = blocks.concat().replace("/tmp/", &format!("{}/", self.ground.path().display()));
        let output = self.run(guide, &script);
        assert!(output.status.success(), "{guide}: {}\n{script}\n{}", output.status, said(&output));
    }
}

/// For the guides that `clean_root` follows, where there cannot be one.
pub(super) fn follow_in_an_empty_folder(guide: &str) {
    let installed = Installed::new();
    let lab = Lab::demo(&installed.ground);
    installed.follow(guide, 2);
    lab.end();
}

#[test]
fn the_commands_of_the_guides_for_authors_work_in_an_empty_folder() {
    let installed = Installed::new();
    let lab = Lab::demo(&installed.ground);
    installed.follow("scripts", 1);
    installed.follow("ci", 1);
    lab.end();
}

#[test]
fn the_commands_of_the_guide_for_windows_work_in_an_empty_folder() {
    let _ = windows::half();
    let installed = Installed::new();
    let lab = Lab::demo(&installed.ground);
    installed.follow("windows", 1);
    lab.end();
}

#[test]
fn a_project_in_cpp_tests_itself() {
    let installed = Installed::new();
    let output = installed.run("cpp", "cluster restype new Lamp --lang cpp\ncd lamp\nmake test");
    assert!(output.status.success() && said(&output).contains("ok      tests/failover.story"), "{}", said(&output));
}

#[test]
fn an_installed_wolfden_has_what_people_look_for() {
    let installed = Installed::new();
    let usr = installed.ground.path().join("usr");
    for file in [
        "bin/cluster",
        "bin/wolfden-test",
        "lib/libclusapi.so",
        "include/wolfden/clusapi.h",
        "lib/systemd/system/wolfden.service",
        "share/man/man1/cluster.1",
        "share/man/man1/cluster-node-run.1",
        "share/man/man1/cluster-restype-new.1",
        "share/bash-completion/completions/cluster",
        "share/doc/wolfden/LICENSE-MIT",
    ] {
        assert!(usr.join(file).metadata().is_ok_and(|facts| facts.len() > 0), "{file}");
    }
    // The tree knows nothing of its place.
    std::fs::rename(&usr, installed.ground.path().join("moved")).expect("the ground is ours");
    std::os::unix::fs::symlink("moved", &usr).expect("the ground is ours");
    let output = installed.run("c", "pkg-config --cflags --libs wolfden\ncluster --version");
    assert!(output.status.success() && said(&output).contains("-lclusapi"), "{}", said(&output));
}

#[test]
fn what_authors_depend_on_can_be_packaged() {
    let mut command = programs::cargo();
    command.current_dir(programs::root()).args(["package", "--locked", "--allow-dirty", "--no-verify"]);
    command.arg("--target-dir").arg(Path::new(env!("CARGO_TARGET_TMPDIR")).join("packages"));
    PACKAGES.iter().for_each(|package| {
        command.args(["-p", package]);
    });
    let output = command.output().expect("cargo can be started");
    assert!(output.status.success(), "{}", said(&output));
}
