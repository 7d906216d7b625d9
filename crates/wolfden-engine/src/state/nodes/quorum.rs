//! Replicated quorum state: the model, the quorum resource, the current voters and the witness host
//! (reference 7.4 to 7.6).
//!
//! The configuration is stored in the hive: `Quorum\Resource`, `Quorum\Path`,
//! `Quorum\MaxQuorumLogSize` (whose special sizes encode the model), `NodeWeight` of each node,
//! `DynamicQuorum`, `LowerQuorumPriorityNodeID`. The current voters are those of the replicated log
//! itself, as of the last entry applied: DynamicWeight is derived from that set, so the two can
//! never differ. The leader changes it, one vote at a time, towards what the rules of
//! [`quorum`](crate::quorum) require.

use clusreg::VecSet;
use serde::{Deserialize, Serialize};
use wolfden_api::built_in_types::Class;
use wolfden_api::codes::win32;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Level, NodeId, Refusal, Time, Witness};

use crate::quorum::{LEGACY_SIZE, Model, NODE_MAJORITY_SIZE, NodeVote, Votes, WitnessVote};
use crate::replica::{VoterId, Voters};
use crate::state::command::CommandOutput;
use crate::state::effects::Effects;
use crate::state::model::cluster_state::{ClusterState, Node, NodeState, ResourceState};
use crate::state::{Resource, WitnessLocation, limits};
use crate::{ArbitrationStep, Change, Component, Lineage, Subject};

/// Run-time state of quorum.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Quorum {
    /// How votes are counted.
    pub model: Model,
    /// Voters and learners of the log at the last entry applied.
    pub voters: Voters,
    /// The lineage of this state; raised by force quorum.
    pub lineage: Lineage,
    /// The first voter id that this lineage has given out.
    pub first_voter: VoterId,
    /// The voter that has begun this lineage by forcing quorum, with a store from before that; 0 if
    /// quorum was never forced.
    pub forcing_voter: VoterId,
    /// FixQuorum: this node forced quorum. Quorum settings are ignored until the normal vote count
    /// is restored.
    pub forced_by: Option<NodeId>,
    /// The witness, if the model has one. A replaced or removed witness stays until it loses its
    /// vote, which a majority may depend on until then.
    pub witness: Option<WitnessState>,
    /// The quorum resource that replaces a departing witness.
    pub successor: Option<(Guid, Witness)>,
}

/// The witness as a voter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WitnessState {
    /// The quorum resource.
    pub resource: Guid,
    pub kind: Witness,
    /// Its store's voter id, valid for that store's lifetime.
    pub voter: VoterId,
    /// Where that store is.
    pub location: WitnessLocation,
    /// Its host, as agreed by the cluster.
    pub host: Option<WitnessHost>,
    /// The quorum changed; it leaves once it loses its vote.
    pub is_leaving: bool,
}

/// Where the witness votes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WitnessHost {
    pub node: NodeId,
    /// The ownership epoch.
    pub epoch: u64,
    pub since: Time,
}

impl Quorum {
    /// The quorum state of a new cluster: node majority.
    #[must_use]
    pub fn new(voters: Voters) -> Quorum {
        let model = Model::NodeMajority;
        let lineage = Lineage::default();
        Quorum {
            model,
            voters,
            lineage,
            first_voter: VoterId(0),
            forcing_voter: VoterId(0),
            forced_by: None,
            witness: None,
            successor: None,
        }
    }
}

impl ClusterState {
    /// The quorum resource.
    #[must_use]
    pub fn quorum_resource(&self) -> Option<&Resource> {
        self.resources.get(&self.quorum.witness.as_ref()?.resource)
    }

