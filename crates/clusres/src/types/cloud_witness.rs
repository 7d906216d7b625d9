//! Cloud Witness: one vote stored in a blob (docs/guides/cloud-witness.md). It is arbitrated for as
//! a File Share Witness is: the owner defends a reservation, and other nodes wait
//! `ArbitrationDelayMs` before they take it.

use resapi::codes::win32;
use resapi::{Context, Error, Properties, QuorumLost, ResourceType, Result, Worker};
use wolfden_api::codes::events::RES_CLOUD_WITNESS_CANT_COMMUNICATE_TO_AZURE as EVENT_UNREACHABLE;
use wolfden_api::reservation::ArbitrationTiming;

use crate::resource_instance::Instance;
use crate::storage::quorum_device::QuorumDevice;
use crate::storage::reservation_store::ReservationStore;

/// A Cloud Witness resource.
pub struct CloudWitness {
    instance: Instance,
    device: QuorumDevice,
}

/// The private properties.
#[derive(Properties)]
pub struct Settings {
    _account_name: String,
    _end_point_info: String,
    // Always empty, and declared so that nobody stores a credential where every reader sees it.
    #[property(read_only)]
    _primary_key: String,
    #[property(read_only)]
    _primary_token: String,
    // Wolfden extension, as for the File Share Witness.
    #[property(default = 6_000, range = 1..=CloudWitness::MAX_DELAY_MS)]
    arbitration_delay_ms: u32,
}

impl ResourceType for CloudWitness {
    const NAME: &str = CloudWitness::TYPE_NAME;
    const QUORUM_CAPABLE: bool = true;
    type Properties = Settings;
    type Running = ();

    fn open(cx: &Context) -> Result<Self> {
        let instance = Instance::open(cx)?;
        let device =
            QuorumDevice::new(&instance.env.node, &instance.context, "the cloud witness was lost");
        Ok(CloudWitness { instance, device })
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result {
        self.device
            .online(
                &self.store(),
                ArbitrationTiming::share(settings.arbitration_delay_ms.into()),
                cx,
            )
            .map_err(with_event)
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        self.device.check(&self.store()).map_err(with_event)
    }

    fn offline(&self, _: (), _: &Worker) -> Result {
        // Storage that is gone for good must not keep its resource from being taken offline and
        // deleted.
        self.device.release_or_warn();
        Ok(())
    }

    fn terminate(&self, _: &Context) {
        self.device.release_or_warn();
    }

    fn arbitrate(&self, settings: Settings, lost: QuorumLost, _: &Context) -> Result {
        self.device
            .arbitrate(
                &self.store(),
                ArbitrationTiming::share(settings.arbitration_delay_ms.into()),
                lost,
            )
            .map_err(with_event)
    }

    fn release(&self, _: &Context) -> Result {
        self.device.release()
    }
}

impl CloudWitness {
    /// The name of the type, and the usual name of its resource.
    pub const TYPE_NAME: &str = "Cloud Witness";
    /// The greatest `ArbitrationDelayMs`.
    pub const MAX_DELAY_MS: u32 = 60_000;

    fn store(&self) -> ReservationStore {
        ReservationStore::in_cloud(&self.instance.id)
    }
}

/// Names the event that Windows logs when it cannot reach the storage.
fn with_event(failure: Error) -> Error {
    if failure.code != win32::ERROR_NOT_READY {
        return failure;
    }
    Error::new(failure.code, format!("the cloud witness cannot be reached: {}", failure.message))
        .with_event(EVENT_UNREACHABLE, &[])
}
