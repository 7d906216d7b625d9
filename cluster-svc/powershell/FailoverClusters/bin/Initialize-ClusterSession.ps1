# Runs before the first command of `cluster pwsh`. No script may run without the modules, so the
# process exits if they fail to load; pwsh itself would hang after an error at this point.
try {
    Import-Module -Name FailoverClusters, ClusterHost -ErrorAction Stop
    if ($env:COMPUTERNAME) {
        Use-ClusterNode -Name $env:COMPUTERNAME
    }
}
catch {
    [Console]::Error.WriteLine("cluster: the PowerShell modules cannot be loaded: $_")
    [Environment]::Exit(1)
}
