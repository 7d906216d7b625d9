//! References in private properties, for values that differ from one run to the next. A lab, a
//! resource test and the verifier each fill them in with values of their own.

use std::fmt;

use wolfden_api::built_in_types::{self, Class};
use wolfden_api::names::same;
use wolfden_api::property_text;
use wolfden_api::rpc::Kind;

use crate::{Document, Group, Problem, ProblemSubject, Resource, Setting, Settings};

/// The first word of each kind of reference, and how the reference is written.
const FORMS: [(&str, &str); 7] = [
    ("lab", "[[lab folder]]"),
    ("library", "[[library folder]]"),
    ("cluster", "[[cluster program]]"),
    ("example", "[[example library]]"),
    ("free", "[[free port NUMBER]]"),
    ("disk", "[[disk NAME]]"),
    ("address", "[[address NAME]]"),
];

/// Text in double brackets that stands for a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reference<'a> {
    /// `[[lab folder]]`
    LabFolder,
    /// `[[library folder]]`: the folder into which the library of the resource's type was built.
    LibraryFolder,
    /// `[[cluster program]]`: the `cluster` executable.
    ClusterProgram,
    /// `[[example library]]`: the library of the example resource type.
    ExampleLibrary,
    /// `[[free port N]]`: a TCP port that is free. A lab prefers N.
    FreePort(u16),
    /// `[[disk NAME]]`: the path of a Physical Disk resource, on whichever node owns it.
    Disk(&'a str),
    /// `[[address NAME]]`: the address at which programs reach an IP Address resource.
    Address(&'a str),
}

/// Where a text is in a document, which decides the references that it can have.
#[derive(Clone, Copy)]
enum Place<'a> {
    /// A private property of a resource.
    Resource(&'a Group, &'a Resource),
    /// A library, or any other private value. It can refer only to the paths of a lab.
    Private,
    /// Nothing is filled in here.
    Literal,
}

/// A text of a document.
struct Text<'a> {
    subject: ProblemSubject,
    /// The name of its property or key.
    name: &'a str,
    value: &'a str,
    place: Place<'a>,
}

impl<'a> Reference<'a> {
    /// `text` is what is between the brackets.
    fn parse(text: &'a str) -> Option<Reference<'a>> {
        match text.split_once(' ')? {
            ("lab", "folder") => Some(Reference::LabFolder),
            ("library", "folder") => Some(Reference::LibraryFolder),
            ("cluster", "program") => Some(Reference::ClusterProgram),
            ("example", "library") => Some(Reference::ExampleLibrary),
            ("free", rest) => rest.strip_prefix("port ")?.parse().ok().map(Reference::FreePort),
            ("disk", name) => Some(Reference::Disk(name)),
            ("address", name) => Some(Reference::Address(name)),
            _ => None,
        }
    }

    /// Whether it has one value in a whole lab.
    #[must_use]
    pub fn is_lab_path(self) -> bool {
        matches!(self, Reference::LabFolder | Reference::ClusterProgram | Reference::ExampleLibrary)
    }
}

impl fmt::Display for Reference<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Reference::LabFolder => f.write_str("[[lab folder]]"),
            Reference::LibraryFolder => f.write_str("[[library folder]]"),
            Reference::ClusterProgram => f.write_str("[[cluster program]]"),
            Reference::ExampleLibrary => f.write_str("[[example library]]"),
            Reference::FreePort(wanted) => write!(f, "[[free port {wanted}]]"),
            Reference::Disk(name) => write!(f, "[[disk {name}]]"),
            Reference::Address(name) => write!(f, "[[address {name}]]"),
        }
    }
}

impl Setting {
    /// The references in its texts.
    #[must_use]
    pub fn references(&self) -> Vec<Reference<'_>> {
        self.strings()
            .iter()
            .flat_map(|text| bracketed(text))
            .filter_map(Reference::parse)
            .collect()
    }

    /// Replaces each reference for which `value_of` returns a value. `name` is the name of the
    /// property. A setting that consists only of a port becomes a number.
    pub fn fill_references(
        &mut self,
        name: &str,
        mut value_of: impl FnMut(Reference<'_>) -> Option<String>,
    ) {
        let is_port = matches!(self.references()[..], [Reference::FreePort(_)]);
        self.replace_texts(name, |text| fill(text, &mut value_of));
        if is_port
            && let Setting::Text(text) = self
            && let Ok(port) = text.parse()
        {
            *self = Setting::Number(port);
        }
    }

    /// Passes its texts through [`property_text::replace`]. `name` is the name of the property.
    pub fn replace_texts(&mut self, name: &str, mut change: impl FnMut(&str) -> String) {
        for text in self.strings_mut() {
            *text = property_text::replace(name, text, &mut change);
        }
    }
}

