//! Every fault that is in force has a sentence, and an undo that removes it and nothing else.

use std::collections::BTreeSet;

use wolfden_api::Millis;
use wolfden_history::{FaultCategory, FaultInForce, HeadlineSeverity};
use wolfden_sim::World;
use wolfden_sim::rng::Rng;
use wolfden_sim::scenario::script::{Moment, Script};
use wolfden_sim::scenario::{self, Runner, SimRunner};

const SEEDS: u64 = 60;
const SETUP: &str = "nodes 5 networks 2
    set QuarantineThreshold 0 CrossSiteDelay 250 CrossSiteThreshold 10
    site A n1 n2
    site B n3 n4
    site D n5
    link A B latency 2ms
    cloud W at site C
    quorum node and cloud W
    disk Data
    group Web on n1
    resource App in Web
    online Web
    begin";
/// `N` and `M` are different nodes, and `S` and `T` different sites.
const FAULTS: [&str; 21] = [
    "lab kill N",
    "lab kill service of N",
    "lab stop N",
    "lab freeze N",
    "node pause N",
    "lab cut N M",
    "lab cut N to M",
    "lab partition n1 n3 '|' n2 n4 n5",
    "lab unplug N",
    "lab cut network 2",
    "lab cut network 2 of N",
    "lab cut network 1 N M",
    "lab cut storage of N",
    "lab cut witness",
    "lab cut device Data",
    "lab kill site S",
    "lab cut site S",
    "lab cut site S T",
    "lab link S T latency 40ms",
    "lab link S T latency 5ms loss 1%",
    "resource fault App IsAlive delay 10ms",
];

fn generate(rng: &mut Rng) -> String {
    let (node, site) = (rng.between(0, 4), rng.between(0, 3));
    let node_at = |offset| format!("n{}", (node + offset) % 5 + 1);
    let site_at = |offset| ["A", "B", "C", "D"][(site + offset) as usize % 4].to_owned();
    let words = rng.pick(&FAULTS).expect("there are some").split(' ').map(|word| match word {
        "N" => node_at(0),
        "M" => node_at(rng.between(1, 4)),
        "S" => site_at(0),
        "T" => site_at(rng.between(1, 3)),
        word => word.to_owned(),
    });
    format!("cluster {}", words.collect::<Vec<_>>().join(" "))
}

/// The faults that the simulator really imposes, each as a line.
fn imposed(world: &World) -> BTreeSet<String> {
    let (faults, sites) = (world.faults(), world.sites());
    let mut all = BTreeSet::new();
    all.extend(faults.links.iter().map(|link| format!("link {link:?}")));
    all.extend(faults.network_links.iter().map(|link| format!("link {link:?}")));
    all.extend(faults.cables.iter().map(|cable| format!("cable {cable:?}")));
    all.extend(faults.storage.iter().map(|node| format!("storage {node}")));
    all.extend(faults.devices.iter().map(|device| format!("device {device}")));
    all.extend(world.faulty_resources());
    for site in sites.sites() {
        all.extend(sites.is_down(site).then(|| format!("power {site}")));
        all.extend(sites.cut_from(site).iter().map(|other| format!("sites {site} {other}")));
    }
    let is_slow = |(a, b, _): &(&str, &str, _)| sites.quality_before_fault(a, b).is_some();
    all.extend(sites.links().filter(is_slow).map(|link| format!("quality {link:?}")));
    for machine in world.machines().values() {
        let is_down = machine.engine.is_none() && machine.rejoining.is_none();
        let is_paused = world.newest_state().is_some_and(|state| state.nodes[&machine.id].paused);
        all.extend(is_down.then(|| format!("down {}", machine.name)));
        all.extend(machine.frozen.then(|| format!("frozen {}", machine.name)));
        all.extend(is_paused.then(|| format!("paused {}", machine.name)));
    }
    all
}

struct Experiment {
    runner: SimRunner,
    lines: Vec<String>,
}

impl Experiment {
    /// Runs a line, and lets the cluster react. Returns whether it was accepted.
    fn run(&mut self, line: &str) -> bool {
        let parse = |line| scenario::parse_steps(line, self.runner.names()).expect(line);
        let steps = line.split(" && ").flat_map(parse).collect();
        let failures =
            scenario::run_script(&Script { steps, ..Script::default() }, &mut self.runner);
        self.lines.push(format!("{line} {failures:?}"));
        self.runner.advance(Moment::After(Millis(10_000))).expect("no invariant is violated");
        failures.is_empty()
    }

    fn world(&self) -> &World {
        self.runner.world_ref().expect("it has begun")
    }

    /// Checks the sentences of the headline and of each fault.
    fn offered(&self) -> Vec<FaultInForce> {
        let history = self.runner.history().expect("it is recorded");
        let headline = history.headlines.last().expect("there is one");
        let text =
            format!("{} {}", headline.title.trim_end_matches('.').to_owned() + ".", headline.text);
        for text in history.faults_in_force().iter().map(|fault| &fault.text).chain([&text]) {
            let is_sentence = |part: &str| {
                part.starts_with(|c: char| c.is_uppercase() || c.is_ascii_digit() || c == 'n')
                    && !part.contains("  ")
            };
            let is_text = text
                .trim_end()
                .strip_suffix('.')
                .is_some_and(|all| all.split(". ").all(is_sentence));
            assert!(is_text, "'{text}' after {:#?}", self.lines);
        }
        let is_healthy = headline.severity == HeadlineSeverity::Healthy;
        assert!(
            history.faults_in_force().is_empty() || !is_healthy,
            "{text} after {:#?}",
            self.lines
        );
        history.faults_in_force().to_vec()
    }
}

fn check(seed: u64) {
    let mut rng = Rng::new(seed);
    let mut runner = SimRunner::default();
    assert_eq!(scenario::run_script(&scenario::parse_file(SETUP).expect("valid"), &mut runner), []);
    runner.record_history();
    let mut experiment = Experiment { runner, lines: vec![format!("seed {seed}")] };
    experiment.run("wait 1s");
    for _ in 0..rng.between(1, 3) {
        experiment.run(&generate(&mut rng));
        experiment.offered();
    }

    // Each undo removes at least one of the faults that were imposed, so this ends.
    loop {
        let (before, offered) = (imposed(experiment.world()), experiment.offered());
        let needs_quorum =
            |f: &FaultInForce| matches!(f.kind, FaultCategory::Paused | FaultCategory::Injected);
        let has_quorum = experiment.world().quorate_state().is_some();
        let possible: Vec<_> = offered.iter().filter(|f| has_quorum || !needs_quorum(f)).collect();
        let Some(fault) = rng.pick(&possible) else {
            assert!(before.is_empty(), "no undo for {before:?} after {:#?}", experiment.lines);
            return;
        };

        let is_accepted = experiment.run(&fault.undo_line());
        let (after, left) = (imposed(experiment.world()), experiment.offered());
        let context = format!("{offered:#?} became {left:#?} after {:#?}", experiment.lines);
        assert!(is_accepted && after.is_subset(&before) && after != before, "{after:?}: {context}");

        // A node that has been paused shows that again when it is back.
        let texts = |faults: &[FaultInForce]| -> BTreeSet<String> {
            faults
                .iter()
                .filter(|f| f.kind != FaultCategory::Paused)
                .map(|f| f.text.clone())
                .collect()
        };
        let mut expected = texts(&offered);
        expected.remove(&fault.text);
        assert!(texts(&left) == expected && !left.contains(fault), "{context}");
    }
}

#[test]
fn each_generated_fault_has_a_sentence_and_an_exact_undo() {
    (1..=SEEDS).for_each(check);
}
