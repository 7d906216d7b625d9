//! Whether a cluster, as it is now, survives the death of each of its members.

use serde::Serialize;
use wolfden_engine::state::NodeState;
use wolfden_sim::scenario::quote_name;
use wolfden_view::simulation::ConditionSource;

use super::text::list;
use super::{ClusterCopy, Forecast, Question, QuorumForecast, forecast};

/// The runs for each node.
const RUNS: u32 = 3;

/// The result of killing each member in copies of the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Tolerance {
    /// The members whose death, in some run, costs quorum or a group that is online now.
    pub critical: Vec<String>,
    /// `Survives the loss of any one node.`, or what the death of the critical ones does.
    pub text: String,
}

/// Simulates the loss of each member. Returns `None` if the cluster has no quorum, is losing a
/// member, may be split in two, or is too large to simulate so often.
#[must_use]
pub fn tolerance(copy: &ClusterCopy) -> Option<Tolerance> {
    let ClusterCopy { state, conditions, .. } = copy;
    let members = state
        .nodes
        .values()
        .filter(|node| node.state == NodeState::Up)
        .map(|node| &node.config.name);
    let members: Vec<&String> = members.collect();

    let is_live = conditions.source != ConditionSource::Configuration;
    let is_changing = is_live && members.iter().any(|name| !conditions.running.contains(name));
    let is_too_large = members.len() as u64 * u64::from(RUNS) > u64::from(copy.affordable_runs());
    if members.is_empty()
        || conditions.lacks_quorum
        || is_changing
        || is_too_large
        || !copy.other_side().is_empty()
    {
        return None;
    }

    let mut by_effect: Vec<(String, Vec<String>)> = Vec::new();
    for name in members {
        let lines = vec![format!("kill {}", quote_name(name))];
        let answer =
            forecast(copy, &Question { setup: Vec::new(), lines, runs: Some(RUNS) }).ok()?;
        let Some(effect) = lasting_effect(&answer) else { continue };
        match by_effect.iter_mut().find(|(known, _)| *known == effect) {
            Some((_, nodes)) => nodes.push(name.clone()),
            None => by_effect.push((effect, vec![name.clone()])),
        }
    }

    let sentences = by_effect
        .iter()
        .map(|(effect, nodes)| format!("If {} fails, {effect}.", list(nodes, "or")));
    let text = match by_effect.is_empty() {
        true => "Survives the loss of any one node.".to_owned(),
        false => sentences.collect::<Vec<_>>().join(" "),
    };
    Some(Tolerance { critical: by_effect.into_iter().flat_map(|(_, nodes)| nodes).collect(), text })
}

/// Describes the damage from which the cluster does not recover by itself, if there is any.
fn lasting_effect(forecast: &Forecast) -> Option<String> {
    let lost =
        forecast.groups.iter().filter(|group| group.from.is_some() && group.may_end_on(None));
    let lost: Vec<String> = lost.map(|group| group.name.clone()).collect();
    match forecast.quorum {
        QuorumForecast::Lost => Some("quorum is lost".to_owned()),
        QuorumForecast::Uncertain => Some("quorum may be lost".to_owned()),
        QuorumForecast::Kept | QuorumForecast::Interrupted => {
            (!lost.is_empty()).then(|| format!("{} cannot come back", list(&lost, "and")))
        }
    }
}
