//! Loads the library of a custom witness.

use std::path::Path;
use std::sync::Arc;

use resmon::{LoadError, SimulationExport};
use serde_json::Value;
use sha2::{Digest, Sha256};
use wolfden_api::object::Object;
use wolfden_api::shell;
use wolfden_engine::state::ClusterState;
use wolfden_sim::arbitration::{Algorithm, Error, Loader};
use wolfden_view::values::to_json;

/// [`load`] or [`load_real`].
type Load = fn(&Path, &str, Option<&str>) -> Result<Algorithm, Error>;

/// Loads the library that the `witness` line of a scenario file names, relative to the file's
/// folder.
pub(crate) fn loader(scenario: &Path, load: Load) -> Loader {
    let folder = scenario.parent().unwrap_or(Path::new("")).to_owned();
    Arc::new(move |type_name: &str, library: Option<&str>| {
        load(&folder, library.ok_or_else(|| missing_library(type_name))?, Some(type_name))
    })
}

pub(crate) fn missing_library(type_name: &str) -> Error {
    Error::Library(format!("specify the type's library: type \"{type_name}\" library FILE"))
}

/// Returns the absolute path of a library. A name that is not a file in `folder` is returned
/// unchanged, so that the loader searches for it in the same places as a Resource Monitor.
pub(crate) fn locate(folder: &Path, library: &str) -> String {
    let file = folder.join(library).canonicalize().ok().filter(|file| file.is_file());
    file.map_or_else(|| library.to_owned(), |file| file.display().to_string())
}

/// Loads a type into this process, to run it in virtual time.
pub(crate) fn load(
    folder: &Path,
    library: &str,
    type_name: Option<&str>,
) -> Result<Algorithm, Error> {
    let file = locate(folder, library);
    if Path::new(&file).extension().is_some_and(|extension| extension.eq_ignore_ascii_case("dll")) {
        return Err(Error::NotSimulated);
    }

    let export =
        SimulationExport::load(&file).map_err(|error| explain(error, &folder.join(library)))?;
    let export = export.ok_or(Error::NotSimulated)?;
    let path = resmon::library_file(&file).unwrap_or_else(|| file.clone().into());
    let bytes = std::fs::read(&path).map_err(|error| Error::Library(format!("{file}: {error}")))?;
    let exchange = Arc::new(move |message: &str| export.exchange(message));
    let mut algorithm = Algorithm::new(exchange, type_name, Some(file))?;
    algorithm.library_hash =
        Some(Sha256::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect());
    Ok(algorithm)
}

/// Prepares a type to run in real Resource Monitors.
pub(crate) fn load_real(
    folder: &Path,
    library: &str,
    type_name: Option<&str>,
) -> Result<Algorithm, Error> {
    let file = wolfden_verifier::resolve_library_path(Path::new(&locate(folder, library)));
    let file = file
        .map_err(|error| Error::Library(format!("{}: {error}", folder.join(library).display())))?;

    let unnamed = || {
        Error::Library(format!(
            "specify the type with --type; `cluster dll inspect {}` lists the types",
            shell::quote(library)
        ))
    };
    wolfden_verifier::real_time_algorithm(&file.to_string_lossy(), type_name.ok_or_else(unnamed)?)
}

/// Loads the arbitration algorithm of a cluster's witness and applies the witness's private
/// properties. Returns `None` unless the witness has a custom type.
pub(crate) fn load_witness(state: &ClusterState) -> Result<Option<Algorithm>, Error> {
    let Some(resource) = wolfden_sim::world::live_copy::custom_witness(state) else {
        return Ok(None);
    };

    let type_name = &resource.config.type_name;
    let key = Object::ResourceType(type_name.clone()).key();
    let library = state.hive.sz(&key, "DllName").unwrap_or_default();
    let mut algorithm = load(Path::new(""), &library, Some(type_name))?;

    let parameters = state.hive.key(&Object::Resource(resource.id).parameters_key());
    for (name, value) in parameters.iter().flat_map(|key| key.values()) {
        let text = match to_json(value) {
            Value::String(text) => text,
            Value::Array(items) => {
                items.iter().filter_map(Value::as_str).collect::<Vec<_>>().join(",")
            }
            other => other.to_string(),
        };
        algorithm = algorithm.set(name, text);
    }

    algorithm.calibrate()?;
    Ok(Some(algorithm))
}

/// Converts a load error. The Resource Monitor's advice for a missing library is replaced, because
/// it refers to nodes and this command has none.
fn explain(error: LoadError, file: &Path) -> Error {
    let LoadError::NotFound { dll_name, searched } = error else {
        return Error::Library(error.to_string());
    };

    let mut places = vec![std::path::absolute(file).unwrap_or_else(|_| file.to_owned())];
    places.extend(searched);
    places.dedup();
    let places: Vec<String> = places.iter().map(|place| place.display().to_string()).collect();
    Error::Library(format!(
        "the library {dll_name:?} was not found (tried {}). Build it with `cargo build` and \
         specify its path, which is usually in target/debug",
        places.join(", ")
    ))
}
