//! Loading a native library: finding the file, identifying it, and resolving its two exports.
//!
//! A library is never unloaded: threads of its own may still run in it.

#[cfg(any(test, not(windows)))]
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::{Read, Seek, SeekFrom};
#[cfg(unix)]
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::UNIX_EPOCH;

use resapi_sys_mock::abi::{LPCWSTR, STARTUP_EX_ROUTINE, STARTUP_ROUTINE};
use resapi_sys_mock::host::BIND_ROUTINE;
use resapi_sys_mock::{call_guard, wide};
use wolfden_api::Level;
use wolfden_api::codes::win32::ERROR_SUCCESS;
use wolfden_os::libraries::{Format, NATIVE_FORMAT};

use super::inspect::TYPES_EXPORT;
use super::load_error::{FormatMismatch, LoadError, loader_message};
use super::type_loader::StartupExports;
#[cfg(windows)]
use super::windows_loader::{self, explain, open, search_paths};
use super::{entry_points, host_table};
use crate::mutex::lock;
use crate::protocol::{GO_EXPORTS, LibraryVersion};

/// A directory with resource libraries, searched for bare names.
#[cfg(not(windows))]
pub(crate) const DLL_DIR_VARIABLE: &str = "WOLFDEN_DLL_DIR";

/// The folder beside the executable in which bare names are searched first.
#[cfg(any(test, not(windows)))]
const RESOURCES_DIR: &str = "resources";

/// How many types a library may list.
const MAX_LISTED_TYPES: usize = 256;

/// Number of bytes read to identify a file's format.
const HEADER_BYTES: u64 = 64;

const CHUNK_BYTES: u64 = 1 << 20;

static LOADED: Mutex<Vec<Arc<str>>> = Mutex::new(Vec::new());

/// The type names that libraries export, by library name.
static LISTED_TYPES: Mutex<Vec<(Arc<str>, Vec<String>)>> = Mutex::new(Vec::new());

/// The type names that a loaded library exports; empty for most libraries.
pub(super) fn listed_types(dll_name: &str) -> Vec<String> {
    let listed = lock(&LISTED_TYPES);
    listed
        .iter()
        .rev()
        .find(|(name, _)| **name == *dll_name)
        .map(|(_, types)| types.clone())
        .unwrap_or_default()
}

/// Describes all loaded libraries, for a diagnostic that cannot be attributed to one of them.
pub(super) fn describe_loaded() -> String {
    let mut loaded = lock(&LOADED).clone();
    loaded.dedup();
    if loaded.is_empty() {
        "a built-in resource type".into()
    } else {
        format!("a thread of {}", loaded.join(" or "))
    }
}

/// The file that a library was loaded from. It is kept open so that it can be compared with a file
/// that replaces it.
#[derive(Debug)]
pub(super) struct LibraryFile {
    file: File,
    /// Device and inode number; on Windows, size and modification time.
    id: (u64, u64),
}

impl LibraryFile {
    /// Opens the file of a registered name. `None` if there is none.
    pub(super) fn open(dll_name: &str) -> Option<LibraryFile> {
        let file = File::open(find(dll_name).ok()?).ok()?;
        let metadata = file.metadata().ok()?;
        #[cfg(unix)]
        let id = (metadata.dev(), metadata.ino());
        #[cfg(windows)]
        let id = (metadata.len(), modified_ns(&file)?);
        Some(LibraryFile { file, id })
    }

    /// Whether both are the same file or have the same contents: a build that changes nothing may
    /// still write a new file.
    pub(super) fn is_same(&self, other: &LibraryFile) -> bool {
        self.id == other.id || same_bytes(&self.file, &other.file).unwrap_or(false)
    }
}

fn same_bytes(mut first: &File, mut second: &File) -> std::io::Result<bool> {
    first.rewind()?;
    second.rewind()?;
    let mut a = Vec::new();
    let mut b = Vec::new();
    loop {
        a.clear();
        b.clear();
        first.take(CHUNK_BYTES).read_to_end(&mut a)?;
        second.take(CHUNK_BYTES).read_to_end(&mut b)?;
        if a != b || a.is_empty() {
            return Ok(a == b);
        }
    }
}

/// The version of the file currently on disk. `None` if it cannot be read.
pub(crate) fn version(dll_name: &str) -> Option<LibraryVersion> {
    let file = File::open(find(dll_name).ok()?).ok()?;
    let mut digest = wolfden_api::DIGEST_BASIS;
    let mut chunk = Vec::new();
    while (&file).take(CHUNK_BYTES).read_to_end(&mut chunk).ok()? > 0 {
        digest = wolfden_api::digest(digest, &chunk);
        chunk.clear();
    }
    Some(LibraryVersion { digest, written_ns: modified_ns(&file)? })
}

