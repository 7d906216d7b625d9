//! `cluster start` and `cluster node start` on a machine of a cluster. In a lab, the lab starts the
//! services.
//!
//! A start request is sent to each member's node port (`wolfden_node::net::start_request`). If no
//! process is listening there, the node can be started only by systemd on its own machine.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use futures_util::future::join_all;
use serde_json::json;
use wolfden_api::codes::win32::{ERROR_CLUSTER_NODE_DOWN, ERROR_CLUSTER_NODE_UP};
use wolfden_api::shell;
use wolfden_node::net::start_request::{self, StartMode, StartOutcome, StartRequest};
use wolfden_node::store::identity::Identity;
use wolfden_view::wait::{Goal, Wait, timeout_error};

use super::node_run_and_join::{SYSTEM_FOLDER, load_identity, node_dir};
use crate::args::{Common, Folder, StartNode};
use crate::error::{state_not_reached, usage_error};
use crate::session::{RETRY_INTERVAL, Session};

/// The systemd unit of the package.
const UNIT: &str = "wolfden";
/// How long to retry a node that does not answer: its port closes briefly while its service exits.
const UNREACHABLE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a node that is stopping is waited for.
const STOPPING_TIMEOUT: Duration = Duration::from_secs(300);

/// The node that is set up on this machine.
pub(crate) struct LocalNode {
    dir: PathBuf,
    identity: Identity,
}

/// The result of sending a start request to one member.
struct Member {
    /// Where the request was sent.
    address: String,
    /// The member's name and the outcome of the request.
    answer: io::Result<(String, StartOutcome)>,
}

impl LocalNode {
    /// The node in the named folder. Without `--dir`, the node in the default folder, unless the
    /// command is meant for another cluster or a lab.
    pub(crate) fn find(common: &Common, folder: &Folder) -> Result<Option<LocalNode>> {
        if let Some(dir) = &folder.dir {
            let missing = || {
                usage_error(format!("{} contains no node; specify a node folder.", dir.display()))
            };
            return Ok(Some(LocalNode {
                dir: dir.clone(),
                identity: load_identity(dir)?.ok_or_else(missing)?,
            }));
        }

        let is_for_other_cluster = common.endpoint.is_some()
            || !wolfden_lab::running_labs().is_empty()
            || !crate::lab_choice::labs_of_project().is_empty();
        if is_for_other_cluster {
            return Ok(None);
        }

        let Ok(dir) = node_dir(folder) else { return Ok(None) };
        Ok(load_identity(&dir)?.map(|identity| LocalNode { dir, identity }))
    }

    /// The error message for a command that got no response.
    pub(crate) fn not_running_text(&self) -> String {
        let name = &self.identity.name;
        format!(
            "the Cluster service on {name} is not responding. Run `cluster start` to start all \
             nodes, or `cluster node start {name}` to start this node. If it fails to start, see \
             {}.",
            self.dir.join("log/cluster.log").display()
        )
    }

    /// `cluster start`
    pub(crate) async fn start_cluster(&self, common: &Common) -> Result<()> {
        let members = self.ask_members(&StartRequest { node: None, mode: StartMode::Normal }).await;
        let answers: Vec<_> =
            members.iter().filter_map(|member| member.answer.as_ref().ok()).collect();

        let nodes: Vec<_> = answers
            .iter()
            .map(|(name, outcome)| json!({ "Name": name, "Outcome": outcome }))
            .collect();
        self.session(common)?.print(&json!({ "Nodes": nodes }), || {
            answers
                .iter()
                .map(|(name, outcome)| describe(name, *outcome, StartMode::Normal))
                .collect()
        })?;

        // Count answers rather than errors: a node with a new address is also tried at its old
        // address.
        let node_count = self.identity.peers.len() + 1;
        if answers.len() < node_count {
            let message = format!(
                "not every node was started: {}. Run `cluster start` on those machines",
                describe_unreachable(&members)
            );
            return Err(state_not_reached(ERROR_CLUSTER_NODE_DOWN, message));
        }

        self.wait_until_up(
            common,
            &answers.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>(),
        )
        .await
    }

