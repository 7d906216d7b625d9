//! What the cluster makes of the answers of version 2 and of required dependencies, and what a type
//! learns from it.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use resapi::{
    Context, Control, Decline, Error, Properties, Required, ResourceClass, ResourceType, Result,
    Worker,
};
use wolfden_testing::Cluster;

use crate::RESOURCE_FAILED;

/// Makes a resource report an embedded failure.
const FAIL_INSIDE: u32 = 0x0120_0001;

/// With `NEEDS_PROVIDERS` it requires a disk and an address, and writes what it finds on the disk.
struct Shop<const NEEDS_PROVIDERS: bool> {
    offline_count: AtomicU32,
}

#[derive(Properties)]
struct Settings {
    #[property(default = 0)]
    busy_count: u32,
    #[property(default = "")]
    rejects: String,
    #[property(default = "")]
    unfit: String,
}

impl<const NEEDS_PROVIDERS: bool> ResourceType for Shop<NEEDS_PROVIDERS> {
    const NAME: &str = if NEEDS_PROVIDERS { "Store" } else { "Stall" };
    const REQUIRED_DEPENDENCIES: &[Required] = if NEEDS_PROVIDERS {
        &[Required::Class(ResourceClass::Storage), Required::Type("IP Address")]
    } else {
        &[]
    };
    type Properties = Settings;
    type Running = Settings;

    fn open(_: &Context) -> Result<Self> {
        Ok(Self { offline_count: 0.into() })
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<Settings> {
        let node = cx.node()?;
        if node == settings.unfit {
            return Err(Error::not_on_this_node("there is no till here"));
        }
        if NEEDS_PROVIDERS {
            let (path, address) = (cx.disk_path()?, cx.address()?);
            std::fs::write(path.join("facts"), format!("{} on {node} at {address}", cx.group()?))?;
        }
        Ok(settings)
    }

    fn is_alive(&self, _: &mut Settings, _: &Context) -> Result {
        Ok(())
    }

    fn before_offline(&self, settings: &mut Settings, cx: &Worker) -> Result<(), Decline> {
        if cx.request().destination.as_ref() == Some(&settings.rejects) {
            return Err(Decline::DestinationRejected("too far away".into()));
        }
        let is_busy = self.offline_count.fetch_add(1, Ordering::SeqCst) < settings.busy_count;
        if is_busy { Err(Decline::Busy("a customer is paying".into())) } else { Ok(()) }
    }

    fn offline(&self, _: Settings, _: &Worker) -> Result {
        Ok(())
    }

    fn resource_control(
        &self,
        _: Option<&mut Settings>,
        code: u32,
        _: &[u8],
        cx: &Context,
    ) -> Result<Control> {
        match code {
            FAIL_INSIDE => cx
                .report_embedded_failure(&Error::new(31, "the till is stuck"))
                .map(|()| Control::done()),
            _ => Ok(Control::Default),
        }
    }
}

/// A cluster in which the resource `Stall` is online on n1.
fn stall(property: &str, value: impl wolfden_testing::Setting) -> Cluster {
    let mut cluster = Cluster::new(3).with::<Shop<false>>();
    cluster.resource("Stall", "Stall", "Market");
    cluster.move_group("Market", "n1");
    cluster.set("Stall", property, value);
    cluster.online("Stall");
    cluster
}

fn count(cluster: &Cluster, node: &str, entry: &str) -> usize {
    cluster.calls("Stall").iter().filter(|call| call.node == node && call.entry == entry).count()
}

#[test]
fn online_needs_the_required_dependencies_which_may_be_indirect() {
    let mut cluster = Cluster::new(2).with::<Shop<true>>().with::<Shop<false>>();
    cluster.disk("Disk", "Market");
    let address = cluster.address("IP", "Market");
    cluster.resource("Stall", "Stall", "Market");
    cluster.resource("Store", "Store", "Market");
    cluster.set("Store", "RestartAction", 0);
    for (expression, missing) in [
        ("", "on a disk (class Storage) and a resource of type 'IP Address':"),
        ("[Disk]", "on a resource of type 'IP Address':"),
        ("[IP] and [Stall]", "on a disk (class Storage):"),
    ] {
        if !expression.is_empty() {
            cluster.depends("Store", expression);
        }
        cluster.start_online("Store");
        cluster.until(missing, |cluster| {
            cluster.state("Store") == "Failed" && cluster.reason("Store").contains(missing)
        });
    }
    assert!(cluster.calls("Store").iter().all(|call| call.entry != "Online"));
    cluster.depends("Stall", "[Disk]");
    cluster.online("Store");
    for node in ["n2", "n1"] {
        cluster.move_group("Market", node);
        cluster.until("it has moved", |cluster| {
            cluster.owner("Store") == node && cluster.state("Store") == "Online"
        });
        let facts = std::fs::read_to_string(cluster.disk_contents("Disk").join("facts")).unwrap();
        assert_eq!(facts, format!("Market on {node} at {address}"));
    }
}

#[test]
fn a_busy_resource_is_asked_again_and_then_moves() {
    let mut cluster = stall("BusyCount", 2);
    cluster.move_group("Market", "n2");
    cluster.until("it has moved", |cluster| {
        cluster.owner("Stall") == "n2" && cluster.state("Stall") == "Online"
    });
    assert_eq!((count(&cluster, "n1", "Offline"), count(&cluster, "n1", "Terminate")), (3, 0));
    assert!(
        cluster.has_logged("'Stall' is busy: a customer is paying")
            && cluster.events(RESOURCE_FAILED) == 0,
        "{}",
        cluster.log()
    );
}

#[test]
fn a_move_is_given_up_if_the_resource_rejects_it_or_stays_busy() {
    for mut cluster in [stall("Rejects", "n2"), stall("BusyCount", 1_000_000)] {
        cluster.set("Stall", "PendingTimeout", 10_000);
        cluster.move_group("Market", "n2");
        cluster.until("the move is given up", |cluster| {
            cluster.has_logged("was abandoned; it stays on 'n1'")
        });
        cluster.pass(Duration::from_secs(30));
        assert_eq!(
            (cluster.owner("Stall").as_str(), cluster.state("Stall")),
            ("n1", "Online"),
            "{}",
            cluster.log()
        );
        assert_eq!((count(&cluster, "n1", "Online"), count(&cluster, "n1", "Terminate")), (1, 0));
        assert_eq!(cluster.events(RESOURCE_FAILED), 0);
    }
}

#[test]
fn a_resource_that_cannot_run_on_a_node_is_not_restarted_there() {
    let mut cluster = stall("Unfit", "n2");
    cluster.move_group("Market", "n2");
    cluster.until("it has failed", |cluster| cluster.events(RESOURCE_FAILED) == 1);
    cluster.until_online("Stall");
    assert_ne!(cluster.owner("Stall"), "n2");
    assert_eq!(count(&cluster, "n2", "Online"), 1, "{}", cluster.log());
}

#[test]
fn an_embedded_failure_reaches_the_cluster() {
    let mut cluster = stall("EmbeddedFailureAction", 2);
    assert_eq!(cluster.control("Stall", FAIL_INSIDE, &[]).0, 0);
    cluster.until("it is recovered", |cluster| count(cluster, "n1", "Online") == 2);
}
