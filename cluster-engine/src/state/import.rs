//! Import: what `.reg` text says becomes the way the cluster is set up (`cluster registry import`).
//!
//! The registry is the truth about configuration, but not everything in it is configuration. Which nodes there are, where they
//! are reached, who votes and what the witness is: that is what this cluster *is*, and no text changes it. Groups, resources,
//! types, group sets and networks are objects: the key of one that is not here makes it, with all that belongs to it. Every
//! other key is written as it stands.
//!
//! 1. An object of the text is the one here with its id, else the one here with its name, else a new one with the id that it
//!    has in the text. So a backup brings back what was deleted, and the export of another cluster comes as a copy. Ids are
//!    translated wherever they stand in a value, and nodes are found by their names.
//! 2. What is here is neither started nor stopped, and no object is deleted. What is new runs if it ran where it comes from.
//! 3. Everything is done to a copy of the state. The copy takes the place of the state, with a report of what was made,
//!    changed and left out, or the import is refused as a whole. A trial is the same without the last step.
//!
//! | file | what it knows |
//! |---|---|
//! | `offer` | what the text says, and which object here each of its objects is |
//! | `objects` | making what is not here; dependencies; nodes for new groups |
//! | `keys` | keys and values, and what differs |
//! | `rules` | which values are taken, and why others are not |
//! | `report` | what came of it, for people |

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

    /// What an import would come to now; nothing changes. `text` and `exact` as in [`Command::Import`](super::Command::Import).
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
