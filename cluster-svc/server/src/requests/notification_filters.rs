//! The filter bits of notification ports (reference 08.3).

use wolfden_api::rpc::{Kind, object_type};

/// Version 1: `NODE_STATE` is CLUSTER_CHANGE_NODE_STATE.
pub(crate) mod v1 {
    pub(crate) const NODE_STATE: u32 = 0x1;
    pub(crate) const NODE_DELETED: u32 = 0x2;
    pub(crate) const NODE_ADDED: u32 = 0x4;
    pub(crate) const NODE_PROPERTY: u32 = 0x8;
    pub(crate) const REGISTRY_NAME: u32 = 0x10;
    pub(crate) const REGISTRY_VALUE: u32 = 0x40;
    pub(crate) const RESOURCE_STATE: u32 = 0x100;
    pub(crate) const RESOURCE_DELETED: u32 = 0x200;
    pub(crate) const RESOURCE_ADDED: u32 = 0x400;
    pub(crate) const RESOURCE_PROPERTY: u32 = 0x800;
    pub(crate) const GROUP_STATE: u32 = 0x1000;
    pub(crate) const GROUP_DELETED: u32 = 0x2000;
    pub(crate) const GROUP_ADDED: u32 = 0x4000;
    pub(crate) const GROUP_PROPERTY: u32 = 0x8000;
    pub(crate) const RESOURCE_TYPE_DELETED: u32 = 0x1_0000;
    pub(crate) const RESOURCE_TYPE_ADDED: u32 = 0x2_0000;
    pub(crate) const RESOURCE_TYPE_PROPERTY: u32 = 0x4_0000;
    pub(crate) const NETWORK_STATE: u32 = 0x10_0000;
    pub(crate) const NETWORK_DELETED: u32 = 0x20_0000;
    pub(crate) const NETWORK_ADDED: u32 = 0x40_0000;
    pub(crate) const NETWORK_PROPERTY: u32 = 0x80_0000;
    pub(crate) const NETINTERFACE_STATE: u32 = 0x100_0000;
    pub(crate) const NETINTERFACE_DELETED: u32 = 0x200_0000;
    pub(crate) const NETINTERFACE_ADDED: u32 = 0x400_0000;
    pub(crate) const NETINTERFACE_PROPERTY: u32 = 0x800_0000;
    pub(crate) const QUORUM_STATE: u32 = 0x1000_0000;
    pub(crate) const CLUSTER_PROPERTY: u32 = 0x4000_0000;
}

