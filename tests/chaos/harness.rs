//! The lab of a chaos run. Each node has a small disk of its own and runs with the preload shim.
//! The lab can be killed, and restarted from the same folder.

use std::path::{Path, PathBuf};
use std::process::Command;

use wolfden_sim::rng::Rng;
use wolfden_tests::artifacts;
use wolfden_tests::lab::Lab;
use wolfden_tests::processes::{self, Process};
use wolfden_tests::test_dir::TestDir;

use crate::exclusivity::ExclusivityProbes;
use crate::preload_shim::Shim;
use crate::tmpfs_disks::Disks;
use crate::unsynced_writes::{self, LossMode};

/// After how long a service that was killed is started again.
const RECOVER_MS: u32 = 300;
/// Starts a node's service with the shim preloaded. The arguments after the folder are the
/// service's command line, which includes `--node NAME`.
const SERVICE_SCRIPT: &str = r#"
folder=$1; shift
for word; do [ "$last" = --node ] && export CHAOS_NODE="$folder/$word"; last=$word; done
export LD_PRELOAD="$CHAOS_PRELOAD"
exec "$@"
"#;

/// The environment of a chaos run.
pub(crate) struct ChaosHarness {
    /// The names of the nodes.
    pub(crate) nodes: Vec<String>,
    /// The resources that must never run twice.
    pub(crate) probes: ExclusivityProbes,
    /// The library preloaded into the nodes' processes.
    pub(crate) shim: Shim,
    disks: Disks,
    test_dir: TestDir,
    folder: PathBuf,
}

impl ChaosHarness {
    /// Takes the test lock and prepares everything except the lab.
    ///
    /// # Panics
    /// When a tool is missing, or the system gives no folder.
    #[must_use]
    pub(crate) fn new(nodes: u32) -> ChaosHarness {
        let test_dir = TestDir::new();
        let folder = test_dir.path().canonicalize().expect("the path exists");
        let lab = folder.join("lab");
        let nodes: Vec<String> = (1..=nodes).map(|number| format!("n{number}")).collect();
        let folders: Vec<PathBuf> = nodes.iter().map(|node| lab.join(node)).collect();
        folders
            .iter()
            .for_each(|folder| std::fs::create_dir_all(folder).expect("the folder can be created"));
        // The mount points are in the lab's folder, which a lab accepts only if it lists them as
        // its nodes.
        let record = |(name, number)| serde_json::json!({ "name": name, "number": number, "is_evicted": false });
        let records: serde_json::Value = nodes.iter().zip(1..).map(record).collect();
        std::fs::write(lab.join("nodes.json"), records.to_string())
            .expect("the file can be written");
        let disks = Disks::mount(&folders).expect("the disks can be mounted");
        let shim = Shim::compile(&folder.join("shim"), &lab, &nodes);
        ChaosHarness {
            nodes,
            probes: ExclusivityProbes::compile(&folder),
            shim,
            disks,
            test_dir,
            folder,
        }
    }

    /// A folder for the test's own files.
    #[must_use]
    pub(crate) fn folder(&self) -> &PathBuf {
        &self.folder
    }

    /// Starts the lab, for the first time or again.
    ///
    /// # Panics
    /// When it does not become ready.
    #[must_use]
    pub(crate) fn start(&self) -> Lab {
        let mut args = self.disks.nsenter_args().to_vec();
        args.push(env!("CARGO_BIN_EXE_fast-recovery-lab").to_owned());
        args.extend([self.folder.join("lab").display().to_string(), self.nodes.len().to_string()]);
        args.extend([
            RECOVER_MS.to_string(),
            "sh".into(),
            "-c".into(),
            SERVICE_SCRIPT.into(),
            "sh".into(),
        ]);
        args.extend([
            self.shim.folder().display().to_string(),
            artifacts::cluster().display().to_string(),
        ]);
        args.extend(["service".into(), "run".into()]);
        let mut command = Command::new(&args[0]);
        command
            .args(&args[1..])
            .env("CHAOS_PRELOAD", self.shim.library())
            .env("CHAOS_FILES", self.shim.files());
        let (name, value) = self.probes.env_var();
        command.env(name, value);
        Lab::start(&self.test_dir, command)
    }

    /// The folder of a node, as this process can use it.
    #[must_use]
    pub(crate) fn node_dir(&self, node: &str) -> PathBuf {
        let folder = self.folder.join("lab").join(node);
        self.disks.host_path(&folder)
    }

    /// For diagnostics: each service's thread backtraces and disk usage.
    #[must_use]
    pub(crate) fn dump_services(&self) -> String {
        let command_line = |process: &Process| process.args.join(" ");
        let folder = self.folder.display().to_string();
        let is_service = |process: &Process| {
            command_line(process).contains("service run") && command_line(process).contains(&folder)
        };
        let script = r#"grep State /proc/$1/status; df -h "/proc/$1/root/$2"/lab/*; gdb -p "$1" -batch -ex "thread apply all bt 30""#;
        let dump = |process: &Process| {
            let message = Command::new("sh")
                .args(["-c", script, "sh", &process.id.to_string(), &folder])
                .output();
            let message =
                message.map(|output| String::from_utf8_lossy(&output.stdout).into_owned());
            format!(
                "{} {}\n{}",
                process.id,
                command_line(process),
                message.unwrap_or_else(|error| error.to_string())
            )
        };
        processes::all()
            .iter()
            .filter(|process| is_service(process))
            .map(dump)
            .collect::<Vec<_>>()
            .join("\n")
    }

    /// Fills a node's disk, or frees it again.
    pub(crate) fn set_disk_full(&self, node: &str, is_full: bool) {
        let folder = self.folder.join("lab").join(node);
        if is_full {
            self.disks.fill(&folder);
        } else {
            self.disks.free_space(&folder);
        }
    }

    /// Rolls back the unsynced writes of dead nodes. Returns the number of files affected.
    ///
    /// # Panics
    /// If a file cannot be rolled back.
    pub(crate) fn lose_unsynced(&self, nodes: &[String], loss: LossMode, rng: &mut Rng) -> usize {
        let lose = |node: &String| {
            let lost = unsynced_writes::roll_back(
                &self.shim.undo_log_dir(node),
                &self.data_dirs(node),
                loss,
                rng,
            );
            lost.expect("the writes can be rolled back")
        };
        nodes.iter().map(lose).sum()
    }

    /// The names of the files of a node that have unsynced writes.
    ///
    /// # Panics
    /// When the folder of the shim is gone.
    #[must_use]
    pub(crate) fn unsynced_files(&self, node: &str) -> Vec<String> {
        let files =
            unsynced_writes::undo_logs(&self.shim.undo_log_dir(node), &self.data_dirs(node))
                .expect("the undo logs are readable");
        let short = |file: &Path| {
            let folder = file.parent()?.file_name()?.to_string_lossy();
            Some(format!("{folder}/{}", file.file_name()?.to_string_lossy()))
        };
        files.iter().filter_map(|(_, file)| short(file)).collect()
    }

    /// Where a node writes.
    fn data_dirs(&self, node: &str) -> [PathBuf; 2] {
        [self.node_dir(node), self.test_dir.shared_dir()]
    }
}
