//! Submits operations to the engine, and answers those that arrive through clusapi and MS-CMRP.

use std::time::Duration;

use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::rpc::Response;
use wolfden_api::{Guid, NodeId, Operation, Refusal, RequestError, ResourceRef};
use wolfden_engine::VoteDecision;
use wolfden_engine::state::{Command, CommandOutput};
use wolfden_engine_bridge::cluster_api::objects;
use wolfden_view::wait::{Survey, VOTES_TIMEOUT, Wait, can_move_votes};

use super::backend::Backend;
use super::control_codes::{ControlOutcome, control, node_directory};
use super::{wait_for_address, witness_probe};

/// Commits operations, all or none, and waits until this node has applied them. Returns the output
/// of the last one.
///
/// Every change that any interface makes goes through here.
pub(crate) async fn execute(
    backend: &dyn Backend,
    operations: impl Into<Vec<Operation>>,
) -> Result<CommandOutput, RequestError> {
    let operations = operations.into();
    for operation in &operations {
        if let Operation::CreateType { dll_name, .. } = operation {
            check_library_file(backend, dll_name.clone()).await?;
        }
    }

    let must_wait_for_votes = can_move_votes(&operations) && !are_votes_changing(backend).await;

    let command = match <[Operation; 1]>::try_from(operations) {
        Ok([operation]) => Command::Client(operation),
        Err(operations) => Command::batch(operations),
    };
    let output = backend.submit(command).await?;
    if must_wait_for_votes {
        // The change is committed, even if a fault keeps the votes from moving.
        wait_for_votes(backend, Duration::from_millis(VOTES_TIMEOUT.0)).await;
    }
    Ok(output)
}

/// Whether the leader has said that it is still changing the votes.
async fn are_votes_changing(backend: &dyn Backend) -> bool {
    let snapshot = backend.snapshot().await;
    snapshot.is_ok_and(|now| now.status.votes.decision.is_some_and(VoteDecision::is_pending))
}

async fn are_votes_pending(backend: &dyn Backend) -> bool {
    backend.snapshot().await.is_ok_and(|snapshot| {
        Wait::for_votes().is_pending(&Survey::of_node(&snapshot.state, &snapshot.status))
    })
}

/// Waits until the votes follow the quorum settings, but for no longer than `limit`.
pub(crate) async fn wait_for_votes(backend: &dyn Backend, limit: Duration) {
    let mut changes = backend.changed();
    changes.borrow_and_update();
    let settled =
        async { while are_votes_pending(backend).await && changes.changed().await.is_ok() {} };
    let _ = tokio::time::timeout(limit, settled).await;
}

/// Refuses to register a file that is not a library. The engine cannot check this, because it reads
/// no files.
async fn check_library_file(backend: &dyn Backend, dll_name: String) -> Result<(), Refusal> {
    let node_dir = node_directory(&backend.node_info().log_path);
    let checked = tokio::task::spawn_blocking(move || {
        wolfden_node::library_file::check(&dll_name, &node_dir)
    });
    // If the check panicked, accept the file. An invalid library will fail to load later.
    checked.await.unwrap_or(Ok(()))
}

/// Handles [`Request::Execute`](wolfden_api::rpc::Request::Execute).
pub(super) async fn handle(
    backend: &dyn Backend,
    mut operation: Operation,
    reason: &str,
) -> Result<Response, RequestError> {
    if !reason.is_empty() {
        tracing::info!("reason given by the caller: {reason}");
    }
    if let Operation::SetQuorum { resource: Some(resource), kind: _, size, path } = operation {
        return set_witness(backend, &resource, size, path).await;
    }

    // FailClusterResource and RestartClusterResource return 0 without waiting for the outcome.
    let is_never_pending =
        matches!(operation, Operation::FailResource { .. } | Operation::RestartResource { .. });
    let created = assign_id(&mut operation);
    let result = execute(backend, [operation]).await?;

    if let Some(created) = created {
        // The object exists by now, so any later error is an unknown outcome, not a refusal.
        let lookup_failed = || {
            RequestError::unknown("The object was created, but this node can no longer look it up.")
        };
        let state = backend.snapshot().await.map_err(|_| lookup_failed())?.state;
        return objects::object_response(&state, &created).map_err(|_| lookup_failed());
    }

    Ok(match result {
        CommandOutput::Done | CommandOutput::Node { .. } | CommandOutput::Imported(_) => {
            Response::Done
        }
        CommandOutput::Pending if is_never_pending => Response::Done,
        CommandOutput::Pending => Response::Pending,
    })
}

