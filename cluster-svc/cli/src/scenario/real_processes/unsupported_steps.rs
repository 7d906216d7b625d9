//! Detects up front what a lab of real processes cannot run.

use wolfden_api::names::same;
use wolfden_api::{Millis, built_in_types};
use wolfden_engine::Notice;
use wolfden_sim::fault::{Behaviour, DeviceFault, Fault};
use wolfden_sim::scenario::Failure;
use wolfden_sim::scenario::script::{
    Action, AdminCommand, Condition, Moment, Script, Setup, StepKind, WitnessMode,
};
use wolfden_view::operational_log;

/// Longest wait of a single step, since real processes wait in real time.
const MAX_WAIT: Millis = Millis(600_000);

/// The events that Resource Monitors and the built-in resource types attach to a failure. They are
/// listed in docs/reference/events.md.
const RESOURCE_EVENTS: &[u32] = &[
    1024, 1034, 1035, 1039, 1040, 1041, 1042, 1045, 1046, 1047, 1048, 1049, 1050, 1051, 1052, 1053,
    1054, 1055, 1077, 1215, 1232, 1233, 1240, 1362, 1562, 1563, 1587, 1608, 1658,
];

const NO_WITNESS_FAULTS: &str = "a lab cannot inject this fault into a custom witness; use \
    'freeze', or run the scenario with --simulate";
pub(super) const NO_CLOCK: &str =
    "real processes use this computer's clock; run the scenario with --simulate";
pub(super) const NO_OUTAGES: &str =
    "outages are measured in virtual time only; run the scenario with --simulate";
const ONLY_WITNESS_HAS_SITE: &str =
    "in a lab, only the witness can be at a site; run the scenario with --simulate";
const NO_STAND_IN: &str = "with real processes, this step works only for resources without a type; \
    use 'fail' and the states of resources, or run the scenario with --simulate";
const NO_LIBRARIES: &str = "with real processes, a custom type must come from the file of a 'setup' line; run the \
    scenario with --simulate";
pub(super) const NO_FILES: &str =
    "files are checked in virtual time only; run the scenario with --simulate";

/// The steps that cannot be run with real processes, each with the reason.
pub(crate) fn find(script: &Script) -> Vec<Failure> {
    let mut failures = Vec::new();
    let mut placed_device = None;
    for step in &script.steps {
        let reason = if let StepKind::Setup(Setup::DeviceSite { device, .. }) = &step.kind
            && (*placed_device.get_or_insert(device) != device || !is_witness(device, script))
        {
            Some(ONLY_WITNESS_HAS_SITE.to_owned())
        } else if needs_stand_ins(&step.kind, script) {
            Some(NO_STAND_IN.to_owned())
        } else if let Some(id) = absent_event(&step.kind)
            && !can_be_logged(id, script)
        {
            Some(format!(
                "this cluster never reports event {id}, so this expectation could never fail"
            ))
        } else {
            unsupported_reason(&step.kind)
        };
        if let Some(reason) = reason {
            failures.push(Failure::at(step.line, format!("{}: {reason}", step.text)));
        }
    }
    failures
}

/// Whether the script makes this device its witness.
fn is_witness(device: &str, script: &Script) -> bool {
    script.steps.iter().any(|step| {
        if let StepKind::Action(Action::Operation(request)) = &step.kind
            && let Some(AdminCommand::SetQuorum(options)) = request.single_command()
        {
            return options.witness().is_some_and(|witness| same(witness, device));
        }
        matches!(&step.kind, StepKind::Setup(Setup::CustomWitness(witness)) if witness.name == device)
    })
}

/// Whether a step controls or observes a resource that has a type in a way that only the stand-in
/// library supports.
fn needs_stand_ins(kind: &StepKind, script: &Script) -> bool {
    let has_type = |name: &str| script.typed_resources().any(|(typed, _)| typed == name);
    if let StepKind::Action(Action::Fault(
        Fault::FailPermanently(resource)
        | Fault::Crash(resource)
        | Fault::SetBehaviour { resource, .. },
    )) = kind
    {
        has_type(resource)
    } else if let StepKind::Expect(condition)
    | StepKind::ExpectNot(condition)
    | StepKind::Until { condition, .. } = kind
        && let Condition::Runs { resource, .. } = condition
    {
        resource.as_deref().map_or_else(|| script.typed_resources().next().is_some(), has_type)
    } else {
        false
    }
}

/// The ID of the event that a step expects not to be logged.
fn absent_event(kind: &StepKind) -> Option<u32> {
    if let StepKind::ExpectNot(Condition::Event { id, times: None, .. })
    | StepKind::Expect(Condition::Event { id, times: Some(0), .. }) = kind
    {
        Some(*id)
    } else {
        None
    }
}

