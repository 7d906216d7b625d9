//! The engine and the simulator inside a web page.
//!
//! The WebAssembly module exports three functions, which exchange JSON through the module's own
//! memory, so no glue code is needed. The page rewinds a simulation by restoring a copy of that
//! memory. Everything behind these functions also runs natively.

pub mod meaning;
mod quorum;
pub mod request;
pub mod session;
mod sharing;
mod views;

use std::cell::RefCell;

use session::Session;

thread_local! {
    static STATE: RefCell<ModuleState> = RefCell::default();
}

#[derive(Default)]
struct ModuleState {
    request: Vec<u8>,
    response: Vec<u8>,
    session: Option<Session>,
}

/// Allocates a request buffer of `length` bytes for the page to write into.
// `no_mangle` is safe here, because no other symbol in the module has the names of these exports.
#[allow(unsafe_code)]
#[unsafe(no_mangle)]
pub extern "C" fn allocate_request(length: usize) -> *mut u8 {
    STATE.with_borrow_mut(|state| {
        state.request.clear();
        state.request.resize(length, 0);
        state.request.as_mut_ptr()
    })
}

/// Handles the request in the buffer, and returns the length of the response.
#[allow(unsafe_code)]
#[unsafe(no_mangle)]
pub extern "C" fn handle_request() -> usize {
    STATE.with_borrow_mut(|state| {
        let request = std::mem::take(&mut state.request);
        state.response = request::handle_request(&request, &mut state.session);
        state.response.len()
    })
}

/// The address of the response.
#[allow(unsafe_code)]
#[unsafe(no_mangle)]
pub extern "C" fn response_address() -> *const u8 {
    STATE.with_borrow(|state| state.response.as_ptr())
}

#[cfg(target_arch = "wasm32")]
fn constant_random(buffer: &mut [u8]) -> Result<(), getrandom::Error> {
    // raft-rs generates random election timeouts, but the replica overrides them.
    buffer.fill(7);
    Ok(())
}
#[cfg(target_arch = "wasm32")]
getrandom::register_custom_getrandom!(constant_random);
