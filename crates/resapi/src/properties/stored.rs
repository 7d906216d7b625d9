//! The private properties of one resource: a cache of the validated values in the cluster registry.

use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};

use resapi_sys_mock::property_list::Value;
use wolfden_api::codes::win32::{ERROR_FILE_NOT_FOUND, ERROR_INVALID_PARAMETER, ERROR_NOT_READY};

use super::table::{self, Property};
use crate::{Error, RegistryKey, Result};

/// Name of the key, below the key of the resource, that holds private properties (reference 01.3,
/// Open).
const PARAMETERS: &str = "Parameters";

/// The untyped values of the private properties; clones show the same values.
///
/// Values are read before `open` and again before each `online`, so they do not change while the
/// resource runs, except those that are [`Property::immediate`].
#[derive(Clone, Debug)]
pub struct Stored {
    inner: Arc<Inner>,
}

#[derive(Debug)]
struct Inner {
    table: &'static [Property],
    accepts_unknown: bool,
    /// The key of the resource; `None` when the host offers no registry.
    key: Option<RegistryKey>,
    stored: RwLock<Values>,
}

/// Values found in the registry, by upper-cased name, with the name as stored.
type Values = BTreeMap<String, (String, Value)>;

/// What the registry holds now, for control codes.
pub(crate) struct Current {
    /// The valid values. A type's code never sees any others.
    pub(crate) valid: Stored,
    invalid: Vec<Invalid>,
}

/// A stored value that its property does not allow.
struct Invalid {
    property: &'static Property,
    value: Value,
    error: Error,
}

impl Current {
    /// The value to report, even if it is invalid.
    pub(crate) fn shown_value(&self, property: &Property) -> Option<Value> {
        let invalid = self.find_invalid(property.name).map(|invalid| invalid.value.clone());
        invalid.or_else(|| self.valid.value_or_default(property))
    }

    /// Whether storing a valid `value`, or deleting the value for `None`, changes the registry.
    pub(crate) fn is_changed_by(&self, name: &str, value: Option<&Value>) -> bool {
        self.find_invalid(name).is_some() || self.valid.get(name).as_ref() != value
    }

    fn find_invalid(&self, name: &str) -> Option<&Invalid> {
        self.invalid.iter().find(|invalid| invalid.property.has_name(name))
    }
}

impl Stored {
    pub(crate) fn new(
        table: &'static [Property],
        accepts_unknown: bool,
        key: Option<RegistryKey>,
    ) -> Self {
        Self { inner: Arc::new(Inner { table, accepts_unknown, key, stored: RwLock::default() }) }
    }

    /// The value stored under a name, declared or not, or `None`.
    pub fn get(&self, name: &str) -> Option<Value> {
        self.read().get(&wolfden_api::names::fold(name)).map(|(_, value)| value.clone())
    }

    /// Names and values of everything stored that the table does not declare.
    pub fn unknown(&self) -> Vec<(String, Value)> {
        let stored = self.read();
        stored.values().filter(|(name, _)| self.property(name).is_none()).cloned().collect()
    }

    /// Writes one of the resource's own properties, even a read-only one, with immediate effect.
    /// `Err` when the value does not fit the table, the name is not declared (87) or the registry
    /// refuses.
    pub fn store(&self, name: &str, value: Value) -> Result {
        let value = match self.property(name) {
            Some(property) if property.is_optional && table::is_empty(&value) => {
                return self.write(&[(name.to_owned(), None)]);
            }
            Some(property) => property.check(value)?,
            None => {
                self.refuse_unknown(name)?;
                value
            }
        };
        self.write(&[(name.to_owned(), Some(value))])
    }

    /// Reloads all values; this happens automatically before `open`, each `online`, and each
    /// `arbitrate` of a resource that is not in service. On an error (a stored value of a wrong
    /// type or out of range, or no answer from the registry) the old values are kept.
    pub(crate) fn refresh(&self) -> Result {
        if self.inner.key.is_none() {
            return Ok(());
        }

        let (stored, invalid) = self.load()?;
        if let Some(first) = invalid.into_iter().next() {
            return Err(first.error);
        }
        *self.inner.stored.write().unwrap_or_else(PoisonError::into_inner) = stored;
        Ok(())
    }