    /// `cluster node start`
    pub(crate) async fn start_node(&self, common: &Common, start: &StartNode) -> Result<()> {
        let StartNode { name, force_quorum, prevent_quorum, clear_quarantine, folder: _ } = start;
        let mode = if *force_quorum {
            StartMode::ForceQuorum
        } else if *prevent_quorum {
            StartMode::PreventQuorum
        } else {
            StartMode::Normal
        };
        if *clear_quarantine {
            self.session(common)?.client.clear_quarantine(name).await?;
        }

        let members = self.ask_members(&StartRequest { node: Some(name.clone()), mode }).await;
        let mut answers = members.iter().filter_map(|member| member.answer.as_ref().ok());
        let Some((name, outcome)) =
            answers.find(|(_, outcome)| *outcome != StartOutcome::OtherNode)
        else {
            if members.iter().all(|member| member.answer.is_ok()) {
                return Err(usage_error(format!("this cluster has no node '{name}'.")));
            }
            let switch = mode.option().map(|option| format!(" {option}")).unwrap_or_default();
            let message = format!(
                "'{name}' was not started: {}. Run `cluster node start {name}{switch}` on its \
                 machine",
                describe_unreachable(&members)
            );
            return Err(state_not_reached(ERROR_CLUSTER_NODE_DOWN, message));
        };

        if *outcome == StartOutcome::Running && mode != StartMode::Normal {
            let message = format!(
                "cannot force or prevent quorum: '{name}' is already running and has quorum"
            );
            return Err(state_not_reached(ERROR_CLUSTER_NODE_UP, message));
        }

        let cleared = if *clear_quarantine {
            format!("Cleared the quarantine state of {name}.\n")
        } else {
            String::new()
        };
        let response = json!({ "Name": name, "Outcome": outcome });
        self.session(common)?.print(&response, || cleared + &describe(name, *outcome, mode))?;
        self.wait_until_up(common, &[name.as_str()]).await
    }

    /// Sends the request to all members at once, or only to this node if the request names it.
    async fn ask_members(&self, request: &StartRequest) -> Vec<Member> {
        let Identity { name, node, address, .. } = &self.identity;
        let includes_this_node = request.is_for(name, *node);
        let ask_this_node = async {
            let answer = match self.ask(address, request).await {
                Err(_) if includes_this_node => match self.start_unit(request.mode) {
                    Ok(()) => Ok((name.clone(), StartOutcome::Started)),
                    Err(error) => Err(io::Error::other(error.to_string())),
                },
                Err(_) => Ok((name.clone(), StartOutcome::OtherNode)),
                answer => answer,
            };
            Member { address: address.clone(), answer }
        };

        let peer_addresses = if includes_this_node && request.node.is_some() {
            Vec::new()
        } else {
            self.identity.peer_addresses()
        };
        let ask_peers = peer_addresses.into_iter().map(|address| async move {
            let answer = self.ask(&address, request).await;
            Member { address, answer }
        });

        let (this_node, peers) = tokio::join!(ask_this_node, join_all(ask_peers));
        std::iter::once(this_node).chain(peers).collect()
    }

