//! Reads a configuration file, and deals with the paths in it.
//!
//! A relative path in a file starts at the file's folder. A cluster needs absolute paths, because
//! its nodes have other working folders.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use wolfden_api::built_in_types::is_built_in_library;
use wolfden_api::names::same;
use wolfden_api::property_text::{self, COMMAND_LINE};
use wolfden_api::rpc::Kind;
use wolfden_api::{WindowsVersion, lookalikes};
use wolfden_config::{
    Document, Findings, Format, NewCluster, ParseError, Problem, ProblemSubject, Reference,
    Resource, ResourceType, Treatment,
};
use wolfden_import::{Imported, Origin, Privacy, Source};

/// The name of a project's configuration file.
pub const PROJECT_FILE: &str = "cluster.toml";

/// The private properties of built-in types that hold one path on the node.
const PATH_PROPERTIES: [&str; 2] = ["ScriptFilepath", "CurrentDirectory"];
/// The most problems that an error lists.
const MAX_LISTED_PROBLEMS: usize = 20;

/// A configuration file, or an export of a Windows cluster.
#[derive(Clone, Debug)]
pub struct ClusterFile {
    pub document: Document,
    /// Whether the file comes from Windows.
    pub is_foreign: bool,
    path: PathBuf,
    /// Empty if the file is foreign.
    text: String,
    /// Those of the import, if the file is foreign.
    findings: Findings,
}

/// Why a file cannot be used. Each message begins with the file's path.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("{}: {reason}", path.display())]
    Unreadable { path: PathBuf, reason: String },
    /// Each line of the message has one problem.
    #[error("{0}")]
    Invalid(String),
}

impl ClusterFile {
    /// `windows` takes the place of the version that the file names.
    ///
    /// # Errors
    /// The file cannot be read or parsed.
    pub fn read(path: &Path, windows: Option<WindowsVersion>) -> Result<ClusterFile, FileError> {
        let bytes = wolfden_text::read_bytes(path, |head| ClusterFile::size_limit(path, head));
        ClusterFile::from_bytes(path, &bytes.map_err(|error| unreadable(path, &error))?, windows)
    }

    /// Like [`ClusterFile::read`], for a file that had these bytes.
    ///
    /// # Errors
    /// The file cannot be parsed.
    pub fn from_bytes(
        path: &Path,
        bytes: &[u8],
        windows: Option<WindowsVersion>,
    ) -> Result<ClusterFile, FileError> {
        let source = Source { name: &path.display().to_string(), bytes };
        let mut file = if source.origin() == Origin::Windows {
            let Imported { document, findings, .. } =
                wolfden_import::read_as(&[source], Privacy::KeepText, windows)
                    .map_err(|error| unreadable(path, &error.kind))?;
            ClusterFile {
                document,
                is_foreign: true,
                path: path.to_owned(),
                text: String::new(),
                findings,
            }
        } else {
            let text = wolfden_text::decode(bytes).map_err(|error| unreadable(path, &error))?;
            ClusterFile::parse(path, text).map_err(|error| unreadable(path, &error))?
        };
        file.document.cluster.windows = windows.or(file.document.cluster.windows);
        Ok(file)
    }

    /// Whether a file's name ends in `.toml` or `.json`, in any case.
    #[must_use]
    pub fn has_own_extension(path: &Path) -> bool {
        let extension = path.extension().unwrap_or_default();
        extension.eq_ignore_ascii_case("toml") || extension.eq_ignore_ascii_case("json")
    }

    /// Whether the name or the first bytes of a file show that it is meant to be a cluster file.
    #[must_use]
    pub fn is_recognised(path: &Path, head: &[u8]) -> bool {
        ClusterFile::has_own_extension(path) || origin(path, head) != Origin::Unknown
    }

    /// The most bytes that a file may have if it begins with these.
    #[must_use]
    pub fn size_limit(path: &Path, head: &[u8]) -> usize {
        match origin(path, head) {
            Origin::Windows => wolfden_import::MAX_FILE_BYTES,
            Origin::Wolfden | Origin::Unknown => wolfden_config::MAX_DOCUMENT_BYTES,
        }
    }

    /// A configuration file that had this text.
    ///
    /// # Errors
    /// The text cannot be parsed.
    pub fn parse(path: &Path, text: String) -> Result<ClusterFile, ParseError> {
        let document = Document::parse(&text)?;
        let findings = Findings::default();
        Ok(ClusterFile { document, is_foreign: false, path: path.to_owned(), text, findings })
    }

