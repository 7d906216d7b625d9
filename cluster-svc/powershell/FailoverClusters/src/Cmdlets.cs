// What each cmdlet does. Generate.ps1 adds its parameters.

// The cluster

partial class GetClusterCommand
{
    protected override object Run()
    {
        if (Domain == null)
            return Loaded(Connect(Name));

        // A search of the domain may find nothing, which is no error.
        if (!Domain.Equals(Cluster.UserDomain, StringComparison.OrdinalIgnoreCase) && Domain != ".")
            return null;
        var addresses = ClusterProgram
            .Run(["lab", "list"])
            .AsArray()
            .Select(lab => (string)lab["Url"])
            .Append(null);
        return addresses
            .Select(url => ClusterCmdletException.OrDefault(() => Loaded(Connect(url))))
            .Where(it => it != null && Matches(Connection.HostName(Name ?? "*"), it.Name))
            .DistinctBy(it => it.Id)
            .ToList();
    }

    /// Reads the cluster's view, which fails if the cluster is unavailable.
    static Cluster Loaded(Cluster cluster)
    {
        _ = cluster.View;
        return cluster;
    }
}

partial class NewClusterCommand
{
    protected override object Run()
    {
        if (Name.Length > MaxNetBiosNameLength)
        {
            Name = Name[..MaxNetBiosNameLength];
            WriteWarning(
                $"The cluster is named '{Name}', because a NetBIOS name has at most {MaxNetBiosNameLength} characters."
            );
        }

        var isDistributed = ManagementPointNetworkType == AdminAccessPointResType.Distributed;
        var hasAddress = AdministrativeAccessPoint != AdminAccessPoint.None && !isDistributed;
        if (!hasAddress && StaticAddress != null)
            WriteWarning(
                "-StaticAddress is not used, because this kind of cluster has no address of its own."
            );
        var addresses = (StaticAddress ?? []).Select(ParseAddress).ToList();
        if (addresses is [{ Type: not "IP Address" }, ..])
            throw Invalid("The first address of a cluster must be an IPv4 address.");

        if (HasLab(Name))
            throw new ClusterCmdletException(
                ERROR_ALREADY_EXISTS,
                $"The cluster '{Name}' already exists in {LabFolder(Name)}. Start it with Start-Cluster {Name}. You can then delete it with Remove-Cluster."
            );
        if (
            !Force
            && ClusterProgram.Run(["lab", "list"]).AsArray().Count > 0
            && !ShouldContinue(
                $"Another lab is running. From now on, commands that have no cluster of their own will go to '{Name}'. Continue?",
                "New-Cluster"
            )
        )
            return null;

        var nodes = Array.ConvertAll(Node ?? [ThisNode], Connection.HostName);
        var cluster = StartFromDocument(Describe(nodes, hasAddress ? addresses : []));
        UpdateSystemDrive(cluster.Connection, nodes);

        var group = cluster.CoreGroup;
        var disks = NoStorage ? [] : AvailableDisks(cluster).ConvertAll(AddDisk);
        if (AdministrativeAccessPoint is { } accessPoint)
            cluster.Connection.SetValue("", "AdminAccessPoint", (uint)accessPoint);
        if (!hasAddress)
            ReplaceAccessPoint(
                group,
                isDistributed && AdministrativeAccessPoint != AdminAccessPoint.None
            );

        try
        {
            Apply(group, "online", null);
        }
        catch (ClusterCmdletException error)
        {
            WriteWarning(
                $"The cluster is running, but some of its addresses are unavailable. {error.Message}"
            );
        }

        // Windows chooses the smallest disk. A lab's disks all have the same size.
        if (Node?.Length > 1 && disks.Count > 0)
            UseWitness(cluster, disks[^1], "NodeAndDiskMajority");
        return cluster;
    }

