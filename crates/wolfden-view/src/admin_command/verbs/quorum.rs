//! `cluster quorum set`.

use std::path::PathBuf;

use clap::Args;
use wolfden_engine::quorum::Model;
use wolfden_engine::state::ClusterState;

use crate::request;

/// The largest size of a quorum log, in KB: its size in bytes is a DWORD.
const MAX_LOG_KB: i64 = (u32::MAX / 1024) as i64;

/// `cluster quorum set`, with the switches of Set-ClusterQuorum.
#[derive(Args, Debug, Clone, Default, PartialEq, Eq)]
#[command(group = clap::ArgGroup::new("model").multiple(false))]
pub struct SetQuorum {
    /// Use Node Majority, with no witness
    #[arg(long, group = "model", visible_alias = "no-witness")]
    pub node_majority: bool,
    /// Use Node and Disk Majority, with this disk as the witness
    #[arg(long, group = "model", value_name = "RESOURCE", visible_alias = "disk-witness")]
    pub node_and_disk_majority: Option<String>,
    /// Use Node and File Share Majority, with this folder as the witness. The path must contain a
    /// slash. You can also specify an existing witness resource
    #[arg(long, group = "model", value_name = "FOLDER", visible_alias = "file-share-witness")]
    pub node_and_file_share_majority: Option<String>,
    /// Use the Disk Only model, in which the cluster has quorum as long as one of its nodes owns
    /// this disk
    #[arg(long, group = "model", value_name = "RESOURCE")]
    pub disk_only: Option<String>,
    /// Use this resource as the witness. The resource type determines the quorum model
    #[arg(long, group = "model", value_name = "RESOURCE")]
    pub resource: Option<String>,
    /// Configure a new cloud witness, or update the access key of an existing cloud witness. You
    /// can host the witness in Azure or on a server that you start with `cluster witness serve`.
    /// Labs have a built-in witness server
    #[arg(long, group = "model")]
    pub cloud_witness: bool,
    /// The storage account for the cloud witness
    #[command(flatten)]
    pub account: StorageAccount,
    /// The path of the quorum log on the witness
    #[arg(long, value_name = "FOLDER", conflicts_with = "node_majority")]
    pub path: Option<String>,
    /// The size of the quorum log in KB. As in cluster.exe, the size can also select the quorum
    /// model. A size of 1 selects a majority model with a witness. A size of 4096 selects the Disk
    /// Only model
    #[arg(long, value_name = "KB", value_parser = clap::value_parser!(u32).range(1..=MAX_LOG_KB))]
    pub max_log_size: Option<u32>,
}

/// Where a cloud witness is.
#[derive(Args, Debug, Clone, Default, PartialEq, Eq)]
pub struct StorageAccount {
    /// The name of the storage account [default: wolfden]
    #[arg(long, value_name = "NAME")]
    pub account_name: Option<String>,
    /// Read the access key from this file. To read the key from standard input, specify `-`
    #[arg(long, value_name = "FILE")]
    pub access_key_file: Option<PathBuf>,
    /// The storage account's access key. If you use this option, other users can see the key in the
    /// process list
    #[arg(long, value_name = "KEY", conflicts_with = "access_key_file")]
    pub access_key: Option<String>,
    /// The storage endpoint, as a URL such as `http://10.0.0.3:10000` or as the DNS suffix of an
    /// Azure cloud. In a lab, the default is the built-in witness server, which needs no key.
    /// Outside a lab, the default is core.windows.net
    #[arg(long = "endpoint", value_name = "URL")]
    pub storage_endpoint: Option<String>,
}

impl SetQuorum {
    /// The model that an option names.
    fn model(&self) -> Option<Model> {
        let options = [
            (self.node_majority, Model::NodeMajority),
            (self.node_and_disk_majority.is_some(), Model::NodeAndDiskMajority),
            (self.node_and_file_share_majority.is_some(), Model::NodeAndFileShareMajority),
            (self.disk_only.is_some(), Model::DiskOnly),
        ];
        options.into_iter().find(|(is_given, _)| *is_given).map(|(_, model)| model)
    }

    /// The resource that is to be the witness.
    #[must_use]
    pub fn witness(&self) -> Option<&String> {
        let options = [
            &self.node_and_disk_majority,
            &self.node_and_file_share_majority,
            &self.disk_only,
            &self.resource,
        ];
        options.into_iter().flatten().next()
    }

    /// Whether the command replaces the settings. Otherwise it changes only the log's path or size.
    #[must_use]
    pub fn selects_model(&self) -> bool {
        self.node_majority || self.cloud_witness || self.witness().is_some()
    }

    /// Checks the rules that clap does not.
    ///
    /// # Errors
    /// Says which option is missing.
    pub fn check(&self) -> Result<(), &'static str> {
        if !self.cloud_witness && self.account != StorageAccount::default() {
            return Err("the account, key and endpoint options require --cloud-witness");
        }
        if !self.selects_model() && self.path.is_none() && self.max_log_size.is_none() {
            return Err(
                "specify a quorum model, for example `cluster quorum set --node-and-disk-majority \
                 DISK` or `--node-majority`; see `cluster quorum set --help`",
            );
        }
        Ok(())
    }

    /// The settings that the command gives.
    #[must_use]
    pub fn to_request(&self) -> request::SetQuorum {
        request::SetQuorum {
            quorum_type: self.model().map(|model| format!("{model:?}")),
            quorum_resource: self.witness().cloned(),
            path: self.path.clone(),
            max_quorum_log_size: self.max_log_size.map(|kb| kb.saturating_mul(1024)),
            ..request::SetQuorum::default()
        }
    }

    /// The settings that a cluster is to have afterwards.
    #[must_use]
    pub fn settings(&self, state: &ClusterState) -> request::SetQuorum {
        if self.selects_model() { self.to_request() } else { self.to_request().or_current(state) }
    }
}
