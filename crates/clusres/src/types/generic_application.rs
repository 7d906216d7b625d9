//! Generic Application: a program that runs on one node at a time (reference 09.2). The resource is
//! online while the process exists.
//!
//! The program runs under a *guard*, a parent process that kills the program if the Resource
//! Monitor dies.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::Duration;

use resapi::codes::events;
use resapi::ffi::locate_program;
use resapi::{Context, Error, Properties, ResourceType, Result, ResultExt, Value, Worker};
use wolfden_api::names::NETWORK_NAME_VARIABLES;
use wolfden_generic_service::network_name::COMPUTER_NAME_WARNING;

use crate::network::address_mapping::ProgramAddresses;
use crate::process::command_line;
use crate::process::guarded_application::LaunchOptions;
use crate::process::resource_program::{Program, RunningProgram};
use crate::resource_instance::Instance;
use crate::storage::mounts::MOUNT_DIR_VARIABLE;

/// A Generic Application resource.
pub struct GenericApplication {
    instance: Instance,
    program: Program,
}

/// The private properties.
#[derive(Properties)]
#[properties(check = check_property)]
pub struct Settings {
    /// The program and its arguments, quoted by the rules of the program's system.
    command_line: String,
    /// The folder in which the program starts.
    #[property(default = "")]
    current_directory: String,
    #[property(default = false)]
    _interact_with_desktop: bool,
    #[property(default = false)]
    use_network_name: bool,
    // Wolfden extension: NAME=value, on top of the monitor's own environment.
    /// Variables for the program, each as NAME=VALUE.
    environment: Vec<String>,
    // Wolfden extension: how long Offline waits between SIGTERM and SIGKILL.
    /// How long the program has to end at Offline before it is killed.
    #[property(name = "StopTimeoutMs", default = 20_000, range = 0..=600_000, unit = "ms")]
    _stop_timeout: Duration,
}

impl ResourceType for GenericApplication {
    const NAME: &str = "Generic Application";
    type Properties = Settings;
    type Running = RunningProgram;

    fn open(cx: &Context) -> Result<Self> {
        let instance = Instance::open(cx)?;
        let program = Program::new(&instance, "application");
        Ok(GenericApplication { instance, program })
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<RunningProgram> {
        self.program.start(&self.launch_options(&settings, cx)?, cx, |failure| {
            let message = format!(
                "the process of generic application {} could not be created: {}",
                self.instance.name(),
                failure.message
            );
            Error::new(failure.code, message)
                .with_event(events::RES_GENAPP_CREATE_FAILED, &[&failure.code])
        })
    }

    fn is_alive(&self, program: &mut RunningProgram, _: &Context) -> Result {
        program.check()
    }

    fn offline(&self, program: RunningProgram, cx: &Worker) -> Result {
        program.stop(cx.property(Settings::STOP_TIMEOUT)?, cx)
    }
}

impl GenericApplication {
    /// Builds the program's environment first, because the command line and the working directory
    /// may refer to its variables. A Windows program is started through Wine.
    fn launch_options(&self, settings: &Settings, cx: &Worker) -> Result<LaunchOptions> {
        let configured = command_line::parse_environment(&settings.environment)?;
        let mut environment: BTreeMap<String, String> = configured.into_iter().collect();
        if settings.use_network_name {
            let name = self.instance.network_name();
            environment
                .extend(NETWORK_NAME_VARIABLES.map(|variable| (variable.to_owned(), name.clone())));
        }

        let addresses = ProgramAddresses::read(&self.instance, cx);
        addresses.apply_to(&mut environment);

        // The folder of the mount points is filled in after the line is split, since its path may
        // have spaces.
        let inherited =
            |name: &str| if name == MOUNT_DIR_VARIABLE { None } else { std::env::var(name).ok() };
        let lookup = |name: &str| environment.get(name).cloned().or_else(|| inherited(name));
        let mut command =
            command_line::split(&addresses.translate(&settings.command_line), lookup)?;
        let directory = command_line::expand(&settings.current_directory, lookup);
        let start_in = PathBuf::from(self.instance.expand_path(&directory));
        command[0] = locate_program(Path::new(&command[0]), Some(&start_in)).display().to_string();

        let is_windows_program =
            command_line::is_windows_program(&self.instance.expand_mount_dir(&command[0]));
        if is_windows_program && settings.use_network_name {
            self.instance.context.log().warning(COMPUTER_NAME_WARNING);
        }
        if is_windows_program {
            // The guard's executable can also start Wine in this node's prefix.
            let guard = self.instance.env.guard.display().to_string();
            let run_dir = self.instance.env.run_dir.display().to_string();
            command.splice(0..0, [guard, "wine".into(), "run".into(), run_dir]);
        }

        Ok(LaunchOptions {
            // One of the program's daemons may be the Wine server, which other programs share.
            spares_daemons: is_windows_program,
            directory: (!directory.is_empty()).then(|| PathBuf::from(directory)),
            environment,
            ..self.program.launch_options(command)
        })
    }
}

fn check_property(name: &str, value: &Value) -> Result {
    if let ("CommandLine", Value::Sz(line)) = (name, value) {
        command_line::split(line, |_| None).context(name)?;
    }
    super::check_syntax::<GenericApplication>(name, value)
}
