// What all cmdlets share: finding the cluster and its objects, confirmation, waiting, and errors.

/// Marks a cmdlet or parameter that is not supported.
public sealed class RefusedAttribute(string reason) : Attribute
{
    public string Reason => reason;
}

/// Marks a parameter that is accepted but not needed.
public sealed class RedundantAttribute(string reason) : Attribute
{
    public string Reason => reason;
}

/// A Windows cmdlet that the module does not implement.
public abstract class UnsupportedCmdlet : PSCmdlet
{
    [Parameter(ValueFromRemainingArguments = true, ValueFromPipeline = true, DontShow = true)]
    public object[] Arguments { get; set; }

    protected override void BeginProcessing() =>
        ThrowTerminatingError(
            NotSupported(
                MyInvocation.MyCommand.Name,
                GetType().GetCustomAttribute<RefusedAttribute>()
            )
        );

    internal static ErrorRecord NotSupported(string what, RefusedAttribute refused) =>
        new(
            new ClusterCmdletException(
                ERROR_NOT_SUPPORTED,
                $"{what} is not supported: {refused.Reason}."
            ),
            "NotSupported",
            ErrorCategory.NotImplemented,
            what
        );
}

public abstract class ClusterCmdlet : PSCmdlet
{
    Cluster target;

    /// The object that came down the pipeline, or null.
    protected object Input { get; private set; }

    /// The classes that the cmdlet accepts from the pipeline. Other objects are rejected, because
    /// they would only select their cluster and otherwise be ignored.
    protected abstract Type[] InputClasses { get; }

    /// Called for each input object, or once if there is none. Returns an object, a sequence or
    /// null. A raw API response is not written to the pipeline.
    protected abstract object Run();

    protected override void BeginProcessing()
    {
        foreach (var (name, value) in MyInvocation.BoundParameters)
        {
            if (
                GetType().GetProperty(name) is not { } parameter
                || value is SwitchParameter { IsPresent: false } or false
            )
                continue;

            if (parameter.GetCustomAttribute<RefusedAttribute>() is { } refused)
                ThrowTerminatingError(UnsupportedCmdlet.NotSupported("-" + name, refused));
            if (parameter.GetCustomAttribute<RedundantAttribute>() is { } redundant)
                WriteVerbose($"-{name} is not needed: {redundant.Reason}.");
        }
    }

    protected override void ProcessRecord()
    {
        var inputs = MyInvocation.BoundParameters.GetValueOrDefault("InputObject") as PSObject[];
        foreach (var input in inputs ?? [null])
        {
            Input = input == null ? null : Unwrap(input);
            target = null;
            Attempt(() =>
                Input == null || InputClasses.Any(type => type.IsInstanceOfType(Input))
                    ? Run()
                    : throw InvalidInput()
            );
        }
    }

    protected virtual object Unwrap(PSObject input) => input.BaseObject;

    /// Writes the result of `work`, or its failure as a non-terminating error: scripts use
    /// -ErrorAction to test whether something exists.
    protected void Attempt(Func<object> work)
    {
        var outer = Connection.Cancellation;
        Connection.Cancellation = PipelineStopToken;
        Connection.ProjectFolder = SessionState.Path.CurrentFileSystemLocation.ProviderPath;
        try
        {
            if (work() is { } result and not JsonNode)
                WriteObject(result, true);
        }
        catch (ClusterCmdletException error)
        {
            var (id, category) = error.ErrorCode switch
            {
                _ when error.IsNotFound => ("ClusterObjectNotFound", ErrorCategory.ObjectNotFound),
                EPT_S_NOT_REGISTERED => (
                    "ClusterEndpointNotRegistered",
                    ErrorCategory.ConnectionError
                ),
                RPC_S_SERVER_UNAVAILABLE => ("ClusterRpcConnection", ErrorCategory.ConnectionError),
                _ => ("ClusterCmdletException", ErrorCategory.NotSpecified),
            };
            WriteError(new(error, id, category, Input));
        }
        finally
        {
            Connection.Cancellation = outer;
        }
    }

    protected static ClusterCmdletException Invalid(string message) =>
        new(ERROR_INVALID_PARAMETER, message);

