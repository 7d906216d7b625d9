//! What is known about each built-in resource type without loading its library.
//!
//! To find out whether a resource is a disk, an address or a witness, ask for its [`Class`]. Use
//! the name constants to create a resource, or for a rule that concerns exactly one type.

mod property_tables;
mod table;

pub use self::table::*;
use crate::codes::win32;
use crate::names::same;
use crate::registry::{Value, ValueType};
use crate::{Refusal, WindowsVersion, Witness, built_in_values};

/// The type of a scenario's resources that name no type.
pub const SIMULATED: &str = "Simulated";
/// Takes the place of [`SIMULATED`] when a scenario runs in a lab.
pub const LAB_STAND_IN: &str = "Stand-in";
/// The type of a scenario's `disk`.
pub const SIMULATED_DISK: &str = "Simulated Disk";
/// The type of a scenario's `share`.
pub const SIMULATED_SHARE: &str = "Simulated Share";
/// Ends the name of a type that stands in for another one in an imported cluster.
pub const STAND_IN_SUFFIX: &str = " (simulated)";

/// One row of docs/reference/data/resource-types.csv.
#[derive(Debug)]
pub struct BuiltInType {
    pub name: &'static str,
    pub class: Class,
    /// The private property that names what a resource manages, such as its address or folder.
    pub target_property: Option<&'static str>,
    /// The first emulated version that has the type.
    pub since: WindowsVersion,
    /// Its `DllName`.
    pub library: &'static str,
    pub is_quorum_capable: bool,
    /// Why its resources only come online and do no work; `None` for a type that works.
    pub why_simulated: Option<&'static str>,
}

/// Whether the type runs a user's program: Generic Application, Generic Script or Generic Service.
#[must_use]
pub fn is_generic(type_name: &str) -> bool {
    let generic = [GENERIC_APPLICATION, GENERIC_SCRIPT, GENERIC_SERVICE];
    generic.iter().any(|name| crate::names::same(name, type_name))
}

/// What a resource means to the cluster. This is finer than CLUSTER_RESOURCE_CLASS, which has no
/// value for names and witnesses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Class {
    Disk,
    Pool,
    Address,
    /// A network name for the addresses that it depends on.
    Name,
    /// A network name for the addresses of all nodes.
    DistributedName,
    ShareWitness,
    CloudWitness,
    /// Every other built-in type, and all custom types.
    #[default]
    Other,
}

/// The private properties of a built-in type, as its library declares them.
#[derive(Debug)]
pub struct PropertyTable {
    type_name: &'static str,
    accepts_unknown: bool,
    pub properties: &'static [PrivateProperty],
}

/// One row of a [`PropertyTable`].
#[derive(Debug)]
pub struct PrivateProperty {
    pub name: &'static str,
    pub kind: ValueType,
    access: Access,
    /// The inclusive limits of a number.
    range: Option<(u64, u64)>,
    /// The names that users can enter instead of numbers.
    pub named_values: &'static [(&'static str, u32)],
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Access {
    ReadOnly,
    Optional,
    Required,
}

/// The built-in type with this name, ignoring case.
#[must_use]
pub fn find(type_name: &str) -> Option<&'static BuiltInType> {
    ALL.iter().find(|row| row.name.eq_ignore_ascii_case(type_name))
}

/// The name of the type that this one stands in for, or else its own name.
#[must_use]
pub fn original_name(type_name: &str) -> &str {
    type_name.strip_suffix(STAND_IN_SUFFIX).unwrap_or(type_name)
}

/// Whether this is the type of a scenario's resources that name no type.
#[must_use]
pub fn is_untyped(type_name: &str) -> bool {
    same(type_name, SIMULATED) || same(type_name, LAB_STAND_IN)
}

/// Whether this `DllName` means types that are built into the monitor, and no library file.
#[must_use]
pub fn is_built_in_library(dll_name: &str) -> bool {
    ["clusres.dll", "clusres2.dll", "simulated.dll"].iter().any(|name| same(name, dll_name))
}

impl BuiltInType {
    /// The display name that it has on Windows, according to the documentation of
    /// Get-ClusterResourceType. Scripts compare it.
    #[must_use]
    pub fn display_name(&self) -> &'static str {
        match self.name {
            FILE_SHARE_WITNESS => "File Share Quorum Witness",
            "Microsoft iSNS" => "iSNSClusRes",
            name => name,
        }
    }

    /// Whether it comes with a feature of Windows, and so is not registered in a new cluster.
    #[must_use]
    pub fn is_optional(&self) -> bool {
        matches!(self.name, "MSMQ" | "MSMQTriggers")
    }
}

impl Class {
    /// The class of a type. A stand-in has no device, so pass its [`original_name`] where only its
    /// place in the configuration matters.
    #[must_use]
    pub fn of(type_name: &str) -> Class {
        match find(type_name) {
            Some(built_in) => built_in.class,
            None if same(type_name, SIMULATED_DISK) => Class::Disk,
            None if same(type_name, SIMULATED_SHARE) => Class::ShareWitness,
            None => Class::Other,
        }
    }