    /// The file's absolute path. Links are resolved in its folder, but the file itself may be one.
    #[must_use]
    pub fn absolute_path(&self) -> PathBuf {
        let resolved = folder_of(&self.path).zip(self.path.file_name());
        resolved.map_or_else(|| self.path.clone(), |(folder, name)| folder.join(name))
    }

    /// The file's text, or the converted document if the file is foreign.
    #[must_use]
    pub fn content(&self) -> String {
        if self.is_foreign { self.document.to_text(Format::Toml) } else { self.text.clone() }
    }

    /// The cluster for a simulation. None of its programs is run, so they need not exist.
    ///
    /// # Errors
    /// Everything that would keep the cluster from being created.
    pub fn build(&self) -> Result<NewCluster, FileError> {
        NewCluster::new(&self.document).map_err(|problems| self.error(&problems))
    }

    /// Gives a type another library, such as another build of the same code. `library` must be
    /// absolute.
    pub fn replace_library(&mut self, type_name: &str, library: &Path) {
        for item in &mut self.document.resource_types {
            if same(&item.name, type_name) {
                item.library = library.display().to_string();
            }
        }
    }

    /// The file of a type's library, if the document names one that exists.
    #[must_use]
    pub fn library_of(&self, item: &ResourceType) -> Option<PathBuf> {
        let folder = folder_of(&self.path).filter(|_| !self.is_foreign)?;
        let is_named = !item.library.is_empty() && !is_built_in_library(&item.library);
        Some(resolve(&folder, &item.library)).filter(|path| is_named && path.is_file())
    }

    /// The document with absolute paths.
    ///
    /// # Errors
    /// The document is invalid, or a program or library is missing.
    pub fn resolved(&self) -> Result<Document, FileError> {
        let (document, mut problems) = self.with_absolute_paths();
        problems.extend(document.problems());
        if problems.is_empty() { Ok(document) } else { Err(self.error(&problems)) }
    }

    /// The document with absolute paths, and a problem for each program or library that is missing.
    #[must_use]
    pub fn with_absolute_paths(&self) -> (Document, Vec<Problem>) {
        let mut document = self.document.clone();
        let mut problems = Vec::new();
        let Some(folder) = folder_of(&self.path).filter(|_| !self.is_foreign) else {
            return (document, problems);
        };
        let locate = |text: &str| {
            let path = resolve(&folder, text);
            let is_relative = !text.is_empty() && Path::new(text).is_relative();
            (is_relative && path.exists()).then(|| path.display().to_string())
        };
        let missing = |text: &str| {
            let place = if is_explicitly_relative(text) {
                format!(" in {}", folder.display())
            } else {
                String::new()
            };
            format!("there is no file '{text}'{place}; build or create it, or correct the path")
        };

        for item in
            document.resource_types.iter_mut().filter(|item| !is_built_in_library(&item.library))
        {
            match locate(&item.library) {
                Some(path) => item.library = path,
                // A Resource Monitor searches for a bare name, and the lab fills in a reference.
                None if !item.library.contains('/') || item.library.starts_with("[[") => {}
                None if folder.join(&item.library).exists() => {}
                None => problems.push(
                    Problem::of(Kind::ResourceType, &item.name, missing(&item.library))
                        .at("library"),
                ),
            }
        }

        if let Some(client) = &mut document.client {
            let directory = resolve(&folder, client.directory.as_deref().unwrap_or("."));
            if !directory.is_dir() {
                let reason = format!("its directory {} does not exist", directory.display());
                problems.push(Problem::new(ProblemSubject::Client, reason).at("directory"));
            }
            client.directory = Some(directory.display().to_string());
        }

        for resource in document.groups.iter_mut().flat_map(|group| &mut group.resources) {
            let item =
                document.resource_types.iter().find(|item| same(&item.name, &resource.type_name));
            let library = item.map(|item| Path::new(&item.library)).filter(|path| path.is_file());
            let has_directory = resource.text("CurrentDirectory").is_some();
            for (name, value) in &mut resource.parameters {
                let is_command_line = same(name, COMMAND_LINE);
                let mut is_first = true;
                value.replace_texts(name, |text| {
                    // With a CurrentDirectory, such as one on a disk, the program may be there.
                    let is_program =
                        is_command_line && std::mem::take(&mut is_first) && !has_directory;
                    let (prefix, path) = split_assignment(text);
                    let is_required = is_program || is_path_property(name);
                    let is_path = is_explicitly_relative(path)
                        || is_path_property(name)
                        || (is_program && path.contains('/'));

                    match is_path.then(|| locate(path)).flatten() {
                        Some(absolute) => return format!("{prefix}{absolute}"),
                        None if is_required && is_explicitly_relative(path) => {
                            let reason = format!("{name}: {}", missing(path));
                            let problem = Problem::of(Kind::Resource, &resource.name, reason);
                            problems.push(problem.at(name));
                        }
                        None => {}
                    }
                    text.to_owned()
                });
            }

            if let Some(library) = library {
                adapt_to_library(resource, library, &folder);
            } else if problems.is_empty()
                && item.is_some_and(ResourceType::has_own_library)
                && uses_library_folder(resource)
            {
                let reason = "[[library folder]] needs a type whose library is given as a path";
                problems.push(Problem::of(Kind::Resource, &resource.name, reason).at("type"));
            }
        }
        (document, problems)
    }

