//! Test inputs from the library's author: private properties, and commands that provide what its
//! resources need.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::net::{Ipv4Addr, TcpListener};
use std::path::Path;
use std::process::{Child, Command};
use std::time::Duration;

use anyhow::{Context, Result, bail};
use resapi_sys_mock::property_list::{Description, Format};
use wolfden_api::names::{fold, node_variables, same};
use wolfden_api::registry::{Value, ValueType};
use wolfden_api::shell;
use wolfden_config::{Reference, Setting};
use wolfden_instrumentation::protocol::TEST_DIR_VARIABLE;
use wolfden_node::wine::standalone_session::StandaloneSession;
use wolfden_os::lab_clock::Instant;
use wolfden_os::node_folders::NodeFolders;
use wolfden_os::process_info::start_time;
use wolfden_os::process_set::ProcessSet;
use wolfden_os::programs::tethered_shell;

use crate::LibraryTest;
use crate::folders::{Folders, node_name, provider_disk};
use crate::registry::provider_address;
use crate::{error_text, usage_error};

/// Placeholder in a property value for a number unique to each resource.
const NUMBER_PLACEHOLDER: &str = "{}";
/// Placeholder in a property value for a free TCP port.
const PORT_PLACEHOLDER: &str = "{port}";
/// The environment variable that gives the helper commands the path of `{disk}`.
pub(super) const DISK_VARIABLE: &str = "WOLFDEN_TEST_DISK";
/// The file for the helper commands' output, in the case's root folder.
const OUTPUT_FILE: &str = "commands.log";
/// Time limit of the `--before` command.
const BEFORE_TIMEOUT: Duration = Duration::from_secs(60);
/// How long killed commands may take to exit.
const EXIT_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// The port that was chosen for each `[[free port N]]`, by N.
pub(super) type Ports = BTreeMap<u16, u16>;

/// A private property of the resources under test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Property {
    pub(super) name: String,
    source: Source,
    /// Further arguments with the same name.
    pub(super) alternatives: Vec<Property>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Source {
    /// `NAME=VALUE` or `NAME:TYPE=VALUE`, with placeholders. Without a type, it is text.
    Argument { kind: Option<ValueType>, text: String },
    /// A value with references. The role's `main_disk` is the one that each resource depends on.
    File { value: Setting, main_disk: Option<String> },
}

impl Property {
    /// Parses the argument of `--property`.
    ///
    /// # Errors
    /// When the argument is malformed or its value is invalid for its type.
    pub(super) fn parse(arg: &str) -> Result<Property> {
        let invalid = |reason: &str| usage_error(format!("--property {arg}: {reason}"));
        let (name, text) = arg.split_once('=').ok_or_else(|| invalid("write it as NAME=VALUE"))?;
        let (name, kind) = match name.split_once(':') {
            Some((name, kind)) => {
                let type_name = if fold(kind).starts_with("REG_") {
                    kind.into()
                } else {
                    format!("REG_{kind}")
                };
                let kind = clusreg::parse_value_type(&type_name)
                    .map_err(|error| invalid(&error.to_string()))?;
                (name, Some(kind))
            }
            None => (name, None),
        };
        if name.is_empty() {
            return Err(invalid("the name is missing"));
        }

        with_numbers(1, kind.unwrap_or(ValueType::SZ), text)
            .map_err(|error| invalid(&error_text(&error)))?;
        let source = Source::Argument { kind, text: text.to_owned() };
        Ok(Property { name: name.to_owned(), source, alternatives: Vec::new() })
    }

    /// A property from a cluster file, whose role has the disk named `main_disk` first.
    pub(super) fn from_file(name: &str, value: &Setting, main_disk: Option<&str>) -> Property {
        let source = Source::File { value: value.clone(), main_disk: main_disk.map(str::to_owned) };
        Property { name: name.to_owned(), source, alternatives: Vec::new() }
    }

    pub(super) fn lacks_type(&self) -> bool {
        matches!(self.source, Source::Argument { kind: None, .. })
    }