fn modified_ns(file: &File) -> Option<u64> {
    let since_epoch = file.metadata().ok()?.modified().ok()?.duration_since(UNIX_EPOCH).ok()?;
    u64::try_from(since_epoch.as_nanos()).ok()
}

/// Whether the file currently on disk is this version. `None` if it cannot be read.
pub(crate) fn is_present(dll_name: &str, loaded: LibraryVersion) -> Option<bool> {
    let file = File::open(find(dll_name).ok()?).ok()?;
    // An unchanged modification time saves reading the file. Windows counts in units of 100 ns.
    let is_untouched = modified_ns(&file)? / 100 == loaded.written_ns / 100;
    Some(is_untouched || version(dll_name)?.digest == loaded.digest)
}

/// Returns a spelling of `path` that has not been loaded before: the dynamic loader reuses a
/// library loaded under the same name.
#[cfg(not(windows))]
fn unique_load_path(path: PathBuf, load_count: usize) -> PathBuf {
    if load_count == 0 {
        return path;
    }
    let Some((folder, name)) = path.parent().zip(path.file_name()) else { return path };

    let padding = "./".repeat(load_count);
    // `join` preserves the `./` components, although path comparison ignores them.
    folder.join(padding).join(name)
}

/// Windows normalises paths, so [`open`] hides the earlier versions instead.
#[cfg(windows)]
fn unique_load_path(path: PathBuf, _load_count: usize) -> PathBuf {
    path
}

/// Loads the library that is registered as `dll_name`.
///
/// # Errors
/// 126 if there is no such file, 193 if it is not a library for this system, 127 if it exports no
/// Startup.
pub(super) fn load(dll_name: &str) -> Result<StartupExports, LoadError> {
    let path = find(dll_name)?;
    if !cfg!(windows) {
        check_format(&path)?;
    }

    let version = version(dll_name);
    let dll: Arc<str> = dll_name.into();
    #[cfg(windows)]
    let import_warning = windows_loader::check_imports(dll_name, &path)?;
    #[cfg(windows)]
    load_cluster_libraries();
    let path = {
        let mut loaded = lock(&LOADED);
        let load_count = loaded.iter().filter(|name| **name == dll).count();
        loaded.push(Arc::clone(&dll));
        unique_load_path(path, load_count)
    };

    // SAFETY: the user registered this file as a resource library, and so wants its initialisers to
    // run.
    let library =
        entry_points::with_current_dll(&dll, || unsafe { open(&path) }).map_err(|error| {
            explain(dll_name, &path, LoadError::Loader { path: path.clone(), error })
        })?;
    #[cfg(not(windows))]
    let library = entry_points::with_current_dll(&dll, || call_dll_main(library, &path))?;

    // Never unloaded: see the module documentation.
    let library: &'static libloading::Library = Box::leak(Box::new(library));
    bind_call_guard(&dll, library);
    lock(&LISTED_TYPES).push((Arc::clone(&dll), list_types(&dll, library)));

    // SAFETY: an export of this name has this signature, which the library promises by exporting it
    // (reference 01.2).
    let startup_ex = unsafe { library.get::<STARTUP_EX_ROUTINE>(b"StartupEx\0") };
    // SAFETY: as above.
    let startup = unsafe { library.get::<STARTUP_ROUTINE>(b"Startup\0") };
    let startup = startup.ok().map(|symbol| *symbol);
    let startup_ex = startup_ex.ok().map(|symbol| *symbol);
    // SAFETY: the addresses are not used.
    let has_export = |name: &str| unsafe { library.get::<*const ()>(name.as_bytes()) }.is_ok();
    let is_go = GO_EXPORTS.into_iter().any(has_export);
    let startup = StartupExports { startup, startup_ex, version, is_go };
    if startup.startup.is_none() && startup.startup_ex.is_none() {
        return Err(explain(dll_name, &path, LoadError::NoStartup { path: path.clone() }));
    }

    #[cfg(windows)]
    if let Some(text) = import_warning {
        super::log_diagnostic(Level::Information, &text);
    }
    Ok(startup)
}

