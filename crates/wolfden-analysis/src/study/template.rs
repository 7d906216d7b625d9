//! A cluster as the user describes it to `what-if`, `validate` or `study`, before a study has set
//! its parameters.

use wolfden_api::Witness;
use wolfden_api::names::same;
use wolfden_api::rpc::Kind;
use wolfden_engine::quorum::Model;
use wolfden_engine::state::properties::{self, Profile};
use wolfden_sim::fault::{Fault, SiteFault};
use wolfden_sim::scenario::script::{
    Action, AdminCommand, DEFAULT_SEED, MAX_DEVICE_INTERVAL, Script, Setup, Step, StepKind,
};
use wolfden_sim::scenario::{self, Loaders, Names, SimRunner, golden, quote_name};

use crate::study::{Setting, StudyError};
use crate::sweep::Source;

/// A cluster with the changes that the user has asked for.
#[derive(Clone)]
pub struct Template {
    pub origin: Origin,
    /// Moves the witness to this site, which need not have nodes.
    pub witness_site: Option<String>,
    /// Switches dynamic quorum off.
    pub has_static_votes: bool,
    /// What distinguishes it from the other clusters in the same study.
    pub labels: Vec<Setting>,
    /// Reads the files that a scenario names.
    pub loaders: Loaders,
}

/// Where a cluster comes from.
#[derive(Clone, Debug)]
pub enum Origin {
    /// The text of a scenario file, which may have `${placeholders}`. What `profile` sets overrides
    /// the file.
    Scenario {
        text: String,
        profile: Profile,
    },
    Cluster(Source),
}

impl Template {
    #[must_use]
    pub fn new(origin: Origin) -> Template {
        Template {
            origin,
            witness_site: None,
            has_static_votes: false,
            labels: Vec::new(),
            loaders: Loaders::default(),
        }
    }

    #[must_use]
    pub fn of_scenario(text: &str) -> Template {
        Template::new(Origin::Scenario { text: text.to_owned(), profile: Profile::default() })
    }

    /// A new cluster with one role, labelled with `nodes` and `model`. It has Windows' timing
    /// unless `profile` says otherwise.
    #[must_use]
    pub fn of_model(nodes: u32, model: Model, profile: Profile) -> Template {
        let quorum = match model {
            Model::NodeMajority => "",
            Model::NodeAndDiskMajority => "disk Witness\nquorum node and disk Witness",
            Model::NodeAndFileShareMajority => "share Witness\nquorum node and share Witness",
            Model::DiskOnly => "disk Witness\nquorum disk only Witness",
        };
        let text = format!(
            "nodes {nodes} timing real\n{quorum}\ngroup Role on n1\nresource App in Role\n\
             online Role\nbegin\n"
        );
        let labels = vec![Setting::new("nodes", nodes), Setting::new("model", model)];
        Template { labels, ..Template::new(Origin::Scenario { text, profile }) }
    }

    /// The cluster with these values. In a scenario, properties and links are set just before
    /// `begin`.
    ///
    /// # Errors
    /// If the scenario cannot be parsed, a parameter is unknown, or there is no witness to move.
    pub fn source(&self, settings: &[Setting]) -> Result<Source, StudyError> {
        let mut settings = settings.to_vec();
        if self.has_static_votes {
            settings.insert(0, Setting::new("DynamicQuorum", 0));
        }

        match &self.origin {
            Origin::Cluster(source) if settings.is_empty() && self.witness_site.is_none() => {
                Ok(source.clone())
            }
            Origin::Cluster(source) => {
                let mut source = source.clone();
                set_witness_of_copy(&mut source, &mut settings)?;

                let runner = SimRunner::from_copy(source.world(DEFAULT_SEED)?);
                let witness = runner
                    .cluster_state()
                    .and_then(|state| Some(state.quorum_resource()?.config.name.clone()));
                let mut changes = Script { names: runner.names(), ..Script::default() };
                self.adjust(&mut changes, witness, &settings)?;
                Ok(Source::Adjusted(Box::new(source), Box::new(changes)))
            }
            Origin::Scenario { text, profile } => {
                let mut script = parse_with_placeholders(text, &mut settings, &self.loaders)?;
                if script.profile_mut().is_none() && *profile != Profile::default() {
                    let message = "the file of the `setup` line defines the version and the timing"
                        .to_owned();
                    return Err(StudyError::Scenario { settings, message });
                }
                if let Some(in_file) = script.profile_mut() {
                    *in_file = Profile {
                        windows: profile.windows.or(in_file.windows),
                        timing: profile.timing.or(in_file.timing),
                    };
                }

                let begin = script
                    .steps
                    .iter()
                    .position(|step| step.kind == StepKind::Begin)
                    .expect("the parser requires it");
                let rest = script.steps.split_off(begin);
                let witness = witness_of(&script);
                self.adjust(&mut script, witness, &settings)?;
                script.steps.extend(rest);

                if let Some(loader) = &self.loaders.witness {
                    script.load_or_replace_witness(loader).map_err(|failure| {
                        StudyError::Scenario { settings, message: failure.to_string() }
                    })?;
                }
                Ok(Source::Script(Box::new(script)))
            }
        }
    }

