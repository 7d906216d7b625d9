//! Generates a cluster file and a sequence of ordinary commands and faults from a seed.
//!
//! Each command is chosen by what a user would see at that point. The generator finds that out by
//! running the commands in the simulator, so a seed always gives the same sequence.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use wolfden_api::Millis;
use wolfden_engine::state::{ClusterState, GroupState, NodeState, ResourceState};
use wolfden_history::History;
use wolfden_sim::World;
use wolfden_sim::rng::Rng;
use wolfden_sim::scenario::script::{Moment, Script};
use wolfden_sim::scenario::{Runner, SimRunner, parse_file_with, parse_steps, run_script};

pub(super) const CLUSTER_FILE: &str = "cluster.toml";
const ROLES: [&str; 3] = ["Db", "Web", "Jobs"];
/// The weight of a command that a user rarely runs. The others are multiples of it.
const RARE: u64 = 1;
/// How often an application's IsAlive is called.
pub(super) const CHECK_INTERVAL_MS: u64 = 1000;
/// How long one of its calls may hang.
const HANG_MS: u64 = 6000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Timing {
    Lab,
    Windows,
}

/// A simulated cluster, and the choice of its next command.
pub(super) struct Generator {
    rng: Rng,
    design: Design,
    runner: SimRunner,
    /// The commands that undo the active cuts.
    repairs: Vec<String>,
    /// The resource that has a fault in an entry point.
    faulty_resource: Option<String>,
    /// The role that is about to fail for a reason of its own.
    bystander: Option<&'static str>,
    /// The witness is full, or has been.
    pub(super) has_filled_witness: bool,
}

/// What the choice of commands needs to know about the cluster file.
pub(super) struct Design {
    pub(super) folder: PathBuf,
    pub(super) nodes: Vec<String>,
    pub(super) roles: Vec<&'static str>,
    /// The first half of the nodes is at site A, and the second at site B.
    pub(super) has_sites: bool,
    /// The name and the nodes of each network.
    networks: Vec<(String, Vec<String>)>,
}

/// A command that could be next.
struct Choice {
    weight: u64,
    /// Without the program's name and `--wait`.
    command: String,
    repair: Option<String>,
}

#[derive(Default)]
struct Choices(Vec<Choice>);

impl Generator {
    /// Writes the cluster file and its scripts into `folder`, and starts the simulation.
    pub(super) fn new(seed: u64, timing: Timing, folder: &Path) -> Generator {
        let mut rng = Rng::new(seed);
        let design = write_cluster_file(&mut rng, timing, 0, folder);

        let loader = wolfden_testing::scenario::cluster_loader(&folder.join("sequence.scenario"));
        let setup = parse_file_with(&format!("setup {CLUSTER_FILE}\nbegin"), Some(&loader));
        let mut runner = SimRunner::default();
        assert_eq!(run_script(&setup.expect("the file is valid"), &mut runner), [], "seed {seed}");
        runner.record_history();
        // The history must begin before the first command.
        runner.advance(Moment::After(Millis(1))).expect("no invariant is violated");
        Generator {
            rng,
            design,
            runner,
            repairs: Vec::new(),
            faulty_resource: None,
            bystander: None,
            has_filled_witness: false,
        }
    }

    pub(super) fn design(&self) -> &Design {
        &self.design
    }

    pub(super) fn world(&self) -> &World {
        self.runner.world_ref().expect("the scenario has begun")
    }

    /// The history since the cluster was created.
    pub(super) fn history(&self) -> History {
        self.runner.history().expect("it is being recorded")
    }

    pub(super) fn let_time_pass(&mut self, span: Millis) {
        self.runner.advance(Moment::After(span)).expect("no invariant is violated");
    }

