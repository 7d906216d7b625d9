//! Forwards what a library reports about its resource, other than the state, to the Cluster service
//! (reference 01.6).
//!
//! Each report is an entry of the replicated log, so changes that follow each other closely are
//! reported together.
#![forbid(unsafe_code)]

use resapi_sys_mock::property_list::{self, ListError, Value};
use wolfden_api::call::StatusDetails;

use super::Instance;
use crate::protocol::FromMonitor;

/// The least time between two reports of one resource, in milliseconds.
const REPORT_INTERVAL_MS: u64 = 250;

/// A longer ResourceSpecificStatus is cut off.
const MAX_TEXT_CHARS: usize = 1_024;

#[derive(Debug, Default)]
pub(super) struct DetailsReporter {
    current: StatusDetails,
    /// What the cluster is believed to have.
    reported: StatusDetails,
    next_report_at: u64,
}

impl DetailsReporter {
    /// When a change that was held back is due.
    pub(super) fn next_deadline(&self) -> Option<u64> {
        (self.current != self.reported).then_some(self.next_report_at)
    }
}

/// What is wrong with the list of SetResourceInMemoryNodeLocalProperties.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DetailsError {
    #[error("{0}")]
    Malformed(#[from] ListError),
    #[error(
        "{0} cannot be set like this; use ResourceSpecificStatus with a text, \
         ResourceSpecificData1 and ResourceSpecificData2 with a ULARGE_INTEGER"
    )]
    Unknown(String),
}

impl Instance {
    /// SetResourceInMemoryNodeLocalProperties: sets all properties of the list, or none.
    pub(crate) fn on_in_memory_properties(&mut self, list: &[u8]) -> Result<(), DetailsError> {
        let mut changed = self.details.current.clone();
        for property in property_list::parse(list)? {
            let is = |name| wolfden_api::names::same(&property.name, name);
            match property.value()? {
                Value::Sz(text) if is("ResourceSpecificStatus") => {
                    changed.text = Some(text.chars().take(MAX_TEXT_CHARS).collect());
                }
                Value::ULargeInteger(number) if is("ResourceSpecificData1") => {
                    changed.data1 = number
                }
                Value::ULargeInteger(number) if is("ResourceSpecificData2") => {
                    changed.data2 = number
                }
                _ => return Err(DetailsError::Unknown(property.name)),
            }
        }

        self.change_details(|details| *details = changed);
        Ok(())
    }

    /// SetInternalState: sets or clears these bits of StatusInformation. They last until the
    /// resource stops.
    pub(crate) fn on_internal_state(&mut self, bits: u32, is_set: bool) {
        self.change_details(|details| {
            if is_set {
                details.information |= bits;
            } else {
                details.information &= !bits;
            }
        });
    }

    pub(super) fn change_details(&mut self, change: impl FnOnce(&mut StatusDetails)) {
        change(&mut self.details.current);
        self.report_details();
    }

    /// Reports the details again, because the cluster does not keep those that were reported while
    /// another node was the owner.
    pub(super) fn repeat_details(&mut self) {
        if self.details.current != StatusDetails::default() {
            self.send_details();
        }
    }

    /// Clears the details in the cluster immediately, because the instance is closing.
    pub(super) fn withdraw_details(&mut self) {
        self.details.next_report_at = 0;
        self.change_details(|details| *details = StatusDetails::default());
    }

    pub(super) fn report_details(&mut self) {
        if self.details.next_deadline().is_some_and(|due| due <= self.now) {
            self.send_details();
        }
    }

    fn send_details(&mut self) {
        self.details.reported = self.details.current.clone();
        self.details.next_report_at = self.now + REPORT_INTERVAL_MS;
        self.send(FromMonitor::StatusDetails {
            resource: self.id,
            details: self.details.current.clone(),
        });
    }
}
