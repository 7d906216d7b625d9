//! Finds the core groups and the witness where the files do not identify them.

use clusreg::Hive;
use wolfden_api::built_in_types::{self, Class};
use wolfden_api::object::key_for_id;
use wolfden_api::registry::{Batch, Value};
use wolfden_api::rpc::Kind;
use wolfden_config::{CORE_GROUP_NAMES, CORE_GROUP_TYPES, Treatment, subkeys};
use wolfden_engine::state::properties::common::group::GROUP_TYPE;

use super::merge::{MergedInput, UNKNOWN_TYPE, ids_and_names};

/// [`CORE_GROUP_NAMES`] in other languages.
const TRANSLATED_NAMES: [[&str; 2]; 6] = [
    ["Clustergruppe", "Verfügbarer Speicher"],
    ["Groupe du cluster", "Stockage disponible"],
    ["Grupo de clústeres", "Almacenamiento disponible"],
    ["Кластерная группа", "Доступное хранилище"],
    ["クラスター グループ", "使用可能記憶域"],
    ["群集组", "可用存储"],
];
/// Words for a file share, in lower case, in English and in those languages.
#[rustfmt::skip]
const SHARE_WORDS: [&str; 7] = ["share", "freigabe", "partage", "compartido", "файлов", "共有", "共享"];
const CLUSTER_GROUP_TYPE: u32 = CORE_GROUP_TYPES[0];

pub(super) fn identify(merged: &mut MergedInput) {
    mark_groups_by_name(merged);
    if !merged.has_registry && merged.quorum_type.is_none() {
        guess_witness(merged);
    }

    let Some(id) = merged.hive.sz("Quorum", "Resource") else { return };
    if merged.hive.key(&key_for_id(Kind::Resource, &id)).is_some() {
        guess_witness_type(&id, merged);
        if !merged.has_registry {
            find_witness_group(&id, merged);
        }
    }
}

/// Whether this is the name of Available Storage, in any language.
pub(super) fn is_available_storage(name: &str) -> bool {
    std::iter::once(CORE_GROUP_NAMES).chain(TRANSLATED_NAMES).any(|[_, storage]| storage == name)
}

fn mark_groups_by_name(merged: &mut MergedInput) {
    for names in std::iter::once(CORE_GROUP_NAMES).chain(TRANSLATED_NAMES) {
        for (name, group_type) in names.into_iter().zip(CORE_GROUP_TYPES) {
            if let Some(id) = merged.find_id(Kind::Group, name) {
                mark_group(&key_for_id(Kind::Group, id), group_type, "judging by its name", merged);
            }
        }
    }
}

/// Makes a group a core group, unless its type is known or another group has this type.
fn mark_group(key: &str, group_type: u32, evidence: &str, merged: &mut MergedInput) {
    if merged.hive.value(key, GROUP_TYPE).is_some()
        || group_of_type(&merged.hive, group_type).is_some()
    {
        return;
    }
    merged.set_if_absent(key, GROUP_TYPE, Value::dword(group_type));

    let name = merged.hive.sz(key, "Name").unwrap_or_default();
    if !CORE_GROUP_NAMES.contains(&name.as_str()) {
        let reason = format!("a core group, {evidence}");
        merged.findings.add(Treatment::Guessed, format!("the type of group '{name}'"), reason);
    }
}

/// Takes the only witness resource, or the only disk in the cluster's own group, for the witness.
fn guess_witness(merged: &mut MergedInput) {
    let hive = &merged.hive;
    let core_group = group_of_type(hive, CLUSTER_GROUP_TYPE);
    let mut candidates = ids_and_names(hive, Kind::Resource);
    candidates.retain(|(id, _)| {
        let type_name = hive.sz(&key_for_id(Kind::Resource, id), "Type").unwrap_or_default();
        let class = Class::of(&type_name);
        class.is_witness_only()
            || (class == Class::Disk
                && core_group.is_some()
                && merged.group_of(id) == core_group.as_deref())
    });

    let reason = if let [(id, name)] = candidates.as_slice() {
        merged.set_if_absent("Quorum", "Resource", Value::sz(id));
        format!("'{name}' is the witness; add Get-ClusterQuorum")
    } else {
        "node majority without a witness; add Get-ClusterQuorum".to_owned()
    };
    merged.findings.add(Treatment::Guessed, "the quorum", reason);
}

/// Gives the witness a type that Wolfden can arbitrate. Get-ClusterQuorum shows none, and other
/// cmdlets show it in the language of the system.
fn guess_witness_type(id: &str, merged: &mut MergedInput) {
    let key = key_for_id(Kind::Resource, id);
    let shown = merged.hive.sz(&key, "Type").filter(|shown| shown != UNKNOWN_TYPE);
    if shown.as_ref().is_some_and(|shown| Class::of(shown).witness().is_some()) {
        return;
    }

    let name = merged.hive.sz(&key, "Name").unwrap_or_default();
    let model = merged.quorum_type.as_deref().unwrap_or_default();
    let evidence =
        format!("{model} {name} {}", shown.as_deref().unwrap_or_default()).to_lowercase();
    let has_any = |words: &[&str]| words.iter().any(|word| evidence.contains(word));
    let type_name = if has_any(&["cloud"]) {
        built_in_types::CLOUD_WITNESS
    } else if has_any(&SHARE_WORDS) && !model.contains("Disk") {
        built_in_types::FILE_SHARE_WITNESS
    } else {
        built_in_types::PHYSICAL_DISK
    };

    merged.apply(&Batch::at(&key).set_value("Type", Value::sz(type_name)));
    let reason = match shown {
        Some(shown) => format!("{type_name}, because the witness type '{shown}' is not known"),
        None => format!("{type_name}; add Get-ClusterResource"),
    };
    merged.findings.add(Treatment::Guessed, format!("the type of '{name}'"), reason);
}

/// Gives the witness a group, which Get-ClusterQuorum does not show.
fn find_witness_group(id: &str, merged: &mut MergedInput) {
    let group = (merged.group_of(id).map(str::to_owned))
        .or_else(|| group_of_type(&merged.hive, CLUSTER_GROUP_TYPE))
        .unwrap_or_else(|| merged.ensure_object(Kind::Group, None, CORE_GROUP_NAMES[0]));
    merged.add_to_group(&group, id);
    mark_group(&group, CLUSTER_GROUP_TYPE, "because it contains the witness", merged);
}

fn group_of_type(hive: &Hive, group_type: u32) -> Option<String> {
    let mut keys = subkeys(hive, "Groups").map(|key| key.path());
    keys.find(|key| hive.dword(key, GROUP_TYPE) == Some(group_type))
}
