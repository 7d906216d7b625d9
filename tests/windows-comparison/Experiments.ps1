# The experiments of Record.ps1, which defines the commands that they use. Each experiment names the
# open question of docs/reference/conformance.md that it answers, or the documented rule that it
# checks. Whatever an experiment prints is recorded as a note.
#
# The experiments wait for what Wolfden is documented to do. If Windows does something else, the wait
# times out, and the calls and states are recorded all the same.

# RestartAction 1 restarts a resource, but never tries to fail over its role.
$restartNoNotify = 1

# Entry points

Experiment Lifetime 'Rule: Open comes first, and Close follows deletion.' -Calls '.*' {
    Add-Probe A
    Wait-Call 'A\.Open'
    Start-Probe A
    $null = Get-Probe A | Stop-ClusterResource
    Get-Probe A | Remove-ClusterResource -Force
    Wait-Call 'A\.Close'
}

Experiment Dependency 'Rule: a provider starts before its dependent, and stops after it.' {
    Add-Probe A
    Add-Probe B
    $null = Add-ClusterResourceDependency -Resource "$Role-B" -Provider "$Role-A"
    Start-Probe B
    $null = Get-Probe A | Stop-ClusterResource
}

Experiment Exports 'Does the monitor look for StartupEx first, and fall back to Startup?' {
    Invoke-Request {
        Add-ClusterResourceType -Name "$Role-Type" -Dll "$ProbeFolder\probe-ex.dll"
        Add-ClusterResource -Name Refused -Group $Role -ResourceType "$Role-Type"
    }
    Wait-Call 'Type\..*'
    Start-Sleep -Seconds $SettleSeconds
    # The monitor may try to load the DLL any number of times.
    Get-Call 'Type\..*' | Select-Object -Unique
}

Experiment NoControls 'May the control functions in a function table be NULL?' {
    $null = Add-ClusterResourceType -Name NullControls -Dll "$ProbeFolder\probe.dll"
    Add-Probe A -Type NullControls
    Start-Probe A
}

Experiment Serialised 'Are calls serialised per resource, or per DLL?' {
    Add-Probe A
    Add-Probe B -Group (Add-ClusterGroup -Name "$Role Other").Name
    Block-Call A.Online
    Start-Probe A -Until OnlinePending
    Wait-Call 'A\.Online'
    Start-Probe B
    "B came online while A was $((Get-Probe A).State)"
    Unblock-Call A.Online
    Wait-State A Online
}

Experiment Terminating 'Which state is reported to clients while a failure is processed?' {
    Add-Probe A
    Start-Probe A
    Block-Call A.Terminate
    Add-Fault A.IsAlive.fail, A.LooksAlive.fail
    Wait-Call 'A\.Terminate'
    # The monitor's report of the failure takes a moment to reach the clients.
    Start-Sleep -Seconds 2
    "A was $((Get-Probe A).State) during Terminate"
    Unblock-Call A.Terminate
    Wait-Call 'A\.Online' 2
    Wait-State A Online
}

Experiment ProviderFails 'When a provider fails, do its dependents receive Terminate or Offline, and when?' -Concurrent {
    Add-Probe A
    Add-Probe B
    $null = Add-ClusterResourceDependency -Resource "$Role-B" -Provider "$Role-A"
    Start-Probe B
    Add-Fault A.IsAlive.fail, A.LooksAlive.fail
    Wait-Call 'B\.Online' 2
    Wait-State B Online
}

Experiment Signal 'Does a signalled event handle lead to IsAlive or directly to Terminate?' -Calls 'IsAlive|Terminate' {
    Add-Probe A
    Add-Probe Sender
    Add-Fault A.Online.event, Sender.Online.signal
    Start-Probe A
    Start-Probe Sender
    Wait-Call 'A\.(IsAlive|Terminate)'
}

