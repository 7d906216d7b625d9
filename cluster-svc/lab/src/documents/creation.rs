//! Configures a newly formed cluster from the starting document, through the API like any user.

use std::time::{Duration, Instant};

use wolfden_client::rest;
use wolfden_config::{CreationStep, Document};
use wolfden_history::Fact;
use wolfden_view::request::Target;
use wolfden_view::states::{GroupState, ResourceState};
use wolfden_view::wait::{Scope, Wait};

use crate::documents::apply::{Application, ApplyError, SETTLE_SECONDS, send};
use crate::documents::surroundings;
use crate::error::LabError;
use crate::folder::spare_disks::DEFAULT_DISKS;
use crate::folder::starting_document;
use crate::nodes::settling;
use crate::state::LabState;

/// Applies the starting document. Every step can be repeated, so this also continues a creation
/// that was interrupted. The roles may still be starting when this returns.
pub(crate) async fn configure(lab: &LabState, document: &Document) -> Result<(), LabError> {
    lab.history.record(Fact::SettingUp(true));
    let result = apply_document(lab, document).await;
    lab.history.record(Fact::SettingUp(false));
    result
}

async fn apply_document(lab: &LabState, document: &Document) -> Result<(), LabError> {
    let mut contents = document.lab.clone();
    contents.spare_disks.get_or_insert(DEFAULT_DISKS);
    surroundings::create_disks_and_files(lab, &contents)
        .map_err(|refusal| LabError::Configuration(refusal.message))?;

    for step in document.creation_steps() {
        wait_for_groups(lab).await;
        run_step(lab, step).await.map_err(|error| LabError::Configuration(error.to_string()))?;
    }
    surroundings::set_client(lab, document, false)
        .map_err(|refusal| LabError::Configuration(refusal.message))?;
    surroundings::save_starting_sites(lab, document)?;
    starting_document::mark_complete(&lab.directory)
        .map_err(|error| LabError::Directory { path: lab.directory.clone(), error })
}

async fn run_step(lab: &LabState, step: CreationStep) -> Result<(), ApplyError> {
    match step {
        CreationStep::Move { group, node } => {
            let groups = send(|| lab.rest.groups()).await?;
            if groups.iter().any(|existing| existing.name == group && existing.owner_node != node) {
                let target = Target { node: Some(node), ignore_locked: false };
                send(|| lab.rest.move_group(&group, &target).wait(SETTLE_SECONDS)).await?;
            }
        }
        CreationStep::Apply { document, exact } => {
            let application = Application::begin_patiently(&lab.rest, &document, exact).await?;
            let application = application.reduced_to_quorum(&document);
            application.finish(Instant::now() + Duration::from_secs(SETTLE_SECONDS.into())).await?;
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
