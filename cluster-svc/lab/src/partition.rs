//! Partitions the network in one step: links between different sides are cut, all others are up.

use std::sync::Arc;

use axum::body::Bytes;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use wolfden_api::Refusal;
use wolfden_api::codes::win32;
use wolfden_server::rest::parse_json_body;
use wolfden_view::lab::PartitionRequest;

use super::lab_state::LabState;
use super::routes::to_response;
use super::status_poll::LinkDelivery;
use wolfden_server::http::error::ApiError;

pub(super) async fn set_partition(State(lab): State<Arc<LabState>>, body: Bytes) -> Response {
    let request: PartitionRequest = match parse_json_body(&body) {
        Ok(request) => request,
        Err(error) => {
            let text = format!("invalid request: {error}; send {{ Sides: [[node, ...], ...] }}");
            return ApiError::from(Refusal::new(win32::ERROR_INVALID_DATA, text)).into_response();
        }
    };
    let result = match resolve_sides(&request, &lab.names(), &lab.member_names()) {
        Ok(sides) => lab.apply_partition(&sides).await,
        Err(refusal) => Err(refusal),
    };
    to_response(&lab, result)
}

/// Resolves the sides to the lab's node names. Every member must be on exactly one side. Evicted
/// nodes may be left out.
fn resolve_sides(
    request: &PartitionRequest,
    names: &[String],
    members: &[String],
) -> Result<Vec<Vec<String>>, Refusal> {
    let mut unassigned: Vec<&String> = names.iter().collect();
    let mut sides = Vec::new();
    for side in &request.sides {
        let mut resolved = Vec::new();
        for name in side {
            let is_match = |candidate: &String| wolfden_api::names::same(candidate, name);
            let Some(index) = unassigned.iter().copied().position(is_match) else {
                let text = if names.iter().any(is_match) {
                    format!("{name} is listed more than once; list every node exactly once")
                } else {
                    format!("the lab has no node '{name}'; its nodes are {}", names.join(", "))
                };
                return Err(
                    Refusal::new(win32::ERROR_CLUSTER_NODE_NOT_FOUND, text).with_fact("Node", name)
                );
            };
            resolved.push(unassigned.remove(index).clone());
        }
        sides.push(resolved);
    }

    match unassigned.into_iter().find(|name| members.contains(name)) {
        None => Ok(sides),
        Some(missing) => {
            let text =
                format!("{missing} is missing from the partition; list every node exactly once");
            Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text).with_fact("Node", missing))
        }
    }
}

impl LabState {
    /// Replaces all existing link cuts with cuts between `sides`, and notifies the nodes. With
    /// fewer than two sides, this restores all links and also plugs in all cables.
    async fn apply_partition(&self, sides: &[Vec<String>]) -> Result<(), Refusal> {
        if sides.len() <= 1 {
            self.plug_all_cables()?;
        }

        let side_of = |name: &String| sides.iter().position(|side| side.contains(name));
        {
            let mut state = self.state();
            let names: Vec<String> = state.members.keys().cloned().collect();
            state.cuts.clear();
            for from in &names {
                for to in &names {
                    if let Some(from_side) = side_of(from)
                        && let Some(to_side) = side_of(to)
                        && from_side != to_side
                    {
                        state.cuts.insert((from.clone(), to.clone()));
                    }
                }
            }
            state.network_cuts.clear();
            state.sites.repair_links();
            for member in state.members.values_mut() {
                member.links = LinkDelivery::Outdated;
            }
        }
        self.write_storage_links()?;

        let labels: Vec<String> = sides.iter().map(|side| side.join(" ")).collect();
        match sides.len() {
            0 | 1 => self.emit_links_restored("all links were restored"),
            _ => {
                self.emit_info(format!("the network was partitioned: {}", labels.join(" | ")), None)
            }
        }
        self.push_links().await;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_node_must_be_on_exactly_one_side() {
        let names: Vec<String> = ["n1", "n2", "n3"].map(str::to_owned).to_vec();
        let check = |body: &str, expected: Result<&str, u32>| {
            let request: PartitionRequest = serde_json::from_str(body).expect("a request");
            let actual = resolve_sides(&request, &names, &names).map_err(|refusal| refusal.code);
            let actual = actual
                .map(|sides| sides.iter().map(|s| s.join(" ")).collect::<Vec<_>>().join(" | "));
            assert_eq!(actual, expected.map(str::to_owned), "{body}");
        };
        check(r#"{"Sides":[["n1","N2"],["n3"]]}"#, Ok("n1 n2 | n3"));
        check(r#"{"Sides":[["n1","n2","n3"]]}"#, Ok("n1 n2 n3"));
        check(r#"{"Sides":[["n1"],["n2"],["n3"]]}"#, Ok("n1 | n2 | n3"));
        check(r#"{"Sides":[["n1"],["n2"]]}"#, Err(win32::ERROR_INVALID_PARAMETER));
        check(r#"{"Sides":[]}"#, Err(win32::ERROR_INVALID_PARAMETER));
        check(r#"{"Sides":[["n1","n2"],["n2","n3"]]}"#, Err(win32::ERROR_CLUSTER_NODE_NOT_FOUND));
        check(r#"{"Sides":[["n1","n2"],["n4"]]}"#, Err(win32::ERROR_CLUSTER_NODE_NOT_FOUND));
        for invalid in [r#"{"Sides":"n1"}"#, r#"{"Sides":[["n1"]],"Cut":true}"#, "[]"] {
            assert!(serde_json::from_str::<PartitionRequest>(invalid).is_err(), "{invalid}");
        }
    }
}
