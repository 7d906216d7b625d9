//! The commands that configure a group and its resources, as values.
//!
//! The dashboard's role editor shows them for a shell, the service carries them out, and a scenario runs them after the
//! word `cluster`. All three get their operations from [`AdminCommand::operations`].

use cluster_api::object::Object;
use cluster_api::registry::{Value, ValueType};
use cluster_api::rpc::Kind;
use cluster_api::{ChangeOptions, GroupRef, Guid, NodeRef, Operation, Refusal, ResourceRef, TypeRef};
use cluster_engine::state::{ClusterState, properties};
use serde_json::Value as Json;

use crate::request::JsonProperties;
use crate::role::FieldView;
use crate::values::{from_json_lenient, parse_type_name};
use crate::{ChangeTarget, lookup};

/// Properties by name, with values as people type them. An empty value resets its property.
pub type Assignments = Vec<(String, String)>;

/// One `cluster group ...` or `cluster resource ...` command. `kind` is a group or a resource.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdminCommand {
    CreateGroup { name: String },
    OnlineGroup { name: String, node: Option<String> },
    MoveGroup { name: String, node: String },
    SetPreferredOwners { group: String, nodes: Vec<String> },
    CreateResource { name: String, group: String, type_name: String, parameters: Assignments, properties: Assignments },
    DeleteResource { name: String },
    OnlineResource { name: String },
    OfflineResource { name: String },
    SetDependencies { resource: String, expression: String },
    AddPossibleOwner { resource: String, node: String },
    RemovePossibleOwner { resource: String, node: String },
    Rename { kind: Kind, name: String, new_name: String },
    SetProperties { kind: Kind, name: String, values: Assignments },
    SetParameters { resource: String, values: Assignments },
}

/// The options that have no value.
const SWITCHES: [&str; 2] = ["--wait", "--clear"];

/// Puts a word of a scenario in quotation marks, and doubles those within it.
#[must_use]
pub fn quote_scenario_word(word: &str) -> String {
    format!("\"{}\"", word.replace('"', "\"\""))
}

impl AdminCommand {
    /// The operations that carry it out, to be committed together. `new_id` is for the object that it creates.
    /// `table` gives the types of private properties; one that it lacks keeps its stored type, or is text.
    ///
    /// # Errors
    /// There is no such object, or a value does not fit its property.
    pub fn operations(
        &self,
        state: &ClusterState,
        new_id: Guid,
        table: &[FieldView],
    ) -> Result<Vec<Operation>, Refusal> {
        let group = |name: &String| GroupRef::Name(name.clone());
        let resource = |name: &String| ResourceRef::Name(name.clone());
        let node = |name: &String| NodeRef::Name(name.clone());
        let options = ChangeOptions::default();
        Ok(vec![match self {
            Self::CreateGroup { name } => Operation::CreateGroup { id: new_id, name: name.clone(), group_type: None },
            Self::OnlineGroup { name, node: on } => {
                Operation::OnlineGroup { group: group(name), node: on.as_ref().map(node), options }
            }
            Self::MoveGroup { name, node: to } => {
                Operation::MoveGroup { group: group(name), to: Some(node(to)), options }
            }
            Self::SetPreferredOwners { group: name, nodes } => {
                Operation::SetPreferredOwners { group: group(name), nodes: nodes.iter().map(node).collect() }
            }
            Self::CreateResource { name, group: parent, type_name, parameters, properties } => {
                let mut operations = vec![Operation::CreateResource {
                    id: new_id,
                    group: group(parent),
                    name: name.clone(),
                    type_name: TypeRef::Name(type_name.clone()),
                    separate_monitor: false,
                }];
                if !properties.is_empty() {
                    operations.push(set_common(Object::Resource(new_id), properties)?);
                }
                if !parameters.is_empty() {
                    operations.push(set_private(state, Object::Resource(new_id), parameters, table)?);
                }
                return Ok(operations);
            }
            Self::DeleteResource { name } => Operation::DeleteResource { resource: resource(name) },
            Self::OnlineResource { name } => Operation::OnlineResource { resource: resource(name), options },
            Self::OfflineResource { name } => {
                Operation::OfflineResource { resource: resource(name), force: false, options }
            }
            Self::SetDependencies { resource: name, expression } => {
                Operation::SetDependencies { dependent: resource(name), expression: expression.clone() }
            }
            Self::AddPossibleOwner { resource: name, node: owner } => {
                Operation::AddPossibleOwner { resource: resource(name), node: node(owner) }
            }
            Self::RemovePossibleOwner { resource: name, node: owner } => {
                Operation::RemovePossibleOwner { resource: resource(name), node: node(owner) }
            }
            Self::Rename { kind, name, new_name } => {
                Operation::Rename { object: state.find_object(*kind, name)?, name: new_name.clone() }
            }
            Self::SetProperties { kind, name, values } => set_common(state.find_object(*kind, name)?, values)?,
            Self::SetParameters { resource: name, values } => {
                set_private(state, state.find_object(Kind::Resource, name)?, values, table)?
            }
        }])
    }

