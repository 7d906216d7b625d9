//! Explains Wolfden's own words on each help page that uses them, as `docs/concepts/glossary.md`
//! defines them.

use clap::Command;

const GLOSSARY: &str = include_str!("../../../docs/concepts/glossary.md");

/// The glossary entries to explain, each with the word forms to look for. The help either does not
/// use the other entries or uses them in their everyday sense.
const TERMS: &[(&str, &[&str])] = &[
    ("counterexample", &["counterexample"]),
    ("fenced", &["fence", "fenced"]),
    ("incident", &["incident", "incidents"]),
    ("invariant", &["invariant", "invariants"]),
    ("lab", &["lab", "labs"]),
    ("scenario", &["scenario", "scenarios"]),
    ("seed", &["seed", "seeds"]),
    ("storm", &["storm", "storms"]),
    ("study", &["study", "studies"]),
];

/// Adds the definitions to the page of this command and to those below it, above their examples.
pub(super) fn with_definitions(mut command: Command) -> Command {
    let names: Vec<String> =
        command.get_subcommands().map(|verb| verb.get_name().to_owned()).collect();
    for name in names {
        command = command.mut_subcommand(name, with_definitions);
    }

    let text = page_text(&command).to_lowercase();
    let words: Vec<&str> = text.split(|character: char| !character.is_alphabetic()).collect();
    let used = TERMS.iter().filter(|(_, forms)| forms.iter().any(|form| words.contains(form)));
    let lines: String =
        used.filter_map(|(term, _)| Some(format!("  {term}: {}\n", definition(term)?))).collect();
    if lines.is_empty() {
        return command;
    }

    let examples = command.get_after_help().map(ToString::to_string).unwrap_or_default();
    command.after_help(format!("Terms:\n{lines}\n{examples}"))
}

/// What a page says about its command, its options and its subcommands.
fn page_text(command: &Command) -> String {
    let options = command.get_arguments().filter(|option| !option.is_hide_set());
    let verbs = command.get_subcommands().filter(|verb| !verb.is_hide_set());
    let mut texts = vec![command.get_long_about().or(command.get_about())];
    texts.extend(options.map(|option| option.get_long_help().or(option.get_help())));
    texts.extend(verbs.map(Command::get_about));
    texts.into_iter().flatten().map(|text| format!("{text}\n")).collect()
}

/// The glossary's definition of `term`, without a trailing link.
fn definition(term: &str) -> Option<&'static str> {
    let row = GLOSSARY
        .lines()
        .find_map(|line| line.strip_prefix("| ")?.strip_prefix(term)?.strip_prefix(" | "))?;
    Some(row.split(" (see [").next()?.trim_end_matches([' ', '|', '.']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_term_is_in_the_glossary() {
        for (term, _) in TERMS {
            assert!(definition(term).is_some_and(|text| !text.contains(['[', '*', '|'])), "{term}");
        }
    }

    #[test]
    fn page_explains_the_words_that_it_uses_and_no_others() {
        let grammar = crate::help_examples::grammar();
        let explained = |path: &[&str]| -> Vec<&str> {
            let command = path
                .iter()
                .fold(&grammar, |command, name| command.find_subcommand(name).expect("a command"));
            let text = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            TERMS
                .iter()
                .map(|(term, _)| *term)
                .filter(|term| text.contains(&format!("\n  {term}: ")))
                .collect()
        };
        assert_eq!(explained(&[]), ["incident", "lab", "scenario", "seed", "storm"]);
        assert!(
            explained(&["sim"]).contains(&"invariant")
                && explained(&["arbitration", "test"]).contains(&"counterexample")
        );
        assert!(explained(&["group", "move"]).is_empty());
    }
}
