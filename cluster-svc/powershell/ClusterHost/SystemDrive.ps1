# The drive C: of a computer. That of a lab node is in the node's Wine prefix, to which Wine's files are added when a Windows
# program first runs (cluster-svc/node/src/wine/prefix.rs). Any other computer has a folder in the user's state directory.

# Names are case-sensitive here, so each standard folder has links with the other spellings that scripts use.
$StandardFolders = [ordered] @{
    'windows' = 'Windows', 'WINDOWS'; 'windows/Cluster' = 'cluster'; 'windows/system32' = 'System32'; 'windows/temp' = 'Temp', 'TEMP'
    'Temp' = 'temp', 'TEMP'; 'users' = 'Users'; 'ProgramData' = @(); 'Program Files' = @()
}

# Creates the standard folders on a computer's drive, and returns the drive's folder.
function Initialize-SystemDrive([string] $Name, [string] $Cluster) {
    $root = (Get-LabNodeDrive $Name $Cluster) ?? (Get-StandaloneDrive $Name)
    $reports = "$(Get-StateFolder)/reports"
    foreach ($folder in (Get-StateFolder), $reports, (Split-Path $root), $root) {
        $null = [IO.Directory]::CreateDirectory($folder, [IO.UnixFileMode] 'UserRead, UserWrite, UserExecute')
    }
    foreach ($folder in $StandardFolders.Keys) {
        $wanted = [IO.DirectoryInfo] "$root/$folder"
        # A Windows program may have created the folder with another spelling.
        $actual = $wanted.Parent.GetDirectories().Where{ $_.Name -eq $wanted.Name } | Select-Object -First 1
        $actual ??= [IO.Directory]::CreateDirectory($wanted)
        foreach ($spelling in @($wanted.Name) + $StandardFolders[$folder]) { Add-Link "$($wanted.Parent)/$spelling" $actual.Name }
    }
    Add-Link "$root/windows/Cluster/Reports" $reports
    $root
}

# Called by the cmdlets that start or delete a lab or add a node, because the session's computer may now have another drive.
# Scripts prepare a server before they add it, so the servers that have joined bring their files.
function Update-SystemDrive([string] $Cluster, [string[]] $Joined) {
    foreach ($name in $Joined.Where{ [IO.Directory]::Exists((Get-StandaloneDrive $_)) }) {
        Copy-MissingItem (Get-StandaloneDrive $name) (Initialize-SystemDrive $name $Cluster)
    }
    if (-not $env:SystemDrive) { return }
    $location = $PWD.Path
    Set-Location /
    Set-CurrentNode $env:COMPUTERNAME
    Set-Location -LiteralPath ((Test-Path -LiteralPath $location) ? $location : 'C:/')
}

# Nothing for a computer that has no folder in a running lab.
function Get-LabNodeDrive([string] $Name, [string] $Cluster) {
    try { $lab = Get-Json $Cluster '/lab' } catch { return Write-Debug "There is no lab: $_" }
    $node = @($lab.Nodes.Name; $lab.EvictedNodes) -eq $Name | Select-Object -First 1
    if ($node -and [IO.Directory]::Exists("$($lab.Directory)/$node/run")) { "$($lab.Directory)/$node/wine/drive_c" }
}

function Get-StandaloneDrive([string] $Name) { "$(Get-StateFolder)/computers/$($Name.ToLowerInvariant())" }

function Get-StateFolder { "$($env:XDG_STATE_HOME ? $env:XDG_STATE_HOME : "$HOME/.local/state")/wolfden" }

function Copy-MissingItem([IO.DirectoryInfo] $From, [string] $To) {
    $null = [IO.Directory]::CreateDirectory($To)
    foreach ($item in $From.GetFileSystemInfos()) {
        $target = "$To/$($item.Name)"
        if ($item.LinkTarget) { Add-Link $target $item.LinkTarget }
        elseif ($item -is [IO.DirectoryInfo]) { Copy-MissingItem $item $target }
        elseif (-not [IO.Path]::Exists($target)) { $null = $item.CopyTo($target) }
    }
}

function Add-Link([string] $Path, [string] $Target) {
    if ([IO.Path]::Exists($Path)) { return }
    # Another session may be creating the same link.
    try { $null = [IO.File]::CreateSymbolicLink($Path, $Target) } catch { if (-not [IO.Path]::Exists($Path)) { throw } }
}