/// Whether anything in the script's cluster can log this event. An author's library can attach any
/// event to its failure.
fn can_be_logged(id: u32, script: &Script) -> bool {
    let has_custom_type =
        script.typed_resources().any(|(_, type_name)| built_in_types::find(type_name).is_none());
    let has_custom_witness = script
        .steps
        .iter()
        .any(|step| matches!(step.kind, StepKind::Setup(Setup::CustomWitness(_))));

    Notice::is_engine_event(id)
        || operational_log::is_derived(id)
        || RESOURCE_EVENTS.contains(&id)
        || has_custom_type
        || has_custom_witness
}

/// The message that explains why real processes cannot run this step, or `None` if they can.
fn unsupported_reason(kind: &StepKind) -> Option<String> {
    let too_long = |span: Millis| {
        let text = format!(
            "this step exceeds the real-time limit of {} min; run the scenario with --simulate",
            MAX_WAIT.0 / 60_000
        );
        (span > MAX_WAIT).then_some(text)
    };

    match kind {
        StepKind::Setup(Setup::Nodes { clock: Some(_), .. })
        | StepKind::Advance(Moment::Clock(_))
        | StepKind::Action(Action::Fault(Fault::TimeZone { .. })) => Some(NO_CLOCK.into()),
        StepKind::Setup(Setup::Resource { type_name: Some(type_name), .. })
            if built_in_types::find(type_name).is_none() =>
        {
            Some(NO_LIBRARIES.into())
        }
        StepKind::Expect(Condition::File { .. }) | StepKind::ExpectNot(Condition::File { .. }) => {
            Some(NO_FILES.into())
        }
        StepKind::Expect(Condition::Outage { .. })
        | StepKind::ExpectNot(Condition::Outage { .. }) => Some(NO_OUTAGES.into()),
        StepKind::Setup(Setup::CustomWitness(witness)) if witness.mode == WitnessMode::Trusted => {
            Some(
                "a lab always fences its witness; remove 'trusted', or run the scenario with --simulate"
                    .into(),
            )
        }
        StepKind::Action(Action::Fault(Fault::CustomWitness { .. })) => {
            Some(NO_WITNESS_FAULTS.into())
        }
        StepKind::Action(Action::Fault(
            Fault::Device {
                fault:
                    DeviceFault::Full(_)
                    | DeviceFault::LosesReservation
                    | DeviceFault::LosesData
                    | DeviceFault::Slow(_),
                ..
            }
            | Fault::Store { .. }
            | Fault::KillNodeMonitor { .. }
            | Fault::SetBehaviour {
                behaviour: Behaviour::ReportsLate(_) | Behaviour::ReportsTwice,
                ..
            },
        )) => Some(
            "only the simulator supports this fault; run the scenario with --simulate"
                .into(),
        ),
        StepKind::Advance(Moment::At(span) | Moment::After(span)) => too_long(*span),
        StepKind::Until { timeout: within, .. } => too_long(*within),
        StepKind::Setup(
            Setup::Nodes { .. }
            | Setup::File { .. }
            | Setup::Group { .. }
            | Setup::Resource { .. }
            | Setup::Device { .. },
        )
        | StepKind::Setup(
            Setup::Site { .. } | Setup::DeviceSite { .. } | Setup::CustomWitness(_),
        )
        | StepKind::Begin
        | StepKind::Action(_)
        | StepKind::Refused { .. }
        | StepKind::Expect(_)
        | StepKind::ExpectNot(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use wolfden_api::codes::events;
    use wolfden_sim::scenario::parse_file;

    use super::find;

    const EVENTS_PAGE: &str = include_str!("../../../../../docs/reference/events.md");
    /// A service that cannot start or cannot write to its store reports that only in its cluster
    /// log, which a scenario does not read.
    const ONLY_IN_CLUSTER_LOG: [u32; 7] = [1057, 1070, 1080, 1090, 1105, 1570, 1575];

    #[test]
    fn absence_can_be_expected_only_of_an_event_that_a_lab_raises() {
        for id in events::ALL.iter().map(|event| event.id) {
            let is_raised =
                EVENTS_PAGE.contains(&format!("\n| {id} |")) && !ONLY_IN_CLUSTER_LOG.contains(&id);
            for line in [format!("expect no event {id}"), format!("expect event {id} 0 times")] {
                let script = parse_file(&format!("nodes 1\nbegin\n{line}")).expect("it is valid");
                assert_eq!(find(&script).is_empty(), is_raised, "{line}");
            }
        }
    }
}
