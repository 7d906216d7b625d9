//! MS-CMRP methods on the cluster registry.

use msrpc::ndr::{Bytes, FileTime, Handle};
use resapi_sys_mock::abi::{REG_CREATED_NEW_KEY, REG_OPENED_EXISTING_KEY};
use wolfden_api::Operation;
use wolfden_api::codes::win32::{
    ERROR_INSUFFICIENT_BUFFER, ERROR_INVALID_HANDLE, ERROR_INVALID_PARAMETER,
    ERROR_INVALID_SECURITY_DESCR, ERROR_MORE_DATA, ERROR_NO_MORE_ITEMS, ERROR_SUCCESS,
    RPC_S_CALL_FAILED,
};
use wolfden_api::rpc::{RegCommand, RegKey, RegValue, Request, Response, batch};

use super::super::ndr_structures::{SecurityAttributes, SecurityDescriptor};
use super::{CallResult, Dispatcher, HandleTarget, RPC_S_OK, opnum};

/// Upper bound on the zero-padded output buffer, whatever size the client requests.
const MAX_BUFFER_BYTES: u32 = 1 << 20;
/// The index of the failed command that is reported when no particular command of a batch failed.
const NO_FAILED_COMMAND: i32 = -1;

impl Dispatcher {
    pub(super) fn key_path(&self, handle: Handle) -> Result<String, u32> {
        match self.lock_handles().get(&handle) {
            Some(HandleTarget::Key(path)) => Ok(path.clone()),
            _ => Err(ERROR_INVALID_HANDLE),
        }
    }

    fn subkey_path(&self, base: Handle, name: &str) -> Result<String, u32> {
        self.key_path(base).map(|base| join_path(&base, name))
    }

    fn read_key(&self, handle: Handle) -> Result<RegKey, u32> {
        match self.send_request(&Request::ReadKey { path: self.key_path(handle)? })? {
            Response::Key(key) => Ok(key),
            _ => Err(RPC_S_CALL_FAILED),
        }
    }

    /// Applies one batch command to a key. Commands that need no `value` pass an empty value of
    /// type 0. Returns `rpc_status` and the Win32 code.
    fn change_key(
        &self,
        handle: Handle,
        command: u32,
        name: String,
        value: RegValue,
    ) -> (u32, u32) {
        let changed = self.key_path(handle).and_then(|base| {
            match self.send_request(&Request::RegistryBatch {
                base,
                commands: vec![RegCommand { command, name, value }],
            })? {
                Response::BatchFailed { code, .. } => Err(code),
                _ => Ok(()),
            }
        });
        (RPC_S_OK, changed.err().unwrap_or(ERROR_SUCCESS))
    }

    /// Creates a key unless it exists, and stores its security descriptor if one is given. Returns
    /// the disposition and the path.
    fn create_key(
        &self,
        base: Handle,
        name: String,
        security: Option<SecurityAttributes>,
    ) -> Result<(u32, String), u32> {
        let path = self.subkey_path(base, &name)?;
        let descriptor = match security {
            Some(SecurityAttributes(descriptor)) if descriptor.bytes.is_some() => {
                Some(descriptor.into_valid_bytes().ok_or(ERROR_INVALID_SECURITY_DESCR)?)
            }
            _ => None,
        };

        let is_new = self.send_request(&Request::ReadKey { path: path.clone() }).is_err();
        let (_, code) = self.change_key(
            base,
            RegCommand::CREATE_KEY,
            name,
            RegValue { kind: 0, bytes: Vec::new() },
        );
        if code != ERROR_SUCCESS {
            return Err(code);
        }

        if let Some(descriptor) = descriptor {
            self.session.set_key_security(&path, descriptor)?;
        }
        Ok((if is_new { REG_CREATED_NEW_KEY } else { REG_OPENED_EXISTING_KEY }, path))
    }

