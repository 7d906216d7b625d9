//! Enumerations, numbers and names of the cluster API, as C headers, and as the list that the test
//! of the headers compares.
//!
//! A row is an enumeration (`enum`), an enumerator (`of` is its enumeration), a `number` or a
//! `text`.

use super::{Rows, push_line};

const NAME: usize = 0;
const KIND: usize = 1;
const VALUE: usize = 2;
const CHECKED_IN: usize = 3;
const MEANING: usize = 4;

/// Maximum line width of a generated file.
const WIDTH: usize = 118;

/// The enumeration of control codes without an object; it goes into the header of the other control
/// codes.
const PLAIN_CODES: &str = "CLCTL_CODES";

/// Wraps declarations in a header comment and an include guard.
pub(super) fn header(guard: &str, summary: &str, table: &str, body: &str) -> String {
    format!(
        "/* {summary}\n * Made from docs/reference/data/{table} by `cargo xtask codegen`. */\n\
         #ifndef WOLFDEN_{guard}_H\n#define WOLFDEN_{guard}_H\n\n{body}\n#endif\n"
    )
}

fn constants_header(guard: &str, summary: &str, body: &str) -> String {
    header(guard, summary, "header-constants.csv", body)
}

/// `clusapi_enums.h`: all enumerations except those of notification ports.
pub(super) fn enums(rows: &Rows) -> String {
    let body = enumerations(rows, |name| name != PLAIN_CODES && !is_notification_enum(name));
    constants_header("CLUSAPI_ENUMS", "Enumerations of the cluster API.", &body)
}

/// `clusapi_filters.h`.
pub(super) fn filters(rows: &Rows) -> String {
    let body = enumerations(rows, is_notification_enum);
    constants_header(
        "CLUSAPI_FILTERS",
        "What notification ports tell: filters and object types.",
        &body,
    )
}

fn is_notification_enum(name: &str) -> bool {
    name.starts_with("CLUSTER_CHANGE") || name.contains("OBJECT_TYPE")
}

/// `clusapi_numbers.h`.
pub(super) fn numbers(rows: &Rows) -> String {
    let mut body = String::new();
    for row in rows.iter().filter(|row| row[KIND] == "number") {
        let meaning = if row[MEANING].is_empty() {
            String::new()
        } else {
            format!(" /* {} */", row[MEANING])
        };
        push_line(&mut body, format_args!("#define {} {}{meaning}", row[NAME], row[VALUE]));
    }
    constants_header(
        "CLUSAPI_NUMBERS",
        "Numbers of the cluster API without a type of their own.",
        &body,
    )
}

/// `clusapi_names.h`.
pub(super) fn names(rows: &Rows) -> String {
    let mut body = String::new();
    for row in rows.iter().filter(|row| row[KIND] == "text") {
        push_line(&mut body, format_args!("#define {} CLUS_TEXT(\"{}\")", row[NAME], row[VALUE]));
    }
    let summary = "Names of keys, values, properties and resource types in the cluster registry.";
    constants_header("CLUSAPI_NAMES", summary, &body)
}

/// Renders the C enum of the control codes that have no object part.
pub(super) fn plain_codes(rows: &Rows) -> String {
    enumerations(rows, |name| name == PLAIN_CODES)
}

fn enumerations(rows: &Rows, is_wanted: impl Fn(&str) -> bool) -> String {
    let wanted = rows.iter().filter(|row| row[KIND] == "enum" && is_wanted(&row[NAME]));
    let all = wanted.map(|row| {
        let members = rows.iter().filter(|member| member[KIND] == row[NAME]);
        let members = members
            .map(|member| [&member[NAME], &member[VALUE], &member[MEANING]].map(String::as_str));
        enumeration(&row[NAME], &row[MEANING], &members.collect::<Vec<_>>())
    });
    all.collect::<Vec<_>>().join("\n")
}

/// Renders a C enum from names, values and descriptions. Enumerators with a description get a line
/// each; the others share lines.
pub(super) fn enumeration(name: &str, meaning: &str, members: &[[&str; 3]]) -> String {
    // Values beyond the range of an int are a C extension.
    let is_wide = |value: &str| {
        let number = value.strip_prefix("0x").and_then(|hex| u64::from_str_radix(hex, 16).ok());
        number.is_some_and(|number| number > 0x7FFF_FFFF)
    };
    let extension =
        if members.iter().any(|[_, value, _]| is_wide(value)) { "__extension__ " } else { "" };
    let mut text = format!("/* {meaning} */\n{extension}typedef enum {name} {{\n");

    let mut line = LineWrapper::default();
    for (index, [name, value, meaning]) in members.iter().enumerate() {
        let comma = if index + 1 == members.len() { "" } else { "," };
        let item = format!("{name} = {value}{comma}");
        if meaning.is_empty() {
            line.push(&mut text, &item);
        } else {
            line.flush(&mut text);
            push_line(&mut text, format_args!("    {item} /* {meaning} */"));
        }
    }
    line.flush(&mut text);
    push_line(&mut text, format_args!("}} {name};"));
    text
}

/// Collects items on one line, and wraps at [`WIDTH`].
#[derive(Default)]
struct LineWrapper(String);

impl LineWrapper {
    fn push(&mut self, text: &mut String, item: &str) {
        if self.0.len() + 1 + item.len() > WIDTH {
            self.flush(text);
        }
        self.0.push_str(if self.0.is_empty() { "    " } else { " " });
        self.0.push_str(item);
    }

    fn flush(&mut self, text: &mut String) {
        if !self.0.is_empty() {
            push_line(text, format_args!("{}", self.0));
            self.0.clear();
        }
    }
}

/// Renders the list for the header test: names that the published bindings have, for a macro that
/// looks them up there, and the others with their values.
pub(super) fn render_test_list(rows: &Rows, is_text: bool) -> String {
    let (macro_name, kind) = if is_text { ("texts", "&str") } else { ("numbers", "u64") };
    let mut text = format!(
        "//! The {macro_name} of the headers. Made from docs/reference/data/header-constants.csv \
         by `cargo xtask codegen`.\n\n\
         {macro_name}! {{\n"
    );

    let is_compared = |row: &&Vec<String>| row[KIND] != "enum" && (row[KIND] == "text") == is_text;
    let (in_bindings, newer): (Vec<_>, Vec<_>) =
        rows.iter().filter(is_compared).partition(|row| row[CHECKED_IN] == "windows-sys");
    let mut line = LineWrapper::default();
    for row in in_bindings {
        line.push(&mut text, &row[NAME]);
    }
    line.flush(&mut text);

    text.push_str(
        "}\n\n/// Younger than the bindings: as the headers of the SDK have them.\n\
         #[rustfmt::skip]\n",
    );
    push_line(&mut text, format_args!("pub(super) const YOUNGER: &[(&str, {kind})] = &["));
    for row in newer {
        let value = if is_text { format!("\"{}\"", row[VALUE]) } else { row[VALUE].clone() };
        line.push(&mut text, &format!("(\"{}\", {value}),", row[NAME]));
    }
    line.flush(&mut text);
    text.push_str("];\n");
    text
}
