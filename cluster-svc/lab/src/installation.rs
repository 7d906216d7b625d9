//! Finds the files that are installed with Wolfden.

use std::path::PathBuf;

/// The library of the example resource type in `examples/hello-resource`.
pub(crate) const EXAMPLE_LIBRARY: &str = "hello_resource";

/// Finds a resource library where `cargo build` puts it: next to the executable, one folder up from
/// a test's, or in `deps` of either. The newest wins. `name` has no prefix and no extension.
#[must_use]
pub fn find_built_library(name: &str) -> Option<PathBuf> {
    let file_name = &wolfden_os::libraries::file_name(name);
    let executable = wolfden_os::current_exe().ok()?;
    let folders = executable
        .ancestors()
        .skip(1)
        .take(2)
        .flat_map(|folder| [folder.to_owned(), folder.join("deps")]);

    let modified_time =
        |path: &PathBuf| path.metadata().and_then(|metadata| metadata.modified()).ok();
    folders
        .map(|folder| folder.join(file_name))
        .filter(|path| path.is_file())
        .max_by_key(modified_time)
}
