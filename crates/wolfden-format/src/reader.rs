//! Reads what an earlier release has stored, into today's types.

use serde::de::DeserializeOwned;
use serde_reflection::{Format as Shape, Registry};
use wolfden_engine::replica::{EntryBody, StoredState};
use wolfden_engine::state::ClusterState;

use crate::transcode::{ReadError, transcode};
use crate::{LAYOUT, Release, changes};

/// The reader for one released format. Journals, backups, blobs and shared links all use it.
pub struct Reader {
    release: &'static Release,
    old: Registry,
    new: Registry,
}

impl Reader {
    #[must_use]
    pub fn new(release: &'static Release) -> Reader {
        let parse = |layout| serde_json::from_str(layout).expect("the tests parse every layout");
        Reader { release, old: parse(release.layout), new: parse(LAYOUT) }
    }

    /// Encodes a value in today's format. `name` is its type's name in the layout.
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn convert(&self, name: &str, bytes: &[u8]) -> Result<Vec<u8>, ReadError> {
        transcode(&self.old, &self.new, &Shape::TypeName(name.to_owned()), bytes)
    }

    /// Reads a value. `name` is its type's name in the layout.
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn read<T: DeserializeOwned>(&self, name: &str, bytes: &[u8]) -> Result<T, ReadError> {
        postcard::from_bytes(&self.convert(name, bytes)?).map_err(|_| ReadError::Damaged)
    }

    /// Reads a list of values of the type `name`.
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn read_list<T: DeserializeOwned>(
        &self,
        name: &str,
        bytes: &[u8],
    ) -> Result<Vec<T>, ReadError> {
        let shape = Shape::Seq(Box::new(Shape::TypeName(name.to_owned())));
        let bytes = transcode(&self.old, &self.new, &shape, bytes)?;
        postcard::from_bytes(&bytes).map_err(|_| ReadError::Damaged)
    }

    /// Reads a replicated state.
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn read_state(&self, bytes: &[u8]) -> Result<ClusterState, ReadError> {
        let bytes = self.convert("ClusterState", bytes)?;
        let mut state = ClusterState::from_bytes(&bytes).map_err(|_| ReadError::Damaged)?;
        changes::complete_state(&mut state, self.release.format);
        Ok(state)
    }

    /// Converts the snapshot and the commands in a store, and [begins an
    /// upgrade](ClusterState::begin_upgrade) in its state. Terms, indexes and voters stay.
    ///
    /// # Errors
    /// [`ReadError`].
    pub fn convert_store(&self, stored: &mut StoredState) -> Result<(), ReadError> {
        // The store of a file share or cloud witness has neither a state nor commands.
        if !stored.snapshot.data.is_empty() {
            let mut state = self.read_state(&stored.snapshot.data)?;
            state.begin_upgrade(self.release.version);
            stored.snapshot.data = state.to_bytes().into();
        }
        for entry in &mut stored.entries {
            if let EntryBody::Data(data) = &mut entry.body
                && !data.is_empty()
            {
                *data = self.convert("LogBatch", data)?.into();
            }
        }
        Ok(())
    }
}
