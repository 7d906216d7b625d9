//! Group sets, dependencies between groups and sets, and affinity rules (reference 03.6). Groups start in the order
//! that dependencies and sets require; affinity rules influence their placement.

use resapi_sys_mock::abi::*;
use resapi_sys_mock::codes::win32::*;
use resapi_sys_mock::export::pointers::{get, text, text_or_empty};
use resapi_sys_mock::exports;
use resapi_sys_mock::rpc::{Id, Kind, Order};

use crate::handles::{self, Member, one};
use crate::node::{cluster_of, open};

exports! {
    EXPORTS;

    fn CreateClusterGroupSet(cluster: HCLUSTER, name: LPCWSTR) -> Handle {
        create_set(cluster, text(name)?, &[])
    }

    notes "fault domains and update domains are kept and listed; nothing is placed by them"
    fn CreateClusterAvailabilitySet(
        cluster: HCLUSTER, name: LPCWSTR, config: *const CLUSTER_AVAILABILITY_SET_CONFIG
    ) -> Handle {
        let (name, config) = (text(name)?, get(config)?);
        let numbers = [
            ("UpdateDomains", config.dwUpdateDomains),
            ("FaultDomains", config.dwFaultDomains),
            ("ReserveSpareNode", u32::from(config.bReserveSpareNode != 0)),
        ];
        create_set(cluster, name, &numbers)
    }

    fn OpenClusterGroupSet(cluster: HCLUSTER, name: LPCWSTR) -> Handle {
        open(cluster, Kind::GroupSet, text(name)?)
    }

    fn GetClusterFromGroupSet(set: HGROUPSET) -> Handle {
        cluster_of(set, Kind::GroupSet)
    }

    fn CloseClusterGroupSet(set: HGROUPSET) -> Truth {
        handles::close(set, Kind::GroupSet)
    }

    fn DeleteClusterGroupSet(set: HGROUPSET) -> Code {
        delete_set(set)
    }

    fn DeleteClusterGroupSetEx(set: HGROUPSET, reason: LPCWSTR) -> Code {
        text_or_empty(reason);
        delete_set(set)
    }

    fn ClusterAddGroupToGroupSet(set: HGROUPSET, group: HGROUP) -> Code {
        add_to_set(set, group, None)
    }

    notes "fault domains and update domains are kept and listed; nothing is placed by them"
    fn ClusterAddGroupToGroupSetWithDomains(set: HGROUPSET, group: HGROUP, fault: DWORD, update: DWORD) -> Code {
        add_to_set(set, group, Some((fault, update)))
    }

    notes "fault domains and update domains are kept and listed; nothing is placed by them"
    fn ClusterAddGroupToGroupSetWithDomainsEx(
        set: HGROUPSET, group: HGROUP, fault: DWORD, update: DWORD, reason: LPCWSTR
    ) -> Code {
        text_or_empty(reason);
        add_to_set(set, group, Some((fault, update)))
    }

    fn ClusterRemoveGroupFromGroupSet(group: HGROUP) -> Code {
        remove_from_set(group)
    }

    fn ClusterRemoveGroupFromGroupSetEx(group: HGROUP, reason: LPCWSTR) -> Code {
        text_or_empty(reason);
        remove_from_set(group)
    }

    fn AddClusterGroupDependency(group: HGROUP, provider: HGROUP) -> Code {
        depend(group, Kind::Group, provider, Kind::Group, true)
    }

    fn AddClusterGroupDependencyEx(group: HGROUP, provider: HGROUP, reason: LPCWSTR) -> Code {
        text_or_empty(reason);
        depend(group, Kind::Group, provider, Kind::Group, true)
    }

    fn RemoveClusterGroupDependency(group: HGROUP, provider: HGROUP) -> Code {
        depend(group, Kind::Group, provider, Kind::Group, false)
    }

    fn RemoveClusterGroupDependencyEx(group: HGROUP, provider: HGROUP, reason: LPCWSTR) -> Code {
        text_or_empty(reason);
        depend(group, Kind::Group, provider, Kind::Group, false)
    }

    fn AddClusterGroupSetDependency(set: HGROUPSET, provider: HGROUPSET) -> Code {
        depend(set, Kind::GroupSet, provider, Kind::GroupSet, true)
    }

    fn AddClusterGroupSetDependencyEx(set: HGROUPSET, provider: HGROUPSET, reason: LPCWSTR) -> Code {
        text_or_empty(reason);
        depend(set, Kind::GroupSet, provider, Kind::GroupSet, true)
    }

    fn RemoveClusterGroupSetDependency(set: HGROUPSET, provider: HGROUPSET) -> Code {
        depend(set, Kind::GroupSet, provider, Kind::GroupSet, false)
    }

    fn RemoveClusterGroupSetDependencyEx(set: HGROUPSET, provider: HGROUPSET, reason: LPCWSTR) -> Code {
        text_or_empty(reason);
        depend(set, Kind::GroupSet, provider, Kind::GroupSet, false)
    }

    fn AddClusterGroupToGroupSetDependency(group: HGROUP, provider: HGROUPSET) -> Code {
        depend(group, Kind::Group, provider, Kind::GroupSet, true)
    }

    fn AddClusterGroupToGroupSetDependencyEx(group: HGROUP, provider: HGROUPSET, reason: LPCWSTR) -> Code {
        text_or_empty(reason);
        depend(group, Kind::Group, provider, Kind::GroupSet, true)
    }

    fn RemoveClusterGroupToGroupSetDependency(group: HGROUP, provider: HGROUPSET) -> Code {
        depend(group, Kind::Group, provider, Kind::GroupSet, false)
    }

    fn RemoveClusterGroupToGroupSetDependencyEx(group: HGROUP, provider: HGROUPSET, reason: LPCWSTR) -> Code {
        text_or_empty(reason);
        depend(group, Kind::Group, provider, Kind::GroupSet, false)
    }

    notes "all that the expression names has to be there; alternatives (or) are not told apart"
    fn SetGroupDependencyExpression(group: HGROUP, expression: LPCWSTR) -> Code {
        set_expression(group, Kind::Group, &text_or_empty(expression))
    }

    notes "all that the expression names has to be there; alternatives (or) are not told apart"
    fn SetGroupDependencyExpressionEx(group: HGROUP, expression: LPCWSTR, reason: LPCWSTR) -> Code {
        text_or_empty(reason);
        set_expression(group, Kind::Group, &text_or_empty(expression))
    }

    notes "all that the expression names has to be there; alternatives (or) are not told apart"
    fn SetClusterGroupSetDependencyExpression(set: HGROUPSET, expression: LPCWSTR) -> Code {
        set_expression(set, Kind::GroupSet, &text_or_empty(expression))
    }

    notes "all that the expression names has to be there; alternatives (or) are not told apart"
    fn SetClusterGroupSetDependencyExpressionEx(set: HGROUPSET, expression: LPCWSTR, reason: LPCWSTR) -> Code {
        text_or_empty(reason);
        set_expression(set, Kind::GroupSet, &text_or_empty(expression))
    }
}

