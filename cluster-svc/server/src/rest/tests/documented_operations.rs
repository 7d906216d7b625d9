//! Each REST route in the table of operations in `docs/internals/interfaces.md` submits the
//! operation of its row.

use std::path::Path;

use resmon::local_registry::LocalRegistry;
use serde_json::json;
use wolfden_api::object::Object;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::{Guid, Operation};
use wolfden_cluster_fixture::{IP, SITE};
use wolfden_engine::state::Command;

use crate::fake_cluster::{FakeBackend, TestServer, run_async};

const REG_HEADER: &str = "Windows Registry Editor Version 5.00\r\n\r\n";

/// The rows that have a REST route, as operation, method and path.
fn documented_routes() -> Vec<[String; 3]> {
    let page = std::fs::read_to_string(
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/internals/interfaces.md"),
    );
    let page = page.expect("the page exists");
    let (_, section) = page.split_once("## Operations").expect("the heading exists");
    let table = section
        .lines()
        .skip_while(|line| !line.starts_with('|'))
        .take_while(|line| line.starts_with('|'));
    let route = |line: &str| {
        let cells: Vec<&str> = line.split('|').map(str::trim).collect();
        let (operation, route_cell) = (cells[1], cells[2]);
        let (method, path) = route_cell.split_once(' ')?;
        Some([operation, method, path].map(str::to_owned))
    };
    table.skip(2).filter_map(route).collect()
}

/// The query and the body of a request that gets as far as the engine, which may then refuse it.
fn sample_arguments(operation: &str, method: &str, path: &str) -> (&'static str, Option<String>) {
    let body = match (operation, method, path) {
        ("Import", ..) => {
            let text = format!("{REG_HEADER}[HKEY_LOCAL_MACHINE\\Cluster\\Notes]\r\n");
            return ("?format=reg", Some(text));
        }
        ("DeleteRegistryValue", ..) => return ("?key=Notes&value=a", None),
        ("Registry", ..) => {
            json!({ "Base": "", "Commands": [{ "Command": "CREATE_KEY", "Name": "More" }] })
        }
        ("CreateSet", _, "/affinity-rules") => json!({ "Name": "New", "RuleType": "SameNode" }),
        ("CreateGroup" | "CreateSet" | "Rename", ..) => json!({ "Name": "New" }),
        ("CreateResource", ..) => {
            json!({ "Name": "New", "Group": "Web", "ResourceType": "IP Address" })
        }
        ("CreateType", ..) => json!({ "DllName": "new.dll" }),
        ("SetQuorum", ..) => json!({ "QuorumType": "NodeMajority" }),
        ("SetPreferredOwners" | "SetNetworkPriorities", ..) => json!([]),
        ("SetDependencies" | "SetProviders", "PUT", _) => json!({ "Expression": "" }),
        ("ChangeResourceGroup", ..) => json!({ "Group": "Web" }),
        ("AddCheckpoint" | "DeleteCheckpoint", ..) => json!({ "Key": "Software\\App" }),
        ("SetProperties", ..) => json!({ "Properties": { "Priority": 3000 } }),
        ("SetPrivate", ..) => json!({ "Note": "text" }),
        _ => return ("", None),
    };
    ("", Some(body.to_string()))
}

#[test]
fn documented_routes_submit_the_operation_of_their_row() {
    let routes = documented_routes();
    assert!(routes.len() > 40, "{routes:?}");
    run_async(async {
        let directory = tempfile::tempdir().expect("temp dir");
        let local_key = format!("{REG_HEADER}[HKEY_LOCAL_MACHINE\\Software\\App]\r\n");
        LocalRegistry::for_node(directory.path())
            .restore("Software\\App", &local_key)
            .expect("a key to checkpoint");
        // The engine proposes StopCluster itself, as the page says.
        for [operation, method, template] in
            routes.iter().filter(|[operation, ..]| operation != "StopCluster")
        {
            let fake = FakeBackend::new();
            fake.set_log_path(directory.path().join("log/cluster.log"));
            fake.must_apply(Operation::CreateSet {
                set: Object::GroupSet(Guid(71)),
                name: "Set".into(),
                settings: Vec::new(),
            });
            fake.must_apply(Operation::Registry {
                batch: Batch::at("").create_key("Notes").set_value("a", Value::dword(1)),
            });
            let provider =
                if template.starts_with("/resources") { IP.to_string() } else { "Set".to_owned() };
            let names = [
                ("{group}", "Web"),
                ("{set}", "Set"),
                ("{node}", "n2"),
                ("{type}", "New"),
                ("{resource}", &SITE.to_string()),
                ("{provider}", &provider),
            ];
            let path = names.iter().fold(template.clone(), |path, (placeholder, name)| {
                path.replace(placeholder, name)
            });
            let (query, body) = sample_arguments(operation, method, template);
            let response =
                TestServer::start(&fake).await.send(method, &format!("{path}{query}"), body).await;
            let submitted: Vec<String> = fake.submitted().iter().map(Command::name).collect();
            assert_eq!(submitted, [operation.as_str()], "{method} {path}: {response:?}");
        }
    });
}
