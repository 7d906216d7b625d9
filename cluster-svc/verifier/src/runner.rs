//! Runs the cases for one library, and turns what they have seen into verdicts and findings.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use resapi_sys_mock::property_list::Description;
use wolfden_api::EntryPointKind;
use wolfden_api::shell;
use wolfden_config::AcceptedFinding;
use wolfden_instrumentation::protocol::{Activity, Finding, SiteId, Stack};
use wolfden_instrumentation::rules::{Rule, Severity};
use wolfden_instrumentation::symbols::Symbols;
use wolfden_node::wine::host_selection::is_windows_dll;
use wolfden_node::wine::standalone_session::StandaloneSession;
use wolfden_os::private_files;
use wolfden_os::scratch_dir::ScratchDir;
use wolfden_project::cluster_file::write_lab_files;
use wolfden_project::gaps::{self, Unchecked};
use wolfden_project::shared_computer;

use super::author_inputs::{HelperCommands, Property};
use super::case_client::{CaseClient, FIRST_RESOURCE};
use super::clock::TestClock;
use super::evidence::{Evidence, SharedEvidence};
use super::findings::{LocatedFinding, acceptance};
use super::fixture::CaseFixture;
use super::folders::{Folders, PreparedFolders};
use super::instrumentation::{imports_open_cluster, is_go, stack_of};
use super::monitor_process::Hosting;
use super::registry::Registry;
use super::report::{CaseReport, Verdict};
use super::subject::Subject;
use super::test_cluster::TestCluster;
use super::{Case, CaseResult, Skipped, Suite, lifecycle_cases, property_cases, sanitizers};
use crate::LibraryTest;
use crate::error_text;

/// After this many cases have hit a time limit, the remaining cases are not run.
const MAX_HANGS: u32 = 3;
const SLOW_CASE: &str = "300 ms";
const FORBIDDEN_CASE: &str = "forbidden calls";
const WARNINGS_CASE: &str = "nothing to complain about";
const ENTRY_POINTS: [EntryPointKind; 10] = [
    EntryPointKind::Open,
    EntryPointKind::Close,
    EntryPointKind::Online,
    EntryPointKind::Offline,
    EntryPointKind::Terminate,
    EntryPointKind::LooksAlive,
    EntryPointKind::IsAlive,
    EntryPointKind::Arbitrate,
    EntryPointKind::ResourceControl,
    EntryPointKind::ResourceTypeControl,
];

pub(super) struct Runner<'a> {
    options: &'a LibraryTest,
    subject: &'a Subject,
    /// The subject's properties, with the types that the library declares.
    pub(super) properties: Vec<Property>,
    hosting: Hosting,
    /// For a library that imports OpenCluster.
    cluster: Option<Arc<TestCluster>>,
    /// What `--before` has written.
    prepared: Option<PreparedFolders>,
    symbols: Symbols,
    findings: Vec<LocatedFinding>,
    not_checked: BTreeSet<String>,
    unrepeated: BTreeSet<String>,
    /// The entries of the project's file that have accepted a finding.
    used_acceptances: Vec<AcceptedFinding>,
    /// The findings that depend on time and have been confirmed: rule and entry point.
    confirmed: BTreeSet<(Rule, String)>,
    /// See [`CaseFixture::wrong_guesses`].
    wrong_guesses: BTreeSet<String>,
    has_found_host_name: bool,
    can_open: bool,
    /// The verifier has seen an error itself, so a type that cannot be opened is not merely
    /// untestable.
    has_proof: bool,
    can_go_online: bool,
    has_verifier: bool,
    is_go: bool,
    hangs: u32,
    /// What the user must supply before the type can be tested.
    question: Option<String>,
    /// A case could not be run on this computer, or with this kind of library.
    has_left_out_cases: bool,
    clock: TestClock,
    folder: ScratchDir,
}

/// One run of a case.
struct Outcome {
    result: CaseResult,
    evidence: Evidence,
    question: Option<String>,
}

