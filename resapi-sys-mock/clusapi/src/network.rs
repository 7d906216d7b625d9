//! Networks and network interfaces: as recorded in the cluster registry.

use resapi_sys_mock::abi::*;
use resapi_sys_mock::codes::win32::*;
use resapi_sys_mock::export::pointers::{need, put, put_text, put_value, text, text_or_empty};
use resapi_sys_mock::exports;
use resapi_sys_mock::rpc::Kind;
use resapi_sys_mock::wide;

use crate::group::rename;
use crate::handles;
use crate::node::{cluster_of, open, open_ex};

exports! {
    EXPORTS;

    fn OpenClusterNetwork(cluster: HCLUSTER, name: LPCWSTR) -> Handle {
        open(cluster, Kind::Network, text(name)?)
    }

    fn OpenClusterNetworkEx(cluster: HCLUSTER, name: LPCWSTR, desired: DWORD, granted_access: *mut DWORD) -> Handle {
        let (handle, access) = open_ex(cluster, Kind::Network, text(name)?, desired)?;
        put(granted_access, access);
        Ok(handle)
    }

    fn CloseClusterNetwork(network: HNETWORK) -> Truth {
        handles::close(network, Kind::Network)
    }

    fn GetClusterFromNetwork(network: HNETWORK) -> Handle {
        cluster_of(network, Kind::Network)
    }

    notes "with several networks it follows the heartbeats on each; a single one is up while a node is"
    fn GetClusterNetworkState(network: HNETWORK) -> State {
        Ok(handles::object(network, Kind::Network)?.look()?.state)
    }

    fn GetClusterNetworkId(network: HNETWORK, id: LPWSTR, units: *mut DWORD) -> Code {
        let member = handles::object(network, Kind::Network)?;
        need(units)?;
        put_text(id, units, &member.id.id)
    }

    fn SetClusterNetworkName(network: HNETWORK, name: LPCWSTR) -> Code {
        rename(network, Kind::Network, text(name)?, String::new())
    }

    fn SetClusterNetworkNameEx(network: HNETWORK, name: LPCWSTR, reason: LPCWSTR) -> Code {
        rename(network, Kind::Network, text(name)?, text_or_empty(reason))
    }

    fn OpenClusterNetInterface(cluster: HCLUSTER, name: LPCWSTR) -> Handle {
        open(cluster, Kind::NetInterface, text(name)?)
    }

    fn OpenClusterNetInterfaceEx(
        cluster: HCLUSTER, name: LPCWSTR, desired: DWORD, granted_access: *mut DWORD
    ) -> Handle {
        let (handle, access) = open_ex(cluster, Kind::NetInterface, text(name)?, desired)?;
        put(granted_access, access);
        Ok(handle)
    }

    fn CloseClusterNetInterface(interface: HNETINTERFACE) -> Truth {
        handles::close(interface, Kind::NetInterface)
    }

    fn GetClusterFromNetInterface(interface: HNETINTERFACE) -> Handle {
        cluster_of(interface, Kind::NetInterface)
    }

    notes "with several networks it follows the heartbeats on each; a single one is up while a node is"
    fn GetClusterNetInterfaceState(interface: HNETINTERFACE) -> State {
        Ok(handles::object(interface, Kind::NetInterface)?.look()?.state)
    }

    fn GetClusterNetInterface(
        cluster: HCLUSTER, node: LPCWSTR, network: LPCWSTR, name: LPWSTR, units: *mut DWORD
    ) -> Code {
        let member = handles::cluster(cluster)?;
        need(units)?;
        let found = member.session.interfaces(&text(node)?, &text(network)?)?;
        put_text(name, units, &found.first().ok_or(ERROR_CLUSTER_NETINTERFACE_NOT_FOUND)?.name)
    }

    fn GetClusterNetInterfaceEx(
        cluster: HCLUSTER, node: LPCWSTR, network: LPCWSTR, names: LPWSTR, size: *mut DWORD
    ) -> Code {
        let member = handles::cluster(cluster)?;
        need(size)?;
        let found = member.session.interfaces(&text(node)?, &text(network)?)?;
        if found.is_empty() {
            return Err(ERROR_CLUSTER_NETINTERFACE_NOT_FOUND);
        }
        put_value(names.cast(), size, &wide::list_bytes(found.iter().map(|interface| interface.name.as_str())))
    }
}
