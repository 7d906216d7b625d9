//! Native services: `services/<ServiceName>.service` in the shared directory, in systemd unit format, so a package's
//! unit can be copied there.
//!
//! The cluster starts and stops the program itself, so only the start settings are used: `ExecStart`,
//! `WorkingDirectory` and `Environment` in the section `[Service]`. The program has to stay in the foreground.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use resapi::Failure;
use resapi::codes::win32;

use crate::command_line;
use crate::place;

/// The end of the name of each file.
const EXTENSION: &str = "service";

/// How a service is started.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Service {
    /// The command line, as written.
    pub(crate) command: String,
    /// Where it starts.
    pub(crate) directory: Option<PathBuf>,
    /// Set on top of the monitor's own environment.
    pub(crate) environment: BTreeMap<String, String>,
    /// What else the unit says, without effect here.
    pub(crate) without_effect: Vec<String>,
}

/// The file that describes a service; names have no case. `None`: this machine has no such service.
pub(crate) fn find(shared_dir: &Path, name: &str) -> Option<PathBuf> {
    let files = fs::read_dir(place::services_in(shared_dir)).ok()?.flatten().map(|file| file.path());
    files.filter(|path| path.extension().is_some_and(|end| end == EXTENSION)).find(|path| {
        path.file_stem().and_then(|stem| stem.to_str()).is_some_and(|stem| cluster_api::names::same(stem, name))
    })
}

/// Reads what is in such a file.
///
/// # Errors
/// 87 with the line that cannot be.
pub(crate) fn read(text: &str) -> Result<Service, Failure> {
    let mut service = Service::default();
    let mut is_service_section = false;
    for line in text.replace("\\\n", " ").lines().map(str::trim) {
        if line.is_empty() || line.starts_with(['#', ';']) {
            continue;
        }
        if line.starts_with('[') {
            is_service_section = line == "[Service]";
            continue;
        }
        if !is_service_section {
            continue;
        }
        let refuse = |why: &str| Failure::new(win32::ERROR_INVALID_PARAMETER, format!("`{line}`: {why}"));
        let Some((key, value)) = line.split_once('=').map(|(key, value)| (key.trim(), value.trim())) else {
            return Err(refuse("a line is NAME=value"));
        };
        match key {
            "ExecStart" if service.command.is_empty() => value.clone_into(&mut service.command),
            "ExecStart" => return Err(refuse("a service is one program")),
            "WorkingDirectory" => service.directory = Some(value.into()),
            "Environment" => {
                let words = shlex::split(value).ok_or_else(|| refuse("a quote is not closed"))?;
                service.environment.extend(command_line::environment(&words)?);
            }
            "Type" if value == "forking" => return Err(refuse("the program has to stay in the foreground")),
            _ => service.without_effect.push(key.to_owned()),
        }
    }
    if service.command.is_empty() {
        let text = "there is no `ExecStart=` under `[Service]`: it says which program the service is";
        return Err(Failure::new(win32::ERROR_INVALID_PARAMETER, text));
    }
    Ok(service)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_unit_is_read_as_far_as_it_says_how_to_start() {
        let text = "# a comment\n[Unit]\nDescription=Shop\nExecStart=not here\n\n[Service]\nType=simple\n\
                    ExecStart=/usr/bin/shop --port 80 \\\n  --quiet\nWorkingDirectory=/srv\n\
                    Environment=A=1 \"B=x y\"\nEnvironment=C=3\nUser=www\n[Install]\nWantedBy=x\n";
        let service = read(text).expect("a good unit");
        assert_eq!(service.command, "/usr/bin/shop --port 80    --quiet");
        assert_eq!(service.directory, Some("/srv".into()));
        let environment: Vec<_> = service.environment.iter().map(|(name, value)| format!("{name}={value}")).collect();
        assert_eq!(environment, ["A=1", "B=x y", "C=3"]);
        assert_eq!(service.without_effect, ["Type", "User"]);
    }

    #[test]
    fn what_cannot_be_a_service_says_why() {
        let check = |text: &str, words: &str| {
            let failure = read(text).expect_err(text);
            assert!(failure.message.contains(words), "{}", failure.message);
        };
        check("", "ExecStart=");
        check("ExecStart=/bin/x", "[Service]");
        check("[Service]\nnonsense", "NAME=value");
        check("[Service]\nExecStart=/bin/x\nType=forking", "foreground");
        check("[Service]\nExecStart=/bin/x\nExecStart=/bin/y", "one program");
        check("[Service]\nEnvironment='A=1", "not closed");
    }

    #[test]
    fn names_have_no_case_and_lead_nowhere_else() {
        let shared = tempfile::tempdir().expect("a folder");
        assert_eq!(find(shared.path(), "shop"), None);
        let folder = shared.path().join("services");
        fs::create_dir(&folder).expect("made");
        for name in ["My Shop.service", "other.txt"] {
            fs::write(folder.join(name), "").expect("written");
        }
        fs::write(shared.path().join("outside.service"), "").expect("written");
        assert_eq!(find(shared.path(), "my shop"), Some(folder.join("My Shop.service")));
        for name in ["", "other", "../outside", "My Shop.service"] {
            assert_eq!(find(shared.path(), name), None, "{name}");
        }
    }
}