    /// Gives an argument without a type the one that the library declares.
    ///
    /// # Errors
    /// The value is invalid for that type.
    pub(super) fn take_declared_type(&mut self, declared: &[Description]) -> Result<()> {
        let format =
            declared.iter().find(|item| same(&item.name, &self.name)).map(|item| item.format);
        let declared_kind = match format {
            Some(Format::Dword | Format::Long | Format::Word) => ValueType::DWORD,
            Some(Format::ULargeInteger | Format::LargeInteger | Format::FileTime) => {
                ValueType::QWORD
            }
            Some(Format::ExpandSz) => ValueType::EXPAND_SZ,
            Some(Format::MultiSz) => ValueType::MULTI_SZ,
            Some(Format::Binary | Format::SecurityDescriptor) => ValueType::BINARY,
            Some(Format::Sz | Format::ExpandedSz) => ValueType::SZ,
            Some(Format::Unknown | Format::ValueList | Format::PropertyList) | None => {
                return Ok(());
            }
        };
        if let Source::Argument { kind: kind @ None, text } = &mut self.source {
            with_numbers(1, declared_kind, text)
                .with_context(|| format!("--property {}={text}", self.name))?;
            *kind = Some(declared_kind);
        }
        self.alternatives.iter_mut().try_for_each(|other| other.take_declared_type(declared))
    }

    pub(super) fn is_text(&self) -> bool {
        let kind = match &self.source {
            Source::Argument { kind, .. } => Some(kind.unwrap_or(ValueType::SZ)),
            Source::File { value, .. } => {
                let mut value = value.clone();
                value.fill_references(&self.name, |_| Some(0.to_string()));
                value.to_value(None).ok().map(|value| value.kind)
            }
        };
        matches!(kind, Some(ValueType::SZ | ValueType::EXPAND_SZ | ValueType::MULTI_SZ))
    }

    /// Whether another resource has another value.
    pub(super) fn differs_by_resource(&self) -> bool {
        match &self.source {
            Source::Argument { text, .. } => {
                text.contains(NUMBER_PLACEHOLDER) || text.contains(PORT_PLACEHOLDER)
            }
            Source::File { value, .. } => {
                value.references().iter().any(|reference| !reference.is_lab_path())
            }
        }
    }

    /// Whether the author has shown that several resources can run on a node. A file describes only
    /// one, so a disk of its own says nothing about a port that the server may have.
    pub(super) fn allows_several(&self) -> bool {
        match &self.source {
            Source::Argument { .. } => self.differs_by_resource(),
            Source::File { value, .. } => {
                value.references().iter().any(|found| matches!(found, Reference::FreePort(_)))
            }
        }
    }

    /// The value for resource `id`, with the placeholders or references replaced. `ports` has the
    /// free ports that the resource's other properties have asked for.
    ///
    /// # Errors
    /// When the value is invalid for its type, or no port is free.
    pub(super) fn value(&self, id: u128, folders: &Folders, ports: &mut Ports) -> Result<Value> {
        let value = match &self.source {
            Source::Argument { kind, text } => with_folders(id, text, folders)
                .and_then(|text| with_numbers(id, kind.unwrap_or(ValueType::SZ), &text)),
            Source::File { value, main_disk } => {
                with_references(id, &self.name, value, main_disk.as_deref(), folders, ports)
            }
        };
        value.with_context(|| format!("the property {}", self.name))
    }
}

/// Replaces the placeholders for folders in `text`.
fn with_folders(id: u128, text: &str, folders: &Folders) -> Result<String> {
    let mut text = text
        .replace(NUMBER_PLACEHOLDER, &id.to_string())
        .replace("{dir}", &folders.common().to_string_lossy())
        .replace("{temp}", &folders.temp().to_string_lossy())
        .replace("{disk}", &format!("{{disk:{}}}", provider_disk(1)));

    while let Some((before, rest)) = text.split_once("{disk:") {
        let is_name =
            |name: &str| name.starts_with(char::is_alphanumeric) && !name.contains(['/', '{']);
        let Some((name, after)) = rest.split_once('}').filter(|(name, _)| is_name(name)) else {
            bail!("write a disk as {{disk}} or {{disk:NAME}}");
        };
        text = format!("{before}{}{after}", folders.disk(name)?.display());
    }
    Ok(text)
}

/// Replaces `{}` and `{port}` in `text`, and parses the result as a value of this type.
fn with_numbers(id: u128, kind: ValueType, text: &str) -> Result<Value> {
    let mut text = text.replace(NUMBER_PLACEHOLDER, &id.to_string());
    if text.contains(PORT_PLACEHOLDER) {
        text = text.replace(PORT_PLACEHOLDER, &free_port()?.to_string());
    }
    Ok(wolfden_view::values::parse_value(kind, &text)?)
}