exports! {
    RULES;

    fn ClusterCreateAffinityRule(cluster: HCLUSTER, name: LPCWSTR, kind: i32) -> Code {
        let rule_type = u32::try_from(kind).map_err(|_| ERROR_INVALID_PARAMETER)?;
        handles::cluster(cluster)?.order(Order::CreateAffinityRule { name: text(name)?, rule_type }, String::new()).map(drop)
    }

    fn ClusterRemoveAffinityRule(cluster: HCLUSTER, name: LPCWSTR) -> Code {
        let (member, set) = rule(cluster, text(name)?)?;
        member.order(Order::DeleteSet { set }, String::new()).map(drop)
    }

    fn ClusterAddGroupToAffinityRule(cluster: HCLUSTER, name: LPCWSTR, group: HGROUP) -> Code {
        let (member, set) = rule(cluster, text(name)?)?;
        let group = handles::object(group, Kind::Group)?.id.id.clone();
        member.order(Order::AddToSet { set, group, domains: None }, String::new()).map(drop)
    }

    fn ClusterRemoveGroupFromAffinityRule(cluster: HCLUSTER, name: LPCWSTR, group: HGROUP) -> Code {
        let (member, set) = rule(cluster, text(name)?)?;
        let group = handles::object(group, Kind::Group)?.id.id.clone();
        member.order(Order::RemoveFromSet { set: Some(set), group }, String::new()).map(drop)
    }
}

fn create_set(cluster: HANDLE, name: String, settings: &[(&str, u32)]) -> Result<HANDLE, u32> {
    let member = handles::cluster(cluster)?;
    let settings = settings.iter().map(|(name, value)| ((*name).to_owned(), *value)).collect();
    let created = one(member.order(Order::CreateGroupSet { name, settings }, String::new())?)?;
    Ok(member.open(created.id))
}

fn delete_set(set: HANDLE) -> Result<(), u32> {
    let member = handles::object(set, Kind::GroupSet)?;
    member.order(Order::DeleteSet { set: member.id.clone() }, String::new()).map(drop)
}

fn add_to_set(set: HANDLE, group: HANDLE, domains: Option<(u32, u32)>) -> Result<(), u32> {
    let (member, group) = (handles::object(set, Kind::GroupSet)?, handles::object(group, Kind::Group)?);
    let order = Order::AddToSet { set: member.id.clone(), group: group.id.id.clone(), domains };
    member.order(order, String::new()).map(drop)
}

fn remove_from_set(group: HANDLE) -> Result<(), u32> {
    let member = handles::object(group, Kind::Group)?;
    member.order(Order::RemoveFromSet { set: None, group: member.id.id.clone() }, String::new()).map(drop)
}

fn depend(dependent: HANDLE, kind: Kind, provider: HANDLE, provider_kind: Kind, adds: bool) -> Result<(), u32> {
    let (member, provider) = (handles::object(dependent, kind)?, handles::object(provider, provider_kind)?);
    let (dependent, provider) = (member.id.clone(), provider.id.clone());
    let order = match adds {
        true => Order::AddGroupDependency { dependent, provider },
        false => Order::RemoveGroupDependency { dependent, provider },
    };
    member.order(order, String::new()).map(drop)
}

/// Replaces all providers by what an expression names (reference 03.4).
fn set_expression(handle: HANDLE, kind: Kind, expression: &str) -> Result<(), u32> {
    let member = handles::object(handle, kind)?;
    let order = Order::SetGroupDependencies { dependent: member.id.clone(), expression: expression.to_owned() };
    member.order(order, String::new()).map(drop)
}

fn rule(cluster: HANDLE, name: String) -> Result<(std::sync::Arc<Member>, Id), u32> {
    let member = handles::cluster(cluster)?;
    let found = member.find(Kind::AffinityRule, name)?;
    Ok((member, found.id))
}
