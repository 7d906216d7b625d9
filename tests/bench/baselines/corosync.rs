//! A comparison cluster: Pacemaker on Corosync, three nodes in separate namespaces.
//!
//! The setup favours Pacemaker. Its configuration is preloaded, and every resource has been probed
//! on every node before the clock starts. Members of a group start in parallel, as Wolfden's do;
//! there are no monitor operations, and load throttling is off. Its resources are small shell
//! scripts, because its resource agents are written that way.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail};
use wolfden_tests::test_dir::TestDir;
use wolfden_tests::virtual_hosts::{Machine, Network};

use crate::baselines::pacemaker_simulator;
use crate::benchmark::{Measurement, Scale};
use crate::startup_and_failover::{RESOURCES_PER_GROUP, SETTLE_TIME, cpu_rate};

pub(crate) const NAME: &str = "Pacemaker with Corosync";
pub(crate) const REQUIRED_TOOLS: &[(&str, &str)] =
    &[("corosync", "corosync"), ("pacemakerd", "pacemaker"), ("crm_mon", "pacemaker-cli-utils")];

const NODES: u8 = 3;
/// Timeout for every wait.
const TIMEOUT: Duration = Duration::from_secs(120);
/// Each poll starts a process that reads the whole configuration, so polls are infrequent.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Starts a node with the files of FOLDER. Its machine has an empty /var/lib already.
const START_SCRIPT: &str = "for folder in /run /dev/shm /var/log; do mount -t tmpfs none $folder; done
mkdir /var/lib/corosync
install -d -o hacluster -g haclient /var/lib/pacemaker/{blackbox,cib,cores,pengine} /var/log/pacemaker
install -o hacluster -g haclient -m 600 FOLDER/cib.xml /var/lib/pacemaker/cib
timeout 60 corosync -c FOLDER/corosync.conf
setsid pacemakerd >/var/log/pacemakerd.out 2>&1 </dev/null &";

/// The initial configuration, with all resources stopped.
const CIB: &str = r#"<cib crm_feature_set="3.1.0" validate-with="pacemaker-3.0" admin_epoch="0" epoch="1" num_updates="0"><configuration>
<crm_config><cluster_property_set id="options">
  <nvpair id="fencing" name="stonith-enabled" value="false"/>
  <nvpair id="election" name="dc-deadtime" value="2s"/>
  <nvpair id="load" name="load-threshold" value="10000%"/>
</cluster_property_set></crm_config>
<nodes/>GROUPS<constraints/>
<rsc_defaults><meta_attributes id="defaults">
  <nvpair id="order" name="ordered" value="false"/>
  <nvpair id="role" name="target-role" value="Stopped"/>
</meta_attributes></rsc_defaults>
</configuration><status/></cib>"#;

const COROSYNC: &str = "totem {
  version: 2
  transport: knet
}
quorum {
  provider: corosync_votequorum
}
logging {
  to_syslog: no
}
nodelist {
NODES}
";

struct Cluster {
    /// Commands run on the first node, which is never killed.
    nodes: Vec<Machine>,
    resources: u32,
    _network: Network,
    _test_dir: TestDir,
}

/// Seconds until this many resources are online.
pub(crate) fn measure_start(resources: u32) -> Measurement {
    Cluster::boot(resources)?.start_resources()
}

/// Seconds from the moment when the loss of a node is known until its resources are online
/// elsewhere.
pub(crate) fn measure_failover(resources: u32) -> Measurement {
    let mut cluster = Cluster::boot(resources)?;
    cluster.start_resources()?;
    let mut detection = Duration::ZERO;
    // Detection time is the token timeout plus the consensus timeout.
    for part in ["token", "consensus"] {
        let output = cluster.run(&format!("corosync-cmapctl -g runtime.config.totem.{part}"))?;
        let value = output.rsplit(' ').next().and_then(|word| word.trim().parse().ok());
        detection +=
            Duration::from_millis(value.with_context(|| format!("corosync-cmapctl: {output}"))?);
    }
    // Kill a non-leader, as in Wolfden's benchmark.
    let leader = cluster.run("crmadmin --dc_lookup --quiet")?;
    let index = if leader.trim() == "n3" { 1 } else { 2 };
    let lost = cluster.nodes.remove(index);
    let name = lost.name.clone();
    let started_at = Instant::now();
    lost.power_off();
    std::thread::sleep(detection.saturating_sub(started_at.elapsed()));
    cluster.wait_until_online(Some(&name))?;
    Ok(started_at.elapsed().saturating_sub(detection).as_secs_f64())
}

