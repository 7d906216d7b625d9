# The cluster's events in the logs System and Operational (docs/reference/events.md).

$Provider = 'Microsoft-Windows-FailoverClustering'
# The names of the logs, and what the API calls them.
$Logs = @{ System = 'System'; "$Provider/Operational" = 'Operational' }
$Levels = 'LogAlways', 'Critical', 'Error', 'Warning', 'Information', 'Debug'
Update-TypeData -TypeName ClusterHost.Event -DefaultDisplayPropertySet TimeCreated, Id, LevelDisplayName, Message -Force -WhatIf:$false -Confirm:$false

# .SYNOPSIS
# Gets the cluster's events in the logs System and Microsoft-Windows-FailoverClustering/Operational, the newest first.
function Get-WinEvent {
    [CmdletBinding()]
    param([Parameter(Position = 0)] [string[]] $LogName = '*', [string[]] $ProviderName = '*', [hashtable] $FilterHashtable = @{}, [string] $FilterXPath,
        [xml] $FilterXml, [int] $MaxEvents = [int]::MaxValue, [string] $ComputerName = '.', [switch] $Oldest, $Credential)
    Write-Redundant $PSBoundParameters @{ Credential = 'there are no user accounts' }
    if ($FilterXml) {
        $selections = @($FilterXml.SelectNodes('//Select | //Suppress'))
        if ($selections.Count -ne 1) { throw '-FilterXml takes a query with one Select, and no Suppress.' }
        $LogName, $FilterXPath = ($selections[0].Path ?? $selections[0].ParentNode.Path), $selections[0].InnerText
    }
    $filter = @{ LogName = $LogName; ProviderName = $ProviderName }
    if ($twice = $PSBoundParameters.Keys.Where{ $_ -in $FilterHashtable.Keys }) { throw "Specify $twice as a parameter or in -FilterHashtable, not in both." }
    $FilterHashtable.GetEnumerator().ForEach{ $filter[$_.Key] = $_.Value }
    if ($other = $filter.Keys.Where{ $_ -notin 'LogName', 'ProviderName', 'Id', 'Level', 'StartTime', 'EndTime' }) { throw "Events cannot be filtered by $other." }

    # Monitors silence errors here, because finding no events is one too. A warning still reaches them.
    $missing = @($filter.LogName).Where{ -not ($Logs.Keys -like $_) } + @($filter.ProviderName).Where{ $Provider -notlike $_ }
    if ($missing) { Write-Warning "The events of $($missing -join ', ') are not emulated." }
    $names = @($filter.LogName).ForEach{ $Logs.Keys -like $_ } | Select-Object -Unique
    if (-not $names -or -not @($filter.ProviderName).Where{ $Provider -like $_ }) {
        return Write-Error "Only $Provider events are available, in $($Logs.Keys -join ' and ')." -Category ObjectNotFound -ErrorId NoMatchingLogsFound
    }

    $events = @($names | ForEach-Object { Read-EventLog $_ $ComputerName } | Where-Object {
            (-not $filter.Id -or $_.Id -in $filter.Id) -and (-not $filter.Level -or $_.Level -in $filter.Level) -and
            (-not $filter.StartTime -or $_.TimeCreated -ge $filter.StartTime) -and (-not $filter.EndTime -or $_.TimeCreated -le $filter.EndTime) -and
            (-not $FilterXPath -or (Test-EventPath $_ $FilterXPath))
        } | Sort-Object TimeCreated -Stable)
    # On Windows the log is never empty, so only a filter finds nothing.
    if (-not $events -and ($FilterHashtable.Count -or $FilterXPath -or $ProviderName -ne '*')) {
        return Write-Error 'No events were found that match the specified selection criteria.' -Category ObjectNotFound -ErrorId NoMatchingEventsFound
    }
    if (-not $Oldest) { [Array]::Reverse($events) }
    $events | Select-Object -First $MaxEvents
}

# .SYNOPSIS
# Gets the cluster's events in the log System, with the members that Windows PowerShell 5.1 gives them.
function Get-EventLog {
    [CmdletBinding()]
    param([Parameter(Position = 0, Mandatory)] [string] $LogName, [Parameter(Position = 1)] [long[]] $InstanceId, [string[]] $ComputerName = '.',
        [string[]] $Source = '*', [string[]] $EntryType, [string] $Message = '*', [datetime] $After, [datetime] $Before, [int] $Newest = [int]::MaxValue)
    $filter = @{ LogName = $LogName; ProviderName = $Source; Id = $InstanceId; StartTime = $After; EndTime = $Before }
    foreach ($computer in $ComputerName) {
        Get-WinEvent -FilterHashtable $filter -ComputerName $computer | ForEach-Object {
            [pscustomobject] @{
                TimeGenerated = $_.TimeCreated; TimeWritten = $_.TimeCreated; EntryType = $_.LevelDisplayName -replace 'Critical', 'Error'; Source = $Provider
                EventID = $_.Id; InstanceId = $_.Id; Message = $_.Message; MachineName = $_.MachineName; ReplacementStrings = $_.Properties.Value
            }
        } | Where-Object { (-not $EntryType -or $_.EntryType -in $EntryType) -and $_.Message -like $Message } | Select-Object -First $Newest
    }
}

# The events of a node, oldest first. A session that is on no node gets those of the whole cluster.
function Read-EventLog([string] $Log, [string] $Computer) {
    $node = Get-NodeName $Computer
    # Only the node itself has all of its events.
    $labNode = Get-LabNode $node
    $source = $labNode.Process -eq 'running' -and $labNode.ApiAddress ? $labNode.ApiAddress : $node
    foreach ($notice in Get-Json $source "/events?limit=10000&log=$($Logs[$Log])") {
        # An event without a node is one that all nodes have.
        if ($node -and ($notice.Node ?? $node) -ne $node) { continue }
        [pscustomobject] @{
            PSTypeName = 'ClusterHost.Event'; TimeCreated = $notice.Time.ToLocalTime(); Id = [int] $notice.EventId; LevelDisplayName = $notice.Level
            Message = $notice.Text; Level = $Levels.IndexOf($notice.Level); ProviderName = $Provider; LogName = $Log; MachineName = $notice.Node ?? $node
            Properties = $notice.Parameters
        }
    }
}

# Whether an event matches an XPath query on its System element. XPath itself compares only numbers, so times become ages in ms.
function Test-EventPath($Record, [string] $XPath) {
    if ($XPath -match 'EventData|UserData') { throw 'Events can only be filtered by their System element.' }
    $now = Get-Date
    $XPath = $XPath -replace 'timediff\(@SystemTime\)', '@Age' -replace '@SystemTime\s*([<>]=?)\s*[''"](.*?)[''"]', {
        "$([long] ($now - [datetime] $_.Groups[2].Value).TotalMilliseconds) $($_.Groups[1]) @Age"
    }
    $xml = [xml] "<Event><System><Provider Name='$Provider'/><EventID>$($Record.Id)</EventID><Level>$($Record.Level)</Level>
        <TimeCreated Age='$([long] ($now - $Record.TimeCreated).TotalMilliseconds)'/><Computer>$($Record.MachineName)</Computer></System></Event>"
    $xml.SelectNodes($XPath).Count -gt 0
}