/// If the operation creates an object, assigns the object a new id, whatever the client sent, and
/// returns the object.
fn assign_id(operation: &mut Operation) -> Option<Object> {
    match operation {
        Operation::CreateGroup { id, .. } => {
            *id = new_id();
            Some(Object::Group(*id))
        }
        Operation::CreateResource { id, .. } => {
            *id = new_id();
            Some(Object::Resource(*id))
        }
        Operation::CreateSet { set: Object::GroupSet(id), .. } => {
            *id = new_id();
            Some(Object::GroupSet(*id))
        }
        Operation::CreateSet { set: Object::AffinityRule(id), name, .. } => {
            // An affinity rule's id is its name.
            id.clone_from(name);
            Some(Object::AffinityRule(id.clone()))
        }
        _ => None,
    }
}

/// Sets the quorum resource, after asking its library whether it can be the witness, and of what
/// kind.
async fn set_witness(
    backend: &dyn Backend,
    resource: &ResourceRef,
    size: u32,
    path: String,
) -> Result<Response, RequestError> {
    /// Why the library could not be queried on this node.
    enum ProbeError {
        Failed(RequestError),
        Redirect(NodeId),
    }

    let id = backend.snapshot().await?.state.resolve_resource(resource)?;
    let send_control = |code| async move {
        match control(backend, &Object::Resource(id), None, code, &[]).await {
            Ok(ControlOutcome::Completed(code, output)) => Ok((code, output)),
            Ok(ControlOutcome::Refused(code, _)) => Ok((code, Vec::new())),
            Ok(ControlOutcome::Redirect(node)) => Err(ProbeError::Redirect(node)),
            Err(error) => Err(ProbeError::Failed(error)),
        }
    };

    match witness_probe::probe_kind(send_control).await {
        Ok(kind @ Some(_)) => {
            execute(
                backend,
                [Operation::SetQuorum { resource: Some(id.into()), kind, size, path }],
            )
            .await?;
            Ok(Response::Done)
        }
        Ok(None) => {
            let text = "The type of this resource cannot be the quorum resource; use a disk or a \
                file share witness.";
            Err(Refusal::new(win32::ERROR_NOT_QUORUM_CAPABLE, text).into())
        }
        Err(ProbeError::Redirect(node)) => {
            Ok(Response::Redirect(wait_for_address(backend, node).await?))
        }
        Err(ProbeError::Failed(error)) => Err(error),
    }
}

/// A random id for a new object. The engine is deterministic, so the caller generates ids.
pub(crate) fn new_id() -> Guid {
    Guid(uuid::Uuid::new_v4().as_u128())
}

#[cfg(test)]
mod tests {
    use wolfden_api::Witness;

    use super::*;
    use crate::fake_cluster::{FakeBackend, run_async};
    use wolfden_cluster_fixture::{SITE, WEB};

    #[test]
    fn move_to_set_is_atomic() {
        run_async(async {
            let fake = FakeBackend::new();
            let sets = [Object::GroupSet(Guid(71)), Object::GroupSet(Guid(72))];
            for (set, name) in sets.iter().zip(["A", "B"]) {
                fake.must_apply(Operation::CreateSet {
                    set: set.clone(),
                    name: name.to_owned(),
                    settings: Vec::new(),
                });
            }
            let move_to = |set: &Object| {
                handle(&*fake, Operation::MoveToSet { set: set.clone(), group: WEB.into() }, "")
            };
            for set in &sets {
                assert_eq!(move_to(set).await, Ok(Response::Done));
                assert_eq!(fake.state().group_set_of(WEB).as_ref(), Some(set));
            }
            assert!(move_to(&Object::GroupSet(Guid(73))).await.is_err(), "there is no such set");
            assert_eq!(fake.state().group_set_of(WEB).as_ref(), Some(&sets[1]));
        });
    }

    #[test]
    fn service_draws_the_id_of_a_new_object() {
        run_async(async {
            let fake = FakeBackend::new();
            for name in ["A", "B"] {
                let create = Operation::CreateGroup {
                    id: Guid::NIL,
                    name: name.to_owned(),
                    group_type: None,
                };
                let Ok(Response::Object(created)) = handle(&*fake, create, "").await else {
                    panic!("no group {name}")
                };
                assert_eq!(created.name, name);
                assert_ne!(created.id.id, Guid::NIL.to_string());
            }
        });
    }

    #[test]
    fn kind_of_witness_is_not_taken_from_the_client() {
        run_async(async {
            let fake = FakeBackend::new();
            let (resource, kind) = (Some(SITE.into()), Some(Witness::Disk));
            let result = handle(
                &*fake,
                Operation::SetQuorum { resource, kind, size: 1024, path: String::new() },
                "",
            )
            .await;
            let Err(RequestError::Refused(refusal)) = result else { panic!("{result:?}") };
            assert_eq!(refusal.code, win32::ERROR_NOT_QUORUM_CAPABLE);
        });
    }
}