    protected static ClusterCmdletException NotFound(string message) =>
        new(ERROR_NOT_FOUND, message, isNotFound: true);

    protected static bool Matches(string pattern, string name) =>
        WildcardPattern.Get(pattern, WildcardOptions.IgnoreCase).IsMatch(name);

    protected static bool MatchesAny(string[] patterns, object name) =>
        patterns?.Any(pattern => Matches(pattern, $"{name}")) != false;

    /// Without a name, a session on a node uses the Cluster service of that node.
    protected static Cluster Connect(string name)
    {
        var connection = Connection.Find(name);
        var isLocal = name is null or ".";
        var computer = isLocal ? Connection.Variable("COMPUTERNAME") : Connection.HostName(name);

        if (
            computer != null
            && connection.Lab is { } lab
            && lab["Nodes"]
                .AsArray()
                .FirstOrDefault(it =>
                    computer.Equals((string)it["Name"], StringComparison.OrdinalIgnoreCase)
                )
                is { } node
        )
        {
            if (isLocal && (string)node["Process"] == "stopped")
                throw new ClusterCmdletException(
                    EPT_S_NOT_REGISTERED,
                    $"The cluster service is not running on {computer}. Start it, or name the cluster with -Cluster."
                );

            // The lab answers for the side that has quorum. This fails if the node is on the other
            // side.
            var mayBeCutOff =
                lab["Faults"]["Cables"].AsArray().Count > 0
                || lab["Faults"]["Links"].AsArray().Count > 0;
            if (mayBeCutOff && (string)node["Process"] == "running")
                Connection.Find((string)node["ApiAddress"]).Get("/cluster");
        }

        return ClusterObject.ClusterAt(connection);
    }

    protected string ClusterName =>
        (
            MyInvocation.BoundParameters.GetValueOrDefault("Cluster")
            ?? MyInvocation.BoundParameters.GetValueOrDefault("CimSession")
        )?.ToString();
    protected Connection Api => Target.Connection;

    /// The cluster of the input object, or else of -Cluster.
    protected Cluster Target =>
        target ??= Input switch
        {
            null => Connect(ClusterName),
            ClusterObject it => CheckedCluster(it),
            ClusterParameter it => CheckedCluster(it.ClusterObject),
            ClusterFaultDomain it => CheckedCluster(it.Cluster),
            ClusterDiskInfo it => CheckedCluster(it.Cluster),
            ClusterRegistryCheckpoint it => CheckedCluster(it.Resource),
            _ => throw InvalidInput(),
        };

    Cluster CheckedCluster(ClusterObject it) =>
        ClusterName == null || Connection.Find(ClusterName).Url == it.Connection.Url
            ? ClusterObject.ClusterAt(it.Connection)
            : throw Invalid($"'{it}' does not belong to the cluster '{ClusterName}'.");

    protected ClusterCmdletException InvalidInput() =>
        Invalid(
            $"{MyInvocation.MyCommand.Name} does not accept {Input.GetType().Name} from the pipeline. It accepts {string.Join(", ", InputClasses.Select(it => it.Name))}."
        );

    /// The objects that match these names or patterns (all objects if there are no names) and are
    /// related to the input object, if any.
    protected List<T> Find<T>(params string[] names)
        where T : ClusterObject, new()
    {
        names =
        [
            .. (names ?? [])
                .Where(name => name != null)
                .Select(name =>
                    typeof(T) == typeof(ClusterNode) ? Connection.HostName(name) : name
                ),
        ];
        var all = new Lazy<List<T>>(Target.All<T>);
        if (Input is T itself)
            return names.Length == 0 || MatchesAny(names, itself) ? [itself] : [];

        var found = names.Length == 0 ? all.Value : [];
        foreach (var name in names)
        {
            if (name.IndexOfAny(['*', '?']) >= 0)
                found.AddRange(all.Value.Where(it => Matches(name, it.Name)));
            else
                Attempt(() =>
                {
                    found.Add(Target.Open<T>(name));
                    return null;
                });
        }

        if (Input is null or Cluster)
            return found;
        return found.FindAll(IsRelatedToInput);
    }

    bool IsRelatedToInput(ClusterObject candidate)
    {
        if (Input is not ClusterMember input)
            throw InvalidInput();

        var isRelated = RefersTo(candidate, input);
        if (candidate is not ClusterNode)
            isRelated ??= RefersTo(input, candidate);
        return isRelated ?? throw InvalidInput();
    }

