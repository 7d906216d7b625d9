//! The command line that starts a service under a network name.
//!
//! A service reads the name from its environment (reference 09.2). The Windows service control
//! manager takes the environment from the service's key; Wine's does not. So during startup the
//! service's command points to the monitor executable, which sets the environment and runs the real
//! command.

/// The option that makes the monitor's executable run a service. It is followed by the network
/// name, ` -- ` and the original command.
pub const SERVICE_AS_OPTION: &str = "--service-as";

/// Separates the network name from the original command.
pub const SEPARATOR: &str = " -- ";

/// The command that runs `original` under the network name. `program` is the monitor's executable.
#[must_use]
pub fn wrap(program: &str, name: &str, original: &str) -> String {
    format!("\"{program}\" {SERVICE_AS_OPTION} {name}{SEPARATOR}{original}")
}

/// The network name and original command of a command made by [`wrap`]; `None` for any other
/// command.
#[must_use]
pub fn parse_wrapped(command: &str) -> Option<(&str, &str)> {
    let (program, rest) = command.split_once(&format!(" {SERVICE_AS_OPTION} "))?;
    // The option must directly follow the program, which may be quoted.
    let is_program = match program.strip_prefix('"') {
        Some(quoted) => quoted.strip_suffix('"').is_some_and(|path| !path.contains('"')),
        None => !program.contains(' '),
    };
    rest.split_once(SEPARATOR)
        .filter(|(name, original)| is_program && !name.contains(' ') && !original.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wrapped_command_round_trips() {
        for original in
            [r#""C:\Program Files\x.exe" -- /a "b c""#, r"C:\x.exe", r#"x --service-as Y -- z"#]
        {
            let command = wrap(r"Z:\opt\my own\resmon.exe", "WEB", original);
            assert_eq!(parse_wrapped(&command), Some(("WEB", original)), "{command}");
        }
        for other in [
            "",
            r#""C:\a b.exe" x --service-as WEB -- y"#,
            "x --service-as WEB",
            "\" --service-as WEB -- y",
            "x --service-as WEB -- ",
        ] {
            assert_eq!(parse_wrapped(other), None, "{other}");
        }
        assert_eq!(
            parse_wrapped("x --service-as WEB -- y"),
            Some(("WEB", "y")),
            "without quotation marks, as main sees it"
        );
    }
}
