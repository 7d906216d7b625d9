//! Converts the lab's own files in a folder that an earlier release has used, and reports the
//! upgrade to the user. Each node converts its store when it starts.
//!
//! Every step can be repeated, and all of them come before the first node is converted. A lab that
//! is killed meanwhile therefore repeats them at its next start.

mod user_links;

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use serde::Deserialize;
use wolfden_api::property_text;
use wolfden_config::Reference;
use wolfden_engine::NetworkLayout;
use wolfden_node::store::identity::Identity;
use wolfden_node::store::upgrade::earlier_release;
use wolfden_os::private_files;
use wolfden_view::simulation::decode_state;

use crate::documents::apply::send;
use crate::documents::references::{self, Choice, PathReference, Record};
use crate::error::LabError;
use crate::folder::lab_dir::has_node;
use crate::folder::source_file::SourceFile;
use crate::folder::{
    LAYOUT_FILE, PORTS_FILE, REFERENCES_FILE, UPGRADE_FILE, json_file, layout, node_list,
};
use crate::nodes::health;
use crate::state::LabState;

/// Converts the files of the lab in `directory`, whose nodes must not run.
pub(crate) fn convert_files(directory: &Path) -> Result<(), LabError> {
    let io_error = |error| LabError::Directory { path: directory.to_owned(), error };
    let mut nodes = node_list::node_folders(directory);
    nodes.retain(|node| has_node(node));
    // A node that stays stopped or was evicted keeps its old store after the upgrade.
    if !nodes.is_empty() && nodes.iter().all(|node| earlier_release(node).is_some()) {
        private_files::replace(&directory.join(UPGRADE_FILE), "").map_err(io_error)?;
    }

    for node in nodes {
        let Some(release) = earlier_release(&node) else { continue };
        let format = release.format.number;
        if format < 12 {
            convert_layout(directory)?;
        }
        if format == 12 {
            user_links::remove(&node).map_err(io_error)?;
        }
        if format < 19 {
            convert_references(directory, &node)?;
            SourceFile::mark_unrecorded(directory).map_err(io_error)?;
        }
    }
    Ok(())
}

/// What the user has yet to be told about an upgrade, as lines.
pub(crate) async fn take_report(lab: &LabState) -> Vec<String> {
    let marker = lab.directory.join(UPGRADE_FILE);
    if !marker.exists() {
        return Vec::new();
    }

    let cluster = lab.rest.clone().with_consistent_reads(true);
    let has_quorum = !health::quorate_apis(lab).is_empty();
    let copy = if has_quorum { send(|| cluster.simulation_state()).await.ok() } else { None };
    let upgrade = copy.and_then(|copy| decode_state(&copy.state).ok()?.upgrade);
    let Some(upgrade) = upgrade.filter(|upgrade| upgrade.is_complete) else {
        let text = "The upgrade of this lab finishes once it has quorum. `cluster events` then \
            lists any request that this release has refused.";
        return vec![text.to_owned()];
    };

    // If the marker stays, the next start only repeats the report.
    let _ = private_files::remove(&marker);
    let mut lines = vec![format!(
        "The lab was upgraded from Wolfden {}. The nodes keep their old stores in store.aside \
         folders.",
        upgrade.from
    )];
    lines.extend(upgrade.warnings());
    lines
}

/// Up to format 9, the layout had a number of shared networks and a list of subnets.
fn convert_layout(directory: &Path) -> Result<(), LabError> {
    #[derive(Deserialize)]
    struct Counted {
        #[serde(default)]
        shared: usize,
        subnets: Option<Vec<Vec<u32>>>,
    }

    let path = directory.join(LAYOUT_FILE);
    let Some(Counted { shared, subnets: Some(subnets) }) = json_file::load(&path)? else {
        return Ok(());
    };
    let members = std::iter::repeat_n(None, shared).chain(subnets.into_iter().map(Some));
    layout::save_layout(directory, &NetworkLayout::described(members.collect()))
        .map_err(|error| LabError::Directory { path, error })
}

