//! Generic Script: a resource whose entry points are a user's program (reference 09.2).
//!
//! `ScriptFilepath` is any executable. It is started once per entry point, with the name of the
//! entry point as its only argument: Open, Close, Online, Offline, Terminate, LooksAlive, IsAlive.
//! Exit status 0 means success or healthy; a script exits with 0 for entry points it does not
//! handle. Private properties are in the environment as `RESOURCE_<PROPERTY>`, the resource's name
//! as `RESOURCE_NAME`. Its output goes to the cluster log.
//!
//! A script in VBScript or JScript (`.vbs`, `.js`) is loaded by the Windows script engine instead
//! (`script_engine`), as in a real cluster: its functions are named after the entry points, and it
//! has a `Resource` object. Only LooksAlive and IsAlive are required. An entry point that needs
//! something which Wine lacks fails, even if the script hides the error.
//!
//! Calls follow the order in which the real script host is loaded: Online = Open, Online; Offline =
//! Offline, Close; Terminate = Open, Terminate, Close. An entry point that takes longer than
//! PendingTimeout is killed with its descendants (event 1232), and the resource is in *hang mode*:
//! every later request is refused (event 1233) until Terminate.
//!
//! Background processes (`server &`, a daemon) outlive the script, as on Windows, and belong to the
//! resource. Any that survive the script's Offline or Terminate are then killed, so the resource
//! never runs both here and on its next owner.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use resapi::codes::{events, win32};
use resapi::{Context, Error, Guard, Properties, ResourceType, Result, Value, Worker};
use wolfden_os::lab_clock::Instant;
use wolfden_os::process_identity;

use crate::network::address_mapping::ProgramAddresses;
use crate::process::guarded_application::{Application, LaunchOptions, ProgramExit};
use crate::process::last_output::LastOutput;
use crate::resource_instance::Instance;
use script_engine::{EngineError, FunctionResult, HostListener, ScriptEngine};

mod error_codes;
pub(crate) mod inspection;
mod script_engine;

/// PendingTimeout of a resource that sets none, in milliseconds (reference 04.1).
const PENDING_TIMEOUT_MS: u32 = 180_000;
/// Maximum time that Terminate waits for the script's Open, Terminate and Close together,
/// regardless of PendingTimeout: a node that has lost its cluster must stop soon.
const TERMINATE_TIMEOUT: Duration = Duration::from_secs(5);
/// The message for a process that survives SIGKILL.
const KILL_FAILED_MESSAGE: &str = "a process started by the script was killed but has not exited";
/// How often a running entry point of Online or Offline reports progress.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(1);
/// How long a killed script may take to exit.
const KILL_TIMEOUT: Duration = Duration::from_secs(4);
/// How long Offline waits between SIGTERM and SIGKILL for the script's background processes.
const BACKGROUND_STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// A Generic Script resource.
pub struct GenericScript {
    instance: Instance,
    /// This outlives `Running`, because the script's own Terminate needs its engine and its
    /// background processes.
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    /// The engine with the script loaded, while no function of it is running.
    engine: Option<ScriptEngine>,
    /// What the latest engine has printed.
    engine_output: Option<LastOutput>,
    /// Scripts that have exited and left processes running.
    background: Vec<Arc<Application>>,
    /// The entry point that hung.
    hung_in: Option<ScriptEntryPoint>,
    /// Open has succeeded or was interrupted, and Close has not been called.
    is_open: bool,
    /// As of the last Online, so that all entry points see the same addresses.
    addresses: ProgramAddresses,
}

/// An entry point of a script; the name is the script's argument.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ScriptEntryPoint {
    Open,
    Close,
    Online,
    Offline,
    Terminate,
    LooksAlive,
    IsAlive,
}

impl ScriptEntryPoint {
    fn name(self) -> &'static str {
        match self {
            ScriptEntryPoint::Open => "Open",
            ScriptEntryPoint::Close => "Close",
            ScriptEntryPoint::Online => "Online",
            ScriptEntryPoint::Offline => "Offline",
            ScriptEntryPoint::Terminate => "Terminate",
            ScriptEntryPoint::LooksAlive => "LooksAlive",
            ScriptEntryPoint::IsAlive => "IsAlive",
        }
    }
}

/// The private properties.
#[derive(Properties)]
pub struct Settings {
    /// The script that has the entry points.
    script_filepath: String,
    #[property(unknown)]
    others: Vec<(String, Value)>,
}

impl ResourceType for GenericScript {
    const NAME: &str = "Generic Script";
    // As on Windows, a script's IsAlive runs inside the entry point.
    const BLOCKING_IS_ALIVE: bool = true;
    type Properties = Settings;
    type Running = ();

