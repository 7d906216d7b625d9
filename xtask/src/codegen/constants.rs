//! Enumerations, numbers and names of the cluster API, as C headers, and as the list that the test of the headers compares.
//!
//! A row is an enumeration (`enum`), an enumerator (`of` is its enumeration), a `number` or a `text`.

use super::{Rows, put};

const NAME: usize = 0;
const OF: usize = 1;
const VALUE: usize = 2;
const CHECKED_IN: usize = 3;
const MEANING: usize = 4;

/// The longest line of a generated file.
const WIDTH: usize = 118;

/// The codes without an object; they stand with the others.
const PLAIN_CODES: &str = "CLCTL_CODES";

/// A header around its declarations.
pub(super) fn header(guard: &str, says: &str, table: &str, body: &str) -> String {
    format!(
        "/* {says}\n * Made from docs/reference/data/{table} by `cargo xtask codegen`. */\n\
         #ifndef WOLFDEN_{guard}_H\n#define WOLFDEN_{guard}_H\n\n{body}\n#endif\n"
    )
}

fn constants_header(guard: &str, says: &str, body: &str) -> String {
    header(guard, says, "header-constants.csv", body)
}

/// `clusapi_enums.h`: all but what notification ports tell.
pub(super) fn enums(rows: &Rows) -> String {
    let body = enumerations(rows, |name| name != PLAIN_CODES && !is_of_ports(name));
    constants_header("CLUSAPI_ENUMS", "Enumerations of the cluster API.", &body)
}

/// `clusapi_filters.h`.
pub(super) fn filters(rows: &Rows) -> String {
    let body = enumerations(rows, is_of_ports);
    constants_header("CLUSAPI_FILTERS", "What notification ports tell: filters and object types.", &body)
}

fn is_of_ports(name: &str) -> bool {
    name.starts_with("CLUSTER_CHANGE") || name.contains("OBJECT_TYPE")
}

/// `clusapi_numbers.h`.
pub(super) fn numbers(rows: &Rows) -> String {
    let mut body = String::new();
    for row in rows.iter().filter(|row| row[OF] == "number") {
        let meaning = if row[MEANING].is_empty() { String::new() } else { format!(" /* {} */", row[MEANING]) };
        put(&mut body, format_args!("#define {} {}{meaning}", row[NAME], row[VALUE]));
    }
    constants_header("CLUSAPI_NUMBERS", "Numbers of the cluster API without a type of their own.", &body)
}

/// `clusapi_names.h`.
pub(super) fn names(rows: &Rows) -> String {
    let mut body = String::new();
    for row in rows.iter().filter(|row| row[OF] == "text") {
        put(&mut body, format_args!("#define {} CLUS_TEXT(\"{}\")", row[NAME], row[VALUE]));
    }
    let says = "Names of keys, values, properties and resource types in the cluster registry.";
    constants_header("CLUSAPI_NAMES", says, &body)
}

/// The enumeration of the codes without an object.
pub(super) fn plain_codes(rows: &Rows) -> String {
    enumerations(rows, |name| name == PLAIN_CODES)
}

fn enumerations(rows: &Rows, is_wanted: impl Fn(&str) -> bool) -> String {
    let wanted = rows.iter().filter(|row| row[OF] == "enum" && is_wanted(&row[NAME]));
    let all = wanted.map(|row| {
        let members = rows.iter().filter(|member| member[OF] == row[NAME]);
        let members = members.map(|member| [&member[NAME], &member[VALUE], &member[MEANING]].map(String::as_str));
        enumeration(&row[NAME], &row[MEANING], &members.collect::<Vec<_>>())
    });
    all.collect::<Vec<_>>().join("\n")
}

/// An enumeration of names, values and meanings: enumerators with a meaning on lines of their own, the others side by side.
pub(super) fn enumeration(name: &str, meaning: &str, members: &[[&str; 3]]) -> String {
    // Numbers above those of an int are an extension of C.
    let is_wide = |value: &str| {
        let number = value.strip_prefix("0x").and_then(|hex| u64::from_str_radix(hex, 16).ok());
        number.is_some_and(|number| number > 0x7FFF_FFFF)
    };
    let extension = if members.iter().any(|[_, value, _]| is_wide(value)) { "__extension__ " } else { "" };
    let mut text = format!("/* {meaning} */\n{extension}typedef enum {name} {{\n");
    let mut line = Line::default();
    for (place, [name, value, meaning]) in members.iter().enumerate() {
        let comma = if place + 1 == members.len() { "" } else { "," };
        let words = format!("{name} = {value}{comma}");
        if meaning.is_empty() {
            line.add(&mut text, &words);
        } else {
            line.end(&mut text);
            put(&mut text, format_args!("    {words} /* {meaning} */"));
        }
    }
    line.end(&mut text);
    put(&mut text, format_args!("}} {name};"));
    text
}

/// Words side by side, as many as a line takes.
#[derive(Default)]
struct Line(String);

impl Line {
    fn add(&mut self, text: &mut String, words: &str) {
        if self.0.len() + 1 + words.len() > WIDTH {
            self.end(text);
        }
        self.0.push_str(if self.0.is_empty() { "    " } else { " " });
        self.0.push_str(words);
    }

    fn end(&mut self, text: &mut String) {
        if !self.0.is_empty() {
            put(text, format_args!("{}", self.0));
            self.0.clear();
        }
    }
}

/// A list for the test of the headers: names that the published bindings have, for a macro that looks them up there, and the
/// others with their values.
pub(super) fn compared(rows: &Rows, is_text: bool) -> String {
    let (what, kind) = if is_text { ("texts", "&str") } else { ("numbers", "u64") };
    let mut text = format!(
        "//! The {what} of the headers. Made from docs/reference/data/header-constants.csv by `cargo xtask codegen`.\n\n\
         {what}! {{\n"
    );
    let is_compared = |row: &&Vec<String>| row[OF] != "enum" && (row[OF] == "text") == is_text;
    let (known, younger): (Vec<_>, Vec<_>) =
        rows.iter().filter(is_compared).partition(|row| row[CHECKED_IN] == "windows-sys");
    let mut line = Line::default();
    known.iter().for_each(|row| line.add(&mut text, &row[NAME]));
    line.end(&mut text);
    text.push_str("}\n\n/// Younger than the bindings: as the headers of the SDK have them.\n#[rustfmt::skip]\n");
    put(&mut text, format_args!("pub(super) const YOUNGER: &[(&str, {kind})] = &["));
    for row in younger {
        let value = if is_text { format!("\"{}\"", row[VALUE]) } else { row[VALUE].clone() };
        line.add(&mut text, &format!("(\"{}\", {value}),", row[NAME]));
    }
    line.end(&mut text);
    text.push_str("];\n");
    text
}