    /// Whether the quorum resource has failed or was taken offline, and nothing is about to start
    /// it again.
    pub(crate) fn is_witness_left_down(&self) -> bool {
        let Some(resource) = self.quorum_resource() else { return false };
        let is_moving =
            self.groups.get(&resource.group).is_some_and(|group| group.moving.is_some());
        let is_taken_offline =
            resource.state == ResourceState::Offline && resource.config.persistent == Some(false);
        !is_moving && (resource.state == ResourceState::Failed || is_taken_offline)
    }

    /// The configured quorum resource, as shown to users. While a witness is leaving, this is its
    /// successor.
    #[must_use]
    pub fn chosen_quorum_resource(&self) -> Option<&Resource> {
        if let Some(witness) = &self.quorum.witness
            && !witness.is_leaving
        {
            return self.resources.get(&witness.resource);
        }
        let (successor, _) = self.quorum.successor?;
        self.resources.get(&successor)
    }

    /// Is this the quorum resource, or the one that is about to be?
    #[must_use]
    pub fn is_quorum_resource(&self, id: Guid) -> bool {
        let is_present = self.quorum.witness.as_ref().is_some_and(|w| w.resource == id);
        is_present || self.quorum.successor.is_some_and(|(next, _)| next == id)
    }

    /// The node that should host the witness while there is quorum: the owner of the quorum
    /// resource.
    #[must_use]
    pub fn quorum_owner(&self) -> Option<NodeId> {
        self.groups.get(&self.quorum_resource()?.group).map(|g| g.owner)
    }

    /// The votes as they are in force at the last entry applied.
    #[must_use]
    pub fn votes(&self) -> Votes {
        let model = self.quorum.model;
        let voters = &self.quorum.voters.voters;
        let node_vote = |n: &Node| NodeVote {
            weight: n.config.weight == 1 && model.has_node_votes(),
            dynamic: voters.contains(&n.voter),
        };
        let witness = self.quorum.witness.as_ref();
        Votes {
            nodes: self.nodes.values().map(|n| (n.id, node_vote(n))).collect(),
            witness: witness
                .map(|w| WitnessVote { kind: w.kind, dynamic: voters.contains(&w.voter) }),
            dynamic_quorum: self.config.dynamic_quorum,
            lower_priority: self.lower_priority_node(),
        }
    }

    /// The votes as the log counts them: everyone in the voter set has one, configured or not.
    /// Differs from [`votes`](ClusterState::votes) during a change of model.
    #[must_use]
    pub fn votes_in_force(&self) -> Votes {
        let mut votes = self.votes();
        for vote in votes.nodes.values_mut() {
            vote.weight |= vote.dynamic;
        }
        votes
    }

    /// The nodes that are up and not stopping.
    #[must_use]
    pub fn up_nodes(&self) -> VecSet<NodeId> {
        self.nodes
            .values()
            .filter(|n| n.state == NodeState::Up && !n.leaving)
            .map(|n| n.id)
            .collect()
    }

    /// A voter's display name.
    #[must_use]
    pub fn voter_name(&self, voter: VoterId) -> String {
        if let Some(node) = self.nodes.values().find(|n| n.voter == voter) {
            return format!("node '{}'", node.config.name);
        }
        match &self.quorum.witness {
            Some(witness) if witness.voter == voter => format!("the {}", witness.kind),
            _ => voter.to_string(),
        }
    }

    /// `None` if the voter is no longer a node or the witness.
    fn vote_change(&self, voter: VoterId, has_vote: bool) -> Option<Change> {
        let node = self
            .nodes
            .values()
            .find(|node| node.voter == voter)
            .map(|node| node.config.name.clone());
        let is_witness = self.quorum.witness.as_ref().is_some_and(|witness| witness.voter == voter);
        (node.is_some() || is_witness).then_some(Change::Vote { node, has_vote })
    }

    /// Applies the voter change at `index`, identically on every node. Returns the notices to
    /// publish.
    pub fn on_voters_changed(&mut self, index: u64, voters: &Voters) -> Vec<crate::Notice> {
        self.applied = self.applied.max(index);
        let mut effects = Effects::new(index, self.at);
        self.set_voters(voters, &mut effects);
        self.retire_leaving_witness(&mut effects);
        self.recent_notices.record(&effects.notices);
        effects.notices
    }

