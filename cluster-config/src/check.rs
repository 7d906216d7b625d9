//! Document validation that does not depend on the target cluster.

use std::fmt;

use clusreg::{VecMap, VecSet};
use cluster_api::names::{find, fold, same};
use cluster_api::rpc::Kind;
use cluster_engine::quorum::Model;
use cluster_engine::state::RULE_TYPES;
use cluster_engine::state::dependency::{self, Expression};
use cluster_engine::state::{check_name, kind_word, property};
use cluster_engine::{Guid, Refusal};

use crate::document::{Document, Group};
use crate::setting::Settings;
use crate::{NODE_IDS, made_id};

/// A part of a document that is invalid or cannot be applied.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// Where: `resource 'Web IP'`.
    pub what: String,
    /// What is wrong, and what would be right.
    pub why: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.what, self.why)
    }
}

/// Collects them.
#[derive(Default)]
struct Checker {
    problems: Vec<Problem>,
}

impl Document {
    /// All its problems, in document order. If there are none, it can be applied as far as the cluster allows.
    #[must_use]
    pub fn problems(&self) -> Vec<Problem> {
        let mut checker = Checker::default();
        checker.properties(Kind::Cluster, "the cluster", &self.cluster.properties);
        checker.names(Kind::Node, self.nodes.iter().map(|one| (one.name.as_str(), &one.properties)));
        checker.names(Kind::Network, self.networks.iter().map(|one| (one.name.as_str(), &one.properties)));
        checker.names(Kind::ResourceType, self.resource_types.iter().map(|one| (one.name.as_str(), &one.properties)));
        checker.names(Kind::GroupSet, self.group_sets.iter().map(|one| (one.name.as_str(), &one.properties)));
        let none = Settings::new();
        checker.names(Kind::AffinityRule, self.affinity_rules.iter().map(|one| (one.name.as_str(), &none)));
        checker.names(Kind::Group, self.groups.iter().map(|one| (one.name.as_str(), &one.properties)));
        checker.names(Kind::Resource, self.resources().map(|(_, one)| (one.name.as_str(), &one.properties)));
        for rule in &self.affinity_rules {
            if !RULE_TYPES.iter().any(|(word, _)| same(word, &rule.rule_type)) {
                let known = RULE_TYPES.map(|(word, _)| word).join(", ");
                checker.add(
                    Kind::AffinityRule,
                    &rule.name,
                    format!("'{}' is not a rule type; use one of {known}", rule.rule_type),
                );
            }
        }
        if let Some(quorum) = &self.quorum {
            let why = match quorum.model.parse::<Model>() {
                Err(error) => Some(error.to_string()),
                Ok(model) if model.witness().is_some() != quorum.witness.is_some() => Some(format!(
                    "{model} {}",
                    if quorum.witness.is_some() { "has no witness" } else { "needs a witness" }
                )),
                Ok(_) => None,
            };
            checker.problems.extend(why.map(|why| Problem { what: "quorum".to_owned(), why }));
        }
        for group in &self.groups {
            checker.dependencies(group);
        }
        checker.problems
    }
}

impl Checker {
    fn add(&mut self, kind: Kind, name: &str, why: String) {
        self.problems.push(Problem { what: format!("{} '{name}'", kind_word(kind).0), why });
    }

    fn names<'a>(&mut self, kind: Kind, all: impl Iterator<Item = (&'a str, &'a Settings)>) {
        let mut seen = VecMap::new();
        for (name, properties) in all {
            // Nodes and types are never made by a name of people.
            if let Err(refusal) = check_name(kind_word(kind).0, name) {
                self.add(kind, name, refusal.message);
            }
            if let Some(other) = seen.insert(fold(name), name) {
                self.add(
                    kind,
                    name,
                    format!("the document has '{other}' already; names that differ in case only are the same"),
                );
            }
            self.properties(kind, &format!("{} '{name}'", kind_word(kind).0), properties);
        }
    }

    fn properties(&mut self, kind: Kind, what: &str, properties: &Settings) {
        let mut seen = VecSet::new();
        for (name, setting) in properties {
            let mut wrong = |why: String| self.problems.push(Problem { what: what.to_owned(), why });
            if !seen.insert(fold(name)) {
                wrong(format!("'{name}' is listed twice"));
            }
            let known = match property::check(kind, name, None) {
                Ok(known) => known,
                Err(refusal) => {
                    wrong(refusal.message);
                    continue;
                }
            };
            if NODE_IDS.contains(&known.name) {
                continue;
            }
            let value = setting.value(Some(known.kind)).map_err(|why| format!("'{name}': {why}"));
            let value =
                value.and_then(|value| property::check(kind, name, Some(&value)).map_err(|refusal| refusal.message));
            if let Err(why) = value {
                wrong(why);
            }
        }
    }

    /// What the resources of a group depend on: known ones of the same group, without a circle.
    fn dependencies(&mut self, group: &Group) {
        let mut all: VecMap<Guid, Expression> = VecMap::new();
        for (number, resource) in (0_u128..).zip(&group.resources) {
            let Some(text) = &resource.depends_on else { continue };
            let expression = match expression(group, text) {
                Ok(expression) => expression,
                Err(refusal) => {
                    self.add(Kind::Resource, &resource.name, refusal.message);
                    continue;
                }
            };
            match dependency::check_shape(Guid(number), &expression, &all) {
                Ok(()) => drop(all.insert(Guid(number), expression)),
                Err(refusal) => self.add(Kind::Resource, &resource.name, refusal.message),
            }
        }
    }
}

/// What a resource of a group depends on, as numbers of the group's resources. One that the document does not have may be in
/// the cluster; it gets a number of its own.
pub(crate) fn expression(group: &Group, text: &str) -> Result<Expression, Refusal> {
    Expression::parse(text, |name| {
        let numbered = (0_u128..).zip(&group.resources);
        let found = find(numbered, name, |(_, resource)| &resource.name);
        Ok(found.map_or_else(|| made_id(Kind::Resource, name, 0), |(number, _)| Guid(number)))
    })
}
