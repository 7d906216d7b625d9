//! The demo's sample servers. The lab keeps other demos off their ports, and writes to the ledger.

use std::net::SocketAddr;
use std::sync::Arc;

use wolfden_api::rpc::Kind;

use crate::client::{ClientSlot, ledger};
use crate::documents::apply::send;
use crate::documents::references::effective_address;
use crate::installation::{EXAMPLE_LIBRARY, find_built_library};
use crate::state::LabState;

const WEB_SERVER: &str = "Web Server";
const LEDGER: &str = "Ledger";
const LEDGER_SERVER: &str = "Ledger Server";

/// Whether the lab is the demo, or was created from its file or from an export of it.
pub(crate) fn is_demo(lab: &LabState) -> bool {
    let mut commands = lab.document.resources().filter(|(_, item)| item.name == LEDGER_SERVER);
    let has_ledger = commands.any(|(_, item)| {
        item.text("CommandLine").is_some_and(|line| line.contains(" sample-ledger "))
    });
    lab.options.samples || (has_ledger && lab.options.file.is_some())
}

/// Starts the ledger's client. Returns a message for the user about each part of the demo that is
/// missing.
pub(crate) async fn start_client(lab: &Arc<LabState>, slot: &ClientSlot) -> Vec<String> {
    let mut remarks = Vec::new();
    if lab.options.samples && lab.is_first_run && find_built_library(EXAMPLE_LIBRARY).is_none() {
        remarks
            .push("To add the Reports role, run `cargo build -p hello-resource` first.".to_owned());
    }

    let conflict = |resource: &str, address: SocketAddr| {
        format!(
            "{resource} is configured for {address}, which another demo is using. Stop that demo \
             or change --port in the resource's CommandLine, then restart this demo."
        )
    };
    if let Some(address) = server_address(lab, WEB_SERVER).await
        && !lab.addresses.hold(address)
    {
        remarks.push(conflict(WEB_SERVER, address));
    }

    match server_address(lab, LEDGER_SERVER).await {
        Some(address) if lab.addresses.hold(address) => {
            let url = format!("http://{address}/entries");
            if let Err(error) = ledger::spawn(Arc::downgrade(lab), slot, LEDGER, LEDGER_SERVER, url)
            {
                remarks.push(format!("The client was not started: {error}"));
            }
        }
        Some(address) => remarks
            .push(format!("The client was not started. {}", conflict(LEDGER_SERVER, address))),
        None => remarks.push(format!(
            "The client was not started because the resource {LEDGER_SERVER} was deleted or \
             changed."
        )),
    }

    remarks
}

/// Reads where a sample server listens from its command line, since an earlier lab in this folder
/// may have chosen the port.
async fn server_address(lab: &LabState, resource: &str) -> Option<SocketAddr> {
    let parameters = send(|| lab.rest.parameters(Kind::Resource, resource)).await.ok()?;
    let command = parameters.get("CommandLine")?.value.as_str()?;
    let option = |name| command.split(' ').skip_while(|word| *word != name).nth(1);
    let host = effective_address(lab, option("--address")?.parse().ok()?).await;
    Some(SocketAddr::new(host, option("--port")?.parse().ok()?))
}
