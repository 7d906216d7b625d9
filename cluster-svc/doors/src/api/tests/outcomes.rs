//! Outcomes of a change (done, refused, unknown) and of a read (current, possibly stale).

use serde_json::{Value as Json, json};

use crate::fake::{Fake, Server, run};

#[test]
fn a_change_that_nobody_heard_of_is_neither_done_nor_refused() {
    run(async {
        let fake = Fake::new();
        let server = Server::start(&fake).await;
        let (status, refused) = server.ask("POST", "/groups", json!({ "Name": "Web" })).await;
        assert_eq!((status, &refused["error"]["outcome"]), (409, &json!("refused")));
        fake.lose_answers();
        for (method, path, body) in [
            ("POST", "/groups", json!({ "Name": "New" })),
            ("PATCH", "/groups/Web", json!({ "Name": "Site" })),
            ("PUT", "/registry/Test", json!({ "Values": [] })),
        ] {
            let (status, unknown) = server.ask(method, path, body).await;
            let error = &unknown["error"];
            assert_eq!((status, &error["outcome"], &error["code"]), (504, &json!("unknown"), &json!(1460)), "{path}");
            assert!(error["message"].as_str().is_some_and(|text| text.contains("may have taken effect")), "{error}");
        }
        let state = fake.state();
        assert!(state.find_group("New").is_some() && state.find_group("Site").is_some(), "and so they had");
        assert!(state.hive.key("Test").is_some());
    });
}

#[test]
fn what_is_refused_changes_nothing_not_even_a_part_of_it() {
    run(async {
        let fake = Fake::new();
        let server = Server::start(&fake).await;
        // The name could be had, the properties contradict each other.
        let properties = json!({ "RetryPeriodOnFailure": 10, "RestartPeriod": 900_000 });
        let both = json!({ "Name": "Renamed", "Properties": properties });
        let (status, answer) = server.ask("PATCH", "/resources/Web%20IP", both).await;
        assert_eq!((status, &answer["error"]["outcome"]), (400, &json!("refused")), "{answer}");
        assert!(fake.state().find_resource("Web IP").is_some(), "it has its old name");
        let new = json!({ "Name": "New", "Group": "Web", "ResourceType": "IP Address", "Properties": properties });
        assert_eq!(server.ask("POST", "/resources", new).await.0, 400);
        assert!(fake.state().find_resource("New").is_none());
    });
}

#[test]
fn an_answer_says_whether_it_is_true_now() {
    run(async {
        let fake = Fake::new();
        let server = Server::start(&fake).await;
        let look = async |path: &str| {
            let answer = server.client.get(format!("{}/api/v1{path}", server.url)).send().await.expect("an answer");
            let state = answer.headers().get("x-wolfden-state").map(|state| state.to_str().unwrap_or("").to_owned());
            (answer.status().as_u16(), state.unwrap_or_default(), answer.json::<Json>().await.unwrap_or_default())
        };
        let stale = |(status, state, cluster): (u16, String, Json)| (status, state, cluster["Stale"] == json!(true));
        assert_eq!(stale(look("/cluster").await), (200, "current".into(), false));
        assert_eq!(stale(look("/cluster?consistent=true").await), (200, "current".into(), false));
        assert_eq!(stale(look("/cluster?consistent=false").await), (200, "local".into(), true));
        fake.set_quorate(false);
        assert_eq!(stale(look("/cluster").await), (200, "stale".into(), true));
        for path in ["/groups", "/groups/Web", "/registry", "/events?limit=3"] {
            let (status, state, _) = look(path).await;
            assert_eq!((status, state.as_str()), (200, "stale"), "{path}");
            let mark = if path.contains('?') { '&' } else { '?' };
            let (status, _, refused) = look(&format!("{path}{mark}consistent=true")).await;
            assert_eq!((status, &refused["error"]["code"]), (503, &json!(5925)), "{path}");
        }
        // A change is refused before anything is looked up: the names may be old as well.
        let (status, refused) = server.ask("POST", "/groups/Nobody/online", Json::Null).await;
        assert_eq!(
            (status, &refused["error"]["code"], &refused["error"]["outcome"]),
            (503, &json!(5925), &json!("refused"))
        );
    });
}

#[test]
fn who_waits_for_rest_can_ask_for_it_alone() {
    run(async {
        let fake = Fake::new();
        fake.set_obeys(false);
        let server = Server::start(&fake).await;
        let (_, accepted) = server.ask("POST", "/groups/Web/online", Json::Null).await;
        assert_eq!(accepted["Pending"], json!(true));
        let over = server.get("/settled?group=Web&wait=0").await;
        assert_eq!((&over["Pending"], &over["TimedOut"]), (&json!(true), &json!(true)));
        let path = format!("/settled?group={}&wait=30", accepted["Group"]["Id"].as_str().expect("an id"));
        let (settled, ()) = tokio::join!(server.get(&path), async { fake.set_obeys(true) });
        assert_eq!((&settled["Pending"], &settled["Group"]["State"]), (&json!(false), &json!("Online")));
        let gone = server.get("/settled?resource=00000000-0000-0000-0000-00000000dead").await;
        assert_eq!(gone["Pending"], json!(false), "what is gone is at rest");
        for bad in ["/settled", "/settled?group=Web&resource=Web%20IP"] {
            assert_eq!(server.ask("GET", bad, Json::Null).await.0, 400, "{bad}");
        }
    });
}
