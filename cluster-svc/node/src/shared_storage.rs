//! The service's access to shared storage, which may hang for ever.

use std::time::Duration;

use wolfden_os::timed_calls::TimedCalls;

/// How long a service that starts, or a request, waits for shared storage.
pub const TIMEOUT: Duration = Duration::from_secs(3);

/// Calls `access` and waits for at most `timeout`. Returns `None` on timeout. The call then
/// continues in the background, and until it finishes, further calls return `None` at once.
pub fn call<T: Send + 'static>(
    timeout: Duration,
    access: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    static CALLS: TimedCalls = TimedCalls::new();
    CALLS.call(timeout, access).ok()
}
