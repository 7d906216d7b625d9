# The classes of root\MSCluster, made from the objects of the cmdlets. They only look like CimInstance: that type needs libmi,
# which pwsh does not have.

# For each class: its objects, and the members that it has beside Name, Id, State and the common properties.
$Classes = @{
    MSCluster_Cluster             = { Get-Cluster $Cluster }, {
        $quorum = $_ | Get-ClusterQuorum
        $kind = $quorum.QuorumType -eq 'DiskOnly' ? 4 : -not $quorum.QuorumResource ? 1 : $quorum.QuorumResource.IsStorageClassResource ? 3 : 2
        $names = 'Unknown', 'Node Majority', 'Node and File Share Majority', 'Node and Disk Majority', 'No Majority: Disk Only'
        $fqdn = $env:USERDNSDOMAIN ? "$_.$env:USERDNSDOMAIN" : "$_"
        @{ QuorumTypeValue = [uint] $kind; QuorumType = $names[$kind]; QuorumPath = (Get-Json $_ '/quorum').Path; Fqdn = $fqdn }
    }
    MSCluster_Node                = { Get-ClusterNode -Cluster $Cluster }, { @{ NodeInstanceID = $_.NodeInstanceID } }
    MSCluster_ResourceGroup       = { Get-ClusterGroup -Cluster $Cluster }, { @{ IsCore = $_.IsCoreGroup; OwnerNode = "$($_.OwnerNode)" } }
    MSCluster_Resource            = { Get-Cluster $Cluster | ForEach-Object { $_ | Get-ClusterResource; $_ | Get-ClusterSharedVolume } }, {
        $private = [ordered] @{}
        foreach ($property in $_.GetPrivateProperties()) { $private[$property.Name] = $property.Value }
        @{ OwnerGroup = "$($_.OwnerGroup)"; OwnerNode = "$($_.OwnerNode)"; CoreResource = $_.IsCoreResource; PrivateProperties = [pscustomobject] $private } +
        @{ Characteristics = $_.Characteristics; Flags = [uint] $_.IsCoreResource; ResourceClass = $_.ResourceClass } +
        @{ IsClusterSharedVolume = $_ -is [Microsoft.FailoverClusters.PowerShell.ClusterSharedVolume] } + (Get-TypeMember $_.ResourceType)
    }
    MSCluster_ResourceType        = { Get-ClusterResourceType -Cluster $Cluster }, { @{ DisplayName = $_.DisplayName } + (Get-TypeMember $_) }
    MSCluster_Network             = { Get-ClusterNetwork -Cluster $Cluster }, { @{} }
    MSCluster_NetworkInterface    = { Get-ClusterNetworkInterface -Cluster $Cluster }, { @{} }
    MSCluster_Disk                = { Get-Json $Cluster '/disks' | Where-Object Resource }, { ConvertTo-DiskMember $_ }
    MSCluster_AvailableDisk       = { Get-Json $Cluster '/disks' | Where-Object -Not Resource }, { (ConvertTo-DiskMember $_) + @{ ResourceName = $_.ResourceName } }
    MSCluster_DiskPartition       = { Get-Json $Cluster '/disks' | Where-Object Resource }, {
        @{
            Path = $_.DeviceName; MountPoints = @($_.VolumePath); VolumeLabel = $_.Name; VolumeGuid = $_.Id.Trim('{', '}'); PartitionNumber = [uint] 1
            FileSystem = $_.FileSystem; TotalSize = [ulong] ($_.Size -shr 20); FreeSpace = [ulong] ($_.FreeSpace -shr 20)
        }
    }
    MSCluster_ClusterSharedVolume = { Get-ClusterSharedVolume -Cluster $Cluster }, {
        $info = $_.SharedVolumeInfo[0]
        @{ Name = $info.FriendlyVolumeName; VolumeName = $info.Partition.Name; VolumeOffset = $info.VolumeOffset; FaultState = [uint] $info.FaultState; BackupState = [uint] 0 }
    }
    __NAMESPACE                   = { 'CIMV2', 'MSCluster' }, { @{ Name = $_ } }
    Win32_Service                 = { Get-Service -ComputerName ($Cluster ? $Cluster : '.') }, {
        @{ Name = $_.Name; DisplayName = $_.DisplayName; State = $_.Status; Started = $_.Status -eq 'Running'; StartMode = 'Auto' }
    }
    Win32_ComputerSystem          = { (Get-NodeName ($Cluster ? $Cluster : '.')) ?? [Environment]::MachineName }, {
        @{ Name = $_; DNSHostName = $_; Domain = [Microsoft.FailoverClusters.PowerShell.Cluster]::UserDomain; PartOfDomain = [bool] $env:USERDNSDOMAIN }
    }
    # Monitors discover volumes with this class. It has no counters, because I/O is not emulated.
    Win32_PerfFormattedData_CsvFsPerfProvider_ClusterCSVFileSystem = { Get-ClusterSharedVolume -Cluster $Cluster | ForEach-Object { "$($_.OwnerGroup)" } }, { @{ Name = $_ } }
    # The version of Windows that the cluster emulates. A node of a lab boots when its service starts.
    Win32_OperatingSystem         = { Get-ClusterNode (Get-NodeName ($Cluster ? $Cluster : '.')) -Cluster $Cluster | Select-Object -First 1 }, {
        $version = @{ 9600 = '2012 R2'; 14393 = '2016'; 17763 = '2019'; 20348 = '2022' }[[int] $_.BuildNumber]
        $processId = (Get-LabNode $_.Name).ProcessId
        @{
            CSName = $_.Name; Caption = "Microsoft Windows Server $version"; Version = "$($_.MajorVersion).$($_.MinorVersion).$($_.BuildNumber)"
            ProductType = [uint] 3; LastBootUpTime = $processId ? (Get-Process -Id $processId).StartTime : $null
        }
    }
}

