# Remote access to the other nodes of a lab. They are all on this computer, so a remote command runs
# in this process, with the target node's name and drive.

# .SYNOPSIS
# Runs a script block as another node of a lab.
# It sees global variables and those named with $using:, but not the caller's others.
function Invoke-Command {
    [CmdletBinding(DefaultParameterSetName = 'Local')]
    param(
        [Parameter(ParameterSetName = 'Remote', Position = 0, Mandatory)]
        [Alias('Cn', 'Session')]
        [object[]] $ComputerName,

        [Parameter(ParameterSetName = 'Local', Position = 0, Mandatory)]
        [Parameter(ParameterSetName = 'Remote', Position = 1)]
        [Alias('Command')]
        [scriptblock] $ScriptBlock,

        [Parameter(ParameterSetName = 'Remote')]
        [string] $FilePath,

        [Parameter(ParameterSetName = 'Local')]
        [switch] $NoNewScope,

        [Alias('Args')]
        [object[]] $ArgumentList = @(),

        [switch] $HideComputerName,
        $Credential,
        $Authentication,
        $SessionOption,
        $ThrottleLimit,

        [Parameter(ValueFromPipeline)]
        $InputObject
    )

    # Input comes either from a pipeline (ExpectingInput), whose items PowerShell collects in
    # $input, or as a single -InputObject argument. Both bind InputObject, so $hasInput covers both.
    $piped = @($input)
    $hasInput = $PSBoundParameters.ContainsKey('InputObject')
    if (-not $MyInvocation.ExpectingInput) {
        $piped = , $InputObject
    }

    if ($PSCmdlet.ParameterSetName -eq 'Local') {
        if ($hasInput) {
            return $piped | & $ScriptBlock @ArgumentList
        }
        return $NoNewScope ? (. $ScriptBlock @ArgumentList) : (& $ScriptBlock @ArgumentList)
    }

    Write-Redundant -Given $PSBoundParameters -Reasons @{
        Credential = 'there are no user accounts'
        Authentication = 'there are no user accounts'
        SessionOption = 'the nodes run on this computer'
        ThrottleLimit = 'commands run on one node at a time'
    }
    if ([bool] $FilePath -eq [bool] $ScriptBlock) {
        throw 'Specify either -ScriptBlock or -FilePath.'
    }

    if ($FilePath) {
        $text = Get-Content -Raw -LiteralPath $FilePath -ErrorAction Stop
    }
    else {
        $text = "$ScriptBlock"
    }

    # Only real remoting understands $using:, so each use becomes an ordinary variable.
    $variables = @{ ErrorActionPreference = 'Continue' }
    $isUsing = {
        param($Ast)
        $Ast -is [Management.Automation.Language.VariableExpressionAst] -and
        $Ast.Extent.Text -match '^[$@]\{?using:'
    }
    foreach ($variable in Find-SyntaxNode -Text $text -Predicate $isUsing) {
        $name = "using_$($variables.Count)"
        $variables[$name] = $PSCmdlet.GetVariableValue($variable.VariablePath.UserPath)
        $reference = $variable.Splatted ? "@$name" : "`${$name}"
        $text = Edit-ScriptText -Text $text -Extent $variable.Extent -Replacement $reference
    }

    # `exit` must end the remote command, not the caller's script.
    $isExit = {
        param($Ast)
        $Ast -is [Management.Automation.Language.ExitStatementAst]
    }
    foreach ($exit in Find-SyntaxNode -Text $text -Predicate $isExit) {
        $text = Edit-ScriptText -Text $text -Extent $exit.Extent -Replacement 'break RemoteCommand'
    }

    $toSession = {
        'ClusterHost.Session' -in $_.PSTypeNames ? $_ : (New-PSSession -ComputerName "$_")
    }
    foreach ($session in $ComputerName.ForEach($toSession)) {
        $variables.GetEnumerator().ForEach{
            $session.Scope.SessionState.PSVariable.Set($_.Key, $_.Value)
        }

        $caller = $env:COMPUTERNAME
        $location = $PWD.Path
        $results = [Collections.Generic.List[object]]::new()
        try {
            Set-CurrentNode -Name $session.Node
            $command = [scriptblock]::Create($text)

            # $session.Scope is a module. `. $module $command` runs the command directly in that
            # module's scope, so the variables that it sets remain for the session's next command.
            $run = {
                if ($hasInput) {
                    $piped | . $session.Scope $command @ArgumentList
                }
                else {
                    . $session.Scope $command @ArgumentList
                }
            }

            # This loop runs once. It is the target of the `break` that replaces `exit`.
            :RemoteCommand do {
                & $run 2>&1 | ForEach-Object { $results.Add($_) }
            } while ($false)
        }
        catch {
            $results.Add($_)
        }
        finally {
            Set-CurrentNode -Name $caller
            Set-Location -LiteralPath $location
        }

        # Results are written only now, so that the rest of the pipeline runs on the caller's node.
        foreach ($result in $results) {
            if ($result -is [Management.Automation.ErrorRecord]) {
                $PSCmdlet.WriteError($result)
            }
            elseif ($HideComputerName -or $null -eq $result) {
                $result
            }
            else {
                $members = @{ PSComputerName = $session.ComputerName }
                Add-Member -InputObject $result -NotePropertyMembers $members -Force -PassThru
            }
        }
    }
}