fn with_references(
    id: u128,
    property: &str,
    value: &Setting,
    main_disk: Option<&str>,
    folders: &Folders,
    ports: &mut Ports,
) -> Result<Value> {
    let mut filled = Vec::new();
    for reference in value.references() {
        filled.push(match reference {
            Reference::LabFolder | Reference::LibraryFolder => {
                folders.common().display().to_string()
            }
            Reference::FreePort(wanted) => ports.entry(wanted).or_insert(free_port()?).to_string(),
            Reference::Disk(name) if main_disk.is_some_and(|main| same(main, name)) => {
                folders.disk(&provider_disk(id))?.display().to_string()
            }
            Reference::Disk(name) => {
                let plain = fold(name).replace(|letter: char| !letter.is_alphanumeric(), "-");
                folders.disk(&format!("{plain}-{id}"))?.display().to_string()
            }
            Reference::ClusterProgram => wolfden_os::current_exe()?.display().to_string(),
            Reference::ExampleLibrary => bail!("only a lab can fill in {reference}"),
            Reference::Address(_) => provider_address(id).to_string(),
        });
    }

    let mut filled = filled.into_iter();
    let mut value = value.clone();
    value.fill_references(property, |_| filled.next());
    Ok(value.to_value(None)?)
}

pub(super) fn free_port() -> Result<u16> {
    let listener =
        TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|listener| listener.local_addr());
    listener.map(|address| address.port()).context("there is no free port")
}

/// A command that runs throughout each case.
#[derive(Clone, Debug)]
pub(super) struct Service {
    pub(super) line: String,
    /// It comes from `[lab.services]`. The verifier's nodes share one network, so it runs only as the
    /// first node's.
    pub(super) is_of_node: bool,
}

/// The services and the `--before` command of a case. They and their descendants are killed when
/// this is dropped or this process dies.
#[derive(Debug, Default)]
pub(super) struct HelperCommands {
    /// The services come first.
    children: Vec<Child>,
    has_service: bool,
}

impl HelperCommands {
    /// Starts the `services`, then runs the `before` command to completion.
    ///
    /// # Errors
    /// When a command cannot be started, or `before` does not exit with 0 in time.
    pub(super) fn launch(
        services: &[Service],
        before: Option<&str>,
        folders: &Folders,
        wine: Option<&StandaloneSession>,
    ) -> Result<HelperCommands> {
        let mut commands = HelperCommands::default();
        for Service { line, is_of_node } in services {
            let mut shell = tethered_shell(line);
            if *is_of_node {
                NodeFolders::new(&folders.root().join("services")).apply(&mut shell)?;
                shell.envs(node_variables(&node_name(1)));
            }
            commands.start(shell, folders, wine)?;
            commands.has_service = true;
        }

        if let Some(line) = before {
            commands.start(tethered_shell(line), folders, wine)?;
            if let Err(error) = commands.wait_for_last(line, BEFORE_TIMEOUT) {
                let output = fs::read(folders.root().join(OUTPUT_FILE)).unwrap_or_default();
                match String::from_utf8_lossy(&output).trim_end().lines().next_back() {
                    Some(last_line) => bail!("{error}; its last line was: {last_line}"),
                    None => return Err(error),
                }
            }
        }

        Ok(commands)
    }

    pub(super) fn has_service(&self) -> bool {
        self.has_service
    }

    fn start(
        &mut self,
        mut command: Command,
        folders: &Folders,
        wine: Option<&StandaloneSession>,
    ) -> Result<()> {
        let output =
            File::options().create(true).append(true).open(folders.root().join(OUTPUT_FILE))?;

        command
            .env(TEST_DIR_VARIABLE, folders.common())
            .env(DISK_VARIABLE, folders.disk(&provider_disk(1))?);
        command.stdout(output.try_clone()?).stderr(output);
        if let Some(wine) = wine {
            wine.join(&mut command);
        }

        let child = command.spawn().context("a command cannot be started")?;
        self.children.push(child);
        Ok(())
    }