    /// A line for each likely mistake that leaves the file valid: a disk or an address that is used
    /// without a dependency, a preferred site without nodes, and an argument that names a file of
    /// the project in a way that no node can follow. For a foreign file, the lines say what its
    /// import has left out. Every tool that reads the file prints them.
    #[must_use]
    pub fn warnings(&self) -> Vec<String> {
        if self.is_foreign {
            return self.import_warnings();
        }
        let Some(folder) = folder_of(&self.path) else { return Vec::new() };
        let (document, _) = self.with_absolute_paths();

        let mut problems = document.missing_dependencies();
        problems.extend(document.unknown_preferred_sites());
        for (_, resource) in document.resources() {
            if resource.text("CurrentDirectory").is_some() {
                continue;
            }
            let words = property_text::words(resource.text(COMMAND_LINE).unwrap_or_default());
            for argument in
                words.iter().skip(1).filter(|word| !split_assignment(word).1.starts_with('/'))
            {
                // An argument may be a shell's command, which has words of its own.
                let mut parts = argument.split([' ', '=', ';', '<', '>', '"', '\'']);
                let Some(name) =
                    parts.find(|part| Path::new(part).is_relative() && folder.join(part).is_file())
                else {
                    continue;
                };
                let advice = if split_assignment(argument).1.contains(' ') {
                    "set CurrentDirectory".to_owned()
                } else {
                    format!("write it as ./{name}")
                };
                let reason = format!(
                    "{COMMAND_LINE}: the program starts in its node's own folder, where there is no \
                     {name}; to use the file of your project, {advice}"
                );
                problems.push(Problem::of(Kind::Resource, &resource.name, reason).at(COMMAND_LINE));
            }
        }
        first_lines(&problems, |problem| format!("warning: {}", self.describe(problem)))
    }

    fn import_warnings(&self) -> Vec<String> {
        let path = self.path.display();
        let left_out = Vec::from_iter(self.findings.with_treatment(Treatment::LeftOut));
        let mut lines = first_lines(&left_out, |finding| {
            format!("warning: {path}: left out {}: {}", finding.subject, finding.reason)
        });
        if self.findings.with_treatment(Treatment::Guessed).next().is_some() {
            let command =
                format!("cluster import {} --output FILE", wolfden_api::shell::quote(&path));
            lines.push(format!("note: the import has made guesses; `{command}` lists them"));
        }
        lines
    }

    fn describe(&self, problem: &Problem) -> String {
        // The object's own name may have a dash on purpose.
        let subject = problem.subject.to_string();
        let suspects: String = problem.reason.chars().filter(|c| !subject.contains(*c)).collect();
        let text = lookalikes::append(problem, lookalikes::advice(&suspects));

        let path = self.path.display();
        match problem.line(&self.text) {
            Some(line) => format!("{path}:{line}: {text}"),
            None => format!("{path}: {text}"),
        }
    }

    /// An error that lists the problems with their lines.
    #[must_use]
    pub fn error(&self, problems: &[Problem]) -> FileError {
        FileError::Invalid(first_lines(problems, |problem| self.describe(problem)).join("\n"))
    }
}

