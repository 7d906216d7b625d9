//! What cmdlets print, in the layouts of Microsoft's pages on Get-Cluster, Get-ClusterGroup,
//! Get-ClusterResource, Get-ClusterParameter, Get-ClusterOwnerNode and Get-ClusterQuorum, with
//! invented names.

use wolfden_config::{Setting, Settings, build_cluster};
use wolfden_engine::state::ResourceState;

use crate::log_history::import;

pub(crate) const SESSION: &str = r"PS C:\> Get-Cluster | Format-List -Property *

Domain                         : brook.example
Name                           : BROOK
SameSubnetDelay                : 1500
Description                    :
SharedVolumeSecurityDescriptor : {1, 0, 4, 128...}
EnableSharedVolumes            : Enabled

PS C:\> Get-ClusterNode

Name           ID    State
----           --    -----
trout           1       Up
perch           2   Paused

PS C:\> Get-ClusterGroup | fl *

IsCoreGroup            : False
OwnerNode              :  trout
GroupType              : FileServer
Name                   :  Ledger
Description            : The files of the accounts department, kept
                         for ten years: do not move
Priority               : High
FailoverPeriod         : 3
AntiAffinityClassNames : {heavy ledger, audited}
IsCoreGroup            : True
Name                   : Cluster Group

PS C:\> Get-ClusterResource

Name                State               Group               ResourceType
----                -----               -----               ------------
Ledger Disk         Online              Ledger              Physical Disk
Ledger IP           Online              Ledger              IP Address
Ledger IP Addres... Online              Ledger              IPv6 Address
Quorum Ledger       Online              Cluster Group       Physical Disk

PS C:\> Get-ClusterResource 'Ledger Disk' | Format-List Name, Se*

Name            : Ledger Disk
SeparateMonitor : True

PS C:\> Get-ClusterResource 'Ledger IP' | Get-ClusterParameter

Object    Name       Value     Type
------    ----       -----     ----
Ledger IP Address    10.4.0.9  String
Ledger IP ProbePort  59999     UInt32
Ledger IP DhcpServer           String

PS C:\> Get-ClusterGroup Ledger | Get-ClusterOwnerNode | fl

ClusterObject : Ledger
OwnerNodes    : {perch, trout}

PS C:\> Get-ClusterQuorum

Cluster          QuorumResource                  QuorumType
-------          --------------                  ----------
BROOK            Quorum Ledger          NodeAndDiskMajority
";

/// Default tables without their commands, from a German cluster.
pub(crate) const TABLES: &str = "
Name State Type
---- ----- ----
east Up    Node
west Up    Node
far  Down  Node

Name                 OwnerNode State
----                 --------- -----
Clustergruppe        west      Online
Verfügbarer Speicher east      Offline
Shop                 west      PartialOnline
Stock                west      Failed
Old                  east      Offline

Name        State   OwnerGroup    ResourceType
----        -----   ----------    ------------
Clustername Online  Clustergruppe Network Name
Vote        Online  Clustergruppe File Share Witness
Till        Online  Shop          Generic Service
Spare       Offline Shop          Generic Service
Near IP     Online  Shop          IP Address
Far IP      Offline Shop          IP Address
Shelf       Failed  Stock         Physical Disk
Counter     Offline Stock         Generic Service
Archive     Offline Old           Generic Service
";

fn settings<const COUNT: usize>(values: [(&str, Setting); COUNT]) -> Settings {
    values.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()
}