    Cluster StartFromDocument(object document)
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, System.Text.Json.JsonSerializer.Serialize(document));
            return StartLab(Name, [file]);
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// The configuration document of the new cluster. Windows reads the subnets from the servers'
    /// adapters; here they are inferred from the addresses, and the nodes are divided among them in
    /// order. Nobody chose these subnets, so an address outside them still works.
    object Describe(
        string[] nodes,
        List<(string Type, Dictionary<string, object> Parameters)> addresses
    )
    {
        var subnets = new List<IPNetwork>();
        var resources = new List<object>();
        foreach (var (type, parameters) in addresses)
        {
            var address = IPAddress.Parse((string)parameters["Address"]);
            if (type == "IP Address" && !IPAddress.IsLoopback(address))
            {
                parameters.TryAdd("SubnetMask", "255.255.255.0");
                var subnet = InferSubnet(
                    address,
                    IPAddress.Parse((string)parameters["SubnetMask"])
                );
                if (!subnets.Exists(it => it.Contains(address) || subnet.Contains(it.BaseAddress)))
                    subnets.Add(subnet);
            }
            else if (type == "IP Address")
                parameters.TryAdd("SubnetMask", "255.0.0.0");

            var name =
                resources.Count == 0 ? "Cluster IP Address" : $"Cluster IP Address {address}";
            resources.Add(
                new
                {
                    name,
                    type,
                    parameters,
                }
            );
        }

        var networks = new List<object>();
        foreach (var (index, subnet) in subnets.Index())
        {
            // With fewer nodes than subnets, a node is in several of them.
            var first = (index * nodes.Length + subnets.Count - 1) / subnets.Count;
            var end = ((index + 1) * nodes.Length + subnets.Count - 1) / subnets.Count;
            var members = first < end ? nodes[first..end] : [nodes[end - 1]];
            networks.Add(
                new
                {
                    name = $"Cluster Network {index + 1}",
                    subnet = subnet.ToString(),
                    nodes = members.Length < nodes.Length ? members : null,
                }
            );
            if (subnets.Count > 1)
                WriteWarning(
                    $"The subnet {subnet} is assumed to contain {string.Join(", ", members)}. To choose the subnets, use 'cluster up FILE'."
                );
        }

        return new
        {
            cluster = new { timing = "real", strict_subnets = false },
            nodes = nodes.Select(name => new { name }),
            networks,
            groups = new[] { new { name = "Cluster Group", resources } },
        };
    }

    /// The subnet of an IPv4 address. A mask that leaves no room for nodes counts as /24.
    static IPNetwork InferSubnet(IPAddress address, IPAddress mask)
    {
        var length = mask.GetAddressBytes().Sum(octet => byte.PopCount(octet));
        if (length is < 8 or > 28)
            return InferSubnet(address, IPAddress.Parse("255.255.255.0"));

        var octets = address.GetAddressBytes().Zip(mask.GetAddressBytes(), (a, b) => (byte)(a & b));
        return new IPNetwork(new IPAddress(octets.ToArray()), length);
    }

    /// Deletes the name and address with which a lab starts.
    void ReplaceAccessPoint(ClusterGroup group, bool addsDistributedName)
    {
        Apply(group, "offline", null);
        group.Connection.Send("DELETE", "/registry?value=ClusterNameResource");
        group.Open<ClusterResource>("Cluster Name").Send("DELETE");
        group.Open<ClusterResource>("Cluster IP Address").Send("DELETE");
        if (!addsDistributedName)
            return;

        var name = AddResource(
            group,
            "Cluster Name",
            "Distributed Network Name",
            new { DnsName = Name }
        );
        group.Connection.SetValue("", "ClusterNameResource", name.Id);
    }
}

partial class RemoveClusterCommand
{
    protected override object Run()
    {
        if (Api.Lab == null)
            throw new ClusterCmdletException(
                ERROR_NOT_SUPPORTED,
                "Only a lab can be removed. For a multi-machine cluster, stop the nodes and delete their folders."
            );

        var name = ClusterCmdletException.OrDefault(() => Target.Name) ?? Api.Url;
        if (!ShouldProcess(name))
            return null;
        if (
            !Force
            && !ShouldContinue(
                $"Are you sure that you want to stop '{name}' and delete its configuration?",
                "Remove-Cluster"
            )
        )
            return null;

        // Given the name, `down` refuses to delete a lab that merely has a role of that name.
        var result = ClusterProgram.Run([
            "--cluster=" + (ClusterName ?? Api.Url),
            "down",
            "--delete",
            "--keep-disks",
        ]);
        foreach (var disk in result["KeptDisks"].AsArray())
            WriteWarning($"The disk {disk} holds files, so it was kept.");
        Interlocked.Increment(ref Connection.Changes);
        Connection.ForgetDiscoveries();
        UpdateSystemDrive();
        return null;
    }
}

partial class StartClusterCommand
{
    protected override object Run()
    {
        Connection.ForgetDiscoveries();
        var running = ClusterCmdletException.OrDefault(() => Connection.Find(Name));
        // A stopped lab takes precedence over another lab's node or role of the same name.
        bool HasName(JsonNode lab) =>
            (string)lab["Url"] == running.Url && Matches(Name, (string)lab["Name"]);
        if (
            Name != null
            && HasLab(Name)
            && running?.Lab != null
            && !ClusterProgram.Run(["lab", "list"]).AsArray().Any(HasName)
        )
            running = null;

        if (running == null && Name != null)
        {
            if (!HasLab(Name))
                return Connect(Name);
            if (Wait != null)
                WriteWarning(
                    "-Wait cannot shorten the start of a stopped lab. The cmdlet returns when the nodes are up."
                );
            var cluster = StartLab(Name, []);
            UpdateSystemDrive();
            return cluster;
        }

        ClusterProgram.Run(["start", .. LabOption(running)], folder: Connection.ProjectFolder);
        if (Wait != 0)
        {
            List<ClusterNode> nodes = [];
            WaitUntil(
                "the cluster has quorum",
                Wait,
                () => (nodes = Connect(Name).All<ClusterNode>()) != null
            );
            foreach (var node in nodes)
                WaitUntilUp(() => node.Connection, node.Name, Wait);
        }
        return Connect(Name);
    }
}

partial class StopClusterCommand
{
    protected override object Run()
    {
        var seconds = Math.Min(Wait ?? int.MaxValue, Connection.MaxWaitSeconds);
        return Confirmed(Target, Force) ? Target.Send("POST", $"/stop?wait={seconds}") : null;
    }
}

partial class UpdateClusterFunctionalLevelCommand
{
    protected override object Run()
    {
        if (!Confirmed(Target, Force))
            return null;

        Target.Send("POST", "/functional-level");
        return Target;
    }
}