    /// Whether `to` is the owner, type, node or network of `from`; null if it has no such thing.
    protected static bool? RefersTo(ClusterObject from, ClusterObject to)
    {
        var kind = to.Kind;
        return (string)(from.View["Owner" + kind] ?? from.View[kind]) is string name
            ? to.Equals(name)
            : null;
    }

    /// Runs `work` on each object that is named or piped in. A missing name never selects all
    /// objects. A failure for one object does not stop the others.
    protected object Each<T>(string[] names, Func<T, object> work)
        where T : ClusterObject, new()
    {
        if ((Input is T) == (names?.FirstOrDefault() != null))
            throw Invalid($"Either name a {typeof(T).Name} or pipe one in.");

        foreach (var it in Find<T>(names))
            Attempt(() => work(it));
        return null;
    }

    protected object Each<T>(string name, Func<T, object> work)
        where T : ClusterObject, new() => Each([name], work);

    /// Without a name, a cmdlet for nodes means the computer that it runs on.
    protected string[] OrThisNode(string[] names) =>
        names ?? (Input is ClusterNode ? null : [ThisNode]);

    protected static string ThisNode =>
        Connection.Variable("COMPUTERNAME") ?? Environment.MachineName;

    /// Handles -WhatIf and -Confirm, and the prompt that only -Force suppresses.
    protected bool Confirmed(ClusterObject it, bool force = true) =>
        ShouldProcess(it.Name)
        && (
            force
            || ShouldContinue(
                $"Are you sure that you want to do this to '{it}'?",
                MyInvocation.MyCommand.Name
            )
        );

    /// Requests an operation and waits up to `seconds` for the object to settle. Null waits
    /// indefinitely, and 0 does not wait.
    protected static T Apply<T>(T it, string operation, int? seconds, object body = null)
        where T : ClusterObject
    {
        var response = it.Send("POST", "/" + operation, body);
        var kind = it.Kind;
        if ((bool)response["Pending"])
            response = Settle(it, seconds) ?? response;

        if (
            (bool)response["Pending"]
            || operation is not ("online" or "move")
            || response[kind] is not { } view
        )
            return it;

        var state = (string)view["State"];
        var failed =
            state == "Failed" && it is ClusterGroup
                ? it.All<ClusterResource>()
                    .Find(member =>
                        RefersTo(member, it) == true && member.LastView["LastError"] != null
                    )
                : null;
        var reason =
            failed != null
                ? $"{failed}: {failed.LastView["LastError"]}"
                : (string)(view["LastError"] ?? view["Waiting"].AsArray().FirstOrDefault());

        if (state == "Failed" || (operation == "online" && state != "Online" && reason != null))
            throw new ClusterCmdletException(
                ERROR_RESMON_ONLINE_FAILED,
                $"'{it}' is {state}. {reason}"
            );
        return it;
    }

    /// Waits up to `seconds` until the service has nothing pending for the object. A cmdlet does not
    /// wait for other consequences, as on Windows. Returns the last response; null if `seconds` is 0.
    protected static JsonNode Settle(ClusterObject it, int? seconds) =>
        Settle(it.Connection, $"{it.Kind.ToLowerInvariant()}={it.Id}", seconds);

    /// Like the other overload, for any query of `/settled`.
    protected static JsonNode Settle(Connection api, string query, int? seconds)
    {
        var clock = Stopwatch.StartNew();
        int Remaining() =>
            Math.Min(
                Connection.MaxWaitSeconds,
                (seconds ?? int.MaxValue) - (int)clock.Elapsed.TotalSeconds
            );

        JsonNode response = null;
        while (Remaining() > 0)
        {
            response = api.Send("GET", $"/settled?{query}&wait={Remaining()}");
            if (!(bool)response["Pending"])
                break;

            // A node without quorum responds at once.
            Thread.Sleep(100);
        }
        return response;
    }

    /// Waits up to `seconds` until a node that was started has joined, or cannot join. `connect`
    /// may fail until a service responds.
    protected void WaitUntilUp(Func<Connection> connect, string node, int? seconds) =>
        WaitUntil(
            $"'{node}' is up",
            seconds,
            () => !(bool)Settle(connect(), $"node={Connection.Escape(node)}&state=Up", 1)["Pending"]
        );