    fn open(cx: &Context) -> Result<Self> {
        Ok(GenericScript { instance: Instance::open(cx)?, state: Arc::default() })
    }

    fn online(&self, _: Settings, cx: &Worker) -> Result {
        let addresses = ProgramAddresses::read(&self.instance, cx);
        self.state().addresses = addresses;
        let should_continue = || cx.checkpoint().is_ok();
        self.call(ScriptEntryPoint::Open, self.pending_timeout(), should_continue)?;
        self.state().is_open = true;
        self.call(ScriptEntryPoint::Online, self.pending_timeout(), should_continue)
    }

    fn looks_alive(&self, _: &mut (), _: &Context) -> bool {
        self.call(ScriptEntryPoint::LooksAlive, self.pending_timeout(), || true).is_ok()
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        self.call(ScriptEntryPoint::IsAlive, self.pending_timeout(), || true)
    }

    fn offline(&self, _: (), cx: &Worker) -> Result {
        let should_continue = || cx.checkpoint().is_ok();

        self.call(ScriptEntryPoint::Offline, self.pending_timeout(), should_continue)?;
        self.call(ScriptEntryPoint::Close, self.pending_timeout(), should_continue)?;
        self.state().is_open = false;
        self.stop_background(should_continue)
    }

    fn terminate(&self, cx: &Context) {
        let (hung_in, is_open) = {
            let mut state = self.state();
            (state.hung_in.take(), state.is_open)
        };
        self.call_terminate(hung_in, is_open);

        // Unload the script and kill what it has left running, whatever the result.
        let State { engine, background, .. } = std::mem::take(&mut *self.state());
        if let Some(engine) = engine {
            engine.application.kill_and_wait(KILL_TIMEOUT);
        }

        let was_running = background.iter().any(|script| script.has_orphans());
        for script in &background {
            script.kill();
        }
        if !background.iter().all(|script| script.kill_and_wait(KILL_TIMEOUT)) {
            cx.log().error(KILL_FAILED_MESSAGE);
        } else if was_running {
            cx.log().warning("the background processes of the script were killed");
        }
    }
}

impl GenericScript {
    /// Calls the script's Open, Terminate and Close, unless the script has hung or is not open.
    fn call_terminate(&self, hung_in: Option<ScriptEntryPoint>, is_open: bool) {
        if let Some(entry) = hung_in {
            // Do not call the script: it would hang again. Its processes have been killed.
            self.instance
                .context
                .log()
                .error(self.hang_mode_failure(ScriptEntryPoint::Terminate, entry));
            return;
        }
        if !is_open {
            return;
        }

        // PendingTimeout is not read here: Terminate is also called when the Cluster service hangs.
        let timeout = TERMINATE_TIMEOUT;
        let started = Instant::now();
        let call = |entry| self.call(entry, timeout.saturating_sub(started.elapsed()), || true);
        let entries =
            [ScriptEntryPoint::Open, ScriptEntryPoint::Terminate, ScriptEntryPoint::Close];
        if let Err(failure) = entries.into_iter().try_for_each(call) {
            self.instance.context.log().warning(failure.message);
        }
    }

    /// Stops the script's background processes: SIGTERM, then SIGKILL after a timeout.
    fn stop_background(&self, mut should_continue: impl FnMut() -> bool) -> Result {
        // The background processes stay in the state, so that Terminate finds them if this call is
        // cancelled.
        let background = self.state().background.clone();
        let is_still_running = |script: &Arc<Application>| !script.wait_for_all(Duration::ZERO);
        if background.iter().any(is_still_running) {
            self.instance.context.log().info("stopping the background processes of the script");
        }

        for script in &background {
            script.stop();
        }
        let kill_all = |background: &Vec<Arc<Application>>| {
            for script in background {
                script.kill();
            }
            Ok(())
        };
        let _kill_on_terminate = self.instance.context.guard(background.clone(), kill_all)?;

        let started = Instant::now();
        let remaining = || BACKGROUND_STOP_TIMEOUT.saturating_sub(started.elapsed());
        for script in &background {
            while !script.wait_for_all(CHECKPOINT_INTERVAL.min(remaining())) {
                if !should_continue() {
                    return Err(Error::cancelled());
                }
                if started.elapsed() >= BACKGROUND_STOP_TIMEOUT {
                    self.instance.context.log().warning(format_args!(
                        "a background process of the script did not exit within {} s of SIGTERM; \
                         killing it",
                        BACKGROUND_STOP_TIMEOUT.as_secs()
                    ));
                    if !script.kill_and_wait(KILL_TIMEOUT) {
                        return Err(Error::new(win32::ERROR_RESOURCE_FAILED, KILL_FAILED_MESSAGE));
                    }
                    break;
                }
            }
        }

        self.state().background.clear();
        Ok(())
    }

