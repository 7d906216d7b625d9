//! Cluster registry batches (reference 06.4): atomic changes, batched reads, and notifications that
//! deliver other clients' changes in the same form.

use std::collections::VecDeque;
use std::sync::{Arc, Condvar, Mutex, PoisonError};

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{
    check_non_null, read_bytes, read_optional_string, read_string, write_out,
};
use resapi_sys_mock::exports;
use resapi_sys_mock::wide;
use wolfden_api::codes::win32::*;
use wolfden_api::rpc::{KeyChange, RegCommand, RegValue, Request, Response};

use crate::handles::{self, HandleTarget, OpenKey, insert};
use crate::notify_port;
use crate::registry::{KEY_QUERY_VALUE, KEY_SET_VALUE, command, empty_value};

/// Maximum number of commands in a batch.
const MAX_COMMANDS: usize = 10_000;
/// Maximum number of notifications queued in a port.
const MAX_NOTIFICATIONS: usize = 10_000;
/// Flag of ClusterRegCloseBatchEx: commit the batch.
const CLOSE_FLAG_COMMIT: u32 = 1;

/// A batch of changes under construction.
pub(crate) struct Batch {
    key: Arc<OpenKey>,
    commands: Vec<RegCommand>,
}

/// A batch of reads under construction.
pub(crate) struct ReadBatch {
    key: Arc<OpenKey>,
    /// Subkey, and value or `None` for the key itself.
    reads: Vec<(String, Option<String>)>,
}

/// One command of a reply or notification. Pointers into it stay valid until that is closed.
struct BatchEntry {
    command: u32,
    kind: u32,
    /// The command's key or value name. In a read batch reply, this is always the subkey.
    name: Vec<u16>,
    /// Set only in a read batch reply.
    value_name: Option<Vec<u16>>,
    bytes: Vec<u8>,
}

/// The results of a read batch.
pub(crate) struct ReadBatchReply {
    entries: Vec<BatchEntry>,
    cursor: Mutex<usize>,
}

/// One update of the registry, as a list of commands.
pub(crate) struct Notification {
    entries: Vec<BatchEntry>,
    cursor: Mutex<usize>,
}

/// Queues notifications of the changes below a key.
pub(crate) struct BatchPort {
    pub(crate) key: Arc<OpenKey>,
    queue: Mutex<Queue>,
    ready: Condvar,
}

#[derive(Default)]
struct Queue {
    pending: VecDeque<Vec<BatchEntry>>,
    is_closed: bool,
}

impl BatchPort {
    /// Queues the changes of one update that are below this port's key.
    pub(crate) fn enqueue(&self, changes: &[KeyChange]) {
        let entries: Vec<BatchEntry> = changes
            .iter()
            .flat_map(|change| change.to_commands_under(&self.key.path))
            .map(BatchEntry::from_command)
            .collect();
        if entries.is_empty() {
            return;
        }

        let mut queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        if queue.pending.len() < MAX_NOTIFICATIONS {
            queue.pending.push_back(entries);
        }
        self.ready.notify_all();
    }

    fn wait(&self) -> Result<Vec<BatchEntry>, u32> {
        let mut queue = self.queue.lock().unwrap_or_else(PoisonError::into_inner);
        loop {
            if let Some(entries) = queue.pending.pop_front() {
                return Ok(entries);
            }
            if queue.is_closed {
                return Err(ERROR_INVALID_HANDLE);
            }
            queue = self.ready.wait(queue).unwrap_or_else(PoisonError::into_inner);
        }
    }

    fn close(&self) {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner).is_closed = true;
        self.ready.notify_all();
    }
}

impl BatchEntry {
    fn from_command(command: RegCommand) -> BatchEntry {
        let RegCommand { command, name, value } = command;
        let name = wide::to_units(&name);
        BatchEntry { command, kind: value.kind, name, value_name: None, bytes: value.bytes }
    }
}

/// The entry at the cursor, which then advances.
fn next_entry<'a>(entries: &'a [BatchEntry], next: &Mutex<usize>) -> Result<&'a BatchEntry, u32> {
    let mut next = next.lock().unwrap_or_else(PoisonError::into_inner);
    let entry = entries.get(*next).ok_or(ERROR_NO_MORE_ITEMS)?;
    *next += 1;
    Ok(entry)
}

fn data_ptr(entry: &BatchEntry) -> *const u8 {
    if entry.bytes.is_empty() { std::ptr::null() } else { entry.bytes.as_ptr() }
}

