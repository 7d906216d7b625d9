//! Networks and network interfaces: as recorded in the cluster registry.

use resapi_sys_mock::abi::*;
use resapi_sys_mock::export::pointers::{
    check_non_null, read_optional_string, read_string, write_out, write_string, write_value,
};
use resapi_sys_mock::exports;
use resapi_sys_mock::wide;
use wolfden_api::codes::win32::*;
use wolfden_api::rpc::Kind;

use crate::group::rename;
use crate::handles;
use crate::node::{cluster_of, open, open_ex};

exports! {
    EXPORTS;

    fn OpenClusterNetwork(cluster: HCLUSTER, name: LPCWSTR) -> Handle {
        open(cluster, Kind::Network, read_string(name)?)
    }

    fn OpenClusterNetworkEx(
        cluster: HCLUSTER,
        name: LPCWSTR,
        desired: DWORD,
        granted_access: *mut DWORD,
    ) -> Handle {
        let (handle, access) = open_ex(cluster, Kind::Network, read_string(name)?, desired)?;
        write_out(granted_access, access);
        Ok(handle)
    }

    fn CloseClusterNetwork(network: HNETWORK) -> Bool {
        handles::close(network, Kind::Network)
    }

    fn GetClusterFromNetwork(network: HNETWORK) -> Handle {
        cluster_of(network, Kind::Network)
    }

    notes "with several networks, the state follows each network's heartbeats; a single network is \
        up while any node is up"
    fn GetClusterNetworkState(network: HNETWORK) -> State {
        Ok(handles::object(network, Kind::Network)?.fetch()?.state)
    }

    fn GetClusterNetworkId(network: HNETWORK, id: LPWSTR, units: *mut DWORD) -> Code {
        let object = handles::object(network, Kind::Network)?;
        check_non_null(units)?;
        write_string(id, units, &object.id.id)
    }

    fn SetClusterNetworkName(network: HNETWORK, name: LPCWSTR) -> Code {
        rename(network, Kind::Network, read_string(name)?, String::new())
    }

    fn SetClusterNetworkNameEx(network: HNETWORK, name: LPCWSTR, reason: LPCWSTR) -> Code {
        rename(network, Kind::Network, read_string(name)?, read_optional_string(reason))
    }

    fn OpenClusterNetInterface(cluster: HCLUSTER, name: LPCWSTR) -> Handle {
        open(cluster, Kind::NetInterface, read_string(name)?)
    }

    fn OpenClusterNetInterfaceEx(
        cluster: HCLUSTER,
        name: LPCWSTR,
        desired: DWORD,
        granted_access: *mut DWORD,
    ) -> Handle {
        let (handle, access) = open_ex(cluster, Kind::NetInterface, read_string(name)?, desired)?;
        write_out(granted_access, access);
        Ok(handle)
    }

    fn CloseClusterNetInterface(interface: HNETINTERFACE) -> Bool {
        handles::close(interface, Kind::NetInterface)
    }

    fn GetClusterFromNetInterface(interface: HNETINTERFACE) -> Handle {
        cluster_of(interface, Kind::NetInterface)
    }

    notes "with several networks, the state follows each network's heartbeats; a single network is \
        up while any node is up"
    fn GetClusterNetInterfaceState(interface: HNETINTERFACE) -> State {
        Ok(handles::object(interface, Kind::NetInterface)?.fetch()?.state)
    }

    fn GetClusterNetInterface(
        cluster: HCLUSTER,
        node: LPCWSTR,
        network: LPCWSTR,
        name: LPWSTR,
        units: *mut DWORD,
    ) -> Code {
        let object = handles::cluster(cluster)?;
        check_non_null(units)?;
        let interfaces = object.session.interfaces(&read_string(node)?, &read_string(network)?)?;
        let interface = interfaces.first().ok_or(ERROR_CLUSTER_NETINTERFACE_NOT_FOUND)?;
        write_string(name, units, &interface.name)
    }

    fn GetClusterNetInterfaceEx(
        cluster: HCLUSTER,
        node: LPCWSTR,
        network: LPCWSTR,
        names: LPWSTR,
        size: *mut DWORD,
    ) -> Code {
        let object = handles::cluster(cluster)?;
        check_non_null(size)?;
        let interfaces = object.session.interfaces(&read_string(node)?, &read_string(network)?)?;
        if interfaces.is_empty() {
            return Err(ERROR_CLUSTER_NETINTERFACE_NOT_FOUND);
        }
        write_value(
            names.cast(),
            size,
            &wide::encode_multi_sz(interfaces.iter().map(|interface| interface.name.as_str())),
        )
    }
}