# The first parameter is the object of the cmdlets. A TimeOut is in seconds.
$Methods = @{
    MSCluster_ClusterSharedVolume = @{
        MoveToNewHost           = { param($it, $HostName) $null = $it | Move-ClusterSharedVolume -Node $HostName -ErrorAction Stop }
        TurnOnMaintenance       = { param($it) $null = $it | Suspend-ClusterResource -ErrorAction Stop }
        TurnOffMaintenance      = { param($it) if ($it.SharedVolumeInfo.MaintenanceMode) { $null = $it | Resume-ClusterResource -ErrorAction Stop } }
        TurnOnRedirectedAccess  = { param($it) $null = $it | Suspend-ClusterResource -RedirectedAccess -ErrorAction Stop }
        TurnOffRedirectedAccess = { param($it) $it.OwnerGroup | Set-ClusterParameter RedirectedAccess 0 -Create -ErrorAction Stop }
    }
    MSCluster_Resource      = @{
        BringOnline  = { param($it, [int] $TimeOut) $null = $it | Start-ClusterResource -Wait $TimeOut -ErrorAction Stop }
        TakeOffline  = { param($it, [int] $TimeOut) $null = $it | Stop-ClusterResource -Wait $TimeOut -ErrorAction Stop }
        FailResource = { param($it) $null = $it | Test-ClusterResourceFailure -ErrorAction Stop }
        GetPossibleOwners = { param($it) @{ NodeNames = [string[]] @(($it | Get-ClusterOwnerNode -ErrorAction Stop).OwnerNodes) } }
    }
    MSCluster_ResourceGroup = @{
        BringOnline        = { param($it, [int] $TimeOut) $null = $it | Start-ClusterGroup -Wait $TimeOut -ErrorAction Stop }
        TakeOffline        = { param($it, [int] $TimeOut) $null = $it | Stop-ClusterGroup -Wait $TimeOut -ErrorAction Stop }
        MoveToNewNode      = { param($it, $NodeName, [int] $TimeOut) $null = $it | Move-ClusterGroup -Node $NodeName -Wait $TimeOut -ErrorAction Stop }
        GetPreferredOwners = { param($it) @{ NodeNames = [string[]] @(($it | Get-ClusterOwnerNode -ErrorAction Stop).OwnerNodes) } }
    }
    MSCluster_Node          = @{
        Pause  = { param($it) $null = $it | Suspend-ClusterNode -ErrorAction Stop }
        Resume = { param($it) $null = $it | Resume-ClusterNode -ErrorAction Stop }
    }
}