    /// Sends the request to one member, and retries while the member is stopping.
    async fn ask(
        &self,
        address: &str,
        request: &StartRequest,
    ) -> io::Result<(String, StartOutcome)> {
        let began = Instant::now();
        let mut last_heard = began;
        loop {
            match start_request::send(&self.identity, address, request).await {
                Ok((name, StartOutcome::Stopping)) if began.elapsed() >= STOPPING_TIMEOUT => {
                    return Err(io::Error::other(format!("{name} is still stopping")));
                }
                Ok((_, StartOutcome::Stopping)) => last_heard = Instant::now(),
                Err(_) if last_heard.elapsed() < UNREACHABLE_TIMEOUT => {}
                answer => return answer,
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Has systemd start this node. The unit takes no options, so the mode is first recorded in the
    /// node's folder.
    fn start_unit(&self, mode: StartMode) -> Result<()> {
        let switch = mode.option().map(|option| format!(" {option}")).unwrap_or_default();
        let by_hand = format!(
            "use `cluster node run --dir {}{switch}` to run the node in this terminal",
            shell::quote(self.dir.display())
        );
        if self.dir != Path::new(SYSTEM_FOLDER) {
            bail!("its process has exited; {by_hand}");
        }

        let systemctl = |verb: &str| match run(Command::new("systemctl").args([verb, UNIT])) {
            Ok(()) => Ok(()),
            Err(error) => {
                Err(anyhow::anyhow!("`systemctl {verb} {UNIT}` failed ({error}); {by_hand}"))
            }
        };
        if let Some(option) = mode.option() {
            // A service that is waiting to join does not answer requests, but still locks the
            // folder.
            systemctl("stop")?;
            run(Command::new(wolfden_os::current_exe()?).args(["node", "run", "--setup", option]))?;
        }
        systemctl("start")
    }

    /// With `--wait`, waits until those nodes have joined, and for what follows from that.
    async fn wait_until_up(&self, common: &Common, names: &[&str]) -> Result<()> {
        let Some(seconds) = common.wait else { return Ok(()) };
        let deadline = Instant::now() + Duration::from_secs(u64::from(seconds));

        // The API's token can be found only once the service runs.
        let session = loop {
            match self.session(common) {
                Ok(session)
                    if session.client.clone().on_stale_read(|| ()).cluster().await.is_ok() =>
                {
                    break session;
                }
                _ if Instant::now() < deadline => tokio::time::sleep(RETRY_INTERVAL).await,
                _ => {
                    let waiting_for = ["the Cluster service is not responding yet".to_owned()];
                    let timeout = timeout_error(seconds.into(), &waiting_for);
                    return Err(state_not_reached(timeout.code, timeout.message));
                }
            }
        };

        let nodes = names.iter().map(|name| (*name).to_owned()).collect();
        let token = Wait { nodes, goal: Goal::Joined, ..Wait::default() }.to_token();
        session.report_verdict(&session.continue_wait(&token, deadline).await?)
    }

    /// A session with this node's REST API, whether it runs or not.
    pub(crate) fn session(&self, common: &Common) -> Result<Session> {
        let endpoint = Some(format!("http://{}", self.identity.api_address));
        Session::new(&Common { endpoint, ..common.clone() }, Box::new(io::stdout()))
    }
}

/// Runs a program until it exits. On failure, the error contains the program's standard error.
fn run(command: &mut Command) -> Result<()> {
    let output = command.output()?;
    if !output.status.success() {
        bail!("{}", String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(())
}

fn describe(name: &str, outcome: StartOutcome, mode: StartMode) -> String {
    match (outcome, mode) {
        (StartOutcome::Started, StartMode::Normal) => format!("{name} was started.\n"),
        (StartOutcome::Started, StartMode::PreventQuorum) => {
            format!(
                "{name} was started with prevent quorum. It can join a running cluster but will \
                 not form one.\n"
            )
        }
        (StartOutcome::Started, StartMode::ForceQuorum) => format!(
            "{name} was started with force quorum. Its configuration is now authoritative, and the \
             other nodes must join it.\n\
             Changes that this node missed are lost. If one of them revoked a token or rotated the \
             secret, run `cluster rotate-secret`.\n"
        ),
        (StartOutcome::Running | StartOutcome::Stopping | StartOutcome::OtherNode, _) => {
            format!("{name} is already running.\n")
        }
    }
}

fn describe_unreachable(members: &[Member]) -> String {
    let describe =
        |member: &Member| Some(format!("{}: {}", member.address, member.answer.as_ref().err()?));
    members.iter().filter_map(describe).collect::<Vec<_>>().join("; ")
}
