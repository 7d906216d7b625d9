//! Collects the readers' answers, and compares them according to `rules.txt`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use serde_json::Value;

/// The reader of the values that `rules.txt` expects.
const EXPECTED: &str = "expected";

#[derive(Clone, Default)]
pub(super) struct Facts(Vec<Answer>);

#[derive(Clone)]
struct Answer {
    reader: String,
    /// `kind/name/fact`. The facts of properties start with `Common.` or `Private.`.
    key: String,
    value: Value,
}

/// Records what one reader says about one object.
pub(super) struct Object<'a> {
    facts: &'a mut Facts,
    reader: &'a str,
    kind: &'a str,
    pub(super) name: &'a str,
}

impl Facts {
    pub(super) fn about<'a>(
        &'a mut self,
        reader: &'a str,
        kind: &'a str,
        name: &'a str,
    ) -> Object<'a> {
        Object { facts: self, reader, kind, name }
    }

    pub(super) fn first_answer(&self, key: &str) -> Option<Value> {
        self.0.iter().find(|answer| answer.key == key).map(|answer| answer.value.clone())
    }

    /// A dependency expression may refer to a resource by its name or by its id.
    fn with_resource_names(&self, reader: &str, mut expression: String) -> String {
        for answer in self.0.iter().filter(|answer| answer.reader == reader) {
            let name =
                answer.key.strip_prefix("resource/").and_then(|rest| rest.strip_suffix("/Id"));
            if let (Some(name), Some(id)) = (name, answer.value.as_str()) {
                expression = expression.replace(id, name);
            }
        }
        expression
    }
}

impl Object<'_> {
    pub(super) fn add(&mut self, fact: &str, value: impl Into<Value>) {
        let key = format!("{}/{}/{fact}", self.kind, self.name);
        self.facts.0.push(Answer { reader: self.reader.to_owned(), key, value: value.into() });
    }

    pub(super) fn other<'a>(&'a mut self, kind: &'a str, name: &'a str) -> Object<'a> {
        self.facts.about(self.reader, kind, name)
    }
}

/// The readers that gave each value of one fact.
type Values<'a> = BTreeMap<String, BTreeSet<&'a str>>;

pub(super) struct Rules {
    sections: BTreeMap<String, Vec<Rule>>,
}

struct Rule {
    pattern: String,
    argument: String,
}