# Names are without the prefix MSCluster_. Find gives the objects that are associated with $it.
$Associations = @(
    @{ Name = 'ClusterToNode'; From = 'Cluster'; To = 'Node'; Find = { $it | Get-ClusterNode } }
    @{ Name = 'ClusterToResourceGroup'; From = 'Cluster'; To = 'ResourceGroup'; Find = { $it | Get-ClusterGroup } }
    @{ Name = 'ClusterToResource'; From = 'Cluster'; To = 'Resource'; Find = { $it | Get-ClusterResource } }
    @{ Name = 'ClusterToClusterSharedVolume'; From = 'Cluster'; To = 'ClusterSharedVolume'; Find = { $it | Get-ClusterSharedVolume } }
    @{ Name = 'ClusterSharedVolumeToResource'; From = 'ClusterSharedVolume'; To = 'Resource'; Find = { $it } }
    @{ Name = 'ClusterSharedVolumeToNode'; From = 'ClusterSharedVolume'; To = 'Node'; Find = { $it.OwnerNode } }
    @{ Name = 'ClusterSharedVolumeToPartition'; From = 'ClusterSharedVolume'; To = 'DiskPartition'; Find = { Get-Json $it '/disks' | Where-Object Resource -EQ $it.Name } }
    @{ Name = 'ClusterToQuorumResource'; From = 'Cluster'; To = 'Resource'; Find = { @(($it | Get-ClusterQuorum).QuorumResource) -ne $null } }
    @{ Name = 'NodeToActiveGroup'; From = 'Node'; To = 'ResourceGroup'; Find = { $it | Get-ClusterGroup } }
    @{ Name = 'NodeToActiveGroup'; From = 'ResourceGroup'; To = 'Node'; Find = { $it.OwnerNode } }
    @{ Name = 'NodeToActiveResource'; From = 'Node'; To = 'Resource'; Find = { $it | Get-ClusterResource } }
    @{ Name = 'NodeToActiveResource'; From = 'Resource'; To = 'Node'; Find = { $it.OwnerNode } }
    @{ Name = 'NetworkToNetworkInterface'; From = 'Network'; To = 'NetworkInterface'; Find = { $it | Get-ClusterNetworkInterface } }
    @{ Name = 'ResourceGroupToResource'; From = 'ResourceGroup'; To = 'Resource'; Find = { $it | Get-ClusterResource } }
    @{ Name = 'ResourceGroupToResource'; From = 'Resource'; To = 'ResourceGroup'; Find = { $it.OwnerGroup } }
    @{ Name = 'ResourceGroupToPreferredNode'; From = 'ResourceGroup'; To = 'Node'; Find = { ($it | Get-ClusterOwnerNode).OwnerNodes } }
    @{ Name = 'ResourceToDisk'; From = 'Resource'; To = 'Disk'; Find = { Get-Json $it '/disks' | Where-Object Resource -EQ $it.Name } }
    @{ Name = 'ResourceToDiskPartition'; From = 'Resource'; To = 'DiskPartition'; Find = { Get-Json $it '/disks' | Where-Object Resource -EQ $it.Name } }
    @{ Name = 'DiskToDiskPartition'; From = 'Disk'; To = 'DiskPartition'; Find = { $it } }
    @{ Name = 'DiskToDiskPartition'; From = 'DiskPartition'; To = 'Disk'; Find = { $it } }
    @{ Name = 'ResourceToPossibleOwner'; From = 'Resource'; To = 'Node'; Find = { ($it | Get-ClusterOwnerNode).OwnerNodes } }
    @{ Name = 'ResourceToDependentResource'; From = 'Resource'; To = 'Resource'; Find = {
            $dependsOn = { param($one, $other) ($one | Get-ClusterResourceDependency).DependencyExpression.Contains("[$other]") }
            $it.OwnerGroup | Get-ClusterResource | Where-Object { (& $dependsOn $_ $it) -or (& $dependsOn $it $_) } }
    }
)

