// Group sets and affinity rules. As on Windows, the cmdlets that change one return it only with
// -PassThru.

public enum RuleType : uint
{
    SameFaultDomain = 1,
    SameNode,
    DifferentFaultDomain,
    DifferentNode,
}

public enum StartupSettingType : uint
{
    Delay = 1,
    Online,
}

public partial class ClusterGroupSet : ClusterMember
{
    public string[] GroupNames => View["Groups"].Deserialize<string[]>();
    public string[] ProviderNames => View["DependsOn"].Deserialize<string[]>();
}

public class ClusterAffinityRule : ClusterMember
{
    string Key => @"AffinityRules\" + Name;

    public string[] Groups => View["Groups"].Deserialize<string[]>();
    public RuleType RuleType
    {
        get => (RuleType)(uint)Connection.GetValue(Key, "RuleType");
        set => Connection.SetValue(Key, "RuleType", (uint)value);
    }
    public uint Enabled
    {
        get => (uint?)Connection.GetValue(Key, "Enabled") ?? 1;
        set => Connection.SetValue(Key, "Enabled", value);
    }
}

partial class GetClusterGroupSetCommand
{
    protected override object Run() =>
        Find<ClusterGroupSet>(Name)
            .Where(it => IsGlobal == null || IsGlobal.Any(wanted => wanted == it.IsGlobal));
}

partial class GetClusterGroupSetDependencyCommand
{
    protected override object Run()
    {
        static bool Has(IEnumerable<string> names, string wanted) =>
            wanted == null || names.Contains(wanted, StringComparer.OrdinalIgnoreCase);

        var awaited = Target
            .All<ClusterGroupSet>()
            .Where(it => Has(it.GroupNames, DependentGroup))
            .SelectMany(it => it.ProviderNames);
        return Find<ClusterGroupSet>(Name)
            .Where(it =>
                Has(it.GroupNames, ContainedGroup)
                && Has(it.ProviderNames, Provider)
                && (DependentGroup == null || Has(awaited, it.Name))
            );
    }
}

partial class NewClusterGroupSetCommand
{
    protected override object Run()
    {
        var set = Target.Open<ClusterGroupSet>(Api.Send("POST", "/group-sets", new { Name })["Id"]);
        try
        {
            foreach (var group in Group ?? [])
                set.Send("PUT", "/groups/" + Connection.Escape(group));
            foreach (var provider in Providers ?? [])
                set.Send("POST", "/dependencies/" + set.Open<ClusterGroupSet>(provider).Id);
        }
        catch (ClusterCmdletException)
        {
            set.Send("DELETE");
            throw;
        }

        return set;
    }
}

partial class SetClusterGroupSetCommand
{
    protected override object Run() =>
        Each<ClusterGroupSet>(
            Name,
            it =>
            {
                var values = new Dictionary<string, object>
                {
                    ["StartupSetting"] = StartupSetting,
                    ["StartupCount"] = StartupCount,
                    ["StartupDelay"] = StartupDelay,
                    ["IsGlobal"] = IsGlobal,
                };
                var properties = values
                    .Where(pair => pair.Value != null)
                    .ToDictionary(pair => pair.Key, pair => ClusterParameter.ToJson(pair.Value));

                it.Send("PATCH", "", new { Properties = properties });
                return PassThru ? it : null;
            }
        );
}

partial class RemoveClusterGroupSetCommand
{
    protected override object Run() =>
        Each<ClusterGroupSet>(
            Name,
            it =>
            {
                if (Confirmed(it))
                    it.Send("DELETE");
                return PassThru ? it : null;
            }
        );
}

partial class AddClusterGroupToSetCommand
{
    protected override object Run() =>
        Each<ClusterGroupSet>(
            Name,
            it =>
            {
                it.Send("PUT", "/groups/" + Connection.Escape(Group));
                return PassThru ? it : null;
            }
        );
}

partial class RemoveClusterGroupFromSetCommand
{
    protected override object Run() =>
        Each<ClusterGroupSet>(
            Name,
            it =>
            {
                it.Send("DELETE", "/groups/" + Connection.Escape(Group));
                return PassThru ? it : null;
            }
        );
}

partial class AddClusterGroupSetDependencyCommand
{
    protected override object Run() =>
        Each<ClusterGroupSet>(
            Name,
            it =>
            {
                it.Send("POST", "/dependencies/" + it.Open<ClusterGroupSet>(Provider).Id);
                return PassThru ? it : null;
            }
        );
}

partial class RemoveClusterGroupSetDependencyCommand
{
    protected override object Run() =>
        Each<ClusterGroupSet>(
            Name,
            it =>
            {
                it.Send("DELETE", "/dependencies/" + it.Open<ClusterGroupSet>(Provider).Id);
                return PassThru ? it : null;
            }
        );
}

partial class GetClusterAffinityRuleCommand
{
    protected override object Run() => Find<ClusterAffinityRule>(Name);
}

partial class NewClusterAffinityRuleCommand
{
    protected override object Run()
    {
        Api.Send(
            "POST",
            "/affinity-rules",
            new { Name, RuleType = RuleType?.ToString() ?? "SameFaultDomain" }
        );
        return Target.Open<ClusterAffinityRule>(Name);
    }
}

partial class SetClusterAffinityRuleCommand
{
    protected override object Run() =>
        Each<ClusterAffinityRule>(
            Name,
            it =>
            {
                if (RuleType is { } type)
                    it.RuleType = type;
                if (Enabled is { } enabled)
                    it.Enabled = enabled;
                return PassThru ? it : null;
            }
        );
}

partial class RemoveClusterAffinityRuleCommand
{
    protected override object Run() =>
        Each<ClusterAffinityRule>(
            Name,
            it =>
            {
                if (Confirmed(it))
                    it.Send("DELETE");
                return PassThru ? it : null;
            }
        );
}

partial class AddClusterGroupToAffinityRuleCommand
{
    protected override object Run() =>
        Each<ClusterAffinityRule>(
            Name,
            it =>
            {
                foreach (var group in Groups.Select(it.Open<ClusterGroup>).ToList())
                    it.Send("PUT", "/groups/" + group.Id);
                return PassThru ? it : null;
            }
        );
}

partial class RemoveClusterGroupFromAffinityRuleCommand
{
    protected override object Run() =>
        Each<ClusterAffinityRule>(
            Name,
            it =>
            {
                foreach (var group in Groups.Select(it.Open<ClusterGroup>).ToList())
                    it.Send("DELETE", "/groups/" + group.Id);
                return PassThru ? it : null;
            }
        );
}