/// Calls `DllMain` with DLL_PROCESS_ATTACH, if the library exports it. On Windows the loader does
/// that.
#[cfg(not(windows))]
fn call_dll_main(
    library: libloading::Library,
    path: &Path,
) -> Result<libloading::Library, LoadError> {
    use libloading::os::unix::Library;
    use resapi_sys_mock::abi::HANDLE;

    // Some libraries return a BOOLEAN, so only the low byte counts.
    type DllMain = unsafe extern "system" fn(HANDLE, u32, HANDLE) -> u8;
    /// The name in C, and the mangled name in C++.
    const NAMES: [&[u8]; 2] = [b"DllMain\0", b"_Z7DllMainPvjS_\0"];
    const DLL_PROCESS_DETACH: u32 = 0;
    const DLL_PROCESS_ATTACH: u32 = 1;

    // SAFETY: an export of this name has this signature, which the library promises by exporting
    // it.
    let find = |name| unsafe { library.get::<DllMain>(name) }.ok().map(|symbol| *symbol);
    let Some(dll_main) = NAMES.into_iter().find_map(find) else {
        return Ok(library);
    };

    let module = Library::from(library).into_raw();
    // SAFETY: as above. The last argument is NULL for a library that is loaded at run time.
    let notify = |reason| unsafe { dll_main(module, reason, std::ptr::null_mut()) };
    if notify(DLL_PROCESS_ATTACH) == 0 {
        // LoadLibrary does the same ("DllMain entry point", Return value).
        notify(DLL_PROCESS_DETACH);
        return Err(LoadError::DllMainFailed { path: path.to_owned() });
    }

    // SAFETY: the handle came from `into_raw` above.
    Ok(unsafe { Library::from_raw(module) }.into())
}

/// Loads a library of which no Startup will be called, and so without the cluster API.
pub(super) fn load_without_monitor(
    dll_name: &str,
) -> Result<&'static libloading::Library, LoadError> {
    let path = find(dll_name)?;
    check_format(&path)?;
    // SAFETY: the user named this file as a resource library, and so wants its initialisers to run.
    match unsafe { libloading::Library::new(&path) } {
        Ok(library) => Ok(Box::leak(Box::new(library))),
        Err(error) => Err(LoadError::Loader { path, error }),
    }
}

/// The dynamic loader gives its own reasons.
#[cfg(not(windows))]
fn explain(_dll_name: &str, _path: &Path, error: LoadError) -> LoadError {
    error
}

/// Returns the type names that the library exports, if any.
fn list_types(dll: &Arc<str>, library: &libloading::Library) -> Vec<String> {
    let name = format!("{TYPES_EXPORT}\0");
    // SAFETY: an export of this name has this signature, which the library promises by exporting
    // it.
    let Ok(list) =
        (unsafe { library.get::<unsafe extern "system" fn() -> LPCWSTR>(name.as_bytes()) })
    else {
        return Vec::new();
    };

    // SAFETY: as above.
    let mut next = entry_points::with_current_dll(dll, || unsafe { list() });
    let mut names = Vec::new();
    while names.len() < MAX_LISTED_TYPES {
        // SAFETY: the library promised consecutive NUL-terminated strings, of which the last is
        // empty.
        let Some(name) = (unsafe { wide::read(next) }).filter(|name| !name.is_empty()) else {
            break;
        };
        // SAFETY: every string but the last has another string after its NUL.
        next = unsafe { next.add(name.encode_utf16().count() + 1) };
        names.push(name);
    }
    names
}

/// # Safety
/// Running the initialisers of the library is wanted.
#[cfg(not(windows))]
unsafe fn open(path: &Path) -> Result<libloading::Library, libloading::Error> {
    use libloading::os::unix::{Library, RTLD_LAZY, RTLD_LOCAL, RTLD_NOW};
    // Without the cluster API, a library that needs it is refused now, and does not crash the
    // process at its first call.
    let binding = if load_cluster_api(path) { RTLD_LAZY } else { RTLD_NOW };
    // SAFETY: the promise of the caller.
    unsafe { Library::open(Some(path), binding | RTLD_LOCAL) }.map(Into::into)
}

