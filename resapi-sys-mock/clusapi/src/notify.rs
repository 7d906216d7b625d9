//! Notification ports of version 1 and 2 (reference 08.3).
//!
//! On Linux the event handle of a port is a file descriptor that is readable while events wait:
//! give it to poll().

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{
    check_non_null, read_array, read_string, write_out, write_string, write_value,
};
use resapi_sys_mock::exports;
use wolfden_api::codes::win32::*;
use wolfden_api::rpc::{Filter, Id, Kind, Scope, Subscription, object_type};

use std::sync::Arc;

use crate::handles::{self, HandleTarget, OpenObject, insert};
use crate::notify_port::{Port, Registration};

/// CLUSTER_CHANGE_REGISTRY_*.
const REGISTRY_BITS: u32 = 0xF0;
/// CLUSTER_CHANGE_REGISTRY_SUBTREE, and the same of version 2.
const SUBTREE: u32 = 0x80;
const SUBTREE_V2: u64 = 4;

/// Returns the port's handle and the port. `INVALID_HANDLE_VALUE` creates a new port.
fn get_or_create_port(change: HANDLE) -> Result<(HANDLE, Arc<Port>), u32> {
    if change == INVALID_HANDLE_VALUE {
        let port = Port::new()?;
        return Ok((insert(HandleTarget::Port(Arc::clone(&port))), port));
    }
    Ok((change, handles::port(change)?))
}

/// Creates or reuses a port and registers the filters. A new port is closed again if registration
/// fails.
fn create(
    change: HANDLE,
    cluster: HANDLE,
    key: usize,
    filters: Vec<Filter>,
) -> Result<HANDLE, u32> {
    let open_object =
        if cluster == INVALID_HANDLE_VALUE { None } else { Some(handles::cluster(cluster)?) };
    let is_new = change == INVALID_HANDLE_VALUE;
    // Without a cluster, the call can only create an empty port.
    if open_object.is_none() && !is_new {
        return Err(ERROR_INVALID_PARAMETER);
    }

    let (handle, port) = get_or_create_port(change)?;
    let Some(open_object) = open_object else { return Ok(handle) };

    for filter in filters {
        let session = Arc::clone(&open_object.session);
        let result = port.register(Registration {
            session,
            handle: cluster as usize,
            key,
            subscription: Subscription { filter, scope: Scope::All },
        });
        if let Err(code) = result {
            if is_new {
                // The program never learns of this port.
                let _ = handles::close_port(handle);
            }
            return Err(code);
        }
    }
    Ok(handle)
}

/// The object kinds selected by a version 1 filter.
fn kinds_in_filter(filter: u32) -> Vec<Kind> {
    // The four CLUSTER_CHANGE_* bits of each kind: state, deleted, added, property.
    let table = [
        (0x0000_000F, Kind::Node),
        (0x0000_0F00, Kind::Resource),
        (0x0000_F000, Kind::Group),
        (0x00F0_0000, Kind::Network),
        (0x0F00_0000, Kind::NetInterface),
    ];
    table.into_iter().filter(|(bits, _)| filter & bits != 0).map(|(_, kind)| kind).collect()
}

/// Builds the registration for a key, cluster or object handle.
fn new_registration(object: HANDLE, key: usize, filter: Filter) -> Result<Registration, u32> {
    let handle = object as usize;
    // A handle that this library did not issue may be one of the monitor's keys.
    let is_key = handles::local_key(object).is_ok() || !handles::is_own(object);
    if is_key {
        let registry_key = handles::key(object)?;
        let with_subtree = match filter {
            Filter::V1(bits) => bits & SUBTREE != 0,
            Filter::V2 { flags, .. } => flags & SUBTREE_V2 != 0,
        };
        let scope = Scope::Key(registry_key.path.clone(), with_subtree);
        let subscription = Subscription { filter, scope };
        return Ok(Registration {
            session: Arc::clone(&registry_key.session),
            handle,
            key,
            subscription,
        });
    }

    let register_scope = |open_object: Arc<OpenObject>, scope| Registration {
        session: Arc::clone(&open_object.session),
        handle,
        key,
        subscription: Subscription { filter, scope },
    };
    if let Ok(open_object) = handles::cluster(object) {
        return Ok(register_scope(open_object, Scope::All));
    }
    let open_object = handles::any_object(object)?;
    let scope = Scope::Object(open_object.id.clone());
    Ok(register_scope(open_object, scope))
}

fn to_v2_filter(filter: &NOTIFY_FILTER_AND_TYPE) -> Filter {
    Filter::V2 { object_type: filter.dwObjectType, flags: filter.FilterFlags as u64 }
}

