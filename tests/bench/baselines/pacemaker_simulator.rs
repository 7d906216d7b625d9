//! The same failover in Pacemaker's simulator. For a real Pacemaker cluster, see `corosync`.

use std::fmt::Write as _;
use std::process::Command;

use anyhow::bail;

use crate::benchmark::Measurement;
use crate::cpu_time::cpu_ms;

/// Resources of a group, as in the cluster of `crates/wolfden-sim/examples/large_cluster.rs`.
const RESOURCES_PER_GROUP: u32 = 5;

/// crm_simulate rereads and rewrites its whole configuration at each step, so a large cluster takes
/// hours.
const TIMEOUT_SECS: &str = "600";

/// CPU ms to start all resources and then fail one node: two runs of crm_simulate, the second on
/// the output of the first.
pub(crate) fn simulate_failover(nodes: u32, resources: u32) -> Measurement {
    let folder = tempfile::tempdir()?;
    let [first, running, last] =
        ["first.xml", "running.xml", "last.xml"].map(|name| folder.path().join(name));
    std::fs::write(&first, cib(nodes, resources))?;
    let run = |from, to, fault: &[&str]| {
        let mut command = Command::new("timeout");
        command
            .args([TIMEOUT_SECS, "crm_simulate", "--simulate", "--quiet", "--xml-file"])
            .arg(from)
            .arg("--save-output")
            .arg(to)
            .args(fault);
        cpu_ms(&mut command).map(|(cpu, _)| cpu)
    };
    let start_cpu_ms = run(&first, &running, &[])?;
    let count =
        |text: &str| std::fs::read_to_string(&running).unwrap_or_default().matches(text).count();
    if count("operation=\"start\"") < resources as usize {
        bail!("crm_simulate has not started everything");
    }
    Ok(start_cpu_ms + run(&running, &last, &["--node-fail", &format!("n{nodes}")])?)
}

/// A configuration with groups of resources that do nothing, and nodes that are online.
fn cib(nodes: u32, resources: u32) -> String {
    let mut text = String::from(
        r#"<cib crm_feature_set="3.1.0" validate-with="pacemaker-3.0" epoch="1" num_updates="0" admin_epoch="0" have-quorum="1" dc-uuid="1">
<configuration><crm_config><cluster_property_set id="options"><nvpair id="fencing" name="stonith-enabled" value="false"/>
</cluster_property_set></crm_config><nodes>"#,
    );
    // Writing to a string cannot fail.
    for id in 1..=nodes {
        let _ = write!(text, r#"<node id="{id}" uname="n{id}"/>"#);
    }
    let _ = write!(
        text,
        "</nodes>{}<constraints/></configuration><status>",
        resources_xml(resources, RESOURCES_PER_GROUP)
    );
    for id in 1..=nodes {
        let _ = write!(
            text,
            r#"<node_state id="{id}" uname="n{id}" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="{id}"><lrm_resources/></lrm></node_state>"#
        );
    }
    text.push_str("</status></cib>");
    text
}

/// Resources that do nothing, in groups of this size.
pub(crate) fn resources_xml(resources: u32, group_size: u32) -> String {
    let mut text = String::from("<resources>");
    for id in 0..resources {
        if id % group_size == 0 {
            let _ = write!(text, r#"<group id="g{}">"#, id / group_size);
        }
        let _ = write!(
            text,
            r#"<primitive id="r{id}" class="ocf" provider="pacemaker" type="Dummy"/>"#
        );
        if id % group_size == group_size - 1 || id + 1 == resources {
            text.push_str("</group>");
        }
    }
    text + "</resources>"
}
