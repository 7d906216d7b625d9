//! Server-sent events: the snapshots and notices of `GET /stream`, and the trace of a resource.

use serde::de::DeserializeOwned;

use super::{Client, Error, ResponseProblem};

/// Maximum size of an event, in bytes. A snapshot of a large cluster is a single event.
const MAX_EVENT_BYTES: usize = 32 << 20;

/// A server-sent event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// `snapshot`, `notice` or `trace`; `message` if the server names none.
    pub kind: String,
    /// Where to resume after this event. Replicated notices and traces have one.
    pub id: Option<String>,
    /// JSON: a [`wolfden_view::Snapshot`], a [`wolfden_view::NoticeView`] or a
    /// [`wolfden_view::trace::TraceView`].
    pub data: String,
}

/// One connection's events.
pub struct EventStream {
    client: Client,
    response: reqwest::Response,
    parser: Parser,
}

impl Client {
    /// Opens the event stream. With `last_id`, it begins with the notices after that one.
    ///
    /// # Errors
    /// As any read. Only connecting has a timeout.
    pub async fn open_stream(&self, last_id: Option<&str>) -> Result<EventStream, Error> {
        self.open_events(self.get_text(&["stream"]), last_id).await
    }

    /// Opens the event stream, with `history` events among the others.
    ///
    /// # Errors
    /// As [`Client::open_stream`].
    pub async fn open_stream_with_history(&self) -> Result<EventStream, Error> {
        self.open_events(self.get_text(&["stream"]).query("history", true), None).await
    }

    /// Follows the trace of a resource, from its beginning or after the event `last_id`.
    ///
    /// # Errors
    /// As [`Client::open_stream`].
    pub async fn open_trace_stream(
        &self,
        resource: &str,
        last_id: Option<&str>,
    ) -> Result<EventStream, Error> {
        self.open_events(self.get_text(&["resources", resource, "trace", "stream"]), last_id).await
    }

    async fn open_events(
        &self,
        call: super::Call<String>,
        last_id: Option<&str>,
    ) -> Result<EventStream, Error> {
        let mut request = call.to_request()?;
        if let Some(id) = last_id {
            request = request.header("last-event-id", id);
        }
        Ok(EventStream {
            client: self.clone(),
            response: call.send_checked(request).await?,
            parser: Parser::default(),
        })
    }
}

impl EventStream {
    /// The next event; `None` when the server has ended the stream. Cancel-safe.
    ///
    /// # Errors
    /// The connection broke, or an event exceeds 32 MiB.
    pub async fn next_event(&mut self) -> Result<Option<Event>, Error> {
        loop {
            if let Some(event) = self.parser.next_event() {
                return Ok(Some(event));
            }
            if self.parser.buffer.len() > MAX_EVENT_BYTES {
                return Err(self.client.unexpected_response(ResponseProblem::EventTooLong));
            }

            let Some(chunk) =
                self.response.chunk().await.map_err(|error| self.client.no_response(error))?
            else {
                return Ok(None);
            };
            self.parser.buffer.extend_from_slice(&chunk);
        }
    }

    /// Deserializes the data of an event of this stream.
    ///
    /// # Errors
    /// The data is not a `T`.
    pub fn decode<T: DeserializeOwned>(&self, event: &Event) -> Result<T, Error> {
        serde_json::from_str(&event.data)
            .map_err(|error| self.client.unexpected_response(error.into()))
    }
}

/// Splits received bytes into events. Lines end with a line feed, as Wolfden's servers write them.
#[derive(Default)]
struct Parser {
    buffer: Vec<u8>,
    /// No event ends before this offset of the buffer.
    searched: usize,
}

impl Parser {
    /// Removes the first complete event from the buffer, skipping comments.
    fn next_event(&mut self) -> Option<Event> {
        while let Some(offset) =
            self.buffer[self.searched..].windows(2).position(|pair| pair == b"\n\n")
        {
            let end = std::mem::take(&mut self.searched) + offset + 2;
            let event = parse_event(&String::from_utf8_lossy(&self.buffer[..end]));
            self.buffer.drain(..end);
            if event.is_some() {
                return event;
            }
        }

        // The last byte may be the first half of a terminator.
        self.searched = self.buffer.len().saturating_sub(1);
        None
    }
}

/// Parses the lines of one event; `None` if it has no data, such as a comment.
fn parse_event(text: &str) -> Option<Event> {
    let mut event = Event { kind: "message".into(), id: None, data: String::new() };
    for line in text.lines() {
        // A line without a colon is a field without a value.
        let (field, value) = line.split_once(':').unwrap_or((line, ""));
        let value = value.strip_prefix(' ').unwrap_or(value);
        match field {
            "event" => event.kind = value.to_owned(),
            "id" => event.id = Some(value.to_owned()),
            "data" => {
                if !event.data.is_empty() {
                    event.data.push('\n');
                }
                event.data.push_str(value);
            }
            _ => {}
        }
    }
    (!event.data.is_empty()).then_some(event)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(kind: &str, id: Option<&str>, data: &str) -> Event {
        Event { kind: kind.into(), id: id.map(str::to_owned), data: data.into() }
    }

    #[test]
    fn fields_are_parsed_and_events_without_data_are_skipped() {
        let check = |text: &str, expected| assert_eq!(parse_event(text), expected, "{text:?}");
        check("event: snapshot\ndata: {}\n\n", Some(event("snapshot", None, "{}")));
        check("event:notice\nid: 4.1\ndata:{}\n\n", Some(event("notice", Some("4.1"), "{}")));
        check("data: a: b\ndata: c\n\n", Some(event("message", None, "a: b\nc")));
        for without_data in [": still here\n\n", "event: notice\n\n", "\n\n", "nonsense\n\n"] {
            check(without_data, None);
        }
    }

    #[test]
    fn events_are_the_same_for_every_chunk_size() {
        let bytes =
            "event: snapshot\ndata: ö\n\n: still here\n\nid: 7.0\nevent: notice\ndata: {}\n\n\
             data: cut"
                .as_bytes();
        for size in 1..=bytes.len() {
            let (mut parser, mut events) = (Parser::default(), Vec::new());
            for chunk in bytes.chunks(size) {
                parser.buffer.extend_from_slice(chunk);
                events.extend(std::iter::from_fn(|| parser.next_event()));
            }
            assert_eq!(
                events,
                [event("snapshot", None, "ö"), event("notice", Some("7.0"), "{}")],
                "size {size}"
            );
        }
    }
}