    /// Sometimes prepares trouble that a lab cannot impose, or cannot time: it fills the witness, or
    /// lets a role fail during the next command. Returns the lines that it has run.
    pub(super) fn disturb(&mut self) -> Vec<String> {
        let world = self.runner.world_ref().expect("the scenario has begun");
        let Some(state) = world.quorate_state() else { return Vec::new() };
        // Other roles may depend on the first.
        let role = pick(&mut self.rng, &self.design.roles[1..]);
        let is_online =
            state.group_state(state.find_group(role).expect("a role").id) == GroupState::Online;

        let mut lines = Vec::new();
        if is_online && self.faulty_resource.is_none() && self.rng.chance_permille(120) {
            self.bystander = Some(role);
            lines = vec![format!("{role}App fails online"), format!("{role}App fails IsAlive")];
        } else if let Some(witness) = &state.quorum.witness
            && state.up_nodes().len() == state.nodes.len()
            && self.rng.chance_permille(150)
        {
            self.has_filled_witness = true;
            let is_full = world.devices().values().any(|device| device.is_full);
            let change = if is_full { "has space" } else { "is full" };
            let node = state.node_name(*state.up_nodes().first().expect("it has quorum"));
            let device = format!("device {:?} {change}", state.resource_name(witness.resource));
            lines = vec![device, format!("write at {node}"), "until settled within 1h".to_owned()];
        }
        self.run_lines(&lines);
        lines
    }

    /// The role that is failing by itself, unless `line` may start it or move it.
    pub(super) fn bystander_of(&self, line: &str, before: &ClusterState) -> Option<&'static str> {
        let role = self.bystander?;
        let owner = before.node_name(before.find_group(role)?.owner);
        let is_request =
            line.starts_with("cluster node drain") || line.starts_with("cluster group");
        (is_request && !line.contains(role) && !line.contains(&owner)).then_some(role)
    }

    /// Awaits the failures that are no consequence of `line`, so that `--wait` has not awaited them.
    /// Returns the lines that it has run, if there are any such failures.
    pub(super) fn await_failures(&mut self, line: &str) -> Vec<String> {
        let bystander = self.bystander.take();
        if bystander.is_none() && !line.contains(" IsAlive fail ") {
            return Vec::new();
        }

        let mut lines = vec![format!("wait {}ms", 2 * CHECK_INTERVAL_MS)];
        lines.extend(bystander.map(|role| format!("{role}App works")));
        lines.extend(self.world().quorate_state().map(|_| "until settled within 1h".to_owned()));
        self.run_lines(&lines);
        lines
    }

    fn run_lines(&mut self, lines: &[String]) {
        let parse = |line: &String| parse_steps(line, self.runner.names()).expect("a valid line");
        let steps = lines.iter().flat_map(parse).collect();
        let failures = run_script(&Script { steps, ..Script::default() }, &mut self.runner);
        assert_eq!(failures, [], "{lines:?}");
    }

    /// Chooses a command that the cluster accepts, and runs it with `--wait SECONDS`. Returns its
    /// line, and its error message if it has failed.
    pub(super) fn run_next(&mut self, seconds: u32) -> (String, Option<String>) {
        let mut choices = self.choices();
        loop {
            let Choice { command, repair, .. } = choices.take_one(&mut self.rng);
            let line = format!("cluster {command} --wait {seconds}");
            let steps = parse_steps(&line, self.runner.names()).expect("a valid line");
            let [action, wait] = steps.try_into().expect("an action and its wait");
            let mut run = |step| {
                let script = Script { steps: vec![step], ..Script::default() };
                run_script(&script, &mut self.runner).pop().map(|failure| failure.text)
            };
            if run(action).is_some() {
                continue;
            }

            let failure = run(wait);
            match command.as_str() {
                "lab heal" => self.repairs.clear(),
                "lab restore all" => {
                    self.repairs.retain(|line| line.contains("witness") || line.contains("storage"))
                }
                _ => self.repairs.retain(|line| *line != command),
            }
            self.repairs.extend(repair);
            if let ["resource", "fault", resource, effect, ..] =
                command.split(' ').collect::<Vec<_>>()[..]
            {
                self.faulty_resource = (effect != "--clear").then(|| resource.to_owned());
            }
            return (line, failure);
        }
    }

    fn choices(&mut self) -> Choices {
        let world = self.runner.world_ref().expect("the scenario has begun");
        let mut choices = Choices::default();
        offer_repairs(&mut choices, &mut self.rng, world, &self.repairs);
        if let Some(state) = world.quorate_state() {
            offer_changes(&mut choices, &mut self.rng, &self.design, state);
            offer_faults(&mut choices, &mut self.rng, &self.design, world, self.repairs.len());
            match &self.faulty_resource {
                _ if self.bystander.is_some() => {
                    let drains =
                        choices.0.iter_mut().filter(|c| c.command.starts_with("node drain"));
                    drains.for_each(|drain| drain.weight *= 10);
                }
                Some(resource) => choices.add(3, format!("resource fault {resource} --clear")),
                None => offer_entry_point_fault(&mut choices, &mut self.rng, &self.design, state),
            }
        }

        choices.0.retain(|choice| choice.repair.as_ref().is_none_or(|r| !self.repairs.contains(r)));
        // The cluster never refuses this.
        choices.add(RARE, "lab heal".to_owned());
        if world.quorate_state().is_some_and(depends_on_join_order) {
            choices.0.retain(|choice| !["lab heal", "lab restore all"].contains(&&*choice.command));
        }
        choices
    }
}

