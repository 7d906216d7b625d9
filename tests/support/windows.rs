//! The Windows build of the system: Wine, the monitor as a Windows program, and test DLLs.
//!
//! Mark a test that uses this module with `#[requires(wine, mingw)]`.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

use crate::artifacts;

/// Allows for creating a node's Wine prefix on a busy machine.
pub const WINE_START_TIMEOUT: Duration = Duration::from_secs(180);
/// Machine types of a PE file.
pub const IMAGE_FILE_MACHINE_I386: u16 = 0x14c;
pub const IMAGE_FILE_MACHINE_ARM64: u16 = 0xaa64;
/// The field of the DOS header that holds the offset of the PE signature.
const E_LFANEW: usize = 0x3c;
/// The packages that these tests need.
const INSTALL_HINT: &str = "install Wine and mingw, on Debian: apt-get install \
    --no-install-recommends wine wine64 gcc-mingw-w64-x86-64 g++-mingw-w64-x86-64 lld";

/// Builds the Windows binaries beside the executable under test, once, and returns their folder.
///
/// # Panics
/// When a tool is missing or the build fails.
#[must_use]
pub fn build_dir() -> PathBuf {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(build).clone()
}

fn build() -> PathBuf {
    // `cargo xtask ci` has already built it. Otherwise every test would run cargo, and they would
    // queue on its lock.
    let built = std::env::var_os("WOLFDEN_BUILT").map(|folder| Path::new(&folder).join("windows"));
    if let Some(windows_dir) = built.filter(|windows_dir| windows_dir.join("resmon.exe").exists()) {
        return windows_dir;
    }
    let folder = artifacts::build_dir();
    let mut command = artifacts::xtask();
    command.arg("windows").stderr(Stdio::piped());
    if let Some(target) = folder.parent() {
        command.env("CARGO_TARGET_DIR", target);
    }
    if folder.ends_with("release") {
        command.arg("--release");
    }
    let output = command.output().expect("the command can be started");
    let output_text = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "cargo xtask windows: {output_text}\n{INSTALL_HINT}");
    folder.join("windows")
}

/// Compiles a resource library in C into `folder`, from the same source as [`artifacts::c_library`]
/// takes.
///
/// # Panics
/// If mingw is missing, or compilation fails.
#[must_use]
pub fn c_dll(source: &Path, folder: &Path) -> PathBuf {
    c_dll_with(
        source,
        folder.join(source.with_extension("dll").file_name().unwrap_or_default()),
        &[],
    )
}

/// [`c_dll`] into the file `dll`, with more arguments for the compiler.
///
/// # Panics
/// As [`c_dll`].
#[must_use]
pub fn c_dll_with(source: &Path, dll: PathBuf, flags: &[&str]) -> PathBuf {
    let mut arguments = vec![
        "-shared".into(),
        "-static".into(),
        "-pthread".into(),
        "-Wall".into(),
        "-Wextra".into(),
    ];
    arguments.extend([
        "-O1".into(),
        "-I".into(),
        artifacts::root().join("resapi-sys-mock/include").into_os_string(),
    ]);
    arguments.extend([source.into(), "-o".into(), dll.clone().into_os_string()]);
    arguments.extend(flags.iter().map(std::ffi::OsString::from));
    // Only what the source calls becomes an import.
    arguments.extend(
        ["resutils.dll", "clusapi.dll"].map(|name| build_dir().join(name).into_os_string()),
    );
    arguments.push("-lws2_32".into());
    compile("x86_64-w64-mingw32-gcc", &arguments);
    dll
}

/// Compiles a source that needs no C runtime into the file `dll`, and links it with LLVM's linker.
///
/// # Panics
/// If mingw or lld is missing, or compilation fails.
#[must_use]
pub fn lld_dll(source: &Path, dll: PathBuf, flag: &str) -> PathBuf {
    let (object, include) =
        (dll.with_extension("obj"), artifacts::root().join("resapi-sys-mock/include"));
    let arguments: [std::ffi::OsString; 7] = [
        "-c".into(),
        flag.into(),
        "-I".into(),
        include.into(),
        source.into(),
        "-o".into(),
        object.clone().into(),
    ];
    // Without these, the object ends in data that is aligned whatever the source has.
    let bare = ["-fno-asynchronous-unwind-tables", "-fno-ident"].map(std::ffi::OsString::from);
    compile("x86_64-w64-mingw32-gcc", &[&arguments[..], &bare[..]].concat());
    compile(
        "lld-link",
        &[
            "/dll".into(),
            "/noentry".into(),
            format!("/out:{}", dll.display()).into(),
            object.into(),
        ],
    );
    dll
}

