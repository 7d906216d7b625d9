//! What a flawed algorithm would do to data.
//!
//! A cluster survives any Arbitrate, because it fences its witness by epochs
//! (docs/internals/witness.md). Here that check is switched off, in a cluster of two nodes whose
//! link is cut.
//!
//! A *finding* is a violation of the algorithm's own invariants. The *damage* of a scenario is the
//! set of invariants that it breaks, and a *consequence* is a scenario whose damage includes an
//! invariant of the cluster.

use serde::Serialize;

use super::generator::{random_length, random_u32};
use super::{Action, Algorithm, Calibration, CallFault, Calls, Error, Finding, Invariant};
use crate::rng::Rng;
use crate::scenario::{self, SimRunner, run_script};

/// How many scenarios are tried.
pub const CONSEQUENCE_RUNS: u64 = 60;
/// Up to this scale an algorithm is tried with the heartbeats of a lab, and beyond it with those of
/// Windows.
const MAX_LAB_SCALE_MS: u64 = 3_000;
/// Enough to declare a node down, fence it and start its group, with either timing.
const LAB_FAILOVER_MS: u64 = 10_000;
const REAL_FAILOVER_MS: u64 = 90_000;
const ONE_HOST: &str = "one_host";

/// A scenario in which a cluster that trusts Arbitrate breaks its own invariants.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Consequence {
    /// The names of the broken invariants: `one_host` if a group ran twice, others if the nodes'
    /// configurations diverged.
    pub broken: Vec<String>,
    /// For how long the group ran on both nodes.
    pub two_hosts_ms: u64,
    /// Whether the cluster's invariants hold in the same scenario when the epoch check is on.
    pub is_safe_with_epochs: bool,
    /// The text of the scenario file, which expects all that was broken.
    pub scenario: String,
}

/// What a scenario broke.
struct Damage {
    /// The names of all broken invariants.
    all: Vec<&'static str>,
    /// The broken invariants of the cluster, as opposed to those of the algorithm.
    cluster: Vec<String>,
    two_hosts_ms: u64,
}

impl Algorithm {
    /// Looks for a scenario in which a group runs twice, or else for one with other damage. `None`
    /// if [`CONSEQUENCE_RUNS`] of them show none, as when an overlap is always over before the
    /// cluster acts on it.
    ///
    /// # Errors
    /// If the type cannot be opened, or escapes virtual time.
    pub fn consequence(&self, finding: &Finding) -> Result<Option<Consequence>, Error> {
        let calibration = self.calibrate()?;

        let mut found = None;
        for seed in 1..=CONSEQUENCE_RUNS {
            let text = |mode: &str| self.random_scenario(calibration, finding, seed, mode);
            let damage = self.run_scenario(&text(" trusted"));
            let runs_twice = damage.all.contains(&ONE_HOST);
            if runs_twice || (found.is_none() && !damage.cluster.is_empty()) {
                let expectations: Vec<String> =
                    damage.all.iter().map(|name| format!("expect broken {name}\n")).collect();
                found = Some(Consequence {
                    broken: damage.cluster,
                    two_hosts_ms: damage.two_hosts_ms,
                    is_safe_with_epochs: self.run_scenario(&text("")).cluster.is_empty(),
                    scenario: text(" trusted") + &expectations.concat(),
                });
            }
            if runs_twice {
                break;
            }
        }

        Ok(found)
    }

    /// Generates a scenario that cuts the link while both nodes run, or before both start. Clocks
    /// drift as in the finding, and a node may stall. `mode` is `" trusted"` to switch the epoch
    /// check off, or empty to leave it on.
    fn random_scenario(
        &self,
        calibration: Calibration,
        finding: &Finding,
        seed: u64,
        mode: &str,
    ) -> String {
        let mut rng = Rng::new(seed).fork();
        let scale_ms = calibration.scale_ms;
        let (timing, failover_ms) = if scale_ms <= MAX_LAB_SCALE_MS {
            ("lab", LAB_FAILOVER_MS)
        } else {
            ("real", REAL_FAILOVER_MS)
        };

        let mut lines = vec![
            format!("# What '{}' does to a cluster that trusts its Arbitrate.", self.type_name),
            format!("nodes 2 seed {seed} timing {timing}"),
            "group Data on n1\nresource Writer in Data".to_owned(),
            self.witness_line(mode),
            "online Data\nbegin".to_owned(),
        ];

        for step in &finding.schedule.steps {
            if matches!(step.action, Action::Drift { .. }) && step.node <= 2 {
                lines.push(step.action.scenario_line(&format!("n{}", step.node)));
            }
        }

        lines.push(
            if seed.is_multiple_of(2) { "kill n1 n2\ncut n1 n2\nstart n1 n2" } else { "cut n1 n2" }
                .to_owned(),
        );

        // Seeds 1 and 2 try the two kinds of cut alone. Later seeds also stall a node around the
        // last call of a takeover.
        if seed > 2 {
            let call = random_u32(
                &mut rng,
                calibration.takeover_calls.saturating_sub(1).max(1),
                calibration.takeover_calls + 1,
            );
            let stall = Action::AtCall {
                calls: Calls::nth(call),
                fault: CallFault::PauseBefore,
                ms: random_length(&mut rng, 3 * scale_ms),
            };
            lines.push(stall.scenario_line(&format!("n{}", rng.between(1, 2))));
        }

        lines.push(format!("after {}ms\n", failover_ms + 6 * scale_ms));
        lines.join("\n")
    }

    /// Runs the scenario with this algorithm as its witness, and returns what it broke. A text that
    /// cannot be parsed shows no damage.
    fn run_scenario(&self, text: &str) -> Damage {
        let mut runner = SimRunner::default();
        if let Ok(mut script) = scenario::parse(text) {
            if let Some(witness) = script.custom_witness_mut() {
                witness.algorithm = Some(self.clone());
            }
            // The result is ignored, because only the broken invariants matter here.
            run_script(&script, &mut runner);
        }

        let all: Vec<&str> =
            runner.broken_invariants().iter().map(|violation| violation.invariant).collect();
        let algorithm_invariants = [
            Invariant::OneOwner,
            Invariant::OwnerKeeps,
            Invariant::DeviceIsWon,
            Invariant::NoPanic,
        ]
        .map(Invariant::name);
        let cluster = all
            .iter()
            .filter(|name| !algorithm_invariants.contains(name))
            .map(|name| (*name).to_owned())
            .collect();

        let groups = runner.world_ref().map(|world| world.outages().groups).unwrap_or_default();
        let two_hosts_ms = groups
            .iter()
            .filter(|group| group.name == "Data")
            .map(|group| group.two_owners_ms)
            .sum();
        Damage { all, cluster, two_hosts_ms }
    }
}
