//! Injects a [`Fault`] into a lab, for `cluster lab`, the dashboard and
//! `cluster scenario run --real`.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `links` | links, partitions and cables |
//! | `sites` | sites, the distance between them, and their faults |
//! | `storage` | devices that no node can reach |

pub(crate) mod links;
pub(crate) mod sites;
pub(crate) mod storage;

use std::sync::Arc;

use futures_util::future::join_all;
use wolfden_api::codes::win32;
use wolfden_api::{Refusal, RequestError};
use wolfden_client::rest;
use wolfden_sim::fault::{DeviceFault, Fault, ServiceFault, SiteFault};
use wolfden_sim::scenario::script::{Action, StepKind};
use wolfden_sim::scenario::{Names, parse_line};
use wolfden_view::admin_command::verbs::LabChange;
use wolfden_view::admin_command::{AdminCommand, CommandLine};
use wolfden_view::lab::{LabView, LinkChange, SiteAction, StartSwitches};

use crate::nodes::paths;
use crate::processes::actions;
use crate::state::LabState;
use crate::state::node::ServiceProcess;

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

/// Injects a fault, or undoes one.
///
/// # Errors
/// A lab has no such fault, or it cannot happen now, like the thaw of a node that is not frozen.
pub(crate) async fn inject(lab: &Arc<LabState>, fault: &Fault) -> Result<(), Refusal> {
    match fault.clone() {
        Fault::Service { kind: ServiceFault::Kill, mut nodes } => {
            nodes.sort();
            nodes.dedup();
            actions::kill_nodes(lab, &nodes).await
        }
        Fault::Service { kind, nodes } => {
            // One node at a time would let dynamic quorum adjust in between, and a node that starts
            // may need the others for a quorum.
            let results = join_all(nodes.iter().map(|node| inject_at(lab, kind, node))).await;
            let refusals: Vec<Refusal> = results.into_iter().filter_map(Result::err).collect();
            // A service that has failed to start matters more than one that was running already.
            let failure = refusals.iter().find(|refusal| actions::is_start_failure(refusal));
            failure.or(refusals.first()).cloned().map_or(Ok(()), Err)
        }
        Fault::Link { a, b, one_way, cut } => {
            let change = LinkChange { from: a, to: b, cut, both_ways: !one_way, network: None };
            links::set_link(lab, &change).await
        }
        Fault::Network { network, part, cut } => {
            links::set_network(lab, &network, &part, cut).await
        }
        Fault::Cables { node, cut } => links::set_cables(lab, &node, None, cut).await,
        Fault::Site { site, fault } => {
            let action = match fault {
                SiteFault::Power { is_on: true } => SiteAction::Start,
                SiteFault::Power { is_on: false } => SiteAction::Kill,
                SiteFault::Cut { other, cut } => SiteAction::Cut { to: other, cut },
                SiteFault::Distance { other, quality } => SiteAction::Link { to: other, quality },
            };
            sites::change_site(lab, &site, action).await
        }
        Fault::RepairLinks => links::partition(lab, &[lab.names()]).await,
        Fault::Partition { sides } => links::partition(lab, &sides).await,
        Fault::Storage { nodes, cut } => {
            nodes.iter().try_for_each(|node| paths::set_storage(lab, node, cut))
        }
        Fault::Witness { cut } => storage::set_witness(lab, cut).await,
        Fault::Device { device, fault: DeviceFault::Broken(cut) } => {
            storage::set_device(lab, &device, cut).await
        }
        Fault::Heal => heal(Arc::clone(lab)).await,
        Fault::Device { .. }
        | Fault::Store { .. }
        | Fault::TimeZone { .. }
        | Fault::CustomWitness { .. }
        | Fault::Fail(_)
        | Fault::FailPermanently(_)
        | Fault::Crash(_)
        | Fault::KillMonitor(_)
        | Fault::KillNodeMonitor { .. }
        | Fault::SetBehaviour { .. }
        | Fault::EntryPoint { .. } => Err(invalid(format!(
            "a lab cannot inject '{fault}'; simulate it with `cluster what-if {}`",
            wolfden_api::shell::quote(fault)
        ))),
    }
}

/// Injects a fault into one node, or into its service.
async fn inject_at(lab: &Arc<LabState>, kind: ServiceFault, node: &str) -> Result<(), Refusal> {
    let switches = StartSwitches {
        force_quorum: kind == ServiceFault::ForceQuorum,
        prevent_quorum: kind == ServiceFault::PreventQuorum,
        rebuild: false,
    };
    match kind {
        ServiceFault::Kill => actions::kill_nodes(lab, &[node.to_owned()]).await,
        ServiceFault::KillService => actions::kill_service(lab, node).await,
        ServiceFault::Freeze => actions::freeze_node(lab, node).await,
        ServiceFault::FreezeService => actions::freeze_service(lab, node).await,
        ServiceFault::Thaw => actions::thaw_node(lab, node).await,
        ServiceFault::Stop => actions::stop_node(lab, node),
        ServiceFault::Start | ServiceFault::ForceQuorum | ServiceFault::PreventQuorum => {
            actions::start_node_with(lab, node, switches).await
        }
    }
}

/// Restores all links, cables and storage paths, and thaws or starts all nodes.
pub(crate) async fn heal(lab: Arc<LabState>) -> Result<(), Refusal> {
    restore_and_thaw(&lab).await?;
    actions::start_members(&lab).await
}

/// Like [`heal`], but starts no node.
pub(crate) async fn restore_and_thaw(lab: &Arc<LabState>) -> Result<(), Refusal> {
    links::plug_all_cables(lab)?;
    let frozen: Vec<String> = {
        let mut state = lab.state();
        state.faults.partition(&[]);
        state.faults.devices.clear();
        state.sites.repair_links();
        state.outdate_links();
        state
            .members
            .iter()
            .filter(|(_, m)| matches!(m.process, ServiceProcess::Frozen(_)))
            .map(|(name, _)| name.clone())
            .collect()
    };

    lab.emit_links_restored(
        "the lab was reset: all links and storage paths are restored and all nodes are running",
    );
    paths::push_links(lab).await;
    storage::restore_all_storage(lab)?;
    sites::restore_site_power(lab);
    paths::write_storage_links(lab)?;
    lab.record_cuts();

    for name in frozen {
        actions::thaw_node(lab, &name).await?;
    }
    Ok(())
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
