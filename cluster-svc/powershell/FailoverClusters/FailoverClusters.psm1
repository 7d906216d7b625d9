# The first import compiles the cmdlets into the user's cache. Later imports only load them.

$ErrorActionPreference = 'Stop'

# Scripts that patch a cluster restart "the computer", which must never be the user's own. This
# protection comes first, so that it applies even if the rest of the import fails.
if (-not "$env:PATH".StartsWith("$PSScriptRoot/bin:")) {
    $env:PATH = "$PSScriptRoot/bin:$env:PATH"
}
$unconditionally = @{
    WhatIf = $false
    Confirm = $false
}
Set-Alias -Name Restart-Computer -Value ClusterHost\Restart-Computer -Scope Global @unconditionally
Set-Alias -Name Stop-Computer -Value "$PSScriptRoot/bin/shutdown" -Scope Global @unconditionally

# Older versions call /sbin/shutdown by its path. The manifest must not require the version, or the
# lines above would not run.
$version = $PSVersionTable.PSVersion
if ($version -lt '7.6.0-0') {
    throw "FailoverClusters needs PowerShell 7.6 or later, and this is $version."
}

$sources = [IO.Directory]::GetFiles($PSScriptRoot, '*', 'AllDirectories')
[Array]::Sort($sources)
$text = "$version" + -join $sources.ForEach{ [IO.File]::ReadAllText($_) }
$hash = [Security.Cryptography.SHA256]::HashData([Text.Encoding]::UTF8.GetBytes($text))
$cacheKey = [Convert]::ToHexString($hash, 0, 8)

$cacheHome = $env:XDG_CACHE_HOME ? $env:XDG_CACHE_HOME : "$HOME/.cache"
$buildFolder = [IO.Path]::Combine($cacheHome, 'wolfden', 'powershell', $cacheKey)
if (-not [IO.Directory]::Exists($buildFolder)) {
    $stagingFolder = "$buildFolder.$([guid]::NewGuid())"
    try {
        & "$PSScriptRoot/Generate.ps1" -Into $stagingFolder
        try {
            [IO.Directory]::Move($stagingFolder, $buildFolder)
        }
        catch {
            # Another import may have finished first.
            if (-not [IO.Directory]::Exists($buildFolder)) {
                throw
            }
        }
    }
    finally {
        if ([IO.Directory]::Exists($stagingFolder)) {
            [IO.Directory]::Delete($stagingFolder, $true)
        }
    }
}

Import-Module -Name "$buildFolder/FailoverClusters.dll"
Update-FormatData -PrependPath "$buildFolder/FailoverClusters.format.ps1xml" @unconditionally

# An installation stores the module in lib/wolfden/powershell, and links to it.
$moduleFolder = [IO.Directory]::ResolveLinkTarget($PSScriptRoot, $true)?.FullName ?? $PSScriptRoot
$program = [IO.Path]::GetFullPath("$moduleFolder/../../cluster")
if ([IO.File]::Exists($program)) {
    [Microsoft.FailoverClusters.PowerShell.ClusterProgram]::FileName = $program
}
else {
    [Microsoft.FailoverClusters.PowerShell.ClusterProgram]::FileName = 'cluster'
    $command = Get-Command -Name cluster -CommandType Application -TotalCount 1 -ErrorAction Ignore
    $program = $command ? $command.Path : $null
}

if ($program) {
    $programFolder = [IO.Path]::GetDirectoryName($program)
    [Microsoft.FailoverClusters.PowerShell.NativeLibraries]::Provide($programFolder)
}
