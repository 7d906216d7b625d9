//! `wolfden-test`: runs stories with the resource types of a library, in a cluster in virtual time.
#![forbid(unsafe_code)]

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use wolfden_testing::story;

const USAGE: &str = "usage: wolfden-test --library FILE --type TYPE [--type TYPE]... [--patience MS] [--log] STORY...
  --library FILE   the library of the resource types
  --type TYPE      a resource type of it
  --patience MS    how much real time an entry point may take before the cluster goes on without it [5000]
  --log            print what happened, also when all is well
Exit code 0: every story came true; 1: one did not; 2: the command line or a file is wrong.";

#[derive(Default)]
struct Wanted {
    library: Option<PathBuf>,
    types: Vec<String>,
    patience_ms: Option<u64>,
    has_log: bool,
    stories: Vec<PathBuf>,
}

fn main() -> ExitCode {
    let mut words = std::env::args().skip(1);
    let mut wanted = Wanted::default();
    while let Some(word) = words.next() {
        match word.as_str() {
            "--library" => wanted.library = words.next().map(PathBuf::from),
            "--type" => wanted.types.extend(words.next()),
            "--patience" => match words.next().and_then(|text| text.parse().ok()) {
                Some(patience_ms) => wanted.patience_ms = Some(patience_ms),
                None => return wrong("--patience needs a number of milliseconds"),
            },
            "--log" => wanted.has_log = true,
            "--help" | "-h" => {
                println!("{USAGE}");
                return ExitCode::SUCCESS;
            }
            "--version" => {
                println!("wolfden-test {}", env!("CARGO_PKG_VERSION"));
                return ExitCode::SUCCESS;
            }
            option if option.starts_with('-') => return wrong(&format!("{option} is not known")),
            story => wanted.stories.push(story.into()),
        }
    }
    let Some(library) = wanted.library.as_deref().filter(|_| !wanted.types.is_empty()) else {
        return wrong("--library and --type are needed");
    };
    if wanted.stories.is_empty() {
        return wrong("there is no story");
    }
    // A bare name would be looked for where monitors look.
    let library = library.canonicalize().unwrap_or_else(|_| library.to_owned());
    // A line that does not come true ends in a panic, whose text is told below.
    std::panic::set_hook(Box::new(|_| {}));
    let mut code = ExitCode::SUCCESS;
    for file in &wanted.stories {
        let text = match std::fs::read_to_string(file) {
            Ok(text) => text,
            Err(error) => return wrong(&format!("{}: {error}", file.display())),
        };
        let begin = Instant::now();
        let patience = Duration::from_millis(wanted.patience_ms.unwrap_or(5_000));
        match story::play(&text, &wanted.types, &library, patience) {
            Ok(log) => {
                println!("ok      {} ({} ms)", file.display(), begin.elapsed().as_millis());
                if wanted.has_log {
                    print!("{log}");
                }
            }
            Err(failure) => {
                println!("FAILED  {}, line {}: {}", file.display(), failure.line, failure.written);
                println!("{}", failure.text);
                code = ExitCode::FAILURE;
            }
        }
    }
    code
}

fn wrong(problem: &str) -> ExitCode {
    eprintln!("wolfden-test: {problem}\n{USAGE}");
    ExitCode::from(2)
}
