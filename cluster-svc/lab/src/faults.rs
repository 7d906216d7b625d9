//! Injects a [`Fault`] into a lab, for `cluster lab`, the dashboard and
//! `cluster scenario run --real`.

use futures_util::future::join_all;
use wolfden_api::codes::win32;
use wolfden_api::{Refusal, RequestError};
use wolfden_client::rest::{self, Call, Client, NodeAction};
use wolfden_sim::fault::{DeviceFault, Fault, ServiceFault, SiteFault, Unhealed};
use wolfden_sim::scenario::script::{Action, StepKind};
use wolfden_sim::scenario::{Names, SimError, parse_line};
use wolfden_view::admin_command::verbs::LabChange;
use wolfden_view::admin_command::{AdminCommand, CommandLine};
use wolfden_view::lab::{
    CableChange, KillRequest, LabView, LinkChange, PartitionRequest, SiteAction, StartSwitches,
    StorageChange,
};
use wolfden_view::states::ResourceState;

/// Converts a command to a fault with the scenario parser, so that the command means the same in a
/// lab as in a scenario.
///
/// # Errors
/// The command is not a fault, or names something that the lab does not have.
pub fn parse(lab: &LabView, command: AdminCommand) -> Result<Fault, Refusal> {
    let mut names = Names {
        nodes: lab.nodes.iter().map(|node| node.name.clone()).collect(),
        networks: lab.network_names.clone(),
        ..Names::default()
    };
    if let AdminCommand::Lab(LabChange::Start { .. }) = command {
        names.nodes.extend(lab.evicted_nodes.iter().cloned());
    }
    for site in &lab.sites {
        names.sites.place_nodes(&site.name, site.nodes.iter().cloned());
    }

    let line = CommandLine::from(command).line();
    match parse_line(&line, names).map_err(|failure| invalid(failure.text))? {
        StepKind::Action(Action::Fault(fault)) => Ok(fault),
        _ => {
            Err(invalid(format!("'{line}' is not a fault; `cluster stop` stops the whole cluster")))
        }
    }
}

/// Sends the requests for a fault to the lab, whose state is `lab`, and returns their responses.
/// Each waits for up to `wait_s` seconds until its change is complete.
///
/// # Errors
/// If a lab has no such fault.
pub async fn inject(
    client: &Client,
    lab: &LabView,
    fault: &Fault,
    wait_s: Option<u32>,
) -> Result<Vec<Result<LabView, rest::Error>>, Refusal> {
    let fault = &match fault {
        Fault::Witness { cut } => {
            let witness = match client.quorum().await {
                Ok(quorum) => quorum.quorum_resource,
                Err(error) => return Ok(vec![Err(error)]),
            };
            let device = witness.ok_or_else(|| invalid(SimError::NoWitness.to_string()))?;
            Fault::Device { device, fault: DeviceFault::Broken(*cut) }
        }
        other => other.clone(),
    };

    let Some(calls) = calls(client, lab, fault) else {
        return Err(invalid(format!(
            "a lab cannot inject '{fault}'; simulate it with `cluster what-if {fault}`"
        )));
    };

    let requests = calls.into_iter().map(|call| call.wait_if(wait_s).into_future());
    // One node at a time would let dynamic quorum adjust in between, and a node that starts may
    // need the others for a quorum.
    if matches!(fault, Fault::Service { .. }) {
        return Ok(join_all(requests).await);
    }

    let mut responses = Vec::new();
    for request in requests {
        responses.push(request.await);
    }
    Ok(responses)
}

