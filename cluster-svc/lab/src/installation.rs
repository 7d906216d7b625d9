//! Finds the files that are installed with Wolfden.

use std::path::PathBuf;

/// The library of the example resource type in `examples/hello-resource`.
pub(crate) const EXAMPLE_LIBRARY: &str = "hello_resource";

/// Finds a resource library that was built or installed with this program. `name` has no prefix and
/// no extension.
#[must_use]
pub fn find_built_library(name: &str) -> Option<PathBuf> {
    wolfden_os::libraries::find_built(&wolfden_os::current_exe().ok()?, name)
}
