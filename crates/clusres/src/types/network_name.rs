//! Network Name: the name under which clients find a group, wherever it runs (reference 09.2).
//!
//! Its addresses are those of the IP Address resources that it depends on; when one of several goes
//! or comes, the name follows (see [`crate::network::published_name`]).

use resapi::codes::events;
use resapi::codes::{control, win32};
use resapi::{
    Context, Control, Error, Properties, Required, ResourceType, Result, Worker, providers,
};

use crate::network::claim_records;
use crate::network::published_name::{NameSettings, PublishedName};
use crate::resource_instance::Instance;

/// A Network Name resource.
pub struct NetworkName {
    instance: Instance,
}

/// The private properties.
#[derive(Properties)]
#[properties(check = super::check_syntax::<NetworkName>)]
pub struct Settings {
    /// The name under which clients find the group.
    name: Option<String>,
    dns_name: Option<String>,
    #[property(default = "")]
    aliases: String,
    /// How long clients may keep its DNS record.
    #[property(name = "HostRecordTTL", default = 1200, unit = "s")]
    host_record_ttl: u32,
    #[property(name = "RegisterAllProvidersIP", default = false)]
    _register_all_providers_ip: bool,
    #[property(name = "PublishPTRRecords", default = false)]
    _publish_ptr_records: bool,
    #[property(default = false)]
    _remap_pipe_names: bool,
    #[property(name = "RequireDNS", default = false)]
    _require_dns: bool,
    #[property(name = "CreatingDC", read_only)]
    _creating_dc: String,
    #[property(read_only)]
    _dns_suffix: String,
    #[property(name = "ObjectGUID", read_only)]
    _object_guid: String,
    #[property(read_only)]
    _resource_data: Vec<u8>,
    #[property(name = "StatusDNS", default = u32::MAX, read_only)]
    _status_dns: u32,
    #[property(default = u32::MAX, read_only)]
    _status_kerberos: u32,
    #[property(name = "StatusNetBIOS", default = u32::MAX, read_only)]
    _status_netbios: u32,
}

impl ResourceType for NetworkName {
    const NAME: &str = "Network Name";
    const REQUIRED_DEPENDENCIES: &[Required] = &[Required::Type("IP Address")];
    type Properties = Settings;
    type Running = PublishedName;

    fn open(cx: &Context) -> Result<Self> {
        Ok(NetworkName { instance: Instance::open(cx)? })
    }

    fn online(&self, settings: Settings, _: &Worker) -> Result<PublishedName> {
        let Settings { name, dns_name, aliases, host_record_ttl, .. } = settings;
        let settings = NameSettings { name, dns_name, aliases, host_record_ttl };
        PublishedName::publish(
            &self.instance,
            settings,
            self.addresses()?,
            &[Settings::STATUS_DNS, Settings::STATUS_NETBIOS],
        )
    }

    fn is_alive(&self, name: &mut PublishedName, cx: &Context) -> Result {
        name.check(self.addresses()?, cx)
    }

    fn offline(&self, name: PublishedName, _: &Worker) -> Result {
        drop(name);
        Ok(())
    }

    fn resource_control(
        &self,
        name: Option<&mut PublishedName>,
        code: u32,
        _: &[u8],
        cx: &Context,
    ) -> Result<Control> {
        if code != control::CLUSCTL_RESOURCE_PROVIDER_STATE_CHANGE {
            return Ok(Control::Default);
        }
        if let Some(name) = name {
            name.update_addresses(self.addresses()?, cx)?;
        }
        Ok(Control::done())
    }
}

impl NetworkName {
    /// The addresses of this name that are online on this node, in order.
    fn addresses(&self) -> Result<Vec<String>> {
        let instance = &self.instance;
        let references = instance.providers();
        let local: Vec<_> = claim_records::addresses(&instance.env.shared_dir)?
            .into_iter()
            .filter(|record| record.node == instance.env.node)
            .collect();
        let mut provided: Vec<String> = local
            .iter()
            .filter(|record| {
                providers::contains(&references, &record.resource_id, &record.resource)
            })
            .map(|record| record.effective_address().to_owned())
            .collect();
        // Several addresses may be mapped to 127.0.0.1.
        provided.dedup();

        if provided.is_empty() {
            return Err(Error::new(
                win32::ERROR_DEPENDENCY_NOT_FOUND,
                format!(
                    "no usable address for the name: none of the IP Address resources that {} \
                     depends on is online on node {}; add a dependency on an IP Address and bring \
                     it online",
                    instance.name(),
                    instance.env.node
                ),
            )
            .with_event(events::RES_NETNAME_NO_IP_ADDRESS, &[]));
        }
        Ok(provided)
    }
}