    /// Replaces the voter set, and logs each vote that moves.
    fn set_voters(&mut self, voters: &Voters, effects: &mut Effects) {
        let before = std::mem::replace(&mut self.quorum.voters, voters.clone());
        let removed = before.voters.difference(&voters.voters).map(|v| (*v, false));
        let added = voters.voters.difference(&before.voters).map(|v| (*v, true));
        for (voter, has_vote) in removed.chain(added) {
            let name = self.voter_name(voter);
            let total = voters.voters.len();
            let status = if has_vote { "has a vote now" } else { "has no vote now" };
            let text = format!("{name} {status}; total votes: {total}, needed: {}.", total / 2 + 1);
            effects.log(Level::Information, Component::Quorum, None, text).change =
                self.vote_change(voter, has_vote);
        }
    }

    /// Removes a leaving witness once it has lost its vote, and installs its successor.
    fn retire_leaving_witness(&mut self, effects: &mut Effects) {
        let voters = &self.quorum.voters.voters;
        if let Some(retired) =
            self.quorum.witness.take_if(|w| w.is_leaving && !voters.contains(&w.voter))
        {
            if let Some((resource, kind)) = self.quorum.successor.take() {
                self.add_witness(resource, kind);
            }
            if retired.kind == Witness::Disk && !self.is_quorum_resource(retired.resource) {
                self.move_disk_to_available_storage(retired.resource, effects);
            }
        }
    }

    /// Installs a witness with a new voter id, because a new device is a new store.
    fn add_witness(&mut self, resource: Guid, kind: Witness) {
        let voter = VoterId(self.next_voter);
        self.next_voter += 1;
        let location = WitnessLocation::read(&self.hive, resource);
        self.quorum.witness =
            Some(WitnessState { resource, kind, voter, location, host: None, is_leaving: false });
    }

    /// The witness, if it is to stay but the registry describes another location for it.
    pub(in crate::state) fn moved_witness(&self) -> Option<&WitnessState> {
        self.quorum.witness.as_ref().filter(|witness| {
            !witness.is_leaving && !witness.location.is_stated_in(&self.hive, witness.resource)
        })
    }

    /// Replaces a witness whose location has changed with a new voter on the same resource.
    pub(in crate::state) fn replace_moved_witness(&mut self, effects: &mut Effects) {
        let Some(&WitnessState { resource, kind, .. }) = self.moved_witness() else { return };
        let name = self.resource_name(resource);
        let text =
            format!("The location of '{name}' has changed, so a new witness replaces the old one.");
        effects.log(Level::Information, Component::Quorum, Some(Subject::Resource(name)), text);
        self.replace_witness(Some((resource, kind)), effects);
    }

    /// For a sabotage: keeps the voter of a witness that was about to be replaced at a new location.
    pub(crate) fn undo_witness_replacement(&mut self) {
        if let Some(witness) = &mut self.quorum.witness
            && self.quorum.successor.take_if(|(id, _)| *id == witness.resource).is_some()
        {
            witness.is_leaving = false;
            witness.location = WitnessLocation::read(&self.hive, witness.resource);
        }
    }

    /// Marks the current witness as leaving, to be replaced by `successor`.
    pub(in crate::state) fn replace_witness(
        &mut self,
        successor: Option<(Guid, Witness)>,
        effects: &mut Effects,
    ) {
        self.quorum.successor = successor;
        if let Some(witness) = &mut self.quorum.witness {
            witness.is_leaving = true;
            self.retire_leaving_witness(effects);
        } else if let Some((resource, kind)) = self.quorum.successor.take() {
            self.add_witness(resource, kind);
        }
    }

