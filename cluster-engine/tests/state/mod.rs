//! The replicated state alone: commands in, state out.

mod affinity;
mod capacity;
mod check;
mod clusters;
mod correction;
mod every_kind;
mod fatal_commands;
mod former;
mod functional_level;
mod import;
mod isolation;
mod names;
mod networks;
mod order;
mod parity;
mod properties;
mod stored;
