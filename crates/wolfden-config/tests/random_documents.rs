//! Any configuration can be turned into any other, and both then export the same text. A file means
//! the same whether a cluster is created from it or it is applied.

use proptest::prelude::*;
use wolfden_config::{
    AffinityRule, Document, Format, Group, GroupSet, Node, Plan, Quorum, Resource, ResourceType,
    Setting, Settings, build_cluster, export, plan,
};

use crate::common;
use common::converge;

const TYPES: [&str; 3] = ["IP Address", "Physical Disk", "Web Shop"];
const NODES: [&str; 3] = ["n1", "n2", "n3"];
/// Stands for a text with references to the resource that has it, and to its group.
const OWN_IDS: &str = "own IDs";

fn pick<T: Clone + std::fmt::Debug + 'static>(from: &[T]) -> impl Strategy<Value = T> + use<T> {
    prop::sample::select(from.to_vec())
}

/// Private properties of every form.
fn parameters() -> impl Strategy<Value = Settings> {
    let typed = |kind, text: &str| Setting::Typed { kind, text: text.to_owned() };
    let value = prop_oneof![
        any::<u32>().prop_map(|number| Setting::Number(number.into())),
        "[ -~äß\t\n]{0,12}".prop_map(Setting::Text),
        prop::collection::vec("[a-z;\"]{1,4}", 0..3).prop_map(Setting::List),
        any::<u64>()
            .prop_map(move |n| typed(wolfden_api::registry::ValueType::QWORD, &n.to_string())),
        prop::collection::vec(any::<u8>(), 0..4).prop_map(|bytes| Setting::from_value(
            &wolfden_api::registry::Value {
                kind: wolfden_api::registry::ValueType(77),
                data: bytes
            }
        )),
        Just(Setting::Text(OWN_IDS.to_owned())),
    ];
    prop::collection::btree_map("[A-C]", value, 0..3)
}

/// Random owner nodes, always including one node that all resources of a group have in common.
fn owners() -> impl Strategy<Value = Vec<String>> {
    let others = prop::sample::subsequence(NODES[1..].to_vec(), 0..2);
    others.prop_map(|others| others.into_iter().chain([NODES[0]]).map(str::to_owned).collect())
}

/// Up to four groups, A to D, with up to two resources each: a to h. A resource may depend on the
/// one before it.
fn groups() -> impl Strategy<Value = Vec<Group>> {
    let resource = (
        any::<bool>(),
        pick(&TYPES),
        any::<bool>(),
        prop::option::of(owners()),
        parameters(),
        0u64..3,
    );
    let group = (
        any::<bool>(),
        prop::collection::vec(resource, 0..3),
        prop::option::of(owners()),
        pick(&[0u64, 1000, 2000, 3000]),
        any::<bool>(),
        any::<bool>(),
    );
    prop::collection::vec(group, 4).prop_map(|specs| {
        let mut groups: Vec<Group> = Vec::new();
        for (
            number,
            (is_present, members, preferred_owners, priority, is_online, has_dependency),
        ) in (0..).zip(specs)
        {
            if !is_present {
                continue;
            }
            let name = |first: u8, number: usize| {
                char::from(first + u8::try_from(number).expect("few")).to_string()
            };
            let mut resources: Vec<Resource> = Vec::new();
            for (
                index,
                (_, type_name, depends_on_previous, possible_owners, mut parameters, threshold),
            ) in members.into_iter().enumerate()
            {
                let before = resources
                    .last()
                    .filter(|_| depends_on_previous)
                    .map(|before| format!("([{}])", before.name));
                let properties = if threshold == 0 {
                    Settings::new()
                } else {
                    [("RestartThreshold".to_owned(), Setting::Number(threshold))].into()
                };
                let own_name = name(b'a', 2 * number + index);
                for text in parameters.values_mut().flat_map(Setting::strings_mut) {
                    if text == OWN_IDS {
                        *text =
                            format!("x [[group {}]] [[resource {own_name}]]", name(b'A', number));
                    }
                }
                resources.push(Resource {
                    name: own_name,
                    type_name: type_name.to_owned(),
                    depends_on: before,
                    possible_owners,
                    properties,
                    parameters,
                    ..Resource::default()
                });
            }
            let provider = groups
                .last()
                .filter(|_| has_dependency)
                .map(|before: &Group| vec![before.name.clone()]);
            let mut properties = Settings::new();
            properties.insert("Priority".to_owned(), Setting::Number(priority));
            properties.insert("PersistentState".to_owned(), Setting::Number(is_online.into()));
            properties.retain(|_, value| {
                *value != Setting::Number(2000) && *value != Setting::Number(0) || priority == 0
            });
            groups.push(Group {
                name: name(b'A', number),
                preferred_owners,
                depends_on: provider,
                properties,
                resources,
                ..Group::default()
            });
        }
        groups
    })
}

fn documents() -> impl Strategy<Value = Document> {
    (groups(), any::<bool>(), any::<bool>(), 250u64..2000).prop_map(
        |(groups, has_set, has_rule, delay)| {
            let names: Vec<String> = groups.iter().map(|group| group.name.clone()).collect();
            let node = |name: &str| Node { name: name.to_owned(), ..Node::default() };
            let resource_type = |name: &&str| ResourceType {
                name: (*name).to_owned(),
                library: "x.dll".to_owned(),
                ..ResourceType::default()
            };
            let mut document = Document {
                quorum: Some(Quorum { model: "NodeMajority".to_owned(), ..Quorum::default() }),
                nodes: NODES.map(node).to_vec(),
                resource_types: TYPES.iter().map(resource_type).collect(),
                groups,
                ..Document::default()
            };
            document
                .cluster
                .properties
                .insert("SameSubnetDelay".to_owned(), Setting::Number(delay));
            if has_set {
                document.group_sets.push(GroupSet {
                    name: "Set".to_owned(),
                    groups: Some(names.clone()),
                    ..GroupSet::default()
                });
            }
            if has_rule {
                let rule_type = "DifferentNode".to_owned();
                document.affinity_rules.push(AffinityRule {
                    name: "Rule".to_owned(),
                    rule_type,
                    enabled: None,
                    groups: Some(names),
                });
            }
            document
        },
    )
}