    /// Waits for the most recently started command to exit successfully.
    fn wait_for_last(&mut self, line: &str, timeout: Duration) -> Result<()> {
        let started = Instant::now();
        let Some(child) = self.children.last_mut() else { return Ok(()) };
        loop {
            match child.try_wait() {
                Ok(Some(status)) if status.success() => return Ok(()),
                Ok(Some(status)) => bail!("the --before command failed ({status}): {line}"),
                Ok(None) if started.elapsed() < timeout => std::thread::sleep(POLL_INTERVAL),
                Ok(None) => {
                    bail!(
                        "the --before command did not finish within {} seconds: {line}. Use \
                         --service for a program that keeps running",
                        timeout.as_secs()
                    );
                }
                Err(error) => bail!("cannot wait for the --before command: {error}"),
            }
        }
    }

    /// Kills the commands and their descendants, and waits until they have released their ports and
    /// files for the next case.
    pub(super) fn kill(&mut self) {
        // The pid of an exited child may have been reused. Its descendants are killed when the pipe
        // closes.
        let running = self.children.iter_mut().filter_map(|child| {
            matches!(child.try_wait(), Ok(None)).then(|| child.id().cast_signed())
        });
        let killed =
            ProcessSet { process_groups: running.collect(), ..ProcessSet::default() }.kill();
        for child in &mut self.children {
            // Closes the pipe, too.
            let _ = child.wait();
        }

        let started = Instant::now();
        while killed.iter().any(|pid| start_time(*pid).is_some())
            && started.elapsed() < EXIT_TIMEOUT
        {
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

impl Drop for HelperCommands {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Parses all `--property` arguments.
///
/// # Errors
/// As [`Property::parse`].
pub(super) fn parse_properties(options: &LibraryTest) -> Result<Vec<Property>> {
    let mut properties: Vec<Property> = Vec::new();
    for argument in &options.properties {
        let property = Property::parse(argument)?;
        match properties.iter_mut().find(|first| same(&first.name, &property.name)) {
            Some(first) => first.alternatives.push(property),
            None => properties.push(property),
        }
    }
    Ok(properties)
}

/// Returns a hint for a failed test if a `--property` names a file relative to the user's working
/// folder.
pub(super) fn hint_at_relative_path(arguments: &[String]) -> Option<String> {
    let values = arguments.iter().filter_map(|argument| Some(argument.split_once('=')?.1));
    let path = values
        .flat_map(str::split_whitespace)
        .map(Path::new)
        .find(|path| path.is_relative() && path.exists())?;
    Some(format!(
        "The library runs in a temporary folder. If it needs {}, give the full path: {}\n",
        path.display(),
        path.canonicalize().ok()?.display()
    ))
}

/// Returns a hint for a failed test if a `--property` looks like a number but was stored as text,
/// because the library does not declare it.
pub(super) fn hint_at_untyped_number(properties: &[Property]) -> Option<String> {
    properties.iter().find_map(|Property { name, source, .. }| {
        let Source::Argument { kind: None, text } = source else { return None };
        (text.parse::<u32>().is_ok() || text == PORT_PLACEHOLDER).then(|| {
            format!(
                "{name} was given as text. If the type reads a number, write --property \
                 {}.\n",
                shell::quote(format_args!("{name}:DWORD={text}"))
            )
        })
    })
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;

    use super::*;

    fn given(line: &str) -> Service {
        Service { line: line.to_owned(), is_of_node: false }
    }

    fn folders() -> (tempfile::TempDir, Folders) {
        let root = tempfile::tempdir().expect("a folder");
        let folders = Folders::create(root.path()).expect("it is writable");
        (root, folders)
    }

    #[test]
    fn number_without_a_type_gets_a_hint() {
        let arguments = ["Path=/x", "Slots:DWORD=4", "Lease=45"]
            .map(|text| Property::parse(text).expect("valid"));
        assert!(
            hint_at_untyped_number(&arguments)
                .is_some_and(|hint| hint.contains("--property Lease:DWORD=45."))
        );
        assert_eq!(hint_at_untyped_number(&arguments[..2]), None);
    }

    #[test]
    fn argument_without_a_type_gets_the_declared_one() -> Result<()> {
        let (_root, folders) = folders();
        let declared = [Description::new("Port", Format::Dword)];
        let kind = |argument: &str| {
            let mut property = Property::parse(argument)?;
            property.take_declared_type(&declared)?;
            anyhow::Ok(property.value(1, &folders, &mut Ports::new())?.kind)
        };
        assert_eq!(kind("port={port}")?, ValueType::DWORD);
        assert_eq!([kind("Port:SZ=7")?, kind("Other=7")?], [ValueType::SZ; 2]);
        assert!(kind("Port=many").is_err());
        Ok(())
    }

    #[test]
    fn properties_have_types() {
        let (root, folders) = folders();
        let parse = |arg: &str| {
            let property = Property::parse(arg).map_err(|error| error.to_string())?;
            Ok((
                property.name.clone(),
                property
                    .value(4, &folders, &mut Ports::new())
                    .map_err(|error| error.to_string())?,
            ))
        };
        assert_eq!(parse("Path=/x"), Ok(("Path".into(), Value::sz("/x"))));
        assert_eq!(parse("Path=/tmp/x-{}.lock"), Ok(("Path".into(), Value::sz("/tmp/x-4.lock"))));
        for (text, path) in [
            ("{dir}/{}", "files/4"),
            ("{temp}", "temp"),
            ("{disk}/x", "shared/volumes/data1/x"),
            ("{disk:Log{}}", "shared/volumes/Log4"),
        ] {
            assert_eq!(
                parse(&format!("Path={text}")),
                Ok(("Path".into(), Value::sz(&root.path().join(path).to_string_lossy())))
            );
        }
        assert!(parse("Path={disk:../x}").is_err());
        assert_eq!(parse("Port:DWORD=7"), Ok(("Port".into(), Value::dword(7))));
        assert_eq!(parse("Port:reg_dword=81{}"), Ok(("Port".into(), Value::dword(814))));
        assert_eq!(parse("A=b=c"), Ok(("A".into(), Value::sz("b=c"))));
        let (_, port) = parse("Port:DWORD={port}").expect("there are free ports");
        assert!(port.as_dword() > Some(1023), "{port:?}");
        for arg in ["Path", "=x", "Port:DWORD=x", "Port:NUMBER=1"] {
            assert!(parse(arg).is_err_and(|reason: String| reason.contains(arg)), "{arg}");
        }
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn service_has_released_everything_when_its_case_ends() -> Result<()> {
        let (_root, folders) = folders();
        // A process closes its files only after it has freed its memory.
        let service = "cd $WOLFDEN_TEST_DIR; exec 9>lock; flock 9; \
            dd if=/dev/zero bs=200M count=1 | { head -c 1 >up; sleep 600; }";
        let before = "until test -s $WOLFDEN_TEST_DIR/up; do sleep 0.01; done";
        drop(HelperCommands::launch(&[given(service)], Some(before), &folders, None)?);
        Ok(File::open(folders.common().join("lock"))?.try_lock()?)
    }

    #[test]
    fn service_command_starts_ahead_of_the_before_command() {
        let (_root, folders) = folders();
        let service = "echo here > $WOLFDEN_TEST_DIR/up; exec sleep 600";
        let before = "until test -s $WOLFDEN_TEST_DIR/up; do sleep 0.01; done";
        let commands = HelperCommands::launch(&[given(service)], Some(before), &folders, None)
            .expect("both work");
        assert_eq!(
            std::fs::read_to_string(folders.common().join("up")).expect("the service was first"),
            "here\n"
        );
        drop(commands);
        let problem = HelperCommands::launch(&[], Some("exit 3"), &folders, None)
            .expect_err("3 is a failure");
        assert!(problem.to_string().contains("exit 3"), "{problem}");
    }

    #[test]
    fn commands_are_killed_on_pipe_close_and_time_out() {
        let (_root, folders) = folders();
        let mut commands =
            HelperCommands::launch(&[given("sleep 600 & wait")], None, &folders, None)
                .expect("it starts");
        // The pipe also closes when this process is killed.
        drop(commands.children[0].stdin.take());
        assert_eq!(
            commands.children[0].wait().expect("a child of this process").signal(),
            Some(rustix::process::Signal::KILL.as_raw())
        );
        commands.start(tethered_shell("sleep 600"), &folders, None).expect("it starts");
        let problem =
            commands.wait_for_last("sleep 600", Duration::ZERO).expect_err("it takes longer");
        assert!(problem.to_string().contains("--service"), "{problem}");
    }
}
