//! The program behind a resource: the resource is online as long as it runs.
//!
//! It runs under a guard (see [`crate::guard`]), in its own process group; its output goes to the cluster log line by
//! line; its exit is reported at once.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use resapi::codes::win32;
use resapi::{Failure, Progress};

use crate::application::{Application, Launch};
use crate::birth::{self, LeftOver};
use crate::instance::Instance;

/// How often a running Offline reports progress.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
/// How long a killed program may take to disappear.
const KILL_LIMIT: Duration = Duration::from_secs(4);

/// The program of one resource, running or not.
pub(crate) struct Program {
    instance: Instance,
    /// What people call it: `application`.
    noun: &'static str,
    running: Mutex<Option<Running>>,
}

#[derive(Clone)]
struct Running {
    application: Arc<Application>,
    /// Set before the program is ended on purpose, so that its end is not taken for a failure.
    is_stopping: Arc<AtomicBool>,
}

impl Program {
    pub(crate) fn new(instance: &Instance, noun: &'static str) -> Program {
        Program { instance: instance.clone(), noun, running: Mutex::default() }
    }

    /// How a command of this resource is started when nothing is special about it.
    pub(crate) fn launch(&self, command: Vec<String>) -> Launch {
        Launch {
            guard: self.instance.place.guard.clone(),
            pid_file: self.instance.run_file("pgid"),
            command,
            keeps_rest: false,
            spares_daemons: false,
            directory: None,
            environment: BTreeMap::new(),
        }
    }

    /// For Online. What an earlier monitor has left behind is ended first. `explain` puts a failure to start into words.
    ///
    /// # Errors
    /// What `explain` says; 1067 when the program ends at once, 995 stopped.
    pub(crate) fn start(
        &self,
        launch: &Launch,
        progress: &Progress,
        explain: impl FnOnce(Failure) -> Failure,
    ) -> Result<(), Failure> {
        let noun = self.noun;
        if birth::end_left_over(&launch.pid_file) == LeftOver::Killed {
            self.instance
                .context
                .log()
                .warning(format_args!("a process of the {noun} that an earlier monitor left behind was killed"));
        }
        let running = self.run(launch, progress).map_err(explain)?;
        let application = Arc::clone(&running.application);
        *self.running.lock().unwrap_or_else(PoisonError::into_inner) = Some(running);
        if progress.is_stop_requested() {
            // Terminate may have come before there was anything to kill.
            self.kill();
            return Err(Failure::stopped());
        }
        match application.wait(Duration::ZERO) {
            Some(ending) => {
                Err(Failure::new(win32::ERROR_PROCESS_ABORTED, format!("the {noun} {ending} right after its start")))
            }
            None => Ok(()),
        }
    }

    fn run(&self, launch: &Launch, progress: &Progress) -> Result<Running, Failure> {
        let is_stopping = Arc::new(AtomicBool::new(false));
        let (log, noun) = (self.instance.context.log(), self.noun);
        let notice = self.instance.context.failure_notice();
        let on_end = {
            let is_stopping = Arc::clone(&is_stopping);
            move |ending| {
                if !is_stopping.load(Ordering::SeqCst) {
                    notice.fire(format_args!("the {noun} {ending}"));
                }
            }
        };
        let application =
            Application::start(launch, || !progress.is_stop_requested(), move |line| log.info(line), on_end)?;
        if let Some(group) = application.process_group() {
            log.info(format_args!("the {noun} runs as process {group}"));
        }
        Ok(Running { application: Arc::new(application), is_stopping })
    }

    /// For IsAlive.
    ///
    /// # Errors
    /// 1067 when it does not run.
    pub(crate) fn check(&self) -> Result<(), Failure> {
        match self.running() {
            Some(running) if running.application.is_running() => Ok(()),
            Some(_) | None => {
                let text = format!("the process of the {} does not exist", self.noun);
                Err(Failure::new(win32::ERROR_PROCESS_ABORTED, text))
            }
        }
    }

    /// For Offline: SIGTERM, and after `limit` SIGKILL.
    ///
    /// # Errors
    /// 995 terminated meanwhile.
    pub(crate) fn stop(&self, limit: Duration, progress: &Progress) -> Result<(), Failure> {
        let Some(running) = self.running() else { return Ok(()) };
        running.is_stopping.store(true, Ordering::SeqCst);
        running.application.stop();
        let begun = Instant::now();
        while begun.elapsed() < limit {
            if running.application.wait(CHECKPOINT_INTERVAL.min(limit.saturating_sub(begun.elapsed()))).is_some() {
                self.running.lock().unwrap_or_else(PoisonError::into_inner).take();
                return Ok(());
            }
            if !progress.checkpoint() {
                return Err(Failure::stopped());
            }
        }
        let (noun, limit_ms) = (self.noun, limit.as_millis());
        self.instance
            .context
            .log()
            .warning(format_args!("the {noun} did not end within {limit_ms} ms of SIGTERM: it is killed"));
        self.kill();
        Ok(())
    }

    /// For Terminate.
    pub(crate) fn kill(&self) {
        let running = self.running.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(running) = running {
            running.is_stopping.store(true, Ordering::SeqCst);
            if !running.application.kill_and_wait(KILL_LIMIT) {
                let noun = self.noun;
                self.instance.context.log().error(format_args!("the {noun} was killed but its process has not exited"));
            }
        }
    }

    fn running(&self) -> Option<Running> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}