fn origin(path: &Path, head: &[u8]) -> Origin {
    Source { name: &path.display().to_string(), bytes: head }.origin()
}

fn unreadable(path: &Path, reason: &dyn std::fmt::Display) -> FileError {
    FileError::Unreadable { path: path.to_owned(), reason: reason.to_string() }
}

/// A line for each of the first items, and one that counts the rest.
fn first_lines<T>(items: &[T], describe: impl Fn(&T) -> String) -> Vec<String> {
    let mut lines: Vec<String> = items.iter().take(MAX_LISTED_PROBLEMS).map(describe).collect();
    if items.len() > MAX_LISTED_PROBLEMS {
        lines.push(format!("... and {} more", items.len() - MAX_LISTED_PROBLEMS));
    }
    lines
}

/// Writes the `files` of a `[lab]` table as executable scripts, into the `shared` folder below a
/// test's counterpart of `[[lab folder]]`.
///
/// # Errors
/// File system errors.
pub fn write_lab_files(lab_folder: &Path, files: &BTreeMap<String, String>) -> io::Result<()> {
    let shared = lab_folder.join("shared");
    std::fs::create_dir_all(&shared)?;
    for (name, text) in files.iter().filter(|(name, _)| wolfden_config::Lab::is_file_name(name)) {
        let path = shared.join(name);
        std::fs::create_dir_all(path.parent().expect("the file is in the shared folder"))?;
        let mut options = File::options();
        options.write(true).create(true).truncate(true).mode(0o700);
        options.open(path)?.write_all(text.as_bytes())?;
    }
    Ok(())
}

/// Whether a file is a Windows program or DLL.
#[must_use]
pub fn is_windows_file(path: &Path) -> bool {
    let mut start = [0; 2];
    File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == *b"MZ"
}

/// Joins a path to the file's `folder`. A package's `target` folder stands for the one in which Cargo
/// builds it.
fn resolve(folder: &Path, text: &str) -> PathBuf {
    let mut path = folder.join(text);
    if let Ok(rest) = path.strip_prefix(folder.join("target"))
        && folder.join("Cargo.toml").exists()
    {
        if let Some(target) = std::env::var_os("CARGO_TARGET_DIR") {
            path = folder.join(target).join(rest);
        } else if let Some(built) = cargo_target_folder(folder).map(|target| target.join(rest))
            && (built.exists() || !path.exists())
        {
            path = built;
        }
    }
    // Collecting the components drops each `.`.
    path.components().collect()
}

/// Where Cargo builds the package in `folder`; `None` without Cargo.
fn cargo_target_folder(folder: &Path) -> Option<PathBuf> {
    let mut cargo = std::process::Command::new("cargo");
    cargo.args(["metadata", "--no-deps", "--offline", "--format-version", "1"]).current_dir(folder);
    let metadata: serde_json::Value = serde_json::from_slice(&cargo.output().ok()?.stdout).ok()?;
    Some(metadata["target_directory"].as_str()?.into())
}

fn uses_library_folder(resource: &Resource) -> bool {
    resource.parameters.values().any(|value| value.references().contains(&Reference::LibraryFolder))
}

/// Fills in `[[library folder]]`. For a Windows DLL, also writes the paths that begin with a
/// reference or lead into the file's `folder` as Wine needs them.
fn adapt_to_library(resource: &mut Resource, library: &Path, folder: &Path) {
    let library_folder = library.parent().unwrap_or(folder);
    let is_for_windows = is_windows_file(library);

    for (name, value) in &mut resource.parameters {
        value.fill_references(name, |reference| {
            (reference == Reference::LibraryFolder).then(|| library_folder.display().to_string())
        });
        if !is_for_windows {
            continue;
        }
        value.replace_texts(name, |text| {
            let is_path =
                [folder, library_folder].iter().any(|base| Path::new(text).starts_with(base))
                    || text.starts_with("[[disk ")
                    || text.starts_with("[[lab folder]]");
            if !is_path {
                return text.to_owned();
            }
            // A native build of the same program may be next to the Windows build.
            let suffix = if Path::new(&format!("{text}.exe")).is_file() { ".exe" } else { "" };
            format!("Z:{text}{suffix}")
        });
    }
}

