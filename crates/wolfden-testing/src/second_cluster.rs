//! The cluster in which [`wolfden_project::data_location`] undoes a write.

use std::path::PathBuf;

use wolfden_project::client::Properties;
use wolfden_project::data_location::TestedRole;
use wolfden_sim::scenario::script::Script;
use wolfden_sim::scenario::{parse_steps, run_script};

use crate::Cluster;
use crate::project::ClientCheck;
use crate::scenario::LibraryRunner;

pub(crate) struct SecondCluster {
    cluster: Cluster,
    /// It has been taken from the cluster, whose own checks would miss the undone write.
    check: ClientCheck,
}

impl SecondCluster {
    /// Repeats what `script` does before `begin`, in a cluster that has not been formed.
    pub(crate) fn start(mut cluster: Cluster, script: &Script) -> Result<SecondCluster, String> {
        let result = run(&mut cluster, &script.preparations());
        let Some(check) = cluster.client.take() else {
            let _ = cluster.shut_down();
            return Err(result.err().unwrap_or_default());
        };
        let second = SecondCluster { cluster, check };
        result.map(|()| second)
    }
}

impl Drop for SecondCluster {
    fn drop(&mut self) {
        // The first cluster has judged how the library stops.
        let _ = self.cluster.shut_down();
    }
}

impl TestedRole for SecondCluster {
    fn name(&mut self) -> Result<String, String> {
        let state = self.cluster.cluster_state();
        Ok(state.groups[&state.resources[&self.check.resource].group].config.name.clone())
    }

    fn run(&mut self, line: &str) -> Result<(), String> {
        let steps = parse_steps(line, self.cluster.runner.names()).map_err(|error| error.text)?;
        run(&mut self.cluster, &Script { steps, ..Script::default() })
    }

    fn client_properties(&mut self) -> Result<Properties, String> {
        self.cluster.client_properties(&mut self.check).map_err(|error| error.to_string())
    }

    fn disks(&mut self) -> Result<Vec<PathBuf>, String> {
        Ok(self.cluster.disks_of(self.check.resource))
    }
}

fn run(cluster: &mut Cluster, script: &Script) -> Result<(), String> {
    let failures = run_script(script, &mut LibraryRunner::new(cluster));
    failures.into_iter().next().map_or(Ok(()), |failure| Err(failure.text))
}
