//! Dependency expressions: an AND of sets, each set an OR of providers (reference 03.1, 03.4).

use clusreg::{VecMap, VecSet};
use serde::{Deserialize, Serialize};
use wolfden_api::codes::win32;
use wolfden_api::{Guid, Refusal, names};

use crate::state::limits;

/// What a resource depends on. Every set needs at least one online provider. No provider is in it
/// twice.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expression {
    sets: Vec<Vec<Guid>>,
}

impl Expression {
    /// The sets, in the order in which they were written.
    #[must_use]
    pub fn sets(&self) -> &[Vec<Guid>] {
        &self.sets
    }

    /// Every provider, in order.
    pub fn providers(&self) -> impl Iterator<Item = Guid> + '_ {
        self.sets.iter().flatten().copied()
    }

    #[must_use]
    pub fn contains(&self, provider: Guid) -> bool {
        self.providers().any(|p| p == provider)
    }

    /// Adds a single-provider set, as AddClusterResourceDependency does.
    #[must_use]
    pub fn with(&self, provider: Guid) -> Expression {
        let mut sets = self.sets.clone();
        sets.push(vec![provider]);
        Expression { sets }
    }

    /// Removes a provider, and any set that becomes empty.
    #[must_use]
    pub fn without(&self, provider: Guid) -> Expression {
        let sets = self
            .sets
            .iter()
            .map(|set| set.iter().copied().filter(|p| *p != provider).collect::<Vec<_>>());
        Expression { sets: sets.filter(|set| !set.is_empty()).collect() }
    }

    /// Reads the text of reference 03.4. `resolve` turns a name or an id into a resource.
    ///
    /// # Errors
    /// `ERROR_INVALID_PARAMETER` for bad syntax (the message shows where), whatever `resolve`
    /// refuses, `ERROR_DEPENDENCY_ALREADY_EXISTS` for a provider named twice.
    pub fn parse(
        text: &str,
        resolve: impl Fn(&str) -> Result<Guid, Refusal>,
    ) -> Result<Expression, Refusal> {
        let mut parser = Parser { text, offset: 0 };
        let mut sets = Vec::new();
        if !parser.is_at_end() {
            sets.push(parser.parse_first_set(&resolve)?);
            while !parser.is_at_end() {
                parser.expect_keyword("and")?;
                sets.push(parser.parse_set(&resolve)?);
            }
        }

        let mut seen = VecSet::new();
        if let Some(duplicate) = sets.iter().flatten().find(|p| !seen.insert(**p)) {
            return Err(Refusal::new(
                win32::ERROR_DEPENDENCY_ALREADY_EXISTS,
                "A resource may appear only once in a dependency expression. Remove the duplicate.",
            )
            .with_fact("Provider", duplicate));
        }
        Ok(Expression { sets })
    }

    /// Parses the normal form stored in the registry. Invalid text means no dependencies.
    #[must_use]
    pub fn from_stored(text: &str) -> Expression {
        let by_id = |id: &str| {
            id.parse().map_err(|_| Refusal::new(win32::ERROR_RESOURCE_NOT_FOUND, "not an id"))
        };
        Expression::parse(text, by_id).unwrap_or_default()
    }

    /// The normal form: ids, parentheses around every set.
    #[must_use]
    pub fn to_stored(&self) -> String {
        self.display(|id| id.to_string())
    }

    /// The normal form with names in place of ids.
    #[must_use]
    pub fn display(&self, name: impl Fn(Guid) -> String) -> String {
        let set = |set: &Vec<Guid>| {
            let refs: Vec<String> = set.iter().map(|id| format!("[{}]", name(*id))).collect();
            format!("({})", refs.join(" or "))
        };
        self.sets.iter().map(set).collect::<Vec<_>>().join(" and ")
    }
}

/// Refuses `expression` for `dependent` if it would create a cycle or make the tree too deep.
///
/// `existing` holds the current expression of each resource of the group.
///
/// # Errors
/// `ERROR_CIRCULAR_DEPENDENCY` for a cycle, `ERROR_DEPENDENCY_TREE_TOO_COMPLEX` for more than 100
/// levels.
pub fn check_dependency_graph(
    dependent: Guid,
    expression: &Expression,
    existing: &VecMap<Guid, Expression>,
) -> Result<(), Refusal> {
    let providers = |id: Guid| -> Vec<Guid> {
        if id == dependent {
            expression.providers().collect()
        } else {
            existing.get(&id).map(|e| e.providers().collect()).unwrap_or_default()
        }
    };

    // Depth of each resource, providers first, without recursion: a resource is finished when all
    // its providers are.
    let mut depth: VecMap<Guid, usize> = VecMap::new();
    let mut in_progress: VecSet<Guid> = VecSet::new();
    let mut stack: Vec<Guid> = existing.keys().copied().chain([dependent]).collect();
    while let Some(&id) = stack.last() {
        if depth.contains_key(&id) {
            stack.pop();
            continue;
        }

        in_progress.insert(id);
        let waiting: Vec<Guid> =
            providers(id).into_iter().filter(|p| !depth.contains_key(p)).collect();
        if waiting.iter().any(|p| in_progress.contains(p)) {
            return Err(Refusal::new(
                win32::ERROR_CIRCULAR_DEPENDENCY,
                "The dependency would create a cycle: a resource would depend on itself \
                 indirectly.",
            )
            .with_fact("Resource", dependent));
        }

        if waiting.is_empty() {
            let level =
                1 + providers(id).iter().filter_map(|p| depth.get(p)).max().copied().unwrap_or(0);
            if level > limits::DEPENDENCY_LEVELS {
                return Err(Refusal::new(
                    win32::ERROR_DEPENDENCY_TREE_TOO_COMPLEX,
                    format!(
                        "The dependency tree would be deeper than {} levels.",
                        limits::DEPENDENCY_LEVELS
                    ),
                ));
            }
            depth.insert(id, level);
            in_progress.remove(&id);
            stack.pop();
        } else {
            stack.extend(waiting);
        }
    }
    Ok(())
}