/// CPU usage of three nodes without resources, in ms per second.
pub(crate) fn measure_idle_cpu(scale: Scale) -> Measurement {
    let cluster = Cluster::boot(0)?;
    std::thread::sleep(SETTLE_TIME);
    let processes: Vec<u32> = cluster.nodes.iter().flat_map(Machine::processes).collect();
    Ok(cpu_rate(&processes, scale))
}

impl Cluster {
    /// Boots the nodes and waits until all have joined. No resource runs yet. Dropping it kills all
    /// processes.
    fn boot(resources: u32) -> Result<Cluster> {
        if let Some(reason) = wolfden_test_requirements::unmet!(namespaces, network_tools) {
            bail!(reason);
        }
        let test_dir = TestDir::new();
        let cib = CIB
            .replace("GROUPS", &pacemaker_simulator::resources_xml(resources, RESOURCES_PER_GROUP));
        for (name, text) in [("cib.xml", cib), ("corosync.conf", corosync_config())] {
            std::fs::write(test_dir.path().join(name), text).context(name)?;
        }
        let network = Network::new(test_dir.path());
        let nodes = (1..=NODES).map(|number| network.boot(number)).collect();
        let script = START_SCRIPT.replace("FOLDER", &test_dir.path().display().to_string());
        let cluster = Cluster { nodes, resources, _network: network, _test_dir: test_dir };
        for node in &cluster.nodes {
            run_script(node, &script)?;
        }
        cluster.wait_for_status("all nodes have joined", |output| {
            output.contains("Online: [ n1 n2 n3 ]")
        })?;
        cluster.run("crm_resource --wait")?;
        Ok(cluster)
    }

    fn start_resources(&self) -> Measurement {
        let started_at = Instant::now();
        self.run("crm_attribute --type rsc_defaults --name target-role --update Started")?;
        self.wait_until_online(None)?;
        Ok(started_at.elapsed().as_secs_f64())
    }

    /// Waits until all resources are online on another node than `lost`.
    fn wait_until_online(&self, lost: Option<&str>) -> Result<()> {
        let is_started = |line: &&str| {
            let node = line.split_once("Started ").map(|(_, node)| node);
            node.is_some_and(|node| lost.is_none_or(|lost| !node.starts_with(lost)))
        };
        self.wait_for_status("all resources are online", |output| {
            output.lines().filter(is_started).count() == self.resources as usize
        })
    }

    fn wait_for_status(&self, description: &str, predicate: impl Fn(&str) -> bool) -> Result<()> {
        let started_at = Instant::now();
        // crm_mon fails while the node is starting.
        while !self.run("crm_mon --one-shot").is_ok_and(|output| predicate(&output)) {
            if started_at.elapsed() > TIMEOUT {
                bail!("timed out after {} s waiting until {description}", TIMEOUT.as_secs());
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    fn run(&self, command: &str) -> Result<String> {
        run_script(&self.nodes[0], &format!("timeout {} {command}", TIMEOUT.as_secs()))
    }
}

/// Runs a shell script on a node and returns its stdout.
fn run_script(node: &Machine, script: &str) -> Result<String> {
    let output = node.run(script);
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let message = String::from_utf8_lossy(&output.stderr);
    Err(anyhow!(
        "{}: {}",
        script.lines().next().unwrap_or_default(),
        message.lines().last().unwrap_or("it failed")
    ))
}

fn corosync_config() -> String {
    let node =
        |id| format!("node {{\n  nodeid: {id}\n  name: n{id}\n  ring0_addr: 10.0.0.{id}\n}}\n");
    COROSYNC.replace("NODES", &(1..=NODES).map(node).collect::<String>())
}
