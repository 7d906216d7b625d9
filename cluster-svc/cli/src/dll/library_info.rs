//! Reads a library file without executing it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};
use object::read::elf::{ElfFile64, FileHeader};
use object::{Endianness, Object, ObjectSymbol};
use wolfden_os::libraries::{Format, NATIVE_FORMAT};

const CLUSAPI: &str = include_str!("../../../../docs/reference/data/clusapi-functions.csv");
const RESUTILS: &str = include_str!("../../../../docs/reference/data/resutil-functions.csv");

/// Maximum number of dependencies searched for exports.
const MAX_LIBRARIES: usize = 256;
/// Maximum number of strings of each encoding that are tried as resource type names.
const MAX_STRINGS: usize = 400;
/// Shortest and longest name of a resource type, in characters.
const NAME_CHARS: std::ops::RangeInclusive<usize> = 2..=64;
/// The exports that are listed in the report.
const REPORTED_EXPORTS: [&str; 3] = ["Startup", "StartupEx", "WolfdenResourceTypes"];

/// What static analysis of a library file found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct LibraryInfo {
    /// Description of the file format and architecture.
    pub(super) format: String,
    /// Whether the library's format and architecture are those of this computer.
    pub(super) is_native: bool,
    /// A Windows DLL, which a monitor under Wine may be able to load.
    pub(super) is_windows: bool,
    /// The names in `REPORTED_EXPORTS` that the library exports.
    pub(super) exports: Vec<String>,
    /// The libraries it was linked with.
    pub(super) libraries: Vec<String>,
    /// Linked libraries that were not found.
    pub(super) missing_libraries: Vec<String>,
    /// Imports that none of its libraries exports.
    pub(super) missing_imports: Vec<String>,
    /// Functions of the cluster API that it calls.
    pub(super) cluster_functions: Vec<String>,
}

/// Parses an ELF, Mach-O or PE library. The error message says what the file is instead.
pub(super) fn parse_library(path: &Path, bytes: &[u8]) -> Result<LibraryInfo> {
    match object::FileKind::parse(bytes) {
        Ok(object::FileKind::Elf64) => parse_elf(path, bytes),
        Ok(object::FileKind::MachO64) => parse_mach_o(bytes),
        Ok(object::FileKind::Pe64) => parse_pe(bytes),
        Ok(object::FileKind::Elf32 | object::FileKind::Pe32) => {
            Err(anyhow!("a 32-bit library; only 64-bit libraries can be used"))
        }
        Ok(other) => Err(anyhow!("not a resource library, but {other:?}")),
        Err(_) => Err(anyhow!("not a library: its file header is not recognized")),
    }
}

fn is_native(format: Format, architecture: object::Architecture) -> bool {
    let host_architecture = match std::env::consts::ARCH {
        "x86_64" => object::Architecture::X86_64,
        "aarch64" => object::Architecture::Aarch64,
        _ => object::Architecture::Unknown,
    };
    format == NATIVE_FORMAT && architecture == host_architecture
}

/// The system libraries of macOS are not files, so missing imports are found only when a monitor
/// loads the library.
fn parse_mach_o(bytes: &[u8]) -> Result<LibraryInfo> {
    let file = object::File::parse(bytes).context("a damaged library")?;
    let text = |name: &[u8]| String::from_utf8_lossy(name).into_owned();
    let c_name = |symbol: &[u8]| text(symbol.strip_prefix(b"_").unwrap_or(symbol));
    let exports: Vec<_> =
        file.exports().and_then(Iterator::collect).context("a damaged library")?;
    let imports: Vec<_> =
        file.imports().and_then(Iterator::collect).context("a damaged library")?;
    let libraries: BTreeSet<String> = imports.iter().map(|import| text(import.library())).collect();

    Ok(LibraryInfo {
        format: format!("Mach-O, 64 bits, {:?}", file.architecture()),
        is_native: is_native(Format::MachO, file.architecture()),
        exports: exports
            .iter()
            .filter_map(|export| export.name().into_name().map(c_name))
            .filter(|name| REPORTED_EXPORTS.contains(&name.as_str()))
            .collect(),
        libraries: libraries.into_iter().filter(|name| !name.is_empty()).collect(),
        cluster_functions: imports
            .iter()
            .filter_map(|import| import.name().into_name().map(c_name))
            .filter(|name| is_cluster_function(name))
            .collect(),
        ..LibraryInfo::default()
    })
}

