//! A node that cannot acquire the witness retries, backing off up to `WitnessRestartInterval`.

use clusreg::Value;
use cluster_engine::quorum::Model;
use cluster_engine::state::{Command, Object};
use cluster_engine::{ArbitrationStep, Millis, Time};
use cluster_sim::Replicas;
use cluster_sim::storm::{self, FIRST_ID, Kind, Settings};
use cluster_sim::world::{Seen, Weather};

const FIVE_MINUTES: Millis = Millis(300_000);

#[test]
fn pauses_grow_up_to_the_interval() {
    let settings = Settings {
        nodes: 2,
        groups: 1,
        resources: 1,
        weather: Weather::CALM,
        model: Model::NodeAndDiskMajority,
        skew: false,
        ..Settings::of(1, Kind::Takeover)
    };
    let mut world = storm::cluster(&settings, Replicas::Independent).expect("quiet weather");
    // Heartbeats are slow, so that half an hour is soon over.
    let values = [("WitnessRestartInterval", 5), ("SameSubnetDelay", 2_000), ("SameSubnetThreshold", 20)];
    let values = values.map(|(name, value)| (name.to_owned(), Some(Value::dword(value)))).to_vec();
    world.ask(Command::SetProperties { object: Object::Cluster, values }).expect("a good value");
    // The disk is there, and has no room for the store of the witness.
    world.devices.get_mut(&FIRST_ID).expect("the disk").is_full = true;
    let end = world.now + Millis(1_500_000);
    let mut tried: Vec<Time> = Vec::new();
    while world.now < end && world.advance() {
        let now = world.now;
        let begins = |seen: &Seen| matches!(seen, Seen::Notice { notice, .. } if notice.step == Some(ArbitrationStep::Challenge));
        tried.extend(world.take_seen().iter().filter(|seen| begins(seen)).map(|_| now));
    }
    let pauses: Vec<Millis> = tried.windows(2).map(|pair| pair[1].since(pair[0])).collect();
    let longest = pauses.iter().max().copied().unwrap_or_default();
    assert!(longest >= FIVE_MINUTES && longest < Millis(FIVE_MINUTES.0 + 5_000), "{pauses:?}");
}
