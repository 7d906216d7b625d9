//! Checks that the file named by `DllName` can be a library, when a resource type is registered.
//!
//! A file is refused only if it is certainly not a library. A missing file may be installed later
//! or on other nodes (MS-CMRP 3.1.4.2.27), and only each node's loader can decide whether a library
//! loads.

use std::fs::File;
use std::path::{Path, PathBuf};

use object::read::elf::{Dyn, FileHeader, ProgramHeader};
use object::read::pe::PeFile64;
use object::{Endianness, LittleEndian, ReadCache, ReadRef, elf, pe};
use resmon::protocol::LibraryVersion;
use wolfden_api::Refusal;
use wolfden_api::codes::win32::ERROR_BAD_EXE_FORMAT;

use crate::wine::host_selection::{WineHosting, is_windows_dll};
use crate::wine::prefix::PREFIX_DIR;

const PROGRAM: &str = "a program, not a library";

/// Looks at the file that this node would load for `dll_name`. Blocks while it reads.
///
/// # Errors
/// ERROR_BAD_EXE_FORMAT (193) if the path exists but is not a library.
pub fn check(dll_name: &str, node_dir: &Path) -> Result<(), Refusal> {
    let Some(path) = find(dll_name, node_dir) else { return Ok(()) };
    let Some(kind) = other_kind(&path) else { return Ok(()) };
    let text = format!(
        "{} is {kind}. Register the shared library or the DLL of the resource type.",
        path.display()
    );
    Err(Refusal::new(ERROR_BAD_EXE_FORMAT, text).with_fact("DllName", dll_name))
}

/// Whether the file that this node would load for `dll_name` is the version that a monitor has
/// loaded. `None` if the file cannot be found or read. Blocks while it reads.
#[must_use]
pub fn is_present(dll_name: &str, node_dir: &Path, loaded: LibraryVersion) -> Option<bool> {
    let path = std::path::absolute(find(dll_name, node_dir)?).ok()?;
    resmon::is_present(path.to_str()?, loaded)
}

pub(crate) fn find(dll_name: &str, node_dir: &Path) -> Option<PathBuf> {
    if Path::new(dll_name).is_absolute() {
        Some(dll_name.into())
    } else if is_windows_dll(dll_name) {
        WineHosting::new(wolfden_os::current_exe().ok()?, node_dir.join(PREFIX_DIR))
            .find_dll(dll_name)
            .ok()
    } else {
        let file = resmon::library_file(dll_name)?;
        if clusres::is_built_in_dll(dll_name) { None } else { Some(file) }
    }
}

/// Describes what is at `path` instead of a library, to complete the sentence "PATH is ...".
/// Returns `None` if the file may be a library, or cannot be read.
fn other_kind(path: &Path) -> Option<&'static str> {
    let metadata = path.metadata().ok()?;
    if !metadata.is_file() {
        return Some(if metadata.is_dir() {
            "a folder, not a library"
        } else {
            "not a library, nor a file"
        });
    }

    let file = ReadCache::new(File::open(path).ok()?);
    match file.read_bytes_at(0, 4).unwrap_or_default() {
        b"\x7fELF" => other_elf_kind(&file),
        [b'M', b'Z', ..] => {
            let flags = PeFile64::parse(&file)
                .ok()?
                .nt_headers()
                .file_header
                .characteristics
                .get(LittleEndian);
            (!flags.contains(pe::IMAGE_FILE_DLL)).then_some(PROGRAM)
        }
        // Mach-O: a 64-bit file, or a universal one.
        [0xcf, 0xfa, 0xed, 0xfe] | [0xca, 0xfe, 0xba, 0xbe] => None,
        _ => Some("not a library"),
    }
}

fn other_elf_kind(file: &ReadCache<File>) -> Option<&'static str> {
    let header = elf::FileHeader64::<Endianness>::parse(file).ok()?;
    let endian = header.endian().ok()?;
    match header.e_type(endian) {
        elf::ET_DYN => {
            // A position-independent program differs from a library by this flag.
            let segments = header.program_headers(endian, file).ok()?;
            let entries =
                segments.iter().find_map(|segment| segment.dynamic(endian, file).ok().flatten())?;
            let flags = entries.iter().find(|entry| entry.d_tag(endian) == elf::DT_FLAGS_1)?;
            elf::DynamicFlags1(flags.d_val(endian)).contains(elf::DF_1_PIE).then_some(PROGRAM)
        }
        elf::ET_EXEC => Some(PROGRAM),
        _ => Some("not a library: it has not been linked as one (-shared)"),
    }
}
