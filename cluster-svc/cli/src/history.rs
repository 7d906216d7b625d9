//! `cluster log` and `cluster events`.

use std::time::Duration;

use reqwest::Method;
use serde_json::Value;

use super::args::{Events, Log};
use super::client::Ask;
use super::log_files;
use super::session::Session;
use super::stream::{self, RECONNECT};
use super::trouble::Trouble;
use cluster_view::{NoticeView, level_of_word};

/// How often a followed log is read.
const LOG_EVERY: Duration = Duration::from_millis(500);

/// How many lines of it are read each time.
const LOG_LINES: u32 = 2_000;

pub(super) async fn log(session: &Session, log: &Log) -> Result<(), Trouble> {
    if let Some(folder) = &log.destination {
        return log_files::write(session, log, folder).await;
    }
    let read = |lines: Option<u32>| session.client.ask_text(Ask::new(Method::GET, ["log"]).maybe("tail", lines));
    let text = read(log.tail).await?;
    session.say(&text)?;
    let mut last = text.lines().last().map(str::to_owned);
    if !log.follow {
        return Ok(());
    }
    loop {
        tokio::time::sleep(LOG_EVERY).await;
        let text = read(Some(LOG_LINES)).await?;
        let lines: Vec<&str> = text.lines().collect();
        // Lines carry their time to the millisecond: the last one seen is found again, unless another node answers now.
        let new = match last.as_deref().map(|last| lines.iter().rposition(|line| *line == last)) {
            Some(Some(at)) => &lines[at + 1..],
            Some(None) | None => &lines[..],
        };
        for line in new {
            session.say(line)?;
        }
        last = new.last().map(|line| (*line).to_owned()).or(last);
    }
}

pub(super) async fn events(session: &Session, which: &Events) -> Result<(), Trouble> {
    let ask = Ask::new(Method::GET, ["events"])
        .query("limit", which.limit)
        .query("level", &which.level)
        .maybe("subject", which.subject.as_deref());
    let answer = session.client.ask(ask).await?;
    let notices: Vec<NoticeView> = session.read(&answer)?;
    if session.json && !which.follow {
        return session.print(&answer, || Ok(String::new()));
    }
    for notice in &notices {
        show(session, which, notice)?;
    }
    if which.follow { follow(session, which, last_place(&notices)).await } else { Ok(()) }
}

fn last_place(notices: &[NoticeView]) -> Option<String> {
    notices.iter().rev().find_map(|n| n.id.clone())
}

/// Shows notices as they come, and comes back when the cluster goes away for a while.
async fn follow(session: &Session, which: &Events, mut place: Option<String>) -> Result<(), Trouble> {
    loop {
        match listen(session, which, &mut place).await {
            Ok(()) | Err(Trouble::NoAnswer { .. }) => tokio::time::sleep(RECONNECT).await,
            Err(trouble) => return Err(trouble),
        }
    }
}

/// One connection, until it ends.
async fn listen(session: &Session, which: &Events, place: &mut Option<String>) -> Result<(), Trouble> {
    let last = place.clone();
    stream::listen(session, last.as_deref(), |kind, data| {
        if kind != "notice" {
            return Ok(());
        }
        let value: Value = serde_json::from_str(data).unwrap_or_default();
        let notice: NoticeView = session.read(&value)?;
        if fits(which, &notice) {
            show(session, which, &notice)?;
        }
        *place = notice.id.or_else(|| place.take());
        Ok(())
    })
    .await
}

fn fits(which: &Events, notice: &NoticeView) -> bool {
    let least = level_of_word(&which.level);
    let is_grave = least.is_none_or(|least| level_of_word(&notice.level).is_none_or(|level| level >= least));
    let subject = notice.subject.as_ref().map(|s| s.name.as_str());
    is_grave
        && which.subject.as_deref().is_none_or(|wanted| subject.is_some_and(|s| cluster_api::names::same(s, wanted)))
}

fn show(session: &Session, which: &Events, notice: &NoticeView) -> Result<(), Trouble> {
    if session.json {
        return session.say(&serde_json::to_string(notice).unwrap_or_default());
    }
    let event = notice.event_id.map(|id| format!(" (event {id})")).unwrap_or_default();
    let node = notice.node.as_ref().map(|n| format!(" on {n}")).unwrap_or_default();
    let mut text =
        format!("{} {:<11} [{}]{node} {}{event}\n", notice.time, notice.level, notice.component, notice.text);
    if which.why {
        for why in &notice.why {
            text.push_str(&format!("    because {why}\n"));
        }
    }
    session.say(&text)
}