/// Loads `libclusapi` and `libresutils` for the whole process, once. So a resource library finds
/// their functions, as on Windows, whether or not it was linked with them. Returns whether
/// `libclusapi` is there.
#[cfg(not(windows))]
fn load_cluster_api(resource_library: &Path) -> bool {
    use libloading::os::unix::{Library, RTLD_GLOBAL, RTLD_LAZY};
    static IS_LOADED: std::sync::OnceLock<bool> = std::sync::OnceLock::new();

    let load = |name: &str| {
        let path =
            cluster_api_paths(name, resource_library).into_iter().find(|path| path.is_file())?;
        // SAFETY: these libraries have no initialisers but those of Rust's runtime.
        match unsafe { Library::open(Some(&path), RTLD_LAZY | RTLD_GLOBAL) } {
            // Never unloaded, like all libraries.
            Ok(library) => Some(&*Box::leak(Box::new(libloading::Library::from(library)))),
            Err(error) => {
                let text = format!("{} was not loaded: {}", path.display(), loader_message(&error));
                super::log_diagnostic(Level::Warning, &text);
                None
            }
        }
    };

    *IS_LOADED.get_or_init(|| {
        // In this order: resutils depends on clusapi.
        let Some(clusapi) = load("clusapi") else {
            let text = format!(
                "libclusapi is not beside this program, so no library can use the cluster \
                 registry; put it there, or name its folder in {DLL_DIR_VARIABLE}"
            );
            super::log_diagnostic(Level::Warning, &text);
            return false;
        };

        bind_call_guard(&"clusapi".into(), load("resutils").unwrap_or(clusapi));
        true
    })
}

/// The paths at which `libclusapi` or `libresutils` is looked for, in order.
#[cfg(not(windows))]
fn cluster_api_paths(name: &str, resource_library: &Path) -> Vec<PathBuf> {
    let file = libloading::library_filename(name);
    let mut paths = Vec::new();
    if let Ok(executable) = wolfden_os::current_exe() {
        paths.extend(wolfden_os::libraries::find_built(&executable, name));
    }
    paths.extend(search_paths(name));
    paths.push(resource_library.with_file_name(&file));

    // An author's test program uses the libraries beside the installed `cluster`.
    let search_path = std::env::var_os("PATH").unwrap_or_default();
    let installed =
        std::env::split_paths(&search_path).find_map(|dir| dir.join("cluster").canonicalize().ok());
    if let Some(installed) = installed {
        paths.push(installed.with_file_name(&file));
    }
    paths
}

/// Passes the host table to the cluster API libraries that this one is linked with, so that the
/// call guard sees its calls to them. Symbol lookup covers a library and its dependencies.
fn bind_call_guard(dll: &Arc<str>, library: &libloading::Library) {
    for export in [call_guard::CLUSAPI_EXPORT, call_guard::RESUTILS_EXPORT] {
        let name = format!("{export}\0");
        // SAFETY: an export of this name has this signature, which the library promises by
        // exporting it.
        let Ok(bind) = (unsafe { library.get::<BIND_ROUTINE>(name.as_bytes()) }) else { continue };

        // SAFETY: the table is static; its functions keep the promises of `resapi_sys_mock::host`.
        let code = entry_points::with_current_dll(dll, || unsafe {
            bind(super::verifier::wrap_host_table(&host_table::HOST_TABLE))
        });
        if code != ERROR_SUCCESS {
            super::log_diagnostic(
                Level::Warning,
                &format!("{export} returned {code}, so its calls are not monitored"),
            );
        }
    }
}

/// Preloads our cluster API DLLs before the first DLL that imports them, so that it gets these and
/// not Wine's stubs: imports resolve to an already loaded DLL of the same name. On Windows symbol
/// lookup does not cover a DLL's dependencies, so they are bound here.
#[cfg(windows)]
fn load_cluster_libraries() {
    static ONCE: std::sync::Once = std::sync::Once::new();
    ONCE.call_once(|| {
        let exe_dir = wolfden_os::current_exe()
            .ok()
            .and_then(|executable| executable.parent().map(Path::to_owned));
        for name in ["clusapi.dll", "resutils.dll"] {
            let Some(path) =
                exe_dir.as_ref().map(|dir| dir.join(name)).filter(|path| path.is_file())
            else {
                super::log_diagnostic(
                    Level::Warning,
                    &format!("{name} is not beside resmon.exe: Wine's own is empty"),
                );
                continue;
            };

            // SAFETY: our own library; its initialisers do not depend on where it is loaded from.
            match unsafe { open(&path) } {
                // Never unloaded, like all libraries.
                Ok(library) => bind_call_guard(&name.into(), Box::leak(Box::new(library))),
                Err(error) => {
                    let text =
                        format!("{} cannot be loaded: {}", path.display(), loader_message(&error));
                    super::log_diagnostic(Level::Error, &text);
                }
            }
        }
    });
}

