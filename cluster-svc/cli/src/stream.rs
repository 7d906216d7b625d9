//! The stream of server-sent events: what happens in the cluster, as it happens.

use std::time::Duration;

use futures_util::StreamExt as _;

use super::session::Session;
use super::trouble::Trouble;

/// How long to wait before a broken stream is opened anew.
pub(super) const RECONNECT: Duration = Duration::from_secs(1);

/// Longest line that is understood, in bytes: a snapshot of a large cluster is one line.
const LINE_BYTES: usize = 32 << 20;

/// One connection, until it ends. `hear` is given the kind and the data of each event after the last one that is known.
pub(super) async fn listen(
    session: &Session,
    last_id: Option<&str>,
    mut hear: impl FnMut(&str, &str) -> Result<(), Trouble>,
) -> Result<(), Trouble> {
    let mut chunks = session.client.listen(last_id).await?.bytes_stream();
    let mut pending: Vec<u8> = Vec::new();
    let mut kind = String::new();
    while let Some(chunk) = chunks.next().await {
        pending.extend_from_slice(&chunk.map_err(|e| session.client.no_answer(&e))?);
        while let Some(end) = pending.iter().position(|b| *b == b'\n') {
            let line: Vec<u8> = pending.drain(..=end).collect();
            let line = String::from_utf8_lossy(&line);
            let line = line.trim_end();
            if let Some(word) = line.strip_prefix("event:") {
                kind = word.trim().to_owned();
            } else if let Some(data) = line.strip_prefix("data:") {
                hear(&kind, data.trim())?;
            }
        }
        if pending.len() > LINE_BYTES {
            return Err(session.client.strange("a line that is too long".to_owned()));
        }
    }
    Ok(())
}