    /// Polls `condition` for up to `seconds`. If `seconds` is null, polls for the API's maximum
    /// wait and then fails.
    protected void WaitUntil(string what, int? seconds, Func<bool> condition)
    {
        var clock = Stopwatch.StartNew();
        while (seconds != 0 && !ClusterCmdletException.OrDefault(condition))
        {
            PipelineStopToken.ThrowIfCancellationRequested();
            if (clock.Elapsed.TotalSeconds >= seconds)
                return;
            if (seconds == null && clock.Elapsed.TotalSeconds >= Connection.MaxWaitSeconds)
                throw new ClusterCmdletException(ERROR_TIMEOUT, $"Timed out waiting until {what}.");

            Thread.Sleep(100);
        }
    }

    protected ClusterGroup AddGroup(string name, GroupType? type) =>
        Target.Open<ClusterGroup>(
            Api.Send("POST", "/groups", new { Name = name, GroupType = type })["Id"]
        );

    protected static ClusterResource AddResource(
        ClusterGroup group,
        string name,
        string type,
        object parameters = null,
        bool separateMonitor = false
    ) =>
        group.Open<ClusterResource>(
            group.Connection.Send(
                "POST",
                "/resources",
                new
                {
                    Name = name,
                    Group = group.Id,
                    ResourceType = type,
                    SeparateMonitor = separateMonitor,
                    Parameters = parameters,
                }
            )["Id"]
        );

    /// `address` is an IPv4 or IPv6 address, with or without the length of its prefix.
    protected static (string Type, Dictionary<string, object> Parameters) ParseAddress(
        string address
    )
    {
        var parts = address.Split('/', 2);
        var isV6 = address.Contains(':');
        var isPrefixValid =
            parts.Length == 1
            || (byte.TryParse(parts[1], out var length) && length <= (isV6 ? 128 : 32));
        if (!IPAddress.TryParse(parts[0], out _) || !isPrefixValid)
            throw Invalid($"'{address}' is not an address such as 127.0.9.1 or 10.0.0.9/24.");

        var parameters = new Dictionary<string, object> { ["Address"] = parts[0] };
        if (parts.Length == 2 && isV6)
            parameters["PrefixLength"] = byte.Parse(parts[1]);
        else if (parts.Length == 2)
        {
            var mask = (uint)(~0UL << (32 - byte.Parse(parts[1])));
            var octets = BitConverter.GetBytes(mask).AsEnumerable().Reverse();
            parameters["SubnetMask"] = string.Join('.', octets);
        }

        return (isV6 ? "IPv6 Address" : "IP Address", parameters);
    }

    protected static ClusterResource AddAddress(ClusterGroup group, string address)
    {
        var (type, parameters) = ParseAddress(address);
        return AddResource(group, $"IP Address {parameters["Address"]}", type, parameters);
    }

    protected static void DependOn(
        ClusterResource it,
        string conjunction,
        IEnumerable<ClusterResource> providers
    ) =>
        it.Send(
            "PUT",
            "/dependencies",
            new
            {
                Expression = string.Join(
                    $" {conjunction} ",
                    providers.Select(provider => $"[{provider.Id}]")
                ),
            }
        );

    protected const int MaxNetBiosNameLength = 15;

