//! The program behind a resource: the resource is online as long as it runs.
//!
//! It runs under a guard (see [`crate::process::process_guard`]), in its own process group; its
//! output goes to the cluster log line by line; its exit is reported at once.
//!
//! The guard process is distinct from `resapi::Guard`, which holds a value and runs its cleanup
//! when dropped or when the resource is terminated.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use resapi::codes::win32;
use resapi::{Error, Guard, Log, Result, Worker};
use wolfden_api::failure_event::FailureEvent;
use wolfden_os::lab_clock::Instant;
use wolfden_os::process_identity::{self, LeftOver};

use crate::process::guarded_application::{Application, LaunchOptions, ProgramExit};
use crate::process::last_output::LastOutput;
use crate::resource_instance::Instance;
use crate::storage::mounts::MOUNT_DIR_VARIABLE;

/// How often a running Offline reports progress.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
/// How often a wait for the program checks whether it has been cancelled.
const CANCEL_CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// How long a killed program may take to exit.
const KILL_TIMEOUT: Duration = Duration::from_secs(4);

/// Starts the program of one resource.
pub(crate) struct Program {
    instance: Instance,
    /// What the program is called in messages, such as `application`.
    noun: &'static str,
    /// The event that Windows logs when the program exits by itself.
    exit_event: Option<u32>,
    /// Where the output goes, until the resource is closed. The thread that reads the output may
    /// run for longer.
    output_log: Arc<Mutex<Option<Log>>>,
}

impl Drop for Program {
    fn drop(&mut self) {
        *self.output_log.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }
}

/// A started program. Dropping it or terminating the resource kills the program.
pub struct RunningProgram {
    running: Guard<Running>,
    noun: &'static str,
}

struct Running {
    application: Application,
    /// Set before the program is stopped on purpose, so that its exit is not reported as a failure.
    is_stopping: Arc<AtomicBool>,
    last_output: Arc<LastOutput>,
}

impl Program {
    pub(crate) fn new(instance: &Instance, noun: &'static str) -> Program {
        let output_log = Arc::new(Mutex::new(Some(instance.context.log())));
        Program { instance: instance.clone(), noun, exit_event: None, output_log }
    }

    pub(crate) fn with_exit_event(mut self, id: u32) -> Program {
        self.exit_event = Some(id);
        self
    }

    /// The default options for starting a command of this resource.
    pub(crate) fn launch_options(&self, command: Vec<String>) -> LaunchOptions {
        LaunchOptions {
            guard: self.instance.env.guard.clone(),
            pid_file: self.instance.run_file("pgid"),
            command,
            keeps_orphans: false,
            spares_daemons: false,
            directory: None,
            environment: BTreeMap::new(),
        }
    }

    /// Starts the program for Online, after killing anything that an earlier monitor left running.
    /// `with_context` rewords a failure to start.
    ///
    /// # Errors
    /// The result of `with_context`; `ERROR_PROCESS_ABORTED` if the program exits at once;
    /// `ERROR_OPERATION_ABORTED` if stopped.
    pub(crate) fn start(
        &self,
        launch: &LaunchOptions,
        cx: &Worker,
        with_context: impl FnOnce(Error) -> Error,
    ) -> Result<RunningProgram> {
        let noun = self.noun;
        if process_identity::kill_left_over(&launch.pid_file) == LeftOver::Killed {
            self.instance.context.log().warning(format_args!(
                "a process of the {noun} that an earlier monitor left behind was killed"
            ));
        }

        self.check_devices(launch)?;
        let launch = &self.with_mount_dir(launch);
        let running = self.spawn(launch, cx).map_err(with_context)?;

        let log = cx.log();
        let running = cx.guard(running, move |running| {
            running.is_stopping.store(true, Ordering::SeqCst);
            let was_running = running.application.is_running();
            if !running.application.kill_and_wait(KILL_TIMEOUT) {
                log.error(format_args!("the {noun} was killed but its process has not exited"));
            } else if was_running {
                log.warning(format_args!("the {noun} was killed"));
            }
            Ok(())
        })?;

        match running.application.wait(Duration::ZERO) {
            Some(exit) => Err(Error::new(
                win32::ERROR_PROCESS_ABORTED,
                format!("the {noun} {exit} right after its start{}", running.last_output.quote()),
            )),
            None => Ok(RunningProgram { running, noun }),
        }
    }

    /// Checks for paths that bypass a disk's mount point, because a device's own path exists on
    /// every node. Logs a warning if the disk is online here, and fails otherwise.
    fn check_devices(&self, launch: &LaunchOptions) -> Result {
        let mut texts = launch.command.clone();
        texts.extend(
            launch.directory.iter().map(|directory| directory.to_string_lossy().into_owned()),
        );
        texts.extend(launch.environment.values().cloned());

        let mounts = self.instance.env.mounts();
        for text in texts {
            if let Some(device) = mounts.device_named_in(&text)? {
                self.instance.context.log().warning(format_args!(
                    "`{text}` bypasses the mount point of a disk; write %{MOUNT_DIR_VARIABLE}%/{} \
                     for {}",
                    mounts.name_of(&device),
                    device.display()
                ));
            }
        }
        Ok(())
    }