    /// The object that has to settle before the next command. Only a move, and the online and offline of a resource, wait.
    #[must_use]
    pub fn wait_target(&self, state: &ClusterState) -> Option<ChangeTarget> {
        if let Self::MoveGroup { name, .. } = self {
            return lookup::group(state, name).ok().map(|group| ChangeTarget::Group(group.id));
        }
        let (Self::OnlineResource { name } | Self::OfflineResource { name }) = self else { return None };
        lookup::resource(state, name).ok().map(|resource| ChangeTarget::Resource(resource.id))
    }

    /// The name that it gives to a group or a resource.
    #[must_use]
    pub fn new_name(&self) -> Option<(Kind, &str)> {
        if let Self::CreateGroup { name } = self {
            return Some((Kind::Group, name));
        }
        if let Self::CreateResource { name, .. } = self {
            return Some((Kind::Resource, name));
        }
        let Self::Rename { kind, new_name, .. } = self else { return None };
        Some((*kind, new_name))
    }

    /// The command for a POSIX shell.
    #[must_use]
    pub fn shell_line(&self) -> String {
        self.line(|word| match word.contains(['"', '\\', '$', '`', '!']) {
            true => format!("'{}'", word.replace('\'', "'\\''")),
            false => format!("\"{word}\""),
        })
    }

    /// The command as a line of a scenario.
    #[must_use]
    pub fn scenario_line(&self) -> String {
        self.line(quote_scenario_word)
    }

    fn line(&self, quote: impl Fn(&str) -> String) -> String {
        let is_plain = |word: &str| {
            let has_no_special = word.chars().all(|c| c.is_ascii_alphanumeric() || "_.:/@%+,=-".contains(c));
            has_no_special && !word.is_empty() && !word.starts_with('=')
        };
        let words = self.words().into_iter().map(|word| if is_plain(&word) { word } else { quote(&word) });
        format!("cluster {}", words.collect::<Vec<_>>().join(" "))
    }

