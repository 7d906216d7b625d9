//! Native services: `services/<ServiceName>.service` in the shared directory, in systemd unit
//! format, so a package's unit can be copied there.
//!
//! The cluster starts and stops the program itself, so only the start settings are used:
//! `ExecStart`, `WorkingDirectory` and `Environment` in the section `[Service]`. Keys about
//! supervision have no effect, and any other key is refused, because the program would run otherwise
//! than its unit says. The program has to stay in the foreground.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use resapi::codes::win32;
use resapi::{Error, Result};
use wolfden_api::lookalikes;

use crate::environment;
use crate::process::command_line;
use crate::storage::mounts::MOUNT_DIR_VARIABLE;

const EXTENSION: &str = "service";

/// The beginnings of the keys that say how systemd would watch, restart and stop the program, or
/// label its output (systemd.service(5), systemd.kill(5)). systemd itself ignores those with `X-`.
const SUPERVISION_KEYS: [&str; 23] = [
    "BusName",
    "ExecReload",
    "ExecStop",
    "ExitType",
    "FinalKillSignal",
    "GuessMainPID",
    "Kill",
    "NotifyAccess",
    "OOMPolicy",
    "PIDFile",
    "ReloadSignal",
    "RemainAfterExit",
    "Restart",
    "RuntimeMaxSec",
    "RuntimeRandomizedExtraSec",
    "SendSIG",
    "StartLimit",
    "SuccessExitStatus",
    "Syslog",
    "Timeout",
    "Type",
    "Watchdog",
    "X-",
];

/// How a service is started.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ServiceUnit {
    /// The command line, as written.
    pub(crate) command: String,
    /// The working directory.
    pub(crate) directory: Option<String>,
    /// Set on top of the monitor's own environment.
    pub(crate) environment: BTreeMap<String, String>,
    /// The keys about supervision, which have no effect here.
    pub(crate) ignored_keys: Vec<String>,
}

/// The unit file of a service, found case-insensitively; `None` if there is none.
pub(crate) fn find_unit(shared_dir: &Path, name: &str) -> Option<PathBuf> {
    let files =
        fs::read_dir(environment::services_dir(shared_dir)).ok()?.flatten().map(|file| file.path());
    let mut units = files.filter(|path| {
        path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case(EXTENSION))
    });
    units.find(|path| {
        path.file_stem()
            .and_then(|stem| stem.to_str())
            .is_some_and(|stem| wolfden_api::names::same(stem, name))
    })
}

/// Parses a unit file.
///
/// # Errors
/// `ERROR_INVALID_PARAMETER` with the invalid line.
pub(crate) fn parse_unit(text: &str) -> Result<ServiceUnit> {
    let mut service = ServiceUnit::default();
    let mut is_service_section = false;
    let mut refused_keys = Vec::new();
    for line in logical_lines(text).lines().map(str::trim).filter(|line| !line.is_empty()) {
        if line.starts_with('[') {
            is_service_section = line == "[Service]";
            continue;
        }
        if !is_service_section {
            continue;
        }

        let invalid = |reason: &str| {
            let reason = lookalikes::append(reason, lookalikes::advice_for_syntax(line));
            Error::new(win32::ERROR_INVALID_PARAMETER, format!("`{line}`: {reason}"))
        };
        let Some((key, value)) =
            line.split_once('=').map(|(key, value)| (key.trim(), value.trim()))
        else {
            return Err(invalid("a line is NAME=value"));
        };
        let is_curly = |word: &str| word.starts_with(lookalikes::is_curly_quote);
        let has_curly_quotes = value.split(' ').any(is_curly) && !value.contains(['"', '\'']);
        match key {
            "ExecStart" | "Environment" | "WorkingDirectory" if has_curly_quotes => {
                return Err(invalid("the value is not quoted"));
            }
            "ExecStart" if service.command.is_empty() => value.clone_into(&mut service.command),
            "ExecStart" => return Err(invalid("a service is one program")),
            "WorkingDirectory" => service.directory = Some(value.into()),
            "Environment" if value.is_empty() => service.environment.clear(),
            "Environment" => {
                let assignments =
                    shlex::split(value).ok_or_else(|| invalid("a quote is not closed"))?;
                service.environment.extend(command_line::parse_environment(&assignments)?);
            }
            "Type" if value == "forking" => {
                return Err(invalid("the program has to stay in the foreground"));
            }
            _ if is_supervision(key, value) => service.ignored_keys.push(key.to_owned()),
            _ => refused_keys.push(format!("{key}=")),
        }
    }

    if !refused_keys.is_empty() {
        let text = format!(
            "the cluster cannot apply {}; remove each such line, and let ExecStart do its work if \
             it is needed, as in `setpriv --reuid=USER --regid=GROUP --init-groups PROGRAM`",
            refused_keys.join(", ")
        );
        return Err(Error::new(win32::ERROR_INVALID_PARAMETER, text));
    }
    if service.command.is_empty() {
        let text =
            "there is no `ExecStart=` under `[Service]`; set it to the service's command line";
        return Err(Error::new(win32::ERROR_INVALID_PARAMETER, text));
    }
    Ok(service)
}

