//! Applying a batch: the rules of reference 06.4.
//!
//! A copy of the hive is kept while the commands run, and is restored if the batch is refused. The
//! two share every key that the batch does not touch. Atomicity therefore needs no per-command
//! code.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};
use wolfden_api::registry::{Batch, Command, Comparison, Value, ValueType};

use crate::error::{BatchError, Error};
use crate::file_time::FileTime;
use crate::hive::Hive;
use crate::{limits, name};

/// One change made by a batch. Listed in execution order.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// The key's path from the root, in the letter case with which each key was created.
    pub path: String,
    pub kind: ChangeKind,
}

/// What a batch did to a key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChangeKind {
    KeyCreated,
    /// The key is gone. Keys of a deleted tree are listed one by one, children first; their values
    /// are not listed.
    KeyDeleted,
    /// A value was set. The new data may equal the old data.
    ValueSet {
        /// The name as it was created.
        name: String,
    },
    ValueDeleted {
        /// The name as it was created.
        name: String,
    },
}

impl Hive {
    /// Applies a batch atomically and returns the changes.
    ///
    /// Called by the replicated state machine for each committed batch, and by anyone who owns a
    /// hive. `at` becomes the last write time of every key that is touched. On an error the hive is
    /// exactly as it was; the error names the command. A batch without commands succeeds if its
    /// base exists.
    pub fn apply(&mut self, batch: &Batch, at: FileTime) -> Result<Vec<Change>, BatchError> {
        check_size(batch).map_err(|error| BatchError { index: None, error })?;
        let mut run = BatchRun::start(self, &batch.base, at)
            .map_err(|error| BatchError { index: None, error })?;

        for (index, command) in batch.commands.iter().enumerate() {
            if let Err(error) = run.execute(command) {
                *run.hive = run.before;
                return Err(BatchError { index: Some(index), error });
            }
        }

        Ok(run.changes)
    }
}

fn check_size(batch: &Batch) -> Result<(), Error> {
    let commands = batch.commands.len();
    if commands > limits::MAX_BATCH_COMMANDS {
        return Err(Error::TooManyCommands { commands });
    }

    let bytes = batch.commands.iter().map(Command::size_bytes).sum();
    if bytes > limits::MAX_BATCH_BYTES {
        return Err(Error::BatchTooLarge { bytes });
    }
    Ok(())
}

/// The state of a batch while it is applied.
struct BatchRun<'a> {
    hive: &'a mut Hive,
    /// The hive to restore if a command fails.
    before: Hive,
    at: FileTime,
    base: String,
    /// The key that value commands act on; none after a key was deleted.
    current: Option<String>,
    changes: Vec<Change>,
}