    /// Runs one entry point of the script to completion.
    fn call(
        &self,
        entry: ScriptEntryPoint,
        timeout: Duration,
        should_continue: impl FnMut() -> bool,
    ) -> Result {
        self.check_hang_mode(entry)?;
        let mut settings = Settings::load(self.instance.context.stored())?;
        let path = self.instance.expand_path(&settings.script_filepath);
        settings.script_filepath =
            resapi::ffi::locate_program(Path::new(&path), None).display().to_string();
        if script_engine::needs_engine(&settings.script_filepath) {
            return self.call_in_engine(&settings.script_filepath, entry, timeout, should_continue);
        }

        let launch = self.launch_options(&settings, entry)?;
        process_identity::kill_left_over(&launch.pid_file);
        let (script, last_output) = self.start(entry, &launch)?;

        let kill_guard = self.kill_on_terminate(&script)?;
        let exit = wait_for_script(&script, timeout, should_continue);
        if !matches!(exit, WaitResult::Stopped) {
            kill_guard.dismiss();
        }
        self.adopt_background_processes(&script);

        match exit {
            WaitResult::Ended(ProgramExit::Exited(0)) => Ok(()),
            WaitResult::Ended(exit) => Err(Error::new(
                win32::ERROR_RESOURCE_FAILED,
                format!(
                    "{} of the script {} {exit}; 0 means success{}",
                    entry.name(),
                    launch.command[0],
                    last_output.quote()
                ),
            )),
            WaitResult::Stopped => Err(Error::cancelled()),
            WaitResult::TimedOut => {
                self.state().hung_in = Some(entry);
                script.kill_and_wait(KILL_TIMEOUT);
                Err(self.timeout_failure(entry, timeout))
            }
        }
    }

    /// Like `call`, for a VBScript or JScript. Starts the engine and loads the script first if
    /// needed.
    fn call_in_engine(
        &self,
        script: &str,
        entry: ScriptEntryPoint,
        timeout: Duration,
        mut should_continue: impl FnMut() -> bool,
    ) -> Result {
        let deadline = Instant::now() + timeout;
        let kill_guard;
        let running_engine = self.state().engine.take();
        // Errors carry the host process, so that it can be killed below.
        let loaded = match running_engine {
            Some(engine) => {
                kill_guard = self.kill_on_terminate(&engine.application)?;
                Ok((engine, FunctionResult::Done))
            }
            None => {
                let listener = HostListener::bind()?;
                let launch = listener.launch_options(&self.instance, script)?;
                process_identity::kill_left_over(&launch.pid_file);
                let (application, last_output) = self.start(entry, &launch)?;
                self.state().engine_output = Some(last_output);
                kill_guard = self.kill_on_terminate(&application)?;
                let accepted = listener.accept_host(&application, deadline, &mut should_continue);
                let loaded = accepted.and_then(|mut engine| {
                    let result =
                        engine.call(None, &self.instance, deadline, &mut should_continue)?;
                    Ok((engine, result))
                });
                loaded.map_err(|error| (application, error))
            }
        };

        let called = loaded.and_then(|(mut engine, load_result)| match load_result {
            FunctionResult::Done | FunctionResult::Missing => {
                let result =
                    engine.call(Some(entry.name()), &self.instance, deadline, &mut should_continue);
                match result {
                    Ok(result) => Ok((engine, result)),
                    Err(error) => Err((Arc::clone(&engine.application), error)),
                }
            }
            FunctionResult::Failed(text) => {
                Ok((engine, FunctionResult::Failed(format!("it cannot be loaded: {text}"))))
            }
        });
        kill_guard.dismiss();

        match called {
            Ok((engine, result)) => {
                if entry != ScriptEntryPoint::Close && engine.application.is_running() {
                    self.state().engine = Some(engine);
                } else {
                    engine.application.kill_and_wait(KILL_TIMEOUT);
                }
                check_result(script, entry, result)
            }
            Err((application, error)) => {
                Err(self.fail_engine_call(&application, entry, timeout, error))
            }
        }
    }