/// Before format 19, a lab did not record its own path, which `node` knows. Format 12 kept the rest
/// of the references in another file.
fn convert_references(directory: &Path, node: &Path) -> Result<(), LabError> {
    #[derive(Default, Deserialize)]
    struct Ports {
        choices: Vec<Choice>,
        originals: BTreeMap<String, String>,
    }

    let ports_file = directory.join(PORTS_FILE);
    let io_error = |error: io::Error| LabError::Directory { path: directory.to_owned(), error };
    if !directory.join(REFERENCES_FILE).exists() {
        // A damaged identity is reported when its node starts.
        let origin = Identity::load(node).ok().flatten().and_then(|identity| identity.origin);
        let former = origin.as_ref().and_then(|origin| origin.folder().parent());
        let lab_folder = PathReference {
            reference: Reference::LabFolder.to_string(),
            path: former.unwrap_or(directory).display().to_string(),
        };

        let Ports { choices, originals } = json_file::load(&ports_file)?.unwrap_or_default();
        let convert =
            |(key, original): (String, String)| (convert_key(&key, &lab_folder), original);
        let originals = originals.into_iter().map(convert).collect();
        Record { paths: vec![lab_folder], choices, originals }.save(directory)?;
    }
    private_files::remove(&ports_file).map_err(io_error)
}

/// Spells the value in a key of [`Record::originals`] as an export does: with references for all
/// paths, and quoted anew.
fn convert_key(key: &str, lab_folder: &PathReference) -> String {
    let Some((name, value)) = key.split_once(" = ") else { return key.to_owned() };
    let property = name.rsplit(": ").next().unwrap_or(name);
    let any_path = |reference: Reference<'_>, path: &str| PathReference {
        reference: reference.to_string(),
        path: path.to_owned(),
    };
    let paths = [
        any_path(Reference::ExampleLibrary, "/wolfden-example-library"),
        any_path(Reference::ClusterProgram, "/wolfden-cluster-program"),
        lab_folder.clone(),
    ];

    let filled =
        property_text::replace(property, value, |text| references::with_paths(text, &paths));
    let value =
        property_text::replace(property, &filled, |text| references::with_references(text, &paths));
    format!("{name} = {value}")
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn read(path: &Path) -> Value {
        json_file::load(path).unwrap().unwrap()
    }

    #[test]
    fn layout_with_counted_networks_is_converted_once() {
        let lab = tempfile::tempdir().unwrap();
        let path = lab.path().join(LAYOUT_FILE);
        std::fs::write(&path, r#"{"shared":1,"subnets":[[1,2],[3]]}"#).unwrap();

        for _ in 0..2 {
            convert_layout(lab.path()).unwrap();
            assert_eq!(read(&path), json!({ "members": [null, [1, 2], [3]] }));
        }
    }

    #[test]
    fn ports_become_references() {
        let lab = tempfile::tempdir().unwrap();
        let folder = lab.path().to_str().unwrap();
        let choices = json!([{ "role": "Web", "wanted": 80, "chosen": "127.77.0.10:81" }]);
        let originals = json!({
            "APP: COMMANDLINE = \"[[cluster program]]\" web 81": "first",
            format!("APP: CURRENTDIRECTORY = {folder}/shared/volumes/web"): "second",
        });
        let ports = json!({ "choices": choices, "originals": originals });
        std::fs::write(lab.path().join(PORTS_FILE), ports.to_string()).unwrap();

        for _ in 0..2 {
            convert_references(lab.path(), &lab.path().join("n1")).unwrap();
        }

        let expected = json!({
            "paths": [{ "reference": "[[lab folder]]", "path": folder }],
            "choices": choices,
            "originals": {
                "APP: COMMANDLINE = [[cluster program]] web 81": "first",
                "APP: CURRENTDIRECTORY = [[lab folder]]/shared/volumes/web": "second",
            },
        });
        assert_eq!(read(&lab.path().join(REFERENCES_FILE)), expected);
        assert!(!lab.path().join(PORTS_FILE).exists());
    }
}