# Returns the matching nodes of a script's syntax tree from last to first, so that replacing a node
# does not change the offsets of the remaining nodes.
function Find-SyntaxNode {
    param([string] $Text, [scriptblock] $Predicate)

    [scriptblock]::Create($Text).Ast.FindAll($Predicate, $true) |
        Sort-Object -Property { $_.Extent.StartOffset } -Descending
}

function Edit-ScriptText {
    param([string] $Text, $Extent, [string] $Replacement)

    $Text.Remove($Extent.StartOffset, $Extent.Text.Length).Insert($Extent.StartOffset, $Replacement)
}

# .SYNOPSIS
# Opens a session on a node of a lab, for Invoke-Command -Session or for -CimSession.
# It keeps its variables between commands.
function New-PSSession {
    [CmdletBinding()]
    [Alias('New-CimSession')]
    param(
        [Parameter(Position = 0)]
        [Alias('Cn')]
        [string[]] $ComputerName = '.',

        $Credential,
        $Authentication,
        $SessionOption
    )

    Write-Redundant -Given $PSBoundParameters -Reasons @{
        Credential = 'there are no user accounts'
        Authentication = 'there are no user accounts'
        SessionOption = 'the nodes run on this computer'
    }

    foreach ($computer in $ComputerName) {
        $node = Get-NodeName -Computer $computer
        $isOtherComputer = $node -ne (Get-NodeName -Computer '.')
        if ($isOtherComputer -and -not (Get-LabNode -Name $node)) {
            $isMultiMachine = -not (Get-LabNode -Name '*') -and (Get-Cluster -ErrorAction Ignore)
            if ($isMultiMachine) {
                $message = "Only the nodes of a lab can be reached. Use ssh for '$computer'."
                Write-CommandError -Message $message -Category NotImplemented
                continue
            }

            # Scripts prepare a server before they add it.
            $message = "'$computer' is not a node of a lab. " +
                'It is emulated on this computer, as a server that has yet to join.'
            Write-Warning -Message $message
        }

        $session = [pscustomobject] @{
            PSTypeName = 'ClusterHost.Session'
            ComputerName = $computer
            State = 'Opened'
            Node = $node
            Scope = New-Module -ScriptBlock {}
        }
        $session | Add-Member -MemberType ScriptMethod -Name ToString -Force -PassThru -Value {
            $this.ComputerName
        }
    }
}

# .SYNOPSIS
# Closes sessions.
function Remove-PSSession {
    [CmdletBinding()]
    [Alias('Remove-CimSession')]
    param(
        [Parameter(Position = 0, Mandatory, ValueFromPipeline)]
        [Alias('CimSession')]
        [object[]] $Session
    )

    process {
        foreach ($item in $Session) {
            if ('ClusterHost.Session' -in $item.PSTypeNames) {
                $item.State = 'Closed'
            }
            else {
                Microsoft.PowerShell.Core\Remove-PSSession $item
            }
        }
    }
}

# .SYNOPSIS
# Tests whether a node of a lab runs, or the owner of a network name or address.
# Any other computer is really pinged.
function Test-Connection {
    [CmdletBinding()]
    param(
        [Parameter(Position = 0, Mandatory)]
        [Alias('ComputerName', 'Cn')]
        [string[]] $TargetName,

        [int] $Count = 4,
        [switch] $Quiet,
        [int] $BufferSize = 32,
        [int] $Delay = 1
    )

    foreach ($target in $TargetName) {
        # Every loopback address answers a real ping, so a role's address must not get one.
        $address = Get-AddressResource -Address $target
        $name = $address ? $address.OwnerNode.Name : (Get-NodeName -Computer $target)
        $node = Get-LabNode -Name $name
        if (-not $node) {
            $ping = @{
                TargetName = $target
                Count = $Count
                Quiet = $Quiet
                BufferSize = $BufferSize
                Delay = $Delay
            }
            Microsoft.PowerShell.Management\Test-Connection @ping
            continue
        }

        $cables = (Get-Json -Cluster '' -Path '/lab').Faults.Cables
        $isUnplugged = $cables.Where({ $_[0] -eq $node.Name }).Count -gt 0
        $isReachable = $node.Process -eq 'running' -and -not $isUnplugged -and
            (-not $address -or $address.State -eq 'Online')
        if ($Quiet) {
            $isReachable
        }
        elseif ($isReachable) {
            1..$Count | ForEach-Object {
                [pscustomobject] @{
                    Destination = $target
                    Address = $target
                    Status = 'Success'
                    StatusCode = 0
                }
            }
        }
        else {
            $message = "Testing the connection to '$target' failed: no response."
            Write-CommandError -Message $message -Category ResourceUnavailable
        }
    }
}

