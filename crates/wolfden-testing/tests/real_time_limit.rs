//! The code of a resource needs real time: how long the cluster waits for it, and what other
//! resources notice.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use resapi::{Context, Guard, Properties, ResourceType, Result, Worker};
use wolfden_testing::Cluster;

/// Comes online in steps, each with a little real work and a second of virtual waiting. While it is
/// online, a thread of its own writes to the registry. Its Terminate is slow.
struct RegistryWriter;

/// Real time of a step.
const STEP_DURATION: Duration = Duration::from_millis(50);
/// Real time between two entries in the registry.
const WRITE_INTERVAL: Duration = Duration::from_millis(5);
/// Real time that Terminate needs.
const TERMINATE_DURATION: Duration = Duration::from_millis(200);

#[derive(Properties)]
struct Settings {
    #[property(default = 0)]
    steps: u32,
    #[property(default = 0)]
    _entries: u32,
}

impl ResourceType for RegistryWriter {
    const NAME: &str = "Registry Writer";
    type Properties = Settings;
    type Running = Guard<Arc<AtomicBool>>;

    fn open(_: &Context) -> Result<Self> {
        Ok(Self)
    }

    fn online(&self, settings: Settings, cx: &Worker) -> Result<Guard<Arc<AtomicBool>>> {
        for _ in 0..settings.steps {
            std::thread::sleep(STEP_DURATION);
            cx.sleep(Duration::from_secs(1))?;
        }
        let is_stopped = Arc::new(AtomicBool::new(false));
        let running = cx.guard(Arc::clone(&is_stopped), |is_stopped| {
            is_stopped.store(true, Ordering::Relaxed);
            Ok(())
        })?;
        let context = Context::clone(cx);
        std::thread::spawn(move || {
            for entry in 1.. {
                let written = context.store(Settings::ENTRIES, entry);
                if is_stopped.load(Ordering::Relaxed) {
                    return;
                }
                if let Err(failure) = written {
                    return context.log().error(format_args!("entry {entry} is lost: {failure}"));
                }
                std::thread::sleep(WRITE_INTERVAL);
            }
        });
        Ok(running)
    }

    fn is_alive(&self, _: &mut Guard<Arc<AtomicBool>>, _: &Context) -> Result {
        Ok(())
    }

    fn offline(&self, running: Guard<Arc<AtomicBool>>, _: &Worker) -> Result {
        running.close()
    }

    fn terminate(&self, _: &Context) {
        std::thread::sleep(TERMINATE_DURATION);
    }
}

#[test]
fn real_time_limit_restarts_after_each_virtual_sleep() {
    let mut cluster = Cluster::new(1).with::<RegistryWriter>().real_time_limit(STEP_DURATION * 10);
    cluster.resource("C", "Registry Writer", "Group C");
    cluster.set("C", "Steps", 15);
    cluster.online("C");
    assert!(!cluster.has_logged("time continues without it"), "{}", cluster.log());
}

#[test]
fn registry_writes_succeed_while_another_resource_is_closed() {
    let mut cluster = Cluster::new(3).with::<RegistryWriter>();
    for (resource, group, node) in [("C", "Group C", "n1"), ("D", "Group D", "n2")] {
        cluster.resource(resource, "Registry Writer", group);
        cluster.online(resource);
        cluster.move_group(group, node);
        cluster.until_online(resource);
    }
    cluster.kill("n2");
    cluster.until_online("D");
    assert!(
        !cluster.log().lines().any(|line| line.contains("<C>") && line.contains("is lost")),
        "{}",
        cluster.log()
    );
}
