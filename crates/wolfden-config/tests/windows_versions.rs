//! The version of Windows in imports and documents: what is left out has the defaults of that
//! version.

use wolfden_api::{Millis, WindowsVersion};
use wolfden_config::{Document, build_cluster, export, plan};
use wolfden_engine::state::ClusterState;
use wolfden_import::{Imported, Privacy, Source, read_as};

use crate::common::converge;

/// A node of Windows Server 2012 R2, and a resource with its defaults.
const CMDLETS: &str = r#"[
    { "Name": "a", "NodeWeight": 1, "BuildNumber": 9600 },
    { "Name": "App", "ResourceType": "Generic Service", "OwnerGroup": "Web", "RestartPeriod": 900000 }
]"#;

fn import(windows: Option<WindowsVersion>) -> Imported {
    read_as(
        &[Source { name: "cluster.json", bytes: CMDLETS.as_bytes() }],
        Privacy::HarmlessOnly,
        windows,
    )
    .expect("JSON of cmdlets")
}

/// RestartPeriod and RetryPeriodOnFailure of the resource, in minutes.
fn periods(state: &ClusterState) -> [u64; 2] {
    let config = &state.find_resource("App").expect("it was imported").config;
    [config.restart_period, config.retry_period.expect("it is tried again")]
        .map(|Millis(ms)| ms / 60_000)
}

#[test]
fn an_import_has_the_version_of_its_nodes_unless_another_is_given() {
    let state = build_cluster(&import(None).document).expect("a cluster");
    assert_eq!((state.config.detection_time(), periods(&state)), (Millis::seconds(5), [15, 60]));
    assert_eq!(export(&state).cluster.windows, Some(WindowsVersion::Server2012R2));
    let state =
        build_cluster(&import(Some(WindowsVersion::Server2022)).document).expect("a cluster");
    assert_eq!((state.config.detection_time(), periods(&state)), (Millis::seconds(20), [15, 10]));
}

#[test]
fn resources_keep_their_defaults_in_a_cluster_of_another_version() {
    let mut state = build_cluster(&Document::parse("[[nodes]]\nname = 'a'").expect("a document"))
        .expect("a cluster");
    converge(&mut state, &import(None).document, false);
    assert_eq!((state.config.windows, periods(&state)), (WindowsVersion::Server2022, [15, 60]));
}

#[test]
fn an_obsolete_property_is_skipped_and_the_others_apply() {
    let text = "[cluster.properties]\nRootMemoryReserved = 1024\nClusterLogLevel = 5\n\
        [[nodes]]\nname = 'a'";
    let document = Document::parse(text).expect("a document");
    let state = build_cluster(&document).expect("a cluster");
    assert_eq!(state.hive.dword("", "ClusterLogLevel"), Some(5));

    let skipped = plan(&state, &document, false).skipped;
    let reasons: Vec<&str> = skipped.iter().map(|problem| problem.reason.as_str()).collect();
    assert_eq!(reasons, ["RootMemoryReserved is obsolete in Windows Server 2022"]);
}