/// Drops the comments, even within a continued line, and then joins such lines (systemd.syntax(7)).
fn logical_lines(text: &str) -> String {
    let mut joined = String::new();
    for line in text.lines().filter(|line| !line.trim_start().starts_with(['#', ';'])) {
        let backslashes = line.len() - line.trim_end_matches('\\').len();
        match line.strip_suffix('\\').filter(|_| backslashes % 2 == 1) {
            Some(continued) => joined.extend([continued, " "]),
            None => joined.extend([line, "\n"]),
        }
    }
    joined
}

fn is_supervision(key: &str, value: &str) -> bool {
    // The cluster log takes the place of the journal.
    let is_logged = ["StandardOutput", "StandardError"].contains(&key)
        && ["journal", "syslog", "inherit"].iter().any(|target| value.starts_with(target));
    is_logged || SUPERVISION_KEYS.iter().any(|beginning| key.starts_with(beginning))
}

/// Replaces the specifiers of systemd.unit(5) in a value, or in one word of a command. `name` is
/// that of the unit, without `.service`. `%WOLFDEN_MOUNT_DIR%` stays as it is.
///
/// # Errors
/// `ERROR_INVALID_PARAMETER` for a specifier that is not supported.
pub(crate) fn expand_specifiers(text: &str, name: &str, host: &str) -> Result<String> {
    let (prefix, instance) = name.split_once('@').unwrap_or((name, ""));
    let expand = |part: &str| {
        let mut expanded = String::new();
        let mut chars = part.chars();
        while let Some(ch) = chars.next() {
            match (ch == '%').then(|| chars.next()).flatten() {
                None | Some('%') => expanded.push(ch),
                Some('n') => expanded.extend([name, ".", EXTENSION]),
                Some('N') => expanded += name,
                Some('p') => expanded += prefix,
                Some('i') => expanded += instance,
                Some('H') => expanded += host,
                Some('l') => expanded.extend(host.split('.').next()),
                Some(other) if other.is_ascii_alphanumeric() => {
                    let text = format!(
                        "`{text}`: the specifier %{other} is not supported; write its value, or %% \
                         for a percent sign"
                    );
                    return Err(Error::new(win32::ERROR_INVALID_PARAMETER, text));
                }
                Some(other) => expanded.extend([ch, other]),
            }
        }
        Ok(expanded)
    };

    let variable = format!("%{MOUNT_DIR_VARIABLE}%");
    Ok(text.split(&variable).map(expand).collect::<Result<Vec<_>>>()?.join(&variable))
}

