//! Replaces the programs of which Wine has only a stub.
//!
//! Wine's `powershell.exe`, `netsh.exe` and many more do nothing and exit with 0, so that
//! installers continue. A resource that relied on one would be online without having done its work.
//! In a node's prefix each is replaced by a copy of `stub.exe` (resmon/windows/stub.c), which
//! reports what is missing and exits with 1. A real program that a user has installed is never
//! replaced.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use wolfden_os::atomic_files;

use super::prefix::SYSTEM_DIR;

/// Our replacement, in the folder of the Windows binaries.
const STUB: &str = "compat/stub.exe";

/// The extension under which Wine's program is kept. Such a file also shows that the program has
/// been replaced.
const ORIGINAL_EXTENSION: &str = "exe.wine";

/// The signature at offset 64 of each file that Wine has put into a prefix.
const WINE_SIGNATURE: &[u8] = b"Wine builtin DLL";

/// Programs that do none of their work, relative to System32.
const ALWAYS_REPLACED: [&str; 9] = [
    "WindowsPowerShell/v1.0/powershell.exe",
    "netsh.exe",
    "schtasks.exe",
    "robocopy.exe",
    "secedit.exe",
    "lodctr.exe",
    "unlodctr.exe",
    "wbem/mofcomp.exe",
    "winmgmt.exe",
];

/// The text that Wine's stubs log before their arguments. It identifies the stubs that are not
/// listed here, which differ with each version of Wine.
const STUB_MESSAGE: &str = "stub:\0";
/// How much of a program is searched for that message. A stub has almost no code before its
/// strings.
const SEARCHED_BYTES: u64 = 48 * 1024;

/// Programs that do part of their work. `stub.exe` passes that part to the original (see stub.h).
const PARTLY_REPLACED: [&str; 6] =
    ["fsutil.exe", "ipconfig.exe", "net.exe", "ping.exe", "sc.exe", "wbem/wmic.exe"];

/// The programs of a prefix that may be stubs, relative to System32.
fn programs(prefix: &Path) -> BTreeSet<String> {
    let entries = fs::read_dir(prefix.join(SYSTEM_DIR)).into_iter().flatten().flatten();
    let found = entries
        .filter_map(|entry| entry.file_name().into_string().ok())
        .filter(|name| name.ends_with(".exe"));
    ALWAYS_REPLACED.into_iter().chain(PARTLY_REPLACED).map(str::to_owned).chain(found).collect()
}

fn is_listed(program: &str) -> bool {
    ALWAYS_REPLACED.contains(&program) || PARTLY_REPLACED.contains(&program)
}

/// An entry of `WINEDLLOVERRIDES`. Without it Wine runs its own program, whatever file is in
/// System32.
pub(super) fn load_order(prefix: &Path) -> String {
    let mut replaced = programs(prefix);
    let system = prefix.join(SYSTEM_DIR);
    replaced.retain(|program| {
        is_listed(program) || system.join(program).with_extension(ORIGINAL_EXTENSION).exists()
    });
    let names: Vec<&str> =
        replaced.iter().filter_map(|program| program.rsplit('/').next()).collect();
    format!("{}=n,b", names.join(","))
}

/// Makes the replacements in a prefix.
pub(super) fn replace(prefix: &Path, windows_dir: &Path) -> io::Result<()> {
    let stub = fs::read(windows_dir.join(STUB))?;
    for program in &programs(prefix) {
        let path = prefix.join(SYSTEM_DIR).join(program);
        if is_wine_stub(&path, program)? {
            fs::copy(&path, path.with_extension(ORIGINAL_EXTENSION))?;
            atomic_files::replace_without_sync(&path, &stub)?;
        }
    }
    Ok(())
}

fn is_wine_stub(path: &Path, program: &str) -> io::Result<bool> {
    let mut file = match File::open(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
        opened => opened?,
    };
    let mut bytes = Vec::new();
    file.by_ref().take(64 + WINE_SIGNATURE.len() as u64).read_to_end(&mut bytes)?;
    if !bytes.ends_with(WINE_SIGNATURE) {
        return Ok(false);
    }
    file.take(SEARCHED_BYTES).read_to_end(&mut bytes)?;
    Ok(is_listed(program) || String::from_utf8_lossy(&bytes).contains(STUB_MESSAGE))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_stubs_of_wine_are_replaced() {
        let prefix = tempfile::tempdir().expect("temp dir");
        let system = prefix.path().join(SYSTEM_DIR);
        fs::create_dir_all(&system).expect("created");
        let of_wine = |rest: &[u8]| [&[0; 64], WINE_SIGNATURE, rest].concat();
        let cases = [
            ("netsh.exe", of_wine(b""), true),
            ("net.exe", of_wine(b"start"), true),
            ("where.exe", of_wine(b"stub:\0"), true),
            ("pnputil.exe", of_wine(b"stub:\0"), true),
            ("findstr.exe", of_wine(b"implemented by now"), false),
            ("schtasks.exe", b"the user's own, stub:\0".to_vec(), false),
        ];
        cases
            .iter()
            .for_each(|(name, bytes, _)| fs::write(system.join(name), bytes).expect("written"));
        let installation = tempfile::tempdir().expect("temp dir");
        fs::create_dir(installation.path().join("compat")).expect("created");
        fs::write(installation.path().join(STUB), "ours").expect("written");
        for _ in 0..2 {
            replace(prefix.path(), installation.path()).expect("replaced");
            for (name, _, is_replaced) in &cases {
                assert_eq!(
                    fs::read(system.join(name)).expect("exists") == b"ours",
                    *is_replaced,
                    "{name}"
                );
            }
        }
        fs::write(system.join("netsh.exe"), "the user's own").expect("written");
        assert_eq!(fs::read(installation.path().join(STUB)).expect("exists"), b"ours");
        let load_order = load_order(prefix.path());
        assert!(
            load_order.contains("pnputil.exe") && !load_order.contains("findstr.exe"),
            "{load_order}"
        );
        assert_eq!(fs::read(system.join("net.exe.wine")).expect("kept"), of_wine(b"start"));
    }
}
