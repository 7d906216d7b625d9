//! `cargo xtask codegen`: generates code, headers and pages from the reference tables.
//!
//! After editing `docs/reference` or `tests/conformance`, run this and commit the result;
//! `./test.sh --full` fails while a file is stale.

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail};

use crate::workspace::root;

mod cmrp_rules;
mod conformance;
mod constants;
mod properties;
mod resource_types;
mod statements;

/// Objects with control codes, in numeric order: their name in the CSV, the name of the Rust table,
/// the heading in C.
const OBJECTS: [(&str, &str, &str); 9] = [
    ("resource", "RESOURCE", "Resources"),
    ("resource_type", "RESOURCE_TYPE", "Resource types"),
    ("group", "GROUP", "Groups"),
    ("node", "NODE", "Nodes"),
    ("network", "NETWORK", "Networks"),
    ("netinterface", "NETINTERFACE", "Network interfaces"),
    ("cluster", "CLUSTER", "The cluster"),
    ("groupset", "GROUPSET", "Group sets"),
    ("affinityrule", "AFFINITYRULE", "Affinity rules"),
];

/// A table of the reference: rows of cells, without the header.
type Rows = Vec<Vec<String>>;

/// Every generated file and its text.
fn generate(root: &Path) -> Result<Vec<(PathBuf, String)>> {
    let errors = read_csv(root, "errors.csv")?;
    let codes = read_csv(root, "control-codes.csv")?;
    let common = read_csv(root, "common-properties.csv")?;
    let common = properties::parse(&common)?;
    let types = read_csv(root, "resource-types.csv")?;
    let private = read_csv(root, "private-properties.csv")?;
    let constants = read_csv(root, "header-constants.csv")?;

    let files = [
        (
            "crates/clusres/src/types/simulated/table.rs",
            resource_types::render_table(&types, &private),
        ),
        ("crates/wolfden-api/src/built_in_types/table.rs", resource_types::render_built_in(&types)),
        (
            "crates/wolfden-api/src/codes/events.rs",
            render_events_rs(&read_csv(root, "events.csv")?),
        ),
        ("crates/wolfden-api/src/codes/win32.rs", render_errors_rs(&errors)),
        ("crates/wolfden-api/src/codes/control_table.rs", render_control_codes_rs(&codes)),
        ("crates/wolfden-engine/src/state/properties/table.rs", properties::render_table(&common)),
        ("crates/wolfden-engine/src/state/properties/common.rs", properties::render_names(&common)),
        (
            "docs/reference/cmrp-rules.md",
            cmrp_rules::render_page(&read_csv(root, "cmrp-rules.csv")?)?,
        ),
        ("docs/reference/conformance.md", conformance::render_page(root)?),
        ("docs/reference/properties.md", properties::render_page(&common)),
        ("resapi-sys-mock/include/clusapi_errors.h", render_errors_h(&errors)),
        ("resapi-sys-mock/include/clusapi_codes.h", render_control_codes_h(&codes, &constants)),
        ("resapi-sys-mock/include/clusapi_enums.h", constants::enums(&constants)),
        ("resapi-sys-mock/include/clusapi_filters.h", constants::filters(&constants)),
        ("resapi-sys-mock/include/clusapi_numbers.h", constants::numbers(&constants)),
        ("resapi-sys-mock/include/clusapi_names.h", constants::names(&constants)),
        (
            "resapi-sys-mock/tests/headers/numeric_constants.rs",
            constants::render_test_list(&constants, false),
        ),
        (
            "resapi-sys-mock/tests/headers/string_constants.rs",
            constants::render_test_list(&constants, true),
        ),
    ];
    Ok(files.into_iter().map(|(path, text)| (root.join(path), text)).collect())
}

/// The files whose committed text differs from the generated one, with the latter.
fn stale_files() -> Result<Vec<(PathBuf, String)>> {
    let mut files = generate(root())?;
    files.retain(|(path, text)| fs::read_to_string(path).ok().as_ref() != Some(text));
    Ok(files)
}

/// Rewrites the stale files and returns their paths.
pub(crate) fn write() -> Result<Vec<PathBuf>> {
    let write = |(path, text): (PathBuf, String)| {
        fs::write(&path, text).with_context(|| format!("cannot write {}", path.display()))?;
        Ok(path)
    };
    stale_files()?.into_iter().map(write).collect()
}

pub(crate) fn check() -> Result<()> {
    match stale_files()?.first() {
        Some((path, _)) => {
            bail!("{} is stale: run `cargo xtask codegen` and commit the result", path.display())
        }
        None => Ok(()),
    }
}

fn read_csv(root: &Path, name: &str) -> Result<Rows> {
    let path = root.join("docs/reference/data").join(name);
    let context = || format!("cannot read {}", path.display());
    let mut reader = csv::Reader::from_path(&path).with_context(context)?;
    let rows = reader.records().map(|row| row.map(|row| row.iter().map(str::to_owned).collect()));
    rows.collect::<Result<Rows, _>>().with_context(context)
}

fn render_errors_rs(rows: &Rows) -> String {
    const NAME: usize = 0;
    const VALUE: usize = 1;

    let mut text = String::from(
        "//! Win32 error numbers that a cluster speaks. Made from docs/reference/data/errors.csv \
         by `cargo xtask codegen`.\n\n\
         super::table! {\n    /// Name and number of every error of this module, in ascending \
         order.\n    ALL {\n",
    );
    for row in rows {
        push_line(&mut text, format_args!("        {} = {};", row[NAME], row[VALUE]));
    }
    text.push_str(
        "    }\n}\n\n/// Name of an error number, for logs and answers; `None` when this crate \
         does not know it.\n\
         pub fn name(code: u32) -> Option<&'static str> {\n    ALL.iter().find(|(_, value)| *value \
         == code).map(|(name, _)| *name)\n}\n",
    );
    text
}