    /// The arguments of the program `cluster`.
    #[must_use]
    pub fn words(&self) -> Vec<String> {
        let noun = |kind: &Kind| if *kind == Kind::Group { "group" } else { "resource" };
        let assign = |values: &Assignments| -> Vec<String> {
            values.iter().map(|(name, value)| format!("{name}={value}")).collect()
        };
        let option = |name: &str, value: &str| match value.starts_with('-') {
            true => vec![format!("{name}={value}")],
            false => vec![name.to_owned(), value.to_owned()],
        };
        let (none, wait) = (Vec::new, || vec!["--wait".to_owned()]);
        let (verb, name, arguments, options): ([&str; 2], &String, Vec<String>, Vec<String>) = match self {
            Self::CreateGroup { name } => (["group", "create"], name, none(), none()),
            Self::OnlineGroup { name, node } => {
                (["group", "online"], name, none(), node.iter().flat_map(|node| option("--node", node)).collect())
            }
            Self::MoveGroup { name, node } => (["group", "move"], name, vec![node.clone()], wait()),
            Self::SetPreferredOwners { group, nodes } => {
                let options = if nodes.is_empty() { vec!["--clear".to_owned()] } else { none() };
                (["group", "owners"], group, nodes.clone(), options)
            }
            Self::CreateResource { name, group, type_name, parameters, properties } => {
                let mut options = [option("--group", group), option("--type", type_name)].concat();
                options.extend(assign(parameters).iter().flat_map(|text| option("--param", text)));
                options.extend(assign(properties).iter().flat_map(|text| option("--property", text)));
                (["resource", "create"], name, none(), options)
            }
            Self::DeleteResource { name } => (["resource", "delete"], name, none(), none()),
            Self::OnlineResource { name } => (["resource", "online"], name, none(), wait()),
            Self::OfflineResource { name } => (["resource", "offline"], name, none(), wait()),
            Self::SetDependencies { resource, expression } => {
                (["resource", "depend"], resource, vec![expression.clone()], none())
            }
            Self::AddPossibleOwner { resource, node } => {
                (["resource", "add-owner"], resource, vec![node.clone()], none())
            }
            Self::RemovePossibleOwner { resource, node } => {
                (["resource", "remove-owner"], resource, vec![node.clone()], none())
            }
            Self::Rename { kind, name, new_name } => ([noun(kind), "rename"], name, vec![new_name.clone()], none()),
            Self::SetProperties { kind, name, values } => ([noun(kind), "properties"], name, assign(values), none()),
            Self::SetParameters { resource, values } => (["resource", "params"], resource, assign(values), none()),
        };
        let (verb, arguments) = (verb.map(str::to_owned).to_vec(), [vec![name.clone()], arguments].concat());
        match arguments.iter().any(|argument| argument.starts_with('-')) {
            true => [verb, options, vec!["--".to_owned()], arguments].concat(),
            false => [verb, arguments, options].concat(),
        }
    }

    /// The reverse of [`AdminCommand::words`]; `None` for any other command, and for an option that it does not take.
    #[must_use]
    pub fn from_words(words: &[String]) -> Option<AdminCommand> {
        let (arguments, mut options) = split_options(words)?;
        let mut take = |wanted: &str| -> Vec<String> {
            let values =
                options.iter().filter(|(name, _)| *name == wanted).map(|(_, value)| (*value).to_owned()).collect();
            options.retain(|(name, _)| *name != wanted);
            values
        };
        let [noun, verb, name, rest @ ..] = arguments.as_slice() else { return None };
        let (name, rest) = ((*name).to_owned(), rest.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>());
        let kind = if *noun == "group" { Kind::Group } else { Kind::Resource };
        if matches!((*noun, *verb), ("group", "move") | ("resource", "online" | "offline")) {
            take("--wait");
        }
        let command = match (*noun, *verb, rest.as_slice()) {
            ("group", "create", []) => Self::CreateGroup { name },
            ("group", "online", []) => Self::OnlineGroup { name, node: take("--node").pop() },
            ("group", "move", [node]) => Self::MoveGroup { name, node: node.clone() },
            ("group", "owners", []) => {
                take("--clear").pop().map(|_| Self::SetPreferredOwners { group: name, nodes: Vec::new() })?
            }
            ("group", "owners", nodes) => Self::SetPreferredOwners { group: name, nodes: nodes.to_vec() },
            ("resource", "create", []) => Self::CreateResource {
                name,
                group: take("--group").pop()?,
                type_name: take("--type").pop()?,
                parameters: parse_assignments(&take("--param"))?,
                properties: parse_assignments(&take("--property"))?,
            },
            ("resource", "delete", []) => Self::DeleteResource { name },
            ("resource", "online", []) => Self::OnlineResource { name },
            ("resource", "offline", []) => Self::OfflineResource { name },
            ("resource", "depend", [expression]) => {
                Self::SetDependencies { resource: name, expression: expression.clone() }
            }
            ("resource", "add-owner", [node]) => Self::AddPossibleOwner { resource: name, node: node.clone() },
            ("resource", "remove-owner", [node]) => Self::RemovePossibleOwner { resource: name, node: node.clone() },
            ("group" | "resource", "rename", [new_name]) => Self::Rename { kind, name, new_name: new_name.clone() },
            ("group" | "resource", "properties", values @ [_, ..]) => {
                Self::SetProperties { kind, name, values: parse_assignments(values)? }
            }
            ("resource", "params", values @ [_, ..]) => {
                Self::SetParameters { resource: name, values: parse_assignments(values)? }
            }
            _ => return None,
        };
        options.is_empty().then_some(command)
    }
}