    /// SetClusterQuorumResource (reference 7.4): the model and its witness.
    pub(in crate::state) fn set_quorum(
        &mut self,
        witness: Option<(Guid, Witness)>,
        size: u32,
        path: &str,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        if path.chars().count() > limits::NAME_CHARS {
            let text =
                format!("The quorum log path is limited to {} characters.", limits::NAME_CHARS);
            return Err(Refusal::new(win32::ERROR_INVALID_PARAMETER, text));
        }

        let Some((id, kind)) = witness else {
            if self.quorum.model == Model::NodeMajority {
                return Ok(CommandOutput::Done);
            }
            self.quorum.model = Model::NodeMajority;
            self.replace_witness(None, effects);
            self.write_quorum("", NODE_MAJORITY_SIZE, "", effects);

            let text = "Quorum is node majority now, without a witness.";
            effects.log(Level::Information, Component::Quorum, None, text).change =
                Some(Change::Model(Model::NodeMajority));
            return Ok(CommandOutput::Done);
        };

        if size == LEGACY_SIZE && kind != Witness::Disk {
            let text = "Only a disk can be the sole quorum resource; use node and file share \
                majority (size 1024).";
            return Err(Refusal::new(win32::ERROR_NOT_QUORUM_CLASS, text));
        }
        let model = self.model_with_witness(size, kind);
        if model == Model::NodeMajority {
            return self.set_quorum(None, size, path, effects);
        }

        let name = self.check_quorum_resource(id)?;
        // A library says only whether it is a disk.
        let is_cloud = self.resource(id)?.config.class == Class::CloudWitness;
        let kind = if is_cloud && kind == Witness::FileShare { Witness::Cloud } else { kind };

        // A list that has all nodes since an eviction would exclude the next new node.
        let resource = self.resource(id)?;
        if self.nodes.keys().all(|node| resource.has_possible_owner(*node)) {
            self.write_hive(
                Batch::at(Object::Resource(id).key()).delete_value("PossibleOwners"),
                effects,
            );
        }
        if kind == Witness::Disk {
            self.move_disk_to_core_group(id, effects);
        }
        self.write_quorum(&id.to_string(), size, path, effects);
        match &mut self.quorum.witness {
            Some(witness) if witness.resource == id && witness.kind == kind => {
                witness.is_leaving = false;
                self.quorum.successor = None;
            }
            Some(_) | None => self.replace_witness(Some((id, kind)), effects),
        }
        self.quorum.model = model;

        let text = format!("Quorum is {model} now, with '{name}' as the witness.");
        effects
            .log(Level::Information, Component::Quorum, Some(Subject::Resource(name)), text)
            .change = Some(Change::Model(model));
        Ok(CommandOutput::Done)
    }

    /// The model that this `MaxQuorumLogSize` and a witness of this kind result in.
    pub(in crate::state) fn model_with_witness(&self, size: u32, kind: Witness) -> Model {
        match Model::from_size(size, kind) {
            Some(model) => model,
            // A size of the quorum log in bytes: the model stays what it is, if it has a witness of
            // this kind.
            None if self.quorum.model.witness() == Some(kind) => self.quorum.model,
            None if kind != Witness::Disk => Model::NodeAndFileShareMajority,
            None => Model::NodeAndDiskMajority,
        }
    }

    /// Checks the state of a candidate quorum resource and returns its name. The caller has
    /// checked the characteristics of its type, which only a Resource Monitor knows.
    fn check_quorum_resource(&self, id: Guid) -> Result<String, Refusal> {
        let resource = self.resource(id)?;
        let name = resource.config.name.clone();
        if resource.state != ResourceState::Online {
            let text = format!("'{name}' is {}; bring it online first.", resource.describe_state());
            return Err(
                Refusal::new(win32::ERROR_RESOURCE_NOT_ONLINE, text).with_fact("Resource", &name)
            );
        }

        self.check_group_not_deleting(resource.group)?;
        let group = self.group(resource.group)?;
        if self.longest_resilience(group).0 > 0 {
            let text = format!(
                "'{name}' is in '{}', which has a ResiliencyPeriod; the quorum resource has to \
                 fail over at once. Move it to another group first.",
                group.config.name
            );
            return Err(Refusal::new(win32::ERROR_QUORUM_NOT_ALLOWED_IN_THIS_GROUP, text)
                .with_fact("Resource", &name));
        }

        Ok(name)
    }