impl<'a> BatchRun<'a> {
    fn start(hive: &'a mut Hive, base: &str, at: FileTime) -> Result<BatchRun<'a>, Error> {
        let names = name::split(base)?;
        let base = hive
            .canonical_path(&names)
            .ok_or_else(|| Error::KeyMissing { path: base.to_owned() })?;
        Ok(BatchRun {
            before: hive.clone(),
            hive,
            at,
            current: Some(base.clone()),
            base,
            changes: Vec::new(),
        })
    }

    fn execute(&mut self, command: &Command) -> Result<(), Error> {
        match command {
            Command::CreateKey { path } => self.create_key(path),
            Command::SetValue { name, value } => self.set_value(name, value),
            Command::DeleteValue { name } => self.delete_value(name),
            Command::DeleteKey { path } => self.delete_key(path),
            Command::DeleteTree { path } => self.delete_tree(path),
            Command::KeyExists { path } => self.expect_key(path, true),
            Command::KeyNotExists { path } => self.expect_key(path, false),
            Command::ValueExists { name } => self.expect_value(name, Comparison::Exists, None),
            Command::ValueNotExists { name } => {
                self.expect_value(name, Comparison::NotExists, None)
            }
            Command::ValueEqual { name, value } => {
                self.expect_value(name, Comparison::Equal, Some(value))
            }
            Command::ValueNotEqual { name, value } => {
                self.expect_value(name, Comparison::NotEqual, Some(value))
            }
            Command::ValueGreater { name, value } => {
                self.expect_value(name, Comparison::Greater, Some(value))
            }
            Command::ValueLess { name, value } => {
                self.expect_value(name, Comparison::Less, Some(value))
            }
        }
    }

    fn create_key(&mut self, path: &str) -> Result<(), Error> {
        let full_path = name::join(&self.base, path)?;
        let mut created = Vec::new();
        self.current =
            Some(self.hive.create_key(&name::split(&full_path)?, self.at, &mut created)?);
        self.changes
            .extend(created.into_iter().map(|path| Change { path, kind: ChangeKind::KeyCreated }));
        Ok(())
    }

    fn set_value(&mut self, name: &str, value: &Value) -> Result<(), Error> {
        let path = self.current_key()?.to_owned();
        let name = self.hive.set_value(&path, name, value, self.at)?.as_ref().to_owned();
        self.changes.push(Change { path, kind: ChangeKind::ValueSet { name } });
        Ok(())
    }

    fn delete_value(&mut self, name: &str) -> Result<(), Error> {
        name::check_value_name(name)?;
        let path = self.current_key()?.to_owned();
        if let Some(name) = self.hive.remove_value(&path, name, self.at) {
            self.changes.push(Change {
                path,
                kind: ChangeKind::ValueDeleted { name: name.as_ref().to_owned() },
            });
        }
        Ok(())
    }

    fn delete_key(&mut self, path: &str) -> Result<(), Error> {
        let full_path = self.deletable_path(path)?;
        let key = self
            .hive
            .key(&full_path)
            .ok_or_else(|| Error::KeyMissing { path: full_path.clone() })?;
        let subkeys = key.info().subkeys;
        if subkeys > 0 {
            return Err(Error::KeyHasSubkeys { path: key.path(), subkeys });
        }
        self.remove(&full_path)
    }

    fn delete_tree(&mut self, path: &str) -> Result<(), Error> {
        let full_path = self.deletable_path(path)?;
        self.remove(&full_path)
    }

    fn remove(&mut self, full_path: &str) -> Result<(), Error> {
        self.current = None;
        let mut deleted = Vec::new();
        if let Some(path) = self.hive.canonical_path(&name::split(full_path)?) {
            self.hive.delete_tree(&path, self.at, &mut deleted);
        }
        self.changes
            .extend(deleted.into_iter().map(|path| Change { path, kind: ChangeKind::KeyDeleted }));
        Ok(())
    }

    fn expect_key(&self, path: &str, expected: bool) -> Result<(), Error> {
        let full_path = name::join(&self.base, path)?;
        if self.hive.node(&full_path).is_some() == expected {
            return Ok(());
        }
        Err(Error::KeyCondition { path: full_path, expected })
    }

    fn expect_value(
        &self,
        name: &str,
        expected: Comparison,
        operand: Option<&Value>,
    ) -> Result<(), Error> {
        name::check_value_name(name)?;
        let path = self.current_key()?;
        if condition_holds(self.hive.value(path, name), expected, operand) {
            return Ok(());
        }
        Err(Error::ValueCondition { path: path.to_owned(), name: name.to_owned(), expected })
    }

    fn current_key(&self) -> Result<&str, Error> {
        self.current.as_deref().ok_or(Error::NoCurrentKey)
    }

    /// The path of a key to be deleted, which must not be the base itself.
    fn deletable_path(&self, path: &str) -> Result<String, Error> {
        if path.is_empty() {
            return Err(Error::DeletesBase { base: self.base.clone() });
        }
        name::join(&self.base, path)
    }
}

fn condition_holds(actual: Option<&Value>, expected: Comparison, operand: Option<&Value>) -> bool {
    match expected {
        Comparison::Exists => actual.is_some(),
        Comparison::NotExists => actual.is_none(),
        Comparison::Equal => actual == operand,
        Comparison::NotEqual => actual != operand,
        Comparison::Greater => compare_values(actual, operand) == Some(Ordering::Greater),
        Comparison::Less => compare_values(actual, operand) == Some(Ordering::Less),
    }
}

/// The order of two values of the same type; none when they differ in type or one is missing.
fn compare_values(actual: Option<&Value>, operand: Option<&Value>) -> Option<Ordering> {
    let actual = actual?;
    let operand = operand?;
    if actual.kind != operand.kind {
        return None;
    }

    if let (Some(actual), Some(operand)) = (actual.as_dword(), operand.as_dword()) {
        return Some(actual.cmp(&operand));
    }
    if let (Some(actual), Some(operand)) = (actual.as_qword(), operand.as_qword()) {
        return Some(actual.cmp(&operand));
    }
    if matches!(
        actual.kind,
        ValueType::SZ | ValueType::EXPAND_SZ | ValueType::LINK | ValueType::MULTI_SZ
    ) {
        return Some(actual.utf16_units().cmp(&operand.utf16_units()));
    }

    Some(actual.data.cmp(&operand.data))
}
