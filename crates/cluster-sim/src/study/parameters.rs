//! The parameters of a study, and how their values get into a scenario.

use std::str::FromStr;

use cluster_api::Witness;
use cluster_api::link::LinkQuality;
use cluster_api::names::same;
use cluster_api::rpc::Kind;
use cluster_engine::state::properties;

use super::{MAX_POINTS, Setting, StudyError};
use crate::scenario::script::{
    Action, AdminRequest, Fault, MAX_DEVICE_INTERVAL, Request, Script, Setup, SiteFault, Step, StepKind,
};
use crate::scenario::{self, golden};

/// The values of a range are rounded to one part in this many.
const RANGE_PRECISION: f64 = 1e6;

/// A name with the values that it takes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parameter {
    pub name: String,
    /// As a scenario would have them; no two are equal.
    pub values: Vec<String>,
}

impl FromStr for Parameter {
    type Err = StudyError;

    /// Reads `NAME=VALUES`. Values are separated by commas, and each may be a range `FROM..TO[:STEP]` that includes both ends.
    fn from_str(text: &str) -> Result<Parameter, StudyError> {
        let (name, list) = text.split_once('=').ok_or(StudyError::InvalidValues)?;
        let mut values: Vec<String> = Vec::new();
        for item in list.split(',').map(str::trim) {
            if item.is_empty() || item.contains(char::is_control) {
                return Err(StudyError::InvalidValues);
            }
            let expanded = if item.contains("..") { expand_range(item)? } else { vec![item.to_owned()] };
            for value in expanded {
                if !values.contains(&value) {
                    values.push(value);
                }
            }
            if values.len() > MAX_POINTS {
                return Err(StudyError::TooManyPoints);
            }
        }
        Ok(Parameter { name: name.trim().to_owned(), values })
    }
}

fn expand_range(text: &str) -> Result<Vec<String>, StudyError> {
    let (range, step) = text.split_once(':').unwrap_or((text, "1"));
    let (from, to) = range.split_once("..").ok_or(StudyError::InvalidValues)?;
    let [Some(from), Some(to), Some(step)] = [from, to, step].map(split_unit) else {
        return Err(StudyError::InvalidValues);
    };
    let mut units = [from.1, to.1, step.1].into_iter().filter(|unit| !unit.is_empty());
    let unit = units.next().unwrap_or_default();
    if units.any(|other| other != unit) || step.0 <= 0.0 || to.0 < from.0 {
        return Err(StudyError::InvalidValues);
    }
    let round = |number: f64| (number * RANGE_PRECISION).round() / RANGE_PRECISION;
    let steps = round((to.0 - from.0) / step.0).floor();
    if steps >= MAX_POINTS as f64 {
        return Err(StudyError::TooManyPoints);
    }
    Ok((0..=steps as u32).map(|index| format!("{}{unit}", round(from.0 + f64::from(index) * step.0))).collect())
}

/// Splits `2.5%` into its number and its unit, which may be empty.
pub(crate) fn split_unit(text: &str) -> Option<(f64, &str)> {
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(text.len()));
    Some((number.parse().ok()?, unit))
}

/// Every combination of values; the last parameter changes fastest. Without parameters there is one, which is empty.
pub(super) fn combinations(parameters: &[Parameter]) -> Result<Vec<Vec<Setting>>, StudyError> {
    let mut points: Vec<Vec<Setting>> = vec![Vec::new()];
    for (index, Parameter { name, values }) in parameters.iter().enumerate() {
        if parameters[..index].iter().any(|other| same(&other.name, name)) {
            return Err(StudyError::VariedTwice(name.clone()));
        }
        if points.len() * values.len() > MAX_POINTS {
            return Err(StudyError::TooManyPoints);
        }
        let mut extended = Vec::new();
        for point in &points {
            for value in values {
                let setting = Setting { name: name.clone(), value: value.clone() };
                extended.push(point.iter().cloned().chain([setting]).collect());
            }
        }
        points = extended;
    }
    Ok(points)
}

