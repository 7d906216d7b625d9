//! Distance between sites, the place of the witness, and split brain after a forced quorum.

use wolfden_api::NodeId;
use wolfden_sim::scenario::{self, Report, SimRunner, Verdict};

/// Site A has n1, site B the majority.
const THREE_NODES: &str = "nodes 3\nsite A n1\nsite B n2 n3\n";
/// A node at each site, with a group on the owner of the share, which stands at a third one.
const TWO_NODES: &str = "nodes 2\nset CrossSiteDelay 500 CrossSiteThreshold 10\nsite A n1\n\
    site B n2\nshare W delay 6s at site C\n\
    quorum node and share W\ngroup G on n1\nresource R in G\nonline G\n";
/// n3 is forced while n1 and n2 have quorum.
const FORCED: &str = "nodes 4\nset NodeWeight 0 of n3\nset NodeWeight 0 of n4\ngroup G on n1\n\
    resource R in G\nonline G\nbegin\n\
    partition n1 n2 | n3 n4\nafter 10s\nkill n3\nforce n3\nafter 20s\n";

fn run(script: &str) -> Report {
    let report = scenario::run(script);
    assert_eq!(report.failures, [], "{script}\n{}", report.log.join("\n"));
    report
}

/// The times of the entries that contain a text, in ms.
fn times_of(report: &Report, part: &str) -> Vec<u64> {
    report
        .entries
        .iter()
        .filter(|entry| entry.kind.text().contains(part))
        .map(|entry| entry.at_ms)
        .collect()
}

/// How long each of twenty writes at n1 takes over this link, in ms.
fn write_times_ms(link: &str) -> Vec<u64> {
    let report = run(&format!(
        "{THREE_NODES}link A B {link}\nbegin\n{}",
        "write at n1\nafter 2s\n".repeat(20)
    ));
    let (starts, ends) = (times_of(&report, "write at n1"), times_of(&report, "acknowledged"));
    assert_eq!(ends.len(), 20);
    starts.iter().zip(ends).map(|(start, end)| end - start).collect()
}

/// Whichever node leads, a write at n1 needs one round trip to the other site.
#[test]
fn write_takes_a_round_trip_between_the_sites() {
    assert!(write_times_ms("").iter().all(|ms| *ms < 20));
    let steady = write_times_ms("latency 100ms");
    assert!(steady.iter().all(|ms| (200..220).contains(ms)), "{steady:?}");
    let varying = write_times_ms("latency 100ms jitter 50ms");
    assert!(
        varying.iter().all(|ms| *ms >= 200) && varying.iter().any(|ms| *ms > 240),
        "{varying:?}"
    );
}

#[test]
fn heavy_loss_removes_a_node_until_the_link_recovers() {
    run(&format!(
        "{THREE_NODES}set CrossSiteThreshold 10\nbegin\nlink A B loss 99%\n\
         until event 1135 within 5min\n\
         link A B\nuntil settled within 5min\nexpect n1 Up\n"
    ));
}

#[test]
fn sites_without_distance_change_no_log() {
    let steps = "begin\nkill n1\nuntil settled within 5min\nstart n1\nuntil settled within 5min\n";
    let by_property = "nodes 3\nset FaultDomainId A of n1\nset FaultDomainId B of n2\n\
        set FaultDomainId B of n3\n";
    assert_eq!(
        run(&format!("{THREE_NODES}link A B\n{steps}")).log,
        run(&format!("{by_property}{steps}")).log
    );
}

#[test]
fn faults_follow_the_configured_sites() {
    for (steps, expected) in [
        ("set FaultDomainId East of n1\nbegin\nkill site East", "n2 n3"),
        (
            "begin\ncluster node properties n2 'faultdomainid=East/Rack 1'\n\
             cluster lab kill site east",
            "n1 n3",
        ),
        ("site A n1 n2\nbegin\nset FaultDomainId B of n2\nkill site A", "n2 n3"),
        ("site A n1 n2\nbegin\ncluster node properties n1 FaultDomainId=\nkill site A", "n1 n3"),
        ("site A n1\nsite B n2\nbegin\nset FaultDomainId b/R1 of n1\nkill site B", "n3"),
        ("begin\nset FaultDomainId A of n3\nkill n1 n2 n3\nstart site A", "n3"),
        // The only running node has missed the change.
        (
            "site A n3\nbegin\nkill n3\nuntil n3 is Down\nuntil settled\n\
             set FaultDomainId A of n2\nkill n1 n2\nstart n3\nafter 1s\n\
             kill n3\nstart site A",
            "n2 n3",
        ),
    ] {
        let mut runner = SimRunner::default();
        let script = scenario::parse(&format!("nodes 3\n{steps}\n")).expect("it parses");
        assert_eq!(scenario::run_script(&script, &mut runner), [], "{steps}");
        let machines = runner.world_ref().expect("a cluster").machines().values();
        let running: Vec<&str> = machines
            .filter(|machine| machine.engine.is_some())
            .map(|machine| machine.name.as_str())
            .collect();
        assert_eq!(running.join(" "), expected, "{steps}");
    }
}

