//! Disks and shares: their folders, mount points, drive letters, responses to storage control
//! codes, and the reservations stored on them.

pub mod cloud_reservation;
pub mod device;
pub(crate) mod disk_info;
pub(crate) mod drive_letter;
pub(crate) mod maintenance_mode;
pub mod mounts;
mod open_files;
pub(crate) mod ownership;
pub(crate) mod quorum_device;
pub(crate) mod reservation_store;
pub(crate) mod shared_folder;
pub mod shared_volumes;
pub(crate) mod signature;
pub(crate) mod volume;