/// `cluster validate`. Nodes that are in no cluster yet are validated as the cluster that
/// New-Cluster would make of them.
partial class TestClusterCommand
{
    protected override object Run()
    {
        if (List && (ReportName ?? ClusterName ?? Input ?? Node) != null)
            throw Invalid(
                "-List shows the tests of every cluster. It can be combined only with -Include and -Ignore."
            );
        if (!List && !ShouldProcess(ClusterName ?? "cluster"))
            return null;

        var nodes = Node?.Select(Connection.HostName).ToArray();
        Cluster live = null;
        if (!List)
        {
            var usesTarget = nodes == null || Input != null || ClusterName != null;
            live = usesTarget ? Target : ClusterCmdletException.OrDefault(() => Connect(nodes[0]));
        }

        var members = live?.All<ClusterNode>().ConvertAll(node => node.Name) ?? [];
        var planned = members
            .Union(nodes ?? (List ? ["n1"] : []), StringComparer.OrdinalIgnoreCase)
            .ToList();
        if (nodes != null && members.Except(nodes, StringComparer.OrdinalIgnoreCase).Any())
            WriteWarning(
                $"A cluster is validated as a whole, so all of {string.Join(", ", planned)} are."
            );
        if (live != null && planned.Count == members.Count)
            return Validate("--cluster=" + live.Connection.Url);

        var file = Path.Combine(ReportFolder, $"{Guid.NewGuid()}.json");
        File.WriteAllText(
            file,
            JsonSerializer.Serialize(new { nodes = planned.Select(name => new { name }) })
        );
        if (!List)
            WriteVerbose(
                $"{string.Join(", ", planned)} are not a cluster yet, so a new cluster of these nodes is validated."
            );

        try
        {
            return Validate(file);
        }
        finally
        {
            File.Delete(file);
        }
    }

    object Validate(string source)
    {
        var page =
            ReportName == null
                ? Path.Combine(
                    ReportFolder,
                    $"Validation Report {DateTime.Now:yyyy.MM.dd 'At' HH.mm.ss}.htm"
                )
                : LocalPath(Regex.Replace(ReportName, @"\.html?$", "") + ".htm");

        string[] selection =
        [
            .. (Include ?? []).Select(it => "--include=" + it),
            .. (Ignore ?? []).Select(it => "--ignore=" + it),
        ];
        var (_, output, errors) = ClusterProgram.Output([
            "validate",
            source,
            .. selection,
            .. List ? [] : new[] { "--html=" + page },
        ]);
        if (output.Length == 0)
            throw Invalid(errors);

        var tests = JsonNode.Parse(output)["Tests"].AsArray();
        if (List)
            return tests.Select(test => new ClusterTestInfo(
                (string)test["Category"],
                (string)test["Name"]
            ));

        foreach (var line in errors.Split('\n', StringSplitOptions.RemoveEmptyEntries))
            WriteWarning(line);
        foreach (var test in tests)
        {
            foreach (var finding in test["Findings"].AsArray())
            {
                if ((string)finding["Outcome"] is "Warning" or "Failed")
                    WriteWarning(
                        $"{test["Category"]} - {test["Name"]}: {finding["Outcome"]}: {finding["Text"]}"
                    );
            }
        }

        return Item(page);
    }
}

partial class GetClusterLogCommand
{
    const string TimeFormat = "yyyy'/'MM'/'dd-HH':'mm':'ss";

    protected override object Run()
    {
        var folder = Destination == null ? ReportFolder : LocalPath(Destination);
        return Each<ClusterNode>(
            Node ?? (Input is ClusterNode ? null : ["*"]),
            node =>
            {
                var file = (string)
                    Api.Run([
                        "log",
                        "--node=" + node,
                        "--destination=" + folder,
                        .. TimeSpan == null ? [] : new[] { $"--span={TimeSpan}" },
                    ])[0]["File"];

                var text = File.ReadAllText(file);
                if (UseLocalTime)
                    text = Regex.Replace(
                        text,
                        @"(?m)(?<=^\w+\.\w+::)[\d/]{10}-[\d:]{8}",
                        ToLocalTime
                    );
                File.WriteAllText(file, Header(node) + text);
                return Item(file);
            }
        );
    }

    /// What guides and parsers look for at the top of the file.
    string Header(ClusterNode node)
    {
        var offset = TimeZoneInfo.Local.GetUtcOffset(DateTime.Now).Negate();
        var timeZone = UseLocalTime ? "local time" : "Coordinated Universal Time (UTC)";
        var now = UseLocalTime ? DateTime.Now : DateTime.UtcNow;

        return $"""
            [=== Cluster ===]
            UTC = localtime + time zone offset; with daylight savings, the time zone offset of this machine is {offset.TotalMinutes} minutes, or {offset.Hours} hours
            The logs were generated using {timeZone}
            The current time is {now.ToString(TimeFormat, Invariant)}
            Current node: name ({node}) id ({node.Id})

            [=== Cluster Logs ===]

            """;
    }

    static string ToLocalTime(Match utc) =>
        DateTime
            .ParseExact(utc.Value, TimeFormat, Invariant)
            .ToLocalTime()
            .ToString(TimeFormat, Invariant);

    static IFormatProvider Invariant => System.Globalization.CultureInfo.InvariantCulture;
}

partial class SetClusterLogCommand
{
    protected override object Run()
    {
        var values = new Dictionary<string, int?>
        {
            ["ClusterLogSize"] = Size,
            ["ClusterLogLevel"] = Level,
        };
        var properties = values.Where(it => it.Value != null).ToDictionary();

        Target.Send("PATCH", "", new { Properties = properties });
        return Target;
    }
}

