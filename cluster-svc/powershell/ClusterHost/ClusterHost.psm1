# The commands of Windows that scripts for clusters use beside the cmdlets. pwsh on Linux has none of them but Restart-Computer.
# Each knows only the cluster's part of a computer, and fails for anything else.
Import-Module FailoverClusters -Global
. "$PSScriptRoot/Wmi.ps1"

$Provider = 'Microsoft-Windows-FailoverClustering'
$Features = 'Failover-Clustering', 'RSAT-Clustering', 'RSAT-Clustering-PowerShell'

# .SYNOPSIS
# Makes this session look like one on that node: sets $env:COMPUTERNAME, and the aliases of Windows such as `sort`.
function Use-ClusterNode {
    [CmdletBinding()] param([Parameter(Mandatory)] [string] $Name)
    $env:COMPUTERNAME = $Name
    # On Linux these are programs, which turn objects into text.
    $aliases = @{ sort = 'Sort-Object'; sleep = 'Start-Sleep'; diff = 'Compare-Object'; compare = 'Compare-Object'; tee = 'Tee-Object'; write = 'Write-Output' }
    $aliases.GetEnumerator().ForEach{ Set-Alias $_.Key $_.Value -Scope Global -Force }
}

# .SYNOPSIS
# Restarts the Cluster service of a node, and never a computer.
function Restart-Computer {
    [CmdletBinding(SupportsShouldProcess)]
    param([Parameter(Position = 0, ValueFromPipeline)] [ValidateNotNullOrEmpty()] [string[]] $ComputerName = '.',
        [switch] $Wait, [int] $Timeout, [switch] $Force, [string] $For, [int] $Delay)
    begin { Write-Redundant $PSBoundParameters @{ Force = 'nobody is logged on to a node'; For = '-Wait waits until the node is up'; Delay = '-Wait ends as soon as the node is up' } }
    process {
        if ($Timeout -and -not $Wait) { throw '-Timeout goes with -Wait.' }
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
        [pscustomobject] @{ Status = $status; Name = 'ClusSvc'; DisplayName = 'Cluster Service'; MachineName = $node ?? '.' }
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
# Lists the features that are installed: Failover-Clustering and its PowerShell tools.
function Get-WindowsFeature {
    [CmdletBinding()] param([Parameter(Position = 0)] [string[]] $Name = '*', [string] $ComputerName)
    Write-Redundant $PSBoundParameters @{ ComputerName = 'every node has the same features' }
    foreach ($feature in $Features) {
        if ($Name.Where{ $feature -like $_ }) { [pscustomobject] @{ Name = $feature; Installed = $true; InstallState = 'Installed' } }
    }
}

# .SYNOPSIS
# Reports that Failover-Clustering and its PowerShell tools are installed already, and fails for other features.
function Install-WindowsFeature {
    [CmdletBinding()] [Alias('Add-WindowsFeature')]
    param([Parameter(Position = 0, Mandatory)] [string[]] $Name, [string] $ComputerName, [switch] $IncludeManagementTools, [switch] $IncludeAllSubFeature, [switch] $Restart)
    if ($other = $Name.Where{ $_ -notin $Features }) { return Write-Error "$($other -join ', ') cannot be installed. There are $($Features -join ', ')." -Category NotInstalled }
    Write-Redundant $PSBoundParameters @{
        ComputerName = 'every node has the same features'; Restart = 'nothing changes'
        IncludeManagementTools = 'the module is installed'; IncludeAllSubFeature = 'there are no others'
    }
    Write-Warning 'Nothing is installed: every node has these features already.'
    [pscustomobject] @{ Success = $true; RestartNeeded = 'No'; ExitCode = 'NoChangeNeeded'; FeatureResult = @() }
}

# .SYNOPSIS
# Gets the cluster's events in the log System, the newest first.
function Get-WinEvent {
    [CmdletBinding()]
    param([Parameter(Position = 0)] [string[]] $LogName = '*', [string[]] $ProviderName = '*', [hashtable] $FilterHashtable = @{},
        [int] $MaxEvents = [int]::MaxValue, [string] $ComputerName = '.', [switch] $Oldest)
    $filter = @{ LogName = $LogName; ProviderName = $ProviderName }
    if ($twice = $PSBoundParameters.Keys.Where{ $_ -in $FilterHashtable.Keys }) { throw "Give $twice as a parameter or in -FilterHashtable, not in both." }
    $FilterHashtable.GetEnumerator().ForEach{ $filter[$_.Key] = $_.Value }
    if ($other = $filter.Keys.Where{ $_ -notin 'LogName', 'ProviderName', 'Id', 'Level', 'StartTime', 'EndTime' }) { throw "Events cannot be filtered by $other." }
    if (-not @($filter.LogName).Where{ 'System' -like $_ } -or -not @($filter.ProviderName).Where{ $Provider -like $_ }) {
        return Write-Error "There are only the events of $Provider in the log System." -Category ObjectNotFound -ErrorId NoMatchingLogsFound
    }
    $levels = 'LogAlways', 'Critical', 'Error', 'Warning', 'Information', 'Debug'
    $node = Get-NodeName $ComputerName
    $isNode = $node -in (Get-ClusterNode -Cluster $node).Name
    # An event without a node is one that all nodes have.
    $events = @(Get-Json $node '/events?limit=10000' | Where-Object { $_.EventId -and (-not $isNode -or ($_.Node ?? $node) -eq $node) } | ForEach-Object {
            [pscustomobject] @{
                TimeCreated = $_.Time.ToLocalTime(); Id = [int] $_.EventId; LevelDisplayName = $_.Level; Message = $_.Text; Level = $levels.IndexOf($_.Level)
                ProviderName = $Provider; LogName = 'System'; MachineName = $_.Node ?? $node; Properties = $_.Parameters
            }
        } | Where-Object {
            (-not $filter.Id -or $_.Id -in $filter.Id) -and (-not $filter.Level -or $_.Level -in $filter.Level) -and
            (-not $filter.StartTime -or $_.TimeCreated -ge $filter.StartTime) -and (-not $filter.EndTime -or $_.TimeCreated -le $filter.EndTime)
        })
    # On Windows the log is never empty, so only a filter finds nothing.
    if (-not $events -and ($FilterHashtable.Count -or $ProviderName -ne '*')) { return Write-Error 'No events were found that match the filter.' -Category ObjectNotFound -ErrorId NoMatchingEventsFound }
    if (-not $Oldest) { [Array]::Reverse($events) }
    $events | Select-Object -First $MaxEvents
}

# The node that a computer's name means; null for this computer, unless Use-ClusterNode has made it one.
function Get-NodeName([string] $Computer) {
    $Computer -notin '.', 'localhost' ? $Computer.Split('.')[0] : $env:COMPUTERNAME ? $env:COMPUTERNAME : $null
}

# Outside a lab, only its own machine can start a node again, so a restart would leave it stopped.
function Test-Restartable([string] $Node) {
    try { $connection = [Microsoft.FailoverClusters.PowerShell.Connection]::Find($Node) } catch { return Write-Error -Exception $_.Exception.InnerException }
    $connection.IsLab ? $true : (Write-Error "Only a node of a lab is restarted. On its machine, run ``systemctl restart wolfden``." -Category NotImplemented)
}

# The name of the node, if its service has this status.
function Get-NodeService([string] $Name, [string] $Computer, [string] $Status) {
    if (-not (Get-NodeName $Computer)) { return Write-Error 'This computer is no node. Call Use-ClusterNode first.' -Category InvalidArgument }
    Get-Service $Name -ComputerName $Computer | Where-Object Status -EQ $Status | ForEach-Object MachineName
}

function Get-Json([string] $Cluster, [string] $Path) {
    [Microsoft.FailoverClusters.PowerShell.Connection]::Find($Cluster).GetText($Path) | ConvertFrom-Json
}

function Write-Redundant($Given, [hashtable] $Reasons) {
    $Reasons.Keys.Where{ $Given[$_] }.ForEach{ Write-Warning "-$_ is not needed: $($Reasons[$_])." }
}
