//! A scenario that runs only as far as the user asks.
//!
//! Every action, whatever its source, is a scenario line, so the text fully describes the run.

use clusreg::VecSet;
use cluster_engine::state::ClusterState;
use cluster_engine::{Change, Component, Level, LogPlace, Millis, NotDone, Notice, Processes, Subject, Time};
use cluster_sim::Replicas;
use cluster_sim::scenario::script::{Act, Condition, Fault, Moment, Script, ServiceFault, Step, StepKind};
use cluster_sim::scenario::{self, Failure, Report, Simulated, Stage};
use cluster_view::NoticeView;
use serde::Serialize;

use crate::question::unfit;

/// The members of a copied cluster have started after so long.
const STARTED: Millis = Millis(200);
/// Who tells what the script does.
const SCRIPT: &str = "lab";

/// A running story.
pub struct Session {
    pub(crate) stage: Simulated,
    script: Script,
    /// The lines of the text that `script` was read from, and of what was done since.
    lines: Vec<String>,
    /// The next step.
    next: usize,
    /// When the step gives up that waits.
    limit: Option<Time>,
    failures: Vec<Failure>,
    /// Replicated notices that were told already: a node that starts tells them again.
    known: VecSet<LogPlace>,
    notices: Vec<NoticeView>,
    steps: Vec<Done>,
    /// When the last step was done, ms after `begin`.
    since: u64,
}

/// A step of the script that was done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Done {
    /// Its line, from 1.
    pub line: usize,
    /// From when it was under way, ms after `begin`.
    pub from: u64,
    /// When it was done.
    pub to: u64,
    /// What was wrong.
    pub failure: Option<String>,
}

/// How far the story is, and what came since the last time.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "PascalCase")]
pub struct Progress {
    /// Ms after `begin`.
    pub now: u64,
    /// When the story began, by the simulated clock, ms since 1970.
    pub began: u64,
    /// The script has come to its end.
    pub ended: bool,
    /// Nothing is under way.
    pub at_rest: bool,
    /// What was reported and done.
    pub notices: Vec<NoticeView>,
    /// Steps that were done.
    pub steps: Vec<Done>,
    /// What went otherwise than the script says, so far.
    pub failures: Vec<String>,
}

impl Session {
    /// Plays a scenario up to its `begin`.
    ///
    /// # Errors
    /// What of it cannot be understood or built.
    pub fn of_scenario(text: &str) -> Result<Session, Vec<Failure>> {
        let script = scenario::read(text)?;
        let begin = script.steps.iter().position(|step| step.kind == StepKind::Begin).map_or(0, |at| at + 1);
        let mut stage = Simulated::new(Replicas::Shared);
        stage.listen();
        let opening = Script { story: Vec::new(), steps: script.steps[..begin].to_vec() };
        let failures = scenario::play(&opening, &mut stage);
        if !failures.is_empty() {
            return Err(failures);
        }
        let lines = scenario::golden::split(text).0.lines().map(str::to_owned).collect();
        Ok(Session::begun(stage, script, lines, begin))
    }

    /// Goes on from a copy of a cluster; `story` says what happens then.
    ///
    /// # Errors
    /// The cluster does not come to rest, or a line cannot be understood.
    pub fn of_state(seed: u64, state: &ClusterState, story: &str) -> Result<Session, Failure> {
        let failed = |text: String| Failure::at(1, text);
        let mut stage = Simulated::of_state(seed, state);
        stage.listen();
        stage.pass(Moment::After(STARTED)).map_err(failed)?;
        stage.begin().map_err(failed)?;
        let begin = Step { line: 1, text: "begin".to_owned(), kind: StepKind::Begin };
        let script = Script { story: Vec::new(), steps: vec![begin] };
        let mut session = Session::begun(stage, script, vec!["begin".to_owned()], 1);
        for line in story.lines().map(str::trim).filter(|line| !line.is_empty() && *line != "begin") {
            session.lines.push(line.to_owned());
            if line.starts_with('#') {
                continue;
            }
            let number = session.lines.len();
            let kind =
                scenario::parse_line(line, session.names()).map_err(|failure| Failure { line: number, ..failure })?;
            session.script.steps.push(Step { line: number, text: line.to_owned(), kind });
        }
        Ok(session)
    }

