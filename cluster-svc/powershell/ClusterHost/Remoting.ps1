# Reaching the other nodes of a lab. They are all on this computer, so a remote command runs in this process, as that node.

# .SYNOPSIS
# Runs a script block as another node of a lab. It sees global variables and those named with $using:, but not the caller's others.
function Invoke-Command {
    [CmdletBinding(DefaultParameterSetName = 'Local')]
    param([Parameter(ParameterSetName = 'Remote', Position = 0, Mandatory)] [Alias('Cn', 'Session')] [object[]] $ComputerName,
        [Parameter(ParameterSetName = 'Local', Position = 0, Mandatory)] [Parameter(ParameterSetName = 'Remote', Position = 1)] [Alias('Command')] [scriptblock] $ScriptBlock,
        [Parameter(ParameterSetName = 'Remote')] [string] $FilePath, [Parameter(ParameterSetName = 'Local')] [switch] $NoNewScope,
        [Alias('Args')] [object[]] $ArgumentList = @(), [switch] $HideComputerName, $Credential, $Authentication, $SessionOption, $ThrottleLimit,
        [Parameter(ValueFromPipeline)] $InputObject)
    $piped, $hasInput = @($input), $PSBoundParameters.ContainsKey('InputObject')
    if (-not $MyInvocation.ExpectingInput) { $piped = , $InputObject }
    if ($PSCmdlet.ParameterSetName -eq 'Local') {
        if ($hasInput) { return $piped | & $ScriptBlock @ArgumentList }
        return $NoNewScope ? (. $ScriptBlock @ArgumentList) : (& $ScriptBlock @ArgumentList)
    }
    Write-Redundant $PSBoundParameters @{
        Credential = 'there are no user accounts'; Authentication = 'there are no user accounts'; SessionOption = 'the nodes run on this computer'
        ThrottleLimit = 'commands run on one node at a time'
    }
    if ([bool] $FilePath -eq [bool] $ScriptBlock) { throw 'Specify either -ScriptBlock or -FilePath.' }

    # Only real remoting understands $using:, so each becomes an ordinary variable. From the end, so that the offsets stay valid.
    $text = $FilePath ? (Get-Content -Raw -LiteralPath $FilePath -ErrorAction Stop) : "$ScriptBlock"
    $variables = @{ ErrorActionPreference = 'Continue' }
    $isUsing = { $args[0] -is [Management.Automation.Language.VariableExpressionAst] -and $args[0].Extent.Text -match '^[$@]\{?using:' }
    foreach ($variable in [scriptblock]::Create($text).Ast.FindAll($isUsing, $true) | Sort-Object { $_.Extent.StartOffset } -Descending) {
        $extent, $name = $variable.Extent, "using_$($variables.Count)"
        $variables[$name] = $PSCmdlet.GetVariableValue($variable.VariablePath.UserPath)
        $text = $text.Remove($extent.StartOffset, $extent.Text.Length).Insert($extent.StartOffset, $variable.Splatted ? "@$name" : "`${$name}")
    }
    # `exit` must end the remote command, not the caller's script.
    $isExit = { $args[0] -is [Management.Automation.Language.ExitStatementAst] }
    foreach ($extent in [scriptblock]::Create($text).Ast.FindAll($isExit, $true).Extent | Sort-Object StartOffset -Descending) {
        $text = $text.Remove($extent.StartOffset, $extent.Text.Length).Insert($extent.StartOffset, 'break RemoteCommand')
    }

    foreach ($session in $ComputerName.ForEach{ 'ClusterHost.Session' -in $_.PSTypeNames ? $_ : (New-PSSession "$_") }) {
        $variables.GetEnumerator().ForEach{ $session.Scope.SessionState.PSVariable.Set($_.Key, $_.Value) }
        $caller, $location, $results = $env:COMPUTERNAME, $PWD.Path, [Collections.Generic.List[object]]::new()
        try {
            Set-CurrentNode $session.Node
            $command = [scriptblock]::Create($text)
            $run = $hasInput ? { $piped | . $session.Scope $command @ArgumentList } : { . $session.Scope $command @ArgumentList }
            :RemoteCommand do { & $run 2>&1 | ForEach-Object { $results.Add($_) } } while ($false)
        }
        catch { $results.Add($_) }
        finally {
            Set-CurrentNode $caller
            Set-Location -LiteralPath $location
        }
        # The rest of the caller's pipeline runs on the caller's node.
        foreach ($result in $results) {
            if ($result -is [Management.Automation.ErrorRecord]) { $PSCmdlet.WriteError($result) }
            elseif ($HideComputerName -or $null -eq $result) { $result }
            else { Add-Member -InputObject $result PSComputerName $session.ComputerName -Force -PassThru }
        }
    }
}

