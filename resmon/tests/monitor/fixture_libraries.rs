//! Builds the libraries that the tests load, once per test process.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

pub(crate) use wolfden_test_support::c_fixtures::workspace_root;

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
    BUILT.get_or_init(|| wolfden_test_support::c_fixtures::dependency_library("hello_resource"))
}

/// `tests/fixtures/panicking.rs`.
pub(crate) fn panicking_library() -> &'static Path {
    static BUILT: OnceLock<PathBuf> = OnceLock::new();
    BUILT.get_or_init(|| {
        let examples = Path::new(env!("CARGO_BIN_EXE_resmon")).with_file_name("examples");
        let library =
            examples.join(format!("libpanicking_resource{}", std::env::consts::DLL_SUFFIX));
        assert!(
            library.exists(),
            "cargo has not built the examples; run `cargo test -p resmon` without `--test`"
        );
        library
    })
}

/// Compiles C source that is linked with the cluster API into a resource library in `dir`.
pub(crate) fn compile_linked(source: &str, dir: &Path) -> PathBuf {
    let (file, library) =
        (dir.join("linked.c"), dir.join(format!("liblinked{}", std::env::consts::DLL_SUFFIX)));
    std::fs::write(&file, source).expect("the folder is writable");
    let link_args = ["resutils", "clusapi"].map(|name| {
        let api = wolfden_test_support::c_fixtures::dependency_library(name);
        let folder = api.parent().expect("a file is in a folder");
        format!("-Wl,{},-rpath,{}", api.display(), folder.display())
    });
    wolfden_test_support::c_fixtures::compile_library(
        &file,
        &library,
        &link_args.each_ref().map(String::as_str),
    );
    library
}

/// Builds `source` with `placeholder` replaced. Like a linker, writes a new file instead of
/// overwriting the old one.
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
    let library = Path::new(env!("CARGO_TARGET_TMPDIR"))
        .join(format!("lib{name}{}", std::env::consts::DLL_SUFFIX));
    wolfden_test_support::c_fixtures::compile_library(source, &library, &[]);
    library
}
