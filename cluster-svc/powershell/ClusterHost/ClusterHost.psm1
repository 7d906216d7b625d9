# The commands of Windows that scripts for clusters use beside the cmdlets.
# Each knows only the cluster's part of a computer, and fails for anything else.
Import-Module FailoverClusters -Global
Set-StrictMode -Off
. "$PSScriptRoot/Events.ps1"
. "$PSScriptRoot/Remoting.ps1"
. "$PSScriptRoot/SystemDrive.ps1"
. "$PSScriptRoot/Wmi.ps1"

$Features = 'Failover-Clustering', 'RSAT-Clustering', 'RSAT-Clustering-PowerShell', 'RSAT-Clustering-Mgmt', 'RSAT-Clustering-CmdInterface',
'File-Services', 'FS-FileServer'

# .SYNOPSIS
# Makes this session look like one on that node: sets $env:COMPUTERNAME and $env:TEMP, the drive C:, and the aliases of Windows such as `sort`.
function Use-ClusterNode {
    [CmdletBinding()] param([Parameter(Mandatory)] [string] $Name)
    Set-CurrentNode $Name
    # On Linux these are programs, which turn objects into text.
    $aliases = @{ sort = 'Sort-Object'; sleep = 'Start-Sleep'; diff = 'Compare-Object'; compare = 'Compare-Object'; tee = 'Tee-Object'; write = 'Write-Output' }
    $aliases += @{ ls = 'Get-ChildItem'; cat = 'Get-Content'; cp = 'Copy-Item'; mv = 'Move-Item'; rm = 'Remove-Item'; 'cluster.exe' = 'cluster' }
    $programs = @{ hostname = 'Get-ComputerName'; net = 'Invoke-NetCommand'; powershell = 'pwsh' }
    $programs.GetEnumerator().ForEach{ $aliases[$_.Key] = $aliases["$($_.Key).exe"] = $_.Value }
    function global:mkdir { New-Item -ItemType Directory @args }
    $aliases.GetEnumerator().ForEach{ Set-Alias $_.Key $_.Value -Scope Global -Force }
}

# .SYNOPSIS
# Gets the name of this node. On a node, `hostname` is an alias of it.
function Get-ComputerName { [CmdletBinding()] param() (Get-NodeName .) ?? [Environment]::MachineName }

# .SYNOPSIS
# Starts or stops ClusSvc. On a node, `net` is an alias of it, as in `net start clussvc /forcequorum`.
function Invoke-NetCommand {
    [CmdletBinding()] param([Parameter(ValueFromRemainingArguments)] [string[]] $Arguments)
    switch -Regex ("$Arguments" -replace 'Cluster Service', 'clussvc') {
        '^stop clussvc( /y)?$' { Stop-Service ClusSvc }
        '^start clussvc$' { Start-Service ClusSvc }
        '^start clussvc /(fq|forcequorum|fixquorum)$' { $null = Start-ClusterNode -ForceQuorum }
        '^start clussvc /(pq|preventquorum)$' { $null = Start-ClusterNode -PreventQuorum -Wait 0 }
        default { Write-Error "'net $Arguments' is not emulated. Use 'net stop clussvc' or 'net start clussvc [/fq | /pq]'." -Category NotImplemented }
    }
}

# .SYNOPSIS
# Restarts the Cluster service of a node, and never a computer.
function Restart-Computer {
    [CmdletBinding(SupportsShouldProcess)]
    param([Parameter(Position = 0, ValueFromPipeline)] [ValidateNotNullOrEmpty()] [string[]] $ComputerName = '.',
        [switch] $Wait, [int] $Timeout, [switch] $Force, [string] $For, [int] $Delay, [Alias('WsmanAuthentication')] $Protocol, $Credential)
    begin {
        Write-Redundant $PSBoundParameters @{
            Force = 'nobody is logged on to a node'; For = '-Wait waits until the node is up'; Delay = '-Wait ends as soon as the node is up'
            Protocol = 'the nodes run on this computer'; Credential = 'there are no user accounts'
        }
    }
    process {
        if ($Timeout -and -not $Wait) { throw '-Timeout requires -Wait.' }
        $waiting = -not $Wait ? @{ Wait = 0 } : $Timeout ? @{ Wait = $Timeout } : @{}
        foreach ($name in $ComputerName) {
            $node = Get-NodeName $name
            if (-not $node) { Write-Error "Restart-Computer restarts a node, never this computer. Name the node, or call Use-ClusterNode first." -Category InvalidArgument }
            elseif ((Test-Restartable $node) -and $PSCmdlet.ShouldProcess($node)) {
                $restarted = Stop-ClusterNode $node -Cluster $node -Confirm:$false | Start-ClusterNode @waiting
                if ($Timeout -and $restarted.State -notin 'Up', 'Paused') { Write-Error "'$node' is not up after $Timeout seconds." -Category OperationTimeout }
            }
        }
    }
}