# .SYNOPSIS
# Gets the addresses of a network name that is online, or of a node.
# A lab gives the mapped addresses, which clients can connect to.
function Resolve-DnsName {
    [CmdletBinding()]
    param(
        [Parameter(Position = 0, Mandatory)]
        [string] $Name,

        [Parameter(Position = 1)]
        [ValidateSet('A', 'AAAA', 'A_AAAA')]
        [string] $Type = 'A_AAAA'
    )

    $label = $Name.Split('.')[0]
    $networkNames = Get-Json -Cluster '' -Path '/names' |
        Where-Object { $label -in (($_.Aliases + $_.Name) -replace '\..*') }
    $addresses = $networkNames.Addresses
    if ($null -eq $addresses) {
        $interfaces = Get-Json -Cluster '' -Path '/network-interfaces' |
            Where-Object Node -EQ $label
        $addresses = $interfaces | ForEach-Object { $_.MappedAddress ?? $_.Address }
    }

    if (-not $addresses) {
        $notFound = @{
            Message = "${Name}: DNS name does not exist. Only the cluster's names are known."
            Category = 'ResourceUnavailable'
            ErrorId = 'DNS_ERROR_RCODE_NAME_ERROR'
        }
        Write-CommandError @notFound
        return
    }

    $unmapped = $addresses | Where-Object { -not [ipaddress]::IsLoopback($_) }
    if ($unmapped -and (Get-LabNode -Name '*')) {
        $message = "Clients cannot connect to $($unmapped -join ', '). " +
            'A lab maps an address to a loopback address only when its resource comes online.'
        Write-Warning -Message $message
    }

    $addresses |
        ForEach-Object {
            [pscustomobject] @{
                Name = $Name
                Type = $_.Contains(':') ? 'AAAA' : 'A'
                IPAddress = $_
            }
        } |
        Where-Object Type -In $Type.Split('_')
}

# Gives the session a node's name, drive C: and temporary folder. An empty name removes them.
function Set-CurrentNode {
    param([string] $Name)

    if ($Name -notmatch '^(\w[\w.-]*)?$') {
        throw "'$Name' is not the name of a computer."
    }

    $WhatIfPreference = $false
    $ConfirmPreference = 'None'

    if ($PWD.Drive.Name -eq 'C') {
        Set-Location -LiteralPath $PWD.ProviderPath
    }
    Remove-PSDrive -Name C -Scope Global -Force -ErrorAction Ignore

    if (-not $Name) {
        Set-WindowsVariable (@('ComputerName', 'SystemDrive') + $FolderVariables.Keys)
        return
    }

    $root = Initialize-SystemDrive -Name $Name
    $null = New-PSDrive -Name C -PSProvider FileSystem -Root $root -Scope Global

    Set-WindowsVariable ComputerName -Value $Name
    Set-WindowsVariable SystemDrive -Value 'C:'
    foreach ($variable in $FolderVariables.Keys) {
        Set-WindowsVariable $variable -Value "$root/$($FolderVariables[$variable])"
    }
    Set-WindowsVariable UserName -Value ($env:USERNAME ?? [Environment]::UserName)

    try {
        $connection = [Microsoft.FailoverClusters.PowerShell.Connection]::Of('')
        $null = [Microsoft.FailoverClusters.PowerShell.ClusterSharedVolume]::LinkRoot($connection)
    }
    catch {
        Write-Debug -Message "There is no lab: $_"
    }
}

# Sets environment variables, or removes them if there is no value. Only Windows ignores the case
# of their names, so each is set as ComputerName, COMPUTERNAME, computername and Computername.
function Set-WindowsVariable {
    param([string[]] $Name, [string] $Value)

    foreach ($variable in $Name) {
        $lowerCase = $variable.ToLowerInvariant()
        $capitalized = $variable[0] + $lowerCase.Substring(1)
        foreach ($spelling in $variable, $variable.ToUpperInvariant(), $lowerCase, $capitalized) {
            [Environment]::SetEnvironmentVariable($spelling, $Value ? $Value : [NullString]::Value)
        }
    }
}

# Returns the resource that has the given IP address, as configured or as mapped by the lab. If
# several have it, one that is online is preferred.
function Get-AddressResource {
    param([string] $Address)

    $wanted = $Address -as [ipaddress]
    if (-not $wanted) {
        return
    }

    try {
        Get-ClusterResource -ErrorAction Stop |
            Where-Object ResourceType -In 'IP Address', 'IPv6 Address' |
            Where-Object {
                Get-ClusterParameter -InputObject $_ |
                    Where-Object Name -In 'Address', 'MappedAddress' |
                    Where-Object { $wanted.Equals($_.Value -as [ipaddress]) }
            } |
            Sort-Object { $_.State -ne 'Online' } |
            Select-Object -First 1
    }
    catch {
        Write-Debug -Message "There is no cluster: $_"
    }
}

# Returns the lab's record of a node, even without quorum. Returns nothing for a computer outside
# the lab.
function Get-LabNode {
    param([string] $Name)

    try {
        (Get-Json -Cluster '' -Path '/lab').Nodes | Where-Object Name -Like $Name
    }
    catch {
        Write-Debug -Message "There is no lab: $_"
    }
}
