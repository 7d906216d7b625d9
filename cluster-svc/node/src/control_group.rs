//! A control group (cgroup v2) for each monitor, where the system lets this user make one.
//!
//! Descendants always stay in the control group, so all of a monitor's processes can be found, even a daemon that has
//! closed its files, left its session, cleared its environment and lost its parents. Root may make groups nearly
//! everywhere, other users where their session manager has delegated a subtree; in a container the tree is often
//! read-only. Without one, they are found by the other methods in [`process_files`](super::process_files).

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// What the names of our groups begin with.
const PREFIX: &str = "wolfden-";

/// Makes a group below that of this process. `None`: not possible here.
pub(super) fn make() -> Option<PathBuf> {
    let group = own_group()?.join(format!("{PREFIX}{}", uuid::Uuid::new_v4().simple()));
    fs::create_dir(&group).ok()?;
    Some(group)
}

/// Moves a process into a group. What it starts from now on is born there.
pub(super) fn enter(group: &Path, process_id: u32) -> io::Result<()> {
    fs::write(group.join("cgroup.procs"), process_id.to_string())
}

/// The processes in a group and in the groups below it, which programs may have made.
pub(super) fn processes(group: &Path) -> Vec<i32> {
    let own = fs::read_to_string(group.join("cgroup.procs")).unwrap_or_default();
    let own = own.lines().filter_map(|line| line.parse().ok());
    own.chain(below(group).iter().flat_map(|group| processes(group))).collect()
}

/// Removes an empty group. One that is not empty stays, because the system keeps it.
pub(super) fn remove(group: &Path) {
    // The path was read from a file.
    let is_ours = group.file_name().and_then(|name| name.to_str()).is_some_and(|name| name.starts_with(PREFIX));
    if is_ours {
        below(group).iter().for_each(|group| drop(fs::remove_dir(group)));
        let _ = fs::remove_dir(group);
    }
}

fn below(group: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(group).into_iter().flatten().flatten();
    entries.filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir())).map(|entry| entry.path()).collect()
}

/// The folder of the group that this process is in.
fn own_group() -> Option<PathBuf> {
    let mounts = fs::read_to_string("/proc/self/mountinfo").ok()?;
    let groups = fs::read_to_string("/proc/self/cgroup").ok()?;
    find_group(&mounts, &groups)
}

fn find_group(mounts: &str, groups: &str) -> Option<PathBuf> {
    let own = groups.lines().find_map(|line| line.strip_prefix("0::"))?;
    mounts.lines().find_map(|line| {
        let (mount, kind) = line.split_once(" - ")?;
        let mut fields = mount.split(' ').skip(3);
        let (root, place) = (fields.next()?, fields.next()?);
        let below = Path::new(own).strip_prefix(root).ok().filter(|_| kind.starts_with("cgroup2 "))?;
        Some(Path::new(place).join(below))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_own_group_is_found_where_it_is_mounted() {
        let check = |root: &str, groups: &str, expected: Option<&str>| {
            let mounts = format!(
                "24 1 0:22 / /proc rw - proc proc rw\n30 1 0:26 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n\
                 31 1 0:27 {root} /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n"
            );
            assert_eq!(find_group(&mounts, groups).as_deref(), expected.map(Path::new), "{root} {groups}");
        };
        check("/", "1:cpu:/x\n0::/user.slice/a.scope\n", Some("/sys/fs/cgroup/user.slice/a.scope"));
        check("/", "0::/\n", Some("/sys/fs/cgroup/"));
        check("/docker/1", "0::/docker/1/x\n", Some("/sys/fs/cgroup/x"));
        check("/docker/1", "0::/elsewhere\n", None);
        check("/", "1:cpu:/x\n", None);
    }
}