/// Version 2, in which each type of object has its own bits: `NODE_STATE` is
/// CLUSTER_CHANGE_NODE_STATE_V2.
pub(crate) mod v2 {
    pub(crate) const CLUSTER_GROUP_ADDED: u64 = 0x4;
    pub(crate) const CLUSTER_NETWORK_ADDED: u64 = 0x10;
    pub(crate) const CLUSTER_NODE_ADDED: u64 = 0x20;
    pub(crate) const CLUSTER_RESOURCE_TYPE_ADDED: u64 = 0x40;
    pub(crate) const CLUSTER_COMMON_PROPERTY: u64 = 0x80;
    pub(crate) const CLUSTER_PRIVATE_PROPERTY: u64 = 0x100;
    pub(crate) const CLUSTER_RENAME: u64 = 0x400;
    pub(crate) const GROUP_DELETED: u64 = 0x1;
    pub(crate) const GROUP_COMMON_PROPERTY: u64 = 0x2;
    pub(crate) const GROUP_PRIVATE_PROPERTY: u64 = 0x4;
    pub(crate) const GROUP_STATE: u64 = 0x8;
    pub(crate) const GROUP_OWNER_NODE: u64 = 0x10;
    pub(crate) const GROUP_PREFERRED_OWNERS: u64 = 0x20;
    pub(crate) const GROUP_RESOURCE_ADDED: u64 = 0x40;
    pub(crate) const GROUPSET_DELETED: u64 = 0x1;
    pub(crate) const GROUPSET_COMMON_PROPERTY: u64 = 0x2;
    pub(crate) const GROUPSET_PRIVATE_PROPERTY: u64 = 0x4;
    pub(crate) const GROUPSET_STATE: u64 = 0x8;
    pub(crate) const NETINTERFACE_DELETED: u64 = 0x1;
    pub(crate) const NETINTERFACE_COMMON_PROPERTY: u64 = 0x2;
    pub(crate) const NETINTERFACE_PRIVATE_PROPERTY: u64 = 0x4;
    pub(crate) const NETINTERFACE_STATE: u64 = 0x8;
    pub(crate) const NETWORK_DELETED: u64 = 0x1;
    pub(crate) const NETWORK_COMMON_PROPERTY: u64 = 0x2;
    pub(crate) const NETWORK_PRIVATE_PROPERTY: u64 = 0x4;
    pub(crate) const NETWORK_STATE: u64 = 0x8;
    pub(crate) const NODE_NETINTERFACE_ADDED: u64 = 0x1;
    pub(crate) const NODE_DELETED: u64 = 0x2;
    pub(crate) const NODE_COMMON_PROPERTY: u64 = 0x4;
    pub(crate) const NODE_PRIVATE_PROPERTY: u64 = 0x8;
    pub(crate) const NODE_STATE: u64 = 0x10;
    pub(crate) const QUORUM_STATE: u64 = 0x1;
    pub(crate) const REGISTRY_NAME: u64 = 0x2;
    pub(crate) const REGISTRY_SUBTREE: u64 = 0x4;
    pub(crate) const REGISTRY_VALUE: u64 = 0x8;
    pub(crate) const RESOURCE_COMMON_PROPERTY: u64 = 0x1;
    pub(crate) const RESOURCE_PRIVATE_PROPERTY: u64 = 0x2;
    pub(crate) const RESOURCE_STATE: u64 = 0x4;
    pub(crate) const RESOURCE_OWNER_GROUP: u64 = 0x8;
    pub(crate) const RESOURCE_DEPENDENCIES: u64 = 0x10;
    pub(crate) const RESOURCE_POSSIBLE_OWNERS: u64 = 0x40;
    pub(crate) const RESOURCE_DELETED: u64 = 0x80;
    pub(crate) const RESOURCE_TERMINAL_STATE: u64 = 0x400;
    pub(crate) const RESOURCE_TYPE_DELETED: u64 = 0x1;
    pub(crate) const RESOURCE_TYPE_COMMON_PROPERTY: u64 = 0x2;
    pub(crate) const RESOURCE_TYPE_PRIVATE_PROPERTY: u64 = 0x4;
    pub(crate) const RESOURCE_TYPE_SPECIFIC: u64 = 0x20;
}

/// The filter bits of one kind of object, for the changes that most kinds have. A field is 0 if
/// that change is not reported for the kind.
#[derive(Clone, Copy, Default)]
pub(crate) struct KindFilters {
    pub(crate) v1_state: u32,
    pub(super) v1_deleted: u32,
    pub(super) v1_added: u32,
    pub(super) v1_property: u32,
    pub(super) v2_state: u64,
    pub(super) v2_deleted: u64,
    pub(super) v2_common_property: u64,
    pub(super) v2_private_property: u64,
}

