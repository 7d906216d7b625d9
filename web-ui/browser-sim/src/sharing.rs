//! Prepares a copy of a cluster for a shared link. A simulation runs no program, so it needs none of
//! the private text in which a secret could be.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::Serialize;
use wolfden_api::Refusal;
use wolfden_api::call::Cause;
use wolfden_api::checkpoint::{self, KEY_VALUE};
use wolfden_api::codes::win32;
use wolfden_api::names::same;
use wolfden_api::object::folder;
use wolfden_api::registry::Batch;
use wolfden_api::rpc::Kind;
use wolfden_api::secrets::Secrecy;
use wolfden_config::secrecy_of_value;
use wolfden_engine::state::ClusterState;
use wolfden_view::simulation::{Conditions, decode_state, encode_state};

/// A copy that other people may see.
#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
pub(crate) struct SharedCopy {
    state: String,
    conditions: Conditions,
    /// The names of the values that it lacks.
    dropped: BTreeSet<String>,
}

impl SharedCopy {
    pub(crate) fn new(state: &str, mut conditions: Conditions) -> Result<SharedCopy, Refusal> {
        let mut dropped = BTreeSet::new();
        let mut clean = |text: &str| {
            let mut state = decode_state(text)?;
            drop_values(&mut state, &mut dropped)?;
            drop_messages(&mut state);
            Ok::<String, Refusal>(encode_state(&state))
        };
        for other in &mut conditions.other_states {
            other.state = clean(&other.state)?;
        }
        Ok(SharedCopy { state: clean(state)?, conditions, dropped })
    }
}

fn drop_values(state: &mut ClusterState, dropped: &mut BTreeSet<String>) -> Result<(), Refusal> {
    let mut batch = Batch::at("");
    let mut keys = Vec::from_iter(state.hive.key(""));
    while let Some(key) = keys.pop() {
        keys.extend(key.subkeys());
        let path = key.path();
        let is_checkpoint = path.starts_with(&checkpoint::path(""));
        for (name, value) in key.values() {
            let is_dropped = match secrecy_of_value(name, value) {
                Secrecy::Harmless => false,
                Secrecy::Unknown => !is_the_clusters_own(&path),
                // An object needs its name, whatever that looks like.
                Secrecy::Secret => !(is_the_clusters_own(&path) && name == "Name"),
            };
            if is_dropped && !(is_checkpoint && name == KEY_VALUE) {
                batch = batch.create_key(&path).delete_value(name);
                dropped.insert(name.to_owned());
            }
        }
    }

    match state.hive.apply(&batch, Default::default()) {
        Ok(_) => Ok(()),
        Err(error) => Err(Refusal::new(win32::ERROR_INVALID_DATA, error.to_string())),
    }
}

/// Whether this key holds common properties and the relations between objects.
fn is_the_clusters_own(path: &str) -> bool {
    match path.split('\\').collect::<Vec<&str>>()[..] {
        [top] => top.is_empty() || same(top, "Quorum"),
        [top, _] => Kind::NAMED.iter().any(|kind| same(folder(*kind), top)),
        _ => false,
    }
}

/// What libraries and programs have said may quote their settings.
fn drop_messages(state: &mut ClusterState) {
    state.recent_notices = Default::default();
    state.outcomes.clear();
    state.done_below.clear();
    state.type_notification = None;
    state.upgrade = None;

    for id in state.resources.keys().copied().collect::<Vec<_>>() {
        let resource = state.resources.get_mut(&id).expect("it was just listed");
        let causes = [&mut resource.failing, &mut resource.early_failure, &mut resource.last_cause];
        causes.into_iter().flatten().for_each(drop_message);
        if let Some(details) = &mut resource.details {
            Arc::make_mut(details).text = None;
        }
    }
}

fn drop_message(cause: &mut Cause) {
    match cause {
        Cause::Explained { cause: inner, .. } => {
            *cause = (**inner).clone();
            drop_message(cause);
        }
        Cause::CallFailed { message: text, .. }
        | Cause::NotOpen { message: text, .. }
        | Cause::Exception { text, .. }
        | Cause::Misbehaved { text, .. }
        | Cause::MonitorDied { text } => "the message was not shared".clone_into(text),
        Cause::PendingTimeout { .. }
        | Cause::IsAlive
        | Cause::EventSignalled
        | Cause::Reported { .. }
        | Cause::LeaseLost
        | Cause::Deadlock { .. }
        | Cause::Simulated
        | Cause::NotOnThisNode { .. }
        | Cause::CannotComeOnline { .. } => {}
    }
}
