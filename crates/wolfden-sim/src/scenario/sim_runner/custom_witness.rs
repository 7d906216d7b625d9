//! A custom witness in a scenario, and the invariants that a scenario may expect to be broken.
//!
//! A violated arbitration invariant never stops a run, nor does any other violation once the
//! witness is `trusted`. Instead, the scenario fails at its end if it has not expected the
//! violation.

use wolfden_api::Operation;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_engine::quorum::HYBRID_SIZE;
use wolfden_engine::state::policy::arbitration_limits;

use super::error::{Mismatch, SimError};
use super::{DEVICE_GROUP, SETUP_TIMEOUT, SimRunner};

use crate::invariants::Violation;
use crate::quorum_device::ArbitrationTiming;
use crate::scenario::Runner;
use crate::scenario::script::{Condition, CustomWitness, WitnessMode};

/// A type's default health poll intervals.
const LOOKS_ALIVE_MS: u32 = 5_000;
const IS_ALIVE_MS: u32 = 60_000;

impl SimRunner {
    /// The first violation of each invariant that has not ended the run.
    #[must_use]
    pub fn broken_invariants(&self) -> Vec<Violation> {
        let mut broken = Vec::new();
        if let Some(world) = &self.world {
            for violation in world.custom_witness_result().unwrap_or_default() {
                broken.push(Violation {
                    invariant: violation.invariant.name(),
                    message: violation.text.clone(),
                });
            }
        }
        broken.extend(self.invariants.tolerated.iter().flatten().cloned());
        broken
    }

    pub(super) fn check_broken(&self, invariant: &str) -> Result<(), Mismatch> {
        let broken: Vec<String> =
            self.broken_invariants().iter().map(|broken| broken.invariant.to_owned()).collect();
        if broken.iter().any(|name| name == invariant) {
            Ok(())
        } else {
            Err(Mismatch::Broken { invariants: broken })
        }
    }

    pub(super) fn check_unexpected_violations(&self) -> Result<(), SimError> {
        let is_expected = |violation: &Violation| {
            self.expected_violations.iter().any(|name| name == violation.invariant)
        };
        let unexpected =
            self.broken_invariants().into_iter().find(|violation| !is_expected(violation));
        unexpected.map_or(Ok(()), |violation| Err(SimError::Violated(violation)))
    }

    /// Creates the resource, brings it online and waits until it has its vote.
    pub(super) fn create_custom_witness(
        &mut self,
        witness: &CustomWitness,
    ) -> Result<(), SimError> {
        if self.world()?.has_custom_witness() {
            return Err(SimError::SecondCustomWitness);
        }
        if witness.mode == WitnessMode::ByHand {
            return Err(SimError::NoCluster);
        }

        if witness.mode == WitnessMode::Replaced {
            let kind = wolfden_api::Witness::FileShare;
            let id = self.create_device(&witness.name, kind, None)?;
            return self.make_witness(id, kind);
        }

        let algorithm = witness.algorithm.clone().ok_or(SimError::NoLoader)?;
        let type_name = algorithm.type_name.clone();
        let (kind, timeout_s) = (algorithm.witness_kind, algorithm.arbitration_timeout_s);
        let id = self.world()?.next_guid();

        self.world()?.add_custom_witness(&witness.name, id, algorithm, witness.time_max);

        if witness.mode == WitnessMode::Trusted {
            self.world()?.sabotage_mut().witness_ignores_failed_check = true;
            self.invariants.tolerated = Some(Vec::new());
        }
        self.world()?.add_device(id, kind, ArbitrationTiming::DISK);

        if !self.newest_state()?.types.contains_key(&wolfden_api::names::fold(&type_name)) {
            let name = type_name.clone();
            let display_name = type_name.clone();
            let dll_name = "simulated.dll".to_owned();
            let looks_alive_ms = LOOKS_ALIVE_MS;
            let is_alive_ms = IS_ALIVE_MS;
            self.submit_setup(
                Operation::CreateType { name, display_name, dll_name, looks_alive_ms, is_alive_ms },
                None,
            )?;
        }

        let group = self.find_group(DEVICE_GROUP)?.into();
        let name = witness.name.clone();
        let create = Operation::CreateResource {
            id,
            group,
            name,
            type_name: type_name.into(),
            separate_monitor: false,
        };
        self.submit_setup(create, None)?;
        // A node records the type's answer in the same way.
        if timeout_s > 0 {
            let batch = Batch::at(Object::Resource(id).key())
                .set_value(arbitration_limits::VALUE, Value::dword(timeout_s));
            self.submit_setup(Operation::Registry { batch }, None)?;
        }

        self.submit_setup(
            Operation::OnlineResource { resource: id.into(), options: Default::default() },
            None,
        )?;
        self.wait(
            &Condition::State { name: witness.name.clone(), state: "Online".to_owned(), on: None },
            SETUP_TIMEOUT,
        )?;
        self.make_witness(id, kind)
    }

    fn make_witness(
        &mut self,
        id: wolfden_api::Guid,
        kind: wolfden_api::Witness,
    ) -> Result<(), SimError> {
        let resource = Some(id.into());
        let kind = Some(kind);
        self.submit_setup(
            Operation::SetQuorum { resource, kind, size: HYBRID_SIZE, path: String::new() },
            None,
        )?;
        self.wait(&Condition::Settled, SETUP_TIMEOUT)
    }
}
