# Makes FailoverClusters.dll and its table formats from tables/, Definitions.psd1 and src/. Needs pwsh and nothing else.
#
# Each cmdlet of the reference becomes a class with its parameters, to which src/Cmdlets.cs adds what it does. One that is not
# written there takes any arguments and fails, with what the page on parity says of it.
param([Parameter(Mandatory)] [string] $Into)
$ErrorActionPreference, $WhatIfPreference, $ConfirmPreference = 'Stop', $false, 'None'
Set-StrictMode -Off

$namespace = 'Microsoft.FailoverClusters.PowerShell'
$definitions = Import-PowerShellDataFile "$PSScriptRoot/Definitions.psd1"
$written = -join (Get-ChildItem "$PSScriptRoot/src/*.cs").ForEach{ "#line 1 `"$($_.Name)`"`n" + [IO.File]::ReadAllText($_) }
$parity = [IO.File]::ReadAllText("$PSScriptRoot/tables/parity.md")
$parameterTypes = @{
    '' = 'SwitchParameter'; StringCollection = 'string[]'; Int32 = 'int?'; UInt32 = 'uint?'; CimInstance = 'PSObject'
    GroupType = 'GroupType?'; AdminAccessPoint = 'AdminAccessPoint?'; AdminAccessPointResType = 'AdminAccessPointResType?'
}
$propertyTypes = @{ DWORD = 'uint?'; ULARGE_INTEGER = 'ulong?'; FILETIME = 'ulong?'; SZ = 'string'; MULTI_SZ = 'StringCollection'; BINARY = 'byte[]' }

function ConvertTo-Literal([string] $Text) { '@"' + $Text.Replace('"', '""') + '"' }

# The parameters in a syntax such as "[[-Name] <String>] -Owners <StringCollection> [-Force] || another set".
function Read-Syntax([string] $Cmdlet, [string] $Syntax) {
    $sets = $Syntax.Replace('[-InputObject] [-Cluster]', '[-InputObject <PSObject>] [-Cluster <String>]') -split ' \|\| '
    foreach ($set in 0..($sets.Count - 1)) {
        $position = 0
        foreach ($found in [regex]::Matches($sets[$set], ' (\[*)-(\w+)(\]?)(?: <(\S+)>)?')) {
            $open, $name, $close, $type = $found.Groups.Value[1..4]
            $isPositional = [bool] ($type -and $close)
            $settings = @(
                "ParameterSetName = `"$set`""
                if ($isPositional -or $definitions.Positional[$Cmdlet] -eq $name) { "Position = $(($position++))" }
                if ($open.Length -eq [int] $isPositional) { 'Mandatory = true' }
                if ($name -eq 'InputObject') { 'ValueFromPipeline = true' })
            [pscustomobject] @{ Name = $name; Type = $type; Attribute = "[Parameter($($settings -join ', '))]" }
        }
    }
}

function Format-Parameter([string] $Cmdlet, [object[]] $Sets) {
    $name, $type = $Sets[0].Name, ($parameterTypes[$Sets[0].Type] ?? $Sets[0].Type)
    $Sets.Attribute
    if ($aliases = $definitions.Aliases.$Cmdlet.$name) { "[Alias(`"$($aliases -join '", "')`")]" }
    foreach ($kind in 'Refused', 'Redundant') {
        if ($reason = $definitions[$kind]["$Cmdlet -$name"] ?? $definitions[$kind][$name]) { "[$kind($(ConvertTo-Literal $reason))]" }
    }
    # A variable that is empty by mistake must not come to mean "this node".
    if ($name -eq 'InputObject' -or ($name -eq 'Name' -and $Cmdlet -notlike 'Get-*')) { '[ValidateNotNullOrEmpty]' }
    if ($name -eq 'Owners') { '[AllowEmptyCollection, AllowEmptyString]' }
    if ($type -eq 'int?') { '[ValidateRange(ValidateRangeKind.NonNegative)]' }
    "public $($name -eq 'InputObject' ? 'PSObject[]' : $type) $name { get; set; }"
}

function Format-Cmdlet([string] $Name, [string] $Syntax) {
    $verb, $noun = $Name.Split('-')
    if (-not $written.Contains("partial class $verb${noun}Command")) {
        $lines, $note = [regex]::Match($parity, "(?m)^\| $Name \| (.*?) \| (.*) \|$").Groups.Value[1, 2]
        $reason = @($note; $lines -replace '^`', 'the command line has `cluster ' -replace '<br>`', ', `cluster ') -ne '' -join '; '
        return "[Cmdlet(`"$verb`", `"$noun`"), Refused($(ConvertTo-Literal $reason))] public sealed class $verb${noun}Command : UnsupportedCmdlet;"
    }
    "[Cmdlet(`"$verb`", `"$noun`", DefaultParameterSetName = `"0`", SupportsShouldProcess = $($Syntax.Contains('-WhatIf') ? 'true' : 'false'))]"
    "public sealed partial class $verb${noun}Command : ClusterCmdlet {"
    foreach ($sets in Read-Syntax $Name ($Syntax -replace ' \[-(WhatIf|Confirm)\]') | Group-Object Name) { Format-Parameter $Name $sets.Group }
    '}'
}