#[test]
fn a_pasted_session_is_read() {
    for text in [SESSION.to_owned(), SESSION.replace('\n', "  \r\n")] {
        let imported = import(&[&text], false);
        let document = &imported.document;
        assert_eq!(document.cluster.name.as_deref(), Some("BROOK"));
        assert_eq!(
            document.cluster.properties.get("SameSubnetDelay"),
            Some(&Setting::Number(1500))
        );
        assert_eq!(
            document.nodes.iter().map(|node| &node.name).collect::<Vec<_>>(),
            ["trout", "perch"]
        );
        assert_eq!(
            document.quorum.as_ref().and_then(|quorum| quorum.witness.as_deref()),
            Some("Quorum Ledger")
        );
        let [core, group] = document.groups.as_slice() else { panic!("{:?}", document.groups) };
        assert_eq!((core.group_type, group.group_type), (Some(1), Some(100)));
        assert_eq!(group.preferred_owners, Some(vec!["perch".to_owned(), "trout".to_owned()]));
        let description = "The files of the accounts department, kept for ten years: do not move";
        let properties = settings([
            (
                "AntiAffinityClassNames",
                Setting::List(vec!["heavy ledger".to_owned(), "audited".to_owned()]),
            ),
            ("Description", Setting::Text(description.to_owned())),
            ("FailoverPeriod", Setting::Number(3)),
            ("PersistentState", Setting::Number(1)),
            ("Priority", Setting::Number(3000)),
        ]);
        assert_eq!(group.properties, properties);
        let [disk, address] = group.resources.as_slice() else { panic!("{:?}", group.resources) };
        assert_eq!(disk.properties, settings([("SeparateMonitor", Setting::Number(1))]));
        let parameters = [
            ("Address", Setting::Text("10.4.0.9".to_owned())),
            ("ProbePort", Setting::Number(59999)),
        ];
        assert_eq!(address.parameters, settings(parameters));
        let findings = imported.findings.to_string();
        assert!(
            findings
                .contains("values of Name, SharedVolumeSecurityDescriptor: the console truncated"),
            "{findings}"
        );
        build_cluster(document).expect("a cluster");
    }
}

#[test]
fn selected_members_are_enough_without_the_command() {
    let text = "SameSubnetDelay     : 2000\nSameSubnetThreshold : 7\n\nName      : Files\n\
        OwnerNode : alpha\nState     : Online\n";
    let document = import(&[text], false).document;
    assert_eq!(document.cluster.properties.get("SameSubnetThreshold"), Some(&Setting::Number(7)));
    assert_eq!([&document.groups[0].name, &document.nodes[0].name], ["Files", "alpha"]);
}