# .SYNOPSIS
# Gets the service ClusSvc of a node. Without a node, it runs if it does on any.
function Get-Service {
    [CmdletBinding()] param([Parameter(Position = 0)] [Alias('ServiceName')] [string[]] $Name = '*', [string] $DisplayName = '*', [string[]] $ComputerName = '.')
    $known, $unknown = $Name.Where({ 'ClusSvc' -like $_ -or 'Cluster Service' -like $_ }, 'Split')
    $isFound = $known -and 'Cluster Service' -like $DisplayName
    if ($unknown -or -not $isFound) { Write-Error 'The only service is ClusSvc, the Cluster Service.' -Category ObjectNotFound -ErrorId NoServiceFoundForGivenName }
    if (-not $isFound) { return }
    foreach ($computer in $ComputerName) {
        $node = Get-NodeName $computer
        # A lab knows its processes, also while there is no quorum.
        $lab = try { Get-Json $node '/lab' } catch { $null }
        $states = $lab ? $lab.Nodes.Where{ $_.Name -like ($node ?? '*') }.Process : (Get-ClusterNode ($node ?? '*') -ErrorAction Ignore).State
        if ($null -eq $states -and $computer -ne '.') { Write-Error "There is no node '$computer'." -Category ObjectNotFound; continue }
        $status = @($states).Where{ "$_" -notin '', 'stopped', 'Down', 'Unknown' }.Count ? 'Running' : 'Stopped'
        [pscustomobject] @{ Status = $status; Name = 'ClusSvc'; DisplayName = 'Cluster Service'; ServiceName = 'ClusSvc'; StartType = 'Automatic'; MachineName = $node ?? '.' }
    }
}

# .SYNOPSIS
# Starts the service ClusSvc of this node, or of one from Get-Service.
function Start-Service {
    [CmdletBinding()] param([Parameter(Position = 0, Mandatory, ValueFromPipelineByPropertyName)] [string] $Name, [Parameter(ValueFromPipelineByPropertyName, DontShow)] [string] $MachineName = '.')
    process { Get-NodeService $Name $MachineName Stopped | ForEach-Object { $null = Start-ClusterNode $_ -Cluster $_ -Wait 0 } }
}

# .SYNOPSIS
# Stops the service ClusSvc of this node, or of one from Get-Service.
function Stop-Service {
    [CmdletBinding()] param([Parameter(Position = 0, Mandatory, ValueFromPipelineByPropertyName)] [string] $Name, [Parameter(ValueFromPipelineByPropertyName, DontShow)] [string] $MachineName = '.', [switch] $Force)
    begin { Write-Redundant $PSBoundParameters @{ Force = 'no service depends on ClusSvc' } }
    process { Get-NodeService $Name $MachineName Running | ForEach-Object { $null = Stop-ClusterNode $_ -Cluster $_ } }
}

# .SYNOPSIS
# Stops and starts the service ClusSvc of this node, or of one from Get-Service.
function Restart-Service {
    [CmdletBinding()] param([Parameter(Position = 0, Mandatory, ValueFromPipelineByPropertyName)] [string] $Name, [Parameter(ValueFromPipelineByPropertyName, DontShow)] [string] $MachineName = '.', [switch] $Force)
    process {
        if (Test-Restartable (Get-NodeName $MachineName)) { Stop-Service $Name -MachineName $MachineName -Force:$Force; Start-Service $Name -MachineName $MachineName }
    }
}

# .SYNOPSIS
# Lists the features that are installed: Failover-Clustering, its tools and the file server.
function Get-WindowsFeature {
    [CmdletBinding()] param([Parameter(Position = 0)] [string[]] $Name = '*', [string] $ComputerName)
    Write-Redundant $PSBoundParameters @{ ComputerName = 'every node has the same features' }
    foreach ($feature in $Features) {
        if ($Name.Where{ $feature -like $_ }) { [pscustomobject] @{ Name = $feature; Installed = $true; InstallState = 'Installed' } }
    }
}

# .SYNOPSIS
# Reports that Failover-Clustering, its tools and the file server are installed already, and fails for other features.
function Install-WindowsFeature {
    [CmdletBinding()] [Alias('Add-WindowsFeature')]
    param([Parameter(Position = 0, Mandatory)] [string[]] $Name, [string] $ComputerName, [switch] $IncludeManagementTools, [switch] $IncludeAllSubFeature, [switch] $Restart)
    if ($Name -like 'MSMQ*') { return Write-Error 'MSMQ cannot be installed. To simulate it, run: Add-ClusterResourceType MSMQ mqclus.dll' -Category NotInstalled }
    if ($other = $Name.Where{ $_ -notin $Features }) { return Write-Error "$($other -join ', ') cannot be installed. The available features are $($Features -join ', ')." -Category NotInstalled }
    Write-Redundant $PSBoundParameters @{
        ComputerName = 'every node has the same features'; Restart = 'nothing changes'
        IncludeManagementTools = 'the module is installed'; IncludeAllSubFeature = 'there are no others'
    }
    Write-Verbose 'Nothing was installed: every node already has these features.'
    [pscustomobject] @{ Success = $true; RestartNeeded = 'No'; ExitCode = 'NoChangeNeeded'; FeatureResult = @() }
}

