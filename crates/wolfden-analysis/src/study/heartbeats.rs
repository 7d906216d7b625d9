//! Finds the heartbeat settings that suit a cluster. Waiting longer for heartbeats lengthens the
//! outage after a real failure. With a shorter wait, more network drop-outs are mistaken for
//! failures.
//!
//! Each run makes two copies of the cluster. In one a node or a site is lost, and the outage is
//! measured. In the other it is cut off for a random time, and a removal from the membership counts
//! as a false failover.
//!
//! Lengths of drop-outs are exponentially distributed, and nearly all are shorter than the outage
//! that a cluster is certain to survive (docs/internals/membership.md). Only the longer ones are
//! generated, so one run represents the time in which one of those occurs (importance sampling).
//!
//! The subject is the node or site that is lost or cut off. A point combines one value of the
//! heartbeat setting with one placement of the witness.

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::rpc::Kind;
use wolfden_api::{Millis, NodeId, Operation, names};
use wolfden_engine::quorum::{Layout, VotesError, advise};
use wolfden_engine::state::{NodeState, properties};
use wolfden_sim::rng::Rng;
use wolfden_sim::scenario::Failure;
use wolfden_sim::scenario::script::DEFAULT_SEED;
use wolfden_sim::world::World;

use super::{Experiment, Point, Row, Seeds, Setting, Study, StudyError, recovery};
use crate::sweep::{Source, SweepError, layout_of};

pub(super) const DAY_MS: f64 = 86_400_000.0;
/// A range is divided into at most this many steps.
const MAX_STEPS: u32 = 6;
const DEFAULT_RUNS: u64 = 20;
const MAX_RUNS: u64 = 1_000;
const DEFAULT_DROPOUTS_PER_DAY: f64 = 6.0;
const MAX_DROPOUTS_PER_DAY: f64 = 1_000.0;
/// The default length of a drop-out is the detection time divided by this.
const DETECTION_TO_DROPOUT: f64 = 5.0;
const MAX_MEAN_DROPOUT_S: f64 = 600.0;
/// One run represents at most 30,000 years. The rate is then overestimated, but still negligible.
const MAX_REPRESENTED_MS: f64 = 1e15;
/// An upper bound for a round trip without any distance.
const LOCAL_ROUND_TRIP_MS: u64 = 10;
/// The site to which the witness is moved.
pub(super) const SEPARATE_SITE: &str = "a separate site";

/// What is studied. Whatever is `None` is chosen to suit the cluster.
#[derive(Clone, Debug, Default, PartialEq, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub struct Plan {
    /// One of [`Design::properties`]; by default the threshold.
    pub property: Option<String>,
    /// What is lost and what drops out: a site if there are several, else a node. By default the
    /// one with most resources.
    pub subject: Option<String>,
    /// The lowest value of the property.
    pub from: Option<u32>,
    /// The highest value of the property.
    pub to: Option<u32>,
    /// The values between those two. By default they are evenly spaced.
    pub values: Vec<u32>,
    pub dropouts_per_day: Option<f64>,
    pub mean_dropout_s: Option<f64>,
    /// The number of runs at each value.
    pub runs: Option<u64>,
    pub first_seed: Option<u64>,
}

/// A [`Plan`] with all its values, for one cluster. The points of its study are `values` for each
/// of `placements` in turn.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Design {
    /// The threshold and the delay between the nodes that are farthest apart, such as
    /// `CrossSiteThreshold`.
    pub properties: [String; 2],
    /// The property that is varied.
    pub property: String,
    /// Its present value.
    pub current: u32,
    /// The present delay times the present threshold.
    pub detection_ms: u64,
    /// The sites or nodes whose loss can be studied.
    pub subjects: Vec<Subject>,
    pub are_subjects_sites: bool,
    /// The name of the subject whose loss is studied.
    pub subject: String,
    pub from: u32,
    pub to: u32,
    pub dropouts_per_day: f64,
    pub mean_dropout_s: f64,
    pub runs: u64,
    /// The values to test, in ascending order. They include the present value.
    pub values: Vec<u32>,
    /// The present place of the witness, and then a better one if there is one.
    pub placements: Vec<Placement>,
    /// The site of the witness, which need not have nodes; `None` if there is no witness, or its
    /// site is not known.
    pub witness_site: Option<String>,
}

/// A site with nodes that are up, or such a node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Subject {
    pub name: String,
    pub nodes: Vec<String>,
    #[serde(skip)]
    ids: Vec<NodeId>,
}

/// A place of the witness.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct Placement {
    /// As in `Witness at site A`; empty if that does not matter.
    pub label: String,
    /// The single failures that stop the cluster, as in `losing site A`.
    pub fatal: Vec<String>,
}