/// Parses an ELF library, and reads its dependencies from disk to find missing libraries and
/// imports. `path` is used only to search the library's own folder for dependencies.
fn parse_elf(path: &Path, bytes: &[u8]) -> Result<LibraryInfo> {
    let file = ElfFile64::<Endianness>::parse(bytes).context("a damaged library")?;
    let is_native = is_native(Format::Elf, file.architecture());
    let exports: BTreeSet<String> = elf_exports(&file);
    let libraries = needed_libraries(&file);
    let mut library = LibraryInfo {
        format: format!("ELF, 64 bits, {:?}", file.architecture()),
        is_native,
        exports: REPORTED_EXPORTS
            .iter()
            .filter(|name| exports.contains(**name))
            .map(|name| (*name).to_owned())
            .collect(),
        libraries: libraries.clone(),
        ..LibraryInfo::default()
    };

    // Collect the exports of all transitive dependencies.
    let folder = path.parent().unwrap_or(Path::new("/"));
    let mut queue = libraries;
    let mut visited = BTreeSet::new();
    let mut available = exports;
    // A monitor loads the cluster API for every library, linked with it or not.
    let preloaded = ["libclusapi.so", "libresutils.so"].map(str::to_owned);
    queue.extend(
        preloaded
            .into_iter()
            .filter(|name| search_paths(folder, name).iter().any(|path| path.is_file())),
    );
    while visited.len() < MAX_LIBRARIES
        && let Some(name) = queue.pop()
    {
        if !visited.insert(name.clone()) {
            continue;
        }

        let Some(bytes) = search_paths(folder, &name)
            .into_iter()
            .find_map(|candidate| std::fs::read(candidate).ok())
        else {
            library.missing_libraries.push(name);
            continue;
        };
        if let Ok(file) = ElfFile64::<Endianness>::parse(&*bytes) {
            available.extend(elf_exports(&file));
            queue.extend(needed_libraries(&file));
        }
    }

    let imports = file.dynamic_symbols().filter(|s| s.is_undefined() && !s.is_weak());
    let imports: BTreeSet<String> = imports
        .filter_map(|s| s.name().ok())
        .filter(|n| !n.is_empty())
        .map(strip_version)
        .collect();
    library.cluster_functions =
        imports.iter().filter(|name| is_cluster_function(name)).cloned().collect();
    // Unresolved imports cannot be determined while a dependency is missing.
    if library.missing_libraries.is_empty() && library.is_native {
        library.missing_imports = imports.difference(&available).cloned().collect();
    }
    Ok(library)
}

/// A symbol name without its `@version` suffix.
fn strip_version(name: &str) -> String {
    name.split('@').next().unwrap_or(name).to_owned()
}

fn elf_exports(file: &ElfFile64<'_, Endianness>) -> BTreeSet<String> {
    let symbols = file.dynamic_symbols().filter(|symbol| !symbol.is_undefined());
    symbols.filter_map(|symbol| symbol.name().ok()).map(strip_version).collect()
}

/// The `DT_NEEDED` entries of the dynamic section.
fn needed_libraries(file: &ElfFile64<'_, Endianness>) -> Vec<String> {
    let endian = file.endian();
    let data = file.data();
    let header = file.elf_header();
    let mut names = Vec::new();
    let Ok(sections) = header.sections(endian, data) else { return names };
    let Ok(Some((dynamic, link))) = sections.dynamic(endian, data) else { return names };
    let Ok(strings) = sections.strings(endian, data, link) else { return names };

    for entry in dynamic {
        use object::read::elf::Dyn;
        let is_library = entry.tag(endian) == object::elf::DT_NEEDED;
        if is_library && let Ok(name) = entry.string(endian, strings) {
            names.push(String::from_utf8_lossy(name).into_owned());
        }
    }
    names
}

/// Candidate paths of a dependency: next to the library, next to this executable, in
/// `LD_LIBRARY_PATH`, then the system folders.
fn search_paths(folder: &Path, name: &str) -> Vec<PathBuf> {
    let mut folders = vec![folder.to_owned()];
    if let Ok(executable) = wolfden_os::current_exe() {
        let stem = name.strip_prefix("lib").and_then(|name| name.strip_suffix(".so"));
        let built = stem.and_then(|stem| wolfden_os::libraries::find_built(&executable, stem));
        folders.extend(built.unwrap_or(executable).parent().map(Path::to_owned));
    }
    if let Some(paths) = std::env::var_os("LD_LIBRARY_PATH") {
        folders.extend(std::env::split_paths(&paths));
    }

    let triple = format!("{}-linux-gnu", std::env::consts::ARCH);
    for root in ["/lib", "/usr/lib", "/usr/local/lib", "/lib64", "/usr/lib64"] {
        folders.push(Path::new(root).join(&triple));
        folders.push(PathBuf::from(root));
    }
    folders.into_iter().map(|folder| folder.join(name)).collect()
}

