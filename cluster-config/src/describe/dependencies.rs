//! Resource dependencies as stored in a registry.
//!
//! Wolfden stores an expression in the resource's key, old real clusters a list of ids, and newer ones a `Dependencies`
//! key. Its layout is undocumented: any entry that names two resources is treated as a dependency, in the direction its
//! names suggest.

use clusreg::{Hive, Key, Value, VecMap};
use cluster_api::names::fold;
use cluster_api::rpc::Kind;
use cluster_engine::state::dependency::Expression;
use cluster_engine::{Guid, Refusal, code};

use crate::findings::{Findings, Mark};
use crate::references::{Names, subkeys};

/// Expressions by the resources that depend.
pub(super) type Apart = VecMap<Guid, Expression>;

/// The expression of one resource, in names.
pub(super) fn of(key: &Key<'_>, name: &str, apart: &Apart, names: &Names, findings: &mut Findings) -> Option<String> {
    let stored = key.value("DependencyExpression").and_then(Value::as_sz).filter(|text| !text.is_empty());
    let listed = || {
        let list = key.value("DependsOn").and_then(Value::as_multi_sz)?;
        Some(all_of(list.iter().filter_map(|id| id.parse().ok())))
    };
    let expression = match stored.map(|text| Expression::parse(&text, by_id)) {
        Some(Ok(expression)) => expression,
        Some(Err(refusal)) => {
            findings.add(Mark::LeftOut, format!("what '{name}' depends on"), refusal.message);
            return None;
        }
        None => listed().or_else(|| apart.get(&key.name().parse().ok()?).cloned())?,
    };
    let mut known = expression.clone();
    for id in expression.providers().filter(|id| names.object(Kind::Resource, *id).is_none()) {
        known = known.without(id);
        findings.add(Mark::LeftOut, format!("that '{name}' depends on {id}"), "there is no such resource");
    }
    let name_of = |id| names.object(Kind::Resource, id).unwrap_or_default().to_owned();
    Some(known.display(name_of)).filter(|text| !text.is_empty())
}

/// The key `Dependencies` of a real cluster.
pub(super) fn apart(hive: &Hive, names: &Names, findings: &mut Findings) -> Apart {
    let mut all = Apart::new();
    let is_resource = |id: &Guid| names.object(Kind::Resource, *id).is_some();
    for key in subkeys(hive, "Dependencies") {
        let mut dependent = key.name().parse::<Guid>().ok().filter(is_resource);
        let mut sets = Expression::default();
        for (name, value) in key.values() {
            let texts = value.as_multi_sz().or_else(|| value.as_sz().map(|text| vec![text])).unwrap_or_default();
            let ids = texts.iter().flat_map(|text| ids_in(text)).chain(ids_in(name));
            let ids: Vec<Guid> = ids.filter(is_resource).collect();
            let expression = texts.first().and_then(|text| Expression::parse(text, by_id).ok());
            match (ids.as_slice(), expression) {
                ([id], _) if fold(name).starts_with("DEPENDENT") => dependent = Some(*id),
                (ids, Some(expression)) if expression.providers().eq(ids.iter().copied()) => sets = expression,
                (ids, _) => sets = all_of(sets.providers().chain(ids.iter().copied())),
            }
        }
        let Some(dependent) = dependent else { continue };
        let sets = sets.without(dependent);
        let known = all.entry(dependent).or_default();
        *known = if *known == Expression::default() { sets } else { all_of(known.providers().chain(sets.providers())) };
    }
    all.retain(|_, expression| *expression != Expression::default());
    if !all.is_empty() {
        let why = "they are read from the key 'Dependencies', whose layout is not documented; check them";
        findings.add(Mark::Guessed, format!("the dependencies of {} resources", all.len()), why);
    }
    all
}

fn by_id(id: &str) -> Result<Guid, Refusal> {
    id.parse().map_err(|()| Refusal::new(code::ERROR_INVALID_DATA, format!("'{id}' is not an id")))
}

/// Each of them is needed.
fn all_of(providers: impl Iterator<Item = Guid>) -> Expression {
    providers.fold(Expression::default(), |all, id| if all.names(id) { all } else { all.with(id) })
}

/// The ids that stand in a text.
fn ids_in(text: &str) -> impl Iterator<Item = Guid> + '_ {
    text.split(|sign: char| !sign.is_ascii_hexdigit() && sign != '-').filter_map(|word| word.parse().ok())
}
