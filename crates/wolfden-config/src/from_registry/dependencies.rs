//! Resource dependencies as stored in a registry.
//!
//! Wolfden stores an expression in the resource's key, old real clusters a list of ids, and newer
//! ones a `Dependencies` key. Its layout is undocumented: any entry that names two resources is
//! treated as a dependency, in the direction its names suggest.

use std::collections::BTreeMap;

use clusreg::{Hive, Key};
use wolfden_api::codes::win32;
use wolfden_api::names::fold;
use wolfden_api::registry::Value;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Refusal};
use wolfden_engine::state::model::dependency::Expression;

use crate::findings::{Findings, Treatment};
use crate::name_references::{NameIndex, subkeys};

/// Dependency expressions by the id of the dependent resource.
pub(super) type DependencyMap = BTreeMap<Guid, Expression>;

/// The dependency expression of one resource, with names for ids. Unknown providers are dropped and
/// reported.
pub(super) fn resource_expression(
    key: &Key<'_>,
    name: &str,
    separate_dependencies: &DependencyMap,
    names: &NameIndex,
    findings: &mut Findings,
) -> Option<String> {
    let stored =
        key.value("DependencyExpression").and_then(Value::as_sz).filter(|text| !text.is_empty());
    let from_list = || {
        let list = key.value("DependsOn").and_then(Value::as_multi_sz)?;
        Some(all_of(list.iter().filter_map(|id| id.parse().ok())))
    };
    let expression = match stored.map(|text| Expression::parse(&text, parse_id)) {
        Some(Ok(expression)) => expression,
        Some(Err(refusal)) => {
            findings.add(
                Treatment::LeftOut,
                format!("the dependencies of '{name}'"),
                refusal.message,
            );
            return None;
        }
        None => {
            from_list().or_else(|| separate_dependencies.get(&key.name().parse().ok()?).cloned())?
        }
    };

    let mut resolved = expression.clone();
    for id in expression.providers().filter(|id| names.object(Kind::Resource, *id).is_none()) {
        resolved = resolved.without(id);
        findings.add(
            Treatment::LeftOut,
            format!("the dependency of '{name}' on {id}"),
            "there is no such resource",
        );
    }

    let name_of = |id| names.object(Kind::Resource, id).unwrap_or_default().to_owned();
    Some(resolved.display(name_of)).filter(|text| !text.is_empty())
}

/// Reads the `Dependencies` key of a Windows cluster.
pub(super) fn read_dependencies_key(
    hive: &Hive,
    names: &NameIndex,
    findings: &mut Findings,
) -> DependencyMap {
    let mut dependencies = DependencyMap::new();
    let is_resource = |id: &Guid| names.object(Kind::Resource, *id).is_some();
    for key in subkeys(hive, "Dependencies") {
        let mut dependent = key.name().parse::<Guid>().ok().filter(is_resource);
        let mut providers = Expression::default();
        for (name, value) in key.values() {
            let texts = value
                .as_multi_sz()
                .or_else(|| value.as_sz().map(|text| vec![text]))
                .unwrap_or_default();
            let ids = texts.iter().flat_map(|text| ids_in(text)).chain(ids_in(name));
            let ids: Vec<Guid> = ids.filter(is_resource).collect();
            let expression = texts.first().and_then(|text| Expression::parse(text, parse_id).ok());
            match (ids.as_slice(), expression) {
                ([id], _) if fold(name).starts_with("DEPENDENT") => dependent = Some(*id),
                // A value that is a whole expression keeps its `or` clauses.
                (ids, Some(expression)) if expression.providers().eq(ids.iter().copied()) => {
                    providers = expression
                }
                (ids, _) => providers = all_of(providers.providers().chain(ids.iter().copied())),
            }
        }

        let Some(dependent) = dependent else { continue };
        let providers = providers.without(dependent);
        let entry = dependencies.entry(dependent).or_default();
        *entry = if *entry == Expression::default() {
            providers
        } else {
            all_of(entry.providers().chain(providers.providers()))
        };
    }

    dependencies.retain(|_, expression| *expression != Expression::default());
    if !dependencies.is_empty() {
        let reason =
            "they are read from the key 'Dependencies', whose layout is not documented; check them";
        findings.add(
            Treatment::Guessed,
            format!("the dependencies of {} resources", dependencies.len()),
            reason,
        );
    }
    dependencies
}

fn parse_id(id: &str) -> Result<Guid, Refusal> {
    id.parse().map_err(|_| Refusal::new(win32::ERROR_INVALID_DATA, format!("'{id}' is not an id")))
}

/// The conjunction of the providers, without duplicates.
fn all_of(providers: impl Iterator<Item = Guid>) -> Expression {
    providers.fold(Expression::default(), |expression, id| {
        if expression.contains(id) { expression } else { expression.with(id) }
    })
}

/// The GUIDs that occur in a text.
fn ids_in(text: &str) -> impl Iterator<Item = Guid> + '_ {
    text.split(|ch: char| !ch.is_ascii_hexdigit() && ch != '-')
        .filter_map(|token| token.parse().ok())
}