// Access: the owner's token, and the read-only tokens by their names

partial class GetClusterAccessCommand
{
    protected override object Run() =>
        Api.Run("token", "list")
            .AsArray()
            .Select(name => new ClusterAccessRule((string)name, "Allow", "Read"))
            .Prepend(new("Owner", "Allow", "Full"))
            .Where(rule => MatchesAny(User, rule.IdentityReference));
}

partial class GrantClusterAccessCommand
{
    protected override object Run()
    {
        if (Full == ReadOnly)
            throw Invalid("Specify either -Full or -ReadOnly.");

        if (ReadOnly)
            return User.Select(name => new ClusterAccessRule(
                name,
                "Allow",
                "Read",
                (string)Api.Run("token", "create", "--read-only", "--", name)["Token"]
            ));

        WriteWarning(
            $"Nothing was granted: '{Target}' has no user accounts. Every session of its owner has full access."
        );
        return null;
    }
}

partial class RemoveClusterAccessCommand
{
    protected override object Run()
    {
        if (User == null)
            throw Invalid("Name the token with -User.");

        foreach (var name in User)
            Api.Run("token", "revoke", "--", name);
        return null;
    }
}

// Quorum

partial class GetClusterQuorumCommand
{
    protected override object Run() => Quorum();
}

partial class SetClusterQuorumCommand
{
    protected override object Run()
    {
        bool[] choices =
        [
            NoWitness,
            CloudWitness,
            DiskOnly != null,
            DiskWitness != null,
            FileShareWitness != null,
        ];
        if (choices.Count(isGiven => isGiven) != 1)
            throw Invalid(
                "Specify one of -NoWitness, -DiskWitness, -FileShareWitness, -CloudWitness or -DiskOnly."
            );
        if (!CloudWitness && (AccountName ?? AccessKey ?? Endpoint) != null)
            throw Invalid("-AccountName, -AccessKey and -Endpoint require -CloudWitness.");

        var account = new
        {
            AccountName,
            AccessKey,
            Endpoint,
        };
        if (FileShareWitness != null)
            SetQuorum(Target, "/quorum", new { SharePath = FileShareWitness });
        else if (CloudWitness)
            SetQuorum(Target, "/quorum/cloud-witness", account);
        else if (DiskOnly != null)
            UseWitness(Target, Target.Open<ClusterResource>(DiskOnly), "DiskOnly");
        else if (DiskWitness != null)
            UseWitness(Target, Target.Open<ClusterResource>(DiskWitness), "NodeAndDiskMajority");
        else
            UseWitness(Target, null, "NodeMajority");
        return Quorum();
    }
}

// Nodes

partial class GetClusterNodeCommand
{
    protected override object Run() => Find<ClusterNode>(Name);
}

partial class RemoveClusterNodeCommand
{
    protected override object Run() =>
        Each<ClusterNode>(
            OrThisNode(Name),
            it =>
            {
                if (!Confirmed(it, Force))
                    return null;

                ClusterCmdletException.WhenFenced(() => it.Send("DELETE", ""));
                // Outside a lab, the node that responds may be the one that leaves.
                ClusterCmdletException.OrDefault(() => Settle(it, Wait));
                return null;
            }
        );
}

/// `Get-ClusterNode | Resume-ClusterNode` resumes and returns the nodes that are paused.
partial class ResumeClusterNodeCommand
{
    protected override object Run() =>
        Each<ClusterNode>(
            OrThisNode(Name),
            it =>
                Input is ClusterNode && it.State == ClusterNodeState.Up
                    ? null
                    : Apply(it, "resume", 0, new { Failback = $"{Failback}" })
        );
}

partial class ClearClusterNodeCommand
{
    protected override object Run()
    {
        foreach (var name in (OrThisNode(Name) ?? [$"{Input}"]).Select(Connection.HostName))
        {
            var cluster =
                Input != null || ClusterName != null
                    ? Target
                    : ClusterCmdletException.OrDefault(() =>
                        ClusterObject.ClusterAt(Connection.Find(null))
                    );
            if (cluster?.Connection.IsLab == false)
                throw new ClusterCmdletException(
                    ERROR_NOT_SUPPORTED,
                    $"Evict '{name}', and delete its folder on its machine."
                );
            if (cluster?.All<ClusterNode>().Exists(it => it.Equals(name)) == true)
                throw new ClusterCmdletException(
                    ERROR_NOT_SUPPORTED,
                    $"'{name}' is still a member. Evict it with Remove-ClusterNode."
                );

            WriteVerbose($"'{name}' is not in a cluster, so there is nothing to clear.");
        }
        return null;
    }
}