/// The REST calls that inject a fault, or `None` if a lab does not support the fault.
fn calls(client: &Client, lab: &LabView, fault: &Fault) -> Option<Vec<Call<LabView>>> {
    let all_nodes: Vec<String> = lab.nodes.iter().map(|node| node.name.clone()).collect();
    let partition = |sides| client.lab_partition(&PartitionRequest { sides });
    let storage =
        |node, device, cut| client.lab_set_storage_path(&StorageChange { node, device, cut });
    Some(match fault.clone() {
        Fault::Service { kind: ServiceFault::Kill, nodes } => {
            vec![client.lab_kill(&KillRequest { nodes })]
        }
        Fault::Service { kind, nodes } => {
            nodes.iter().map(|node| node_call(client, kind, node)).collect()
        }
        Fault::Link { a, b, one_way, cut } => {
            vec![client.lab_set_link(&LinkChange {
                from: a,
                to: b,
                cut,
                both_ways: !one_way,
                network: None,
            })]
        }
        Fault::Network { network, part, cut } => {
            let index = lab.network_names.iter().position(|name| *name == network)?;
            let number = u8::try_from(index + 1).ok()?;
            let network = (lab.network_names.len() > 1).then_some(number);

            let mut calls = Vec::new();
            for (a, b) in part.links(&all_nodes, cut) {
                calls.push(client.lab_set_link(&LinkChange {
                    from: a.clone(),
                    to: b.clone(),
                    cut,
                    both_ways: true,
                    network,
                }));
            }

            for node in &lab.nodes {
                let needs_change = cut || node.unplugged.contains(&number);
                if part.includes_cable(&node.name, cut) && needs_change {
                    calls.push(client.lab_set_cables(&CableChange {
                        node: node.name.clone(),
                        cut,
                        network,
                    }));
                }
            }
            calls
        }
        Fault::Cables { node, cut } => {
            vec![client.lab_set_cables(&CableChange { node, cut, network: None })]
        }
        Fault::Site { site, fault } => {
            let action = match fault {
                SiteFault::Power { is_on: true } => SiteAction::Start,
                SiteFault::Power { is_on: false } => SiteAction::Kill,
                SiteFault::Cut { other, cut } => SiteAction::Cut { to: other, cut },
                SiteFault::Distance { other, quality } => SiteAction::Link { to: other, quality },
            };
            vec![client.lab_change_site(&site, &action)]
        }
        Fault::RepairLinks => vec![partition(vec![all_nodes])],
        Fault::Partition { sides } => vec![partition(sides)],
        Fault::Storage { nodes, cut } => {
            nodes.into_iter().map(|node| storage(Some(node), None, cut)).collect()
        }
        Fault::Device { device, fault: DeviceFault::Broken(cut) } => {
            vec![storage(None, Some(device), cut)]
        }
        Fault::Heal => vec![client.lab_heal()],
        _ => return None,
    })
}

fn node_call(client: &Client, kind: ServiceFault, node: &str) -> Call<LabView> {
    let start = |switches| client.lab_start_node(node, switches);
    match kind {
        ServiceFault::Kill => client.lab_node_action(node, NodeAction::Kill),
        ServiceFault::Freeze => client.lab_node_action(node, NodeAction::Freeze),
        ServiceFault::Thaw => client.lab_node_action(node, NodeAction::Thaw),
        ServiceFault::Stop => client.lab_node_action(node, NodeAction::Stop),
        ServiceFault::Start => start(StartSwitches::default()),
        ServiceFault::ForceQuorum => {
            start(StartSwitches { force_quorum: true, ..StartSwitches::default() })
        }
        ServiceFault::PreventQuorum => {
            start(StartSwitches { prevent_quorum: true, ..StartSwitches::default() })
        }
        ServiceFault::KillService => client.lab_service_action(node, NodeAction::Kill),
        ServiceFault::FreezeService => client.lab_service_action(node, NodeAction::Freeze),
    }
}

/// What is still failed after [`Fault::Heal`].
///
/// # Errors
/// No node answers.
pub async fn find_unhealed(client: &Client) -> Result<Unhealed, rest::Error> {
    let failed = client
        .resources()
        .await?
        .into_iter()
        .filter(|resource| resource.state == ResourceState::Failed);
    let quarantined =
        client.nodes().await?.into_iter().filter(|node| node.status_information == "Quarantined");

    Ok(Unhealed {
        failed_resources: failed.map(|resource| resource.name).collect(),
        quarantined_nodes: quarantined.map(|node| node.name).collect(),
    })
}

/// A failed request as a refusal, or as an unknown outcome whenever the response is missing.
#[must_use]
pub fn to_request_error(error: rest::Error) -> RequestError {
    match error {
        rest::Error::Refused(error) | rest::Error::OutcomeUnknown { error, .. } => error.into(),
        rest::Error::NoResponse(error) | rest::Error::Interrupted { error, .. } => {
            RequestError::unknown(format!("The request timed out ({}).", error.reason()))
        }
        rest::Error::UnexpectedResponse { .. }
        | rest::Error::NameNotUsableInUrl(_)
        | rest::Error::InvalidAddress { .. }
        | rest::Error::TokenWithoutAuthority
        | rest::Error::Setup(_) => {
            Refusal::new(win32::ERROR_INVALID_DATA, error.to_string()).into()
        }
    }
}

fn invalid(text: String) -> Refusal {
    Refusal::new(win32::ERROR_INVALID_PARAMETER, text)
}
