//! Starts and stops the processes of a lab's nodes.
//!
//! | Module | Responsibility |
//! |---|---|
//! | `startup` | starts the nodes of a lab that is starting |
//! | `membership` | adds nodes and disks to a running lab, and removes nodes |
//! | `actions` | starts, stops, kills and freezes nodes on request |
//! | `service` | spawns one Cluster service, and restarts it after a crash |
//! | `node_services` | the programs that run on a node outside the cluster's control |
//! | `lost_watchdog` | fences a node that can no longer fence itself |
//! | `thread_limit` | checks that the computer allows enough threads |

pub(crate) mod actions;
mod lost_watchdog;
pub(crate) mod membership;
pub(crate) mod node_services;
mod service;
pub(crate) mod startup;
mod thread_limit;