impl Study {
    /// The study of a cluster's heartbeats, and its design, which [concludes](Design::conclude)
    /// from the rows. The duration of a row is the time that its drop-out represents.
    ///
    /// # Errors
    /// If a value of the plan is invalid, or the cluster has nothing to study.
    pub fn of_heartbeats(plan: &Plan, source: Source) -> Result<(Study, Design), StudyError> {
        let mut world = source.world(DEFAULT_SEED)?;
        world.measure_outages();
        let online = world.outages().groups.into_iter().filter(|group| group.was_online);
        let groups: Vec<String> = online.map(|group| group.name).collect();
        if groups.is_empty() {
            return Err(StudyError::NoGroupOnline);
        }

        let design = Design::new(&world, plan)?;
        let definition = [source.definition(), format!("{design:?}").into_bytes()].concat();
        let shared = Arc::new((source, design.clone()));

        let mut points = Vec::new();
        for (index, placement) in design.placements.iter().enumerate() {
            for value in design.values.iter().copied() {
                let mut settings =
                    vec![Setting { name: design.property.clone(), value: value.to_string() }];
                if design.placements.len() > 1 {
                    settings.push(Setting {
                        name: "layout".to_owned(),
                        value: placement.label.clone(),
                    });
                }
                let experiment =
                    LossAndDropout { shared: Arc::clone(&shared), value, moves_witness: index > 0 };
                let experiment = Experiment::Heartbeats(Box::new(experiment));
                points.push(Point { settings, groups: groups.clone(), experiment });
            }
        }

        let seeds = Seeds { first: plan.first_seed.unwrap_or(DEFAULT_SEED), count: design.runs };
        Ok((Study::new(&definition, points, seeds)?, design))
    }
}

impl Design {
    /// Validates the plan, and fills in its missing values to suit the cluster in `world`. The
    /// current value of the property is always tested, even if it is outside the requested range.
    fn new(world: &World, plan: &Plan) -> Result<Design, StudyError> {
        let state = world.newest_state().ok_or(SweepError::NoNodeUp)?;
        let heartbeats = state.config.heartbeats();
        let properties =
            ["Threshold", "Delay"].map(|suffix| format!("{}{suffix}", heartbeats.span));
        let index = choose("Property", plan.property.as_deref(), &properties)?.unwrap_or(0);
        let property = properties[index].clone();
        let current = [heartbeats.threshold, heartbeats.delay.to_u32()][index];

        let (are_subjects_sites, subjects) = subjects(world);
        if subjects.len() < 2 {
            return Err(StudyError::SingleNode);
        }
        let running_resources = |index: &usize| {
            let machines =
                subjects[*index].ids.iter().filter_map(|node| world.machines().get(node));
            let online = machines.flat_map(|machine| {
                machine.instances.iter().filter(|(_, instance)| instance.is_running)
            });
            online.filter(|(id, _)| !state.is_quorum_resource(**id)).count()
        };
        let subject_names: Vec<String> =
            subjects.iter().map(|subject| subject.name.clone()).collect();
        let chosen = choose("Subject", plan.subject.as_deref(), &subject_names)?;
        let chosen =
            chosen.or_else(|| (0..subjects.len()).rev().max_by_key(running_resources)).unwrap_or(0);

        let (from, to) = range(plan, &property, current)?;
        let step = (to - from).div_ceil(MAX_STEPS).max(1) as usize;
        let mut values = if plan.values.is_empty() {
            (from..=to).step_by(step).collect()
        } else {
            plan.values.clone()
        };
        values.extend([to, current]);
        values.sort_unstable();
        values.dedup();

        let runs = plan.runs.unwrap_or(DEFAULT_RUNS);
        if !(1..=MAX_RUNS).contains(&runs) {
            return Err(invalid("Runs", format!("Choose between 1 and {MAX_RUNS} runs.")));
        }

        let detection_ms = heartbeats.detection_time().0;
        let per_day = plan.dropouts_per_day.unwrap_or(DEFAULT_DROPOUTS_PER_DAY);
        let mean_s =
            plan.mean_dropout_s.unwrap_or(detection_ms as f64 / 1_000.0 / DETECTION_TO_DROPOUT);
        let layout = layout_of(world, state);
        Ok(Design {
            properties,
            property,
            current,
            detection_ms,
            subjects,
            are_subjects_sites,
            subject: subject_names[chosen].clone(),
            from,
            to,
            dropouts_per_day: positive("DropoutsPerDay", per_day, MAX_DROPOUTS_PER_DAY)?,
            mean_dropout_s: positive("MeanDropoutS", mean_s, MAX_MEAN_DROPOUT_S)?,
            runs,
            values,
            placements: placements(&layout)?,
            witness_site: layout.witness_site,
        })
    }

