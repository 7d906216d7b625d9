//! A name table entry held by one resource: code shared by the Network Name and Distributed Network
//! Name types.
//!
//! There is no DNS or NetBIOS to register with. A name is a claim in the shared directory, where
//! dependent resources find it (see [`crate::network::claim_records`]).

use std::collections::BTreeSet;

use resapi::codes::{events, win32};
use resapi::properties::Key;
use resapi::{Context, Error, Result};
use wolfden_api::built_in_values::netbios_name;
use wolfden_api::names::fold;

use crate::claim_files::{self, Claim, HeldClaim};
use crate::identifier_claims::Identifier;
use crate::network::claim_records::{self, NameRecord};
use crate::resource_instance::Instance;

/// The value of a status property after a successful registration.
const STATUS_REGISTERED: u32 = 0;

/// A name that is online. Dropping it withdraws the name.
pub struct PublishedName {
    /// The claims to all of its names. They are released first, while `claim` is still held.
    _host_names: Vec<HeldClaim>,
    claim: HeldClaim,
    record: NameRecord,
}

/// The properties that both kinds of name have.
pub(crate) struct NameSettings {
    pub(crate) name: Option<String>,
    pub(crate) dns_name: Option<String>,
    pub(crate) aliases: String,
    pub(crate) host_record_ttl: u32,
}

impl PublishedName {
    /// Publishes the name. `statuses` are the properties that show the result.
    ///
    /// # Errors
    /// `ERROR_DUP_NAME` if the name is in use, `ERROR_INVALID_NAME` if it is invalid.
    pub(crate) fn publish(
        instance: &Instance,
        settings: NameSettings,
        addresses: Vec<String>,
        statuses: &[Key<u32>],
    ) -> Result<PublishedName> {
        let name = settings
            .name
            .filter(|name| !name.is_empty())
            .or_else(|| settings.dns_name.as_deref().map(netbios_name));
        let name = name.ok_or_else(|| {
            Error::new(
                win32::ERROR_INVALID_DATA,
                "property Name is required, unless DnsName is set",
            )
        })?;
        let name = check_name(&name, &instance.env.node)?;

        let record = NameRecord {
            dns_name: settings.dns_name.unwrap_or_else(|| name.to_ascii_lowercase()),
            aliases: settings
                .aliases
                .split([',', ';', ' '])
                .filter(|alias| !alias.is_empty())
                .map(str::to_owned)
                .collect(),
            addresses,
            ttl_s: settings.host_record_ttl,
            node: instance.env.node.clone(),
            resource: instance.name().to_owned(),
            resource_id: instance.id.clone(),
            process_id: std::process::id(),
            name,
        };

        let path = claim_records::name_path(&instance.env.shared_dir, &record.name);
        if let Some(former) = claim_files::last_record::<NameRecord>(&path)
            && instance.is_same_on_other_node(&former.resource_id, &former.node)
        {
            claim_files::revoke_if_frozen(&path, former.process_id);
        }
        let cx = &instance.context;
        let claim = match Claim::try_acquire(path, &record)? {
            Ok(claim) => claim.release_on_drop(cx.log()),
            Err(other) => return Err(duplicate_failure(&record.name, other.as_ref())),
        };

        let host_names = claim_host_names(instance, &record)
            .map_err(|failure| failure.with_event(events::RES_NETNAME_CANT_ADD_NAME_STATUS, &[]))?;

        for &status in statuses {
            if cx.property(status)? != STATUS_REGISTERED
                && let Err(failure) = cx.store(status, STATUS_REGISTERED)
            {
                cx.log().warning(format_args!(
                    "{} cannot be stored: {}",
                    status.name(),
                    failure.message
                ));
            }
        }
        Ok(PublishedName { _host_names: host_names, claim, record })
    }

    /// For IsAlive: publishes the current addresses, and checks that the name is still registered.
    ///
    /// # Errors
    /// `ERROR_INVALID_STATE` if the name is no longer registered.
    pub(crate) fn check(&mut self, addresses: Vec<String>, cx: &Context) -> Result {
        self.update_addresses(addresses, cx)?;
        if self.claim.is_intact() {
            return Ok(());
        }

        let text = format!(
            "{0} is no longer registered: it was removed from the shared directory; bring the \
             resource online again",
            self.record.name
        );
        Err(Error::new(win32::ERROR_INVALID_STATE, text)
            .with_event(events::RES_NETNAME_NOT_REGISTERED_WITH_RDR, &[&self.record.name]))
    }

    /// Publishes `addresses` if they differ from the published ones.
    ///
    /// # Errors
    /// File system errors.
    pub(crate) fn update_addresses(&mut self, addresses: Vec<String>, cx: &Context) -> Result {
        if self.record.addresses != addresses {
            let record = NameRecord { addresses, ..self.record.clone() };
            self.claim.write(&record)?;
            cx.log().info(format_args!(
                "{} is now at {}",
                record.name,
                record.addresses.join(", ")
            ));
            self.record = record;
        }
        Ok(())
    }
}

/// Claims the NetBIOS name, the DNS name and the aliases, which a lookup treats alike.
fn claim_host_names(instance: &Instance, record: &NameRecord) -> Result<Vec<HeldClaim>> {
    let names = [&record.name, &record.dns_name].into_iter().chain(&record.aliases);
    let distinct: BTreeSet<String> =
        names.filter(|name| !name.is_empty()).map(|name| fold(name)).collect();
    let target = fold(&record.name);
    distinct.iter().map(|name| Identifier::HostName(name).claim(instance, &target)).collect()
}

/// Validates a network name and returns it trimmed.
fn check_name(name: &str, node: &str) -> Result<String> {
    let name = wolfden_api::built_in_values::network_name(name).map_err(|advice| {
        Error::new(
            win32::ERROR_INVALID_NAME,
            format!("the network name `{name}` is invalid; {advice}"),
        )
    })?;

    if wolfden_api::names::same(name, node) {
        let text = format!(
            "{name} is the name of this node; set the private property Name to another name"
        );
        return Err(Error::new(win32::ERROR_DUP_NAME, text)
            .with_event(events::RES_NETNAME_DUPLICATE, &[&name]));
    }
    Ok(name.to_owned())
}

fn duplicate_failure(name: &str, other: Option<&NameRecord>) -> Error {
    let detail = other.map_or_else(
        || "another resource is registering it right now".to_owned(),
        |other| format!("resource {} on node {} has it", other.resource, other.node),
    );
    Error::new(
        win32::ERROR_DUP_NAME,
        format!("the network name {name} is a duplicate: {detail}; choose another name"),
    )
    .with_event(events::RES_NETNAME_CANT_ADD_NAME_STATUS, &[])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn network_names_are_validated() {
        let check = |name: &str, code: u32| {
            let code_of = |checked: Result<String>| {
                checked.map_or_else(|failure| failure.code.get(), |_| win32::ERROR_SUCCESS)
            };
            assert_eq!(code_of(check_name(name, "N1")), code, "{name}");
        };
        check("WEB", win32::ERROR_SUCCESS);
        check("web-1_x", win32::ERROR_SUCCESS);
        check("ABCDEFGHIJKLMNO", win32::ERROR_SUCCESS);
        check("ABCDEFGHIJKLMNOP", win32::ERROR_INVALID_NAME);
        for bad in ["", " ", "a b", "a.b", "a/b", "..", "ä", "a\u{7}"] {
            check(bad, win32::ERROR_INVALID_NAME);
        }
        check("n1", win32::ERROR_DUP_NAME);
    }
}
