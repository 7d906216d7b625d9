//! An interactive scenario, which the page advances in small steps of virtual time.
//!
//! Every action, whatever its source, is a scenario line, so the text fully describes the run.

use std::collections::BTreeSet;

use serde::Serialize;
use wolfden_analysis::forecast::ClusterCopy;
use wolfden_api::codes::win32;
use wolfden_api::{Level, Millis, Refusal, RequestError, Time};
use wolfden_engine::{Change, Component, Notice, NoticePosition, ProcessState, Subject};
use wolfden_sim::Replicas;
use wolfden_sim::fault::{Fault, ServiceFault, SiteFault};
use wolfden_sim::scenario::script::{Action, Condition, Moment, Script, Step, StepKind};
use wolfden_sim::scenario::{self, Failure, Report, Runner, SimError, SimRunner};
use wolfden_view::wait::Wait;
use wolfden_view::{NoticeView, RefusalView};

use crate::meaning::Meaning;
use crate::request::invalid_parameter;

/// The source named in the notices of the script's actions.
const SCRIPT_SOURCE: &str = "lab";

/// A running scenario.
pub struct Session {
    pub(crate) runner: SimRunner,
    script: Script,
    /// The scenario's text, including the lines that the user has added since.
    lines: Vec<String>,
    /// The index of the next step.
    next_step: usize,
    /// The deadline of the step that is waiting.
    step_deadline: Option<Time>,
    failures: Vec<Failure>,
    /// Replicated notices that have already been emitted: a restarted node emits them again.
    emitted_notices: BTreeSet<NoticePosition>,
    notices: Vec<NoticeView>,
    steps: Vec<CompletedStep>,
    /// When the last step completed, in ms after `begin`.
    last_step_ms: u64,
    /// The wait of the user's last command, until that command has finished.
    command_wait: Option<Wait>,
    /// Why that command has failed, until this is reported.
    command_failure: Option<Refusal>,
}

/// A completed step of the script.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct CompletedStep {
    /// Its line, from 1.
    pub line: usize,
    pub text: String,
    /// `None` if it is not an action.
    pub meaning: Option<Meaning>,
    /// When it started, in ms after `begin`.
    pub from: u64,
    /// When it completed.
    pub to: u64,
    /// Why it failed, if it did.
    pub failure: Option<String>,
}

/// The position of the run, and what has happened since the last report.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Progress {
    /// Ms after `begin`.
    pub now: u64,
    /// When the scenario began by the simulated clock, in ms since 1970.
    pub began: u64,
    /// The script has come to its end.
    pub ended: bool,
    /// The cluster has settled.
    pub is_settled: bool,
    /// New notices, including those of the script's actions.
    pub notices: Vec<NoticeView>,
    /// Newly completed steps.
    pub steps: Vec<CompletedStep>,
    /// All failures of the script so far.
    pub failures: Vec<String>,
    /// The verdict on the user's last command, if it has failed since the last report.
    pub command_failure: Option<RefusalView>,
}

impl Session {
    /// Runs a scenario up to its `begin`.
    ///
    /// # Errors
    /// The lines that cannot be parsed, or the setup steps that failed.
    pub fn from_scenario(text: &str) -> Result<Session, Vec<Failure>> {
        let script = scenario::parse_file(text)?;
        let after_begin = script
            .steps
            .iter()
            .position(|step| step.kind == StepKind::Begin)
            .map_or(0, |index| index + 1);

        let mut runner = SimRunner::new(Replicas::Shared);
        runner.capture_notices();
        runner.record_history();

        let setup = Script { steps: script.steps[..after_begin].to_vec(), ..Script::default() };
        let failures = scenario::run_script(&setup, &mut runner);
        if !failures.is_empty() {
            return Err(failures);
        }

        let (script_text, _) = scenario::golden::split(text);
        let lines = script_text.lines().map(str::to_owned).collect();
        Ok(Session::new(runner, script, lines, after_begin))
    }