impl Choices {
    fn add(&mut self, weight: u64, command: String) {
        self.0.push(Choice { weight, command, repair: None });
    }

    fn add_fault(&mut self, weight: u64, command: String, repair: String) {
        self.0.push(Choice { weight, command, repair: Some(repair) });
    }

    /// A fault whose repair has the same words, with `restore` instead of `cut`.
    fn add_cut(&mut self, weight: u64, what: &str) {
        self.add_fault(weight, format!("lab cut {what}"), format!("lab restore {what}"));
    }

    fn take_one(&mut self, rng: &mut Rng) -> Choice {
        let mut position = rng.between(1, self.0.iter().map(|choice| choice.weight).sum());
        let index = self.0.iter().position(|choice| {
            position = position.saturating_sub(choice.weight);
            position == 0
        });
        self.0.swap_remove(index.expect("the position is within the sum of the weights"))
    }
}

/// Whether a role that is not running might go to whichever of several absent nodes joins first.
fn depends_on_join_order(state: &ClusterState) -> bool {
    let absent = state.nodes.values().filter(|node| node.state != NodeState::Up);
    let mut roles = ROLES.iter().filter_map(|role| state.find_group(role));
    absent.count() > 1 && roles.any(|role| state.group_state(role.id) != GroupState::Online)
}

/// The commands that bring nodes and connections back. They are more likely without quorum.
fn offer_repairs(choices: &mut Choices, rng: &mut Rng, world: &World, repairs: &[String]) {
    let state = world.quorate_state();
    let urgency = if state.is_some() { 6 } else { 16 };
    let sites = world.sites();
    let machines = || world.machines().values();

    for machine in machines() {
        let name = &machine.name;
        let has_power = sites.site_of_node(&machine.id).is_none_or(|site| !sites.is_down(site));
        if machine.frozen {
            choices.add(urgency, format!("lab thaw {name}"));
        } else if machine.engine.is_none() && has_power {
            choices.add(urgency, format!("{} start {name}", pick(rng, &["lab", "node"])));
        }
        if has_power && !machine.frozen && state.is_some_and(|s| s.is_quarantined(machine.id)) {
            choices.add(urgency, format!("node start {name} --clear-quarantine"));
        }
    }
    for site in sites.sites().iter().filter(|site| sites.is_down(site)) {
        choices.add(2 * urgency, format!("lab start site {site}"));
    }
    for repair in repairs {
        choices.add(urgency, repair.clone());
    }

    let running: Vec<&String> = machines().filter(|m| m.is_responsive()).map(|m| &m.name).collect();
    if !repairs.is_empty() || running.len() < machines().count() {
        choices.add(urgency / 2, "lab heal".to_owned());
    }
    if machines().all(|m| m.engine.is_none()) && !sites.sites().iter().any(|s| sites.is_down(s)) {
        choices.add(4 * urgency, "start".to_owned());
    }
    let is_connected = repairs.is_empty() && !machines().any(|machine| machine.frozen);
    if state.is_none() && is_connected && !running.is_empty() {
        choices.add(urgency, format!("node start {} --force-quorum", pick(rng, &running)));
    }
}

