//! The cluster around a resource under test: its node, its group, and the disks and addresses that
//! it depends on.

use std::net::IpAddr;
use std::path::PathBuf;

use resapi_sys_mock::host::{DESCRIBE_RESOURCE, ResourceSummary};
use resapi_sys_mock::property_list::{self, Value};
use wolfden_api::codes::control::{
    CLUSCTL_RESOURCE_GET_CLASS_INFO, CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES,
    CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS,
};
use wolfden_api::codes::win32::{ERROR_INVALID_FUNCTION, ERROR_RESOURCE_NOT_FOUND};

use crate::ResourceClass;

/// A provider that only answers questions, for a test or a tool that has no cluster.
#[derive(Clone, Debug)]
pub enum MockProvider {
    /// A Physical Disk that is mounted at this path.
    Disk(PathBuf),
    /// An IP Address.
    Address(IpAddr),
    /// A Network Name, which only satisfies a required dependency.
    NetworkName,
}

/// One resource and its providers, which are always online. The node is `n1`, the group `Group`.
#[derive(Clone, Debug, Default)]
pub struct MockCluster {
    /// The name of the resource.
    pub name: String,
    /// The name of its type.
    pub type_name: String,
    /// Each with its name, which is also its id.
    pub providers: Vec<(String, MockProvider)>,
}

impl MockProvider {
    /// The output of a control code, or error 1 (`ERROR_INVALID_FUNCTION`).
    pub fn control(&self, code: u32) -> Result<Vec<u8>, u32> {
        let class_info = |class: ResourceClass| {
            [class.number().to_le_bytes(), class.subclass().to_le_bytes()].concat()
        };
        match (self, code) {
            (MockProvider::Disk(_), CLUSCTL_RESOURCE_GET_CLASS_INFO) => {
                Ok(class_info(ResourceClass::Storage))
            }
            (MockProvider::Address(_), CLUSCTL_RESOURCE_GET_CLASS_INFO) => {
                Ok(class_info(ResourceClass::Network))
            }
            (MockProvider::Disk(path), CLUSCTL_RESOURCE_STORAGE_GET_MOUNTPOINTS) => {
                Ok(Value::MultiSz(vec![path.display().to_string()]).bytes())
            }
            (MockProvider::Address(address), CLUSCTL_RESOURCE_GET_PRIVATE_PROPERTIES) => {
                Ok(property_list::build([("Address", Value::Sz(address.to_string()))]))
            }
            _ => Err(ERROR_INVALID_FUNCTION),
        }
    }

    fn type_name(&self) -> &'static str {
        match self {
            MockProvider::Disk(_) => "Physical Disk",
            MockProvider::Address(_) => "IP Address",
            MockProvider::NetworkName => "Network Name",
        }
    }
}

impl MockCluster {
    /// As [`resapi_sys_mock::host::Host::query_cluster`]; `""` is the resource itself.
    pub fn answer(&self, resource: &str, code: u32) -> Result<Vec<u8>, u32> {
        let summary = |name: &str, type_name: &str| ResourceSummary {
            name: name.to_owned(),
            type_name: type_name.to_owned(),
            group: "Group".to_owned(),
            node: "n1".to_owned(),
            ..ResourceSummary::default()
        };

        if resource.is_empty() && code == DESCRIBE_RESOURCE {
            let providers = self.providers.iter().map(|(name, _)| name.clone()).collect();
            return Ok(
                ResourceSummary { providers, ..summary(&self.name, &self.type_name) }.encode()
            );
        }

        let (name, provider) = self
            .providers
            .iter()
            .find(|(name, _)| name == resource)
            .ok_or(ERROR_RESOURCE_NOT_FOUND)?;
        match code {
            DESCRIBE_RESOURCE => {
                Ok(ResourceSummary { is_online: true, ..summary(name, provider.type_name()) }
                    .encode())
            }
            code => provider.control(code),
        }
    }
}