/// Substitutes variables in the arguments of `ExecStart`, as systemd.service(5) describes: `$NAME`
/// as a whole argument is split at whitespace, `${NAME}` is replaced within an argument, and `$$`
/// is a dollar sign.
pub(crate) fn substitute_variables(
    arguments: &[String],
    mut lookup: impl FnMut(&str) -> String,
) -> Vec<String> {
    let is_name = |name: &str| {
        name.starts_with(|ch: char| !ch.is_ascii_digit())
            && name.chars().all(|ch| ch.is_ascii_alphanumeric() || ch == '_')
    };

    let mut substituted = Vec::new();
    for argument in arguments {
        if let Some(name) = argument.strip_prefix('$').filter(|name| is_name(name)) {
            let value = lookup(name);
            substituted.extend(shlex::split(&value).unwrap_or_else(|| vec![value]));
            continue;
        }

        let mut text = String::new();
        let mut rest = argument.as_str();
        while let Some((before, after)) = rest.split_once('$') {
            text.push_str(before);
            if let Some((name, after_name)) =
                after.strip_prefix('{').and_then(|braced| braced.split_once('}'))
                && is_name(name)
            {
                text.push_str(&lookup(name));
                rest = after_name;
            } else {
                text.push('$');
                rest = after.strip_prefix('$').unwrap_or(after);
            }
        }
        substituted.push(text + rest);
    }
    substituted
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first two cases are examples from systemd.service(5).
    #[test]
    fn variables_are_substituted_as_systemd_does() {
        let check = |arguments: &[&str], expected: &[&str]| {
            let arguments: Vec<String> = arguments.iter().map(|text| (*text).to_owned()).collect();
            let lookup = |name: &str| match name {
                "ONE" => "one".to_owned(),
                "TWO" => "two two".to_owned(),
                _ => String::new(),
            };
            assert_eq!(substitute_variables(&arguments, lookup), expected);
        };
        check(&["$ONE", "$TWO", "${TWO}"], &["one", "two", "two", "two two"]);
        check(&["${THREE}", "$THREE"], &[""]);
        check(&["--port=${ONE}0", "$${ONE}", "echo $ONE"], &["--port=one0", "${ONE}", "echo $ONE"]);
    }

    #[test]
    fn start_settings_are_parsed_and_supervision_is_ignored() {
        let text = "# a comment\n[Unit]\nDescription=Shop\nExecStart=not here\n\n[Service]\n\
            Type=simple\nEnvironment=GONE=1\nEnvironment=\n\
            ExecStart=/usr/bin/shop --port 80 \\\n# --verbose \\\n ; more\n  --quiet\nWorkingDirectory=/srv\n\
            Environment=A=1 \"B=x y\"\nEnvironment=C=3\nRestart=always\n[Install]\nWantedBy=x\n";
        let service = parse_unit(text).expect("a good unit");
        assert_eq!(service.command, "/usr/bin/shop --port 80    --quiet");
        assert_eq!(service.directory, Some("/srv".into()));
        let environment: Vec<_> =
            service.environment.iter().map(|(name, value)| format!("{name}={value}")).collect();
        assert_eq!(environment, ["A=1", "B=x y", "C=3"]);
        assert_eq!(service.ignored_keys, ["Type", "Restart"]);
    }

    #[test]
    fn invalid_units_are_refused_with_a_reason() {
        let check = |text: &str, expected: &str| {
            let failure = parse_unit(text).expect_err(text);
            assert!(failure.message.contains(expected), "{}", failure.message);
        };
        check("", "ExecStart=");
        check("ExecStart=/bin/x", "[Service]");
        check("[Service]\nnonsense", "NAME=value");
        check("[Service]\nExecStart=/bin/x\nType=forking", "foreground");
        check("[Service]\nExecStart=/bin/x\nExecStart=/bin/y", "one program");
        check("[Service]\nEnvironment='A=1", "not closed");
        check("[Service]\nExecStart=/bin/x\nUser=www\nLimitNOFILE=9", "User=, LimitNOFILE=;");
        for line in ["EnvironmentFile=/x", "ExecStartPre=/bin/y", "StandardOutput=file:/x"] {
            check(&format!("[Service]\nExecStart=/bin/x\n{line}"), "cannot apply");
        }
    }

    #[test]
    fn specifiers_are_expanded_as_systemd_does_or_refused() {
        let expand = |text: &str| expand_specifiers(text, "db@2", "n1.example").ok();
        for (text, expected) in [
            ("%n %N %p %i", "db@2.service db@2 db 2"),
            ("%H,%l", "n1.example,n1"),
            ("50%% %%i 7%", "50% %i 7%"),
            (
                "%WOLFDEN_MOUNT_DIR%/%p%WOLFDEN_MOUNT_DIR%",
                "%WOLFDEN_MOUNT_DIR%/db%WOLFDEN_MOUNT_DIR%",
            ),
        ] {
            assert_eq!(expand(text).as_deref(), Some(expected));
        }
        assert_eq!(expand("%h/data"), None);
    }

    #[test]
    fn unit_lookup_ignores_case_and_stays_in_its_folder() {
        let shared = tempfile::tempdir().expect("temp dir");
        assert_eq!(find_unit(shared.path(), "shop"), None);
        let folder = shared.path().join("services");
        fs::create_dir(&folder).expect("created");
        for name in ["My Shop.service", "other.txt"] {
            fs::write(folder.join(name), "").expect("written");
        }
        fs::write(shared.path().join("outside.service"), "").expect("written");
        assert_eq!(find_unit(shared.path(), "my shop"), Some(folder.join("My Shop.service")));
        for name in ["", "other", "../outside", "My Shop.service"] {
            assert_eq!(find_unit(shared.path(), name), None, "{name}");
        }
    }
}
