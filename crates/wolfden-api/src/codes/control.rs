//! Control codes (`CLUSCTL_*`) of every object, one line each (reference 05,
//! `data/control-codes.csv`).
//!
//! The number packs object, access, modify and internal bits around an operation number; the
//! functions below take it apart.

pub use super::control_table::*;

const ACCESS_MASK: u32 = 0b11;
const ACCESS_READ: u32 = 1;
const INTERNAL_BIT: u32 = 1 << 20;
const USER_BIT: u32 = 1 << 21;
const MODIFY_BIT: u32 = 1 << 22;
const GLOBAL_BIT: u32 = 1 << 23;

/// All tables of this module.
pub const ALL: &[&[(&str, u32)]] =
    &[RESOURCE, RESOURCE_TYPE, GROUP, NODE, NETWORK, NETINTERFACE, CLUSTER, GROUPSET, AFFINITYRULE];

/// Object of a code: 1 resource, 2 resource type, 3 group, 4 node, 5 network, 6 network interface,
/// 7 cluster.
pub const fn object(code: u32) -> u32 {
    (code >> 24) & 0xFF
}

/// True when only the Cluster service itself may send the code (bit 20).
pub const fn is_internal(code: u32) -> bool {
    code & INTERNAL_BIT != 0
}

/// True when the code changes something (bit 22).
pub const fn is_modify(code: u32) -> bool {
    code & MODIFY_BIT != 0
}

/// True if the code is known to be read-only, so it can be retried after an unknown outcome.
/// Library-defined codes (bit 21) may do anything, and global ones (bit 23) notify every node.
pub const fn is_read_only(code: u32) -> bool {
    code & ACCESS_MASK == ACCESS_READ
        && !is_modify(code)
        && !is_internal(code)
        && code & (USER_BIT | GLOBAL_BIT) == 0
}

/// Operation without object, global and modify bits, as `CLUSCTL_GET_CONTROL_FUNCTION` yields it:
/// not shifted.
pub const fn operation(code: u32) -> u32 {
    code & 0x3F_FFFF
}

/// Name of a code, for logs; `None` for user-defined and unknown codes.
pub fn name(code: u32) -> Option<&'static str> {
    ALL.iter()
        .flat_map(|table| table.iter())
        .find(|(_, value)| *value == code)
        .map(|(name, _)| *name)
}

/// The output of a control code in the form that suits a caller's buffer of `capacity` bytes. Only
/// QUERY_MAINTENANCE_MODE has two forms: the short one is the beginning of the extended one
/// (MS-CMRP 3.1.4.3.1.42).
pub fn fit_output(code: u32, mut output: Vec<u8>, capacity: u32) -> Vec<u8> {
    /// The size of CLUS_MAINTENANCE_MODE_INFO.
    const SHORT_FORM_BYTES: usize = 4;
    if code == CLUSCTL_RESOURCE_QUERY_MAINTENANCE_MODE && output.len() > capacity as usize {
        output.truncate(SHORT_FORM_BYTES);
    }
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn code_of_a_library_is_never_taken_for_read_only() {
        // CLUSCTL_USER_CODE(1, CLUS_OBJECT_RESOURCE) with CLUS_ACCESS_READ.
        assert!(!is_read_only(0x0120_0005));
        assert!(is_read_only(CLUSCTL_RESOURCE_GET_NAME));
    }

    #[test]
    fn only_the_maintenance_query_has_a_short_form() {
        let length = |code, capacity| fit_output(code, vec![1; 16], capacity).len();
        let lengths = [0, 4, 15, 16, 64]
            .map(|capacity| length(CLUSCTL_RESOURCE_QUERY_MAINTENANCE_MODE, capacity));
        assert_eq!(lengths, [4, 4, 4, 16, 16]);
        assert_eq!(length(CLUSCTL_RESOURCE_GET_NAME, 4), 16);
    }
}