/// The commands of an administrator.
fn offer_changes(choices: &mut Choices, rng: &mut Rng, design: &Design, state: &ClusterState) {
    let members = || state.nodes.values().filter(|node| node.state == NodeState::Up);
    let role = pick(rng, &design.roles);
    let group = state.find_group(role).expect("no role is deleted");

    let targets: Vec<_> = members().filter(|node| !node.paused && node.id != group.owner).collect();
    if !targets.is_empty() {
        choices.add(6, format!("group move {role} {}", pick(rng, &targets).config.name));
        choices.add(2, format!("group move {role}"));
    }
    if state.group_state(group.id) == GroupState::Online {
        let online = state.resources_of(group.id).filter(|r| r.state == ResourceState::Online);
        let resource = &pick(rng, &online.collect::<Vec<_>>()).config.name;
        choices.add(2, format!("group offline {role}"));
        choices.add(6, format!("resource fail {role}App"));
        choices
            .add(3, format!("resource {} {resource}", pick(rng, &["offline", "restart", "fail"])));
    }
    for role in &design.roles {
        let id = state.find_group(role).expect("no role is deleted").id;
        if state.group_state(id) != GroupState::Online {
            choices.add(6, format!("group online {role}"));
        }
    }
    for node in members().filter(|node| node.paused) {
        let failback = pick(rng, &["", " --failback immediate", " --failback immediate"]);
        choices.add(8, format!("node resume {}{failback}", node.config.name));
    }

    let node = pick(rng, &members().collect::<Vec<_>>());
    let name = &node.config.name;
    if members().count() > 1 && !node.paused {
        choices.add(5, format!("node drain {name}"));
        choices.add(RARE, format!("node pause {name}"));
    }
    if members().count() == design.nodes.len() {
        choices.add(RARE, "stop".to_owned());
    }
    choices.add(RARE, format!("group owners {role} {}", pick(rng, &design.nodes)));
    choices.add(RARE, format!("node properties {name} NodeWeight={}", 1 - node.config.weight));
    choices.add(RARE, format!("properties LowerQuorumPriorityNodeID={}", node.id));
    choices.add(RARE, format!("properties DynamicQuorum={}", rng.between(0, 1)));
    let witness = match state.quorum_resource() {
        Some(_) => "--no-witness".to_owned(),
        None => format!("--file-share-witness {}/share", design.folder.display()),
    };
    choices.add(RARE, format!("quorum set {witness}"));
}

/// Stops and faults. At most two cuts are active at a time.
fn offer_faults(choices: &mut Choices, rng: &mut Rng, design: &Design, world: &World, cuts: usize) {
    let state = world.quorate_state().expect("the caller has checked it");
    let members = state.nodes.values().filter(|node| node.state == NodeState::Up);
    let mut others: Vec<&str> = members.map(|node| node.config.name.as_str()).collect();
    if others.len() < 2 {
        return;
    }

    // The owner of a role is the most interesting victim.
    let owner = state.node_name(state.find_group(pick(rng, &design.roles)).expect("a role").owner);
    let is_owner = others.contains(&owner.as_str()) && rng.chance_permille(600);
    let node = if is_owner { owner.as_str() } else { pick(rng, &others) };
    others.retain(|other| *other != node);

    choices.add(3, format!("{} stop {node}", pick(rng, &["lab", "node"])));
    choices.add(6, format!("lab kill {node}"));
    choices.add(RARE, format!("lab kill service of {node}"));
    choices.add(2, format!("lab freeze {node}"));
    if cuts >= 2 {
        return;
    }

    let networks = design.networks.iter().filter(|(_, nodes)| nodes.iter().any(|n| n == node));
    let (network, _) = pick(rng, &networks.collect::<Vec<_>>());
    choices.add_fault(2, format!("lab unplug {node}"), format!("lab plug {node}"));
    choices.add_cut(RARE, &format!("{node} {}", pick(rng, &others)));
    choices.add_cut(2, &format!("network {network} of {node}"));
    choices.add_cut(RARE, &format!("storage of {node}"));
    if state.quorum_resource().is_some() {
        choices.add_cut(2, "witness");
    }
    if cuts == 0 {
        let rest: Vec<&str> =
            design.nodes.iter().map(String::as_str).filter(|n| *n != node).collect();
        let partition = format!("lab partition {node} '|' {}", rest.join(" "));
        choices.add_fault(2, partition, "lab restore all".to_owned());
    }
    if design.has_sites && !["A", "B"].iter().any(|site| world.sites().is_down(site)) {
        choices.add(3, format!("lab kill site {}", pick(rng, &["A", "B"])));
        choices.add_cut(3, "site A B");
    }
}