impl Document {
    /// Changes every text that may contain a path: the libraries and all private values. `change`
    /// gets the words of a command line one at a time.
    pub fn replace_texts(&mut self, mut change: impl FnMut(&str) -> String) {
        let mut all = vec![&mut self.cluster.parameters];
        all.extend(self.nodes.iter_mut().map(|node| &mut node.parameters));
        all.extend(self.networks.iter_mut().map(|network| &mut network.parameters));
        for item in &mut self.resource_types {
            item.library = change(&item.library);
            all.push(&mut item.parameters);
        }
        for group in &mut self.groups {
            all.push(&mut group.parameters);
            for resource in &mut group.resources {
                all.push(&mut resource.parameters);
                all.extend(resource.keys.values_mut());
            }
        }

        for (name, setting) in all.into_iter().flatten() {
            setting.replace_texts(name, &mut change);
        }
    }

    /// A problem for each reference that is left. `reason` says why it has no value.
    #[must_use]
    pub fn unfilled_references(&self, reason: &str) -> Vec<Problem> {
        let mut problems = Vec::new();
        for Text { subject, name, value, .. } in self.texts() {
            for reference in bracketed(value).filter_map(Reference::parse) {
                let reason = format!("{name}: {reference} has no value; {reason}");
                problems.push(Problem::new(subject.clone(), reason).at(name));
            }
        }
        problems
    }

    /// A problem for each disk or address that a resource refers to, but does not depend on. The
    /// cluster may start such a resource before the disk or address is online, and stop it after.
    #[must_use]
    pub fn missing_dependencies(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        for Text { subject, name, value, place } in self.texts() {
            let Place::Resource(group, resource) = place else { continue };
            for reference in bracketed(value).filter_map(Reference::parse) {
                let (Reference::Disk(used) | Reference::Address(used)) = reference else {
                    continue;
                };
                let providers = group.providers_of(resource);
                let is_provider = providers.iter().any(|provider| same(&provider.name, used));
                if is_provider || same(used, &resource.name) {
                    continue;
                }

                let reason = format!(
                    "{name}: it uses {reference}, but does not depend on '{used}', so it can start \
                     before '{used}' is online; add [{used}] to depends_on"
                );
                let problem = Problem::new(subject.clone(), reason).at(name);
                if !problems.contains(&problem) {
                    problems.push(problem);
                }
            }
        }
        problems
    }

    /// The texts that contain double brackets.
    fn texts<'a>(&'a self) -> Vec<Text<'a>> {
        let mut texts = Vec::new();
        let mut add = |subject: &ProblemSubject, name: &'a str, value: &'a str, place| {
            if value.contains("[[") {
                texts.push(Text { subject: subject.clone(), name, value, place });
            }
        };

        for item in &self.resource_types {
            let subject = ProblemSubject::object(Kind::ResourceType, &item.name);
            add(&subject, "library", &item.library, Place::Private);
        }
        if let Some(client) = &self.client {
            add(&ProblemSubject::Client, "command", &client.command, Place::Literal);
        }
        for (name, text) in self.lab.files.iter().chain(&self.lab.services) {
            add(&ProblemSubject::Lab, name, text, Place::Literal);
        }

        let mut add_all = |subject: &ProblemSubject, settings: &'a Settings, place| {
            for (name, setting) in settings {
                for value in setting.strings() {
                    add(subject, name, value, place);
                }
            }
        };
        for (item, properties, parameters) in self.settings_outside_resources() {
            let subject = ProblemSubject::from(item);
            add_all(&subject, properties, Place::Literal);
            add_all(&subject, parameters, Place::Private);
        }
        for (group, resource) in self.resources() {
            let subject = ProblemSubject::object(Kind::Resource, &resource.name);
            add_all(&subject, &resource.properties, Place::Literal);
            add_all(&subject, &resource.parameters, Place::Resource(group, resource));
            for settings in resource.keys.values() {
                add_all(&subject, settings, Place::Private);
            }
        }
        texts
    }
}

/// Splits a text at its first pair of double brackets: what is before, inside and after them.
fn split_at_brackets(text: &str) -> Option<(&str, &str, &str)> {
    let first_start = text.find("[[")?;
    let end = first_start + text[first_start..].find("]]")?;
    let start = text[..end].rfind("[[")?;
    Some((&text[..start], &text[start + 2..end], &text[end + 2..]))
}

/// What is inside each pair of double brackets.
pub(crate) fn bracketed(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let (_, inside, after) = split_at_brackets(text)?;
        text = after;
        Some(inside)
    })
}

/// Replaces each pair of double brackets for whose content `value_of` returns a value.
pub(crate) fn replace_bracketed(
    mut text: &str,
    mut value_of: impl FnMut(&str) -> Option<String>,
) -> String {
    let mut filled = String::new();
    while let Some((before, inside, after)) = split_at_brackets(text) {
        filled += before;
        filled += &value_of(inside).unwrap_or_else(|| format!("[[{inside}]]"));
        text = after;
    }
    filled + text
}

