//! A resource of an unknown type: it comes online on request and does nothing else.
//!
//! The configuration of a real cluster names third-party types whose libraries are unavailable.
//! Registered with the library [`SIMULATED_DLL_NAME`](crate::SIMULATED_DLL_NAME), such a type has
//! resources that can be inspected, failed and moved like any other. They keep whatever private
//! properties they are given.

use resapi::{Context, Properties, ResourceType, Result, Value, Worker};

/// A simulated resource of a third-party type.
pub(crate) struct ThirdPartyResource;

#[derive(Properties)]
pub(crate) struct Settings {
    #[property(unknown)]
    _others: Vec<(String, Value)>,
}

impl ResourceType for ThirdPartyResource {
    const NAME: &str = resapi::ANY_TYPE;
    type Properties = Settings;
    type Running = ();

    fn open(_: &Context) -> Result<Self> {
        Ok(ThirdPartyResource)
    }

    fn online(&self, _: Settings, cx: &Worker) -> Result {
        cx.log().info("this resource is simulated: nothing runs");
        Ok(())
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        Ok(())
    }

    fn offline(&self, _: (), _: &Worker) -> Result {
        Ok(())
    }
}
