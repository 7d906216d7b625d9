//! `/dll/findings`: rule violations by resource libraries, from every node that responds.

use std::time::Duration;

use axum::Json;
use axum::extract::State;
use axum::http::{Method, Uri};
use wolfden_node::monitors::library_findings::FindingRecord;
use wolfden_view::{FindingView, rfc3339};

use crate::http::error::ApiResult;
use crate::rest::Api;
use crate::rest::extract::{Empty, QueryParams};
use crate::rest::forward::Hop;

/// How long a frozen node can delay the response.
const PEER_TIMEOUT: Duration = Duration::from_secs(5);

fn finding_view(node: &str, finding: &FindingRecord) -> FindingView {
    let violation = finding.violation.clone();
    FindingView {
        node: node.to_owned(),
        kind: violation.kind,
        dll_name: violation.dll_name,
        resource_type: violation.resource_type,
        resource: violation.resource_name,
        entry_point: violation.entry_point,
        thread: violation.thread,
        call: violation.call,
        text: finding.text.clone(),
        call_guard: finding.mode.clone(),
        count: finding.count,
        first: rfc3339(finding.first_seen),
        last: rfc3339(finding.last_seen),
    }
}

/// Lists this node's findings and, unless the request was forwarded, those of the other nodes.
/// Nodes that do not respond are skipped.
pub(in crate::rest) async fn list(
    State(api): State<Api>,
    QueryParams(Empty {}): QueryParams<Empty>,
    hop: Hop,
    uri: Uri,
) -> ApiResult<Json<Vec<FindingView>>> {
    let node_info = api.backend.node_info();
    let mut views: Vec<FindingView> = api
        .backend
        .findings()
        .iter()
        .map(|finding| finding_view(&node_info.name, finding))
        .collect();
    let remote = api.query_peers::<Vec<FindingView>>(hop, Method::GET, &uri, PEER_TIMEOUT).await?;
    views.extend(remote.into_iter().filter_map(|(_, findings)| findings).flatten());
    Ok(Json(views))
}

#[cfg(test)]
mod tests {
    use wolfden_api::{EntryPointKind, Guid, Time};
    use wolfden_view::FindingKind;

    use super::*;
    use crate::fake_cluster::{FakeBackend, TestServer, run_async};
    use wolfden_node::monitors::library_findings::Violation;

    fn sample_finding() -> FindingRecord {
        let violation = Violation {
            kind: FindingKind::ForbiddenCall,
            dll_name: "a.so".into(),
            resource_type: "A".into(),
            resource: Some(Guid(1)),
            resource_name: Some("one".into()),
            entry_point: Some(EntryPointKind::Online),
            thread: "entry point".into(),
            call: "MoveClusterGroup".into(),
        };
        let text = "do-not-use: leave it".into();
        FindingRecord {
            violation,
            text,
            mode: "warn".into(),
            count: 3,
            first_seen: Time(0),
            last_seen: Time(1500),
        }
    }

    #[test]
    fn finding_view_names_node_entry_point_and_call() {
        let view =
            serde_json::to_value(finding_view("n1", &sample_finding())).expect("a view is JSON");
        assert_eq!(view["Node"], "n1");
        assert_eq!(view["Kind"], "ForbiddenCall");
        assert_eq!(
            (&view["EntryPoint"], &view["Call"]),
            (&"Online".into(), &"MoveClusterGroup".into())
        );
        assert_eq!((&view["CallGuard"], &view["Count"]), (&"warn".into(), &3.into()));
        assert_eq!(view["Last"], "1970-01-01T00:00:01.500Z");
    }

    #[test]
    fn findings_are_listed() {
        run_async(async {
            let fake = FakeBackend::new();
            let server = TestServer::start(&fake).await;
            assert_eq!(server.get("/dll/findings").await, serde_json::json!([]));
        });
    }
}