/// Parses a Windows DLL without reading its dependencies. An import counts as missing only if it
/// comes from `clusapi.dll` or `resutils.dll` and is not a known cluster function.
fn parse_pe(bytes: &[u8]) -> Result<LibraryInfo> {
    let damaged = |error: object::Error| anyhow!("a damaged Windows DLL: {error}");
    let file = object::read::pe::PeFile64::parse(bytes).map_err(damaged)?;
    let text = |name: &[u8]| String::from_utf8_lossy(name).into_owned();
    let mut exports = Vec::new();
    for export in file.exports().map_err(damaged)? {
        exports.extend(export.map_err(damaged)?.name().into_name().map(text));
    }
    let mut library = LibraryInfo {
        is_windows: true,
        format: format!("Windows DLL, 64 bits, {:?}", file.architecture()),
        exports: REPORTED_EXPORTS
            .iter()
            .filter(|t| exports.iter().any(|e| e == *t))
            .map(|t| (*t).to_owned())
            .collect(),
        ..LibraryInfo::default()
    };

    let mut libraries = BTreeSet::new();
    let mut functions = BTreeSet::new();
    let mut missing = BTreeSet::new();
    for import in file.imports().map_err(damaged)? {
        let import = import.map_err(damaged)?;
        let dll = text(import.library()).to_lowercase();
        if matches!(dll.as_str(), "clusapi.dll" | "resutils.dll")
            && let Some(name) = import.name().into_name().map(text)
        {
            if is_cluster_function(&name) {
                functions.insert(name);
            } else {
                missing.insert(name);
            }
        }
        libraries.insert(dll);
    }

    library.libraries = libraries.into_iter().collect();
    library.cluster_functions = functions.into_iter().collect();
    library.missing_imports = missing.into_iter().collect();
    Ok(library)
}

fn is_cluster_function(name: &str) -> bool {
    let rows = CLUSAPI.lines().skip(1).chain(RESUTILS.lines().skip(1));
    rows.filter_map(|row| row.split(',').next()).any(|function| function == name)
}

/// The NUL-terminated ASCII strings in the file, UTF-16 first and then 8-bit: candidates for
/// resource type names.
pub(super) fn find_strings(bytes: &[u8]) -> Vec<String> {
    let mut found = find_wide_strings(bytes);
    let narrow = bytes.split(|byte| *byte == 0).filter(|text| NAME_CHARS.contains(&text.len()));
    let narrow: BTreeSet<&[u8]> =
        narrow.filter(|text| text.iter().all(|byte| (0x20..0x7F).contains(byte))).collect();

    // Skip compiler symbols and section names.
    let narrow =
        narrow.into_iter().filter(|text| !text.starts_with(b"_") && !text.starts_with(b"."));
    found.extend(narrow.take(MAX_STRINGS).map(|text| String::from_utf8_lossy(text).into_owned()));
    found
}

fn find_wide_strings(bytes: &[u8]) -> Vec<String> {
    let mut found = BTreeSet::new();
    let mut run = String::new();
    // A string can start at an even or an odd offset.
    for start in [0, 1] {
        for &[low, high] in bytes.get(start..).unwrap_or_default().as_chunks().0 {
            match (low, high) {
                (letter @ 0x20..0x7F, 0) => run.push(char::from(letter)),
                (0, 0) if NAME_CHARS.contains(&run.len()) && found.len() < MAX_STRINGS => {
                    found.insert(std::mem::take(&mut run));
                }
                _ => run.clear(),
            }
        }
        run.clear();
    }
    found.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_are_found_at_even_and_odd_offsets() {
        let wide = |text: &str| {
            text.encode_utf16().chain([0]).flat_map(u16::to_le_bytes).collect::<Vec<u8>>()
        };
        let mut bytes = vec![1, 2, 3];
        bytes.extend(wide("Counter"));
        bytes.push(9);
        bytes.extend(wide("My Type"));
        bytes.extend(wide("x"));
        assert_eq!(find_wide_strings(&bytes), ["Counter", "My Type"]);
        assert_eq!(find_wide_strings(&[]), Vec::<String>::new());
        assert_eq!(find_strings(b"\0Narrow\0_start\0x\0\xFF\xFF\xFF\0"), ["Narrow"]);
    }

    #[test]
    fn non_libraries_are_rejected_without_panic() {
        for (bytes, expected) in [(&b""[..], "not a library"), (b"#!/bin/sh\n", "not a library")] {
            let error = parse_library(Path::new("/x"), bytes).expect_err("no library");
            assert!(error.to_string().contains(expected), "{error}");
        }
        // A truncated file must not cause a panic.
        let executable =
            std::fs::read(std::env::current_exe().expect("path of the test executable"))
                .expect("readable");
        for length in [4, 16, 40, 63, 64, 100, 1000, 5000] {
            let _ = parse_library(Path::new("/x"), &executable[..length]);
        }
    }

    #[test]
    fn functions_of_the_cluster_api_are_known() {
        assert!(
            is_cluster_function("OpenCluster")
                && is_cluster_function("ResUtilGetSzValue")
                && !is_cluster_function("malloc")
        );
    }
}
