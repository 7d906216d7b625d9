//! The checks that `cluster restype register` makes without loading the library.
//!
//! The cluster itself refuses only a file that is not a library. A missing library may be installed
//! later, and only on some nodes.

use std::path::Path;

use anyhow::Result;

use super::library_info::parse_library;
use crate::error::usage_error;

/// Returns the library name to register. A relative path to an existing file is made absolute,
/// because the nodes do not search the current folder.
pub(crate) fn resolve(dll_name: String) -> String {
    let file = std::path::absolute(&dll_name)
        .ok()
        .filter(|full| Path::new(&dll_name).is_relative() && full.is_file());
    file.and_then(|full| full.into_os_string().into_string().ok()).unwrap_or(dll_name)
}

/// Checks the file if `dll_name` is an absolute path. Returns a warning if the file does not exist.
///
/// # Errors
/// If the file is there, and is a library without resource types.
pub(crate) fn check(dll_name: &str) -> Result<Option<String>> {
    let path = Path::new(dll_name);
    if !path.is_absolute() {
        return Ok(None);
    }
    if !path.exists() {
        return Ok(Some(format!(
            "{dll_name} is not on this computer; resources of the type fail on every node that \
             lacks it"
        )));
    }

    // A file that cannot be parsed here is still checked by the cluster and by the nodes' loaders.
    let bytes = if path.is_file() { std::fs::read(path).ok() } else { None };
    let library = bytes.and_then(|bytes| parse_library(path, &bytes).ok());
    if library
        .is_some_and(|library| !library.exports.iter().any(|name| name.starts_with("Startup")))
    {
        let problem = "it exports neither Startup nor StartupEx, so it has no resource type";
        return Err(usage_error(format!("{dll_name}: {problem}. Nothing was registered.")));
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Tests run in the folder of their package.
    #[test]
    fn only_a_file_in_the_current_folder_gets_its_full_path() {
        let full = std::env::current_dir().expect("there is a current folder").join("Cargo.toml");
        assert_eq!(Path::new(&resolve("Cargo.toml".into())), full);
        for name in ["clusres.dll", "src", "/no/such/library.so"] {
            assert_eq!(resolve(name.into()), name);
        }
    }
}
