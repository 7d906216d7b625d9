//! Compresses the dashboard (`web-ui/dist`, built by `cargo xtask web`) for embedding in `cluster`.

use std::io::{self, Write};
use std::path::{Path, PathBuf};

fn main() -> io::Result<()> {
    let dist = Path::new(&std::env::var_os("CARGO_MANIFEST_DIR").expect("cargo sets it"))
        .join("../web-ui/dist");
    let out = PathBuf::from(std::env::var_os("OUT_DIR").expect("cargo sets it"));
    if cfg!(feature = "external-dashboard") {
        println!("cargo::rerun-if-changed=build.rs");
        return std::fs::write(out.join("page.rs"), "&[]");
    }

    // `dist` is in the repository, though empty: cargo would rerun this script at every build for a
    // path that is absent.
    println!("cargo::rerun-if-changed={}", dist.display());
    let advice = "To include it, run `cargo xtask web` and build again.";
    let mut rows = String::new();
    if dist.join("index.html").exists() {
        embed(&dist, &out.join("page"), "", &mut rows)?;
        if !dist.join("engine.wasm").exists() {
            println!("cargo::warning=The dashboard of this build has no simulator. {advice}");
        }
    } else {
        println!("cargo::warning=This build has no dashboard. {advice}");
    }
    std::fs::write(out.join("page.rs"), format!("&[{rows}]"))
}

/// Compresses every file below `from` into `to`, and appends a row `(name, bytes)` of Rust source
/// for each.
fn embed(from: &Path, to: &Path, prefix: &str, rows: &mut String) -> io::Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        let (path, target) = (entry.path(), to.join(entry.file_name()));
        let name = format!("{prefix}{}", entry.file_name().display());
        if path.is_dir() {
            embed(&path, &target, &format!("{name}/"), rows)?;
        } else if !name.starts_with('.') {
            compress(&path, &target)?;
            rows.push_str(&format!(
                "({name:?}, include_bytes!(concat!(env!(\"OUT_DIR\"), \"/page/\", {name:?}))),\n"
            ));
        }
    }
    Ok(())
}

/// Writes the file gzipped, or as it is if that is smaller.
fn compress(path: &Path, target: &Path) -> io::Result<()> {
    let plain = std::fs::read(path)?;
    let mut compressed = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::best());
    compressed.write_all(&plain)?;
    let compressed = compressed.finish()?;
    std::fs::write(target, if compressed.len() < plain.len() { compressed } else { plain })
}
