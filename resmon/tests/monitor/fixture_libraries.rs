//! Builds the libraries that the tests load, once per test process.

#[path = "../../../xtask/src/cargo.rs"]
mod cargo_command;

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

pub(crate) use c_fixtures::workspace_root;

/// `tests/fixtures/misbehaving.c`.
pub(crate) fn misbehaving_library() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| compile("resmon/tests/fixtures/misbehaving.c"))
}

/// `examples/misbehave/misbehave.c`.
pub(crate) fn misbehave_example() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| compile("examples/misbehave/misbehave.c"))
}

/// `tests/fixtures/interface_versions.c`.
pub(crate) fn versions_library() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| compile("resmon/tests/fixtures/interface_versions.c"))
}

/// `tests/fixtures/v2_library.c`.
pub(crate) fn v2_library() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| compile("resmon/tests/fixtures/v2_library.c"))
}

/// `tests/fixtures/quorum.c`.
pub(crate) fn quorum_library() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| compile("resmon/tests/fixtures/quorum.c"))
}

/// `examples/c/counter.c`.
pub(crate) fn counter_library() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| compile("examples/c/counter.c"))
}

/// `examples/hello-resource`.
pub(crate) fn hello_library() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| cargo_build(&["-p", "hello-resource"]))
}

/// `tests/fixtures/panicking.rs`.
pub(crate) fn panicking_library() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| cargo_build(&["-p", "resmon", "--example", "panicking-resource"]))
}

/// The folder with `libclusapi` and `libresutils`.
pub(crate) fn cluster_api_dir() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| {
        let dirs = ["clusapi", "resutils"].map(|package| cargo_build(&["-p", package]).parent().map(Path::to_owned));
        let [clusapi, resutils] = dirs.map(|dir| dir.expect("a library has a parent directory"));
        assert_eq!(clusapi, resutils, "cargo puts them side by side");
        clusapi
    })
}

/// Compiles C source that calls the cluster API, found in `api_dir`, into a resource library in `dir`.
pub(crate) fn compile_linked(source: &str, dir: &Path, api_dir: &Path) -> PathBuf {
    let (file, library) = (dir.join("linked.c"), dir.join(format!("liblinked{}", std::env::consts::DLL_SUFFIX)));
    std::fs::write(&file, source).expect("the folder is writable");
    let (search_path, run_path) = (format!("-L{}", api_dir.display()), format!("-Wl,-rpath,{}", api_dir.display()));
    c_fixtures::compile_library(&file, &library, &[search_path.as_str(), run_path.as_str(), "-lresutils", "-lclusapi"]);
    library
}

/// Builds `source` with `placeholder` replaced. Like a linker, writes a new file instead of overwriting the old one.
pub(crate) fn build_variant(library: &Path, source: &str, placeholder: &str, replacement: &str) {
    let text = std::fs::read_to_string(workspace_root().join(source)).expect("the source exists");
    let changed = library.with_extension("c");
    std::fs::write(&changed, text.replace(placeholder, replacement)).expect("writable");
    let _ = std::fs::remove_file(library);
    std::fs::copy(compile(changed.to_str().expect("a plain path")), library).expect("writable");
}

/// Compiles one C file with the command that its authors use.
pub(crate) fn compile(source: &str) -> PathBuf {
    let name = Path::new(source).file_stem().and_then(|stem| stem.to_str()).expect("a plain name");
    let library = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("lib{name}{}", std::env::consts::DLL_SUFFIX));
    c_fixtures::compile_library(source, &library, &[]);
    library
}

/// Builds a cdylib of the workspace, and finds its path in cargo's JSON messages.
fn cargo_build(args: &[&str]) -> PathBuf {
    // `cargo xtask ci` has built everything together. For one package alone cargo would choose other features, and compile it twice.
    if let Some(dir) = std::env::var_os("WOLFDEN_BUILT") {
        let name = args.last().expect("a package or an example").replace('-', "_");
        let dir = Path::new(&dir).join(if args.contains(&"--example") { "examples" } else { "" });
        return dir.join(format!("lib{name}.{}", std::env::consts::DLL_EXTENSION));
    }
    let output = cargo_command::cargo()
        .current_dir(workspace_root())
        .args(["build", "--message-format=json"])
        // The profile of this test: nothing is compiled a second time.
        .args(if cfg!(debug_assertions) { &[][..] } else { &["--release"] })
        .args(args)
        .output()
        .expect("cargo runs this test");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let messages = String::from_utf8(output.stdout).expect("JSON is text");
    let artifacts = messages
        .lines()
        .filter_map(|line| serde_json::from_str::<serde_json::Value>(line).ok())
        .filter(|message| message["reason"] == "compiler-artifact");
    let files = artifacts.flat_map(|message| message["filenames"].as_array().cloned().unwrap_or_default());
    let mut libraries = files.filter_map(|file| file.as_str().map(PathBuf::from));
    let is_library =
        |file: &PathBuf| file.extension().is_some_and(|extension| extension == std::env::consts::DLL_EXTENSION);
    // The last one built is the requested one; procedural macros come before it.
    libraries.rfind(is_library).unwrap_or_else(|| panic!("cargo names no library for {args:?}: {messages}"))
}