fn fill(text: &str, value_of: &mut impl FnMut(Reference<'_>) -> Option<String>) -> String {
    replace_bracketed(text, |inside| Reference::parse(inside).and_then(&mut *value_of))
}

/// The references that are misspelt or misplaced, or name something that their group lacks.
pub(crate) fn problems(document: &Document) -> Vec<Problem> {
    let mut problems = Vec::new();
    for Text { subject, name, value, place } in document.texts() {
        for inside in bracketed(value) {
            let reason = match Reference::parse(inside) {
                Some(reference) => check(document, reference, place).err(),
                None => {
                    // A shell's `[[ -d x ]]` begins with a space, and so has no keyword.
                    let keyword = inside.split(' ').next().unwrap_or_default();
                    let form = FORMS.iter().find(|(known, _)| same(known, keyword));
                    form.map(|(_, form)| format!("[[{inside}]] is not a reference; write {form}"))
                }
            };
            if let Some(reason) = reason {
                problems.push(Problem::new(subject.clone(), format!("{name}: {reason}")).at(name));
            }
        }
    }
    problems
}

/// Returns the reason if a reference cannot have a value in this place.
fn check(document: &Document, reference: Reference<'_>, place: Place<'_>) -> Result<(), String> {
    let (group, resource) = match place {
        Place::Resource(group, resource) => (group, resource),
        Place::Private if reference.is_lab_path() => return Ok(()),
        Place::Private | Place::Literal => {
            return Err(format!("{reference} is filled in only in a resource's parameters"));
        }
    };

    let sibling = |name| group.resources.iter().find(|other| same(&other.name, name));
    let is_disk = |other: &Resource| same(&other.type_name, built_in_types::PHYSICAL_DISK);
    let is_address =
        |other: &Resource| other.class() == Class::Address && other.text("Address").is_some();
    let mut types = document.resource_types.iter();
    match reference {
        Reference::Disk(name) if !sibling(name).is_some_and(is_disk) => {
            Err(format!("'{name}' is not a Physical Disk in the same group"))
        }
        Reference::Address(name) if !sibling(name).is_some_and(is_address) => {
            Err(format!("'{name}' is not an IP Address with a fixed Address in the same group"))
        }
        Reference::LibraryFolder
            if !types
                .any(|item| same(&item.name, &resource.type_name) && item.has_own_library()) =>
        {
            Err(format!("{reference} needs a type whose library is given as a path"))
        }
        Reference::LabFolder
        | Reference::LibraryFolder
        | Reference::ClusterProgram
        | Reference::ExampleLibrary
        | Reference::FreePort(_)
        | Reference::Disk(_)
        | Reference::Address(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reference_needs_a_direct_or_indirect_dependency() {
        let check = |depends_on: &str, expected: &[&str]| {
            let text = format!(
                r#"[[groups]]
                name = "G"
                resources = [
                    {{ name = "D", type = "Physical Disk" }},
                    {{ name = "IP", type = "IP Address", parameters.Address = "10.0.0.1" }},
                    {{ name = "Cache", type = "T", depends_on = "[D]" }},
                    {{ name = "R", type = "T", depends_on = "{depends_on}", parameters.A = "[[disk d]]:[[address IP]]" }},
                ]"#
            );
            let problems = Document::parse(&text).expect("it is valid").missing_dependencies();
            let advice: Vec<_> =
                problems.iter().filter_map(|problem| problem.reason.rsplit("; ").next()).collect();
            assert_eq!(advice, expected, "{depends_on}");
        };
        check("[D] and [IP]", &[]);
        check("[Cache] and [IP]", &[]);
        check("[IP]", &["add [d] to depends_on"]);
        check("[Cache]", &["add [IP] to depends_on"]);
    }

    #[test]
    fn known_references_are_filled_in_and_a_lone_port_becomes_a_number() {
        let check = |text: &str, expected: Setting| {
            let mut setting = Setting::Text(text.to_owned());
            setting.fill_references("Value", |reference| match reference {
                Reference::FreePort(wanted) => Some((wanted + 1).to_string()),
                Reference::Disk(name) => Some(format!("/{name}")),
                Reference::Address(_) => Some("::1".to_owned()),
                Reference::LabFolder
                | Reference::LibraryFolder
                | Reference::ClusterProgram
                | Reference::ExampleLibrary => None,
            });
            assert_eq!(setting, expected);
        };
        let text = |text: &str| Setting::Text(text.to_owned());

        check("-p [[free port 80]] -a :[[free port 90]]", text("-p 81 -a :91"));
        check("[[free port 80]]", Setting::Number(81));
        check("[[ -d [[disk My Disk]]/x ]]", text("[[ -d /My Disk/x ]]"));
        check("[[[address IP]]]:80", text("[::1]:80"));
        for unchanged in ["[[free port http]]", "[[lab folder]]/a", "[[disk A", "]] [[", "80"] {
            check(unchanged, text(unchanged));
        }
    }
}