partial class AddClusterNodeCommand
{
    protected override object Run()
    {
        if (Api.Lab == null)
            throw new ClusterCmdletException(
                ERROR_NOT_SUPPORTED,
                "To add a machine, run `cluster node token` here, then `cluster node join` on that machine."
            );

        var hasAddedNode = false;
        foreach (var name in (Name ?? [ThisNode]).Select(Connection.HostName))
            Attempt(() =>
            {
                // A server has no addresses here, so a new one is put into the last subnet.
                var lab = Api.Lab;
                var isFormerNode =
                    lab["EvictedNodes"]
                        ?.AsArray()
                        .Any(it => name.Equals((string)it, StringComparison.OrdinalIgnoreCase))
                    == true;
                int[] subnets =
                    !isFormerNode && lab["Subnets"]?.AsArray() is [.., var last] ? [(int)last] : [];
                Api.Send("POST", "/lab/nodes", new { Name = name, Subnets = subnets });
                WaitUntilUp(() => Api, name, null);
                UpdateSystemDrive(Api, name);
                hasAddedNode = true;
                return Target.Open<ClusterNode>(name);
            });

        if (hasAddedNode && !NoStorage)
        {
            foreach (var disk in AvailableDisks(Target))
                AddDisk(disk);
        }
        return null;
    }
}

partial class SuspendClusterNodeCommand
{
    protected override object Run()
    {
        var drains = Drain || ForceDrain;
        if (!drains && TargetNode != null)
            throw Invalid("-TargetNode requires -Drain.");
        if (!drains && Wait)
            WriteVerbose("-Wait is not needed: without -Drain a node is paused at once.");
        if (RetryDrainOnFailure)
            WriteWarning("-RetryDrainOnFailure has no effect. If the drain fails, start it again.");

        return Each<ClusterNode>(
            OrThisNode(Name),
            it =>
            {
                if (!Confirmed(it))
                    return null;

                Apply(
                    it,
                    "pause",
                    Wait ? null : 0,
                    new
                    {
                        Drain = drains,
                        ForceDrain = (bool)ForceDrain,
                        Target = TargetNode?.Split('.')[0],
                    }
                );

                if (Wait && drains && it.DrainStatus == ClusterNodeDrainStatus.Failed)
                    throw new ClusterCmdletException(
                        ERROR_HOST_NODE_NOT_AVAILABLE,
                        $"'{it}' is paused, but not all roles could be moved off it. Run `cluster events` for details."
                    );
                return it;
            }
        );
    }
}

partial class StopClusterNodeCommand
{
    /// For Stop-Service and Restart-Computer, which stop a node even if quorum is then lost.
    [Parameter(DontShow = true)]
    public SwitchParameter Unconditional { get; set; }

    protected override object Run()
    {
        try
        {
            _ = Target.View;
        }
        catch (ClusterCmdletException error)
            when (error.ErrorCode == ERROR_SHARING_PAUSED && Api.IsLab)
        {
            // Without quorum a node cannot be looked up, but its service can be stopped, as before
            // forcing quorum.
            foreach (var name in (OrThisNode(Name) ?? [$"{Input}"]).Select(Connection.HostName))
            {
                if (ShouldProcess(name))
                    Api.Send("POST", $"/lab/nodes/{Connection.Escape(name)}/stop");
            }
            return null;
        }

        return Each<ClusterNode>(
            OrThisNode(Name),
            it =>
            {
                if (!Confirmed(it))
                    return null;

                it.Send("POST", "/stop", new { KeepQuorum = !Unconditional });
                // Outside a lab, the node that responds may be the one that stops.
                var query = $"node={Connection.Escape(it.Name)}&state=Down";
                ClusterCmdletException.OrDefault(() =>
                    Settle(it.Connection, query, Wait ?? Connection.MaxWaitSeconds)
                );
                return it;
            }
        );
    }
}

/// Uses names instead of node objects, because no node may be running to answer a lookup. Starts
/// all nodes before waiting for any of them.
partial class StartClusterNodeCommand
{
    protected override object Run()
    {
        var names = (
            Input is ClusterNode piped && Name == null ? [piped.Name] : OrThisNode(Name)
        ).Select(Connection.HostName);
        var cluster =
            Input != null || ClusterName != null
                ? Api
                : ClusterCmdletException.OrDefault(() => Connection.Find(null));
        (bool IsGiven, string Name)[] options =
        [
            (ForceQuorum, "--force-quorum"),
            (PreventQuorum, "--prevent-quorum"),
            (ClearQuarantine, "--clear-quarantine"),
        ];

        foreach (var name in names)
            Attempt(() =>
            {
                var evicted = cluster?.Lab?["EvictedNodes"]?.AsArray() ?? [];
                if (evicted.Any(it => name.Equals((string)it, StringComparison.OrdinalIgnoreCase)))
                    throw new ClusterCmdletException(
                        ERROR_INVALID_STATE,
                        $"{name} was evicted. Run Add-ClusterNode {name} to add it again."
                    );

                var given = options.Where(it => it.IsGiven).Select(it => it.Name);
                ClusterProgram.Run(
                    ["node", "start", .. LabOption(cluster), .. given, "--", name],
                    folder: Connection.ProjectFolder
                );
                started.Add((cluster?.Url, name));
                return null;
            });
        return null;
    }

    readonly List<(string Url, string Name)> started = [];

    protected override void EndProcessing()
    {
        foreach (var node in started)
            Attempt(() =>
            {
                ClusterNode Open() => Connect(node.Url).Open<ClusterNode>(node.Name);
                Interlocked.Increment(ref Connection.Changes);
                WaitUntilUp(() => Connect(node.Url).Connection, node.Name, Wait);
                return ClusterCmdletException.OrDefault(Open);
            });
    }
}

// Groups

