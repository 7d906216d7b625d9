//! A name table entry held by one resource: code shared by the Network Name and Distributed Network Name types.
//!
//! There is no DNS or NetBIOS to register with. A name is a claim in the shared directory, and the Cluster service answers
//! look-ups from the names that are claimed (see [`crate::tables`]).

use std::sync::{Mutex, MutexGuard, PoisonError};

use resapi::codes::win32;
use resapi::{Failure, Progress, Value};

use crate::claim::Claim;
use crate::instance::Instance;
use crate::tables::{self, NameRecord};

/// The longest NetBIOS name, in characters.
const NAME_LIMIT: usize = 15;
/// Signs that no computer name may have.
const FORBIDDEN: &str = "\\/:*?\"<>|,~!@#$%^&'.(){} ";
/// What a status property says when the registration is done.
const STATUS_REGISTERED: u32 = 0;

/// The name of one resource, published or not.
pub(crate) struct PublishedName {
    /// The resource, with the properties Name, DnsName, Aliases and HostRecordTTL.
    pub(crate) instance: Instance,
    held: Mutex<Option<Held>>,
}

struct Held {
    claim: Claim,
    record: NameRecord,
}

impl PublishedName {
    pub(crate) fn new(instance: Instance) -> PublishedName {
        PublishedName { instance, held: Mutex::default() }
    }

    /// For Online. `statuses` are the properties that show the result.
    ///
    /// # Errors
    /// 52 somebody has the name, 123 it cannot be one, 995 stopped.
    pub(crate) fn publish(
        &self,
        addresses: Vec<String>,
        statuses: &[&str],
        progress: &Progress,
    ) -> Result<(), Failure> {
        self.end();
        let record = self.record(addresses)?;
        let path = tables::name_path(&self.instance.place.shared_dir, &record.name);
        let claim = match Claim::take(path, &record)? {
            Ok(claim) => claim,
            Err(other) => return Err(duplicate(&record.name, other.as_ref())),
        };
        *self.held() = Some(Held { claim, record });
        if progress.is_stop_requested() {
            self.end();
            return Err(Failure::stopped());
        }
        self.note(statuses);
        Ok(())
    }

    /// For IsAlive: publishes the present addresses, and looks whether the name is still there.
    ///
    /// # Errors
    /// 5023 when it is not.
    pub(crate) fn check(&self, addresses: Vec<String>) -> Result<(), Failure> {
        self.follow(addresses)?;
        match &*self.held() {
            Some(held) if held.claim.is_intact() => Ok(()),
            Some(held) => Err(Failure::new(
                win32::ERROR_INVALID_STATE,
                format!(
                    "{} is no longer registered (event 1196: it was removed from the shared directory); bring the resource online again",
                    held.record.name
                ),
            )),
            None => Err(Failure::new(win32::ERROR_INVALID_STATE, "the name is not online")),
        }
    }

    /// Publishes the present addresses when they are others than those published.
    ///
    /// # Errors
    /// Those of the file system.
    pub(crate) fn follow(&self, addresses: Vec<String>) -> Result<(), Failure> {
        let mut held = self.held();
        if let Some(held) = held.as_mut().filter(|held| held.record.addresses != addresses) {
            let record = NameRecord { addresses, ..held.record.clone() };
            held.claim.write(&record)?;
            self.instance.context.log().info(format_args!("{} is now at {}", record.name, record.addresses.join(", ")));
            held.record = record;
        }
        Ok(())
    }

    /// For Offline and Terminate.
    pub(crate) fn end(&self) {
        let held = self.held().take();
        if let Some(held) = held
            && let Err(error) = held.claim.release()
        {
            self.instance
                .context
                .log()
                .warning(format_args!("the file of {} could not be removed (harmless): {error}", held.record.name));
        }
    }

    fn record(&self, addresses: Vec<String>) -> Result<NameRecord, Failure> {
        let properties = self.instance.context.properties();
        let name = check_name(&properties.text("Name"), &self.instance.place.node)?;
        let dns_name = Some(properties.text("DnsName")).filter(|dns_name| !dns_name.is_empty());
        let aliases = properties.text("Aliases");
        Ok(NameRecord {
            dns_name: dns_name.unwrap_or_else(|| name.to_ascii_lowercase()),
            aliases: aliases.split([',', ';', ' ']).filter(|alias| !alias.is_empty()).map(str::to_owned).collect(),
            addresses,
            ttl_s: properties.number("HostRecordTTL"),
            node: self.instance.place.node.clone(),
            resource: self.instance.name().to_owned(),
            resource_id: self.instance.id.clone(),
            process_id: std::process::id(),
            name,
        })
    }

    /// Shows the result of the registration in the status properties.
    fn note(&self, statuses: &[&str]) {
        let properties = self.instance.context.properties();
        for status in statuses {
            if properties.number(status) != STATUS_REGISTERED
                && let Err(failure) = properties.store(status, Value::Dword(STATUS_REGISTERED))
            {
                self.instance.context.log().warning(format_args!("{status} cannot be stored: {}", failure.message));
            }
        }
    }

    fn held(&self) -> MutexGuard<'_, Option<Held>> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The name as it is registered.
fn check_name(name: &str, node: &str) -> Result<String, Failure> {
    let name = name.trim();
    let problem = if name.is_empty() {
        "it is empty".to_owned()
    } else if name.chars().count() > NAME_LIMIT {
        format!("it has more than {NAME_LIMIT} characters")
    } else if let Some(sign) = name.chars().find(|sign| !sign.is_ascii_graphic() || FORBIDDEN.contains(*sign)) {
        format!("it contains the character `{sign}`")
    } else {
        if cluster_api::names::same(name, node) {
            return Err(Failure::new(
                win32::ERROR_DUP_NAME,
                format!(
                    "{name} is the name of this node (event 1050: {name}); set the private property Name to another name"
                ),
            ));
        }
        return Ok(name.to_owned());
    };
    Err(Failure::new(
        win32::ERROR_INVALID_NAME,
        format!("the network name `{name}` is invalid: {problem}; use up to {NAME_LIMIT} letters, digits and hyphens"),
    ))
}

fn duplicate(name: &str, other: Option<&NameRecord>) -> Failure {
    let how = other.map_or_else(
        || "another resource is registering it right now".to_owned(),
        |other| format!("resource {} on node {} has it", other.resource, other.node),
    );
    Failure::new(
        win32::ERROR_DUP_NAME,
        format!("the network name {name} is a duplicate (event 1052): {how}; choose another name"),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names() {
        let check = |name: &str, code: u32| {
            let code_of = |checked: Result<String, Failure>| checked.map_or_else(|failure| failure.code, |_| 0);
            assert_eq!(code_of(check_name(name, "N1")), code, "{name}");
        };
        check("WEB", 0);
        check("web-1_x", 0);
        check("ABCDEFGHIJKLMNO", 0);
        check("ABCDEFGHIJKLMNOP", win32::ERROR_INVALID_NAME);
        for bad in ["", " ", "a b", "a.b", "a/b", "..", "ä", "a\u{7}"] {
            check(bad, win32::ERROR_INVALID_NAME);
        }
        check("n1", win32::ERROR_DUP_NAME);
    }
}
