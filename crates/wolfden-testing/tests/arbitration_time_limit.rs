//! The arbitration test and a scenario give Arbitrate the time that a cluster gives it.

use std::time::Duration;

use resapi::codes::control::CLUSCTL_RESOURCE_TYPE_GET_ARB_TIMEOUT;
use resapi::{Context, Control, QuorumLost, ResourceType, Result, Worker};
use wolfden_testing::scenario::{self, Library, Verdict};

/// Takes 30 seconds to take a device over, and asks for `TIMEOUT_S` seconds unless that is 0.
struct Slow<const TIMEOUT_S: u32>;

impl<const TIMEOUT_S: u32> ResourceType for Slow<TIMEOUT_S> {
    const NAME: &str = if TIMEOUT_S == 0 { "Silent" } else { "Patient" };
    const QUORUM_CAPABLE: bool = true;
    type Properties = ();
    type Running = ();

    fn open(_: &Context) -> Result<Self> {
        Ok(Slow)
    }

    fn online(&self, _: (), _: &Worker) -> Result {
        Ok(())
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        Ok(())
    }

    fn offline(&self, _: (), _: &Worker) -> Result {
        Ok(())
    }

    fn arbitrate(&self, _: (), _: QuorumLost, cx: &Context) -> Result {
        let own_name = cx.device().initiator()?.node;
        let owner = cx.device().read("owner")?;
        if !owner.is_empty() && owner != own_name {
            cx.clock().sleep(Duration::from_secs(30))?;
        }
        cx.device().write("owner", &own_name)
    }

    fn release(&self, _: &Context) -> Result {
        Ok(())
    }

    fn resource_type_control(code: u32, _: &[u8]) -> Result<Control> {
        if code == CLUSCTL_RESOURCE_TYPE_GET_ARB_TIMEOUT && TIMEOUT_S > 0 {
            return Ok(Control::Done(TIMEOUT_S.to_le_bytes().to_vec()));
        }
        Ok(Control::Default)
    }
}

fn run<T: ResourceType>(steps: &str) -> Verdict {
    let text = format!("nodes 2\nwitness Q type {} {steps}", T::NAME);
    scenario::run(&text, &[Library::from_type::<T>()], Duration::from_secs(60)).verdict
}

/// By default the limit is 26 seconds: `QuorumArbitrationTimeMax` and `ArbitrationDelay`.
#[test]
fn slow_takeover_succeeds_only_if_the_type_asks_for_the_time() {
    let in_a_cluster = "\ngroup Web on n1\nresource App in Web\nonline Web\nbegin\n\
        kill n1\nuntil Web is Online on n2 within 50s";
    let by_hand = "by hand\nbegin\narbitrate n1\nafter 1s\nkill n1\narbitrate n2\nafter 50s";
    for steps in [in_a_cluster, by_hand] {
        assert_eq!(run::<Slow<60>>(steps), Verdict::Passed, "{steps}");
        assert_eq!(run::<Slow<0>>(steps), Verdict::Failed, "{steps}");
    }
}