    fn begun(mut stage: Simulated, script: Script, lines: Vec<String>, next: usize) -> Session {
        // What was told before the story began is no part of it.
        let known = stage.take_told().into_iter().filter_map(|heard| heard.notice.place).collect();
        Session {
            stage,
            script,
            lines,
            next,
            limit: None,
            failures: Vec::new(),
            known,
            notices: Vec::new(),
            steps: Vec::new(),
            since: 0,
        }
    }

    fn world_now(&self) -> Time {
        self.stage.sight().map_or(Time(0), |world| world.now)
    }

    /// Ms after `begin`.
    #[must_use]
    pub fn now(&self) -> u64 {
        self.world_now().since(self.stage.began().unwrap_or(Time(0))).0
    }

    /// Lets time pass, and the story go on with it.
    pub fn run_to(&mut self, to: u64) {
        while let Some(step) = self.script.steps.get(self.next).cloned() {
            let Some(outcome) = self.play(&step, to) else { return self.listen() };
            let failure = outcome.err();
            self.failures.extend(failure.clone());
            self.next += 1;
            let failure = failure.map(|failure| failure.text);
            self.done(step.line, failure);
            if self.now() > to {
                return self.listen();
            }
        }
        if self.now() < to
            && let Err(text) = self.stage.pass(Moment::At(Millis(to)))
        {
            self.failures.push(Failure::at(self.lines.len().max(1), text));
        }
        self.listen();
    }

    fn done(&mut self, line: usize, failure: Option<String>) {
        let (from, to) = (self.since, self.now());
        self.steps.push(Done { line, from, to, failure });
        self.since = to;
    }

    /// Plays a step, up to this time. `None`: it is not done yet.
    fn play(&mut self, step: &Step, to: u64) -> Option<Result<(), Failure>> {
        let left = Millis(to.saturating_sub(self.now()));
        let failed = |text: String| Failure::at(step.line, format!("{}: {text}", step.text));
        match &step.kind {
            StepKind::Pass(Moment::At(at)) if at.0 > to => {
                self.pass(to);
                None
            }
            StepKind::Pass(Moment::After(span)) => {
                let now = self.world_now();
                let end = *self.limit.get_or_insert(now + *span);
                if end > now + left {
                    self.pass(to);
                    return None;
                }
                self.limit = None;
                Some(self.stage.pass(Moment::After(end.since(now))).map_err(failed))
            }
            StepKind::Until { condition, within } => {
                let now = self.world_now();
                let end = *self.limit.get_or_insert(now + *within);
                let waited = self.stage.wait(condition, left.min(end.since(now)));
                if waited.is_err() && self.world_now() < end {
                    return None;
                }
                self.limit = None;
                Some(waited.map_err(failed))
            }
            StepKind::Pass(_)
            | StepKind::Prepare(_)
            | StepKind::Begin
            | StepKind::Act(_)
            | StepKind::Refused { .. }
            | StepKind::Expect(_)
            | StepKind::ExpectNot(_) => {
                self.tell_act(step);
                let one = Script { story: Vec::new(), steps: vec![step.clone()] };
                Some(scenario::play(&one, &mut self.stage).into_iter().next().map_or(Ok(()), Err))
            }
        }
    }

    /// Nothing but time passes. A promise that breaks on the way is found again by the step.
    fn pass(&mut self, to: u64) {
        if self.now() < to {
            self.failures.extend(self.stage.pass(Moment::At(Millis(to))).err().map(|text| Failure::at(1, text)));
        }
    }

