//! A role, which is a group with its resources, as the dashboard edits it: the draft, the fields of
//! its forms, and the plan that makes the cluster match the draft.
//!
//! Values are text, as people type them: numbers in decimal, lists separated by semicolons, bytes
//! in base64.

mod common_fields;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use wolfden_api::built_in_types::{Class, PrivateProperty};
use wolfden_api::names::same;
use wolfden_api::object::Object;
use wolfden_api::registry::Value;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, NodeId};
use wolfden_engine::state::{ClusterState, Group, Resource, ResourceType};

pub(crate) use self::common_fields::explain;
pub use self::common_fields::{group_fields, resource_fields};
use crate::lookup::node_name;
use crate::values::{to_json, type_name};
use crate::{ChoiceView, TypeView};

/// Values by the names of their properties. An empty one means the default.
pub type TextValues = BTreeMap<String, String>;

/// A group with its resources, as it is or as it is wanted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct RoleDraft {
    /// A GUID. The client generates the id of a new object, so that applying a draft twice creates
    /// the object only once.
    pub id: String,
    pub name: String,
    /// Node names, in order.
    pub preferred_owners: Vec<String>,
    /// Common properties.
    #[cfg_attr(feature = "schema", schema(value_type = BTreeMap<String, String>))]
    pub properties: TextValues,
    pub resources: Vec<ResourceDraft>,
}

/// A resource of a [`RoleDraft`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct ResourceDraft {
    /// A GUID, as for the role.
    pub id: String,
    pub name: String,
    pub resource_type: String,
    /// Ids of resources of the draft: one of each inner list must be online.
    pub depends_on: Vec<Vec<String>>,
    /// The nodes that are not its possible owners.
    pub excluded_owners: Vec<String>,
    /// Common properties.
    #[cfg_attr(feature = "schema", schema(value_type = BTreeMap<String, String>))]
    pub properties: TextValues,
    /// Private properties.
    #[cfg_attr(feature = "schema", schema(value_type = BTreeMap<String, String>))]
    pub parameters: TextValues,
}

/// A request to create or change a role.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase", deny_unknown_fields)]
pub struct RoleChange {
    pub draft: RoleDraft,
    /// The role as it was when editing began; null for a new role. Only the differences between
    /// this and the draft are applied, so other users' changes are kept. A resource is deleted only
    /// if it is listed here and missing from the draft.
    pub base: Option<RoleDraft>,
    /// Bring the role online afterwards.
    pub start: bool,
}

/// The commands that make the cluster match a draft, and how far they were carried out.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct RolePlanView {
    /// In order; empty if the cluster matches the draft.
    pub steps: Vec<RoleStepView>,
    /// How many steps were carried out. If not all were, `Problems` says why, and the draft can be
    /// applied again.
    pub done: usize,
    /// Errors in the draft. No step is carried out if planning finds any.
    pub problems: Vec<RoleFinding>,
    /// Settings that are allowed, but may not have the intended effect.
    pub warnings: Vec<RoleFinding>,
    /// The role afterwards, as a configuration document in TOML; empty while there are problems.
    pub document: String,
}

/// One command of a plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct RoleStepView {
    /// For a POSIX shell.
    pub command: String,
    /// The id of the resource that it concerns; null for the role.
    pub resource: Option<String>,
    /// Set if it was carried out, and the resource uses the new properties only once it is
    /// restarted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub note: Option<String>,
}

/// A problem or a warning, and the field that it belongs to.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct RoleFinding {
    /// The id of the resource; null for the role.
    pub resource: Option<String>,
    pub part: RolePart,
    /// The property, if one is to blame.
    pub property: Option<String>,
    pub message: String,
    /// A value that the property could have instead.
    pub suggestion: Option<String>,
}

/// A part of a role or of one of its resources.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
pub enum RolePart {
    /// The object as a whole.
    Whole,
    Name,
    Dependencies,
    Owners,
    Properties,
    Parameters,
}

/// A property that can be set, as a field of a form.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct FieldView {
    pub name: String,
    /// `REG_SZ`, `REG_DWORD` and so on.
    #[serde(rename = "Type")]
    pub kind: String,
    pub required: bool,
    /// The value that holds while none is set; null if there is none, or it is not known.
    pub default: Option<String>,
    /// Where the default comes from, or what it means: `from the type`.
    pub default_note: Option<String>,
    pub minimum: Option<u64>,
    pub maximum: Option<u64>,
    /// The label for the largest value, if that value has a special meaning, such as `never`.
    pub maximum_name: Option<String>,
    /// What a number counts, such as `ms`.
    pub unit: Option<String>,
    pub help: Option<String>,
    /// The values that it may have; empty if any will do.
    pub choices: Vec<ChoiceView>,
}

/// What can be set on the resources of one type.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct PropertyTableView {
    /// Private properties: the required ones, then the others, each in the library's order.
    pub parameters: Vec<FieldView>,
    /// Common properties.
    pub properties: Vec<FieldView>,
    /// Its library demands a dependency on these: `a resource of type 'IP Address'`.
    pub required_dependencies: Vec<String>,
    /// The resource types among those.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub required_dependency_types: Vec<String>,
    /// Its library says that its resources can be the witness (CLUS_CHAR_QUORUM); null if it did
    /// not answer.
    pub is_quorum_capable: Option<bool>,
    /// Why the private properties may be incomplete.
    pub note: Option<String>,
}

