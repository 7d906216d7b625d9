//! The resource type under test, which is either linked into the test program or loaded from a
//! library file.
//!
//! The type's code normally runs in separate monitor processes. Only [`crate::arbitration`] runs it
//! in the test's own process.

use std::path::{Path, PathBuf};

use resapi::ResourceType;
use resmon::virtual_monitor;
use serde::{Deserialize, Serialize};
use wolfden_api::call::TypeSpec;

use crate::monitor_process::{self, entry};

/// A resource type, and the code behind it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Library {
    pub(crate) spec: TypeSpec,
    pub(crate) source: Source,
    /// Runs a linked type in virtual time. The function takes an encoded command from the
    /// arbitration simulator and returns the type's encoded reports. `None` for a library file.
    #[serde(skip)]
    pub(crate) simulate: Option<fn(&str) -> String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) enum Source {
    /// Linked into this program.
    Linked(entry::Constructor),
    File(PathBuf),
}

/// Why a library cannot be used, with the remedy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct LoadError(String);

impl Library {
    /// Uses a type that is linked into this program.
    #[must_use]
    pub fn from_type<T: ResourceType>() -> Library {
        let construct = virtual_monitor::Library::from_type::<T>;
        let spec =
            TypeSpec { name: T::NAME.to_owned(), dll_name: construct().dll_name().to_owned() };
        Library {
            spec,
            source: Source::Linked(entry::Constructor::new(construct)),
            simulate: Some(resapi::ffi::simulate_for::<T>),
        }
    }

    /// A type from a prebuilt library, which is first loaded in a separate process as a check. A
    /// bare name is resolved with the monitor's search path.
    ///
    /// # Errors
    /// If it cannot be loaded, or its Startup fails or crashes.
    pub fn load(type_name: &str, file: &Path) -> Result<Library, LoadError> {
        let file = file.canonicalize().unwrap_or_else(|_| file.to_owned());
        monitor_process::check_library(type_name, &file).map_err(LoadError)?;
        let spec = TypeSpec { name: type_name.to_owned(), dll_name: file.display().to_string() };
        Ok(Library { spec, source: Source::File(file), simulate: None })
    }

    /// The name of the type.
    #[must_use]
    pub fn type_name(&self) -> &str {
        &self.spec.name
    }
}