    /// Dispatches the methods that open, create, enumerate, describe and delete keys. `stub` holds
    /// the encoded input parameters. Returns `None` if `opnum` is not one of these methods.
    pub(super) fn call_registry_key(&mut self, opnum: u16, stub: &[u8]) -> Option<CallResult> {
        Some(match opnum {
            opnum::GET_ROOT_KEY => self.invoke(stub, |this, (_access,): (u32,)| {
                (ERROR_SUCCESS, RPC_S_OK, this.open_handle(HandleTarget::Key(String::new())))
            }),
            opnum::CREATE_KEY => self.invoke(
                stub,
                |this, params: (Handle, String, u32, u32, Option<SecurityAttributes>)| {
                    let (base, name, _options, _access, security) = params;
                    match this.create_key(base, name, security) {
                        Ok((disposition, path)) => (
                            disposition,
                            ERROR_SUCCESS,
                            RPC_S_OK,
                            this.open_handle(HandleTarget::Key(path)),
                        ),
                        Err(code) => (0, code, RPC_S_OK, Handle::default()),
                    }
                },
            ),
            opnum::OPEN_KEY => {
                self.invoke(stub, |this, (base, name, _access): (Handle, String, u32)| {
                    let path = this.subkey_path(base, &name);
                    let existing_path = path.and_then(|path| {
                        this.send_request(&Request::ReadKey { path: path.clone() }).map(|_| path)
                    });
                    match existing_path {
                        Ok(path) => {
                            (ERROR_SUCCESS, RPC_S_OK, this.open_handle(HandleTarget::Key(path)))
                        }
                        Err(code) => (code, RPC_S_OK, Handle::default()),
                    }
                })
            }
            opnum::ENUM_KEY => self.invoke(stub, |this, (key, index): (Handle, u32)| {
                let position = usize::try_from(index).unwrap_or(usize::MAX);
                let subkey = this
                    .read_key(key)
                    .and_then(|key| key.subkeys.get(position).cloned().ok_or(ERROR_NO_MORE_ITEMS));
                match subkey {
                    Ok((name, time)) => (Some(name), FileTime(time), RPC_S_OK, ERROR_SUCCESS),
                    Err(code) => (None, FileTime(0), RPC_S_OK, code),
                }
            }),
            opnum::DELETE_KEY => self.invoke(stub, |this, (key, name): (Handle, String)| {
                this.change_key(
                    key,
                    RegCommand::DELETE_ONE_KEY,
                    name,
                    RegValue { kind: 0, bytes: Vec::new() },
                )
            }),
            opnum::QUERY_INFO_KEY => {
                self.invoke(stub, |this, (handle,)| match this.read_key(handle) {
                    Ok(key) => {
                        let security = this
                            .key_path(handle)
                            .and_then(|path| this.session.key_security(&path))
                            .unwrap_or_default();
                        let size = u32::try_from(security.len()).unwrap_or(0);
                        (key_info(&key), size, FileTime(key.last_write), RPC_S_OK, ERROR_SUCCESS)
                    }
                    Err(code) => ((0, 0, 0, 0, 0), 0, FileTime(0), RPC_S_OK, code),
                })
            }
            _ => return None,
        })
    }