exports! {
    EXPORTS;

    fn CreateClusterNotifyPort(
        change: HCHANGE,
        cluster: HCLUSTER,
        filter: DWORD,
        key: usize,
    ) -> Handle {
        create(change, cluster, key, vec![Filter::V1(filter)])
    }

    fn CreateClusterNotifyPortV2(
        change: HCHANGE,
        cluster: HCLUSTER,
        filters: *const NOTIFY_FILTER_AND_TYPE,
        count: DWORD,
        key: usize,
    ) -> Handle {
        let filters = read_array(filters, count)?;
        create(change, cluster, key, filters.iter().map(to_v2_filter).collect())
    }

    fn RegisterClusterNotify(change: HCHANGE, filter: DWORD, object: HANDLE, key: usize) -> Code {
        let port = handles::port(change)?;
        let registration = new_registration(object, key, Filter::V1(filter))?;

        // The bits must be those of the object's kind.
        let is_valid = match &registration.subscription.scope {
            Scope::Key(..) => filter & REGISTRY_BITS != 0,
            Scope::Object(id) => kinds_in_filter(filter) == [id.kind],
            Scope::All => filter != 0,
        };
        if !is_valid {
            return Err(ERROR_INVALID_PARAMETER);
        }

        port.register(registration)
    }

    fn RegisterClusterNotifyV2(
        change: HCHANGE,
        filter: NOTIFY_FILTER_AND_TYPE,
        object: HANDLE,
        key: usize,
    ) -> Code {
        let port = handles::port(change)?;
        let registration = new_registration(object, key, to_v2_filter(&filter))?;

        let is_valid = match &registration.subscription.scope {
            Scope::Key(..) => filter.dwObjectType == object_type::REGISTRY,
            Scope::Object(_) | Scope::All => filter.dwObjectType != object_type::REGISTRY,
        };
        if !is_valid || filter.FilterFlags == 0 {
            return Err(ERROR_INVALID_PARAMETER);
        }

        port.register(registration)
    }

    fn RegisterClusterResourceTypeNotifyV2(
        change: HCHANGE,
        cluster: HCLUSTER,
        flags: i64,
        name: LPCWSTR,
        key: usize,
    ) -> Code {
        let port = handles::port(change)?;
        let open_object = handles::cluster(cluster)?;
        let id: Id = open_object.find(Kind::ResourceType, read_string(name)?)?.id;
        if flags == 0 {
            return Err(ERROR_INVALID_PARAMETER);
        }

        port.register(Registration {
            session: Arc::clone(&open_object.session),
            handle: cluster as usize,
            key,
            subscription: Subscription {
                filter: Filter::V2 { object_type: object_type::RESOURCE_TYPE, flags: flags as u64 },
                scope: Scope::Object(id),
            },
        })
    }

    notes "a pending state is not reported again when its checkpoint moves"
    fn GetClusterNotify(
        change: HCHANGE,
        key: *mut usize,
        filter: *mut DWORD,
        name: LPWSTR,
        units: *mut DWORD,
        wait_ms: DWORD,
    ) -> Code {
        let port = handles::port(change)?;
        check_non_null(key)?;
        check_non_null(filter)?;

        port.wait_for_event(wait_ms, |queued| {
            write_string(name, units, &queued.event.name)?;
            write_out(key, queued.key);
            write_out(filter, queued.event.filter);
            Ok(())
        })
    }

    notes "a pending state is not reported again when its checkpoint moves"
    fn GetClusterNotifyV2(
        change: HCHANGE,
        key: *mut usize,
        filter: *mut NOTIFY_FILTER_AND_TYPE,
        buffer: *mut u8,
        size: *mut DWORD,
        object_id: LPWSTR,
        object_units: *mut DWORD,
        parent_id: LPWSTR,
        parent_units: *mut DWORD,
        name: LPWSTR,
        name_units: *mut DWORD,
        type_name: LPWSTR,
        type_units: *mut DWORD,
        wait_ms: DWORD,
    ) -> Code {
        let port = handles::port(change)?;
        check_non_null(key)?;

        port.wait_for_event(wait_ms, |queued| {
            let event = &queued.event;
            // Report every size, whichever buffer is too small.
            let written = [
                write_value(buffer, size, &event.buffer),
                write_string(object_id, object_units, &event.id),
                write_string(parent_id, parent_units, &event.parent),
                write_string(name, name_units, &event.name),
                write_string(type_name, type_units, &event.type_name),
            ];
            written.into_iter().collect::<Result<(), u32>>()?;

            write_out(key, queued.key);
            write_out(
                filter,
                NOTIFY_FILTER_AND_TYPE {
                    dwObjectType: event.object_type,
                    FilterFlags: event.flags as i64,
                },
            );
            Ok(())
        })
    }

    fn GetNotifyEventHandle(change: HCHANGE, event: *mut HANDLE) -> Code {
        let port = handles::port(change)?;
        check_non_null(event)?;
        write_out(event, port.event_handle());
        Ok(())
    }

    fn CloseClusterNotifyPort(change: HCHANGE) -> Bool {
        handles::close_port(change)?.close();
        Ok(true)
    }
}