# The class and the object from which each instance was made.
$Origins = [Runtime.CompilerServices.ConditionalWeakTable[object, object]]::new()

# .SYNOPSIS
# Gets instances of a class of root\MSCluster, or of a few Win32 classes. Get-CimClass lists the classes.
function Get-CimInstance {
    [CmdletBinding()] [Alias('gcim')]
    param([Parameter(Position = 0)] [Alias('Class')] [string] $ClassName, [string] $Namespace = 'root\cimv2', [string] $Filter, [string] $Query,
        [Alias('CimSession')] [string[]] $ComputerName = '', [string[]] $Property = '*')
    if ($Query -match '^\s*associators\s+of\s*\{(?:[^=]*:)?(?<class>\w+)\.(?<key>.*)\}\s*(?:where\s+(?<kind>ResultClass|AssocClass)\s*=\s*(?<name>\w+)\s*)?$') {
        $selection = $Matches.kind -eq 'AssocClass' ? @{ Association = $Matches.name } : @{ ResultClassName = $Matches.name }
        return Get-CimInstance $Matches.class -Namespace $Namespace -Filter $Matches.key -ComputerName $ComputerName | Get-CimAssociatedInstance @selection
    }
    if ($Query) {
        if ($ClassName -or $Filter -or $PSBoundParameters.ContainsKey('Property') -or $Query -notmatch '(?s)^\s*select\s(.+?)\sfrom\s+(\w+)(?:\s+where\s(.*)|\s*)$') { throw "Invalid query: $Query" }
        $Property, $ClassName, $Filter = $Matches[1].Split(',').Trim(), $Matches[2], $Matches[3]
    }
    if ($ClassName -notin (Get-CimClass -Namespace $Namespace).CimClassName) {
        return Write-Error "Invalid class '$ClassName' in $Namespace. There are $(($Classes.Keys | Sort-Object) -join ', ')." -Category MetadataError
    }
    $condition, $used = ConvertFrom-Wql $Filter
    foreach ($Cluster in $ComputerName) {
        foreach ($instance in & $Classes[$ClassName][0] | ConvertTo-Instance $ClassName) {
            # A filter on a member that is not there would silently match nothing.
            if ($other = ($used + $Property).Where{ $_ -ne '*' -and -not $instance.psobject.Properties[$_] }) {
                return Write-Error "Invalid query: $ClassName has no property $($other -join ', ') here." -Category InvalidArgument
            }
            if (-not ($instance | Where-Object $condition)) { continue }
            # As in WMI, what was not asked for is null, but the key.
            if ('*' -notin $Property) { $instance.psobject.Properties.Where{ $_.Name -notin $Property + 'Name' }.ForEach{ $_.Value = $null } }
            $instance
        }
    }
}

# .SYNOPSIS
# Does what Get-CimInstance does. Its instances also have the methods of their class.
function Get-WmiObject {
    [CmdletBinding()] [Alias('gwmi')]
    param([Parameter(Position = 0)] [Alias('ClassName')] [string] $Class, [string] $Namespace, [string] $Filter, [string] $Query,
        [string[]] $ComputerName, [string[]] $Property, $Authentication, $Impersonation, $Credential)
    Write-Redundant $PSBoundParameters @{ Authentication = 'every request is encrypted'; Impersonation = 'the cluster token controls access'; Credential = 'there are no user accounts' }
    $null = ('Authentication', 'Impersonation', 'Credential').ForEach{ $PSBoundParameters.Remove($_) }
    Get-CimInstance @PSBoundParameters | Add-WmiMember
}

