//! Cargo, called from a program or test that cargo itself has started.

use std::process::Command;

/// Cargo, as if it were started from a shell: what it has told this process about a package would have it compile half of the
/// workspace again, because build scripts look at that.
pub(crate) fn cargo() -> Command {
    let mut cargo = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    let is_of_package = |name: &str| ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|start| name.starts_with(start));
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_str().is_some_and(is_of_package)) {
        cargo.env_remove(name);
    }
    cargo.env_remove("OUT_DIR");
    // rustc's allocator asks for huge pages only when told to, and then compiles up to a tenth faster.
    let pages = std::fs::read_to_string("/sys/kernel/mm/transparent_hugepage/enabled").unwrap_or_default();
    if pages.contains("[madvise]") && std::env::var_os("MALLOC_CONF").is_none() {
        cargo.env("MALLOC_CONF", "thp:always,metadata_thp:always");
    }
    cargo
}