    /// Dispatches the methods on the values of a key.
    pub(super) fn call_registry_value(&mut self, opnum: u16, stub: &[u8]) -> Option<CallResult> {
        Some(match opnum {
            opnum::SET_VALUE => self.invoke(
                stub,
                |this, (key, name, kind, bytes, _): (Handle, String, u32, Bytes, u32)| {
                    this.change_key(
                        key,
                        RegCommand::SET_VALUE,
                        name,
                        RegValue { kind, bytes: bytes.0 },
                    )
                },
            ),
            opnum::DELETE_VALUE => self.invoke(stub, |this, (key, name): (Handle, String)| {
                let path = this.key_path(key);
                this.execute(path.map(|key| Operation::DeleteRegistryValue { key, name }))
            }),
            // The output array always has the requested size, even on failure.
            opnum::QUERY_VALUE => {
                self.invoke(stub, |this, (key, name, buffer_size): (Handle, String, u32)| {
                    let response = this
                        .key_path(key)
                        .and_then(|path| this.send_request(&Request::ReadValue { path, name }));
                    let (kind, mut bytes, size, code) = match response {
                        Ok(Response::Value(RegValue { kind, bytes })) => {
                            match u32::try_from(bytes.len()).unwrap_or(u32::MAX) {
                                size if size > buffer_size => {
                                    (kind, Vec::new(), size, ERROR_MORE_DATA)
                                }
                                size => (kind, bytes, size, ERROR_SUCCESS),
                            }
                        }
                        response => (0, Vec::new(), 0, response.err().unwrap_or(RPC_S_CALL_FAILED)),
                    };

                    bytes
                        .resize(usize::try_from(buffer_size.min(MAX_BUFFER_BYTES)).unwrap_or(0), 0);
                    (kind, Bytes(bytes), size, RPC_S_OK, code)
                })
            }
            opnum::ENUM_VALUE => {
                self.invoke(stub, |this, (key, index, buffer_size): (Handle, u32, u32)| {
                    let position = usize::try_from(index).unwrap_or(usize::MAX);
                    let value = this.read_key(key).and_then(|key| {
                        key.values.get(position).cloned().ok_or(ERROR_NO_MORE_ITEMS)
                    });

                    match value {
                        Ok((name, RegValue { kind, bytes })) => {
                            let size = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
                            let (bytes, used, code) = if size > buffer_size {
                                (Vec::new(), 0, ERROR_MORE_DATA)
                            } else {
                                (bytes, size, ERROR_SUCCESS)
                            };
                            (Some(name), kind, Bytes(bytes), used, size, RPC_S_OK, code)
                        }
                        Err(code) => (None, 0, Bytes(Vec::new()), 0, 0, RPC_S_OK, code),
                    }
                })
            }
            _ => return None,
        })
    }

    /// Dispatches the methods that read and write a key's security descriptor. Both transfer the
    /// whole descriptor, whichever parts the client selects.
    pub(super) fn call_key_security(&mut self, opnum: u16, stub: &[u8]) -> Option<CallResult> {
        Some(match opnum {
            opnum::SET_KEY_SECURITY => self.invoke(
                stub,
                |this, (key, _security_info, input): (Handle, u32, SecurityDescriptor)| {
                    let descriptor = input.into_valid_bytes().ok_or(ERROR_INVALID_PARAMETER);
                    let set = this
                        .key_path(key)
                        .and_then(|path| this.session.set_key_security(&path, descriptor?));
                    (RPC_S_OK, set.err().unwrap_or(ERROR_SUCCESS))
                },
            ),
            opnum::GET_KEY_SECURITY => self.invoke(
                stub,
                |this, (key, _security_info, input): (Handle, u32, SecurityDescriptor)| {
                    let stored =
                        this.key_path(key).and_then(|path| this.session.key_security(&path));
                    match stored {
                        Ok(stored) => match u32::try_from(stored.len()).unwrap_or(u32::MAX) {
                            size if size > input.size => (
                                SecurityDescriptor { bytes: None, size },
                                RPC_S_OK,
                                ERROR_INSUFFICIENT_BUFFER,
                            ),
                            _ => (
                                SecurityDescriptor { bytes: Some(stored), size: input.size },
                                RPC_S_OK,
                                ERROR_SUCCESS,
                            ),
                        },
                        Err(code) => (SecurityDescriptor { bytes: None, size: 0 }, RPC_S_OK, code),
                    }
                },
            ),
            _ => return None,
        })
    }

