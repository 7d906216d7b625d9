//! Import: applies `.reg` text to the cluster configuration (`cluster registry import`).
//!
//! Not everything in the registry is configuration. The nodes, their addresses, the votes and the witness are the
//! cluster's *identity*, which no import changes. Groups, resources, types, group sets and networks are objects:
//! importing the key of a missing one creates it, with all that belongs to it. Every other key is written verbatim.
//!
//! 1. An imported object is matched by id, then by name; failing that, it is created with its imported id. So a backup
//!    restores deleted objects, and another cluster's export yields a copy. Ids inside values are translated, and nodes
//!    are matched by name.
//! 2. Existing objects are never started, stopped or deleted. A new object runs if it ran in the source cluster.
//! 3. The import works on a copy of the state. Either it is refused as a whole, or the copy replaces the state, with a
//!    report of what was created, changed and skipped. A dry run omits the replacement.
//!
//! | file | purpose |
//! |---|---|
//! | `offer` | the text's content, matched to existing objects |
//! | `objects` | creating missing objects; dependencies; nodes for new groups |
//! | `keys` | keys and values, and what differs |
//! | `rules` | which values are accepted, and why others are not |
//! | `report` | the human-readable result |

mod keys;
mod objects;
mod offer;
mod report;
mod rules;

use clusreg::{Batch, Hive, Key, VecSet};

use self::offer::Offer;
pub use self::report::{Fate, ImportRow, Imported};
use super::command::Answer;
use super::effects::Effects;
use super::objects::ClusterState;
use crate::notice::Component;
use crate::{Guid, Level, Refusal};

impl ClusterState {
    /// Carries out an import, or refuses it and changes nothing.
    pub(super) fn import(&mut self, text: &Batch, exact: bool, effects: &mut Effects) -> Result<Answer, Refusal> {
        let told = effects.notices.len();
        let mut next = self.clone();
        match Import::run(&mut next, effects, text, exact) {
            Ok(imported) => {
                *self = next;
                Ok(Answer::Imported(imported))
            }
            Err(refusal) => {
                effects.notices.truncate(told);
                Err(refusal)
            }
        }
    }

    /// A dry run of an import. `text` and `exact` as in [`Command::Import`](super::Command::Import).
    ///
    /// # Errors
    /// When it would be refused, with the same reason.
    pub fn try_import(&self, text: &Batch, exact: bool) -> Result<Imported, Refusal> {
        Import::run(&mut self.clone(), &mut Effects::new(self.applied, self.at), text, exact)
    }
}

/// An import at work on a copy of the state.
struct Import<'a> {
    state: &'a mut ClusterState,
    effects: &'a mut Effects,
    offer: Offer,
    exact: bool,
    /// Groups and resources that are made by it.
    new: VecSet<Guid>,
    imported: Imported,
}

impl Import<'_> {
    fn run(state: &mut ClusterState, effects: &mut Effects, text: &Batch, exact: bool) -> Result<Imported, Refusal> {
        let offer = Offer::read(text, state.config.id)?;
        let text = offer.text.clone();
        let mut import = Import { state, effects, offer, exact, new: VecSet::new(), imported: Imported::default() };
        import.delete_keys()?;
        import.make_types(&text);
        import.make_groups(&text)?;
        import.make_resources(&text);
        import.find_others(&text);
        import.write_keys(&text)?;
        import.make_dependencies(&text)?;
        import.place_groups();
        let Import { effects, imported, .. } = import;
        let Imported { created, changed, left, .. } = imported;
        if created + changed > 0 {
            let text = format!("The registry was imported: {created} made, {changed} changed, {left} left out.");
            effects.tell(Level::Information, Component::Dm, None, text);
        }
        Ok(imported)
    }

    fn leave(&mut self, what: String, why: impl Into<String>) {
        self.imported.add(Fate::LeftOut, what, why.into());
    }
}

/// The keys directly below a key, in order; none when it is not there.
fn subkeys<'a>(hive: &'a Hive, path: &str) -> impl Iterator<Item = Key<'a>> + use<'a> {
    hive.key(path).into_iter().flat_map(|key| key.subkeys().collect::<Vec<_>>())
}
