//! Runs an administrator's commands in the simulated world.

use wolfden_api::built_in_types::PropertyTable;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Millis, Operation, RequestError};
use wolfden_engine::state::{ClusterState, Command};
use wolfden_view::ChangeTarget;
use wolfden_view::admin_command::verbs::{
    Assign, LabChange, NodeChange, ObjectChange, ResourceChange, SetQuorum, StartNode,
};
use wolfden_view::admin_command::{AdminCommand, CommandLine, is_busy};
use wolfden_view::role::FieldView;
use wolfden_view::wait::{Goal, QuietPeriod, Wait, can_move_votes};
use wolfden_view::witness_procedure::{WitnessProcedure, WitnessStep};

use super::SimRunner;
use super::error::SimError;
use crate::fault::Fault;
use crate::scenario::Runner;
use crate::scenario::parse::shell_commands::MAX_WAIT;
use crate::world::World;

/// How long a command waits until its new name can be looked up.
const NAME_TIMEOUT: Millis = Millis(60_000);
/// How often a command with `--wait` is tried while its object is busy.
const RETRY_INTERVAL: Millis = Millis(250);

impl SimRunner {
    /// Submits a command to the node `from`, or to any node. The inner error is a refusal or an
    /// unknown outcome. The wait for its consequences is a step of its own.
    pub(super) fn run_command(
        &mut self,
        line: &CommandLine,
        from: Option<&str>,
    ) -> Result<Result<(), RequestError>, SimError> {
        let command = &line.command;
        if let AdminCommand::Resource(ResourceChange::Create { resource_type, .. }) = command {
            self.simulate_built_in_type(resource_type)?;
        }
        if *command == AdminCommand::StopCluster {
            self.world()?.remember_resources();
        }

        let world = self.world()?;
        let wait_for_machines =
            wait_for_machines(world, command).map(|wait| world.begin_wait(wait));
        let response = match command {
            AdminCommand::Lab(LabChange::Add { name: Some(name), .. }) => {
                let response = world.join(name);
                self.last_wait = wait_for_machines;
                self.observe()?;
                return Ok(response.map(drop));
            }
            AdminCommand::SetQuorum(options) => self.change_witness(options, from)?,
            _ => self.submit_command(line, from)?,
        };
        if let Err(error) = response {
            return Ok(Err(error));
        }

        if let Some((kind, name)) = command.new_name() {
            // The newest state may be that of another node than the one that answered.
            self.run_while(NAME_TIMEOUT, |world| {
                world.current_state().is_ok_and(|state| state.find_object(kind, name).is_err())
            })?;
        }
        self.apply_to_machines(command)?;
        self.last_wait = wait_for_machines.or(self.last_wait.take());
        Ok(Ok(()))
    }

    /// Logs what the command that has just finished leaves undone, and fails if the command has.
    pub(super) fn report_verdict(&mut self) -> Result<(), SimError> {
        let (Some(world), Some(wait)) = (&self.world, &self.last_wait) else { return Ok(()) };
        let progress = world.progress(wait);
        for sentence in &progress.not_awaited {
            self.transcript.record_response(world.now(), sentence);
        }
        progress.failure.map(SimError::CommandFailed).map_or(Ok(()), Err)
    }

    /// Lets the votes follow new quorum settings. They move one at a time, so a fault in the same
    /// instant as the request would meet neither the old votes nor the new ones.
    pub(super) fn wait_for_votes(&mut self, timeout: Millis) -> Result<(), SimError> {
        let wait = Wait::for_votes();
        self.run_while(timeout, |world| world.is_pending(&wait))
    }

    /// Runs the [`WitnessProcedure`] of a `quorum set` command.
    fn change_witness(
        &mut self,
        options: &SetQuorum,
        from: Option<&str>,
    ) -> Result<Result<(), RequestError>, SimError> {
        let mut procedure = match plan_witness_change(self.world()?, options) {
            Ok(procedure) => procedure,
            Err(error) => return Ok(Err(error)),
        };
        let wait =
            self.world()?.begin_wait(Wait { target: ChangeTarget::Quorum, ..Wait::default() });

        while let Ok(state) = self.newest_state()
            && let Some(step) = procedure.next_step(state)
        {
            let response = match step {
                WitnessStep::Run(line) => {
                    if let AdminCommand::Resource(ResourceChange::Create {
                        resource_type, ..
                    }) = &line.command
                    {
                        self.register_missing_type(resource_type)?;
                    }
                    let response = self.run_command(&line, from)?;
                    if let (Ok(()), Some(wait)) = (&response, self.last_wait.take()) {
                        self.run_while(wait_limit(&line), |world| world.is_pending(&wait))?;
                    }
                    response
                }
                WitnessStep::Commit { operation, wait } => {
                    let response = self.submit(operation.into(), from)?;
                    if let (Ok(_), Some(seconds)) = (&response, wait) {
                        self.wait_for_votes(Millis::seconds(seconds.into()))?;
                    }
                    response.map(drop)
                }
            };
            if let Err(error) = response {
                procedure.fail(error);
            }
        }

        let response = procedure.finish().map(drop);
        self.has_new_quorum_settings |= response.is_ok();
        self.last_wait = Some(wait);
        Ok(response)
    }

