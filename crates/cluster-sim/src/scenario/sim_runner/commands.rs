//! The lines that are more than one operation: `cluster ...`, `restart` and `join`.

use cluster_api::codes::win32;
use cluster_api::{ChangeOptions, Millis, Operation, Refusal, RequestError, built_in_values};
use cluster_engine::state::{ClusterState, Command, CommandOutput};
use cluster_view::SettleStatus;
use cluster_view::admin_command::AdminCommand;

use super::SimRunner;
use super::error::SimError;

/// How long a command with `--wait` waits; as on the command line.
const WAIT_TIMEOUT: Millis = Millis(60_000);

type Response = Result<Result<CommandOutput, RequestError>, SimError>;

impl SimRunner {
    pub(super) fn run_command(&mut self, command: &AdminCommand) -> Response {
        let id = self.world()?.next_guid();
        let state = self.newest_state()?;
        let operations = check_parameters(state, command).and_then(|()| command.operations(state, id, &[]));
        let response = match operations {
            Ok(operations) => self.submit(Command::batch(operations), None)?,
            Err(refusal) => Err(refusal.into()),
        };
        let applied = self.world()?.newest_state().map_or(0, |state| state.applied);
        let target = command.wait_target(self.newest_state()?);
        let limit = self.world()?.now + WAIT_TIMEOUT;
        while response.is_ok() && self.world()?.now < limit {
            // The next command is looked up in this state, which may be that of another node than the one that answered.
            let state = self.newest_state()?;
            let is_settled = target.is_none_or(|target| target.settle_status(state) == SettleStatus::Settled);
            if (state.applied >= applied && is_settled) || !self.world()?.advance() {
                break;
            }
            self.observe()?;
        }
        if let AdminCommand::CreateResource { name, .. } | AdminCommand::SetParameters { resource: name, .. } = command
        {
            let state = self.newest_state()?.clone();
            if let Some(resource) = state.find_resource(name) {
                self.world()?.configure_device(&state, resource);
            }
        }
        Ok(response)
    }

    /// As `cluster resource restart`: what depends on the resource stops and starts with it.
    pub(super) fn restart_resource(&mut self, name: &str) -> Response {
        let offline = self.run_command(&AdminCommand::OfflineResource { name: name.to_owned() })?;
        if offline.is_err() {
            return Ok(offline);
        }
        let (resource, options) = (self.find_resource(name)?.into(), ChangeOptions::default());
        self.submit(Operation::OnlineResource { resource, options }.into(), None)
    }

    /// Adds a node and starts its service.
    pub(super) fn join_node(&mut self, name: &str) -> Response {
        let response = self.world()?.join(name).map(|_| CommandOutput::Done);
        self.observe()?;
        Ok(response)
    }
}

/// Refuses the private properties that the library of the built-in types would refuse.
fn check_parameters(state: &ClusterState, command: &AdminCommand) -> Result<(), Refusal> {
    let (type_name, values) = if let AdminCommand::CreateResource { type_name, parameters, .. } = command {
        (type_name, parameters)
    } else if let AdminCommand::SetParameters { resource, values } = command
        && let Some(resource) = state.find_resource(resource)
    {
        (&resource.config.type_name, values)
    } else {
        return Ok(());
    };
    let checked = values.iter().try_for_each(|(name, text)| built_in_values::check_typed(type_name, name, text));
    checked.map_err(|reason| Refusal::new(win32::ERROR_INVALID_PARAMETER, format!("{reason}.")))
}