    /// Cuts the subject off from the other nodes for this long, and returns whether a running node
    /// was removed.
    pub fn removes_a_node(&self, world: &mut World, length: Millis) -> bool {
        let mut links = self.links(world);
        // Links that are already cut must stay cut afterwards.
        links.retain(|link| !world.faults().links.contains(link));
        let detection_ms = world.newest_state().map_or(0, |state| state.config.detection_time().0);

        world.measure_outages();
        for (is_cut, span) in [(true, length), (false, Millis(detection_ms))] {
            for (a, b) in &links {
                world.cut(*a, *b, is_cut);
            }
            pass_time(world, span);
        }

        let outages = world.outages();
        outages.false_removals + outages.partition_removals > 0
    }

    /// The longest drop-out of the subject that a cluster is certain to survive: the detection time
    /// less one delay, and less the time that a heartbeat and its answer take.
    fn survived_ms(&self, world: &World) -> u64 {
        let Some(state) = world.newest_state() else { return 0 };
        let survived_ms = |(node, other)| {
            let heartbeats = state.heartbeats_between(node, other);
            let link = world.sites().quality_between(&node, &other);
            let round_trip_ms = LOCAL_ROUND_TRIP_MS + 2 * (link.latency_ms + link.jitter_ms);
            heartbeats.detection_time().0.saturating_sub(heartbeats.delay.0 + round_trip_ms)
        };
        self.links(world).into_iter().map(survived_ms).min().unwrap_or(0)
    }

    /// The links from each node of the subject to each node outside it.
    fn links(&self, world: &World) -> Vec<(NodeId, NodeId)> {
        let subject = self.subject_ids();
        let others = || world.machines().keys().filter(|other| !subject.contains(other));
        subject.iter().flat_map(|node| others().map(move |other| (*node, *other))).collect()
    }

    fn subject_ids(&self) -> &[NodeId] {
        self.subjects
            .iter()
            .find(|subject| subject.name == self.subject)
            .map_or(&[], |subject| subject.ids.as_slice())
    }
}

/// The experiment at one point.
#[derive(Clone, Debug)]
pub(super) struct LossAndDropout {
    pub(super) shared: Arc<(Source, Design)>,
    value: u32,
    moves_witness: bool,
}

impl LossAndDropout {
    pub(super) fn run(&self, seed: u64) -> Row {
        self.try_run(seed)
            .unwrap_or_else(|error| Row { failure: Some(error.to_string()), ..Row::default() })
    }

    fn try_run(&self, seed: u64) -> Result<Row, SweepError> {
        let (_, design) = &*self.shared;
        let mut rng = Rng::new(seed).fork();

        let mut world = self.world(seed, &mut rng)?;
        world.measure_outages();
        world.remember_resources();
        if design.are_subjects_sites {
            let site =
                world.sites().find_site(&design.subject).unwrap_or(&design.subject).to_owned();
            world.kill_site(&site);
        } else {
            for node in design.subject_ids() {
                world.kill(*node);
            }
        }
        let _ = world.settle();
        let mut outages = world.outages();
        outages.groups.retain(|group| group.was_online);
        let groups = recovery::finish_outages(&mut world, outages.groups.clone());

        let mut world = self.world(seed, &mut rng)?;
        let survived_ms = design.survived_ms(&world);
        let mean_ms = design.mean_dropout_s * 1_000.0;
        let is_removed =
            design.removes_a_node(&mut world, Millis(survived_ms + rng.exponential(mean_ms)));

        // A drop-out outlasts `survived_ms` with probability exp(-survived / mean). This is the
        // mean time between two that do.
        let represented_ms =
            DAY_MS / design.dropouts_per_day * (survived_ms as f64 / mean_ms).exp();
        let duration_ms = represented_ms.min(MAX_REPRESENTED_MS) as u64;
        Ok(Row {
            duration_ms,
            false_removals: u64::from(is_removed),
            has_packet_loss: true,
            groups,
            ..Row::from(outages)
        })
    }

