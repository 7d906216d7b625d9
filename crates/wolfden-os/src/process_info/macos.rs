//! The process table of macOS, from libproc (`<sys/proc_info.h>`) and sysctl(3).
//!
//! No crate covers this: `sysinfo` does not list open files, and `libproc` does not read
//! environments.
#![allow(unsafe_code)]

use std::ffi::{OsString, c_int};
use std::mem::MaybeUninit;
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;
use std::ptr::null_mut;

use super::{OpenFile, Status};

const PROC_PIDFDVNODEPATHINFO: c_int = 2;
const PROC_FLAG_INEXIT: u32 = 4;
/// Room for the entries that a list gains between asking for its size and reading it.
const SPARE_ENTRIES: usize = 256;

/// `struct vnode_fdinfowithpath`, which the libc crate lacks.
#[repr(C)]
struct DescriptorInfo {
    open_flags: u32,
    status: u32,
    offset: libc::off_t,
    kind: i32,
    guard_flags: u32,
    vnode: libc::vnode_info_path,
}

pub(super) fn ignores_hangup() -> bool {
    let mut action = MaybeUninit::<libc::sigaction>::zeroed();
    // SAFETY: without a new action, the function only writes the current one to the buffer.
    unsafe { libc::sigaction(libc::SIGHUP, std::ptr::null(), action.as_mut_ptr()) };
    // SAFETY: all zeros are a valid `sigaction`, in case the call has failed.
    unsafe { action.assume_init() }.sa_sigaction == libc::SIG_IGN
}

pub(super) fn all_pids() -> Vec<i32> {
    // SAFETY: without a buffer, the function only counts.
    let count = unsafe { libc::proc_listallpids(null_mut(), 0) };
    let mut pids = vec![0_i32; length(count) + SPARE_ENTRIES];
    // SAFETY: the size is that of the buffer.
    let count =
        unsafe { libc::proc_listallpids(pids.as_mut_ptr().cast(), byte_size(pids.as_slice())) };
    pids.truncate(length(count));
    pids
}

pub(super) fn status(pid: i32) -> Option<Status> {
    // SAFETY: this flavor fills in this struct of integers.
    let info: libc::proc_bsdinfo = unsafe { pid_info(pid, libc::PROC_PIDTBSDINFO) }?;
    if info.pbi_status == libc::SZOMB {
        return None;
    }

    Some(Status {
        pid,
        parent: info.pbi_ppid.cast_signed(),
        group: info.pbi_pgid.cast_signed(),
        is_frozen: info.pbi_status == libc::SSTOP,
        is_exiting: info.pbi_flags & PROC_FLAG_INEXIT != 0,
        start_time: format!("{}.{:06}", info.pbi_start_tvsec, info.pbi_start_tvusec),
    })
}

/// The arguments, each followed by a NUL.
pub(super) fn command_line(pid: i32) -> Vec<u8> {
    StartupStrings::read(pid).unwrap_or_default().arguments
}

/// The variables, each followed by a NUL. System Integrity Protection hides those of some of
/// Apple's programs.
pub(super) fn environment(pid: i32) -> Vec<u8> {
    StartupStrings::read(pid).unwrap_or_default().environment
}

pub(super) fn working_directory(pid: i32) -> Option<PathBuf> {
    // SAFETY: this flavor fills in this struct of integers.
    let info: libc::proc_vnodepathinfo = unsafe { pid_info(pid, libc::PROC_PIDVNODEPATHINFO) }?;
    Some(path_of(&info.pvi_cdir))
}

