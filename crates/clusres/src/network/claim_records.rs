//! The addresses and names that are online, read from the shared directory. IP Address and Network
//! Name resources write these claims, and dependent resources use them to find their providers.

use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::claim_files::{self, ClaimPath};
use crate::environment;

/// An online address, as recorded in its claim file `addresses/<address>.claim`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AddressRecord {
    pub address: String,
    /// The loopback address that it is mapped to, if any.
    pub mapped_address: Option<String>,
    /// The hosting node.
    pub node: String,
    /// The resource, by name.
    pub resource: String,
    /// The resource, by id; empty if the monitor did not supply it.
    pub resource_id: String,
    /// The process that holds the claim.
    pub process_id: u32,
    /// When it was taken, in milliseconds since 1970.
    pub taken_unix_ms: u64,
    /// The interface to which the address was added, if any.
    pub interface: Option<String>,
}

/// An online name, as recorded in its file `names/<NAME>.json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameRecord {
    /// The NetBIOS name.
    pub name: String,
    pub dns_name: String,
    /// Further names it is known by.
    pub aliases: Vec<String>,
    /// Where it is reached: mapped addresses in place of the configured ones.
    pub addresses: Vec<String>,
    /// How long a lookup may be cached, in seconds.
    pub ttl_s: u32,
    /// The node that owns it.
    pub node: String,
    /// The resource, by name.
    pub resource: String,
    /// The resource, by id; empty if the monitor did not supply it.
    pub resource_id: String,
    /// The process that holds the claim.
    pub process_id: u32,
}

pub(crate) const ADDRESS_EXTENSION: &str = "claim";
pub(crate) const NAME_EXTENSION: &str = "json";

/// All addresses that are online in the cluster with this shared directory, by address.
///
/// # Errors
/// File system errors.
pub fn addresses(shared_dir: &Path) -> io::Result<Vec<AddressRecord>> {
    claim_files::live_records(&environment::addresses_dir(shared_dir), ADDRESS_EXTENSION)
}

/// All names that are online in the cluster with this shared directory, by name.
///
/// # Errors
/// File system errors.
pub fn names(shared_dir: &Path) -> io::Result<Vec<NameRecord>> {
    claim_files::live_records(&environment::names_dir(shared_dir), NAME_EXTENSION)
}

/// Looks up an online NetBIOS name, DNS name or alias, ignoring case.
///
/// # Errors
/// File system errors.
pub fn look_up(shared_dir: &Path, name: &str) -> io::Result<Option<NameRecord>> {
    Ok(names(shared_dir)?.into_iter().find(|record| record.is_known_as(name)))
}

impl AddressRecord {
    /// The address that programs bind and connect to.
    #[must_use]
    pub fn effective_address(&self) -> &str {
        self.mapped_address.as_ref().unwrap_or(&self.address)
    }
}

impl NameRecord {
    fn is_known_as(&self, name: &str) -> bool {
        let is_same = |candidate: &str| wolfden_api::names::same(candidate, name);
        is_same(&self.name)
            || is_same(&self.dns_name)
            || self.aliases.iter().any(|alias| is_same(alias))
    }
}

/// The location of the claim to an address.
pub(crate) fn address_path(shared_dir: &Path, address: &str) -> ClaimPath {
    ClaimPath {
        folder: environment::addresses_dir(shared_dir),
        stem: environment::encode_file_name(address),
        extension: ADDRESS_EXTENSION,
    }
}

/// The location of the claim to a name.
pub(crate) fn name_path(shared_dir: &Path, name: &str) -> ClaimPath {
    ClaimPath {
        folder: environment::names_dir(shared_dir),
        stem: environment::encode_file_name(&name.to_ascii_uppercase()),
        extension: NAME_EXTENSION,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::claim_files::Claim;

    fn record(name: &str) -> NameRecord {
        NameRecord {
            name: name.into(),
            dns_name: format!("{}.example", name.to_ascii_lowercase()),
            aliases: vec!["shop".into()],
            addresses: vec!["127.0.10.1".into()],
            ttl_s: 1200,
            node: "n1".into(),
            resource: "Web Name".into(),
            resource_id: String::new(),
            process_id: std::process::id(),
        }
    }

    #[test]
    fn lookup_finds_online_names_by_netbios_dns_and_alias() {
        let shared = tempfile::tempdir().expect("temp dir");
        assert_eq!(look_up(shared.path(), "WEB").expect("an empty cluster"), None);
        let claim = Claim::try_acquire(name_path(shared.path(), "Web"), &record("Web"))
            .expect("no I/O error")
            .expect("free");
        for name in ["web", "WEB.EXAMPLE", "Shop"] {
            assert_eq!(
                look_up(shared.path(), name).expect("no I/O error"),
                Some(record("Web")),
                "{name}"
            );
        }
        assert_eq!(look_up(shared.path(), "other").expect("no I/O error"), None);
        assert!(shared.path().join("names/WEB.json").exists());
        drop(claim);
        assert_eq!(
            look_up(shared.path(), "web").expect("no I/O error"),
            None,
            "the claimer is dead"
        );
    }
}