    /// A copy with the values of this point, at a random moment among its heartbeats.
    fn world(&self, seed: u64, rng: &mut Rng) -> Result<World, SweepError> {
        let (source, design) = &*self.shared;
        let mut world = source.world(seed)?;

        let witness =
            world.newest_state().and_then(|state| Some(state.quorum.witness.as_ref()?.resource));
        if self.moves_witness
            && let Some(witness) = witness
        {
            world.sites_mut().place_device(SEPARATE_SITE, witness);
        }
        if self.value != design.current {
            let values = vec![(design.property.clone(), Some(Value::dword(self.value)))];
            let result =
                world.execute(Operation::SetProperties { object: Object::Cluster, values });
            result.map_err(|error| SweepError::Setup(vec![Failure::at(1, error.to_string())]))?;
            let _ = world.settle();
        }

        let heartbeats = world.newest_state().ok_or(SweepError::NoNodeUp)?.config.heartbeats();
        pass_time(&mut world, Millis(rng.between(0, heartbeats.delay.0)));
        Ok(world)
    }
}

/// The index of `wanted` among the choices, if a name was given.
fn choose(
    field: &'static str,
    wanted: Option<&str>,
    choices: &[String],
) -> Result<Option<usize>, StudyError> {
    let find = |wanted: &str| choices.iter().position(|choice| names::same(choice, wanted));
    let unknown = || invalid(field, format!("Choose one of {}.", choices.join(", ")));
    wanted.map(|wanted| find(wanted).ok_or_else(unknown)).transpose()
}

/// Returns `true` and the sites that have running nodes, if there are several such sites. Otherwise
/// returns `false` and the running nodes.
fn subjects(world: &World) -> (bool, Vec<Subject>) {
    let Some(state) = world.newest_state() else { return (false, Vec::new()) };
    let subject = |name: &str, ids: Vec<NodeId>| {
        let nodes = ids
            .iter()
            .filter_map(|id| state.nodes.get(id))
            .map(|node| node.config.name.clone())
            .collect();
        Subject { name: name.to_owned(), nodes, ids }
    };

    let up = || state.nodes.values().filter(|node| node.state == NodeState::Up);
    let mut sites: Vec<Subject> = world
        .sites()
        .sites()
        .iter()
        .map(|site| subject(site, world.sites().nodes_at(site)))
        .collect();
    sites.retain(|site| up().any(|node| site.ids.contains(&node.id)));
    match sites.len() > 1 {
        true => (true, sites),
        false => (false, up().map(|node| subject(&node.config.name, vec![node.id])).collect()),
    }
}

/// The lowest and highest values to test. By default they are half and twice the current value,
/// within the property's limits.
fn range(plan: &Plan, property: &str, current: u32) -> Result<(u32, u32), StudyError> {
    let definition = properties::find(Kind::Cluster, property);
    let bound =
        |value: Option<u64>| value.and_then(|value| u32::try_from(value).ok()).unwrap_or(current);
    let min = bound(definition.and_then(|definition| definition.min));
    let max = bound(definition.and_then(|definition| definition.max));
    let from = plan.from.unwrap_or((current / 2).clamp(min, max));
    let to = plan.to.unwrap_or(current.saturating_mul(2).clamp(min, max).max(from));

    if !(min..=max).contains(&from) {
        return Err(invalid("From", format!("{property} takes values from {min} to {max}.")));
    }
    if !(from..=max).contains(&to) {
        return Err(invalid("To", format!("Enter a value from {from} to {max}.")));
    }
    Ok((from, to))
}

/// The witness's present site, followed by a separate site if the cluster would then survive more
/// failures.
fn placements(layout: &Layout) -> Result<Vec<Placement>, VotesError> {
    let fatal_of = |layout: &Layout| -> Result<Vec<String>, VotesError> {
        let current = advise(layout)?.candidates.into_iter().find(|candidate| candidate.is_current);
        Ok(current.map(|candidate| candidate.fatal).unwrap_or_default())
    };

    let label = layout
        .witness_site
        .as_ref()
        .map(|site| format!("Witness at site {site}"))
        .unwrap_or_default();
    let present = Placement { label, fatal: fatal_of(layout)? };

    let mut separate = layout.clone();
    separate.witness_site = None;
    let moved =
        Placement { label: format!("Witness at {SEPARATE_SITE}"), fatal: fatal_of(&separate)? };
    Ok(if moved.fatal.len() < present.fatal.len() { vec![present, moved] } else { vec![present] })
}

fn pass_time(world: &mut World, span: Millis) {
    world.run_until(world.now() + span, |_| {});
    world.take_observations();
}

/// Checks that a field's value is greater than 0 and at most `max`.
pub(super) fn positive(field: &'static str, value: f64, max: f64) -> Result<f64, StudyError> {
    if value > 0.0 && value <= max {
        Ok(value)
    } else {
        Err(invalid(field, format!("Enter a number greater than 0 and no greater than {max}.")))
    }
}

fn invalid(field: &'static str, message: String) -> StudyError {
    StudyError::InvalidField { field, message }
}
