//! The last panic of a lab's Cluster service, as a file in the node's log folder.
//!
//! The exit code does not reveal a panic: the service catches a panic in the engine and exits as
//! after any other error, and it survives a panic in a request.

use std::fs;
use std::io;
use std::panic;
use std::path::{Path, PathBuf};

use wolfden_os::private_files;

/// From now on, every panic in this process replaces the record in this node's directory, and is
/// printed as before.
pub fn install_hook(node_dir: &Path) {
    let file = record_path(node_dir);
    let previous_hook = panic::take_hook();
    panic::set_hook(Box::new(move |panic| {
        // A hook cannot report an error, and the panic is printed anyway.
        let _ = private_files::write(&file, panic.to_string());
        previous_hook(panic);
    }));
}

/// The location and the first line of the message of the last panic, without a backtrace. `None` if
/// there was none.
#[must_use]
pub fn read(node_dir: &Path) -> Option<String> {
    let record = fs::read_to_string(record_path(node_dir)).ok()?;
    Some(record.lines().take(2).collect::<Vec<_>>().join(" "))
}

/// Removes the record, before a new service is started.
///
/// # Errors
/// When it exists and cannot be removed.
pub fn clear(node_dir: &Path) -> io::Result<()> {
    match fs::remove_file(record_path(node_dir)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        Ok(()) | Err(_) => Ok(()),
    }
}

fn record_path(node_dir: &Path) -> PathBuf {
    node_dir.join("log").join("service.panic")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn caught_panic_is_recorded_until_cleared() {
        let node_dir = tempfile::tempdir().expect("temp dir");
        let node_dir = node_dir.path();
        fs::create_dir(node_dir.join("log")).expect("created");
        install_hook(node_dir);
        assert_eq!(read(node_dir), None);

        panic::catch_unwind(|| panic!("first line\nsecond line")).expect_err("it panics");
        // Back to the default hook.
        drop(panic::take_hook());
        let record = read(node_dir).expect("the panic is recorded");
        assert!(
            record.starts_with(concat!("panicked at ", file!()))
                && record.ends_with(": first line"),
            "{record}"
        );

        clear(node_dir).expect("removed");
        assert_eq!(read(node_dir), None);
        clear(node_dir).expect("a missing record is no error");
    }
}
