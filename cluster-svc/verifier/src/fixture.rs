//! The state of one case: the folder and registry that its monitors share, and what they have
//! reported.

use std::collections::BTreeSet;

use anyhow::{Context, Result, anyhow};
use wolfden_api::call::{EntryPoint, Status, Timing, TypeSpec};
use wolfden_api::codes::win32::ERROR_OBJECT_ALREADY_EXISTS;
use wolfden_api::registry::Batch;
use wolfden_api::{EntryPointKind, Millis};
use wolfden_config::{AcceptedFinding, ClientCommand};
use wolfden_instrumentation::protocol::{Point, SiteId};
use wolfden_instrumentation::rules::Rule;
use wolfden_os::lab_clock::Instant;
use wolfden_project::client::Client;

use super::author_inputs::{HelperCommands, Ports, Property};
use super::case_client::{CaseClient, FIRST_RESOURCE};
use super::evidence::{Injection, SharedEvidence};
use super::folders::Folders;
use super::instrumentation::{NOTICE_TIMEOUT, POLL_PAUSE};
use super::monitor_harness::{Harness, test_timing};
use super::monitor_process::Hosting;
use super::registry::Registry;

pub(super) struct CaseFixture {
    pub(super) folders: Folders,
    pub(super) registry: Registry,
    pub(super) hosting: Hosting,
    pub(super) library: TypeSpec,
    pub(super) properties: Vec<Property>,
    pub(super) client: Option<ClientCommand>,
    pub(super) case_client: CaseClient,
    pub(super) helper_commands: HelperCommands,
    /// The findings that the project's file accepts in this case.
    pub(super) accepted: Vec<AcceptedFinding>,
    pub(super) evidence: SharedEvidence,
    /// Chooses among the library's calls where there are too many.
    pub(super) seed: u64,
    /// Faults are injected only at this call.
    pub(super) site: Option<SiteId>,
    /// The guessed settings with which the service did not work, in this or an earlier case. Finding
    /// that out takes seconds, so they are not tried again.
    pub(super) wrong_guesses: BTreeSet<String>,
    pub(super) next_id: u128,
    /// Set if the first Online failed because it needs something that only the user can provide.
    pub(super) question: Option<String>,
}

/// Timing without automatic polls, so that the resource is polled only when the case requests it.
pub(super) fn quiet_timing() -> Timing {
    let never = Millis(3_600_000);
    Timing {
        looks_alive: never,
        is_alive: never,
        deadlock_timeout: Millis(10_000),
        ..test_timing()
    }
}

impl CaseFixture {
    /// Starts a monitor of the first node.
    pub(super) fn start_monitor(&self) -> Result<Harness> {
        self.start_monitor_on(1)
    }

    pub(super) fn start_monitor_on(&self, node: u32) -> Result<Harness> {
        let mut harness = Harness::start_on(
            node,
            &self.folders,
            &self.hosting,
            &self.registry,
            self.evidence.clone(),
        )?;
        harness.library.clone_from(&self.library.dll_name);
        harness.case_client = self.case_client.clone();
        Ok(harness)
    }

    /// Creates a resource of the tested type with its private properties in the registry, without
    /// opening it. Returns its id.
    pub(super) fn create_resource(&mut self) -> Result<u128> {
        let id = self.next_id;
        self.next_id += 1;
        if let Some(cluster) = &self.registry.cluster {
            cluster.create_resource(id, resource_name(id))?;
            cluster.add_providers(id, &self.folders)?;
        }

        let mut batch = Batch::at("").create_key(self.registry.parameters_key(id));
        let mut ports = Ports::new();
        for property in &self.properties {
            batch = batch.set_value(&property.name, property.value(id, &self.folders, &mut ports)?);
        }
        self.registry.apply(batch)?;
        Ok(id)
    }

    pub(super) fn open(&self, harness: &mut Harness, id: u128) -> Result<()> {
        self.open_with(harness, id, test_timing())
    }

    pub(super) fn open_with(&self, harness: &mut Harness, id: u128, timing: Timing) -> Result<()> {
        let status = harness.open(id, &resource_name(id), self.library.clone(), timing)?;

        // Open may limit the number of instances on a machine (reference 01.3).
        let is_second = id > 1 || harness.shares_prefix(&self.hosting);
        if is_second && let Status::OpenFailed { code: ERROR_OBJECT_ALREADY_EXISTS, .. } = status {
            if harness.shares_prefix(&self.hosting) {
                self.evidence.lock().is_limited_by_platform = true;
            }
            return Err(super::Skipped("the type allows one resource on each machine").into());
        }
        expect_status("Open", status, &Status::Opened)
    }

    /// Creates a resource and opens it in a new monitor.
    pub(super) fn open_new_resource(&mut self) -> Result<(Harness, u128)> {
        let id = self.create_resource()?;
        let mut harness = self.start_monitor()?;
        self.open(&mut harness, id)?;
        Ok((harness, id))
    }

    /// Like [`CaseFixture::open_new_resource`], with [`quiet_timing`].
    pub(super) fn open_quiet_resource(&mut self) -> Result<(Harness, u128)> {
        let id = self.create_resource()?;
        Ok((self.open_on(1, id)?, id))
    }

    /// Opens a resource in a new monitor of this node, with [`quiet_timing`].
    pub(super) fn open_on(&self, node: u32, id: u128) -> Result<Harness> {
        let mut harness = self.start_monitor_on(node)?;
        self.open_with(&mut harness, id, quiet_timing())?;
        Ok(harness)
    }