    /// Starts from a copy of a cluster; `scenario_text` has the lines to run on it.
    ///
    /// # Errors
    /// A line cannot be parsed.
    pub fn from_copy(
        seed: u64,
        copy: &ClusterCopy,
        scenario_text: &str,
    ) -> Result<Session, Failure> {
        let mut runner = SimRunner::from_copy(copy.world(seed));
        runner.capture_notices();
        runner.record_history();

        let begin = Step { line: 1, text: "begin".to_owned(), kind: StepKind::Begin };
        let script = Script { steps: vec![begin], ..Script::default() };
        let mut session = Session::new(runner, script, vec!["begin".to_owned()], 1);

        let mut names = session.runner.names();
        for line in
            scenario_text.lines().map(str::trim).filter(|line| !line.is_empty() && *line != "begin")
        {
            session.lines.push(line.to_owned());
            if line.starts_with('#') {
                continue;
            }

            let number = session.lines.len();
            let steps = scenario::parse_steps(line, names.clone())
                .map_err(|failure| Failure { line: number, ..failure })?;
            for step in steps {
                names.learn(&step.kind);
                session.script.steps.push(Step { line: number, ..step });
            }
        }
        Ok(session)
    }

    fn new(mut runner: SimRunner, script: Script, lines: Vec<String>, next_step: usize) -> Session {
        // Notices from before `begin` are not part of the run.
        let emitted_notices = runner
            .take_notices()
            .into_iter()
            .filter_map(|emitted| emitted.notice.position)
            .collect();
        if let Some(world) = runner.world_mut() {
            world.record_device_events();
        }

        Session {
            runner,
            script,
            lines,
            next_step,
            step_deadline: None,
            failures: Vec::new(),
            emitted_notices,
            notices: Vec::new(),
            steps: Vec::new(),
            last_step_ms: 0,
            command_wait: None,
            command_failure: None,
        }
    }

    fn world_now(&self) -> Time {
        self.runner.world_ref().map_or(Time(0), |world| world.now())
    }

    /// Ms after `begin`.
    #[must_use]
    pub fn now(&self) -> u64 {
        self.world_now().since(self.runner.started_at().unwrap_or(Time(0))).0
    }

    /// Advances the time to `to` ms after `begin`, running the steps that fall due.
    pub fn run_to(&mut self, to: u64) {
        while let Some(step) = self.script.steps.get(self.next_step).cloned() {
            let Some(outcome) = self.run_step(&step, to) else {
                self.collect_notices();
                return;
            };

            let failure = outcome.err();
            self.failures.extend(failure.clone());
            self.next_step += 1;
            let failure = failure.map(|failure| failure.text);
            self.record_step(&step, failure);
            if self.now() > to {
                self.collect_notices();
                return;
            }
        }

        if self.now() < to
            && let Err(error) = self.runner.advance(Moment::At(Millis(to)))
        {
            self.failures.push(Failure::at(self.lines.len().max(1), error.to_string()));
        }
        self.collect_notices();
    }

    fn record_step(&mut self, step: &Step, failure: Option<String>) {
        let from = self.last_step_ms;
        let to = self.now();
        self.steps.push(CompletedStep {
            line: step.line,
            text: step.text.clone(),
            meaning: Meaning::of_step(&step.kind),
            from,
            to,
            failure,
        });
        self.last_step_ms = to;
    }

    /// Runs a step, but not beyond the time `to`. `None` if it has not completed yet.
    fn run_step(&mut self, step: &Step, to: u64) -> Option<Result<(), Failure>> {
        let remaining = Millis(to.saturating_sub(self.now()));
        let to_failure =
            |error: SimError| Failure::at(step.line, format!("{}: {error}", step.text));
        match &step.kind {
            StepKind::Advance(Moment::At(at)) if at.0 > to => {
                self.advance_to(to);
                None
            }
            StepKind::Advance(Moment::After(span)) => {
                let now = self.world_now();
                let deadline = *self.step_deadline.get_or_insert(now + *span);
                if deadline > now + remaining {
                    self.advance_to(to);
                    return None;
                }
                self.step_deadline = None;
                Some(self.runner.advance(Moment::After(deadline.since(now))).map_err(to_failure))
            }
            StepKind::Until { condition, timeout: within } => {
                let now = self.world_now();
                let deadline = *self.step_deadline.get_or_insert(now + *within);
                let waited = self.runner.wait(condition, remaining.min(deadline.since(now)));
                if matches!(waited, Err(SimError::Timeout { .. })) && self.world_now() < deadline {
                    return None;
                }
                self.step_deadline = None;
                Some(waited.map_err(to_failure))
            }
            StepKind::Advance(_)
            | StepKind::Setup(_)
            | StepKind::Begin
            | StepKind::Action(_)
            | StepKind::Refused { .. }
            | StepKind::Expect(_)
            | StepKind::ExpectNot(_) => {
                self.emit_action_notice(step);
                let single_step = Script { steps: vec![step.clone()], ..Script::default() };
                let failures = scenario::run_script(&single_step, &mut self.runner);
                Some(failures.into_iter().next().map_or(Ok(()), Err))
            }
        }
    }

