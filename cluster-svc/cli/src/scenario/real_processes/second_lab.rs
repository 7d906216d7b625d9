//! The lab in which [`wolfden_project::data_location`] undoes a write.

use std::path::{Path, PathBuf};

use anyhow::Result;
use wolfden_project::client::Properties;
use wolfden_project::data_location::TestedRole;
use wolfden_sim::scenario::script::Script;
use wolfden_sim::scenario::{parse_steps, run_script};

use super::{RealOptions, RealRunner};

pub(super) struct SecondLab {
    runner: RealRunner,
    script: Script,
    resource: String,
}

impl SecondLab {
    /// Repeats what `script` does before `begin`.
    pub(super) fn start(
        script: &Script,
        options: &RealOptions,
        resource: &str,
    ) -> Result<SecondLab, String> {
        let options = RealOptions { keep: false, ..options.clone() };
        let mut runner = RealRunner::new(&options).map_err(|error| format!("{error:#}"))?;
        runner.runs_client = false;
        let mut lab =
            SecondLab { runner, script: script.preparations(), resource: resource.into() };
        lab.run_steps().map(|()| lab)
    }

    fn run_steps(&mut self) -> Result<(), String> {
        let failures = run_script(&self.script, &mut self.runner);
        failures.into_iter().next().map_or(Ok(()), |failure| Err(failure.text))
    }

    fn ask<T>(
        &mut self,
        question: impl AsyncFnOnce(&wolfden_client::rest::Client, &str) -> Result<T>,
    ) -> Result<T, String> {
        let resource = &self.resource;
        let answer =
            self.runner.run_step(async |cluster| question(cluster.client.lab()?, resource).await);
        answer.map_err(|error| format!("{error:#}"))
    }
}

impl TestedRole for SecondLab {
    fn name(&mut self) -> Result<String, String> {
        self.ask(async |lab, resource| Ok(lab.resource(resource).await?.owner_group))
    }

    fn run(&mut self, line: &str) -> Result<(), String> {
        self.script.steps =
            parse_steps(line, self.script.names.clone()).map_err(|failure| failure.text)?;
        self.run_steps()
    }

    fn client_properties(&mut self) -> Result<Properties, String> {
        self.ask(async |lab, resource| Ok(wolfden_lab::client_properties(lab, resource).await?))
    }

    fn disks(&mut self) -> Result<Vec<PathBuf>, String> {
        let disks =
            self.ask(async |lab, resource| Ok(wolfden_lab::client_disks(lab, resource).await?))?;
        if has_users_disk(&self.runner.directory, &disks) {
            return Err("a disk outside the lab's folder would have had to be changed".to_owned());
        }
        Ok(disks)
    }
}

/// A disk outside the lab's folder is the user's own, so no write is undone on it.
pub(super) fn has_users_disk(lab_dir: &Path, disks: &[PathBuf]) -> bool {
    let Ok(lab_dir) = lab_dir.canonicalize() else { return true };
    !disks.iter().all(|disk| disk.canonicalize().is_ok_and(|path| path.starts_with(&lab_dir)))
}
