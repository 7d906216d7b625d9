//! The commands of `[lab.services]`, which run in a folder of their own.

use std::path::{Path, PathBuf};

use wolfden_api::shell;

/// Replaces each word of a shell command that begins with `./` or `../` and names a file of the
/// project, also after an option's `=`.
#[must_use]
pub fn with_absolute_paths(line: &str, project: &Path) -> String {
    let replace = |word: &str| {
        let (prefix, relative) = word.split_at(word.find('=').map_or(0, |index| index + 1));
        let (relative, space) = relative.split_at(relative.trim_end().len());
        let path: PathBuf = project.join(relative).components().collect();
        let is_file = (relative.starts_with("./") || relative.starts_with("../")) && path.exists();
        let quoted = shell::quote(path.to_str().filter(|_| is_file)?);
        Some(format!("{prefix}{quoted}{space}"))
    };
    let words = line.split_inclusive(char::is_whitespace);
    words.map(|word| replace(word).unwrap_or_else(|| word.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use std::io;
    use std::process::Command;

    use super::*;

    #[test]
    fn only_files_of_the_project_get_absolute_paths() -> io::Result<()> {
        let temp = tempfile::tempdir()?;
        let project = temp.path().join("a $project");
        std::fs::create_dir(&project)?;
        std::fs::write(project.join("file"), "")?;

        let line = with_absolute_paths("printf '%s|' ./file --in=./file file ./data", &project);
        let output = Command::new("sh").args(["-c", &line]).output()?.stdout;
        let file = project.join("file").display().to_string();
        assert_eq!(String::from_utf8_lossy(&output), format!("{file}|--in={file}|file|./data|"));
        Ok(())
    }
}