    /// Like [`Template::source`], but skips the settings that only fill placeholders in `steps`.
    pub(super) fn source_for_steps(
        &self,
        settings: &[Setting],
        steps: &[String],
    ) -> Result<Source, StudyError> {
        let scenario = match &self.origin {
            Origin::Scenario { text, .. } => statements(text),
            Origin::Cluster(_) => String::new(),
        };
        let mut settings = settings.to_vec();
        settings.retain(|setting| {
            let placeholder = placeholder(setting);
            scenario.contains(&placeholder) || !steps.iter().any(|step| step.contains(&placeholder))
        });
        self.source(&settings)
    }

    /// Adds the steps that move the witness and apply the settings.
    fn adjust(
        &self,
        setup: &mut Script,
        witness: Option<String>,
        settings: &[Setting],
    ) -> Result<(), StudyError> {
        if let Some(site) = &self.witness_site {
            let device = witness.ok_or(StudyError::NoWitness)?;
            let site = find_site(&setup.names, site).unwrap_or_else(|| site.clone());
            setup.names.sites.place_device(&site, device.clone());
            push_step(
                setup,
                format!("{device} at site {site}"),
                StepKind::Setup(Setup::DeviceSite { device, site }),
            );
        }
        settings.iter().try_for_each(|setting| apply_setting(setup, setting))
    }
}

/// Parses a scenario, and removes the settings that have filled its placeholders.
fn parse_with_placeholders(
    text: &str,
    settings: &mut Vec<Setting>,
    loaders: &Loaders,
) -> Result<Script, StudyError> {
    let text = statements(text);
    let used: Vec<Setting> =
        settings.extract_if(.., |setting| text.contains(&placeholder(setting))).collect();
    let text = fill_placeholders(&text, &used);

    scenario::parse_with(&crate::sweep::with_begin(&text), loaders.cluster.as_ref()).map_err(
        |failures| StudyError::Scenario {
            settings: used,
            message: scenario::join_failures(&failures),
        },
    )
}

/// A scenario without its comments and its expected log.
fn statements(text: &str) -> String {
    let lines: Vec<&str> = golden::split(text).0.lines().map(scenario::strip_comment).collect();
    lines.join("\n")
}

/// Replaces each `${NAME}` with the value of that setting.
pub(super) fn fill_placeholders(text: &str, settings: &[Setting]) -> String {
    settings
        .iter()
        .fold(text.to_owned(), |text, setting| text.replace(&placeholder(setting), &setting.value))
}

fn placeholder(setting: &Setting) -> String {
    format!("${{{}}}", setting.name)
}

/// The private property of a custom witness that a setting such as `LeaseMs of Q` names.
fn private_property(setting: &Setting, witness: &str) -> Option<String> {
    let words = scenario::split_words(&setting.name)?;
    let [property, of, object @ ..] = &words[..] else { return None };
    let is_private = of == "of"
        && same(&object.join(" "), witness)
        && properties::find(Kind::Resource, property).is_none();
    is_private.then(|| property.clone())
}

/// Applies and removes the settings that are private properties of a copy's custom witness.
fn set_witness_of_copy(source: &mut Source, settings: &mut Vec<Setting>) -> Result<(), StudyError> {
    let Source::Copy(copy) = source else { return Ok(()) };
    let (Some(algorithm), Some(resource)) = (&mut copy.witness, copy.state.quorum_resource())
    else {
        return Ok(());
    };

    let all = std::mem::take(settings);
    for setting in &all {
        match private_property(setting, &resource.config.name) {
            Some(property) => *algorithm = algorithm.clone().set(&property, &setting.value),
            None => settings.push(setting.clone()),
        }
    }

    algorithm
        .calibrate()
        .map(drop)
        .map_err(|error| StudyError::Scenario { settings: all, message: error.to_string() })
}

