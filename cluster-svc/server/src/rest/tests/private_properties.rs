//! Reading and deleting private properties.

use serde_json::json;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, NodeId, Operation};
use wolfden_cluster_fixture::{SITE, WEB};

use super::changes::expect_accepted;
use crate::fake_cluster::{FakeBackend, TestServer, run_async};

const PATH: &str = "/resources/Web%20Site/parameters";

#[test]
fn declared_properties_are_shown_although_nothing_is_stored() {
    run_async(async {
        let server = TestServer::start(&FakeBackend::new()).await;
        let parameters = server.get(PATH).await;
        let port = json!({
            "Value": 80, "Type": "REG_DWORD", "Default": 80, "ReadOnly": false, "Minimum": 0, "Maximum": 65_535
        });
        assert_eq!(parameters["Port"], port);
        assert_eq!(parameters["Starts"]["ReadOnly"], true);
        assert_eq!(parameters["CommandLine"]["Type"], "REG_SZ");
    });
}

#[test]
fn numbers_can_be_deleted() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        for (path, object) in
            [(PATH, Object::Resource(SITE)), ("/groups/Web/parameters", Object::Group(WEB))]
        {
            let stored = || {
                ["Port", "Undeclared"]
                    .map(|name| fake.state().hive.dword(&object.parameters_key(), name))
            };
            assert_eq!(
                server.send_json("PATCH", path, json!({ "Port": 81, "Undeclared": 7 })).await.0,
                202
            );
            assert_eq!(stored(), [Some(81), Some(7)], "{path}");
            assert_eq!(
                server
                    .send_json("PATCH", path, json!({ "port": null, "Undeclared": null }))
                    .await
                    .0,
                202
            );
            assert_eq!(stored(), [None, None], "{path}");
        }
        assert_eq!(server.get(PATH).await["Port"]["Value"], 80);
    });
}

#[test]
fn one_request_reads_the_properties_of_all_resources() {
    run_async(async {
        let server = TestServer::start(&FakeBackend::new()).await;
        let all = server.get("/resources?with=properties,parameters").await;
        assert_eq!((&all[0]["Name"], &all[1]["Name"]), (&json!("Web IP"), &json!("Web Site")));
        assert_eq!(all[0]["Parameters"]["Address"]["Value"], "127.77.0.10");
        assert_eq!(all[1]["Parameters"]["Port"]["Default"], 80);
        assert_eq!(all[1]["Properties"]["PendingTimeout"]["Value"], 180_000);
        let one = server.get("/resources/Web%20Site?with=properties").await;
        assert_eq!(
            (one["Properties"] == all[1]["Properties"], one.get("Parameters")),
            (true, None)
        );
    });
}

#[test]
fn stored_properties_are_shown_when_the_owner_cannot_be_reached() {
    run_async(async {
        let fake = FakeBackend::on_node(NodeId(2));
        let values = vec![("Port".to_owned(), Some(Value::dword(81)))];
        fake.must_apply(Operation::SetPrivate { object: Object::Resource(SITE), values });
        let resource =
            TestServer::start(&fake).await.get("/resources/Web%20Site?with=parameters").await;
        assert_eq!(
            (&resource["Parameters"]["Port"]["Value"], resource["Parameters"].get("Starts")),
            (&json!(81), None)
        );
        assert!(
            resource["ParametersNote"].as_str().is_some_and(|note| note.contains("Only stored")),
            "{resource}"
        );
    });
}

#[test]
fn value_of_the_wrong_type_is_shown_with_that_type_and_can_be_corrected() {
    run_async(async {
        let fake = FakeBackend::new();
        let batch = Batch::at("").create_key(format!("Resources\\{SITE}\\Parameters"));
        fake.must_apply(Operation::Registry { batch: batch.set_value("Port", Value::sz("many")) });
        let server = TestServer::start(&fake).await;
        let port = async || {
            let port = &server.get(PATH).await["Port"];
            json!([port["Value"], port["Type"]])
        };

        assert_eq!(port().await, json!(["many", "REG_SZ"]));
        server.send_json("PATCH", PATH, json!({ "Port": "81" })).await;
        assert_eq!(port().await, json!([81, "REG_DWORD"]));
    });
}

#[test]
fn changes_of_a_network_name_take_effect_at_the_next_online() {
    run_async(async {
        let fake = FakeBackend::new();
        let server = TestServer::start(&fake).await;
        let (spare, name) = (Guid(0x55), Guid(0x56));
        let set = |id, property: &str, value| {
            let values = vec![(property.to_owned(), Some(value))];
            fake.must_apply(Operation::SetPrivate { object: Object::Resource(id), values });
        };
        for (id, title, type_name) in
            [(spare, "Spare", "IP Address"), (name, "WWW", "Network Name")]
        {
            fake.must_apply(Operation::CreateResource {
                id,
                group: WEB.into(),
                name: title.into(),
                type_name: type_name.into(),
                separate_monitor: false,
            });
        }
        set(spare, "Address", Value::sz("127.77.0.11"));
        let expression = "[Web IP] or [Spare]".to_owned();
        fake.must_apply(Operation::SetDependencies { dependent: name.into(), expression });
        let post = async |path: &str| expect_accepted(&server, "POST", path, json!({})).await;
        let address_count =
            async || server.get("/names").await[0]["Addresses"].as_array().map(Vec::len);

        post("/groups/Web/online").await;
        post("/resources/Spare/offline").await;
        set(name, "RegisterAllProvidersIP", Value::dword(1));
        set(name, "Name", Value::sz("Shop"));
        assert_eq!(address_count().await, Some(1));
        assert_eq!(server.get("/names").await[0]["Name"], "WWW");

        post("/resources/WWW/offline").await;
        post("/groups/Web/online").await;
        post("/resources/Spare/offline").await;
        assert_eq!(address_count().await, Some(2));
        assert_eq!(server.get("/names").await[0]["Name"], "Shop");
    });
}
