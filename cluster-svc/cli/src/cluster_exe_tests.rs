//! Legacy scripts: the output of each command, and a leading cluster name.

use clap::Parser;
use expect_test::expect_file;

use super::args::Cluster;
use super::commands_tests::{Kept, told_on};
use super::legacy::lines::{Compatibility, LINES, OldLine};
use super::session::Session;
use super::ways_in_tests::words;
use super::{carry_out, present_syntax};
use cluster_doors::fake::{Fake, Server, TOKEN, run};

/// Of each answer.
const MOST_LINES: usize = 10;

/// These lines do the same although they are refused: the real tool refuses them too, or they need a lab.
const REFUSED: [&str; 8] = [
    "res \"SQL Browser\" /delete",
    "group \"SQL Group\" /delete",
    "group \"No Such\" /status",
    "res \"No Such\" /online",
    "group \"SQL Group\" /moveto:n9",
    "node n3 /stop /wait:20",
    "node n3 /start /wait:20",
    "/quorum:\"No Disk\" /path:Q:\\MSCS /maxlogsize:4096",
];

/// What the registry of the node has.
const LOCAL: &str = "Windows Registry Editor Version 5.00\n\n[HKEY_LOCAL_MACHINE\\SOFTWARE\\MyCompany\\App]\n\"Port\"=dword:00000007\n\n\
                     [HKEY_LOCAL_MACHINE\\SOFTWARE\\MyCompany\\Ports]\n";

/// The lines of the table one after the other on one cluster.
#[test]
fn the_lines_of_an_old_script() {
    let is_played = |old: &&OldLine| !old.line.starts_with("log") && !old.line.contains("WOLFDEN");
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::write(folder.path().join("local-registry.reg"), LOCAL).expect("written");
    let mut told = String::new();
    let fake = Fake::new();
    fake.set_log_path(folder.path().join("log/cluster.log"));
    for OldLine { line, standing, .. } in LINES.iter().filter(is_played) {
        if present_syntax(words(line).into_iter().map(Into::into).collect()).is_ok() {
            let words = words(line);
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            // There are more properties than anybody wants to compare, and the version changes.
            let answer = told_on(&fake, &[&words]).replace(env!("CARGO_PKG_VERSION"), "VERSION");
            // Resources of a group are told in the order of their ids, which are drawn.
            let drawn = answer.find("(SQL ").map_or("", |at| &answer[at..=at + answer[at..].find(')').unwrap_or(0)]);
            let answer = if drawn.is_empty() { answer.clone() } else { answer.replace(drawn, "(...)") };
            let lines: Vec<&str> = answer.lines().collect();
            let is_refused = lines.iter().skip(1).any(|line| line.starts_with('['));
            let is_expected = REFUSED.contains(line);
            assert!(*standing != Compatibility::Same || is_refused == is_expected, "{answer}");
            told.extend(lines.iter().take(MOST_LINES).map(|line| format!("{line}\n")));
            if lines.len() > MOST_LINES {
                told.push_str("...\n");
            }
        }
    }
    expect_file!["legacy/lines.log"].assert_eq(&told);
}

#[test]
fn a_cluster_is_called_by_its_name_or_by_that_of_a_node() {
    let fake = Fake::new();
    let told = |name: &str| told_on(&fake, &[&[name, "node", "n1", "/status"]]);
    for name in [".", "TEST", "test", "n3"] {
        assert!(told(name).contains("n1                   1 Up"), "{}", told(name));
    }
    let other = told("OTHER");
    assert!(
        other.contains("[2] there is neither a command nor a cluster 'OTHER' here") && other.contains("'TEST'"),
        "{other}"
    );
}

#[test]
fn the_logs_of_all_nodes_become_files() {
    let folder = tempfile::tempdir().expect("a folder");
    let log = folder.path().join("cluster.log");
    std::fs::write(&log, "00000001.00000001::2026/01/31-12:00:00.000 INFO  [CS] here\n").expect("written");
    let fake = Fake::new();
    fake.set_log_path(log);
    let copy = folder.path().join("copy");
    let told = told_on(&fake, &[&["log", "/gen", &format!("/copy:{}", copy.display())]]);
    let text = std::fs::read_to_string(copy.join("n1_cluster.log")).expect("the log of n1");
    assert!(text.ends_with("[CS] here\n") && told.contains("n1_cluster.log"), "{told}");
    assert!(told.contains("its log cannot be fetched") && !copy.join("n2_cluster.log").exists(), "{told}");
    let told = told_on(&fake, &[&["log", "--destination", &copy.display().to_string(), "--span", "5"]]);
    assert_eq!(std::fs::read_to_string(copy.join("n1_cluster.log")).expect("the log of n1"), "", "it is older: {told}");
}

/// Three pictures: as it is, after a change, and after a second one. What changes nothing on the screen is not shown.
#[test]
fn watching_shows_every_change() {
    run(async {
        let fake = Fake::new();
        let server = Server::start(&fake).await;
        let cluster = Cluster::try_parse_from(["cluster", "status", "--watch"]).expect("a good line");
        let kept = Kept::default();
        let session = Session::with(&server.url, TOKEN.to_owned(), &cluster.common, Box::new(kept.clone()));
        let session = session.expect("a good address");
        let pictures = || String::from_utf8_lossy(&kept.0.borrow()).matches("Cluster TEST").count();
        let acts = async {
            let until = async |count| {
                while pictures() < count {
                    tokio::time::sleep(std::time::Duration::from_millis(5)).await;
                }
            };
            until(1).await;
            server.ask("POST", "/groups/Web/online", serde_json::Value::Null).await;
            until(2).await;
            server.ask("POST", "/nodes/n2/pause", serde_json::Value::Null).await;
            until(3).await;
        };
        tokio::select! {
            ended = carry_out(&session, cluster.command) => panic!("it goes on: {ended:?}"),
            () = acts => {}
        }
        let text = String::from_utf8_lossy(&kept.0.borrow()).into_owned();
        let last = text.rsplit("Cluster TEST").next().expect("a picture");
        assert!(last.contains("Paused") && last.contains("Online") && !text.contains('\u{1b}'), "{text}");
    });
}