/// A fault that shows when the entry point is called for a later command, or at the next health check.
fn offer_entry_point_fault(
    choices: &mut Choices,
    rng: &mut Rng,
    design: &Design,
    state: &ClusterState,
) {
    let role = pick(rng, &design.roles);
    let node = state.node_name(pick(rng, &state.up_nodes().iter().copied().collect::<Vec<_>>()));
    let faults = [
        "Online fail 5",
        "Online fail 5 --once",
        "Online delay 1s",
        "Online hang --once",
        "Offline fail 5",
        "Offline hang --once",
        "Terminate delay 1s",
    ];
    choices.add(6, format!("resource fault {role}App {} --node {node}", pick(rng, &faults)));

    let group = state.find_group(role).expect("no role is deleted");
    if state.group_state(group.id) == GroupState::Online {
        let owner = state.node_name(group.owner);
        choices.add(3, format!("resource fault {role}App IsAlive fail 5 --once --node {owner}"));
    }
}

/// Writes the cluster file of this seed and its scripts into `folder`. The versions of a file differ
/// only in their roles.
pub(crate) fn write_project(seed: u64, version: u32, folder: &Path) {
    fs::create_dir_all(folder).expect("the folder can be created");
    write_cluster_file(&mut Rng::new(seed), Timing::Lab, version, folder);
}

/// A file with which `cluster apply` makes the same change as the command with these words.
pub(super) fn equivalent_file(words: &[&str]) -> Option<String> {
    Some(match words {
        ["group", "offline", role] => {
            format!("groups = [{{ name = {role:?}, properties.PersistentState = 0 }}]")
        }
        ["group", "owners", role, node] => {
            format!("groups = [{{ name = {role:?}, preferred_owners = [{node:?}] }}]")
        }
        ["node", "properties", node, setting] => {
            format!("nodes = [{{ name = {node:?}, properties.{setting} }}]")
        }
        ["properties", setting] => format!("cluster.properties.{setting}"),
        ["node", "pause", node] => format!("nodes = [{{ name = {node:?}, paused = true }}]"),
        ["node", "resume", node] => format!("nodes = [{{ name = {node:?}, paused = false }}]"),
        _ => return None,
    })
}

fn write_cluster_file(rng: &mut Rng, timing: Timing, version: u32, folder: &Path) -> Design {
    let count: usize = pick(rng, &[2, 2, 3, 3, 3, 4, 4, 5]);
    let nodes: Vec<String> = (1..=count).map(|number| format!("n{number}")).collect();
    let halves = nodes.split_at(count.div_ceil(2));
    let has_sites = rng.chance_permille(300);
    let has_subnets = rng.chance_permille(if has_sites { 600 } else { 100 });

    let mut text = "[cluster]\n".to_owned();
    if timing == Timing::Lab {
        text += "timing = \"lab\"\n";
        // The shortest timeouts that Windows allows.
        text += "properties = { CrossSiteDelay = 250, CrossSiteThreshold = 10 }\n";
    }
    match pick(rng, &[None, Some("NodeAndDiskMajority"), Some("NodeAndFileShareMajority")]) {
        Some(_) if has_sites => {
            text += "[quorum]\ntype = \"NodeAndFileShareMajority\"\nwitness_site = \"C\"\n"
        }
        Some(model) => text += &format!("[quorum]\ntype = {model:?}\n"),
        None => {}
    }
    for node in &nodes {
        text += &format!("[[nodes]]\nname = {node:?}\n");
        if has_sites {
            text += &format!("site = {:?}\n", if halves.0.contains(node) { "A" } else { "B" });
        }
    }

    let subnets = if has_subnets { vec![halves.0, halves.1] } else { vec![&nodes[..]] };
    let mut networks = Vec::new();
    for (number, members) in (1..).zip(&subnets) {
        text += &format!(
            "[[networks]]\nname = \"Lan{number}\"\nsubnet = \"10.{number}.0.0/24\"\nnodes = {members:?}\n"
        );
        networks.push((format!("Lan{number}"), members.to_vec()));
    }
    if !has_subnets && rng.chance_permille(400) {
        text +=
            "[[networks]]\nname = \"Beat\"\nsubnet = \"10.9.0.0/24\"\nproperties = { Role = 1 }\n";
        networks.push(("Beat".to_owned(), nodes.clone()));
    }

    for _ in 0..version {
        pick(rng, &ROLES);
    }
    let roles = ROLES[..pick(rng, &[2, 2, 3])].to_vec();
    for (index, role) in roles.iter().enumerate() {
        let owner = pick(rng, &nodes);
        text += &describe_group(rng, role, &owner, &nodes);
        let providers = add_providers(rng, &mut text, index, subnets.len());
        text += &describe_application(rng, folder, role, &providers);
        if count > 2 && rng.chance_permille(250) {
            let excluded = pick(rng, &nodes.iter().filter(|n| **n != owner).collect::<Vec<_>>());
            let possible: Vec<&String> = nodes.iter().filter(|node| *node != excluded).collect();
            text += &format!("possible_owners = {possible:?}\n");
        }
    }

    fs::create_dir_all(folder.join("share")).expect("the folder can be created");
    fs::write(folder.join(CLUSTER_FILE), text).expect("the file can be written");
    Design { folder: folder.to_owned(), nodes, roles, has_sites, networks }
}