/// The results that apply to the whole test.
pub(super) struct Conclusion {
    /// Errors come first.
    pub(super) findings: Vec<LocatedFinding>,
    pub(super) not_checked: Vec<String>,
    /// The problems that did not happen again.
    pub(super) unrepeated: Vec<String>,
    /// Likely mistakes in the project's file.
    pub(super) file_warnings: Vec<String>,
    /// What the user must supply before the type can be tested.
    pub(super) question: Option<String>,
    pub(super) is_testable: bool,
    /// A case could not be run on this computer, or with this kind of library.
    pub(super) has_left_out_cases: bool,
}

impl<'a> Runner<'a> {
    /// Sets up the library's surroundings, which are the same for all cases.
    ///
    /// # Errors
    /// It is a Windows DLL and Wine cannot be started, the runtime of its sanitizer is missing, or
    /// it needs a cluster and none can be started.
    pub(super) fn new(subject: &'a Subject, options: &'a LibraryTest) -> Result<Runner<'a>> {
        let folder =
            ScratchDir::for_programs("wolfden-dll-test-").context("no folder for the test")?;
        let clock = TestClock::start(folder.path()).context("no clock for the test")?;

        let dll_name = subject.library.dll_name.as_str();
        let mut wine = None;
        if !subject.is_built_in() && is_windows_dll(dll_name) {
            wine = Some(start_wine(dll_name, &clock)?);
        }
        let mut cluster = None;
        if imports_open_cluster(dll_name) {
            let started = TestCluster::start(&subject.library.name)
                .context("the library imports OpenCluster, and no cluster can be started for it")?;
            cluster = Some(Arc::new(started));
        }