/// Like [`documents`], but as people write them: with the built-in types, and without what a new
/// cluster is given.
fn handwritten_documents() -> impl Strategy<Value = Document> {
    let models = ["NodeMajority", "NodeAndDiskMajority", "NodeAndFileShareMajority"];
    (documents(), pick(&models)).prop_map(|(mut document, model)| {
        document.quorum = Some(Quorum { model: model.to_owned(), ..Quorum::default() });
        document.resource_types.retain(|item| item.name == "Web Shop");
        for group in &mut document.groups {
            group
                .properties
                .retain(|name, value| name != "PersistentState" || *value == Setting::Number(0));
            for resource in group.resources.iter_mut().filter(|item| item.type_name != "Web Shop") {
                resource.parameters.clear();
            }
        }
        document
    })
}

/// An earlier version of a file. It lacks the last `missing_groups`, and each of the `edits` concerns
/// one of the other groups.
fn earlier_version(document: &Document, missing_groups: usize, edits: &[u8]) -> Document {
    let mut earlier = document.clone();
    earlier.groups.truncate(document.groups.len().saturating_sub(missing_groups));
    earlier.group_sets.clear();
    earlier.affinity_rules.clear();
    for (group, edit) in earlier.groups.iter_mut().zip(edits) {
        match edit {
            0 => drop(group.resources.pop()),
            1 => group.resources.iter_mut().for_each(|resource| resource.depends_on = None),
            2 => {
                let values =
                    group.resources.iter_mut().flat_map(|item| item.parameters.values_mut());
                values.for_each(|value| *value = Setting::Text("old".to_owned()));
            }
            3 => group.properties.clear(),
            _ => earlier.quorum = None,
        }
    }
    earlier
}

/// Applying a document moves no group.
pub(crate) fn without_owners(mut document: Document) -> String {
    document.groups.iter_mut().for_each(|group| group.owner = None);
    document.to_text(Format::Toml)
}

fn check_own_file_changes_nothing(document: &Document) {
    let state = build_cluster(document).expect("a good document");
    let mut document = document.clone();
    document.remove_surroundings();
    for exact in [false, !document.groups.is_empty()] {
        let replan = plan(&state, &document, exact);
        assert_eq!(replan, Plan::default(), "{replan}");
    }
}

fn check_edit_equals_new_cluster(earlier: &Document, document: &Document) {
    let mut state = build_cluster(earlier).expect("a good document");
    converge(&mut state, document, false);
    let new = build_cluster(document).expect("a good document");
    assert_eq!(without_owners(export(&state)), without_owners(export(&new)));
}

#[test]
fn examples_mean_the_same_to_a_new_and_an_existing_cluster() {
    let examples = [
        include_str!("../../../examples/clusters/demo.toml"),
        include_str!("../../../examples/clusters/two-nodes.toml"),
        include_str!("../../../examples/clusters/two-sites.toml"),
    ];
    for text in examples {
        let document = Document::parse(text).expect("a valid example");
        check_own_file_changes_nothing(&document);

        let mut without_roles = earlier_version(&document, 0, &[]);
        without_roles.groups.retain(|group| group.name == "Cluster Group");
        without_roles.resource_types.clear();
        check_edit_equals_new_cluster(&without_roles, &document);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(150))]

    #[test]
    fn exact_apply_turns_any_cluster_into_any_other(source_document in documents(), target_document in documents()) {
        let source = build_cluster(&source_document).expect("a good document");
        let exported = export(&source);
        let replan = plan(&source, &exported, true);
        prop_assert_eq!(&replan, &Plan::default(), "{}", replan);
        for format in [Format::Toml, Format::Json] {
            prop_assert_eq!(Document::parse(&exported.to_text(format))?, exported.clone());
        }

        let mut target = build_cluster(&target_document).expect("a good document");
        converge(&mut target, &exported, true);
        prop_assert_eq!(without_owners(export(&target)), without_owners(exported));
    }

    #[test]
    fn applying_the_file_of_a_new_cluster_changes_nothing(document in handwritten_documents()) {
        check_own_file_changes_nothing(&document);
    }

    #[test]
    fn applying_an_edited_file_gives_the_cluster_of_that_file(
        document in handwritten_documents(),
        missing_groups in 0usize..3,
        edits in prop::collection::vec(0u8..5, 4),
    ) {
        check_edit_equals_new_cluster(&earlier_version(&document, missing_groups, &edits), &document);
    }

    #[test]
    fn following_any_edit_gives_the_cluster_of_the_new_file(
        previous in handwritten_documents(),
        mut document in handwritten_documents(),
        keeps_quorum in any::<bool>(),
    ) {
        document.quorum = document.quorum.filter(|_| keeps_quorum);
        crate::edited_files::check_edit(&previous, &document);
    }

    #[test]
    fn arbitrary_text_does_not_panic(text in "[\\[\\]{}=a-c\"'0-9,.\\n ]{0,60}") {
        if let Ok(document) = Document::parse(&text) {
            let _ = build_cluster(&document);
        }
    }
}
