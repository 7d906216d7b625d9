//! `cluster events`.

use std::collections::HashSet;
use std::pin::pin;
use std::time::Duration;

use anyhow::Result;
use futures_util::{StreamExt as _, stream};
use wolfden_api::rpc::Kind;
use wolfden_view::{NoticeView, level_name, parse_level};

use crate::args::Events;
use crate::error::{is_no_response, usage_error};
use crate::session::{RECONNECT_DELAY, Session};

/// How often `--follow` asks for the local events of other nodes, which a node's stream lacks.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// How many recent events each of those requests covers.
const POLL_LIMIT: u32 = 500;

pub(crate) async fn run(session: &Session, options: &Events) -> Result<()> {
    if options.why {
        return super::incidents::run(session, options).await;
    }

    let limit = if options.follow { options.limit.max(POLL_LIMIT) } else { options.limit };
    let recent = fetch(session, options, limit).await?;
    let notices = &recent[recent.len().saturating_sub(options.limit as usize)..];
    if let Some(subject) = &options.subject
        && notices.is_empty()
        && options.limit > 0
    {
        explain_no_events(session, options, subject).await?;
    }

    if session.json && !options.follow {
        return session.print(&notices, String::new);
    }
    for notice in notices {
        print_notice(session, options, notice)?;
    }
    if options.follow { follow(session, options, Progress::after(&recent)).await } else { Ok(()) }
}

/// The newest `limit` notices that match the options, oldest first.
async fn fetch(session: &Session, options: &Events, limit: u32) -> Result<Vec<NoticeView>> {
    let subject = options.subject.as_deref();
    Ok(session.client.events_of_all_nodes(limit, Some(&options.level), subject).await?)
}

/// Explains why there are no events about `subject`. With `--follow`, an unknown subject is not an
/// error, because it may be created later.
async fn explain_no_events(session: &Session, options: &Events, subject: &str) -> Result<()> {
    for kind in [Kind::Node, Kind::Group, Kind::Resource, Kind::ResourceType] {
        if session.client.object::<serde_json::Value>(kind, subject).await.is_ok() {
            eprintln!("cluster: no events of level {} or above for '{subject}'", options.level);
            return Ok(());
        }
    }

    if !options.follow {
        return Err(unknown_subject(subject));
    }
    eprintln!("cluster: no object named '{subject}' exists yet");
    Ok(())
}

pub(super) fn unknown_subject(name: &str) -> anyhow::Error {
    usage_error(format!("There is no node, group or resource '{name}'; see `cluster status`."))
}

/// What `--follow` has already seen.
#[derive(Default)]
struct Progress {
    /// The last replicated notice, after which a stream is resumed.
    last_id: Option<String>,
    /// The node, time and text of the local events, which both the stream and a poll can deliver.
    local_events: HashSet<(Option<String>, String, String)>,
}

impl Progress {
    fn after(notices: &[NoticeView]) -> Progress {
        let mut progress = Progress::default();
        for notice in notices {
            progress.record(notice);
        }
        progress
    }

    /// Returns false if the notice is a local event that was recorded before.
    fn record(&mut self, notice: &NoticeView) -> bool {
        if is_local_event(notice) {
            let key = (notice.node.clone(), notice.time.clone(), notice.text.clone());
            return self.local_events.insert(key);
        }
        if notice.id.is_some() {
            self.last_id.clone_from(&notice.id);
        }
        true
    }
}

fn is_local_event(notice: &NoticeView) -> bool {
    notice.id.is_none() && notice.event_id.is_some()
}

/// Prints notices as they arrive, reconnecting when the cluster is unreachable.
async fn follow(session: &Session, options: &Events, mut progress: Progress) -> Result<()> {
    loop {
        match follow_once(session, options, &mut progress).await {
            Err(error) if !is_no_response(&error) => return Err(error),
            Ok(()) | Err(_) => tokio::time::sleep(RECONNECT_DELAY).await,
        }
    }
}

/// Prints the notices of one event stream connection until it ends, and the local events of the
/// other nodes.
async fn follow_once(session: &Session, options: &Events, progress: &mut Progress) -> Result<()> {
    let mut stream = session.client.open_stream(progress.last_id.as_deref()).await?;
    let polls = stream::unfold((), |()| async {
        tokio::time::sleep(POLL_INTERVAL).await;
        // The next poll covers the events of one that has failed.
        Some((fetch(session, options, POLL_LIMIT).await.unwrap_or_default(), ()))
    });
    let mut polls = pin!(polls);

    loop {
        let notices = tokio::select! {
            event = stream.next_event() => match event? {
                Some(event) if event.kind == "notice" => vec![stream.decode(&event)?],
                Some(_) => continue,
                None => return Ok(()),
            },
            Some(recent) = polls.next() => recent.into_iter().filter(is_local_event).collect(),
        };
        for notice in notices {
            if progress.record(&notice) && matches_filter(options, &notice) {
                print_notice(session, options, &notice)?;
            }
        }
    }
}

fn matches_filter(options: &Events, notice: &NoticeView) -> bool {
    let min_level = parse_level(&options.level);
    let is_severe_enough = min_level.is_none_or(|min_level| notice.level >= min_level);
    let subject = notice.subject.as_ref().map(|s| s.name.as_str());
    is_severe_enough
        && options
            .subject
            .as_deref()
            .is_none_or(|wanted| subject.is_some_and(|s| wolfden_api::names::same(s, wanted)))
}

fn print_notice(session: &Session, options: &Events, notice: &NoticeView) -> Result<()> {
    if session.json {
        return session.print_text(&serde_json::to_string(notice).unwrap_or_default());
    }

    let event = notice.event_id.map(|id| format!(" (event {id})")).unwrap_or_default();
    let node = notice.node.as_ref().map(|n| format!(" on {n}")).unwrap_or_default();
    let NoticeView { time, component, text, .. } = notice;
    let level = level_name(notice.level);
    let reasons = if options.reasons {
        notice.why.iter().map(|reason| format!("    because {reason}\n")).collect()
    } else {
        String::new()
    };
    session.print_text(&format!("{time} {level:<11} [{component}]{node} {text}{event}\n{reasons}"))
}