    /// Does something now. What the story had in store after this moment is forgotten.
    ///
    /// # Errors
    /// It was refused, or makes no sense.
    pub fn act(&mut self, line: &str) -> Result<(), NotDone> {
        let wrong = |text: String| NotDone::Refused(unfit(text));
        let kind = scenario::parse_line(line, self.names()).map_err(|failure| wrong(failure.text))?;
        // What else happens at this very moment happens first, as it does when the text is played again.
        self.stage.pass(Moment::After(Millis(0))).map_err(wrong)?;
        let done = self.script.steps[..self.next].last().map_or(0, |step| step.line);
        self.lines.truncate(done);
        self.script.steps.truncate(self.next);
        self.limit = None;
        let now = self.now();
        for (text, kind) in [(format!("at {now}ms"), StepKind::Pass(Moment::At(Millis(now)))), (line.to_owned(), kind)]
        {
            self.lines.push(text.clone());
            self.script.steps.push(Step { line: self.lines.len(), text, kind });
        }
        self.next = self.script.steps.len();
        let step = self.script.steps[self.next - 1].clone();
        self.tell_act(&step);
        let answer = match &step.kind {
            StepKind::Act(Act::Order(order)) => self.stage.ask(order, line).map_err(wrong)?,
            StepKind::Act(Act::Fault(fault)) => self.stage.strike(fault, line).map(Ok).map_err(wrong)?,
            StepKind::Act(Act::Write(node)) => self.stage.write(node, line).map(Ok).map_err(wrong)?,
            StepKind::Prepare(_)
            | StepKind::Begin
            | StepKind::Pass(_)
            | StepKind::Refused { .. }
            | StepKind::Until { .. }
            | StepKind::Expect(_)
            | StepKind::ExpectNot(_) => Err(wrong("Only what happens to the cluster can be done by hand.".to_owned())),
        };
        self.done(step.line, None);
        self.listen();
        answer
    }

    /// Tells what the script does, as a lab tells what it does.
    fn tell_act(&mut self, step: &Step) {
        self.listen();
        let StepKind::Act(act) = &step.kind else { return };
        let notice = |subject: Option<String>, now: Option<Processes>| Notice {
            subject: subject.map(Subject::Node),
            change: now.map(Change::Processes),
            ..Notice::new(self.world_now(), Level::Information, Component::Cs, step.text.clone())
        };
        let told = match act {
            Act::Fault(Fault::Service { what, nodes }) => {
                let now = match what {
                    ServiceFault::Kill => Some(Processes::Ended),
                    ServiceFault::Freeze => Some(Processes::Frozen),
                    ServiceFault::Thaw | ServiceFault::Start | ServiceFault::Force | ServiceFault::Prevent => {
                        Some(Processes::Running)
                    }
                    ServiceFault::Stop => None,
                };
                nodes.iter().map(|node| notice(Some(node.clone()), now)).collect()
            }
            Act::Fault(_) | Act::Order(_) | Act::Write(_) => vec![notice(None, None)],
        };
        self.notices.extend(told.iter().map(|notice| NoticeView::of(notice, SCRIPT)));
    }

    /// Takes what nodes have told.
    fn listen(&mut self) {
        for heard in self.stage.take_told() {
            if heard.notice.place.is_none_or(|place| self.known.insert(place)) {
                let notice = Notice { at: heard.at, ..Notice::clone(&heard.notice) };
                self.notices.push(NoticeView::of(&notice, &heard.node));
            }
        }
    }

    /// How far the story is, and what came since the last time.
    pub fn progress(&mut self) -> Progress {
        Progress {
            now: self.now(),
            began: self.stage.began().map_or(0, |time| time.0),
            ended: self.next == self.script.steps.len(),
            at_rest: self.stage.look(&Condition::Settled).is_ok(),
            notices: std::mem::take(&mut self.notices),
            steps: std::mem::take(&mut self.steps),
            failures: self.failures.iter().map(ToString::to_string).collect(),
        }
    }

    /// The log of the story, line by line.
    #[must_use]
    pub fn log(&self) -> Vec<String> {
        Report::of(self.failures.clone(), &self.stage).log
    }

    /// The story, with what is still to come, as a scenario file.
    #[must_use]
    pub fn story(&self) -> String {
        self.lines.join("\n") + "\n"
    }
}
