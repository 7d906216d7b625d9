//! Generic Service for native services: a program that the file `services/<ServiceName>.service`
//! describes (see `process/service_unit.rs`), running on one node at a time (reference 09.2).
//!
//! A name without such a file is a Windows service, handled by the same type in a monitor under
//! Wine. The Cluster service calls [`is_windows_service`] to choose between the two.

use std::path::{Path, PathBuf};

use resapi::codes::{events, win32};
use resapi::{Context, Error, Properties, ResourceType, Result, Worker};
use wolfden_api::codes::events::RES_GENSVC_FAILED_AFTER_START;
use wolfden_api::names::NETWORK_NAME_VARIABLES;

use crate::environment;
use crate::network::address_mapping::ProgramAddresses;
use crate::process::command_line;
use crate::process::guarded_application::LaunchOptions;
use crate::process::resource_program::{Program, RunningProgram};
use crate::process::service_unit;
use crate::resource_instance::Instance;

/// A Generic Service resource.
pub struct GenericService {
    instance: Instance,
    program: Program,
}

/// Whether a Generic Service with this `ServiceName` is a Windows service. False if it has no name
/// yet.
#[must_use]
pub fn is_windows_service(shared_dir: &Path, service_name: &str) -> bool {
    !service_name.is_empty() && service_unit::find_unit(shared_dir, service_name).is_none()
}

/// The private properties.
#[derive(Properties)]
pub struct Settings {
    /// The service that the resource starts and stops.
    service_name: String,
    #[property(default = "")]
    startup_parameters: String,
    #[property(default = false)]
    use_network_name: bool,
}

impl ResourceType for GenericService {
    const NAME: &str = "Generic Service";
    type Properties = Settings;
    type Running = RunningProgram;

    fn open(cx: &Context) -> Result<Self> {
        let instance = Instance::open(cx)?;
        let program =
            Program::new(&instance, "service").with_exit_event(RES_GENSVC_FAILED_AFTER_START);
        Ok(GenericService { instance, program })
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<RunningProgram> {
        let launch = self.launch_options(&settings, cx)?;
        self.program.start(&launch, cx, |failure| {
            let name = &settings.service_name;
            let program = &launch.command[0];
            let code = failure.code;
            let text =
                format!("the service {name} could not be started: {program}: {}", failure.message);
            Error::new(code, text).with_event(events::RES_GENSVC_START_FAILED, &[&code])
        })
    }

    fn is_alive(&self, program: &mut RunningProgram, _: &Context) -> Result {
        program.check()
    }

    fn offline(&self, program: RunningProgram, cx: &Worker) -> Result {
        program.stop_and_wait(cx)
    }
}

impl GenericService {
    /// Reads the command, environment and working directory from the service's unit file, and
    /// appends StartupParameters to the command. A missing or invalid file is reported as a failure
    /// to open the service.
    fn launch_options(&self, settings: &Settings, cx: &Worker) -> Result<LaunchOptions> {
        let name = &settings.service_name;
        let shared_dir = &self.instance.env.shared_dir;
        let open_failure = |code: u32, reason: String| {
            Error::new(code, format!("the service {name} could not be opened: {reason}"))
                .with_event(events::RES_GENSVC_OPEN_FAILED, &[&code])
        };
        let file = service_unit::find_unit(shared_dir, name).ok_or_else(|| {
            let missing = environment::services_dir(shared_dir).join(format!("{name}.service"));
            let reason = format!(
                "{} is missing; create it as a systemd unit, with the program in ExecStart. A \
                 Windows service needs Wine",
                missing.display()
            );
            open_failure(win32::ERROR_SERVICE_DOES_NOT_EXIST, reason)
        })?;

        let with_context = |failure: Error| {
            open_failure(failure.code.get(), format!("{}: {}", file.display(), failure.message))
        };
        let text = wolfden_text::read(&file, wolfden_text::MAX_SMALL_FILE_BYTES)
            .map_err(|error| with_context(error.into()))?;
        let service = service_unit::parse_unit(&text).map_err(with_context)?;
        if !service.ignored_keys.is_empty() {
            let keys = service.ignored_keys.join(", ");
            self.instance
                .context
                .log()
                .info(format_args!("{}: {keys} have no effect here", file.display()));
        }

        let system = rustix::system::uname();
        let host = system.nodename().to_string_lossy();
        let unit = file.file_stem().unwrap_or_default().to_string_lossy();
        let expand =
            |text: &str| service_unit::expand_specifiers(text, &unit, &host).map_err(with_context);
        let directory = service.directory.as_deref().map(expand).transpose()?.map(PathBuf::from);

        let mut environment = service.environment;
        for value in environment.values_mut() {
            *value = expand(value)?;
        }
        if settings.use_network_name {
            let name = self.instance.network_name();
            environment
                .extend(NETWORK_NAME_VARIABLES.map(|variable| (variable.to_owned(), name.clone())));
        }
        let addresses = ProgramAddresses::read(&self.instance, cx);
        addresses.apply_to(&mut environment);

        let lookup = |name: &str| {
            let value = environment.get(name).cloned().or_else(|| std::env::var(name).ok());
            value.unwrap_or_else(|| {
                let text = format_args!("{}: the variable {name} is not set", file.display());
                self.instance.context.log().warning(text);
                String::new()
            })
        };
        let split = |line: &str| {
            command_line::split(&addresses.translate(line), |_| None).map_err(with_context)
        };
        // Variables apply neither to the program nor to StartupParameters.
        let own_arguments = 1..split(&service.command)?.len();
        let mut command = split(&format!("{} {}", service.command, settings.startup_parameters))?;
        for word in &mut command[..own_arguments.end] {
            *word = expand(word)?;
        }
        let substituted =
            service_unit::substitute_variables(&command[own_arguments.clone()], lookup);
        command.splice(own_arguments, substituted);

        Ok(LaunchOptions { directory, environment, ..self.program.launch_options(command) })
    }
}