impl Rules {
    pub(super) fn load(path: &Path) -> Rules {
        let text = std::fs::read_to_string(path).expect("the rules are readable");
        let mut sections: BTreeMap<String, Vec<Rule>> = BTreeMap::new();
        let mut section = "";
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            if line.starts_with('[') {
                section = line.trim_matches(['[', ']']);
            } else {
                let (pattern, argument) = line.split_once(" = ").unwrap_or((line, ""));
                let rule = Rule { pattern: pattern.to_owned(), argument: argument.to_owned() };
                sections.entry(section.to_owned()).or_default().push(rule);
            }
        }
        Rules { sections }
    }

    pub(super) fn expected(&self, phase: &str) -> Facts {
        let answers =
            self.sections["always"].iter().chain(&self.sections[phase]).map(|rule| Answer {
                reader: EXPECTED.to_owned(),
                key: rule.pattern.clone(),
                value: rule.argument.as_str().into(),
            });
        Facts(answers.collect())
    }

    /// Describes the facts for which an answer differs from the expected value.
    pub(super) fn unmet_expectations(&self, facts: &Facts) -> Vec<String> {
        let mut table = self.tabulate(facts);
        table.retain(|_, values| has_answered(EXPECTED, values));
        disagreements(&table)
    }

    /// Describes every disagreement, and every fact that a reader failed to supply.
    pub(super) fn problems(&self, facts: &Facts) -> Vec<String> {
        let table = self.tabulate(facts);
        let mut problems = disagreements(&table);

        // A property without a value is null in JSON, and absent from a property list.
        let answers = facts.0.iter().filter(|answer| !answer.value.is_null());
        let keys: BTreeSet<&str> = answers.map(|answer| answer.key.as_str()).collect();
        for rule in &self.sections["required"] {
            if !keys.iter().any(|key| is_match(&rule.pattern, key)) {
                problems.push(format!("{}: no reader supplied it", rule.pattern));
            }
        }
        for key in keys {
            let Some(values) = table.get(&self.canonical_key(key)) else { continue };
            let required = self.find("required", key).unwrap_or_default().split_whitespace();
            let missing: Vec<&str> =
                required.filter(|reader| !has_answered(reader, values)).collect();
            if !missing.is_empty() {
                problems.push(format!("{key}: missing from {}", missing.join(", ")));
            }
        }
        problems
    }

    fn tabulate<'a>(&self, facts: &'a Facts) -> BTreeMap<String, Values<'a>> {
        let mut table: BTreeMap<String, Values<'a>> = BTreeMap::new();
        for answer in facts.0.iter().filter(|answer| !self.is_ignored(answer)) {
            let key = self.canonical_key(&answer.key);
            let mut value = self.canonical_value(&key, &answer.value);
            if key.ends_with("/DependencyExpression") {
                value = facts.with_resource_names(&answer.reader, value);
            }
            table.entry(key).or_default().entry(value).or_default().insert(&answer.reader);
        }
        table
    }

    fn is_ignored(&self, answer: &Answer) -> bool {
        let readers = self.find("ignored", &answer.key);
        readers.is_some_and(|readers| {
            readers.is_empty() || readers.split(' ').any(|reader| reader == answer.reader)
        })
    }

    /// A common property is the same fact as a field of that name.
    fn canonical_key(&self, key: &str) -> String {
        let (object, fact) = key.rsplit_once('/').expect("a key has three parts");
        let fact = self.find("synonyms", key).unwrap_or(fact.trim_start_matches("Common."));
        if fact.contains('/') { fact.to_owned() } else { format!("{object}/{fact}") }
    }

    fn canonical_value(&self, key: &str, value: &Value) -> String {
        let text = match value {
            Value::Null => String::new(),
            Value::Bool(flag) => u8::from(*flag).to_string(),
            Value::String(text) => text.clone(),
            Value::Number(_) | Value::Object(_) => value.to_string(),
            Value::Array(items) => {
                let mut items: Vec<String> =
                    items.iter().map(|item| self.canonical_value(key, item)).collect();
                if self.find("unordered", key).is_some() {
                    items.sort();
                }
                items.join("; ")
            }
        };
        let spellings = self.find("spellings", key).unwrap_or_default();
        let mut pairs = spellings.split(", ").filter_map(|pair| pair.split_once(':'));
        pairs.find(|(from, _)| *from == text).map_or(text, |(_, to)| to.to_owned())
    }

    /// The argument of the section's first rule that matches the key.
    fn find(&self, section: &str, key: &str) -> Option<&str> {
        self.sections[section]
            .iter()
            .find(|rule| is_match(&rule.pattern, key))
            .map(|rule| rule.argument.as_str())
    }
}

fn disagreements(table: &BTreeMap<String, Values<'_>>) -> Vec<String> {
    table
        .iter()
        .filter(|(_, values)| values.len() > 1)
        .map(|(key, values)| format!("{key}: {values:?}"))
        .collect()
}

fn has_answered(reader: &str, values: &Values<'_>) -> bool {
    values.values().any(|readers| readers.contains(reader))
}

/// In a pattern, `*` matches any text.
fn is_match(pattern: &str, text: &str) -> bool {
    let Some((prefix, pattern)) = pattern.split_once('*') else { return pattern == text };
    let Some(text) = text.strip_prefix(prefix) else { return false };
    match pattern.split_once('*') {
        None => text.ends_with(pattern),
        Some((next, _)) => text.find(next).is_some_and(|start| is_match(pattern, &text[start..])),
    }
}