/// The first of a group's resources whose expression [`check_dependency_graph`] would refuse, if they
/// were set in this order. It needs one check if there is none.
#[must_use]
pub fn first_refused(expressions: &[(Guid, Expression)]) -> Option<(Guid, Refusal)> {
    let check_through = |last: usize| {
        let (dependent, expression) = &expressions[last];
        check_dependency_graph(
            *dependent,
            expression,
            &expressions[..last].iter().cloned().collect(),
        )
    };
    check_through(expressions.len().checked_sub(1)?).err()?;

    let indexes = Vec::from_iter(0..expressions.len());
    let first = indexes.partition_point(|last| check_through(*last).is_ok());
    Some((expressions[first].0, check_through(first).err()?))
}

struct Parser<'a> {
    text: &'a str,
    offset: usize,
}

impl Parser<'_> {
    fn rest(&self) -> &str {
        &self.text[self.offset..]
    }

    fn skip_whitespace(&mut self) {
        let rest = self.rest();
        self.offset += rest.len() - rest.trim_start().len();
    }

    fn is_at_end(&mut self) -> bool {
        self.skip_whitespace();
        self.rest().is_empty()
    }

    fn syntax_error(&self, expected: &str) -> Refusal {
        let found: String = self.rest().chars().take(20).collect();
        let found = if found.is_empty() { "the end".to_owned() } else { format!("'{found}'") };
        Refusal::new(
            win32::ERROR_INVALID_PARAMETER,
            format!(
                "Bad dependency expression: {expected} was expected before {found}. \
                 Write it like this: [Name] or [Name], or like this: [Name] and ([Name] or [Name])."
            ),
        )
        .with_fact("Position", self.offset)
    }

    fn eat(&mut self, ch: char) -> bool {
        self.skip_whitespace();
        let found = self.rest().starts_with(ch);
        if found {
            self.offset += ch.len_utf8();
        }
        found
    }

    fn eat_keyword(&mut self, word: &str) -> bool {
        self.skip_whitespace();
        let rest = self.rest();
        let matches = rest.get(..word.len()).is_some_and(|start| names::same(start, word));
        let ends = rest
            .get(word.len()..)
            .is_some_and(|after| !after.starts_with(|c: char| c.is_alphanumeric()));
        if matches && ends {
            self.offset += word.len();
        }
        matches && ends
    }

    fn expect_keyword(&mut self, word: &str) -> Result<(), Refusal> {
        if self.eat_keyword(word) { Ok(()) } else { Err(self.syntax_error(&format!("'{word}'"))) }
    }

    fn parse_reference(
        &mut self,
        resolve: &impl Fn(&str) -> Result<Guid, Refusal>,
    ) -> Result<Guid, Refusal> {
        if !self.eat('[') {
            return Err(self.syntax_error("'[' and a resource name"));
        }
        let Some(length) = self.rest().find(']') else { return Err(self.syntax_error("']'")) };
        let name = self.rest()[..length].trim();
        let id = resolve(name)?;
        self.offset += length + 1;
        Ok(id)
    }

    /// A set that is the whole expression needs no parentheses (MS-CMRP 3.1.4.2.109).
    fn parse_first_set(
        &mut self,
        resolve: &impl Fn(&str) -> Result<Guid, Refusal>,
    ) -> Result<Vec<Guid>, Refusal> {
        if self.rest().trim_start().starts_with('(') {
            return self.parse_set(resolve);
        }

        let mut set = vec![self.parse_reference(resolve)?];
        while self.eat_keyword("or") {
            set.push(self.parse_reference(resolve)?);
        }
        if set.len() > 1 && !self.is_at_end() {
            return Err(self.syntax_error("'or' or the end"));
        }
        Ok(set)
    }

    fn parse_set(
        &mut self,
        resolve: &impl Fn(&str) -> Result<Guid, Refusal>,
    ) -> Result<Vec<Guid>, Refusal> {
        if !self.eat('(') {
            return Ok(vec![self.parse_reference(resolve)?]);
        }
        let mut set = vec![self.parse_reference(resolve)?];
        while !self.eat(')') {
            self.expect_keyword("or")?;
            set.push(self.parse_reference(resolve)?);
        }
        Ok(set)
    }
}