    /// Kills an engine that did not respond, and returns the failure to report.
    fn fail_engine_call(
        &self,
        application: &Arc<Application>,
        entry: ScriptEntryPoint,
        timeout: Duration,
        error: EngineError,
    ) -> Error {
        let exit = application.wait(Duration::ZERO);
        application.kill_and_wait(KILL_TIMEOUT);

        match error {
            EngineError::Stopped => Error::cancelled(),
            EngineError::TimedOut => {
                self.state().hung_in = Some(entry);
                self.timeout_failure(entry, timeout)
            }
            EngineError::Disconnected => {
                let cause = exit.map_or_else(
                    || "has closed its connection".to_owned(),
                    |exit| exit.to_string(),
                );
                let output = self.state().engine_output.take();
                let output = output.map(|output| output.quote()).unwrap_or_default();
                let text = format!("the script engine {cause} during {}{output}", entry.name());
                Error::new(win32::ERROR_PROCESS_ABORTED, text)
            }
        }
    }

    fn timeout_failure(&self, entry: ScriptEntryPoint, timeout: Duration) -> Error {
        let advice = if entry == ScriptEntryPoint::Terminate {
            "it must stop the application at once, whatever PendingTimeout is"
        } else {
            "raise PendingTimeout or fix the script"
        };
        Error::new(
            win32::ERROR_RESOURCE_CALL_TIMED_OUT,
            format!(
                "{} of generic script {} did not finish within {} ms and was killed; {advice}",
                entry.name(),
                self.instance.name(),
                timeout.as_millis()
            ),
        )
        .with_event(events::RES_GENSCRIPT_TIMEOUT, &[&entry.name()])
    }

    /// Lets Terminate interrupt an entry point. The script's own Terminate then cleans up after it.
    fn kill_on_terminate(&self, script: &Arc<Application>) -> Result<Guard<Arc<Application>>> {
        let state = Arc::clone(&self.state);
        let log = self.instance.context.log();
        self.instance.context.guard(Arc::clone(script), move |script| {
            state.lock().unwrap_or_else(PoisonError::into_inner).is_open = true;
            script.kill_and_wait(KILL_TIMEOUT);
            log.warning("the running script was killed");
            Ok(())
        })
    }

    /// Tracks `script` if it left processes running, and forgets scripts whose processes have all
    /// exited.
    fn adopt_background_processes(&self, script: &Arc<Application>) {
        let mut state = self.state();
        state.background.push(Arc::clone(script));
        state.background.retain(|script| script.has_orphans());
    }

    fn start(
        &self,
        entry: ScriptEntryPoint,
        launch: &LaunchOptions,
    ) -> Result<(Arc<Application>, LastOutput)> {
        let log = self.instance.context.log();
        let (last_output, on_line) = LastOutput::watch(move |line| log.info(line));

        let script = Application::start(launch, || true, on_line, |_| {}).map_err(|failure| {
            let message = format!(
                "the script {} cannot be started for {}: {}",
                launch.command[0],
                entry.name(),
                failure.message
            );
            Error::new(failure.code, message)
        })?;
        Ok((Arc::new(script), last_output))
    }

    fn check_hang_mode(&self, entry: ScriptEntryPoint) -> Result {
        let Some(hung_in) = self.state().hung_in else { return Ok(()) };
        let failure = self.hang_mode_failure(entry, hung_in);
        self.instance.context.log().error(&failure);
        Err(failure)
    }

    fn launch_options(
        &self,
        settings: &Settings,
        entry: ScriptEntryPoint,
    ) -> Result<LaunchOptions> {
        let script = settings.script_filepath.clone();
        if !Path::new(&script).is_file() {
            return Err(Error::new(
                win32::ERROR_FILE_NOT_FOUND,
                format!(
                    "the script `{script}` does not exist on node {}; set ScriptFilepath to an \
                     executable file",
                    self.instance.env.node
                ),
            ));
        }

        Ok(LaunchOptions {
            guard: self.instance.env.guard.clone(),
            pid_file: self.instance.run_file("script.pgid"),
            command: vec![script, entry.name().to_owned()],
            keeps_orphans: true,
            spares_daemons: false,
            directory: None,
            environment: self.environment(settings),
        })
    }

    fn environment(&self, settings: &Settings) -> BTreeMap<String, String> {
        let mut properties =
            vec![(Settings::SCRIPT_FILEPATH.name(), settings.script_filepath.clone())];
        for (name, value) in &settings.others {
            properties.push((name.as_str(), self.instance.expand_mount_dir(&value_to_text(value))));
        }

        let mut environment = BTreeMap::new();
        for (name, value) in properties {
            for variable in variable_names(name) {
                environment.insert(variable, value.clone());
            }
        }

        self.state().addresses.apply_to(&mut environment);
        environment.insert("RESOURCE_NAME".into(), self.instance.name().to_owned());
        environment
    }

