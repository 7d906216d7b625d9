// Cluster Shared Volumes. In the API, a shared volume is a disk resource whose group has the name
// of the volume.

public enum ClusterSharedVolumeState
{
    Unavailable,
    Paused,
    Direct,
    FileSystemRedirected,
    BlockRedirected,
}

public enum ClusterSharedVolumeFaultState
{
    NoFaults,
    NoDirectIO,
    NoAccess,
    InMaintenance = 4,
}

[Flags]
public enum ClusterSharedVolumeFileSystemRedirectedIOReasons
{
    NotFileSystemRedirected,
    UserRequest,
}

[Flags]
public enum ClusterSharedVolumeBlockRedirectedIOReason
{
    NotBlockRedirected,
    NoDiskConnectivity,
}

public sealed class ClusterSharedVolume : ClusterResource
{
    internal JsonNode Volume =>
        View["SharedVolume"]
        ?? throw new ClusterCmdletException(
            ERROR_NOT_FOUND,
            $"'{this}' is not a shared volume.",
            isNotFound: true
        );
    internal JsonNode Disk =>
        Connection.Get("/disks").AsArray().FirstOrDefault(it => Equals((string)it["Resource"]));

    /// One element, because a disk has one partition.
    public List<ClusterSharedVolumeInfo> SharedVolumeInfo
    {
        get
        {
            var volume = Volume;
            var disk = Disk;
            var partition =
                disk == null
                    ? null
                    : new ClusterDiskPartitionInfo(
                        (string)disk["VolumeName"],
                        (ulong)disk["Size"],
                        (ulong)disk["FreeSpace"]
                    );

            return
            [
                new(
                    (ClusterSharedVolumeFaultState)(int)volume["FaultState"],
                    $@"C:\ClusterStorage\{volume["Name"]}",
                    (bool)volume["MaintenanceMode"],
                    partition,
                    (bool)volume["RedirectedAccess"]
                ),
            ];
        }
    }

    /// Fails unless `name` is null, or the volume's name, path or GUID path.
    internal ClusterSharedVolume Named(string name)
    {
        string[] names =
        [
            $"{Volume["Name"]}",
            $@"C:\ClusterStorage\{Volume["Name"]}",
            $"{Disk?["VolumeName"]}".TrimEnd('\\'),
        ];
        return name == null || names.Contains(name.TrimEnd('\\'), StringComparer.OrdinalIgnoreCase)
            ? this
            : throw new ClusterCmdletException(
                ERROR_NOT_FOUND,
                $"The volume of '{this}' is {names[1]}, not '{name}'.",
                isNotFound: true
            );
    }

    internal JsonNode Redirect(bool isOn) =>
        OwnerGroup.Send("PATCH", "/parameters", new { RedirectedAccess = isOn ? 1 : 0 });

    /// Makes C:\ClusterStorage lead to the mount points of the session's node. Returns the link;
    /// null outside a lab.
    public static string LinkRoot(Connection connection)
    {
        var computer = Connection.Variable("COMPUTERNAME");
        var windows = Connection.Variable("SystemRoot");
        var lab = connection.Lab;
        var node = lab
            ?["Nodes"].AsArray()
            .FirstOrDefault(it =>
                string.Equals(computer, (string)it["Name"], StringComparison.OrdinalIgnoreCase)
            );
        if (node == null || windows == null)
            return null;

        var link = new FileInfo($"{windows}/../ClusterStorage");
        var target = $"{lab["Directory"]}/shared/mounts/{node["Name"]}/ClusterStorage";
        if (link.LinkTarget == target)
            return link.FullName;

        try
        {
            if (link.LinkTarget != null)
                link.Delete();
            return File.CreateSymbolicLink(link.FullName, target).FullName;
        }
        // A script has made a folder of that name, which is left alone.
        catch (IOException)
        {
            return null;
        }
    }
}

public sealed record ClusterSharedVolumeInfo(
    ClusterSharedVolumeFaultState FaultState,
    string FriendlyVolumeName,
    bool MaintenanceMode,
    ClusterDiskPartitionInfo Partition,
    bool RedirectedAccess,
    uint PartitionNumber = 1,
    ulong VolumeOffset = 0
)
{
    public override string ToString() => FriendlyVolumeName;
}