/// Makes the paths of the libraries, programs and scripts that are below the folder of `file`
/// relative to it, so that the folder can be moved as a whole.
pub fn make_paths_relative(document: &mut Document, file: &Path) {
    // Every path is below the root, and the programs of the system do not move with a file.
    let Some(folder) = folder_of(file).filter(|folder| folder.parent().is_some()) else { return };
    let relative = |text: &str| {
        let rest =
            Path::new(text).strip_prefix(&folder).ok().filter(|_| Path::new(text).exists())?;
        Some(if rest.as_os_str().is_empty() {
            ".".to_owned()
        } else {
            format!("./{}", rest.display())
        })
    };

    for item in &mut document.resource_types {
        if let Some(path) = relative(&item.library) {
            item.library = path;
        }
    }
    if let Some(client) = &mut document.client
        && let Some(path) = client.directory.as_deref().and_then(relative)
    {
        client.directory = Some(path).filter(|path| path != ".");
    }
    let resources = document.groups.iter_mut().flat_map(|group| &mut group.resources);
    for (name, value) in resources.flat_map(|resource| &mut resource.parameters) {
        value.replace_texts(name, |text| {
            let (prefix, path) = split_assignment(text);
            match relative(path.strip_prefix("Z:").unwrap_or(path)) {
                Some(path) if is_explicitly_relative(&path) || is_path_property(name) => {
                    format!("{prefix}{path}")
                }
                Some(_) | None => text.to_owned(),
            }
        });
    }
}

/// The absolute path of the folder that contains a file.
fn folder_of(file: &Path) -> Option<PathBuf> {
    std::path::absolute(file).ok()?.parent()?.canonicalize().ok()
}

fn is_explicitly_relative(text: &str) -> bool {
    text.starts_with("./") || text.starts_with("../")
}

fn is_path_property(name: &str) -> bool {
    PATH_PROPERTIES.iter().any(|property| same(property, name))
}

