//! `cluster resource call` and `cluster resource fault`.

use anyhow::Result;
use wolfden_view::code_name;
use wolfden_view::request::{Locks, Offline};
use wolfden_view::trace::{EntryPointFault, FaultKind, HealthCheck};

use crate::args::{CallableEntryPoint, InjectFault};
use crate::error::usage_error;
use crate::output;
use crate::session::Session;

/// Calls an entry point of a resource. Online, Offline and Terminate are sent as ordinary cluster
/// operations, so that the cluster knows the resource's state and respects its dependencies.
pub(super) async fn call(
    session: &Session,
    name: &str,
    entry_point: CallableEntryPoint,
) -> Result<()> {
    let client = &session.client;
    // `temporary` makes the next Online bring the dependents back too.
    let offline = Offline { temporary: true, ..Offline::default() };
    match entry_point {
        CallableEntryPoint::LooksAlive | CallableEntryPoint::IsAlive => {
            let view = client
                .check_health(name, &HealthCheck { entry_point: format!("{entry_point:?}") })
                .await?;
            let result = if view.result { "TRUE" } else { "FALSE" };
            session.print(&view, || format!("{} returned {result}.", view.entry_point))
        }
        CallableEntryPoint::Online => {
            session.change(client.online_resource(name, &Locks::default())).await
        }
        CallableEntryPoint::Offline => {
            session.change(client.offline_resource(name, &offline)).await
        }
        CallableEntryPoint::Terminate => {
            session.change(client.offline_resource(name, &Offline { force: true, ..offline })).await
        }
    }
}

pub(super) async fn fault(session: &Session, options: InjectFault) -> Result<()> {
    let fault = options.to_request().map_err(usage_error)?;
    let InjectFault { name, clear, .. } = options;
    let view = match fault {
        Some(fault) => session.client.inject_fault(&name, &fault).await?,
        None if clear => session.client.clear_faults(&name).await?,
        None => session.client.faults(&name).await?,
    };

    if !view.silent.is_empty() {
        eprintln!(
            "cluster: no response from {}; injected faults are cleared when a node restarts",
            view.silent.join(", ")
        );
    }
    session.print(&view, || match view.faults.as_slice() {
        [] => format!("'{name}' has no injected faults."),
        faults => {
            output::table(&["EntryPoint", "Fault", "Calls", "Nodes"], faults.iter().map(fault_row))
        }
    })
}

fn fault_row(fault: &EntryPointFault) -> [String; 4] {
    let code = fault.code.unwrap_or_default();
    let delay_ms = fault.delay_ms.unwrap_or_default();
    let effect = match fault.fault {
        FaultKind::Fail => format!("fail {code} ({})", code_name(code)),
        FaultKind::Hang => "hang".to_owned(),
        FaultKind::Lie => "lie".to_owned(),
        FaultKind::Delay => format!("delay {delay_ms}ms"),
    };
    [
        fault.entry_point.clone(),
        effect,
        if fault.once { "next" } else { "all" }.to_owned(),
        fault.nodes.join(", "),
    ]
}