    /// Reads the valid and the invalid values from the registry.
    fn load(&self) -> Result<(Values, Vec<Invalid>)> {
        let mut stored = Values::new();
        let mut invalid = Vec::new();
        let Some(parameters) = self.parameters_key()? else { return Ok((stored, invalid)) };

        // One request to the Cluster service, not one for each property.
        let all = parameters.raw_values()?;
        for property in self.inner.table {
            let Some((_, raw)) = all.iter().find(|(name, _)| property.has_name(name)) else {
                continue;
            };
            let decoded = property.decode_stored(raw);
            match decoded.clone().and_then(|value| property.check(value)) {
                Ok(value) => {
                    stored.insert(
                        wolfden_api::names::fold(property.name),
                        (property.name.to_owned(), value),
                    );
                }
                Err(error) => {
                    let value = decoded
                        .ok()
                        .or_else(|| Value::from_registry(raw.kind, &raw.data))
                        .unwrap_or_else(|| Value::Binary(raw.data.clone()));
                    invalid.push(Invalid { property, value, error });
                }
            }
        }

        if self.inner.accepts_unknown {
            for (name, value) in parameters.values()? {
                if self.property(&name).is_none() {
                    stored.insert(wolfden_api::names::fold(&name), (name, value));
                }
            }
        }
        Ok((stored, invalid))
    }

    /// Checks that every required property has a value.
    pub(crate) fn check_required(&self) -> Result {
        self.inner.table.iter().try_for_each(|property| self.check_present(property))
    }

    pub(super) fn check_present(&self, property: &Property) -> Result {
        if property.is_required
            && self.get(property.name).is_none_or(|value| table::is_empty(&value))
        {
            return Err(property
                .failure(ERROR_FILE_NOT_FOUND, "is required and not set: set it, then try again"));
        }
        Ok(())
    }

    /// Writes values and deletes those that are `None`, in order. Not atomic: the registry
    /// functions of a resource DLL have no batch here, and every value was checked before.
    pub(crate) fn write(&self, changes: &[(String, Option<Value>)]) -> Result {
        let Some(key) = &self.inner.key else {
            return Err(Error::new(
                ERROR_NOT_READY,
                "this host offers no cluster registry to store properties in",
            ));
        };

        let parameters = key.create_key(PARAMETERS)?;
        for (name, value) in changes {
            let property = self.property(name);
            let name = property.map_or(name.as_str(), |property| property.name);
            match value {
                Some(value) => parameters.set_value(name, value)?,
                None => parameters.delete_value(name)?,
            }
            self.update_cached(name, value.as_ref());
        }
        Ok(())
    }

    /// Makes this handle show a value that has been written, or the default for `None`.
    pub(crate) fn update_cached(&self, name: &str, value: Option<&Value>) {
        let mut stored = self.inner.stored.write().unwrap_or_else(PoisonError::into_inner);
        match value {
            Some(value) => {
                stored.insert(wolfden_api::names::fold(name), (name.to_owned(), value.clone()))
            }
            None => stored.remove(&wolfden_api::names::fold(name)),
        };
    }

    /// Reads the registry; this handle keeps the former values. An invalid value is no error here,
    /// so that it can be shown and corrected.
    pub(crate) fn load_current(&self) -> Result<Current> {
        let valid = Self::new(self.inner.table, self.inner.accepts_unknown, self.inner.key.clone());
        let (stored, invalid) = valid.load()?;
        *valid.inner.stored.write().unwrap_or_else(PoisonError::into_inner) = stored;
        Ok(Current { valid, invalid })
    }

    /// A copy with these changes, through which nothing can be stored. `None` deletes a value.
    pub(crate) fn with_changes(&self, changes: &[(String, Option<Value>)]) -> Self {
        let copy = Self::new(self.inner.table, self.inner.accepts_unknown, None);
        *copy.inner.stored.write().unwrap_or_else(PoisonError::into_inner) = self.read().clone();
        for (name, value) in changes {
            copy.update_cached(name, value.as_ref());
        }
        copy
    }

    /// Refuses a name that is not in the table unless the type takes any.
    pub(crate) fn refuse_unknown(&self, name: &str) -> Result {
        if self.inner.accepts_unknown {
            return Ok(());
        }
        let names: Vec<_> = self.inner.table.iter().map(Property::name).collect();
        let message = format!("there is no property {name}: this type has {}", names.join(", "));
        Err(Error::new(ERROR_INVALID_PARAMETER, message))
    }

    pub(crate) fn table(&self) -> &'static [Property] {
        self.inner.table
    }

    pub(crate) fn property(&self, name: &str) -> Option<&'static Property> {
        self.inner.table.iter().find(|property| property.has_name(name))
    }

    /// The stored value or the default of a declared property. An optional number has no default.
    pub(crate) fn value_or_default(&self, property: &Property) -> Option<Value> {
        self.get(property.name)
            .or_else(|| (!property.is_optional).then(|| property.default_value()))
    }

    fn parameters_key(&self) -> Result<Option<RegistryKey>> {
        match &self.inner.key {
            Some(key) => key.key(PARAMETERS),
            None => Ok(None),
        }
    }

    fn read(&self) -> std::sync::RwLockReadGuard<'_, Values> {
        self.inner.stored.read().unwrap_or_else(PoisonError::into_inner)
    }
}