    /// Submits a command. With `--wait`, repeats it while its object is busy.
    fn submit_command(
        &mut self,
        line: &CommandLine,
        from: Option<&str>,
    ) -> Result<Result<(), RequestError>, SimError> {
        let deadline = self.world()?.now() + wait_limit(line);
        loop {
            let response = match translate(self.world()?, &line.command) {
                Ok(operations) => self.submit_operations(operations, from)?,
                Err(error) => Err(error),
            };
            let now = self.world()?.now();
            match response {
                Err(RequestError::Refused(refusal)) if is_busy(&refusal) && now < deadline => {
                    self.run_until(now + RETRY_INTERVAL)?
                }
                response => return Ok(response),
            }
        }
    }

    fn submit_operations(
        &mut self,
        operations: Vec<Operation>,
        from: Option<&str>,
    ) -> Result<Result<(), RequestError>, SimError> {
        let world = self.world()?;
        let must_wait_for_votes = can_move_votes(&operations) && !world.are_votes_changing();
        let wait = world.begin_wait(Wait::for_operations(&operations, world.current_state()?));

        let command = match <[Operation; 1]>::try_from(operations) {
            Ok([operation]) => operation.into(),
            Err(operations) => Command::batch(operations),
        };
        let response = self.submit(command, from)?.map(drop);
        self.last_wait = Some(match self.newest_state() {
            Ok(state) => wait.committed(state),
            Err(_) => wait,
        });
        self.has_new_quorum_settings |= response.is_ok() && must_wait_for_votes;
        Ok(response)
    }

    /// Carries out the part of an accepted command that is outside the replicated state.
    fn apply_to_machines(&mut self, command: &AdminCommand) -> Result<(), SimError> {
        if let AdminCommand::Node(NodeChange::Start(start)) = command {
            let fault = Fault::from(start);
            return self.inject_fault(&fault, &fault.to_string());
        }
        if let AdminCommand::Resource(ResourceChange::Create { name, .. })
        | AdminCommand::Object(Kind::Resource, ObjectChange::Params(Assign { name, .. })) =
            command
            && let Ok(state) = self.newest_state().cloned()
            && let Some(resource) = state.find_resource(name)
        {
            self.world()?.configure_device(&state, resource);
        }
        Ok(())
    }

    /// Runs the world while the condition holds, but for no longer than `limit`.
    fn run_while(
        &mut self,
        limit: Millis,
        condition: impl Fn(&World) -> bool,
    ) -> Result<(), SimError> {
        let deadline = self.world()?.now() + limit;
        while self.world()?.now() < deadline && condition(self.world()?) && self.world()?.advance()
        {
            self.observe()?;
        }
        Ok(())
    }
}

/// How long a command may wait; 0 without `--wait`.
fn wait_limit(line: &CommandLine) -> Millis {
    MAX_WAIT.min(Millis::seconds(line.wait.unwrap_or(0).into()))
}

/// The wait for a command that also starts or stops services.
fn wait_for_machines(world: &World, command: &AdminCommand) -> Option<Wait> {
    let (nodes, goal) = match command {
        AdminCommand::StopCluster => (world.machine_names(), Goal::Stopped),
        AdminCommand::Lab(LabChange::Add { name: Some(name), .. })
        | AdminCommand::Node(NodeChange::Start(StartNode { name, .. })) => {
            (vec![name.clone()], Goal::Joined)
        }
        _ => return None,
    };
    Some(Wait::for_nodes(nodes, goal, world.now(), QuietPeriod::None))
}

fn current_state(world: &World) -> Result<&ClusterState, RequestError> {
    world
        .current_state()
        .map_err(|_| RequestError::unknown("No node is running to handle the request."))
}

fn plan_witness_change(
    world: &World,
    options: &SetQuorum,
) -> Result<WitnessProcedure, RequestError> {
    let state = current_state(world)?;
    let settings = options.settings(state);

    // A real cluster asks the resource what kind of witness it is.
    let mut kind = None;
    if let Some(witness) = settings.named_witness(state)? {
        kind = world
            .devices()
            .get(&witness.id)
            .map(|device| device.kind)
            .or(witness.config.class.witness());
    }
    Ok(WitnessProcedure::plan(state, settings, kind, world.share_type())?)
}

/// The operations that carry out an administrator's command.
fn translate(world: &mut World, command: &AdminCommand) -> Result<Vec<Operation>, RequestError> {
    let new_id = if command.new_name().is_some() { world.next_guid() } else { Guid(0) };
    let state = current_state(world)?;

    let table = property_table(state, command);
    let fields: Vec<FieldView> =
        table.iter().flat_map(|table| table.properties).map(FieldView::from).collect();
    let operations = command.operations(state, new_id, &fields)?;
    for operation in &operations {
        if let (Some(table), Operation::SetPrivate { values, .. }) = (table, operation) {
            values.iter().try_for_each(|(name, value)| table.check_change(name, value.as_ref()))?;
        }
    }
    Ok(operations)
}

/// The table by which the library of the built-in types would check a command's private properties.
fn property_table(state: &ClusterState, command: &AdminCommand) -> Option<&'static PropertyTable> {
    let type_name = match command {
        AdminCommand::Resource(ResourceChange::Create { resource_type, .. }) => {
            &state.find_object(Kind::ResourceType, resource_type).ok()?.id()
        }
        AdminCommand::Object(Kind::Resource, ObjectChange::Params(Assign { name, .. })) => {
            &state.find_resource(name)?.config.type_name
        }
        _ => return None,
    };
    state.built_in_property_table(type_name)
}
