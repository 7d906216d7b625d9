//! Clients of a scenario's lab and of its nodes.

use std::time::Duration;

use anyhow::{Context, Result};
use wolfden_client::rest::Client;
use wolfden_lab::RunningLab;
pub(super) use wolfden_lab::faults::to_request_error;
use wolfden_view::lab::LabNodeView;

/// Timeout of a status query to a node, which may be frozen.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout of a lab request, which may have to start a node.
const LAB_TIMEOUT: Duration = Duration::from_secs(90);

/// A client of the lab, once the scenario has started one.
#[derive(Clone, Default)]
pub(super) struct LabClient(Option<Client>);

impl LabClient {
    pub(super) fn new(lab: &RunningLab) -> Result<LabClient> {
        Ok(LabClient(Some(
            Client::new(lab.url(), lab.token().text.clone())?.with_timeout(LAB_TIMEOUT),
        )))
    }

    /// The client for requests to the lab itself.
    pub(super) fn lab(&self) -> Result<&Client> {
        self.0.as_ref().context("the lab has not been started")
    }

    /// The nodes as the lab sees them.
    pub(super) async fn processes(&self) -> Result<Vec<LabNodeView>> {
        let lab = self.lab()?.lab().await;
        Ok(lab.ok().context("the lab is not responding")?.nodes)
    }

    /// A client of one node, with the short timeout of a status query; `None` unless the node is
    /// running.
    pub(super) fn node(&self, process: &LabNodeView) -> Option<Client> {
        if !process.is_running() {
            return None;
        }
        let address = process.api_address.as_ref()?;
        Some(self.0.as_ref()?.with_address(address).ok()?.with_timeout(QUERY_TIMEOUT))
    }

    /// Like [`LabClient::node`], by name.
    pub(super) async fn find_node(&self, name: &str) -> Result<Option<Client>> {
        Ok(self
            .processes()
            .await?
            .iter()
            .find(|process| process.name == name)
            .and_then(|process| self.node(process)))
    }
}
