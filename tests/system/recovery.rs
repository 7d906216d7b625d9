//! Failover, restarts, and recovery from lost or damaged nodes.

mod copied_lab;
mod damaged_nodes;
mod detached_daemons;
mod earlier_releases;
mod failover;
mod hundred_resources;
mod lab_restart;
mod many_nodes;
mod quorum_loss;
mod restart_and_membership;
mod stop_and_start;
