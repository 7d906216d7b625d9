//! What a type learns about its cluster, and the answers of version 2, as a unit test sees them.

use std::net::Ipv4Addr;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use resapi::codes::win32::ERROR_DEPENDENCY_NOT_FOUND;
use resapi::sys::abi::CLUSRESDLL_STATUS_OFFLINE_BUSY;
use resapi::testing::{self, Outcome};
use resapi::{Context, Control, Decline, FailureNotice, Lock, ResourceType, Result, Worker};

const LOCK: u32 = 1;
const UNLOCK: u32 = 2;
const FAIL: u32 = 3;
const FAIL_BEFORE_OFFLINE: u32 = 4;

/// Declines its first Offline.
struct Shop {
    notice: FailureNotice,
    locks: Mutex<Vec<Lock>>,
    was_asked: AtomicBool,
    fails_before_offline: AtomicBool,
}

impl ResourceType for Shop {
    const NAME: &str = "Shop";
    type Properties = ();
    type Running = ();

    fn open(cx: &Context) -> Result<Self> {
        Ok(Self {
            notice: cx.failure_notice(),
            locks: Mutex::default(),
            was_asked: false.into(),
            fails_before_offline: false.into(),
        })
    }

    fn online(&self, _: (), cx: &Worker) -> Result {
        let (path, address) = (cx.disk_path()?, cx.address()?);
        cx.log().info(format_args!("{} {} {} {address}", cx.node()?, cx.group()?, path.display()));
        Ok(())
    }

    fn is_alive(&self, _: &mut (), _: &Context) -> Result {
        Ok(())
    }

    fn before_offline(&self, _: &mut (), _: &Worker) -> Result<(), Decline> {
        if self.fails_before_offline.load(Ordering::SeqCst) {
            self.notice.fire("the till broke");
        }
        if self.was_asked.swap(true, Ordering::SeqCst) {
            Ok(())
        } else {
            Err(Decline::Busy("a customer is paying".into()))
        }
    }

    fn offline(&self, _: (), _: &Worker) -> Result {
        Ok(())
    }

    fn resource_control(
        &self,
        _: Option<&mut ()>,
        code: u32,
        _: &[u8],
        cx: &Context,
    ) -> Result<Control> {
        match code {
            LOCK => self.locks.lock().unwrap().push(cx.lock(7).unwrap()),
            UNLOCK => drop(self.locks.lock().unwrap().pop()),
            FAIL_BEFORE_OFFLINE => self.fails_before_offline.store(true, Ordering::SeqCst),
            _ => self.notice.fire("told to"),
        }
        Ok(Control::done())
    }
}

fn online_shop() -> testing::Resource {
    let shop = testing::open::<Shop>("shop", &[]).unwrap();
    shop.add_address("IP", Ipv4Addr::new(192, 0, 2, 1));
    assert_eq!((shop.online(), shop.error_code()), (Outcome::Failed, ERROR_DEPENDENCY_NOT_FOUND));
    assert!(shop.has_logged("depends on no disk that is online"), "{:?}", shop.log());
    shop.add_disk("Disk", "/");
    assert_eq!(shop.online(), Outcome::Online, "{:?}", shop.log());
    shop
}

#[test]
fn a_type_learns_its_node_group_disk_and_address() {
    assert!(online_shop().has_logged("n1 Group / 192.0.2.1"));
}

#[test]
fn a_busy_resource_stays_online_and_watched() {
    let shop = online_shop();
    assert_eq!((shop.offline(), shop.flags()), (Outcome::Declined, CLUSRESDLL_STATUS_OFFLINE_BUSY));
    shop.control(FAIL, &[]);
    assert!(shop.wait_for_failure(Duration::ZERO));
}

#[test]
fn a_failure_during_offline_counts_only_if_the_offline_is_declined() {
    let shop = online_shop();
    shop.control(FAIL_BEFORE_OFFLINE, &[]);
    assert_eq!(shop.offline(), Outcome::Declined);
    assert!(shop.wait_for_failure(Duration::ZERO) && shop.has_logged("the till broke"));
    assert!(!shop.is_alive());

    let shop = online_shop();
    assert_eq!(shop.offline(), Outcome::Declined);
    shop.control(FAIL_BEFORE_OFFLINE, &[]);
    assert_eq!(shop.offline(), Outcome::Offline);
    assert_eq!(shop.online(), Outcome::Online);
    assert!(shop.is_alive() && !shop.has_logged("the till broke"));
}

#[test]
fn locked_mode_ends_with_the_last_lock() {
    let shop = online_shop();
    for (code, reason) in [(LOCK, Some(7)), (LOCK, Some(7)), (UNLOCK, Some(7)), (UNLOCK, None)] {
        shop.control(code, &[]);
        assert_eq!(shop.lock_reason(), reason);
    }
}