    /// Fills in the folder of this node's mount points.
    fn with_mount_dir(&self, launch: &LaunchOptions) -> LaunchOptions {
        let expand = |text: &str| self.instance.expand_mount_dir(text);
        LaunchOptions {
            command: launch.command.iter().map(|word| expand(word)).collect(),
            directory: launch
                .directory
                .as_ref()
                .map(|directory| self.instance.expand_path(&directory.to_string_lossy()).into()),
            environment: launch
                .environment
                .iter()
                .map(|(name, value)| (name.clone(), expand(value)))
                .collect(),
            ..launch.clone()
        }
    }

    /// Starts the program and forwards its output to the cluster log. Unless `is_stopping` has been
    /// set, any exit of the program is reported as a failure of the resource.
    fn spawn(&self, launch: &LaunchOptions, cx: &Worker) -> Result<Running> {
        let is_stopping = Arc::new(AtomicBool::new(false));
        let noun = self.noun;
        let exit_event = self.exit_event;
        let notice = self.instance.context.failure_notice();

        let output_log = Arc::clone(&self.output_log);
        let (last_output, on_line) = LastOutput::watch(move |line| {
            if let Some(log) = &*output_log.lock().unwrap_or_else(PoisonError::into_inner) {
                log.info(line);
            }
        });
        let last_output = Arc::new(last_output);

        let on_end = {
            let is_stopping = Arc::clone(&is_stopping);
            let last_output = Arc::clone(&last_output);
            move |exit| {
                if is_stopping.load(Ordering::SeqCst) {
                    return;
                }

                let event = exit_event
                    .map(|id| format!(" {}", FailureEvent::new(id, &[])))
                    .unwrap_or_default();
                let mut text = format!("the {noun} {exit}");
                // A program that fails has usually printed the reason.
                if matches!(exit, ProgramExit::Exited(code) if code != 0) {
                    text += &last_output.quote();
                }

                if !is_stopping.load(Ordering::SeqCst) {
                    notice.fire(format_args!("{text}{event}"));
                }
            }
        };

        let application = Application::start(launch, || !cx.is_cancelled(), on_line, on_end)?;
        if let Some(group) = application.process_group() {
            self.instance.context.log().info(format_args!("the {noun} runs as process {group}"));
        }
        Ok(Running { application, is_stopping, last_output })
    }
}

impl RunningProgram {
    /// Checks, for IsAlive, that the program is still running.
    ///
    /// # Errors
    /// `ERROR_PROCESS_ABORTED` if the program is not running.
    pub(crate) fn check(&self) -> Result {
        if self.running.application.is_running() {
            return Ok(());
        }
        Err(Error::new(
            win32::ERROR_PROCESS_ABORTED,
            format!("the process of the {} does not exist", self.noun),
        ))
    }

    /// Sends SIGTERM and waits until the program exits. No progress is reported, so the monitor
    /// terminates the resource after PendingTimeout.
    ///
    /// # Errors
    /// `ERROR_OPERATION_ABORTED` if the resource was terminated meanwhile.
    pub(crate) fn stop_and_wait(self, cx: &Worker) -> Result {
        let RunningProgram { running, noun } = self;
        running.is_stopping.store(true, Ordering::SeqCst);
        running.application.stop();

        while !cx.is_cancelled() {
            if let Some(exit) = running.application.wait(CANCEL_CHECK_INTERVAL) {
                warn_of_failed_shutdown(noun, exit, cx);
                running.dismiss();
                return Ok(());
            }
        }
        Err(Error::cancelled())
    }

    /// Stops the program for Offline: sends SIGTERM, and then SIGKILL after `timeout`.
    ///
    /// # Errors
    /// `ERROR_OPERATION_ABORTED` if the resource was terminated meanwhile.
    pub(crate) fn stop(self, timeout: Duration, cx: &Worker) -> Result {
        let RunningProgram { running, noun } = self;
        running.is_stopping.store(true, Ordering::SeqCst);
        running.application.stop();

        let started = Instant::now();
        while started.elapsed() < timeout {
            let remaining = timeout.saturating_sub(started.elapsed());
            if let Some(exit) = running.application.wait(CHECKPOINT_INTERVAL.min(remaining)) {
                warn_of_failed_shutdown(noun, exit, cx);
                running.dismiss();
                return Ok(());
            }
            cx.checkpoint()?;
        }

        let timeout_ms = timeout.as_millis();
        cx.log().warning(format_args!(
            "the {noun} did not exit within {timeout_ms} ms of SIGTERM; killing it"
        ));
        running.close()
    }
}

/// A program that fails after SIGTERM is gone, as Offline requires, but may not have saved its data.
fn warn_of_failed_shutdown(noun: &str, exit: ProgramExit, cx: &Worker) {
    const SIGTERM: i32 = 15;
    // Shells and the JVM add 128 to a signal's number.
    let normal = [
        ProgramExit::Exited(0),
        ProgramExit::Signalled(SIGTERM),
        ProgramExit::Exited(128 + SIGTERM),
    ];
    if !normal.contains(&exit) {
        cx.log().warning(format_args!("the shutdown failed: the {noun} {exit}"));
    }
}
