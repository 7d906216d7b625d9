//! Locked mode and embedded failures, which need version 2 of the Resource API (reference 01.4).

use wolfden_api::codes::win32::ERROR_SUCCESS;

use crate::{Context, Error, Result};

/// Keeps a resource in locked mode until it is dropped. Made by [`Context::lock`].
#[derive(Debug)]
#[must_use = "the resource is unlocked when this is dropped"]
pub struct Lock {
    context: Context,
}

impl Context {
    /// Enters locked mode, as for a backup: the cluster refuses to move the group or take it
    /// offline, unless the request ignores locks. `reason` is a code defined by the type. The mode
    /// ends when the last lock is dropped. Fails with 50 in a version 1 monitor.
    pub fn lock(&self, reason: u32) -> Result<Lock> {
        let mut count = self.lock_count();
        match self.monitor().set_locked_mode(Some(reason)) {
            ERROR_SUCCESS => *count += 1,
            code => return Err(Error::from_code(code, "the monitor has refused locked mode")),
        }
        Ok(Lock { context: self.clone() })
    }

    /// Reports that something inside the resource has failed, such as a service in a virtual
    /// machine, while the resource itself works. Its EmbeddedFailureAction determines the response.
    /// Fails with 50 in a version 1 monitor.
    pub fn report_embedded_failure(&self, failure: &Error) -> Result {
        self.log().error(format_args!("embedded failure: {failure}"));
        match self.monitor().signal_embedded_failure(failure.code.get()) {
            ERROR_SUCCESS => Ok(()),
            code => Err(Error::from_code(code, "the monitor has refused an embedded failure")),
        }
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        let mut count = self.context.lock_count();
        *count -= 1;
        if *count == 0 {
            // Refused only if the resource is closed, which has ended the mode.
            self.context.monitor().set_locked_mode(None);
        }
    }
}
