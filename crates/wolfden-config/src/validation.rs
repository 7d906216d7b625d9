//! Document validation that does not depend on the target cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use wolfden_api::names::{fold, same};
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Refusal};
use wolfden_engine::quorum::Model;
use wolfden_engine::state::model::dependency::{self, Expression};
use wolfden_engine::state::properties::common::node::FAULT_DOMAIN_ID;
use wolfden_engine::state::{RULE_TYPES, Subnet, check_name, limits, properties};

use crate::document::{Document, Group, Lab, Resource, setting};
use crate::references;
use crate::setting::Settings;
use crate::{CORE_GROUP_TYPES, NODE_ID_PROPERTIES, ProblemSubject, derive_id};

/// A part of a document that is invalid or cannot be applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    pub subject: ProblemSubject,
    /// The subject's key or property that is wrong, such as `owner`, if it is known.
    pub key: Option<String>,
    /// What is wrong, and what would be right.
    pub reason: String,
}

impl Problem {
    /// A problem with `subject` as a whole.
    #[must_use]
    pub fn new(subject: impl Into<ProblemSubject>, reason: impl Into<String>) -> Problem {
        Problem { subject: subject.into(), key: None, reason: reason.into() }
    }

    /// A problem with the object of this kind and name.
    #[must_use]
    pub fn of(kind: Kind, name: &str, reason: impl Into<String>) -> Problem {
        Problem::new(ProblemSubject::object(kind, name), reason)
    }

    /// A problem with something that is not a single table of the document, and so has no line.
    #[must_use]
    pub fn other(description: &str, reason: impl Into<String>) -> Problem {
        Problem::new(ProblemSubject::Other(description.to_owned()), reason)
    }

    /// Narrows the problem down to one key or property of its subject.
    #[must_use]
    pub fn at(self, key: &str) -> Problem {
        Problem { key: Some(key.to_owned()), ..self }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.subject, self.reason)
    }
}

/// Collects the problems of a document.
#[derive(Default)]
struct Validator {
    problems: Vec<Problem>,
}

impl Document {
    /// All problems of the document, in document order. If there are none, the document can be
    /// applied as far as the cluster allows.
    #[must_use]
    pub fn problems(&self) -> Vec<Problem> {
        if let Some(problem) = self.excess() {
            return vec![problem];
        }

        let mut validator = Validator::default();
        validator.check_properties(Kind::Cluster, "", &self.cluster.properties);
        validator.check_names(
            Kind::Node,
            self.nodes.iter().map(|item| (item.name.as_str(), &item.properties)),
        );
        validator.check_names(
            Kind::Network,
            self.networks.iter().map(|item| (item.name.as_str(), &item.properties)),
        );
        validator.check_names(
            Kind::ResourceType,
            self.resource_types.iter().map(|item| (item.name.as_str(), &item.properties)),
        );
        validator.check_names(
            Kind::GroupSet,
            self.group_sets.iter().map(|item| (item.name.as_str(), &item.properties)),
        );
        let no_properties = Settings::new();
        validator.check_names(
            Kind::AffinityRule,
            self.affinity_rules.iter().map(|item| (item.name.as_str(), &no_properties)),
        );
        validator.check_names(
            Kind::Group,
            self.groups.iter().map(|item| (item.name.as_str(), &item.properties)),
        );
        validator.check_names(
            Kind::Resource,
            self.resources().map(|(_, item)| (item.name.as_str(), &item.properties)),
        );

        for node in &self.nodes {
            let domain = setting(&node.properties, FAULT_DOMAIN_ID);
            if node.site.is_some() && domain.is_some() {
                let reason = "site stands for FaultDomainId; remove one of them".to_owned();
                validator.add(Kind::Node, &node.name, FAULT_DOMAIN_ID, reason);
            }
        }
        for link in &self.site_links {
            if let Err(error) = link.quality() {
                let subject = ProblemSubject::SiteLink(link.sites.clone());
                let key = link.invalid_key().map(str::to_owned);
                validator.problems.push(Problem { subject, key, reason: error.to_string() });
            }
        }
        for network in &self.networks {
            if let Some(Err(error)) = network.subnet.as_deref().map(str::parse::<Subnet>) {
                validator.add(
                    Kind::Network,
                    &network.name,
                    "subnet",
                    format!("its subnet is invalid; {error}"),
                );
            }
        }
        for rule in &self.affinity_rules {
            if !RULE_TYPES.iter().any(|(type_name, _)| same(type_name, &rule.rule_type)) {
                let valid_types = RULE_TYPES.map(|(type_name, _)| type_name).join(", ");
                validator.add(
                    Kind::AffinityRule,
                    &rule.name,
                    "type",
                    format!("'{}' is not a rule type; use one of {valid_types}", rule.rule_type),
                );
            }
        }

        if let Some(quorum) = &self.quorum {
            let mistake = match quorum.model.parse::<Model>() {
                Err(error) => Some(("type", error.to_string())),
                Ok(model) if model.witness().is_none() && quorum.witness.is_some() => {
                    Some(("witness", format!("{model} has no witness")))
                }
                Ok(_) => None,
            };
            if let Some((key, reason)) = mistake {
                validator.problems.push(Problem::new(ProblemSubject::Quorum, reason).at(key));
            }
        }

        validator.check_duplicates(self);
        validator.check_lab(&self.lab);
        validator.problems.extend(references::problems(self));
        if let Some(client) = &self.client {
            let mut add = |key, reason| {
                validator.problems.push(Problem::new(ProblemSubject::Client, reason).at(key))
            };
            if self.resource(&client.resource).is_none() {
                add("resource", format!("this file has no resource '{}'", client.resource));
            }
            if client.command.trim().is_empty() {
                add("command", "its command is empty".to_owned());
            }
        }

        for accepted in self.accepted_findings.iter().filter(|one| one.reason.trim().is_empty()) {
            let reason = format!("say in `reason` why '{}' is accepted", accepted.rule);
            validator.problems.push(Problem::other("accepted_findings", reason));
        }

        for group in &self.groups {
            validator.check_dependencies(group);
        }
        validator.problems
    }