#[test]
fn assumptions_and_omissions_are_reported() {
    #[rustfmt::skip]
    let cases = [
        ("ClusterFunctionalLevel : 99", "functional level 99 is not emulated"),
        ("Name : east\nBuildNumber : 9200", "build 9200 is not emulated"),
        ("SameSubnetDelay : 1000\nNovelty : 7", "values of Novelty: the importer does not read"),
        ("[=== Nodes ===]\n_id,_name,_novelty\n1,east,7", "values of novelty: the importer does not read"),
        ("Name State  Node\n---- -----  ----\nData Online east", "the folder of 'Data': Volume1"),
        ("Name : Db\nOwnerGroup : Db\n\nClusterObject : Db\nOwnerNodes : {east}", "a group and a resource have this name"),
        (TABLES, "node 'far': it was Down, but is imported as Up"),
        (TABLES, "resource 'Shelf': it was Failed, but is imported as Online"),
        (TABLES, "resource 'Far IP': it was Offline, but is imported as Online"),
        (r#"{ "Name": "east", "Id": "1", "State": 2 }"#, "it was Paused"),
        ("Name : Till\nOwnerGroup : Shop", "the state of Shop: Online"),
        ("Name : Till\nOwnerGroup : Shop", "Wolfden chooses a node for Shop"),
        (TABLES, "group 'Verfügbarer Speicher': a core group"),
        (TABLES, "the quorum: 'Vote' is the witness"),
        ("SameSubnetDelay : 1000", "the quorum: node majority"),
        ("Name           OwnerNode\n----           ---------\n使用可能記憶域 east", "group '使用可能記憶域': a core group"),
        ("Name    OwnerNode\n----    ---------\n使用可能記憶域 east", "group '使用可能記憶域': a core group"),
        ("ClusterFunctionalLevel : 10\n\nName : Apart\nRuleType : DifferentNode", "rules Apart: Windows Server 2019 lacks"),
        ("ClusterFunctionalLevel : 8\n\nName : Early\nGroupNames : {Shop}", "sets Early: Windows Server 2012 R2 lacks"),
        (TABLES, "the node IDs: numbered"),
        (TABLES, "the networks: all nodes"),
        (TABLES, "other settings: "),
        ("Name : Shop\nOwnerNode : east", "the nodes: only those"),
        ("Name : Shop\nOwnerNode : east", "the resources of Shop: none"),
    ];
    for (text, expected) in cases {
        let findings = import(&[text], false).findings.to_string();
        assert!(findings.contains(expected), "{text}\n{findings}");
    }
}

#[test]
fn owner_lists_may_precede_their_objects() {
    let owners = "PS> Get-ClusterOwnerNode -Resource Db\nClusterObject : Db\nOwnerNodes : {west}";
    let objects = "Name : Db\nOwnerGroup : Db\n\nName : east\nId : 1\nState : Up";
    let document = import(&[owners, objects], false).document;
    assert_eq!(document.nodes.len(), 2);
    assert_eq!(document.groups[0].preferred_owners, None);
    assert_eq!(document.groups[0].resources[0].possible_owners, Some(vec!["west".to_owned()]));
}

#[test]
fn resources_run_where_the_tables_show_them() {
    let state = build_cluster(&import(&[TABLES], false).document).expect("a cluster");
    for (name, expected, node) in [
        ("Vote", ResourceState::Online, "west"),
        ("Till", ResourceState::Online, "west"),
        ("Spare", ResourceState::Offline, "west"),
        ("Counter", ResourceState::Online, "west"),
        ("Archive", ResourceState::Offline, "east"),
    ] {
        let resource = state.find_resource(name).expect("it was imported");
        let group = state.groups.get(&resource.group).expect("a group");
        let node = state.find_node(node).expect("a node");
        assert_eq!((resource.state, group.owner), (expected, node.id), "{name}");
    }
}

#[test]
fn the_witness_is_in_the_core_group_and_depends_on_nothing() {
    let renamed = TABLES.replace("Clustergruppe", "Renamed group");
    let only_quorum = "QuorumResource : Vote\nQuorumType : NodeAndFileShareMajority";
    for text in [TABLES, renamed.as_str(), only_quorum] {
        let document = import(&[text], false).document;
        let (group, witness) =
            document.resources().find(|(_, item)| item.name == "Vote").expect("it was imported");
        assert_eq!((group.group_type, witness.depends_on.as_deref()), (Some(1), None), "{text}");
        assert_eq!(document.quorum.as_ref().expect("a quorum").model, "NodeAndFileShareMajority");
        build_cluster(&document).expect("a cluster");
    }
}

#[test]
fn an_empty_dependency_expression_is_not_replaced_by_a_guess() {
    let imported = import(&[TABLES, "Resource : Counter\nDependencyExpression :"], false);
    assert!(imported.document.resources().all(|(_, resource)| resource.depends_on.is_none()));
    assert!(imported.findings.to_string().contains("none; add Get-ClusterResource | "));
}

#[test]
fn a_node_keeps_its_site() {
    let node = "Name : east\nNodeWeight : 1\nFaultDomain : {Site:Oslo, Rack:7, Chassis:}";
    let domains = "
Name Type ParentName ChildrenNames
---- ---- ---------- -------------
east Node 7
7    Rack Oslo       east
Oslo Site            7
";
    for text in [node, domains] {
        let document = import(&[text], false).document;
        assert_eq!(document.nodes[0].site.as_deref(), Some("/Oslo/7"), "{text}");
    }
}

#[test]
fn a_shared_volume_keeps_its_folder_and_owner() {
    let list = "Name : Data\nState : Online\nOwnerNode : west\n\
        SharedVolumeInfo : {C:\\ClusterStorage\\Sales}";
    let table = "Name State  Node\n---- -----  ----\nData Online west";
    for (text, folder) in [(list, "Sales"), (table, "Volume1")] {
        let state = build_cluster(&import(&[TABLES, text], false).document).expect("a cluster");
        let disk = state.find_resource("Data").expect("it was imported");
        let group = &state.groups[&disk.group];
        assert!(group.is_shared_volume(), "{text}");
        assert_eq!(group.config.name, folder);
        assert_eq!(state.node_name(group.owner), "west");
        assert_eq!(disk.state, ResourceState::Online);
    }
}

#[test]
fn checkpoints_are_imported_once() {
    let table = "Resource Name\n-------- ----\nTill     Software\\A\nTill     Software\\B";
    let document = import(&[table, TABLES, table], false).document;
    let (_, till) = document.resources().find(|(_, item)| item.name == "Till").expect("imported");
    let keys: Vec<&str> = till.checkpoints.iter().map(|item| item.key.as_str()).collect();
    assert_eq!(keys, ["Software\\A", "Software\\B"]);
}
