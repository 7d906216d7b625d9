//! Typical cluster.exe command lines, ordered as in a script that sets up, uses and deletes a
//! group, each with its translation and how closely that matches the real tool.

/// How closely a command line behaves as it does with cluster.exe.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Compatibility {
    /// The command has the same effect, wait time and output columns as with cluster.exe, and is
    /// rejected in the same cases.
    Same,
    /// It works, with the difference described.
    Differs(&'static str),
}

/// A cluster.exe command line and its translation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LegacyLine {
    /// Without the program's name.
    pub line: &'static str,
    /// The equivalent in the current syntax, or the error message with which the line is rejected.
    pub translation: &'static str,
    pub compatibility: Compatibility,
}

const fn same(line: &'static str, translation: &'static str) -> LegacyLine {
    LegacyLine { line, translation, compatibility: Compatibility::Same }
}

const fn differs(
    line: &'static str,
    translation: &'static str,
    difference: &'static str,
) -> LegacyLine {
    LegacyLine { line, translation, compatibility: Compatibility::Differs(difference) }
}

/// All example lines, in the order in which the tests run them.
#[rustfmt::skip]
pub const LINES: &[LegacyLine] = &[
    differs("/list", "exe list", "lists the cluster of this computer; there is no domain to look through"),
    differs("/ver", "exe version", "prints the version of Wolfden"),
    same("/prop", "properties"),
    same("/prop ClusterLogLevel=4", "properties ClusterLogLevel=4"),
    same("/prop SameSubnetDelay=2000:DWORD", "properties SameSubnetDelay:REG_DWORD=2000"),
    differs(". /quorum", "quorum show", "shows the voters instead of the device"),
    differs("/quorum", "quorum show", "shows the voters instead of the device"),
    same("/cluster:WOLFDEN /prop", "--cluster WOLFDEN properties"),
    same("WOLFDEN group", "--cluster WOLFDEN group list"),
    same(". group", "group list"),
    same(". res", "resource list"),
    same("/cluster:. node /status", "node list"),
    same("node", "node list"),
    same("node /status", "node list"),
    same("node n1 /status", "node show n1"),
    same("node n1", "node show n1"),
    same("NODE N1 /STATUS", "node show N1"),
    same("node n3 /pause", "node pause n3"),
    same("node n3 /resume", "node resume n3"),
    same("node /prop", "node properties *"),
    same("node n1 /prop Description=\"first node\"", "node properties n1 \"Description=first node\""),
    same("node n1 /priv", "node params n1"),
    same("node n1 /listinterfaces", "interface list --node n1"),
    same("group \"SQL Group\" /create", "group create \"SQL Group\""),
    same("group", "group list"),
    same("group /status", "group list"),
    same("group \"SQL Group\" /status", "group show \"SQL Group\""),
    same("group \"SQL Group\" /prop", "group properties \"SQL Group\""),
    same("group \"SQL Group\" /prop:AutoFailbackType", "group properties \"SQL Group\" AutoFailbackType"),
    same("group \"SQL Group\" /prop AutoFailbackType=1", "group properties \"SQL Group\" AutoFailbackType=1"),
    same("group \"SQL Group\" /prop AutoFailbackType=1 FailbackWindowStart=2 FailbackWindowEnd=4", "group \
        properties \"SQL Group\" AutoFailbackType=1 FailbackWindowStart=2 FailbackWindowEnd=4"),
    same("group \"SQL Group\" /prop FailoverThreshold=5:DWORD", "group properties \"SQL Group\" FailoverThreshold:REG_DWORD=5"),
    same("group \"SQL Group\" /prop AntiAffinityClassNames=\"SQL;DB\"", "group properties \"SQL Group\" AntiAffinityClassNames=SQL;DB"),
    same("group \"SQL Group\" /prop AntiAffinityClassNames=SQL,DB:MULTISTR", "group properties \"SQL Group\" AntiAffinityClassNames:REG_MULTI_SZ=SQL,DB"),
    same("group \"SQL Group\" /prop AntiAffinityClassNames=\"SQL\"", "group properties \"SQL Group\" AntiAffinityClassNames=SQL"),
    same("group \"SQL Group\" /priv MyValue=1:DWORD", "group params \"SQL Group\" MyValue:REG_DWORD=1"),
    same("group \"SQL Group\" /setowners:n1,n2", "group owners \"SQL Group\" n1 n2"),
    same("group \"SQL Group\" /listowners", "group owners \"SQL Group\""),
    same("res \"SQL IP\" /create /group:\"SQL Group\" /type:\"IP Address\"", "resource create \"SQL IP\" --group \"SQL Group\" --type \"IP Address\""),
    same("res \"SQL IP\" /priv Address=127.9.9.9:STR SubnetMask=255.0.0.0:STR Network=\"Cluster \
        Network 1\":STR EnableNetBIOS=1:DWORD", "resource params \"SQL IP\" \
            Address:REG_SZ=127.9.9.9 SubnetMask:REG_SZ=255.0.0.0 \"Network:REG_SZ=Cluster Network \
            1\" EnableNetBIOS:REG_DWORD=1"),
    same("res \"SQL IP\" /priv", "resource params \"SQL IP\""),
    same("res \"SQL IP\" /priv:Address", "resource params \"SQL IP\" Address"),
    same("res \"SQL Name\" /create /group:\"SQL Group\" /type:\"Network Name\"", "resource create \"SQL Name\" --group \"SQL Group\" --type \"Network Name\""),
    same("res \"SQL Name\" /priv Name=SQLVS", "resource params \"SQL Name\" Name=SQLVS"),
    same("res \"SQL Name\" /adddep:\"SQL IP\"", "resource add-dependency \"SQL Name\" \"SQL IP\""),
    same("res \"SQL Name\" /listdep", "resource depend \"SQL Name\""),
    same("res \"SQL Name\" /setdep:\"([SQL IP])\"", "resource depend \"SQL Name\" \"([SQL IP])\""),
    same("res \"SQL App\" /create /group:\"SQL Group\" /type:\"Generic Application\" /separate", "resource \
        create \"SQL App\" --group \"SQL Group\" --type \"Generic Application\" \
        --separate-monitor"),
    same("res \"SQL App\" /priv CommandLine=\"/bin/sleep 1000\" CurrentDirectory=\"/tmp\"", "resource params \"SQL App\" \"CommandLine=/bin/sleep 1000\" CurrentDirectory=/tmp"),
    same("res \"SQL App\" /privproperties CommandLine=\"/bin/sleep 1000\":STR \
        InteractWithDesktop=0:DWORD", "resource params \"SQL App\" \"CommandLine:REG_SZ=/bin/sleep \
            1000\" InteractWithDesktop:REG_DWORD=0"),
    same("res \"SQL App\" /adddependency:\"SQL Name\"", "resource add-dependency \"SQL App\" \"SQL Name\""),
    same("res \"SQL App\" /prop RestartAction=1", "resource properties \"SQL App\" RestartAction=1"),
    same("res \"SQL App\" /prop RestartThreshold=5:DWORD RestartPeriod=900000:DWORD", "resource \
        properties \"SQL App\" RestartThreshold:REG_DWORD=5 RestartPeriod:REG_DWORD=900000"),
    same("res \"SQL App\" /prop Description=\"My application\"", "resource properties \"SQL App\" \"Description=My application\""),
    same("res \"SQL App\" /prop:RestartAction", "resource properties \"SQL App\" RestartAction"),
    same("group \"SQL Group\" /online /wait:30", "group online \"SQL Group\" --wait 30"),
    same("res", "resource list"),
    same("res /status", "resource list"),
    same("res \"SQL App\" /status", "resource show \"SQL App\""),
    same("res \"SQL App\" /fail", "resource fail \"SQL App\""),
    same("res \"SQL App\" /offline /wait:10", "resource offline \"SQL App\" --wait 10"),
    same("res \"SQL App\" /online /wait:10", "resource online \"SQL App\" --wait 10"),
    same("group \"SQL Group\" /moveto:n2 /wait:60", "group move \"SQL Group\" --node n2 --wait 60"),
    same("group \"SQL Group\" /moveto", "group move \"SQL Group\" --wait 20"),
    same("group \"SQL Group\" /move:n3", "group move \"SQL Group\" --node n3 --wait 20"),
    differs("group \"SQL Group\" /offline:n1", "group offline \"SQL Group\" --wait done", "takes it offline where it is, whichever node is named"),
    same("group \"SQL Group\" /online:n1 /wait", "group online \"SQL Group\" --node n1 --wait done"),
    same("group \"Cluster Group\" /move", "group move \"Cluster Group\" --wait 20"),
    same("group \"Cluster Group\" /moveto:n1", "group move \"Cluster Group\" --node n1 --wait 20"),
    same("res \"SQL App\" /removeowner:n3", "resource remove-owner \"SQL App\" n3"),
    same("res \"SQL App\" /addowner:n3", "resource add-owner \"SQL App\" n3"),
    same("res \"SQL App\" /listowners", "resource owners \"SQL App\""),
    same("res \"SQL App\" /addcheckpoints:\"SOFTWARE\\MyCompany\\App,SOFTWARE\\MyCompany\\Ports\"", "resource add-checkpoint \"SQL App\" SOFTWARE\\MyCompany\\App SOFTWARE\\MyCompany\\Ports"),
    same("res \"SQL App\" /checkpoints", "resource checkpoints \"SQL App\""),
    same("res \"SQL App\" /maint:on", "resource params \"SQL App\" MaintenanceMode:REG_DWORD=1"),
    same("res \"SQL App\" /move:\"Cluster Group\"", "resource move-group \"SQL App\" \"Cluster Group\""),
    same("res \"SQL App\" /move:\"SQL Group\"", "resource move-group \"SQL App\" \"SQL Group\""),
    differs("restype", "restype list", "has the names in the order of Get-ClusterResourceType"),
    differs("resourcetype /list", "restype list", "has the names in the order of Get-ClusterResourceType"),
    same("restype \"Generic Application\" /prop", "restype properties \"Generic Application\""),
    same("restype \"My Type\" /create /dll:mytype.dll /type:\"My Type\" /isalive:60000 \
        /looksalive:5000", "restype register \"My Type\" --dll mytype.dll --display \"My Type\" \
            --is-alive 60000 --looks-alive 5000"),
    same("restype \"My Type\" /delete /type", "restype unregister \"My Type\""),
    differs("restype \"Generic Application\" /listowners", "node list", "lists all nodes, because every node can host every type"),
    same("network", "network list"),
    same("net /status", "network list"),
    same("network \"Cluster Network 1\" /prop", "network properties \"Cluster Network 1\""),
    same("network \"Cluster Network 1\" /prop Role=1", "network properties \"Cluster Network 1\" Role=1"),
    same("network \"Cluster Network 1\" /rename:Public", "network rename \"Cluster Network 1\" Public"),
    same("netint", "interface list"),
    same("netinterface /status", "interface list"),
    same("netint /node:n1 /net:Public /prop", "interface properties n1/Public"),
    same("/listnetpriority", "network priority"),
    same("/rename:NEWNAME", "rename NEWNAME"),
    differs("log /gen", "log --destination .", "writes into the current folder; there is no %SystemRoot%\\Cluster\\Reports"),
    same("log /g /copy:\"C:\\Logs\"", "log --destination . --destination C:\\Logs"),
    differs("/?", "exe help", "lists each option with the equivalent command"),
    differs("group /?", "exe help group", "lists each option with the equivalent command"),
    differs("res /help", "exe help resource", "lists each option with the equivalent command"),
    same("res \"SQL App\" /ren:\"SQL Browser\"", "resource rename \"SQL App\" \"SQL Browser\""),
    same("res \"SQL Browser\" /delete", "resource delete \"SQL Browser\""),
    same("group \"SQL Group\" /delete", "group delete \"SQL Group\""),
    same("group \"No Such\" /status", "group show \"No Such\""),
    same("res \"No Such\" /online", "resource online \"No Such\" --wait done"),
    same("group \"SQL Group\" /moveto:n9", "group move \"SQL Group\" --node n9 --wait 20"),
    same("group /node:n1", "group list --node n1"),
    same("group \"SQL Group\" /online /offline", "/offline: specify only one action at a time."),
    same("node n3 /stop /wait:20", "node stop n3 --wait 20"),
    same("node n3 /start /wait:20", "node start n3 --wait 20"),
    same("node n3 /evict", "node evict n3"),
    same("/quorum:\"No Disk\" /path:Q:\\MSCS /maxlogsize:4096", "quorum set --resource \"No Disk\" --path Q:\\MSCS --max-log-size 4096"),
];
