//! `cluster quorum set --cloud-witness` and `cluster witness serve` (docs/guides/cloud-witness.md).

use std::io::Write as _;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;

use anyhow::{Context, Result, anyhow};
use serde_json::json;
use wolfden_server::witness_server::{KEY_FILE, WitnessServer};
use wolfden_view::request::CloudWitness;

use crate::args::StorageAccount;

/// The request for these options. Reads the key from its file.
pub(super) fn to_request(account: StorageAccount) -> Result<CloudWitness> {
    let StorageAccount { account_name, access_key_file, access_key, storage_endpoint: endpoint } =
        account;
    let access_key = access_key_file.as_deref().map(read_key).transpose()?.or(access_key);
    Ok(CloudWitness { account_name, access_key, endpoint, ..CloudWitness::default() })
}

fn read_key(file: &Path) -> Result<String> {
    let text = if file == Path::new("-") {
        wolfden_text::read_stream(std::io::stdin(), wolfden_text::MAX_SMALL_FILE_BYTES)
    } else {
        wolfden_text::read(file, wolfden_text::MAX_SMALL_FILE_BYTES)
    };
    // The error omits the file name, in case the user passed the key itself to this option.
    Ok(text.context("cannot read the file specified by --access-key-file")?.trim().to_owned())
}

/// Runs the witness server, and returns only on failure. Every change is durable before it is
/// acknowledged, so the server can be killed at any time.
pub(crate) fn serve(dir: &Path, listen: SocketAddr, is_json: bool) -> Result<()> {
    wolfden_server::startup::init_tracing();
    wolfden_server::http::open_file_limit::raise_limit();

    let server =
        WitnessServer::open(dir).with_context(|| format!("{} cannot be used", dir.display()))?;
    let listener = TcpListener::bind(listen).with_context(|| {
        format!("cannot listen on {listen}; set --listen to a local address and a free port")
    })?;
    let url = format!("http://{}", listener.local_addr()?);
    let key_file = dir.join(KEY_FILE);
    let serving = server.spawn(listener)?;

    // The key itself is not printed, since the output of a service goes to a log.
    let text = match is_json {
        true => json!({ "Endpoint": url, "KeyFile": key_file.to_string_lossy() }).to_string(),
        false => format!(
            "Witness server at {url}\n\
             Its key is in {}. Copy that file to a node and run this command there:\n  \
             cluster quorum set --cloud-witness --endpoint {url} --access-key-file FILE",
            key_file.display()
        ),
    };
    // Keep serving even if standard output is closed.
    let _ = writeln!(std::io::stdout(), "{text}");
    Ok(serving
        .join()
        .map_err(|_| anyhow!("the server has panicked; this is a bug in Wolfden"))??)
}