        let mut runner = Runner {
            options,
            subject,
            properties: subject.properties.clone(),
            unrepeated: BTreeSet::new(),
            folder,
            clock,
            has_verifier: wine.is_some()
                || (wolfden_instrumentation::hooks::IS_SUPPORTED
                    && wolfden_os::extras::are_enabled()),
            is_go: is_go(dll_name),
            hosting: Hosting {
                wine,
                preload: sanitizers::runtime(Path::new(dll_name))?,
                is_like_service: false,
            },
            cluster,
            has_left_out_cases: false,
            prepared: None,
            symbols: Symbols::for_type(&subject.library.name),
            findings: Vec::new(),
            not_checked: BTreeSet::new(),
            used_acceptances: Vec::new(),
            confirmed: BTreeSet::new(),
            wrong_guesses: BTreeSet::new(),
            has_found_host_name: false,
            can_open: true,
            has_proof: false,
            can_go_online: true,
            hangs: 0,
            question: None,
        };
        if runner.properties.iter().any(Property::lacks_type) {
            // The cases report why a library cannot answer.
            let declared = runner.declared_properties().unwrap_or_default();
            runner.properties.iter_mut().try_for_each(|item| item.take_declared_type(&declared))?;
        }
        Ok(runner)
    }

    /// Asks a resource that has no values yet, because a library may report the type of a stored one.
    fn declared_properties(&mut self) -> Result<Vec<Description>> {
        let mut fixture = self.prepare(lifecycle_cases::FIRST, &SharedEvidence::default())?;
        fixture.properties.clear();
        let (mut harness, id) = fixture.open_quiet_resource()?;
        let declared = property_cases::describe(&mut harness, id)?;
        let _ = fixture.close(harness, id);
        Ok(declared)
    }

    pub(super) fn run(&mut self, suite: &Suite, case: &Case) -> CaseReport {
        let started = Instant::now();
        let obstacles = [
            (!self.can_open, "Open or Close does not work"),
            (
                self.question.is_some() || (suite.needs_online && !self.can_go_online),
                "Online, IsAlive or Offline does not work",
            ),
            (
                suite.needs_verifier && !self.has_verifier,
                "needs Linux; use Wolfden's container image (docs/getting-started/containers.md)",
            ),
            (suite.needs_verifier && self.is_go, "a library in Go cannot be instrumented"),
            (self.hangs >= MAX_HANGS, "the library hangs; fix that first"),
        ];

        let verdict = match obstacles.into_iter().find(|(applies, _)| *applies) {
            Some((_, reason)) => {
                self.has_left_out_cases = true;
                Verdict::NotRun(reason.into())
            }
            None => self.judge(suite, case),
        };
        CaseReport {
            name: case.name.into(),
            rule: case.rule.into(),
            verdict,
            duration: started.elapsed(),
        }
    }

    /// Runs a case, records its findings, and notes failures that rule out later cases.
    fn judge(&mut self, suite: &Suite, case: &Case) -> Verdict {
        let Outcome { result, mut evidence, question } = self.run_with_confirmation(case);
        self.not_checked.append(&mut evidence.not_checked);
        self.unrepeated
            .extend(evidence.unrepeated.iter().map(|text| format!("{}: {text}", case.name)));
        let (result, is_skipped) = match result {
            Err(reason) if reason.is::<Skipped>() => (Ok(reason.to_string()), true),
            result => (result, false),
        };

        self.has_left_out_cases |= evidence.is_limited_by_platform;
        if evidence.has_hung {
            self.hangs += 1;
        }
        if case.name == lifecycle_cases::FIRST && result.is_err() {
            self.can_open = false;
        }
        if case.name == lifecycle_cases::BASIC && result.is_err() {
            self.can_go_online = false;
        }

        let fails_this_case = |finding: &Finding| {
            finding.severity == Severity::Error && case_across_all(finding.rule).is_none()
        };
        let is_explained = evidence.findings.iter().any(|(finding, _)| fails_this_case(finding));
        self.has_proof |= is_explained;

        let log_tail: String =
            evidence.log_tail.iter().map(|line| format!("\nthe library said: {line}")).collect();
        if !is_explained && let Some(question) = question {
            self.question = Some(question);
            let problem = result.as_ref().err().map(error_text).unwrap_or_default();
            return Verdict::NotRun(format!("{problem}{log_tail}"));
        }

        for text in std::mem::take(&mut evidence.warnings) {
            let finding = Finding::error(Rule::MonitorWarning, text, Stack::default());
            evidence.findings.push((finding, None));
        }

        let mut problems = Vec::new();
        if let Err(error) = &result {
            let problem = error_text(error);
            if is_explained {
                problems.push(problem);
            } else {
                // No finding explains the failure, so the failure itself becomes a finding.
                let place = place_of(&problem, evidence.last_activity.as_ref());
                let finding = Finding::error(suite.rule, problem, place);
                evidence.findings.push((finding, evidence.injection.clone()));
            }
        }

        let mut case_errors: Vec<LocatedFinding> = Vec::new();
        let accepted_in_trials = evidence.accepted.into_iter().map(|finding| (finding, None));
        for (finding, injection) in evidence.findings.into_iter().chain(accepted_in_trials) {
            let name = case_across_all(finding.rule).unwrap_or(case.name);
            let accepted = acceptance(&self.subject.accepted_in(name), &finding).cloned();
            let is_case_error = fails_this_case(&finding) && accepted.is_none();
            let repeat =
                self.command_line(case, injection.as_ref().map(|injection| injection.site));

            let mut finding =
                LocatedFinding::new(&mut self.symbols, finding, injection, name, repeat);
            finding.accepted = accepted.as_ref().map(|entry| entry.reason.clone());
            self.used_acceptances.extend(accepted);
            if is_case_error && result.is_err() && case_errors.is_empty() {
                finding.log_tail = evidence.log_tail.iter().cloned().collect();
            }

            if is_case_error && !case_errors.iter().any(|known| known.is_same(&finding)) {
                problems.push(finding.summary());
                case_errors.push(finding.clone());
            }
            if !self.findings.iter().any(|known| known.is_same(&finding)) {
                self.findings.push(finding);
            }
        }

        let mut gaps = Vec::new();
        for text in &evidence.gaps {
            let advice = "Repeat the case with --only on an idle computer";
            match gaps::judge(gaps::CUT_SHORT, text, advice, &self.subject.accepted_in(case.name)) {
                Unchecked::Note(text) => drop(self.not_checked.insert(text)),
                Unchecked::Gap(text) => gaps.push(text),
            }
        }

        match result {
            Err(_) if case_errors.is_empty() => {
                self.has_left_out_cases = true;
                Verdict::NotRun("it has stopped at an accepted finding".into())
            }
            Ok(_) if !problems.is_empty() => Verdict::Failed(problems.join("\n")),
            Ok(reason) if is_skipped => Verdict::NotRun(reason),
            Ok(summary) if !gaps.is_empty() => {
                Verdict::Incomplete(format!("{summary}; {}", gaps.join(" ")))
            }
            Ok(summary) => Verdict::Passed(summary),
            Err(_) => Verdict::Failed(problems.join("\n") + &log_tail),
        }
    }

    /// Runs a case. The clock does not wait for a slow disk, so a case that has hit a time limit is
    /// repeated once, and only what happens in both runs counts as an error.
    fn run_with_confirmation(&mut self, case: &Case) -> Outcome {
        let first = self.run_once(case);
        let has_first_hang = first.evidence.has_hung && self.hangs == 0;
        let suspected = timing_errors(&first.evidence);
        if !has_first_hang && suspected.is_subset(&self.confirmed) {
            return first;
        }

        let second = self.run_once(case);
        self.confirmed.extend(&suspected & &timing_errors(&second.evidence));
        let mut outcome = if has_first_hang { second } else { first };
        if has_first_hang && !outcome.evidence.has_hung {
            outcome.evidence.unrepeated.insert("a call timed out".into());
        }

        let is_unconfirmed = |finding: &Finding| {
            timing_error(finding).is_some_and(|key| !self.confirmed.contains(&key))
        };
        let Evidence { findings, unrepeated, .. } = &mut outcome.evidence;
        for (finding, _) in findings.extract_if(.., |(finding, _)| is_unconfirmed(finding)) {
            unrepeated.insert(finding.text);
        }
        outcome
    }

    fn run_once(&mut self, case: &Case) -> Outcome {
        let evidence = SharedEvidence::default();
        let (result, question) = match self.prepare(case.name, &evidence) {
            Ok(mut fixture) => {
                let result = run_and_check_data(case, &mut fixture);
                self.check_file_names(&fixture);
                self.wrong_guesses = fixture.wrong_guesses;
                (result, fixture.question)
            }
            Err(error) => (Err(error), None),
        };
        let evidence = std::mem::take(&mut *evidence.lock());
        Outcome { result, evidence, question }
    }

    /// Warns, once in a run, of data that a case has stored under the computer's host name.
    fn check_file_names(&mut self, fixture: &CaseFixture) {
        if !self.has_found_host_name
            && let Some(text) = shared_computer::data_named_after_host(fixture.folders.devices())
        {
            self.has_found_host_name = true;
            fixture.evidence.report(Finding::warning(Rule::DataLoss, text, Stack::default()));
        }
    }

    fn prepare(&mut self, case: &str, evidence: &SharedEvidence) -> Result<CaseFixture> {
        let mut prepared = self.prepare_folders_and_commands();
        // Cases share a Wine prefix, because a new one takes seconds. But an installer may refuse
        // to run twice.
        if prepared.is_err() && self.hosting.wine.is_some() {
            self.hosting.wine = Some(start_wine(&self.subject.library.dll_name, &self.clock)?);
            prepared = self.prepare_folders_and_commands();
        }
        let (folders, helper_commands) = prepared?;

        Ok(CaseFixture {
            registry: Registry::new(
                self.cluster.clone(),
                folders.clone(),
                &self.subject.library.name,
            ),
            folders,
            hosting: self.hosting.clone(),
            library: self.subject.library.clone(),
            properties: self.properties.clone(),
            evidence: evidence.clone(),
            client: self.subject.client.clone(),
            case_client: CaseClient::new(self.subject.client.clone()),
            helper_commands,
            accepted: self.subject.accepted_in(case),
            seed: self.options.seed,
            site: self.options.site,
            wrong_guesses: self.wrong_guesses.clone(),
            next_id: FIRST_RESOURCE,
            question: None,
        })
    }

    fn prepare_folders_and_commands(&mut self) -> Result<(Folders, HelperCommands)> {
        // Every case has the same paths, because a service that an earlier case has installed may
        // keep them.
        let root = self.folder.path().join("case");
        if root.exists() {
            // Renaming works even if some of the files cannot be removed.
            let trash = private_files::temp_dir_in(self.folder.path(), "old-")?;
            std::fs::rename(&root, trash.path().join("case"))?;
        }

        let folders = Folders::create(&root).context("no folder for the test")?;
        if let Some(cluster) = &self.cluster {
            cluster.lend_disk(1, &folders)?;
        }

        if let Some(prepared) = &self.prepared {
            folders.fill(prepared).context("the prepared disk cannot be copied")?;
            return Ok((folders, HelperCommands::default()));
        }

        if let Some(files) = &self.subject.lab_files {
            write_lab_files(&folders.common(), files)
                .context("the [lab] files cannot be written")?;
        }
        let commands = HelperCommands::launch(
            &self.subject.services,
            self.options.before.as_deref(),
            &folders,
            self.hosting.wine.as_deref(),
        )?;
        // A service starts anew in each case, and its old files would mislead `--before`.
        if self.subject.services.is_empty() {
            self.prepared = folders.save();
        }
        Ok((folders, commands))
    }

    /// The cases that summarize the findings collected across all other cases.
    pub(super) fn cases_across_all(&self) -> [CaseReport; 3] {
        let errors = |name: &str| {
            self.findings
                .iter()
                .filter(|finding| finding.case == name && finding.is_error())
                .map(LocatedFinding::summary)
                .collect::<Vec<_>>()
        };
        let has_customary_call = self.findings.iter().any(|finding| finding.case == FORBIDDEN_CASE);
        let case = |name: &str, rule: &str, problems: Vec<String>, pass_text: &str| {
            let verdict = if !self.can_open || self.question.is_some() {
                Verdict::NotRun("nothing could be seen".into())
            } else if problems.is_empty() {
                Verdict::Passed(pass_text.into())
            } else {
                Verdict::Failed(problems.join("\n"))
            };
            CaseReport { name: name.into(), rule: rule.into(), verdict, duration: Duration::ZERO }
        };

        [
            case(
                SLOW_CASE,
                "every entry point returns within 300 ms (01.3)",
                errors(SLOW_CASE),
                "every call was quick enough",
            ),
            case(
                FORBIDDEN_CASE,
                "calls that deadlock a real cluster (01.9)",
                errors(FORBIDDEN_CASE),
                if has_customary_call {
                    "only one that Microsoft's own wizard makes"
                } else {
                    "none was made"
                },
            ),
            case(
                WARNINGS_CASE,
                "status reports, handles and keys as the interface wants them (01.3, 01.4)",
                errors(WARNINGS_CASE),
                "the monitor had no complaint",
            ),
        ]
    }

    pub(super) fn finish(mut self) -> Conclusion {
        self.findings.sort_by_key(|finding| {
            let is_accepted = finding.accepted.is_some();
            (is_accepted, std::cmp::Reverse(finding.severity), finding.source().is_none())
        });
        if self.subject.client.is_none() && self.can_open && self.question.is_none() {
            let text = "whether the service works for its clients and keeps their data; add \
                --client COMMAND, or a [client] table to the cluster file";
            self.not_checked.insert(text.into());
        }
        if self.is_go || !self.has_verifier {
            let text = "leaks, races, failing calls and damage, which need instrumentation";
            self.not_checked.insert(text.into());
        }

        self.not_checked.extend(self.subject.missing_providers.iter().map(|name| {
            format!("the resource together with '{name}', which the verifier does not start")
        }));
        if self.subject.services.iter().any(|service| service.is_of_node) {
            let text = "replication, because each of the file's services has run only once; use \
                `cluster scenario run --real`";
            self.not_checked.insert(text.into());
        }
        let mut not_checked = Vec::from_iter(self.not_checked);
        let has_data = self.subject.client.as_ref().is_some_and(|client| !client.probe);
        if has_data && !self.findings.iter().any(LocatedFinding::is_error) {
            not_checked.push(shared_computer::NOT_CHECKED.into());
        }

        let mut file_warnings = self.subject.warnings.clone();
        if self.options.only.is_none() && !self.findings.iter().any(LocatedFinding::is_error) {
            let unused = self.subject.accepted.iter();
            let unused = unused.filter(|entry| {
                !self.used_acceptances.contains(entry)
                    && !gaps::RULES.contains(&entry.rule.as_str())
            });
            file_warnings.extend(unused.map(|entry| {
                format!(
                    "warning: accepted_findings: the entry for '{}' matches nothing",
                    entry.rule
                )
            }));
        }

        let is_testable = (self.can_open || self.has_proof) && self.question.is_none();
        Conclusion {
            findings: self.findings,
            not_checked,
            unrepeated: Vec::from_iter(self.unrepeated),
            file_warnings,
            question: self.question,
            is_testable,
            has_left_out_cases: self.has_left_out_cases,
        }
    }

    /// The shell command that repeats a case, injecting faults only at `site` if one is given.
    fn command_line(&self, case: &Case, site: Option<SiteId>) -> String {
        let options = self.options;
        let mut arguments =
            Vec::from_iter(options.resource_type.clone().map(|name| ("--type", name)));
        arguments
            .extend(options.properties.iter().map(|property| ("--property", property.clone())));
        if let Some(line) = &options.client {
            arguments.push(("--client", line.clone()));
        }
        if let Some(line) = &options.before {
            arguments.push(("--before", line.clone()));
        }
        if let Some(line) = &options.service {
            arguments.push(("--service", line.clone()));
        }
        arguments.push(("--only", case.name.into()));
        if options.seed != 1 {
            arguments.push(("--seed", options.seed.to_string()));
        }
        if let Some(site) = site {
            arguments.push(("--site", site.to_string()));
        }

        let mut words = vec!["cluster dll test".to_owned()];
        words.extend(options.file.as_ref().map(|file| shell::quote(file.display())));
        words.extend(
            arguments.iter().map(|(name, value)| format!("{name} {}", shell::quote(value))),
        );
        if options.probe {
            words.push("--probe".to_owned());
        }
        words.join(" ")
    }
}

