//! Loads a library made with `resapi` for the simulator, which runs its quorum-capable types in
//! virtual time.

use core::ffi::c_void;

use resapi::ffi::ReplyRoutine;

use super::library;
use super::load_error::LoadError;

type SimulateRoutine = unsafe extern "system" fn(*const u8, usize, ReplyRoutine, *mut c_void);

/// The export `WolfdenSimulate` of a library in this process.
#[derive(Clone, Copy, Debug)]
pub struct SimulationExport(SimulateRoutine);

impl SimulationExport {
    /// Loads a library permanently. `None` if it has no such export, as is the case for a C
    /// library.
    ///
    /// # Errors
    /// Why it cannot be loaded, with the remedy.
    pub fn load(dll_name: &str) -> Result<Option<SimulationExport>, LoadError> {
        let library = library::load_without_monitor(dll_name)?;
        // SAFETY: an export of this name has this signature, which the library promises by
        // exporting it.
        let export = unsafe { library.get::<SimulateRoutine>(b"WolfdenSimulate\0") };
        Ok(export.ok().map(|symbol| SimulationExport(*symbol)))
    }

    /// Sends a message of `wolfden_api::simulation`, and returns the reply.
    #[must_use]
    pub fn exchange(self, message: &str) -> String {
        let mut reply = String::new();
        // SAFETY: the library is never unloaded; the message and the context outlive the call.
        unsafe { (self.0)(message.as_ptr(), message.len(), store_reply, (&raw mut reply).cast()) };
        reply
    }
}

unsafe extern "system" fn store_reply(context: *mut c_void, text: *const u8, length: usize) {
    // SAFETY: the library passes the context of `exchange` back, with a text of this length.
    unsafe {
        *context.cast::<String>() =
            String::from_utf8_lossy(std::slice::from_raw_parts(text, length)).into_owned()
    };
}