# .SYNOPSIS
# Opens a session on a node of a lab, for Invoke-Command -Session or for -CimSession. It keeps its variables between commands.
function New-PSSession {
    [CmdletBinding()] [Alias('New-CimSession')] param([Parameter(Position = 0)] [Alias('Cn')] [string[]] $ComputerName = '.', $Credential, $Authentication, $SessionOption)
    Write-Redundant $PSBoundParameters @{ Credential = 'there are no user accounts'; Authentication = 'there are no user accounts'; SessionOption = 'the nodes run on this computer' }
    foreach ($computer in $ComputerName) {
        $node = Get-NodeName $computer
        if ($node -ne (Get-NodeName .) -and -not (Get-LabNode $node)) {
            if (-not (Get-LabNode *) -and (Get-Cluster -ErrorAction Ignore)) {
                Write-Error "Only the nodes of a lab can be reached. Use ssh for '$computer'." -Category NotImplemented
                continue
            }
            # Scripts prepare a server before they add it.
            Write-Warning "'$computer' is not a node of a lab. It is emulated on this computer, as a server that has yet to join."
        }
        [pscustomobject] @{ PSTypeName = 'ClusterHost.Session'; ComputerName = $computer; State = 'Opened'; Node = $node; Scope = New-Module {} } |
            Add-Member ScriptMethod ToString { $this.ComputerName } -Force -PassThru
    }
}

# .SYNOPSIS
# Closes sessions.
function Remove-PSSession {
    [CmdletBinding()] [Alias('Remove-CimSession')] param([Parameter(Position = 0, Mandatory, ValueFromPipeline)] [Alias('CimSession')] [object[]] $Session)
    process {
        foreach ($each in $Session) {
            if ('ClusterHost.Session' -in $each.PSTypeNames) { $each.State = 'Closed' } else { Microsoft.PowerShell.Core\Remove-PSSession $each }
        }
    }
}

# .SYNOPSIS
# Tests whether a node of a lab runs, or the owner of a network name or address. Any other computer is really pinged.
function Test-Connection {
    [CmdletBinding()]
    param([Parameter(Position = 0, Mandatory)] [Alias('ComputerName', 'Cn')] [string[]] $TargetName, [int] $Count = 4, [switch] $Quiet, [int] $BufferSize = 32, [int] $Delay = 1)
    foreach ($target in $TargetName) {
        $node = Get-LabNode (Get-NodeName $target)
        $answers = $node.Process -eq 'running' -and -not $node.Unplugged
        if (-not $node) { Microsoft.PowerShell.Management\Test-Connection $target -Count $Count -Quiet:$Quiet -BufferSize $BufferSize -Delay $Delay }
        elseif ($Quiet) { $answers }
        elseif ($answers) { 1..$Count | ForEach-Object { [pscustomobject] @{ Destination = $target; Address = $target; Status = 'Success'; StatusCode = 0 } } }
        else { Write-Error "Testing the connection to '$target' failed: no response." -Category ResourceUnavailable }
    }
}

# .SYNOPSIS
# Gets the addresses of a network name that is online, or of a node. A lab gives the mapped addresses, which clients can connect to.
function Resolve-DnsName {
    [CmdletBinding()] param([Parameter(Position = 0, Mandatory)] [string] $Name, [Parameter(Position = 1)] [ValidateSet('A', 'AAAA', 'A_AAAA')] [string] $Type = 'A_AAAA')
    $label = $Name.Split('.')[0]
    $addresses = (Get-Json '' '/names' | Where-Object { $label -in ($_.Aliases + $_.Name -replace '\..*') }).Addresses ?? (Get-Json '' '/network-interfaces' | Where-Object Node -EQ $label).Address
    if (-not $addresses) { return Write-Error "${Name}: DNS name does not exist. Only the cluster's names are known." -Category ResourceUnavailable -ErrorId DNS_ERROR_RCODE_NAME_ERROR }
    $addresses | ForEach-Object { [pscustomobject] @{ Name = $Name; Type = $_.Contains(':') ? 'AAAA' : 'A'; IPAddress = $_ } } | Where-Object Type -In $Type.Split('_')
}

# Gives the session the name, the drive C: and the temporary folder of a node, or with no name takes them away.
function Set-CurrentNode([string] $Name) {
    if ($Name -notmatch '^(\w[\w.-]*)?$') { throw "'$Name' is not the name of a computer." }
    $WhatIfPreference, $ConfirmPreference = $false, 'None'
    if ($PWD.Drive.Name -eq 'C') { Set-Location -LiteralPath $PWD.ProviderPath }
    Remove-PSDrive C -Scope Global -Force -ErrorAction Ignore
    if (-not $Name) {
        $env:COMPUTERNAME = $env:TEMP = $env:TMP = $env:SystemRoot = $env:windir = $env:ProgramData = $env:SystemDrive = $null
        return
    }
    $root = Initialize-SystemDrive $Name
    $null = New-PSDrive C FileSystem $root -Scope Global
    $env:COMPUTERNAME, $env:SystemDrive, $env:ProgramData = $Name, 'C:', "$root/ProgramData"
    $env:SystemRoot = $env:windir = "$root/Windows"
    $env:TEMP = $env:TMP = "$root/Windows/Temp"
    $env:USERNAME ??= [Environment]::UserName
    try { $null = [Microsoft.FailoverClusters.PowerShell.ClusterSharedVolume]::LinkRoot([Microsoft.FailoverClusters.PowerShell.Connection]::Of('')) }
    catch { Write-Debug "There is no lab: $_" }
}

# What the lab knows of a node, also while there is no quorum. Nothing for a computer outside the lab.
function Get-LabNode([string] $Name) {
    try { (Get-Json '' '/lab').Nodes | Where-Object Name -Like $Name } catch { Write-Debug "There is no lab: $_" }
}
