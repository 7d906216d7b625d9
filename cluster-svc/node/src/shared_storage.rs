//! The service's access to shared storage, which may hang for ever.

use std::time::Duration;

use wolfden_os::timed_calls::TimedCalls;

/// How long a service that starts, or a request, waits for shared storage.
pub const TIMEOUT: Duration = Duration::from_secs(3);

/// Calls `access` and waits for it for at most `timeout`. `None` if it has not returned; it then
/// goes on by itself, and until it returns, further calls give `None` at once.
pub fn call<T: Send + 'static>(
    timeout: Duration,
    access: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    static CALLS: TimedCalls = TimedCalls::new();
    CALLS.call(timeout, access).ok()
}