    fn write_quorum(&mut self, resource: &str, size: u32, path: &str, effects: &mut Effects) {
        let path = if path.is_empty() && !resource.is_empty() { "MSCS" } else { path };
        let batch = Batch::at("")
            .create_key("Quorum")
            .set_value("Resource", Value::sz(resource))
            .set_value("Path", Value::sz(path))
            .set_value("MaxQuorumLogSize", Value::dword(size));
        self.write_hive(batch, effects);
    }

    /// Refuses `action` with `code` if this is the quorum resource (reference 7.4).
    pub(in crate::state) fn check_not_quorum_resource(
        &self,
        id: Guid,
        code: u32,
        action: &str,
    ) -> Result<(), Refusal> {
        if !self.is_quorum_resource(id) {
            return Ok(());
        }
        let name = self.resource_name(id);
        let text = format!(
            "'{name}' is the quorum resource and cannot be {action}. Change the quorum \
             configuration first (cluster quorum set)."
        );
        Err(Refusal::new(code, text).with_fact("Resource", name))
    }

    /// Records that `node` hosts the witness, unless the report is out of date.
    pub(in crate::state) fn on_witness_hosted(
        &mut self,
        node: NodeId,
        incarnation: u64,
        voter: VoterId,
        epoch: u64,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let is_current = self.nodes.get(&node).is_some_and(|n| n.incarnation == incarnation);
        let name = self.node_name(node);
        let at = effects.at;
        let Some(witness) = self.quorum.witness.as_mut().filter(|w| w.voter == voter) else {
            return Ok(CommandOutput::Done);
        };
        if !is_current || witness.host.is_some_and(|h| h.epoch >= epoch) {
            return Ok(CommandOutput::Done);
        }

        witness.host = Some(WitnessHost { node, epoch, since: at });
        let text = format!("The {} votes on node '{name}', epoch {epoch}.", witness.kind);
        let notice = effects.log_node(Level::Information, Component::Quorum, &name, text);
        notice.step = Some(ArbitrationStep::Hosted);

        // Groups without an owner may be placed now, above all that of the quorum resource.
        self.place_orphans(effects);
        Ok(CommandOutput::Done)
    }

    /// Records that `node` no longer hosts the witness in `epoch`, or in any epoch if that is
    /// `None`.
    pub(in crate::state) fn on_witness_left(&mut self, node: NodeId, epoch: Option<u64>) {
        let Some(witness) = self.quorum.witness.as_mut() else { return };
        if witness.host.is_some_and(|h| h.node == node && epoch.is_none_or(|e| e == h.epoch)) {
            witness.host = None;
        }
    }

    /// Gives the witness a new voter id because its store is lost, so that its earlier votes do not
    /// count (docs/internals/witness.md).
    pub(in crate::state) fn renew_witness(
        &mut self,
        voter: VoterId,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        let next = VoterId(self.next_voter);
        let Some(witness) = self.quorum.witness.as_mut().filter(|w| w.voter == voter) else {
            return Ok(CommandOutput::Done);
        };

        witness.voter = next;
        witness.host = None;
        self.next_voter += 1;
        let kind = witness.kind;
        self.retire_leaving_witness(effects);

        let text = format!("The store of the {} is gone; it is created again as {next}.", kind);
        effects.log(Level::Warning, Component::Quorum, None, text).step =
            Some(ArbitrationStep::Refused);
        Ok(CommandOutput::Done)
    }

