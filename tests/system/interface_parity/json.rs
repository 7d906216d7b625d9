//! Reads the cluster through REST and the command line. Every field of their JSON is a fact.

use serde_json::Value;
use wolfden_tests::lab::Lab;
use wolfden_tests::rest_client::json_text;
use wolfden_tests::test_dir::TestDir;
use wolfden_view::url::encode_segment;

use super::facts::{Facts, Object};
use super::{NAMES, TYPE, cluster, run};

/// Each kind's noun on the command line, and its REST collection.
const KINDS: [(&str, &str); 6] = [
    ("node", "/nodes"),
    ("group", "/groups"),
    ("resource", "/resources"),
    ("network", "/networks"),
    ("interface", "/network-interfaces"),
    ("group-set", "/group-sets"),
];

pub(super) fn read_rest(reader: &str, lab: &Lab, facts: &mut Facts) {
    let read_object = |object: &mut Object<'_>, path: &str, view: &Value| {
        add_object(
            object,
            view,
            &lab.get(&format!("{path}/properties")),
            &lab.get(&format!("{path}/parameters")),
        );
    };
    let mut root = facts.about(reader, "cluster", "");
    read_object(&mut root, "/cluster", &lab.get("/cluster"));
    for (kind, collection) in KINDS {
        for view in items(&lab.get(collection)) {
            let name = json_text(&view["Name"]);
            read_object(
                &mut root.other(kind, &name),
                &format!("{collection}/{}", encode_segment(&name)),
                view,
            );
        }
    }
    let path = format!("/resource-types/{}", encode_segment(TYPE));
    read_object(&mut root.other("restype", TYPE), &path, &lab.get(&path));
    add_quorum(&mut root, &lab.get("/quorum"));
    add_disks(&mut root, &lab.get("/disks"));
    add_sites(&mut root, &lab.get("/lab"));
}

pub(super) fn read_command_line(test_dir: &TestDir, facts: &mut Facts) {
    let ask = |arguments: &[&str]| -> Value {
        serde_json::from_str(&run(cluster(test_dir).arg("--json").args(arguments)))
            .expect("the command prints JSON")
    };
    let mut root = facts.about("CLI", "cluster", "");
    add_object(&mut root, &ask(&["status"])["Cluster"], &ask(&["properties"]), &ask(&["params"]));
    for (kind, _) in KINDS {
        let common = ask(&[kind, "properties", "*"]);
        let private = ask(&[kind, "params", "*"]);
        for view in items(&ask(&[kind, "list"])) {
            let name = json_text(&view["Name"]);
            add_object(&mut root.other(kind, &name), view, &common[&name], &private[&name]);
        }
    }
    let [view, common, private] =
        ["show", "properties", "params"].map(|verb| ask(&["restype", verb, TYPE]));
    add_object(&mut root.other("restype", TYPE), &view, &common, &private);
    add_quorum(&mut root, &ask(&["quorum", "show"]));
    add_disks(&mut root, &ask(&["disk", "list"]));
    add_sites(&mut root, &ask(&["lab", "show"]));

    for name in NAMES {
        let output = cluster(test_dir).args(["--json", "--cluster", name, "status"]).output();
        let status: Value =
            serde_json::from_slice(&output.expect("the command can be started").stdout)
                .unwrap_or_default();
        root.other("name", name)
            .add("Opens", status["Cluster"]["Name"].as_str().unwrap_or("nothing"));
    }
}

fn add_object(object: &mut Object<'_>, view: &Value, common: &Value, private: &Value) {
    add_fields(object, "", view);
    for (prefix, properties) in [("Common", common), ("Private", private)] {
        for (name, property) in properties.as_object().into_iter().flatten() {
            object.add(&format!("{prefix}.{name}"), property["Value"].clone());
        }
    }
    for node in items(&view["SharedVolume"]["Nodes"]) {
        object.add(
            &format!("SharedVolume.State on {}", json_text(&node["Node"])),
            node["State"].clone(),
        );
    }
}

fn add_quorum(root: &mut Object<'_>, quorum: &Value) {
    add_fields(root, "", quorum);
    for voter in items(&quorum["Voters"]) {
        add_fields(&mut root.other("node", &json_text(&voter["Node"])), "", voter);
    }
}

fn add_disks(root: &mut Object<'_>, disks: &Value) {
    for disk in items(disks) {
        add_fields(&mut root.other("disk", &json_text(&disk["Number"])), "", disk);
    }
}

fn add_sites(root: &mut Object<'_>, lab: &Value) {
    for site in items(&lab["Sites"]) {
        add_fields(&mut root.other("site", &json_text(&site["Name"])), "", site);
    }
}

/// Nested fields get names such as `Witness.State`.
fn add_fields(object: &mut Object<'_>, prefix: &str, view: &Value) {
    for (field, value) in view.as_object().into_iter().flatten() {
        if value.is_object() {
            add_fields(object, &format!("{prefix}{field}."), value);
        } else {
            object.add(&format!("{prefix}{field}"), value.clone());
        }
    }
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}
