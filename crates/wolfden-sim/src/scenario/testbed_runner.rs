//! Runs a scenario whose witness is used `by hand`. It has no cluster: only nodes that contend for
//! the device.

use wolfden_api::{Millis, RequestError};

use super::Runner;
use super::log_entry::{Entry, EntryKind, NoticeEntry};
use super::script::{AdminRequest, Condition, Moment, Setup};
use super::sim_runner::error::{Mismatch, SimError};
use crate::arbitration::Action;
use crate::arbitration::sequence::Sequence;
use crate::arbitration::testbed::{Detail, Testbed};
use crate::fault::{Fault, ServiceFault};
use crate::invariants::Violation;

#[derive(Default)]
pub(super) struct TestbedRunner {
    nodes: u32,
    testbed: Option<Testbed>,
    entries: Vec<Entry>,
    /// How many lines of the testbed's log are in `entries`.
    copied_lines: usize,
    /// The invariants that `expect broken` has named.
    expected: Vec<String>,
}

impl TestbedRunner {
    pub(super) fn sequence(&self) -> Option<Sequence> {
        self.testbed.as_ref().map(|testbed| testbed.outcome.sequence(testbed.now_ms().max(1)))
    }

    fn testbed(&mut self) -> Result<&mut Testbed, SimError> {
        self.testbed.as_mut().ok_or(SimError::NoCustomWitness)
    }

    fn run_until(&mut self, until_ms: u64) -> Result<(), SimError> {
        let testbed = self.testbed.as_mut().ok_or(SimError::NoCustomWitness)?;
        testbed.run_until(until_ms);
        for line in &testbed.outcome.log[self.copied_lines..] {
            let text = match &line.location {
                Some(location) if line.kind.is_device_call() => {
                    format!("n{} {}  [{location}]", line.node, line.text)
                }
                Some(_) | None => format!("n{} {}", line.node, line.text),
            };
            let notice = NoticeEntry::plain("RES", None, text);
            self.entries.push(Entry {
                at_ms: line.at_ms,
                kind: EntryKind::Notice(notice),
                reasons: Vec::new(),
            });
        }

        self.copied_lines = testbed.outcome.log.len();
        testbed.error.clone().map_or(Ok(()), |error| Err(error.into()))
    }

    fn broken(&mut self) -> Result<Vec<String>, SimError> {
        Ok(self
            .testbed()?
            .outcome
            .violations
            .iter()
            .map(|violation| violation.invariant.name().to_owned())
            .collect())
    }
}

impl Runner for TestbedRunner {
    type Error = SimError;

    fn setup(&mut self, step: &Setup) -> Result<(), SimError> {
        match step {
            Setup::Nodes { count, .. } => self.nodes = *count,
            Setup::CustomWitness(_) if self.testbed.is_some() => {
                return Err(SimError::SecondCustomWitness);
            }
            Setup::CustomWitness(witness) => {
                let algorithm = witness.algorithm.clone().ok_or(SimError::NoLoader)?;
                self.testbed
                    .insert(Testbed::new(
                        algorithm,
                        witness.time_max.map(|limit| limit.0),
                        Detail::Log,
                    ))
                    .open_all(self.nodes);
                self.run_until(0)?;
            }
            Setup::Site { .. }
            | Setup::File { .. }
            | Setup::DeviceSite { .. }
            | Setup::Group { .. }
            | Setup::Resource { .. }
            | Setup::Device { .. } => return Err(SimError::NoCluster),
        }
        Ok(())
    }

    fn begin(&mut self) -> Result<(), SimError> {
        Ok(())
    }

    fn advance(&mut self, to: Moment) -> Result<(), SimError> {
        let now_ms = self.testbed()?.now_ms();
        match to {
            Moment::At(span) if span.0 < now_ms => {
                Err(SimError::MomentHasPassed { elapsed: Millis(now_ms) })
            }
            Moment::At(span) => self.run_until(span.0),
            Moment::After(span) => self.run_until(now_ms + span.0),
            Moment::Clock(_) => Err(SimError::NoCluster),
        }
    }

    fn execute(&mut self, _: &AdminRequest, _: &str) -> Result<Result<(), RequestError>, SimError> {
        Err(SimError::NoCluster)
    }

    fn inject_fault(&mut self, fault: &Fault, text: &str) -> Result<(), SimError> {
        let (nodes, action) = match fault {
            Fault::CustomWitness { node, action } => (std::slice::from_ref(node), *action),
            Fault::Service { kind: ServiceFault::Kill, nodes } => (&nodes[..], Action::Kill),
            Fault::Service { kind: ServiceFault::Start, nodes } => (&nodes[..], Action::Start),
            Fault::Service { kind: ServiceFault::Thaw, nodes } => (&nodes[..], Action::Resume),
            Fault::Storage { nodes, cut } => {
                (&nodes[..], if *cut { Action::Cut } else { Action::Restore })
            }
            _ => return Err(SimError::NoCluster),
        };

        let at_ms = self.testbed()?.now_ms();
        self.entries.push(Entry {
            at_ms,
            kind: EntryKind::Action(text.to_owned()),
            reasons: Vec::new(),
        });

        for node in (1..=self.nodes).filter(|node| nodes.contains(&format!("n{node}"))) {
            self.testbed()?.apply(node, action);
        }
        self.run_until(at_ms)
    }

    fn write(&mut self, _: &str, _: &str) -> Result<(), SimError> {
        Err(SimError::NoCluster)
    }

    fn wait(&mut self, _: &Condition, _: Millis) -> Result<(), SimError> {
        Err(SimError::NoCluster)
    }

    fn check(&mut self, condition: &Condition) -> Result<(), SimError> {
        let Condition::Broken { invariant } = condition else { return Err(SimError::NoCluster) };
        self.expected.push(invariant.clone());
        let invariants = self.broken()?;
        if invariants.contains(invariant) {
            Ok(())
        } else {
            Err(Mismatch::Broken { invariants }.into())
        }
    }

    fn check_not(&mut self, condition: &Condition) -> Result<(), SimError> {
        let Condition::Broken { invariant } = condition else { return Err(SimError::NoCluster) };
        if self.broken()?.contains(invariant) {
            Err(SimError::UnexpectedlyMet(format!("the invariant {invariant} was violated")))
        } else {
            Ok(())
        }
    }

    fn end(&mut self) -> Result<(), SimError> {
        for violation in self.testbed()?.outcome.violations.clone() {
            let invariant = violation.invariant.name();
            if !self.expected.iter().any(|name| name == invariant) {
                return Err(SimError::Violated(Violation { invariant, message: violation.text }));
            }
        }
        Ok(())
    }

    fn entries(&self) -> &[Entry] {
        &self.entries
    }
}