    /// The first object beyond the number that a cluster can have.
    fn excess(&self) -> Option<Problem> {
        let resource = self.resources().nth(limits::RESOURCES).map(|(_, item)| &item.name);
        let group = self.groups.get(limits::GROUPS).map(|item| &item.name);
        let node = self.nodes.get(limits::NODES).map(|item| &item.name);
        let counts = [
            (Kind::Node, node, limits::NODES, "nodes"),
            (Kind::Group, group, limits::GROUPS, "groups"),
            (Kind::Resource, resource, limits::RESOURCES, "resources"),
        ];
        counts.into_iter().find_map(|(kind, name, limit, plural)| {
            Some(Problem::of(kind, name?, format!("a cluster can have at most {limit} {plural}")))
        })
    }
}

impl Validator {
    fn add(&mut self, kind: Kind, name: &str, key: &str, reason: String) {
        self.problems.push(Problem::of(kind, name, reason).at(key));
    }

    fn check_names<'a>(
        &mut self,
        kind: Kind,
        objects: impl Iterator<Item = (&'a str, &'a Settings)>,
    ) {
        let mut seen = BTreeMap::new();
        for (name, properties) in objects {
            if let Err(refusal) = check_name(kind, name) {
                self.problems.push(Problem::of(kind, name, refusal.message));
            }
            if let Some(other) = seen.insert(fold(name), name) {
                let reason =
                    format!("the document already has '{other}'; names are case-insensitive");
                self.problems.push(Problem::of(kind, name, reason));
            }
            self.check_properties(kind, name, properties);
        }
    }

    /// Checks the names and values of an object's common properties.
    fn check_properties(&mut self, kind: Kind, object: &str, properties: &Settings) {
        let mut seen = BTreeSet::new();
        for (name, setting) in properties {
            let mut report = |reason: String| self.add(kind, object, name, reason);
            if !seen.insert(fold(name)) {
                report(format!("'{name}' is listed twice"));
            }

            let definition = match properties::check(kind, name, None) {
                Ok(definition) => definition,
                Err(refusal) => {
                    report(refusal.message);
                    continue;
                }
            };
            // A document has a node's name here, and only the target cluster can resolve it to an
            // id.
            if NODE_ID_PROPERTIES.contains(&definition.name) {
                continue;
            }

            match setting
                .to_value(Some(definition.kind))
                .map(|value| properties::check(kind, name, Some(&value)))
            {
                Err(error) => report(format!("'{name}': {error}")),
                Ok(Err(refusal)) => report(refusal.message),
                Ok(Ok(_)) => {}
            }
        }
    }

    /// Checks for two entries that describe one thing, because only one of them could be applied.
    fn check_duplicates(&mut self, document: &Document) {
        for (item, _, parameters) in document.settings_outside_resources() {
            self.check_unique(&item.into(), None, parameters.keys());
        }
        for group in &document.groups {
            let subject = ProblemSubject::object(Kind::Group, &group.name);
            let owners = group.preferred_owners.iter().flatten();
            self.check_unique(&subject, Some("preferred_owners"), owners);
        }
        for (_, resource) in document.resources() {
            let subject = ProblemSubject::object(Kind::Resource, &resource.name);
            self.check_unique(&subject, None, resource.parameters.keys());
            self.check_unique(&subject, None, resource.keys.keys());
            let checkpoints = resource.checkpoints.iter().map(|checkpoint| &checkpoint.key);
            self.check_unique(&subject, Some("checkpoints"), checkpoints);
            for (path, settings) in &resource.keys {
                self.check_unique(&subject, Some(path), settings.keys());
            }
        }

        let mut links = BTreeSet::new();
        for sites @ [a, b] in document.site_links.iter().map(|link| &link.sites) {
            if !links.insert(BTreeSet::from([fold(a), fold(b)])) {
                let subject = ProblemSubject::SiteLink(sites.clone());
                self.problems.push(Problem::new(subject, "it is listed twice"));
            }
        }

        for group_type in CORE_GROUP_TYPES {
            let mut groups = document.groups.iter().filter(|g| g.group_type == Some(group_type));
            if let (Some(first), Some(second)) = (groups.next(), groups.next()) {
                let reason = format!(
                    "'{}' has type {group_type} too, which only one group can have",
                    first.name
                );
                self.add(Kind::Group, &second.name, "type", reason);
            }
        }
    }

    /// Reports each repeated name. `list` is the key that holds the names, or `None` if the names
    /// are keys themselves.
    fn check_unique<'a>(
        &mut self,
        subject: &ProblemSubject,
        list: Option<&str>,
        names: impl Iterator<Item = &'a String>,
    ) {
        let mut seen = BTreeSet::new();
        for name in names.filter(|name| !seen.insert(fold(name))) {
            let problem = Problem::new(subject.clone(), format!("'{name}' is listed twice"));
            self.problems.push(problem.at(list.unwrap_or(name)));
        }
    }

    fn check_lab(&mut self, lab: &Lab) {
        let mut report =
            |key, reason| self.problems.push(Problem::new(ProblemSubject::Lab, reason).at(key));
        if lab.spare_disks > Some(Lab::MAX_DISKS) {
            report("spare_disks", format!("spare_disks can be at most {}", Lab::MAX_DISKS));
        }
        if lab.shared.iter().any(|folder| folder.trim().is_empty() || folder.contains("[[")) {
            report("shared", "each entry of shared must be a plain path of a folder".to_owned());
        }
        for (name, command) in &lab.services {
            if !Lab::is_file_name(name) || name.contains('/') {
                let reason = "use a name without a slash or a leading dot";
                report("services", format!("services cannot include '{name}'; {reason}"));
            } else if command.trim().is_empty() {
                report("services", format!("the service '{name}' has no command"));
            }
        }
        for name in lab.files.keys().filter(|name| !Lab::is_file_name(name)) {
            report(
                "files",
                format!(
                    "files cannot include '{name}'; use a name without a leading dot, and no folder \
                 other than services/"
                ),
            );
        }
    }

    /// Checks that the dependency expressions of a group's resources parse, and reports the first one
    /// that closes a cycle or makes the tree too deep.
    fn check_dependencies(&mut self, group: &Group) {
        let names = ProviderNames::of(group);
        let mut expressions: Vec<(Guid, Expression)> = Vec::new();
        for (index, resource) in (0_u128..).zip(&group.resources) {
            match resource.depends_on.as_deref().map(|text| names.parse(text)) {
                None => {}
                Some(Ok(expression)) => expressions.push((Guid(index), expression)),
                Some(Err(refusal)) => {
                    self.add(Kind::Resource, &resource.name, "depends_on", refusal.message)
                }
            }
        }

        if let Some((Guid(index), refusal)) = dependency::first_refused(&expressions) {
            let name = &group.resources[index as usize].name;
            self.add(Kind::Resource, name, "depends_on", refusal.message);
        }
    }
}

