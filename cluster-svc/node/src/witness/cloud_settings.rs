//! Where a Cloud Witness is, and its key, as the cluster registry has them.
//!
//! The key is encrypted with the cluster's secret and is stored outside the resource's properties.
//! Only the Cluster service decrypts it: the resource type, in its monitor, asks the service for
//! each access.

use std::path::Path;
use std::time::Duration;

use clusreg::Hive;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Millis};

use super::device::DeviceError;
use crate::blob::{Account, REQUEST_TIMEOUT};
use crate::security::resource_encryption::ResourceCipher;

/// The endpoint that means the server of the lab in which a node runs, whose port changes with each
/// start.
pub const LAB_ENDPOINT: &str = "lab";
/// The file in a lab's shared directory that has the URL of that server.
pub const LAB_URL_FILE: &str = "cloud-witness.url";
/// The name of the encrypted key, in the subkey `Credentials` of the resource.
const KEY_NAME: &str = "AccessKey";

/// The settings of one Cloud Witness resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CloudSettings {
    pub resource: Guid,
    pub account_name: String,
    /// See [`Account::new`]; or [`LAB_ENDPOINT`].
    pub endpoint: String,
    encrypted_key: Vec<u8>,
    /// For how long a request is repeated after a temporary error.
    retry_time: Duration,
}

impl CloudSettings {
    /// Encrypts `key`, which is Base64.
    #[must_use]
    pub fn new(
        resource: Guid,
        account_name: String,
        endpoint: String,
        key: &str,
        cipher: &ResourceCipher,
    ) -> Self {
        CloudSettings {
            resource,
            account_name,
            endpoint,
            encrypted_key: cipher.encrypt(resource, KEY_NAME, key.as_bytes()),
            retry_time: REQUEST_TIMEOUT,
        }
    }

    /// `None` unless the resource is a Cloud Witness.
    #[must_use]
    pub fn read(hive: &Hive, resource: Guid) -> Option<CloudSettings> {
        let key = Object::Resource(resource).key();
        if !wolfden_api::names::same(&hive.sz(&key, "Type")?, clusres::CloudWitness::TYPE_NAME) {
            return None;
        }

        let text =
            |name| hive.sz(&Object::Resource(resource).parameters_key(), name).unwrap_or_default();
        let encrypted_key =
            hive.value(&credentials_key(resource), KEY_NAME).map(|value| value.as_bytes().to_vec());
        Some(CloudSettings {
            resource,
            account_name: text("AccountName"),
            endpoint: text("EndPointInfo"),
            encrypted_key: encrypted_key.unwrap_or_default(),
            retry_time: REQUEST_TIMEOUT,
        })
    }

    /// Limits the repetitions of a request to half of the time after which other nodes act.
    #[must_use]
    pub(crate) fn within(self, limit: Millis) -> CloudSettings {
        CloudSettings { retry_time: Duration::from_millis(limit.0 / 2), ..self }
    }

    /// The change of the registry that stores the encrypted key.
    #[must_use]
    pub fn key_batch(&self) -> Batch {
        let key = credentials_key(self.resource);
        Batch::at("").create_key(key).set_value(KEY_NAME, Value::binary(self.encrypted_key.clone()))
    }

    /// Checks that the storage accepts these settings, and creates the container. Blocks.
    ///
    /// # Errors
    /// What is wrong, and what to do.
    pub fn validate(
        &self,
        cipher: &ResourceCipher,
        shared_dir: &Path,
    ) -> Result<(), wolfden_api::Refusal> {
        let validated =
            self.account(cipher, shared_dir).and_then(|account| Ok(account.create_container()?));
        validated.map_err(|error| error.to_refusal())
    }

    pub(super) fn account(
        &self,
        cipher: &ResourceCipher,
        shared_dir: &Path,
    ) -> Result<Account, DeviceError> {
        let key = cipher
            .decrypt(self.resource, KEY_NAME, &self.encrypted_key)
            .ok_or(DeviceError::NoCloudKey)?;
        let endpoint = match self.endpoint.as_str() {
            LAB_ENDPOINT => std::fs::read_to_string(shared_dir.join(LAB_URL_FILE))
                .map_err(DeviceError::NoLabServer)?,
            endpoint => endpoint.to_owned(),
        };
        Ok(Account::new(&self.account_name, &String::from_utf8_lossy(&key), &endpoint)?
            .retrying_for(self.retry_time))
    }
}

/// The registry key that stores the encrypted account key.
fn credentials_key(resource: Guid) -> String {
    format!("{}\\Credentials", Object::Resource(resource).key())
}