#[test]
fn site_disappears_with_its_last_node_unless_it_is_still_used() {
    let steps = "begin\nset FaultDomainId B of n1\nkill site A\n";
    let report = scenario::run(&format!("{THREE_NODES}{steps}"));
    assert!(report.failures[0].text.contains("there is no site 'A'"), "{}", report.failures[0]);
    run(&format!("{THREE_NODES}share W at site A\n{steps}"));
    run(&format!("{THREE_NODES}link A B latency 1ms\n{steps}"));
}

#[test]
fn node_that_changes_its_site_gets_the_latency_of_the_new_site() {
    let times_ms = write_times_ms("\nsite C\nlink B C latency 100ms\nset FaultDomainId C of n1");
    assert!(times_ms.iter().all(|ms| *ms >= 200), "{times_ms:?}");
}

/// A takeover reads the reservation, writes it, raises the epoch and copies the store: four round
/// trips at least.
#[test]
fn distant_witness_is_won_later() {
    let won_at_ms = |link: &str| {
        let report = run(&format!(
            "{TWO_NODES}{link}\nbegin\nkill site A\nuntil witness on n2\nwrite at n2\n"
        ));
        times_of(&report, "write at n2")[0]
    };
    let (near, far) = (won_at_ms(""), won_at_ms("link B C latency 100ms"));
    assert!(far >= near + 4 * 200, "{near} ms and {far} ms");
}

#[test]
fn site_that_is_cut_off_loses_the_witness_and_one_without_power_its_own() {
    run(&format!(
        "{TWO_NODES}begin\ncut site A\nuntil n2 runs R\nexpect n1 runs nothing\nrestore site A\n\
         until n1 is Up\n"
    ));
    run(&format!(
        "{TWO_NODES}begin\ncut site A B\nafter 2min\nexpect outage of G 0s\n\
         expect quorum lost at n2\n"
    ));
    run(&format!(
        "{TWO_NODES}begin\nkill site C\nafter 1min\nexpect outage of G 0s\nkill n1\nafter 2min\n\
         expect quorum lost at n2\n\
         start site C\nstart n1\nuntil G is Online within 5min\n"
    ));
}

#[test]
fn site_without_power_runs_nothing_in_isolation() {
    let cluster = format!(
        "{THREE_NODES}group Vm on n1 set ResiliencyPeriod 60\nresource Guest in Vm\nonline Vm\n\
         begin\n"
    );
    run(&format!("{cluster}kill service of n1\nafter 1s\nexpect n1 runs Guest\n"));
    run(&format!("{cluster}kill n1\nexpect n1 runs nothing\n"));
    run(&format!("{cluster}kill site A\nexpect n1 runs nothing\n"));
}

#[test]
fn split_brain_is_logged_and_measured_until_the_line_is_back() {
    let report = run(&format!(
        "{FORCED}expect n1 runs R\nexpect not n3 runs nothing\nexpect G Online on n3\n\
         until settled\nheal\n\
         until event 5396 at n1\nuntil settled\nafter 1min\nexpect split brain of G above 15s\n\
         expect split brain below 30s\n\
         expect no split brain of \"Cluster Group\"\n"
    ));
    let (start, end) =
        (times_of(&report, "'G' runs on n1 and n3"), times_of(&report, "Split brain is over"));
    let ([start], [end]) = (&start[..], &end[..]) else { panic!("{}", report.log.join("\n")) };
    assert_eq!(times_of(&report, &format!("ran twice for {} ms", end - start)), [*end]);
    assert!(*start >= times_of(&report, "force n3")[0] && *end >= 30_000);
}

