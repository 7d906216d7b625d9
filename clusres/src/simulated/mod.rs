//! Simulated types, so that a real cluster's configuration can be loaded, inspected and failed over.
//!
//! A simulated resource does nothing and reports itself healthy. Its type has the class, the required dependencies and
//! the private properties of the real one, and says `(simulated)` in its display name. Third-party types are
//! [`Stranger`]s.

mod stranger;
mod table;

pub(crate) use stranger::Stranger;

use resapi::{Context, Failure, Progress, Property, Required, ResourceClass, ResourceType};

/// How the display name of each of them ends.
pub(crate) const MARK: &str = " (simulated)";

/// One type.
#[derive(Debug)]
pub(crate) struct Facts {
    /// The exact type name.
    pub(crate) name: &'static str,
    /// The same with its mark.
    pub(crate) display_name: &'static str,
    /// Why there is no real one here.
    pub(crate) why: &'static str,
    pub(crate) class: ResourceClass,
    required: &'static [Required],
    properties: &'static [Property],
}

const fn row(
    name: &'static str,
    display_name: &'static str,
    why: &'static str,
    class: ResourceClass,
    required: &'static [Required],
    properties: &'static [Property],
) -> Facts {
    Facts { name, display_name, why, class, required, properties }
}

/// How many there are.
pub(crate) const COUNT: usize = table::TABLE.len();

/// The type of this number.
pub(crate) const fn facts(number: usize) -> &'static Facts {
    &table::TABLE[number]
}

/// A resource of the simulated type of this number.
pub(crate) struct Simulated<const NUMBER: usize> {
    context: Context,
}

impl<const NUMBER: usize> ResourceType for Simulated<NUMBER> {
    const NAME: &'static str = facts(NUMBER).name;
    const CLASS: ResourceClass = facts(NUMBER).class;
    const REQUIRED_DEPENDENCIES: &'static [Required] = facts(NUMBER).required;
    const PROPERTIES: &'static [Property] = facts(NUMBER).properties;

    fn open(context: Context) -> Result<Self, Failure> {
        Ok(Simulated { context })
    }

    fn online(&self, _progress: &Progress) -> Result<(), Failure> {
        self.context.log().info(format_args!("{} is simulated: it does nothing", Self::NAME));
        Ok(())
    }

    fn is_alive(&self) -> Result<(), Failure> {
        Ok(())
    }

    fn offline(&self, _progress: &Progress) -> Result<(), Failure> {
        Ok(())
    }

    fn terminate(&self) {}
}
