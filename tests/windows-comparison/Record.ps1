# Creates a one-node cluster on this computer, runs Experiments.ps1, and removes the cluster.
# This script has run only on Wolfden. It must also work in Windows PowerShell 5.1.
param(
    # The folder that contains probe.dll, probe-ex.dll and rust.dll.
    [Parameter(Mandatory = $true)] [string] $Dlls,
    # The resource type that rust.dll implements.
    [Parameter(Mandatory = $true)] [string] $RustType,
    # The folder for results.json, calls.txt, cluster.reg and the cluster log.
    [Parameter(Mandatory = $true)] [string] $Destination,
    # How long to watch for further calls after each experiment.
    [int] $SettleSeconds = 5,
    # The names of experiments to skip.
    [string[]] $Exclude = @()
)

$ErrorActionPreference = 'Stop'
$ProbeFolder = 'C:\probe'
# Long enough to set up Wine on a busy computer, and for timers that count whole minutes.
$TimeoutSeconds = 180

# Runs one experiment in a role of its own, and returns its calls, states and observations.
# -Calls selects the entry points to record. -Concurrent means that the order of calls to different
# resources may vary between runs.
function Experiment {
    param(
        [string] $Role,
        [string] $Question,
        [scriptblock] $Steps,
        [string] $Calls = 'Online|Offline|Terminate',
        [switch] $Concurrent
    )

    if ($Role -in $Exclude) {
        return
    }

    Write-Host "${Role}: $Question"
    $null = Add-ClusterGroup -Name $Role
    $notes = @()
    try {
        & $Steps | ForEach-Object { $notes += "$_" }
    }
    catch {
        $notes += "error: $_"
    }
    Start-Sleep -Seconds $SettleSeconds

    $resources = Get-ClusterResource | Where-Object Name -Like "$Role-*" | Sort-Object Name
    [pscustomobject] @{
        Name = $Role
        Question = $Question
        Concurrent = [bool] $Concurrent
        Calls = @(Get-Call ".*\.($Calls)") -join ' '
        States = @($resources | ForEach-Object { "$($_.Name)=$($_.State)" }) -replace "^$Role-" -join ' '
        Notes = $notes -join '; '
    }

    Remove-Item -Path "$ProbeFolder\*.block"
    foreach ($resource in $resources) {
        Invoke-Request { Stop-ClusterResource -Name $resource.Name -Wait 30 }
    }
}

# The following functions work on the current experiment. Its resource A is named "$Role-A".

function Add-Probe {
    param([string] $Name, [hashtable] $Properties = @{}, [string] $Type = 'Probe', $Group = $Role)

    $resource = Add-ClusterResource -Name "$Role-$Name" -Group $Group -ResourceType $Type
    # Faults are noticed quickly, and IsAlive is called only for a reason.
    $resource.LooksAlivePollInterval = 200
    $resource.IsAlivePollInterval = 3600000
    # Windows refuses a RetryPeriodOnFailure below RestartPeriod, which sorts first.
    foreach ($property in $Properties.Keys | Sort-Object) {
        $resource.$property = $Properties[$property]
    }
}

function Get-Probe([string] $Name) {
    Get-ClusterResource -Name "$Role-$Name"
}

function Start-Probe([string] $Name, [string] $Until = 'Online') {
    Invoke-Request { Start-ClusterResource -Name "$Role-$Name" -Wait 0 }
    Wait-State $Name $Until
}

# Simulates a failure, and waits for Terminate and then for the given state.
function Invoke-Failure([string] $Name, [string] $Until = 'Online') {
    $before = @(Get-Call "$Name\.Terminate").Count
    $null = Test-ClusterResourceFailure -Name "$Role-$Name"
    Wait-Call "$Name\.Terminate" ($before + 1)
    # The resource may still be shown as online from before the failure.
    if ($Until -eq 'Online') {
        Wait-Call "$Name\.Online" ($before + 2)
    }
    Wait-State $Name $Until
}

# See probe.c for the faults.
function Add-Fault([string[]] $Faults) {
    foreach ($fault in $Faults) {
        $null = New-Item -Path "$ProbeFolder\$Role-$fault.$([guid]::NewGuid())" -ItemType File
    }
}