fn describe_group(rng: &mut Rng, role: &str, owner: &str, nodes: &[String]) -> String {
    let mut text = format!("[[groups]]\nname = {role:?}\nowner = {owner:?}\n");
    let mut properties = Vec::new();
    if rng.chance_permille(500) {
        let mut preferred = vec![owner];
        let others = nodes.iter().filter(|node| *node != owner && rng.chance_permille(400));
        preferred.extend(others.map(String::as_str));
        text += &format!("preferred_owners = {preferred:?}\n");
        properties.push(format!("AutoFailbackType = {}", pick(rng, &[0, 1, 1])));
    }
    if rng.chance_permille(200) {
        properties.push(format!("Priority = {}", pick(rng, &[1000, 3000])));
    }
    if rng.chance_permille(200) {
        properties.push("AntiAffinityClassNames = [\"apart\"]".to_owned());
    }
    if rng.chance_permille(150) {
        properties.push("GroupStartDelay = 2000".to_owned());
    }
    if role != ROLES[0] && rng.chance_permille(150) {
        text += &format!("depends_on = [{:?}]\n", ROLES[0]);
    }
    text + &format!("properties = {{ {} }}\n", properties.join(", "))
}

/// Gives the role with this index its addresses and its disk, if any. Returns the dependency
/// expression of its application.
fn add_providers(rng: &mut Rng, text: &mut String, index: usize, subnets: usize) -> String {
    let role = ROLES[index];
    let mut providers = Vec::new();
    if rng.chance_permille(600) {
        let mut addresses = Vec::new();
        for subnet in 1..=subnets {
            let parameters =
                format!("Address = \"10.{subnet}.0.5{index}\", SubnetMask = \"255.255.255.0\"");
            *text += &describe_resource(&format!("{role}IP{subnet}"), "IP Address", &parameters);
            addresses.push(format!("[{role}IP{subnet}]"));
        }
        providers.push(format!("({})", addresses.join(" or ")));
    }
    if rng.chance_permille(250) {
        let name = format!("{role}Disk");
        *text += &describe_resource(&name, "Physical Disk", "ArbitrationIntervalMs = 150");
        providers.push(format!("[{name}]"));
    }
    providers.join(" and ")
}

fn describe_application(rng: &mut Rng, folder: &Path, role: &str, providers: &str) -> String {
    let name = format!("{role}App");
    let mut text = if rng.chance_permille(500) {
        // A service that takes a second to start shows whether a wait ends too early.
        let script = folder.join("slow.sh");
        fs::write(&script, "#!/bin/sh\n[ \"$1\" = Online ] && sleep 1\nexit 0\n").expect("written");
        fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).expect("it is ours");
        describe_resource(&name, "Generic Script", "ScriptFilepath = \"./slow.sh\"")
    } else {
        describe_resource(&name, "Generic Application", "CommandLine = \"sleep 3600\"")
    };

    if !providers.is_empty() {
        text += &format!("depends_on = {providers:?}\n");
    }
    let mut properties = format!(
        "IsAlivePollInterval = {CHECK_INTERVAL_MS}, PendingTimeout = {HANG_MS}, DeadlockTimeout = {HANG_MS}"
    );
    if rng.chance_permille(400) {
        let (threshold, delay_ms) = (pick(rng, &[0, 1, 2]), pick(rng, &[0, 500, 1500]));
        properties += &format!(", RestartThreshold = {threshold}, RestartDelay = {delay_ms}");
    }
    text + &format!("properties = {{ {properties} }}\n")
}

fn describe_resource(name: &str, type_name: &str, parameters: &str) -> String {
    format!(
        "[[groups.resources]]\nname = {name:?}\ntype = {type_name:?}\nparameters = {{ {parameters} }}\n"
    )
}

fn pick<T: Clone>(rng: &mut Rng, items: &[T]) -> T {
    rng.pick(items).expect("there is something to choose from").clone()
}
