# A computer's drive C:. A lab node's drive is in the node's Wine prefix, to which Wine's files are
# added when a Windows program first runs (cluster-svc/node/src/wine/prefix.rs). Any other computer
# has a folder in the user's state directory.

# File names are case-sensitive here, so each standard folder has links with the other spellings
# that scripts use.
$StandardFolders = [ordered] @{
    'windows' = 'Windows', 'WINDOWS'
    'windows/Cluster' = 'cluster'
    'windows/system32' = 'System32'
    'windows/temp' = 'Temp', 'TEMP'
    'Temp' = 'temp', 'TEMP'
    'users' = 'Users'
    'ProgramData' = @()
    'Program Files' = @()
    'Program Files/Common Files' = @()
    'Program Files (x86)' = @()
    'Program Files (x86)/Common Files' = @()
    'users/Public' = @()
    'users/Administrator' = @()
    'users/Administrator/AppData' = @()
    'users/Administrator/AppData/Local' = @()
    'users/Administrator/AppData/Roaming' = @()
}

# The variables that name those folders. If one were empty, a script that writes below it would write
# to the root of this computer.
$FolderVariables = @{
    AllUsersProfile = 'ProgramData'
    AppData = 'Users/Administrator/AppData/Roaming'
    CommonProgramFiles = 'Program Files/Common Files'
    'CommonProgramFiles(x86)' = 'Program Files (x86)/Common Files'
    CommonProgramW6432 = 'Program Files/Common Files'
    LocalAppData = 'Users/Administrator/AppData/Local'
    ProgramData = 'ProgramData'
    ProgramFiles = 'Program Files'
    'ProgramFiles(x86)' = 'Program Files (x86)'
    ProgramW6432 = 'Program Files'
    Public = 'Users/Public'
    SystemRoot = 'Windows'
    Temp = 'Windows/Temp'
    Tmp = 'Windows/Temp'
    UserProfile = 'Users/Administrator'
    WinDir = 'Windows'
}

# Creates the standard folders on a computer's drive, and returns the drive's folder.
function Initialize-SystemDrive {
    param([string] $Name, [string] $Cluster)

    $root = (Get-LabNodeDrive -Name $Name -Cluster $Cluster) ?? (Get-StandaloneDrive -Name $Name)
    $reports = "$(Get-StateFolder)/reports"
    $ownerOnly = [IO.UnixFileMode] 'UserRead, UserWrite, UserExecute'
    foreach ($folder in (Get-StateFolder), $reports, (Split-Path -Path $root), $root) {
        $null = [IO.Directory]::CreateDirectory($folder, $ownerOnly)
    }

    foreach ($folder in $StandardFolders.Keys) {
        $wanted = [IO.DirectoryInfo] "$root/$folder"
        # A Windows program may have created the folder with another spelling.
        $actual = $wanted.Parent.GetDirectories().Where{ $_.Name -eq $wanted.Name } |
            Select-Object -First 1
        $actual ??= [IO.Directory]::CreateDirectory($wanted)

        foreach ($spelling in @($wanted.Name) + $StandardFolders[$folder]) {
            Add-Link -Path "$($wanted.Parent)/$spelling" -Target $actual.Name
        }
    }

    Add-Link -Path "$root/windows/Cluster/Reports" -Target $reports
    $root
}

# Called by the cmdlets that start or delete a lab or add a node, because the session's computer may
# now have another drive.
function Update-SystemDrive {
    param([string] $Cluster, [string[]] $Joined)

    # Scripts prepare a server before they add it, so the servers that have joined keep their files.
    foreach ($name in $Joined) {
        $oldDrive = Get-StandaloneDrive -Name $name
        if ([IO.Directory]::Exists($oldDrive)) {
            $newDrive = Initialize-SystemDrive -Name $name -Cluster $Cluster
            Copy-MissingItem -From $oldDrive -To $newDrive
        }
    }

    if (-not $env:SystemDrive) {
        return
    }

    $location = $PWD.Path
    Set-Location -Path /
    Set-CurrentNode -Name $env:COMPUTERNAME
    Set-Location -LiteralPath ((Test-Path -LiteralPath $location) ? $location : 'C:/')
}

# Returns nothing for a computer that has no folder in a running lab.
function Get-LabNodeDrive {
    param([string] $Name, [string] $Cluster)

    try {
        $lab = Get-Json -Cluster $Cluster -Path '/lab'
    }
    catch {
        Write-Debug -Message "There is no lab: $_"
        return
    }

    $nodeNames = @($lab.Nodes.Name) + @($lab.EvictedNodes)
    $node = $nodeNames -eq $Name | Select-Object -First 1
    if ($node -and [IO.Directory]::Exists("$($lab.Directory)/$node/run")) {
        "$($lab.Directory)/$node/wine/drive_c"
    }
}

function Get-StandaloneDrive {
    param([string] $Name)

    "$(Get-StateFolder)/computers/$($Name.ToLowerInvariant())"
}

function Get-StateFolder {
    $stateHome = $env:XDG_STATE_HOME ? $env:XDG_STATE_HOME : "$HOME/.local/state"
    "$stateHome/wolfden"
}

function Copy-MissingItem {
    param([IO.DirectoryInfo] $From, [string] $To)

    $null = [IO.Directory]::CreateDirectory($To)
    foreach ($item in $From.GetFileSystemInfos()) {
        $target = "$To/$($item.Name)"
        if ($item.LinkTarget) {
            Add-Link -Path $target -Target $item.LinkTarget
        }
        elseif ($item -is [IO.DirectoryInfo]) {
            Copy-MissingItem -From $item -To $target
        }
        elseif (-not [IO.Path]::Exists($target)) {
            $null = $item.CopyTo($target)
        }
    }
}

function Add-Link {
    param([string] $Path, [string] $Target)

    if ([IO.Path]::Exists($Path)) {
        return
    }

    try {
        $null = [IO.File]::CreateSymbolicLink($Path, $Target)
    }
    catch {
        # Another session may have just created the same link.
        if (-not [IO.Path]::Exists($Path)) {
            throw
        }
    }
}