#[test]
fn unmet_expectations_of_split_brain_say_what_is_true() {
    let report = scenario::run(&format!(
        "{FORCED}expect split brain below 1s\nexpect split brain of \"Cluster Group\"\n"
    ));
    let texts: Vec<&str> = report.failures.iter().map(|failure| failure.text.as_str()).collect();
    assert!(
        matches!(texts[..], [a, b] if a.contains("it has lasted for") && b.contains("no split brain")),
        "{texts:?}"
    );
}

#[test]
fn split_brain_does_not_excuse_two_hosts_on_one_side() {
    let mut runner = SimRunner::default();
    let script = scenario::parse(&format!("{FORCED}after 1s\n")).expect("it parses");
    let (mut before, mut after) = (script.clone(), script);
    after.steps = before.steps.split_off(before.steps.len() - 1);
    assert_eq!(scenario::run_script(&before, &mut runner), []);
    let world = runner.world_mut().expect("a cluster");
    world.change_machine(NodeId(2), |beside_owner| {
        beside_owner.instances.values_mut().for_each(|instance| instance.is_running = true);
    });
    let failures = scenario::run_script(&after, &mut runner);
    assert!(failures.iter().any(|failure| failure.text.contains("one_host")), "{failures:?}");
}

#[test]
fn mistakes_about_sites_are_explained() {
    for (line, part) in [
        ("link A X", "'X' is not the name of a site (known: A, B)"),
        ("link A B latency 40", "times such as 40ms"),
        ("link A B loss 100%", "cut the link"),
        ("link A B speed 1", "as in latency 40ms jitter 5ms loss 1%"),
        ("site C n1", "'n1' is already at a site"),
        ("site n1", "is already in use"),
        ("site A/B", "without slashes"),
        ("share W at A", "'site' is expected before 'A'"),
        ("cut site A a", "no link to itself"),
        ("kill site", "the name of a site is expected"),
    ] {
        let report = scenario::run(&format!("{THREE_NODES}{line}\nbegin\n"));
        assert_eq!(report.verdict, Verdict::Unreadable, "{line}");
        assert!(report.failures[0].text.contains(part), "{line}: {}", report.failures[0]);
    }
}

#[test]
fn partition_settles_although_the_losing_side_goes_on_arbitrating() {
    for witness in ["share", "disk"] {
        run(&format!(
            "nodes 4 timing real\nsite A n1 n2\nsite B n3 n4\n{witness} W at site C\n\
             quorum node and {witness} W\nbegin\n\
             cut site A B\nuntil settled\nexpect quorum kept at n1\nexpect quorum lost at n3\n"
        ));
    }
}

#[test]
fn distant_witness_gives_quorum() {
    for (device, seed) in
        ["cloud", "disk"].into_iter().flat_map(|device| (1..=8).map(move |seed| (device, seed)))
    {
        for (fault, survivor) in [("kill site A", "n3"), ("kill site B", "n1")] {
            let report = scenario::run(&format!(
                "nodes 4 seed {seed} timing real\nsite A n1 n2\nsite B n3 n4\n\
                 {device} W at site C\nquorum node and {device} W\n\
                 link A C latency 500ms\nlink B C latency 500ms\ngroup G on n1\nresource R in G\n\
                 online G\nbegin\n\
                 {fault}\nwait 5min\nexpect quorum kept at {survivor}\nexpect no event 1177\n\
                 expect outage of G below 90s\n"
            ));
            assert!(
                report.failures.is_empty(),
                "{device}, seed {seed}: {:?}\n{}",
                report.failures,
                report.log.join("\n")
            );
        }
    }
}

#[test]
fn preferred_sites_are_tried_in_order() {
    crate::assert_passes(
        "nodes 3
         site A n1
         site B n2
         site C n3
         group G on n1
         begin
         cluster group properties G PreferredSite=C;B
         move G
         after 1s
         expect G Offline on n3",
    );
}

#[test]
fn preferred_site_keeps_its_votes_beside_a_node_without_one() {
    crate::assert_passes(
        "nodes 5
         site A n1 n2
         site B n3 n4 n5
         set NodeWeight 0 of n3
         set PreferredSite A
         begin
         after 60s
         expect votes n1 n2 n5",
    );
}