/// Compiles a resource library into `folder` that is linked with the cluster API, from the same
/// source as the native one: in C++ ([`artifacts::cpp_library`]) or in C, as the name of the file
/// says.
///
/// # Panics
/// If mingw is missing, or compilation fails.
#[must_use]
pub fn linked_dll(source: &Path, folder: &Path) -> PathBuf {
    let windows_dir = build_dir();
    let dll = folder.join(source.with_extension("dll").file_name().unwrap_or_default());
    let mut arguments =
        vec!["-shared".into(), "-static".into(), "-Wall".into(), "-Wextra".into(), "-O1".into()];
    arguments.extend([
        "-I".into(),
        artifacts::root().join("resapi-sys-mock/include").into_os_string(),
        source.into(),
    ]);
    arguments
        .extend([windows_dir.join("resutils.dll").into(), windows_dir.join("clusapi.dll").into()]);
    arguments.extend(["-o".into(), dll.clone().into_os_string()]);
    let is_cpp = source.extension().is_some_and(|extension| extension == "cpp");
    compile(if is_cpp { "x86_64-w64-mingw32-g++" } else { "x86_64-w64-mingw32-gcc" }, &arguments);
    dll
}

/// Builds a DLL that imports `NoSuchFunction` from `library`, by linking it against a stub of that
/// name.
///
/// # Panics
/// If mingw is missing, or compilation fails.
#[must_use]
pub fn dll_with_missing_import(folder: &Path, library: &str) -> PathBuf {
    let folder = folder.join(format!("invented-{library}"));
    std::fs::create_dir_all(&folder).expect("the test directory is writable");
    let source =
        write(&folder, "stub.c", "__declspec(dllexport) int NoSuchFunction(void) { return 1; }\n");
    let stub = folder.join(format!("{library}.dll"));
    compile(
        "x86_64-w64-mingw32-gcc",
        &["-shared".into(), "-o".into(), stub.clone().into(), source.into()],
    );
    let source = write(
        &folder,
        "invented.c",
        "__declspec(dllimport) int NoSuchFunction(void);\n\
         __declspec(dllexport) int Startup(void) { return NoSuchFunction(); }\n",
    );
    let dll = folder.join("invented.dll");
    let args =
        ["-shared".into(), "-o".into(), dll.clone().into(), source.into(), stub.clone().into()];
    compile("x86_64-w64-mingw32-gcc", &args);
    std::fs::remove_file(stub).expect("the file can be removed");
    dll
}

