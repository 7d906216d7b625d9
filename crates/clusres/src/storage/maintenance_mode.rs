//! The maintenance mode of a disk: its private property, and the buffers of its control codes
//! (reference 05.5).

use resapi::codes::win32;
use resapi::sys::abi::{ClusterResourceOffline, ClusterResourceOnline};
use resapi::{Context, Error, Result, Value};

/// The private property that holds the mode.
pub(crate) const PROPERTY: &str = "MaintenanceMode";

/// MAINTENANCE_MODE_V2_SIG: marks a CLUS_MAINTENANCE_MODE_INFOEX.
const EXTENDED_SIGNATURE: u32 = 0xABBA_F00F;

/// MAINTENANCE_MODE_TYPE_ENUM, or none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MaintenanceMode {
    Off = 0,
    DisableIsAliveCheck = 1,
    OfflineResource = 2,
    UnclusterResource = 3,
}

impl MaintenanceMode {
    /// The mode in the cluster registry now. `cluster apply` writes it there without telling the
    /// library.
    pub(crate) fn read(context: &Context) -> Self {
        let stored = || {
            let parameters = context.resource_key()?.key("Parameters").ok().flatten()?;
            parameters.value(PROPERTY).ok().flatten()
        };
        match stored() {
            Some(Value::Dword(number)) => Self::from_number(number).unwrap_or(Self::Off),
            _ => Self::Off,
        }
    }

    fn from_number(number: u32) -> Option<Self> {
        let all =
            [Self::Off, Self::DisableIsAliveCheck, Self::OfflineResource, Self::UnclusterResource];
        all.into_iter().find(|mode| *mode as u32 == number)
    }

    /// Parses the input of SET_MAINTENANCE_MODE. Without the signature, what follows the first
    /// number is the caller's private data.
    pub(crate) fn parse(input: &[u8]) -> Result<Self> {
        const MALFORMED: &str =
            "send a CLUS_MAINTENANCE_MODE_INFO or a CLUS_MAINTENANCE_MODE_INFOEX";
        let numbers: Vec<u32> =
            input.as_chunks().0.iter().map(|bytes| u32::from_le_bytes(*bytes)).collect();
        // The fields are InMaintenance and, in the extended form, the type, a state and the
        // signature.
        match numbers[..] {
            [] if input.is_empty() => Err(Error::new(win32::RPC_X_BAD_STUB_DATA, MALFORMED)),
            [] => Err(Error::new(win32::ERROR_INVALID_PARAMETER, MALFORMED)),
            [0, ..] => Ok(Self::Off),
            [_, kind, _, EXTENDED_SIGNATURE, ..] => {
                Self::from_number(kind).filter(|mode| *mode != Self::Off).ok_or_else(|| {
                    let text =
                        format!("there is no maintenance mode of type {kind}: choose 1 to 3");
                    Error::new(win32::ERROR_INVALID_PARAMETER, text)
                })
            }
            [_, ..] => Ok(Self::DisableIsAliveCheck),
        }
    }

    /// Whether the volume stays mounted in this mode.
    pub(crate) fn is_mounted(self) -> bool {
        matches!(self, Self::Off | Self::DisableIsAliveCheck)
    }

    /// The output of QUERY_MAINTENANCE_MODE for a disk that is online: a
    /// CLUS_MAINTENANCE_MODE_INFOEX.
    pub(crate) fn to_info(self) -> Vec<u8> {
        let internal_state =
            if self.is_mounted() { ClusterResourceOnline } else { ClusterResourceOffline };
        let fields =
            [u32::from(self != Self::Off), self as u32, internal_state as u32, EXTENDED_SIGNATURE];
        fields.map(u32::to_le_bytes).concat()
    }
}