/// Lists leave out the groups of shared volumes, so that scripts do not take them for roles.
partial class GetClusterGroupCommand
{
    protected override object Run() =>
        Find<ClusterGroup>(Name)
            .FindAll(it =>
                Input is ClusterResource or ClusterGroup
                || Name?.Any(it.Equals) == true
                || (GroupType)(uint)it.LastView["GroupType"] != GroupType.ClusterSharedVolume
            );
}

partial class AddClusterGroupCommand
{
    protected override object Run() =>
        Name.Select(name =>
        {
            // The new role is online. Unlike a request to start it, this works on a paused node.
            var group = AddGroup(name, GroupType);
            group.Send("PATCH", "", new { Properties = new { PersistentState = 1 } });
            return group;
        });
}

partial class StartClusterGroupCommand
{
    protected override object Run() =>
        Each<ClusterGroup>(
            Name,
            it => Apply(it, "online", Wait, new { IgnoreLocked = (bool)IgnoreLocked })
        );
}

partial class StopClusterGroupCommand
{
    protected override object Run() =>
        Each<ClusterGroup>(
            Name,
            it => Apply(it, "offline", Wait, new { IgnoreLocked = (bool)IgnoreLocked })
        );
}

partial class MoveClusterGroupCommand
{
    protected override object Run() =>
        Each<ClusterGroup>(
            Name,
            it =>
                Apply(
                    it,
                    "move",
                    Wait,
                    new { Node = Node?.Split('.')[0], IgnoreLocked = (bool)IgnoreLocked }
                )
        );
}

partial class RemoveClusterGroupCommand
{
    protected override object Run() =>
        Each<ClusterGroup>(
            Name,
            it =>
            {
                if (!Confirmed(it, Force))
                    return null;

                it.Send("DELETE", RemoveResources ? "?force=true" : "");
                Settle(it, null);
                return null;
            }
        );
}

partial class AddClusterServerRoleCommand
{
    protected override object Run() =>
        AddRole(Name, GroupType.Unknown, StaticAddress, Storage, null, Wait, null);
}

partial class AddClusterGenericApplicationRoleCommand
{
    protected override object Run() =>
        AddRole(
            Name,
            GroupType.GenericApplication,
            StaticAddress,
            Storage,
            CheckpointKey,
            Wait,
            group =>
                AddResource(
                    group,
                    MainName(
                        group,
                        $"{Path.GetFileNameWithoutExtension(CommandLine.Split(' ')[0])} Application"
                    ),
                    "Generic Application",
                    new { CommandLine = $"{CommandLine} {Parameters}".Trim() }
                )
        );
}

partial class AddClusterGenericScriptRoleCommand
{
    protected override object Run() =>
        AddRole(
            Name,
            GroupType.GenericScript,
            StaticAddress,
            Storage,
            null,
            Wait,
            group =>
                AddResource(
                    group,
                    MainName(group, $"{Path.GetFileNameWithoutExtension(ScriptFilePath)} Script"),
                    "Generic Script",
                    new { ScriptFilepath = ScriptFilePath }
                )
        );
}

partial class AddClusterGenericServiceRoleCommand
{
    protected override object Run() =>
        AddRole(
            Name,
            GroupType.GenericService,
            StaticAddress,
            Storage,
            CheckpointKey,
            Wait,
            group =>
                AddResource(
                    group,
                    MainName(group, ServiceName),
                    "Generic Service",
                    new { ServiceName }
                )
        );
}

partial class AddClusterFileServerRoleCommand
{
    protected override object Run() =>
        AddRole(
            Name,
            GroupType.FileServer,
            StaticAddress,
            Storage,
            null,
            Wait,
            group => AddResource(group, $"File Server ({group})", "File Server")
        );
}

// Resources

/// Lists leave out shared volumes, as on Windows.
partial class GetClusterResourceCommand
{
    protected override object Run() =>
        Find<ClusterResource>(Name)
            .FindAll(it =>
                Input is ClusterResource or ClusterGroup
                || Name?.Any(it.Equals) == true
                || it.LastView["SharedVolume"] == null
            );
}

partial class AddClusterResourceCommand
{
    protected override object Run() =>
        Each<ClusterGroup>(
            Group,
            group => AddResource(group, Name, ResourceType, separateMonitor: SeparateMonitor)
        );
}

partial class StartClusterResourceCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Name,
            it => Apply(it, "online", Wait, new { IgnoreLocked = (bool)IgnoreLocked })
        );
}

partial class StopClusterResourceCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Name,
            it => Apply(it, "offline", Wait, new { IgnoreLocked = (bool)IgnoreLocked })
        );
}

partial class TestClusterResourceFailureCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Name,
            it =>
            {
                Apply(it, "fail", 0);
                // The resource is Failed only after Terminate, which may hang.
                WaitUntil(
                    $"'{it}' has failed",
                    10,
                    () => it.State != ClusterResourceState.OfflinePending
                );
                return it;
            }
        );
}

partial class MoveClusterResourceCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Name,
            it =>
            {
                var group = it.Open<ClusterGroup>(
                    Group ?? throw Invalid("Name the group with -Group.")
                );
                if (it.State == ClusterResourceState.Online)
                {
                    BringStorageTo(group, it);
                    if (group.GroupType == GroupType.AvailableStorage)
                        Apply(group, "move", null, new { Node = it.OwnerNode.Name });
                }

                return Apply(it, "group", 0, new { Group = group.Id });
            }
        );
}

partial class UpdateClusterNetworkNameResourceCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Name,
            it =>
                it.ResourceType.Name.EndsWith("Network Name")
                && it.State == ClusterResourceState.Online
                    ? it
                    : throw new ClusterCmdletException(
                        ERROR_INVALID_STATE,
                        $"'{it}' is not a network name that is online."
                    )
        );
}

/// Scripts rely on it to take the resource offline and remove the dependencies on it; the API
/// refuses a resource with either.
partial class RemoveClusterResourceCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Name,
            it =>
            {
                if (!Confirmed(it, Force))
                    return null;
                // The API refuses to delete a core resource, so leave its state and dependents
                // alone.
                if (it.IsCoreResource)
                    return it.Send("DELETE");

                Apply(it, "offline", null, new { Temporary = true });
                var dependents = it.All<ClusterResource>()
                    .Where(other =>
                        other.LastView["DependsOn"].AsArray().Any(name => it.Equals((string)name))
                    );
                foreach (var dependent in dependents)
                    dependent.Send("DELETE", "/dependencies/" + it.Id);
                return it.Send("DELETE");
            }
        );
}

partial class GetClusterResourceDependencyCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Resource,
            it =>
            {
                var expression = (string)it.View["DependencyExpression"];
                if (Guid)
                {
                    foreach (var name in it.View["DependsOn"].AsArray())
                    {
                        var id = it.Open<ClusterResource>(name).Id;
                        expression = expression.Replace($"[{name}]", $"[{id}]");
                    }
                }
                return new ClusterResourceDependency(it, expression);
            }
        );
}

partial class SetClusterResourceDependencyCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Resource,
            it =>
            {
                it.Send("PUT", "/dependencies", new { Expression = Dependency ?? "" });
                return it;
            }
        );
}

partial class AddClusterResourceDependencyCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Resource,
            it =>
            {
                it.Send("POST", "/dependencies/" + Connection.Escape(Provider));
                return it;
            }
        );
}

partial class RemoveClusterResourceDependencyCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Resource,
            it =>
            {
                if (!Confirmed(it))
                    return null;

                it.Send("DELETE", "/dependencies/" + Connection.Escape(Provider));
                return it;
            }
        );
}

partial class GetClusterCheckpointCommand
{
    protected override object Run() => Checkpoints(ResourceName, CheckpointName);
}

partial class AddClusterCheckpointCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            ResourceName,
            it =>
            {
                if (RegistryCheckpoint == null)
                    throw Invalid("Name the key with -RegistryCheckpoint.");

                it.Send("POST", "/checkpoints", new { Key = RegistryCheckpoint });
                return new ClusterRegistryCheckpoint(it, RegistryCheckpoint);
            }
        );
}

partial class RemoveClusterCheckpointCommand
{
    protected override object Run()
    {
        var hasName = (ResourceName ?? CheckpointName) != null;
        if (Input is ClusterRegistryCheckpoint piped && !hasName)
            return Remove(piped.Resource, piped.Name);
        if (Input is not ClusterResource && !hasName)
            throw Invalid("Specify -ResourceName or -CheckpointName, or pipe a resource in.");

        var checkpoints = Checkpoints([ResourceName], CheckpointName);
        if (checkpoints.Count == 0 && CheckpointName != null)
            throw NotFound($"The checkpoint '{CheckpointName}' was not found.");

        foreach (var checkpoint in checkpoints)
            Attempt(() => Remove(checkpoint.Resource, checkpoint.Name));
        return null;
    }

    JsonNode Remove(ClusterResource it, string key) =>
        Confirmed(it, Force) ? it.Send("DELETE", "/checkpoints", new { Key = key }) : null;
}

// Owners and parameters

partial class GetClusterOwnerNodeCommand
{
    protected override object Run()
    {
        if (new[] { Resource, Group, ResourceType }.Count(name => name != null) > 1)
            throw Invalid("Specify one of -Resource, -Group or -ResourceType.");

        if (Group != null || (Input is ClusterGroup && Resource == null))
            return Each<ClusterGroup>(Group, it => Owners(it, "PreferredOwners"));
        if (ResourceType != null || (Input is ClusterResourceType && Resource == null))
            return Each<ClusterResourceType>(
                ResourceType,
                it => new ClusterOwnerNodeList(it, it.All<ClusterNode>())
            );
        return Each<ClusterResource>(Resource, it => Owners(it, "PossibleOwners"));
    }

    static ClusterOwnerNodeList Owners(ClusterObject it, string member) =>
        new(it, [.. it.View[member].AsArray().Select(it.Open<ClusterNode>)]);
}

partial class SetClusterOwnerNodeCommand
{
    protected override object Run()
    {
        if (Resource != null && Group != null)
            throw Invalid("Specify either -Resource or -Group.");

        var owners = Owners
            .Where(name => name != "")
            .Select(name => Target.Open<ClusterNode>(Connection.HostName(name)).Name)
            .ToList();
        if (Group != null || (Input is ClusterGroup && Resource == null))
            return Each<ClusterGroup>(Group, it => it.Send("PUT", "/owners", owners));

        return Each<ClusterResource>(
            Resource,
            it =>
            {
                var present = it.View["PossibleOwners"]
                    .AsArray()
                    .Select(name => (string)name)
                    .ToList();
                foreach (var name in owners.Except(present))
                    it.Send("PUT", "/owners/" + Connection.Escape(name));
                foreach (var name in present.Except(owners))
                    it.Send("DELETE", "/owners/" + Connection.Escape(name));
                return null;
            }
        );
    }
}