# Gives instances the path and the methods of a WMI object.
function Add-WmiMember {
    foreach ($instance in $input) {
        $class, $it = Get-Origin $instance
        $key = $class -eq 'MSCluster_DiskPartition' ? 'Path' : 'Name'
        $instance | Add-Member __RELPATH "$class.$key=`"$($instance.$key -replace '\\', '\\')`""
        $instance | Add-Member ScriptMethod ToString { $this.__RELPATH } -Force
        $instance | Add-Member ScriptMethod GetRelated { $this | Get-CimAssociatedInstance -ResultClassName $args[0] | Add-WmiMember }
        foreach ($name in $Methods[$class].Keys) {
            $method = $Methods[$class][$name]
            $instance.psobject.Methods.Add([psscriptmethod]::new($name, {
                        if ($args.Count -ge $method.Ast.ParamBlock.Parameters.Count) { throw "$name takes only $($method.Ast.ParamBlock.Parameters.Count - 1) arguments here." }
                        [pscustomobject] (@{ ReturnValue = 0 } + ((& $method $it @args) ?? @{}))
                    }.GetNewClosure()))
        }
        $instance
    }
}

# .SYNOPSIS
# Lists the classes of root\MSCluster or root\cimv2.
function Get-CimClass {
    [CmdletBinding()] param([Parameter(Position = 0)] [string] $ClassName = '*', [string] $Namespace = 'root\cimv2')
    $prefix = @{ root = '__NAMESPACE'; 'root\MSCluster' = 'MSCluster_*'; 'root\cimv2' = 'Win32_*' }[$Namespace.Replace('/', '\')]
    $Classes.Keys -like $ClassName -like $prefix | Sort-Object | ForEach-Object { [pscustomobject] @{ CimClassName = $_ } }
}

# .SYNOPSIS
# Calls a method of a resource, group or node from Get-CimInstance.
function Invoke-CimMethod {
    [CmdletBinding()]
    param([Parameter(Mandatory, ValueFromPipeline)] $InputObject, [Parameter(Mandatory)] [Alias('Name')] [string] $MethodName, [hashtable] $Arguments = @{})
    process {
        $class, $it = Get-Origin $InputObject
        $method = $Methods.$class.$MethodName
        if (-not $method) { return Write-Error "$class has no method '$MethodName' here." -Category ObjectNotFound }
        if ($other = $Arguments.Keys.Where{ $_ -notin $method.Ast.ParamBlock.Parameters.Name.VariablePath.UserPath }) { throw "$MethodName has no argument $other here." }
        [pscustomobject] (@{ ReturnValue = 0 } + ((& $method $it @Arguments) ?? @{}))
    }
}

# .SYNOPSIS
# Gets what an instance owns, belongs to or depends on.
function Get-CimAssociatedInstance {
    [CmdletBinding()] param([Parameter(Mandatory, ValueFromPipeline)] $InputObject, [string] $Association, [string] $ResultClassName)
    process {
        $class, $it = Get-Origin $InputObject
        $found = $Associations.Where{ $class -eq "MSCluster_$($_.From)" -and $Association -in '', "MSCluster_$($_.Name)" -and $ResultClassName -in '', "MSCluster_$($_.To)" }
        if (-not $found) { return Write-Error "$class has no such association here." -Category ObjectNotFound }
        foreach ($each in $found) { & $each.Find | ConvertTo-Instance "MSCluster_$($each.To)" }
    }
}

# An instance is a copy, in which states are numbers and other objects are their names.
filter ConvertTo-Instance([string] $Class) {
    $members = [ordered] @{}
    if ($_ -is [Microsoft.FailoverClusters.PowerShell.ClusterObject]) {
        $members.Name, $members.Id = $_.Name, $_.Id
        if ($null -ne $_.State) { $members.State = [uint] ([long] $_.State -band [uint]::MaxValue) }
        foreach ($property in $_.GetCommonProperties().Where{ $_.Name -ne 'Name' }) {
            $value = $property.Value
            $members[$property.Name] = switch -Regex ($property.Name) {
                '^(PersistentState|SeparateMonitor|AutoMetric)$' { [bool] $value }
                '^FailbackWindow' { $value -eq [uint]::MaxValue ? -1 : [int] $value }
                default { , ($value -is [Collections.Specialized.StringCollection] ? [string[]] @($value) : $value) }
            }
        }
        $members.Caption = $members.Status = $members.InstallDate = $null
    }
    (& $Classes[$Class][1]).GetEnumerator().ForEach{ $members[$_.Key] = $_.Value }
    $instance = [pscustomobject] $members
    $instance.psobject.TypeNames.Insert(0, "Microsoft.Management.Infrastructure.CimInstance#root/MSCluster/$Class")
    $Origins.Add($instance, @($Class, $_))
    $instance
}

# The members that a resource has from its type's library. Asking may load the library, so the answers are kept.
$TypeMembers = @{}
function Get-TypeMember($Type) {
    $key = "$Type $($Type.DllName)"
    if (-not $TypeMembers[$key]) {
        $table = Get-Json $Type "/resource-types/$([uri]::EscapeDataString($Type.Name))/property-table"
        $required = @($table.RequiredDependencyTypes) -ne $null
        $TypeMembers[$key] = @{ QuorumCapable = [bool] $table.IsQuorumCapable; RequiredDependencyTypes = [string[]] $required }
    }
    $TypeMembers[$key]
}

function ConvertTo-DiskMember($Disk) { @{ Name = $Disk.Name; Id = $Disk.Id; Number = [uint] $Disk.Number; Signature = [uint] $Disk.Signature; Size = [ulong] $Disk.Size } }

function Get-Origin($Instance) {
    $origin = $null
    $Origins.TryGetValue($Instance, [ref] $origin) ? $origin : $(throw 'This is not an instance from Get-CimInstance or Get-WmiObject.')
}

# The condition of a query as a script block, and the properties that it uses. Only comparisons, NOT, AND, OR and parentheses are
# translated, so no text of a query is run.
function ConvertFrom-Wql([string] $Condition) {
    # AND binds more tightly than OR in WQL, but not in PowerShell.
    $words = @{ '(' = '(('; ')' = '))'; and = '-and'; or = ') -or ('; not = '-not' }
    $operators = @{ '=' = '-eq'; '<>' = '-ne'; '!=' = '-ne'; '<' = '-lt'; '>' = '-gt'; '<=' = '-le'; '>=' = '-ge'; like = '-like'; is = '-eq'; isnot = '-ne' }
    $comparison = '(?<name>[a-z]\w*(\.\w+)?)\s*(?<operator>[<>!]=|<>|[<>=]|\b(like|is\s+not|is)\b)\s*(?<value>''[^'']*''|"[^"]*"|\d+|null|true|false)'
    $used = @()
    $code = foreach ($token in [regex]::Matches($Condition, "(?i)\b(and|or|not)\b|$comparison|\S")) {
        $name, $operator, $value = ('name', 'operator', 'value').ForEach{ $token.Groups[$_].Value }
        if (-not $name) { $words[$token.Value] ?? $(throw "Invalid query: $Condition"); continue }
        $used += $name.Split('.')[0]
        if ($value[0] -in "'", '"') {
            $text = $value.Substring(1, $value.Length - 2).Replace('\\', '\')
            if ($operator -eq 'like') { $text = $text -replace '[*?`]', '`$0' -replace '%', '*' -replace '_', '?' }
            $value = "'$([Management.Automation.Language.CodeGeneration]::EscapeSingleQuotedStringContent($text))'"
        }
        elseif ($value -notmatch '^\d') { $value = "`$$value" }
        "(`$_.$name $($operators[$operator -replace '\s']) $value)"
    }
    try { [scriptblock]::Create($code ? "($code)" : '$true'), $used } catch { throw "Invalid query: $Condition" }
}
