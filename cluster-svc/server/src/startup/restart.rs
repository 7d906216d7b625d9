//! Restarts the service to enter standby, to leave standby, or to rejoin the cluster.
//!
//! The process re-executes itself. It keeps its PID, parent and output streams, so a supervisor sees
//! one continuous service, but nothing of the previous incarnation remains.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::Command;

use wolfden_api::NodeId;
use wolfden_node::LinkFaults;
use wolfden_node::net::start_request::StartMode;
use wolfden_node::security::umask;

use super::RunOptions;

/// The arguments with which the service re-executes itself.
#[derive(Debug)]
pub(super) struct RestartArgs {
    args: Vec<OsString>,
}

impl RestartArgs {
    /// The current options, minus those that create or repair the store, plus the option for
    /// `mode`.
    pub(super) fn start(options: &RunOptions, mode: StartMode) -> RestartArgs {
        let mut args: Vec<OsString> = vec!["--node".into(), options.node.clone().into()];
        args.extend(["--dir".into(), options.dir.clone().into()]);
        args.extend(["--listen".into(), options.listen.to_string().into()]);
        for interface in &options.interface {
            args.extend(["--interface".into(), interface.into()]);
        }
        args.extend(["--api".into(), options.api.to_string().into()]);

        if let Some(shared) = &options.shared {
            args.extend(["--shared".into(), shared.clone().into()]);
        }
        if options.parent_pipe {
            args.push("--parent-pipe".into());
        }
        if options.lab {
            args.push("--lab".into());
        }
        if options.in_words {
            args.push("--in-words".into());
        }

        args.extend(options.foreign.to_args());
        args.extend(mode.option().map(OsString::from));
        RestartArgs { args }
    }

    /// The arguments for standby. `stopped` are the incarnations that stopped with the cluster.
    pub(super) fn standby(options: &RunOptions, stopped: &[u64]) -> RestartArgs {
        let RestartArgs { mut args } = RestartArgs::start(options, StartMode::Normal);
        args.push("--standby".into());
        for incarnation in stopped {
            args.extend(["--stopped-incarnation".into(), incarnation.to_string().into()]);
        }
        RestartArgs { args }
    }

    /// The arguments for a rejoin. Links that a lab has cut stay cut.
    pub(super) fn rejoin(options: &RunOptions, links: &[(NodeId, LinkFaults)]) -> RestartArgs {
        let RestartArgs { mut args } = RestartArgs::start(options, StartMode::Normal);
        for (node, link) in links {
            let direction = match link {
                LinkFaults { incoming_cut: true, outgoing_cut: true } => "",
                LinkFaults { incoming_cut: true, outgoing_cut: false } => ":in",
                LinkFaults { incoming_cut: false, outgoing_cut: true } => ":out",
                LinkFaults { incoming_cut: false, outgoing_cut: false } => continue,
            };
            args.extend(["--lab-cut".into(), format!("{node}{direction}").into()]);
        }
        RestartArgs { args }
    }

    /// Replaces this process by `exec`. `leading_args` is the command line before the options.
    /// Returns only on failure.
    pub(super) fn replace_process(self, leading_args: &[OsString]) -> std::io::Error {
        let executable = match wolfden_os::current_exe() {
            Ok(executable) => executable,
            Err(error) => return error,
        };
        let mut command = Command::new(executable);
        command.args(leading_args.iter().skip(1)).args(self.args).envs(umask::user_umask_env());
        command.exec()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    #[test]
    fn restart_keeps_the_options_and_the_cut_links() {
        let args = "run --node n1 --dir /d --api 127.0.0.1:8 --shared /s --parent-pipe --lab \
            --lab-cut 9 --force-quorum";
        let options = RunOptions::try_parse_from(args.split(' ')).expect("good options");
        let link = |incoming_cut, outgoing_cut| LinkFaults { incoming_cut, outgoing_cut };
        let links = [
            (NodeId(2), link(true, true)),
            (NodeId(3), link(true, false)),
            (NodeId(4), link(false, true)),
        ];
        let restart = RestartArgs::rejoin(&options, &links);
        let text: Vec<String> =
            restart.args.iter().map(|arg| arg.to_string_lossy().into_owned()).collect();
        let expected = "--node n1 --dir /d --listen 127.0.0.1:0 --api 127.0.0.1:8 --shared /s \
            --parent-pipe --lab --lab-cut 2 --lab-cut 3:in --lab-cut 4:out";
        assert_eq!(text.join(" "), expected);
        RunOptions::try_parse_from(std::iter::once("run".into()).chain(restart.args))
            .expect("good options");
    }
}
