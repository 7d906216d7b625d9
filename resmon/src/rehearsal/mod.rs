//! A rehearsal: what a Resource Monitor does with resources, without a process, a connection or a clock of its own.
//!
//! Tests of resource types host the real code of a type here, in the program of the test, and move the time on themselves. The
//! libraries are called through the same door as in a monitor, what they say arrives through the same callbacks, and
//! `InstanceState` and `PollClock` judge it. What a process is needed for is missing: a
//! library that crashes takes the test along, and a thread that never returns stays behind.
//!
//! - [`Library`] is where a type comes from: this program, or a file.
//! - [`Instance`] is one resource on one node. Each of its calls has a thread; [`Instance::is_busy`] says whether real time is
//!   needed for it, and only when nobody is busy may whoever hosts them move the virtual time on.
//! - [`Hub`] belongs to one cluster: what its libraries ask of the registry, and a sign whenever something has happened.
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

    /// A type of a library that was built already. The file is loaded now, and stays.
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
