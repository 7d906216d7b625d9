//! The Debian package of the build under test: what it says that it needs, and an author's guides
//! and a user's first session on a system that has nothing else of Wolfden.
//!
//! The system is this one, seen from a root folder of its own (`tests/release/enter-root.sh`): what
//! it writes is thrown away, the source tree and all that was built from it cannot be seen, nor
//! anything in a home folder but the Rust toolchain where the guide asks for one, and the crates
//! that cargo has downloaded before. That takes root on Debian. `cargo xtask ci dist` does the same
//! with the release build on a new Debian, which has to be downloaded.

use std::path::{Path, PathBuf};
use std::process::Command;

use wolfden_test_requirements::requires;
use wolfden_tests::artifacts;
use wolfden_tests::processes::combined_output;
use wolfden_tests::test_dir::TestDir;

use super::author_guides::build_package;
use super::readme::{code_blocks, read_repo_file};

/// The package is installed beside another that has a program `cluster`, as Graphviz has, then
/// used, and removed.
const LIFE_CYCLE: &str = r#"mkdir -p /tmp/other/DEBIAN /tmp/other/usr/bin
printf 'Package: other\nVersion: 1\nArchitecture: all\nMaintainer: nobody\nDescription: other\n' >/tmp/other/DEBIAN/control
echo other >/tmp/other/usr/bin/cluster
dpkg-deb --build /tmp/other /tmp/other.deb
dpkg --force-overwrite --install /tmp/other.deb
mkdir -p /etc/apparmor.d/abi && touch /etc/apparmor.d/abi/4.0
# Images of containers are told to leave out manual pages and guides.
dpkg --path-include='*' --install /tmp/wolfden.deb
test "$(cat /usr/bin/cluster.graphviz)" = other
test -z "$(dpkg --verify wolfden)"
grep "^profile wolfden $(readlink -f /usr/bin/cluster) " /etc/apparmor.d/wolfden
test -z "$(find /usr/lib/wolfden /usr/share/doc/wolfden ! -perm -o=r)"
test -s /usr/share/man/man1/cluster.1.gz -a -s /usr/share/zsh/vendor-completions/_cluster

# Every library that a program loads is in a package that Depends names, and the C library is asked for in a version
# that has every symbol.
depends=$(dpkg-query --show --showformat '${Depends}' wolfden)
for file in /usr/lib/wolfden/{cluster,cluster-svc,wolfden-test,*.so,windows/*.so}; do objdump -p "$file"; done >/tmp/headers
for library in $(awk '$1 == "NEEDED" { print $2 }' /tmp/headers | sort -u); do
    test -e "/usr/lib/wolfden/$library" ||
        dpkg-query --search "*-linux-gnu/$library" | cut -d: -f1 | grep -qxFf <(tr -s ', ' '\n' <<<"$depends")
done
newest=$(grep -oP 'GLIBC_\K[0-9.]+' /tmp/headers | sort -V | tail -n 1)
dpkg --compare-versions "$(grep -oP 'libc6 \(>= \K[^)]+' <<<"$depends")" ge "$newest"

/opt/release/smoke-test.sh c powershell

dpkg --purge wolfden
test "$(cat /usr/bin/cluster)" = other
test ! -L /etc/apparmor.d/wolfden
test ! -e /usr/lib/wolfden -a ! -L /usr/local/share/powershell/Modules/FailoverClusters"#;

fn scripts_dir() -> PathBuf {
    artifacts::root().join("tests/release")
}

/// Runs a script as root of a system that has nothing of Wolfden but `/tmp/wolfden.deb`. It also
/// has the folders of `mounts`, each at the path beside it.
fn run_in_clean_root(mounts: &[(&Path, &str)], script: &str) {
    let test_dir = TestDir::new();
    let package = build_package(&test_dir, "deb");
    let source = artifacts::root().canonicalize().expect("the path exists");
    // This machine may have Wolfden installed. Removing it changes only the throwaway root.
    let uninstall = "dpkg --purge wolfden\nrm -rf /usr/lib/wolfden /usr/local/lib/wolfden";
    let script = format!("set -eux\ntest ! -e {}\n{uninstall}\n{script}", source.display());
    let mut command = Command::new(scripts_dir().join("enter-root.sh"));
    command
        .arg("/")
        .arg(test_dir.path().join("root"))
        .arg(format!("{}:/tmp/wolfden.deb", package.display()));
    command.args(mounts.iter().map(|(from, to)| format!("{}:{to}", from.display())));
    let output =
        command.args(["--", "bash", "-c", &script]).output().expect("the script can be started");
    assert!(output.status.success(), "{}\n{}", output.status, combined_output(&output));
}

/// Follows all commands of a guide.
fn run_guide(guide: &str, mounts: &[(&Path, &str)]) {
    let shell_blocks =
        code_blocks(&read_repo_file(&format!("docs/guides/resource-types/{guide}.md")), "sh");
    assert!(!shell_blocks.is_empty(), "the guide has no commands");
    let install = "dpkg --install /tmp/wolfden.deb\nmkdir /root/empty\ncd /root/empty\n";
    run_in_clean_root(mounts, &format!("{install}{}", shell_blocks.concat()));
}

/// The trimmed output of a command, if it succeeds.
fn output_of(command: &mut Command) -> Option<String> {
    let output = command.output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

#[requires(namespaces, dpkg, dashboard, mingw)]
#[test]
fn c_guide_works_with_only_the_package_installed() {
    run_guide("c", &[]);
}

#[requires(namespaces, dpkg, dashboard, mingw)]
#[test]
fn rust_guide_works_with_only_the_package_installed() {
    let toolchain =
        output_of(Command::new("rustc").args(["--print", "sysroot"])).expect("Rust is installed");
    let home = PathBuf::from(std::env::var_os("HOME").unwrap_or_default());
    let registry =
        std::env::var_os("CARGO_HOME").map_or(home.join(".cargo"), PathBuf::from).join("registry");
    run_guide(
        "rust",
        &[(Path::new(&toolchain), "/opt/rust"), (&registry, "/root/.cargo/registry")],
    );
}

#[requires(namespaces, dpkg, dashboard, mingw, pwsh)]
#[test]
fn package_has_true_dependencies_gives_a_first_session_and_can_be_removed() {
    let pwsh = output_of(&mut Command::new(scripts_dir().join("pwsh-folder.sh")))
        .expect("pwsh is installed");
    run_in_clean_root(
        &[(&scripts_dir(), "/opt/release"), (Path::new(&pwsh), "/opt/pwsh")],
        LIFE_CYCLE,
    );
}