exports! {
    EXPORTS;

    fn ClusterRegCreateBatch(key: HKEY, result: *mut HREGBATCH) -> Long {
        let key = handles::key(key)?;
        check_non_null(result)?;
        key.check_access(KEY_SET_VALUE)?;
        let batch = Batch { key, commands: Vec::new() };
        write_out(result, insert(HandleTarget::Batch(Arc::new(Mutex::new(batch)))));
        Ok(())
    }

    fn ClusterRegBatchAddCommand(
        batch: HREGBATCH,
        command_id: i32,
        name: LPCWSTR,
        options: DWORD,
        data: *const core::ffi::c_void,
        size: DWORD,
    ) -> Long {
        let batch = handles::batch(batch)?;
        let command_id = command_id as u32;
        let (has_value, needs_name) = match command_id {
            CLUSREG_SET_VALUE
            | CLUSREG_CONDITION_IS_EQUAL
            | CLUSREG_CONDITION_IS_NOT_EQUAL
            | CLUSREG_CONDITION_IS_GREATER_THAN
            | CLUSREG_CONDITION_IS_LESS_THAN => (true, false),
            CLUSREG_CREATE_KEY
            | CLUSREG_DELETE_KEY
            | CLUSREG_CONDITION_KEY_EXISTS
            | CLUSREG_CONDITION_KEY_NOT_EXISTS => (false, true),
            CLUSREG_DELETE_VALUE | CLUSREG_CONDITION_EXISTS | CLUSREG_CONDITION_NOT_EXISTS => {
                (false, false)
            }
            _ => return Err(ERROR_INVALID_PARAMETER),
        };
        if needs_name && name.is_null() {
            return Err(ERROR_INVALID_PARAMETER);
        }

        let value = if has_value {
            RegValue { kind: options, bytes: read_bytes(data.cast(), size)?.to_vec() }
        } else {
            empty_value()
        };

        let mut batch = batch.lock().unwrap_or_else(PoisonError::into_inner);
        if batch.commands.len() >= MAX_COMMANDS {
            return Err(ERROR_NOT_ENOUGH_MEMORY);
        }
        batch.commands.push(command(command_id, read_optional_string(name), value));
        Ok(())
    }

    fn ClusterRegCloseBatch(batch: HREGBATCH, commit: BOOL, failed_index: *mut i32) -> Long {
        close_batch(batch, commit != 0, failed_index)
    }

    fn ClusterRegCloseBatchEx(batch: HREGBATCH, flags: DWORD, failed_index: *mut i32) -> Long {
        close_batch(batch, flags & CLOSE_FLAG_COMMIT != 0, failed_index)
    }

    fn ClusterRegCreateReadBatch(key: HKEY, result: *mut HREGREADBATCH) -> Long {
        let key = handles::key(key)?;
        check_non_null(result)?;
        key.check_access(KEY_QUERY_VALUE)?;
        let batch = ReadBatch { key, reads: Vec::new() };
        write_out(result, insert(HandleTarget::ReadBatch(Arc::new(Mutex::new(batch)))));
        Ok(())
    }

    fn ClusterRegReadBatchAddCommand(
        batch: HREGREADBATCH,
        sub_key: LPCWSTR,
        value: LPCWSTR,
    ) -> Long {
        let batch = handles::read_batch(batch)?;
        let sub_key = read_string(sub_key)?;
        let mut batch = batch.lock().unwrap_or_else(PoisonError::into_inner);
        if batch.reads.len() >= MAX_COMMANDS {
            return Err(ERROR_NOT_ENOUGH_MEMORY);
        }
        batch.reads.push((sub_key, wide::read(value)));
        Ok(())
    }

    fn ClusterRegCloseReadBatch(batch: HREGREADBATCH, reply: *mut HREGREADBATCHREPLY) -> Long {
        execute_read_batch(batch, reply)
    }

    fn ClusterRegCloseReadBatchEx(
        batch: HREGREADBATCH,
        _flags: DWORD,
        reply: *mut HREGREADBATCHREPLY,
    ) -> Long {
        execute_read_batch(batch, reply)
    }

    fn ClusterRegReadBatchReplyNextCommand(
        reply: HREGREADBATCHREPLY,
        target: *mut CLUSTER_READ_BATCH_COMMAND,
    ) -> Long {
        let reply = handles::reply(reply)?;
        check_non_null(target)?;
        let entry = next_entry(&reply.entries, &reply.cursor)?;
        let value_name = entry.value_name.as_ref().map_or(std::ptr::null(), |name| name.as_ptr());

        write_out(
            target,
            CLUSTER_READ_BATCH_COMMAND {
                Command: entry.command as i32,
                dwOptions: entry.kind,
                wzSubkeyName: entry.name.as_ptr(),
                wzValueName: value_name,
                lpData: data_ptr(entry),
                cbData: entry.bytes.len() as u32,
            },
        );
        Ok(())
    }

    fn ClusterRegCloseReadBatchReply(reply: HREGREADBATCHREPLY) -> Long {
        handles::close_reply(reply).map(drop)
    }

    fn ClusterRegCreateBatchNotifyPort(key: HKEY, result: *mut HREGBATCHPORT) -> Long {
        let key = handles::key(key)?;
        check_non_null(result)?;
        let batch_port =
            Arc::new(BatchPort { key, queue: Mutex::default(), ready: Condvar::new() });
        notify_port::watch_keys(&batch_port)?;
        write_out(result, insert(HandleTarget::BatchPort(batch_port)));
        Ok(())
    }

    fn ClusterRegGetBatchNotification(
        port: HREGBATCHPORT,
        result: *mut HREGBATCHNOTIFICATION,
    ) -> Long {
        let port = handles::batch_port(port)?;
        check_non_null(result)?;
        let entries = port.wait()?;
        let notification = Notification { entries, cursor: Mutex::new(0) };
        write_out(result, insert(HandleTarget::Notification(Arc::new(notification))));
        Ok(())
    }

    fn ClusterRegBatchReadCommand(
        notification: HREGBATCHNOTIFICATION,
        target: *mut CLUSTER_BATCH_COMMAND,
    ) -> Long {
        let notification = handles::notification(notification)?;
        check_non_null(target)?;
        let entry = next_entry(&notification.entries, &notification.cursor)?;

        write_out(
            target,
            CLUSTER_BATCH_COMMAND {
                Command: entry.command as i32,
                dwOptions: entry.kind,
                wzName: entry.name.as_ptr(),
                lpData: data_ptr(entry),
                cbData: entry.bytes.len() as u32,
            },
        );
        Ok(())
    }

    fn ClusterRegBatchCloseNotification(notification: HREGBATCHNOTIFICATION) -> Long {
        handles::close_notification(notification).map(drop)
    }

    fn ClusterRegCloseBatchNotifyPort(port: HREGBATCHPORT) -> Long {
        handles::close_batch_port(port)?.close();
        Ok(())
    }
}