    /// Force quorum: this node's store becomes authoritative, in a new lineage (reference 7.6). No
    /// other node is a member until it has rejoined.
    pub(in crate::state) fn on_quorum_forced(
        &mut self,
        node: NodeId,
        lineage: Lineage,
        effects: &mut Effects,
    ) -> Result<CommandOutput, Refusal> {
        if self.quorum.lineage >= lineage {
            return Ok(CommandOutput::Done);
        }

        self.quorum.lineage = lineage;
        // The entries that the force has dropped may have given out voter ids. The lineage's number
        // is a time in ms, and so far above those, unless this node's clock is behind the last force.
        self.next_voter = self.next_voter.max(lineage.number);
        self.quorum.first_voter = VoterId(self.next_voter);
        self.quorum.forcing_voter = self.nodes.get(&node).map_or(VoterId(0), |node| node.voter);
        self.quorum.forced_by = Some(node);
        // Forcing has made this node the only voter without a log entry, so the state may not know.
        if let Some(voter) = self.nodes.get(&node).map(|node| node.voter)
            && !self.quorum.voters.voters.iter().eq([&voter])
        {
            self.set_voters(&Voters { voters: [voter].into(), ..Voters::default() }, effects);
        }
        // No other node can become a member before this node does, so this node must not stay
        // quarantined.
        if self.is_quarantined(node) {
            self.clear_quarantine(node, effects)?;
        }

        if let Some(witness) = self.quorum.witness.as_mut() {
            witness.voter = VoterId(self.next_voter);
            witness.host = None;
            self.next_voter += 1;
            self.retire_leaving_witness(effects);
        }

        let name = self.node_name(node);
        let text = format!(
            "Quorum was forced on node '{name}': its database is authoritative (FixQuorum 1)."
        );
        let others: Vec<NodeId> = self.nodes.keys().copied().filter(|n| *n != node).collect();
        let notice = effects.log_node(Level::Critical, Component::Quorum, &name, text);
        notice.reasons = vec![
            "quorum settings are ignored until the normal vote count is restored".to_owned(),
            "other nodes rejoin with an empty store".to_owned(),
        ];

        for id in others {
            let Some(other) = self.nodes.get_mut(&id) else { continue };
            if other.state == NodeState::Up {
                other.state = NodeState::Down;
                other.fenced = false;
                other.down_at = effects.index;
                self.isolate(id, effects);
            }
        }
        Ok(CommandOutput::Done)
    }

    /// Whether the witness could vote for a forced cluster. Until the nodes that were left out are
    /// fenced, they may still get grace from it.
    fn is_witness_present(&self) -> bool {
        let Some(witness) = &self.quorum.witness else { return false };
        witness.host.is_some()
            && !witness.is_leaving
            && self.quorum_resource().is_some_and(|quorum| quorum.state == ResourceState::Online)
            && self.nodes.values().all(|node| node.fenced)
    }

    /// Ends the forced state once a majority of the configured votes is present (reference 7.6).
    /// Called after every command.
    pub(in crate::state) fn end_forced_quorum(&mut self, effects: &mut Effects) {
        let Some(node) = self.quorum.forced_by else { return };
        let up = self.up_nodes();

        // With Disk Only, no node has a vote, so a majority of the nodes ends the forced state.
        let has_node_votes = self.quorum.model.has_node_votes();
        let voting = || self.nodes.values().filter(|n| n.config.weight == 1 || !has_node_votes);
        let mut total = voting().count();
        let mut present = voting().filter(|voter| up.contains(&voter.id)).count();
        if has_node_votes && self.quorum.model.witness().is_some() {
            total += 1;
            present += usize::from(self.is_witness_present());
        }

        if present > total / 2 {
            self.quorum.forced_by = None;
            let name = self.node_name(node);
            let text = format!(
                "{present} of {total} votes are there: the cluster leaves the forced state \
                 (FixQuorum 0)."
            );
            effects.log_node(Level::Information, Component::Quorum, &name, text);
        }
    }
}
