use super::*;

fn parse(line: &str) -> Result<CommandLine, CommandError> {
    CommandLine::parse(&line.split(' ').map(str::to_owned).collect::<Vec<_>>())
}

/// Every combination of the arguments of a command. Many are invalid.
fn all_lines(command: &clap::Command, prefix: &[String]) -> Vec<Vec<String>> {
    let mut lines = vec![prefix.to_vec()];
    for argument in command.get_arguments() {
        let option = argument.get_long().map(|name| format!("--{name}"));
        let value = match argument.get_possible_values().last() {
            Some(choice) => choice.get_name().to_owned(),
            None if ["group_type", "max_log_size"].contains(&argument.get_id().as_str()) => {
                "4".to_owned()
            }
            None if argument.get_id() == "value" => "2s".to_owned(),
            None => format!("{}=1", argument.get_id()),
        };
        let words: Vec<String> = option
            .into_iter()
            .chain(argument.get_action().takes_values().then_some(value))
            .collect();
        // Enough for every argument to appear with those that it requires.
        let short_lines = lines
            .iter()
            .filter(|line| line.iter().filter(|word| word.starts_with("--")).count() < 3);
        let longer: Vec<Vec<String>> =
            short_lines.map(|line| [&line[..], &words].concat()).collect();
        lines.extend(longer);
    }
    lines
}

#[test]
fn every_command_is_parsed_back_from_its_words() {
    let grammar = grammar();
    for noun in grammar.get_subcommands() {
        let name = noun.get_name().to_owned();
        let mut commands: Vec<_> = noun
            .get_subcommands()
            .map(|verb| (vec![name.clone(), verb.get_name().to_owned()], verb))
            .collect();
        if commands.is_empty() {
            commands.push((vec![name], noun));
        }

        for (prefix, command) in commands {
            let valid: Vec<CommandLine> = all_lines(command, &prefix)
                .iter()
                .filter_map(|line| CommandLine::parse(line).ok())
                .collect();
            assert!(!valid.is_empty(), "{prefix:?}");
            for line in valid {
                assert_eq!(CommandLine::parse(&line.words()).as_ref(), Ok(&line));
            }
        }
    }
}

#[test]
fn waits_and_leading_hyphens_are_kept() {
    for line in [
        "group move Files n2 --wait",
        "group move Files --wait 30",
        "group rename --wait -- -old new",
        "resource create IP --group=-g --type T --param A=b=c --property D=",
    ] {
        assert_eq!(parse(line).map(|parsed| parsed.words().join(" ")).as_deref(), Ok(line));
    }
}

#[test]
fn mistakes_get_a_suggestion_and_other_commands_a_reason() {
    for (line, expected) in [
        (
            "node pause n1 --drian",
            "unexpected argument '--drian' found; tip: a similar argument exists: '--drain'",
        ),
        ("group mvoe SQL", "'move'"),
        ("drain n1", "did you mean `cluster node drain`?"),
        ("node kill n1", "did you mean `cluster lab kill`?"),
        ("group", "add one of: create, delete"),
        ("group owners SQL", "it only shows information"),
        ("role list", "it only shows information"),
        ("dll build x.c", "it uses files or programs on your computer"),
    ] {
        let message = parse(line).expect_err(line).to_string();
        assert!(message.contains(expected) && !message.contains('\n'), "{line}: {message}");
    }
}

#[test]
fn lines_are_quoted_for_a_shell() {
    let values = [("CommandLine".to_owned(), r#"sh -c "echo it's $HOME""#.to_owned())];
    let command = CommandLine::from(AdminCommand::set_parameters(
        Kind::Resource,
        "My App".to_owned(),
        &values,
    ));
    assert_eq!(
        command.line(),
        r#"cluster resource params "My App" 'CommandLine=sh -c "echo it'\''s $HOME"'"#
    );
}