    /// Closes the resource and shuts the monitor down.
    pub(super) fn close(&mut self, mut harness: Harness, id: u128) -> Result<()> {
        harness.close(id)?;
        harness.shut_down()
    }

    /// Whether two resources have different settings, so that they can be online side by side.
    pub(super) fn can_run_several(&self) -> bool {
        self.properties.is_empty() || self.properties.iter().any(Property::allows_several)
    }

    /// Selects at most `limit` of the points (recorded calls of the library), in their original
    /// order. Memory calls are dropped first; the seed breaks ties.
    pub(super) fn choose(
        &self,
        points: impl IntoIterator<Item = Point>,
        limit: usize,
    ) -> Vec<Point> {
        let points =
            points.into_iter().filter(|point| self.site.is_none_or(|site| site == point.site));
        let mut points: Vec<(usize, Point)> = points.enumerate().collect();

        points.sort_by_key(|(_, point)| (point.is_memory, self.random(point.site)));
        points.truncate(limit);
        points.sort_by_key(|(index, _)| *index);
        points.into_iter().map(|(_, point)| point).collect()
    }

    /// A number that depends only on the seed and on `key`.
    pub(super) fn random(&self, key: u64) -> u32 {
        wolfden_api::digest(
            wolfden_api::DIGEST_BASIS,
            &[self.seed, key].map(u64::to_le_bytes).concat(),
        )
    }

    /// Runs `step` for each point, and attaches the point to any findings of that step. In a
    /// finding, `what` follows the function's name: "malloc was made to fail". Returns how many
    /// points were tried.
    pub(super) fn inject(
        &self,
        points: &[Point],
        what: &str,
        mut step: impl FnMut(&Point) -> Result<()>,
    ) -> Result<usize> {
        for point in points {
            let injection = Injection {
                text: format!("{} {what}", point.function),
                stack: point.stack.clone(),
                site: point.site,
            };
            self.evidence.lock().injection = Some(injection);
            step(point)?;
        }

        self.evidence.lock().injection = None;
        Ok(points.len())
    }
}

/// Repeats a client's request for a few seconds, because a working server may be briefly busy.
pub(super) fn patiently<T, E>(mut request: impl FnMut() -> Result<T, E>) -> Result<T, E> {
    let deadline = Instant::now() + NOTICE_TIMEOUT;
    loop {
        let is_last = Instant::now() >= deadline;
        match request() {
            Err(_) if !is_last => std::thread::sleep(POLL_PAUSE),
            result => return result,
        }
    }
}

pub(super) fn resource_name(id: u128) -> String {
    format!("test {id}")
}

/// Fails unless `call` ended in the expected status.
pub(super) fn expect_status(call: &str, actual: Status, expected: &Status) -> Result<()> {
    if actual == *expected {
        Ok(())
    } else {
        Err(anyhow!(
            "{call} ended in {}; the state should be {expected:?}",
            describe_status(&actual)
        ))
    }
}

pub(super) fn describe_status(status: &Status) -> String {
    match status {
        Status::OpenFailed { message, .. } => format!("a failure: {message}"),
        Status::Failed(cause) => format!("a failure: {cause}"),
        other => format!("{other:?}"),
    }
}

/// Calls that must succeed.
impl Harness {
    /// The first call for a case's first resource also makes the client's first write.
    pub(super) fn online(&mut self, id: u128) -> Result<()> {
        expect_status("Online", self.call_and_wait(id, EntryPoint::Online)?, &Status::Online)?;
        if id == FIRST_RESOURCE {
            self.case_client.clone().connect(self)?;
        }
        Ok(())
    }

    pub(super) fn offline(&mut self, id: u128) -> Result<()> {
        expect_status("Offline", self.call_and_wait(id, EntryPoint::Offline)?, &Status::Offline)
    }

    pub(super) fn terminate(&mut self, id: u128) -> Result<()> {
        expect_status(
            "Terminate",
            self.call_and_wait(id, EntryPoint::Terminate)?,
            &Status::Terminated,
        )
    }

    pub(super) fn close(&mut self, id: u128) -> Result<()> {
        expect_status("Close", self.call_and_wait(id, EntryPoint::Close)?, &Status::Closed)
    }

    /// The resource has come online again, and its service must work and have every acknowledged
    /// write. `when` completes "acknowledged writes are missing".
    pub(super) fn expect_data(&mut self, client: Option<&Client>, when: &str) -> Result<()> {
        let Some(client) = client else { return Ok(()) };
        patiently(|| client.request()).context("the client fails after Online")?;
        let lost =
            patiently(|| client.lost_writes()).context("the client fails after Online")?.len();

        if lost > 0 {
            let writes = if lost == 1 { "write is" } else { "writes are" };
            let place = self.result_of(EntryPointKind::Online)?;
            self.report(
                Rule::DataLoss,
                format!("{lost} acknowledged {writes} missing {when}"),
                place,
            );
        }
        Ok(())
    }

    /// Fails unless IsAlive says yes. `when` completes "IsAlive reports that the resource failed".
    pub(super) fn expect_alive(&mut self, id: u128, when: &str) -> Result<()> {
        if self.is_alive(id)? {
            Ok(())
        } else {
            Err(anyhow!("IsAlive reports that the resource failed {when}"))
        }
    }
}
