//! `cluster restype new`: writes a project for a resource type. No cluster needed.

use std::fs;
use std::io::Write;
use std::path::Path;

use serde_json::json;
use wolfden_scaffold::{File, Language, Names, project, sources};

use super::args::{LanguageWord, NewType};
use super::trouble::Trouble;

/// Where a project keeps what it is built and tested with.
const SOURCES: &str = "wolfden";

pub(super) fn run(options: &NewType, is_json: bool, out: &mut dyn Write) -> Result<u8, Trouble> {
    let names = Names::of(&options.name).map_err(Trouble::Argument)?;
    let folder = options.dir.join(&names.package);
    if folder.exists() {
        let why = "it is there already; choose another name, or another place with --dir".to_owned();
        return Err(Trouble::File { path: folder, why });
    }
    let (language, test) = match options.language {
        LanguageWord::Rust => (Language::Rust, "cargo test"),
        LanguageWord::C => (Language::C, "make test"),
        LanguageWord::Cpp => (Language::Cpp, "make test"),
    };
    let written = write(&folder, &project(&names, language)).and_then(|()| write(&folder.join(SOURCES), &sources()));
    written.inspect_err(|_| {
        // Half a project would stand in the way of the next try. It is this command's own: there was nothing.
        let _ = fs::remove_dir_all(&folder);
    })?;
    let said = match is_json {
        true => json!({ "Folder": folder, "Name": names.display, "Test": test }).to_string(),
        false => format!("{} is a resource type now. Test it:\n  cd {} && {test}", names.display, folder.display()),
    };
    writeln!(out, "{said}").map_err(|_| Trouble::NobodyReads)?;
    Ok(0)
}

fn write(folder: &Path, files: &[File]) -> Result<(), Trouble> {
    for file in files {
        let path = folder.join(&file.path);
        let written = path.parent().map_or(Ok(()), fs::create_dir_all).and_then(|()| fs::write(&path, &file.text));
        written.map_err(|error| Trouble::File { path, why: error.to_string() })?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_project_is_written_once() {
        let folder = tempfile::tempdir().expect("a folder");
        let new = |name: &str| {
            let options = NewType { name: name.to_owned(), language: LanguageWord::C, dir: folder.path().to_owned() };
            let mut out = Vec::new();
            run(&options, false, &mut out).map(|_| String::from_utf8(out).expect("text")).map_err(|t| t.to_string())
        };
        let said = new("Mail Box").expect("an empty folder");
        assert!(said.contains("mail-box && make test"), "{said}");
        for file in ["mail_box.c", "Makefile", "tests/failover.story", "wolfden/resapi-sys-mock/include/resapi.h"] {
            assert!(folder.path().join("mail-box").join(file).is_file(), "{file}");
        }
        assert!(new("Mail Box").is_err_and(|text| text.contains("it is there already")));
        assert!(new("../x").is_err_and(|text| text.contains("cannot name a project")));
    }
}