/// Sizes are in bytes, and are those of the file system that holds the disk's folder.
public sealed record ClusterDiskPartitionInfo(
    string Name,
    ulong Size,
    ulong FreeSpace,
    string FileSystem = "CSVFS",
    uint PartitionNumber = 1,
    string DriveLetter = "",
    bool HasDriveLetter = false,
    bool IsFormatted = true
)
{
    public ulong UsedSpace => Size - FreeSpace;
    public float PercentFree => Size == 0 ? 0 : 100f * FreeSpace / Size;
}

public sealed record ClusterSharedVolumeStateInfo(
    ClusterSharedVolumeBlockRedirectedIOReason BlockRedirectedIOReason,
    ClusterSharedVolumeFileSystemRedirectedIOReasons FileSystemRedirectedIOReason,
    string Name,
    string Node,
    ClusterSharedVolumeState StateInfo,
    string VolumeFriendlyName,
    string VolumeName
);

partial class GetClusterSharedVolumeCommand
{
    protected override object Run() => Find<ClusterSharedVolume>(Name);
}

partial class AddClusterSharedVolumeCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Name,
            it =>
            {
                var volume = Apply(it, "share", null).Open<ClusterSharedVolume>(it.Id);

                // Scripts use the folder next.
                Settle(volume.OwnerGroup, null);
                if (ClusterSharedVolume.LinkRoot(Api) is { } root)
                    WaitUntil(
                        $"'{it}' is mounted",
                        10,
                        () => Directory.Exists($"{root}/{volume.Volume["Name"]}")
                    );
                return volume;
            }
        );
}

partial class RemoveClusterSharedVolumeCommand
{
    protected override object Run() =>
        Each<ClusterSharedVolume>(
            Name,
            it =>
            {
                if (!Confirmed(it))
                    return null;

                return Apply(it.Open<ClusterResource>(it.Id), "unshare", null);
            }
        );
}

partial class MoveClusterSharedVolumeCommand
{
    protected override object Run() =>
        Each<ClusterSharedVolume>(
            Name,
            it =>
            {
                Apply(it.OwnerGroup, "move", Wait, new { Node = Node?.Split('.')[0] });
                return it;
            }
        );
}

partial class GetClusterSharedVolumeStateCommand
{
    protected override object Run()
    {
        var nodes = Input is ClusterNode piped
            ? [piped.Name]
            : Node?.Select(Connection.HostName).ToArray();
        // Opening a node fails if it does not exist.
        foreach (var name in (nodes ?? []).Where(name => !name.Contains('*')))
            Target.Open<ClusterNode>(name);

        var disks =
            Input is ClusterNode
                ? Target.All<ClusterSharedVolume>().FindAll(it => MatchesAny(Name, it))
                : Find<ClusterSharedVolume>(Name);

        return from disk in disks
            let volume = disk.Volume
            let volumeName = (string)disk.Disk?["VolumeName"]
            from node in volume["Nodes"].AsArray()
            where MatchesAny(nodes, node["Node"])
            select new ClusterSharedVolumeStateInfo(
                (bool)node["HasDiskConnectivity"]
                    ? default
                    : ClusterSharedVolumeBlockRedirectedIOReason.NoDiskConnectivity,
                (bool)volume["RedirectedAccess"]
                    ? ClusterSharedVolumeFileSystemRedirectedIOReasons.UserRequest
                    : default,
                disk.Name,
                (string)node["Node"],
                Enum.Parse<ClusterSharedVolumeState>((string)node["State"]),
                (string)volume["Name"],
                volumeName
            );
    }
}

partial class SuspendClusterResourceCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Name,
            it =>
            {
                var volume =
                    RedirectedAccess || VolumeName != null
                        ? it.Open<ClusterSharedVolume>(it.Id).Named(VolumeName)
                        : null;
                if (!Confirmed(it))
                    return null;

                if (RedirectedAccess)
                    volume.Redirect(true);
                else
                    it.Connection.Run("resource", "maintenance", it.Id, "on");
                return it;
            }
        );
}

partial class ResumeClusterResourceCommand
{
    protected override object Run() =>
        Each<ClusterResource>(
            Name,
            it =>
            {
                var volume =
                    it.IsSharedVolume || VolumeName != null
                        ? it.Open<ClusterSharedVolume>(it.Id).Named(VolumeName)
                        : null;

                it.Connection.Run("resource", "maintenance", it.Id, "off");
                if ((bool?)volume?.Volume["RedirectedAccess"] == true)
                    volume.Redirect(false);
                return it;
            }
        );
}
