//! Group sets, dependencies between groups and sets, and affinity rules (reference 03.6). Groups
//! start in the order that dependencies and sets require; affinity rules influence their placement.
//!
//! The `Ex` variants ignore their `reason`.

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{read_in, read_optional_string, read_string};
use resapi_sys_mock::exports;
use wolfden_api::codes::win32::*;
use wolfden_api::rpc::Kind;
use wolfden_api::{Guid, Operation, ProviderChange, object::Object};

use crate::handles::{self, OpenObject, into_object};
use crate::node::{cluster_of, open};

exports! {
    EXPORTS;

    fn CreateClusterGroupSet(cluster: HCLUSTER, name: LPCWSTR) -> Handle {
        create_set(cluster, read_string(name)?, &[])
    }

    notes "fault domains and update domains are stored, but do not affect placement"
    fn CreateClusterAvailabilitySet(
        cluster: HCLUSTER,
        name: LPCWSTR,
        config: *const CLUSTER_AVAILABILITY_SET_CONFIG,
    ) -> Handle {
        let name = read_string(name)?;
        let config = read_in(config)?;
        let settings = [
            ("UpdateDomains", config.dwUpdateDomains),
            ("FaultDomains", config.dwFaultDomains),
            ("ReserveSpareNode", u32::from(config.bReserveSpareNode != 0)),
        ];
        create_set(cluster, name, &settings)
    }

    fn OpenClusterGroupSet(cluster: HCLUSTER, name: LPCWSTR) -> Handle {
        open(cluster, Kind::GroupSet, read_string(name)?)
    }

    fn GetClusterFromGroupSet(set: HGROUPSET) -> Handle {
        cluster_of(set, Kind::GroupSet)
    }

    fn CloseClusterGroupSet(set: HGROUPSET) -> Bool {
        handles::close(set, Kind::GroupSet)
    }

    fn DeleteClusterGroupSet(set: HGROUPSET) -> Code {
        delete_set(set)
    }

    fn DeleteClusterGroupSetEx(set: HGROUPSET, reason: LPCWSTR) -> Code {
        read_optional_string(reason);
        delete_set(set)
    }

    fn ClusterAddGroupToGroupSet(set: HGROUPSET, group: HGROUP) -> Code {
        add_to_set(set, group, None)
    }

    notes "fault domains and update domains are stored, but do not affect placement"
    fn ClusterAddGroupToGroupSetWithDomains(
        set: HGROUPSET,
        group: HGROUP,
        fault: DWORD,
        update: DWORD,
    ) -> Code {
        add_to_set(set, group, Some((fault, update)))
    }

    notes "fault domains and update domains are stored, but do not affect placement"
    fn ClusterAddGroupToGroupSetWithDomainsEx(
        set: HGROUPSET,
        group: HGROUP,
        fault: DWORD,
        update: DWORD,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        add_to_set(set, group, Some((fault, update)))
    }

    fn ClusterRemoveGroupFromGroupSet(group: HGROUP) -> Code {
        remove_from_set(group)
    }

    fn ClusterRemoveGroupFromGroupSetEx(group: HGROUP, reason: LPCWSTR) -> Code {
        read_optional_string(reason);
        remove_from_set(group)
    }

    fn AddClusterGroupDependency(group: HGROUP, provider: HGROUP) -> Code {
        update_dependency(group, Kind::Group, provider, Kind::Group, ProviderChange::Add)
    }

    fn AddClusterGroupDependencyEx(group: HGROUP, provider: HGROUP, reason: LPCWSTR) -> Code {
        read_optional_string(reason);
        update_dependency(group, Kind::Group, provider, Kind::Group, ProviderChange::Add)
    }

    fn RemoveClusterGroupDependency(group: HGROUP, provider: HGROUP) -> Code {
        update_dependency(group, Kind::Group, provider, Kind::Group, ProviderChange::Remove)
    }

    fn RemoveClusterGroupDependencyEx(group: HGROUP, provider: HGROUP, reason: LPCWSTR) -> Code {
        read_optional_string(reason);
        update_dependency(group, Kind::Group, provider, Kind::Group, ProviderChange::Remove)
    }

    fn AddClusterGroupSetDependency(set: HGROUPSET, provider: HGROUPSET) -> Code {
        update_dependency(set, Kind::GroupSet, provider, Kind::GroupSet, ProviderChange::Add)
    }

    fn AddClusterGroupSetDependencyEx(
        set: HGROUPSET,
        provider: HGROUPSET,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        update_dependency(set, Kind::GroupSet, provider, Kind::GroupSet, ProviderChange::Add)
    }

    fn RemoveClusterGroupSetDependency(set: HGROUPSET, provider: HGROUPSET) -> Code {
        update_dependency(set, Kind::GroupSet, provider, Kind::GroupSet, ProviderChange::Remove)
    }

    fn RemoveClusterGroupSetDependencyEx(
        set: HGROUPSET,
        provider: HGROUPSET,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        update_dependency(set, Kind::GroupSet, provider, Kind::GroupSet, ProviderChange::Remove)
    }

    fn AddClusterGroupToGroupSetDependency(group: HGROUP, provider: HGROUPSET) -> Code {
        update_dependency(group, Kind::Group, provider, Kind::GroupSet, ProviderChange::Add)
    }

    fn AddClusterGroupToGroupSetDependencyEx(
        group: HGROUP,
        provider: HGROUPSET,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        update_dependency(group, Kind::Group, provider, Kind::GroupSet, ProviderChange::Add)
    }

    fn RemoveClusterGroupToGroupSetDependency(group: HGROUP, provider: HGROUPSET) -> Code {
        update_dependency(group, Kind::Group, provider, Kind::GroupSet, ProviderChange::Remove)
    }

    fn RemoveClusterGroupToGroupSetDependencyEx(
        group: HGROUP,
        provider: HGROUPSET,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        update_dependency(group, Kind::Group, provider, Kind::GroupSet, ProviderChange::Remove)
    }

    notes "every provider in the expression is required; OR is refused"
    fn SetGroupDependencyExpression(group: HGROUP, expression: LPCWSTR) -> Code {
        set_expression(group, Kind::Group, &read_optional_string(expression))
    }

    notes "every provider in the expression is required; OR is refused"
    fn SetGroupDependencyExpressionEx(group: HGROUP, expression: LPCWSTR, reason: LPCWSTR) -> Code {
        read_optional_string(reason);
        set_expression(group, Kind::Group, &read_optional_string(expression))
    }

    notes "every provider in the expression is required; OR is refused"
    fn SetClusterGroupSetDependencyExpression(set: HGROUPSET, expression: LPCWSTR) -> Code {
        set_expression(set, Kind::GroupSet, &read_optional_string(expression))
    }

    notes "every provider in the expression is required; OR is refused"
    fn SetClusterGroupSetDependencyExpressionEx(
        set: HGROUPSET,
        expression: LPCWSTR,
        reason: LPCWSTR,
    ) -> Code {
        read_optional_string(reason);
        set_expression(set, Kind::GroupSet, &read_optional_string(expression))
    }
}

