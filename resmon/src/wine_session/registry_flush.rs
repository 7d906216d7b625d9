//! Writes Wine's registry to its files soon after a change, as the lazy flush of Windows does.
//!
//! Wine itself saves every 30 seconds and ignores RegFlushKey, so a killed node would forget what
//! was just installed on it. RegSaveKey writes the format of those files.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use super::keeper::log;
use super::{PREFIX_VARIABLE, REGISTRY_FILE};
use crate::dll::windows_registry::{Root, Watch};
use crate::platform::native_path;

/// Each root with its file and the keys that are watched. `HKLM\Cluster` changes often and is never
/// saved.
const FILES: [(Root, &str, &[&str]); 2] =
    [(Root::Machine, REGISTRY_FILE, &["SOFTWARE", "SYSTEM"]), (Root::User, "user.reg", &[""])];

/// The wineserver serves nobody while it saves, so a save is followed by a pause this many times as
/// long.
const PAUSE_FACTOR: u32 = 20;
const MIN_PAUSE: Duration = Duration::from_secs(1);
/// The interval of the lazy flush of Windows.
const MAX_PAUSE: Duration = Duration::from_secs(5);

/// Changes come in bursts; a save waits this long for the rest of one.
const SETTLE_TIME: Duration = Duration::from_millis(200);

/// Starts a thread for each file. Every change after this call is saved.
pub(super) fn start() {
    let Some(prefix) = std::env::var_os(PREFIX_VARIABLE).map(PathBuf::from) else { return };
    for (root, name, keys) in FILES {
        let file = native_path(&prefix.join(name));
        let first_watch = Watch::subtrees(root, keys);
        std::thread::spawn(move || {
            let Err(error) = first_watch
                .map_err(Into::into)
                .and_then(|watch| save_on_change(watch, root, keys, &file));
            log(format!("{} is saved only every 30 s from now on: {error}", file.display()));
        });
    }
}

fn save_on_change(
    mut watch: Watch,
    root: Root,
    keys: &[&str],
    file: &Path,
) -> Result<std::convert::Infallible, Box<dyn std::error::Error>> {
    let temporary = file.with_extension("flush");
    loop {
        watch.wait(None);
        std::thread::sleep(SETTLE_TIME);
        watch = Watch::subtrees(root, keys)?;

        let started_at = Instant::now();
        // A node that was killed may have left this file.
        let _ = std::fs::remove_file(&temporary);
        root.save(&temporary)?;
        std::fs::rename(&temporary, file)?;

        std::thread::sleep((started_at.elapsed() * PAUSE_FACTOR).clamp(MIN_PAUSE, MAX_PAUSE));
    }
}
