//! MS-CMRP methods on group sets, and on dependencies between groups and sets.
//!
//! A *provider* is a group or set that another group or set depends on. A new set is requested with
//! the id `Guid::NIL`, which the service replaces with a random id.

use msrpc::ndr::Handle;
use wolfden_api::rpc::{Kind, Request};
use wolfden_api::{Guid, Operation, ProviderChange, object::Object};

use super::{CallResult, Dispatcher, handle_result, names_result, opnum};

/// The type number of a group set in an enumeration.
const GROUP_SET: u32 = 0x100;

impl Dispatcher {
    /// Dispatches the methods on group sets and on dependencies between groups and sets. `stub`
    /// holds the encoded input parameters. Returns `None` if `opnum` is not one of these methods.
    pub(super) fn call_group_set(&mut self, opnum: u16, stub: &[u8]) -> Option<CallResult> {
        use Kind::{Group, GroupSet};
        Some(match opnum {
            opnum::CREATE_GROUP_SET => self.invoke(stub, |this, (name,): (String,)| {
                let created = this.create(Operation::CreateSet {
                    set: Object::GroupSet(Guid::NIL),
                    name,
                    settings: Vec::new(),
                });
                handle_result(this, created)
            }),
            opnum::DELETE_GROUP_SET => self.invoke(stub, |this, (set,)| {
                this.execute(this.object(set, GroupSet).map(|set| Operation::DeleteSet { set }))
            }),
            opnum::ADD_GROUP_TO_GROUP_SET => {
                self.invoke(stub, |this, (set, group)| this.add_to_set(set, group, None))
            }
            opnum::ADD_GROUP_TO_GROUP_SET_EX => {
                self.invoke(stub, |this, params: (Handle, Handle, u32, u32, i32, u32)| {
                    let (set, group, fault_domain, update_domain, use_domains, _reserved) = params;
                    this.add_to_set(
                        set,
                        group,
                        (use_domains != 0).then_some((fault_domain, update_domain)),
                    )
                })
            }
            opnum::REMOVE_GROUP_FROM_GROUP_SET => self.invoke(stub, |this, (group,)| {
                this.execute_on(group, Group, |group| Operation::RemoveFromSet { set: None, group })
            }),
            opnum::MOVE_GROUP_TO_GROUP_SET => {
                self.invoke(stub, |this, (set, group): (Handle, Handle)| {
                    let ids = this
                        .object(set, GroupSet)
                        .and_then(|set| Ok((set, this.writable_id(group, Group)?.to_ref())));
                    this.execute(ids.map(|(set, group)| Operation::MoveToSet { set, group }))
                })
            }
            opnum::ADD_GROUP_SET_DEPENDENCY => {
                self.call_change_provider((GroupSet, GroupSet), ProviderChange::Add, stub)
            }
            opnum::ADD_GROUP_TO_GROUP_SET_DEPENDENCY => {
                self.call_change_provider((Group, GroupSet), ProviderChange::Add, stub)
            }
            opnum::REMOVE_CLUSTER_GROUP_DEPENDENCY => {
                self.call_change_provider((Group, Group), ProviderChange::Remove, stub)
            }
            opnum::REMOVE_GROUP_SET_DEPENDENCY => {
                self.call_change_provider((GroupSet, GroupSet), ProviderChange::Remove, stub)
            }
            opnum::REMOVE_CLUSTER_GROUP_TO_GROUP_SET_DEPENDENCY => {
                self.call_change_provider((Group, GroupSet), ProviderChange::Remove, stub)
            }
            opnum::SET_GROUP_DEPENDENCY_EXPRESSION => self.call_set_providers(Group, stub),
            opnum::SET_GROUP_SET_DEPENDENCY_EXPRESSION => self.call_set_providers(GroupSet, stub),
            opnum::CREATE_GROUP_SET_ENUM => {
                self.invoke(stub, |this, (_cluster,): (Handle,)| {
                    let result = this.request_objects(&Request::List(GroupSet));
                    names_result(result.map(|sets| {
                        sets.into_iter().map(|object| (GROUP_SET, object.name)).collect()
                    }))
                })
            }
            _ => return None,
        })
    }

    /// Adds or removes one dependency.
    fn call_change_provider(
        &mut self,
        (dependent_kind, provider_kind): (Kind, Kind),
        change: fn(Object) -> ProviderChange,
        stub: &[u8],
    ) -> CallResult {
        self.invoke(stub, |this, (dependent, provider): (Handle, Handle)| {
            let operation = this.object(dependent, dependent_kind).and_then(|dependent| {
                Ok(Operation::SetProviders {
                    dependent,
                    change: change(this.object(provider, provider_kind)?),
                })
            });
            this.execute(operation)
        })
    }

    /// Replaces all dependencies of a group or group set by those of an expression.
    fn call_set_providers(&mut self, kind: Kind, stub: &[u8]) -> CallResult {
        self.invoke(stub, |this, (dependent, expression): (Handle, String)| {
            let change = ProviderChange::All(expression);
            this.execute(
                this.object(dependent, kind)
                    .map(|dependent| Operation::SetProviders { dependent, change }),
            )
        })
    }

    /// `domains` are the group's fault domain and update domain. Unlike ApiMoveGroupToGroupSet,
    /// this method requires no write access to the group (MS-CMRP 3.1.4.2.150).
    fn add_to_set(&self, set: Handle, group: Handle, domains: Option<(u32, u32)>) -> (u32, u32) {
        let ids = self
            .object(set, Kind::GroupSet)
            .and_then(|set| Ok((set, self.object_id(group, Kind::Group)?.to_ref())));
        self.execute(ids.map(|(set, group)| Operation::AddToSet { set, group, domains }))
    }
}
