//! Distributed Network Name: one name for a service that runs on every node, with the addresses of
//! all nodes that are up (reference 09.2). It is published where a Network Name is.
//!
//! The resource is open on every possible owner, online or not. Each such node holds a claim next
//! to the name, released when its monitor exits for any reason, so the owner sees which nodes are
//! present. A frozen node keeps its claim until it is killed.
//!
//! Nodes on one machine share an address. `NodeAddresses` gives each its own, for example from
//! 127.0.0.0/8.

use std::sync::{Mutex, PoisonError};

use resapi::codes::win32;
use resapi::{Context, Error, Properties, ResourceType, Result, Worker};

use crate::claim_files::{self, Claim, ClaimPath};
use crate::environment;
use crate::network::published_name::{NameSettings, PublishedName};
use crate::resource_instance::Instance;

/// The extension of a node's presence record.
const EXTENSION: &str = "node";

/// A Distributed Network Name resource.
pub struct DistributedNetworkName {
    instance: Instance,
    /// The claim that shows this node to be up.
    presence: Mutex<Option<Claim>>,
}

/// The name and address of a node that is up.
type Member = (String, String);

/// The private properties.
#[derive(Properties)]
#[properties(check = super::check_syntax::<DistributedNetworkName>)]
pub struct Settings {
    name: Option<String>,
    dns_name: Option<String>,
    #[property(default = "")]
    aliases: String,
    #[property(name = "HostRecordTTL", default = 1200)]
    host_record_ttl: u32,
    #[property(name = "RegisterAllProvidersIP", default = false)]
    _register_all_providers_ip: bool,
    _exclude_networks: Option<String>,
    #[property(read_only)]
    _in_use_networks: Vec<String>,
    #[property(name = "CreatingDC", read_only)]
    _creating_dc: String,
    #[property(read_only)]
    _dns_suffix: String,
    #[property(name = "ObjectGUID", read_only)]
    _object_guid: String,
    #[property(name = "LastDNSUpdateTime", read_only)]
    _last_dns_update_time: Vec<u8>,
    #[property(read_only)]
    _resource_data: Vec<u8>,
    #[property(name = "StatusDNS", default = u32::MAX, read_only)]
    _status_dns: u32,
    #[property(default = u32::MAX, read_only)]
    _status_kerberos: u32,
    // Wolfden extension: NODE=address, for nodes whose address is not that of their Cluster
    // service.
    _node_addresses: Vec<String>,
}

impl ResourceType for DistributedNetworkName {
    const NAME: &str = "Distributed Network Name";
    type Properties = Settings;
    type Running = PublishedName;

    fn open(cx: &Context) -> Result<Self> {
        let resource =
            DistributedNetworkName { instance: Instance::open(cx)?, presence: Mutex::default() };
        resource.claim_presence()?;
        Ok(resource)
    }

    fn online(&self, settings: Settings, _: &Worker) -> Result<PublishedName> {
        let Settings { name, dns_name, aliases, host_record_ttl, .. } = settings;
        let settings = NameSettings { name, dns_name, aliases, host_record_ttl };
        PublishedName::publish(&self.instance, settings, self.addresses()?, &[Settings::STATUS_DNS])
    }

    fn looks_alive(&self, name: &mut PublishedName, cx: &Context) -> bool {
        self.is_alive(name, cx).is_ok()
    }

    fn is_alive(&self, name: &mut PublishedName, cx: &Context) -> Result {
        name.check(self.addresses()?, cx)
    }

    fn offline(&self, name: PublishedName, _: &Worker) -> Result {
        drop(name);
        Ok(())
    }
}

impl DistributedNetworkName {
    /// Takes this node's presence claim, unless it is held already.
    fn claim_presence(&self) -> Result {
        let Instance { env, .. } = &self.instance;
        let mut presence = self.presence.lock().unwrap_or_else(PoisonError::into_inner);
        if presence.as_ref().is_some_and(Claim::is_intact) {
            return Ok(());
        }

        let ClaimPath { folder, .. } = self.claim_path("");
        let member: Member = (env.node.clone(), environment::service_host());
        wolfden_os::private_files::create_dir(&folder)?;
        *presence = Claim::try_acquire(self.claim_path(&env.node), &member)?.ok();
        Ok(())
    }

    fn claim_path(&self, node: &str) -> ClaimPath {
        let Instance { env, .. } = &self.instance;
        ClaimPath {
            folder: env.names_dir().join(environment::encode_file_name(self.instance.file_key())),
            stem: environment::encode_file_name(node),
            extension: EXTENSION,
        }
    }

    /// The addresses of the nodes that are up, without duplicates.
    fn addresses(&self) -> Result<Vec<String>> {
        self.claim_presence()?;
        let overrides = self.instance.context.property(Settings::NODE_ADDRESSES)?;
        let overrides: Vec<(&str, &str)> =
            overrides.iter().filter_map(|line| line.split_once('=')).collect();
        let members: Vec<Member> =
            claim_files::live_records(&self.claim_path("").folder, EXTENSION)?;

        let mut addresses = Vec::new();
        for (node, default_address) in members {
            let entry =
                overrides.iter().find(|(name, _)| wolfden_api::names::same(name.trim(), &node));
            let address = entry.map_or(default_address, |(_, address)| address.trim().to_owned());
            if address.parse::<std::net::IpAddr>().is_err() {
                let text = format!(
                    "`{address}` is not a valid address for node {node}; correct NodeAddresses: \
                     NODE=127.0.9.1"
                );
                return Err(Error::new(win32::ERROR_INVALID_PARAMETER, text));
            }
            if !addresses.contains(&address) {
                addresses.push(address);
            }
        }
        Ok(addresses)
    }
}