Experiment SharedEvent 'If resources share an auto-reset event, which of them does a signal reach?' -Calls Online {
    Add-Fault A.Online.event, B.Online.event, Sender.Online.signal
    foreach ($name in 'A', 'B', 'Sender') {
        Add-Probe $name
        Start-Probe $name
    }
    Wait-Call '[AB]\.(IsAlive|Terminate)'
    Start-Sleep -Seconds $SettleSeconds
    # Which resource receives the signal may vary.
    (Get-Call '[AB]\.(IsAlive|Terminate)') -replace '^[AB]\.'
}

Experiment CheckPoint 'Is a final status ignored if its CheckPoint has not changed?' {
    Add-Probe A @{ PendingTimeout = 60000; RestartAction = 0 }
    Add-Fault A.Online.worker
    Start-Probe A -Until 'Online|Failed'
}

Experiment PendingTimeout 'Rule: Terminate is called when PendingTimeout expires.' {
    Add-Probe A @{ PendingTimeout = 1000; RestartAction = 0 }
    Add-Fault A.Online.pend
    Start-Probe A -Until Failed
    Wait-Call 'A\.Terminate'
}

Experiment OfflineFails 'Rule: Terminate is called when Offline returns an error.' {
    Add-Probe A
    Add-Fault A.Offline.fail
    Start-Probe A
    Invoke-Request { Get-Probe A | Stop-ClusterResource }
    Wait-Call 'A\.Terminate'
    Wait-State A 'Offline|Failed'
}

Experiment Rust 'Does the monitor load a DLL that was built with the resapi crate?' {
    $null = Add-ClusterResourceType -Name $RustType -Dll "$ProbeFolder\rust.dll"
    Add-Probe A @{ RestartAction = 0 } -Type $RustType
    # Online is expected to fail, because the resource has no address, disk or settings.
    Start-Probe A -Until 'Online|Failed'
    Get-Probe A | Get-ClusterParameter | Sort-Object Name | ForEach-Object { "$($_.Name)=$($_.Value)" }
}

# Restart policy

Experiment Threshold 'Rule: a resource is restarted RestartThreshold times within RestartPeriod.' {
    Add-Probe A @{ RestartAction = $restartNoNotify; RestartThreshold = 2 }
    Start-Probe A
    Invoke-Failure A
    Invoke-Failure A
    Invoke-Failure A -Until Failed
}

# One failure begins the period, one occurs near its end, and two follow it. A sliding period
# contains the last three failures, so A stays Failed. After a reset, only two failures count.
Experiment Period 'Does RestartPeriod slide or reset?' {
    Add-Probe A @{ RestartAction = $restartNoNotify; RestartThreshold = 2; RestartPeriod = 30000 }
    Start-Probe A
    Invoke-Failure A
    Start-Sleep -Seconds 20
    Invoke-Failure A
    Start-Sleep -Seconds 14
    Invoke-Failure A
    Invoke-Failure A -Until Failed
}

Experiment Retry 'Is a failed resource retried after every RetryPeriodOnFailure, or only once?' {
    Add-Probe A @{
        RestartAction = $restartNoNotify
        RestartThreshold = 0
        RestartPeriod = 1000
        RetryPeriodOnFailure = 1000
    }
    Add-Fault A.Online.fail, A.Online.fail
    Start-Probe A
}

Experiment Persistent 'Does writing PersistentState start or stop a resource at once?' {
    Add-Probe A
    Start-Probe A
    (Get-Probe A).PersistentState = 0
    Wait-State A Offline
}

# This experiment is last, because the crash affects every resource in the monitor.
Experiment Crash 'Does a crash count towards the RestartThreshold of other resources, and is event 1230 logged?' {
    Add-Probe A
    Add-Probe B @{ RestartAction = $restartNoNotify; RestartThreshold = 0 }
    Start-Probe A
    Start-Probe B
    Add-Fault A.LooksAlive.crash
    Wait-Call 'A\.Online' 2
    Wait-State A Online
    $filter = @{ LogName = 'System'; ProviderName = 'Microsoft-Windows-FailoverClustering'; Id = 1230 }
    "event 1230 logged: $([bool] (Get-WinEvent -FilterHashtable $filter -ErrorAction SilentlyContinue))"
    Wait-State B Failed
}
