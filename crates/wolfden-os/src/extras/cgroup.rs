//! A control group (cgroup v2) for each monitor, where the system lets this user make one.
//!
//! Descendants always stay in the control group, so all of a monitor's processes can be found, even
//! a daemon that has closed its files, left its session, cleared its environment and lost its
//! parents. Root may make groups nearly everywhere, other users where their session manager has
//! delegated a subtree; in a container the tree is often read-only. Without one, they are found by
//! [`process_info`](crate::process_info) alone.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// What the names of our groups begin with.
const PREFIX: &str = "wolfden-";

/// Creates a cgroup below that of this process. `None` if that is not possible here.
pub fn create() -> Option<PathBuf> {
    let group = own_group()?.join(format!("{PREFIX}{}", crate::random::token()));
    fs::create_dir(&group).ok()?;
    Some(group)
}

/// Moves a process into a cgroup. Its future children start there too.
pub fn add_process(group: &Path, process_id: u32) -> io::Result<()> {
    fs::write(group.join("cgroup.procs"), process_id.to_string())
}

/// The processes in a group and in the groups below it, which programs may have made.
pub fn processes(group: &Path) -> Vec<i32> {
    let direct_members = fs::read_to_string(group.join("cgroup.procs")).unwrap_or_default();
    let direct_members = direct_members.lines().filter_map(|line| line.parse().ok());
    direct_members.chain(child_groups(group).iter().flat_map(|group| processes(group))).collect()
}

/// The group of a process, if [`create`] has made it below the group of this process.
pub fn of_process(pid: i32) -> Option<PathBuf> {
    let group = find_group(
        &super::read_proc("self/mountinfo")?,
        &super::read_proc(&format!("{pid}/cgroup"))?,
    )?;
    (is_ours(&group) && group.parent()? == own_group()?).then_some(group)
}

/// Removes a cgroup and its child groups. The kernel refuses to remove one that is not empty.
pub fn remove(group: &Path) {
    // The path was read from a file, so check that it names one of our groups.
    if is_ours(group) {
        for child in child_groups(group) {
            let _ = fs::remove_dir(child);
        }
        let _ = fs::remove_dir(group);
    }
}

fn is_ours(group: &Path) -> bool {
    group.file_name().and_then(|name| name.to_str()).is_some_and(|name| name.starts_with(PREFIX))
}

fn child_groups(group: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(group).into_iter().flatten().flatten();
    entries
        .filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()))
        .map(|entry| entry.path())
        .collect()
}

/// The folder of the group that this process is in.
fn own_group() -> Option<PathBuf> {
    let mounts = super::read_proc("self/mountinfo")?;
    let groups = super::read_proc("self/cgroup")?;
    find_group(&mounts, &groups)
}

/// The folder of a process's cgroup, given the text of `/proc/self/mountinfo` and of
/// `/proc/PID/cgroup`.
fn find_group(mounts: &str, groups: &str) -> Option<PathBuf> {
    let own_path = groups.lines().find_map(|line| line.strip_prefix("0::"))?;
    mounts.lines().find_map(|line| {
        // For example: `35 24 0:30 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw`.
        let (mount, fs_type) = line.split_once(" - ")?;
        if !fs_type.starts_with("cgroup2 ") {
            return None;
        }

        let mut fields = mount.split(' ').skip(3);
        let root = fields.next()?;
        let mount_point = fields.next()?;
        let relative = Path::new(own_path).strip_prefix(root).ok()?;
        Some(Path::new(mount_point).join(relative))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn own_cgroup_is_resolved_against_its_mount_point() {
        let check = |root: &str, groups: &str, expected: Option<&str>| {
            let mounts = format!(
                "24 1 0:22 / /proc rw - proc proc rw\n\
                 30 1 0:26 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n\
                 31 1 0:27 {root} /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n"
            );
            assert_eq!(
                find_group(&mounts, groups).as_deref(),
                expected.map(Path::new),
                "{root} {groups}"
            );
        };
        check("/", "1:cpu:/x\n0::/user.slice/a.scope\n", Some("/sys/fs/cgroup/user.slice/a.scope"));
        check("/", "0::/\n", Some("/sys/fs/cgroup/"));
        check("/docker/1", "0::/docker/1/x\n", Some("/sys/fs/cgroup/x"));
        check("/docker/1", "0::/elsewhere\n", None);
        check("/", "1:cpu:/x\n", None);
    }
}