/// Runs a case, and then reads the client's writes back.
fn run_and_check_data(case: &Case, fixture: &mut CaseFixture) -> CaseResult {
    let summary = (case.run)(fixture)?;
    if !fixture.evidence.has_lasting_error() {
        fixture.expect_writes_kept()?;
    }
    Ok(summary)
}

fn start_wine(dll_name: &str, clock: &TestClock) -> Result<Arc<StandaloneSession>> {
    let session = StandaloneSession::start(dll_name)?;
    clock.follow_wine(session.prefix());
    Ok(Arc::new(session))
}

/// The rule and the entry point of an error that depends on time.
fn timing_error(finding: &Finding) -> Option<(Rule, String)> {
    let is_timing_error = finding.rule.depends_on_time() && finding.severity == Severity::Error;
    is_timing_error.then(|| (finding.rule, finding.stack.entry_point.clone()))
}

fn timing_errors(evidence: &Evidence) -> BTreeSet<(Rule, String)> {
    evidence.findings.iter().filter_map(|(finding, _)| timing_error(finding)).collect()
}

/// The names of the cases that [`Runner::cases_across_all`] returns.
pub(super) const CASES_ACROSS_ALL: [&str; 3] = [SLOW_CASE, FORBIDDEN_CASE, WARNINGS_CASE];

/// The summary case, if any, that collects the findings of this rule from all other cases.
fn case_across_all(rule: Rule) -> Option<&'static str> {
    match rule {
        Rule::Slow => Some(SLOW_CASE),
        Rule::ForbiddenCall => Some(FORBIDDEN_CASE),
        Rule::MonitorWarning => Some(WARNINGS_CASE),
        _ => None,
    }
}

/// The place to blame for a failed case: the origin of the result of the last entry point that
/// `problem` names.
pub(super) fn place_of(problem: &str, activity: Option<&Activity>) -> Stack {
    // The expected state, such as "Online", must not be mistaken for the name of an entry point.
    let problem = problem.split("; the state should be").next().unwrap_or_default();
    let named = ENTRY_POINTS
        .into_iter()
        .filter_map(|entry| Some((problem.rfind(entry.name())?, entry)))
        .max();
    let results = activity.map(|activity| &activity.results[..]).unwrap_or_default();
    named.map(|(_, entry)| stack_of(results, entry)).unwrap_or_default()
}