/// The file of a registered name. A bare name is looked for in `resources` beside the executable,
/// beside the executable, and in the directory of [`DLL_DIR_VARIABLE`].
pub(crate) fn find(dll_name: &str) -> Result<PathBuf, LoadError> {
    let paths = search_paths(dll_name);
    if let Some(found) = paths.iter().find(|path| path.is_file()) {
        return Ok(found.clone());
    }
    Err(LoadError::NotFound { dll_name: dll_name.to_owned(), searched: paths })
}

#[cfg(not(windows))]
fn search_paths(dll_name: &str) -> Vec<PathBuf> {
    candidate_paths(
        dll_name,
        wolfden_os::current_exe().ok().as_deref(),
        std::env::var_os(DLL_DIR_VARIABLE),
    )
}

#[cfg(any(test, not(windows)))]
fn candidate_paths(
    dll_name: &str,
    executable: Option<&Path>,
    dll_dir: Option<OsString>,
) -> Vec<PathBuf> {
    let name = Path::new(dll_name);
    if name.is_absolute() {
        return vec![name.to_owned()];
    }

    let mut dirs = Vec::new();
    if let Some(exe_dir) = executable.and_then(Path::parent) {
        dirs.push(exe_dir.join(RESOURCES_DIR));
        dirs.push(exe_dir.to_owned());
    }
    if let Some(dll_dir) = dll_dir
        && !dll_dir.is_empty()
    {
        dirs.push(PathBuf::from(dll_dir));
    }

    let mut names = vec![OsString::from(dll_name)];
    if name.extension().is_none() {
        // `hello` stands for libhello.so, libhello.dylib or hello.dll, so that one name serves all
        // nodes.
        names.push(libloading::library_filename(OsStr::new(dll_name)));
    }
    dirs.iter().flat_map(|dir| names.iter().map(move |name| dir.join(name))).collect()
}

/// Checks the file header, so that the error can say what kind of file it is.
fn check_format(path: &Path) -> Result<(), LoadError> {
    let unreadable = |error| LoadError::Unreadable { path: path.to_owned(), error };
    let file = File::open(path).map_err(unreadable)?;
    let header = read_at(&file, 0, HEADER_BYTES).map_err(unreadable)?;

    let mismatch = match format_mismatch(&header) {
        Some(mismatch) => mismatch,
        None if is_incomplete_elf(&file, &header).map_err(unreadable)? => {
            FormatMismatch::Incomplete
        }
        None => return Ok(()),
    };
    Err(LoadError::WrongFormat { path: path.to_owned(), mismatch })
}

/// Up to `length` bytes; fewer where the file ends.
fn read_at(mut file: &File, offset: u64, length: u64) -> std::io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    file.seek(SeekFrom::Start(offset))?;
    file.take(length).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Whether a 64-bit ELF file lacks its end. The dynamic loader maps such a file without checking,
/// and the first access to the missing part crashes the process (SIGBUS).
///
/// Linkers put the table of sections last, so its last entry is missing from a file that is being
/// copied, or is zeros if the space was allocated first. A file whose table was stripped is not
/// checked.
fn is_incomplete_elf(file: &File, header: &[u8]) -> std::io::Result<bool> {
    // e_shoff, e_shentsize and e_shnum of Elf64_Ehdr (`man 5 elf`).
    const FIELDS: [std::ops::Range<usize>; 3] = [40..48, 58..60, 60..62];
    if !header.starts_with(b"\x7fELF\x02\x01") {
        return Ok(false);
    }

    let little_endian = |bytes: &[u8]| {
        bytes.iter().rev().fold(0u64, |number, byte| (number << 8) | u64::from(*byte))
    };
    let [Some(table), Some(entry_bytes), Some(entries)] =
        FIELDS.map(|field| header.get(field).map(little_endian))
    else {
        return Ok(true);
    };
    if entries < 2 {
        return Ok(false);
    }

    let last = read_at(file, table.saturating_add((entries - 1) * entry_bytes), entry_bytes)?;
    Ok((last.len() as u64) < entry_bytes || last.iter().all(|byte| *byte == 0))
}