pub(super) fn open_files(pid: i32) -> Vec<OpenFile> {
    const ENTRY_BYTES: usize = size_of::<libc::proc_fdinfo>();

    // SAFETY: without a buffer, the function only returns the size.
    let bytes = unsafe { libc::proc_pidinfo(pid, libc::PROC_PIDLISTFDS, 0, null_mut(), 0) };
    let mut entries = vec![
        libc::proc_fdinfo { proc_fd: 0, proc_fdtype: 0 };
        length(bytes) / ENTRY_BYTES + SPARE_ENTRIES
    ];
    let size = byte_size(entries.as_slice());
    // SAFETY: the size is that of the buffer.
    let bytes = unsafe {
        libc::proc_pidinfo(pid, libc::PROC_PIDLISTFDS, 0, entries.as_mut_ptr().cast(), size)
    };
    entries.truncate(length(bytes) / ENTRY_BYTES);

    let read = |descriptor| {
        Some(OpenFile { path: path_of(&descriptor_info(pid, descriptor)?.vnode), pid, descriptor })
    };
    let files =
        entries.iter().filter(|entry| entry.proc_fdtype.cast_signed() == libc::PROX_FDTYPE_VNODE);
    files.filter_map(|entry| read(entry.proc_fd)).collect()
}

pub(super) fn position(pid: i32, descriptor: i32) -> Option<u64> {
    u64::try_from(descriptor_info(pid, descriptor)?.offset).ok()
}

/// What a process was started with.
#[derive(Default)]
struct StartupStrings {
    arguments: Vec<u8>,
    environment: Vec<u8>,
}

impl StartupStrings {
    fn read(pid: i32) -> Option<StartupStrings> {
        // `kern.argmax` since macOS 11. With a buffer that is too small, the system would return
        // only the end.
        const MAX_BYTES: usize = 1024 * 1024;

        let mut name = [libc::CTL_KERN, libc::KERN_PROCARGS2, pid];
        let mut buffer = vec![0_u8; MAX_BYTES];
        let mut size = buffer.len();
        // SAFETY: the name has three elements, and the size is that of the buffer.
        let result = unsafe {
            libc::sysctl(name.as_mut_ptr(), 3, buffer.as_mut_ptr().cast(), &mut size, null_mut(), 0)
        };
        if result != 0 {
            return None;
        }

        // The layout is: the number of arguments, the program's path, padding, the arguments, the
        // variables.
        let (count, rest) = buffer.get(..size)?.split_first_chunk()?;
        let mut strings =
            rest.split_inclusive(|byte| *byte == 0).skip(1).skip_while(|string| *string == b"\0");
        let arguments = strings
            .by_ref()
            .take(length(c_int::from_ne_bytes(*count)))
            .flatten()
            .copied()
            .collect();
        Some(StartupStrings { arguments, environment: strings.flatten().copied().collect() })
    }
}

/// # Safety
/// Every bit pattern must be a valid `T`.
unsafe fn pid_info<T>(pid: i32, flavor: c_int) -> Option<T> {
    let mut info = MaybeUninit::<T>::zeroed();
    let size = byte_size(&info);
    // SAFETY: the size is that of the buffer, and the caller promises that any content is valid.
    unsafe {
        let written = libc::proc_pidinfo(pid, flavor, 0, info.as_mut_ptr().cast(), size);
        (written == size).then(|| info.assume_init())
    }
}

fn descriptor_info(pid: i32, descriptor: i32) -> Option<DescriptorInfo> {
    let mut info = MaybeUninit::<DescriptorInfo>::zeroed();
    let size = byte_size(&info);
    // SAFETY: the size is that of the buffer, and the struct has only integers.
    unsafe {
        let written = libc::proc_pidfdinfo(
            pid,
            descriptor,
            PROC_PIDFDVNODEPATHINFO,
            info.as_mut_ptr().cast(),
            size,
        );
        (written == size).then(|| info.assume_init())
    }
}

fn path_of(vnode: &libc::vnode_info_path) -> PathBuf {
    let bytes = vnode.vip_path.iter().flatten().map(|byte| byte.cast_unsigned());
    OsString::from_vec(bytes.take_while(|byte| *byte != 0).collect()).into()
}

fn byte_size<T: ?Sized>(buffer: &T) -> c_int {
    c_int::try_from(size_of_val(buffer)).unwrap_or(c_int::MAX)
}

/// A count that the system has returned; 0 for an error.
fn length(result: c_int) -> usize {
    usize::try_from(result).unwrap_or(0)
}
