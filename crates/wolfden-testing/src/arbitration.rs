//! Tests of a quorum-capable type's arbitration, as `cluster arbitration test` runs them.
//!
//! ```no_run
//! # fn test<BlobLease: resapi::ResourceType>() -> Result<(), wolfden_testing::arbitration::Error> {
//! use wolfden_testing::arbitration::{Algorithm, Options};
//! let report = Algorithm::of::<BlobLease>().set("LeaseMs", 20_000).test(&Options::default())?;
//! assert_eq!(report.finding, None);
//! # Ok(()) }
//! ```
//!
//! The type runs in the test's own process, on `Context::clock`, `Context::device` and
//! `Context::start_defender`.

use std::sync::Arc;

use resapi::ResourceType;
use resmon::SimulationExport;
use wolfden_sim::arbitration::{self as simulator, Loader};
pub use wolfden_sim::arbitration::{
    Action, Attempt, Calibration, CallFault, Calls, Consequence, Coverage, DeviceCall, Entry,
    Error, Finding, Invariant, Limits, LogLine, Options, Outcome, Schedule, Step, Takeover,
    TestReport, Violation,
};

use crate::library::{Library, Source};

/// A quorum-capable type with its properties. The methods `test`, `limits`, `consequence` and `run`
/// are available through `Deref`.
#[derive(Clone, Debug)]
pub struct Algorithm(simulator::Algorithm);

impl Algorithm {
    /// Uses a type that is linked into this program.
    ///
    /// # Panics
    /// If it is not quorum-capable.
    #[must_use]
    #[track_caller]
    pub fn of<T: ResourceType>() -> Algorithm {
        match load(&Library::from_type::<T>()) {
            Ok(algorithm) => Algorithm(algorithm),
            Err(error) => panic!("{error}"),
        }
    }

    /// Sets a private property.
    #[must_use]
    pub fn set(self, name: &str, value: impl ToString) -> Algorithm {
        Algorithm(self.0.set(name, value))
    }
}

impl std::ops::Deref for Algorithm {
    type Target = simulator::Algorithm;

    fn deref(&self) -> &simulator::Algorithm {
        &self.0
    }
}

/// Finds the type of a `witness` line among the libraries of the test, whatever file the line
/// names.
pub(crate) fn loader(libraries: Vec<Library>) -> Loader {
    Arc::new(move |type_name: &str, _file: Option<&str>| {
        let library = libraries
            .iter()
            .find(|library| wolfden_api::names::same(library.type_name(), type_name));
        load(library.ok_or_else(|| {
            Error::Library(format!("no library was given for the type '{type_name}'"))
        })?)
    })
}

fn load(library: &Library) -> Result<simulator::Algorithm, Error> {
    let name = Some(library.type_name());
    match &library.source {
        Source::Linked(_) => {
            let exchange = library.simulate.ok_or(Error::NotSimulated)?;
            simulator::Algorithm::new(Arc::new(exchange), name, None)
        }
        Source::File(_) => {
            let file = &library.spec.dll_name;
            let export =
                SimulationExport::load(file).map_err(|error| Error::Library(error.to_string()))?;
            let export = export.ok_or(Error::NotSimulated)?;
            simulator::Algorithm::new(
                Arc::new(move |message: &str| export.exchange(message)),
                name,
                Some(file.clone()),
            )
        }
    }
}
