//! CPU time of processes, from `/proc`.

use std::process::Command;

use anyhow::{Context, Result, bail};

/// Positions in `/proc/PID/stat`, counted after the name, of the user time of the process and of
/// its children.
const UTIME_FIELD: usize = 11;
const CUTIME_FIELD: usize = 13;
/// Minimum CPU time to accumulate: the kernel counts in 10 ms ticks, and CPU frequency varies.
const MIN_CPU_MS: f64 = 1_500.0;

/// Runs a program, repeatedly if it is short. Returns the CPU time of one run in ms, and its
/// stdout.
pub(crate) fn cpu_ms(command: &mut Command) -> Result<(f64, String)> {
    let (before, mut runs) = (children_cpu_ms(), 0.0);
    loop {
        let output = command.output().with_context(|| format!("{command:?}"))?;
        if !output.status.success() {
            let message = String::from_utf8_lossy(&output.stderr);
            bail!("{command:?} failed: {}", message.lines().last().unwrap_or_default());
        }
        runs += 1.0;
        let spent = children_cpu_ms() - before;
        if spent >= MIN_CPU_MS {
            return Ok((spent / runs, String::from_utf8_lossy(&output.stdout).into_owned()));
        }
    }
}

/// CPU time of all children that have ended, in ms.
fn children_cpu_ms() -> f64 {
    proc_stat_cpu_ms("self", CUTIME_FIELD)
}

/// CPU time of a running process, in ms.
pub(crate) fn process_cpu_ms(pid: u32) -> f64 {
    proc_stat_cpu_ms(&pid.to_string(), UTIME_FIELD)
}

/// The sum of a user time in `/proc/PID/stat` and the system time after it.
fn proc_stat_cpu_ms(process: &str, first_field: usize) -> f64 {
    /// `USER_HZ` is 100 on every Linux.
    const TICK_MS: f64 = 10.0;
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ').skip(first_field).take(2);
    fields.filter_map(|ticks| ticks.parse::<f64>().ok()).sum::<f64>() * TICK_MS
}
