//! Configures a newly formed cluster from the starting document, through the API like any user.

use std::time::Duration;

use wolfden_api::built_in_types::Class;
use wolfden_api::codes::win32;
use wolfden_client::rest::{self, ImportOptions};
use wolfden_config::{CreationStep, Document, Format, Setting};
use wolfden_view::request::{CloudWitness, SetQuorum, Target};
use wolfden_view::states::{GroupState, ResourceState};
use wolfden_view::wait::{Scope, Wait};

use crate::documents::surroundings;
use crate::error::LabError;
use crate::folder::spare_disks::DEFAULT_DISKS;
use crate::folder::starting_document;
use crate::nodes::settling;
use crate::state::LabState;

/// How long the lab waits for groups to come online or to move, in seconds.
pub(crate) const SETTLE_SECONDS: u32 = 60;
/// For how long, and how often, a request is repeated that the cluster cannot take at the moment.
const RETRY_TIME: Duration = Duration::from_secs(30);
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// Applies the starting document. Every step can be repeated, so this also continues a creation
/// that was interrupted. The roles may still be starting when this returns.
pub(crate) async fn configure(lab: &LabState) -> Result<(), LabError> {
    let mut contents = lab.document.lab.clone();
    contents.spare_disks.get_or_insert(DEFAULT_DISKS);
    surroundings::create_disks_and_files(lab, &contents)
        .map_err(|refusal| LabError::Configuration(refusal.message))?;

    for step in lab.document.creation_steps() {
        wait_for_groups(lab).await;
        run_step(lab, step).await.map_err(|error| LabError::Configuration(error.to_string()))?;
    }
    surroundings::set_client(lab, &lab.document, false)
        .map_err(|refusal| LabError::Configuration(refusal.message))?;
    starting_document::mark_complete(&lab.directory)
        .map_err(|error| LabError::Directory { path: lab.directory.clone(), error })
}

async fn run_step(lab: &LabState, step: CreationStep) -> Result<(), rest::Error> {
    match step {
        CreationStep::Move { group, node } => {
            let groups = send(|| lab.rest.groups()).await?;
            if groups.iter().any(|existing| existing.name == group && existing.owner_node != node) {
                let target = Target { node: Some(node), ignore_locked: false };
                send(|| lab.rest.move_group(&group, &target).wait(SETTLE_SECONDS)).await?;
            }
        }
        CreationStep::Apply { document, exact } => {
            create_cloud_witnesses(lab, &document).await?;
            let text = document.to_text(Format::Json);
            let options = ImportOptions { dry_run: false, exact };
            let applied = send(|| lab.rest.apply_configuration(&text, options)).await?;
            if let Some(wanted) = applied.quorum {
                let quorum = SetQuorum {
                    quorum_type: Some(wanted.quorum_type.to_string()),
                    quorum_resource: wanted.quorum_resource,
                    keep_previous: true,
                    ..SetQuorum::default()
                };
                send(|| lab.rest.set_quorum(&quorum).wait(SETTLE_SECONDS)).await?;
            }
        }
    }
    Ok(())
}

/// A document holds no account key, so these resources are created by the route that stores one.
async fn create_cloud_witnesses(lab: &LabState, document: &Document) -> Result<(), rest::Error> {
    for (_, resource) in
        document.resources().filter(|(_, item)| item.class() == Class::CloudWitness)
    {
        let arbitration_delay_ms = match resource.parameters.get("ArbitrationDelayMs") {
            Some(Setting::Number(delay_ms)) => u32::try_from(*delay_ms).ok(),
            Some(_) | None => None,
        };
        let body = CloudWitness {
            name: Some(resource.name.clone()),
            arbitration_delay_ms,
            ..CloudWitness::default()
        };
        match send(|| lab.rest.put_cloud_witness(&body).wait(SETTLE_SECONDS)).await {
            Err(rest::Error::Refused(refusal))
                if refusal.code == win32::ERROR_OBJECT_ALREADY_EXISTS => {}
            result => drop(result?),
        }
    }
    Ok(())
}

/// Waits until no group is starting, stopping or moving, but for no longer than [`SETTLE_SECONDS`].
/// A group that takes longer is reported by the step that needs it, or at the end.
pub(crate) async fn wait_for_groups(lab: &LabState) {
    let wait = Wait { scope: Scope::Groups, ..Wait::default() };
    settling::finish(lab, &wait, Duration::from_secs(SETTLE_SECONDS.into())).await;
}

/// A sentence for each role that should be online and is not.
pub(crate) async fn describe_missing_roles(lab: &LabState) -> Result<Vec<String>, rest::Error> {
    let resources = send(|| lab.rest.resources()).await?;
    let mut sentences = Vec::new();
    for group in send(|| lab.rest.groups()).await? {
        let mut members = resources.iter().filter(|resource| resource.owner_group == group.name);
        let failed = members.find(|resource| resource.state == ResourceState::Failed);
        // The file may keep some resources of a role offline.
        let is_as_wanted = matches!(group.state, GroupState::Online | GroupState::PartialOnline)
            || group.persistent_state == 0
            || group.resources.is_empty();
        let reason = match failed {
            Some(resource) => {
                let cause = resource
                    .last_error
                    .as_ref()
                    .map_or(String::new(), |cause| format!(": {cause}"));
                format!("{} has failed{cause}", resource.name)
            }
            None if is_as_wanted => continue,
            None if group.waiting.is_empty() => format!("it is {}", group.state),
            None => group.waiting.join("; "),
        };
        sentences.push(format!("warning: {} is not online; {reason}", group.name));
    }
    Ok(sentences)
}

/// Sends a request, and retries while a busy machine keeps the nodes from agreeing.
pub(crate) async fn send<T: 'static>(
    request: impl Fn() -> rest::Call<T>,
) -> Result<T, rest::Error> {
    let deadline = tokio::time::Instant::now() + RETRY_TIME;
    loop {
        let error = match request().await {
            Ok(response) => return Ok(response),
            Err(error) => error,
        };

        let is_unknown =
            matches!(error, rest::Error::OutcomeUnknown { .. } | rest::Error::Interrupted { .. });
        if !(is_unknown || error.is_transient()) || tokio::time::Instant::now() >= deadline {
            return Err(error);
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}
