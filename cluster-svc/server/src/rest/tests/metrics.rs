//! `/metrics`. Names and labels are from docs/collector.mscluster.md of
//! prometheus-community/windows_exporter, as its version 0.31 exports them.

use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::{Guid, Millis, Operation};
use wolfden_cluster_fixture::{IP, WEB};

use crate::fake_cluster::{FakeBackend, TestServer, run_async};

fn check(path: &str, present: &[&str], absent: &[&str]) {
    run_async(async {
        let fake = FakeBackend::with_storage();
        fake.must_apply(Operation::OnlineGroup {
            group: WEB.into(),
            node: None,
            options: Default::default(),
        });
        let set = |object, name: &str, number| {
            let values = vec![(name.to_owned(), Some(Value::dword(number)))];
            fake.must_apply(Operation::SetProperties { object, values });
        };
        set(Object::Cluster, "ShutdownTimeoutInMinutes", 2);
        set(Object::Cluster, "NetftIPSecEnabled", 0);
        set(Object::Group(WEB), "FailoverThreshold", 7);
        set(Object::Resource(IP), "RestartThreshold", 5);
        fake.must_apply(Operation::CreateGroup {
            id: Guid(0x77),
            name: "A \"B\"".to_owned(),
            group_type: None,
        });
        let (status, text) = TestServer::start(&fake).await.send("GET", path, None).await;
        assert_eq!(status, 200);
        for sample in present {
            assert!(
                text.lines().any(|line| line == format!("windows_mscluster_{sample}")),
                "{sample}\n{text}"
            );
        }
        for name in absent {
            assert!(!text.contains(name), "{name}");
        }
    });
}

#[test]
fn samples_have_the_names_and_labels_of_windows_exporter() {
    check(
        "metrics",
        &[
            r#"cluster_same_subnet_delay{name="TEST"} 250"#,
            r#"cluster_netft_ipsec_enabled{name="TEST"} 0"#,
            r#"cluster_s2dio_latency_threshold{name="TEST"} 10000"#,
            r#"cluster_backup_in_progress{name="TEST"} 0"#,
            r#"cluster_dynamic_quorum_enabled{name="TEST"} 1"#,
            r#"cluster_quorum_type_value{name="TEST"} 1"#,
            r#"cluster_max_number_of_nodes{name="TEST"} 64"#,
            r#"node_state{name="n2"} 0"#,
            r#"node_major_version{name="n2"} 10"#,
            r#"node_dynamic_weight{name="n3"} 1"#,
            r#"network_role{name="Cluster Network 1"} 3"#,
            r#"network_state{name="Cluster Network 1"} 3"#,
            r#"resourcegroup_failover_threshold{name="Web"} 7"#,
            r#"resourcegroup_failback_window_start{name="Web"} -1"#,
            r#"resourcegroup_flags{name="Cluster Group"} 1"#,
            r#"resourcegroup_flags{name="Web"} 0"#,
            r#"resourcegroup_state{name="Web"} 0"#,
            r#"resourcegroup_state{name="A \"B\""} 1"#,
            r#"resourcegroup_owner_node{name="Web",node_name="n1"} 1"#,
            r#"resourcegroup_owner_node{name="Web",node_name="n2"} 0"#,
            r#"resource_state{type="IP Address",owner_group="Web",name="Web IP"} 2"#,
            r#"resource_restart_threshold{type="IP Address",owner_group="Web",name="Web IP"} 5"#,
            r#"resource_restart_delay{type="IP Address",owner_group="Web",name="Web IP"} 500"#,
            r#"resource_monitor_process_id{type="IP Address",owner_group="Web",name="Web IP"} 2001"#,
            r#"resource_owner_node{type="IP Address",owner_group="Web",name="Web IP",node_name="n1"} 1"#,
            r#"resource_resource_class{type="Physical Disk",owner_group="Storage",name="Disk 1"} 1"#,
        ],
        // Wolfden does not have this value.
        &["detected_cloud_platform"],
    );
}

#[test]
fn own_metrics_report_votes_and_load() {
    let samples = [
        r#"cluster_quorate{name="TEST"} 1"#,
        r#"cluster_votes{name="TEST"} 3"#,
        r#"cluster_votes_needed{name="TEST"} 2"#,
        r#"cluster_votes_present{name="TEST"} 3"#,
        r#"cluster_witness_epoch{name="TEST"} 0"#,
        r#"cluster_service_busy_spans_total{name="TEST",over_ms="30"} 0"#,
        r#"resource_failures{type="IP Address",owner_group="Web",name="Web IP"} 0"#,
    ];
    check("metrics", &samples, &[]);
}

#[test]
fn names_that_promtool_rejects_are_exported_on_request() {
    let in_seconds = [
        r#"cluster_shutdown_timeout_seconds{name="TEST"} 120"#,
        r#"cluster_clus_svc_regroup_tick_seconds{name="TEST"} 0.3"#,
    ];
    check("metrics", &in_seconds, &["_in_minutes", "_in_milliseconds", "_ip_sec_"]);
    let originals = [
        r#"cluster_netft_ip_sec_enabled{name="TEST"} 0"#,
        r#"cluster_shutdown_timeout_in_minutes{name="TEST"} 2"#,
        r#"cluster_clus_svc_regroup_tick_in_milliseconds{name="TEST"} 300"#,
    ];
    check("metrics?all_names=true", &originals, &[]);
}

#[test]
fn failures_expire_after_the_restart_period() {
    run_async(async {
        let fake = FakeBackend::new();
        fake.must_apply(Operation::OnlineGroup {
            group: WEB.into(),
            node: None,
            options: Default::default(),
        });
        fake.must_apply(Operation::FailResource { resource: IP.into() });
        let failed_at = fake.state().resources[&IP].failures[0];
        let server = TestServer::start(&fake).await;
        let metric = r#"resource_failures{type="IP Address",owner_group="Web",name="Web IP"}"#;

        for (period_ms, age_ms, count) in [(2000, 1999, 1), (2000, 2000, 0), (0, 2000, 1)] {
            let values = vec![("RestartPeriod".to_owned(), Some(Value::dword(period_ms)))];
            fake.must_apply(Operation::SetProperties { object: Object::Resource(IP), values });
            fake.set_cluster_time(failed_at + Millis(age_ms));
            let (_, text) = server.send("GET", "metrics", None).await;
            assert!(text.contains(&format!("{metric} {count}\n")), "{age_ms} of {period_ms} ms");
        }
    });
}