partial class GetClusterParameterCommand
{
    protected override object Run()
    {
        var cluster = Target;
        var owner = Input as ClusterObject ?? cluster;
        var all = owner.GetPrivateProperties();

        // Scripts written for Windows parse the signature as hexadecimal text.
        if (all.Find(it => it.Name == "DiskSignature") is { Value: uint number } signature)
            signature.Value = $"0x{number:X}";

        foreach (var name in Name ?? [])
            Attempt(() =>
            {
                var found = all.FindAll(it => Matches(name, it.Name));
                if (found.Count == 0 && !name.Contains('*'))
                    throw NotFound($"'{owner}' has no parameter '{name}'.");
                return found;
            });
        return Name == null ? all : null;
    }
}

/// The parameters of one object are set together at the end, because its library checks them
/// together.
partial class SetClusterParameterCommand
{
    readonly List<ClusterParameter> changes = [];

    protected override object Run()
    {
        var hasValue =
            Value != null || Multiple?.Values.Cast<object>().Any(it => it != null) == true;
        if (Delete && (Create || hasValue))
            throw Invalid("-Delete cannot be combined with -Create or a value.");
        if (Name != null && !Delete && !MyInvocation.BoundParameters.ContainsKey("Value"))
            throw Invalid("Give -Value or -Delete.");

        var cluster = Target;
        var values = Multiple ?? (Name == null ? [] : new Hashtable { [Name] = Value });
        if ((Input is ClusterParameter) == (values.Count > 0))
            throw Invalid("Specify -Name or -Multiple, or pipe parameters in.");

        if (Input is ClusterParameter piped)
            changes.Add(piped);
        changes.AddRange(
            values
                .Cast<DictionaryEntry>()
                .Select(it => new ClusterParameter(
                    Input as ClusterObject ?? cluster,
                    $"{it.Key}",
                    it.Value
                ))
        );
        return null;
    }

    protected override void EndProcessing()
    {
        foreach (var batch in changes.GroupBy(it => it.ClusterObject))
            Attempt(() => SetParameters(batch.Key, batch));
    }

    object SetParameters(ClusterObject owner, IEnumerable<ClusterParameter> parameters)
    {
        var known = owner
            .GetPrivateProperties()
            .Select(it => it.Name)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);

        var body = new Dictionary<string, object>();
        foreach (var it in parameters)
        {
            body[it.Name] = Delete ? null : ClusterParameter.ToJson(it.Value);
            if (known.Contains(it.Name))
                continue;

            if (!Create)
                throw NotFound(
                    $"'{owner}' has no parameter '{it.Name}'.{(Delete ? "" : " -Create adds it.")}"
                );
            if (body[it.Name] == null)
                throw Invalid($"'{it.Name}' cannot be created without a value.");
            if (body[it.Name] is byte[])
                throw Invalid(
                    $"To create a binary parameter, run `cluster resource params NAME {it.Name}:BINARY=...`."
                );
        }

        if (owner.Send("PATCH", "/parameters", body)["Note"] is { } note)
            WriteWarning((string)note);
        return null;
    }
}

// Types, networks and storage

partial class GetClusterResourceTypeCommand
{
    protected override object Run() => Find<ClusterResourceType>(Name);
}

partial class RemoveClusterResourceTypeCommand
{
    protected override object Run() =>
        Each<ClusterResourceType>(Name, it => Confirmed(it) ? it.Send("DELETE") : null);
}

partial class AddClusterResourceTypeCommand
{
    protected override object Run()
    {
        // Any other name is looked up by the nodes.
        var library =
            Dll.StartsWith("./") || Dll.StartsWith("../") || Dll.StartsWith('~')
                ? LocalPath(Dll)
                : Dll;
        Api.Send(
            "POST",
            "/resource-types/" + Connection.Escape(Name),
            new { DllName = library, DisplayName }
        );
        return Target.Open<ClusterResourceType>(Name);
    }
}

partial class GetClusterNetworkCommand
{
    protected override object Run() => Find<ClusterNetwork>(Name);
}

partial class GetClusterNetworkInterfaceCommand
{
    protected override object Run() =>
        Find<ClusterNetworkInterface>(Name)
            .Where(it =>
                MatchesAny(Node, it.LastView["Node"]) && MatchesAny(Network, it.LastView["Network"])
            );
}

partial class GetClusterAvailableDiskCommand
{
    protected override object Run() =>
        AvailableDisks(Target)
            .Where(it => Disk == null || $"{Disk.Properties["Number"]?.Value}" == $"{it.Number}");
}

partial class AddClusterDiskCommand
{
    /// Also accepts an available disk as Get-Disk describes it.
    protected override object Unwrap(PSObject input)
    {
        if (input.Properties["Guid"]?.Value is not string id)
            return input.BaseObject;

        var disks = ClusterCmdletException.OrDefault(() => AvailableDisks(Connect(ClusterName)));
        return disks?.Find(it => it.Id == id) ?? input.BaseObject;
    }

    protected override object Run()
    {
        // Fails if the disk's cluster is unavailable, or is not the one that -Cluster names.
        _ = Target.LastView;
        return AddDisk((ClusterDiskInfo)Input);
    }
}