/// Why a file with this header cannot be loaded; `None` if it looks like a library for this system.
fn format_mismatch(header: &[u8]) -> Option<FormatMismatch> {
    let has_magic = |magic: &[u8]| header.starts_with(magic);
    let elf = has_magic(b"\x7fELF");
    // Mach-O: a 64-bit file, or a universal one.
    let mach = has_magic(&[0xcf, 0xfa, 0xed, 0xfe]) || has_magic(&[0xca, 0xfe, 0xba, 0xbe]);
    let windows = has_magic(b"MZ");

    match NATIVE_FORMAT {
        Format::Pe if windows => None,
        Format::MachO if mach => None,
        Format::Elf if elf => elf_mismatch(header),
        _ if windows => Some(FormatMismatch::WindowsDll),
        _ if elf || mach => Some(FormatMismatch::OtherSystem),
        _ => Some(FormatMismatch::Unknown),
    }
}

/// Word size and machine of an ELF file must be those of this program.
fn elf_mismatch(header: &[u8]) -> Option<FormatMismatch> {
    const CLASS: usize = 4;
    const KIND: usize = 16;
    const MACHINE: usize = 18;
    const SHARED_OBJECT: u16 = 3;

    let read_u16 = |offset: usize| {
        header.get(offset..offset + 2).map(|bytes| u16::from_le_bytes([bytes[0], bytes[1]]))
    };
    let (Some(class), Some(kind), Some(machine)) =
        (header.get(CLASS), read_u16(KIND), read_u16(MACHINE))
    else {
        return Some(FormatMismatch::Truncated);
    };

    // The ELFCLASS* and EM_* constants of elf.h.
    let own_class = if cfg!(target_pointer_width = "64") { 2 } else { 1 };
    let own_machine = match std::env::consts::ARCH {
        "x86_64" => Some(62),
        "aarch64" => Some(183),
        "x86" => Some(3),
        "arm" => Some(40),
        "riscv64" => Some(243),
        _ => None,
    };

    if *class != own_class || own_machine.is_some_and(|own| own != machine) {
        return Some(FormatMismatch::OtherProcessor { machine });
    }
    (kind != SHARED_OBJECT).then_some(FormatMismatch::NotShared { elf_type: kind })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bare_names_are_searched_in_three_directories_and_absolute_paths_in_none() {
        let executable = Path::new("/opt/w/bin/resmon");
        let check = |name: &str, dir: Option<&str>, expected: &[&str]| {
            let found = candidate_paths(name, Some(executable), dir.map(OsString::from));
            assert_eq!(found, expected.iter().map(PathBuf::from).collect::<Vec<_>>(), "{name}");
        };
        check("/x/y.so", Some("/d"), &["/x/y.so"]);
        check("y.so", None, &["/opt/w/bin/resources/y.so", "/opt/w/bin/y.so"]);
        check("y.so", Some("/d"), &["/opt/w/bin/resources/y.so", "/opt/w/bin/y.so", "/d/y.so"]);
        check("y.so", Some(""), &["/opt/w/bin/resources/y.so", "/opt/w/bin/y.so"]);
        let file = libloading::library_filename("y").into_string().expect("plain text");
        let all = ["resources/", ""]
            .map(|dir| [format!("/opt/w/bin/{dir}y"), format!("/opt/w/bin/{dir}{file}")])
            .concat();
        check("y", None, &all.iter().map(String::as_str).collect::<Vec<_>>());
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn unloadable_file_formats_are_identified() {
        let check = |header: &[u8], fragment: &str| {
            let description = format_mismatch(header).expect(fragment).to_string();
            assert!(description.contains(fragment), "{description} should say {fragment}");
        };
        check(b"", "not a library");
        check(b"#!/bin/sh\n", "not a library");
        check(b"MZ\x90\0", "a Windows DLL");
        // The magic number of Mach-O.
        check(&[0xcf, 0xfa, 0xed, 0xfe, 0, 0], "another operating system");
        check(b"\x7fELF\x02\x01", "truncated");
        let executable =
            std::fs::read(std::env::current_exe().expect("a test is a file")).expect("readable");
        let mut header = executable[..64].to_vec();
        header[16] = 3; // e_type: a shared object
        assert_eq!(format_mismatch(&header), None);
        header[16] = 2; // e_type: an executable
        check(&header, "-shared");
        header[18] = 0xee; // e_machine
        check(&header, "another processor");
        header[4] = 1; // EI_CLASS: 32-bit
        check(&header, "another processor");
    }

    #[test]
    fn missing_file_error_lists_the_search_paths() {
        let error = find("no-such-library.so").expect_err("the file does not exist");
        assert_eq!(error.code(), wolfden_api::codes::win32::ERROR_MOD_NOT_FOUND);
        let message = error.to_string();
        assert!(
            message.contains("resources") && message.contains("no-such-library.so"),
            "{message}"
        );
    }
}