    /// Only advances the time. An invariant violated meanwhile is detected again by the step.
    fn advance_to(&mut self, to: u64) {
        if self.now() < to
            && let Err(error) = self.runner.advance(Moment::At(Millis(to)))
        {
            self.failures.push(Failure::at(1, error.to_string()));
        }
    }

    /// Executes a scenario line now, and discards the script's remaining steps. With `--wait`,
    /// time advances until the command has finished. [`Session::progress`] reports the verdict.
    ///
    /// # Errors
    /// The action was refused, or the line is invalid.
    pub fn execute_line(&mut self, line: &str) -> Result<(), RequestError> {
        let invalid = |text: String| RequestError::Refused(invalid_parameter(text));
        let failed = |error: SimError| invalid(error.to_string());
        let steps = scenario::parse_steps(line, self.runner.names())
            .map_err(|failure| invalid(failure.text))?;
        if !steps[1..].iter().all(|step| wait_timeout(step).is_some()) {
            return Err(invalid(
                "A fault with a duration can be used only in a script.".to_owned(),
            ));
        }

        // A replay cannot interrupt the `--wait` of an earlier line either.
        let _ = self.finish_command();

        // Other events of this instant run first, as they do when the text is replayed.
        self.runner.advance(Moment::After(Millis(0))).map_err(failed)?;

        let last_line = self.script.steps[..self.next_step].last().map_or(0, |step| step.line);
        self.lines.truncate(last_line);
        self.script.steps.truncate(self.next_step);
        self.step_deadline = None;

        // Append the line with its time, so that the exported scenario replays this run.
        let now = self.now();
        let text = format!("at {now}ms");
        self.lines.push(text.clone());
        let kind = StepKind::Advance(Moment::At(Millis(now)));
        self.script.steps.push(Step { line: self.lines.len(), text, kind });

        self.lines.push(line.to_owned());
        let number = self.lines.len();
        let action_index = self.script.steps.len();
        self.script.steps.extend(steps.into_iter().map(|step| Step { line: number, ..step }));
        self.next_step = action_index + 1;

        let step = self.script.steps[action_index].clone();
        self.command_wait = None;
        self.emit_action_notice(&step);
        let result = match &step.kind {
            StepKind::Action(Action::Operation(operation)) => {
                self.runner.execute(operation, line).map_err(failed)?
            }
            StepKind::Action(Action::Fault(fault)) => {
                self.runner.inject_fault(fault, line).map(Ok).map_err(failed)?
            }
            StepKind::Action(Action::Write(node)) => {
                self.runner.write(node, line).map(Ok).map_err(failed)?
            }
            StepKind::Setup(_)
            | StepKind::Begin
            | StepKind::Advance(_)
            | StepKind::Refused { .. }
            | StepKind::Until { .. }
            | StepKind::Expect(_)
            | StepKind::ExpectNot(_) => Err(invalid(
                "Only faults and cluster commands can be run interactively.".to_owned(),
            )),
        };

        self.record_step(&step, None);
        self.collect_notices();
        if let Err(error) = result {
            // A command that was not accepted has nothing to wait for.
            self.script.steps.truncate(self.next_step);
            return Err(error);
        }

        self.command_failure = self.finish_command().err();
        let is_write = matches!(step.kind, StepKind::Action(Action::Write(_)));
        if self.command_failure.is_none() && !is_write {
            self.command_wait = self.runner.last_wait().cloned();
        }
        Ok(())
    }

