//! Classic arbitration algorithms on the clock, the device and the defender of `resapi`, each with
//! a *flawed twin*: a deliberately buggy variant that `cluster arbitration test` catches. README.md
//! compares them.
//!
//! An algorithm says how its device is won, defended and given up (`Algorithm`); `Witness` makes a
//! resource type of it.
#![forbid(unsafe_code)]

mod blob_lease;
mod built_in;
mod challenge_defence;
mod lease;
mod tag_share;
mod timed_lease;

use std::marker::PhantomData;

use resapi::codes::win32::{ERROR_INVALID_STATE, ERROR_QUORUM_OWNER_ALIVE};
use resapi::{Context, Error, Properties, QuorumLost, ResourceClass, ResourceType, Result, Worker};

use crate::blob_lease::BlobLease;
use crate::built_in::{BuiltInDisk, BuiltInShare};
use crate::challenge_defence::ChallengeDefence;
use crate::tag_share::TagShare;
use crate::timed_lease::TimedLease;

/// The values of `IS_FLAWED`, which select an algorithm or its flawed twin.
const SOUND: bool = false;
const FLAWED: bool = true;

resapi::export!(
    Witness<ChallengeDefence<SOUND>>,
    Witness<ChallengeDefence<FLAWED>>,
    Witness<TimedLease<SOUND>>,
    Witness<TimedLease<FLAWED>>,
    Witness<BlobLease<SOUND>>,
    Witness<BlobLease<FLAWED>>,
    Witness<BuiltInDisk<SOUND>>,
    Witness<BuiltInDisk<FLAWED>>,
    Witness<BuiltInShare>,
    Witness<TagShare>,
);

/// A way to make sure that a device has one owner. All its state is on the device or in its
/// defender.
trait Algorithm: Send + Sync + 'static {
    /// The name of its resource type.
    const NAME: &'static str;
    const CLASS: ResourceClass = ResourceClass::Storage;
    type Properties: Properties;

    /// Wins the device and starts the defender, or fails.
    fn acquire(settings: Self::Properties, context: &Context) -> Result;

    /// Arbitrate was called on the owner.
    fn confirm(_context: &Context) -> Result {
        Ok(())
    }

    /// Leaves the device free if this node has it. No defender runs.
    fn give_up(context: &Context) -> Result;
}

/// The resource type of an algorithm.
struct Witness<A>(PhantomData<A>);

impl<A: Algorithm> ResourceType for Witness<A> {
    const NAME: &str = A::NAME;
    const QUORUM_CAPABLE: bool = true;
    const CLASS: ResourceClass = A::CLASS;
    type Properties = A::Properties;
    type Running = ();

    fn open(_: &Context) -> Result<Self> {
        Ok(Witness(PhantomData))
    }

    fn online(&self, settings: A::Properties, cx: &Worker) -> Result {
        if cx.is_defending() { Ok(()) } else { A::acquire(settings, cx) }
    }

    fn is_alive(&self, _: &mut (), cx: &Context) -> Result {
        if cx.is_defending() {
            Ok(())
        } else {
            Err(Error::new(ERROR_INVALID_STATE, "the device is not defended"))
        }
    }

    fn offline(&self, _: (), cx: &Worker) -> Result {
        self.release(cx)
    }

    fn terminate(&self, cx: &Context) {
        if let Err(failure) = self.release(cx) {
            cx.log().warning(format_args!("the device is left undefended: {failure}"));
        }
    }

    fn arbitrate(&self, settings: A::Properties, _: QuorumLost, cx: &Context) -> Result {
        if cx.is_defending() { A::confirm(cx) } else { A::acquire(settings, cx) }
    }

    fn release(&self, cx: &Context) -> Result {
        cx.stop_defender();
        A::give_up(cx)
    }
}

fn owned_by_another() -> Error {
    Error::new(ERROR_QUORUM_OWNER_ALIVE, "another node has the device")
}

#[cfg(test)]
mod tests;
