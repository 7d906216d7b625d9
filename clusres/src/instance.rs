//! What every instance of a built-in type keeps from Open: its context, location and identity.

use std::path::PathBuf;

use resapi::{Context, Failure, providers};

use crate::place::{self, Surroundings};
use crate::tables;

/// The surroundings of one built-in resource.
#[derive(Clone, Debug)]
pub(crate) struct Instance {
    /// Name, properties, log.
    pub(crate) context: Context,
    /// Node and directories.
    pub(crate) place: Surroundings,
    /// The id of the resource; empty when the monitor did not tell it (see [`place::opening`]).
    pub(crate) id: String,
}

impl Instance {
    /// Called in `open`, on the thread on which the monitor calls Open.
    ///
    /// # Errors
    /// 5023 when this process was not told where it is.
    pub(crate) fn open(context: Context) -> Result<Instance, Failure> {
        Ok(Instance { context, place: place::current()?, id: place::opened_id() })
    }

    /// The name of the resource.
    pub(crate) fn name(&self) -> &str {
        self.context.name()
    }

    /// What its files are called after: the id, which stays when the resource is renamed, or the name when nobody told the id.
    pub(crate) fn key(&self) -> &str {
        if self.id.is_empty() { self.name() } else { &self.id }
    }

    /// The references to what this resource depends on; none when its key cannot be read.
    pub(crate) fn providers(&self) -> Vec<String> {
        providers::of(&self.context)
    }

    /// The name of the Network Name that this resource depends on; this node's name when it depends on none.
    pub(crate) fn network_name(&self) -> String {
        let references = self.providers();
        let names = tables::names(&self.place.shared_dir).unwrap_or_default();
        let own = names.into_iter().find(|record| {
            record.node == self.place.node && providers::contains(&references, &record.resource_id, &record.resource)
        });
        own.map_or_else(|| self.place.node.clone(), |record| record.name)
    }

    /// A file of this node that belongs to this resource alone.
    pub(crate) fn run_file(&self, end: &str) -> PathBuf {
        self.place.run_dir.join(format!("{}.{end}", place::file_name(self.key())))
    }
}