    /// Creates a group with addresses, a network name, disks, and optionally a main resource that
    /// depends on them. If a setup step fails, the group is deleted.
    protected ClusterGroup AddRole(
        string name,
        GroupType groupType,
        string[] addresses,
        string[] disks,
        string[] checkpoints,
        int? wait,
        Func<ClusterGroup, ClusterResource> addMain
    )
    {
        var hasAccessPoint = addresses != null || Api.IsLab;
        if (!hasAccessPoint && groupType == GroupType.FileServer)
            throw Invalid("A file server needs -StaticAddress, because only a lab emulates DHCP.");

        var storage = (disks ?? [])
            .Select(Target.Open<ClusterResource>)
            .Select(disk => (Disk: disk, Group: disk.OwnerGroup.Id))
            .ToList();

        var group = AddGroup(name ?? DefaultRoleName(groupType), groupType);

        try
        {
            // An online disk can only join a group on its own node.
            if (storage.Find(it => it.Disk.State == ClusterResourceState.Online).Disk is { } online)
                Apply(group, "move", null, new { Node = online.OwnerNode.Name });

            var main = addMain?.Invoke(group);
            var providers = storage.ConvertAll(it => it.Disk);
            foreach (var key in checkpoints ?? [])
                main.Send("POST", "/checkpoints", new { Key = key });

            if (hasAccessPoint)
            {
                var dnsName = string.Concat(
                    group.Name.Select(letter =>
                        char.IsAsciiLetterOrDigit(letter) || letter == '_' ? letter : '-'
                    )
                );
                var names = new { DnsName = dnsName };
                providers.Add(AddResource(group, group.Name, "Network Name", names));

                var addressResources =
                    addresses?.Select(address => AddAddress(group, address))
                    ??
                    [
                        AddResource(
                            group,
                            $"IP Address ({group})",
                            "IP Address",
                            new { EnableDhcp = 1 }
                        ),
                    ];
                DependOn(providers[^1], "or", addressResources);
            }

            foreach (var (disk, _) in storage)
                disk.Send("POST", "/group", new { Group = group.Id });
            if (main != null)
                DependOn(main, "and", providers);
        }
        catch (ClusterCmdletException)
        {
            foreach (var (disk, home) in storage.Where(it => RefersTo(it.Disk, group) == true))
                disk.Send("POST", "/group", new { Group = home });
            group.Send("DELETE", "?force=true");
            throw;
        }

        if (!hasAccessPoint)
            WriteWarning(
                $"'{group}' has no address and no network name, because only a lab emulates DHCP. Use -StaticAddress to add both."
            );
        return Apply(group, "online", wait);
    }

    /// Windows appends the kind of role to the cluster's name. If the resulting NetBIOS name is
    /// taken, the role is numbered instead.
    string DefaultRoleName(GroupType type)
    {
        var suffix = type switch
        {
            GroupType.FileServer => "FS",
            GroupType.GenericApplication => "GenApp",
            GroupType.GenericScript => "GenScript",
            GroupType.GenericService => "GenSvc",
            _ => "Other",
        };

        var taken = Target.All<ClusterGroup>().ConvertAll(it => NetBiosName(it.Name));
        taken.Add(NetBiosName(Target.Name));
        return Enumerable
            .Range(1, taken.Count)
            .Select(number => $"Role{number}")
            .Prepend(Target.Name + suffix)
            .First(name => !taken.Contains(NetBiosName(name)));
    }

    static string NetBiosName(string name) =>
        string.Concat(name.Take(MaxNetBiosNameLength)).ToUpperInvariant();

    /// Moves Available Storage to the node of `group` if the resource is in it, so that the
    /// resource can join that group.
    protected static void BringStorageTo(ClusterGroup group, ClusterResource resource)
    {
        if (resource.OwnerGroup.GroupType == GroupType.AvailableStorage)
            Apply(resource.OwnerGroup, "move", null, new { Node = group.OwnerNode.Name });
    }

    /// The service brings the witness online, and deletes a previous file share or cloud witness.
    protected void SetQuorum(Cluster cluster, string path, object body)
    {
        var response = ClusterCmdletException.WhenFenced(() =>
            cluster.Connection.Send("PUT", path, body)
        );
        Settle(cluster.Connection, "quorum=true", Connection.MaxWaitSeconds);
        if (response["Note"] is { } note)
            WriteWarning((string)note);
    }

    protected void UseWitness(Cluster cluster, ClusterResource witness, string type) =>
        SetQuorum(cluster, "/quorum", new { QuorumType = type, QuorumResource = witness?.Id });

    /// The name of a role's main resource. If the name that Windows uses is taken, the role's name
    /// is appended.
    protected static string MainName(ClusterGroup group, string name) =>
        group.Equals(name) || group.All<ClusterResource>().Exists(it => it.Equals(name))
            ? $"{name} ({group})"
            : name;

