//! Automatic rejoin of a node superseded by forced quorum (event 5396), or whose store has lost acknowledged writes.
//!
//! The process re-executes itself with `--rejoin`. It keeps its PID, parent and output streams, so a supervisor sees
//! one continuous service, but nothing of the previous incarnation remains. It asks the nodes of the new lineage until
//! one admits it, and only then gives up its old store.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::Duration;

use cluster_node::Link;
use cluster_node::identity::Identity;
use cluster_node::join::{self, Applicant};
use cluster_node::log::LogWriter;
use cluster_node::node::Rejoin;
use cluster_node::own_executable;
use cluster_node::umask;
use cluster_node::wire::Membership;

use super::RunOptions;

/// The pause after all sponsors refused for good: an administrator may have changed something by then.
const REFUSED_PAUSE: Duration = Duration::from_secs(5);

/// The options with which the service starts over.
#[derive(Debug)]
pub(super) struct Again {
    options: Vec<OsString>,
}

impl Again {
    /// With the options of this life, apart from how it came to its store, and with the links that are cut by now.
    pub(super) fn new(options: &RunOptions, rejoin: &Rejoin) -> Again {
        let mut words: Vec<OsString> = vec!["--node".into(), options.node.clone().into()];
        words.extend(["--dir".into(), options.dir.clone().into()]);
        words.extend(["--listen".into(), options.listen.to_string().into()]);
        options.interface.iter().for_each(|own| words.extend(["--interface".into(), own.into()]));
        words.extend(["--api".into(), options.api.to_string().into()]);
        if let Some(shared) = &options.shared {
            words.extend(["--shared".into(), shared.clone().into()]);
        }
        if options.parent_pipe {
            words.push("--parent-pipe".into());
        }
        if options.lab {
            words.push("--lab".into());
        }
        for (node, link) in &rejoin.links {
            let way = match link {
                Link { incoming_cut: true, outgoing_cut: true } => "",
                Link { incoming_cut: true, outgoing_cut: false } => ":in",
                Link { incoming_cut: false, outgoing_cut: true } => ":out",
                Link { incoming_cut: false, outgoing_cut: false } => continue,
            };
            words.extend(["--lab-cut".into(), format!("{node}{way}").into()]);
        }
        words.push("--rejoin".into());
        words.extend(rejoin.sponsors.iter().map(OsString::from));
        Again { options: words }
    }

    /// Replaces this process. `before` are the words of its command line before the options. Returns only when that fails;
    /// in words.
    pub(super) fn replace_process(self, before: &[OsString]) -> String {
        let executable = match own_executable() {
            Ok(executable) => executable,
            Err(error) => return format!("the service cannot restart itself: {error}; start it again"),
        };
        let mut command = Command::new(executable);
        command.args(before.iter().skip(1)).args(self.options).envs(umask::users());
        format!("the service cannot restart itself: {}; start it again", command.exec())
    }
}

/// Asks the sponsors until one of them makes this node a member of the line of descent that has quorum now: a newer one, unless
/// this node's own store has forgotten promises. Waits for as long as it takes.
pub(super) async fn rejoin(sponsors: &[String], known: &Identity, address: &str, log: &LogWriter) -> Membership {
    let mut told = String::new();
    let secrets = known.secrets();
    let applicant = Applicant { name: &known.name, address, secrets: &secrets, returns: true };
    loop {
        let trouble = match join::join(sponsors, applicant).await {
            Ok(membership) if membership.lineage > known.lineage => return membership,
            Ok(membership) if membership.lineage == known.lineage && known.has_forgotten => return membership,
            Ok(_) => "the sponsor belongs to the lineage that a forced quorum has replaced".to_owned(),
            Err(error) => error.to_string(),
        };
        // The same trouble is told once.
        if trouble != told {
            log.warning("NODE", format!("this node could not join again yet: {trouble}"));
            told = trouble;
        }
        tokio::time::sleep(REFUSED_PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;
    use cluster_engine::{Lineage, NodeId};

    #[test]
    fn what_was_asked_for_is_asked_for_again() {
        let words =
            "run --node n1 --dir /d --api 127.0.0.1:8 --shared /s --parent-pipe --lab --lab-cut 9 --force-quorum";
        let options = RunOptions::try_parse_from(words.split(' ')).expect("good options");
        let link = |incoming_cut, outgoing_cut| Link { incoming_cut, outgoing_cut };
        let rejoin = Rejoin {
            lineage: Lineage { number: 1, draw: 5 },
            sponsors: vec!["127.0.0.1:2".into(), "127.0.0.1:3".into()],
            links: vec![(NodeId(2), link(true, true)), (NodeId(3), link(true, false)), (NodeId(4), link(false, true))],
        };
        let again = Again::new(&options, &rejoin);
        let text: Vec<String> = again.options.iter().map(|word| word.to_string_lossy().into_owned()).collect();
        let expected = "--node n1 --dir /d --listen 127.0.0.1:0 --api 127.0.0.1:8 --shared /s --parent-pipe \
                        --lab --lab-cut 2 --lab-cut 3:in --lab-cut 4:out --rejoin 127.0.0.1:2 127.0.0.1:3";
        assert_eq!(text.join(" "), expected);
        RunOptions::try_parse_from(std::iter::once("run".into()).chain(again.options)).expect("good options");
    }
}