impl KindFilters {
    pub(crate) fn of(kind: Kind) -> KindFilters {
        match kind {
            Kind::Node => KindFilters {
                v1_state: v1::NODE_STATE,
                v1_deleted: v1::NODE_DELETED,
                v1_added: v1::NODE_ADDED,
                v1_property: v1::NODE_PROPERTY,
                v2_state: v2::NODE_STATE,
                v2_deleted: v2::NODE_DELETED,
                v2_common_property: v2::NODE_COMMON_PROPERTY,
                v2_private_property: v2::NODE_PRIVATE_PROPERTY,
            },
            Kind::Resource => KindFilters {
                v1_state: v1::RESOURCE_STATE,
                v1_deleted: v1::RESOURCE_DELETED,
                v1_added: v1::RESOURCE_ADDED,
                v1_property: v1::RESOURCE_PROPERTY,
                v2_state: v2::RESOURCE_STATE,
                v2_deleted: v2::RESOURCE_DELETED,
                v2_common_property: v2::RESOURCE_COMMON_PROPERTY,
                v2_private_property: v2::RESOURCE_PRIVATE_PROPERTY,
            },
            Kind::Group => KindFilters {
                v1_state: v1::GROUP_STATE,
                v1_deleted: v1::GROUP_DELETED,
                v1_added: v1::GROUP_ADDED,
                v1_property: v1::GROUP_PROPERTY,
                v2_state: v2::GROUP_STATE,
                v2_deleted: v2::GROUP_DELETED,
                v2_common_property: v2::GROUP_COMMON_PROPERTY,
                v2_private_property: v2::GROUP_PRIVATE_PROPERTY,
            },
            Kind::ResourceType => KindFilters {
                v1_deleted: v1::RESOURCE_TYPE_DELETED,
                v1_added: v1::RESOURCE_TYPE_ADDED,
                v1_property: v1::RESOURCE_TYPE_PROPERTY,
                v2_deleted: v2::RESOURCE_TYPE_DELETED,
                v2_common_property: v2::RESOURCE_TYPE_COMMON_PROPERTY,
                v2_private_property: v2::RESOURCE_TYPE_PRIVATE_PROPERTY,
                ..KindFilters::default()
            },
            Kind::Network => KindFilters {
                v1_state: v1::NETWORK_STATE,
                v1_deleted: v1::NETWORK_DELETED,
                v1_added: v1::NETWORK_ADDED,
                v1_property: v1::NETWORK_PROPERTY,
                v2_state: v2::NETWORK_STATE,
                v2_deleted: v2::NETWORK_DELETED,
                v2_common_property: v2::NETWORK_COMMON_PROPERTY,
                v2_private_property: v2::NETWORK_PRIVATE_PROPERTY,
            },
            Kind::NetInterface => KindFilters {
                v1_state: v1::NETINTERFACE_STATE,
                v1_deleted: v1::NETINTERFACE_DELETED,
                v1_added: v1::NETINTERFACE_ADDED,
                v1_property: v1::NETINTERFACE_PROPERTY,
                v2_state: v2::NETINTERFACE_STATE,
                v2_deleted: v2::NETINTERFACE_DELETED,
                v2_common_property: v2::NETINTERFACE_COMMON_PROPERTY,
                v2_private_property: v2::NETINTERFACE_PRIVATE_PROPERTY,
            },
            Kind::GroupSet => KindFilters {
                v2_state: v2::GROUPSET_STATE,
                v2_deleted: v2::GROUPSET_DELETED,
                v2_common_property: v2::GROUPSET_COMMON_PROPERTY,
                v2_private_property: v2::GROUPSET_PRIVATE_PROPERTY,
                ..KindFilters::default()
            },
            Kind::Cluster => KindFilters {
                v1_property: v1::CLUSTER_PROPERTY,
                v2_common_property: v2::CLUSTER_COMMON_PROPERTY,
                v2_private_property: v2::CLUSTER_PRIVATE_PROPERTY,
                ..KindFilters::default()
            },
            Kind::AffinityRule => KindFilters::default(),
        }
    }
}

/// The CLUSTER_OBJECT_TYPE under which the events of a kind are reported.
pub(crate) fn cluster_object_type(kind: Kind) -> u32 {
    match kind {
        Kind::Node => object_type::NODE,
        Kind::Resource => object_type::RESOURCE,
        Kind::Group => object_type::GROUP,
        Kind::ResourceType => object_type::RESOURCE_TYPE,
        Kind::Network => object_type::NETWORK,
        Kind::NetInterface => object_type::NETWORK_INTERFACE,
        Kind::GroupSet => object_type::GROUPSET,
        Kind::Cluster | Kind::AffinityRule => object_type::CLUSTER,
    }
}