    protected static List<ClusterDiskInfo> AvailableDisks(Cluster cluster) =>
        [
            .. cluster
                .Connection.Get("/disks")
                .AsArray()
                .Where(it => it["Resource"] == null)
                .Select(it => new ClusterDiskInfo(
                    cluster,
                    (string)it["Id"],
                    (string)it["ResourceName"],
                    (uint)it["Number"],
                    (ulong?)it["Size"]
                )),
        ];

    protected static ClusterResource AddDisk(ClusterDiskInfo disk)
    {
        var path = $"/disks/{disk.Number}/resource";
        var response = disk.Cluster.Connection.Send("POST", path, new { disk.Name });
        var resource = disk.Cluster.Open<ClusterResource>(response["Id"]);
        Settle(resource, null);
        return resource;
    }

    /// The checkpoints with these resources and this key. Null matches every name.
    protected List<ClusterRegistryCheckpoint> Checkpoints(string[] resourceNames, string keyName) =>
        [
            .. from resource in Find<ClusterResource>(resourceNames)
            from key in Api.Get(resource.Path + "/checkpoints").AsArray()
            where Matches(keyName ?? "*", (string)key)
            select new ClusterRegistryCheckpoint(resource, (string)key),
        ];

    protected ClusterQuorumSettings Quorum()
    {
        var quorum = Api.Get("/quorum");
        var resource = Target.Open<ClusterResource>(quorum["QuorumResource"]);
        var isDiskOnly = (string)quorum["QuorumType"] == "DiskOnly";
        var type = isDiskOnly ? ClusterQuorumType.DiskOnly : ClusterQuorumType.Majority;
        return new(Target, resource, type);
    }

    /// A folder in the user's state directory, beside the labs' own files.
    protected static string StateFolder(params string[] below) =>
        Path.Combine([
            Connection.Variable("XDG_STATE_HOME") ?? $"{Connection.Variable("HOME")}/.local/state",
            "wolfden",
            .. below,
        ]);

    protected static string ReportFolder =>
        Directory
            .CreateDirectory(
                StateFolder("reports"),
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
            )
            .FullName;

    /// Converts a PowerShell path, which need not exist, to a path on this computer.
    protected string LocalPath(string path)
    {
        try
        {
            return GetUnresolvedProviderPathFromPSPath(path);
        }
        catch (System.Management.Automation.DriveNotFoundException error)
        {
            var advice = error.ItemName is "C" or "c"
                ? "Run `Use-ClusterNode NAME` first to use that node's C: drive"
                : "Only C: is emulated. Use a path on C: after `Use-ClusterNode NAME`";
            throw Invalid(
                $"Cannot use '{path}', because this session has no drive {error.ItemName}:. {advice}, or specify a path on this computer, such as ~/reports."
            );
        }
    }

    /// A file as Get-Item returns it, which other cmdlets take from the pipeline.
    protected PSObject Item(string file) =>
        InvokeProvider.Item.Get([file], force: true, literalPath: true)[0];

    protected static string LabFolder(string name) =>
        StateFolder("clusters", name.ToLowerInvariant());

    /// The folder of a removed cluster may still hold its disks.
    protected static bool HasLab(string name) =>
        File.Exists(Path.Combine(LabFolder(name), "nodes.json"));

    /// Starts a lab in the background, and returns when its nodes are up.
    protected static Cluster StartLab(string name, IEnumerable<string> options)
    {
        var lab = ClusterProgram.Run([
            "up",
            "--detach",
            "--port=0",
            "--name=" + name,
            "--dir=" + LabFolder(name),
            .. options,
        ]);
        Connection.ForgetDiscoveries();
        return Connect((string)lab["Url"]);
    }

    /// Notifies ClusterHost, if it is loaded, that a lab's nodes have changed. `joined` lists the
    /// servers that have become nodes of `lab`.
    protected void UpdateSystemDrive(Connection lab = null, params string[] joined) =>
        InvokeCommand.InvokeScript(
            "foreach ($module in Get-Module ClusterHost) { & $module Update-SystemDrive $args[0] $args[1] }",
            lab?.Url,
            joined
        );

    /// The option that names the cluster to `cluster start` and `cluster node start`. Without it
    /// they ask the node of this machine.
    protected static string[] LabOption(Connection connection) =>
        connection?.Lab == null ? [] : ["--cluster=" + connection.Url];
}
