//! Checks that the application's data is on storage that moves with the role.
//!
//! The nodes of a test share this computer's file system, so data that is stored in a place like
//! `/var/lib` seems to survive a failover. To expose that, the test undoes a write on all storage
//! that real nodes would share, including the cluster registry. If the next node still has the write, it is stored somewhere else.
//! Logs, sockets and other files that the client never reads back play no part in this.

use std::path::PathBuf;

use anyhow::{Context, Result};
use wolfden_api::EntryPointKind;
use wolfden_instrumentation::rules::Rule;
use wolfden_os::process_info;

use super::bench::{self, Bench};
use crate::fixture::patiently;

/// How many suspicious files a finding names.
const MAX_NAMED_FILES: usize = 3;

impl Bench<'_> {
    /// Leaves the resource offline.
    pub(super) fn expect_data_on_shared_storage(&mut self) -> Result<()> {
        // A `--service` stands for a server on another computer, or for one that replicates.
        let client = self.client.clone().filter(|client| !client.is_probe());
        let has_service = self.fixture.helper_commands.has_service();
        let Some(client) = client.filter(|_| !has_service) else { return Ok(()) };
        // This record gets only the write that is undone.
        let client = client.with_new_record();
        let Some(backup) = self.application.sandbox.back_up() else {
            self.fixture
                .evidence
                .note_gap("where the data is stored, because this computer's disk is too full");
            return Ok(());
        };

        let keys = self.fixture.registry.save_keys(self.id);
        self.harness.online(self.id)?;
        let began = std::time::SystemTime::now();
        patiently(|| client.request()).context("the client fails after Online")?;
        let open_files = self.open_files_elsewhere()?;
        self.harness.offline(self.id)?;

        self.fixture.registry.restore_keys(self.id, &keys)?;
        self.application
            .sandbox
            .restore(&backup)
            .context("the test cannot restore the application's files")?;
        let mut other_node = bench::open(self.fixture, 2, self.id)?;
        other_node.online(self.id)?;
        let lost = patiently(|| client.lost_writes()).context("the client fails after Online")?;
        other_node.offline(self.id)?;
        self.fixture.close(other_node, self.id)?;
        if !lost.is_empty() {
            return Ok(());
        }

        let has_changed = |path: &&PathBuf| {
            path.metadata()
                .is_ok_and(|file| file.is_file() && file.modified().is_ok_and(|at| at >= began))
        };
        let changed = open_files.iter().filter(has_changed).take(MAX_NAMED_FILES);
        let names: Vec<String> = changed.map(|path| path.display().to_string()).collect();
        let suspects =
            if names.is_empty() { String::new() } else { format!(" (see {})", names.join(", ")) };
        let text = format!(
            "the data is not on the role's disk, and survives a failover only because the nodes \
             share this computer{suspects}. If another server stores it, start that server with \
             --service"
        );
        // A type that starts no server may well control one that the author runs.
        if self.application.is_files_only() {
            self.warning(Rule::DataLoss, EntryPointKind::Online, &text)
        } else {
            self.error(Rule::DataLoss, EntryPointKind::Online, &text)
        }
    }

    /// The files outside the case's folders that the application's native processes have open.
    fn open_files_elsewhere(&mut self) -> Result<Vec<PathBuf>> {
        if self.fixture.hosting.wine.is_some() {
            return Ok(Vec::new());
        }
        let root = self.fixture.folders.root().canonicalize()?;
        let processes = self.harness.processes()?.into_iter();
        let files =
            processes.flat_map(|process| process_info::open_files(process.id.cast_signed()));
        let mut paths: Vec<PathBuf> = files.map(|file| file.path).collect();
        paths.retain(|path| {
            !path.starts_with(&root) && path.extension().is_none_or(|end| end != "log")
        });
        paths.sort();
        paths.dedup();
        Ok(paths)
    }
}