/// Adds a delay-load import of `NoSuchFunction` from `library` to a DLL, as Microsoft's
/// `/DELAYLOAD` does and common mingw linkers cannot. The function is never called.
///
/// # Panics
/// If no section has enough unused padding.
pub fn add_delayed_import(dll: &Path, library: &str) {
    /// The data directory of delayed imports, behind the PE signature.
    const DIRECTORY: usize = 24 + 112 + 13 * 8;
    const DESCRIPTOR_BYTES: usize = 64;
    const THUNK_BYTES: usize = 16;
    let mut bytes = std::fs::read(dll).expect("the file is readable");
    let read_u32 = |bytes: &[u8], offset: usize| {
        u32::from_le_bytes(bytes[offset..offset + 4].try_into().expect("four bytes"))
    };
    let names = format!("\0\0NoSuchFunction\0{library}.dll\0");
    let needed_bytes = DESCRIPTOR_BYTES + THUNK_BYTES + names.len();
    let header = read_u32(&bytes, E_LFANEW) as usize;
    // The signature and the file header take 24 bytes, with NumberOfSections at 6 and
    // SizeOfOptionalHeader at 20.
    let sections = usize::from(bytes[header + 6]);
    let table = header + 24 + usize::from(bytes[header + 20]);
    // In each header: size in memory, address, size in the file, place in the file.
    let fields = |section: usize| {
        [8, 12, 16, 20].map(|field| read_u32(&bytes, table + 40 * section + field))
    };
    let has_space = |section: &usize| {
        let [used, _, size, _] = fields(*section);
        used as usize + 16 + needed_bytes <= size as usize
    };
    let section = (0..sections).find(has_space).expect("a section with unused padding");
    let [used, address, _, file_offset] = fields(section);
    let used = used.next_multiple_of(16);
    let (rva, start) = (address + used, (file_offset + used) as usize);
    let relative = |offset: usize| rva + u32::try_from(offset).expect("the number is in range");
    let thunk = DESCRIPTOR_BYTES + THUNK_BYTES;
    let mut put =
        |offset: usize, data: &[u8]| bytes[offset..offset + data.len()].copy_from_slice(data);
    put(start, &1_u32.to_le_bytes());
    put(start + 4, &relative(thunk + 2 + "NoSuchFunction\0".len()).to_le_bytes());
    put(start + 12, &relative(DESCRIPTOR_BYTES).to_le_bytes());
    put(start + 16, &relative(DESCRIPTOR_BYTES).to_le_bytes());
    put(start + DESCRIPTOR_BYTES, &u64::from(relative(thunk)).to_le_bytes());
    put(start + thunk, names.as_bytes());
    put(
        table + 40 * section + 8,
        &(used + u32::try_from(needed_bytes).expect("the number is in range")).to_le_bytes(),
    );
    put(header + DIRECTORY, &rva.to_le_bytes());
    put(
        header + DIRECTORY + 4,
        &u32::try_from(DESCRIPTOR_BYTES).expect("the number is in range").to_le_bytes(),
    );
    std::fs::write(dll, bytes).expect("the file can be written");
}

/// A copy of a PE file that claims to be for another architecture.
///
/// # Panics
/// If it is no PE file.
#[must_use]
pub fn with_machine_type(image: &[u8], machine: u16) -> Vec<u8> {
    let header =
        u32::from_le_bytes(image[E_LFANEW..E_LFANEW + 4].try_into().expect("four bytes")) as usize;
    let mut copy = image.to_vec();
    copy[header + 4..header + 6].copy_from_slice(&machine.to_le_bytes());
    copy
}

/// A host path as Windows programs under Wine see it.
#[must_use]
pub fn windows_path(path: &Path) -> String {
    format!("Z:{}", path.display().to_string().replace('/', "\\"))
}

fn write(folder: &Path, name: &str, text: &str) -> PathBuf {
    let path = folder.join(name);
    std::fs::write(&path, text).expect("the test directory is writable");
    path
}

/// Compiles a Windows program in C into `folder`.
///
/// # Panics
/// If mingw is missing, or compilation fails.
#[must_use]
pub fn c_program(source: &Path, folder: &Path) -> PathBuf {
    let program = folder.join(source.with_extension("exe").file_name().unwrap_or_default());
    let arguments = [
        "-static".into(),
        "-O1".into(),
        source.into(),
        "-o".into(),
        program.clone().into_os_string(),
        "-lws2_32".into(),
    ];
    compile("x86_64-w64-mingw32-gcc", &arguments);
    program
}

/// Compiles a Windows program in C into `folder` that is linked with the cluster API.
///
/// # Panics
/// If mingw is missing, or compilation fails.
#[must_use]
pub fn linked_program(source: &Path, folder: &Path) -> PathBuf {
    let windows_dir = build_dir();
    let program = folder.join(source.with_extension("exe").file_name().unwrap_or_default());
    let mut arguments = vec!["-static".into(), "-municode".into(), "-O1".into(), source.into()];
    arguments
        .extend(["-I".into(), artifacts::root().join("resapi-sys-mock/include").into_os_string()]);
    arguments.extend(
        ["resutils.dll", "clusapi.dll"].map(|name| windows_dir.join(name).into_os_string()),
    );
    arguments.extend(["-lws2_32".into(), "-o".into(), program.clone().into_os_string()]);
    compile("x86_64-w64-mingw32-gcc", &arguments);
    program
}

fn compile(compiler: &str, arguments: &[std::ffi::OsString]) {
    let output = Command::new(compiler).args(arguments).output();
    let output = output.unwrap_or_else(|error| panic!("{compiler}: {error}; {INSTALL_HINT}"));
    assert!(
        output.status.success(),
        "{compiler} {arguments:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
}
