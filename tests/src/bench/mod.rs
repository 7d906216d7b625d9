//! `cargo xtask bench`: how fast Wolfden is, beside programs that do the same.
//!
//! A row is one thing that is measured, in a file of its own idea. Ours and the neighbours take turns within one run, so that they meet
//! the same machine; the median of three rounds counts. A neighbour that is not installed is named and left out.

mod calls;
mod clients;
mod corosync;
mod etcd;
mod floor;
mod growth;
mod labs;
mod pacemaker;
mod page;
mod plot;
mod report;
mod simulated;
mod writes;

use std::path::Path;
use std::process::Command;

pub use growth::grow;
pub use report::{markdown, to_json};

/// How much is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Scale {
    /// Smaller sizes, to try it out.
    pub is_quick: bool,
}

impl Scale {
    /// A size that is smaller in a quick run.
    fn of(self, full: u32, quick: u32) -> u32 {
        if self.is_quick { quick } else { full }
    }
}

/// So often everybody has a turn.
const ROUNDS: usize = 3;

/// A measurement; the error says why there is none.
pub type Measured = Result<f64, String>;

/// What should be reached.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Aim {
    /// At most so many times what the first neighbour needs.
    Times(f64),
    /// At most this.
    AtMost(f64),
    /// At least this: more is better.
    AtLeast(f64),
}

/// A program that does the same, or what cannot be done faster.
#[derive(Clone, Copy, Debug)]
pub struct Neighbour {
    /// Its name.
    pub name: &'static str,
    /// The programs that have to be there, each with the Debian package that brings it.
    pub needs: &'static [(&'static str, &'static str)],
    /// Measures it.
    pub measure: fn(Scale) -> Measured,
}

/// One thing that is measured.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    /// What.
    pub name: &'static str,
    /// In what.
    pub unit: &'static str,
    /// Measures Wolfden.
    pub ours: fn(Scale) -> Measured,
    /// The others; the first one is compared.
    pub neighbours: &'static [Neighbour],
    /// What Wolfden should reach.
    pub aim: Aim,
}

/// A row with its figures.
#[derive(Clone, Debug)]
pub struct Outcome {
    /// What was measured.
    pub row: Row,
    /// At which size.
    pub scale: Scale,
    /// Wolfden.
    pub ours: Measured,
    /// The neighbours, by name.
    pub neighbours: Vec<(&'static str, Measured)>,
}

/// Everything that is measured.
#[must_use]
pub fn rows() -> Vec<Row> {
    [simulated::ROWS, labs::ROWS, writes::ROWS, calls::ROWS, page::ROWS].concat()
}

impl Outcome {
    /// Measures a row: everybody in turn, several times.
    #[must_use]
    pub fn of(row: Row, scale: Scale) -> Outcome {
        let mut ours = Vec::new();
        let mut others = vec![Vec::new(); row.neighbours.len()];
        for _ in 0..ROUNDS {
            ours.push((row.ours)(scale));
            for (neighbour, measured) in row.neighbours.iter().zip(&mut others) {
                measured.push(neighbour.measure(scale));
            }
        }
        let named = row.neighbours.iter().map(|neighbour| neighbour.name);
        Outcome { row, scale, ours: middle(ours), neighbours: named.zip(others.into_iter().map(middle)).collect() }
    }

    /// How many times as much as the first neighbour Wolfden needs; below 1 it is better.
    #[must_use]
    pub fn ratio(&self) -> Option<f64> {
        let other = self.neighbours.first()?.1.as_ref().ok()?;
        let ours = self.ours.as_ref().ok()?;
        let ratio = if self.row.is_more_better() { other / ours } else { ours / other };
        ratio.is_finite().then_some(ratio)
    }

    /// Is the aim reached? `None`: it cannot be told. A quick run has other sizes than the aims speak of.
    #[must_use]
    pub fn is_reached(&self) -> Option<bool> {
        let ours = *self.ours.as_ref().ok().filter(|_| !self.scale.is_quick)?;
        match self.row.aim {
            Aim::Times(times) => self.ratio().map(|ratio| ratio <= times),
            Aim::AtMost(most) => Some(ours <= most),
            Aim::AtLeast(least) => Some(ours >= least),
        }
    }
}

impl Row {
    /// Is a greater figure the better one?
    #[must_use]
    pub fn is_more_better(&self) -> bool {
        matches!(self.aim, Aim::AtLeast(_)) || self.unit.ends_with("/s")
    }
}

impl Neighbour {
    fn measure(&self, scale: Scale) -> Measured {
        match self.needs.iter().find(|(program, _)| !is_installed(program)) {
            Some((_, package)) => Err(format!("not installed (Debian package {package})")),
            None => (self.measure)(scale),
        }
    }
}

/// The median, or the first error: leaving out a failed round would flatter the result.
fn middle(all: Vec<Measured>) -> Measured {
    let mut all = all.into_iter().collect::<Result<Vec<f64>, String>>()?;
    all.sort_by(f64::total_cmp);
    all.get(all.len() / 2).copied().ok_or_else(|| "not measured".to_owned())
}

fn is_installed(program: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    // Daemons lie where only root looks.
    let folders = std::env::split_paths(&path).chain([Path::new("/usr/sbin").to_owned()]);
    folders.into_iter().any(|folder| folder.join(program).is_file())
}

/// The least CPU time that is measured, in ms: the system counts it in steps of 10, and processors change their pace all the time.
const LEAST_MS: f64 = 1_500.0;

/// Runs a program to its end, a short one many times: the CPU time of one run in ms, and what it printed.
fn cpu_ms(command: &mut Command) -> Result<(f64, String), String> {
    let (before, mut runs) = (cpu_of_children(), 0.0);
    loop {
        let output = command.output().map_err(|error| format!("{command:?}: {error}"))?;
        if !output.status.success() {
            let told = String::from_utf8_lossy(&output.stderr);
            return Err(format!("{command:?} failed: {}", told.lines().last().unwrap_or_default()));
        }
        runs += 1.0;
        let spent = cpu_of_children() - before;
        if spent >= LEAST_MS {
            return Ok((spent / runs, String::from_utf8_lossy(&output.stdout).into_owned()));
        }
    }
}

/// CPU time of all children that have ended, in ms.
fn cpu_of_children() -> f64 {
    cpu_fields("self", 13)
}

/// Two fields of a process that are CPU time, user and system, in ms. Counted after the name: its own are 11, its children's 13.
fn cpu_fields(process: &str, first: usize) -> f64 {
    /// Of a clock tick, which is 10 ms on every Linux.
    const TICK_MS: f64 = 10.0;
    let stat = std::fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    let fields = stat.rsplit(") ").next().unwrap_or_default().split(' ').skip(first).take(2);
    fields.filter_map(|ticks| ticks.parse::<f64>().ok()).sum::<f64>() * TICK_MS
}
