//! The outbox: the monitor's outgoing messages, in order.
//!
//! Any thread may post a message, and a slow service never blocks it. If the socket is ready, the
//! thread sends directly to avoid a hand-off; otherwise a single writer thread sends the rest in
//! order. Statuses and responses are never dropped. Cluster log lines are, once
//! [`MAX_QUEUED_LOG_LINES`] are queued, so that a library logging in a tight loop cannot exhaust
//! memory. The number dropped is logged afterwards.
#![forbid(unsafe_code)]

use std::collections::VecDeque;
use std::io::Write;
use std::net::TcpStream;
use std::sync::{Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use wolfden_api::codes::win32::ERROR_INVALID_DATA;
use wolfden_api::frame::FrameError;
use wolfden_api::{Guid, Level};

#[cfg(unix)]
use wolfden_os::network::send_nonblocking;

use crate::mutex::lock;
use crate::protocol::{FRAMES, FromMonitor, LogComponent};
use crate::{log_line, trace};

/// Maximum number of queued log lines.
pub(crate) const MAX_QUEUED_LOG_LINES: usize = 1_000;

/// Trace records are dropped while this many messages of any kind are queued.
const MAX_QUEUE_FOR_TRACE: usize = 4_096;

/// Maximum bytes in flight on systems without a non-blocking send. Twice as many fit into any
/// system's socket buffers even if the service reads nothing, so sending them does not block.
const MAX_UNCONFIRMED_BYTES: usize = 64 * 1024;

/// Messages on their way to the service.
#[derive(Debug, Default)]
pub(crate) struct Outbox {
    queue: Mutex<OutboxQueue>,
    changed: Condvar,
    /// The socket, for messages that the posting thread can send itself.
    direct_socket: OnceLock<TcpStream>,
}

#[derive(Debug, Default)]
struct OutboxQueue {
    messages: VecDeque<FromMonitor>,
    log_lines: usize,
    dropped: u64,
    /// The remainder of a partly sent frame.
    unsent: Vec<u8>,
    /// Bytes sent since the service last showed that it has read everything.
    unconfirmed_bytes: usize,
    /// A thread has taken a message and not yet written it.
    is_writing: bool,
    /// A thread is waiting in [`Outbox::drain`].
    has_drain_waiter: bool,
    is_closed: bool,
}

impl Outbox {
    /// Posts a message. It is dropped if the connection has ended.
    pub(crate) fn push(&self, message: FromMonitor) {
        trace::on_message(&message);
        let mut queue = lock(&self.queue);
        let is_excess_trace =
            matches!(message, FromMonitor::Trace(_)) && queue.messages.len() >= MAX_QUEUE_FOR_TRACE;
        if queue.is_closed || is_excess_trace {
            return;
        }

        if matches!(message, FromMonitor::Log { .. }) {
            if queue.log_lines >= MAX_QUEUED_LOG_LINES {
                queue.dropped += 1;
                return;
            }
            queue.log_lines += 1;
        }

        queue.messages.push_back(message);
        if let Some(socket) = self.direct_socket.get() {
            self.try_send_direct(socket, queue);
        } else {
            self.changed.notify_all();
        }
    }

    /// Lets posting threads write to `socket` themselves, as long as that does not block.
    pub(crate) fn enable_direct_send(&self, socket: TcpStream) {
        // Called once per monitor.
        let _ = self.direct_socket.set(socket);
    }

    /// Records that the service has responded, and so has read everything sent before the request.
    pub(crate) fn confirm(&self) {
        lock(&self.queue).unconfirmed_bytes = 0;
    }

    /// Sends the only queued message from this thread, as far as the socket accepts it without
    /// blocking; the writer thread sends the rest. A library's thread is delayed by at most one
    /// system call.
    fn try_send_direct(&self, socket: &TcpStream, mut queue: MutexGuard<'_, OutboxQueue>) {
        let is_idle = !queue.is_writing && queue.unsent.is_empty() && queue.messages.len() == 1;
        let frame = match queue.messages.front() {
            Some(message) if is_idle => FRAMES.encode(message).ok(),
            _ => None,
        };
        // Only Linux can send without blocking on a blocking socket.
        let fits = |bytes: usize| {
            cfg!(target_os = "linux")
                || queue.unconfirmed_bytes.saturating_add(bytes) <= MAX_UNCONFIRMED_BYTES
        };
        let Some(mut frame) = frame.filter(|frame| fits(frame.len())) else {
            self.changed.notify_all();
            return;
        };

        if let Some(FromMonitor::Log { .. }) = queue.messages.pop_front() {
            queue.log_lines -= 1;
        }
        queue.is_writing = true;
        drop(queue);

        // The writer thread will hit the same error, and handle it.
        let sent = send_nonblocking(socket, &frame).unwrap_or(0);
        let mut queue = lock(&self.queue);
        queue.is_writing = false;
        queue.unconfirmed_bytes = queue.unconfirmed_bytes.saturating_add(sent);
        queue.unsent = frame.split_off(sent);
        let has_more = !queue.unsent.is_empty() || !queue.messages.is_empty() || queue.dropped > 0;
        if has_more || queue.has_drain_waiter {
            self.changed.notify_all();
        }
    }

    /// Posts a cluster log line of the monitor itself.
    pub(crate) fn log(&self, level: Level, resource: Option<Guid>, text: &str) {
        self.push(log_line::message(level, LogComponent::Rhs, resource, text));
    }

    /// The writer thread: writes until the outbox is closed or the socket fails.
    pub(crate) fn write_to(&self, mut socket: impl Write) {
        while let Some(next) = self.next_write() {
            let (encoded, message) = match next {
                PendingWrite::Remainder(rest) => (Ok(rest), None),
                PendingWrite::Message(message) => (FRAMES.encode(&message), Some(message)),
            };
            let written = encoded.and_then(|bytes| {
                socket.write_all(&bytes).and_then(|()| socket.flush()).map_err(FrameError::Io)?;
                Ok(bytes.len())
            });

            let mut sent = 0;
            match written {
                Ok(bytes) => sent = bytes,
                Err(FrameError::TooLong { bytes, .. }) => {
                    if let Some(message) = message {
                        self.on_oversized_message(message, bytes);
                    }
                }
                Err(
                    FrameError::Truncated { .. } | FrameError::Malformed { .. } | FrameError::Io(_),
                ) => {
                    // The reader of the same socket notices too, and shuts the monitor down.
                    self.close();
                    return;
                }
            }

            // Only now, so that `drain` also waits for the replacement of an oversized message.
            let mut queue = lock(&self.queue);
            queue.is_writing = false;
            queue.unconfirmed_bytes = queue.unconfirmed_bytes.saturating_add(sent);
            drop(queue);
            self.changed.notify_all();
        }
    }

    /// Waits until everything is written, for at most `timeout`.
    pub(crate) fn drain(&self, timeout: Duration) {
        let deadline = Instant::now() + timeout;
        let mut queue = lock(&self.queue);
        queue.has_drain_waiter = true;

        let has_more = |queue: &OutboxQueue| {
            !queue.messages.is_empty()
                || !queue.unsent.is_empty()
                || queue.is_writing
                || queue.dropped > 0
        };
        while !queue.is_closed && has_more(&queue) {
            let Some(remaining) = deadline.checked_duration_since(Instant::now()) else { return };
            queue = self
                .changed
                .wait_timeout(queue, remaining)
                .unwrap_or_else(PoisonError::into_inner)
                .0;
        }
    }

    /// Closes the outbox and discards queued messages.
    pub(crate) fn close(&self) {
        let mut queue = lock(&self.queue);
        queue.is_closed = true;
        queue.messages.clear();
        self.changed.notify_all();
    }

    /// Waits for the next message; `None` when the outbox is closed.
    fn next_write(&self) -> Option<PendingWrite> {
        let mut queue = lock(&self.queue);
        loop {
            if queue.is_closed {
                return None;
            }
            if queue.is_writing {
                // Another thread is sending directly; wait for it.
                queue = self.changed.wait(queue).unwrap_or_else(PoisonError::into_inner);
                continue;
            }

            if !queue.unsent.is_empty() {
                queue.is_writing = true;
                return Some(PendingWrite::Remainder(std::mem::take(&mut queue.unsent)));
            }
            if let Some(message) = queue.messages.pop_front() {
                if matches!(message, FromMonitor::Log { .. }) {
                    queue.log_lines -= 1;
                }
                queue.is_writing = true;
                return Some(PendingWrite::Message(message));
            }

            if queue.dropped > 0 {
                let text = format!(
                    "{} lines were dropped here: they came faster than they could be sent",
                    queue.dropped
                );
                queue.dropped = 0;
                queue.is_writing = true;
                return Some(PendingWrite::Message(FromMonitor::Log {
                    level: Level::Warning,
                    component: LogComponent::Rhs,
                    resource: None,
                    text,
                }));
            }

            queue = self.changed.wait(queue).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Logs an oversized message. An oversized control response is replaced by an error, so that
    /// the caller does not wait forever.
    fn on_oversized_message(&self, message: FromMonitor, bytes: u64) {
        if let FromMonitor::ControlResponse { request, .. } = message {
            self.push(FromMonitor::ControlResponse {
                request,
                code: ERROR_INVALID_DATA,
                output: Vec::new(),
                reason: None,
            });
        }
        self.log(
            Level::Error,
            None,
            &format!("a message of {bytes} bytes exceeds the frame size limit and was not sent"),
        );
    }
}

/// What the writer writes next.
#[derive(Debug)]
enum PendingWrite {
    /// The remainder of a partly sent frame.
    Remainder(Vec<u8>),
    Message(FromMonitor),
}

/// On other systems the write cannot block, because of [`MAX_UNCONFIRMED_BYTES`].
#[cfg(not(unix))]
fn send_nonblocking(mut socket: &TcpStream, bytes: &[u8]) -> std::io::Result<usize> {
    socket.write(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::RequestId;
    use wolfden_api::call::Status;

    fn log_line(number: usize) -> FromMonitor {
        let text = number.to_string();
        FromMonitor::Log {
            level: Level::Information,
            component: LogComponent::Res,
            resource: None,
            text,
        }
    }

    /// Everything that the writer writes before the outbox is closed.
    fn written_messages(outbox: &Outbox) -> Vec<FromMonitor> {
        let mut bytes = Vec::new();
        std::thread::scope(|scope| {
            scope.spawn(|| outbox.write_to(&mut bytes));
            // Closing discards what is not written yet, so only the test runner's limit may end
            // this wait.
            outbox.drain(Duration::from_secs(3_600));
            outbox.close();
        });
        let mut rest = bytes.as_slice();
        std::iter::from_fn(|| FRAMES.read(&mut rest).expect("whole frames")).collect()
    }

    #[test]
    fn log_lines_over_the_limit_are_counted_and_statuses_are_kept() {
        let outbox = Outbox::default();
        (0..MAX_QUEUED_LOG_LINES + 5).for_each(|number| outbox.push(log_line(number)));
        let status =
            FromMonitor::Status { resource: Guid(1), generation: 1, status: Status::Online };
        outbox.push(status.clone());
        let messages = written_messages(&outbox);
        assert_eq!(
            messages[..MAX_QUEUED_LOG_LINES]
                .iter()
                .filter(|message| matches!(message, FromMonitor::Log { .. }))
                .count(),
            MAX_QUEUED_LOG_LINES
        );
        assert_eq!(messages[MAX_QUEUED_LOG_LINES], status);
        let FromMonitor::Log { text, .. } = &messages[MAX_QUEUED_LOG_LINES + 1] else {
            panic!("the last message is the log line about dropped lines")
        };
        assert!(text.starts_with("5 lines were dropped"), "{text}");
    }

    #[test]
    fn oversized_control_response_is_replaced_by_an_error() {
        let outbox = Outbox::default();
        let output = vec![0; FRAMES.limit as usize];
        outbox.push(FromMonitor::ControlResponse {
            request: RequestId(3),
            code: 0,
            output,
            reason: None,
        });
        let messages = written_messages(&outbox);
        assert_eq!(
            messages[0],
            FromMonitor::ControlResponse {
                request: RequestId(3),
                code: ERROR_INVALID_DATA,
                output: Vec::new(),
                reason: None
            }
        );
    }

    #[test]
    fn closed_outbox_drops_messages() {
        let outbox = Outbox::default();
        outbox.close();
        outbox.push(log_line(1));
        outbox.drain(Duration::from_secs(10));
        assert!(lock(&outbox.queue).messages.is_empty());
    }
}
