//! The engine and the simulator inside a web page.
//!
//! Three functions and JSON in the module's own memory: no glue code is generated, and the page can copy the memory as
//! a whole, which is how it goes back in time. Everything behind these functions runs natively too.

pub mod question;
pub mod session;
mod sight;

use std::cell::RefCell;

use session::Session;

thread_local! {
    static DESK: RefCell<Desk> = RefCell::default();
}

#[derive(Default)]
struct Desk {
    question: Vec<u8>,
    answer: Vec<u8>,
    session: Option<Session>,
}

/// Where the page writes a question of so many bytes.
// The name of an export is shared by everything in the module; nothing else is exported.
#[allow(unsafe_code)]
#[unsafe(no_mangle)]
pub extern "C" fn room(length: usize) -> *mut u8 {
    DESK.with_borrow_mut(|desk| {
        desk.question.clear();
        desk.question.resize(length, 0);
        desk.question.as_mut_ptr()
    })
}

/// Answers the question that was written. The length of the answer.
#[allow(unsafe_code)]
#[unsafe(no_mangle)]
pub extern "C" fn ask() -> usize {
    DESK.with_borrow_mut(|desk| {
        let question = std::mem::take(&mut desk.question);
        desk.answer = question::answer(&question, &mut desk.session);
        desk.answer.len()
    })
}

/// Where the answer is.
#[allow(unsafe_code)]
#[unsafe(no_mangle)]
pub extern "C" fn answer() -> *const u8 {
    DESK.with_borrow(|desk| desk.answer.as_ptr())
}

#[cfg(target_arch = "wasm32")]
fn no_chance(buffer: &mut [u8]) -> Result<(), getrandom::Error> {
    // raft-rs draws its election time-outs, and the replica sets them itself.
    buffer.fill(7);
    Ok(())
}
#[cfg(target_arch = "wasm32")]
getrandom::register_custom_getrandom!(no_chance);