    /// Runs the next step to its end if it is the `--wait` of a command, and returns the verdict.
    fn finish_command(&mut self) -> Result<(), Refusal> {
        let Some(step) = self.script.steps.get(self.next_step).cloned() else { return Ok(()) };
        let Some(timeout) = wait_timeout(&step) else { return Ok(()) };

        let now = self.world_now();
        let deadline = self.step_deadline.take().unwrap_or(now + timeout);
        let waited = self.runner.wait(&Condition::Finished, deadline.since(now));
        self.next_step += 1;
        self.record_step(&step, waited.as_ref().err().map(ToString::to_string));
        self.collect_notices();

        match waited {
            Ok(()) => Ok(()),
            Err(SimError::CommandFailed(failure)) => Err(failure),
            Err(error) => Err(Refusal::new(win32::ERROR_IO_PENDING, error.to_string())),
        }
    }

    /// Emits a notice for a script action, as a lab does for its own actions.
    fn emit_action_notice(&mut self, step: &Step) {
        self.collect_notices();
        let StepKind::Action(action) = &step.kind else { return };
        let notice = |subject: Option<String>, processes: Option<ProcessState>| Notice {
            subject: subject.map(Subject::Node),
            change: processes.map(Change::Processes),
            ..Notice::new(self.world_now(), Level::Information, Component::Cs, step.text.clone())
        };

        let service_fault = match action {
            Action::Fault(Fault::Service { kind, nodes }) => Some((*kind, nodes.clone())),
            Action::Fault(Fault::Site { site, fault: SiteFault::Power { is_on } }) => {
                let kind = if *is_on { ServiceFault::Start } else { ServiceFault::Kill };
                Some((kind, self.runner.names().sites.nodes_at(site)))
            }
            _ => None,
        };

        let notices = match service_fault {
            Some((kind, nodes)) => {
                let processes = match kind {
                    ServiceFault::Kill | ServiceFault::KillService => Some(ProcessState::Ended),
                    ServiceFault::Freeze | ServiceFault::FreezeService => {
                        Some(ProcessState::Frozen)
                    }
                    ServiceFault::Thaw
                    | ServiceFault::Start
                    | ServiceFault::ForceQuorum
                    | ServiceFault::PreventQuorum => Some(ProcessState::Running),
                    ServiceFault::Stop => None,
                };
                nodes.iter().map(|node| notice(Some(node.clone()), processes)).collect()
            }
            None => vec![notice(None, None)],
        };

        self.notices.extend(notices.iter().map(|notice| NoticeView::new(notice, SCRIPT_SOURCE)));
    }

    /// Collects the notices that the nodes have emitted.
    fn collect_notices(&mut self) {
        for emitted in self.runner.take_notices() {
            let is_new = emitted
                .notice
                .position
                .is_none_or(|position| self.emitted_notices.insert(position));
            if is_new {
                let notice = Notice { at: emitted.at, ..Notice::clone(&emitted.notice) };
                self.notices.push(NoticeView::new(&notice, &emitted.node));
            }
        }
    }

    /// Returns the position of the run, and takes what has happened since the last call.
    pub fn progress(&mut self) -> Progress {
        if let Some(world) = self.runner.world_ref()
            && let Some(wait) = self.command_wait.take_if(|wait| !world.is_pending(wait))
        {
            self.command_failure = world.progress(&wait).failure;
        }

        Progress {
            now: self.now(),
            began: self.runner.started_at().map_or(0, |time| time.0),
            ended: self.next_step == self.script.steps.len(),
            is_settled: self.runner.check(&Condition::Settled).is_ok(),
            notices: std::mem::take(&mut self.notices),
            steps: std::mem::take(&mut self.steps),
            failures: self.failures.iter().map(ToString::to_string).collect(),
            command_failure: self.command_failure.take().as_ref().map(RefusalView::from_refusal),
        }
    }

    /// The log of the run, line by line.
    #[must_use]
    pub fn log(&self) -> Vec<String> {
        Report::from_runner(self.failures.clone(), &self.runner).log
    }

    /// The run, including its remaining steps, as a scenario file.
    #[must_use]
    pub fn scenario_text(&self) -> String {
        self.lines.join("\n") + "\n"
    }
}

/// The time limit of a step that is the `--wait` of a command.
fn wait_timeout(step: &Step) -> Option<Millis> {
    let StepKind::Until { condition: Condition::Finished, timeout } = step.kind else {
        return None;
    };
    Some(timeout)
}