    /// Whether it is either kind of network name.
    #[must_use]
    pub fn is_name(self) -> bool {
        matches!(self, Class::Name | Class::DistributedName)
    }

    /// The kind of witness that such a resource can be. For a custom type, ask its library.
    #[must_use]
    pub fn witness(self) -> Option<Witness> {
        match self {
            Class::Disk => Some(Witness::Disk),
            Class::ShareWitness => Some(Witness::FileShare),
            Class::CloudWitness => Some(Witness::Cloud),
            Class::Pool | Class::Address | Class::Name | Class::DistributedName | Class::Other => {
                None
            }
        }
    }

    /// Whether such a resource has no other use than to be the witness.
    #[must_use]
    pub fn is_witness_only(self) -> bool {
        matches!(self, Class::ShareWitness | Class::CloudWitness)
    }
}

impl PropertyTable {
    /// The table of a built-in type.
    #[must_use]
    pub fn of(type_name: &str) -> Option<&'static PropertyTable> {
        property_tables::ALL.iter().find(|table| same(table.type_name, type_name))
    }

    /// Checks a client's change as the library would. `None` deletes the value.
    ///
    /// # Errors
    /// Those of [`check_name`](Self::check_name) and [`check_value`](Self::check_value), and
    /// `ERROR_INVALID_PARAMETER` for a read-only property or the deletion of a required one.
    pub fn check_change(&self, name: &str, value: Option<&Value>) -> Result<(), Refusal> {
        self.check_name(name)?;
        match (self.property(name).map(|property| property.access), value) {
            (Some(Access::ReadOnly), _) => {
                Err(invalid(format!("{name} is read-only: leave it out")))
            }
            (Some(Access::Required), None) => {
                Err(invalid(format!("{name} is required and cannot be deleted")))
            }
            (_, Some(value)) => self.check_value(name, value),
            (_, None) => Ok(()),
        }
    }

    /// Whether the library reports this property, so that it is a status and not a setting.
    #[must_use]
    pub fn is_read_only(&self, name: &str) -> bool {
        self.property(name).is_some_and(|property| property.access == Access::ReadOnly)
    }

    /// Checks that the type has such a property.
    ///
    /// # Errors
    /// `ERROR_INVALID_PARAMETER`, with the names that can be set.
    pub fn check_name(&self, name: &str) -> Result<(), Refusal> {
        if self.accepts_unknown || self.property(name).is_some() {
            return Ok(());
        }
        let writable = self.properties.iter().filter(|row| row.access != Access::ReadOnly);
        let names: Vec<&str> = writable.map(|row| row.name).collect();
        let names = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
        Err(invalid(format!("There is no property {name}: this type has {names}")))
    }

    /// Checks the type, range and syntax of a value. Unknown and read-only properties pass, because
    /// exports contain them.
    ///
    /// # Errors
    /// `ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH` or `ERROR_INVALID_PARAMETER`.
    pub fn check_value(&self, name: &str, value: &Value) -> Result<(), Refusal> {
        let Some(property) = self.property(name).filter(|row| row.access != Access::ReadOnly)
        else {
            return Ok(());
        };

        let is_text = |kind| matches!(kind, ValueType::SZ | ValueType::EXPAND_SZ);
        if value.kind != property.kind && !(is_text(value.kind) && is_text(property.kind)) {
            let expected = match property.kind {
                ValueType::SZ | ValueType::EXPAND_SZ => "a string",
                ValueType::MULTI_SZ => "a list of strings",
                ValueType::DWORD => "a 32-bit number",
                _ => "binary data",
            };
            return Err(invalid(format!("{name} has the wrong type: write {expected}"))
                .with_code(win32::ERROR_CLUSTER_PROPERTY_DATA_TYPE_MISMATCH));
        }

        if let Some((minimum, maximum)) = property.range
            && let Some(number) = value.as_dword()
            && !(minimum..=maximum).contains(&number.into())
        {
            return Err(invalid(format!(
                "{name} cannot be {number}: choose {minimum} to {maximum}"
            )));
        }

        let texts = value.as_multi_sz().unwrap_or_else(|| value.as_sz().into_iter().collect());
        for text in texts {
            built_in_values::check(self.type_name, name, &text).map_err(invalid)?;
        }
        Ok(())
    }

    /// The property with this name, ignoring case.
    #[must_use]
    pub fn property(&self, name: &str) -> Option<&PrivateProperty> {
        self.properties.iter().find(|property| same(property.name, name))
    }
}

fn invalid(reason: String) -> Refusal {
    Refusal::new(win32::ERROR_INVALID_PARAMETER, reason + ".")
}

const fn row(
    name: &'static str,
    kind: ValueType,
    access: Access,
    range: Option<(u64, u64)>,
    named_values: &'static [(&'static str, u32)],
) -> PrivateProperty {
    PrivateProperty { name, kind, access, range, named_values }
}