/// Assignments as the REST API takes private properties: text, or null to reset.
#[must_use]
pub fn assignments_to_json(values: &Assignments) -> JsonProperties {
    let json = |text: &str| if text.is_empty() { Json::Null } else { Json::from(text) };
    values.iter().map(|(name, text)| (name.clone(), json(text))).collect()
}

/// Options by name, with their values.
type Options<'a> = Vec<(&'a str, &'a str)>;

/// Separates arguments and options. `None` if an option lacks its value.
fn split_options(words: &[String]) -> Option<(Vec<&str>, Options<'_>)> {
    let (mut arguments, mut options) = (Vec::new(), Vec::new());
    let mut words = words.iter().map(String::as_str);
    while let Some(word) = words.next() {
        match word.split_once('=') {
            _ if word == "--" => arguments.extend(words.by_ref()),
            _ if !word.starts_with("--") => arguments.push(word),
            Some(option) => options.push(option),
            None if SWITCHES.contains(&word) => options.push((word, "")),
            None => options.push((word, words.next()?)),
        }
    }
    Some((arguments, options))
}

fn parse_assignments(words: &[String]) -> Option<Assignments> {
    words.iter().map(|word| word.split_once('=').map(|(name, value)| (name.to_owned(), value.to_owned()))).collect()
}

fn typed_value(name: &str, kind: ValueType, text: &str) -> Result<Option<Value>, Refusal> {
    (!text.is_empty()).then(|| from_json_lenient(name, kind, &Json::from(text))).transpose()
}

fn set_common(object: Object, values: &Assignments) -> Result<Operation, Refusal> {
    let convert = |(name, text): &(String, String)| {
        let property = properties::check(object.kind(), name, None)?;
        Ok((property.name.to_owned(), typed_value(property.name, property.kind, text)?))
    };
    let values = values.iter().map(convert).collect::<Result<_, Refusal>>()?;
    Ok(Operation::SetProperties { object, values })
}

fn set_private(
    state: &ClusterState,
    object: Object,
    values: &Assignments,
    table: &[FieldView],
) -> Result<Operation, Refusal> {
    let convert = |(name, text): &(String, String)| {
        let field = table.iter().find(|field| cluster_api::names::same(&field.name, name));
        let declared = field.and_then(|field| parse_type_name(&field.kind).ok());
        let stored = state.hive.value(&object.parameters_key(), name).map(|value| value.kind);
        Ok((name.clone(), typed_value(name, declared.or(stored).unwrap_or(ValueType::SZ), text)?))
    };
    let values = values.iter().map(convert).collect::<Result<_, Refusal>>()?;
    Ok(Operation::SetPrivate { object, values })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_read_back_and_nothing_is_ignored() {
        let parse = |line: &str| AdminCommand::from_words(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        for line in [
            "group online Files --node n2",
            "group move Files n2 --wait",
            "group owners Files --clear",
            "group rename -- -old new",
            "resource create IP --group=-g --type T --param A=b=c --property D=",
            "resource params IP A=1 B=",
        ] {
            assert_eq!(parse(line).map(|command| command.words().join(" ")).as_deref(), Some(line));
        }
        for line in ["group owners Files", "group create Files --force x", "group online Files --wait", "node pause n1"]
        {
            assert_eq!(parse(line), None, "{line}");
        }
    }

    #[test]
    fn lines_are_quoted_for_their_reader() {
        let values = vec![("CommandLine".to_owned(), r#"sh -c "echo it's $HOME""#.to_owned())];
        let command = AdminCommand::SetParameters { resource: "My App".to_owned(), values };
        assert_eq!(
            command.shell_line(),
            r#"cluster resource params "My App" 'CommandLine=sh -c "echo it'\''s $HOME"'"#
        );
        assert_eq!(
            command.scenario_line(),
            r#"cluster resource params "My App" "CommandLine=sh -c ""echo it's $HOME""""#
        );
    }
}
