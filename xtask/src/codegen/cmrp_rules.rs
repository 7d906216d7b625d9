//! `docs/reference/cmrp-rules.md`, from `cmrp-rules.csv`.

use anyhow::{Result, bail};

use super::{Rows, push_line};

const INTRODUCTION: &str = "\
# MS-CMRP rules

<!-- Generated from data/cmrp-rules.csv by `cargo xtask codegen`. -->

This page compares Wolfden with version 3 of the MS-CMRP protocol. For each implemented method, it lists the rules that
specify a state or an error code. It omits rules for individual control codes (section 3.1.4.3). It also omits an
error code if the specification does not say when that code is returned.

The cluster state machine enforces the rules, so clusapi, REST, the command line and scenarios return the same codes,
with two exceptions. First, MS-CMRP returns error 70 instead of 5925 when there is no quorum. Second, the protocol no
longer supports the method that sets the network priority order.

The [rule table](data/cmrp-rules.csv) defines a test for each applicable rule. The tests use a three-node cluster and a
group with two resources, one of which depends on the other.
";

pub(super) fn render_page(rows: &Rows) -> Result<String> {
    let mut agreeing = String::new();
    let mut differing = String::new();
    let mut impossible = String::new();
    for row in rows {
        let [method, section, condition, outcome, verdict, wolfden, reason, _check] = &row[..]
        else {
            bail!("a row of cmrp-rules.csv does not have eight cells: {row:?}");
        };
        let rule = format!("| {section} | {method} | {condition} | `{outcome}` |");
        match verdict.as_str() {
            "agrees" => push_line(&mut agreeing, format_args!("{rule}")),
            "differs" => push_line(&mut differing, format_args!("{rule} `{wolfden}` | {reason} |")),
            "cannot arise" => push_line(&mut impossible, format_args!("{rule} {reason} |")),
            other => bail!("'{other}' in cmrp-rules.csv is not agrees, differs or cannot arise"),
        }
    }

    let mut text = String::from(INTRODUCTION);
    for (heading, more_columns, table) in [
        ("Where Wolfden differs", &["Wolfden", "Reason"][..], differing),
        ("Rules that do not apply", &["Reason"], impossible),
        ("Where Wolfden agrees", &[], agreeing),
    ] {
        let columns = [&["Section", "Method", "Condition", "MS-CMRP"], more_columns].concat();
        push_line(
            &mut text,
            format_args!("\n## {heading}\n\nThis section lists {} rules.\n", table.lines().count()),
        );
        push_line(
            &mut text,
            format_args!("| {} |\n|{}", columns.join(" | "), "---|".repeat(columns.len())),
        );
        text.push_str(&table);
    }
    Ok(text)
}
