//! A consequence belongs to the incident that began it, and not to one that was merely near in time.

use wolfden_history::{HeadlineSeverity, History};

use super::cases::{headings, play, play_at_sites, steps};
use super::{Run, describe, play_checked};

/// Each incident's title and roles.
fn roles_by_incident(history: &History) -> Vec<(&str, Vec<&str>)> {
    let incidents = history.incidents.iter();
    incidents.map(|i| (i.title.as_str(), i.roles.iter().map(String::as_str).collect())).collect()
}

#[test]
fn failure_is_blamed_only_on_a_fault_that_has_caused_it() {
    for harmless in ["IsAlive delay 10ms", "Online delay 10ms", "IsAlive fail 5 --node n3"] {
        let Run { history, .. } = play(&format!(
            "cluster resource fault App {harmless}\nafter 2min\nfail App\nafter 10s"
        ));
        let last = headings(&history).pop().expect("there is an incident");
        assert!(last.starts_with("App failed"), "{harmless}:\n{}", describe(&history));
    }

    let Run { history, .. } = play("cluster resource fault App IsAlive fail 5 --once\nafter 2min");
    let last = headings(&history).pop().expect("there is an incident");
    assert!(last.starts_with("IsAlive of App was made to"), "{}", describe(&history));
}

#[test]
fn failover_belongs_to_its_own_cause_when_another_fault_comes_between() {
    let Run { history, .. } = play(
        "App takes 20s offline\nafter 1s\ncluster node drain n1\nafter 15s\nfail Greeting\nafter 1min",
    );
    let found = roles_by_incident(&history);
    let [(drain, drained), (failure, failed)] = &found[..] else {
        panic!("{}", describe(&history))
    };
    assert!(drain.contains("n1") && failure.contains("Greeting"), "{found:?}");
    assert_eq!((&drained[..], &failed[..]), (&["Web"][..], &["Hello"][..]));
}

#[test]
fn role_whose_server_never_starts_is_only_partly_online() {
    let Run { history, .. } = play_checked(
        "nodes 2\ngroup Shop on n1\nresource IP in Shop\nresource Server in Shop\nbegin\n\
         Server takes 1s online\nServer fails online\nonline Shop\nafter 1min\nexpect Shop Failed",
    );
    let claims = steps(&history).into_iter().chain(headings(&history));
    let claims: Vec<String> = claims.filter(|text| text.contains("online")).collect();
    let is_false = |text: &String| text.contains("online again") || text.contains("came online");
    assert!(!claims.iter().any(is_false), "{}", describe(&history));
    assert!(claims.iter().any(|text| text.contains("partly online, without Server")), "{claims:?}");
}

#[test]
fn site_has_power_once_one_of_its_nodes_is_started() {
    let Run { history, .. } =
        play_at_sites("kill site B\nafter 1min\nstart n3\nafter 1min\nstart n4\nafter 1min");
    let at = |ms| history.headline_at(history.from + ms).expect("there is a headline");
    let text = |ms| format!("{} {}", at(ms).title, at(ms).text);
    assert!(text(50_000).contains("no power"), "{}", describe(&history));
    assert!(!text(110_000).contains("no power"), "{}", describe(&history));
    assert_eq!(at(170_000).severity, HeadlineSeverity::Healthy);
}