    /// Dispatches the methods that execute a batch of writes or reads. `stub` holds the encoded
    /// input parameters. Returns `None` if `opnum` is not one of these methods.
    pub(super) fn call_registry_batch(&mut self, opnum: u16, stub: &[u8]) -> Option<CallResult> {
        Some(match opnum {
            // An atomic batch; returns the number of the command that failed, counted from 1.
            opnum::EXECUTE_BATCH => {
                self.invoke(stub, |this, (key, _, batch): (Handle, u32, Bytes)| {
                    let commands = batch::parse(&batch.0)
                        .map_err(|_| (NO_FAILED_COMMAND, ERROR_INVALID_PARAMETER));
                    let base = this.key_path(key).map_err(|code| (NO_FAILED_COMMAND, code));
                    let changed =
                        base.and_then(|base| this.session.apply_registry_batch(base, commands?));

                    let (failed, code) =
                        changed.err().unwrap_or((NO_FAILED_COMMAND, ERROR_SUCCESS));
                    (if failed == NO_FAILED_COMMAND { failed } else { failed + 1 }, RPC_S_OK, code)
                })
            }
            opnum::EXECUTE_READ_BATCH => self
                .invoke(stub, |this, (key, _, batch): (Handle, u32, Bytes)| {
                    this.read_batch(key, &batch)
                }),
            opnum::EXECUTE_READ_BATCH_EX => {
                self.invoke(stub, |this, (key, _, batch, _flags): (Handle, u32, Bytes, u32)| {
                    this.read_batch(key, &batch)
                })
            }
            _ => return None,
        })
    }
}

/// Size, bytes, `rpc_status` and code.
type ReadBatchResult = (u32, Option<Bytes>, u32, u32);

impl Dispatcher {
    /// Reads several values atomically. Each result replaces its command in the batch.
    fn read_batch(&self, key: Handle, batch: &Bytes) -> ReadBatchResult {
        let read = || {
            let base = self.key_path(key)?;
            let mut commands = batch::parse(&batch.0).map_err(|_| ERROR_INVALID_PARAMETER)?;

            let mut path = base.clone();
            let mut reads = Vec::new();
            for command in &commands {
                match command.command {
                    RegCommand::READ_KEY => {
                        path = join_path(&base, &command.name);
                        reads.push((path.clone(), None));
                    }
                    RegCommand::READ_VALUE => {
                        reads.push((path.clone(), Some(command.name.clone())))
                    }
                    _ => return Err(ERROR_INVALID_PARAMETER),
                }
            }

            let Response::Values(values) = self.send_request(&Request::ReadMany(reads))? else {
                return Err(RPC_S_CALL_FAILED);
            };
            for (command, result) in commands.iter_mut().zip(values) {
                match result {
                    Ok(Some(value)) => command.value = value,
                    Ok(None) => {}
                    Err(code) => {
                        // A failed read carries its Win32 code in place of the value's type.
                        command.command = RegCommand::READ_ERROR;
                        command.value = RegValue { kind: code, bytes: Vec::new() };
                    }
                }
            }
            Ok(batch::build(&commands))
        };

        match read() {
            Ok(bytes) => (
                u32::try_from(bytes.len()).unwrap_or(u32::MAX),
                Some(Bytes(bytes)),
                RPC_S_OK,
                ERROR_SUCCESS,
            ),
            Err(code) => (0, None, RPC_S_OK, code),
        }
    }
}

/// The path of `name` below `base`. Either may be empty.
fn join_path(base: &str, name: &str) -> String {
    let separator = if base.is_empty() || name.is_empty() { "" } else { "\\" };
    format!("{base}{separator}{name}")
}

/// Number of subkeys and length of their longest name, number of values, length of their longest
/// name and data.
fn key_info(key: &RegKey) -> (u32, u32, u32, u32, u32) {
    let to_u32 = |length: usize| u32::try_from(length).unwrap_or(u32::MAX);
    let utf16_len = |name: &String| to_u32(name.encode_utf16().count());
    (
        to_u32(key.subkeys.len()),
        key.subkeys.iter().map(|(name, _)| utf16_len(name)).max().unwrap_or(0),
        to_u32(key.values.len()),
        key.values.iter().map(|(name, _)| utf16_len(name)).max().unwrap_or(0),
        key.values.iter().map(|(_, value)| to_u32(value.bytes.len())).max().unwrap_or(0),
    )
}