/// Commits or discards a batch. The handle is closed either way.
///
/// # Safety
/// `failed_index` is NULL or writable.
unsafe fn close_batch(batch: HANDLE, commit: bool, failed_index: *mut i32) -> Result<(), u32> {
    let batch = handles::close_batch(batch)?;
    let mut batch = batch.lock().unwrap_or_else(PoisonError::into_inner);
    let commands = std::mem::take(&mut batch.commands);
    // SAFETY: the caller's promise.
    unsafe { write_out(failed_index, -1) };
    if !commit || commands.is_empty() {
        return Ok(());
    }

    batch.key.session.apply_registry_batch(batch.key.path.clone(), commands).map_err(
        |(index, code)| {
            // SAFETY: the caller's promise.
            unsafe { write_out(failed_index, index) };
            code
        },
    )
}

/// Executes all reads of a batch in one request.
///
/// # Safety
/// `reply` is NULL or writable.
unsafe fn execute_read_batch(batch: HANDLE, reply: *mut HANDLE) -> Result<(), u32> {
    check_non_null(reply)?;
    let batch = handles::close_read_batch(batch)?;
    let batch = batch.lock().unwrap_or_else(PoisonError::into_inner);

    let mut reads = Vec::new();
    for (sub_key, value) in &batch.reads {
        reads.push((batch.key.subkey_path(sub_key)?, value.clone()));
    }
    let Response::Values(results) = batch.key.session.request(&Request::ReadMany(reads))? else {
        return Err(RPC_S_CALL_FAILED);
    };

    let entries = batch.reads.iter().zip(results).map(|((sub_key, value_name), result)| {
        let (command, kind, bytes) = match result {
            Ok(Some(value)) => (CLUSREG_READ_VALUE, value.kind, value.bytes),
            Ok(None) => (CLUSREG_READ_KEY, 0, Vec::new()),
            Err(code) => (CLUSREG_READ_ERROR, 0, code.to_le_bytes().to_vec()),
        };
        BatchEntry {
            command,
            kind,
            name: wide::to_units(sub_key),
            value_name: value_name.as_deref().map(wide::to_units),
            bytes,
        }
    });

    let batch_reply = ReadBatchReply { entries: entries.collect(), cursor: Mutex::new(0) };
    // SAFETY: the caller's promise.
    unsafe { write_out(reply, insert(HandleTarget::Reply(Arc::new(batch_reply)))) };
    Ok(())
}