function Format-Member($Property) {
    $class = $definitions.Classes[$Property.object]
    $member = $definitions.Members["$($Property.object).$($Property.name)"] ?? "$($propertyTypes[$Property.type]) $($Property.name -replace ' ')"
    if (-not $class -or -not $member -or $Property.versions -eq 'none') { return }
    $setter = $Property.read_only -eq 'yes' ? '' : "set => Set(`"$($Property.name)`", value);"
    "partial class $($class[0]) { public $member { get => Get<$($member.Split(' ')[0])>(`"$($Property.name)`"); $setter } }"
}

function Format-View([string] $Class, [string[]] $Columns) {
    $headers = -join $Columns.ForEach{ "<TableColumnHeader><Label>$($_.Split('=')[0])</Label></TableColumnHeader>" }
    $cells = -join $Columns.ForEach{ "<TableColumnItem><PropertyName>$($_.Split('=')[-1])</PropertyName></TableColumnItem>" }
    "<View><Name>$Class</Name><ViewSelectedBy><TypeName>$namespace.$Class</TypeName></ViewSelectedBy><TableControl><AutoSize/>"
    "<TableHeaders>$headers</TableHeaders>"
    "<TableRowEntries><TableRowEntry><TableColumnItems>$cells</TableColumnItems></TableRowEntry></TableRowEntries></TableControl></View>"
}

$source = @(
    '', '.Collections', '.Collections.Concurrent', '.Collections.Generic', '.Collections.Specialized', '.Diagnostics', '.Formats.Asn1',
    '.IO', '.Linq', '.Management.Automation', '.Net', '.Net.Http', '.Reflection', '.Security.Cryptography',
    '.Security.Cryptography.X509Certificates', '.Text', '.Text.Json', '.Text.Json.Nodes', '.Text.RegularExpressions',
    '.Threading' -replace '^.*$', 'using System$0;'
    "using static $namespace.Win32Error;"
    "namespace $namespace;"
    foreach ($row in Import-Csv "$PSScriptRoot/tables/powershell-cmdlets.csv") { Format-Cmdlet $row.name $row.syntax }
    foreach ($row in Import-Csv "$PSScriptRoot/tables/common-properties.csv") { Format-Member $row }
    $written)
$views = @(
    foreach ($class in $definitions.Classes.Values) { Format-View $class[0] ($class | Select-Object -Skip 1) }
    foreach ($class in $definitions.Columns.Keys) { Format-View $class $definitions.Columns[$class] })

$null = [IO.Directory]::CreateDirectory($Into, [IO.UnixFileMode] 'UserRead, UserWrite, UserExecute')
Add-Type -TypeDefinition ($source -join "`n") -OutputAssembly "$Into/FailoverClusters.dll" -ErrorAction Continue
[IO.File]::WriteAllText("$Into/FailoverClusters.format.ps1xml", "<Configuration><ViewDefinitions>$views</ViewDefinitions></Configuration>")