/// Property tables by the names of their types.
pub type PropertyTables = BTreeMap<String, PropertyTableView>;

/// What a role can be made of in this cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(utoipa::ToSchema))]
#[serde(rename_all = "PascalCase")]
pub struct RoleFormView {
    pub types: Vec<TypeView>,
    /// The common properties of a group.
    pub properties: Vec<FieldView>,
}

/// Only what is needed to convert typed text: the name, the type and the named values.
impl From<&PrivateProperty> for FieldView {
    fn from(property: &PrivateProperty) -> FieldView {
        let choices = property
            .named_values
            .iter()
            .map(|(name, number)| ChoiceView { name: (*name).to_owned(), value: (*number).into() });
        FieldView {
            name: property.name.to_owned(),
            kind: type_name(property.kind),
            choices: choices.collect(),
            ..FieldView::default()
        }
    }
}

impl RoleFormView {
    #[must_use]
    pub fn new(state: &ClusterState) -> RoleFormView {
        RoleFormView { types: TypeView::all(state), properties: group_fields(state) }
    }
}

impl PropertyTableView {
    /// The table of a type whose library declares `parameters`. What the type's resources have
    /// stored is added, since many libraries declare nothing.
    #[must_use]
    pub fn new(
        state: &ClusterState,
        resource_type: &ResourceType,
        mut parameters: Vec<FieldView>,
    ) -> PropertyTableView {
        if parameters.is_empty() {
            let is_of_type =
                |resource: &&Resource| same(&resource.config.type_name, &resource_type.config.name);
            for resource in state.resources.values().filter(is_of_type) {
                for (name, value) in stored_parameters(state, resource.id) {
                    if !parameters.iter().any(|field| same(&field.name, &name)) {
                        parameters.push(FieldView {
                            name,
                            kind: type_name(value.kind),
                            ..FieldView::default()
                        });
                    }
                }
            }
        }

        let class = Class::of(&resource_type.config.name);
        if class.is_name() {
            // DnsName would do as well, but the editor has to ask for one of the two.
            for field in parameters.iter_mut().filter(|field| field.name == "Name") {
                field.required = true;
            }
        }

        if class == Class::Address {
            // Only a lab can assign an address, so the editor asks for one and suggests a free one.
            for field in parameters.iter_mut().filter(|field| field.name == "Address") {
                field.required = true;
            }

            let names = || state.config.networks.iter().map(|network| &network.name);
            for field in parameters.iter_mut().filter(|field| field.name == "Network") {
                field.choices = names()
                    .map(|name| ChoiceView { name: name.clone(), value: name.as_str().into() })
                    .collect();
            }
        }

        parameters.sort_by_key(|field| !field.required);
        PropertyTableView {
            parameters,
            properties: resource_fields(state, resource_type),
            ..Self::default()
        }
    }
}

impl RoleDraft {
    /// A group as it is. Properties that are not stored are left out.
    #[must_use]
    pub fn new(state: &ClusterState, group: &Group) -> RoleDraft {
        let mut resources: Vec<_> =
            state.resources_of(group.id).map(|each| ResourceDraft::new(state, each)).collect();
        resources.sort_by(|left, right| left.name.cmp(&right.name));

        RoleDraft {
            id: group.id.to_string(),
            name: group.config.name.clone(),
            preferred_owners: group
                .config
                .preferred_owners
                .iter()
                .map(|id| node_name(state, *id))
                .collect(),
            properties: common_fields::stored(state, Kind::Group, &Object::Group(group.id).key()),
            resources,
        }
    }

    /// The resource with this id.
    #[must_use]
    pub fn resource(&self, id: &str) -> Option<&ResourceDraft> {
        self.resources.iter().find(|resource| resource.id == id)
    }
}

impl ResourceDraft {
    /// A resource as it is.
    #[must_use]
    pub fn new(state: &ClusterState, resource: &Resource) -> ResourceDraft {
        let config = &resource.config;
        let is_excluded = |id: &&NodeId| {
            config.possible_owners.as_ref().is_some_and(|owners| !owners.contains(*id))
        };
        let ids = |set: &Vec<Guid>| set.iter().map(ToString::to_string).collect();
        let parameters = stored_parameters(state, resource.id).into_iter();

        ResourceDraft {
            id: resource.id.to_string(),
            name: config.name.clone(),
            resource_type: config.type_name.clone(),
            depends_on: config.dependencies.sets().iter().map(ids).collect(),
            excluded_owners: state
                .nodes
                .keys()
                .filter(is_excluded)
                .map(|id| node_name(state, *id))
                .collect(),
            properties: common_fields::stored(
                state,
                Kind::Resource,
                &Object::Resource(resource.id).key(),
            ),
            parameters: parameters.map(|(name, value)| (name, value_text(&value))).collect(),
        }
    }
}

/// A value as a draft has it.
#[must_use]
pub fn value_text(value: &Value) -> String {
    match to_json(value) {
        Json::String(text) => text,
        Json::Array(items) => items.iter().filter_map(Json::as_str).collect::<Vec<_>>().join("; "),
        number => number.to_string(),
    }
}

fn stored_parameters(state: &ClusterState, resource: Guid) -> Vec<(String, Value)> {
    let key = state.hive.key(&Object::Resource(resource).parameters_key());
    key.into_iter()
        .flat_map(|key| key.values())
        .map(|(name, value)| (name.to_owned(), value.clone()))
        .collect()
}
