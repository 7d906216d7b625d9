//! Generic Service for native services: a program that the file `services/<ServiceName>.service` describes (see
//! `services.rs`), running on one node at a time (reference 09.2).
//!
//! A name without such a file is a Windows service, handled by the same type in a monitor under Wine. The Cluster
//! service calls [`is_on_windows`] to choose between the two.

use std::path::Path;
use std::time::Duration;

use cluster_api::names::NETWORK_NAME_VARIABLES;
use resapi::codes::win32;
use resapi::{Context, Failure, Progress, Property, ResourceType};

use crate::application::Launch;
use crate::command_line;
use crate::instance::Instance;
use crate::place;
use crate::program::Program;
use crate::services;

/// How long a service that was told to stop may take.
const STOP_LIMIT: Duration = Duration::from_secs(20);

/// A Generic Service resource.
pub struct GenericService {
    instance: Instance,
    program: Program,
}

/// Whether a Generic Service with this `ServiceName` is a Windows service. False if it has no name yet.
#[must_use]
pub fn is_on_windows(shared_dir: &Path, service_name: &str) -> bool {
    !service_name.is_empty() && services::find(shared_dir, service_name).is_none()
}

impl ResourceType for GenericService {
    const NAME: &'static str = "Generic Service";
    const PROPERTIES: &'static [Property] = &[
        Property::text("ServiceName").required(),
        Property::text("StartupParameters"),
        Property::number("UseNetworkName", 0).range(0, 1),
    ];

    fn open(context: Context) -> Result<Self, Failure> {
        let instance = Instance::open(context)?;
        let program = Program::new(&instance, "service");
        Ok(GenericService { instance, program })
    }

    fn online(&self, progress: &Progress) -> Result<(), Failure> {
        let launch = self.launch()?;
        self.program.start(&launch, progress, |failure| {
            let (name, program, code) = (self.service_name(), &launch.command[0], failure.code);
            let text =
                format!("the service {name} could not be started (event 1041: {code}): {program}: {}", failure.message);
            Failure::new(code, text)
        })
    }

    fn is_alive(&self) -> Result<(), Failure> {
        self.program.check()
    }

    fn offline(&self, progress: &Progress) -> Result<(), Failure> {
        self.program.stop(STOP_LIMIT, progress)
    }

    fn terminate(&self) {
        self.program.kill();
    }
}

impl GenericService {
    fn service_name(&self) -> String {
        self.instance.context.properties().text("ServiceName")
    }

    fn launch(&self) -> Result<Launch, Failure> {
        let (name, shared_dir) = (self.service_name(), &self.instance.place.shared_dir);
        let refuse = |code: u32, why: String| {
            Failure::new(code, format!("the service {name} could not be opened (event 1040: {code}): {why}"))
        };
        let file = services::find(shared_dir, &name).ok_or_else(|| {
            let missing = place::services_in(shared_dir).join(format!("{name}.service"));
            let why = format!(
                "{} is missing; write it as a unit of systemd, with the program as ExecStart. A service of Windows needs Wine",
                missing.display()
            );
            refuse(win32::ERROR_SERVICE_DOES_NOT_EXIST, why)
        })?;
        let explain = |failure: Failure| refuse(failure.code, format!("{}: {}", file.display(), failure.message));
        let text = std::fs::read_to_string(&file).map_err(|error| explain(error.into()))?;
        let service = services::read(&text).map_err(explain)?;
        if !service.without_effect.is_empty() {
            let keys = service.without_effect.join(", ");
            self.instance.context.log().info(format_args!("{}: {keys} have no effect here", file.display()));
        }
        let properties = self.instance.context.properties();
        let mut environment = service.environment;
        if properties.number("UseNetworkName") == 1 {
            let name = self.instance.network_name();
            environment.extend(NETWORK_NAME_VARIABLES.map(|variable| (variable.to_owned(), name.clone())));
        }
        let whole = format!("{} {}", service.command, properties.text("StartupParameters"));
        let command = command_line::split(&whole, |_| None).map_err(explain)?;
        Ok(Launch { directory: service.directory, environment, ..self.program.launch(command) })
    }
}