impl Group {
    /// The resources of the group that `resource` depends on, directly or indirectly, the nearest
    /// first. An invalid dependency expression counts as empty.
    #[must_use]
    pub fn providers_of<'a>(&'a self, resource: &'a Resource) -> Vec<&'a Resource> {
        let names = ProviderNames::of(self);
        let mut found = vec![resource];
        let mut next = 0;
        while let Some(dependent) = found.get(next) {
            let text = dependent.depends_on.as_deref().unwrap_or_default();
            let expression = names.parse(text).unwrap_or_default();
            for (index, provider) in (0_u128..).zip(&self.resources) {
                let is_known = found.iter().any(|known| known.name == provider.name);
                if expression.contains(Guid(index)) && !is_known {
                    found.push(provider);
                }
            }
            next += 1;
        }
        found.split_off(1)
    }
}

/// The resources of a group by name, for reading many dependency expressions.
#[derive(Debug)]
pub struct ProviderNames(BTreeMap<String, Guid>);

impl ProviderNames {
    #[must_use]
    pub fn of(group: &Group) -> ProviderNames {
        let numbered = group.resources.iter().enumerate().rev();
        ProviderNames(
            numbered.map(|(index, item)| (fold(&item.name), Guid(index as u128))).collect(),
        )
    }

    /// Parses an expression, with each resource's index in the group as its id. A name that the group
    /// lacks may exist in the cluster, and gets a derived id.
    ///
    /// # Errors
    /// The expression is malformed.
    pub fn parse(&self, text: &str) -> Result<Expression, Refusal> {
        Expression::parse(text, |name| {
            Ok(self
                .0
                .get(&fold(name))
                .copied()
                .unwrap_or_else(|| derive_id(Kind::Resource, name, 0)))
        })
    }
}

/// [`ProviderNames::parse`] for a single expression.
///
/// # Errors
/// The expression is malformed.
pub fn parse_expression(group: &Group, text: &str) -> Result<Expression, Refusal> {
    ProviderNames::of(group).parse(text)
}
