//! Cluster API queries shared by libclusapi and third-party clients.

use resapi_sys_mock::abi::{CLUSREG_CREATE_KEY, CLUSREG_SET_VALUE, REG_BINARY, REG_NONE};
use resapi_sys_mock::property_list;
use wolfden_api::codes::control::{
    CLUSCTL_GROUP_GET_COMMON_PROPERTIES, CLUSCTL_GROUP_GET_RO_COMMON_PROPERTIES,
    CLUSCTL_RESOURCE_GET_COMMON_PROPERTIES, CLUSCTL_RESOURCE_GET_RO_COMMON_PROPERTIES,
};
use wolfden_api::codes::win32::{
    ERROR_CLUSTER_CANNOT_RETURN_PROPERTIES, ERROR_FILE_NOT_FOUND, ERROR_SUCCESS, RPC_S_CALL_FAILED,
};
use wolfden_api::rpc::{Kind, Object, RegCommand, RegValue, Request, Response};

use crate::session::Session;

/// Where security descriptors of keys are kept: values named by the path of their key.
const SECURITY_KEY: &str = "KeySecurity";
/// What a key without a descriptor of its own has: owner and group Administrators; full control for
/// Administrators and SYSTEM, reading for everybody (reference 06.8).
const DEFAULT_SECURITY: &str = concat!(
    "0100048014000000240000000000000034000000", // self-relative, with a discretionary list
    "01020000000000052000000020020000",         // Administrators
    "01020000000000052000000020020000",         // Administrators
    "0200480003000000",                         // three entries
    "000018003f000f0001020000000000052000000020020000",
    "000014003f000f00010100000000000512000000",
    "0000140019000200010100000000000100000000"
);

/// The names of common properties that come with each object of a list; `*` stands for all of them.
#[derive(Clone, Debug, Default)]
pub struct PropertySelection {
    /// Writable properties.
    pub common: Vec<String>,
    /// Read-only properties.
    pub read_only: Vec<String>,
}

impl Session {
    /// Changes the cluster registry atomically.
    ///
    /// # Errors
    /// The index of the refused command (-1 if not attributable to one) and the Win32 code.
    pub fn apply_registry_batch(
        &self,
        base: String,
        commands: Vec<RegCommand>,
    ) -> Result<(), (i32, u32)> {
        match self.request(&Request::RegistryBatch { base, commands }) {
            Ok(Response::BatchFailed { failed_index: failed, code }) => Err((failed, code)),
            Ok(_) => Ok(()),
            Err(code) => Err((-1, code)),
        }
    }

    /// The self-relative security descriptor of a key of the cluster registry: the one that was
    /// set, or the default.
    ///
    /// # Errors
    /// The Win32 code.
    pub fn key_security(&self, path: &str) -> Result<Vec<u8>, u32> {
        match self.request(&Request::ReadValue {
            path: SECURITY_KEY.into(),
            name: security_value_name(path),
        }) {
            Ok(Response::Value(value)) => Ok(value.bytes),
            Ok(_) => Err(RPC_S_CALL_FAILED),
            Err(ERROR_FILE_NOT_FOUND) => Ok(default_security()),
            Err(code) => Err(code),
        }
    }

    /// Stores a key's security descriptor. It is not enforced.
    ///
    /// # Errors
    /// The Win32 code.
    pub fn set_key_security(&self, path: &str, descriptor: Vec<u8>) -> Result<(), u32> {
        let create = RegCommand {
            command: CLUSREG_CREATE_KEY,
            name: SECURITY_KEY.into(),
            value: RegValue { kind: REG_NONE, bytes: Vec::new() },
        };
        let value = RegValue { kind: REG_BINARY, bytes: descriptor };
        let set = RegCommand { command: CLUSREG_SET_VALUE, name: security_value_name(path), value };
        self.apply_registry_batch(String::new(), vec![create, set]).map_err(|(_, code)| code)
    }

    /// The interfaces of a node on a network; an empty name stands for all.
    ///
    /// # Errors
    /// The Win32 code, also when there is no node or network of that name.
    pub fn interfaces(&self, node: &str, network: &str) -> Result<Vec<Object>, u32> {
        let resolve_id = |kind: Kind, name: &str| {
            if name.is_empty() {
                return Ok(None);
            }
            match self.request(&Request::Find { kind, name: name.to_owned() })? {
                Response::Object(object) => Ok(Some(object.id.id)),
                _ => Err(RPC_S_CALL_FAILED),
            }
        };

        let node = resolve_id(Kind::Node, node)?;
        let network = resolve_id(Kind::Network, network)?;
        let Response::Objects(interfaces) = self.request(&Request::List(Kind::NetInterface))?
        else {
            return Err(RPC_S_CALL_FAILED);
        };

        // For an interface, `parent` is the id of its node and `type_name` the id of its network.
        let matches_filter = |filter: &Option<String>, actual: &str| {
            filter.as_ref().is_none_or(|id| wolfden_api::names::same(id, actual))
        };
        Ok(interfaces
            .into_iter()
            .filter(|interface| {
                matches_filter(&node, &interface.parent)
                    && matches_filter(&network, &interface.type_name)
            })
            .collect())
    }

    /// The requested common properties of a group or resource, as two property lists; `None` if not
    /// requested.
    ///
    /// # Errors
    /// The Win32 code.
    pub fn common_properties(
        &self,
        object: &Object,
        selection: &PropertySelection,
    ) -> Result<[Option<Vec<u8>>; 2], u32> {
        let (get_common, get_read_only) = if object.id.kind == Kind::Group {
            (CLUSCTL_GROUP_GET_COMMON_PROPERTIES, CLUSCTL_GROUP_GET_RO_COMMON_PROPERTIES)
        } else {
            (CLUSCTL_RESOURCE_GET_COMMON_PROPERTIES, CLUSCTL_RESOURCE_GET_RO_COMMON_PROPERTIES)
        };

        let list = |names: &[String], code: u32| {
            if names.is_empty() {
                return Ok(None);
            }
            let request = Request::Control {
                target: object.id.clone(),
                host: None,
                code,
                input: Vec::new(),
                as_user: false,
            };
            let Response::ControlResult { code: ERROR_SUCCESS, output } = self.request(&request)?
            else {
                return Err(ERROR_CLUSTER_CANNOT_RETURN_PROPERTIES);
            };

            let properties = property_list::parse(&output).map_err(|error| error.win32())?;
            let is_wanted = |name: &str| {
                names.iter().any(|entry| entry == "*" || wolfden_api::names::same(entry, name))
            };
            let selected = properties.iter().filter(|entry| is_wanted(&entry.name));
            Ok(Some(property_list::build(
                selected.filter_map(|entry| Some((entry.name.clone(), entry.value().ok()?))),
            )))
        };

        Ok([list(&selection.common, get_common)?, list(&selection.read_only, get_read_only)?])
    }
}

/// The name of the value that stores a key's descriptor: its path, or `.` for the root.
fn security_value_name(path: &str) -> String {
    if path.is_empty() { ".".to_owned() } else { path.to_owned() }
}

/// A key's default security descriptor.
#[must_use]
pub fn default_security() -> Vec<u8> {
    hex::decode(DEFAULT_SECURITY).expect("the constant is hexadecimal")
}