exports! {
    AFFINITY_RULE_EXPORTS;

    fn ClusterCreateAffinityRule(cluster: HCLUSTER, name: LPCWSTR, kind: i32) -> Code {
        let rule_type = u32::try_from(kind).map_err(|_| ERROR_INVALID_PARAMETER)?;
        handles::cluster(cluster)?
            .execute(Operation::create_affinity_rule(read_string(name)?, rule_type), String::new())
            .map(drop)
    }

    fn ClusterRemoveAffinityRule(cluster: HCLUSTER, name: LPCWSTR) -> Code {
        let (object, set) = find_affinity_rule(cluster, read_string(name)?)?;
        object.execute(Operation::DeleteSet { set }, String::new()).map(drop)
    }

    fn ClusterAddGroupToAffinityRule(cluster: HCLUSTER, name: LPCWSTR, group: HGROUP) -> Code {
        let (object, set) = find_affinity_rule(cluster, read_string(name)?)?;
        let group = handles::object(group, Kind::Group)?.id.to_ref();
        object.execute(Operation::AddToSet { set, group, domains: None }, String::new()).map(drop)
    }

    fn ClusterRemoveGroupFromAffinityRule(cluster: HCLUSTER, name: LPCWSTR, group: HGROUP) -> Code {
        let (object, set) = find_affinity_rule(cluster, read_string(name)?)?;
        let group = handles::object(group, Kind::Group)?.id.to_ref();
        object.execute(Operation::RemoveFromSet { set: Some(set), group }, String::new()).map(drop)
    }
}

fn create_set(cluster: HANDLE, name: String, settings: &[(&str, u32)]) -> Result<HANDLE, u32> {
    let object = handles::cluster(cluster)?;
    let settings = settings.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect();
    let operation = Operation::CreateSet { set: Object::GroupSet(Guid::NIL), name, settings };
    let created = into_object(object.execute(operation, String::new())?)?;
    Ok(object.open(created.id))
}

fn delete_set(set: HANDLE) -> Result<(), u32> {
    let object = handles::object(set, Kind::GroupSet)?;
    object.execute(Operation::DeleteSet { set: object.to_object()? }, String::new()).map(drop)
}

fn add_to_set(set: HANDLE, group: HANDLE, domains: Option<(u32, u32)>) -> Result<(), u32> {
    let object = handles::object(set, Kind::GroupSet)?;
    let group = handles::object(group, Kind::Group)?;
    let operation =
        Operation::AddToSet { set: object.to_object()?, group: group.id.to_ref(), domains };
    object.execute(operation, String::new()).map(drop)
}

fn remove_from_set(group: HANDLE) -> Result<(), u32> {
    let object = handles::object(group, Kind::Group)?;
    object
        .execute(Operation::RemoveFromSet { set: None, group: object.id.to_ref() }, String::new())
        .map(drop)
}

fn update_dependency(
    dependent: HANDLE,
    kind: Kind,
    provider: HANDLE,
    provider_kind: Kind,
    change: fn(Object) -> ProviderChange,
) -> Result<(), u32> {
    let object = handles::object(dependent, kind)?;
    let provider = handles::object(provider, provider_kind)?;
    let operation = Operation::SetProviders {
        dependent: object.to_object()?,
        change: change(provider.to_object()?),
    };
    object.execute(operation, String::new()).map(drop)
}

/// Replaces all providers by what an expression names (reference 03.4).
fn set_expression(handle: HANDLE, kind: Kind, expression: &str) -> Result<(), u32> {
    let object = handles::object(handle, kind)?;
    let operation = Operation::SetProviders {
        dependent: object.to_object()?,
        change: ProviderChange::All(expression.to_owned()),
    };
    object.execute(operation, String::new()).map(drop)
}

fn find_affinity_rule(
    cluster: HANDLE,
    name: String,
) -> Result<(std::sync::Arc<OpenObject>, Object), u32> {
    let object = handles::cluster(cluster)?;
    let rule = object.find(Kind::AffinityRule, name)?;
    Ok((object, Object::AffinityRule(rule.id.id)))
}