/// The scenario with these values. Properties and links are set just before `begin`.
pub(super) fn apply(text: &str, settings: &[Setting]) -> Result<Script, StudyError> {
    let lines: Vec<&str> = golden::split(text).0.lines().map(scenario::strip_comment).collect();
    let mut text = lines.join("\n");
    let mut others = Vec::new();
    for setting in settings {
        let placeholder = format!("${{{}}}", setting.name);
        if text.contains(&placeholder) {
            text = text.replace(&placeholder, &setting.value);
        } else {
            others.push(setting);
        }
    }
    let mut script = scenario::parse(&text).map_err(|failures| {
        let messages: Vec<String> =
            failures.iter().map(|failure| format!("line {}: {}", failure.line, failure.text)).collect();
        StudyError::Scenario { settings: settings.to_vec(), message: messages.join("; ") }
    })?;
    for setting in others {
        let begin = script.steps.iter().position(|step| step.kind == StepKind::Begin).expect("the parser requires it");
        if let Some(action) = apply_setting(&mut script.steps[..begin], setting)? {
            let step =
                Step { line: script.steps[begin].line, text: setting.name.clone(), kind: StepKind::Action(action) };
            script.steps.insert(begin, step);
        }
    }
    Ok(script)
}

/// Changes a step of the setup, or returns an action to append to it.
fn apply_setting(setup: &mut [Step], setting: &Setting) -> Result<Option<Action>, StudyError> {
    let Setting { name, value } = setting;
    let unknown = || StudyError::UnknownParameter(name.clone());
    let missing = |line: String| StudyError::NoSuchLine { parameter: name.clone(), line };
    let invalid = |message: String| StudyError::Scenario { settings: vec![setting.clone()], message };
    let words = scenario::split_words(name).ok_or_else(unknown)?;
    let (first, rest) = words.split_first().ok_or_else(unknown)?;
    let set_property = |target| {
        let request = Request::Set { target, private: false, values: vec![(first.clone(), value.clone())] };
        Ok(Some(Action::Operation(AdminRequest { request, from: None })))
    };
    match (first.to_ascii_lowercase().as_str(), rest) {
        (_, []) if properties::find(Kind::Cluster, first).is_some() => set_property(None),
        (_, [of, object @ ..]) if of == "of" && !object.is_empty() => set_property(Some(object.join(" "))),
        (option @ ("latency" | "jitter" | "loss"), [site, other]) => {
            let site = find_site(setup, site).ok_or_else(|| missing(format!("site {site}")))?;
            let other = find_site(setup, other).ok_or_else(|| missing(format!("site {other}")))?;
            // Of two values for one option, the later one counts.
            let options = format!("{} {option} {value}", link_quality(setup, &site, &other));
            let quality = options.parse::<LinkQuality>().map_err(|error| invalid(error.to_string()))?;
            Ok(Some(Action::Fault(Fault::Site { site, fault: SiteFault::Distance { other, quality } })))
        }
        (option @ ("delay" | "interval"), [device]) => {
            let (verb, wanted_kind) =
                if option == "delay" { ("share", Witness::FileShare) } else { ("disk", Witness::Disk) };
            let span = scenario::parse_duration(value).filter(|span| (1..=MAX_DEVICE_INTERVAL.0).contains(&span.0));
            let span =
                span.ok_or_else(|| invalid(format!("write a time from 1ms to {}s", MAX_DEVICE_INTERVAL.0 / 1_000)))?;
            for step in setup {
                if let StepKind::Setup(Setup::Device { name, kind, interval, .. }) = &mut step.kind
                    && same(name, device)
                    && *kind == wanted_kind
                {
                    *interval = Some(span);
                    return Ok(None);
                }
            }
            Err(missing(format!("{verb} {device}")))
        }
        _ => Err(unknown()),
    }
}

/// The name of a site as the setup spells it.
fn find_site(setup: &[Step], name: &str) -> Option<String> {
    setup.iter().find_map(|step| {
        let StepKind::Setup(Setup::Site { name: site, .. } | Setup::DeviceSite { site, .. }) = &step.kind else {
            return None;
        };
        same(site, name).then(|| site.clone())
    })
}

/// The quality of the link between two sites at the end of the setup.
fn link_quality(setup: &[Step], a: &str, b: &str) -> LinkQuality {
    for step in setup.iter().rev() {
        if let StepKind::Action(Action::Fault(Fault::Site { site, fault: SiteFault::Distance { other, quality } })) =
            &step.kind
            && (site == a && other == b || site == b && other == a)
        {
            return *quality;
        }
    }
    LinkQuality::default()
}