/// The witness that the last `quorum`, `witness` or `setup` line names.
fn witness_of(setup: &Script) -> Option<String> {
    for step in setup.steps.iter().rev() {
        if let StepKind::Setup(Setup::CustomWitness(witness)) = &step.kind {
            return Some(witness.name.clone());
        }
        if let StepKind::Setup(Setup::File { cluster, .. }) = &step.kind {
            return cluster.witness.clone();
        }
        if let StepKind::Action(Action::Operation(request)) = &step.kind
            && let Some(AdminCommand::SetQuorum(options)) = request.single_command()
        {
            return options.witness().cloned();
        }
    }
    None
}

/// Changes a step of the setup, or appends one.
fn apply_setting(setup: &mut Script, setting: &Setting) -> Result<(), StudyError> {
    let Setting { name, value } = setting;
    if let Some(witness) = setup.custom_witness_mut()
        && let Some(property) = private_property(setting, &witness.name)
    {
        witness.values.push((property, value.clone()));
        return Ok(());
    }

    let unknown = || StudyError::UnknownParameter(name.clone());
    let missing = |line: String| StudyError::NoSuchLine { parameter: name.clone(), line };
    let invalid =
        |message: String| StudyError::Scenario { settings: vec![setting.clone()], message };
    let words = scenario::split_words(name).ok_or_else(unknown)?;
    let (first, rest) = words.split_first().ok_or_else(unknown)?;

    let line = match (first.to_ascii_lowercase().as_str(), rest) {
        (_, []) if properties::find(Kind::Cluster, first).is_some() => {
            format!("set {first} {}", quote_name(value))
        }
        (_, [of, object @ ..]) if of == "of" && !object.is_empty() => {
            format!("set {first} {} of {}", quote_name(value), quote_name(&object.join(" ")))
        }
        (option @ ("latency" | "jitter" | "loss"), [site, other]) => {
            let site =
                find_site(&setup.names, site).ok_or_else(|| missing(format!("site {site}")))?;
            let other =
                find_site(&setup.names, other).ok_or_else(|| missing(format!("site {other}")))?;
            let link = setup
                .names
                .sites
                .links()
                .find(|(a, b, _)| [*a, *b] == [&site, &other] || [*b, *a] == [&site, &other]);
            let quality = link.map(|(_, _, quality)| quality).unwrap_or_default();
            // Of two values for one option, the later one counts.
            format!("link {} {} {quality} {option} {value}", quote_name(&site), quote_name(&other))
        }
        (option @ ("delay" | "interval"), [device]) => {
            let is_disk = option == "interval";
            let verb = if is_disk { "disk" } else { "share" };
            let span = scenario::parse_duration(value)
                .filter(|span| (1..=MAX_DEVICE_INTERVAL.0).contains(&span.0));
            let span = span.ok_or_else(|| {
                invalid(format!(
                    "specify a duration from 1ms to {}s",
                    MAX_DEVICE_INTERVAL.0 / 1_000
                ))
            })?;

            for step in &mut setup.steps {
                if let StepKind::Setup(Setup::Device { name, kind, interval, .. }) = &mut step.kind
                    && same(name, device)
                    && (*kind == Witness::Disk) == is_disk
                {
                    *interval = Some(span);
                    return Ok(());
                }
            }
            return Err(missing(format!("{verb} {device}")));
        }
        _ => return Err(unknown()),
    };

    let kind = scenario::parse_line(&line, setup.names.clone())
        .map_err(|failure| invalid(failure.text))?;
    if let StepKind::Action(Action::Fault(Fault::Site {
        site,
        fault: SiteFault::Distance { other, quality },
    })) = &kind
    {
        setup.names.sites.set_quality(site, other, *quality);
    }
    push_step(setup, name.clone(), kind);
    Ok(())
}

fn push_step(setup: &mut Script, text: String, kind: StepKind) {
    let line = setup.steps.last().map_or(1, |step| step.line);
    setup.steps.push(Step { line, text, kind });
}

/// The name of a site as the cluster spells it.
fn find_site(names: &Names, name: &str) -> Option<String> {
    names.sites.sites().iter().find(|site| same(site, name)).cloned()
}
