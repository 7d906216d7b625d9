//! The integration tests, in one binary so that they link only once.

mod console_output;
mod log_history;
mod logs_and_cmdlet_json;
mod pasted_files;
mod registry_export;
mod renamed;
mod saved_files;
mod subnets;

use wolfden_config::{Format, build_cluster};
use wolfden_import::{ImportError, Imported, Privacy, Source, use_stand_ins};

fn read(sources: &[Source<'_>], rename: bool) -> Result<Imported, ImportError> {
    read_as(sources, if rename { Privacy::Renamed } else { Privacy::HarmlessOnly })
}

/// Every import in these tests must become a cluster, in the form that a lab gives it.
fn read_as(sources: &[Source<'_>], privacy: Privacy) -> Result<Imported, ImportError> {
    let imported = wolfden_import::read_as(sources, privacy, None)?;
    let mut document = imported.document.clone();
    use_stand_ins(&mut document);
    if let Err(problems) = build_cluster(&document) {
        panic!("{problems:#?}\n{}", document.to_text(Format::Toml));
    }
    Ok(imported)
}
