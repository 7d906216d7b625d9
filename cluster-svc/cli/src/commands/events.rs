//! `cluster events`.

use anyhow::Result;
use wolfden_api::rpc::Kind;
use wolfden_view::{NoticeView, parse_level};

use crate::args::Events;
use crate::error::{is_no_response, usage_error};
use crate::session::{RECONNECT_DELAY, Session};

pub(crate) async fn run(session: &Session, options: &Events) -> Result<()> {
    if options.why {
        return super::incidents::run(session, options).await;
    }

    let notices = session
        .client
        .events(options.limit, Some(&options.level), options.subject.as_deref())
        .await?;
    if let Some(subject) = &options.subject
        && notices.is_empty()
        && options.limit > 0
    {
        explain_no_events(session, options, subject).await?;
    }

    if session.json && !options.follow {
        return session.print(&notices, String::new);
    }
    for notice in &notices {
        print_notice(session, options, notice)?;
    }
    if options.follow { follow(session, options, last_event_id(&notices)).await } else { Ok(()) }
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

fn last_event_id(notices: &[NoticeView]) -> Option<String> {
    notices.iter().rev().find_map(|n| n.id.clone())
}

/// Prints notices as they arrive, reconnecting when the cluster is unreachable.
async fn follow(session: &Session, options: &Events, mut last_id: Option<String>) -> Result<()> {
    loop {
        match follow_once(session, options, &mut last_id).await {
            Err(error) if !is_no_response(&error) => return Err(error),
            Ok(()) | Err(_) => tokio::time::sleep(RECONNECT_DELAY).await,
        }
    }
}

/// Prints the notices of one event stream connection until it ends, updating `last_id`.
async fn follow_once(
    session: &Session,
    options: &Events,
    last_id: &mut Option<String>,
) -> Result<()> {
    let mut stream = session.client.open_stream(last_id.as_deref()).await?;
    while let Some(event) = stream.next_event().await? {
        if event.kind != "notice" {
            continue;
        }
        let notice: NoticeView = stream.decode(&event)?;
        if matches_filter(options, &notice) {
            print_notice(session, options, &notice)?;
        }
        *last_id = notice.id.or_else(|| last_id.take());
    }
    Ok(())
}

fn matches_filter(options: &Events, notice: &NoticeView) -> bool {
    let min_level = parse_level(&options.level);
    let is_severe_enough = min_level
        .is_none_or(|min_level| parse_level(&notice.level).is_none_or(|level| level >= min_level));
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
    let NoticeView { time, level, component, text, .. } = notice;
    let reasons = if options.reasons {
        notice.why.iter().map(|reason| format!("    because {reason}\n")).collect()
    } else {
        String::new()
    };
    session.print_text(&format!("{time} {level:<11} [{component}]{node} {text}{event}\n{reasons}"))
}