# .SYNOPSIS
# Gets the volumes of the cluster disks that are online on this node. The computer's own volumes are not listed.
function Get-Volume {
    [CmdletBinding()] param([string] $FileSystemLabel = '*', [Parameter(ValueFromPipeline)] $Partition)
    process {
        $online = (Get-LocalResource 'Physical Disk').Name
        $disks = Get-Json '' '/disks' | Where-Object { $Partition ? $_.Number -eq $Partition.DiskNumber : $_.SharedVolume -or ($_.Resource -and $_.Resource -in $online) }
        foreach ($disk in $disks | Where-Object Name -Like $FileSystemLabel) {
            $id = $disk.VolumeName
            [pscustomobject] @{
                FileSystemLabel = $disk.Name; FileSystem = $disk.FileSystem; Path = $id
                DriveType = 'Fixed'; HealthStatus = 'Healthy'; Size = [ulong] $disk.Size; SizeRemaining = [ulong] $disk.FreeSpace; UniqueId = $id; ObjectId = $id
            }
        }
    }
}

# .SYNOPSIS
# Gets the disks that are attached to the nodes.
function Get-Disk {
    [CmdletBinding()] param([Parameter(Position = 0)] [uint[]] $Number, [string] $CimSession)
    Get-Json $CimSession '/disks' | Where-Object { $null -eq $Number -or $_.Number -in $Number } | ForEach-Object {
        [pscustomobject] @{ Number = [uint] $_.Number; FriendlyName = $_.Name; Guid = $_.Id; Signature = [uint] $_.Signature; Size = [ulong] $_.Size; PartitionStyle = 'GPT'; IsClustered = [bool] $_.Resource }
    }
}

# .SYNOPSIS
# Gets the partitions of disks. Each disk has one.
function Get-Partition {
    [CmdletBinding()] param([Parameter(Position = 0)] [uint[]] $DiskNumber, [Parameter(ValueFromPipeline)] $Disk)
    process { $Disk ?? (Get-Disk $DiskNumber) | ForEach-Object { [pscustomobject] @{ DiskNumber = $_.Number; PartitionNumber = [uint] 1; Size = $_.Size } } }
}

# .SYNOPSIS
# Gets the File Share resources that are online on this node.
function Get-SmbShare {
    [CmdletBinding()] param([Parameter(Position = 0)] [string] $Name = '*')
    $shares = Get-LocalResource 'File Share' | ForEach-Object {
        $values = @{}
        foreach ($property in $_.GetPrivateProperties()) { $values[$property.Name] = $property.Value }
        [pscustomobject] @{ Name = $values.ShareName; Path = $values.Path; Description = $values.Remark; ShareState = 'Online' }
    } | Where-Object Name -Like $Name
    if (-not $shares -and -not [WildcardPattern]::ContainsWildcardCharacters($Name)) { Write-Error "No share '$Name' is online on this node." -Category ObjectNotFound }
    $shares
}

# The resources of a type that are online on this node; on any node, if the session is not on one.
function Get-LocalResource([string] $Type) {
    Get-ClusterResource | Where-Object { $_.ResourceType -eq $Type -and $_.State -eq 'Online' -and $_.OwnerNode.Name -like ((Get-NodeName .) ?? '*') }
}

# The node that has or owns a computer name; null for this computer, unless Use-ClusterNode has made it one.
function Get-NodeName([string] $Computer) {
    $Computer -notin '.', 'localhost' ? [Microsoft.FailoverClusters.PowerShell.Connection]::FindNode($Computer) : $env:COMPUTERNAME ? $env:COMPUTERNAME : $null
}

# Outside a lab, only its own machine can start a node again, so a restart would leave it stopped.
function Test-Restartable([string] $Node) {
    try { $connection = [Microsoft.FailoverClusters.PowerShell.Connection]::Find($Node) } catch { return Write-Error -Exception $_.Exception.InnerException }
    $connection.IsLab ? $true : (Write-Error "Only lab nodes can be restarted. On the node's machine, run ``systemctl restart wolfden``." -Category NotImplemented)
}

# The name of the node, if its service has this status.
function Get-NodeService([string] $Name, [string] $Computer, [string] $Status) {
    if (-not (Get-NodeName $Computer)) { return Write-Error 'This computer is not a cluster node. Call Use-ClusterNode first.' -Category InvalidArgument }
    Get-Service $Name -ComputerName $Computer | Where-Object Status -EQ $Status | ForEach-Object MachineName
}

# $Cluster is a name or address, or any object of the cmdlets.
function Get-Json($Cluster, [string] $Path) {
    [Microsoft.FailoverClusters.PowerShell.Connection]::Of($Cluster).GetText($Path) | ConvertFrom-Json
}

function Write-Redundant($Given, [hashtable] $Reasons) {
    $Reasons.Keys.Where{ $Given[$_] }.ForEach{ Write-Verbose "-$_ is not needed: $($Reasons[$_])." }
}
