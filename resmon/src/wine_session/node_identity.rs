//! The registry values from which Windows programs learn which computer they run on.

use wolfden_api::WindowsVersion;
use wolfden_api::registry::Value;

use crate::dll::windows_registry::{Key, RegistryError};

const VERSION_KEY: &str = r"SOFTWARE\Microsoft\Windows NT\CurrentVersion";
const CONTROL_KEY: &str = r"SYSTEM\CurrentControlSet\Control";
const SERVICES_KEY: &str = r"SYSTEM\CurrentControlSet\Services";

/// ClusterInstallationState of a node that is part of a cluster.
const CONFIGURED: u32 = 2;

/// Makes the computer a cluster node of this name.
pub(super) fn write_node(node: &str) -> Result<(), RegistryError> {
    write(VERSION_KEY, "Cluster Server", "ClusterInstallationState", Value::dword(CONFIGURED))?;
    if node.is_empty() {
        return Ok(());
    }

    write(SERVICES_KEY, r"ClusSvc\Parameters", "NodeName", Value::sz(node))?;
    for key in [r"ComputerName\ActiveComputerName", r"ComputerName\ComputerName"] {
        write(CONTROL_KEY, key, "ComputerName", Value::sz(&node.to_uppercase()))?;
    }
    write(SERVICES_KEY, r"Tcpip\Parameters", "Hostname", Value::sz(node))
}

/// Makes the computer a server of this version, for the programs that start from now on.
pub(super) fn write_version(version: WindowsVersion) -> Result<(), RegistryError> {
    let (major, minor, build) = version.os_version();
    let values = [
        // Windows keeps 6.3 here for ever, but Wine 8 takes the version from this value alone.
        ("CurrentVersion", Value::sz(&format!("{major}.{minor}"))),
        ("CurrentMajorVersionNumber", Value::dword(major.into())),
        ("CurrentMinorVersionNumber", Value::dword(minor.into())),
        ("CurrentBuild", Value::sz(&build.to_string())),
        ("CurrentBuildNumber", Value::sz(&build.to_string())),
        ("CSDVersion", Value::sz("")),
        ("ProductName", Value::sz(&format!("{version} Datacenter"))),
        ("EditionID", Value::sz("ServerDatacenter")),
        ("InstallationType", Value::sz("Server")),
    ];

    let key = Key::create(VERSION_KEY)?;
    values.iter().try_for_each(|(name, value)| key.set(name, value))?;
    write(CONTROL_KEY, "Windows", "CSDVersion", Value::dword(0))?;
    write(CONTROL_KEY, "ProductOptions", "ProductType", Value::sz("ServerNT"))
}

fn write(parent: &str, key: &str, name: &str, value: Value) -> Result<(), RegistryError> {
    Key::create(&format!("{parent}\\{key}"))?.set(name, &value)
}