fn render_events_rs(rows: &Rows) -> String {
    const ID: usize = 0;
    const SYMBOL: usize = 2;
    const PARAMETERS: usize = 4;

    let mut text = String::from(
        "//! Events of the source FailoverClustering. Made from docs/reference/data/events.csv by \
         `cargo xtask codegen`.\n\n\
         /// One event.\n#[derive(Clone, Copy, Debug, PartialEq, Eq)]\n\
         pub struct Event {\n    /// Its id.\n    pub id: u32,\n    /// Its symbol in the message \
         file.\n    pub symbol: &'static str,\n    /// What is inserted into its sentence, in \
         order.\n    pub parameters: &'static [&'static str],\n}\n\n\
         /// The event with an id.\n#[must_use]\n\
         pub fn find(id: u32) -> Option<&'static Event> {\n    ALL.iter().find(|event| event.id == \
         id)\n}\n\n\
         const fn row(id: u32, symbol: &'static str, parameters: &'static [&'static str]) -> Event \
         {\n    Event { id, symbol, parameters }\n}\n\n\
         /// All of them.\n#[rustfmt::skip]\npub const ALL: &[Event] = &[\n",
    );

    // Remarks in brackets are for readers of the table.
    let strip_remark = |cell: &str| cell.split(" (").next().unwrap_or_default().trim().to_owned();
    for row in rows {
        let parameters: Vec<String> = row[PARAMETERS]
            .split(';')
            .map(strip_remark)
            .filter(|name| name != "-" && !name.is_empty())
            .map(|name| format!("\"{name}\""))
            .collect();
        push_line(
            &mut text,
            format_args!(
                "    row({}, \"{}\", &[{}]),",
                row[ID],
                strip_remark(&row[SYMBOL]),
                parameters.join(", ")
            ),
        );
    }
    text.push_str("];\n\n");

    for row in rows {
        push_line(
            &mut text,
            format_args!(
                "/// Event {0}.\npub const {1}: u32 = {0};",
                row[ID],
                strip_remark(&row[SYMBOL])
            ),
        );
    }
    text
}

fn render_control_codes_rs(rows: &Rows) -> String {
    const NAME: usize = 0;
    const OBJECT: usize = 1;
    const VALUE: usize = 2;

    let mut text = String::from(
        "//! Control codes of every object. Made from docs/reference/data/control-codes.csv by \
         `cargo xtask codegen`.\n",
    );
    for (object, table, _) in OBJECTS {
        push_line(
            &mut text,
            format_args!(
                "\nsuper::table! {{\n    /// Codes of the object \"{object}\": name and number."
            ),
        );
        push_line(&mut text, format_args!("    {table} {{"));
        for row in rows.iter().filter(|row| row[OBJECT] == object) {
            push_line(&mut text, format_args!("        {} = {};", row[NAME], row[VALUE]));
        }
        text.push_str("    }\n}\n");
    }
    text
}

fn render_errors_h(rows: &Rows) -> String {
    const NAME: usize = 0;
    const VALUE: usize = 1;
    const CHECKED_IN: usize = 3;

    let mut text = String::from(
        "/* The error numbers that a resource DLL or a program of the cluster API meets.\n \
         * On Windows <winerror.h> of the SDK has the same names.\n \
         * Made from docs/reference/data/errors.csv by `cargo xtask codegen`. */\n\
         #ifndef WOLFDEN_CLUSAPI_ERRORS_H\n#define WOLFDEN_CLUSAPI_ERRORS_H\n\n#ifndef _WIN32\n",
    );

    // Every <winerror.h> defines the common error codes; only the newest versions define the rest.
    let is_in_all_toolchains = |row: &&Vec<String>| row[CHECKED_IN].contains("mingw");
    for row in rows.iter().filter(is_in_all_toolchains) {
        push_line(&mut text, format_args!("#define {} {}", row[NAME], row[VALUE]));
    }

    text.push_str("#endif\n\n/* Younger than the <winerror.h> of some toolchains. */\n");
    for row in rows.iter().filter(|row| !is_in_all_toolchains(row)) {
        push_line(
            &mut text,
            format_args!("#ifndef {0}\n#define {0} {1}\n#endif", row[NAME], row[VALUE]),
        );
    }
    text.push_str("\n#endif\n");
    text
}

fn render_control_codes_h(rows: &Rows, constants: &Rows) -> String {
    const NAME: usize = 0;
    const OBJECT: usize = 1;
    const VALUE: usize = 2;

    let mut text = constants::plain_codes(constants);
    for (object, table, heading) in OBJECTS {
        let codes = rows
            .iter()
            .filter(|row| row[OBJECT] == object)
            .map(|row| [row[NAME].as_str(), row[VALUE].as_str(), ""]);
        let name = format!("CLUSCTL_{table}_CODES");
        text.push('\n');
        text.push_str(&constants::enumeration(
            &name,
            &format!("{heading}."),
            &codes.collect::<Vec<_>>(),
        ));
    }

    text.push_str("\n#include \"clusapi_errors.h\"\n");
    constants::header("CLUSAPI_CODES", "Control codes of every object.", "control-codes.csv", &text)
}

fn push_line(text: &mut String, line: std::fmt::Arguments<'_>) {
    writeln!(text, "{line}").expect("writing to a String cannot fail");
}