    /// PendingTimeout of this resource.
    fn pending_timeout(&self) -> Duration {
        let stored = self
            .instance
            .context
            .resource_key()
            .and_then(|key| key.value("PendingTimeout").ok().flatten());
        let timeout_ms = match stored {
            Some(Value::Dword(timeout_ms)) => timeout_ms,
            Some(_) | None => PENDING_TIMEOUT_MS,
        };
        Duration::from_millis(u64::from(timeout_ms))
    }

    fn hang_mode_failure(&self, requested: ScriptEntryPoint, hung_in: ScriptEntryPoint) -> Error {
        Error::new(
            win32::ERROR_RESOURCE_CALL_TIMED_OUT,
            format!(
                "{} of generic script {} is refused because {} hung before; bring the resource \
                 online again",
                requested.name(),
                self.instance.name(),
                hung_in.name()
            ),
        )
        .with_event(events::RES_GENSCRIPT_HANGMODE, &[&requested.name(), &hung_in.name()])
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Converts the result of a script function. Only LooksAlive and IsAlive are required to exist.
fn check_result(script: &str, entry: ScriptEntryPoint, result: FunctionResult) -> Result {
    let failed = |text: String| {
        let text = format!("{} of the script {script}: {text}", entry.name());
        Err(Error::new(win32::ERROR_RESOURCE_FAILED, text))
    };
    match (result, entry) {
        (FunctionResult::Done, _) => Ok(()),
        (FunctionResult::Missing, ScriptEntryPoint::LooksAlive | ScriptEntryPoint::IsAlive) => {
            failed("there is no such function; every script needs LooksAlive and IsAlive".into())
        }
        (
            FunctionResult::Missing,
            ScriptEntryPoint::Open
            | ScriptEntryPoint::Close
            | ScriptEntryPoint::Online
            | ScriptEntryPoint::Offline
            | ScriptEntryPoint::Terminate,
        ) => Ok(()),
        (FunctionResult::Failed(text), _) => failed(text),
    }
}

enum WaitResult {
    Ended(ProgramExit),
    Stopped,
    TimedOut,
}

fn wait_for_script(
    script: &Application,
    timeout: Duration,
    mut should_continue: impl FnMut() -> bool,
) -> WaitResult {
    let started = Instant::now();
    loop {
        let remaining = timeout.saturating_sub(started.elapsed());
        if let Some(exit) = script.wait(remaining.min(CHECKPOINT_INTERVAL)) {
            return WaitResult::Ended(exit);
        }
        if started.elapsed() >= timeout {
            return WaitResult::TimedOut;
        }
        if !should_continue() {
            return WaitResult::Stopped;
        }
    }
}

/// The two variable names of a property: as written, and in upper case. Characters that are invalid
/// in a variable name become `_`.
fn variable_names(property: &str) -> [String; 2] {
    let sanitized: String =
        property.chars().map(|ch| if ch.is_ascii_alphanumeric() { ch } else { '_' }).collect();
    let upper = sanitized.to_ascii_uppercase();
    [format!("RESOURCE_{sanitized}"), format!("RESOURCE_{upper}")]
}

/// A value as a script sees it; lists are one item per line, bytes are hexadecimal. A variable
/// cannot hold a NUL.
fn value_to_text(value: &Value) -> String {
    let text = match value {
        Value::Sz(text) | Value::ExpandSz(text) | Value::ExpandedSz(text) => text.clone(),
        Value::Dword(number) => number.to_string(),
        Value::ULargeInteger(number) => number.to_string(),
        Value::Long(number) => number.to_string(),
        Value::LargeInteger(number) => number.to_string(),
        Value::Word(number) => number.to_string(),
        Value::FileTime(ticks) => ticks.to_string(),
        Value::MultiSz(list) => list.join("\n"),
        Value::Binary(bytes) | Value::SecurityDescriptor(bytes) => hex::encode(bytes),
        Value::Other { data, .. } => hex::encode(data),
    };
    text.replace('\0', "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn property_names_map_to_variable_names() {
        assert_eq!(variable_names("Port"), ["RESOURCE_Port", "RESOURCE_PORT"]);
        assert_eq!(variable_names("my-value 2"), ["RESOURCE_my_value_2", "RESOURCE_MY_VALUE_2"]);
    }

    #[test]
    fn values_are_converted_to_text() {
        let check = |value: Value, expected: &str| assert_eq!(value_to_text(&value), expected);
        check(Value::Sz("a\0b".into()), "ab");
        check(Value::Dword(8080), "8080");
        check(Value::MultiSz(vec!["a".into(), "b".into()]), "a\nb");
        check(Value::Binary(vec![0, 255]), "00ff");
    }
}
