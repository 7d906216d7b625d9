//! Judges what the client of a `setup` file sees. The lab runs it all the time. After each step that
//! lets time pass, the scenario waits for one more request, so that no state of the server goes
//! unchecked.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use wolfden_api::names::same;
use wolfden_config::ClientCommand;
use wolfden_lab::ClientFindings;
use wolfden_project::client::{Client, ClientError, OUTSIDE_SERVER, describe_unchecked};
use wolfden_view::ResourceView;
use wolfden_view::admin_command::DEFAULT_WAIT_S;
use wolfden_view::states::ResourceState;

use super::{POLL_INTERVAL, ScenarioCluster};

/// How long a server may take to answer after it has come online, as with `cluster up --wait`.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(DEFAULT_WAIT_S as u64);

pub(super) struct FileClient {
    pub(super) command: ClientCommand,
    /// The role in which its resource was last seen.
    pub(super) group: String,
    /// What the lab has concluded from watching the disks.
    pub(super) data_not_on_disk: Option<String>,
    /// The owner at the latest success, and the lab time at which the resource was seen online there.
    last_answer: Option<(String, Duration)>,
    /// Why the latest check of the online resource failed. A fault may explain that, so the scenario
    /// continues.
    failure: Option<String>,
    writer_while_offline: Option<Client>,
    /// The service did not answer at the latest check, so its last writes could not be read back.
    is_down: bool,
}

impl FileClient {
    pub(super) fn new(command: ClientCommand) -> FileClient {
        FileClient {
            command,
            group: String::new(),
            data_not_on_disk: None,
            last_answer: None,
            failure: None,
            writer_while_offline: None,
            is_down: false,
        }
    }

    /// A program is online as soon as it runs, which is before it listens. This therefore waits for the
    /// server's first answer, or else the next step could stop the server unchecked.
    pub(super) async fn check(&mut self, cluster: &ScenarioCluster) -> Result<()> {
        let deadline = cluster.lab_time() + FIRST_ANSWER_TIMEOUT;
        loop {
            let (online, findings) = self.observe(cluster).await?;
            self.is_down = online.is_none() || findings.view.error.is_some();
            let Some((ResourceView { owner_node: owner, since_ms, .. }, seen_at)) = online else {
                return Ok(());
            };
            self.failure = findings.view.error;
            let Some(failure) = &self.failure else {
                self.last_answer = Some((owner, seen_at));
                return Ok(());
            };

            let resource = &self.command.resource;
            if findings.is_misconfigured {
                bail!(
                    "'{resource}' is online on {owner}, but its client reports a problem: {failure}"
                );
            }
            let since = seen_at.saturating_sub(Duration::from_millis(since_ms));
            if self.last_answer.as_ref().is_some_and(|(node, at)| *node == owner && *at >= since) {
                return Ok(());
            }
            if cluster.lab_time() >= deadline {
                bail!(
                    "'{resource}' is online on {owner}, but its client has not succeeded within \
                     {DEFAULT_WAIT_S} seconds: {failure}. Check that the server listens on the \
                     address and port that the client uses, and that it can complete a request. \
                     With --keep, its output remains in the lab's folder, in {owner}/log"
                );
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// The last step may have been a fault, so a server that has answered may fail now.
    pub(super) async fn check_at_end(&mut self, cluster: &ScenarioCluster) -> Result<()> {
        let earlier = self.failure.clone();
        self.check(cluster).await?;
        self.failure = self.failure.take().and(earlier);
        Ok(())
    }

    /// Call this after all of the cluster's processes are gone.
    pub(super) fn finish(&self) -> Result<()> {
        let problem =
            format!("at the end: the client of '{}' reports a problem", self.command.resource);
        if let Some(Err(error)) =
            self.writer_while_offline.as_ref().map(Client::expect_outside_server)
        {
            bail!("{problem}: {error}");
        }
        match &self.failure {
            Some(error) => bail!("{problem}: it failed when the resource was last online: {error}"),
            None => Ok(()),
        }
    }

    /// The lines under a pass.
    pub(super) fn notes(&self, has_host_names: bool) -> Vec<String> {
        let has_run = self.last_answer.is_some();
        let mut notes = vec![describe_unchecked(has_run.then_some(&self.command), has_host_names)];
        if self.writer_while_offline.is_some() {
            notes.push(OUTSIDE_SERVER.to_owned());
        }
        if has_run && self.is_down && !self.command.probe {
            notes.push(
                "Not checked: the last writes, because the scenario ends without the service."
                    .to_owned(),
            );
        }
        notes
    }

    /// Returns the resource with the lab time if it is online, and what the client has found since.
    /// Fails if that is a loss of data.
    async fn observe(
        &mut self,
        cluster: &ScenarioCluster,
    ) -> Result<(Option<(ResourceView, Duration)>, ClientFindings)> {
        let name = &self.command.resource;
        let lab = cluster.running_lab()?;
        let resource = find_resource(cluster, name).await?;
        let seen_at = cluster.lab_time();
        if let Some(view) = &resource {
            self.group.clone_from(&view.owner_group);
        }
        let state = resource.as_ref().map(|view| view.state);
        if matches!(state, Some(ResourceState::Online | ResourceState::Offline))
            || lab.client_findings().is_none()
        {
            lab.check_client().await;
        }
        let findings = lab.client_findings().context("the lab does not run the file's client")?;
        self.writer_while_offline.clone_from(&findings.writer_while_offline);

        let mut online = resource.filter(|view| view.state == ResourceState::Online);
        // The cluster may have stopped the server during the request.
        if online.is_some() && findings.view.error.is_some() {
            let now = find_resource(cluster, name).await?;
            online = online.filter(|_| now.is_some_and(|view| view.state == ResourceState::Online));
        }
        if findings.view.lost > 0 {
            let [lost, acknowledged] =
                [findings.view.lost, findings.view.acknowledged].map(|count| count as usize);
            let error = ClientError::LostWrites { lost, acknowledged };
            match &online {
                Some(view) => bail!(
                    "'{name}' is online on {}, but its client reports a problem: {error}",
                    view.owner_node
                ),
                None => bail!("the client of '{name}' reports a problem: {error}"),
            }
        }
        self.data_not_on_disk.clone_from(&findings.view.data_not_on_disk);
        Ok((online.map(|view| (view, seen_at)), findings))
    }
}

/// `None` without quorum, or if the resource's owner is not running, which the cluster may not have
/// noticed yet.
async fn find_resource(cluster: &ScenarioCluster, name: &str) -> Result<Option<ResourceView>> {
    // Ask the node that judges the conditions. Another may not have seen what `until` has seen.
    let Ok(objects) = cluster.fetch_objects().await else { return Ok(None) };
    let Some(view) = objects.resources.into_iter().find(|view| same(&view.name, name)) else {
        return Ok(None);
    };
    Ok(cluster.client.find_node(&view.owner_node).await?.map(|_| view))
}
