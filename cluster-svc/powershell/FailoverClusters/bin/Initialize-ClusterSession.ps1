# Runs before the first command of `cluster pwsh`. No script may run without the modules, so a failure ends the process;
# pwsh itself would hang after an error at this point.
try {
    Import-Module FailoverClusters, ClusterHost -ErrorAction Stop
    if ($env:COMPUTERNAME) { Use-ClusterNode $env:COMPUTERNAME }
}
catch {
    [Console]::Error.WriteLine("cluster: the PowerShell modules cannot be loaded: $_")
    [Environment]::Exit(1)
}
