//! The cmdlets of the PowerShell module FailoverClusters (reference 10.2), each with its equivalent here.
//!
//! `docs/parity.md` and the help page examples are generated from this table.

/// A PowerShell cmdlet and its equivalent here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cmdlet {
    pub name: &'static str,
    /// Command lines that do the same, one after the other, without the program's name; empty when there are none.
    pub lines: &'static [&'static str],
    /// What is different, or why there is nothing; empty when there is nothing to say.
    pub note: &'static str,
}

const fn full(name: &'static str, lines: &'static [&'static str]) -> Cmdlet {
    Cmdlet { name, lines, note: "" }
}

const fn partly(name: &'static str, lines: &'static [&'static str], note: &'static str) -> Cmdlet {
    Cmdlet { name, lines, note }
}

const fn none(name: &'static str, note: &'static str) -> Cmdlet {
    Cmdlet { name, lines: &[], note }
}

const NO_VOLUMES: &str = "there are no cluster shared volumes";
const NO_HYPER_V: &str =
    "there is no Hyper-V; a virtual machine of a real cluster is simulated when its configuration is imported";
const NO_SPACES: &str = "there is no Storage Spaces Direct";
const NO_AZURE: &str = "there is no accelerated networking of Azure Stack";
const NO_ACCOUNTS: &str =
    "nodes know each other by the secret of the cluster, not by accounts, so that every cluster is a workgroup cluster";
const NO_DIRECTORY: &str = "there is no Active Directory";
const NO_ADAPTERS: &str = "networks are not formed from the adapters of a machine";

/// Every cmdlet, in the order of its name.
#[rustfmt::skip]
pub const TABLE: &[Cmdlet] = &[
    partly("Add-ClusterCheckpoint", &["resource add-checkpoint \"Web Server\" Software\\App"], "registry checkpoints; the keys of a cryptographic service exist on Windows only"),
    full("Add-ClusterDisk", &["resource create \"Disk 2\" --group \"Available Storage\" --type \"Physical Disk\" --param DiskPath=/srv/disk2"]),
    none("Add-ClusterExcludedAdapter", NO_ADAPTERS),
    partly("Add-ClusterFileServerRole", &["group create Role", "resource create \"Role IP\" --group Role --type \"IP Address\" --param Address=127.0.9.1", "resource create \"Role Name\" --group Role --type \"Network Name\" --param Name=ROLE", "resource create \"Role Resource\" --group Role --type \"File Server\"", "resource add-dependency \"Role Name\" \"Role IP\"", "resource add-dependency \"Role Resource\" \"Role Name\"", "group online Role --wait"], "Samba serves; each share is a File Share resource"),
    full("Add-ClusterGenericApplicationRole", &["group create Role", "resource create \"Role Resource\" --group Role --type \"Generic Application\" --param CommandLine=/usr/bin/app", "group online Role --wait"]),
    full("Add-ClusterGenericScriptRole", &["group create Role", "resource create \"Role Resource\" --group Role --type \"Generic Script\" --param ScriptFilepath=/srv/role.sh", "group online Role --wait"]),
    partly("Add-ClusterGenericServiceRole", &["group create Role", "resource create \"Role Resource\" --group Role --type \"Generic Service\" --param ServiceName=App", "group online Role --wait"], "a service is a program with a unit file; Windows services need Wine"),
    full("Add-ClusterGroup", &["group create Web"]),
    full("Add-ClusterGroupSetDependency", &["group-set add-dependency Frontend Backend"]),
    full("Add-ClusterGroupToAffinityRule", &["affinity-rule add Apart Web"]),
    full("Add-ClusterGroupToSet", &["group-set add Backend DB"]),
    none("Add-ClusterNode", "a node joins by itself: `cluster-svc run --node NAME --dir DIR --join ADDRESS`"),
    full("Add-ClusterResource", &["resource create \"Web IP\" --group Web --type \"IP Address\" --param Address=127.0.0.9"]),
    full("Add-ClusterResourceDependency", &["resource add-dependency \"Web Name\" \"Web IP\""]),
    full("Add-ClusterResourceType", &["restype register Hello --dll libhello_resource.so"]),
    partly("Add-ClusterScaleOutFileServerRole", &["group create Role", "resource create \"Role Resource\" --group Role --type \"Scale Out File Server\"", "group online Role --wait"], "the file server is simulated"),
    none("Add-ClusterSharedVolume", NO_VOLUMES),
    none("Add-ClusterSharedVolumeToAffinityRule", NO_VOLUMES),
    none("Add-ClusterVMMonitoredItem", NO_HYPER_V),
    none("Add-ClusterVirtualMachineRole", NO_HYPER_V),
    partly("Add-ClusteriSCSITargetServerRole", &["group create Role", "resource create \"Role Resource\" --group Role --type \"iSCSI Target Server\"", "group online Role --wait"], "the target server is simulated"),
    none("Add-WorkgroupClusterNode", NO_ACCOUNTS),
    none("Block-ClusterAccess", "clients without a token are refused; `cluster token revoke NAME` revokes one"),
    none("Clear-ClusterDiskReservation", "a reservation ends with the node that holds it, because the disk is a folder"),
    none("Clear-ClusterNode", "everything that a node knows is in its folder: delete that"),
    none("Disable-AccelNetManagement", NO_AZURE),
    none("Disable-AccelNetVM", NO_AZURE),
    none("Disable-ClusterStorageSpacesDirect", NO_SPACES),
    none("Enable-AccelNetManagement", NO_AZURE),
    none("Enable-AccelNetVM", NO_AZURE),
    none("Enable-ClusterStorageSpacesDirect", NO_SPACES),
    none("Get-AccelNetManagement", NO_AZURE),
    none("Get-AccelNetManagementPreReq", NO_AZURE),
    none("Get-AccelNetVM", NO_AZURE),
    full("Get-Cluster", &["status", "properties"]),
    partly("Get-ClusterAccess", &["token list"], "the owner has a token that is not in the list"),
    full("Get-ClusterAffinityRule", &["affinity-rule list"]),
    none("Get-ClusterAvailableDisk", "any folder that all nodes see can be a disk; there is no bus to look for them"),
    full("Get-ClusterCheckpoint", &["resource checkpoints \"Web Server\""]),
    none("Get-ClusterCredential", "the cluster has no account; `cluster token` shows the token of its owner"),
    full("Get-ClusterDiagnosticInfo", &["log --destination diagnostics", "export diagnostics/cluster.toml"]),
    none("Get-ClusterExcludedAdapter", NO_ADAPTERS),
    partly("Get-ClusterFaultDomain", &["node properties \"*\" FaultDomain"], "a domain is there as long as a node is in it"),
    partly("Get-ClusterFaultDomainXML", &["export cluster.toml"], "the domains are in the document of the whole cluster, which is not XML"),
    full("Get-ClusterGroup", &["group list"]),
    full("Get-ClusterGroupSet", &["group-set list"]),
    full("Get-ClusterGroupSetDependency", &["group-set depend Frontend"]),
    full("Get-ClusterLog", &["log --destination logs --span 15"]),
    full("Get-ClusterNetwork", &["network list"]),
    full("Get-ClusterNetworkInterface", &["interface list"]),
    full("Get-ClusterNode", &["node list"]),
    full("Get-ClusterOwnerNode", &["group owners Web", "resource owners \"Web IP\""]),
    full("Get-ClusterParameter", &["resource params \"Web IP\""]),
    full("Get-ClusterQuorum", &["quorum show"]),
    full("Get-ClusterResource", &["resource list"]),
    full("Get-ClusterResourceDependency", &["resource depend \"Web Name\""]),
    none("Get-ClusterResourceDependencyReport", "the dashboard draws the dependencies of each group; `cluster resource list --json` has them all"),
    full("Get-ClusterResourceType", &["restype list"]),
    none("Get-ClusterSharedVolume", NO_VOLUMES),
    none("Get-ClusterSharedVolumeState", NO_VOLUMES),
    none("Get-ClusterStorageSpacesDirect", NO_SPACES),
    none("Get-ClusterVMMonitoredItem", NO_HYPER_V),
    none("Get-VMAdaptersConnectedToEnabledIntentSwitch", NO_ADAPTERS),
    partly("Grant-ClusterAccess", &["token create Guest --read-only"], "read-only; only the owner has full access"),
    full("Move-ClusterGroup", &["group move Web n3"]),
    full("Move-ClusterResource", &["resource move-group \"Web IP\" DB"]),
    none("Move-ClusterSharedVolume", NO_VOLUMES),
    none("Move-ClusterVirtualMachineRole", NO_HYPER_V),
    full("New-Cluster", &["up --nodes 3 --dir cluster"]),
    full("New-ClusterAffinityRule", &["affinity-rule create Apart --type DifferentNode"]),
    full("New-ClusterFaultDomain", &["node properties n1 \"FaultDomainId=Oslo/Rack 2\""]),
    full("New-ClusterGroupSet", &["group-set create Backend"]),
    none("New-ClusterNameAccount", NO_DIRECTORY),
    none("New-WorkgroupCluster", NO_ACCOUNTS),
    none("Remove-Cluster", "end the cluster and delete its folder"),
    full("Remove-ClusterAccess", &["token revoke Guest"]),
    full("Remove-ClusterAffinityRule", &["affinity-rule delete Apart"]),
    full("Remove-ClusterCheckpoint", &["resource remove-checkpoint \"Web Server\" Software\\App"]),
    none("Remove-ClusterExcludedAdapter", NO_ADAPTERS),
    partly("Remove-ClusterFaultDomain", &["node properties n1 FaultDomainId="], "a domain ends with the last node that leaves it"),
    full("Remove-ClusterGroup", &["group delete Web --force"]),
    full("Remove-ClusterGroupFromAffinityRule", &["affinity-rule remove Apart Web"]),
    full("Remove-ClusterGroupFromSet", &["group-set remove Backend DB"]),
    full("Remove-ClusterGroupSet", &["group-set delete Backend"]),
    full("Remove-ClusterGroupSetDependency", &["group-set remove-dependency Frontend Backend"]),
    full("Remove-ClusterNode", &["node evict n3"]),
    full("Remove-ClusterResource", &["resource delete \"Web IP\""]),
    full("Remove-ClusterResourceDependency", &["resource remove-dependency \"Web Name\" \"Web IP\""]),
    full("Remove-ClusterResourceType", &["restype unregister Hello"]),
    none("Remove-ClusterSharedVolume", NO_VOLUMES),
    none("Remove-ClusterSharedVolumeFromAffinityRule", NO_VOLUMES),
    none("Remove-ClusterVMMonitoredItem", NO_HYPER_V),
    none("Remove-WorkgroupCluster", NO_ACCOUNTS),
    none("Remove-WorkgroupClusterNode", NO_ACCOUNTS),
    none("Repair-ClusterNameAccount", NO_DIRECTORY),
    none("Repair-ClusterStorageSpacesDirect", NO_SPACES),
    none("Reset-ClusterVMMonitoredState", NO_HYPER_V),
    full("Resume-ClusterNode", &["node resume n3 --failback Immediate"]),
    full("Resume-ClusterResource", &["resource params \"Disk 2\" MaintenanceMode=0"]),
    none("Set-AccelNetManagement", NO_AZURE),
    none("Set-AccelNetVM", NO_AZURE),
    partly("Set-ClusterAffinityRule", &["affinity-rule delete Apart", "affinity-rule create Apart --type SameNode"], "the rule is deleted and created again"),
    none("Set-ClusterExcludedAdapter", NO_ADAPTERS),
    full("Set-ClusterFaultDomain", &["node properties n1 \"FaultDomainId=Oslo/Rack 3\""]),
    partly("Set-ClusterFaultDomainXML", &["apply cluster.toml"], "the domains are in the document of the whole cluster, which is not XML"),
    full("Set-ClusterGroupSet", &["group-set properties Backend StartupDelay=30"]),
    full("Set-ClusterLog", &["properties ClusterLogLevel=4", "properties ClusterLogSize=400"]),
    full("Set-ClusterOwnerNode", &["group owners Web n1 n2", "resource add-owner \"Web IP\" n3"]),
    full("Set-ClusterParameter", &["resource params \"Web IP\" Address=127.0.0.10"]),
    partly("Set-ClusterQuorum", &["quorum set -DiskWitness \"Disk 1\"", "quorum set -NoWitness"], "there is no cloud witness"),
    full("Set-ClusterResourceDependency", &["resource depend \"Web Name\" \"[IP 1] or [IP 2]\""]),
    none("Set-ClusterStorageSpacesDirect", NO_SPACES),
    none("Set-ClusterStorageSpacesDirectDisk", NO_SPACES),
    none("Set-WorkgroupClusterRemotingConfiguration", NO_ACCOUNTS),
    partly("Start-Cluster", &["start"], "in a lab; elsewhere `cluster-svc run` starts each node"),
    full("Start-ClusterGroup", &["group online Web --wait"]),
    partly("Start-ClusterNode", &["node start n3 -ForceQuorum"], "in a lab; elsewhere `cluster-svc run` starts a node"),
    full("Start-ClusterResource", &["resource online \"Web IP\" --wait"]),
    full("Stop-Cluster", &["stop"]),
    full("Stop-ClusterGroup", &["group offline Web --wait"]),
    full("Stop-ClusterNode", &["node stop n3 --wait"]),
    full("Stop-ClusterResource", &["resource offline \"Web IP\" --wait"]),
    full("Suspend-ClusterNode", &["node pause n3 --drain --wait"]),
    full("Suspend-ClusterResource", &["resource params \"Disk 2\" MaintenanceMode=1"]),
    partly("Test-Cluster", &["export cluster.toml", "sim sweep cluster.toml", "quorum explain"], "not the hardware, but what each single failure would do"),
    full("Test-ClusterResourceFailure", &["resource fail \"Web IP\""]),
    none("Test-WorkgroupCluster", NO_ACCOUNTS),
    none("Test-WorkgroupClusterRemoting", NO_ACCOUNTS),
    full("Update-ClusterFunctionalLevel", &["update-functional-level"]),
    none("Update-ClusterIPResource", "addresses are given by the administrator; there is no DHCP lease to renew"),
    none("Update-ClusterNetworkNameResource", "names are known to the cluster alone (`cluster names`); there is no DNS server to update"),
    none("Update-ClusterVirtualMachineConfiguration", NO_HYPER_V),
];

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::examples::parses;

    #[test]
    fn every_cmdlet_has_a_command_that_can_be_read_or_a_sentence() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/reference/data/powershell-cmdlets.csv");
        let text = std::fs::read_to_string(path).expect("the table of cmdlets");
        let known: Vec<&str> = text.lines().skip(1).filter_map(|line| line.split(',').next()).collect();
        let told: Vec<&str> = TABLE.iter().map(|cmdlet| cmdlet.name).collect();
        assert_eq!(told, known, "one row for each row of the reference, in its order");
        for cmdlet in TABLE {
            assert!(!cmdlet.lines.is_empty() || !cmdlet.note.is_empty(), "{} has neither", cmdlet.name);
            for line in cmdlet.lines {
                parses(line).unwrap_or_else(|error| panic!("{}: cluster {line}: {error}", cmdlet.name));
            }
        }
    }
}
