//! A notification port's waitable handle, signalled while events are queued.
//!
//! On Windows it is an event for WaitForSingleObject; elsewhere, a descriptor that polls as
//! readable.

use resapi_sys_mock::abi::HANDLE;

#[cfg(not(windows))]
pub(crate) use descriptor::WaitHandle;
#[cfg(windows)]
pub(crate) use event::WaitHandle;

#[cfg(not(windows))]
mod descriptor {
    use std::io::{Read, Write};
    use std::os::fd::AsRawFd;
    use std::os::unix::net::UnixStream;

    use super::HANDLE;

    pub(crate) struct WaitHandle {
        reader: UnixStream,
        writer: UnixStream,
    }

    impl WaitHandle {
        /// Creates a handle in the reset state; `None` if the OS is out of resources.
        pub(crate) fn new() -> Option<WaitHandle> {
            let (reader, writer) = UnixStream::pair().ok()?;
            reader.set_nonblocking(true).ok()?;
            writer.set_nonblocking(true).ok()?;
            Some(WaitHandle { reader, writer })
        }

        /// The descriptor.
        pub(crate) fn handle(&self) -> HANDLE {
            self.reader.as_raw_fd() as usize as HANDLE
        }

        pub(crate) fn set(&self) {
            // If the socket is full, it is already readable.
            let _ = (&self.writer).write(&[1]);
        }

        pub(crate) fn reset(&self) {
            // Drain the socket until the read would block.
            while (&self.reader).read(&mut [0; 16]).is_ok_and(|read| read > 0) {}
        }
    }
}

#[cfg(windows)]
mod event {
    use core::ffi::c_void;

    use resapi_sys_mock::abi::{BOOL, LPCWSTR};

    use super::HANDLE;

    #[link(name = "kernel32", kind = "raw-dylib")]
    unsafe extern "system" {
        fn CreateEventW(
            security: *mut c_void,
            manual_reset: BOOL,
            initial_state: BOOL,
            name: LPCWSTR,
        ) -> HANDLE;
        fn SetEvent(event: HANDLE) -> BOOL;
        fn ResetEvent(event: HANDLE) -> BOOL;
        fn CloseHandle(handle: HANDLE) -> BOOL;
    }

    pub(crate) struct WaitHandle(usize);

    impl WaitHandle {
        /// Creates a handle in the reset state; `None` if the OS is out of resources.
        pub(crate) fn new() -> Option<WaitHandle> {
            // SAFETY: no security, manual reset, not signalled, no name.
            let event = unsafe { CreateEventW(core::ptr::null_mut(), 1, 0, core::ptr::null()) };
            (!event.is_null()).then_some(WaitHandle(event as usize))
        }

        /// The event.
        pub(crate) fn handle(&self) -> HANDLE {
            self.0 as HANDLE
        }

        pub(crate) fn set(&self) {
            // SAFETY: a live event of ours.
            unsafe { SetEvent(self.handle()) };
        }

        pub(crate) fn reset(&self) {
            // SAFETY: a live event of ours.
            unsafe { ResetEvent(self.handle()) };
        }
    }

    impl Drop for WaitHandle {
        fn drop(&mut self) {
            // SAFETY: made by us, closed once.
            unsafe { CloseHandle(self.handle()) };
        }
    }
}