function Block-Call([string] $Call) {
    $null = New-Item -Path "$ProbeFolder\$Role-$Call.block" -ItemType File
}

function Unblock-Call([string] $Call) {
    Remove-Item -Path "$ProbeFolder\$Role-$Call.block"
}

function Get-Call([string] $Pattern) {
    @(Get-Content -Path "$ProbeFolder\calls.txt") -match "^$Role-($Pattern)$" -replace "^$Role-"
}

function Wait-Call([string] $Pattern, [int] $Count = 1) {
    Wait-Until "call $Count of $Pattern" { @(Get-Call $Pattern).Count -ge $Count }
}

function Wait-State([string] $Name, [string] $Pattern) {
    Wait-Until "$Name to be $Pattern" { "$((Get-Probe $Name).State)" -match "^($Pattern)$" }
}

function Wait-Until([string] $Description, [scriptblock] $Condition) {
    $clock = [Diagnostics.Stopwatch]::StartNew()
    while (-not (& $Condition)) {
        if ($clock.Elapsed.TotalSeconds -gt $TimeoutSeconds) {
            throw "timed out waiting for $Description"
        }
        Start-Sleep -Milliseconds 100
    }
}

# Continues after an error, such as a failure that an experiment has caused on purpose.
function Invoke-Request([scriptblock] $Request) {
    try {
        $null = & $Request
    }
    catch {
        Write-Warning "$_"
    }
}

# Unlike Get-Cluster, GetNodeClusterState also recognises a node whose service is stopped.
function Assert-NotClustered {
    $api = Add-Type -Name ClusterApi -PassThru -MemberDefinition @'
[DllImport("clusapi.dll")]
public static extern uint GetNodeClusterState(IntPtr nodeName, out uint state);
'@
    $clusterConfigured = 2
    $state = [uint32] 0
    $code = $api::GetNodeClusterState([IntPtr]::Zero, [ref] $state)
    if ($code -ne 0) {
        throw "Cannot determine whether this computer belongs to a cluster (error $code)."
    }
    if ($state -band $clusterConfigured) {
        throw ('This computer already belongs to a cluster. The experiments crash the Resource ' +
            'Monitor and remove the cluster, so run them on a disposable computer.')
    }
}

$isWolfden = $PSVersionTable.Platform -eq 'Unix'
if ($isWolfden) {
    Use-ClusterNode -Name n1
}
Assert-NotClustered

$Dlls = Convert-Path -Path $Dlls
$Destination = (New-Item -Path $Destination -ItemType Directory -Force).FullName
$installation = Install-WindowsFeature -Name Failover-Clustering -IncludeManagementTools
if ($installation.RestartNeeded -eq 'Yes') {
    throw ('This computer must restart before it can form a cluster, which a hosted runner cannot do. ' +
        'Use a self-hosted runner on which Failover Clustering is already installed.')
}
Import-Module -Name FailoverClusters
$null = New-Cluster -Name Comparison -Node $env:COMPUTERNAME -NoStorage -AdministrativeAccessPoint None -Force
$results = @()
try {
    $null = New-Item -Path "$ProbeFolder\calls.txt" -ItemType File -Force
    Copy-Item -Path "$Dlls/*.dll" -Destination $ProbeFolder
    $null = Add-ClusterResourceType -Name Probe -Dll "$ProbeFolder\probe.dll"

    & "$PSScriptRoot/Experiments.ps1" | ForEach-Object { $results += $_ }
}
finally {
    ConvertTo-Json -InputObject $results | Set-Content -Path "$Destination/results.json"
    Invoke-Request { Copy-Item -Path "$ProbeFolder\calls.txt" -Destination $Destination }
    if ($isWolfden) {
        cluster registry export --output "$Destination/cluster.reg"
    }
    else {
        reg.exe export HKLM\Cluster "$Destination\cluster.reg" /y
    }
    Invoke-Request { Get-ClusterLog -Destination $Destination }
    Invoke-Request { Remove-Cluster -Force }
}