/// Splits `--config=VALUE` or `NAME=VALUE` before the value. Any other text is all value.
fn split_assignment(text: &str) -> (&str, &str) {
    match text.find('=') {
        Some(index) if !text[..index].contains(['/', ' ']) => text.split_at(index + 1),
        Some(_) | None => ("", text),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_role_serves_a_native_library_and_a_dll() {
        let temp = tempfile::tempdir().expect("temp dir");
        let folder = temp.path().canonicalize().expect("it exists");
        std::fs::create_dir_all(folder.join("out")).expect("created");
        let text = r#"
            resource_types = [{ name = "Box", library = "./out/libbox.so" }]
            [[groups]]
            name = "Mail"
            resources = [
                { name = "Disk", type = "Physical Disk" },
                { name = "R", type = "Box", parameters = { A = "[[library folder]]/server", B = "[[disk Disk]]" } },
            ]
        "#;
        let files = [("out/libbox.so", "ELF"), ("box.dll", "MZ"), ("server.exe", "MZ")];
        for (name, content) in files.into_iter().chain([(PROJECT_FILE, text)]) {
            std::fs::write(folder.join(name), content).expect("written");
        }
        let values = |file: &ClusterFile| {
            let document = file.resolved().expect("it is valid");
            let (_, resource) = document.resource("R").expect("it has one");
            ["A", "B"].map(|name| resource.text(name).unwrap_or_default().to_owned())
        };

        let shown = folder.display();
        let mut file = ClusterFile::read(&folder.join(PROJECT_FILE), None).expect("it is valid");
        assert_eq!(values(&file), [format!("{shown}/out/server"), "[[disk Disk]]".into()]);
        file.replace_library("Box", &folder.join("box.dll"));
        assert_eq!(values(&file), [format!("Z:{shown}/server.exe"), "Z:[[disk Disk]]".into()]);
    }

    #[test]
    fn argument_that_names_a_file_of_the_project_gets_a_warning() {
        let temp = tempfile::tempdir().expect("temp dir");
        std::fs::write(temp.path().join("server.py"), "").expect("written");
        let check = |parameters: &str, expected: Option<&str>| {
            let path = temp.path().join(PROJECT_FILE);
            let text = format!(
                "[[groups]]\nname = 'G'\n[[groups.resources]]\nname = 'R'\ntype = 'T'\n\
                 parameters = {{ {parameters} }}"
            );
            std::fs::write(&path, text).expect("written");
            let warnings = ClusterFile::read(&path, None).expect("it is valid").warnings();
            let advice: Vec<_> =
                warnings.iter().filter_map(|line| line.rsplit(", ").next()).collect();
            assert_eq!(advice, expected.as_slice(), "{parameters}");
        };
        check("CommandLine = 'python3 server.py'", Some("write it as ./server.py"));
        check("CommandLine = 'run --main=server.py'", Some("write it as ./server.py"));
        check(r#"CommandLine = 'sh -c "exec ./server.py"'"#, Some("set CurrentDirectory"));
        check("CommandLine = 'python3 ./server.py other.py'", None);
        check("CommandLine = 'python3 server.py', CurrentDirectory = '.'", None);
    }

    #[test]
    fn preferred_site_without_nodes_gets_a_warning() {
        let temp = tempfile::tempdir().expect("temp dir");
        let path = temp.path().join(PROJECT_FILE);
        let check = |nodes: &str, expected: &[&str]| {
            let text = format!(
                "nodes = [{nodes}]\ncluster.properties.PreferredSite = 'Oslo'\n\
                 groups = [{{ name = 'G', properties.PreferredSite = ['oslo', 'Rome'] }}]"
            );
            std::fs::write(&path, text).expect("written");
            let warnings = ClusterFile::read(&path, None).expect("it is valid").warnings();
            let sites = warnings.iter().filter_map(|line| line.split("PreferredSite '").nth(1));
            let sites: Vec<_> = sites.filter_map(|rest| rest.split('\'').next()).collect();
            assert_eq!(sites, expected, "{nodes}");
        };
        check("{ name = 'a', site = 'Oslo/Rack 1' }", &["Rome"]);
        check("{ name = 'a', site = 'Rome' }", &["Oslo", "oslo"]);
        check("", &[]);
    }

    #[test]
    fn toml_file_is_never_an_import() {
        let temp = tempfile::tempdir().expect("temp dir");
        let path = temp.path().join(PROJECT_FILE);
        let comment = "# 00000b10.00000c24::2025/03/04-02:11:09.412 INFO  [IM] Route is down\n";
        std::fs::write(&path, format!("{comment}cluster.name = 'SHOP'")).expect("written");
        let file = ClusterFile::read(&path, None).expect("it is valid");
        assert_eq!(file.document.cluster.name.as_deref(), Some("SHOP"));

        std::fs::write(&path, format!("{comment}cluster.nam = 'SHOP'")).expect("written");
        assert!(ClusterFile::read(&path, None).is_err());
    }

    #[test]
    fn relative_paths_start_at_the_file_and_return_to_it() {
        let temp = tempfile::tempdir().expect("temp dir");
        let folder = temp.path().canonicalize().expect("it exists").join("Bob's shop");
        std::fs::create_dir(&folder).expect("created");
        for name in ["server", "shop.conf", "check.sh"] {
            std::fs::write(folder.join(name), "").expect("written");
        }
        let path = folder.join("cluster.toml");
        let text = r#"
            [[groups]]
            name = "Shop"
            [[groups.resources]]
            name = "A"
            type = "Generic Application"
            parameters = { CommandLine = './server -c "./shop.conf" --log=./shop.conf ./later', CurrentDirectory = "." }
            [[groups.resources]]
            name = "B"
            type = "Generic Script"
            parameters.ScriptFilepath = "./chek.sh"
        "#;
        std::fs::write(&path, text).expect("written");

        let file = ClusterFile::read(&path, None).expect("it is valid");
        let (mut document, problems) = file.with_absolute_paths();
        let shown = folder.display();
        let command_line = |document: &Document| {
            document.groups[0].resources[0].text(COMMAND_LINE).map(str::to_owned)
        };
        assert_eq!(
            command_line(&document),
            Some(format!(
                r#""{shown}/server" -c "{shown}/shop.conf" "--log={shown}/shop.conf" ./later"#
            ))
        );
        let error = file.error(&problems).to_string();
        assert!(
            error.contains(
                "cluster.toml:11: resource 'B': ScriptFilepath: there is no file './chek.sh'"
            ),
            "{error}"
        );

        make_paths_relative(&mut document, &path);
        assert_eq!(
            command_line(&document).as_deref(),
            Some("./server -c ./shop.conf --log=./shop.conf ./later")
        );
        assert_eq!(document.groups[0].resources[0].text("CurrentDirectory"), Some("."));
    }
}
