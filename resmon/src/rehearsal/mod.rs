//! A rehearsal: what a Resource Monitor does with resources, without a process, a connection or a clock of its own.
//!
//! Resource type tests host the type's real code in the test process and advance time themselves. Libraries use the
//! same gateway and callbacks as in a monitor, and `InstanceState` and `PollClock` evaluate their reports. There is no
//! process isolation: a crashing library takes the test down, and a thread that never returns is leaked.
//!
//! - [`Library`] is where a type comes from: this program, or a file.
//! - [`Instance`] is one resource on one node. Each of its calls has a thread; [`Instance::is_busy`] says whether real
//!   time is needed for it, and the host may advance virtual time only when no instance is busy.
//! - [`Hub`] belongs to one cluster: its libraries' registry requests, and a signal whenever something has happened.
#![forbid(unsafe_code)]

mod calls;
mod hub;
mod instance;

use std::path::Path;
use std::sync::{Arc, OnceLock};

use resapi::ResourceType;
use resapi_sys_mock::abi::STARTUP_ROUTINE;

pub use hub::{Hub, Question};
pub use instance::{Ask, Fault, Instance, Opening, Told};

use crate::dll::door::LoadedType;
use crate::dll::provider::{self, LoadError, Providers};
use crate::protocol::TypeSpec;

/// Where a resource type comes from.
#[derive(Clone, Debug)]
pub struct Library {
    spec: TypeSpec,
    /// Linked into this program; otherwise a file.
    startup: Option<STARTUP_ROUTINE>,
}

impl Library {
    /// A type of this program.
    #[must_use]
    pub fn of<T: ResourceType>() -> Library {
        let spec = TypeSpec { name: T::NAME.to_owned(), dll_name: format!("{} (in this program)", T::NAME) };
        Library { spec, startup: Some(resapi::door::startup_of::<T>) }
    }

    /// A type from a prebuilt library. The file is loaded now and stays loaded.
    ///
    /// # Errors
    /// Why it cannot be used, with the remedy.
    pub fn load(type_name: &str, file: &Path) -> Result<Library, String> {
        let spec = TypeSpec { name: type_name.to_owned(), dll_name: file.display().to_string() };
        let library = Library { spec, startup: None };
        library.door().map(|_| library.clone()).map_err(|error| error.message)
    }

    /// The name of the type.
    #[must_use]
    pub fn type_name(&self) -> &str {
        &self.spec.name
    }

    /// The name of the library, as it is registered.
    #[must_use]
    pub fn dll_name(&self) -> &str {
        &self.spec.dll_name
    }

    /// The function table, started up on this thread when the type is one of this program.
    fn door(&self) -> Result<Arc<LoadedType>, LoadError> {
        static LOADED: OnceLock<Providers> = OnceLock::new();
        hub::prepare();
        match self.startup {
            Some(startup) => provider::start_linked(startup, &self.spec).map(Arc::new),
            None => LOADED.get_or_init(Providers::default).door(&self.spec),
        }
    }
}
